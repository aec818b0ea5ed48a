//! Subject records: create, read, change, remove, list and history. A reader can report a discrepancy to the owner in a
//! note (F10), which is a separate record with the same owner and labels, indexed by the subject record's token.

use std::sync::Arc;

use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{RecordId, Token};
use model::base::limits::NOTES_MAX;
use model::identity::number::{Number, NumberForm, NumberKind};
use model::identity::ssn;
use model::records::lookout;
use model::records::record::{RecordHeader, RecordKind};
use model::records::subject::{Discrepancy, SubjectRecord, check_narratives};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::store::RecordStore;
use node_core::records::walk::Walk;
use node_core::records::{DATASET, Heading, RecordType, Records};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::{RecordReader, record_id, require_visible_as};
use node_core::services::requests::terms::{first_name, number};
use node_core::services::requests::{Call, Requests, page_size, request_id};
use node_core::services::shards::Shards;
use node_core::services::writing::handlers::RecordHandlers;
use node_core::services::writing::{RecordWriter, present, writer};
use proto::convert::subjects::{discrepancy_from, subject_from};
use proto::convert::unmask;
use proto::v1 as message;

/// Serves subject records.
#[derive(Clone)]
pub struct SubjectService {
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) record_handlers: Arc<RecordHandlers>,
}

rpcs! { subjects_server::Subjects for SubjectService, |service, admitted, call, it| {
    create as CREATE: Call::new("subject_create", EventKind::Create, Function::RecordCreate),
        audit [
            "name" = first_name(it.subject.iter().flat_map(|subject| &subject.names)),
            "level" = it.level.clone(),
            "labels" = it.labels.join(", "),
        ]
        => service.create_subject(admitted, it).await;
    get as GET: Call::new("subject_get", EventKind::RecordView, Function::RecordView),
        audit ["id" = it.id.clone(), "version" = number(it.version)]
        => service.get_subject(admitted, it).await;
    update as UPDATE: Call::new("subject_update", EventKind::Update, Function::RecordUpdate),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "name" = first_name(it.subject.iter().flat_map(|subject| &subject.names)),
        ]
        => service.update_subject(admitted, it).await;
    remove as REMOVE: Call::new("subject_remove", EventKind::Remove, Function::RecordRemove),
        audit ["id" = it.id.clone(), "expected_version" = number(it.expected_version)]
        => service.remove_subject(admitted, it).await;
    list as LIST: Call::new("subject_list", EventKind::List, Function::RecordList),
        audit [
            "number" = ssn::guarded(it.number.trim()),
            "page_token" = it.page_token.clone(),
            "page_size" = number(it.page_size),
        ]
        => service.list_subjects(admitted, it).await;
    history as HISTORY: Call::new("subject_history", EventKind::History, Function::RecordHistory),
        audit ["id" = it.id.clone(), "before_version" = number(it.before_version)]
        => service.subject_history(admitted, it).await;
    // Anyone who may read a record may add a note to it.
    note as NOTE: Call::new("subject_note", EventKind::DiscrepancyNote, Function::RecordView),
        audit [
            "id" = it.id.clone(),
            "version" = number(it.version),
            "field" = it.field.trim().to_string(),
            "on_record" = ssn::guarded_text(it.on_record.trim()),
            "seen" = ssn::guarded_text(it.seen.trim()),
        ]
        => service.note_discrepancy(admitted, it).await;
    notes as NOTES: Call::new("subject_notes", EventKind::List, Function::RecordList),
        audit ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)]
        => service.list_notes(admitted, it).await;
    settle as SETTLE: Call::new("subject_settle", EventKind::Remove, Function::RecordRemove),
        audit ["id" = it.id.clone()]
        => service.settle_note(admitted, it).await;
} }

impl SubjectService {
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
        self.record_handlers.handlers(CREATE, admitted).create(id, &request.level, request.labels, &subject).await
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
        self.record_handlers.handlers(UPDATE, admitted).change(id, &request.id, request.expected_version, edit).await
    }

    async fn remove_subject(
        &self,
        admitted: &Admitted,
        request: message::RemoveSubjectRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::RemoveSubjectRequest { request_id, id, expected_version } = &request;
        self.writer.remove_record(admitted, REMOVE, RecordKind::Subject, request_id, id, *expected_version).await
    }

    async fn get_subject(
        &self,
        admitted: &Admitted,
        request: message::GetSubjectRequest,
    ) -> Result<Released<message::SubjectRecord>, ApiError> {
        let record = self.reader.read_record(admitted, RecordKind::Subject, &request.id, request.version).await?;
        let notes = self.notes_on(admitted, &record.get().header).await?;
        let body = message::SubjectRecord { notes, ..self.reader.message::<SubjectRecord>(&record)? };
        self.reader.release_showing(admitted, GET, &[record], body).await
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
        self.record_handlers.handlers(HISTORY, admitted).history::<SubjectRecord, _>(&request, answer).await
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
        self.record_handlers.handlers(LIST, admitted).list::<SubjectRecord, _>(&walk, &request.page_token, answer).await
    }

    /// The tokens of a number, for every kind of number that it could be.
    fn tokens_of(&self, text: &str) -> Result<Vec<Token>, Invalid> {
        lookout::number("number", text)?;
        let ring = self.records.keys().ring();
        let keys = NumberKind::ALL.iter().flat_map(|kind| Number::new(*kind, text).keys());
        Ok(keys.filter(|key| key.form == NumberForm::Exact).map(|key| ring.token(&key)).collect())
    }

    /// The notes on a record that the caller's agency may see, oldest first.
    async fn notes_on(
        &self,
        admitted: &Admitted,
        record: &RecordHeader,
    ) -> Result<Vec<message::DiscrepancyNote>, ApiError> {
        let token = self.records.keys().ring().noted(record.id);
        let mut messages = Vec::new();
        for note in self.store.attached(record.id, token).await? {
            let Ok(note) = admitted.visibility.admit(Hidden::new(note)) else { continue };
            let content: Discrepancy = self.records.decrypt_as(note.get())?;
            if content.is_told_to(&admitted.caller.agency, &record.owner) {
                messages.push(content.message(&note.get().header));
            }
        }
        Ok(messages)
    }

    async fn note_discrepancy(
        &self,
        admitted: &Admitted,
        request: message::NoteDiscrepancyRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let note_request = request_id(&request.request_id)?;
        let id = record_id(&request.id)?;
        let token = self.records.keys().ring().noted(id);
        let store = self.shards.fresh(admitted, id).await?;
        let (newest, read) = (store.get(DATASET, id).await?, store.version(DATASET, id, request.version).await?);
        let kind = match newest.as_ref().map(|record| record.header.kind) {
            Some(kind @ (RecordKind::Lookout | RecordKind::TravelDocument)) => kind,
            _ => RecordKind::Subject,
        };
        let newest = require_visible_as(&admitted.visibility, kind, newest)?;
        self.reader.readable(admitted, &newest)?;
        let header = &newest.get().header;
        let missing = || {
            Invalid::new("version", "is missing or not a version of this record: give the version that you read".into())
        };
        let read = require_visible_as(&admitted.visibility, kind, Some(read.ok_or_else(missing)?))?;
        let name = self.records.display_name(read.get())?;
        let note = discrepancy_from(&request, id, &name, &admitted.caller.agency)?;
        // A retry gets the log's stored outcome, however many notes there are now.
        if store.attached(id, token).await?.len() >= NOTES_MAX && !store.remembers(id, note_request).await? {
            // The actual count would reveal other agencies' notes.
            let owner = &header.owner;
            let reason = format!("has {NOTES_MAX} notes that {owner} has not settled; contact that agency directly");
            return Err(Invalid::new("id", reason).into());
        }
        let heading = Heading::attached_to(header, RecordId::of_note(id, note_request), RecordKind::Note);
        self.record_handlers.handlers(NOTE, admitted).write(note_request, heading, None, &note).await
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
        self.record_handlers.handlers(NOTES, admitted).list::<Discrepancy, _>(&walk, &request.page_token, answer).await
    }

    async fn settle_note(
        &self,
        admitted: &Admitted,
        request: message::SettleDiscrepancyRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        self.writer.remove_record(admitted, SETTLE, RecordKind::Note, &request.request_id, &request.id, 0).await
    }
}
