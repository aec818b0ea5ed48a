//! Hashes, public keys and signatures. All arithmetic is RustCrypto's.

mod curve;
pub(crate) mod hash;
pub(crate) mod key;
mod more_curves;
pub(crate) mod scheme;
