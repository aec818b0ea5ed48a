//! `national`: a country's ports, users, lookouts and stolen documents on one machine, at the national peak of
//! travellers.
//!
//! Three core nodes and one port are real processes. The other ports are mirror clients in this process, which receive
//! what a port receives and drop it. The rate limits are the playground's raised ones.

mod describe;
mod loading;
mod results;
mod soak;
mod stand_ins;
mod windows;

use std::path::Path;
use std::time::{Duration, Instant};

use client::Client;
use generator::Population;
use serde::Serialize;

use crate::args::Args;
use crate::border::shuffled_calls;
use crate::cluster::{Cluster, Mode, NODES};
use crate::error::BenchError;
use crate::output::{measuring, note};
use crate::phases::users::Roster;
use crate::phases::users::sessions::SignIns;
use crate::prepared::{Recipe, Store};
use crate::settle::{settle, until_pointed};
use crate::work::Supply;
use loading::{Footprint, Loaded};
use soak::{Setup, Soak, Timetable};
use stand_ins::StandIns;
use windows::{Changes, Idle, Peak, Windows};

/// The size of a country, or of a run.
#[derive(Debug, Clone, Copy, Serialize)]
struct Size {
    ports: u32,
    users: u32,
    lookouts: u32,
    documents: u32,
    travellers_per_second: u32,
}

const NATIONAL: Size =
    Size { ports: 328, users: 90_000, lookouts: 1_000_000, documents: 10_000_000, travellers_per_second: 51 };

/// The flags of this phase. It also takes `--accounts`, `--active` and `--border`, and with `--soak`, `--expired`.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Phase national")]
pub struct NationalFlags {
    /// Ports, of which one is a real node.
    #[arg(long, default_value_t = NATIONAL.ports, value_name = "N", value_parser = clap::value_parser!(u32).range(2..=2_000))]
    national_ports: u32,
    /// Records groups.
    #[arg(long, default_value_t = 16, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    national_groups: u16,
    /// Lookouts to load, besides those of --border.
    #[arg(long, default_value_t = NATIONAL.lookouts, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    lookouts: u32,
    /// Stolen documents to load. The load ends earlier when the disk or the memory has no room for more. With
    /// --keep, it goes on from those that earlier runs have loaded.
    #[arg(long, default_value_t = NATIONAL.documents, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(100..=100_000_000))]
    documents: u32,
    /// Travellers a second.
    #[arg(long, default_value_t = NATIONAL.travellers_per_second, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=10_000))]
    travellers: u32,
    /// Instead of the short windows, run the peak this long (an hour without a value) beside list refreshes, backups
    /// and a purge, and say whether memory, disk per crossing and p99 stay flat.
    #[arg(long, value_name = "MINUTES", num_args = 0..=1, default_missing_value = "60")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=480))]
    soak: Option<u64>,
    /// The time of each row of --soak.
    #[arg(long, default_value_t = 300, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3_600))]
    soak_span: u64,
}

/// What was measured.
#[derive(Debug, Serialize)]
struct Measured {
    size: Size,
    groups: u16,
    loaded: Loaded,
    sign_in_seconds: f64,
    one_port: Idle,
    all_ports: Idle,
    /// How fast new lookouts reach all ports. None if that measurement failed.
    changes: Option<Changes>,
    through_port: Peak,
    at_core: Peak,
    /// Whether the session that was idle longest still worked at the end.
    oldest_session_live: bool,
    footprint: Footprint,
}

/// The measurements, and what follows from them for the national size.
#[derive(Debug, Serialize)]
pub struct Sizing {
    measured: Measured,
    lines: Vec<results::Line>,
}

impl Sizing {
    /// Failed calls and windows.
    fn errors(&self) -> u64 {
        let Measured { through_port, at_core, oldest_session_live, changes, .. } = &self.measured;
        through_port.errors() + at_core.errors() + u64::from(!oldest_session_live) + u64::from(changes.is_none())
    }
}

/// The result of the short windows, or of `--soak`.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum National {
    Sizing(Box<Sizing>),
    Soak { soak: Box<Soak> },
}

impl National {
    /// Failed calls, windows and jobs.
    pub fn errors(&self) -> u64 {
        match self {
            Self::Sizing(sizing) => sizing.errors(),
            Self::Soak { soak } => soak.errors(),
        }
    }
}

/// Formats the results as tables.
pub fn to_text(national: &National) -> String {
    match national {
        National::Sizing(sizing) => results::to_text(sizing),
        National::Soak { soak } => soak::to_text(soak),
    }
}

/// The clients of the officers who work lanes.
struct Lanes {
    /// All of them, signed in at the core nodes.
    at_core: Vec<Client>,
    /// Those of the real port, signed in at its node.
    at_port: Vec<Client>,
}

impl Lanes {
    async fn sign_in(cluster: &Cluster, sign_ins: &SignIns<'_>, roster: Roster) -> Result<Self, BenchError> {
        let at_core = sign_ins.sign_in_active(|_| "primary").await?;
        let of_first_port = (0..roster.active).step_by(roster.ports as usize);
        let at_port = sign_ins.sign_in_at(&cluster.nodes()[NODES..], of_first_port, |_| "primary").await?;
        Ok(Self { at_core, at_port })
    }
}

/// Prints raw figures at once, so that a later failure does not lose them.
fn noted<T: Serialize>(name: &str, figures: T) -> T {
    note(format!("{name}: {}", serde_json::to_string(&figures).unwrap_or_default()));
    figures
}

/// Prepares a cluster in a directory, or starts the one that is kept there, and measures it.
pub async fn measure(
    program: &Path,
    dir: &Path,
    population: &Population,
    supply: &Supply,
    args: &Args,
) -> Result<National, BenchError> {
    let NationalFlags { national_ports: ports, national_groups: groups, lookouts, travellers, .. } = args.national;
    let timetable = Timetable::of(&args.national)?;
    if timetable.is_some() && args.keep.is_none() {
        note("without --keep, a soak that fails has to load its cluster again");
    }
    let roster = Roster { accounts: args.accounts, active: args.users.active.min(args.accounts), ports };
    let contents = format!("{roster:?}, {lookouts} lookouts, border {} {}", args.border, args.crossings);
    let (name, mode) = if timetable.is_some() { ("soak", Mode::BackedUpOnce) } else { ("cluster", Mode::Playground) };
    let recipe = Recipe { groups, mode, ..Recipe::new(name, contents) };
    let mut store = Store::new(args, program, dir.join("national"));
    let (cluster, mut loaded) = match store.resume::<Loaded>(&recipe).await? {
        Some(resumed) => resumed,
        None => {
            let mut cluster = store.start(&recipe).await?;
            let loaded = Box::pin(loading::load(&mut cluster, population, roster, args)).await?;
            store.keep(&recipe, &cluster, &loaded).await?;
            (cluster, loaded)
        }
    };
    // A kept cluster still has the stand-in ports of the previous run as members.
    stand_ins::drain(&cluster).await?;
    let save = async |loaded: &Loaded| store.keep(&recipe, &cluster, loaded).await;
    Box::pin(loading::load_documents(&cluster, args, &mut loaded, save)).await?;
    let loaded = noted("loaded", loaded);
    let (users, documents) = (roster.accounts, loaded.documents.count);
    let size = Size { ports, users, lookouts, documents, travellers_per_second: travellers };
    if let Some(timetable) = timetable {
        let setup = Setup { cluster: &cluster, dir, population, args, roster, size, timetable };
        return Ok(National::Soak { soak: Box::new(Box::pin(soak::measure(setup)).await?) });
    }

    // Sign in the idle users first, so that both idle measurements (one port, all ports) have almost the same number of
    // sessions.
    note(format!("signing in {} users", roster.accounts));
    let (sign_ins, begun, window) = (SignIns::new(&cluster, roster)?, Instant::now(), measuring("sign-in"));
    let oldest = sign_ins.sign_in_idle().await?;
    let idle_users_took = begun.elapsed();
    drop(window);
    settle(&cluster).await?;
    until_pointed(&cluster).await?;
    let mut windows = Windows { cluster: &cluster, args, ports: StandIns::default() };
    let one_port = noted("idle with one port", windows.idle("one-port").await?);
    windows.ports = StandIns::join(&cluster, 1..ports).await?;

    let begun = Instant::now();
    let Lanes { at_core: officers, at_port: lanes } = Lanes::sign_in(&cluster, &sign_ins, roster).await?;
    let sign_in_seconds = noted("seconds of sign-in", (idle_users_took + begun.elapsed()).as_secs_f64());

    let all_ports = noted("idle with all ports", windows.idle("all-ports").await?);
    let calls = shuffled_calls(args.small_border(), 1);
    let mut calls = calls.iter().cycle().cloned();
    let through_port = noted("through a port", windows.peak("through-a-port", &lanes, &mut calls).await?);
    let at_core = noted("at the core", windows.peak("at-the-core", &officers, &mut calls).await?);
    let oldest_session_live =
        oldest.as_ref().unwrap_or(&officers[0]).who_am_i().await.is_ok_and(|it| it.lacks.is_empty());
    let footprint = Footprint::of(&cluster)?;
    // Sessions record their last use with a delay. Wait, so that those writes stay out of the next measurement.
    tokio::time::sleep(Duration::from_secs(args.warm_up)).await;
    let changes = windows.changes(supply).await.inspect_err(|error| note(format!("changes failed: {error}"))).ok();

    let measured = Measured {
        size,
        groups,
        loaded,
        sign_in_seconds,
        one_port,
        all_ports,
        changes,
        through_port,
        at_core,
        oldest_session_live,
        footprint,
    };
    Ok(National::Sizing(Box::new(Sizing { lines: results::lines(&measured), measured })))
}
