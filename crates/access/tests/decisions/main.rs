//! Compares the policies with the Rust checks and the written rules, and measures decision time.

mod agreement;
mod approval;
mod speed;
