//! `serve`: runs each section of the file as a process of its own, and restarts those that fail.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::{Output, note};
use cli_base::system::SystemClock;
use model::base::time::Clock;
use serde::Serialize;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use super::config::{Config, Kind, Section};
use super::folder::Folder;
use super::keys::{EVERY_MINUTES, FIRST_START, RUN_AS};
use super::program::{Exit, Program, finish};
use super::sections::{self, REFRESH_MINUTES};
use crate::child::{Backoff, Signals};
use crate::pki::requests::near_expiry;
use crate::playground::probe::is_ready;

const PROBE_EVERY: Duration = Duration::from_millis(100);
/// The delay before certificate renewal starts. It lets an authority in the same configuration start listening first,
/// so that the renewal does not warn that the authority is unreachable.
const RENEWAL_DELAY: Duration = Duration::from_secs(2);
const EXPIRY_EVERY: Duration = Duration::from_secs(24 * 60 * 60);
/// The capacity of the event channel. It is far more than can be pending, since each run of a process causes three
/// events and a restart follows only after a pause.
const EVENTS_MAX: usize = 1_024;

/// What happened to a section's process.
enum Event {
    Started(u32),
    /// It printed its first line.
    Listening,
    Exited,
    /// It is not restarted.
    NeedsOperator(Exit),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Starting,
    Up,
    Failed,
    GivenUp,
}

/// The line that says that `serve` is ready.
#[derive(Serialize)]
struct Ready {
    ready: bool,
    node: Option<String>,
    portal: Option<String>,
    /// The process ids.
    sections: BTreeMap<&'static str, u32>,
    failed: Vec<&'static str>,
    refresh_minutes: Option<u64>,
}

impl Ready {
    fn to_text(&self) -> String {
        let address_of = |name: &str| match name {
            "node" => self.node.as_ref(),
            "portal" => self.portal.as_ref(),
            _ => None,
        };
        let running = Kind::ALL.map(Kind::name).into_iter().filter(|name| self.sections.contains_key(name));
        let running = running.map(|name| address_of(name).map_or(name.to_string(), |url| format!("{name} at {url}")));
        let failed = self.failed.iter().map(|name| format!("{name} FAILED"));
        let refresh = self.refresh_minutes.map(|minutes| format!("refresh every {minutes} min"));
        format!("Portcullis is ready: {}", Vec::from_iter(running.chain(refresh).chain(failed)).join(", "))
    }
}

/// Processes that are stopped together.
struct Tier {
    tasks: JoinSet<()>,
    /// Dropping it stops them.
    stop: watch::Sender<()>,
}

impl Tier {
    fn new() -> Self {
        Self { tasks: JoinSet::new(), stop: watch::channel(()).0 }
    }

    async fn stop(mut self) {
        drop(self.stop);
        while self.tasks.join_next().await.is_some() {}
    }
}

struct Supervisor<'a> {
    file: &'a Path,
    config: &'a Config,
    node: Tier,
    others: Tier,
    /// The state and latest process id of every section except `[refresh]`.
    states: BTreeMap<&'static str, (State, u32)>,
}

/// Runs the sections of a file, or only some, until a signal or until the node needs an operator.
pub(crate) async fn run(file: &Path, only: &[Kind], output: Output) -> Result<(), CliError> {
    let config = selected(file, only)?;
    let _lock = Folder(config.dir.clone()).lock()?;
    let mut signals = Signals::new()?;
    let mut supervisor =
        Supervisor { file, config: &config, node: Tier::new(), others: Tier::new(), states: BTreeMap::new() };
    let result = tokio::select! {
        () = signals.any() => Ok(()),
        result = supervisor.run(output) => result,
    };
    // Stop the node last: the other processes may need it to finish their requests.
    supervisor.others.stop().await;
    supervisor.node.stop().await;
    result
}

fn selected(file: &Path, only: &[Kind]) -> Result<Config, CliError> {
    if !file.exists() {
        let remedy = "run `portcullis init` or `portcullis join` first, or name the file with --config";
        return Err(CliError::Usage(format!("there is no {}: {remedy}", file.display())));
    }
    let mut config = Config::read(file)?;
    if let Some(kind) = only.iter().find(|kind| config.section(**kind).is_none()) {
        return Err(CliError::flag("--only", format!("{} has no [{}]", file.display(), kind.name())));
    }
    config.sections.retain(|section| only.is_empty() || only.contains(&section.kind));
    if config.sections.is_empty() {
        return Err(CliError::Usage(format!("{}: has no section to run", file.display())));
    }
    if let Some(node) = config.section(Kind::Node) {
        for key in FIRST_START.into_iter().filter(|key| node.text(key).is_some()) {
            print_labelled(
                "serve",
                &format!("warning: {}:{}: remove it after this start", file.display(), node.place(key)),
            );
        }
    }
    Ok(config)
}

impl Supervisor<'_> {
    async fn run(&mut self, output: Output) -> Result<(), CliError> {
        let (sender, mut events) = mpsc::channel(EVENTS_MAX);
        let mut refresh = self.start_all(&sender)?;
        let http = self.config.section(Kind::Node).and_then(|node| node.text("http"));
        let mut is_announced = false;
        loop {
            if !is_announced && self.states.values().all(|(state, _)| *state != State::Starting) {
                is_announced = true;
                // Keep serving even if this line cannot be written.
                let _ = output.show(&self.ready(), Ready::to_text);
                if let Some((program, every)) = refresh.take() {
                    self.others.tasks.spawn(repeat(program, every, self.others.stop.subscribe()));
                }
            }
            let awaits_node = self.states.get(Kind::Node.name()).is_some_and(|it| it.0 == State::Starting);
            tokio::select! {
                Some((kind, event)) = events.recv() => self.handle(kind, event)?,
                () = ready_at(http.as_deref().unwrap_or_default()), if awaits_node => self.set(Kind::Node, State::Up),
            }
        }
    }

    /// Starts nothing unless every program and user is found. Returns the refresh, which waits until the node is ready.
    fn start_all(&mut self, events: &mpsc::Sender<(Kind, Event)>) -> Result<Option<(Program, Duration)>, CliError> {
        let mut programs = Vec::new();
        for section in &self.config.sections {
            let program = Program::of(self.config, section)?.with_user(section).map_err(|cause| {
                CliError::Usage(format!("{}:{}: {cause}", self.file.display(), section.place(RUN_AS)))
            })?;
            programs.push((section, program.renewal(section)?, program));
        }
        let mut refresh = None;
        for (section, renewal, program) in programs {
            if let Some(renewal) = renewal {
                let mut stop = self.others.stop.subscribe();
                self.others.tasks.spawn(async move {
                    if pause(RENEWAL_DELAY, &mut stop).await {
                        keep_running(renewal, None, stop).await;
                    }
                });
            }
            if let Some(file) = self.config.path(section.kind, "https-certificate") {
                self.others.tasks.spawn(watch_expiry(file, self.others.stop.subscribe()));
            }
            if section.kind == Kind::Refresh {
                self.others.tasks.spawn(keep_running(program.learner(), None, self.others.stop.subscribe()));
                let every = Duration::from_secs(60 * minutes(section));
                refresh = Some((program.repeated(every), every));
                continue;
            }
            let tier = if section.kind == Kind::Node { &mut self.node } else { &mut self.others };
            tier.tasks.spawn(keep_running(program, Some((section.kind, events.clone())), tier.stop.subscribe()));
            self.states.insert(section.kind.name(), (State::Starting, 0));
        }
        Ok(refresh)
    }

    fn set(&mut self, kind: Kind, state: State) {
        self.states.entry(kind.name()).and_modify(|it| it.0 = state);
    }

    fn handle(&mut self, kind: Kind, event: Event) -> Result<(), CliError> {
        match event {
            Event::Started(pid) => {
                self.states.entry(kind.name()).and_modify(|it| it.1 = pid);
            }
            // A node counts as up only once its readiness probe succeeds, however often it restarts before then.
            Event::Listening | Event::Exited if kind == Kind::Node => {}
            Event::Listening => self.set(kind, State::Up),
            Event::Exited => self.set(kind, State::Failed),
            Event::NeedsOperator(exit) => {
                self.set(kind, State::GivenUp);
                let cause = exit.cause();
                let place = self.config.section(kind).map(|section| section.locate_error(&self.config.dir, &cause));
                let fault = format!("{}:{}: {cause}", self.file.display(), place.unwrap_or_default());
                if kind == Kind::Node || self.states.values().all(|(state, _)| *state == State::GivenUp) {
                    return Err(CliError::Usage(fault));
                }
                print_labelled("serve", &format!("{} is not restarted until `serve` is: {fault}", kind.name()));
            }
        }
        Ok(())
    }

    fn ready(&self) -> Ready {
        let is_up = |(_, (state, _)): &(&&'static str, &(State, u32))| *state == State::Up;
        Ready {
            ready: true,
            node: self.config.section(Kind::Node).and_then(|node| node.text("listen")),
            portal: self.config.section(Kind::Portal).and_then(sections::url),
            sections: self.states.iter().filter(is_up).map(|(name, (_, pid))| (*name, *pid)).collect(),
            failed: self.states.iter().filter(|it| !is_up(it)).map(|(name, _)| *name).collect(),
            refresh_minutes: self.config.section(Kind::Refresh).map(minutes),
        }
    }
}

fn minutes(refresh: &Section) -> u64 {
    refresh.text(EVERY_MINUTES).and_then(|text| text.parse().ok()).unwrap_or(REFRESH_MINUTES)
}

async fn ready_at(http: &str) {
    while !is_ready(http).await {
        tokio::time::sleep(PROBE_EVERY).await;
    }
}

fn print_labelled(label: &str, line: &str) {
    note(format!("{label:<13} | {line}"));
}

/// Whether a restart cannot help: a wrong setting or, for a node, another node's data or the wrong key. A node with damaged
/// data (3) is restarted, since it repairs itself then, and `cluster readmit` waits for that.
fn needs_operator(kind: Option<Kind>, code: Option<i32>) -> bool {
    code == Some(2) || (code == Some(4) && kind == Some(Kind::Node))
}

/// Waits, unless the tier is stopped first. Returns whether to go on.
async fn pause(time: Duration, stop: &mut watch::Receiver<()>) -> bool {
    tokio::time::timeout(time, stop.changed()).await.is_err()
}

/// Runs a program, and again after each failure. `report` is absent for a helper, whose state is only logged.
async fn keep_running(
    program: Program,
    report: Option<(Kind, mpsc::Sender<(Kind, Event)>)>,
    mut stop: watch::Receiver<()>,
) {
    let (label, mut backoff) = (program.label.as_str(), Backoff::default());
    // The receiver is gone once `serve` is stopping.
    let notify = |event: Event| {
        if let Some((kind, events)) = &report {
            let _ = events.try_send((*kind, event));
        }
    };
    loop {
        let begun = Instant::now();
        let how = match program.start() {
            Err(error) => format!("did not start: {error}"),
            Ok(process) => {
                let (pid, mut is_first) = (process.id().unwrap_or_default(), true);
                print_labelled("serve", &format!("started {label} (pid {pid})"));
                notify(Event::Started(pid));
                let on_stdout = |line: String| {
                    print_labelled(label, &line);
                    if std::mem::take(&mut is_first) {
                        notify(Event::Listening);
                    }
                };
                let exit = finish(process, stop.changed(), on_stdout, |line: &str| print_labelled(label, line)).await;
                if stop.has_changed().is_err() {
                    return print_labelled("serve", &format!("stopped {label} ({})", exit.how));
                }
                if needs_operator(report.as_ref().map(|(kind, _)| *kind), exit.code) {
                    print_labelled("serve", &format!("{label} exited ({}) and needs an operator", exit.how));
                    return notify(Event::NeedsOperator(exit));
                }
                format!("exited ({})", exit.how)
            }
        };
        let wait = backoff.after(begun.elapsed());
        print_labelled("serve", &format!("{label} {how}; restarting it in {:.1} s", wait.as_secs_f64()));
        notify(Event::Exited);
        if !pause(wait, &mut stop).await {
            return;
        }
    }
}

/// Warns daily about a certificate for browsers or partners, which the authority does not renew.
async fn watch_expiry(file: PathBuf, mut stop: watch::Receiver<()>) {
    loop {
        if let Some(expiry) = near_expiry(&file, SystemClock.now()) {
            print_labelled("serve", &format!("warning: {expiry}; replace it and its key"));
        }
        if !pause(EXPIRY_EVERY, &mut stop).await {
            return;
        }
    }
}

/// Runs a program to its end at intervals, whatever its result.
async fn repeat(program: Program, every: Duration, mut stop: watch::Receiver<()>) {
    let label = program.label.as_str();
    loop {
        let failure = match program.start() {
            Err(error) => Some(error.to_string()),
            Ok(process) => {
                let on_stdout = |line: String| print_labelled(label, &line);
                let exit = finish(process, stop.changed(), on_stdout, |line: &str| print_labelled(label, line)).await;
                (exit.code != Some(0)).then_some(exit.how)
            }
        };
        if let Some(failure) = failure.filter(|_| stop.has_changed().is_ok()) {
            print_labelled(
                "serve",
                &format!("{label} failed ({failure}); it runs again in {} min", every.as_secs() / 60),
            );
        }
        if !pause(every, &mut stop).await {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wrong_setting_or_a_foreign_data_directory_ends_the_restarts() {
        let codes = [None, Some(0), Some(1), Some(2), Some(3), Some(4)];
        let ends = |kind| codes.map(|code| needs_operator(Some(kind), code));
        assert_eq!(ends(Kind::Node), [false, false, false, true, false, true]);
        // For the other sections, exit code 4 means that no node answered.
        assert_eq!(ends(Kind::Portal), [false, false, false, true, false, false]);
    }
}
