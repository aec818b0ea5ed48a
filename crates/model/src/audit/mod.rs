//! The audit log: events, leaves, the Merkle tree over them, and the formats by which outsiders check it (C2SP).

pub mod also_shown;
pub mod archive;
pub mod checkpoint;
pub mod circumstances;
pub mod denied;
pub mod disclosure;
pub mod event;
pub mod found_by;
pub mod groups;
mod kinds;
pub mod leaf;
#[doc(hidden)]
pub mod mentions;
pub mod misuse;
pub mod offline;
pub mod proof;
pub mod published;
pub mod redact;
pub mod repeats;
pub mod review;
pub mod sequences;
pub mod shard;
pub mod subject;
pub mod tiles;
pub mod trust;
pub mod witness;
pub use crate::compat::beside;
pub use crate::crypto::merkle;
pub use crate::crypto::note;
