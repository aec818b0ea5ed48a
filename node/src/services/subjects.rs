//! Subject records: create, read, change, remove, list and history. A reader can report a discrepancy to the owner in a
//! note (F10), which is a separate record with the same owner and labels, indexed by the subject record's token.

use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId, Token};
use model::base::limits::NOTES_MAX;
use model::identity::number::{Number, NumberForm, NumberKind};
use model::records::lookout;
use model::records::record::{RecordHeader, RecordKind};
use model::records::subject::{Discrepancy, SubjectRecord, check_narratives};
use proto::convert::subjects::{Writer, discrepancy_from, subject_from};
use proto::convert::unmask;
use proto::v1 as message;

use super::writing::{present, record_id, sighted_as};
use super::{Api, Call, page_size, request_id};
use crate::audit::Released;
use crate::gate::{Admitted, Need};
use crate::records::walk::Walk;
use crate::records::{DATASET, Heading, RecordType};
use crate::runtime::error::ApiError;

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
/// Anyone who may read a record may add a note to it.
const NOTE: Call =
    Call { name: "subject_note", kind: EventKind::DiscrepancyNote, need: Need::Function(Function::RecordView) };
const NOTES: Call = Call { name: "subject_notes", kind: EventKind::List, need: Need::Function(Function::RecordList) };
const SETTLE: Call =
    Call { name: "subject_settle", kind: EventKind::Remove, need: Need::Function(Function::RecordRemove) };

pub(super) fn writer(admitted: &Admitted, request: RequestId) -> Writer {
    let caller = &admitted.caller;
    Writer { user: caller.user.clone(), agency: caller.agency.clone(), written: request.time(), now: admitted.at }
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
        self.handlers(CREATE, admitted).create(id, (&request.level, request.labels), &subject).await
    }

    async fn update_subject(
        &self,
        admitted: &Admitted,
        request: message::UpdateSubjectRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, mut subject) = (request_id(&request.request_id)?, present("subject", request.subject)?);
        let edit = |header: &RecordHeader, before: Option<SubjectRecord>| {
            if let Some(before) = &before {
                unmask(&mut subject.documents, &before.documents);
            }
            let subject = subject_from(subject, &writer(admitted, id)).map_err(|error| error.within("subject"))?;
            if let Some(before) = before {
                check_narratives(&subject.narratives, &before.narratives, &admitted.caller.user)
                    .map_err(|error| error.within("subject"))?;
            }
            if subject.subject() != header.subject {
                let reason =
                    format!("is {}, and the record is of a {}: create another one", subject.subject(), header.subject);
                return Err(Invalid::new("subject.subject", reason).into());
            }
            Ok(subject)
        };
        self.handlers(UPDATE, admitted).change(id, (&request.id, request.expected_version), edit).await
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
        let notes = self.notes_on(admitted, &record.get().header).await?;
        let body = message::SubjectRecord { notes, ..self.message::<SubjectRecord>(&record)? };
        self.release_showing(admitted, GET, &[record], body).await
    }

    async fn subject_history(
        &self,
        admitted: &Admitted,
        request: message::HistoryRequest,
    ) -> Result<Released<message::SubjectHistoryResponse>, ApiError> {
        let answer = |versions, next_before_version| message::SubjectHistoryResponse {
            versions,
            next_before_version,
            audit: None,
        };
        self.handlers(HISTORY, admitted).history::<SubjectRecord, _>(&request, answer).await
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
        let answer =
            |subjects, next_page_token| message::ListSubjectsResponse { subjects, next_page_token, audit: None };
        self.handlers(LIST, admitted).list::<SubjectRecord, _>(&walk, &request.page_token, answer).await
    }

    /// The tokens of a number, for every kind of number that it could be.
    fn tokens_of(&self, text: &str) -> Result<Vec<Token>, Invalid> {
        lookout::number("number", text)?;
        let ring = self.0.records.keys().ring();
        let keys = NumberKind::ALL.iter().flat_map(|kind| Number::new(*kind, text).keys());
        Ok(keys.filter(|key| key.form == NumberForm::Exact).map(|key| ring.token(&key)).collect())
    }

    /// The notes on a record that the caller's agency may see, oldest first.
    async fn notes_on(
        &self,
        admitted: &Admitted,
        record: &RecordHeader,
    ) -> Result<Vec<message::DiscrepancyNote>, ApiError> {
        let token = self.0.records.keys().ring().noted(record.id);
        let mut told = Vec::new();
        for note in self.0.store.attached(record.id, token).await? {
            let Ok(note) = admitted.cut.admit(Hidden::new(note)) else { continue };
            let content: Discrepancy = self.0.records.open_as(note.get())?;
            if content.is_told_to(&admitted.caller.agency, &record.owner) {
                told.push(content.message(&note.get().header));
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
        let store = self.fresh(admitted, id).await?;
        let (newest, read) = (store.get(DATASET, id).await?, store.version(DATASET, id, request.version).await?);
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
        // A retry gets the log's stored outcome, however many notes there are now.
        if store.attached(id, token).await?.len() >= NOTES_MAX && !store.remembers(id, own).await? {
            // The actual count would reveal other agencies' notes.
            let owner = &header.owner;
            let reason = format!("has {NOTES_MAX} notes that {owner} has not settled; contact that agency directly");
            return Err(Invalid::new("id", reason).into());
        }
        let heading = Heading::beside(header, RecordId::of_note(id, own), RecordKind::Note);
        self.handlers(NOTE, admitted).write(own, (heading, None), &note).await
    }

    async fn list_notes(
        &self,
        admitted: &Admitted,
        request: message::ListDiscrepanciesRequest,
    ) -> Result<Released<message::ListDiscrepanciesResponse>, ApiError> {
        let all = Walk::all(RecordKind::Note, page_size(request.page_size)?);
        let walk = Walk { owner: Some(admitted.caller.agency.clone()), ..all };
        let answer =
            |notes, next_page_token| message::ListDiscrepanciesResponse { notes, next_page_token, audit: None };
        self.handlers(NOTES, admitted).list::<Discrepancy, _>(&walk, &request.page_token, answer).await
    }

    async fn settle_note(
        &self,
        admitted: &Admitted,
        request: message::SettleDiscrepancyRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        self.remove_record(admitted, SETTLE, RecordKind::Note, (&request.request_id, &request.id, 0)).await
    }
}

serve! {
    subjects_server::Subjects {
        create: CREATE => create_subject,
        get: GET => get_subject,
        update: UPDATE => update_subject,
        remove: REMOVE => remove_subject,
        list: LIST => list_subjects,
        history: HISTORY => subject_history,
        note: NOTE => note_discrepancy,
        notes: NOTES => list_notes,
        settle: SETTLE => settle_note,
    }
}
