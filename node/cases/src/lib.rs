//! The services of a node for cases, secondary inspections, redress and pending work. Internal to `portcullis-node`.

#![doc(hidden)]
// A call's future nests the futures of its steps, each inside its span, which exceeds the default limit.
#![recursion_limit = "256"]

mod access_requests;
mod alerts;
mod appeals;
mod change;
mod create;
mod hits;
mod list;
mod matches;
mod members;
mod party;
mod queue;
mod redress;
mod rescreen;
mod secondary;
mod service;
mod timeline;
mod view;
mod wiring;
mod work;

pub use wiring::Services;
pub use work::lookouts::QUERIES;
