//! The cluster's feature level, and the software versions of its nodes.

use cli_base::text::optional;
use client::v1;
use serde::Serialize;

/// The software versions of all nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Programs {
    pub level: u32,
    pub nodes: Vec<Program>,
}

/// The software version of one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Program {
    pub node: u64,
    pub address: String,
    /// None if the node does not answer.
    pub level: Option<u32>,
    pub version: Option<String>,
}

impl From<v1::UpgradeResponse> for Programs {
    fn from(v1::UpgradeResponse { level, nodes }: v1::UpgradeResponse) -> Self {
        let program = |v1::NodeProgram { node, address, level, version }| Program {
            node,
            address,
            level: (level > 0).then_some(level),
            version: optional(version),
        };
        Self { level, nodes: nodes.into_iter().map(program).collect() }
    }
}

impl Programs {
    /// A line for each node, followed by a conclusion.
    pub fn to_text(&self) -> String {
        let rows = self.nodes.iter().map(|Program { node, address, level, version }| {
            let level = level.map_or("DOES NOT ANSWER".to_string(), |level| level.to_string());
            vec![node.to_string(), address.clone(), version.as_deref().unwrap_or("?").to_string(), level]
        });
        let text = super::columns(&["node", "address", "version", "supported level"], rows);
        let known = || self.nodes.iter().map(|node| node.level);
        let next = match (known().min().flatten(), known().max().flatten()) {
            (Some(all), _) if all > self.level => {
                format!(" Every node supports {all}: `portcullis cluster upgrade raise {all}`.")
            }
            (_, Some(some)) if some > self.level => {
                format!(" It can be raised once every node supports {some}, and all but ports are reachable.")
            }
            _ => String::new(),
        };
        format!("{text}\nThe cluster is at feature level {}.{next}", self.level)
    }
}
