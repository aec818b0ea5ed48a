//! The access checks and commands that changes to records of all kinds share.

use access::{Act, Object};
use model::access::admit::{Hidden, Visible};
use model::access::denial::Denial;
use model::access::labels::{self, Labels};
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId};
use model::command::removal::RequestRemoval;
use model::command::remove::RemoveRecord;
use model::command::{Command, Outcome};
use model::records::record::{AccessLevel, Dataset, RecordKind, StoredRecord};
use proto::v1 as message;

use super::{Api, Call, request_id};
use crate::audit::Released;
use crate::gate::Admitted;
use crate::gate::cut::Cut;
use crate::runtime::error::ApiError;

pub(super) fn record_id(text: &str) -> Result<RecordId, ApiError> {
    Ok(text.parse::<RecordId>()?)
}

pub(super) fn present<T>(field: &str, value: Option<T>) -> Result<T, ApiError> {
    value.ok_or_else(|| Invalid::new(field, "is missing".into()).into())
}

/// The record, if it has this kind and the caller sees it. Missing, hidden and wrong-kind records get the same error,
/// before anything is proposed.
pub(super) fn sighted_as(
    cut: &Cut,
    kind: RecordKind,
    record: Option<StoredRecord>,
) -> Result<Visible<StoredRecord>, ApiError> {
    let record = record.ok_or(ApiError::NoRecord)?;
    // Restricted to primary (R19). Only the audit log records why it reads as missing.
    if (kind, record.header.kind) == (RecordKind::TravelDocument, RecordKind::EnhancedDocument) {
        return Err(ApiError::Hidden(Denial::EnhancedDocument));
    }
    if record.header.kind != kind {
        return Err(ApiError::NoRecord);
    }
    cut.admit(Hidden::new(record)).map_err(ApiError::Hidden)
}

/// The error for a field with an unknown code.
pub(super) fn codes<'a>(field: &str, codes: impl Iterator<Item = &'a str>) -> Invalid {
    let codes: Vec<&str> = codes.collect();
    Invalid::new(field, format!("unknown code; use one of {}", codes.join(", ")))
}

/// The answer to a change that went through the log.
pub(super) fn change_answer(
    outcome: Outcome,
    warnings: Vec<message::Warning>,
) -> Result<Released<message::ChangeResponse>, ApiError> {
    match outcome {
        Outcome::Changed(changed) => Ok(Released::by_outbox(&changed, warnings)),
        Outcome::Refused(refusal) => Err(refusal.into()),
        other => Err(ApiError::Internal(format!("a change was answered with {}", other.name()))),
    }
}

impl Api {
    pub(super) fn change_event(
        &self,
        admitted: &Admitted,
        kind: EventKind,
        request: RequestId,
    ) -> Result<model::audit::event::EventDraft, ApiError> {
        let mut header = admitted.event(kind);
        header.id = request.0;
        Ok(self.0.pipeline.draft(header, &admitted.payload())?)
    }

    /// The newest version of a record of a kind, if the caller sees it and may act on it.
    pub(super) async fn seen_as_for(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        act: Act,
        id: RecordId,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        let record = self.fresh(admitted, id).await?.get(kind.spec().dataset, id).await?;
        let record = sighted_as(&admitted.cut, kind, record)?;
        self.0.gate.may(admitted, act, Object::of(&record.get().header))?;
        Ok(record)
    }

    /// The requested level, if the caller may create a record with it and these labels.
    pub(super) fn may_create(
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
    pub(super) fn may_make(
        &self,
        admitted: &Admitted,
        dataset: Dataset,
        level: AccessLevel,
        labels: &[String],
    ) -> Result<(), ApiError> {
        let (owner, creator) = (&admitted.caller.agency, admitted.caller.user.clone());
        let labels = Labels::new(dataset, owner, level, labels, &creator);
        let object = Object { labels, level, creator, enhanced_document: false, owner_approves: false };
        self.0.gate.may(admitted, Act::Create, object)
    }

    /// The newest version of a record that the caller may change, and the version being changed. The log checks that
    /// they are the same.
    pub(super) async fn changing(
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
        let seen = self.seen_as_for(admitted, kind, Act::Update, id).await?.into_inner();
        let changed = match expected_version {
            version if version == seen.header.version => Some(seen.clone()),
            version => self.fresh(admitted, id).await?.version(kind.spec().dataset, id, version).await?,
        };
        Ok((seen, changed))
    }

    /// Removes a record, or proposes its removal if that needs two people. An `expected_version` of 0 matches any.
    pub(super) async fn remove_record(
        &self,
        admitted: &Admitted,
        call: Call,
        kind: RecordKind,
        (request, id, expected_version): (&str, &str, u64),
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (request, id) = (request_id(request)?, record_id(id)?);
        let expected_version = (expected_version != 0).then_some(expected_version);
        let seen = self.seen_as_for(admitted, kind, Act::Remove, id).await?;
        let (dataset, event) = (kind.spec().dataset, self.change_event(admitted, call.kind, request)?);
        // The log decides whether this is the first or the second approval, so that retries are idempotent.
        let command = match kind == RecordKind::Lookout || seen.get().header.takes_two_to_remove() {
            true => Command::RequestRemoval(RequestRemoval { dataset, id, expected_version, event }),
            false => Command::RemoveRecord(RemoveRecord { dataset, id, expected_version, event }),
        };
        change_answer(self.propose_about(id, admitted, request, command).await?, Vec::new())
    }

    /// Checks the access policies for a record that its labels make visible. If they deny it, it is hidden (R13).
    pub(super) fn readable(&self, admitted: &Admitted, record: &Visible<StoredRecord>) -> Result<(), ApiError> {
        self.0.gate.may(admitted, Act::Read, Object::of(&record.get().header)).map_err(|error| match error {
            ApiError::Denied { denial, .. } => ApiError::Hidden(denial),
            other => other,
        })
    }

    /// Level 1 needs the agency's consent and, under the control `user-consent`, the user's own (F74).
    pub(super) fn may_enter(&self, admitted: &Admitted, level: AccessLevel) -> Result<(), ApiError> {
        let agency = admitted.authorised.as_ref().map(|on| &on.known.agency);
        if level != AccessLevel::One {
            return Ok(());
        }
        if agency.is_none_or(|agency| agency.accepts_level_one) {
            return self.require_consent(admitted);
        }
        let reason = "1 is visible to all users, which your agency has not accepted for its records: record its acceptance \
             (`portcullis agency put`), or choose 3 or 4";
        Err(Invalid::new("level", reason.into()).into())
    }
}
