//! Subject records: create, read, change, remove, list, history; and notes, by which whoever reads one tells its owner
//! what differs (F10). A note is a record beside the one that it is about: its owner's, with his labels, and found by
//! the record's token.

use model::access::admit::{Hidden, Visible};
use model::access::function::Function;
use model::audit::event::EventKind;
use model::command::Command;
use model::command::create::CreateRecord;
use model::command::update::UpdateRecord;
use model::error::Invalid;
use model::ids::{RecordId, RequestId, Token};
use model::limits::{NOTES_MAX, PAGE_MAX};
use model::lookout;
use model::number::{Number, NumberForm, NumberKind};
use model::record::{RecordHeader, RecordKind, StoredRecord};
use model::subject::{Discrepancy, SubjectRecord, check_narratives};
use proto::convert::subjects::{Writer, discrepancy_from, discrepancy_shown, subject_from};
use proto::convert::{unmask, warnings_to};
use proto::v1 as message;
use raft::machine::State;
use raft::storage;
use tonic::{Request, Response, Status};

use super::lookouts::{change_answer, present, record_id, sighted_as};
use super::reading::Walk;
use super::v1::subjects_server::Subjects;
use super::{Api, Call, page_size, request_id};
use crate::audit::Released;
use crate::error::ApiError;
use crate::gate::{Admitted, Need};
use crate::records::{DATASET, Heading};

const CREATE: Call =
    Call { name: "subject_create", kind: EventKind::Create, need: Need::Function(Function::RecordCreate) };
const GET: Call = Call { name: "subject_get", kind: EventKind::RecordView, need: Need::Function(Function::RecordView) };
const UPDATE: Call =
    Call { name: "subject_update", kind: EventKind::Update, need: Need::Function(Function::RecordUpdate) };
const REMOVE: Call =
    Call { name: "subject_remove", kind: EventKind::Remove, need: Need::Function(Function::RecordRemove) };
const LIST: Call = Call { name: "subject_list", kind: EventKind::List, need: Need::Function(Function::RecordList) };
const HISTORY: Call =
    Call { name: "subject_history", kind: EventKind::History, need: Need::Function(Function::RecordHistory) };
/// Whoever may read a record may say what differs from it.
const NOTE: Call =
    Call { name: "subject_note", kind: EventKind::DiscrepancyNote, need: Need::Function(Function::RecordView) };
const NOTES: Call = Call { name: "subject_notes", kind: EventKind::List, need: Need::Function(Function::RecordList) };
const SETTLE: Call =
    Call { name: "subject_settle", kind: EventKind::Remove, need: Need::Function(Function::RecordRemove) };

pub(super) fn writer(admitted: &Admitted, request: RequestId) -> Writer {
    let caller = &admitted.caller;
    Writer { user: caller.user.clone(), agency: caller.agency.clone(), written: request.time(), now: admitted.at }
}

fn note_message(header: &RecordHeader, note: &Discrepancy) -> message::DiscrepancyNote {
    message::DiscrepancyNote {
        id: header.id.to_string(),
        noted_at: header.created.at.rfc3339(),
        noted_by: header.created.by.to_string(),
        ..discrepancy_shown(note)
    }
}

/// The notes on a record that are not settled; `token` is that by which they are found.
fn notes(state: State<'_>, token: Token) -> storage::Result<Vec<StoredRecord>> {
    let mut notes = Vec::new();
    for (dataset, id) in state.with_token(token, PAGE_MAX)? {
        notes.extend(state.record(dataset, id)?);
    }
    Ok(notes)
}

impl Api {
    async fn create_subject(
        &self,
        admitted: &Admitted,
        request: message::CreateSubjectRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let subject = subject_from(present("subject", request.subject)?, &writer(admitted, id));
        let subject = subject
            .and_then(|subject| check_narratives(&subject.narratives, &[], &admitted.caller.user).map(|()| subject))
            .map_err(|error| error.within("subject"))?;
        let level = self.may_create(admitted, &request.level, &request.labels)?;
        let heading = Heading {
            id: RecordId::of_request(id),
            kind: RecordKind::Subject,
            subject: subject.details.subject(),
            dataset: DATASET,
            owner: admitted.caller.agency.clone(),
            level,
            labels: request.labels,
            source: None,
            expires: None,
        };
        let record = heading.id;
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.0.records.subject_draft(heading, &subject)?;
        let event = self.change_event(admitted, CREATE.kind, id)?;
        let command = Command::CreateRecord(CreateRecord { draft, event });
        let outcome = self.propose_about(record, admitted, id, command).await?;
        change_answer(outcome, warnings_to(subject.warnings()))
    }

    async fn update_subject(
        &self,
        admitted: &Admitted,
        request: message::UpdateSubjectRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let record = record_id(&request.id)?;
        let mut subject = present("subject", request.subject)?;
        let (seen, changed) = self.changing(admitted, RecordKind::Subject, record, request.expected_version).await?;
        let changed = changed.map(|changed| self.0.records.open_as::<SubjectRecord>(&changed)).transpose()?;
        if let Some(changed) = &changed {
            unmask(&mut subject.documents, &changed.documents);
        }
        let subject = subject_from(subject, &writer(admitted, id)).map_err(|error| error.within("subject"))?;
        // Without such a version, the log refuses the change.
        if let Some(changed) = changed {
            check_narratives(&subject.narratives, &changed.narratives, &admitted.caller.user)
                .map_err(|error| error.within("subject"))?;
        }
        let RecordHeader { dataset, owner, level, labels, source, expires, .. } = seen.header;
        let (kind, class) = (RecordKind::Subject, subject.details.subject());
        if class != seen.header.subject {
            let reason = format!("is {class}, and the record is of a {}: create another one", seen.header.subject);
            return Err(Invalid::new("subject.subject", reason).into());
        }
        let heading = Heading { id: record, kind, subject: class, dataset, owner, level, labels, source, expires };
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.0.records.subject_draft(heading, &subject)?;
        let event = self.change_event(admitted, UPDATE.kind, id)?;
        let command = Command::UpdateRecord(UpdateRecord { draft, expected_version: request.expected_version, event });
        let outcome = self.propose_about(record, admitted, id, command).await?;
        change_answer(outcome, warnings_to(subject.warnings()))
    }

    async fn remove_subject(
        &self,
        admitted: &Admitted,
        request: message::RemoveSubjectRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::RemoveSubjectRequest { request_id, id, expected_version } = &request;
        self.remove_record(admitted, REMOVE, RecordKind::Subject, (request_id, id, *expected_version)).await
    }

    async fn get_subject(
        &self,
        admitted: &Admitted,
        request: message::GetSubjectRequest,
    ) -> Result<Released<message::SubjectRecord>, ApiError> {
        let record = self.read_record(admitted, RecordKind::Subject, &request.id, request.version).await?;
        let notes = self.notes_on(admitted, &record.get().header)?;
        let body = message::SubjectRecord { notes, ..self.0.records.subject_message(&record)? };
        self.release_showing(admitted, GET, &[record], body).await
    }

    async fn subject_history(
        &self,
        admitted: &Admitted,
        request: message::HistoryRequest,
    ) -> Result<Released<message::SubjectHistoryResponse>, ApiError> {
        let (records, next_before_version) = self.read_versions(admitted, RecordKind::Subject, &request).await?;
        let versions: Result<Vec<_>, _> = records.iter().map(|record| self.0.records.subject_message(record)).collect();
        let body = message::SubjectHistoryResponse { versions: versions?, next_before_version, audit: None };
        self.release_showing(admitted, HISTORY, &records, body).await
    }

    async fn list_subjects(
        &self,
        admitted: &Admitted,
        request: message::ListSubjectsRequest,
    ) -> Result<Released<message::ListSubjectsResponse>, ApiError> {
        let number = match request.number.trim() {
            "" => None,
            number => Some(self.tokens_of(number)?),
        };
        let all = Walk::all(RecordKind::Subject, page_size(request.page_size)?);
        let walk = Walk { number, removed: request.removed, ..all };
        let (records, next_page_token) = self.read_list(admitted, &walk, &request.page_token).await?;
        let subjects: Result<Vec<_>, _> = records.iter().map(|record| self.0.records.subject_message(record)).collect();
        let body = message::ListSubjectsResponse { subjects: subjects?, next_page_token, audit: None };
        self.release_showing(admitted, LIST, &records, body).await
    }

    /// The tokens of a number as it is written, whatever it is the number of.
    fn tokens_of(&self, text: &str) -> Result<Vec<Token>, Invalid> {
        lookout::number("number", text)?;
        let ring = self.0.records.keys().ring();
        let keys = NumberKind::ALL.iter().flat_map(|kind| Number::new(*kind, text).keys());
        Ok(keys.filter(|key| key.form == NumberForm::Exact).map(|key| ring.token(&key)).collect())
    }

    /// The notes on a record that the caller's agency is told of, the oldest first.
    fn notes_on(&self, admitted: &Admitted, record: &RecordHeader) -> Result<Vec<message::DiscrepancyNote>, ApiError> {
        let token = self.0.records.keys().ring().noted(record.id);
        let mut stored = self.local(record.id, |state| notes(state, token))?;
        stored.sort_by_key(|note| (note.header.created.at, note.header.id));
        let mut told = Vec::new();
        for note in stored {
            let Ok(note) = admitted.cut.admit(Hidden::new(note)) else { continue };
            let content: Discrepancy = self.0.records.open_as(note.get())?;
            if content.is_told_to(&admitted.caller.agency, &record.owner) {
                told.push(note_message(&note.get().header, &content));
            }
        }
        Ok(told)
    }

    async fn note_discrepancy(
        &self,
        admitted: &Admitted,
        request: message::NoteDiscrepancyRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let own = request_id(&request.request_id)?;
        let id = record_id(&request.id)?;
        let token = self.0.records.keys().ring().noted(id);
        let read = self.fresh(admitted, id, |state| {
            let (newest, read) = (state.record(DATASET, id)?, state.version(DATASET, id, request.version)?);
            Ok((newest, read, state.request(id.slot(), own)?, notes(state, token)?.len()))
        });
        let (newest, read, remembered, there) = read.await?;
        let kind = match newest.as_ref().map(|record| record.header.kind) {
            Some(kind @ (RecordKind::Lookout | RecordKind::TravelDocument)) => kind,
            _ => RecordKind::Subject,
        };
        let newest = sighted_as(&admitted.cut, kind, newest)?;
        self.readable(admitted, &newest)?;
        let header = &newest.get().header;
        let missing = || {
            Invalid::new("version", "is missing or not a version of this record: give the version that you read".into())
        };
        let read = sighted_as(&admitted.cut, kind, Some(read.ok_or_else(missing)?))?;
        let name = self.0.records.whom(read.get())?;
        let note = discrepancy_from(&request, id, &name, &admitted.caller.agency)?;
        // What took place is answered from the log's memory, however many there are by now.
        if remembered.is_none() && there >= NOTES_MAX {
            // How many there are would tell of those of others.
            let owner = &header.owner;
            let reason = format!("has {NOTES_MAX} notes that {owner} has not settled; contact that agency directly");
            return Err(Invalid::new("id", reason).into());
        }
        let heading = Heading::beside(header, RecordId::of_note(id, own), RecordKind::Note);
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let mut draft = self.0.records.draft_of(heading, &note, &[])?;
        draft.tokens.push(token);
        let event = self.change_event(admitted, NOTE.kind, own)?;
        let command = Command::CreateRecord(CreateRecord { draft, event });
        change_answer(self.propose_about(id, admitted, own, command).await?, Vec::new())
    }

    async fn list_notes(
        &self,
        admitted: &Admitted,
        request: message::ListDiscrepanciesRequest,
    ) -> Result<Released<message::ListDiscrepanciesResponse>, ApiError> {
        let all = Walk::all(RecordKind::Note, page_size(request.page_size)?);
        let walk = Walk { owner: Some(admitted.caller.agency.clone()), ..all };
        let (records, next_page_token) = self.read_list(admitted, &walk, &request.page_token).await?;
        let mut notes = Vec::new();
        for record in records.iter().map(Visible::get) {
            notes.push(note_message(&record.header, &self.0.records.open_as(record)?));
        }
        let body = message::ListDiscrepanciesResponse { notes, next_page_token, audit: None };
        self.release_showing(admitted, NOTES, &records, body).await
    }

    async fn settle_note(
        &self,
        admitted: &Admitted,
        request: message::SettleDiscrepancyRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        self.remove_record(admitted, SETTLE, RecordKind::Note, (&request.request_id, &request.id, 0)).await
    }
}

#[tonic::async_trait]
impl Subjects for Api {
    async fn create(
        &self,
        request: Request<message::CreateSubjectRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(CREATE, request, async |admitted, request| self.create_subject(admitted, request).await).await
    }

    async fn get(
        &self,
        request: Request<message::GetSubjectRequest>,
    ) -> Result<Response<Released<message::SubjectRecord>>, Status> {
        self.serve(GET, request, async |admitted, request| self.get_subject(admitted, request).await).await
    }

    async fn update(
        &self,
        request: Request<message::UpdateSubjectRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(UPDATE, request, async |admitted, request| self.update_subject(admitted, request).await).await
    }

    async fn remove(
        &self,
        request: Request<message::RemoveSubjectRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(REMOVE, request, async |admitted, request| self.remove_subject(admitted, request).await).await
    }

    async fn list(
        &self,
        request: Request<message::ListSubjectsRequest>,
    ) -> Result<Response<Released<message::ListSubjectsResponse>>, Status> {
        self.serve(LIST, request, async |admitted, request| self.list_subjects(admitted, request).await).await
    }

    async fn history(
        &self,
        request: Request<message::HistoryRequest>,
    ) -> Result<Response<Released<message::SubjectHistoryResponse>>, Status> {
        self.serve(HISTORY, request, async |admitted, request| self.subject_history(admitted, request).await).await
    }

    async fn note(
        &self,
        request: Request<message::NoteDiscrepancyRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(NOTE, request, async |admitted, request| self.note_discrepancy(admitted, request).await).await
    }

    async fn notes(
        &self,
        request: Request<message::ListDiscrepanciesRequest>,
    ) -> Result<Response<Released<message::ListDiscrepanciesResponse>>, Status> {
        self.serve(NOTES, request, async |admitted, request| self.list_notes(admitted, request).await).await
    }

    async fn settle(
        &self,
        request: Request<message::SettleDiscrepancyRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(SETTLE, request, async |admitted, request| self.settle_note(admitted, request).await).await
    }
}
