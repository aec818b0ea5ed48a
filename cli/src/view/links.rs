//! Linked records: nodes and edges in JSON, a tree in text.

use std::collections::{BTreeMap, BTreeSet};

use batch::answer::AuditRef;
use cli_base::text::optional;
use client::v1;
use serde::Serialize;

/// The records and links found by a traversal.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Graph {
    /// The requested record first, then the others by distance.
    pub nodes: Vec<Node>,
    pub edges: Vec<Edge>,
    /// Whether there are more links than the limit.
    pub more: bool,
    pub audit: Option<AuditRef>,
}

/// A record.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Node {
    pub id: String,
    pub kind: String,
    pub version: u64,
    pub state: String,
    pub name: Option<String>,
    pub distance: u32,
}

/// A link, which gives the relation of the record `from` to the record `to`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Edge {
    pub id: String,
    pub from: String,
    pub to: String,
    pub kind: String,
    pub since: Option<String>,
    pub evidence: String,
    pub owner: String,
    pub created_at: String,
    pub created_by: String,
}

impl From<v1::LinksResponse> for Graph {
    fn from(message: v1::LinksResponse) -> Self {
        let v1::LinksResponse { nodes, edges, more, audit } = message;
        let node = |node| {
            let v1::LinkedRecord { id, kind, version, state, name, distance } = node;
            Node { id, kind, version, state, name: optional(name), distance }
        };
        let edge = |edge| {
            let v1::LinkRecord { id, from, to, kind, since, evidence, owner, created_at, created_by } = edge;
            Edge { id, from, to, kind, since: optional(since), evidence, owner, created_at, created_by }
        };
        Self {
            nodes: nodes.into_iter().map(node).collect(),
            edges: edges.into_iter().map(edge).collect(),
            more,
            audit: audit.map(AuditRef::from),
        }
    }
}

/// A record's relation to its parent in the tree. `begins` is true if the link starts at the record.
fn role(kind: &str, begins: bool) -> &str {
    match (kind, begins) {
        ("employer", false) => "employee",
        ("owner", false) => "property",
        ("driver", false) => "driven",
        ("document-of", true) => "document",
        ("document-of", false) => "holder",
        ("travelled-with", _) => "travelled with",
        ("same-person", _) => "same person",
        ("other", _) => "linked",
        (kind, _) => kind,
    }
}

impl Node {
    fn to_text(&self) -> String {
        let Self { id, kind, state, name, .. } = self;
        let state = if state == "active" { String::new() } else { format!(", {state}") };
        match name {
            Some(name) => format!("{name} ({kind} {id}{state})"),
            None => format!("{kind} {id}{state}"),
        }
    }
}

impl Edge {
    fn to_text(&self) -> String {
        let since = self.since.iter().map(|since| format!("since {since}, ")).collect::<String>();
        format!("[{since}{}; link {}]", self.evidence, self.id)
    }
}

/// A link below a record: the index of the record at its other end, the link, and whether that record's own links are
/// listed under this branch.
type Branch<'a> = (usize, &'a Edge, bool);

impl Graph {
    /// Shows each record below the one from which it was reached.
    pub fn to_text(&self) -> String {
        let index_by_id: BTreeMap<&str, usize> =
            self.nodes.iter().enumerate().map(|(at, node)| (node.id.as_str(), at)).collect();
        let mut branches: Vec<Vec<Branch<'_>>> = vec![Vec::new(); self.nodes.len()];
        let mut visited = BTreeSet::from([0]);
        for edge in &self.edges {
            let ends = index_by_id.get(edge.from.as_str()).zip(index_by_id.get(edge.to.as_str()));
            let Some((from, to)) = ends else { continue };
            // The traversal reached the record with the lower index first.
            let (near, far) = (*from.min(to), *from.max(to));
            branches[near].push((far, edge, visited.insert(far)));
        }
        let mut lines: Vec<String> = self.nodes.first().map(Node::to_text).into_iter().collect();
        self.write_subtree(0, 2, &branches, &mut lines);
        if self.edges.is_empty() {
            lines.push("  No links.".to_string());
        }
        if self.more {
            lines.push("More links exist: raise --limit, or start from another record.".to_string());
        }
        lines.join("\n")
    }

    /// Writes a record's subtree. A record that appears elsewhere in the tree is only named.
    fn write_subtree(&self, at: usize, indent: usize, branches: &[Vec<Branch<'_>>], lines: &mut Vec<String>) {
        for (far, edge, continues) in branches.get(at).into_iter().flatten() {
            let node = &self.nodes[*far];
            let role = role(&edge.kind, edge.from == node.id);
            lines.push(format!("{:indent$}{role}: {} {}", "", node.to_text(), edge.to_text()));
            if *continues {
                self.write_subtree(*far, indent + 2, branches, lines);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn graph() -> Graph {
        let node = |id: &str, name: &str, distance| v1::LinkedRecord {
            id: id.into(),
            kind: "lookout".into(),
            version: 1,
            state: if id == "c" { "removed".into() } else { "active".into() },
            name: name.into(),
            distance,
        };
        let edge = |id: &str, from: &str, to: &str, kind: &str| v1::LinkRecord {
            id: id.into(),
            from: from.into(),
            to: to.into(),
            kind: kind.into(),
            evidence: "seen".into(),
            ..Default::default()
        };
        let nodes = vec![node("a", "Anna", 0), node("b", "Boris", 1), node("c", "", 1), node("d", "Dora", 2)];
        let edges = vec![
            edge("1", "b", "a", "employer"),
            edge("2", "a", "c", "owner"),
            edge("3", "c", "b", "other"),
            edge("4", "b", "d", "employer"),
        ];
        v1::LinksResponse { nodes, edges, more: true, audit: None }.into()
    }

    #[test]
    fn a_graph_prints_as_a_tree_with_each_records_relation_to_its_parent() {
        let expected = "Anna (lookout a)\n  \
                          employer: Boris (lookout b) [seen; link 1]\n    \
                            linked: lookout c, removed [seen; link 3]\n    \
                            employee: Dora (lookout d) [seen; link 4]\n  \
                          property: lookout c, removed [seen; link 2]\n\
                        More links exist: raise --limit, or start from another record.";
        assert_eq!(graph().to_text(), expected);
    }

    #[test]
    fn a_record_without_links_says_so() {
        let alone = Graph { edges: Vec::new(), nodes: vec![graph().nodes[0].clone()], more: false, audit: None };
        assert_eq!(alone.to_text(), "Anna (lookout a)\n  No links.");
    }
}
