//! Redacts traveller data in lane events for readers who may not see all of it.

use crate::audit::event::{TRAVELLER, Term};
use crate::identity::licence::is_enhanced_barcode;
use crate::records::crossing::is_enhanced;

/// The terms that describe a document.
const DOCUMENT_TERMS: [&str; 11] = [
    "mrz",
    "document",
    "document_kind",
    "document_country",
    "chip",
    "chip_mrz",
    "seal",
    "visa",
    "sod_sha256",
    "data_group_sha256",
    "seal_sha256",
];

/// Whether a term says that its traveller showed an enhanced document, whose data may be used only in primary
/// inspection.
pub fn declares_enhanced(term: &Term) -> bool {
    match term.field.as_str() {
        "document_kind" => is_enhanced(&term.value),
        "mrz" => is_enhanced_barcode(&term.value),
        _ => false,
    }
}

/// Removes primary-only documents from an event's terms (R19, F55), including the fact that one was presented. A typed
/// name is kept.
pub fn without_enhanced_documents(terms: &mut Vec<Term>) {
    let mut kept = Vec::with_capacity(terms.len());
    for traveller_terms in terms.chunk_by(|_, next| next.field != TRAVELLER) {
        let is_shown = !traveller_terms.iter().any(declares_enhanced);
        let stays = |term: &&Term| is_shown || !DOCUMENT_TERMS.contains(&term.field.as_str());
        kept.extend(traveller_terms.iter().filter(stays).cloned());
    }
    *terms = kept;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r19_a_tribal_card_is_left_out_and_the_passport_beside_it_is_not() {
        let all = [
            ("plate", "X1"),
            (TRAVELLER, "1"),
            ("name", "Ann"),
            ("document", "T1"),
            ("document_kind", "tribal-card"),
            (TRAVELLER, "2"),
            ("mrz", "P<"),
            ("document_kind", "passport"),
        ];
        let mut terms = all.map(|(field, value)| Term { field: field.into(), value: value.into() }).to_vec();
        without_enhanced_documents(&mut terms);
        let left: Vec<_> = terms.iter().map(|term| (term.field.as_str(), term.value.as_str())).collect();
        assert_eq!(left, [&all[..3], &all[5..]].concat());
    }
}
