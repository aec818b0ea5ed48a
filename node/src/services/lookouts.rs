//! Lookouts: create, read, change, remove, list, history.

use access::{Act, Object};
use model::access::admit::{Hidden, Visible};
use model::access::denial::Denial;
use model::access::function::Function;
use model::access::labels::{self, Labels};
use model::audit::event::{ChangeKind, EventKind};
use model::command::create::CreateRecord;
use model::command::removal::RequestRemoval;
use model::command::remove::RemoveRecord;
use model::command::update::UpdateRecord;
use model::command::{Changed, Command, Outcome};
use model::error::Invalid;
use model::ids::{RecordId, RequestId, SourceList};
use model::known_bugs::{KnownBug, planted};
use model::life::Stage;
use model::record::{AccessLevel, Dataset, RecordHeader, RecordKind, StoredRecord};
use proto::convert::{lookout_from, unmask_lookout, warnings_to};
use proto::v1 as message;
use tonic::{Request, Response, Status};

use super::reading::Walk;
use super::v1::lookouts_server::Lookouts;
use super::{Api, Call, life, page_size, request_id};
use crate::audit::Released;
use crate::cut::Cut;
use crate::error::ApiError;
use crate::gate::{Admitted, Need};
use crate::records::DATASET;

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

pub(super) fn record_id(text: &str) -> Result<RecordId, ApiError> {
    Ok(text.parse::<RecordId>()?)
}

pub(super) fn present<T>(field: &str, value: Option<T>) -> Result<T, ApiError> {
    value.ok_or_else(|| Invalid::new(field, "is missing".into()).into())
}

/// A lookout, if there is one and the caller sees it: see [`sighted_as`].
pub(super) fn sighted(cut: &Cut, record: Option<StoredRecord>) -> Result<Visible<StoredRecord>, ApiError> {
    sighted_as(cut, RecordKind::Lookout, record)
}

/// A record of a kind, if there is one and the caller sees it: who reads or changes one by its id is told the same of one that is
/// missing, of one that is hidden and of one of another kind, before anything is proposed.
pub(super) fn sighted_as(
    cut: &Cut,
    kind: RecordKind,
    record: Option<StoredRecord>,
) -> Result<Visible<StoredRecord>, ApiError> {
    let record = record.ok_or(ApiError::NoRecord)?;
    // One for the lane alone (R19): the audit knows why it is missing.
    if (kind, record.header.kind) == (RecordKind::TravelDocument, RecordKind::EnhancedDocument) {
        return Err(ApiError::Hidden(Denial::EnhancedDocument));
    }
    if record.header.kind != kind {
        return Err(ApiError::NoRecord);
    }
    cut.admit(Hidden::new(record)).map_err(ApiError::Hidden)
}

/// A field that holds none of the codes that there are.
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

    /// The newest version of a lookout as of everything acknowledged before, if the caller sees it.
    pub(super) async fn seen(&self, admitted: &Admitted, id: RecordId) -> Result<Visible<StoredRecord>, ApiError> {
        sighted(&admitted.cut, self.fresh(admitted, id, |state| state.record(DATASET, id)).await?)
    }

    /// The same, if he may do something to it by the policies in force. Who sees it is told which rule refuses him.
    pub(super) async fn seen_for(
        &self,
        admitted: &Admitted,
        act: Act,
        id: RecordId,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        self.seen_as_for(admitted, RecordKind::Lookout, act, id).await
    }

    /// The same of a record of a kind.
    async fn seen_as_for(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        act: Act,
        id: RecordId,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        let record = self.fresh(admitted, id, |state| state.record(DATASET, id)).await?;
        let record = sighted_as(&admitted.cut, kind, record)?;
        self.0.gate.may(admitted, act, Object::of(&record.get().header))?;
        Ok(record)
    }

    /// The level that is asked for, if the caller may make a record at it with these labels.
    pub(super) fn may_create(
        &self,
        admitted: &Admitted,
        level: &str,
        labels: &[String],
    ) -> Result<AccessLevel, ApiError> {
        let level = match level {
            "" => AccessLevel::One,
            text => AccessLevel::from_code(text).ok_or_else(|| Invalid::new("level", "must be 1, 3 or 4".into()))?,
        };
        self.may_enter(admitted, level)?;
        // Level 2 is refused in the log, whatever labels stand beside it (R16).
        if level != AccessLevel::Two {
            labels::check(level, &admitted.caller.agency, labels)?;
            self.may_make(admitted, DATASET, level, labels)?;
        }
        Ok(level)
    }

    /// Refuses who may not make a record of his own in a dataset, at this level and with these labels.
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

    /// The newest version of a record that the caller may change, and the version that he changes: whether that is the
    /// newest is for the log to say.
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
            version => self.fresh(admitted, id, |state| state.version(DATASET, id, version)).await?,
        };
        Ok((seen, changed))
    }

    /// Takes a record of a kind out of force, or asks for it where that takes two persons; `expected_version` 0 is
    /// whichever is there.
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
        let (dataset, event) = (DATASET, self.change_event(admitted, call.kind, request)?);
        // Whether his word is the first or the second the log says, so that a retry comes to the same.
        let command = match seen.get().header.takes_two_to_remove() {
            true => Command::RequestRemoval(RequestRemoval { dataset, id, expected_version, event }),
            false => Command::RemoveRecord(RemoveRecord { dataset, id, expected_version, event }),
        };
        change_answer(self.propose_about(id, admitted, request, command).await?, Vec::new())
    }

    /// Whether the policies in force open a record that the labels opened. Where they do not, it is hidden (R13).
    pub(super) fn readable(&self, admitted: &Admitted, record: &Visible<StoredRecord>) -> Result<(), ApiError> {
        self.0.gate.may(admitted, Act::Read, Object::of(&record.get().header)).map_err(|error| match error {
            ApiError::Denied { denial, .. } => ApiError::Hidden(denial),
            other => other,
        })
    }

    /// Whoever enters what everybody sees has agreed to that (F74): his agency says so for its people.
    pub(super) fn may_enter(&self, admitted: &Admitted, level: AccessLevel) -> Result<(), ApiError> {
        let agency = admitted.authorised.as_ref().map(|on| &on.known.agency);
        if level != AccessLevel::One || agency.is_none_or(|agency| agency.accepts_level_one) {
            return Ok(());
        }
        let reason = "1 is visible to all users, which your agency has not accepted for its records: record its acceptance \
             (`portcullis agency put`), or choose 3 or 4";
        Err(Invalid::new("level", reason.into()).into())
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
        let level = self.may_create(admitted, &request.level, &request.labels)?;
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
        // What identifies the record, and who may see it, stays as it is.
        let (seen, changed) = self.changing(admitted, RecordKind::Lookout, record, request.expected_version).await?;
        if let Some(changed) = changed {
            unmask_lookout(&mut lookout, &self.0.records.open(&changed)?);
        }
        let lookout = lookout_from(lookout).map_err(|error| error.within("lookout"))?;
        if seen.header.source.is_none() {
            lookout.check_no_surplus().map_err(|error| error.within("lookout"))?;
        }
        let warnings = warnings_to(lookout.warnings());
        let RecordHeader { owner, level, labels, source, .. } = seen.header;
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.0.records.draft(record, &lookout, owner, (level, labels), source)?;
        let event = self.change_event(admitted, UPDATE.kind, id)?;
        let command = Command::UpdateRecord(UpdateRecord { draft, expected_version: request.expected_version, event });
        let outcome = self.propose_about(record, admitted, id, command).await?;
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

#[tonic::async_trait]
impl Lookouts for Api {
    async fn create(
        &self,
        request: Request<message::CreateLookoutRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(CREATE, request, async |admitted, request| Api::create(self, admitted, request).await).await
    }

    async fn get(
        &self,
        request: Request<message::GetLookoutRequest>,
    ) -> Result<Response<Released<message::LookoutRecord>>, Status> {
        self.serve(GET, request, async |admitted, request| Api::get(self, admitted, request).await).await
    }

    async fn update(
        &self,
        request: Request<message::UpdateLookoutRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(UPDATE, request, async |admitted, request| Api::update(self, admitted, request).await).await
    }

    async fn remove(
        &self,
        request: Request<message::RemoveLookoutRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(REMOVE, request, async |admitted, request| Api::remove(self, admitted, request).await).await
    }

    async fn advance(
        &self,
        request: Request<message::AdvanceLookoutRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let call = life::call_of(&request.get_ref().step);
        self.serve(call, request, async |admitted, request| self.advance_lookout(admitted, request).await).await
    }

    async fn hold(
        &self,
        request: Request<message::HoldLookoutRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(life::HOLD, request, async |admitted, request| self.hold_lookout(admitted, request).await).await
    }

    async fn list(
        &self,
        request: Request<message::ListLookoutsRequest>,
    ) -> Result<Response<Released<message::ListLookoutsResponse>>, Status> {
        self.serve(LIST, request, async |admitted, request| Api::list(self, admitted, request).await).await
    }

    async fn history(
        &self,
        request: Request<message::HistoryRequest>,
    ) -> Result<Response<Released<message::HistoryResponse>>, Status> {
        self.serve(HISTORY, request, async |admitted, request| Api::history(self, admitted, request).await).await
    }
}
