//! Changes that weaken a record, and so take two people: one requests the change, and a supervisor repeats the request.

use serde::{Deserialize, Serialize};

use crate::access::proposal::VALID_MS;
use crate::access::team::Consent;
use crate::base::error::Refusal;
use crate::base::ids::{RecordId, Token};
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::hold::{self, ChangeHold};
use crate::command::people::common::request_digest;
use crate::command::remember::{once, stamp};
use crate::command::update::{self, UpdateRecord};
use crate::command::{Changed, notices};
use crate::records::change::ChangeKind;
use crate::records::life::notice::Review;
use crate::records::record::RecordHeader;
use crate::storage::Slotted;
use crate::storage::handles::{FIRST_REQUESTS, RECORDS};
use crate::storage::view::{Effects, Read, View, Write};

/// The key under which a record stores a pending request to lift its document's lost, stolen or revoked report.
pub(super) const REPORT: Token = Token([0; 16]);

crate::numbered! {
    /// A change that weakens a record. It wraps the command that would make the change without a second person.
    #[derive(Debug, Clone, PartialEq, Eq)]
    #[allow(clippy::large_enum_variant, reason = "it is only held in a box")]
    pub enum Loosening {
        /// Releases a hold on a lookout.
        1 => Release(ChangeHold),
        /// Lifts the report that a document is lost, stolen or revoked. Only the proposing node can tell that an update
        /// does this, because the content is encrypted. The token is a digest of the update, and must be the same in
        /// both people's requests. It leaves out who reported the new status, and when.
        2 => Lift((UpdateRecord, Token)),
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loosen {
    pub change: Loosening,
    /// Whether the caller is a supervisor, who can be the second person.
    pub may_approve: bool,
}

type Decided = Result<(Vec<Write>, Changed), Refusal>;

pub(super) fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &Loosen) -> Read<Effects> {
    let Loosen { change, may_approve } = command;
    let (dataset, id, request, event) = match change {
        Loosening::Release(it) => (it.dataset, it.id, it.request(), &it.event),
        Loosening::Lift((it, _)) => (it.draft.dataset, it.draft.id, it.draft.content, &it.event),
    };
    once(view, context, envelope, (id, Some(request)), event, || {
        let unapproved = match change {
            Loosening::Release(it) => hold::change(view, context, envelope, it)?,
            Loosening::Lift((it, _)) => update::change(view, context, envelope, it)?,
        };
        let takes_two = |header: &RecordHeader| !header.is_private();
        match (unapproved, RECORDS.read(view, &(dataset, Slotted(id)))?) {
            (Ok((writes, changed)), Some(before)) if changed.change.is_some() && takes_two(&before.header) => {
                let allowed = AllowedRequest { before: &before.header, change, may_approve: *may_approve };
                allowed.agree(view, context, envelope, writes, changed)
            }
            (unapproved, _) => Ok(unapproved),
        }
    })
}

/// A request that has passed the checks of the wrapped command, and lacks only the second person.
struct AllowedRequest<'a> {
    before: &'a RecordHeader,
    change: &'a Loosening,
    may_approve: bool,
}

impl AllowedRequest<'_> {
    /// Returns a key for the hold or report that the request concerns, and a digest that both people's requests must
    /// share. The digest changes if the hold is placed again, or if the update's content or base version differs.
    fn identity(&self) -> Read<(Token, Token)> {
        Ok(match self.change {
            Loosening::Release(it) => {
                let placed = self.before.life.holds.iter().find(|hold| hold.matter == it.matter).map(|it| &it.placed);
                (Token(RecordId::of_object("hold", it.matter.as_str()).0), request_digest(&placed)?)
            }
            Loosening::Lift((it, allowed)) => (REPORT, request_digest(&(allowed, it.expected_version))?),
        })
    }

    /// Makes the change if another user has requested it, and otherwise stores the request.
    fn agree(
        &self,
        view: &dyn View,
        context: Context,
        envelope: &Envelope,
        mut writes: Vec<Write>,
        changed: Changed,
    ) -> Read<Decided> {
        let given = match stamp(context, envelope) {
            Ok(stamp) => stamp,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let (subject, content) = self.identity()?;
        let key = (Slotted(self.before.id), subject);
        let agrees = |first: Consent| {
            first.content == content && first.given.by != given.by && given.at.since(first.given.at) < VALID_MS
        };
        if self.may_approve && FIRST_REQUESTS.read(view, &key)?.is_some_and(agrees) {
            writes.push(FIRST_REQUESTS.delete(&key));
            return Ok(Ok((writes, changed)));
        }
        let mut writes = match self.change {
            Loosening::Release(_) => {
                notices::of_review(view, context, envelope, self.before, Review::ReleaseRequested)?
            }
            Loosening::Lift(_) => notices::of_review(view, context, envelope, self.before, Review::LiftRequested)?,
        };
        writes.push(FIRST_REQUESTS.put(&key, &Consent { content, given })?);
        Ok(Ok((writes, Changed { version: self.before.version, change: Some(ChangeKind::Submitted), ..changed })))
    }
}
