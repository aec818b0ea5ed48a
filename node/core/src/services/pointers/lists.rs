//! Reads the lists of a party's crossings, documents, manifest entries and I-94s: in two rounds, from the few groups
//! that its pointers name, or else in one round from all groups.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{join_all, try_join, try_join_all, try_join3};
use model::base::ids::{GroupId, RecordId, SlotId};
use model::base::limits::{CROSSINGS_AT_THE_LANE_MAX, SLOTS};
use model::base::time::UnixMillis;
use model::records::record::{Dataset, StoredRecord};
use model::storage::pointers::{Pointed, Sight, slot_of};
use raft::remote::query_each;
use raft::routing::{Routing, Share};

use super::{Covered, Pointers};
use crate::records::lane_lists::{LaneLists, LanePointers, LaneRecords, List, Listed, cut};
use crate::records::lane_queries::{PartyRows, bytes_max};
use crate::records::sharded::StoreTimeline;
use crate::records::{DATASET, batches};
use crate::runtime::error::{ApiError, Result};
use crate::services::crossings::padding::Padding;
use crate::services::crossings::sight::hides_owners;
use crate::services::shards::reach::{Reach, out_of_reach};

/// The longest round trip over which a small cluster's pointers are followed. Two of them fit well into one tick.
const NEAR: Duration = Duration::from_millis(5);

/// What one request reads.
pub struct Reading<'a> {
    pub lists: &'a [List],
    /// Set for a caller from whom some crossings or documents are hidden. The choice of groups that are asked must not
    /// reveal those records.
    pub sight: Option<&'a Sight>,
    /// Whether ordinary documents may be hidden from the caller too. Pointers do not show which documents are hidden,
    /// so every group is then asked.
    pub reads_all_groups: bool,
    /// The groups whose documents are wanted.
    pub documents_of: &'a BTreeSet<GroupId>,
    pub at: UnixMillis,
    /// Learns whether a group was asked without pointers.
    pub(crate) padding: &'a Padding,
}

impl Reading<'_> {
    fn needs(&self, share: &Share, list: &List) -> bool {
        list.dataset != DATASET || self.documents_of.contains(&share.id())
    }

    fn needs_any(&self, share: &Share) -> bool {
        self.lists.iter().any(|list| self.needs(share, list))
    }

    /// Whether it reads crossings, manifest entries or I-94s, which groups filter by their owner.
    fn has_owned_lists(&self) -> bool {
        self.lists.iter().any(|list| list.dataset != DATASET && !list.tokens.is_empty())
    }

    /// Decoy slots, which are queried only as padding. An enhanced document, and the crossings made with it, are hidden
    /// from some callers, and only its record shows that a number is enhanced. So such a caller queries the same number
    /// of slots either way. The decoys are taken from the token, which is as random as real record ids.
    fn decoys(&self, list: &List, pointed: &[Pointed]) -> Vec<SlotId> {
        let is_padded = list.is_by_document && list.after.is_none() && self.sight.is_some_and(|it| !it.with_enhanced);
        let Some(token) = list.tokens.first().filter(|_| is_padded) else { return Vec::new() };
        let lacking = match list.dataset {
            DATASET => usize::from(!pointed.iter().any(|it| it.traits.is_enhanced())),
            _ => CROSSINGS_AT_THE_LANE_MAX.saturating_sub(pointed.len()),
        };
        (0..lacking).map(|at| SlotId(u16::from_be_bytes([token.0[2 * at], token.0[2 * at + 1]]) % SLOTS)).collect()
    }
}

impl Pointers {
    /// Whether [`Self::read`] can spare every caller from asking all groups.
    pub fn are_in_use(&self, reach: &Reach) -> bool {
        self.is_large(&reach.routing) && reach.missing.is_empty() && self.covered(&reach.routing).is_some()
    }

    /// Whether to follow the pointers of the groups that are covered.
    fn may_follow(&self, reach: &Reach, reading: &Reading<'_>) -> bool {
        // A group that is down may have records without pointers.
        if reading.reads_all_groups || !reach.missing.is_empty() {
            return false;
        }
        let is_large = self.is_large(&reach.routing);
        if reading.has_owned_lists() && reading.sight.is_some_and(hides_owners) {
            // Pointers spare this caller the long tick of a scan, but take a second round trip.
            return is_large || reach.routing.shares().all(is_near);
        }
        // Papers have no pointers, so every group is asked anyway.
        is_large && !reading.lists.iter().any(List::is_of_papers)
    }

    /// Reads the first records of each list. Groups that do not answer are added to `reach.missing`.
    pub async fn read(&self, reach: &mut Reach, reading: &Reading<'_>) -> Vec<Listed> {
        let (routing, mut all) = (reach.routing.clone(), vec![Listed::default(); reading.lists.len()]);
        if reading.lists.is_empty() {
            return all;
        }
        let mut damage = None;
        if let Some(covered) = self.may_follow(reach, reading).then(|| self.covered(&routing)).flatten() {
            match reach.within_half(Box::pin(follow(&routing, &covered, reading))).await {
                Ok(found) => {
                    self.damaged.forget(reading.lists);
                    return found;
                }
                Err(error) => {
                    tracing::debug!(code = error.code(), "an inspection asks every group");
                    damage = Some(error).filter(ApiError::is_storage_failure);
                }
            }
        }
        let (has_level, mut called, mut calls) = (self.has_level(), Vec::new(), Vec::new());
        for share in routing.shares() {
            if !reach.missing.contains(&share.id()) && reading.needs_any(share) {
                called.push(share.id());
                // Boxed, or the future would be copied into `within`, `calls` and `join_all` in turn.
                calls.push(reach.within(Box::pin(query_group(&routing, share, reading, has_level))));
            }
        }
        let answers = join_all(calls).await;
        for (group, answer) in called.into_iter().zip(answers) {
            match answer {
                Ok(parts) => merge(&mut all, parts),
                Err(error) => {
                    tracing::debug!(%group, code = error.code(), "an inspection lacks a group");
                    reach.missing.insert(group);
                    damage = Some(error).filter(ApiError::is_storage_failure).or(damage);
                }
            }
        }
        self.track_damage(reach, reading.lists, damage);
        all
    }

    /// Tells `reach` if lists lack a group, and a read of them has met a damaged row since they were last read in full.
    fn track_damage(&self, reach: &Reach, lists: &[List], damage: Option<ApiError>) {
        match (reach.missing.first(), damage) {
            (None, _) => self.damaged.forget(lists),
            (Some(_), Some(error)) => {
                self.damaged.remember(lists);
                reach.note_damage(&error);
            }
            (Some(group), None) if self.damaged.has_any(lists) => reach.note_damage(&out_of_reach(*group)),
            (Some(_), None) => {}
        }
    }
}

fn is_near(share: &Share) -> bool {
    let group = share.group();
    !group.is_mirror() || group.staleness_and_round_trip().is_some_and(|(_, round_trip)| round_trip <= NEAR)
}

fn merge(all: &mut [Listed], parts: Vec<Listed>) {
    all.iter_mut().zip(parts).for_each(|(listed, part)| listed.merge(part));
}

/// A group's own part of each list.
async fn query_group(routing: &Routing, share: &Share, reading: &Reading<'_>, has_level: bool) -> Result<Vec<Listed>> {
    if reading.has_owned_lists() {
        reading.padding.note_scan();
    }
    if !has_level {
        return Box::pin(query_older_node(routing, share, reading)).await;
    }
    let query = LaneLists {
        lists: reading.lists.to_vec(),
        with_documents: reading.documents_of.contains(&share.id()),
        labels: reading.sight.map(|sight| sight.labels.clone()),
        bytes: bytes_max(share.group()),
    };
    Ok(share.query(&query).await?)
}

/// Reads the lists by following pointers. Fails if any group that it needs does not answer. Groups whose pointers are
/// not current are asked directly, and so are all groups for papers.
async fn follow(routing: &Routing, covered: &Covered, reading: &Reading<'_>) -> Result<Vec<Listed>> {
    let mut direct = Vec::new();
    for share in routing.shares() {
        if !covered.groups.contains(&share.id()) && reading.needs_any(share) {
            direct.push(query_group(routing, share, reading, true));
        }
    }
    let (papers, pointed) = (covered_papers(routing, covered, reading), pointed_records(routing, covered, reading));
    let (parts, papers, mut all) = try_join3(try_join_all(direct), papers, pointed).await?;
    for ((listed, _), part) in all.iter_mut().zip(reading.lists).filter(|(_, list)| list.is_of_papers()).zip(papers) {
        *listed = part;
    }
    parts.into_iter().for_each(|parts| merge(&mut all, parts));
    Ok(all)
}

/// The covered groups' part of each list of papers.
async fn covered_papers(routing: &Routing, covered: &Covered, reading: &Reading<'_>) -> Result<Vec<Listed>> {
    let lists = Vec::from_iter(reading.lists.iter().filter(|list| list.is_of_papers()).cloned());
    let of_papers = Reading { lists: &lists, ..*reading };
    let (mut all, mut calls) = (vec![Listed::default(); lists.len()], Vec::new());
    for share in routing.shares() {
        if covered.groups.contains(&share.id()) && of_papers.needs_any(share) {
            calls.push(query_group(routing, share, &of_papers, true));
        }
    }
    let answers = try_join_all(calls).await?;
    answers.into_iter().for_each(|parts| merge(&mut all, parts));
    Ok(all)
}

/// The covered groups' part of each list. Lists of papers stay empty.
async fn pointed_records(routing: &Routing, covered: &Covered, reading: &Reading<'_>) -> Result<Vec<Listed>> {
    let mut pointers = read_pointers(routing, covered.generation, reading).await?;
    let (mut all, mut wanted) = (Vec::new(), BTreeMap::<GroupId, (&Share, BTreeSet<(Dataset, RecordId)>)>::new());
    for (list, pointed) in reading.lists.iter().zip(&mut pointers) {
        // A record can have a pointer under several tokens. Prefer a long-lived one.
        pointed.sort_by_key(|it| (it.place.order(), it.traits.is_brief()));
        pointed.dedup_by_key(|it| it.place);
        let continues_after = cut(pointed, list.limit).map(|last| last.place);
        if list.dataset == DATASET && continues_after.is_some() {
            return Err(ApiError::Internal("a number has too many documents to follow".into()));
        }
        all.push(Listed { continues_after, ..Listed::default() });
        let positions =
            pointed.iter().filter(|it| !it.is_over(reading.at)).map(|it| (it.place.id.slot(), Some(it.place)));
        for (slot, place) in positions.chain(reading.decoys(list, pointed).into_iter().map(|slot| (slot, None))) {
            let share = routing.holder(slot)?;
            if covered.groups.contains(&share.id()) && reading.needs(share, list) {
                let (_, records) = wanted.entry(share.id()).or_insert((share, BTreeSet::new()));
                records.extend(place.map(|place| (place.dataset, place.id)));
            }
        }
    }
    let mut queries = Vec::new();
    for (share, wanted) in wanted.into_values() {
        queries.push((share, LaneRecords { wanted: wanted.into_iter().collect() }));
    }
    let found = query_each(&queries).await?;
    let records: BTreeMap<RecordId, StoredRecord> = found.into_iter().flatten().map(|it| (it.header.id, it)).collect();
    for ((list, pointed), listed) in reading.lists.iter().zip(pointers).zip(&mut all) {
        for Pointed { place, .. } in pointed {
            // A purged record's id can be used again, at a later time.
            let record = records.get(&place.id).filter(|it| it.header.created.at == place.at && list.has(it));
            listed.records.extend(record.cloned());
        }
    }
    Ok(all)
}

/// For each list, the first pointers of each of its tokens.
async fn read_pointers(routing: &Routing, generation: u32, reading: &Reading<'_>) -> Result<Vec<Vec<Pointed>>> {
    let lists = reading.lists;
    let mut by_group = BTreeMap::<GroupId, (&Share, Vec<usize>, Vec<List>)>::new();
    for (index, list) in lists.iter().enumerate().filter(|(_, list)| !list.is_of_papers()) {
        for token in &list.tokens {
            let share = routing.holder(slot_of(*token))?;
            let (_, indexes, group_lists) = by_group.entry(share.id()).or_insert((share, Vec::new(), Vec::new()));
            indexes.push(index);
            group_lists.push(List { tokens: vec![*token], ..*list });
        }
    }
    let (mut order, mut queries) = (Vec::new(), Vec::new());
    for (share, indexes, group_lists) in by_group.into_values() {
        order.extend(indexes);
        queries.push((
            share,
            LanePointers { generation, lists: group_lists, sight: reading.sight.cloned(), at: reading.at },
        ));
    }
    let (answers, mut all) = (query_each(&queries).await?, vec![Vec::new(); lists.len()]);
    for (index, pointed) in order.into_iter().zip(answers.into_iter().flatten()) {
        all[index].extend(pointed);
    }
    Ok(all)
}

/// Like [`query_group`], but uses only the queries that a node below feature level 14 knows.
async fn query_older_node(routing: &Routing, share: &Share, reading: &Reading<'_>) -> Result<Vec<Listed>> {
    let (mut rows, mut calls) = (PartyRows { histories: Vec::new(), numbers: Vec::new() }, Vec::new());
    for list in reading.lists {
        match list.dataset {
            DATASET => rows.numbers.extend(list.tokens.iter().filter(|_| reading.needs(share, list))),
            _ if list.is_recent_crossings() => rows.histories.push(list.tokens.clone()),
            _ => calls.push(timeline_of(routing, share, list)),
        }
    }
    let rows = async { share.query(&rows).await.map_err(ApiError::from) };
    let ((recent, documents), timelines) = try_join(rows, try_join_all(calls)).await?;
    let (mut recent, mut timelines, mut all) = (recent.into_iter(), timelines.into_iter(), Vec::new());
    for list in reading.lists {
        let listed = match list.dataset {
            DATASET => list.tokens.first().and_then(|token| documents.get(token)).cloned().map(Listed::from),
            _ if list.is_recent_crossings() => recent.next().map(Listed::from),
            _ => timelines.next(),
        };
        all.push(listed.unwrap_or_default());
    }
    Ok(all)
}

async fn timeline_of(routing: &Routing, share: &Share, list: &List) -> Result<Listed> {
    let query = StoreTimeline { tokens: list.tokens.clone(), after: list.after, limit: list.limit + 1 };
    let mut positions = share.query(&query).await?;
    let continues_after = cut(&mut positions, list.limit);
    let wanted = Vec::from_iter(positions.iter().map(|place| (place.dataset, place.id, None)));
    let records = batches::records(routing, &wanted).await?.into_iter().flatten().collect();
    Ok(Listed { records, continues_after, is_unknown: false })
}
