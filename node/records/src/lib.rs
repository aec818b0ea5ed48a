//! The services of a node for lookouts, subjects, documents, imports, subscriptions and inquiries. Internal to
//! `portcullis-node`.

#![doc(hidden)]
// A call's future nests the futures of its steps, each inside its span, which exceeds the default limit.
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
