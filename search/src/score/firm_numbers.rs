//! A firm or vessel has one number in each scheme, so another number of that scheme is evidence against a match.

use model::identity::number::{Number, NumberKind, normalise_number};
use model::records::lookout::{DocumentKind, Lookout, RegistrationKind};
use model::screening::screen::Evidence;

use crate::compare::distance::edits_between;
use crate::score::evidence::{Field, Tally};

const NOTE: &str = "another number of the same scheme";
/// The fewest edits by which two numbers must differ to count as different. Fewer may be a typo.
const EDITS_MIN: usize = 2;
/// The fewest digits that a number needs to be compared, and the count from which its length alone identifies its
/// scheme, because few schemes have such long numbers.
const DIGITS_MIN: usize = 5;
const DISTINCTIVE_DIGITS: usize = 10;
const IMO_DIGITS: usize = 7;
/// How many leading letters identify a scheme. The third is ignored, because `HRA` and `HRB` are one German register.
const PREFIX_LETTERS: usize = 2;

/// Adds the evidence if one of the query's numbers contradicts a listed one, and none resembles any listed number. If
/// the names are the same, the numbers' format must identify their scheme beyond doubt.
pub(crate) fn compare(queried: &[&Number], lookout: &Lookout, is_same_name: bool, tally: &mut Tally) {
    let documents =
        lookout.documents.iter().map(|it| (it.kind != DocumentKind::Other, NumberKind::Document, &it.number));
    let registrations = lookout.registrations.iter().map(|it| {
        let is_permanent =
            matches!(it.kind, RegistrationKind::Imo | RegistrationKind::HullNumber | RegistrationKind::Vin);
        (is_permanent, NumberKind::Registration, &it.number)
    });
    let mut other = None;
    for (is_unique, kind, written) in documents.chain(registrations) {
        let listed = normalise_number(written);
        for number in queried {
            let (one, two) = (without_label(number.written()), without_label(&listed));
            let is_alike = Number::new(number.kind(), written).likeness(number).is_some();
            if is_alike || edits_between(one, two) < EDITS_MIN || one.contains(two) || two.contains(one) {
                return;
            }
            if is_unique && number.kind() == kind && share_scheme(kind, one, two, is_same_name) {
                other = other.or(Some((kind, number.written(), written)));
            }
        }
    }
    if let Some((kind, asked, found)) = other {
        tally.add(0, Field { name: kind.code(), asked, found, agreement: 0, note: NOTE.into() });
    }
}

/// Whether [`compare`] added its evidence.
pub(crate) fn has_other_number(evidence: &[Evidence]) -> bool {
    evidence.iter().any(|part| part.note == NOTE)
}

fn without_label(number: &str) -> &str {
    number.strip_prefix("IMO").unwrap_or(number)
}

fn share_scheme(kind: NumberKind, one: &str, two: &str, is_same_name: bool) -> bool {
    let digits = |number: &str| number.bytes().filter(u8::is_ascii_digit).count();
    let prefix =
        |number: &'_ str| number.bytes().take_while(u8::is_ascii_alphabetic).take(PREFIX_LETTERS).collect::<Vec<_>>();
    if digits(one).min(digits(two)) < DIGITS_MIN || prefix(one) != prefix(two) {
        return false;
    }
    let is_imo = kind == NumberKind::Registration && one.len() == IMO_DIGITS;
    let is_distinctive = is_imo || digits(one) >= DISTINCTIVE_DIGITS;
    match prefix(one).len() {
        PREFIX_LETTERS => !is_same_name || one.len() == two.len(),
        _ => one.len() == two.len() && (is_distinctive || !is_same_name),
    }
}
