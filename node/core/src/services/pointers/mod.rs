//! Pointers are index rows, stored in the slot of a search token, that name the records with that token. They let a
//! lane ask a fixed number of groups (decision 86). This module decides which pointers a record has, sends them to
//! their slots, and tracks which groups are *covered*, that is, have current pointers.

pub(crate) mod damaged;
mod demand;
pub mod keeper;
pub mod lists;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use futures_util::future::join_all;
use model::base::error::RefusalCode;
use model::base::ids::{GroupId, RecordId, SlotId};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::command::Outcome;
use model::command::later::Later;
use model::command::pointers::{Change, ROWS_MAX};
use model::records::case::{Case, Day};
use model::records::crossing::{Crossing, Way};
use model::records::record::{Dataset, RecordKind, StoredRecord};
use model::records::travel_document::TravelDocument;
use model::screening::manifest::Passenger;
use model::storage::pointers::{BRIEF_DAYS, Pointer, Traits, slot_of};
use model::storage::tables::POINTER_PROGRESS;
use model::storage::view::Timed;
use raft::group::Group;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::routing::{Routing, Share};
use tokio::time::{Instant, sleep, timeout};

use self::damaged::DamagedLists;
use self::demand::Demand;
use crate::records::{CROSSINGS, Records, batches};
use crate::runtime::error::{ApiError, Result};
use crate::services::manifests::ManifestReader;
use crate::services::shards::LOCAL_AGE_MAX;

/// How long storing or removing some pointers may take.
const DEADLINE: Duration = Duration::from_secs(3);
/// Pointers can be stored for this long after their records were read.
const VALID_MS: u64 = 5_000;
/// The pause before rows are sent again because their slot is moving to another group.
const MOVING: Duration = Duration::from_millis(100);
/// How long lanes rely on one reading of the groups' coverage.
const REREAD_AFTER: Duration = Duration::from_millis(200);

/// The groups whose pointers are no staler than a local read may be. There is at least one.
struct Covered {
    generation: u32,
    groups: BTreeSet<GroupId>,
}

/// The cached coverage, with the time and the routing for which it was read.
struct Known {
    at: Instant,
    routing: Weak<Routing>,
    covered: Option<Arc<Covered>>,
}

/// Reads and writes pointers.
pub struct Pointers {
    groups: Groups,
    records: Records,
    /// A cluster with more records groups than this is *large*.
    above_groups: usize,
    demand: Demand,
    known: Mutex<Option<Known>>,
    pub(crate) damaged: DamagedLists,
}

impl Pointers {
    pub fn new(groups: Groups, records: Records, above_groups: usize) -> Self {
        let (demand, known, damaged) = Default::default();
        Self { groups, records, above_groups, demand, known, damaged }
    }

    /// Whether following pointers costs less than asking every group.
    fn is_large(&self, routing: &Routing) -> bool {
        routing.shares().count() > self.above_groups
    }

    /// Whether the groups should start to keep pointers. Once started, they are always maintained.
    fn are_wanted(&self, routing: &Routing) -> bool {
        let now = self.records.keys().now();
        self.is_large(routing) || self.groups.get(GroupId::Directory).is_ok_and(|it| self.demand.exists(it, now))
    }

    /// Whether every core node knows the queries and commands of pointers.
    pub fn has_level(&self) -> bool {
        self.groups
            .get(GroupId::Directory)
            .is_ok_and(|directory| directory.machine().level().has(Feature::HistoryPointers))
    }

    /// The generation number that current pointers carry. None while there can be no pointers.
    fn generation(&self) -> Result<Option<u32>> {
        if !self.has_level() {
            return Ok(None);
        }
        Ok(self.groups.get(GroupId::Directory)?.read(|state| state.pointer_generation())?)
    }

    fn covered(&self, routing: &Arc<Routing>) -> Option<Arc<Covered>> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let is_current =
            |it: &Known| it.at.elapsed() < REREAD_AFTER && std::ptr::eq(it.routing.as_ptr(), Arc::as_ptr(routing));
        if !known.as_ref().is_some_and(is_current) {
            let (at, covered) = (Instant::now(), self.read_covered(routing).map(Arc::new));
            *known = Some(Known { at, routing: Arc::downgrade(routing), covered });
        }
        known.as_ref()?.covered.clone()
    }

    /// What cannot be read counts as not covered.
    fn read_covered(&self, routing: &Routing) -> Option<Covered> {
        let generation = self.generation().ok()??;
        let groups = self.groups.covered_by_pointers(routing, generation, LOCAL_AGE_MAX.saturating_sub(REREAD_AFTER));
        (!groups.is_empty()).then_some(Covered { generation, groups })
    }

    /// The generation of a slot's pointers, if this node knows that the slot keeps them. Coverage alone would not do:
    /// another node's lanes may follow the pointers while this one has no coverage, as after its restart.
    fn generation_kept_by(&self, routing: &Arc<Routing>, slot: SlotId) -> Result<Option<u32>> {
        let share = routing.holder(slot)?;
        if let Some(covered) = self.covered(routing).filter(|it| it.groups.contains(&share.id())) {
            return Ok(Some(covered.generation));
        }
        // A mirror lacks the progress.
        if share.group().is_mirror() || share.read(|state| POINTER_PROGRESS.get(state.0, &slot))?.is_none() {
            return Ok(None);
        }
        self.generation()
    }

    /// Stores the pointers of new crossings of one slot at once, instead of leaving them to the background task.
    pub async fn store_now(&self, ids: &[RecordId]) -> Result<()> {
        let (routing, until) = (self.groups.routing()?, self.valid_until());
        let Some(first) = ids.first() else { return Ok(()) };
        let Some(generation) = self.generation_kept_by(&routing, first.slot())? else { return Ok(()) };
        self.groups.linearize_slot(first.slot(), DEADLINE).await?;
        let wanted = Vec::from_iter(ids.iter().map(|id| (CROSSINGS, *id, None)));
        let mut pointers = Vec::new();
        for record in batches::records(&routing, &wanted).await?.into_iter().flatten() {
            pointers.extend(pointers_of(&self.records, generation, &record));
        }
        self.add(until, pointers).await
    }

    /// Stores the pointers of records that gained a token without a new version, which the background task does not
    /// notice.
    pub(crate) async fn store_again(&self, share: &Share, dataset: Dataset, ids: &[RecordId]) -> Result<()> {
        let Some(generation) = self.generation()? else { return Ok(()) };
        let until = self.valid_until();
        share.group().linearize(DEADLINE).await?;
        if !share.read(|state| state.keeps_pointers())? {
            return Ok(());
        }
        let (routing, wanted) = (self.groups.routing()?, Vec::from_iter(ids.iter().map(|id| (dataset, *id, None))));
        let records = batches::records(&routing, &wanted).await?.into_iter().flatten();
        self.add(until, records.flat_map(|it| pointers_of(&self.records, generation, &it)).collect()).await
    }

    /// The expiry time for new pointers. Call this before reading the records.
    fn valid_until(&self) -> UnixMillis {
        self.records.keys().now().after(VALID_MS)
    }

    async fn add(&self, until: UnixMillis, pointers: Vec<(Pointer, Traits)>) -> Result<()> {
        self.send(pointers, |row| slot_of(row.0.token), move |rows| Change::Add((until, rows))).await
    }

    /// Sends rows to the groups of their slots, all at once, and follows slots that move.
    async fn send<T: Clone>(
        &self,
        mut rows: Vec<T>,
        slot: fn(&T) -> SlotId,
        change: impl Fn(Vec<T>) -> Change,
    ) -> Result<()> {
        let end = Instant::now() + DEADLINE;
        while !rows.is_empty() {
            let (routing, mut by_group) = (self.groups.routing()?, BTreeMap::<GroupId, Vec<T>>::new());
            for row in rows.drain(..) {
                by_group.entry(routing.holder(slot(&row))?.id()).or_default().push(row);
            }
            let (mut parts, mut calls) = (Vec::new(), Vec::new());
            for (group, all) in &by_group {
                for part in all.chunks(ROWS_MAX) {
                    parts.push(part);
                    calls.push(propose(self.groups.get(*group)?, change(part.to_vec())));
                }
            }
            let left = end.saturating_duration_since(Instant::now());
            let outcomes = timeout(left, join_all(calls)).await.map_err(|_| ApiError::Deadline)?;
            for (part, outcome) in parts.into_iter().zip(outcomes) {
                match outcome {
                    Err(ApiError::Refused(it)) if it.code == RefusalCode::WrongGroup && Instant::now() < end => {
                        rows.extend_from_slice(part);
                    }
                    other => other?,
                }
            }
            if !rows.is_empty() {
                sleep(MOVING).await;
            }
        }
        Ok(())
    }
}

async fn propose(group: &Group, change: Change) -> Result<()> {
    let envelope = of_the_cluster(Later::Pointers(Box::new(change)).into());
    match Box::pin(group.propose(&envelope, DEADLINE)).await? {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}

/// A record's pointers. Each uses one of the record's index tokens, so that a purge can find and remove it. A record
/// that cannot be decrypted gets one for every token.
fn pointers_of(records: &Records, generation: u32, record: &StoredRecord) -> Vec<(Pointer, Traits)> {
    let (header, ring) = (&record.header, records.keys().ring());
    let (mut tokens, mut is_brief) = (BTreeSet::from_iter(header.indexed_tokens().iter().copied()), false);
    let mut enhanced = if header.kind == RecordKind::EnhancedDocument { tokens.clone() } else { BTreeSet::new() };
    match header.kind {
        RecordKind::Crossing => {
            if let Ok(crossing) = records.decrypt_as::<Crossing>(record) {
                tokens.remove(&ring.tally(&crossing, &header.owner));
                let (all, shown) = (crossing.ways(), crossing.without_enhanced_document().ways());
                enhanced.extend(all.difference(&shown).map(|way| ring.crossing(way)));
                for way in all {
                    if matches!(way, Way::Born(_) | Way::Port(_) | Way::Encounter(_)) {
                        tokens.remove(&ring.crossing(&way));
                    }
                }
            }
        }
        RecordKind::Manifest => {
            if let Ok(entry) = records.decrypt_as::<Passenger>(record) {
                let people = entry.traveller().people();
                let lookup_tokens =
                    Vec::from_iter(people.iter().flat_map(ManifestReader::manifest_keys).map(|it| ring.case(&it)));
                tokens.retain(|token| lookup_tokens.contains(token));
                is_brief = entry.journey.over_on(header.created.at) <= Day::of(header.created.at).plus(BRIEF_DAYS);
            }
        }
        RecordKind::I94 => {
            if let Ok(case) = records.decrypt_as::<Case>(record) {
                let lookup_tokens = Vec::from_iter(case.people.iter().flat_map(|holder| records.stay_tokens(holder)));
                tokens.retain(|token| lookup_tokens.contains(token));
            }
        }
        _ => {
            if let Ok(document) = records.decrypt_as::<TravelDocument>(record) {
                let lookup_tokens = records.numbers(&document.number_keys());
                tokens.retain(|token| lookup_tokens.contains(token));
            }
        }
    }
    let place = Timed { at: header.created.at, dataset: header.dataset, id: header.id };
    let traits = |token| Traits::of(header, is_brief, enhanced.contains(&token));
    tokens.into_iter().map(|token| (Pointer { generation, token, place }, traits(token))).collect()
}
