//! Islands, which are nodes that keep answering while cut off from the cluster: a node's status, the results of a
//! drill, and late hits (lookouts that an island's outdated data missed).

use std::fmt::Write;

use batch::answer::AuditRef;
use cli_base::text::{optional, percent};
use client::v1;
use model::base::time::UnixMillis;
use model::screening::verdict::Flag;
use serde::Serialize;

use super::page_text;

pub use cli_base::text::span;

/// A node's own island status, and what it knows of the other islands.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Status {
    pub node: u64,
    pub connected: bool,
    /// `ready`, or the reason why the node cannot operate as an island.
    pub spools: String,
    pub spooled: u64,
    pub spooled_max: u64,
    pub copy_age_ms: Option<u64>,
    pub authorisations: Vec<Authorisation>,
    pub drill: Option<Drill>,
    pub episodes: Vec<Episode>,
}

/// A node's island status, with the number of officers' offline decisions that are not yet stored as records.
#[derive(Debug, Serialize)]
pub struct Backlog {
    #[serde(flatten)]
    pub status: Status,
    pub decisions_spooled: u64,
    pub decisions_undelivered: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreachable_logs: Vec<String>,
}

impl From<v1::IslandStatusResponse> for Backlog {
    fn from(message: v1::IslandStatusResponse) -> Self {
        let v1::IslandStatusResponse { decisions_spooled, decisions_undelivered, .. } = message;
        let unreachable_logs = message.unreachable_logs.clone();
        Self { status: message.into(), decisions_spooled, decisions_undelivered, unreachable_logs }
    }
}

impl Backlog {
    /// The backlog, if there is one.
    pub fn to_line(&self) -> Option<String> {
        let (spooled, uploaded) = (self.decisions_spooled, self.decisions_undelivered);
        if !self.unreachable_logs.is_empty() {
            let logs = self.unreachable_logs.join(", ");
            return Some(format!("Decisions to deliver: {spooled} on this node. Uploads to {logs} cannot be read."));
        }
        (spooled > 0 || uploaded > 0)
            .then(|| format!("Decisions to deliver: {spooled} on this node, {uploaded} uploaded."))
    }

    /// The status, then the backlog.
    pub fn to_text(&self) -> String {
        self.status.to_text() + self.to_line().as_deref().unwrap_or_default()
    }
}

/// A port's permission to operate as an island.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Authorisation {
    pub port: String,
    pub until: String,
    pub by: String,
}

/// An exercise in which nodes are deliberately disconnected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Drill {
    pub scope: String,
    pub nodes: Vec<u64>,
    pub from: String,
    pub until: String,
}

/// One period during which a node was an island.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Episode {
    pub node: u64,
    pub opened: String,
    pub closed: Option<String>,
    pub closed_by: Option<String>,
    /// When the episode's latest event reached the audit log.
    pub handed_over: String,
    pub answers: u64,
    pub refusals: u64,
    /// The answers that were rechecked against the updates that the node had missed.
    pub judged: u64,
    pub unjudgeable: u64,
    pub late_hits: u64,
    pub revoked: u64,
    pub incidents: u64,
}

impl From<v1::Drill> for Drill {
    fn from(v1::Drill { scope, nodes, from, until }: v1::Drill) -> Self {
        Self { scope, nodes, from, until }
    }
}

impl From<v1::IslandEpisode> for Episode {
    fn from(message: v1::IslandEpisode) -> Self {
        let v1::IslandEpisode { node, answers, refusals, judged, unjudgeable, late_hits, revoked, incidents, .. } =
            message;
        let (opened, handed_over) = (message.opened, message.handed_over);
        let (closed, closed_by) = (optional(message.closed), optional(message.closed_by));
        Self {
            node,
            opened,
            closed,
            closed_by,
            handed_over,
            answers,
            refusals,
            judged,
            unjudgeable,
            late_hits,
            revoked,
            incidents,
        }
    }
}

impl From<v1::IslandStatusResponse> for Status {
    fn from(message: v1::IslandStatusResponse) -> Self {
        let v1::IslandStatusResponse { node, connected, spools, spooled, spooled_max, copy_age_ms, .. } = message;
        let authorisation = |v1::IslandAuthorisation { port, until, by }| Authorisation { port, until, by };
        Self {
            node,
            connected,
            spools,
            spooled,
            spooled_max,
            copy_age_ms,
            authorisations: message.authorisations.into_iter().map(authorisation).collect(),
            drill: message.drill.map(Drill::from),
            episodes: message.episodes.into_iter().map(Episode::from).collect(),
        }
    }
}

impl Drill {
    /// The drill on one line.
    pub fn to_line(&self) -> String {
        let nodes: Vec<String> = self.nodes.iter().map(u64::to_string).collect();
        format!("Drill of {} (node {}) from {} until {}.", self.scope, nodes.join(", "), self.from, self.until)
    }
}

impl Episode {
    fn counts(&self) -> String {
        let Self { answers, refusals, judged, late_hits, .. } = self;
        let mut text = format!("{answers} answers, {judged} judged, {late_hits} late hits, {refusals} refusals");
        for (count, what) in [
            (self.revoked, "answers to officers whose access was narrowed"),
            (self.unjudgeable, "answers that could not be rechecked"),
            (self.incidents, "GAPS OR FORKS"),
        ] {
            if count > 0 {
                let _ = write!(text, ", {count} {what}");
            }
        }
        text
    }
}

impl Status {
    /// The node first, then ports, drill and episodes.
    pub fn to_text(&self) -> String {
        let Self { node, spools, spooled, spooled_max, .. } = self;
        let line = if self.connected { "is connected" } else { "is CUT OFF" };
        let mut text = match spools.as_str() {
            "ready" => format!("Node {node} {line}, and can be an island.\n"),
            why => format!("Node {node} {line}, and CANNOT be an island: {why}.\n"),
        };
        if *spooled_max > 0 {
            let age = self.copy_age_ms.map_or("of unknown age".to_string(), |ms| format!("{} old", span(ms / 1_000)));
            let _ = writeln!(text, "Its replica is {age}; {spooled} of at most {spooled_max} events are spooled.");
        }
        if self.authorisations.is_empty() {
            text.push_str("No port is authorised: `portcullis cluster island authorise`.\n");
        }
        for Authorisation { port, until, by } in &self.authorisations {
            let _ = writeln!(text, "Port {port} is authorised until {until} by {by}.");
        }
        self.drill.iter().for_each(|drill| text.push_str(&(drill.to_line() + "\n")));
        for episode in &self.episodes {
            let until = episode.closed.as_ref().map(|at| format!(" until {at}")).unwrap_or_default();
            let _ = writeln!(
                text,
                "Node {} was an island from {}{until}: {}.",
                episode.node,
                episode.opened,
                episode.counts()
            );
        }
        text
    }
}

/// The results of a drill.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    pub drill: Drill,
    pub nodes: Vec<Drilled>,
    /// What has not been uploaded yet, or has failed.
    pub open: Vec<String>,
}

/// One node in the drill. Each duration is measured across the clocks of two nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Drilled {
    /// From disconnection to the start of island operation.
    pub switch_ms: u64,
    /// From the drill's end to the last event in the audit log.
    pub hand_over_ms: u64,
    #[serde(flatten)]
    pub episode: Episode,
}

impl Report {
    /// The report for the newest drill, if any.
    pub fn of(status: Status) -> Option<Self> {
        let time = |text: &str| UnixMillis::read("time", text).unwrap_or_default();
        let drill = status.drill?;
        let (from, until) = (time(&drill.from), time(&drill.until));
        let (mut nodes, mut open) = (Vec::new(), Vec::new());
        for node in &drill.nodes {
            let is_in_drill =
                |it: &&Episode| it.node == *node && time(&it.opened) <= until && time(&it.handed_over) >= until;
            // Episodes are newest first. Any after the one that began at the disconnection come from queries that were
            // in flight when it ended.
            let Some(episode) = status.episodes.iter().rfind(is_in_drill).cloned() else {
                open.push(format!("node {node} has not uploaded any events yet"));
                continue;
            };
            if episode.closed.is_none() || episode.judged < episode.answers {
                open.push(format!("the events of node {node} are not fully uploaded and rechecked yet"));
            }
            if episode.incidents > 0 {
                open.push(format!("the events uploaded by node {node} have gaps or forks"));
            }
            let (switch_ms, hand_over_ms) =
                (time(&episode.opened).since(from), time(&episode.handed_over).since(until));
            nodes.push(Drilled { switch_ms, hand_over_ms, episode });
        }
        Some(Self { drill, nodes, open })
    }

    /// The drill, and a line for each node.
    pub fn to_text(&self) -> String {
        let mut text = self.drill.to_line() + "\n";
        for Drilled { switch_ms, hand_over_ms, episode } in &self.nodes {
            let (node, counts) = (episode.node, episode.counts());
            let _ = writeln!(
                text,
                "Node {node}: an island after {switch_ms} ms, uploaded {hand_over_ms} ms after the end; {counts}."
            );
        }
        text
    }
}

/// A page of island answers that would have been different with current data.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LateHits {
    pub answers: Vec<LateAnswer>,
    pub next_page_token: Option<String>,
    pub audit: Option<AuditRef>,
}

/// An island's answer that would have been different with current data.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LateAnswer {
    pub encounter: String,
    pub at: String,
    pub officer: String,
    pub lane: Option<String>,
    pub hits: Vec<LateHit>,
    /// More lookouts matched than are listed. Omitted from the JSON if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub more_hits: bool,
    pub documents: Vec<LateDocument>,
    pub revoked: bool,
}

/// What the answer missed about a traveller: the state of a document, or a reason code from the history.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LateDocument {
    pub asked: Option<String>,
    pub state: String,
}

/// A lookout that the answer missed.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LateHit {
    pub asked: Option<String>,
    pub id: String,
    pub version: u64,
    pub name: String,
    pub action: String,
    pub score: f64,
    pub since: String,
}

impl From<v1::LateHitsResponse> for LateHits {
    fn from(v1::LateHitsResponse { answers, next_page_token, audit }: v1::LateHitsResponse) -> Self {
        let hit = |v1::LateHit { asked, id, version, name, action, score, since }| LateHit {
            asked: optional(asked),
            id,
            version,
            name,
            action,
            score,
            since,
        };
        let document = |v1::LateDocument { asked, state }| LateDocument { asked: optional(asked), state };
        let answer =
            |v1::LateAnswer { encounter, at, officer, lane, hits, more_hits, documents, revoked }| LateAnswer {
                encounter,
                at,
                officer,
                lane: optional(lane),
                hits: hits.into_iter().map(hit).collect(),
                more_hits,
                documents: documents.into_iter().map(document).collect(),
                revoked,
            };
        let answers = answers.into_iter().map(answer).collect();
        Self { answers, next_page_token: optional(next_page_token), audit: audit.map(AuditRef::from) }
    }
}

impl LateHits {
    /// Each answer, followed by what it missed.
    pub fn to_text(&self) -> String {
        let write = |answer: &LateAnswer, text: &mut String| {
            let lane = answer.lane.as_ref().map(|lane| format!(" at lane {lane}")).unwrap_or_default();
            let _ = writeln!(text, "{}  {}{lane}, encounter {}", answer.at, answer.officer, answer.encounter);
            for LateHit { asked, id, name, action, score, since, .. } in &answer.hits {
                let (asked, action) = (asked.as_deref().unwrap_or("a number"), action.replace('-', " ").to_uppercase());
                let _ = writeln!(
                    text,
                    "  {action}: {asked} is like {name} ({}), lookout {id} since {since}",
                    percent(*score)
                );
            }
            if answer.more_hits {
                text.push_str("  LIST SHORTENED: more lookouts were missed. The most severe are shown.\n");
            }
            for LateDocument { asked, state } in &answer.documents {
                let asked = asked.as_deref().unwrap_or("somebody");
                let _ = match Flag::from_code(state) {
                    Some(flag) => writeln!(text, "  HISTORY of {asked}: {}", flag.line()),
                    None => writeln!(text, "  DOCUMENT {}: shown by {asked}", state.to_uppercase()),
                };
            }
            if answer.revoked {
                text.push_str("  The officer's access was narrowed while the port was cut off.\n");
            }
        };
        page_text(&self.answers, write, self.next_page_token.as_deref(), "No late hits.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: &str) -> String {
        format!("2027-01-04T08:{seconds}Z")
    }

    #[test]
    fn a_report_covers_the_drills_episode_and_lists_outstanding_items() {
        let episode = |opened, handed_over, judged| Episode {
            node: 4,
            opened: at(opened),
            closed: Some(at(handed_over)),
            handed_over: at(handed_over),
            answers: 3,
            judged,
            ..Episode::default()
        };
        let status = |judged| Status {
            drill: Some(Drill {
                scope: "region west".into(),
                nodes: vec![4, 5],
                from: at("10:00"),
                until: at("20:00"),
            }),
            episodes: vec![
                episode("30:00", "30:01", 3),
                episode("10:00.900", "20:00.250", judged),
                episode("01:00", "01:02", 3),
            ],
            ..v1::IslandStatusResponse::default().into()
        };
        let report = Report::of(status(3)).expect("a drill");
        assert_eq!(report.nodes.iter().map(|it| (it.switch_ms, it.hand_over_ms)).collect::<Vec<_>>(), [(900, 250)]);
        assert_eq!(report.open, ["node 5 has not uploaded any events yet"]);
        assert_eq!(Report::of(status(2)).expect("a drill").open.len(), 2);
    }
}
