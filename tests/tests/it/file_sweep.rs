//! Bit-flips, truncates, deletes and rolls back each file of a data directory, one at a time. The node must then find
//! every lookout and have every audit event, or stop with a message that says what to do. It must never answer GO.
//!
//! `PORTCULLIS_SWEEP` limits the long tests to the cases whose name contains it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use client::{Client, ClientError, v1};
use portcullis_tests::{
    Playground, PlaygroundOptions, client_of, copy_dir, files_below, query_named, wanted, without_event,
};

const SETTLES_WITHIN: Duration = Duration::from_secs(40);
const CALL_DEADLINE: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const RESTART: &str = "restart the node, which then rebuilds this store";
/// A node that stops must name one of these remedies. The second is for a bit flip that raises the feature level in
/// `NODE.json`.
const REMEDIES: [&str; 2] = ["Restore the only voter", "start this node with that version"];
/// The names of lookouts, in three rounds: before the older copy is taken, before the last snapshot, and after it.
const LISTED: [[&str; 2]; 3] = [
    ["Persis Almqvist", "Tancred Bellweather"],
    ["Ottilie Vandermolen", "Leontine Okonjo"],
    ["Casimir Drozdowski", "Ingeborg Halvorsen"],
];
/// A snapshot purges all but this many log entries. The test writes more, so that the log cannot repair an older state.
const SNAPSHOT_TAIL: usize = 16;
const LISTED_AFTERWARDS: &str = "Evaristo Quintanilla";

#[derive(Debug, Clone, Copy)]
enum Damage {
    /// Flips a bit of the byte at this offset.
    Flip(usize),
    /// Truncates the file to this length.
    Cut(usize),
    Delete,
    RollBack,
}

/// A file or folder below the data directory, and what happens to it.
struct Case(PathBuf, Damage);

impl Case {
    fn name(&self) -> String {
        format!("{} {:?}", self.0.display(), self.1)
    }

    fn apply(&self, dir: &Path, older: &Path) {
        let (path, older) = (dir.join(&self.0), older.join(&self.0));
        match self.1 {
            Damage::Flip(at) => {
                let mut bytes = std::fs::read(&path).unwrap();
                // In a write-ahead log this makes the first record's length longer than a block.
                bytes[at] ^= if at == 5 { 0x40 } else { 1 };
                std::fs::write(&path, bytes).unwrap();
            }
            Damage::Cut(length) => std::fs::write(&path, &std::fs::read(&path).unwrap()[..length]).unwrap(),
            Damage::Delete if path.is_dir() => std::fs::remove_dir_all(&path).unwrap(),
            Damage::Delete => std::fs::remove_file(&path).unwrap(),
            Damage::RollBack if path.is_dir() => replace(&path, &older),
            Damage::RollBack => drop(std::fs::copy(older, &path).unwrap()),
        }
    }
}

pub fn replace(dir: &Path, by: &Path) {
    std::fs::remove_dir_all(dir).unwrap();
    copy_dir(by, dir);
}

/// Every case for a data directory and an older copy of it.
fn cases(dir: &Path, older: &Path) -> Vec<Case> {
    let is_read = |path: &PathBuf| {
        let name = path.file_name().unwrap().to_string_lossy();
        name != "log" && !name.starts_with("LOG")
    };
    let files = files_below(dir).into_iter().filter(is_read);
    let paths = files.flat_map(|file| Vec::from_iter(file.strip_prefix(dir).unwrap().ancestors().map(PathBuf::from)));
    let mut cases = Vec::new();
    for path in BTreeSet::from_iter(paths.filter(|path| path.file_name().is_some())) {
        // A folder has no content, and its copy always counts as different.
        let (now, before) = (std::fs::read(dir.join(&path)).ok(), std::fs::read(older.join(&path)).ok());
        let length = now.as_ref().map_or(0, Vec::len);
        let within = |offsets: &[usize]| BTreeSet::from_iter(offsets.iter().copied().filter(|at| *at < length));
        let last = length.saturating_sub(1);
        let flips = within(&[5, length / 2, last]).into_iter().map(Damage::Flip);
        let cuts = within(&[length / 2, last]).into_iter().map(Damage::Cut);
        let has_changed = older.join(&path).exists() && (now.is_none() || now != before);
        let others = [Damage::Delete].into_iter().chain(has_changed.then_some(Damage::RollBack));
        cases.extend(flips.chain(cuts).chain(others).map(|damage| Case(path.clone(), damage)));
    }
    cases
}

async fn add_lookout(client: &Client, name: &str) -> Result<(), ClientError> {
    let lookout = Some(wanted(name, ""));
    client.create_lookout(v1::CreateLookoutRequest { lookout, ..Default::default() }).await.map(drop)
}

async fn inspect(client: &Client, name: &str) -> Result<v1::InspectResponse, ClientError> {
    let travellers = vec![v1::Traveller { name: name.into(), ..Default::default() }];
    client.inspect(v1::InspectRequest { lane: "4".into(), travellers, ..Default::default() }).await
}

/// Why a node was not shown to have everything.
enum Fault {
    NoAnswer(String),
    Wrong(String),
}

impl From<ClientError> for Fault {
    fn from(error: ClientError) -> Self {
        Self::NoAnswer(error.to_string())
    }
}

struct Sweep {
    playground: Playground,
    nodes: u64,
    /// The node whose files are damaged.
    damaged: u64,
    receipts: BTreeSet<String>,
}

impl Sweep {
    /// Fills a cluster, and copies its directories twice after killing its nodes.
    async fn prepare(nodes: u64) -> Self {
        let playground = Playground::start_with(PlaygroundOptions { nodes, records_groups: 1, ..Default::default() });
        // More than three nodes are sharded.
        let has_mirror = |node: &u64| playground.node_dir(*node).join("mirror-records-0").exists();
        let damaged = (1..=nodes).find(has_mirror).unwrap_or(1);
        let mut sweep = Self { playground, nodes, damaged, receipts: BTreeSet::new() };
        for (round, names) in LISTED.into_iter().enumerate() {
            let client = sweep.playground.client_of(damaged);
            for name in names {
                add_lookout(&client, name).await.unwrap();
                sweep.receipts.insert(inspect(&client, name).await.unwrap().audit.unwrap().receipt);
            }
            if round < 2 && nodes <= 3 {
                for _ in 0..SNAPSHOT_TAIL {
                    add_lookout(&client, "Filler Lookout").await.unwrap();
                }
                sweep.playground.cli_of(damaged).json(&["cluster", "snapshot"]);
            }
            if round == 0 {
                sweep.copy_to("older");
                (1..=nodes).for_each(|node| sweep.playground.restart(node));
                (1..=nodes).for_each(|node| sweep.playground.wait_ready(node));
            }
        }
        assert_eq!(without_event(&sweep.playground.auditor(), &sweep.receipts).await, [""; 0]);
        sweep.copy_to("newest");
        sweep
    }

    fn copy(&self, name: &str, node: u64) -> PathBuf {
        self.playground.path(&format!("{name}-{node}"))
    }

    fn copy_to(&self, name: &str) {
        (1..=self.nodes).for_each(|node| self.playground.kill(node));
        for node in 1..=self.nodes {
            copy_dir(&self.playground.node_dir(node), &self.copy(name, node));
            if node != self.damaged {
                // With `ORIGIN`, this node would notice that its directory is a copy, and wait for the damaged node to
                // confirm it.
                std::fs::remove_file(self.copy(name, node).join("ORIGIN")).unwrap();
            }
        }
    }

    /// Whether a node refers every listed traveller, lists their lookouts, and finds a new one.
    async fn check(&self, node: u64) -> Result<(), Fault> {
        if self.playground.http(node, "/livez").0 != 200 {
            return Err(Fault::NoAnswer("it does not listen".into()));
        }
        let client = client_of(vec![self.playground.node(node).grpc], self.playground.context().files(), CALL_DEADLINE);
        for name in LISTED.as_flattened() {
            let answer = inspect(&client, name).await?;
            match answer.advice.as_str() {
                "refer" => {}
                "ask-again" => return Err(Fault::NoAnswer(format!("{:?}", answer.unchecked))),
                advice => return Err(Fault::Wrong(format!("{name} gets {advice} at node {node}"))),
            }
        }
        let records = client.list_lookouts(v1::ListLookoutsRequest { page_size: 100, ..Default::default() }).await?;
        let lookouts = records.lookouts.iter().flat_map(|record| &record.lookout);
        let names = BTreeSet::from_iter(lookouts.map(|lookout| lookout.names[0].full.as_str()));
        if let Some(name) = LISTED.as_flattened().iter().find(|name| !names.contains(**name)) {
            return Err(Fault::Wrong(format!("the lookout of {name} is lost at node {node}")));
        }
        add_lookout(&client, LISTED_AFTERWARDS).await?;
        if client.screen(query_named(LISTED_AFTERWARDS, "linearizable")).await?.hits.is_empty() {
            return Err(Fault::Wrong(format!("a new lookout is not found at node {node}")));
        }
        Ok(())
    }

    /// Waits until a node passes [`Self::check`], or returns the message with which it has stopped.
    async fn settle(&self, node: u64) -> Result<Option<String>, String> {
        let begun = Instant::now();
        loop {
            let cause = match self.check(node).await {
                Ok(()) => return Ok(None),
                Err(Fault::Wrong(what)) => return Err(what),
                Err(Fault::NoAnswer(cause)) => cause,
            };
            if !self.playground.runs(node) {
                let log = self.playground.node_log(node);
                let message = log.lines().rfind(|line| line.contains("the node stopped")).or(log.lines().next_back());
                return Ok(Some(message.unwrap_or_default().to_string()));
            }
            if begun.elapsed() > SETTLES_WITHIN {
                return Err(format!("node {node} neither serves nor stops: {cause}"));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns whether the damaged node serves.
    async fn run(&self, case: &Case) -> Result<bool, String> {
        let Self { playground, nodes, damaged, .. } = self;
        (1..=*nodes).for_each(|node| playground.kill_if_running(node));
        (1..=*nodes).for_each(|node| replace(&playground.node_dir(node), &self.copy("newest", node)));
        case.apply(&playground.node_dir(*damaged), &self.copy("older", *damaged));
        (1..=*nodes).for_each(|node| playground.restart(node));
        let mut stopped = self.settle(*damaged).await?;
        if stopped.as_ref().is_some_and(|message| message.contains(RESTART)) {
            playground.restart(*damaged);
            stopped = self.settle(*damaged).await?;
        }
        if let Some(message) = &stopped {
            if !REMEDIES.iter().any(|remedy| message.contains(remedy)) {
                return Err(format!("it stops without a remedy: {message}"));
            }
            let Some(other) = (1..=*nodes).find(|node| node != damaged) else { return Ok(false) };
            if let Some(message) = self.settle(other).await? {
                return Err(format!("node {other} stops too: {message}"));
            }
        }
        match self.lost_events().await {
            Ok(lost) if lost.is_empty() => Ok(stopped.is_none()),
            Ok(lost) => Err(format!("audit events are lost: {lost:?}")),
            // The node found the damage only during this read, and stopped.
            Err(_) if stopped.is_none() && !playground.runs(*damaged) => Ok(false),
            Err(error) => Err(format!("the audit log cannot be read: {error}")),
        }
    }

    async fn lost_events(&self) -> Result<Vec<String>, ClientError> {
        let (auditor, mut lost) = (self.playground.auditor(), self.receipts.clone());
        let mut from = 0;
        while !lost.is_empty() {
            let page = auditor
                .read_audit(v1::ReadAuditRequest { from: Some(from), limit: 1_000, ..Default::default() })
                .await?;
            lost.retain(|receipt| page.events.iter().all(|event| event.receipt != *receipt));
            // Each read appends an audit event of its own, so stop when at most one event is left.
            match page.events.last().map(|last| last.index + 1).filter(|next| next + 1 < page.size) {
                Some(next) => from = next,
                None => break,
            }
        }
        Ok(Vec::from_iter(lost))
    }
}

/// Runs the selected cases, and returns in how many the node has served and in how many it has stopped.
async fn sweep(nodes: u64, is_selected: impl Fn(&Case) -> bool) -> [usize; 2] {
    let sweep = Sweep::prepare(nodes).await;
    let all = cases(&sweep.copy("newest", sweep.damaged), &sweep.copy("older", sweep.damaged));
    let (mut counts, mut faults) = ([0, 0], Vec::new());
    for case in all.iter().filter(|case| is_selected(case)) {
        let outcome = sweep.run(case).await;
        println!("{}: {:?}", case.name(), outcome.as_ref().map(|serves| if *serves { "serves" } else { "stops" }));
        match outcome {
            Ok(serves) => counts[usize::from(!serves)] += 1,
            Err(fault) => faults.push(format!("{}: {fault}", case.name())),
        }
    }
    assert!(faults.is_empty(), "{} faults:\n{}", faults.len(), faults.join("\n"));
    assert_ne!(counts, [0, 0], "no case is selected");
    counts
}

fn is_selected_case(case: &Case) -> bool {
    case.name().contains(&std::env::var("PORTCULLIS_SWEEP").unwrap_or_default())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sample_of_damaged_files_gives_no_go_and_no_silent_loss() {
    let sample = |case: &Case| match (case.0.to_str().unwrap(), case.1) {
        (path, Damage::Flip(5)) => path.starts_with("raft-log/") && path.ends_with(".log"),
        ("raft-log" | "raft-log.synced" | "groups/records-0", Damage::RollBack) => true,
        _ => false,
    };
    assert_eq!(sweep(1, sample).await, [1, 3], "the node serves in one case and stops in three");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn no_damaged_file_of_a_single_node_gives_a_go_or_a_silent_loss() {
    sweep(1, is_selected_case).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn no_damaged_file_of_one_node_of_three_gives_a_go_or_a_silent_loss() {
    sweep(3, is_selected_case).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn no_damaged_file_of_a_mirror_gives_a_go_or_a_silent_loss() {
    let is_of_mirror = |path: &str| path.starts_with("mirror") && path.contains("records-0");
    sweep(4, |case| is_of_mirror(&case.name()) && is_selected_case(case)).await;
}
