//! What one dishonest person can do alone: random sequences of all calls, by each built-in role, on a new installation.
//!
//! A sequence depends only on its seed, its profile and role, and the service declarations. It names records and
//! versions by placeholders (`insider.rs`), so it can be repeated although IDs differ. `CONTRIBUTING.md` lists the
//! environment variables that select what is run.

mod account;
mod api;
mod blinding;
mod generator;
mod insider;
mod installation;
mod reading;
mod records;
mod schemes;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{env, fmt, thread};

use model::access::team::BuiltInRole;
use model::base::known_bugs;

use generator::Generator;
use insider::Step;

const SEED: &str = "PROPTEST_RNG_SEED";
const LONG: &str = "PORTCULLIS_LONG";
const WORLD: &str = "PORTCULLIS_WORLD";
const STEPS: &str = "PORTCULLIS_STEPS";
const CALLS: &str = "PORTCULLIS_CALLS";
const BUG: &str = "PORTCULLIS_INJECT_BUG";

const LONG_SEEDS: u64 = 5;
/// Worlds that run at once. Each spends much of its time waiting.
const THREADS: usize = 4;
/// Failed worlds whose calls are printed.
const PRINTED_MAX: usize = 3;

/// One installation, and the role of its dishonest user.
#[derive(Clone, Copy)]
struct World {
    seed: u64,
    small_team: bool,
    role: BuiltInRole,
}

impl fmt::Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", if self.small_team { "small-team" } else { "standard" }, self.role)
    }
}

impl World {
    fn generator(self) -> Generator {
        Generator::new(self.seed, &self.to_string())
    }
}

/// What happened in a world.
#[derive(Default)]
struct Report {
    /// The violations that were found. Any of them fails the test.
    findings: Vec<String>,
    /// The calls that passed authorisation and input validation.
    log: Vec<String>,
    /// The calls and situations that were reached. They show that the sequence was not simply refused throughout.
    reached: BTreeSet<String>,
    /// By call and error code.
    outcomes: BTreeMap<(String, String), Outcome>,
}

#[derive(Default)]
struct Outcome {
    count: usize,
    time: Duration,
    /// The text of one such error.
    example: String,
}

/// The steps to run, with their numbers.
fn selected(steps: Vec<Step>) -> impl Iterator<Item = (usize, Step)> {
    let only: Option<BTreeSet<usize>> = env::var(STEPS)
        .ok()
        .map(|list| list.split(',').map(|it| it.trim().parse().expect("a step's number")).collect());
    steps.into_iter().enumerate().filter(move |(number, _)| only.as_ref().is_none_or(|only| only.contains(number)))
}

/// Runs the worlds of each seed. Fails on any finding, or if something in `expected` was reached in none of them.
fn check(test: &str, worlds_of: fn(u64) -> Vec<World>, run: fn(World, &mut Report), expected: &[&str]) {
    known_bugs::inject_if_able(|| env::var(BUG).ok());
    let first: u64 = env::var(SEED).map_or(1, |seed| seed.parse().expect("a seed"));
    let seeds = if env::var_os(LONG).is_some() { LONG_SEEDS } else { 1 };
    let mut worlds = Vec::from_iter((first..first + seeds).flat_map(worlds_of));
    if let Ok(only) = env::var(WORLD) {
        worlds.retain(|world| world.to_string().contains(&only));
    }
    assert!(!worlds.is_empty(), "{WORLD} names no profile and role");
    let reports = run_all(worlds, run);
    if env::var_os(CALLS).is_some() {
        print_outcomes(&reports);
    }

    let mut failure = Vec::new();
    let failed = || reports.iter().filter(|(_, report)| !report.findings.is_empty());
    for (world, report) in failed() {
        failure.push(format!("{SEED}={} {WORLD}={world} cargo test --workspace --test nodes {test}", world.seed));
        failure.extend(report.findings.iter().map(|finding| format!("    {finding}")));
    }
    if env::var_os(WORLD).is_none() && env::var_os(STEPS).is_none() {
        let missed = expected.iter().filter(|it| !reports.iter().any(|(_, report)| report.reached.contains(**it)));
        failure.extend(missed.map(|it| format!("never reached with {SEED}={first}: {it} (see {CALLS}=1)")));
    }
    for (world, report) in failed().take(PRINTED_MAX) {
        failure.push(format!("\nThe calls of {world}, seed {}. {STEPS}=N,M runs only those steps.", world.seed));
        failure.extend(report.log.iter().cloned());
    }
    assert!(failure.is_empty(), "{}", failure.join("\n"));
}

fn run_all(worlds: Vec<World>, run: fn(World, &mut Report)) -> Vec<(World, Report)> {
    let (waiting, reports) = (Mutex::new(worlds), Mutex::new(Vec::new()));
    let next = || waiting.lock().unwrap().pop();
    thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                while let Some(world) = next() {
                    let (begun, mut report) = (Instant::now(), Report::default());
                    if catch_unwind(AssertUnwindSafe(|| run(world, &mut report))).is_err() {
                        report.findings.push("it ended early with a panic, which is printed above".into());
                    }
                    eprintln!("{world}, seed {}: {:.1?}", world.seed, begun.elapsed());
                    reports.lock().unwrap().push((world, report));
                }
            });
        }
    });
    let mut reports = reports.into_inner().unwrap();
    reports.sort_by_key(|(world, _)| (world.seed, world.role, world.small_team));
    reports
}

fn print_outcomes(reports: &[(World, Report)]) {
    let mut all = BTreeMap::<&(String, String), Outcome>::new();
    for (key, outcome) in reports.iter().flat_map(|(_, report)| &report.outcomes) {
        let sum = all.entry(key).or_default();
        sum.count += outcome.count;
        sum.time += outcome.time;
        sum.example.clone_from(&outcome.example);
    }
    for ((call, code), Outcome { count, time, example }) in all {
        eprintln!("{call:<36} {code:<22} {count:>5} {:>6} ms  {example:.140}", time.as_millis());
    }
    let reached = BTreeSet::from_iter(reports.iter().flat_map(|(_, report)| &report.reached));
    eprintln!("reached: {reached:?}");
}

/// Asserts that a test reports this finding when a bug is injected. An injected bug affects a whole process, so this
/// starts a new one.
fn catches(test: &str, bug: &str, world: &str, finding: &str) {
    if !known_bugs::COMPILED_IN {
        panic!("only a build with --workspace has the bug {bug}");
    }
    let mut command = Command::new(env::current_exe().unwrap());
    command.arg(test).envs([(BUG, bug), (WORLD, world), (SEED, "1")]).env_remove(LONG).env_remove(STEPS);
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && text.contains(finding), "{bug} was not caught:\n{text}");
}
