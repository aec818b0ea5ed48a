//! The access checks and commands that changes to records of all kinds share.

pub mod controls;
pub mod entries;
pub mod handlers;
pub mod operations;
pub mod propose;

use std::sync::Arc;

use access::{Act, Object};
use model::access::function::Function;
use model::access::labels;
use model::access::labels::Labels;
use model::access::principal::Category;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::cluster::feature::Feature;
use model::cluster::level::Level;
use model::command::later::Later;
use model::command::loosen::{Loosen, Loosening};
use model::command::removal::RequestRemoval;
use model::command::remove::RemoveRecord;
use model::command::{Command, Outcome};
use model::records::change::ChangeKind;
use model::records::record::{AccessLevel, Dataset, RecordKind, StoredRecord};
use proto::convert::subjects::Writer;
use proto::v1 as message;
use raft::groups::Groups;

use crate::audit::{Pipeline, Released};
use crate::gate::{Admitted, Gate};
use crate::records::Records;
use crate::records::entries::Entries;
use crate::runtime::error::ApiError;
use crate::services::reading::{RecordReader, record_id};
use crate::services::requests::{Call, request_id};
use crate::services::shards::Shards;

pub fn writer(admitted: &Admitted, request: RequestId) -> Writer {
    let caller = &admitted.caller;
    Writer { user: caller.user.clone(), agency: caller.agency.clone(), written: request.time(), now: admitted.at }
}

pub fn present<T>(field: &str, value: Option<T>) -> Result<T, ApiError> {
    value.ok_or_else(|| Invalid::new(field, "is missing".into()).into())
}

/// The error for a field with an unknown code.
pub fn codes<'a>(field: &str, codes: impl Iterator<Item = &'a str>) -> Invalid {
    let codes: Vec<&str> = codes.collect();
    Invalid::new(field, format!("unknown code; use one of {}", codes.join(", ")))
}

/// The answer to a change that went through the log.
pub fn change_answer(
    outcome: Outcome,
    warnings: Vec<message::Warning>,
) -> Result<Released<message::ChangeResponse>, ApiError> {
    match outcome {
        Outcome::Changed(changed) => Ok(Released::by_outbox(&changed, warnings)),
        Outcome::Refused(refusal) => Err(refusal.into()),
        other => Err(ApiError::Internal(format!("a change was answered with {}", other.name()))),
    }
}

/// A warning if the change waits for a second person.
pub fn if_waiting(outcome: &Outcome, field: &str, text: &str) -> Vec<message::Warning> {
    let waits = matches!(outcome, Outcome::Changed(changed) if changed.change == Some(ChangeKind::Submitted));
    Vec::from_iter(waits.then(|| message::Warning { field: field.into(), text: text.into() }))
}

/// Checks changes and proposes them to their groups.
#[derive(Clone)]
pub struct RecordWriter {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) pipeline: Pipeline,
    pub(crate) records: Records,
    pub(crate) entries: Entries,
    pub(crate) shards: Arc<Shards>,
    pub(crate) reader: Arc<RecordReader>,
}

impl RecordWriter {
    /// The feature level of this node's directory replica.
    pub fn level(&self) -> Result<Level, ApiError> {
        Ok(self.groups.get(GroupId::Directory)?.read(|state| state.level())?)
    }

    /// The command for a change that weakens protection. From feature level 15 it takes two people, the second a
    /// supervisor.
    pub fn loosening(&self, admitted: &Admitted, change: Loosening) -> Result<Command, ApiError> {
        if !self.level()?.has(Feature::TwoPersonLoosening) {
            return Ok(match change {
                Loosening::Release(hold) => Command::ChangeHold(hold),
                Loosening::Lift((update, _)) => Command::UpdateRecord(update),
            });
        }
        let may_approve = admitted.authorised.as_ref().is_none_or(|on| {
            self.gate.may_use(admitted, Function::LookoutApprove)
                && on.known.as_holder_of(Function::LookoutApprove).category == Category::Supervisor
        });
        Ok(Later::Loosen(Box::new(Loosen { change, may_approve })).into())
    }

    pub fn change_event(
        &self,
        admitted: &Admitted,
        kind: EventKind,
        request: RequestId,
    ) -> Result<model::audit::event::EventDraft, ApiError> {
        let mut header = admitted.event(kind);
        header.id = request.0;
        Ok(self.pipeline.draft(header, &admitted.payload())?)
    }

    /// The requested level, if the caller may create a record with it and these labels.
    pub fn may_create(
        &self,
        admitted: &Admitted,
        dataset: Dataset,
        level: &str,
        labels: &[String],
    ) -> Result<AccessLevel, ApiError> {
        let level = match level {
            "" => AccessLevel::One,
            text => AccessLevel::from_code(text).ok_or_else(|| Invalid::new("level", "must be 1, 3 or 4".into()))?,
        };
        self.may_enter(admitted, level)?;
        // The log refuses level 2, whatever the labels (R16).
        if level != AccessLevel::Two {
            labels::check(level, &admitted.caller.agency, labels)?;
            let caller = &admitted.caller;
            self.require_matter(&Labels::new(dataset, &caller.agency, level, labels, &caller.user))?;
            self.may_make(admitted, dataset, level, labels)?;
        }
        Ok(level)
    }

    /// Checks that the caller may create a record in a dataset with this level and these labels.
    pub fn may_make(
        &self,
        admitted: &Admitted,
        dataset: Dataset,
        level: AccessLevel,
        labels: &[String],
    ) -> Result<(), ApiError> {
        let (owner, creator) = (&admitted.caller.agency, admitted.caller.user.clone());
        let labels = Labels::new(dataset, owner, level, labels, &creator);
        let object = Object { labels, level, creator, enhanced_document: false, owner_approves: false };
        self.gate.may(admitted, Act::Create, object)
    }

    /// The newest version of a record that the caller may change, and the version being changed. The log checks that
    /// they are the same.
    pub async fn changing(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        id: RecordId,
        expected_version: u64,
    ) -> Result<(StoredRecord, Option<StoredRecord>), ApiError> {
        if expected_version == 0 {
            return Err(
                Invalid::new("expected_version", "is missing: give the version that you are changing".into()).into()
            );
        }
        let seen = self.reader.get_visible_as(admitted, kind, Act::Update, id).await?.into_inner();
        let changed = match expected_version {
            version if version == seen.header.version => Some(seen.clone()),
            version => self.shards.fresh(admitted, id).await?.version(kind.spec().dataset, id, version).await?,
        };
        Ok((seen, changed))
    }

    /// Removes a record, or proposes its removal if that needs two people. An `expected_version` of 0 matches any.
    pub async fn remove_record(
        &self,
        admitted: &Admitted,
        call: Call,
        kind: RecordKind,
        request: &str,
        id: &str,
        expected_version: u64,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (request, id) = (request_id(request)?, record_id(id)?);
        let expected_version = (expected_version != 0).then_some(expected_version);
        let seen = self.reader.get_visible_as(admitted, kind, Act::Remove, id).await?;
        let (dataset, event) = (kind.spec().dataset, self.change_event(admitted, call.kind, request)?);
        // The log decides whether this is the first or the second approval, so that retries are idempotent.
        let command = match kind == RecordKind::Lookout || seen.get().header.takes_two_to_remove() {
            true => Command::RequestRemoval(RequestRemoval { dataset, id, expected_version, event }),
            false => Command::RemoveRecord(RemoveRecord { dataset, id, expected_version, event }),
        };
        change_answer(self.propose_about(id, admitted, request, command).await?, Vec::new())
    }

    /// Level 1 needs the agency's consent and, under the control `user-consent`, the user's own (F74).
    pub fn may_enter(&self, admitted: &Admitted, level: AccessLevel) -> Result<(), ApiError> {
        let agency = admitted.authorised.as_ref().map(|on| &on.known.agency);
        if level != AccessLevel::One {
            return Ok(());
        }
        if agency.is_none_or(|agency| agency.accepts_level_one) {
            return self.require_consent(admitted);
        }
        let reason = "1 is visible to all users, which your agency has not accepted for its records: record its acceptance \
             (`portcullis access agency put`), or choose 3 or 4";
        Err(Invalid::new("level", reason.into()).into())
    }
}
