//! Lookouts: create, read, change, remove, list, history.

use access::Act;
use model::access::admit::Visible;
use model::access::function::Function;
use model::audit::event::{ChangeKind, EventKind};
use model::base::ids::{RecordId, SourceList};
use model::base::known_bugs::{KnownBug, planted};
use model::command::create::CreateRecord;
use model::command::{Changed, Command};
use model::records::life::Stage;
use model::records::record::{RecordKind, StoredRecord};
use proto::convert::{lookout_from, unmask_lookout, warnings_to};
use proto::v1 as message;
use tonic::{Request, Response, Status};

use super::writing::{change_answer, codes, present, record_id, sighted_as};
use super::{Api, Call, life, page_size, request_id};
use crate::audit::Released;
use crate::gate::cut::Cut;
use crate::gate::{Admitted, Need};
use crate::records::DATASET;
use crate::records::walk::Walk;
use crate::runtime::error::ApiError;

const CREATE: Call =
    Call { name: "lookout_create", kind: EventKind::Create, need: Need::Function(Function::LookoutCreate) };
const GET: Call = Call { name: "lookout_get", kind: EventKind::RecordView, need: Need::Function(Function::RecordView) };
const UPDATE: Call =
    Call { name: "lookout_update", kind: EventKind::Update, need: Need::Function(Function::LookoutUpdate) };
const REMOVE: Call =
    Call { name: "lookout_remove", kind: EventKind::Remove, need: Need::Function(Function::LookoutRemove) };
const LIST: Call = Call { name: "lookout_list", kind: EventKind::List, need: Need::Function(Function::RecordList) };
const HISTORY: Call =
    Call { name: "lookout_history", kind: EventKind::History, need: Need::Function(Function::RecordHistory) };

/// A lookout, if there is one and the caller sees it: see [`sighted_as`].
pub(super) fn sighted(cut: &Cut, record: Option<StoredRecord>) -> Result<Visible<StoredRecord>, ApiError> {
    sighted_as(cut, RecordKind::Lookout, record)
}

impl Api {
    /// The newest version of a visible lookout, from a linearizable read.
    pub(super) async fn seen(&self, admitted: &Admitted, id: RecordId) -> Result<Visible<StoredRecord>, ApiError> {
        sighted(&admitted.cut, self.fresh(admitted, id).await?.get(DATASET, id).await?)
    }

    /// The same, if the policies allow the action. A caller who sees the lookout is told which rule refuses it.
    pub(super) async fn seen_for(
        &self,
        admitted: &Admitted,
        act: Act,
        id: RecordId,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        self.seen_as_for(admitted, RecordKind::Lookout, act, id).await
    }

    async fn create(
        &self,
        admitted: &Admitted,
        request: message::CreateLookoutRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let mut id = request_id(&request.request_id)?;
        if planted(KnownBug::RetryCreatesAgain) {
            id = self.0.gate.request_id();
        }
        let lookout = lookout_from(present("lookout", request.lookout)?).map_err(|error| error.within("lookout"))?;
        lookout.check_no_surplus().map_err(|error| error.within("lookout"))?;
        let warnings = warnings_to(lookout.warnings());
        let level = self.may_create(admitted, DATASET, &request.level, &request.labels)?;
        let (record, owner, labels) = (RecordId::of_request(id), admitted.caller.agency.clone(), request.labels);
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.0.records.draft(record, &lookout, owner, (level, labels), None)?;
        let command = CreateRecord { draft, event: self.change_event(admitted, CREATE.kind, id)? };
        let command = if request.draft { Command::DraftLookout(command) } else { Command::CreateRecord(command) };
        if planted(KnownBug::AnswerBeforeCommit) {
            let (api, admitted) = (self.clone(), admitted.clone());
            tokio::spawn(async move { api.propose_about(record, &admitted, id, command).await.map(drop) });
            let changed = Changed { id: record, version: 1, change: Some(ChangeKind::Created) };
            return Ok(Released::by_outbox(&changed, warnings));
        }
        let outcome = self.propose_about(record, admitted, id, command).await?;
        self.look_back_later(admitted, &outcome);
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
        let (seen, changed) = self.changing(admitted, RecordKind::Lookout, record, request.expected_version).await?;
        let before = changed.map(|changed| self.0.records.open(&changed)).transpose()?;
        if let Some(before) = &before {
            unmask_lookout(&mut lookout, before);
        }
        let lookout = lookout_from(lookout).map_err(|error| error.within("lookout"))?;
        if seen.header.source.is_none() {
            lookout.check_no_surplus().map_err(|error| error.within("lookout"))?;
        }
        let mut warnings = warnings_to(lookout.warnings());
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let event = self.change_event(admitted, UPDATE.kind, id)?;
        let command = self.update_command((&seen, request.expected_version), &lookout, event).await?;
        let outcome = self.propose_about(record, admitted, id, command).await?;
        warnings.extend(Self::update_warning(&outcome, before.as_ref(), &lookout));
        self.look_back_later(admitted, &outcome);
        change_answer(outcome, warnings)
    }

    async fn remove(
        &self,
        admitted: &Admitted,
        request: message::RemoveLookoutRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::RemoveLookoutRequest { request_id, id, expected_version, .. } = &request;
        self.remove_record(admitted, REMOVE, RecordKind::Lookout, (request_id, id, *expected_version)).await
    }

    async fn get(
        &self,
        admitted: &Admitted,
        request: message::GetLookoutRequest,
    ) -> Result<Released<message::LookoutRecord>, ApiError> {
        let record = self.read_record(admitted, RecordKind::Lookout, &request.id, request.version).await?;
        let body = self.0.records.message(&record)?;
        self.release_showing(admitted, GET, &[record], body).await
    }

    async fn history(
        &self,
        admitted: &Admitted,
        request: message::HistoryRequest,
    ) -> Result<Released<message::HistoryResponse>, ApiError> {
        let (versions, next_before_version) = self.read_versions(admitted, RecordKind::Lookout, &request).await?;
        let messages: Result<Vec<_>, _> = versions.iter().map(|record| self.0.records.message(record)).collect();
        let body = message::HistoryResponse { versions: messages?, next_before_version, audit: None };
        self.release_showing(admitted, HISTORY, &versions, body).await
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
        let (records, next_page_token) = self.read_list(admitted, &walk, &request.page_token).await?;
        let messages: Result<Vec<_>, _> = records.iter().map(|record| self.0.records.message(record)).collect();
        let body = message::ListLookoutsResponse { lookouts: messages?, next_page_token, audit: None };
        self.release_showing(admitted, LIST, &records, body).await
    }
}

serve! {
    lookouts_server::Lookouts {
        create: CREATE => create,
        get: GET => get,
        update: UPDATE => update,
        remove: REMOVE => remove,
        hold: life::HOLD => hold_lookout,
        list: LIST => list,
        history: HISTORY => history,
    }

    async fn advance(
        &self,
        request: Request<message::AdvanceLookoutRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let call = life::call_of(&request.get_ref().step);
        self.serve(call, request, async |admitted, request| self.advance_lookout(admitted, request).await).await
    }
}
