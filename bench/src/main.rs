//! `portcullis-bench`: measures the performance of a local cluster of three nodes, and what limits it. See
//! bench/README.md.

mod args;
mod border;
mod bounds;
mod certificates;
mod clients;
mod cluster;
mod error;
mod external_lanes;
mod growth;
mod headroom;
mod load;
mod machine;
mod metrics;
mod names;
mod output;
mod phases;
mod prepared;
mod report;
mod run;
mod sample;
mod schedule;
mod settle;
mod tables;
mod work;

use std::process::ExitCode;

use clap::Parser;
use tokio::signal::unix::{SignalKind, signal};

use args::Args;
use error::BenchError;
use output::note;

/// The clients share their cores with the nodes, so their allocations should be cheap.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    let args = Args::parse();
    headroom::allow_many_connections();
    match until_interrupted(&args).await {
        Ok(0) => ExitCode::SUCCESS,
        Ok(errors) => {
            note(format!("there were {errors} errors; the report has them"));
            ExitCode::FAILURE
        }
        Err(BenchError::OutputGone) => ExitCode::FAILURE,
        Err(error) => {
            note(format!("error: {error}"));
            ExitCode::from(2)
        }
    }
}

/// Runs the benchmark until it ends or a signal arrives. Dropping the run stops its clusters.
async fn until_interrupted(args: &Args) -> Result<u64, BenchError> {
    let failed = |source| BenchError::Io { place: "signals".to_string(), source };
    let mut terminate = signal(SignalKind::terminate()).map_err(failed)?;
    tokio::select! {
        done = run::run(args) => done,
        _ = terminate.recv() => Err(BenchError::Interrupted),
        _ = tokio::signal::ctrl_c() => Err(BenchError::Interrupted),
    }
}
