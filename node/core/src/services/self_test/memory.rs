//! Stores self-test failures in a file. Otherwise a restarted node would clear travellers (GO) until the self-test
//! found the fault again.

use std::collections::BTreeSet;

use model::base::ids::GroupId;
use raft::storage::Engine;

use super::SelfTest;
use super::finding::Finding;
use crate::screening::replica::Doubt;

/// The file has one failure per line: `missed` (screening missed a record), or the name of a group whose copy here
/// differs from its peers'. An empty or absent file means no failures.
const FILE: &str = "SELF_TEST_FAILED";

impl SelfTest {
    /// Restores the failures that the node had when it stopped, and returns the file's text. Anything unreadable counts
    /// as a miss.
    pub(super) fn restore_failures(&self, storage: &dyn Engine) -> String {
        let file = storage.read_file(FILE).unwrap_or_else(|_| Some(Finding::Missed.code().into()));
        let text = String::from_utf8_lossy(&file.unwrap_or_default()).into_owned();
        let mut results = self.results();
        for line in text.lines() {
            match line.parse::<GroupId>() {
                Ok(group) => {
                    if let Ok(replica) = self.replicas.get(group) {
                        replica.set_doubt(Doubt::PeersDiffer, true);
                    }
                }
                Err(_) => results.findings.add_unlisted(),
            }
        }
        self.apply_faults(&results.findings);
        text
    }

    /// Stores the current failures, unless `stored` has them already.
    pub(super) fn store_failures(&self, storage: &dyn Engine, stored: &mut String) {
        let missed = self.results().findings.has_fault().then(|| Finding::Missed.code().to_string());
        let mut lines = BTreeSet::from_iter(missed);
        let differs =
            |group: &GroupId| self.replicas.get(*group).is_ok_and(|it| it.doubt() == Some(Doubt::PeersDiffer));
        lines.extend(self.groups.ids().filter(differs).map(|group| group.to_string()));
        let text = String::from_iter(lines.into_iter().map(|line| line + "\n"));
        if text != *stored {
            match storage.write_file(FILE, text.as_bytes()) {
                Ok(()) => *stored = text,
                Err(error) => tracing::warn!(%error, "the result of the self-test was not stored"),
            }
        }
    }
}
