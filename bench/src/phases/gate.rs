//! `gate`: the cost of access control and TLS for a screening. Two clusters have the same list: one is configured
//! normally, and one uses plain text without authentication. They get the same query in turn, so that other load on the
//! machine affects both.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::Client;
use hdrhistogram::Histogram;
use serde::Serialize;

use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::{figure, measuring, table};
use crate::phases::import;
use crate::settle::settle;
use crate::work::{Kind, Supply};

/// The screenings of both clusters, and the ratio of their times.
#[derive(Debug, Serialize)]
pub struct Gate {
    pub kind: Kind,
    pub questions: u64,
    pub gated_ms: Latency,
    pub ungated_ms: Latency,
    pub times_p50: f64,
    pub times_p99: f64,
}

/// Imports the list into both, and then queries them in turn.
pub async fn measure(
    (gated, ungated): (&Cluster, &Cluster),
    list: &Path,
    supply: &Arc<Supply>,
    (warm_up, time): (Duration, Duration),
) -> Result<Vec<Gate>, BenchError> {
    for cluster in [gated, ungated] {
        import::times(cluster, "list", "csv", list, &["first time"]).await?;
        settle(cluster).await?;
    }
    let clients = [client(gated, 0)?, client(ungated, 0)?];
    let mut measured = Vec::new();
    for kind in [Kind::Local, Kind::Linearizable] {
        in_turn(&clients, supply, kind, warm_up).await?;
        let _window = measuring(&format!("gate {kind:?}"));
        measured.push(in_turn(&clients, supply, kind, time).await?);
    }
    Ok(measured)
}

async fn in_turn(clients: &[Client; 2], supply: &Arc<Supply>, kind: Kind, time: Duration) -> Result<Gate, BenchError> {
    let mut histograms = [latencies()?, latencies()?];
    let begun = Instant::now();
    let mut turn = 0;
    // At least once, so that there is something to divide.
    while turn == 0 || begun.elapsed() < time {
        // Alternate the order, so that neither always comes second.
        for at in if turn % 2 == 0 { [0, 1] } else { [1, 0] } {
            let operation = supply.operation(kind, 0, turn);
            let asked = Instant::now();
            let answer = operation.run(&clients[at]).await;
            let took = asked.elapsed();
            answer.map_err(|(code, text)| BenchError::Cluster(format!("{code}: {text}")))?;
            record(&mut histograms[at], took);
        }
        turn += 1;
    }
    let [gated_ms, ungated_ms] = histograms.each_ref().map(Latency::of);
    Ok(Gate {
        kind,
        questions: turn as u64,
        gated_ms,
        ungated_ms,
        times_p50: gated_ms.p50 / ungated_ms.p50,
        times_p99: gated_ms.p99 / ungated_ms.p99,
    })
}

fn record(histogram: &mut Histogram<u64>, took: Duration) {
    histogram.saturating_record(took.as_micros() as u64);
}

/// The table.
pub fn to_text(measured: &[Gate]) -> String {
    let row = |it: &Gate| {
        let [gated, ungated] = [it.gated_ms, it.ungated_ms];
        let figures = [gated.p50, ungated.p50, it.times_p50, gated.p99, ungated.p99, it.times_p99].map(figure);
        let [p50, p50_open, times_p50, p99, p99_open, times_p99] = figures;
        [it.kind.title().to_string(), it.questions.to_string(), p50, p50_open, times_p50, p99, p99_open, times_p99]
    };
    let head =
        ["one client, in turn", "questions", "gated p50 ms", "ungated", "times", "gated p99", "ungated", "times"];
    table("Screens with TLS and gate, and without either", head, &measured.iter().map(row).collect::<Vec<_>>())
}
