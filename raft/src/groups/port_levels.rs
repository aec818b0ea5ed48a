//! Stores the feature level that each port last reported, so that raising the level need not reach every port at once.

use std::collections::BTreeMap;

use model::base::ids::NodeId;
use model::cluster::level::Level;

use super::Groups;
use crate::storage::Result;

/// One line for each port: its id and its level.
const FILE: &str = "PORT_LEVELS";

impl Groups {
    /// An unparsable line counts as a port that has not reported.
    #[doc(hidden)]
    pub fn port_levels(&self) -> Result<BTreeMap<NodeId, Level>> {
        let read = |line: &str| {
            let (node, level) = line.split_once(' ')?;
            Some((NodeId(node.parse().ok()?), Level(level.parse().ok()?)))
        };
        let saved = self.0.engine.read_file(FILE)?.unwrap_or_default();
        Ok(String::from_utf8_lossy(&saved).lines().filter_map(read).collect())
    }

    /// Saves newly reported levels, and returns the levels of all ports.
    #[doc(hidden)]
    pub fn note_port_levels(&self, reported: BTreeMap<NodeId, Level>) -> Result<BTreeMap<NodeId, Level>> {
        let mut levels = self.port_levels()?;
        if reported.iter().any(|(node, level)| levels.get(node) != Some(level)) {
            levels.extend(reported);
            let lines = Vec::from_iter(levels.iter().map(|(node, level)| format!("{node} {level}")));
            self.0.engine.write_file(FILE, lines.join("\n").as_bytes())?;
        }
        Ok(levels)
    }
}
