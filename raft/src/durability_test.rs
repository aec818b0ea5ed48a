//! Tests the sync rule: a write is acknowledged only after a sync that started after the write has finished. They
//! detect early acknowledgement by checking what survives a crash and what is acknowledged while the disk is busy.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use model::base::ids::GroupId;
use openraft::EntryPayload;
use openraft::storage::{IOFlushed, RaftLogReader, RaftLogStorage};
use openraft::type_config::TypeConfigExt;
use proto::transport::BoxFuture;
use tokio::sync::{Semaphore, watch};

use crate::log_store::{LogStore, Logs};
use crate::metrics::{LogMetrics, Registry};
use crate::storage::memory::MemoryEngine;
use crate::storage::{Batch, Before, Engine, Op, Reader, Result, Store, keys};
use crate::types::{Config, Entry, LeaderId, LogId, StoredVote, Vote};

const GROUP: GroupId = GroupId::Records(0);
/// A requested sync starts within this time, even on a busy machine.
const SYNC_BEGINS: Duration = Duration::from_secs(30);

fn entry(index: u64) -> Entry {
    let log_id = LogId::new(LeaderId { term: 1, node_id: 1 }, index);
    Entry { log_id, payload: EntryPayload::Blank }
}

fn vote(term: u64) -> Vote {
    StoredVote { term, node: 2, committed: true }.into()
}

/// The log of a group over a store.
fn log_over(store: Arc<dyn Store>) -> LogStore {
    Logs::start(store, LogMetrics::new(&Registry::default()).expect("registers")).group(GROUP)
}

fn open(engine: &MemoryEngine) -> LogStore {
    log_over(engine.log().expect("opens"))
}

async fn last_index(log: &mut LogStore) -> Option<u64> {
    log.get_log_state().await.expect("reads").last_log_id.map(|id| id.index)
}

/// Appends entries. The returned future completes when the log acknowledges them.
async fn append(log: &mut LogStore, indexes: &[u64]) -> Pin<Box<dyn Future<Output = ()>>> {
    let (acknowledge, acknowledged) = Config::oneshot();
    let entries: Vec<Entry> = indexes.iter().copied().map(entry).collect();
    log.append(entries, IOFlushed::signal(acknowledge)).await.expect("appends");
    Box::pin(async move { acknowledged.await.expect("answers").expect("syncs") })
}

#[tokio::test]
async fn acknowledged_entries_survive_a_crash() {
    let engine = MemoryEngine::default();
    append(&mut open(&engine), &[1, 2]).await.await;
    // Crash right after the acknowledgement, so that no later sync can cover the write.
    engine.crash();
    let mut log = open(&engine);
    assert_eq!(last_index(&mut log).await, Some(2));
    assert_eq!(log.try_get_log_entries(1..3).await.expect("reads").len(), 2);
}

#[tokio::test]
async fn unsynced_writes_are_lost_in_a_crash() {
    let engine = MemoryEngine::default();
    append(&mut open(&engine), &[1, 2]).await.await;
    let unsynced = vec![Op::Put(keys::entry(GROUP, 3), b"lost".to_vec())];
    engine.log().expect("opens").write(unsynced).expect("writes");
    engine.crash();
    assert_eq!(last_index(&mut open(&engine)).await, Some(2), "the crash must drop the unsynced entry");
}

#[tokio::test]
async fn a_saved_vote_survives_a_crash() {
    let engine = MemoryEngine::default();
    for term in [3, 4] {
        open(&engine).save_vote(&vote(term)).await.expect("saves");
        engine.crash();
        assert_eq!(open(&engine).read_vote().await.expect("reads"), Some(vote(term)));
    }
}

#[tokio::test]
async fn a_truncation_survives_a_crash() {
    let engine = MemoryEngine::default();
    let mut log = open(&engine);
    append(&mut log, &[1, 2, 3]).await.await;
    log.truncate_after(Some(entry(1).log_id)).await.expect("truncates");
    engine.crash();
    assert_eq!(last_index(&mut open(&engine)).await, Some(1), "entries of another leader do not come back");
}

#[tokio::test]
async fn an_audit_log_writes_its_commit_index_with_the_next_entries_and_any_other_at_once() {
    for (group, at_once) in [(GROUP, Some(1)), (GroupId::Audit(0), None)] {
        let store = MemoryEngine::default().log().expect("opens");
        let logs = Logs::start(store, LogMetrics::new(&Registry::default()).expect("registers"));
        let (mut log, mut stored) = (logs.group(group), logs.group(group));
        append(&mut log, &[1]).await.await;
        log.save_committed(Some(entry(1).log_id)).await.expect("saves");
        assert_eq!(log.read_committed().await.expect("reads"), Some(entry(1).log_id));
        assert_eq!(stored.read_committed().await.expect("reads").map(|id| id.index), at_once);
        append(&mut log, &[2]).await.await;
        assert_eq!(stored.read_committed().await.expect("reads"), Some(entry(1).log_id));
    }
}

/// A store whose syncs start at once and finish one by one when the test releases them.
struct Gated {
    store: Arc<dyn Store>,
    /// One permit for each sync that may end.
    gate: Arc<Semaphore>,
    /// Syncs that have begun.
    begun: watch::Sender<usize>,
}

impl Before for Gated {
    type Behind = dyn Store;
    fn behind(&self) -> &dyn Store {
        &*self.store
    }
}

impl Store for Gated {
    fn write(&self, batch: Batch) -> Result<()> {
        self.store.write(batch)
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        // A sync covers only what was written before it started.
        let sync = self.store.sync();
        self.begun.send_modify(|begun| *begun += 1);
        Box::pin(async move {
            self.gate.acquire().await.expect("the semaphore is open").forget();
            sync.await
        })
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        self.store.view(read)
    }
}

struct Disk {
    engine: MemoryEngine,
    gate: Arc<Semaphore>,
    begun: watch::Receiver<usize>,
}

impl Disk {
    fn gated() -> (Self, LogStore) {
        let engine = MemoryEngine::default();
        let (gate, (begun, seen)) = (Arc::new(Semaphore::new(0)), watch::channel(0));
        let store = Gated { store: engine.log().expect("opens"), gate: gate.clone(), begun };
        (Self { engine, gate, begun: seen }, log_over(Arc::new(store)))
    }

    async fn syncs_begun(&mut self, count: usize) {
        let begun = self.begun.wait_for(|begun| *begun >= count);
        let begun = tokio::time::timeout(SYNC_BEGINS, begun).await;
        begun.unwrap_or_else(|_| panic!("sync {count} does not begin")).expect("the log is running");
    }

    fn let_one_end(&self) {
        self.gate.add_permits(1);
    }
}

/// Asserts that the future is still pending once everything else on this thread is idle.
async fn assert_pending(what: &str, future: &mut (impl Future + Unpin)) {
    let mut idle = pin!(async {
        for _ in 0..1_000 {
            tokio::task::yield_now().await;
        }
    });
    tokio::select! {
        biased;
        _ = future => panic!("{what} was acknowledged before its sync had ended"),
        () = &mut idle => {}
    }
}

#[tokio::test]
async fn an_append_is_acknowledged_by_a_sync_that_began_after_it() {
    let (mut disk, mut log) = Disk::gated();
    let mut first = append(&mut log, &[1]).await;
    assert_pending("the first append", &mut first).await;
    disk.syncs_begun(1).await;
    // This entry is written while the first sync is under way, so that sync does not cover it.
    let mut second = append(&mut log, &[2]).await;
    disk.let_one_end();
    first.await;
    disk.syncs_begun(2).await;
    assert_pending("the second append", &mut second).await;
    disk.let_one_end();
    second.await;
    disk.engine.crash();
    assert_eq!(last_index(&mut open(&disk.engine)).await, Some(2));
}

#[tokio::test]
async fn appends_that_wait_together_share_a_sync() {
    let (mut disk, mut log) = Disk::gated();
    let first = append(&mut log, &[1]).await;
    disk.syncs_begun(1).await;
    let (second, third) = (append(&mut log, &[2]).await, append(&mut log, &[3]).await);
    disk.let_one_end();
    first.await;
    disk.let_one_end();
    second.await;
    third.await;
    assert_eq!(*disk.begun.borrow(), 2, "one sync for both");
}

#[tokio::test]
async fn votes_and_truncations_wait_for_their_sync() {
    let (mut disk, mut log) = Disk::gated();
    let mut voter = log.clone();
    let its_vote = vote(5);
    let mut vote_saved = Box::pin(voter.save_vote(&its_vote));
    assert_pending("the vote", &mut vote_saved).await;
    disk.syncs_begun(1).await;
    disk.let_one_end();
    vote_saved.await.expect("saves");

    let appended = append(&mut log, &[1, 2]).await;
    disk.let_one_end();
    appended.await;
    let mut truncation = Box::pin(log.truncate_after(Some(entry(1).log_id)));
    assert_pending("the truncation", &mut truncation).await;
    disk.let_one_end();
    truncation.await.expect("truncates");
    disk.engine.crash();
    let mut log = open(&disk.engine);
    assert_eq!((last_index(&mut log).await, log.read_vote().await.expect("reads")), (Some(1), Some(vote(5))));
}
