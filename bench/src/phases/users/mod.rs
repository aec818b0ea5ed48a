//! `users`: many approved users sign in, and some of them work, at the usual rate limits and quotas (F12).
//!
//! Accounts are created at the playground's raised limits, because two administrators create them all. The cluster then
//! restarts with the usual ones. The active share and the mix of work are assumptions.

pub mod accounts;
pub mod sessions;
pub mod shift;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use serde::Serialize;

use crate::args::Args;
use crate::border::load_all;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::growth::port_code;
use crate::output::{by_code, figure, measuring, note, table};
use crate::phases::memory::{self, Memory};
use crate::sample::Sample;
use crate::settle::rest;
use crate::work::Supply;
use sessions::SignIns;
use shift::{Calls, Shift};

const AGENCY: &str = "CBP";
const REFUSED: &str = "portcullis_admission_refused_total";

/// The flags of this phase.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Phase users")]
pub struct UserFlags {
    /// How many of --accounts work. Each has a connection, so `ulimit -Hn` must be well above this.
    #[arg(long, default_value_t = 3_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub active: u32,
    /// An active user acts once in each period, at a random moment. --seconds is rounded up to whole periods.
    #[arg(long, default_value_t = 30, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=600))]
    pub period: u64,
}

/// The users of a cluster, who are numbered from 0.
#[derive(Debug, Clone, Copy)]
pub struct Roster {
    pub accounts: u32,
    /// The users numbered below this have a role and work.
    pub active: u32,
    /// The number of ports. Users are assigned to them round-robin.
    pub ports: u32,
}

impl Roster {
    fn station(self, user: u32) -> String {
        port_code(user % self.ports)
    }
}

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Users {
    signed_in: u32,
    active: u32,
    period_seconds: u64,
    approval_seconds: f64,
    sign_in_seconds: f64,
    calls: Vec<Calls>,
    /// Attempts that a node refused, by limit. The client retries them.
    refused: BTreeMap<String, u64>,
    /// Summed over all nodes.
    cores_used: f64,
    /// Whether the session that was idle longest still worked at the end.
    oldest_session_live: bool,
    memory: Vec<Memory>,
}

impl Users {
    /// Failed calls.
    pub fn errors(&self) -> u64 {
        self.calls.iter().map(Calls::errors).sum::<u64>() + u64::from(!self.oldest_session_live)
    }
}

fn user_id(number: u32) -> String {
    format!("person-{number}")
}

/// Measures on a new cluster. The users with the lowest numbers are the active ones.
pub async fn measure(cluster: Cluster, dir: &Path, supply: &Supply, args: &Args) -> Result<Users, BenchError> {
    let (active, period) = (args.users.active.min(args.accounts), args.users.period);
    let roster = Roster { accounts: args.accounts, active, ports: 1 };
    load_all(&cluster, dir, args.small_border(), args.crossings).await?;
    let shift = Shift::new(args.small_border(), shift::create_readable(&cluster, supply).await?, supply);
    let mut memory = memory::of(&cluster, "before the accounts")?;

    let begun = Instant::now();
    accounts::create(&cluster, roster).await?;
    let approval_seconds = begun.elapsed().as_secs_f64();
    memory.extend(memory::of(&cluster, "approved")?);
    rest(&cluster).await?;
    note("restarting with the usual rate limits");
    let cluster = cluster.with_usual_rates().await?;

    let (begun, sign_ins, window) = (Instant::now(), SignIns::new(&cluster, roster)?, measuring("sign-in"));
    let oldest = sign_ins.sign_in_idle().await?;
    let users = sign_ins.sign_in_active(shift::purpose).await?;
    drop(window);
    let sign_in_seconds = begun.elapsed().as_secs_f64();
    memory.extend(memory::of(&cluster, "restarted and signed in")?);
    tokio::time::sleep(Duration::from_secs(args.warm_up)).await;

    let before = Sample::of(&cluster).await?.by_label(REFUSED, "why");
    let window = measuring("users");
    let (begun, cpu) = (Instant::now(), cluster.cpu_seconds()?);
    let calls = shift.work(&users, shift::schedule(args.seed, active, period, args.seconds)).await?;
    let cores_used = (cluster.cpu_seconds()? - cpu) / begun.elapsed().as_secs_f64();
    drop(window);
    let after = Sample::of(&cluster).await?.by_label(REFUSED, "why");
    let refused = after.iter().map(|(why, count)| (why.clone(), (count - before.get(why).unwrap_or(&0.0)) as u64));
    memory.extend(memory::of(&cluster, "after the work")?);
    Ok(Users {
        signed_in: args.accounts,
        active,
        period_seconds: period,
        approval_seconds,
        sign_in_seconds,
        calls,
        refused: refused.filter(|(_, count)| *count > 0).collect(),
        cores_used,
        oldest_session_live: oldest.as_ref().unwrap_or(&users[0]).who_am_i().await.is_ok_and(|it| it.lacks.is_empty()),
        memory,
    })
}

/// Formats the results as tables.
pub fn to_text(it: &Users) -> String {
    let row = |it: &Calls| {
        let [p50, p99, max] = [it.latency_ms.p50, it.latency_ms.p99, it.latency_ms.max].map(figure);
        [it.name.to_string(), it.calls.to_string(), by_code(&it.failed), p50, p99, max]
    };
    let title = format!("{} users signed in, of whom {} act once in {} s", it.signed_in, it.active, it.period_seconds);
    let rows: Vec<_> = it.calls.iter().map(row).collect();
    [
        table(&title, ["", "calls", "failed", "p50 ms", "p99 ms", "max ms"], &rows),
        format!("  Refused attempts: {}", by_code(&it.refused)),
        format!("  Cores used by all nodes: {}", figure(it.cores_used)),
        format!("  The oldest session {}.", if it.oldest_session_live { "still works" } else { "no longer works" }),
        format!("  Approval took {} s and sign-in {} s.", figure(it.approval_seconds), figure(it.sign_in_seconds)),
        memory::to_text(&it.memory),
    ]
    .join("\n")
}
