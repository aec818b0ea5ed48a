//! Encrypts cases and proposes them.

use std::str::FromStr;
use std::sync::Arc;

use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId, Token};
use model::base::limits::COMMAND_BYTES_MAX;
use model::command::write_records::WriteRecords;
use model::command::{Command, Outcome};
use model::records::case::{Annex, Case, CaseFile};
use model::records::record::{Draft, RecordKind};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::gate::{Admitted, Gate};
use crate::records::store::RecordStore;
use crate::records::{Heading, Records};
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::CaseReader;
use crate::services::requests::fields::given;
use crate::services::shards::Shards;
use crate::services::writing::RecordWriter;

/// The size limit of a new case. It is below `BYTES_MAX` to leave room for the case's log to grow.
const NEW_BYTES_MAX: usize = 256 * 1024;
const BYTES_MAX: usize = COMMAND_BYTES_MAX * 7 / 8;
/// The size limit of the cases that are written in one command. It leaves room for the index tokens of each record.
const PARTY_BYTES_MAX: usize = COMMAND_BYTES_MAX * 29 / 32;

/// An id in a field that may be empty.
pub fn optional_id<T: FromStr>(field: &str, text: &str) -> Result<Option<T>, Invalid> {
    given(text)
        .map(|id| id.parse().map_err(|_| Invalid::new(field, "expected 32 hexadecimal digits".into())))
        .transpose()
}

/// The id of a further write that a request causes to another record; the same on every retry.
pub fn follow_up(request: RequestId, about: RecordId) -> RequestId {
    RequestId::new(request.time(), RecordId::of_note(about, request).0)
}

/// Stores cases, and closes a visitor's I-94 (the record of their stay) when they depart.
#[derive(Clone)]
pub struct CaseWriter {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) stopping: CancellationToken,
    pub(crate) keepers: TaskTracker,
    pub(crate) shards: Arc<Shards>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) case_reader: Arc<CaseReader>,
}

impl CaseWriter {
    /// Encrypts a version of a case. A stored inspection keeps its annex.
    pub async fn case_draft(&self, admitted: &Admitted, heading: Heading, case: &Case) -> Result<Draft, ApiError> {
        let mut annex = Annex::default();
        if heading.kind == RecordKind::Secondary
            && let Some(stored) =
                self.shards.fresh(admitted, heading.id).await?.get(heading.dataset, heading.id).await?
        {
            annex = self.records.decrypt_as::<CaseFile>(&stored)?.annex;
        }
        self.file_draft(admitted, heading, &CaseFile::new(case.clone(), annex)).await
    }

    /// Encrypts a version of a case with its annex.
    pub async fn file_draft(&self, admitted: &Admitted, heading: Heading, file: &CaseFile) -> Result<Draft, ApiError> {
        self.records.keys().ready_for(heading.dataset, admitted.left()?).await?;
        let draft = self.records.encrypt_file(heading, file)?;
        let limit = if file.case.log.is_empty() { NEW_BYTES_MAX } else { BYTES_MAX };
        if draft.sealed.ciphertext.len() > limit {
            return Err(Invalid::new("details", format!("the case would exceed {} KiB: split it", limit / 1024)).into());
        }
        Ok(draft)
    }

    /// The digest that distinguishes a retry from another request with the same id.
    pub fn request_digest(&self, request: &impl prost::Message) -> Token {
        self.records.keys().ring().content(&request.encode_to_vec())
    }

    /// Writes a case together with new records of its slot. If a version number is given, the case replaces that
    /// version.
    pub async fn write_case(
        &self,
        admitted: &Admitted,
        (request, content): (RequestId, Token),
        case: (Draft, Option<u64>),
        others: Vec<Draft>,
    ) -> Result<Outcome, ApiError> {
        let records = [case].into_iter().chain(others.into_iter().map(|draft| (draft, None))).collect();
        self.write_cases(admitted, (request, content), records).await
    }

    /// Writes records of one slot. A record with a version number replaces that version. The outcome refers to the
    /// first record.
    pub async fn write_cases(
        &self,
        admitted: &Admitted,
        (request, content): (RequestId, Token),
        records: Vec<(Draft, Option<u64>)>,
    ) -> Result<Outcome, ApiError> {
        let id = records.first().ok_or_else(|| ApiError::Internal("a change has no record".into()))?.0.id;
        if records.iter().map(|(it, _)| it.sealed.ciphertext.len()).sum::<usize>() > PARTY_BYTES_MAX {
            return Err(
                Invalid::new("members", "are too large to change together: change fewer at a time".into()).into()
            );
        }
        let event = self.writer.change_event(admitted, EventKind::CaseWrite, request)?;
        let command = Command::WriteRecords(WriteRecords { records, content, event });
        match self.writer.propose_about(id, admitted, request, command).await? {
            Outcome::Refused(refusal) => Err(refusal.into()),
            outcome => Ok(outcome),
        }
    }
}
