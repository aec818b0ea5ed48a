//! What nodes and clients agree on about whole entities.

use model::ids::{check_code, to_hex};
use sha2::{Digest, Sha256};

/// An entity with more names is a long search: it gets more time, and waits for other long ones.
pub const SHORT_ENTITY_NAMES: usize = 16;

/// The reference of an entry: its id, or a digest if that is too long or has other characters.
pub fn reference_of(id: &str) -> String {
    if id.is_empty() || check_code("id", id).is_ok() { id.to_string() } else { to_hex(&Sha256::digest(id)[..16]) }
}
