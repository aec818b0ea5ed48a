//! Reads the requests about the trust store, and turns an import's preview into a proposal.

use model::access::trust_roots::Root;
use model::base::error::Invalid;
use model::base::ids::from_hex;

use crate::v1;

/// The outcome of an imported certificate that counts only once two people have approved it.
pub const NEEDS_APPROVAL: &str = "needs-approval";

/// A SHA-256 fingerprint, which may have the colons that OpenSSL prints.
pub fn fingerprint_from(field: &str, text: &str) -> Result<[u8; 32], Invalid> {
    let bytes = from_hex(&text.replace(':', "")).and_then(|bytes| <[u8; 32]>::try_from(bytes).ok());
    bytes.ok_or_else(|| Invalid::new(field, "must be a SHA-256 fingerprint of 64 hexadecimal digits".into()))
}

pub(super) fn root_from(root: &v1::ProposedTrustRoot) -> Result<Root, Invalid> {
    let v1::ProposedTrustRoot { fingerprint, state, name, reinstates } = root.clone();
    Ok(Root { fingerprint: fingerprint_from("fingerprint", &fingerprint)?, state, name, reinstates })
}

/// The new roots of a preview, and with `reinstates` also its distrusted certificates.
pub fn roots_to_propose(preview: &v1::TrustImportResponse, reinstates: bool) -> Vec<v1::ProposedTrustRoot> {
    let root = |entry: &v1::TrustImportEntry| {
        let v1::TrustItem { fingerprint, state, name, .. } = entry.item.clone()?;
        Some(v1::ProposedTrustRoot { fingerprint, state, name, reinstates: entry.reinstatable })
    };
    let entries = preview.entries.iter();
    entries.filter(|it| it.outcome == NEEDS_APPROVAL || (reinstates && it.reinstatable)).filter_map(root).collect()
}
