//! Searches across kinds of records: the subject query (`find.rs`) and reverse screening (`look_back.rs`). Both return
//! rows ranked by evidence, which are paged and released here.

mod cases;
mod find;
mod look_back;
mod manifests;

use std::cmp::Reverse;

use model::audit::beside::Beside;
use model::audit::denied::Denied;
use model::audit::event::{EventKind, EventPayload, ResultRef};
use model::base::error::Invalid;
use model::base::ids::{GroupId, PortId, RecordId, RequestId};
use model::base::time::UnixMillis;
use model::records::lookout::Lookout;
use model::screening::screen::{Query, Score};
use proto::v1 as message;
use raft::error::GroupError;
use search::{PreparedQuery, PreparedRecord, Scored, Tables, WordTeller, score, sentence};

use super::logs::Logs;
use super::people::result_of;
use super::primary::Passage;
use super::{Api, Call, page_size};
use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::runtime::error::{ApiError, BUSY};
pub use look_back::LooksBack;

model::coded! {
    /// The kind of record in a row.
    pub enum Kind {
        1 "lookout" => Lookout,
        2 "subject" => Subject,
        3 "travel-document" => TravelDocument,
        4 "crossing" => Crossing,
        5 "query" => Query,
        6 "manifest" => Manifest,
        10 "secondary" => Secondary,
        11 "moir" => Moir,
        12 "cmir" => Cmir,
        13 "seizure" => Seizure,
        14 "warning" => Warning,
        15 "i94" => I94,
        16 "redress" => Redress,
        17 "check" => Check,
    }
}

/// Concurrent inquiries, on permits separate from the lanes'. A waiting one keeps its admission permit.
pub const INQUIRIES_MAX: usize = 2;
const OLDER_PASSAGES: &str = "older crossings and queries: there are many; `crossing list` and `query list` show all";
const NEWEST_QUERIES: &str = "the newest queries of an audit group that does not answer";
const NO_CROSSING_KEY: &str =
    "crossings: they are found by a full date of birth, a document or a plate, not by a name alone";

/// Whether it has nothing that crossings are indexed by.
fn lacks_crossing_key(whom: &Lookout) -> bool {
    let has_full_date =
        whom.birth_dates.iter().any(|date| date.from.day().is_some() && date.to.is_none() && !date.circa);
    !has_full_date && whom.documents.is_empty() && whom.plates.is_empty()
}

/// How closely a person matches a query.
struct Alike {
    name: String,
    score: Score,
    sentence: String,
}

impl Alike {
    /// None below the query's threshold.
    fn of((query, prepared): (&Query, &PreparedQuery), whom: &Lookout, tables: &Tables) -> Option<Self> {
        let held = PreparedRecord::new(whom, tables);
        let Scored { score, mut evidence, name, .. } = score(query, prepared, whom, &held, tables);
        if score < query.threshold || score == Score::default() {
            return None;
        }
        WordTeller::new(query, prepared, tables).tell(whom, &held, name.as_ref(), &mut evidence);
        Some(Self { name: whom.display_name().to_string(), score, sentence: sentence(&evidence) })
    }
}

/// Something that was found.
struct Row {
    kind: Kind,
    id: RecordId,
    version: u64,
    alike: Alike,
    /// When and where the traveller was at a lane.
    stood: Option<(UnixMillis, PortId)>,
}

impl Row {
    /// The row of a passage, scored by its best-matching traveller.
    fn of_passage(passage: &Passage, alike: impl Fn(&Query) -> Option<Alike>) -> Option<Self> {
        let alike = passage.who.iter().filter_map(alike).max_by_key(|alike| alike.score)?;
        let kind = if passage.crossing.is_some() { Kind::Crossing } else { Kind::Query };
        let (id, version) = passage.crossing.unwrap_or((RecordId(passage.encounter.0), 0));
        Some(Self { kind, id, version, alike, stood: Some((passage.at, passage.port.clone())) })
    }

    /// The sort key, highest first: by score, then records by kind, then the newest passages.
    fn place(&self) -> Vec<u8> {
        let at = self.stood.as_ref().map_or(u64::MAX - u64::from(self.kind.number()), |(at, _)| at.0);
        [&self.alike.score.parts().to_be_bytes()[..], &at.to_be_bytes(), &self.id.0].concat()
    }

    fn message(self) -> message::Found {
        let Self { kind, id, version, alike: Alike { name, score, sentence }, stood } = self;
        let (at, port) = stood.map(|(at, port)| (at.rfc3339_seconds(), port.to_string())).unwrap_or_default();
        // Not every reader may know how much happened in an inspection.
        let version = if kind == Kind::Secondary { 0 } else { version };
        let (kind, id, score) = (kind.to_string(), id.to_string(), score.fraction());
        message::Found { kind, id, version, name, score, sentence, at, port }
    }
}

/// Bytes of a row's sort key.
const PLACE_BYTES: usize = 4 + 8 + 16;

/// All that an inquiry found.
#[derive(Default)]
struct Findings {
    rows: Vec<Row>,
    unchecked: Vec<&'static str>,
    /// Fields of the query that could not be used, with the reason.
    unchecked_input: Vec<String>,
    /// What was not searched, and the records group that it needed.
    missing: Vec<(&'static str, GroupId)>,
    denied: Option<Denied>,
    /// The lookout that the sentences of the rows quote.
    quoted: Option<RecordId>,
}

impl Findings {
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

impl Api {
    fn page_of(&self, size: u32, token: &str) -> Result<Page, ApiError> {
        let after = self.0.records.place_of(token).filter(|place| place.len() == PLACE_BYTES);
        if after.is_none() && !token.is_empty() {
            return Err(Invalid::new("page_token", "is not a token from this list".into()).into());
        }
        Ok(Page { size: page_size(size)?, after })
    }

    /// Waits until this node has all acknowledged records and events, except those of lagging logs.
    async fn catch_up(&self, admitted: &Admitted) -> Result<Logs, ApiError> {
        self.current(admitted).await?;
        self.current_logs(admitted).await
    }

    /// Reads and scores off the threads that serve Raft and the lanes.
    async fn aside<T: Send + 'static, F: Future<Output = Result<T, ApiError>> + Send + 'static>(
        &self,
        admitted: &Admitted,
        work: impl FnOnce(Self, Admitted) -> F,
    ) -> Result<T, ApiError> {
        let place = tokio::time::timeout(admitted.left()?, self.0.inquiries.clone().acquire_owned()).await;
        let place = place.ok().and_then(Result::ok).ok_or(ApiError::Overloaded { again: BUSY })?;
        let work = work(self.clone(), admitted.clone());
        let with_permit = async move {
            let _place = place;
            work.await
        };
        let done = self.0.work.drive(Box::pin(with_permit)).await;
        done.unwrap_or_else(|| Err(ApiError::Internal("an inquiry panicked".into())))
    }

    async fn release_page(
        &self,
        (call, admitted): (Call, &Admitted),
        Findings { mut rows, mut unchecked, mut unchecked_input, missing, denied, quoted }: Findings,
        page: Page,
    ) -> Result<Released<message::FindResponse>, ApiError> {
        rows.retain(|row| page.after.as_ref().is_none_or(|after| row.place() < *after));
        rows.sort_by_cached_key(|row| Reverse(row.place()));
        let has_more = rows.len() > page.size;
        rows.truncate(page.size);
        let next = rows.last().filter(|_| has_more).map(|last| self.0.records.place_token(&last.place()));
        let (queries, records): (Vec<&Row>, Vec<&Row>) = rows.iter().partition(|row| row.kind == Kind::Query);
        let result = |row: &Row| ResultRef { score: row.alike.score.parts(), ..result_of(row.id, row.version) };
        let quoted = quoted.filter(|_| !rows.is_empty()).into_iter().collect();
        let beside = Beside::of(quoted, queries.iter().map(|row| RequestId(row.id.0)).collect());
        let payload =
            EventPayload { results: records.into_iter().map(result).collect(), denied, beside, ..admitted.payload() };
        unchecked.dedup();
        unchecked_input.extend(missing.iter().map(|(what, group)| format!("{what}: {group} is not available")));
        let body = message::FindResponse {
            found: rows.into_iter().map(Row::message).collect(),
            next_page_token: next.transpose()?.unwrap_or_default(),
            unchecked: unchecked.into_iter().map(str::to_string).chain(unchecked_input).collect(),
            partners: self.partner_coverage(admitted).filter(|_| call.kind == EventKind::SubjectQuery),
            audit: None,
        };
        let answer = Unreleased::new(body, None, admitted.event(call.kind), payload);
        self.release(admitted, answer).await
    }
}

serve! {
    inquiries_server::Inquiries {
        find: find::FIND => find,
        look_back: look_back::LOOK_BACK => look_back,
    }
}
