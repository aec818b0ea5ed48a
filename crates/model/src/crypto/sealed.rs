//! A ciphertext as it is stored.

use crate::base::codec::Stored;
use serde::{Deserialize, Serialize};

/// Ciphertext with the algorithm, key id and nonce that are needed to decrypt it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    pub algorithm: u8,
    pub key: u32,
    pub nonce: [u8; 12],
    #[serde(with = "serde_bytes")]
    pub ciphertext: Vec<u8>,
}

impl Stored for Sealed {
    const TAG: u16 = 9;
    const VERSION: u8 = 1;
}
