//! The policies against the rules in Rust and in plain words, and how long a decision takes.

mod agreement;
mod approval;
mod speed;
