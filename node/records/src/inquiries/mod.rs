//! Searches across kinds of records: the subject query (`find.rs`), phrases (`phrase.rs`) and reverse screening
//! (`look_back.rs`). All return rows ranked by evidence, which are paged and released here.

pub(crate) mod cases;
pub(crate) mod find;
mod indexed;
pub(crate) mod look_back;
pub(crate) mod manifests;
mod names;
mod phrase;

use std::cmp::Reverse;
use std::sync::Arc;

use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::denied::Denied;
use model::audit::event::EventKind;
use model::audit::event::{EventPayload, ResultRef};
use model::base::error::Invalid;
use model::base::ids::RequestId;
use model::base::ids::{GroupId, PortId, RecordId};
use model::base::time::UnixMillis;
use model::records::lookout::Lookout;
use model::records::record::RecordKind;
use model::screening::screen::{Query, Score};
use node_core::audit::{Released, Unreleased};
use node_core::gate::{Admitted, Gate};
use node_core::records::Records;
use node_core::records::notices::Notices;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::runtime::error::{ApiError, BUSY};
use node_core::services::cases::visibility::CaseReader;
use node_core::services::manifests::ManifestReader;
use node_core::services::partners::consult::Consultations;
use node_core::services::primary::passages::Passage;
use node_core::services::primary::queries::QueryHistory;
use node_core::services::reading::RecordReader;
use node_core::services::reading::audit_reference;
use node_core::services::requests::terms::{AuditTerms, number};
use node_core::services::requests::{Call, Requests, page_size};
use node_core::services::search::Searcher;
use node_core::services::shards::Shards;
use node_core::services::shards::logs::Logs;
use proto::v1 as message;
use raft::error::GroupError;
use raft::groups::Groups;
use search::{PreparedQuery, PreparedRecord, Scored, Tables, WordTeller, score, sentence};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use crate::inquiries::look_back::LookBackQueue;

/// What a row stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Record(RecordKind),
    /// A query at a lane that left no crossing.
    Query,
}

impl Kind {
    /// Every kind that a query can ask for. Queries follow the crossings.
    fn all() -> Vec<Self> {
        let searchable = RecordKind::ALL.iter().copied().filter(|kind| kind.is_searchable());
        let with_queries = |kind| [Some(Self::Record(kind)), (kind == RecordKind::Crossing).then_some(Self::Query)];
        searchable.flat_map(with_queries).flatten().collect()
    }

    fn code(self) -> &'static str {
        match self {
            Self::Record(kind) => kind.code(),
            Self::Query => "query",
        }
    }
}

/// Concurrent inquiries, on permits separate from the lanes'. A waiting one keeps its admission permit.
pub const INQUIRIES_MAX: usize = 2;
const OLDER_PASSAGES: &str =
    "older crossings and queries: there are many; `record crossing list` and `primary query list` show all";
const NEWEST_QUERIES: &str = "the newest queries of an audit group that does not answer";
const NO_CROSSING_KEY: &str =
    "crossings: they are found by a full date of birth, a document or a plate, not by a name alone";

/// Whether a lookout has none of the fields that crossings are indexed by.
fn lacks_crossing_key(person: &Lookout) -> bool {
    let has_full_date =
        person.birth_dates.iter().any(|date| date.from.day().is_some() && date.to.is_none() && !date.circa);
    !has_full_date && person.documents.is_empty() && person.plates.is_empty()
}

/// How closely a person matches a query.
pub(crate) struct Similarity {
    pub name: String,
    pub score: Score,
    pub sentence: String,
}

impl Similarity {
    /// None below the query's threshold.
    fn of(query: &Query, prepared: &PreparedQuery, person: &Lookout, tables: &Tables) -> Option<Self> {
        let prepared_record = PreparedRecord::new(person, tables);
        let Scored { score, mut evidence, name, .. } = score(query, prepared, person, &prepared_record, tables);
        if score < query.threshold || score == Score::default() {
            return None;
        }
        WordTeller::new(query, prepared, tables).tell(person, &prepared_record, name.as_ref(), &mut evidence);
        Some(Self { name: person.display_name().to_string(), score, sentence: sentence(&evidence) })
    }
}

/// Something that was found.
pub(crate) struct Row {
    pub kind: Kind,
    pub id: RecordId,
    pub version: u64,
    pub similarity: Similarity,
    /// When and where the traveller was at a lane.
    pub time_and_port: Option<(UnixMillis, PortId)>,
}

impl Row {
    /// The row of a passage (a crossing or a lane's query), scored by its best-matching traveller.
    fn of_passage(passage: &Passage, similarity: impl Fn(&Query) -> Option<Similarity>) -> Option<Self> {
        let similarity = passage.who.iter().filter_map(similarity).max_by_key(|similarity| similarity.score)?;
        let kind = if passage.crossing.is_some() { Kind::Record(RecordKind::Crossing) } else { Kind::Query };
        let (id, version) = passage.crossing.unwrap_or((RecordId(passage.encounter.0), 0));
        Some(Self { kind, id, version, similarity, time_and_port: Some((passage.at, passage.port.clone())) })
    }

    /// The sort key, highest first: by score, then records by kind, then the newest passages.
    pub fn place(&self) -> Vec<u8> {
        let at = match (&self.time_and_port, self.kind) {
            (Some((at, _)), _) => at.0,
            (None, Kind::Record(kind)) => u64::MAX - u64::from(kind.number()),
            (None, Kind::Query) => 0,
        };
        [&self.similarity.score.parts().to_be_bytes()[..], &at.to_be_bytes(), &self.id.0].concat()
    }

    pub fn message(self) -> message::Found {
        let Self { kind, id, version, similarity: Similarity { name, score, sentence }, time_and_port } = self;
        let (at, port) = time_and_port.map(|(at, port)| (at.rfc3339_seconds(), port.to_string())).unwrap_or_default();
        // Hide a secondary inspection's version: it reveals how many steps were taken, which not every reader may know.
        let version = if kind == Kind::Record(RecordKind::Secondary) { 0 } else { version };
        let (kind, id, score) = (kind.code().to_string(), id.to_string(), score.fraction());
        message::Found { kind, id, version, name, score, sentence, at, port }
    }
}

/// Bytes of a row's sort key.
const SORT_KEY_BYTES: usize = 4 + 8 + 16;

/// All that an inquiry found.
#[derive(Default)]
pub(crate) struct Findings {
    pub rows: Vec<Row>,
    unchecked: Vec<&'static str>,
    /// Fields of the query that could not be used, and indexes that are incomplete, with the reason.
    unchecked_input: Vec<String>,
    /// What was not searched, and the records group that it needed.
    missing: Vec<(&'static str, GroupId)>,
    pub denied: Option<Denied>,
    /// The lookout that the sentences of the rows quote.
    quoted: Option<RecordId>,
}

impl Findings {
    /// What was not searched, as the response lists it.
    pub fn not_searched(&self) -> Vec<String> {
        let mut fixed = self.unchecked.clone();
        fixed.dedup();
        let missing = self.missing.iter().map(|(what, group)| format!("{what}: {group} is not available"));
        fixed.into_iter().map(str::to_string).chain(self.unchecked_input.iter().cloned()).chain(missing).collect()
    }

    /// The result of one part of a search. None, with a note for the user, if it lacked a records group.
    fn unless_missing<T>(&mut self, what: &'static str, result: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
        match result {
            Err(ApiError::Group(GroupError::Unavailable { group, .. })) if group.is_records() => {
                self.missing.push((what, group));
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    /// Fails if a group was missing before, so that a search waits for it only once.
    fn has_all_groups(&self) -> Result<(), ApiError> {
        let Some(&(_, group)) = self.missing.first() else { return Ok(()) };
        Err(GroupError::Unavailable { group, reason: "it did not answer".into() }.into())
    }
}

/// The requested page of rows.
struct Page {
    size: usize,
    after: Option<Vec<u8>>,
}

/// Serves subject queries and look-backs.
#[derive(Clone)]
pub struct InquiryService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) notices: Notices,
    pub(crate) work: Work,
    pub(crate) stopping: CancellationToken,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) consultations: Arc<Consultations>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) manifests: Arc<ManifestReader>,
    pub(crate) history: Arc<QueryHistory>,
    pub(crate) looks_back: LookBackQueue,
    pub(crate) permits: Arc<Semaphore>,
}

rpcs! { inquiries_server::Inquiries for InquiryService, |service, admitted, call, it| {
    find as FIND: Call::new("subject_query", EventKind::SubjectQuery, Function::SubjectQuery),
        audit (it.terms())
        => service.find(admitted, it).await;
    look_back as LOOK_BACK: Call::new("look_back", EventKind::LookBack, Function::QueryHistory),
        audit ["lookout" = it.id.clone(), "days" = number(it.days), "page_token" = it.page_token.clone()]
        => service.look_back(admitted, it).await;
} }

impl InquiryService {
    fn page_of(&self, size: u32, token: &str) -> Result<Page, ApiError> {
        let after = self.records.decrypt_page_token(token).filter(|key| key.len() == SORT_KEY_BYTES);
        if after.is_none() && !token.is_empty() {
            return Err(Invalid::new("page_token", "is not a token from this list".into()).into());
        }
        Ok(Page { size: page_size(size)?, after })
    }

    /// Waits until this node has all acknowledged records and events, except those of lagging logs.
    pub(crate) async fn catch_up(&self, admitted: &Admitted) -> Result<Logs, ApiError> {
        self.shards.current(admitted).await?;
        self.shards.current_logs(admitted).await
    }

    /// Reads and scores off the threads that serve Raft and the lanes.
    pub(crate) async fn run_in_background<
        T: Send + 'static,
        F: Future<Output = Result<T, ApiError>> + Send + 'static,
    >(
        &self,
        admitted: &Admitted,
        work: impl FnOnce(Self, Admitted) -> F,
    ) -> Result<T, ApiError> {
        let permit = tokio::time::timeout(admitted.left()?, self.permits.clone().acquire_owned()).await;
        let permit = permit.ok().and_then(Result::ok).ok_or(ApiError::Overloaded { again: BUSY })?;
        let work = work(self.clone(), admitted.clone());
        let with_permit = async move {
            let _permit = permit;
            work.await
        };
        let done = self.work.drive(Box::pin(with_permit)).await;
        done.unwrap_or_else(|| Err(ApiError::Internal("an inquiry panicked".into())))
    }

    async fn release_page(
        &self,
        call: Call,
        admitted: &Admitted,
        findings: Findings,
        page: Page,
    ) -> Result<Released<message::FindResponse>, ApiError> {
        let unchecked = findings.not_searched();
        let Findings { mut rows, denied, quoted, .. } = findings;
        rows.retain(|row| page.after.as_ref().is_none_or(|after| row.place() < *after));
        rows.sort_by_cached_key(|row| Reverse(row.place()));
        let has_more = rows.len() > page.size;
        rows.truncate(page.size);
        let next = rows.last().filter(|_| has_more).map(|last| self.records.encrypt_page_token(&last.place()));
        let (queries, records): (Vec<&Row>, Vec<&Row>) = rows.iter().partition(|row| row.kind == Kind::Query);
        let result =
            |row: &Row| ResultRef { score: row.similarity.score.parts(), ..audit_reference(row.id, row.version) };
        let quoted = quoted.filter(|_| !rows.is_empty()).into_iter().collect();
        let beside = Beside::of(quoted, queries.iter().map(|row| RequestId(row.id.0)).collect());
        let payload =
            EventPayload { results: records.into_iter().map(result).collect(), denied, beside, ..admitted.payload() };
        let body = message::FindResponse {
            found: rows.into_iter().map(Row::message).collect(),
            next_page_token: next.transpose()?.unwrap_or_default(),
            unchecked,
            partners: self.consultations.partner_coverage(admitted).filter(|_| call.kind == EventKind::SubjectQuery),
            audit: None,
        };
        let answer = Unreleased::new(body, None, admitted.event(call.kind), payload);
        self.requests.release(admitted, answer).await
    }
}
