//! How each row is recorded, and the invariants between it and earlier rows.

use model::audit::leaf::StoredLeaf;
use model::base::codec;
use model::base::ids::{GroupId, RecordId};
use model::cluster::scale::Held;
use model::cluster::slot_move::Claim;
use model::command::envelope::Envelope;
use model::records::record::{RecordKind, StoredRecord};
use model::screening::overrides::StoredOverride;
use model::screening::policy::Policies;
use model::storage::stay_index::StayIndex;
use raft::storage::{Batch, Op, keys};
use raft::{Position, StoredEntry, StoredPayload};

use super::seen::{Leader, Replica, Seen, SeenOverride, SeenPrivileges, SeenVersion};

/// The tags of account and privilege rows, and the tag of floors among them.
const PEOPLE: std::ops::RangeInclusive<u8> = 0x60..=0x7f;
const FLOORS: u8 = 0x68;
/// The tag of rows that count what each user was shown. No privilege depends on them.
const SHOWN: u8 = 0x78;

impl Seen {
    pub(super) fn entry(&mut self, node: u64, group: GroupId, entry: &StoredEntry, digest: u64, now: u64) {
        let (index, lead) = (entry.id.index, (entry.id.term, entry.id.node));
        let first = *self.entries.entry((group, index, lead)).or_insert(digest);
        if first != digest {
            self.violated(
                "Raft",
                now,
                format!("{group}: two different entries at {index} of {lead:?}, one on node {node}"),
            );
        }
        let members = self.members.entry((node, group)).or_default();
        members.split_off(&index);
        if let StoredPayload::Members(set) = &entry.payload {
            members.insert(index, set.voters.clone());
        }
        if let std::collections::btree_map::Entry::Vacant(fresh) = self.leaders.entry((group, lead)) {
            fresh.insert(index);
            self.led_by_a_quorum(node, group, index, lead, now);
            // Every later leader has what an earlier one committed. Entries that an even later leader committed are
            // ignored, since this leader may not know yet that it was replaced.
            let from = (group, index.max(1));
            let lacks = self.applied.range(from..=(group, u64::MAX)).find(|(_, committed)| **committed < lead);
            if let Some(((_, at), committed)) = lacks {
                let what = format!(
                    "{group}: {lead:?} leads with a log that ends before {index}; {at} of {committed:?} was committed"
                );
                self.violated("Raft", now, what);
            }
        }
        if let Some(applied) = self.applied.get(&(group, index))
            && *applied < lead
        {
            let what =
                format!("{group}: entry {index} of {applied:?} was committed, node {node} writes one of {lead:?}");
            self.violated("Raft", now, what);
        }
    }

    /// Checks that a leader had durable votes from a quorum. A voter that forgets its vote could vote again.
    fn led_by_a_quorum(&mut self, node: u64, group: GroupId, index: u64, lead: Leader, now: u64) {
        // The very first entry has no leader, and followers write an entry after the leader does.
        let Some(members) = self.members.get(&(node, group)).filter(|_| lead.0 > 0 && lead.1 == node) else { return };
        let Some((_, sets)) = members.range(..index).next_back() else { return };
        for voters in sets {
            let gave =
                |voter: &&u64| self.votes.get(&(**voter, group)).is_some_and(|vote| (vote.term, vote.node) >= lead);
            let given: Vec<u64> = voters.iter().filter(gave).copied().collect();
            if given.len() * 2 <= voters.len() {
                let what = format!("{group}: {lead:?} leads, and of {voters:?} only {given:?} stored their vote");
                self.violated("Raft", now, what);
                return;
            }
        }
    }

    pub(super) fn note_applied(&mut self, node: u64, group: GroupId, index: u64, lead: Leader, now: u64) {
        let known = *self.applied.entry((group, index)).or_insert(lead);
        if known != lead {
            let what = format!("{group}: node {node} applied entry {index} of {lead:?}, another one that of {known:?}");
            self.violated("Raft", now, what);
        }
        let committed = self.committed.entry(group).or_default();
        if index > *committed {
            *committed = index;
            self.progress.entry(group).or_default().push((now, index));
        }
        self.applied_at.entry((group, index)).or_insert(now);
    }

    /// Checks that a replica's state at a position equals that of every replica which reached it before.
    pub(super) fn at(&mut self, node: u64, group: GroupId, replica: &Replica, now: u64) {
        let Some(digest) = replica.digest else { return };
        let (known, by) = *self.digests.entry((group, replica.applied)).or_insert((digest, node));
        if known != digest {
            let what = format!("{group} at entry {}: nodes {by} and {node} have different states", replica.applied);
            self.violated("SameState", now, what);
        }
    }

    /// Records a version. Returns its key if the record is not a lookout. Its log index is then unknown, and the caller
    /// fills it in.
    pub(super) fn version(
        &mut self,
        group: GroupId,
        value: &[u8],
        reported: &super::feed::Reported,
        now: u64,
    ) -> Option<(RecordId, u64)> {
        let record = codec::decode::<StoredRecord>(value).ok()?;
        let key = (record.header.id, record.header.version);
        self.stored.insert(key, record.clone());
        let epoch = self.epoch(group, key.0);
        if record.header.kind != RecordKind::Lookout {
            self.other_records.entry(key).or_insert(SeenVersion { group, index: u64::MAX, epoch, record });
            return Some(key);
        }
        if self.versions.contains_key(&key) {
            return None;
        }
        match reported.index_of(key) {
            Ok(index) => {
                self.versions.insert(key, SeenVersion { group, index, epoch, record });
            }
            Err(table) => {
                let what = format!("{group}: {table} lacks version {} of {}", key.1, key.0);
                self.violated("NoMissedLookout", now, what);
            }
        }
        None
    }

    pub(super) fn decision(&mut self, group: GroupId, entry: &StoredEntry) {
        let bytes: &[u8] = if let StoredPayload::Command(bytes) = &entry.payload { bytes } else { &[] };
        let key = (group, entry.id.index, (entry.id.term, entry.id.node));
        if group == GroupId::Directory {
            self.directory_log.entry(key.1).or_default().entry(key.2).or_insert_with(|| bytes.to_vec());
        }
        if !group.is_records() || self.decisions.contains_key(&key) {
            return;
        }
        if let Ok(Envelope { caller: Some(caller), decision: Some(decision), time, .. }) = codec::decode(bytes) {
            self.decisions.insert(key, (caller, decision, time));
        }
    }

    /// Records a batch's account, privilege and floor rows.
    pub(super) fn privileges(&mut self, group: GroupId, batch: &Batch, applied: u64, now: u64) {
        let row_of = |op: &Op| match op {
            Op::Put(key, value) => Some((key.clone(), Some(value.clone()))),
            Op::Delete(key) => Some((key.clone(), None)),
            Op::DeleteRange(..) => None,
        };
        let of_people = |(key, _): &(Vec<u8>, _)| key.first().is_some_and(|tag| PEOPLE.contains(tag) && *tag != SHOWN);
        let rows: Vec<_> = batch.iter().filter_map(row_of).filter(of_people).collect();
        for (key, value) in rows.iter().filter(|(key, _)| key.first() == Some(&FLOORS)) {
            let epoch = value.as_ref().and_then(|value| Some(u64::from_be_bytes(value.as_slice().try_into().ok()?)));
            if let Some(epoch) = epoch {
                let since = self.floors.entry((group, key.clone())).or_default().entry(epoch).or_insert(applied);
                *since = applied.min(*since);
            }
        }
        let is_newer = self.privileges.last().is_none_or(|last| last.index < applied);
        if group == GroupId::Directory && is_newer && !rows.is_empty() {
            self.privileges.push(SeenPrivileges { index: applied, at_ms: now, rows });
        }
    }

    pub(super) fn policies_of(&mut self, node: u64, value: &[u8], now: u64) {
        let Ok(policies) = codec::decode::<Policies>(value) else { return };
        let known = self.policies.entry(policies.version).or_insert_with(|| policies.clone());
        if *known != policies {
            let what = format!("version {} of the policies differs on node {node}", policies.version);
            self.violated("SameState", now, what);
        }
    }

    pub(super) fn note_stay_index(&mut self, value: &[u8], now: u64) {
        let Ok(StayIndex { complete }) = codec::decode::<StayIndex>(value) else { return };
        for slot in complete.iter() {
            self.stays_indexed.entry(slot).or_insert(now);
        }
    }

    pub(super) fn note_override(&mut self, group: GroupId, value: &[u8], applied: u64) {
        let Ok(stored) = codec::decode::<StoredOverride>(value) else { return };
        let key = (stored.header.id, stored.header.version());
        let epoch = self.epoch(group, stored.header.lookout);
        let first = || SeenOverride { group, index: applied, epoch, stored: stored.clone() };
        let body = (key.0, stored.sealed.ciphertext.to_vec());
        let body = stored.header.ended.is_none().then(|| self.override_bodies.entry(body).or_insert_with(first));
        for seen in body.into_iter().chain([self.overrides.entry(key).or_insert_with(first)]) {
            if seen.group == group {
                seen.index = seen.index.min(applied);
            }
        }
    }

    /// Records the slots that a group adopts in a batch, and checks that no two groups share an ownership epoch.
    pub(super) fn adopted(&mut self, group: GroupId, batch: &Batch) {
        let rows =
            || batch.iter().filter_map(|op| if let Op::Put(key, value) = op { Some((key, value)) } else { None });
        for (key, value) in rows().filter(|(key, _)| key.starts_with(keys::HELD)) {
            let position = rows().find(|(key, _)| *key == keys::APPLIED);
            let applied = position.and_then(|(_, value)| codec::decode::<Position>(value).ok()?.applied);
            let (Some(slot), Some(applied), Ok(held)) = (keys::held_slot(key), applied, codec::decode::<Held>(value))
            else {
                continue;
            };
            if let Claim::Owns(epoch @ 2..) | Claim::Keeps(epoch @ 2..) = held.holding.claim() {
                let (owner, at) = self.adoptions.entry((slot, epoch)).or_insert((group, applied.index));
                *at = applied.index.min(*at);
                if *owner != group {
                    let what = format!("{owner} and {group} both have ownership {epoch} of slot {}", slot.0);
                    self.violated("Moved", 0, what);
                }
            }
        }
    }

    pub(super) fn leaf(&mut self, node: u64, group: GroupId, key: &[u8], value: &[u8], now: u64) {
        let index = key.get(1..9).and_then(|bytes| bytes.try_into().ok()).map(u64::from_be_bytes);
        let (Some(index), Ok(leaf)) = (index, codec::decode::<StoredLeaf>(value)) else { return };
        match self.leaves.get(&(group, index)) {
            Some(known) if *known != leaf => {
                let what = format!("{group}: leaf {index} on node {node} differs from the leaf applied there earlier");
                self.violated("AppendOnlyAudit", now, what);
            }
            Some(_) => {}
            None => {
                self.leaf_at.entry(leaf.hash()).or_insert((index, now));
                self.leaves.insert((group, index), leaf);
            }
        }
    }
}
