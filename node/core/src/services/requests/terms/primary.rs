//! The audit terms of lane requests: the shared terms first, then each traveller's after a term with their position.

use model::audit::event::{TRAVELLER, Term};
use model::base::limits::{COMMAND_BYTES_MAX, TRAVELLERS_MAX};
use model::identity::{licence, ssn};
use proto::v1;

use crate::services::requests::terms::{AuditTerms, redress_number, stated};

pub(crate) const CHIP_ZONE: &str = "chip_mrz";

/// Maximum bytes of terms for a party. Every valid request fits. An oversized one is truncated, so that its refusal can
/// be audited.
const KEPT_BYTES_MAX: usize = COMMAND_BYTES_MAX / 2;

/// Cuts a list of terms to `KEPT_BYTES_MAX`.
pub(super) fn within_size_limit(terms: Vec<Term>) -> Vec<Term> {
    let mut bytes = 0;
    let fits = |term: &Term| {
        bytes += term.field.len() + term.value.len();
        bytes <= KEPT_BYTES_MAX
    };
    terms.into_iter().take_while(fits).collect()
}

/// One traveller's fields, as typed or scanned.
fn traveller(index: usize, it: &v1::Traveller) -> Vec<(&'static str, String)> {
    vec![
        (TRAVELLER, (index + 1).to_string()),
        ("mrz", licence::condensed(&it.mrz)),
        ("name", it.name.trim().to_string()),
        ("birth_date", it.birth_date.trim().to_string()),
        ("nationality", it.nationality.trim().to_string()),
        ("document", ssn::guarded(it.document.trim())),
        ("document_kind", it.document_kind.clone()),
        ("document_country", it.document_country.clone()),
        ("redress_number", redress_number(&it.redress_number)),
    ]
}

impl AuditTerms for v1::InspectRequest {
    fn terms(&self) -> Vec<Term> {
        let of_all = [
            ("lane", self.lane.clone()),
            ("direction", self.direction.clone()),
            ("mode", self.mode.clone()),
            ("device", self.device.clone()),
            ("plate", self.plate.trim().to_string()),
            ("rfid", self.rfid.trim().to_string()),
            ("conveyance", self.conveyance.trim().to_string()),
        ];
        let travellers = self.travellers.iter().take(TRAVELLERS_MAX).enumerate();
        within_size_limit(stated(of_all.into_iter().chain(travellers.flat_map(|(index, it)| traveller(index, it)))))
    }
}

/// The handler adds the scans' results and digests, never their bytes.
impl AuditTerms for v1::ExamineRequest {
    fn terms(&self) -> Vec<Term> {
        self.inspection.as_ref().map(AuditTerms::terms).unwrap_or_default()
    }
}

impl AuditTerms for v1::DisposeRequest {
    fn terms(&self) -> Vec<Term> {
        let of_all = [
            ("encounter", self.encounter.clone()),
            ("lane", self.lane.clone()),
            ("direction", self.direction.clone()),
            ("mode", self.mode.clone()),
            ("plate", self.plate.trim().to_string()),
            ("conveyance", self.conveyance.trim().to_string()),
        ];
        let nobody = v1::Traveller::default();
        let decided = |(index, it): (usize, &v1::Disposition)| {
            let mut fields = traveller(index, it.traveller.as_ref().unwrap_or(&nobody));
            fields.extend([
                ("disposition", it.disposition.clone()),
                ("class_of_admission", it.class_of_admission.clone()),
                ("admit_until", it.admit_until.trim().to_string()),
                ("referral", it.referral.clone()),
                ("comment", it.comment.trim().to_string()),
            ]);
            fields
        };
        let travellers = self.travellers.iter().take(TRAVELLERS_MAX).enumerate();
        within_size_limit(stated(of_all.into_iter().chain(travellers.flat_map(decided))))
    }
}

impl AuditTerms for v1::FindRequest {
    fn terms(&self) -> Vec<Term> {
        let mut terms = self.question.as_ref().map(AuditTerms::terms).unwrap_or_default();
        terms.extend(stated([
            ("kinds", self.kinds.join(", ")),
            ("from", self.from.clone()),
            ("page_token", self.page_token.clone()),
        ]));
        terms
    }
}

/// Adds the chip's zone of each traveller to the terms of a query to partners.
pub(crate) fn add_chip_zones(terms: &mut Vec<Term>, zones: &[String]) {
    for (position, zone) in (1_u16..).zip(zones) {
        add_terms(terms, position, stated([(CHIP_ZONE, zone.clone())]));
    }
}

/// Adds terms to those of the traveller at a position from 1. They must be in that traveller's section, because
/// redaction hides a document's terms traveller by traveller.
pub(crate) fn add_terms(terms: &mut Vec<Term>, position: u16, added: Vec<Term>) {
    let position = position.to_string();
    if let Some(start) = terms.iter().position(|term| term.field == TRAVELLER && term.value == position) {
        let others = terms.split_off(start + 1);
        terms.extend(added.into_iter().chain(others));
    }
}

#[cfg(test)]
mod tests {
    use model::audit::event::EventPayload;
    use model::base::limits::COMMENT_CHARS_MAX;
    use model::base::limits::MRZ_CHARS_MAX;
    use model::base::limits::NAME_CHARS_MAX;
    use model::base::limits::NUMBER_CHARS_MAX;

    use super::*;

    /// The largest party, with texts of these lengths in four-byte characters.
    fn decided(name: usize, mrz: usize, number: usize, comment: usize) -> v1::DisposeRequest {
        let text = |count: usize| "\u{1f6c2}".repeat(count);
        let traveller = v1::Traveller {
            mrz: text(mrz),
            name: text(name),
            birth_date: text(number),
            nationality: text(number),
            document: text(number),
            document_kind: text(number),
            document_country: text(number),
            redress_number: text(number),
        };
        let decided = v1::Disposition {
            traveller: Some(traveller),
            disposition: text(number),
            class_of_admission: text(number),
            referral: text(number),
            comment: text(comment),
            admit_until: text(number),
        };
        v1::DisposeRequest { travellers: vec![decided; TRAVELLERS_MAX], ..Default::default() }
    }

    #[test]
    fn an_event_keeps_any_valid_request_whole_and_always_fits_a_command() {
        let count = |terms: &[Term], field: &str| terms.iter().filter(|term| term.field == field).count();
        let right = decided(NAME_CHARS_MAX, MRZ_CHARS_MAX, NUMBER_CHARS_MAX, COMMENT_CHARS_MAX).terms();
        assert_eq!((count(&right, TRAVELLER), count(&right, "comment")), (TRAVELLERS_MAX, TRAVELLERS_MAX));
        let wrong = decided(10_000, 10_000, 10_000, 10_000).terms();
        assert!(count(&wrong, TRAVELLER) > 0 && count(&wrong, TRAVELLER) < TRAVELLERS_MAX);
        let payload = EventPayload { terms: wrong, ..EventPayload::default() };
        assert!(payload.to_cbor().len() < COMMAND_BYTES_MAX * 3 / 4, "{}", payload.to_cbor().len());
    }
}
