//! Lookouts: create, read, change, remove, list, history.

mod checks;
pub(crate) mod edits;
pub(crate) mod life;
pub(crate) mod propose;

use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::{ChangeKind, EventKind};
use model::base::ids::{RecordId, SourceList};
use model::base::known_bugs::{KnownBug, planted};
use model::command::create::CreateRecord;
use model::command::{Changed, Command};
use model::records::life::Stage;
use model::records::record::RecordKind;
use node_core::audit::Released;
use node_core::gate::{Admitted, Gate};
use node_core::records::store::RecordStore;
use node_core::records::walk::Walk;
use node_core::records::{DATASET, Records};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::{RecordReader, record_id};
use node_core::services::requests::terms::{first_name, number};
use node_core::services::requests::{Call, Requests, page_size, request_id};
use node_core::services::shards::Shards;
use node_core::services::writing::{RecordWriter, change_answer, codes, present};
use proto::convert::{lookout_from, unmask_lookout, warnings_to};
use proto::v1 as message;

use crate::inquiries::InquiryService;
use crate::lookouts::life::call_of;

/// Serves lookouts and the edits that await approval.
#[derive(Clone)]
pub struct LookoutService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) inquiries: Arc<InquiryService>,
}

rpcs! { lookouts_server::Lookouts for LookoutService, |service, admitted, call, it| {
    create as CREATE: Call::new("lookout_create", EventKind::Create, Function::LookoutCreate),
        audit [
            "name" = first_name(it.lookout.iter().flat_map(|lookout| &lookout.names)),
            "level" = it.level.clone(),
            "labels" = it.labels.join(", "),
        ]
        => service.create(admitted, it).await;
    get as GET: Call::new("lookout_get", EventKind::RecordView, Function::RecordView),
        audit ["id" = it.id.clone(), "version" = number(it.version)]
        => service.get(admitted, it).await;
    update as UPDATE: Call::new("lookout_update", EventKind::Update, Function::LookoutUpdate),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "name" = first_name(it.lookout.iter().flat_map(|lookout| &lookout.names)),
        ]
        => service.update(admitted, it).await;
    remove as REMOVE: Call::new("lookout_remove", EventKind::Remove, Function::LookoutRemove),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "reason" = it.reason.trim().to_string(),
        ]
        => service.remove(admitted, it).await;
    hold: Call::new("lookout_hold", EventKind::Hold, Function::LookoutUpdate),
        audit [
            "id" = it.id.clone(),
            "matter" = it.matter.clone(),
            "release" = if it.release { "yes".to_string() } else { String::new() },
        ]
        => service.hold_lookout(admitted, it).await;
    list as LIST: Call::new("lookout_list", EventKind::List, Function::RecordList),
        audit [
            "source" = it.source.clone(),
            "page_token" = it.page_token.clone(),
            "page_size" = number(it.page_size),
            "stage" = it.stage.clone(),
            "due_within_s" = number(it.due_within_s),
            "proposed_removal" = if it.proposed_removal { "yes".to_string() } else { String::new() },
        ]
        => service.list(admitted, it).await;
    history as HISTORY: Call::new("lookout_history", EventKind::History, Function::RecordHistory),
        audit ["id" = it.id.clone(), "before_version" = number(it.before_version)]
        => service.history(admitted, it).await;
    advance: call_of(&it.step),
        audit [
            "id" = it.id.clone(),
            "step" = it.step.clone(),
            "expected_version" = number(it.expected_version),
            "reason" = it.reason.trim().to_string(),
        ]
        => service.advance_lookout(admitted, it).await;
} }

impl LookoutService {
    async fn create(
        &self,
        admitted: &Admitted,
        request: message::CreateLookoutRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let mut id = request_id(&request.request_id)?;
        if planted(KnownBug::RetryCreatesAgain) {
            id = self.gate.request_id();
        }
        let lookout = lookout_from(present("lookout", request.lookout)?).map_err(|error| error.within("lookout"))?;
        lookout.check_no_surplus().map_err(|error| error.within("lookout"))?;
        let warnings = warnings_to(lookout.warnings());
        let level = self.writer.may_create(admitted, DATASET, &request.level, &request.labels)?;
        let (record, owner, labels) = (RecordId::of_request(id), admitted.caller.agency.clone(), request.labels);
        self.shards.refuse_group_down(admitted, record).await?;
        self.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.records.draft(record, &lookout, owner, level, labels, None)?;
        let command = CreateRecord { draft, event: self.writer.change_event(admitted, CREATE.kind, id)? };
        let command = if request.draft { Command::DraftLookout(command) } else { Command::CreateRecord(command) };
        if planted(KnownBug::AnswerBeforeCommit) {
            let (service, admitted) = (self.clone(), admitted.clone());
            tokio::spawn(async move { service.writer.propose_about(record, &admitted, id, command).await.map(drop) });
            let changed = Changed { id: record, version: 1, change: Some(ChangeKind::Created) };
            return Ok(Released::by_outbox(&changed, warnings));
        }
        let outcome = self.writer.propose_about(record, admitted, id, command).await?;
        self.inquiries.look_back_later(admitted, &outcome);
        change_answer(outcome, warnings)
    }

    async fn update(
        &self,
        admitted: &Admitted,
        request: message::UpdateLookoutRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let record = record_id(&request.id)?;
        let mut lookout = present("lookout", request.lookout)?;
        // The record's identity and access labels do not change.
        let (seen, changed) =
            self.writer.changing(admitted, RecordKind::Lookout, record, request.expected_version).await?;
        let before = changed.map(|changed| self.records.decrypt_lookout(&changed)).transpose()?;
        if let Some(before) = &before {
            unmask_lookout(&mut lookout, before);
        }
        let lookout = lookout_from(lookout).map_err(|error| error.within("lookout"))?;
        if seen.header.source.is_none() {
            lookout.check_no_surplus().map_err(|error| error.within("lookout"))?;
        }
        let mut warnings = warnings_to(lookout.warnings());
        self.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let event = self.writer.change_event(admitted, UPDATE.kind, id)?;
        let command = self.update_command(&seen, request.expected_version, &lookout, event).await?;
        let outcome = self.writer.propose_about(record, admitted, id, command).await?;
        warnings.extend(Self::update_warning(&outcome, before.as_ref(), &lookout));
        self.inquiries.look_back_later(admitted, &outcome);
        change_answer(outcome, warnings)
    }

    async fn remove(
        &self,
        admitted: &Admitted,
        request: message::RemoveLookoutRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::RemoveLookoutRequest { request_id, id, expected_version, .. } = &request;
        self.writer.remove_record(admitted, REMOVE, RecordKind::Lookout, request_id, id, *expected_version).await
    }

    async fn get(
        &self,
        admitted: &Admitted,
        request: message::GetLookoutRequest,
    ) -> Result<Released<message::LookoutRecord>, ApiError> {
        let record = self.reader.read_record(admitted, RecordKind::Lookout, &request.id, request.version).await?;
        let body = self.records.message(&record)?;
        self.reader.release_showing(admitted, GET, &[record], body).await
    }

    async fn history(
        &self,
        admitted: &Admitted,
        request: message::HistoryRequest,
    ) -> Result<Released<message::HistoryResponse>, ApiError> {
        let (versions, next_before_version) =
            self.reader.read_versions(admitted, RecordKind::Lookout, &request).await?;
        let messages: Result<Vec<_>, _> = versions.iter().map(|record| self.records.message(record)).collect();
        let body = message::HistoryResponse { versions: messages?, next_before_version, audit: None };
        self.reader.release_showing(admitted, HISTORY, &versions, body).await
    }

    async fn list(
        &self,
        admitted: &Admitted,
        request: message::ListLookoutsRequest,
    ) -> Result<Released<message::ListLookoutsResponse>, ApiError> {
        let size = page_size(request.page_size)?;
        let source = match request.source.as_str() {
            "" => None,
            source => Some(SourceList::new(source)?),
        };
        let stage = match request.stage.as_str() {
            "" => None,
            text => Some(Stage::from_code(text).ok_or_else(|| codes("stage", Stage::ALL.iter().map(|it| it.code())))?),
        };
        let walk = Walk {
            source,
            removed: request.removed || stage == Some(Stage::Removed),
            stage,
            due_by: (request.due_within_s > 0).then(|| admitted.at.after(request.due_within_s.saturating_mul(1_000))),
            proposed_removal: request.proposed_removal,
            ..Walk::all(RecordKind::Lookout, size)
        };
        let (records, next_page_token) = self.reader.read_list(admitted, &walk, &request.page_token).await?;
        let messages: Result<Vec<_>, _> = records.iter().map(|record| self.records.message(record)).collect();
        let body = message::ListLookoutsResponse { lookouts: messages?, next_page_token, audit: None };
        self.reader.release_showing(admitted, LIST, &records, body).await
    }
}
