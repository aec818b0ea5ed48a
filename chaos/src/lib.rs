//! Deterministic simulation of whole clusters: a world from a seed, faults, clients, and oracles named after the promises that
//! they judge. The same seed gives the same run, bit for bit.

#[cfg(not(tokio_unstable))]
compile_error!("build with --cfg tokio_unstable (.cargo/config.toml): a RUSTFLAGS variable replaces it");

pub mod backup_store;
pub mod bugs;
pub mod clock;
pub mod code_marks;
pub mod data_directory;
pub mod disk;
pub mod drive;
pub mod explore;
pub mod family;
pub mod fault;
pub mod history;
pub mod host;
pub mod kill_switch;
pub mod ledger;
pub mod machine_clock;
pub mod marks;
pub mod minimise;
pub mod monitor;
pub mod oracles;
pub mod outcome;
pub mod people;
pub mod pool;
pub mod process;
pub mod rng;
pub mod sharding;
pub mod topics;
pub mod totals;
pub mod trace;
pub mod wire;
pub mod workload;
pub mod world;
