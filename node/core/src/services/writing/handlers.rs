//! Create, read, list, change and history for any [`RecordType`]. Each applies the caller's visibility and is audited;
//! releasing an answer also charges quotas and accounts for disclosures.

use std::sync::Arc;

use model::access::admit::Visible;
use model::base::ids::{RecordId, RequestId};
use model::command::Command;
use model::command::create::CreateRecord;
use model::command::loosen::Loosening;
use model::command::update::UpdateRecord;
use model::records::record::{RecordHeader, StoredRecord};
use model::records::travel_document::paper::Paper;
use proto::convert::warnings_to;
use proto::v1 as message;

use crate::audit::{Answer, Released};
use crate::gate::Admitted;
use crate::records::walk::Walk;
use crate::records::{Heading, RecordType, Records};
use crate::runtime::error::ApiError;
use crate::services::reading::{RecordReader, record_id};
use crate::services::requests::Call;
use crate::services::writing::{RecordWriter, change_answer, if_waiting};

/// The result of a handler.
pub type Reply<T> = Result<Released<T>, ApiError>;

/// The handlers, for one request.
#[derive(Clone, Copy)]
pub struct Handlers<'a> {
    service: &'a RecordHandlers,
    call: Call,
    admitted: &'a Admitted,
}

/// Gives each request the handlers that all record kinds share.
#[derive(Clone)]
pub struct RecordHandlers {
    pub(crate) records: Records,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
}

impl RecordHandlers {
    pub fn handlers<'a>(&'a self, call: Call, admitted: &'a Admitted) -> Handlers<'a> {
        Handlers { service: self, call, admitted }
    }
}

impl Handlers<'_> {
    /// Creates a record of the caller's agency. An empty level means 1.
    pub async fn create<T: RecordType>(
        self,
        request: RequestId,
        level: &str,
        labels: Vec<String>,
        body: &T,
    ) -> Reply<message::ChangeResponse> {
        let heading = Heading::new(RecordId::of_request(request), body, self.admitted.caller.agency.clone());
        let level = self.service.writer.may_create(self.admitted, heading.dataset, level, &labels)?;
        self.write(request, Heading { level, labels, ..heading }, None, body).await
    }

    /// Replaces the body of a version. `edit` gets the newest header and that version's body; if there is no such
    /// version, or a newer one, the log refuses the change.
    pub async fn change<T: RecordType>(
        self,
        request: RequestId,
        id: &str,
        expected_version: u64,
        edit: impl FnOnce(&RecordHeader, Option<T>) -> Result<T, ApiError>,
    ) -> Reply<message::ChangeResponse> {
        let (newest, before) =
            self.service.writer.changing(self.admitted, T::KIND, record_id(id)?, expected_version).await?;
        let body = edit(&newest.header, before.map(|before| self.service.records.decrypt_as(&before)).transpose()?)?;
        self.write(request, Heading::after(newest.header), Some(expected_version), &body).await
    }

    /// Replaces a version of a travel document; `edit` gets the newest one. Clearing a report of loss, theft or revocation takes two people.
    pub async fn change_document(
        self,
        request: RequestId,
        id: &str,
        expected_version: u64,
        edit: impl FnOnce(Paper) -> Paper,
    ) -> Reply<message::ChangeResponse> {
        let (Self { service: RecordHandlers { records, writer, .. }, call, admitted }, id) = (self, record_id(id)?);
        let (newest, before) = writer.changing(admitted, Paper::KIND, id, expected_version).await?;
        let after = &edit(records.decrypt_as(&newest)?);
        after.check_replaces(&newest.header)?;
        let before: Option<Paper> = before.map(|it| records.decrypt_as(&it)).transpose()?;
        let heading = Heading::after(newest.header);
        // Only a change that is known to clear no report skips the second person. If the expected version is missing
        // here, it may exist by the time that the log decides.
        if before.is_some_and(|before| !before.harm(Some(after)).lifted) {
            return self.write(request, heading, Some(expected_version), after).await;
        }
        records.keys().ready_for(heading.dataset, admitted.left()?).await?;
        let mut unattributed = after.clone();
        (unattributed.document.status_since, unattributed.document.reported_by) = (None, None);
        let requested_content = records.encrypt(heading.clone(), &unattributed)?.content;
        let (draft, event) = (records.encrypt(heading, after)?, writer.change_event(admitted, call.kind, request)?);
        let lift = Loosening::Lift((UpdateRecord { draft, expected_version, event }, requested_content));
        let command = writer.loosening(admitted, lift)?;
        let outcome = writer.propose_about(id, admitted, request, command).await?;
        let text =
            "the document stays reported until another person, a supervisor, makes the same update, within seven days";
        let warnings = [if_waiting(&outcome, "document.status", text), warnings_to(after.warnings())].concat();
        change_answer(outcome, warnings)
    }

    /// Stores a first version, or the one after an expected version. The caller has checked access.
    pub async fn write(
        self,
        request: RequestId,
        heading: Heading,
        after: Option<u64>,
        body: &impl RecordType,
    ) -> Reply<message::ChangeResponse> {
        let (Self { service, call, admitted }, id) = (self, heading.id);
        service.records.keys().ready_for(heading.dataset, admitted.left()?).await?;
        let (draft, event) =
            (service.records.encrypt(heading, body)?, service.writer.change_event(admitted, call.kind, request)?);
        let command = match after {
            None => Command::CreateRecord(CreateRecord { draft, event }),
            Some(expected_version) => Command::UpdateRecord(UpdateRecord { draft, expected_version, event }),
        };
        change_answer(service.writer.propose_about(id, admitted, request, command).await?, warnings_to(body.warnings()))
    }

    /// Reads one version; 0 is the newest.
    pub async fn get<T: RecordType<Message: Answer>>(self, id: &str, version: u64) -> Reply<T::Message> {
        let record = self.service.reader.read_record(self.admitted, T::KIND, id, version).await?;
        let body = self.service.reader.message::<T>(&record)?;
        self.service.reader.release_showing(self.admitted, self.call, &[record], body).await
    }

    /// Reads a page of versions. `answer` also gets the version that the next page starts below, or 0.
    pub async fn history<T: RecordType, A: Answer>(
        self,
        request: &message::HistoryRequest,
        answer: fn(Vec<T::Message>, u64) -> A,
    ) -> Reply<A> {
        let (versions, next) = self.service.reader.read_versions(self.admitted, T::KIND, request).await?;
        self.show::<T, A>(&versions, |messages| answer(messages, next)).await
    }

    /// Reads a page of a list. `answer` also gets the next page token.
    pub async fn list<T: RecordType, A: Answer>(
        self,
        walk: &Walk,
        page_token: &str,
        answer: fn(Vec<T::Message>, String) -> A,
    ) -> Reply<A> {
        let (records, next) = self.service.reader.read_list(self.admitted, walk, page_token).await?;
        self.show::<T, A>(&records, |messages| answer(messages, next)).await
    }

    /// Releases an answer that shows these records.
    pub async fn show<T: RecordType, A: Answer>(
        self,
        records: &[Visible<StoredRecord>],
        answer: impl FnOnce(Vec<T::Message>) -> A,
    ) -> Reply<A> {
        let body =
            answer(records.iter().map(|record| self.service.reader.message::<T>(record)).collect::<Result<_, _>>()?);
        self.service.reader.release_showing(self.admitted, self.call, records, body).await
    }
}
