//! `entry-rules`: what the entry rules add to an inspection. Rounds with the rules off and on alternate on one cluster,
//! so that changes in the machine's speed affect both alike.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use client::{Client, v1};
use futures_util::future::join_all;
use generator::{PersonName, Population};
use model::base::time::Clock;
use model::records::case::Day;
use model::screening::entry::{Notice, OutcomeKind};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::timing::median;
use crate::args::Args;
use crate::border::load;
use crate::clients::{WallClock, client};
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::output::{figure, measuring, table};
use crate::sample::Sample;
use crate::settle::{rest_after_writes, settle};

const ROUNDS: usize = 5;
const CLIENTS: usize = 4;
/// Nobody is inspected again before all others were.
const TRAVELLERS: usize = 100_000;
/// The nationalities of every twenty travellers.
const MIX: [&str; 20] = [
    "USA", "CAN", "USA", "MEX", "USA", "GBR", "USA", "IND", "USA", "MEX", "USA", "CAN", "USA", "JPN", "USA", "MEX",
    "USA", "BRA", "USA", "FRA",
];

/// The rounds with the rules in one position.
#[derive(Debug, Default, Serialize)]
pub struct Setting {
    inspections: u64,
    /// Calls that failed, were partial or had the wrong entry line, including those of the warm-ups.
    errors: u64,
    /// Node CPU per inspection, in each round.
    cpu_ms: Vec<f64>,
    /// Queries to other nodes per inspection, in each round.
    peer_queries: Vec<f64>,
}

/// Both positions, and the ratio of their median CPU.
#[derive(Debug, Serialize)]
pub struct Measured {
    off: Setting,
    on: Setting,
    cpu_ratio: f64,
}

impl Measured {
    pub fn errors(&self) -> u64 {
        self.off.errors + self.on.errors
    }
}

/// Imports the travellers' visas and authorisations through a file in `dir`, and measures.
pub async fn measure(cluster: &Cluster, dir: &Path, names: &Population, args: &Args) -> Result<Measured, BenchError> {
    let today = Day::of(WallClock.now());
    // The entries after the end of the list are not listed.
    let unlisted = (args.people as usize..).filter_map(|index| names.subject(args.seed, index).name);
    let people = unlisted.filter(fits_a_zone).take(TRAVELLERS).enumerate();
    let (calls, papers): (Vec<_>, Vec<_>) = people.map(|(number, name)| traveller(number, &name, today)).unzip();
    let (file, papers) = (dir.join("papers.ndjson"), papers.into_iter().flatten());
    load(cluster, &file, "document authorisation import", "papers", papers).await?.require_all()?;
    rest_after_writes(cluster).await?;
    let lanes = (0..CLIENTS).map(|number| client(cluster, number)).collect::<Result<Vec<_>, _>>()?;
    let (traffic, (warm_up, time)) = (Traffic { lanes, calls, next: AtomicUsize::new(0) }, args.times());
    let (mut off, mut on) = (Setting::default(), Setting::default());
    for _ in 0..ROUNDS {
        for (is_on, setting) in [(false, &mut off), (true, &mut on)] {
            switch(cluster, is_on).await?;
            setting.errors += traffic.inspect(is_on, warm_up).await.1;
            let (queries_before, cpu_before) = (peer_queries(cluster).await?, cluster.cpu_seconds()?);
            let window = measuring(if is_on { "rules-on" } else { "rules-off" });
            let (inspections, errors) = traffic.inspect(is_on, time).await;
            drop(window);
            let count = inspections.max(1) as f64;
            setting.cpu_ms.push((cluster.cpu_seconds()? - cpu_before) * 1e3 / count);
            setting.peer_queries.push((peer_queries(cluster).await? - queries_before) / count);
            setting.inspections += inspections;
            setting.errors += errors;
        }
    }
    Ok(Measured { cpu_ratio: median(on.cpu_ms.clone()) / median(off.cpu_ms.clone()), off, on })
}

/// Whether a zone holds the name unchanged, so that it agrees with the name on the holder's paper.
fn fits_a_zone(PersonName { given, family, .. }: &PersonName) -> bool {
    given.len() + family.len() < 37 && given.chars().chain(family.chars()).all(|it| it.is_ascii_alphabetic())
}

/// A field of a zone, followed by its ICAO 9303 check digit.
fn checked(field: &str) -> String {
    let weighted = field.chars().zip([7, 3, 1].into_iter().cycle());
    let sum: u32 = weighted.map(|(letter, weight)| letter.to_digit(36).unwrap_or(0) * weight).sum();
    format!("{field}{}", sum % 10)
}

/// The inspection of a traveller who may enter, and the feed's row for the visa or authorisation, if one is needed.
fn traveller(number: usize, name: &PersonName, today: Day) -> (v1::InspectRequest, Option<Value>) {
    let (country, passport) = (MIX[number % MIX.len()], format!("P{}", 40_000_000 + number));
    let born = Day((number * 7_919 % 12_007) as u32);
    let date = |day: Day| checked(&day.to_string().replace('-', "")[2..]);
    let (document, birth, expiry) = (checked(&passport), date(born), date(Day(today.0 + 1_800)));
    let composite = checked(&format!("{document}{birth}{expiry}{}", checked(&"<".repeat(14))));
    let holder = format!("{}<<{}", name.family, name.given).to_uppercase();
    let rest = &composite[document.len() + birth.len()..];
    let mrz = format!("P<{country}{holder:<<39}\n{document}{country}{birth}F{rest}");
    let mode = if matches!(country, "CAN" | "MEX") || number % 4 < 2 { "land" } else { "air" };
    let travellers = vec![v1::Traveller { mrz, ..Default::default() }];
    let call = v1::InspectRequest { lane: "1".into(), mode: mode.into(), travellers, ..Default::default() };
    let mut paper = match country {
        "USA" | "CAN" => return (call, None),
        "FRA" | "GBR" | "JPN" => json!({ "kind": "travel-authorisation", "status": "approved" }),
        _ => json!({ "kind": "visa", "status": "valid", "visa_class": "B1/B2", "visa_entries": "multiple" }),
    };
    for (column, value) in [
        ("ref", number.to_string()),
        ("number", format!("N{}", 1_000_000 + number)),
        ("country", "USA".to_string()),
        ("passport_number", passport),
        ("name", format!("{} {}", name.given, name.family)),
        ("nationality", country.to_string()),
        ("dob", born.to_string()),
        ("issued", Day(today.0 - 100).to_string()),
        ("expires", Day(today.0 + 600).to_string()),
    ] {
        paper[column] = value.into();
    }
    (call, Some(paper))
}

/// Sets the switch, and waits until every node has applied it.
async fn switch(cluster: &Cluster, is_on: bool) -> Result<(), BenchError> {
    let position = if is_on { "on" } else { "off" };
    match cluster.run::<Value>(&["--as", "registrar", "record", "table", "switch", "entry-rules", position]).await {
        Err(error) if error.to_string().contains("waits for a second person") => {
            cluster.run::<Value>(&["--as", "custodian", "approve", "--all", "--yes"]).await?
        }
        other => other?,
    };
    settle(cluster).await
}

async fn peer_queries(cluster: &Cluster) -> Result<f64, BenchError> {
    let calls = Sample::of(cluster).await?.by_label("portcullis_peer_calls_total", "call");
    Ok(calls.get("query").copied().unwrap_or(0.0))
}

/// Closed-loop clients that share one queue of travellers.
struct Traffic {
    lanes: Vec<Client>,
    calls: Vec<v1::InspectRequest>,
    next: AtomicUsize,
}

impl Traffic {
    /// Returns the numbers of inspections and of errors among them.
    async fn inspect(&self, is_on: bool, time: Duration) -> (u64, u64) {
        let end = Instant::now() + time;
        let counts = join_all(self.lanes.iter().map(|lane| self.one_lane(lane, is_on, end))).await;
        (counts.iter().map(|it| it.0).sum(), counts.iter().map(|it| it.1).sum())
    }

    async fn one_lane(&self, lane: &Client, is_on: bool, end: Instant) -> (u64, u64) {
        let (mut inspections, mut errors) = (0, 0);
        while Instant::now() < end {
            let call = self.calls[self.next.fetch_add(1, Ordering::Relaxed) % self.calls.len()].clone();
            let verdict = lane.inspect(call).await.ok().filter(|it| !it.partial).and_then(|it| it.verdict);
            let is_right = verdict.is_some_and(|verdict| {
                let notice = verdict.instructions.iter().find_map(|it| Notice::read(it));
                notice.map(|it| it.outcome) == is_on.then_some(OutcomeKind::MayEnter)
            });
            inspections += 1;
            errors += u64::from(!is_right);
        }
        (inspections, errors)
    }
}

/// Formats the results as a table.
pub fn to_text(Measured { off, on, cpu_ratio }: &Measured) -> String {
    let rows = [("off", off), ("on", on)].map(|(position, it)| {
        let (cpu, queries) = (figure(median(it.cpu_ms.clone())), figure(median(it.peer_queries.clone())));
        [position.to_string(), it.inspections.to_string(), it.errors.to_string(), cpu, queries]
    });
    let head = ["rules", "inspections", "errors", "node CPU ms each", "peer queries each"];
    let text = table(&format!("Inspections with the entry rules off and on, medians of {ROUNDS} rounds"), head, &rows);
    format!("{text}\n  CPU on / off: {cpu_ratio:.3}. Goals: at most 1.10, and no more peer queries.")
}
