//! Ciphertexts, Merkle trees, signed notes and credentials.

pub mod certificate;
pub mod merkle;
pub mod note;
pub mod origin;
pub mod password;
pub mod sealed;
#[doc(hidden)]
pub mod sha;
pub mod totp;
