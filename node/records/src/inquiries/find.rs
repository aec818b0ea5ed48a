//! The subject query (F24): one query over lookouts, subject records, travel documents, crossings and primary queries.
//! Each kind finds candidates in its own way, and all are scored alike.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::Arc;

use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::denied::Denied;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::{HITS_MAX, LIST_LOOKED_AT_MAX};
use model::base::time::UnixMillis;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::records::subject::SubjectRecord;
use model::records::travel_document::TravelDocument;
use model::screening::screen::{Hit, Query};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::runtime::error::ApiError;
use node_core::screening::query::{Rules, ScreeningQuery};
use node_core::screening::replica::denied_record;
use node_core::services::requests::fields::time;
use node_core::services::requests::{TICK, tick_after};
use node_core::services::search::GroupResults;
use node_core::services::search::input::{Freshness, QueryInput};
use node_core::services::writing::{codes, present};
use proto::v1 as message;
use search::PreparedQuery;
use tokio::time::Instant;

use crate::inquiries::{
    FIND, Findings, InquiryService, Kind, NEWEST_QUERIES, OLDER_PASSAGES, Row, Similarity, lacks_crossing_key,
};

/// How many blocking keys (coarse lookup keys, such as the sound of a name or a birth date) a candidate must share with
/// the query. A query with fewer keys needs all of them.
const SHARED_KEYS_MIN: usize = 2;
/// The most hidden records that are scored for the audit log. Scoring more would reveal their existence through the
/// response time.
pub(super) const HIDDEN_SCORED_MAX: usize = 64;
/// Candidates that are read at a time.
const CHUNK: usize = 256;
const SOME_RECORDS: &str = "some subject records and travel documents";
const PARTIAL: &str = "part of the records did not answer in time: ask again";
const MORE_LOOKOUTS: &str = "lookouts after the 100 most severe: narrow the query";
const NO_KEY: &str = "crossings: they are found by a name, a full date of birth, a document or a plate";
const NO_HISTORY: &str = "crossings and queries: they need the function query-history";

fn kinds_of(requested: &[String]) -> Result<Vec<Kind>, Invalid> {
    let all = Kind::all();
    let unknown = || codes("kinds", all.iter().map(|kind| kind.code()));
    match requested {
        [] => Ok(all.clone()),
        requested => requested
            .iter()
            .map(|code| all.iter().copied().find(|kind| kind.code() == code).ok_or_else(unknown))
            .collect(),
    }
}

impl From<Hit> for Row {
    fn from(Hit { id, version, name, score, sentence, .. }: Hit) -> Self {
        Self {
            kind: Kind::Record(RecordKind::Lookout),
            id,
            version,
            similarity: Similarity { name, score, sentence },
            time_and_port: None,
        }
    }
}

impl InquiryService {
    pub(super) async fn find(
        &self,
        admitted: &Admitted,
        request: message::FindRequest,
    ) -> Result<Released<message::FindResponse>, ApiError> {
        let page = self.page_of(request.page_size, &request.page_token)?;
        let findings = self.search(admitted, request).await?;
        self.release_page(FIND, admitted, findings, page).await
    }

    /// Everything that the caller may see and that matches, in no order. It is not yet audited.
    pub(crate) async fn search(
        &self,
        admitted: &Admitted,
        request: message::FindRequest,
    ) -> Result<Findings, ApiError> {
        let screen_request =
            message::ScreenRequest { limit: HITS_MAX as u32, ..present("question", request.question)? };
        let input = QueryInput::read(&screen_request, admitted.at, &self.tables)?.strict()?;
        let freshness = input.freshness;
        let kinds = kinds_of(&request.kinds)?;
        let from = time("from", &request.from)?.unwrap_or(UnixMillis(0));
        let logs =
            if freshness == Freshness::Linearizable { self.catch_up(admitted).await? } else { self.shards.logs() };
        // A subject query sends nobody to secondary inspection, so false hits do little harm. It therefore lists
        // whatever resembles the query, without grading matches by the size of the list.
        let rules = Rules { list_size: None, ..self.searcher.rules(admitted.caller.purpose.clone())? };
        let screening_query = input.screening_query(admitted.at, &rules, &admitted.visibility, &self.tables);
        let (queries, begun) = (Arc::new(vec![screening_query.auditing_denied()]), Instant::now());
        // Run this whichever kinds are requested, because it also detects a stale replica.
        let GroupResults { mut hits, shortened, partial, denied, .. } =
            self.searcher.search(admitted, &queries, freshness).await?;
        let unchecked_input =
            input.presented.checklist.unchecked().map(|it| format!("{}: {}", it.field, it.reason)).collect();
        let mut findings = Findings { denied, unchecked_input, ..Findings::default() };
        findings.unchecked.extend(partial.then_some(PARTIAL));
        findings.unchecked.extend((kinds.contains(&Kind::Query) && !logs.behind.is_empty()).then_some(NEWEST_QUERIES));
        if kinds.contains(&Kind::Record(RecordKind::Lookout)) {
            findings.rows.extend(hits.pop().into_iter().flatten().map(Row::from));
            findings.unchecked.extend(shortened.map(|_| MORE_LOOKOUTS));
            findings
                .unchecked_input
                .extend(self.searcher.list_gap(admitted)?.map(|gap| format!("lists: {}", gap.cause())));
        }
        let others = move |service: Self, admitted: Admitted| async move {
            for screening_query in queries.iter() {
                let (query, _) = screening_query.for_list(None);
                let similar = service.similar_names(&admitted, &query, &kinds, from, &mut findings).await?;
                if kinds.contains(&Kind::Record(RecordKind::Subject))
                    || kinds.contains(&Kind::Record(RecordKind::TravelDocument))
                {
                    service.find_records(&admitted, screening_query, &kinds, &similar.records, &mut findings).await?;
                }
                service.find_passages(&admitted, screening_query, &kinds, from, &mut findings).await?;
                let searched = service.find_manifests(&admitted, screening_query, &kinds, from, &mut findings).await;
                findings.unless_missing("manifests", searched)?;
                let searched = service.find_cases(&admitted, screening_query, &kinds, from, &mut findings).await;
                findings.unless_missing("cases", searched)?;
                let prepared = service.prepared(screening_query, &query);
                let searched = service.find_similar(&admitted, &query, &prepared, similar, &mut findings).await;
                findings.unless_missing("crossings, manifests and cases with a similar name", searched)?;
            }
            findings.unchecked.extend((!partial && !findings.missing.is_empty()).then_some(PARTIAL));
            Ok(findings)
        };
        let findings = self.run_in_background(admitted, others).await?;
        // Round the duration up, because the event records it and part of it was spent on hidden records.
        self.work.hold_until(tick_after(begun, Instant::now(), TICK)).await;
        Ok(findings)
    }

    /// The query, prepared for scoring. The search for lookouts has usually prepared it already. That work can be
    /// reused, because [`Self::find`] runs that search without grading or widening the query.
    fn prepared<'a>(&self, screening_query: &'a ScreeningQuery, query: &Query) -> Cow<'a, PreparedQuery> {
        match screening_query.searches.iter().find(|search| search.query == *query) {
            Some(search) => Cow::Borrowed(&search.prepared),
            None => Cow::Owned(PreparedQuery::new(query, &self.tables)),
        }
    }

    /// Subject records and travel documents.
    async fn find_records(
        &self,
        admitted: &Admitted,
        screening_query: &ScreeningQuery,
        kinds: &[Kind],
        similar: &[RecordId],
        findings: &mut Findings,
    ) -> Result<(), ApiError> {
        let (query, _) = screening_query.for_list(None);
        let prepared = self.prepared(screening_query, &query);
        let similarity = |record: &StoredRecord| {
            let person = match record.header.kind {
                RecordKind::Subject => self.records.decrypt_as::<SubjectRecord>(record)?.likeness(),
                _ => self.records.decrypt_as::<TravelDocument>(record)?.likeness(),
            };
            Ok::<_, ApiError>(Similarity::of(&query, prepared.as_ref(), &person, &self.tables))
        };
        let (mut denied, mut visible_count, mut hidden_count) = (Vec::new(), 0, 0);
        let (mut ids, mut read) = (self.candidates(admitted, &query, &prepared, findings).await?, VecDeque::new());
        let (routing, missing) = (self.groups.routing()?, &findings.missing);
        let is_reachable = |id: &RecordId| {
            routing.holder(id.slot()).is_ok_and(|share| missing.iter().all(|(_, group)| *group != share.id()))
        };
        ids.extend(similar.iter().copied().filter(is_reachable));
        ids.sort_unstable();
        ids.dedup();
        for (at, &id) in ids.iter().enumerate() {
            admitted.left()?;
            if read.is_empty() {
                let wanted = Vec::from_iter(ids[at..].iter().take(CHUNK).map(|id| (DATASET, *id, None)));
                read = VecDeque::from(self.store.get_many(&wanted).await?);
            }
            let record = read.pop_front().flatten().filter(|record| record.header.state == RecordState::Active);
            let Some(record) = record else { continue };
            let (kind, version) = match record.header.kind {
                RecordKind::Subject => (Kind::Record(RecordKind::Subject), record.header.version),
                RecordKind::TravelDocument => (Kind::Record(RecordKind::TravelDocument), record.header.version),
                _ => continue,
            };
            if !kinds.contains(&kind) {
                continue;
            }
            let Ok(seen) = admitted.visibility.admit(Hidden::new(record.clone())) else {
                hidden_count += 1;
                if hidden_count > HIDDEN_SCORED_MAX {
                    continue;
                }
                denied.extend(denied_record(screening_query, Hidden::new(record), |record| {
                    Some(similarity(record).ok()??.score)
                }));
                continue;
            };
            visible_count += 1;
            if visible_count > LIST_LOOKED_AT_MAX {
                let reason = "matches too many records: add more of the name, a date of birth or a number";
                return Err(Invalid::new("name", reason.into()).into());
            }
            findings.rows.extend(similarity(seen.get())?.map(|similarity| Row {
                kind,
                id,
                version,
                similarity,
                time_and_port: None,
            }));
        }
        if let Some(of_lookouts) = findings.denied.take() {
            findings.denied = Some(Denied::of(of_lookouts.records().cloned().chain(denied).collect()));
        }
        Ok(())
    }

    /// The records that have one of a query's numbers, or enough of its blocking keys.
    async fn candidates(
        &self,
        admitted: &Admitted,
        query: &Query,
        prepared: &PreparedQuery,
        findings: &mut Findings,
    ) -> Result<Vec<RecordId>, ApiError> {
        let (ring, blocking_keys) = (self.records.keys().ring(), self.records.blocking_key_tokens(&query.likeness()));
        let enough = blocking_keys.len().clamp(1, SHARED_KEYS_MIN);
        let numbers = prepared.number_keys().iter().map(|key| (ring.token(key), enough));
        let tokens: Vec<_> = numbers.chain(blocking_keys.into_iter().map(|token| (token, 1))).collect();
        let (found, mut all) = (self.store.candidates(tokens, enough, admitted.left()? / 2).await?, Vec::new());
        for ids in found.groups.into_iter().map(|(_, ids)| ids).chain(found.missing.map(Err)) {
            all.extend(findings.unless_missing(SOME_RECORDS, ids)?.unwrap_or_default());
        }
        Ok(all)
    }

    /// Crossings and primary queries, for callers who may read their history.
    async fn find_passages(
        &self,
        admitted: &Admitted,
        screening_query: &ScreeningQuery,
        kinds: &[Kind],
        from: UnixMillis,
        findings: &mut Findings,
    ) -> Result<(), ApiError> {
        let (query, _) = screening_query.for_list(None);
        let (prepared, person) = (self.prepared(screening_query, &query), screening_query.query.likeness());
        let similarity = |who: &Query| Similarity::of(&query, prepared.as_ref(), &who.likeness(), &self.tables);
        let reader = self.gate.with_function(admitted, Function::QueryHistory);
        for kind in [Kind::Record(RecordKind::Crossing), Kind::Query].into_iter().filter(|kind| kinds.contains(kind)) {
            let Some(reader) = &reader else {
                findings.unchecked.push(NO_HISTORY);
                break;
            };
            let passages = if kind == Kind::Record(RecordKind::Crossing) {
                findings.unchecked.extend((person.names.is_empty() && lacks_crossing_key(&person)).then_some(NO_KEY));
                let searched = match findings.has_all_groups() {
                    Ok(()) => self.history.crossings_like(reader, &person, from).await,
                    Err(error) => Err(error),
                };
                let Some(crossings) = findings.unless_missing("crossings", searched)? else { continue };
                crossings
            } else {
                self.history.queries_like(reader, &person, &self.history.period_from(from).await?).await?
            };
            findings.unchecked.extend(passages.is_cut.then_some(OLDER_PASSAGES));
            findings.rows.extend(passages.all.iter().filter_map(|passage| Row::of_passage(passage, similarity)));
        }
        Ok(())
    }
}
