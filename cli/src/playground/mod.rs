//! A cluster on this machine: node processes, their directory, and a socket by which nodes are restarted and added.
//!
//! The directory holds all of it, so that a start on the same directory finds the same cluster again: `playground.json`
//! (ids and ports), `cluster.key`, `context.json`, `node-N/` with each node's data and log, and `install-N/` with the
//! configuration that `init` or `join` gave it. With `--backups`, `backup-N/` has the backups of each node for which
//! there is no file `backup-N.off`.

mod accounts;
pub mod control;
mod folders;
pub(crate) mod interfaces;
mod joiners;
pub mod layout;
pub(crate) mod month;
pub mod node;
mod partner;
pub mod people;
pub mod ports;
pub mod probe;
pub mod ready;
mod rebalance;
pub(crate) mod setup;
pub mod supervisor;
pub mod suspension;
pub mod web;
