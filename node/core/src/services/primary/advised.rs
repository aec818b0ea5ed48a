//! The findings of an inspection against which the officer's decision about a traveller is checked.

use model::identity::number::normalise_number;
use model::records::case::Day;
use model::records::travel_document::TravelDocumentKind;
use model::screening::entry::Traveller;
use model::screening::verdict::State;
use search::presented::Presented;

use crate::services::primary::answer::LookedUp;
use crate::services::primary::checks::report::Report;
use crate::services::primary::lane::Party;

/// The facts that determine a traveller's class of admission and length of stay.
#[derive(Clone, Default)]
pub struct EntryFacts {
    /// None while the entry rules are off.
    pub traveller: Option<Box<Traveller>>,
    /// The number of the travel document.
    pub document: Option<String>,
    pub passport_expires: Option<Day>,
}

/// The verdict on one traveller.
pub(super) struct Advised {
    pub state: State,
    pub entry: EntryFacts,
}

impl EntryFacts {
    /// One for each traveller.
    pub(super) fn of_party(party: &Party, report: &Report) -> Vec<Self> {
        let each = party.travellers.iter().zip(&report.members);
        Vec::from_iter(each.map(|(input, found)| Self {
            traveller: found.entry.clone(),
            document: input.presented.main.query.document.as_deref().map(normalise_number),
            passport_expires: passport_expiry(&input.presented, found),
        }))
    }
}

/// The earlier of the printed date and the issuer's. A document of unknown kind counts as a passport.
fn passport_expiry(presented: &Presented, found: &LookedUp) -> Option<Day> {
    let (shown, standing) = (presented.documents.first()?, found.standing.as_ref());
    let kind = shown.kind.as_deref().or(standing.map(|it| it.kind.as_str())).unwrap_or_default();
    if !["", TravelDocumentKind::Passport.code()].contains(&kind) {
        return None;
    }
    let printed = shown.expires.map(|it| it.to_string());
    let issued = standing.map(|it| it.expires.as_str()).filter(|it| !it.is_empty() && printed.as_deref() != Some(*it));
    [printed.as_deref(), issued].into_iter().flatten().filter_map(|date| Day::read("expires", date).ok()).min()
}
