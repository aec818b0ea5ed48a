//! What nodes and clients agree on about whole entities.

use model::base::ids::{check_code, to_hex};
use prost::Message;
use sha2::{Digest, Sha256};

use crate::v1::ScreenEntityRequest;

/// So many names of an entity get the time of one query.
pub const SHORT_ENTITY_NAMES: usize = 16;
const SHORT_ENTITY_BYTES: usize = 1_024;

/// Whether an entity is a long search, which waits for other long ones.
pub fn is_long(entity: &ScreenEntityRequest) -> bool {
    entity.names.len() > SHORT_ENTITY_NAMES || entity.encoded_len() > SHORT_ENTITY_BYTES
}

/// The reference of an entry: its id, or a digest if that is too long or has other characters.
pub fn reference_of(id: &str) -> String {
    if id.is_empty() || check_code("id", id).is_ok() { id.to_string() } else { to_hex(&Sha256::digest(id)[..16]) }
}
