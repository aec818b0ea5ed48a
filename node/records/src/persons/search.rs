//! The results of a subject query, grouped by person: `Persons.Search`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::try_join_all;
use model::audit::beside::Beside;
use model::audit::event::{EventPayload, ResultRef};
use model::base::error::Invalid;
use model::base::ids::RequestId;
use model::base::wording::plain_answer;
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::reading::audit_reference;
use node_core::services::requests::{TICK, tick_after};
use node_core::services::shards::reach::out_of_reach;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;
use tokio::time::Instant;

use super::grouping::Grouping;
use super::messages::sources;
use super::pool::Pool;
use super::seen::Seen;
use super::{PersonService, SEARCH, limited};
use crate::inquiries::{Kind, Row};

/// Persons and other records on a page.
const PAGE_DEFAULT: usize = 20;
const PAGE_MAX: usize = 50;
/// The most results that are grouped; weaker ones are dropped.
const GROUPED_MAX: usize = 2_000;
/// Results that are listed of one person.
const LISTED_MAX: usize = 6;
const QUERIES_MAX: usize = 10;
/// Marks this call's page tokens.
const TOKEN_TAG: &[u8] = b"persons";
const WEAKER: &str = "weaker matches: there are too many; add a date of birth or a number";
const UNGROUPED: &str =
    "persons and their warnings: part of the cluster is not available, so records are listed singly";
const NO_WARNINGS: &str = "warnings and photographs of lookouts: your account may not view records";

/// The results about one person, or a single result that is about no person. Each has the mention that it matched, and
/// the best comes first.
type Entry = Vec<(Row, Option<usize>)>;

/// The person of a record that a result is about.
fn mention_of(grouping: &Grouping, row: &Row, birth_date: &str) -> Option<usize> {
    grouping.of_record(row.id).iter().copied().min_by_key(|at| {
        let identity = &grouping.mentions[*at].identity;
        let has_birth_date = identity.birth_dates.iter().any(|date| date.to_string() == birth_date);
        (!identity.names.contains(&row.similarity.name), !has_birth_date)
    })
}

/// Sorts results into entries, best first.
fn entries(mut rows: Vec<Row>, grouping: &Grouping, birth_date: &str) -> Vec<Entry> {
    rows.sort_by_cached_key(|row| Reverse(row.place()));
    let (mut entries, mut of_group) = (Vec::<Entry>::new(), BTreeMap::new());
    for row in rows {
        let (mention, next) = (mention_of(grouping, &row, birth_date), entries.len());
        let at = mention.map_or(next, |it| *of_group.entry(grouping.group_id(it)).or_insert(next));
        if at == next {
            entries.push(Vec::new());
        }
        entries[at].push((row, mention));
    }
    entries
}

fn sort_key_of(entry: &[(Row, Option<usize>)]) -> Vec<u8> {
    entry.first().map(|(row, _)| row.place()).unwrap_or_default()
}

/// Keeps the best result of each kind before a second of any, so that crossings do not crowd out a case. Returns how many
/// were left out.
fn shorten(entry: &mut Entry) -> usize {
    let (mut kinds, mut repeated) = (Vec::<Kind>::new(), Entry::new());
    for (row, mention) in std::mem::take(entry) {
        if kinds.contains(&row.kind) {
            repeated.push((row, mention));
        } else {
            kinds.push(row.kind);
            entry.push((row, mention));
        }
    }
    entry.extend(repeated);
    let more = entry.len().saturating_sub(LISTED_MAX);
    entry.truncate(LISTED_MAX);
    entry.sort_by_cached_key(|(row, _)| Reverse(row.place()));
    more
}

fn audited(row: &Row) -> ResultRef {
    ResultRef { score: row.similarity.score.parts(), ..audit_reference(row.id, row.version) }
}

impl Pool<'_> {
    /// Fails at once if a records group is missing: it may hold a correction.
    async fn group_results(&mut self, rows: &[Row]) -> Result<Grouping> {
        let reach = self.service.shards.reach(self.readers.admitted, Duration::ZERO)?;
        reach.routing.whole()?;
        reach.missing.first().map_or(Ok(()), |group| Err(out_of_reach(*group)))?;
        let mut wanted = Vec::new();
        for row in rows {
            if let Kind::Record(kind) = row.kind {
                wanted.push((kind.spec().dataset, row.id, None));
            }
        }
        self.add(wanted, rows.len(), &|_: &Seen| true).await?;
        self.group().await
    }

    async fn person_match(&self, grouping: &Grouping, entry: Entry, more: usize) -> Result<message::PersonMatch> {
        let mentions = Vec::from_iter(entry.iter().filter_map(|(_, mention)| *mention));
        let person = Some(self.person_message(grouping, mentions).await?);
        let found = entry.into_iter().map(|(row, _)| row.message()).collect();
        Ok(message::PersonMatch { person, found, more: more as u32 })
    }
}

impl PersonService {
    /// The position that a page token continues after.
    fn after(&self, token: &str) -> Result<Option<Vec<u8>>> {
        let position =
            self.records.decrypt_page_token(token).and_then(|it| it.strip_prefix(TOKEN_TAG).map(<[u8]>::to_vec));
        if position.is_none() && !token.is_empty() {
            return Err(Invalid::new("page_token", "is not a token from this list".into()).into());
        }
        Ok(position)
    }

    pub(super) async fn search_persons(
        &self,
        admitted: &Admitted,
        request: message::FindRequest,
    ) -> Reply<message::SearchPersonsResponse> {
        let size = limited("page_size", request.page_size, PAGE_DEFAULT, PAGE_MAX)?;
        let after = self.after(&request.page_token)?;
        let birth_date = request.question.as_ref().map(|it| it.birth_date.trim().to_string()).unwrap_or_default();
        let mut findings = Box::pin(self.inquiries.search(admitted, request)).await?;
        let (begun, mut pool) = (Instant::now(), Pool::new(self, admitted));
        let mut rows = std::mem::take(&mut findings.rows);
        rows.sort_by_cached_key(|row| Reverse(row.place()));
        let (mut queries, mut rows): (Vec<Row>, Vec<Row>) = rows.into_iter().partition(|row| row.kind == Kind::Query);
        pool.gaps.extend((rows.len() > GROUPED_MAX).then_some(WEAKER));
        pool.gaps.extend(pool.readers.records.is_none().then_some(NO_WARNINGS));
        rows.truncate(GROUPED_MAX);
        let grouping = match Box::pin(pool.group_results(&rows)).await {
            Err(ApiError::Group(_)) => None,
            grouping => Some(grouping?),
        };
        pool.gaps.extend(grouping.is_none().then_some(UNGROUPED));
        let grouping = grouping.unwrap_or_default();

        let mut page = entries(rows, &grouping, &birth_date);
        page.retain(|entry| after.as_ref().is_none_or(|after| sort_key_of(entry) < *after));
        let has_more = page.len() > size;
        page.truncate(size);
        let next = page.last().filter(|_| has_more).map(|last| [TOKEN_TAG, &sort_key_of(last)[..]].concat());
        let next_page_token =
            next.map(|position| self.records.encrypt_page_token(&position)).transpose()?.unwrap_or_default();

        // A search by plate or number finds a traveller's crossings, and must still show the lookout's warning.
        let on_page = Vec::from_iter(page.iter().filter_map(|entry| entry.first()?.1));
        let grouping = Box::pin(pool.complete(grouping, &on_page)).await?;
        let rows = Vec::from_iter(page.into_iter().flatten().map(|(row, _)| row));
        let (mut results, mut persons, mut others) = (Vec::<ResultRef>::new(), Vec::new(), Vec::new());
        for mut entry in entries(rows, &grouping, &birth_date) {
            let more = shorten(&mut entry);
            results.extend(entry.iter().map(|(row, _)| audited(row)));
            if entry.iter().any(|(_, mention)| mention.is_some()) {
                persons.push(pool.person_match(&grouping, entry, more));
            } else {
                others.extend(entry.into_iter().map(|(row, _)| row.message()));
            }
        }
        let persons = try_join_all(persons).await?;

        if after.is_some() {
            queries.clear();
        }
        let more_queries = queries.len().saturating_sub(QUERIES_MAX) as u32;
        queries.truncate(QUERIES_MAX);
        let mut source_records = Vec::from_iter(persons.iter().flat_map(|it| sources(it.person.as_ref())));
        source_records.sort_unstable();
        source_records.dedup();
        source_records.retain(|id| results.iter().all(|it| it.id != id.0));
        let beside = Beside::of(source_records, queries.iter().map(|row| RequestId(row.id.0)).collect());
        let mut unchecked = Vec::from_iter(findings.not_searched().iter().map(|gap| plain_answer(gap).into_owned()));
        unchecked.extend(pool.gaps.iter().copied().map(String::from));
        let body = message::SearchPersonsResponse {
            persons,
            others,
            queries: queries.into_iter().map(Row::message).collect(),
            more_queries,
            next_page_token,
            unchecked,
            partners: self.consultations.partner_coverage(admitted),
            audit: None,
        };
        let payload = EventPayload { results, denied: findings.denied.take(), beside, ..admitted.payload() };
        // Round the duration up: the audit event records it, and it must not reveal the time spent on hidden records.
        self.work.hold_until(tick_after(begun, Instant::now(), TICK)).await;
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(SEARCH.kind), payload)).await
    }
}
