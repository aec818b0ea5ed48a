//! Rescreens the answers that an island (a port that worked offline) gave: the audit group's leader checks each against
//! the changes that the island's replica had missed (decision 15). Lookout owners are notified, idempotently, before an
//! answer is marked as done, so a new leader can take over at any point.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use model::access::function::Function;
use model::access::grants::Grants;
use model::audit::event::{EventHeader, EventKind, EventPayload, ResultRef};
use model::audit::groups::FIRST;
use model::audit::leaf::{Leaf, StoredLeaf};
use model::base::ids::{AgencyId, GroupId, PortId, Purpose, RecordId, RequestId, UserId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{HITS_MAX, NOTICES_BATCH_MAX};
use model::base::time::UnixMillis;
use model::cluster::island::{Answered, InForce, Late, holds_against, judge};
use model::command::envelope::Caller;
use model::command::island::judge::{JudgeAnswers, Judged};
use model::command::notices::{Met, TellOwners};
use model::command::{Command, Outcome};
use model::records::life::NoticeKind;
use model::screening::primary::{Priority, priority};
use model::screening::screen::Hit;
use model::storage::tables::{RESTORED_ANSWERS, UNJUDGED};
use node_core::gate::PRIMARY;
use node_core::gate::cut::Visibility;
use node_core::records::DATASET;
use node_core::runtime::error::ApiError;
use node_core::screening::query::ScreeningQuery;
use node_core::screening::replica::HistoricalHit;
use node_core::services::audit_events::answer::AuditedAnswer;
use node_core::services::offline::late_hits::Basis;
use node_core::services::search::input::QueryInput;
use node_core::services::search::messages::results;
use node_core::services::shards::log_reads::{LogPage, Order};
use raft::group::Group;
use raft::outbox::of_the_cluster;
use raft::restore::epoch_start;
use raft::routing::{Routing, Share};
use tokio::task::yield_now;
use tokio::time::Instant;

use crate::offline::IslandService;
use crate::offline::history::DeliveryWait;
use crate::offline::pace::{NewestAnswers, Turns};
use crate::offline::restored::Pass;

/// The polling interval for new answers.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The number of answers that are rescreened in one batch. After a failure, the size restarts at one.
pub(super) const BATCH_MAX: usize = 64;
/// The deadline of a call to a group.
pub(super) const DEADLINE: Duration = Duration::from_secs(3);
/// The time limit for searching one group for one batch.
pub(super) const SEARCH_MAX: Duration = Duration::from_secs(30);
/// The code of a late hit's event if the officer has lost access since the island's replica was current.
pub(super) const REVOKED: &str = "revoked";

/// The versions of lookouts that answers are screened against.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Versions {
    InForce,
    /// Includes versions that were added and removed since the island's replica was current.
    SinceReplicaWasCurrent,
}

/// An answer that is being rescreened.
pub(super) struct Case {
    pub index: u64,
    pub header: EventHeader,
    pub payload: EventPayload,
    pub was_offline: bool,
    /// Whether some of its crossings or stays could not be read again.
    pub has_history_gap: bool,
    /// Whether the answer was given without one of the records groups.
    partial: bool,
    /// Whether the answer predates a restore, so that it may have missed any lookout now in force.
    is_before_restore: bool,
    /// Whether its officer has lost access since.
    pub revoked: bool,
    /// The range of its queries in the batch. None if they are not run again.
    pub queries: Option<std::ops::Range<usize>>,
    /// By lookout: the query that would have matched it, and the newest matching version.
    pub late: BTreeMap<RecordId, Missed>,
    /// What the lane was not told about each traveller: the state of a document, or the code of a flag.
    pub documents: Vec<(u16, String)>,
}

/// A late hit: a lookout that one query of an answer would have matched on a current replica.
#[derive(Clone)]
pub(super) struct Missed {
    query: u16,
    pub result: ResultRef,
    priority: Priority,
}

impl Missed {
    pub fn of(query: u16, hit: &Hit) -> impl Iterator<Item = Self> {
        results(std::slice::from_ref(hit)).into_iter().map(move |result| Self {
            query,
            result,
            priority: priority(hit),
        })
    }
}

/// The late hits that an event lists, most severe first and at most [`HITS_MAX`] per query; and the queries that had
/// more.
fn listed(late: &BTreeMap<RecordId, Missed>) -> (Vec<&Missed>, Option<Vec<u16>>) {
    let (mut listed, mut counts) = (late.values().collect::<Vec<_>>(), BTreeMap::<u16, usize>::new());
    listed.sort_by_key(|missed| missed.priority);
    listed.retain(|missed| *counts.entry(missed.query).and_modify(|count| *count += 1).or_insert(1) <= HITS_MAX);
    counts.retain(|_, count| *count > HITS_MAX);
    (listed, (!counts.is_empty()).then(|| counts.into_keys().collect()))
}

impl Case {
    /// The replica's applied index in a group that the answer names.
    pub fn position(&self, group: GroupId) -> Option<u64> {
        self.payload.as_of.iter().find(|position| position.group == group.to_string()).map(|position| position.applied)
    }

    /// Keeps the newest version of each lookout.
    pub fn note(&mut self, missed: Missed) {
        let known = self.late.entry(RecordId(missed.result.id)).or_insert(missed.clone());
        // An override may clear one traveller of a party and not another.
        let is_more_severe = known.result.version == missed.result.version && missed.priority < known.priority;
        if known.result.version < missed.result.version || is_more_severe {
            *known = missed;
        }
    }

    /// The replica's applied index in a group: zero if the group had no slot yet, None if the answer lacked the group.
    fn applied_in(&self, group: GroupId) -> Option<u64> {
        self.position(group).or((!self.partial).then_some(0))
    }

    /// Like `applied_in`, but for an answer from before a restore the index belongs to the old log, so it is capped at
    /// the start of the epoch that contains the log index `now`.
    fn applied_in_epoch(&self, group: GroupId, now: u64) -> Option<u64> {
        self.applied_in(group)
            .map(|applied| if self.is_before_restore { applied.min(epoch_start(now)) } else { applied })
    }

    /// The notice that tells a lookout's owner about this answer's hit.
    fn notice(&self, result: &ResultRef, kind: NoticeKind) -> Result<Met, ApiError> {
        let (at, port) = (UnixMillis(self.header.at_ms), PortId::new(&self.header.port)?);
        let (id, version, query) = (RecordId(result.id), result.version, RequestId(self.header.id));
        Ok(Met { dataset: DATASET, id, version, at, port, kind, question: query })
    }
}

impl IslandService {
    /// Rescreens answers while this node leads an audit group, until it stops. `node` is the caller in its events.
    pub(crate) async fn keep_rescreening(self, node: Caller) {
        let work = async {
            let (mut batch_size, mut pass) = (BATCH_MAX, Pass::after(Duration::ZERO));
            let mut delivery_wait = BTreeMap::<GroupId, DeliveryWait>::new();
            let mut newest = NewestAnswers::new();
            loop {
                let (begun, mut is_idle) = (Instant::now(), true);
                for log in self.led_logs() {
                    match self.rescreen_oldest(log, &node, batch_size, delivery_wait.entry(log.id()).or_default()).await
                    {
                        Ok(0) => {}
                        Ok(_) => (batch_size, is_idle) = ((batch_size * 2).min(BATCH_MAX), false),
                        Err(error) => {
                            tracing::warn!(code = error.code(), %error, "rescreening offline answers will be retried");
                            batch_size = 1;
                        }
                    }
                }
                // Run in this task, so that no answer is reported twice.
                if let Some(log) = self.groups.get(FIRST).ok().filter(|log| is_idle && log.leads()) {
                    match self.continue_pass(log, &node, &mut pass).await {
                        Ok(has_more) => is_idle = !has_more,
                        Err(error) => tracing::warn!(%error, "rescreening after the restore will be retried"),
                    }
                }
                if is_idle {
                    self.groups.pause(POLL_INTERVAL).await;
                } else {
                    self.yield_to_lanes(begun.elapsed(), &mut newest).await;
                }
            }
        };
        self.stopping.run_until_cancelled(work).await;
    }

    /// Rescreens the oldest answers, and returns how many.
    async fn rescreen_oldest(
        &self,
        audit: &Group,
        node: &Caller,
        limit: usize,
        delivery_wait: &mut DeliveryWait,
    ) -> Result<usize, ApiError> {
        let indexes = audit.read(|state| UNJUDGED.scan(state.0).rows(limit, |index, it| (index, it.episode > 0)))?;
        if indexes.is_empty() {
            *delivery_wait = DeliveryWait::default();
            return Ok(0);
        }
        if self.awaits_deliveries(delivery_wait).await? {
            return Ok(0);
        }
        let _rescreening = self.rescreening.lock().await;
        let (cases, unreadable) = self.screened(audit, indexes, Versions::SinceReplicaWasCurrent).await?;
        delivery_wait.accept(audit.id(), &cases)?;
        self.notify_late_hit_owners(&cases).await?;
        let mut answers = cases.iter().map(|case| self.judged(node, case)).collect::<Result<Vec<_>, _>>()?;
        for (index, reason) in unreadable {
            tracing::error!(event = "alarm", leaf = index, reason, "an offline answer cannot be screened again");
            answers.push(Judged { index, unjudgeable: true, ..Judged::default() });
        }
        let (count, late_hits) = (answers.len(), answers.iter().map(|judged| u64::from(judged.late_hits)).sum());
        let envelope = of_the_cluster(Command::JudgeAnswers(JudgeAnswers { answers }));
        if let Outcome::Refused(refusal) = audit.propose(&envelope, DEADLINE).await? {
            return Err(refusal.into());
        }
        self.raise_alarm(late_hits);
        Ok(count)
    }

    pub(super) fn raise_alarm(&self, late_hits: u64) {
        if late_hits > 0 {
            self.metrics.island.late_hits.inc_by(late_hits);
            tracing::warn!(
                event = "alarm",
                late_hits,
                "a lane had missed lookouts or other findings (`portcullis cluster island late-hits`)"
            );
        }
    }

    /// Finds what these answers missed. Each answer comes with a flag that says whether its node was offline. Also
    /// returns the answers that can never be read, with the reason, since they must not hold up the others.
    pub(super) async fn screened(
        &self,
        audit: &Group,
        answers: Vec<(u64, bool)>,
        versions: Versions,
    ) -> Result<(Vec<Case>, Vec<(u64, String)>), ApiError> {
        self.groups.get(GroupId::Directory)?.linearize(DEADLINE).await?;
        // A failure to load the keys must not make an answer look unreadable.
        self.records.keys().unwrapped()?;
        let routing = self.groups.linearize(DEADLINE).await?;
        // Read after the routing, so that any group that the routing lacks is included.
        let removed = self.removed_with_changes().await?;
        let is_lost = |id| self.groups.is_removed(id) && !removed.contains_key(&id);
        let (mut cases, mut queries, mut unreadable) = (Vec::new(), Vec::new(), Vec::new());
        for (index, was_offline) in answers {
            // Nothing else in this loop yields if the log is on this node.
            yield_now().await;
            let stored = stored_leaf(audit, index).await?;
            let (header, payload) = match self.open_answer(index, &stored) {
                Ok(event) => event,
                // Another leader may have the root key that this node lacks.
                Err(error) if self.records.keys().root_fault()?.is_some() => return Err(error),
                Err(error) => {
                    unreadable.push((index, error.to_string()));
                    continue;
                }
            };
            // Only the first log receives uploads, and this node may have no replica of another.
            let is_marked = audit.id() == FIRST && audit.read(|state| RESTORED_ANSWERS.get(state.0, &index))?.is_some();
            let is_before_restore = is_marked || self.precedes_the_restore(&payload);
            let audited = AuditedAnswer { header: &header, payload: &payload };
            // A connected node had a fresh watch set, so its lookouts are not searched again.
            let rebuilt = if was_offline { self.rebuild_queries(&audited)? } else { None };
            let range = rebuilt.as_ref().map(|rebuilt| queries.len()..queries.len() + rebuilt.len());
            queries.extend(rebuilt.into_iter().flatten());
            cases.push(Case {
                index,
                revoked: self.lost_access_since(&header, payload.epoch)?,
                header,
                was_offline,
                has_history_gap: false,
                // A removed group whose changes were not saved counts as one that the answer lacked.
                partial: self.shards.was_partial(&payload)?
                    || payload.as_of.iter().any(|it| it.group.parse().is_ok_and(is_lost)),
                is_before_restore,
                payload,
                queries: range,
                late: BTreeMap::new(),
                documents: Vec::new(),
            });
        }
        let queries = Arc::new(queries);
        for share in routing.shares() {
            self.rescreen_in(&routing, share, &mut cases, &queries, versions).await?;
        }
        if versions == Versions::SinceReplicaWasCurrent {
            for group in removed.keys() {
                self.rescreen_removed(&routing, &removed, *group, &mut cases, &queries).await?;
            }
        }
        let turns = Turns::default();
        let checks = Vec::from_iter(cases.iter_mut().map(|case| self.check_travellers(case, &turns)));
        try_join_all(checks).await?;
        Ok((cases, unreadable))
    }

    async fn check_travellers(&self, case: &mut Case, turns: &Turns) -> Result<(), ApiError> {
        turns.wait().await;
        let audited = AuditedAnswer { header: &case.header, payload: &case.payload };
        case.documents = self.inspector.reported_since(&audited, &lane_visibility(&case.header)?).await?;
        self.check_history(case).await
    }

    /// Whether an answer was read from a log that a restore has since replaced.
    fn precedes_the_restore(&self, payload: &EventPayload) -> bool {
        payload.as_of.iter().any(|position| {
            let group = position.group.parse().ok().and_then(|id| self.groups.get(id).ok());
            group.is_some_and(|group| position.applied < epoch_start(group.machine().progress().borrow().applied))
        })
    }

    /// An answer's event, if it can be decrypted and names a valid caller.
    fn open_answer(&self, index: u64, stored: &StoredLeaf) -> Result<(EventHeader, EventPayload), ApiError> {
        let (Leaf { header, .. }, payload) = self.reader.decrypt_event(index, stored)?;
        lane_visibility(&header)?;
        PortId::new(&header.port)?;
        Ok((header, payload.unwrap_or_default()))
    }

    /// An event of an audit log, with what is left of its payload.
    pub(super) async fn event_at(&self, log: &Group, index: u64) -> Result<(EventHeader, EventPayload), ApiError> {
        let (leaf, payload) = self.reader.decrypt_event(index, &stored_leaf(log, index).await?)?;
        Ok((leaf.header, payload.unwrap_or_default()))
    }

    /// Rebuilds an answer's queries with the match policies of that time, the visibility of any lane, and no limit on
    /// hits.
    fn rebuild_queries(&self, audited: &AuditedAnswer<'_>) -> Result<Option<Vec<ScreeningQuery>>, ApiError> {
        let AuditedAnswer { header, payload } = audited;
        let at = UnixMillis(header.at_ms);
        let rebuilt = match header.kind() {
            Some(EventKind::Inspect) => self.inspector.lane_queries_of(audited),
            _ => QueryInput::from_terms(&payload.terms, at, &self.tables).ok().map(|it| vec![it]),
        };
        let version = payload.policies.unwrap_or_default();
        let policies = self.groups.get(GroupId::Directory)?.read(|state| match state.policies_of(version)? {
            // A restore has lost that version.
            None if version > 0 => state.policies(),
            policies => Ok(policies),
        })?;
        let rules = audited.rules(policies.unwrap_or_default(), Purpose::new(PRIMARY)?);
        let visibility = lane_visibility(header)?;
        let query = |input: QueryInput| input.screening_query(at, &rules, &visibility, &self.tables).unlimited();
        Ok(rebuilt.map(|rebuilt| rebuilt.into_iter().map(query).collect()))
    }

    /// Finds the late hits in one group, among its current records and those that it changed, wherever they have moved
    /// since.
    async fn rescreen_in(
        &self,
        routing: &Arc<Routing>,
        share: &Share,
        cases: &mut [Case],
        queries: &Arc<Vec<ScreeningQuery>>,
        versions: Versions,
    ) -> Result<(), ApiError> {
        let (id, now) = (share.id(), share.group().machine().progress().borrow().applied);
        // The changes since `oldest` are all read, and only answers that are searched again need them.
        let oldest = cases
            .iter()
            .filter(|case| case.queries.is_some())
            .filter_map(|case| case.applied_in_epoch(id, now))
            .min()
            .unwrap_or(now);
        let oldest =
            if versions == Versions::InForce || planted(KnownBug::JudgedSinceTheReturn) { now } else { oldest };
        let (replica, routing_and_share, queries) =
            (self.replicas.get(id)?, (routing.clone(), share.clone()), queries.clone());
        let until = Instant::now() + SEARCH_MAX;
        let hits = self
            .work
            .run(move || replica.hits_since(&routing_and_share.0, &routing_and_share.1, &queries, oldest, until))
            .await;
        let (hits, judged_at) = hits.unwrap_or_else(|| Err(ApiError::Internal("a search panicked".into())))?;
        for case in cases {
            let of_case = case.queries.clone().and_then(|range| hits.get(range)).unwrap_or_default();
            for missed in self.missed_in(routing, id, case, of_case, judged_at)? {
                case.note(missed);
            }
        }
        Ok(())
    }

    /// The matches in a group that an answer lacked, each with its query.
    fn missed_in(
        &self,
        routing: &Routing,
        group: GroupId,
        case: &Case,
        hits: &[Vec<HistoricalHit>],
        judged_at: u64,
    ) -> Result<Vec<Missed>, ApiError> {
        let (copied, mut late) = (case.applied_in_epoch(group, judged_at), Vec::new());
        for (query, hits) in (0..).zip(hits) {
            let (mut shown, mut lifted) = (BTreeSet::new(), BTreeSet::new());
            for HistoricalHit { hit, until, .. } in hits {
                for result in case.payload.results.iter().filter(|result| result.id == hit.id.0) {
                    // The traveller was let through under an override that has since ended. That counts as a late hit,
                    // although ending an override creates no new version of the lookout.
                    if result.overridden && hit.overridden.is_none() && until.is_none() {
                        lifted.insert((hit.id, hit.version));
                    } else if self.versions_agree(case, hit.id, [result.version, hit.version])? {
                        shown.insert((hit.id, hit.version));
                    }
                }
            }
            let in_force = |HistoricalHit { hit, from, until }: &HistoricalHit| {
                // Everything is new in a group that the answer lacked, and a moved slot may have been in that group.
                let is_new = copied.is_none() || (case.partial && routing.has_moved(hit.id.slot()));
                // A node that has failed its self-test may miss an old lookout in a group that it did search.
                let is_whole_list = case.payload.shortened.is_none() && case.payload.more_possible.is_none();
                let is_new = is_new || ((case.is_before_restore || (case.partial && is_whole_list)) && until.is_none());
                let from = match is_new || lifted.contains(&(hit.id, hit.version)) {
                    true => judged_at,
                    false
                        if routing
                            .holdings()
                            .came_with(hit.id.slot(), (group, *from), |group| case.applied_in(group)) =>
                    {
                        0
                    }
                    false => *from,
                };
                InForce { record: hit.id, version: hit.version, from, until: *until }
            };
            let answered = Answered { copied: copied.unwrap_or(0), shown, epoch: 0 };
            let missed = judge(&answered, &hits.iter().map(in_force).collect::<Vec<_>>(), judged_at, 0).missed;
            for HistoricalHit { hit, .. } in hits.iter().filter(|it| missed.contains(&(it.hit.id, it.hit.version))) {
                late.extend(Missed::of(query, hit));
            }
        }
        Ok(late)
    }

    /// Whether the version of a lookout that was shown has the content of another. A later approval alone is not a late
    /// hit.
    pub(super) fn versions_agree(&self, case: &Case, id: RecordId, [shown, other]: [u64; 2]) -> Result<bool, ApiError> {
        let read = |version| self.store.watched(id, Some(version));
        // A restored cluster reuses the numbers of lost versions, so a version written after the answer is not the one
        // that was shown.
        let one = read(shown)?.filter(|it| !case.is_before_restore || it.header.updated.at.0 <= case.header.at_ms);
        let other = read(other)?;
        Ok(one.zip(other).is_some_and(|(one, other)| one.header.content == other.header.content))
    }

    /// Whether a matched lookout's creator asked for notices and did not make the query.
    fn wants_notice(&self, result: &ResultRef, caller: &str) -> Result<bool, ApiError> {
        let id = RecordId(result.id);
        let record = self.store.watched(id, Some(result.version))?;
        let Some(record) = record.filter(|record| record.header.created.by.as_str() != caller) else {
            return Ok(false);
        };
        Ok(self.records.decrypt_lookout(&record)?.wishes().hold_of(true))
    }

    /// Notifies lookout owners of late hits. Also notifies them of the hits that were shown, because the island could
    /// not send notices while offline.
    pub(super) async fn notify_late_hit_owners(&self, cases: &[Case]) -> Result<(), ApiError> {
        let (routing, mut notices) = (self.shards.routing()?, BTreeMap::<GroupId, Vec<Met>>::new());
        for case in cases {
            let mut all: Vec<_> = case.late.values().map(|missed| (&missed.result, NoticeKind::LateHit)).collect();
            for result in case.payload.hits() {
                all.extend(self.wants_notice(result, &case.header.user)?.then_some((result, NoticeKind::Encountered)));
            }
            for (result, kind) in all {
                notices
                    .entry(routing.holder(RecordId(result.id).slot())?.id())
                    .or_default()
                    .push(case.notice(result, kind)?);
            }
        }
        for (group, notices) in notices {
            for batch in notices.chunks(NOTICES_BATCH_MAX) {
                let command = of_the_cluster(Command::TellOwners(TellOwners { met: batch.to_vec() }));
                self.groups.get(group)?.propose(&command, DEADLINE).await?;
            }
        }
        Ok(())
    }

    /// Whether an event's officer has lost access since `epoch`, the version of their privileges that the island relied
    /// on. An account that was lost in a restore counts too.
    pub(super) fn lost_access_since(&self, header: &EventHeader, epoch: Option<u64>) -> Result<bool, ApiError> {
        let (user, agency) = (UserId::new(&header.user)?, AgencyId::new(&header.agency)?);
        let floor = self.groups.get(GroupId::Directory)?.read(|state| {
            let of_agency = state.agency(&agency)?.map_or(0, |it| it.epoch);
            Ok(state.profile(&user)?.map(|it| it.epoch + of_agency))
        })?;
        Ok(epoch.is_some_and(|epoch| floor.is_none_or(|floor| !holds_against(epoch, floor))))
    }

    /// The result to record for an answer once all groups are searched.
    pub(super) fn judged(&self, node: &Caller, case: &Case) -> Result<Judged, ApiError> {
        let Case { index, header, partial, queries, late, .. } = case;
        let (revoked, documents) = (case.revoked, case.documents.clone());
        let late_hits = (late.len() + documents.len()) as u32;
        let mut event = None;
        if revoked || late_hits > 0 {
            let at_port = Caller { port: PortId::new(&header.port)?, ..node.clone() };
            let mut late_header =
                EventHeader::new(EventKind::LateHit, self.gate.request_id(), &at_port, self.gate.now());
            late_header.code = revoked.then(|| REVOKED.to_string());
            let mut bases = BTreeSet::from_iter(documents.iter().map(|(_, finding)| Basis::of(finding)));
            bases.extend((revoked || !late.is_empty()).then_some(Basis::WatchSet));
            let (listed, shortened) = listed(late);
            let (queries, results) = listed.into_iter().map(|missed| (missed.query, missed.result.clone())).unzip();
            let payload = EventPayload {
                shortened,
                results,
                late: Some(Late { answer: *index, questions: queries, documents }),
                ..Default::default()
            };
            let draft = event.insert(self.pipeline.draft(late_header, &payload)?);
            draft.tokens.extend(bases.into_iter().map(|basis| basis.token(&self.records, &at_port.port)));
            draft.tokens.push(self.late_for(*index));
        }
        // If the answer lacked a group, the lookouts that were added and removed there since are unknown.
        let unjudgeable = queries.is_none() || *partial || case.has_history_gap;
        Ok(Judged { index: *index, late_hits, revoked, unjudgeable, event })
    }
}

async fn stored_leaf(log: &Group, index: u64) -> Result<StoredLeaf, ApiError> {
    let query = LogPage { ways: Vec::new(), range: index..index + 1, order: Order::OldestFirst, limit: 1 };
    let row = log.query(&query).await?.rows.pop();
    row.map(|(_, stored)| stored).ok_or_else(|| ApiError::Internal(format!("audit leaf {index} is missing")))
}

/// The visibility that an event's officer has on an island: that of primary queries, with no further grants.
fn lane_visibility(header: &EventHeader) -> Result<Visibility, ApiError> {
    let grants = Arc::new(Grants::none(UserId::new(&header.user)?, AgencyId::new(&header.agency)?));
    Ok(Visibility::Gated { grants, function: Function::PrimaryQuery, second: None })
}
