//! The services of a node for lookouts, subjects, documents, imports, subscriptions and inquiries. Internal to
//! `portcullis-node`.

#![doc(hidden)]
// The future of a call holds those of its steps, each within its span.
#![recursion_limit = "256"]

mod cleared_matches;
mod documents;
mod imports;
mod inquiries;
mod links;
mod lookouts;
mod notices;
mod persons;
mod record_index;
mod sources;
mod subjects;
mod subscriptions;
mod wiring;

pub use record_index::{IndexKeeper, RecordIndexes};
pub use wiring::Services;
