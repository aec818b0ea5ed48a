//! A playground: `portcullis playground` on a temporary directory, with real nodes that can be killed.
//!
//! Several run at once, each on its own ports. No process outlives the test.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use client::Client;
use kit::{LaunchOptions, Launcher, Node, Program, Ready, Signal, binary, polled, processes_on, runs, send, wait_for};
use serde_json::Value;
use tempfile::TempDir;

use crate::ports::PortBlock;
use crate::{Cli, Context, Disk, MovedClock, Rng, Survives, client_as, client_of};

/// Longest start of a cluster.
const START_MAX: Duration = Duration::from_secs(120);
/// Longest graceful stop.
const STOP_MAX: Duration = Duration::from_secs(30);
/// Longest wait for the processes of a test that is over.
const DROP_MAX: Duration = Duration::from_secs(3);
/// Longest wait for a killed process to exit.
const KILL_MAX: Duration = Duration::from_secs(10);
/// The longest wait for a disk to reach its planned power cut.
const POWER_OFF_MAX: Duration = Duration::from_secs(2);
/// Deadline of the clients' calls.
const DEADLINE: Duration = Duration::from_secs(10);

/// What a playground is started with.
#[derive(Debug, Clone)]
pub struct PlaygroundOptions {
    pub nodes: u64,
    pub records_groups: u16,
    /// A program to run instead of `portcullis-node`, such as a wrapper script that adds flags.
    pub node_program: Option<PathBuf>,
    /// The playground restarts nodes that exit.
    pub restart: bool,
    /// A multiplier of the users' usual rate limits; 1 is as in production.
    pub rate_factor: Option<u32>,
    /// Each node's directory is on its own disk, which loses unsynced data when its power is cut.
    pub forgetful: bool,
    /// Each node keeps backups.
    pub backups: bool,
    /// The clock of all its processes and of its command line.
    pub clock: Option<MovedClock>,
    /// Environment variables of the playground, which its nodes inherit.
    pub env: Vec<(&'static str, &'static str)>,
}

impl Default for PlaygroundOptions {
    fn default() -> Self {
        Self {
            nodes: 3,
            records_groups: 2,
            node_program: None,
            restart: false,
            rate_factor: None,
            forgetful: false,
            backups: false,
            clock: None,
            env: Vec::new(),
        }
    }
}

/// A playground, which can be stopped and started again on the same directory.
pub struct Playground {
    options: PlaygroundOptions,
    launcher: Launcher,
    program: Option<Program>,
    /// One per node in order, or none. Declared before the directory that they are mounted in, so that they are dropped
    /// first.
    disks: Vec<Disk>,
    temp: TempDir,
    ports: PortBlock,
}

impl Playground {
    /// Starts three nodes with two records groups.
    pub fn start() -> Self {
        Self::start_with(PlaygroundOptions::default())
    }

    /// The same on a fixed date, for tests whose input expires. Use the command line: clients run on the real clock.
    pub fn start_on_a_fixed_date() -> Self {
        Self::start_with(PlaygroundOptions {
            clock: Some(MovedClock::at("2026-06-15T10:00:00Z")),
            ..Default::default()
        })
    }

    /// Starts a cluster.
    pub fn start_with(options: PlaygroundOptions) -> Self {
        let mut playground = Self::prepare(options);
        playground.start_again();
        playground
    }

    /// A playground that has not started, so that a test can fill its directory.
    pub fn prepare(options: PlaygroundOptions) -> Self {
        // Not below TMPDIR: the control socket's path must be short.
        let temp = tempfile::Builder::new().prefix("pct-").tempdir_in("/tmp").expect("a directory");
        let launcher = Launcher::new(&temp.path().join("data"), temp.path());
        let mut playground =
            Self { options, launcher, program: None, disks: Vec::new(), temp, ports: PortBlock::claim() };
        for id in (1..=playground.options.nodes).filter(|_| playground.options.forgetful) {
            std::fs::create_dir_all(playground.node_dir(id)).expect("a directory");
            playground.disks.push(Disk::mount(&playground.node_dir(id)).expect("FUSE is available"));
        }
        playground
    }

    /// Restarts a stopped or killed playground on its existing data.
    pub fn start_again(&mut self) {
        self.start_with_flags(&[]);
    }

    /// The same with further flags.
    pub fn start_with_flags(&mut self, flags: &[&str]) {
        assert!(self.program.is_none(), "the playground is already running");
        let mut command = self.command("portcullis");
        command.env_remove("PORTCULLIS_CONTEXT");
        command.env("PORTCULLIS_PLAYGROUND_PORTS", self.ports.range()).envs(self.options.env.iter().copied());
        match &self.options.node_program {
            Some(program) => command.env("PORTCULLIS_NODE", program),
            None => command.env_remove("PORTCULLIS_NODE"),
        };
        let options = LaunchOptions {
            nodes: Some(self.options.nodes),
            records_groups: Some(self.options.records_groups),
            rate_factor: self.options.rate_factor,
            backups: self.options.backups,
            restart: self.options.restart,
            portal: flags.contains(&"--portal-port"),
            flags: flags.iter().map(ToString::to_string).collect(),
        };
        let program = self.program.insert(self.launcher.start(command, &options).expect("the playground starts"));
        // More than three nodes are also rebalanced.
        let timeout = if self.options.nodes > 3 { START_MAX * 3 } else { START_MAX };
        program.wait_for("the playground serves", timeout, |_| self.launcher.is_ready().then_some(()));
    }

    /// A path in the test's temporary directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.temp.path().join(name)
    }

    /// The same as text.
    pub fn text_path(&self, name: &str) -> String {
        self.path(name).to_string_lossy().into_owned()
    }

    /// Writes a file in the test's temporary directory, and returns its path as text.
    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) -> String {
        std::fs::write(self.path(name), content).expect("the file is written");
        self.text_path(name)
    }

    /// The cluster's directory.
    pub fn data_dir(&self) -> PathBuf {
        self.launcher.data_dir.clone()
    }

    /// A node's directory.
    pub fn node_dir(&self, id: u64) -> PathBuf {
        self.launcher.node_dir(id)
    }

    /// A node's log.
    pub fn node_log(&self, id: u64) -> String {
        String::from_utf8_lossy(&std::fs::read(self.node_dir(id).join("log")).expect("a log")).into_owned()
    }

    /// The playground's output.
    pub fn output(&self) -> String {
        self.launcher.output()
    }

    fn ready(&self) -> Ready {
        self.launcher.ready().expect("a valid ready file")
    }

    /// The nodes, from the ready file.
    pub fn nodes(&self) -> Vec<Node> {
        self.ready().nodes
    }

    /// A node, from the ready file.
    pub fn node(&self, id: u64) -> Node {
        self.nodes().into_iter().find(|node| node.id == id).expect("a node of the cluster")
    }

    /// The context of the whole cluster.
    pub fn context(&self) -> Context {
        Context::read(&self.ready().context)
    }

    /// The command line with all endpoints.
    pub fn cli(&self) -> Cli {
        self.cli_with(&self.ready().context)
    }

    /// The command line of one of the playground's people.
    pub fn cli_as(&self, user: &str) -> Cli {
        self.cli_with(&self.path(&format!("data/context-{user}.json")))
    }

    /// Runs a command that needs two people. It must stay pending for the first user, and succeed for the second.
    #[track_caller]
    pub fn run_by_both(&self, [first, second]: [&str; 2], arguments: &[&str]) {
        self.cli_as(first).run(arguments).fails(7, &["second-person"]);
        self.cli_as(second).run(arguments).ok();
    }

    /// The command line with a context, on the playground's clock.
    pub fn cli_with(&self, context: &Path) -> Cli {
        Cli::with_context(context).by(self.options.clock.clone())
    }

    /// A program of the workspace, on the playground's clock.
    pub fn command(&self, name: &str) -> Command {
        self.on_its_clock(Command::new(binary(name)))
    }

    /// Any command, on the playground's clock.
    pub fn on_its_clock(&self, mut command: Command) -> Command {
        self.options.clock.iter().for_each(|clock| clock.run(&mut command));
        command
    }

    /// The command line with one node's endpoint alone.
    pub fn cli_of(&self, id: u64) -> Cli {
        let endpoints = Value::from(vec![self.node(id).grpc]);
        self.cli_with(&self.context().with(&format!("node-{id}"), "endpoints", endpoints).path)
    }

    /// A client with all endpoints.
    pub fn client(&self) -> Client {
        client_of(self.context().endpoints(), self.context().files(), DEADLINE)
    }

    /// An auditor's client.
    pub fn auditor(&self) -> Client {
        self.client_as("auditor", "audit")
    }

    /// An administrator's client.
    pub fn administrator(&self) -> Client {
        self.client_as("administrator", "administration")
    }

    pub fn client_as(&self, user: &str, purpose: &str) -> Client {
        let files = Context::read(&self.path(&format!("data/context-{user}.json"))).files();
        client_as(user, purpose, self.context().endpoints(), files, DEADLINE)
    }

    /// A client with one node's endpoint alone.
    pub fn client_of(&self, id: u64) -> Client {
        client_of(vec![self.node(id).grpc], self.context().files(), DEADLINE)
    }

    /// Starts another node with these flags, and returns its address once it answers. It is not a member yet.
    pub fn add_node(&self, id: u64, flags: &[&str]) -> String {
        let added = self.cli().json(&[&["playground", "add-node", &id.to_string()], flags].concat());
        assert_eq!((&added["id"], &added["pid"]), (&Value::from(id), &Value::from(self.node(id).pid)));
        let address = added["grpc"].as_str().expect("an address").to_string();
        // Wait for a response, not just an open port: on a busy machine a new node accepts connections seconds before
        // it answers them.
        wait_for("the new node answers", START_MAX, || (self.http(id, "/livez").0 == 200).then_some(address.clone()))
    }

    /// Kills a node with SIGKILL; the playground notices.
    pub fn kill(&self, id: u64) {
        let node = self.node(id);
        assert!(runs(node.pid), "node {id} (pid {}) does not run", node.pid);
        self.kill_if_running(id);
    }

    /// Whether a node's process runs.
    pub fn runs(&self, id: u64) -> bool {
        runs(self.node(id).pid)
    }

    /// Kills a node that may have stopped by itself.
    pub fn kill_if_running(&self, id: u64) {
        let node = self.node(id);
        if runs(node.pid) {
            send(node.pid, Signal::Kill);
        }
        self.disks.iter().for_each(Disk::unblock);
        wait_for("the killed node is gone", KILL_MAX, || (!runs(node.pid)).then_some(()));
    }

    /// Stops a node gracefully with SIGTERM. It stays down.
    pub fn stop_node(&self, id: u64) {
        let node = self.node(id);
        send(node.pid, Signal::Terminate);
        wait_for("the node stops", STOP_MAX, || (!runs(node.pid)).then_some(()));
    }

    /// The disk of a node.
    pub fn disk(&self, id: u64) -> &Disk {
        &self.disks[id as usize - 1]
    }

    /// Cuts a node's power after this many more disk changes, or once it stops making any, and then restores the power.
    /// The node stays down.
    pub fn cut_power(&self, id: u64, changes: u64, survives: Survives, rng: &mut Rng) {
        let pid = self.node(id).pid;
        self.power_off_after_changes(id, changes);
        self.kill(id);
        // The playground reads the node's log once more before it reports the exit. After that, the disk is unused.
        let ended = format!("node {id} (pid {pid}) ended");
        wait_for("the playground reports the exit", KILL_MAX, || self.output().contains(&ended).then_some(()));
        self.disk(id).power_on(survives, rng);
    }

    /// Cuts the power of all nodes once node `first` has made `changes` more changes, and restores it. All nodes stay
    /// down.
    pub fn cut_power_of_all(&mut self, first: u64, changes: u64, survives: Survives, rng: &mut Rng) {
        self.power_off_after_changes(first, changes);
        self.disks.iter().for_each(Disk::power_off);
        self.kill_all();
        self.disks.iter().for_each(|disk| disk.power_on(survives, rng));
    }

    fn power_off_after_changes(&self, id: u64, changes: u64) {
        let disk = self.disk(id);
        disk.power_off_after(changes);
        polled(POWER_OFF_MAX, || disk.is_off().then_some(()));
        disk.power_off();
    }

    /// Starts a node again that was killed; the ready file must know the new process.
    pub fn restart(&self, id: u64) {
        let id_text = id.to_string();
        // The playground notices a process's exit with a short delay.
        let ran = wait_for("the node is started again", KILL_MAX, || {
            let ran = self.cli().run(&["playground", "restart-node", &id_text]);
            (!ran.stderr.contains("is running")).then_some(ran)
        });
        let answer = ran.ok().json();
        assert_eq!(answer["id"], id);
        assert_eq!(answer["pid"], self.node(id).pid, "the ready file is up to date");
    }

    /// Stops a node gracefully, starts it again, and waits until it is ready.
    pub fn restart_gracefully(&self, id: u64) {
        self.stop_node(id);
        self.restart(id);
        self.wait_ready(id);
    }

    /// Copies the directories of the stopped nodes to `to/1`, `to/2` and so on.
    pub fn save_nodes(&self, to: &Path) {
        (1..=self.options.nodes).for_each(|id| copy_dir(&self.node_dir(id), &to.join(id.to_string())));
    }

    /// Replaces the directories of the stopped nodes with the copies from [`Self::save_nodes`].
    pub fn roll_back_nodes(&self, from: &Path) {
        for id in 1..=self.options.nodes {
            std::fs::remove_dir_all(self.node_dir(id)).expect("a directory");
            copy_dir(&from.join(id.to_string()), &self.node_dir(id));
        }
    }

    /// Waits until a node says over HTTP that it is ready.
    pub fn wait_ready(&self, id: u64) {
        let http = self.node(id).http;
        wait_for(&format!("node {id} is ready"), START_MAX, || (get(&http, "/readyz").0 == 200).then_some(()));
    }

    /// What a node answers over HTTP, with the status code.
    pub fn http(&self, id: u64, path: &str) -> (u16, String) {
        get(&self.node(id).http, path)
    }

    /// Waits until a running node leads the group, and returns it.
    pub fn leader_of(&self, group: &str) -> u64 {
        wait_for(&format!("{group} has a leader that runs"), START_MAX, || {
            let status = self.cli().json(&["cluster", "status"]);
            let leader = group_of(&status, group)["leader"].as_u64()?;
            runs(self.node(leader).pid).then_some(leader)
        })
    }

    /// A group's status at a node.
    pub fn group_at(&self, id: u64, group: &str) -> Value {
        group_of(&self.cli_of(id).json(&["cluster", "status"]), group)
    }

    /// Waits until every node has applied all record changes that any node has, so that local queries agree everywhere.
    /// Concurrent writes can make it time out.
    pub fn caught_up(&self) {
        self.every_node_has("applied");
    }

    /// Waits until every node's search index covers all record changes that any node has.
    pub fn indexed(&self) {
        self.every_node_has("indexed");
    }

    fn every_node_has(&self, field: &str) {
        let groups: Vec<String> = (0..self.options.records_groups).map(|number| format!("records-{number}")).collect();
        wait_for(&format!("every node has {field} all of the records"), START_MAX, || {
            let nodes = self.nodes();
            let views: Vec<Value> =
                nodes.iter().map(|node| self.cli_of(node.id).json(&["cluster", "status"])).collect();
            let everywhere = groups.iter().all(|group| {
                let number = |view: &Value, field: &str| group_of(view, group)[field].as_u64().expect("a number");
                let end = views.iter().map(|view| number(view, "last_log")).max();
                views.iter().all(|view| Some(number(view, field)) >= end)
            });
            everywhere.then_some(())
        });
    }

    /// Stops the playground as Ctrl-C does. It must exit successfully and leave no process.
    pub fn stop(&mut self) {
        let mut program = self.program.take().expect("a running playground");
        let status = program.stop(Signal::Interrupt, STOP_MAX).expect("the playground stops in time");
        assert!(status.success(), "{status}: {}", self.output());
        assert_eq!(processes_on(&self.data_dir()), [0_u32; 0], "processes were left behind");
        assert!(!self.launcher.is_ready(), "the ready file was left behind");
    }

    /// Kills every process at once, like a power cut of all machines except that the kernel's cache survives.
    pub fn kill_all(&mut self) {
        let program = self.program.take().expect("a running playground");
        let nodes = self.nodes();
        // Kill the nodes first, or they would stop gracefully when the playground exits.
        nodes.iter().for_each(|node| send(node.pid, Signal::Kill));
        send(program.pid(), Signal::Kill);
        self.disks.iter().for_each(Disk::unblock);
        drop(program);
        // An exiting process has no command line any more, but may still hold files.
        wait_for("all nodes are gone", KILL_MAX, || nodes.iter().all(|node| !runs(node.pid)).then_some(()));
        wait_for("all processes are gone", KILL_MAX, || processes_on(&self.data_dir()).is_empty().then_some(()));
        std::fs::remove_file(&self.launcher.ready_file).expect("a killed playground leaves its ready file");
    }
}

impl Drop for Playground {
    fn drop(&mut self) {
        // A graceful stop takes two seconds and is not checked here. Tests of it call `stop`.
        self.program = None;
        let left = processes_on(&self.data_dir());
        left.iter().for_each(|pid| send(*pid, Signal::Kill));
        // The disks are unmounted next, which requires that they are unused.
        self.disks.iter().for_each(Disk::unblock);
        polled(DROP_MAX, || left.iter().all(|pid| !runs(*pid)).then_some(()));
        if std::thread::panicking() {
            eprintln!("the playground said: {}", self.output());
            self.report_logs();
        }
    }
}

impl Playground {
    /// Prints the last lines of each node's log, to help diagnose a failure.
    fn report_logs(&self) {
        for id in 1..=self.options.nodes + 1 {
            let Ok(text) = std::fs::read(self.node_dir(id).join("log")) else { continue };
            let text = String::from_utf8_lossy(&text).into_owned();
            let lines: Vec<&str> = text.lines().rev().take(15).collect();
            eprintln!("node {id}:");
            lines.into_iter().rev().for_each(|line| eprintln!("  {line}"));
        }
    }
}

fn group_of(status: &Value, group: &str) -> Value {
    let groups = status["groups"].as_array().expect("groups");
    groups.iter().find(|one| one["group"] == group).cloned().unwrap_or_else(|| panic!("no group {group}: {status}"))
}

/// Status code and body of `GET`; 0 if there is no response.
pub fn get(http: &str, path: &str) -> (u16, String) {
    kit::get(http, path, Duration::from_secs(5)).unwrap_or_default()
}

/// The files of a directory and of those below it.
pub fn files_below(dir: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() { files.extend(files_below(&path)) } else { files.push(path) }
    }
    files
}

/// Copies a directory, as an operator would copy a stopped node.
pub fn copy_dir(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("a directory");
    for entry in std::fs::read_dir(from).expect("a directory") {
        let entry = entry.expect("an entry");
        let target = to.join(entry.file_name());
        match entry.file_type().expect("a type").is_dir() {
            true => copy_dir(&entry.path(), &target),
            false => drop(std::fs::copy(entry.path(), target).expect("copies")),
        }
    }
}
