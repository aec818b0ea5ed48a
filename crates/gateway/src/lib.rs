//! Runs partner interfaces, as a client of the cluster.
//!
//! The gateway stores nothing and decides nothing about access. For each interface it acts as the declared system, and the
//! nodes enforce that system's agreement. Leases, cursors and dead letters are in the cluster.

mod amqp;
mod amqp1;
mod backoff;
#[doc(hidden)]
pub mod face_simulator;
mod fault;
mod federation;
mod folder;
pub mod format;
mod gateway;
mod https;
mod inbound;
mod jobs;
mod lease;
mod link;
#[doc(hidden)]
pub mod mail;
mod monitor;
mod outbound;
#[doc(hidden)]
pub mod probe;
mod replay;
#[doc(hidden)]
pub mod sample;
mod secrets;
mod server;
mod sftp;
mod state;
mod wire;

pub use proto::transport::Listener;

pub use crate::gateway::{Gateway, Settings};
