//! Configures, starts and stops a node.

pub mod config;
pub mod join;
pub mod listener;
pub mod node;
