//! Reverse screening: matches a lookout, as a lane would, against travellers who passed before it existed. The
//! lookout's author gets notices in the background, and the `LookBack` call lists the travellers on request.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::access::function::Function;
use model::audit::event::{Term, UNCHECKED};
use model::base::error::Invalid;
use model::base::ids::{Purpose, RecordId, RequestId};
use model::base::limits::{LOOK_BACK_DAYS, LOOK_BACK_DAYS_MAX, LOOK_BACK_NOTICES_MAX, NOTICES_QUEUE_MAX};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::command::Outcome;
use model::command::notices::{Met, owner};
use model::records::life::NoticeKind;
use model::records::lookout::Lookout;
use model::records::record::{RecordKind, StoredRecord};
use model::screening::screen::Query;
use node_core::audit::Released;
use node_core::gate::{Admitted, PRIMARY};
use node_core::records::DATASET;
use node_core::runtime::error::ApiError;
use node_core::screening::query::{Readings, ScreeningQuery};
use node_core::services::audit_events::visibility::AUTOMATIC;
use node_core::services::primary::passages::Period;
use node_core::services::reading::require_visible;
use prometheus::IntGauge;
use proto::v1 as message;
use raft::error::GroupError;
use search::PreparedRecord;
use search::grade::Grade;
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::inquiries::{
    Findings, InquiryService, LOOK_BACK, NEWEST_QUERIES, NO_CROSSING_KEY, OLDER_PASSAGES, Page, Row, Similarity,
    lacks_crossing_key,
};

const REGISTRATIONS: &str = "its registrations and tags: no crossing or query is found by them";
const MORE_ENCOUNTERS: &str = "further encounters, for which no notice was sent";
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// The delay between a write and its look-back. It lets writes be batched, and lets the audit events of lane queries
/// that were answered meanwhile reach the log.
const LINGER: Duration = Duration::from_millis(500);
/// The deadline for catching up, and for each look-back.
const DEADLINE: Duration = Duration::from_secs(10);
/// The maximum look-backs that share a permit and a thread, and the time after which they yield to other inquiries.
const TURN_MAX: usize = 128;
const TIME_SLICE: Duration = Duration::from_millis(50);
/// Look-backs whose keys are first searched together.
const TOGETHER: usize = 32;

/// A lookout that was written, and by whom.
pub struct Written(RecordId, Admitted);

/// The encounters that a look-back found, of which the lookout's writer is notified.
struct Missed {
    reader: Admitted,
    version: u64,
    encounters: Vec<(RequestId, Row)>,
    is_shortened: bool,
}

/// The queue of pending look-backs.
#[derive(Clone)]
pub struct LookBackQueue {
    queue: mpsc::Sender<Written>,
    waiting: IntGauge,
}

impl LookBackQueue {
    /// Pass the returned receiver to [`Self::keep_looking_back`].
    pub fn new(waiting: IntGauge) -> (Self, mpsc::Receiver<Written>) {
        let (queue, written) = mpsc::channel(NOTICES_QUEUE_MAX);
        (Self { queue, waiting }, written)
    }
}

impl InquiryService {
    pub(super) async fn look_back(
        &self,
        admitted: &Admitted,
        request: message::LookBackRequest,
    ) -> Result<Released<message::FindResponse>, ApiError> {
        let page = self.page_of(request.page_size, &request.page_token)?;
        let days = match request.days {
            0 => LOOK_BACK_DAYS,
            days @ ..=LOOK_BACK_DAYS_MAX => days,
            days => {
                return Err(Invalid::new("days", format!("is {days}, at most {LOOK_BACK_DAYS_MAX} are allowed")).into());
            }
        };
        let record = self.reader.read_record(admitted, RecordKind::Lookout, &request.id, 0).await?.into_inner();
        let quoted = Some(record.header.id);
        let lookout = self.records.decrypt_lookout(&record)?;
        let is_behind = !self.catch_up(admitted).await?.behind.is_empty();
        let (missed, is_truncated) = self
            .run_in_background(admitted, move |service, admitted| async move {
                let period = service.history.period_from(admitted.at.before(u64::from(days) * DAY_MS)).await?;
                service.missed(&admitted, &record, &period).await
            })
            .await?;
        let rows = missed.into_iter().map(|(_, row)| row).collect();
        let unchecked = [
            (is_truncated, OLDER_PASSAGES),
            (is_behind, NEWEST_QUERIES),
            (!lookout.registrations.is_empty(), REGISTRATIONS),
            (!lookout.names.is_empty() && lacks_crossing_key(&lookout), NO_CROSSING_KEY),
        ];
        let unchecked = unchecked.into_iter().filter_map(|(applies, what)| applies.then_some(what));
        let findings = Findings { rows, unchecked: unchecked.collect(), quoted, ..Findings::default() };
        self.release_page(LOOK_BACK, admitted, findings, page).await
    }

    /// The encounters in a period that a lookout would have hit but did not, each with its crossing if any, and whether
    /// the list was truncated.
    async fn missed(
        &self,
        reader: &Admitted,
        record: &StoredRecord,
        period: &Period,
    ) -> Result<(Vec<(RequestId, Row)>, bool), ApiError> {
        let lookout = self.records.decrypt_lookout(record)?;
        let crossings = self.history.crossings_like(reader, &lookout, period.from).await?;
        let queries = self.history.queries_like(reader, &lookout, period).await?;
        let is_truncated = crossings.is_cut || queries.is_cut;
        if crossings.all.is_empty() && queries.all.is_empty() {
            return Ok((Vec::new(), is_truncated));
        }
        let list = record.header.source.as_ref().map(|source| &source.list);
        let (rules, tables) = (self.searcher.rules(Purpose::new(PRIMARY)?)?, &*self.tables);
        let prepared = PreparedRecord::new(&lookout, tables);
        let similarity = |who: &Query| {
            // As at the lane, the vehicle is a separate query.
            let parts = [Query { plate: None, ..who.clone() }, Query { plate: who.plate.clone(), ..Query::default() }];
            let answers = parts.into_iter().filter_map(|part| {
                let screening_query = ScreeningQuery::new(
                    Readings { main: &part.into(), others: &[] },
                    reader.at,
                    None,
                    rules.clone(),
                    reader.visibility.clone(),
                    tables,
                );
                let search =
                    screening_query.searches.iter().find(|search| screening_query.is_judged_by(search, list))?;
                let scored = search::score(&search.query, &search.prepared, &lookout, &prepared, tables);
                let is_hit = screening_query.grade(search, list, &lookout, &prepared, &scored, tables) == Grade::Hit;
                is_hit.then(|| Similarity::of(&search.query, &search.prepared, &lookout, tables))?
            });
            let best = answers.max_by_key(|similarity| similarity.score)?;
            Some(Similarity { name: who.likeness().display_name().to_string(), ..best })
        };
        let hit = queries.all.iter().filter(|query| query.hits.contains(&record.header.id));
        let mut known: BTreeSet<RequestId> = hit.map(|query| query.encounter).collect();
        let all = crossings.all.iter().chain(&queries.all);
        let rows = all.filter_map(|passage| Some((passage.encounter, Row::of_passage(passage, similarity)?)));
        Ok((rows.filter(|(encounter, _)| known.insert(*encounter)).collect(), is_truncated))
    }

    /// Queues a look-back for a lookout that was just written. A full queue counts as a lost notice.
    pub(crate) fn look_back_later(&self, admitted: &Admitted, outcome: &Outcome) {
        if let Outcome::Changed(changed) = outcome
            && changed.change.is_some()
        {
            match self.looks_back.queue.try_send(Written(changed.id, admitted.clone())) {
                Ok(()) => self.looks_back.waiting.inc(),
                Err(_) => self.notices.lose(),
            }
        }
    }

    /// Runs queued look-backs in batches, until the node stops.
    pub(crate) async fn keep_looking_back(self, mut written: mpsc::Receiver<Written>) {
        let work = async {
            let mut batch = Vec::new();
            while written.recv_many(&mut batch, NOTICES_QUEUE_MAX).await > 0 {
                tokio::time::sleep(LINGER).await;
                // Go on even if catching up fails: a lagging replica still has nearly all events of the last days.
                let logs = self.catch_up(&batch[0].1.renewed(DEADLINE)).await;
                let lacks_shard = logs.is_err() && matches!(self.groups.layout(), Ok(Some(_)));
                if !logs.is_ok_and(|logs| logs.behind.is_empty()) {
                    self.notices.lose();
                }
                self.look_back_for(std::mem::take(&mut batch).into(), lacks_shard).await;
            }
        };
        self.stopping.run_until_cancelled(work).await;
    }

    async fn look_back_for(&self, batch: Arc<[Written]>, lacks_shard: bool) {
        let mut next = 0;
        while let Some(Written(_, first)) = batch.get(next) {
            let (all, from) = (batch.clone(), first.at.before(u64::from(LOOK_BACK_DAYS) * DAY_MS));
            let turn = move |service: Self, _: Admitted| async move {
                service.take_turn(&all[next..], from, lacks_shard).await
            };
            // If a whole turn fails, only its first lookout's look-back is lost. The others are retried in the next
            // turn.
            let results =
                self.run_in_background(&first.renewed(DEADLINE), turn).await.unwrap_or_else(|error| vec![Err(error)]);
            for result in results {
                let notified = match result {
                    Ok(Some(missed)) => self.notify_missed(&batch[next], missed).await,
                    other => other.map(drop),
                };
                if let Err(error) = notified {
                    tracing::info!(code = error.code(), "the look-back for a new lookout failed");
                    self.notices.lose();
                }
                self.looks_back.waiting.dec();
                next += 1;
            }
        }
    }

    /// The results of as many of the first look-backs as fit a turn, at least one.
    async fn take_turn(
        &self,
        waiting: &[Written],
        from: UnixMillis,
        lacks_shard: bool,
    ) -> Result<Vec<Result<Option<Missed>, ApiError>>, ApiError> {
        let (mut period, begun, mut results) = (self.history.period_from(from).await?, Instant::now(), Vec::new());
        for together in waiting.chunks(TOGETHER).take(TURN_MAX / TOGETHER) {
            let ruled_out = self.rule_out(together, &mut period).await;
            for (at, written) in together.iter().enumerate() {
                // These cost nothing more, so the turn does not end among them: the next would repeat their search.
                if ruled_out.contains(&at) && !lacks_shard {
                    results.push(Ok(None));
                    continue;
                }
                results.push(self.find_missed(written, &period, lacks_shard).await);
                if begun.elapsed() >= TIME_SLICE {
                    return Ok(results);
                }
            }
            if begun.elapsed() >= TIME_SLICE {
                break;
            }
        }
        Ok(results)
    }

    /// The positions of the look-backs that are certain to find nothing.
    async fn rule_out(&self, together: &[Written], period: &mut Period) -> Vec<usize> {
        let (mut positions, mut people) = (Vec::new(), Vec::new());
        for (at, written) in together.iter().enumerate() {
            if let Some(person) = self.person_to_find(written) {
                positions.push(at);
                people.push(person);
            }
        }
        let ruled_out = self.history.rule_out_together(period, &people).await;
        positions.into_iter().zip(ruled_out).filter_map(|(at, is_ruled_out)| is_ruled_out.then_some(at)).collect()
    }

    /// None if there is nothing to search, or on a failure, which [`Self::find_missed`] then reports.
    fn person_to_find(&self, written: &Written) -> Option<Lookout> {
        let Written(_, writer) = written;
        if writer.authorised.is_some() && !self.gate.may_use(writer, Function::QueryHistory) {
            return None;
        }
        self.records.decrypt_lookout(&self.own_lookout(written).ok()??).ok()
    }

    /// The lookout that was written, if it is on primary and the writer created it.
    fn own_lookout(&self, Written(id, writer): &Written) -> Result<Option<StoredRecord>, ApiError> {
        let record = require_visible(&writer.visibility, self.store.watched(*id, None)?)?.into_inner();
        let is_own = owner(&record.header) == Some(&writer.caller.user);
        let is_on_primary = record.header.life.presence(writer.at).on_primary;
        Ok((is_own && is_on_primary).then_some(record))
    }

    /// Notices go to a lookout's creator, so they cover only that user's own writes and what that user may read.
    async fn find_missed(
        &self,
        written: &Written,
        period: &Period,
        lacks_shard: bool,
    ) -> Result<Option<Missed>, ApiError> {
        let Written(id, writer) = written;
        let Some(reader) = self.gate.with_function(&writer.renewed(DEADLINE), Function::QueryHistory) else {
            return Ok(None);
        };
        let Some(record) = self.own_lookout(written)? else { return Ok(None) };
        let (mut encounters, is_truncated) = match self.missed(&reader, &record, period).await {
            // The writer is told that the look-back is incomplete, and can run it again.
            Err(ApiError::Group(GroupError::Unavailable { group, .. })) => {
                tracing::warn!(%group, lookout = %id, "a look-back is incomplete: a group is not available");
                (Vec::new(), true)
            }
            missed => missed.map(|(encounters, is_truncated)| (encounters, is_truncated || lacks_shard))?,
        };
        if encounters.is_empty() && !is_truncated {
            return Ok(None);
        }
        encounters.sort_by_cached_key(|(_, row)| Reverse(row.place()));
        let is_shortened = is_truncated || encounters.len() > LOOK_BACK_NOTICES_MAX;
        encounters.truncate(LOOK_BACK_NOTICES_MAX);
        Ok(Some(Missed { reader, version: record.header.version, encounters, is_shortened }))
    }

    async fn notify_missed(&self, Written(id, writer): &Written, missed: Missed) -> Result<(), ApiError> {
        let Missed { reader, version, encounters: missed, is_shortened } = missed;
        let (id, mut reader) = (*id, reader.with_deadline(DEADLINE));
        let new_notices = missed.iter().filter_map(|(query, row)| {
            let (at, port) = row.time_and_port.clone()?;
            Some(Met { dataset: DATASET, id, version, at, port, kind: NoticeKind::MetBefore, question: *query })
        });
        let mut new_notices: Vec<Met> = new_notices.collect();
        // Before the writer is notified, the crossings are charged, accounted for and audited as if the writer had
        // queried them.
        reader.request = self.gate.request_id();
        if is_shortened
            && self.shards.routing()?.holder(id.slot())?.read(|state| state.level())?.has(Feature::IncompleteLookBacks)
        {
            let (at, port, kind) = (writer.at, writer.caller.port.clone(), NoticeKind::LookBackIncomplete);
            new_notices.push(Met { dataset: DATASET, id, version, at, port, kind, question: reader.request });
        }
        reader.terms = vec![
            Term { field: "lookout".into(), value: id.to_string() },
            Term { field: AUTOMATIC.into(), value: "true".into() },
        ];
        reader.terms.extend(is_shortened.then(|| Term { field: UNCHECKED.into(), value: MORE_ENCOUNTERS.into() }));
        let findings = Findings { rows: missed.into_iter().map(|(_, row)| row).collect(), ..Findings::default() };
        drop(self.release_page(LOOK_BACK, &reader, findings, Page { size: LOOK_BACK_NOTICES_MAX, after: None }).await?);
        self.notices.send(&writer.caller.user, new_notices);
        Ok(())
    }
}
