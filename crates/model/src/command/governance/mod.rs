//! The command that changes personnel files and the governance register (controls, positions, courses, agencies,
//! charters, matters and transfers).

pub(super) mod checks;
mod extension;
#[cfg(test)]
mod governance_test;
pub(super) mod personnel;
pub(super) mod register;
mod training;

use serde::{Deserialize, Serialize};

pub use personnel::recorder;

use crate::access::governance::{CourseKind, Fact, Item, ItemKey, ListedAgency, Section, UserNotice};
use crate::access::people::Party;
use crate::audit::event::EventDraft;
use crate::base::ids::{RecordId, UserId};
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{actor, change_directory, request_digest};
use crate::storage::view::{Effects, Read, View};

/// A change with its audit event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Govern {
    pub change: Change,
    pub event: EventDraft,
}

crate::numbered! {
    /// A change to the register or to a personnel file. Each `u64` is the version that the caller expects; 0 for a new
    /// item.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Change {
        1 => Put((Item, u64)),
        2 => Withdraw(ItemKey),
        3 => LoadAgencies(Vec<ListedAgency>),
        /// Adds to another user's file.
        4 => Record((UserId, Fact, u64)),
        5 => Acknowledge(UserNotice),
        6 => TakeTest(Attempt),
    }
}

/// The caller's answers to a test. Submitting them also acknowledges the notice `own-data`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub course: CourseKind,
    pub course_version: u64,
    pub answers: Vec<u32>,
}

/// Decides the command.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &Govern) -> Read<Effects> {
    let caller = envelope.caller.as_ref().map_or("", |caller| caller.user.as_str());
    let id = match &command.change {
        Change::Put((item, _)) => item.key().object(),
        Change::Withdraw(key) => key.object(),
        Change::Record((user, ..)) => Party::User(user.clone()).object(),
        Change::LoadAgencies(_) => Section::Agencies.key("").object(),
        Change::Acknowledge(_) | Change::TakeTest(_) => RecordId::of_object("training", caller),
    };
    let actor_with = |function| actor(view, context, envelope, function);
    change_directory(view, context, envelope, (id, request_digest(&command.change)?), &command.event, || match &command
        .change
    {
        Change::Put((item, expected)) => {
            register::put(view, context, &actor_with(item.key().section.writer())?, item, *expected)
        }
        Change::Withdraw(key) => register::withdraw(view, &actor_with(key.section.writer())?, key),
        Change::LoadAgencies(list) => register::load(view, context, &actor_with(Section::Agencies.writer())?, id, list),
        Change::Record((user, fact, expected)) => {
            personnel::record(view, &actor_with(recorder(fact))?, user, fact, *expected)
        }
        Change::Acknowledge(notice) => training::acknowledge(view, context.time, envelope, *notice),
        Change::TakeTest(attempt) => training::take_test(view, context.time, envelope, attempt),
    })
}
