//! The controller's settings, which the chart renders from its values.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::read_json;
use serde::{Deserialize, Serialize};

/// The port of every node's API.
pub(super) const API_PORT: u16 = 7000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Settings {
    pub(super) namespace: String,
    /// Helm's revision of the release.
    #[serde(default)]
    pub(super) revision: u64,
    /// The address of any ready core node.
    pub(super) service: String,
    /// Sorted by id.
    pub(super) nodes: Vec<Node>,
    /// The flags of `init`. None if the cluster was founded by other means.
    pub(super) init: Option<Vec<String>>,
    /// A folder with the certificates of an outside CA.
    pub(super) certificates: Option<PathBuf>,
    /// The controller's account in a cluster that it did not found.
    pub(super) account: Option<Account>,
    pub(super) portal: Option<Portal>,
    pub(super) gateway: Option<Place>,
    pub(super) refresh: Option<Place>,
    /// The nodes whose volumes are being restored.
    #[serde(default)]
    pub(super) restoring: Vec<u64>,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Node {
    pub(super) id: u64,
    pub(super) host: String,
    /// Further names and addresses for its certificate.
    #[serde(default)]
    pub(super) names: Vec<String>,
    #[serde(default)]
    pub(super) region: String,
    #[serde(default)]
    pub(super) zone: String,
    /// Its port of entry; empty for a core node.
    #[serde(default)]
    pub(super) port: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Account {
    pub(super) user: String,
    pub(super) agency: String,
    pub(super) port: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Portal {
    pub(super) namespace: String,
    pub(super) public_url: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Place {
    pub(super) namespace: String,
}

impl Settings {
    pub(super) fn read(file: &Path) -> Result<Self, CliError> {
        read_json::<Self>(file)?.checked().map_err(|fault| CliError::Usage(format!("{}: {fault}", file.display())))
    }

    fn checked(mut self) -> Result<Self, String> {
        self.nodes.sort_by_key(|node| node.id);
        if self.nodes.iter().any(|node| node.id == 0) {
            return Err("nodes: ids start at 1".into());
        }
        if let Some(pair) = self.nodes.windows(2).find(|pair| pair[0].id == pair[1].id) {
            return Err(format!("nodes: the id {} is used twice", pair[0].id));
        }
        if self.cores().next().is_none() {
            return Err("nodes: at least one must be a core node".into());
        }
        match self.restoring.iter().find(|id| self.cores().all(|node| node.id != **id)) {
            Some(id) => Err(format!("restoring: {id} is not a core node of `nodes`")),
            None => Ok(self),
        }
    }

    pub(super) fn cores(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_core())
    }

    pub(super) fn endpoints(&self) -> Vec<String> {
        self.cores().map(Node::address).collect()
    }
}

impl Node {
    pub(super) fn is_core(&self) -> bool {
        self.port.is_empty()
    }

    /// The name of its StatefulSet and of its secret.
    pub(super) fn name(&self) -> String {
        format!("node-{}", self.id)
    }

    pub(super) fn pod(&self) -> String {
        format!("node-{}-0", self.id)
    }

    /// The config map with the environment of its next start.
    pub(super) fn start(&self) -> String {
        format!("start-{}", self.id)
    }

    pub(super) fn address(&self) -> String {
        format!("{}:{API_PORT}", self.host)
    }

    pub(super) fn hosts(&self) -> Vec<String> {
        [&self.host].into_iter().chain(&self.names).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn checked(nodes: Value, restoring: Value) -> Result<Vec<String>, String> {
        let settings = json!({"namespace": "n", "service": "s:7000", "nodes": nodes, "restoring": restoring});
        serde_json::from_value::<Settings>(settings).expect("parses").checked().map(|it| it.endpoints())
    }

    #[test]
    fn nodes_are_sorted_and_their_ids_checked() {
        let (core, port) =
            (|id: u64| json!({"id": id, "host": format!("h{id}")}), json!({"id": 7, "host": "p", "port": "2404"}));
        assert_eq!(checked(json!([core(2), port, core(1)]), json!([2])).expect("valid"), ["h1:7000", "h2:7000"]);
        for (nodes, restoring, cause) in [
            (json!([core(1), core(1)]), json!([]), "used twice"),
            (json!([core(0)]), json!([]), "start at 1"),
            (json!([port]), json!([]), "core node"),
            (json!([core(1), port]), json!([7]), "restoring: 7"),
        ] {
            assert!(checked(nodes, restoring).is_err_and(|fault| fault.contains(cause)), "{cause}");
        }
    }
}
