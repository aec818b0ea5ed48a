//! The duration of the purge of the phase `purge`, on a new cluster in each round.

use super::Build;
use super::figures::Quantity::{Failed, P99Ms, Seconds};
use crate::args::Args;
use crate::error::BenchError;
use crate::phases::purge::measure_during;
use crate::prepared::Recipe;

/// The name includes the sizes and the rate of inspections, so that the table judges only the purge that it names.
fn work(args: &Args) -> String {
    format!("purge-{}-of-{}-at-{}", args.expired, args.expired + args.kept, args.rate)
}

pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    let cluster = build.store.start(&Recipe::new("purge", "")).await?;
    let span = measure_during(&cluster, cluster.dir(), build.args).await?;
    let values = [(Seconds, span.seconds), (P99Ms, span.latency_ms.p99), (Failed, span.errors as f64)];
    build.record(&work(build.args), values)?;
    // Free the disk for the other build's cluster.
    drop(cluster);
    build.store.clear()
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::super::goals::ROWS;
    use super::*;

    #[test]
    fn the_table_judges_only_the_default_purge() {
        let is_judged = |flags: &[&str]| {
            let name = work(&Args::parse_from(flags));
            ROWS.iter().flat_map(|row| row.parts).any(|part| part.source.key.0 == name)
        };
        assert!(is_judged(&["bench"]));
        assert!(!is_judged(&["bench", "--kept", "1000"]) && !is_judged(&["bench", "--rate", "1"]));
    }
}
