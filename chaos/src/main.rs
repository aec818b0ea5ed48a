//! The command line of the simulation.

use std::io::{Read, Write};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use chaos::bugs;
use chaos::code_marks::{self, CodeMarks};
use chaos::family::{self, Family};
use chaos::ledger::Ledger;
use chaos::minimise;
use chaos::outcome::Outcome;
use chaos::pool::{self, Job};
use chaos::topics::{self, Topic};
use chaos::totals::Totals;
use chaos::trace::Trace;
use chaos::world::World;
use clap::{Parser, Subcommand};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Simulates whole clusters under faults, and checks each run against every guarantee.
///
/// A seed stands for a world: nodes, regions, clients, faults. The same seed gives the same run, bit for bit, on every
/// machine. Exit codes: 0 every guarantee held, 1 one was violated, 2 wrong usage.
#[derive(Parser)]
#[command(name = "chaos")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

/// Which worlds to take.
#[derive(clap::Args, Clone, Copy, Default)]
struct Selection {
    /// The family of the worlds. A first seed below its range counts from the start of that range
    #[arg(long, value_enum, default_value_t)]
    family: Family,
    /// Only sharded worlds, which start at seed 10101
    #[arg(long)]
    sharded: bool,
    /// Only worlds that are not sharded
    #[arg(long, conflicts_with = "sharded")]
    unsharded: bool,
    /// Only worlds with this topic, which start at seed 30001
    #[arg(long, value_parser = topics::find)]
    topic: Option<&'static Topic>,
}

impl Selection {
    /// The first `count` seeds of such worlds, from `first` on.
    fn seeds(self, first: u64, count: u64) -> impl Iterator<Item = u64> {
        let range = self.family.seeds();
        let first = if first < range.start { range.start + first } else { first };
        let lowest = [(self.sharded, chaos::sharding::FIRST_SEED), (self.topic.is_some(), topics::FIRST_SEED)];
        let first = lowest.into_iter().filter_map(|(applies, seed)| applies.then_some(seed)).fold(first, u64::max);
        let admits = move |world: World| {
            (if world.sharded.is_some() { !self.unsharded } else { !self.sharded })
                && self.topic.is_none_or(|topic| world.has_topic(topic.name))
        };
        // Some selections have no world at all, and the newest topic has none among the lower seeds.
        let end = first.max(topics::airport::FIRST_SEED).saturating_add(count.saturating_mul(2_000));
        let family = Family::of(first);
        (first..end)
            .take_while(move |seed| Family::of(*seed) == family)
            .filter(move |seed| admits(World::of(*seed)))
            .take(count as usize)
    }
}

#[derive(Subcommand)]
enum Command {
    /// Runs many seeds, one process per CPU, until one fails. Skips seeds that this binary has already passed
    Run {
        /// How many seeds
        #[arg(long)]
        seeds: u64,
        /// The first of them
        #[arg(long, default_value_t = 1)]
        first_seed: u64,
        /// Start no more seeds after this many minutes
        #[arg(long)]
        minutes: Option<u64>,
        /// Go on after a seed has failed
        #[arg(long)]
        keep_going: bool,
        #[command(flatten)]
        only: Selection,
    },
    /// Runs one seed, and prints its world and the hash of its trace
    Replay {
        seed: u64,
        /// Print the trace itself to standard error
        #[arg(long)]
        verbose: bool,
        /// Print what the nodes and openraft log, by a filter such as `portcullis=debug,openraft=debug`
        #[arg(long)]
        log: Option<String>,
        /// Enable this injected bug
        #[arg(long)]
        bug: Option<String>,
    },
    /// Looks for fewer faults and operations with which a failing seed still fails, and writes them as a scenario
    Minimize {
        seed: u64,
        /// Where the scenario goes
        #[arg(long, default_value = "scenario.json")]
        output: String,
        /// Enable this injected bug
        #[arg(long)]
        bug: Option<String>,
    },
    /// Runs a world from a file
    Scenario {
        file: String,
        /// Print the trace to standard error
        #[arg(long)]
        verbose: bool,
        /// As for `replay`
        #[arg(long)]
        log: Option<String>,
        /// Enable this injected bug
        #[arg(long)]
        bug: Option<String>,
    },
    /// Enables each injected bug in turn and runs its recorded seed, then others until an oracle catches it
    Bugs {
        /// Only these, by name
        names: Vec<String>,
        /// Only this many bugs, a different subset each day
        #[arg(long)]
        rotate: Option<usize>,
        /// Write the seeds that caught them to this file, usually chaos/bug-seeds.txt
        #[arg(long, value_name = "FILE")]
        record: Option<std::path::PathBuf>,
    },
    /// Prints the world of a seed as a scenario
    World { seed: u64 },
    /// Runs each seed in two processes and compares the hashes of their traces (Replayable)
    Twice {
        #[command(flatten)]
        only: Selection,
        #[arg(long, default_value_t = 20)]
        seeds: u64,
        #[arg(long, default_value_t = 1)]
        first_seed: u64,
    },
    /// Runs seeds, and mutations of the worlds that reached a new coverage mark
    Explore {
        /// How many worlds to run
        #[arg(long)]
        runs: u64,
        #[arg(long, default_value_t = 1)]
        first_seed: u64,
        /// Where kept and failed worlds are written. A later search begins with the kept ones
        #[arg(long, value_name = "DIR", default_value = "target/chaos-corpus")]
        corpus: std::path::PathBuf,
        #[command(flatten)]
        only: Selection,
    },
    /// Runs seeds for hours
    Soak {
        #[arg(long)]
        hours: f64,
        #[arg(long, default_value_t = 1_000_000)]
        first_seed: u64,
    },
    /// Prints the coverage marks reached by the seeds that this binary has passed
    Report {
        #[command(flatten)]
        only: Selection,
        #[arg(long, default_value_t = 500)]
        seeds: u64,
        #[arg(long, default_value_t = 1)]
        first_seed: u64,
    },
    /// Runs one seed for another process and prints its outcome as JSON
    #[command(hide = true)]
    One {
        seed: u64,
        #[arg(long)]
        bug: Option<String>,
        #[arg(long)]
        world_on_stdin: bool,
    },
}

fn main() -> ExitCode {
    match run(Arguments::parse().command) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("chaos: {error}");
            ExitCode::from(2)
        }
    }
}

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

fn run(command: Command) -> Result<bool> {
    match command {
        Command::Run { seeds, first_seed, minutes, keep_going, only } => {
            let until = minutes.map(|minutes| Instant::now() + Duration::from_secs(60 * minutes));
            run_seeds(first_seed, only, Some(seeds), until, keep_going)
        }
        Command::Soak { hours, first_seed } => {
            let until = Instant::now() + Duration::from_secs_f64(hours * 3_600.0);
            run_seeds(first_seed, Selection::default(), None, Some(until), false)
        }
        Command::Explore { runs, first_seed, corpus, only } => {
            chaos::explore::explore(only.seeds(first_seed, runs), runs, &corpus)
        }
        Command::Replay { seed, verbose, log, bug } => replay(World::of(seed), verbose, log, bug),
        Command::Scenario { file, verbose, log, bug } => {
            let world =
                serde_json::from_str(&std::fs::read_to_string(&file).map_err(|error| format!("{file}: {error}"))?);
            replay(world.map_err(|error| format!("{file}: {error}"))?, verbose, log, bug)
        }
        Command::Minimize { seed, output, bug } => {
            let Some(world) = minimise::minimise(World::of(seed), bug)? else {
                print_line(&format!("seed {seed} does not fail"))?;
                return Ok(false);
            };
            std::fs::write(&output, serde_json::to_string_pretty(&world)? + "\n")?;
            print_line(&format!("{world}\nwritten to {output}; run it with: chaos scenario {output}"))?;
            Ok(true)
        }
        Command::Bugs { names, rotate, record } => bugs::catch_all(&names, rotate, record.as_deref()),
        Command::World { seed } => {
            print_line(&serde_json::to_string_pretty(&World::of(seed))?)?;
            Ok(true)
        }
        Command::Report { seeds, first_seed, only } => report(first_seed, only, seeds),
        Command::Twice { seeds, first_seed, only } => check_determinism(first_seed, only, seeds),
        Command::One { seed, bug, world_on_stdin } => {
            plant(bug)?;
            let world = if world_on_stdin {
                let mut text = String::new();
                std::io::stdin().read_to_string(&mut text)?;
                serde_json::from_str(&text)?
            } else {
                World::of(seed)
            };
            let trace = Trace::default();
            CodeMarks::install(&trace, None);
            let outcome = Outcome::of(world, trace);
            print_line(&serde_json::to_string(&outcome)?)?;
            Ok(true)
        }
    }
}

/// Prints a line to standard output, which other programs may parse.
fn print_line(line: &str) -> std::io::Result<()> {
    let mut out = std::io::stdout().lock();
    writeln!(out, "{line}")?;
    out.flush()
}

fn plant(bug: Option<String>) -> Result<()> {
    if let Some(name) = bug {
        bugs::find(&name)?.plant();
    }
    Ok(())
}

fn replay(world: World, verbose: bool, log: Option<String>, bug: Option<String>) -> Result<bool> {
    plant(bug)?;
    let log = log.map(tracing_subscriber::EnvFilter::try_new).transpose()?;
    print_line(&world.to_string())?;
    let trace = if verbose { Trace::written(Box::new(std::io::stderr())) } else { Trace::default() };
    CodeMarks::install(&trace, log);
    let outcome = Outcome::of(world, trace);
    for (mark, count) in outcome.marks.iter().filter(|(mark, _)| verbose || !mark.starts_with(code_marks::PREFIX)) {
        print_line(&format!("{count:>8} {mark}"))?;
    }
    for broken in &outcome.broken {
        print_line(&format!("broken: {} at {} ms: {}", broken.promise, broken.at_ms, broken.what))?;
    }
    print_line(&format!("{} ms simulated in {} ms", outcome.simulated_ms, outcome.real_ms))?;
    print_line(&format!("trace hash: {}", outcome.trace_hash))?;
    Ok(outcome.passed())
}

fn run_seeds(
    first_seed: u64,
    only: Selection,
    seeds: Option<u64>,
    until: Option<Instant>,
    keep_going: bool,
) -> Result<bool> {
    let mut ledger = Ledger::open()?;
    let mut totals = Totals::default();
    let mut failed = Vec::new();
    let all = || only.seeds(first_seed, seeds.unwrap_or(u64::MAX));
    let known: Vec<u64> = all().take_while(|seed| seeds.is_some() || ledger.passed(*seed).is_some()).collect();
    if seeds.is_some() && known.is_empty() {
        return Err("no world fits this selection".into());
    }
    for seed in known.iter().filter(|seed| ledger.passed(**seed).is_some()) {
        ledger.passed(*seed).into_iter().for_each(|outcome| totals.add(outcome));
    }
    if totals.seeds > 0 {
        print_line(&format!("{} seeds were passed by this program before ({})", totals.seeds, ledger.path.display()))?;
    }
    let passed: std::collections::BTreeSet<u64> =
        known.into_iter().filter(|seed| ledger.passed(*seed).is_some()).collect();
    let jobs = all()
        .filter(|seed| !passed.contains(seed))
        .take_while(|_| until.is_none_or(|until| Instant::now() < until))
        .map(Job::seed);
    let mut problem: std::io::Result<()> = Ok(());
    pool::run(jobs, |job, outcome| {
        if !outcome.passed() {
            problem = print_broken(&outcome);
            failed.push(outcome.seed);
            return keep_going && problem.is_ok();
        }
        totals.add(&outcome);
        problem = ledger.note(&outcome);
        if problem.is_ok() && totals.seeds.is_multiple_of(25) {
            problem = print_line(&format!("seed {}: {}", job.seed, totals.line()));
        }
        problem.is_ok()
    })?;
    problem?;
    print_line(&totals.line())?;
    for seed in &failed {
        print_line(&format!(
            "seed {seed} FAILED; replay it with: cargo run --profile optimised -p chaos -- replay {seed} --verbose"
        ))?;
    }
    Ok(failed.is_empty())
}

fn print_broken(outcome: &Outcome) -> std::io::Result<()> {
    outcome.broken.iter().try_for_each(|broken| {
        print_line(&format!(
            "seed {}: broken: {} at {} ms: {}",
            outcome.seed, broken.promise, broken.at_ms, broken.what
        ))
    })
}

fn check_determinism(first_seed: u64, only: Selection, seeds: u64) -> Result<bool> {
    let mut first: std::collections::BTreeMap<u64, Outcome> = Default::default();
    let (mut equal, mut different) = (0, Vec::new());
    pool::run(only.seeds(first_seed, seeds).flat_map(|seed| [Job::seed(seed), Job::seed(seed)]), |job, outcome| {
        match first.remove(&job.seed) {
            None => drop(first.insert(job.seed, outcome)),
            Some(other) if !outcome.trace_hash.is_empty() && other.trace_hash == outcome.trace_hash => equal += 1,
            Some(_) => different.push(job.seed),
        }
        true
    })?;
    print_line(&format!("{equal} pairs of equal hashes, {} different", different.len()))?;
    for seed in &different {
        print_line(&format!("seed {seed} DIFFERS: compare `replay {seed} --verbose` of two processes"))?;
    }
    Ok(different.is_empty() && equal == seeds)
}

fn report(first_seed: u64, only: Selection, seeds: u64) -> Result<bool> {
    let ledger = Ledger::open()?;
    let mut totals = Totals::default();
    only.seeds(first_seed, seeds).filter_map(|seed| ledger.passed(seed)).for_each(|outcome| totals.add(outcome));
    if totals.seeds == 0 {
        print_line(
            "this program has passed none of these seeds yet; run them first: cargo run --profile optimised -p chaos -- run --seeds 500",
        )?;
        return Ok(false);
    }
    print_line(&totals.line())?;
    print_line(&format!("{:>8} {:>10}  reached", "seeds", "times"))?;
    for (mark, (seeds, times)) in &totals.marks {
        print_line(&format!("{seeds:>8} {times:>10}  {mark}"))?;
    }
    let missing_of =
        |marks: &[&'static str]| Vec::from_iter(marks.iter().copied().filter(|it| !totals.marks.contains_key(*it)));
    let missing = match (only.topic, only.family) {
        (Some(topic), _) => missing_of(topic.marks),
        (None, Family::Swarm) => missing_of(family::swarm::MARKS),
        (None, Family::Beyond) => missing_of(family::beyond::MARKS),
        (None, Family::Raft) => missing_of(family::raft_only::MARKS),
        (None, Family::Standard) if only.sharded => missing_of(chaos::marks::SHARDED),
        (None, Family::Standard) => chaos::marks::missing(&totals),
    };
    for mark in &missing {
        print_line(&format!("{:>8} {:>10}  {mark}: NOT REACHED", 0, 0))?;
    }
    Ok(missing.is_empty())
}
