//! The same load on three nodes and on six: what each node stores and computes.

use super::GROUPS;
use super::results::{Limit, Scale};
use super::setup::Setup;
use super::traffic::Traffic;
use super::usage::{Bytes, bytes, cost};
use crate::error::BenchError;

/// The replicas of each records and audit group.
const REPLICAS: f64 = 3.0;

/// One quantity over the nodes of a cluster.
struct Spread {
    name: &'static str,
    largest: f64,
    mean: f64,
}

impl Spread {
    fn of(name: &'static str, values: &[f64]) -> Self {
        let largest = values.iter().copied().fold(f64::NAN, f64::max);
        Self { name, largest, mean: values.iter().sum::<f64>() / values.len() as f64 }
    }

    fn record(&self, work: &str, results: &mut Scale) {
        results.figure(work, &format!("{}, largest", self.name), self.largest);
        results.figure(work, &format!("{}, mean", self.name), self.mean);
    }
}

pub(super) async fn measure(setup: &Setup<'_>, results: &mut Scale) -> Result<(), BenchError> {
    let three = one_cluster(setup, 3, results).await?;
    let six = one_cluster(setup, 6, results).await?;
    let ratios: [Spread; 5] = std::array::from_fn(|at| Spread {
        name: six[at].name,
        largest: six[at].largest / three[at].largest,
        mean: six[at].mean / three[at].mean,
    });
    let work = "6 nodes against 3";
    for ratio in &ratios {
        ratio.record(work, results);
    }
    let [stored, _, _, cpu, _] = ratios.map(|ratio| ratio.largest);
    results.target(work, "history and audit bytes, largest node", Limit::AtMost(0.55), stored);
    results.target(work, "history and audit bytes, required", Limit::Under(0.65), stored);
    results.target(work, "CPU per crossing, busiest node", Limit::AtMost(0.6), cpu);
    Ok(())
}

async fn one_cluster(setup: &Setup<'_>, nodes: usize, results: &mut Scale) -> Result<[Spread; 5], BenchError> {
    let (cluster, work) = (setup.cluster("share", nodes, GROUPS).await?, format!("{nodes} nodes"));
    setup.load_watch_set(&cluster).await?;
    let mut traffic = Traffic::open(&cluster, cluster.nodes(), setup.args).await?;
    let before = bytes(&cluster, nodes).await?;
    let cpu = cost(&work, &cluster, &mut traffic, setup.args, results).await?;
    let after = bytes(&cluster, nodes).await?;

    let per_crossing = |of: fn(&Bytes) -> f64| {
        (after.iter().map(of).sum::<f64>() - before.iter().map(of).sum::<f64>()) / REPLICAS / cpu.crossings
    };
    results.unit_cost(&work, "records bytes per crossing", per_crossing(|it| it.records));
    results.unit_cost(&work, "audit bytes per traveller", per_crossing(|it| it.audit));
    results.unit_cost(&work, "CPU ms per traveller, all core nodes", cpu.total.iter().sum());
    results.unit_cost(&work, "CPU ms per traveller above idle, all core nodes", cpu.above_idle.iter().sum());

    let megabytes = |of: fn(&Bytes) -> f64| Vec::from_iter(after.iter().map(|it| of(it) / 1e6));
    let spreads = [
        Spread::of("history and audit MB", &megabytes(Bytes::replicas)),
        Spread::of("history, audit and mirror MB", &megabytes(|it| it.replicas() + it.mirrors)),
        Spread::of("data directory MB", &megabytes(|it| it.files)),
        Spread::of("CPU ms per crossing", &cpu.total),
        Spread::of("CPU ms per crossing above idle", &cpu.above_idle),
    ];
    for spread in &spreads {
        spread.record(&work, results);
    }
    Ok(spreads)
}
