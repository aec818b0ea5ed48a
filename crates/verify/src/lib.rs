//! Verifies the audit log without trusting the cluster that stores it: leaves are hashed and roots compared here.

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

/// Formats a hash as hexadecimal.
pub fn hex(hash: &model::audit::merkle::Hash) -> String {
    model::base::ids::to_hex(hash)
}

/// Parses a hexadecimal hash.
pub fn hash(text: &str) -> Option<model::audit::merkle::Hash> {
    model::base::ids::from_hex(text)?.try_into().ok()
}
