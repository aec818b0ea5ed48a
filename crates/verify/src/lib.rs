//! Proving the audit log without trusting whoever stores it: leaves are hashed here, roots are compared here.

pub mod chain;
pub mod directory;
pub mod evidence;
pub mod manifest;
pub mod policy;
pub mod receipts;
pub mod remembered;
pub mod stopped;
#[cfg(test)]
mod tamper_test;
#[doc(hidden)]
pub mod testing;

/// Shows a hash.
pub fn hex(hash: &model::audit::merkle::Hash) -> String {
    model::base::ids::to_hex(hash)
}

/// Reads a hash.
pub fn hash(text: &str) -> Option<model::audit::merkle::Hash> {
    model::base::ids::from_hex(text)?.try_into().ok()
}
