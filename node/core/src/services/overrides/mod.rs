//! Overrides of lookouts: record, approve, end, list. They live in the group of their lookout.

use std::sync::Arc;

use access::{Act, Object};
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload, ResultRef};
use model::base::date::BirthDate;
use model::base::error::Invalid;
use model::base::ids::{OverrideId, RecordId};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::command::approve_override::ApproveOverride;
use model::command::end_override::EndOverride;
use model::command::later::Later;
use model::command::record_override::RecordOverride;
use model::command::{Command, Outcome};
use model::identity::birth_date::is_doubtful;
use model::identity::ssn;
use model::records::lookout::Lookout;
use model::records::record::{RecordHeader, RecordState};
use model::screening::overrides::approval::Opened;
use model::screening::overrides::{StoredOverride, check_expiry};
use proto::convert::override_from;
use proto::v1 as message;

use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Gate};
use crate::records::{DATASET, Records};
use crate::rpcs;
use crate::runtime::error::ApiError;
use crate::services::reading::{RecordReader, require_visible};
use crate::services::requests::terms::AuditTerms;
use crate::services::requests::{Call, Requests, request_id};
use crate::services::shards::Shards;
use crate::services::writing::{RecordWriter, change_answer, if_waiting};

fn lookout_id(text: &str) -> Result<RecordId, ApiError> {
    text.parse::<RecordId>().map_err(|error| Invalid::new("lookout", error.reason).into())
}

/// Serves the overrides of false matches.
#[derive(Clone)]
pub struct OverrideService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
}

rpcs! { overrides_server::Overrides for OverrideService, |service, admitted, call, it| {
    record as RECORD: Call::new("override_record", EventKind::OverrideRecord, Function::OverrideRecord),
        audit (it.terms())
        => service.record_override(admitted, it).await;
    end as END: Call::new("override_end", EventKind::OverrideEnd, Function::OverrideEnd),
        audit ["lookout" = it.lookout.clone(), "id" = it.id.clone()]
        => service.end_override(admitted, it).await;
    list as LIST: Call::new("override_list", EventKind::OverrideList, Function::OverrideList),
        audit ["lookout" = it.lookout.clone()]
        => service.list_overrides(admitted, it).await;
} }

rpcs! { override_approvals_server::OverrideApprovals for OverrideService, |service, admitted, call, it| {
    approve as APPROVE: Call::new("override_approve", EventKind::OverrideRecord, Function::LookoutApprove),
        audit ["lookout" = it.lookout.clone(), "id" = it.id.clone(), "step" = "approve".into()]
        => service.approve_override(admitted, it).await;
} }

const AWAITS_APPROVAL: &str = "this may be the listed person, so the override waits until a supervisor of the lookout's agency \
                     approves it; until then it clears only a traveller who shows a plainly different date of birth";

impl OverrideService {
    async fn record_override(
        &self,
        admitted: &Admitted,
        request: message::RecordOverrideRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (outcome, warnings) = self.propose_override(admitted, request).await?;
        change_answer(outcome, warnings)
    }

    /// Records an override, with a warning if it waits for approval. A refusal is an error.
    pub async fn propose_override(
        &self,
        admitted: &Admitted,
        request: message::RecordOverrideRequest,
    ) -> Result<(Outcome, Vec<message::Warning>), ApiError> {
        let id = request_id(&request.request_id)?;
        let lookout = lookout_id(&request.lookout)?;
        let content = override_from(&request)?;
        let store = self.shards.fresh(admitted, lookout).await?;
        let (record, remembered) = (store.get(DATASET, lookout).await?, store.remembers(lookout, id).await?);
        let record = require_visible(&admitted.visibility, record)?;
        self.gate.may(admitted, Act::Override, Object::of(&record.get().header))?;
        let RecordHeader { state, version, .. } = record.get().header;
        let seen_version = if request.expected_version == 0 { version } else { request.expected_version };
        // A retry gets the log's stored outcome, whatever the lookout and clock say now. The log itself refuses and
        // audits an inactive lookout or a version conflict.
        let is_approved = !self.writer.level()?.has(Feature::TwoPersonLoosening) || record.get().header.is_private();
        let (opened, mut waits) = (Opened { content, is_approved }, false);
        if !remembered {
            let content = &opened.content;
            check_expiry(content.expires, admitted.at)?;
            if content.birth_date.is_some_and(|date| is_doubtful(BirthDate::exact(date))) {
                let reason = "is a placeholder or of another calendar; identify the person by a document";
                return Err(model::base::error::Invalid::new("birth_date", reason.into()).into());
            }
            if state == RecordState::Active && version == seen_version {
                let listed = self.records.decrypt_lookout(record.get())?;
                content.check_distinct(&listed)?;
                waits = opened.waits(&listed);
            }
        }
        self.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.records.override_draft(lookout, OverrideId::of_request(id), &opened)?;
        let event = self.writer.change_event(admitted, RECORD.kind, id)?;
        let record = RecordOverride { draft, seen_version, event };
        let command =
            if waits { Later::SubmitOverride(Box::new(record)).into() } else { Command::RecordOverride(record) };
        match self.writer.propose_about(lookout, admitted, id, command).await? {
            Outcome::Refused(refusal) => Err(refusal.into()),
            outcome => Ok((outcome.clone(), if_waiting(&outcome, "birth_date", AWAITS_APPROVAL))),
        }
    }

    async fn approve_override(
        &self,
        admitted: &Admitted,
        request: message::ApproveOverrideRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (request_id, lookout) = (request_id(&request.request_id)?, lookout_id(&request.lookout)?);
        let id = request.id.parse::<OverrideId>().map_err(|error| Invalid::new("id", error.reason))?;
        let store = self.shards.fresh(admitted, lookout).await?;
        let (stored_overrides, record) = (store.overrides(DATASET, lookout).await?, store.get(DATASET, lookout).await?);
        let record = require_visible(&admitted.visibility, record)?;
        let stored = stored_overrides.iter().find(|it| it.header.id == id).ok_or(ApiError::NoRecord)?;
        let header = &record.get().header;
        // The lookout's creator may approve the override, but the user who recorded the override may not.
        let object = Object { creator: stored.header.recorded.by.clone(), ..Object::of(header) };
        self.gate.may(admitted, Act::Approve, object)?;
        let approved = Opened { is_approved: true, ..self.records.decrypt_override(stored)? };
        self.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let command = Later::ApproveOverride(Box::new(ApproveOverride {
            draft: self.records.override_draft(lookout, id, &approved)?,
            seen_version: if request.expected_version == 0 { header.version } else { request.expected_version },
            event: self.writer.change_event(admitted, APPROVE.kind, request_id)?,
        }));
        change_answer(self.writer.propose_about(lookout, admitted, request_id, command.into()).await?, Vec::new())
    }

    async fn end_override(
        &self,
        admitted: &Admitted,
        request: message::EndOverrideRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let request_id = request_id(&request.request_id)?;
        let lookout = lookout_id(&request.lookout)?;
        let id = request.id.parse::<OverrideId>().map_err(|error| Invalid::new("id", error.reason))?;
        // A hidden lookout's overrides are hidden too.
        self.reader.get_visible_for(admitted, Act::Override, lookout).await?;
        let event = self.writer.change_event(admitted, END.kind, request_id)?;
        let command = Command::EndOverride(EndOverride { dataset: DATASET, lookout, id, event });
        change_answer(self.writer.propose_about(lookout, admitted, request_id, command).await?, Vec::new())
    }

    async fn list_overrides(
        &self,
        admitted: &Admitted,
        request: message::ListOverridesRequest,
    ) -> Result<Released<message::ListOverridesResponse>, ApiError> {
        let lookout = lookout_id(&request.lookout)?;
        let store = self.shards.fresh(admitted, lookout).await?;
        let (stored_overrides, record) = (store.overrides(DATASET, lookout).await?, store.get(DATASET, lookout).await?);
        let record = require_visible(&admitted.visibility, record)?;
        self.reader.readable(admitted, &record)?;
        let listed = self.records.decrypt_lookout(record.get())?;
        let result = |stored: &StoredOverride| ResultRef {
            id: stored.header.id.0,
            version: stored.header.version(),
            score: 0,
            overridden: false,
            minimal: false,
        };
        let beside = Beside::of(vec![lookout], Vec::new());
        let payload =
            EventPayload { results: stored_overrides.iter().map(result).collect(), beside, ..admitted.payload() };
        let messages: Result<Vec<_>, _> =
            stored_overrides.iter().map(|stored| self.override_message(stored, &listed, admitted.at)).collect();
        let body = message::ListOverridesResponse { overrides: messages?, audit: None };
        let answer = Unreleased::new(body, None, admitted.event(LIST.kind), payload);
        self.requests.release(admitted, answer).await
    }

    /// An override as an API message, with its status relative to its lookout at time `at`.
    fn override_message(
        &self,
        stored: &StoredOverride,
        lookout: &Lookout,
        at: UnixMillis,
    ) -> Result<message::OverrideRecord, ApiError> {
        let opened = self.records.decrypt_override(stored)?;
        let (waits, content, header) = (opened.waits(lookout), opened.content, &stored.header);
        let void = content.check_distinct(lookout).err();
        let state = match (&header.ended, &void) {
            (Some(_), _) => "ended",
            (None, _) if !header.in_force(at) => "expired",
            (None, Some(_)) => "void",
            (None, None) if waits => "waiting",
            (None, None) => "in-force",
        };
        let ended = header.ended.as_ref();
        Ok(message::OverrideRecord {
            id: header.id.to_string(),
            state: state.to_string(),
            name: content.name,
            nationality: content.nationality.unwrap_or_default(),
            birth_date: content.birth_date.map(|date| date.to_string()).unwrap_or_default(),
            documents: content.documents.iter().map(|number| ssn::guarded(number)).collect(),
            reason: content.reason,
            expires: content.expires.rfc3339_seconds(),
            recorded_at: header.recorded.at.rfc3339(),
            recorded_by: header.recorded.by.to_string(),
            agency: header.agency.to_string(),
            lookout_version: header.made_for,
            ended_at: ended.map(|ended| ended.at.rfc3339()).unwrap_or_default(),
            ended_by: ended.map(|ended| ended.by.to_string()).unwrap_or_default(),
            void_because: void.map(|void| void.to_string()).unwrap_or_default(),
        })
    }
}
