//! Compares this node's watch set (its lookouts and reported documents) with those of other nodes, a page at a time.
//!
//! Two nodes are seldom at the same log index. So the peer reads a page twice, at log indexes before and after this
//! node's reading. The page counts as different only if the peer's two digests agree with each other and differ from
//! this node's.

use std::sync::Arc;
use std::time::Duration;

use model::base::codec;
use model::base::ids::{NodeId, RecordId};
use model::records::record::{RecordHeader, RecordKind, StoredRecord};
use model::records::travel_document::{DocumentStatus, TravelDocument};
use model::storage::tables::RECORDS;
use model::storage::{Slotted, StorageError};
use raft::error::GroupError;
use raft::group::Group;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, sleep};

use super::pace::Pace;
use super::{Request, SelfTest};
use crate::records::DATASET;
use crate::records::lane_queries::is_active_document;
use crate::screening::replica::Doubt;

/// The number of records, of any kind, at which a peer ends a page. Records may be added meanwhile, so later reads of
/// the same page accept up to `PAGE_ROWS_MAX`.
const PAGE_ROWS: usize = 4_096;
const PAGE_ROWS_MAX: usize = 4 * PAGE_ROWS;
/// The pause after a full page. Hundreds of ports read from a few core nodes.
const CORE_PAUSE: Duration = Duration::from_secs(5);
const PORT_PAUSE: Duration = Duration::from_secs(60);
/// The pause is divided by this in a run that was requested, and while the replica is suspected of differing from its
/// peers (it is "in doubt").
const URGENT_SHARE: u32 = 100;
const APPLY_WAIT: Duration = Duration::from_secs(2);
const DEADLINE: Duration = Duration::from_secs(5);
/// The most peers that are asked about one page.
const PEERS_MAX: usize = 4;

type Peer = (NodeId, String);

/// A range of a group's records, in key order.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Page {
    after: Option<RecordId>,
    /// None: the reader chooses where it ends.
    end: Option<End>,
    /// The log index that the reader must have applied.
    applied: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum End {
    Through(RecordId),
    Last,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct PageDigest {
    applied: u64,
    end: End,
    /// None if the page is too long, or a document in it cannot be decrypted.
    content: Option<Content>,
}

/// A summary of the lookouts and reported documents in a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Content {
    hash: [u8; 32],
    /// The sum of their versions. It is lower in a copy that has lost a record or a change.
    versions: u64,
}

/// The progress of a group's comparison. A long list takes hours, so it resumes where it was interrupted.
#[derive(Clone, Copy)]
pub(super) struct Sweep {
    begun: Instant,
    after: Option<RecordId>,
    /// Whether the page that follows `after` differed when it was last compared.
    differs: bool,
    /// Whether an earlier page could not be compared.
    has_gap: bool,
}

/// The result of comparing a page, for this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    /// The page agrees with a peer's, or has a higher sum of versions than the peers', whose own self-tests then find
    /// the difference.
    Sound,
    /// One side could not read the page.
    Skipped,
    /// This node may be the one at fault.
    Doubtful,
    Damaged,
}

/// Judges a page that equals no peer's. Only peers with a full replica can prove this node's copy damaged, because only
/// they can supply a new one.
fn judge(local: Content, replicas: &[Content], mirrors: &[Content], is_mirror: bool) -> Verdict {
    let is_outvoted = replicas.iter().any(|one| replicas.iter().filter(|other| *other == one).count() > 1);
    if is_outvoted || (is_mirror && replicas.iter().any(|peer| peer.versions > local.versions)) {
        Verdict::Damaged
    } else if replicas.iter().chain(mirrors).all(|peer| peer.versions < local.versions) {
        Verdict::Sound
    } else {
        Verdict::Doubtful
    }
}

impl SelfTest {
    /// The other nodes with a replica of a group, starting at a different one for each node and turn. If this is the
    /// only replica, the nodes with a mirror are used instead.
    pub(super) fn peers_of(&self, group: &Group, turn: usize) -> Vec<Peer> {
        let (status, me) = (group.status(), self.groups.router().me());
        let is_alone = status.addresses.keys().all(|node| *node == me);
        let members = if is_alone { self.groups.members().unwrap_or_default() } else { status.addresses };
        let mut peers = Vec::from_iter(members.into_iter().filter(|(node, _)| *node != me));
        let first = turn.wrapping_add(me.0 as usize).checked_rem(peers.len()).unwrap_or(0);
        peers.rotate_left(first);
        peers.sort_by_key(|(node, _)| !status.voters.contains(node));
        peers.truncate(PEERS_MAX);
        peers
    }

    /// Compares all groups, those in doubt first. Returns whether each was compared to its end.
    pub(super) async fn compare_with_peers(self: &Arc<Self>, pace: Pace, turn: usize) -> bool {
        let Ok(routing) = self.groups.routing() else { return false };
        let differs =
            |group: &Group| self.replicas.get(group.id()).is_ok_and(|it| it.doubt() == Some(Doubt::PeersDiffer));
        let mut groups = Vec::from_iter(routing.shares().map(|share| share.group().clone()));
        groups.sort_by_key(|group| !differs(group));
        let (mut begun, mut has_ended, mut has_gap) = (Instant::now(), true, false);
        for group in &groups {
            let new = Sweep { begun: Instant::now(), after: None, differs: false, has_gap: false };
            let interrupted = self.results().sweeps.remove(&group.id()).filter(|_| pace == Pace::Background);
            let mut sweep = interrupted.unwrap_or(new);
            if self.sweep(group, &mut sweep, pace, turn).await.is_none() {
                self.results().sweeps.insert(group.id(), sweep);
                has_ended = false;
                // Stop here, so that the next attempt at this differing group does not wait for the other groups.
                if differs(group) {
                    break;
                }
            }
            (begun, has_gap) = (begun.min(sweep.begun), has_gap || sweep.has_gap);
        }
        if has_ended && !has_gap {
            self.results().peers_compared = Some(begun);
        }
        has_ended
    }

    /// Continues to the end of a group. None at a page that differs, or for which no peer answers.
    async fn sweep(self: &Arc<Self>, group: &Group, sweep: &mut Sweep, pace: Pace, turn: usize) -> Option<()> {
        let replica = self.replicas.get(group.id()).ok()?;
        loop {
            let copy = group.machine().copy_number();
            let (verdict, end) = self.compare_page(group, sweep.after, turn).await?;
            (copy == group.machine().copy_number()).then_some(())?;
            match verdict {
                Verdict::Sound if std::mem::take(&mut sweep.differs) => {
                    replica.set_doubt(Doubt::PeersDiffer, false);
                }
                Verdict::Sound => {}
                Verdict::Skipped => (sweep.has_gap, sweep.differs) = (true, false),
                Verdict::Doubtful | Verdict::Damaged => {
                    sweep.differs = true;
                    if replica.set_doubt(Doubt::PeersDiffer, true) {
                        self.metrics.failures.with_label_values(&["peers"]).inc();
                        let text = "the self-test failed: the watch set differs from that of other nodes; giving no GO";
                        tracing::error!(event = "alarm", group = %group.id(), "{text}");
                    }
                    if verdict == Verdict::Damaged {
                        replace_copy(group);
                    }
                    return None;
                }
            }
            let End::Through(last) = end else { break };
            sweep.after = Some(last);
            let pause = if self.groups.router().presence().site.port.is_some() { PORT_PAUSE } else { CORE_PAUSE };
            // Hurry while the replica is in doubt: a doubt from before a restart is cleared only once the whole group
            // has been compared.
            let is_urgent = pace == Pace::Urgent || replica.doubt() == Some(Doubt::PeersDiffer);
            sleep(if is_urgent { pause / URGENT_SHARE } else { pause }).await;
        }
        if !sweep.has_gap {
            replica.set_doubt(Doubt::PeersDiffer, false);
        }
        Some(())
    }

    /// The verdict on the page that starts after a record, and where it ends. None if no peer gave a conclusive answer.
    async fn compare_page(
        self: &Arc<Self>,
        group: &Group,
        after: Option<RecordId>,
        turn: usize,
    ) -> Option<(Verdict, End)> {
        let (mut page, mut local) = (Page { after, end: None, applied: 0 }, None);
        let (holders, mut replicas, mut mirrors) = (group.status().addresses, Vec::new(), Vec::new());
        for peer in self.peers_of(group, turn) {
            let Some((digest, ours)) = self.compare_twice(group, &peer, page).await else { continue };
            page.end = Some(digest.end);
            let Some((theirs, ours)) = digest.content.zip(ours) else { continue };
            if theirs == ours {
                return Some((Verdict::Sound, digest.end));
            }
            // The page has changed since the last peer was asked.
            if local.replace(ours).is_some_and(|before| before != ours) {
                (replicas, mirrors) = (Vec::new(), Vec::new());
            }
            if holders.contains_key(&peer.0) { &mut replicas } else { &mut mirrors }.push(theirs);
        }
        Some((local.map_or(Verdict::Skipped, |local| judge(local, &replicas, &mirrors, group.is_mirror())), page.end?))
    }

    /// A peer's digest and this node's, once they are equal or have differed twice. One difference may be a document that
    /// was reported and cleared between the peer's readings.
    async fn compare_twice(
        self: &Arc<Self>,
        group: &Group,
        peer: &Peer,
        mut page: Page,
    ) -> Option<(PageDigest, Option<Content>)> {
        let of_peer = async |page| group.check_with::<PageDigest>(peer.clone(), &Request::Digest(page), DEADLINE).await;
        let mut theirs = of_peer(page).await.ok()?;
        page.end = Some(theirs.end);
        // Usually nothing in the page has changed, and this node need not wait for the peer's log index.
        let mut ours = self.digest(group, page).await.ok()?;
        for _ in 0..2 {
            if ours.content == theirs.content {
                break;
            }
            ours = self.digest(group, Page { applied: theirs.applied, ..page }).await.ok()?;
            let again = of_peer(Page { applied: ours.applied, ..page }).await.ok()?;
            if again.content != theirs.content && again.content != ours.content {
                return None;
            }
            theirs = again;
        }
        Some((theirs, ours.content))
    }

    /// This node's digest of a page. One is computed at a time.
    pub(super) async fn digest(self: &Arc<Self>, group: &Group, page: Page) -> Result<PageDigest, GroupError> {
        group.applied(page.applied.max(1), APPLY_WAIT).await?;
        let _turn = self.digesting.lock().await;
        let (this, replica, begun) = (self.clone(), group.clone(), Instant::now());
        let digest = self.work.run(move || this.read_digest(&replica, page)).await.transpose()?;
        self.metrics.busy.inc_by(begun.elapsed().as_secs_f64());
        let reason = || "this node cannot compare the page now".into();
        let is_current = |digest: &PageDigest| digest.applied >= page.applied.max(1) && !group.is_superseded();
        digest.filter(is_current).ok_or_else(|| GroupError::Unavailable { group: group.id(), reason: reason() })
    }

    fn read_digest(&self, group: &Group, page: Page) -> Result<PageDigest, GroupError> {
        group.read_watch(|state| {
            let (mut hasher, mut versions, mut rows) = (Sha256::new(), 0u64, 0);
            let (mut end, mut is_readable) = (page.end.unwrap_or(End::Last), true);
            let key = |id: RecordId| (id.slot(), id);
            RECORDS.under(state.0, &(DATASET,)).after(page.after.map(|id| (DATASET, Slotted(id)))).each(
                |_, record| {
                    let id = record.header.id;
                    if matches!(end, End::Through(last) if key(id) > key(last)) {
                        return false;
                    }
                    match self.watched_row(&record) {
                        Some(row) if row.is_empty() => {}
                        Some(row) => {
                            hasher.update(row);
                            versions = versions.saturating_add(record.header.version);
                        }
                        None => is_readable = false,
                    }
                    rows += 1;
                    if page.end.is_none() && rows == PAGE_ROWS {
                        end = End::Through(id);
                    }
                    is_readable &= rows <= PAGE_ROWS_MAX;
                    rows <= PAGE_ROWS_MAX
                },
            )?;
            let (applied, content) = (state.position()?.index(), Content { hash: hasher.finalize().into(), versions });
            Ok(PageDigest { applied, end, content: is_readable.then_some(content) })
        })
    }

    /// What a digest covers of a record: nothing unless it is in the watch set. None if that is unknown.
    fn watched_row(&self, record: &StoredRecord) -> Option<Vec<u8>> {
        let RecordHeader { id, kind, version, state, content, life, .. } = &record.header;
        let is_reported =
            || Some(self.records.decrypt_as::<TravelDocument>(record).ok()?.status != DocumentStatus::Valid);
        if *kind != RecordKind::Lookout && !(is_active_document(record) && is_reported()?) {
            return Some(Vec::new());
        }
        let is_on_primary = life.primary.as_ref().is_some_and(|primary| primary.stage.is_on_primary());
        codec::bytes_of(&(id, version, state, content, is_on_primary)).ok()
    }
}

/// Treats the copy as any damaged store: the node stops, and its next start takes a new copy from another node.
fn replace_copy(group: &Group) {
    let (place, reason) = (format!("the watch set of {}", group.id()), "other nodes have other records".to_string());
    drop(group.read_watch::<()>(|_| Err(StorageError::Damaged { place, reason })));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_replaced_only_if_the_evidence_is_against_it() {
        let content = |versions: u64, mark: u8| Content { hash: [mark; 32], versions };
        let (local, less, equal, more) = (content(5, 0), content(4, 1), content(5, 2), content(6, 3));
        for (peers, of_replica, of_mirror) in [
            (vec![less], Verdict::Sound, Verdict::Sound),
            (vec![equal], Verdict::Doubtful, Verdict::Doubtful),
            (vec![more], Verdict::Doubtful, Verdict::Damaged),
            (vec![less, more], Verdict::Doubtful, Verdict::Damaged),
            (vec![less, less], Verdict::Damaged, Verdict::Damaged),
        ] {
            assert_eq!([false, true].map(|is_mirror| judge(local, &peers, &[], is_mirror)), [of_replica, of_mirror]);
        }
        assert_eq!(judge(local, &[], &[more, more], false), Verdict::Doubtful);
    }
}
