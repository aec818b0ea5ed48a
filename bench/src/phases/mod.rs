//! The benchmark's phases, one module each. The closed-loop phases (`local`, `linearizable`, `write`) are in `load.rs`.

pub mod chips;
pub mod day;
pub mod entry_rules;
pub mod import;
pub mod manifest;
pub mod memory;
pub mod names;
pub mod national;
pub mod purge;
pub mod scale;
pub mod self_test;
pub mod targets;
pub mod timing;
pub mod users;
