//! Searches this node's replicas for lookouts, and keeps their indexes.

pub mod changed;
pub mod index_metrics;
pub mod query;
pub mod replica;
