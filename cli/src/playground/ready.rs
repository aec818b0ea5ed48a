//! The ready file, which reports that the playground is serving and lists its processes.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::write_atomically;
use serde::Serialize;

use super::layout::NodeLayout;
use super::web::Web;

/// The contents of the ready file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Ready {
    pub context: PathBuf,
    pub nodes: Vec<ReadyNode>,
}

/// A node in the ready file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ReadyNode {
    pub id: u64,
    /// The id of the current or last process; None if none was started.
    pub pid: Option<u32>,
    pub grpc: String,
    pub http: String,
}

impl ReadyNode {
    /// A node and its process.
    pub fn new(node: &NodeLayout, pid: Option<u32>) -> Self {
        Self { id: node.id, pid, grpc: node.grpc.clone(), http: node.http.clone() }
    }
}

impl Ready {
    /// Writes the file atomically.
    pub fn write(&self, path: &Path) -> Result<(), CliError> {
        write_atomically(path, (cli_base::output::json(self)? + "\n").as_bytes())
    }

    /// What to type next.
    pub fn to_text(&self) -> String {
        let context = self.context.display();
        let mut text = format!("The playground serves {} nodes:\n", self.nodes.len());
        for node in &self.nodes {
            let pid = node.pid.map_or("down".to_string(), |pid| format!("pid {pid}"));
            text.push_str(&format!(
                "  node {}  {pid:<12} API (gRPC, REST) {}  metrics {}\n",
                node.id, node.grpc, node.http
            ));
        }
        text.push_str(&format!(
            "In another terminal:\n  export PORTCULLIS_CONTEXT={context}\n  portcullis cluster status\nCtrl-C stops it."
        ));
        text
    }
}

/// The contents of the ready file, with the portal's details added.
#[derive(Serialize)]
pub(super) struct WithWeb<'a> {
    #[serde(flatten)]
    pub cluster: Ready,
    #[serde(flatten)]
    pub web: &'a Web,
}

impl WithWeb<'_> {
    pub fn write(&self, path: &Path) -> Result<(), CliError> {
        write_atomically(path, (cli_base::output::json(self)? + "\n").as_bytes())
    }

    pub fn to_text(&self) -> String {
        format!("{}\n\n{}", self.cluster.to_text(), self.web.to_text()).trim_end().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ready_file_has_the_documented_json_form() {
        let node = NodeLayout {
            id: 1,
            grpc: "127.0.0.1:1".into(),
            http: "127.0.0.1:2".into(),
            joined: false,
            site: Default::default(),
        };
        let ready = Ready { context: "/c".into(), nodes: vec![ReadyNode::new(&node, Some(7))] };
        assert_eq!(
            cli_base::output::json(&ready).expect("encodes"),
            r#"{"context":"/c","nodes":[{"id":1,"pid":7,"grpc":"127.0.0.1:1","http":"127.0.0.1:2"}]}"#
        );
        assert!(ready.to_text().contains("API (gRPC, REST) 127.0.0.1:1  metrics 127.0.0.1:2"));
    }
}
