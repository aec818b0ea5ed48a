//! Replays a generated day of border traffic through a cluster: the calls, their ground truth and the results.

pub mod day;
pub mod scenes;
pub mod secondary;
