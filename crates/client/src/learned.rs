//! The addresses that a client has learned from the cluster, and the file that keeps them between commands.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use proto::metadata::MEMBERS_MAX;
use serde_json::{Value, json};
use tokio::time::Instant;
use tonic::transport::Channel;

/// A client asks for the addresses again after this time.
pub(crate) const LEARN_EVERY: Duration = Duration::from_secs(10);
const FILE_BYTES_MAX: u64 = 256 * 1024;

/// The core nodes that are not among a client's seeds.
pub(crate) struct Learned {
    seeds: BTreeSet<String>,
    file: Option<PathBuf>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    nodes: Vec<Node>,
    /// The addresses that `nodes` was made from, malformed ones included.
    reported: BTreeSet<String>,
    requested_at: Option<Instant>,
    probed: Option<Instant>,
}

struct Node {
    address: Arc<str>,
    channel: Channel,
    /// Whether it answered the last probe. No call is sent to it otherwise.
    is_reachable: bool,
}

impl Learned {
    pub(crate) fn new(seeds: BTreeSet<String>, file: Option<PathBuf>) -> Self {
        Self { seeds, file, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the next call should ask for the addresses.
    pub(crate) fn is_due(&self) -> bool {
        self.state().requested_at.is_none_or(|at| at.elapsed() >= LEARN_EVERY)
    }

    pub(crate) fn note_requested(&self) {
        self.state().requested_at = Some(Instant::now());
    }

    /// Whether the caller may probe now: there are addresses to probe, and no probe has run within this time.
    pub(crate) fn claim_probe(&self, every: Duration) -> bool {
        let mut state = self.state();
        let is_due = !state.nodes.is_empty() && state.probed.is_none_or(|at| at.elapsed() >= every);
        if is_due {
            state.probed = Some(Instant::now());
        }
        is_due
    }

    pub(crate) fn get(&self, at: usize) -> Option<(Arc<str>, Channel)> {
        self.state().nodes.get(at).map(|node| (node.address.clone(), node.channel.clone()))
    }

    pub(crate) fn all(&self) -> Vec<(Arc<str>, Channel)> {
        self.state().nodes.iter().map(|node| (node.address.clone(), node.channel.clone())).collect()
    }

    pub(crate) fn position(&self, address: &str) -> Option<usize> {
        self.state().nodes.iter().position(|node| *node.address == *address)
    }

    /// The positions of those that answered the last probe.
    pub(crate) fn reachable(&self) -> Vec<usize> {
        self.state().nodes.iter().enumerate().filter(|(_, node)| node.is_reachable).map(|(at, _)| at).collect()
    }

    pub(crate) fn set_reachable(&self, address: &str, is_reachable: bool) {
        if let Some(node) = self.state().nodes.iter_mut().find(|node| *node.address == *address) {
            node.is_reachable = is_reachable;
        }
    }

    /// Replaces the list, and returns whether it changed. `start` rotates it, so that clients fall back on different
    /// nodes. Addresses that `open` refuses are left out.
    pub(crate) fn replace<'a>(
        &self,
        members: impl Iterator<Item = &'a str>,
        start: usize,
        open: impl Fn(&str) -> Option<Channel>,
    ) -> bool {
        let reported = members.take(MEMBERS_MAX).filter(|it| !self.seeds.contains(*it));
        let reported = BTreeSet::from_iter(reported.map(str::to_string));
        let mut state = self.state();
        if state.reported == reported {
            return false;
        }
        let mut before = std::mem::take(&mut state.nodes);
        for address in reported.iter().map(String::as_str) {
            let node = match before.iter().position(|node| *node.address == *address) {
                Some(at) => Some(before.swap_remove(at)),
                None => open(address).map(|channel| Node { address: address.into(), channel, is_reachable: false }),
            };
            state.nodes.extend(node);
        }
        let by = start.checked_rem(state.nodes.len()).unwrap_or(0);
        state.nodes.rotate_left(by);
        (state.reported, state.probed) = (reported, None);
        true
    }

    /// The addresses in the file. The file is valid only for the seeds that it was written for: other seeds may be
    /// those of another cluster, or of a restored one.
    pub(crate) fn load(&self) -> Option<Vec<String>> {
        let file = std::fs::File::open(self.file.as_ref()?).ok()?;
        let saved: Value = serde_json::from_reader(io::BufReader::new(file.take(FILE_BYTES_MAX))).ok()?;
        if saved["seeds"] != json!(self.seeds) {
            return None;
        }
        Some(saved["members"].as_array()?.iter().filter_map(Value::as_str).map(str::to_string).collect())
    }

    /// The file is only a cache, so a failure to write it is ignored.
    pub(crate) fn save(&self) {
        let Some(path) = &self.file else { return };
        let members = Vec::from_iter(self.state().nodes.iter().map(|node| node.address.to_string()));
        if let Err(error) = write(path, &json!({ "seeds": self.seeds, "members": members })) {
            tracing::debug!(%error, file = %path.display(), "the learned addresses were not saved");
        }
    }
}

fn write(path: &Path, content: &Value) -> io::Result<()> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut file = tempfile::Builder::new().prefix(".members-").tempfile_in(dir)?;
    file.write_all(format!("{content}\n").as_bytes())?;
    file.persist(path).map(drop).map_err(|error| error.error)
}
