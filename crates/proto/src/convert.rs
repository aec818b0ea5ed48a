//! Conversions between public messages and model types. Every field of a message is validated here, once.

use std::str::FromStr;

use model::base::date::BirthDate;
use model::base::error::{Invalid, Warning};
use model::base::ids::{Purpose, SourceList};
use model::identity::country;
use model::identity::written;
use model::records::justification::{Basis, Category, Justification};
use model::records::lookout::{
    Action, Country, CountryRole, Document, DocumentKind, DocumentState, Lookout, Name, NameKind, Plate, Registration,
    RegistrationKind, Sex, SubjectKind,
};
use model::screening::overrides::{Override, expiry_from};

use model::identity::ssn;
use model::screening::policy::{Policies, Policy, Weighing};
use model::screening::screen::Score;

use crate::v1;

/// Parses a code, or returns an error that lists the valid codes.
macro_rules! coded {
    ($kind:ident, $field:expr, $text:expr) => {
        $kind::from_code(&$text).ok_or_else(|| {
            let codes: Vec<&str> = $kind::ALL.iter().map(|value| value.code()).collect();
            Invalid::new($field, format!("unknown code; use one of {}", codes.join(", ")))
        })
    };
}

pub mod api_keys;
pub mod cases;
pub mod disclosure;
pub mod documents;
pub mod founding;
pub mod governance;
pub mod governance_to;
pub mod interfaces;
pub mod links;
pub mod manifests;
#[doc(hidden)]
pub mod papers;
pub mod people;
#[cfg(test)]
mod people_test;
mod people_to;
mod personal;
#[doc(hidden)]
pub mod proposals;
pub mod reference;
pub mod retention;
mod sources;
pub mod subjects;
pub mod trust;
pub mod verdict;

fn optional(text: String) -> Option<String> {
    if text.is_empty() { None } else { Some(text) }
}

/// A date in a field, if there is one.
pub fn date_from<T: FromStr<Err = Invalid>>(field: &str, text: &str) -> Result<Option<T>, Invalid> {
    match text.trim() {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|error: Invalid| Invalid::new(field, error.reason)),
    }
}

/// Converts and validates a lookout.
pub fn lookout_from(message: v1::Lookout) -> Result<Lookout, Invalid> {
    let v1::Lookout {
        subject,
        names,
        sex,
        birth_dates,
        birth_places,
        countries,
        documents,
        plates,
        registrations,
        action,
        reason,
        programs,
        remarks,
        notify_on_query,
        notify_on_encounter,
        justification,
    } = message;
    let mut lookout = Lookout::new(coded!(SubjectKind, "subject", subject)?, coded!(Action, "action", action)?, reason);
    lookout.names = names_from(names)?;
    lookout.sex = sex_from(sex)?;
    lookout.birth_dates = birth_dates_from(birth_dates)?;
    lookout.birth_places = birth_places;
    lookout.countries = countries_from(countries)?;
    lookout.documents = documents_from(documents)?;
    lookout.plates = plates_from(plates);
    lookout.registrations = registrations_from(registrations)?;
    lookout.programs = programs;
    lookout.remarks = optional(remarks);
    lookout.notify_on_query = notify_on_query.unwrap_or_default();
    lookout.notify_on_encounter = notify_on_encounter.unwrap_or_default();
    lookout.justification = justification_from(justification.unwrap_or_default())?;
    lookout.validate()?;
    Ok(lookout)
}

fn justification_from(message: v1::Justification) -> Result<Justification, Invalid> {
    let v1::Justification { category, basis, authority, stated_by, verified_by } = message;
    Ok(Justification {
        category: optional(category).map(|code| coded!(Category, "justification.category", code)).transpose()?,
        basis: optional(basis).map(|code| coded!(Basis, "justification.basis", code)).transpose()?,
        authority: optional(authority),
        stated_by: optional(stated_by),
        verified_by: optional(verified_by),
    })
}

/// None if the justification is empty, so that answers from before the field existed are rebuilt with the same digest.
fn justification_to(justification: &Justification) -> Option<v1::Justification> {
    let Justification { category, basis, authority, stated_by, verified_by } = justification;
    (*justification != Justification::default()).then(|| v1::Justification {
        category: code_of(*category),
        basis: code_of(*basis),
        authority: text_of(authority),
        stated_by: text_of(stated_by),
        verified_by: text_of(verified_by),
    })
}

fn names_from(names: Vec<v1::Name>) -> Result<Vec<Name>, Invalid> {
    let name = |(at, name): (usize, v1::Name)| {
        Ok(Name {
            kind: coded!(NameKind, format!("names[{at}].kind"), name.kind)?,
            full: name.full,
            family: optional(name.family),
            given: optional(name.given),
            original: optional(name.original),
        })
    };
    names.into_iter().enumerate().map(name).collect()
}

fn sex_from(text: String) -> Result<Option<Sex>, Invalid> {
    optional(text).map(|sex| coded!(Sex, "sex", sex)).transpose()
}

fn birth_dates_from(texts: Vec<String>) -> Result<Vec<BirthDate>, Invalid> {
    let date = |(at, text): (usize, String)| {
        text.parse::<BirthDate>().map_err(|error| error.within(&format!("birth_dates[{at}]")))
    };
    texts.into_iter().enumerate().map(date).collect()
}

fn countries_from(countries: Vec<v1::Country>) -> Result<Vec<Country>, Invalid> {
    let country = |(at, country): (usize, v1::Country)| {
        let role = coded!(CountryRole, format!("countries[{at}].role"), country.role)?;
        Ok(Country { role, code: country.code })
    };
    countries.into_iter().enumerate().map(country).collect()
}

fn documents_from(documents: Vec<v1::Document>) -> Result<Vec<Document>, Invalid> {
    let document = |(at, document): (usize, v1::Document)| {
        let kind = coded!(DocumentKind, format!("documents[{at}].kind"), document.kind)?;
        let state = optional(document.state);
        let state = state.map(|state| coded!(DocumentState, format!("documents[{at}].state"), state)).transpose()?;
        let country = optional(document.country);
        // Split a number that is written with its kind or country, such as `passport:P1234567:RUS`. Queries are split
        // in the same way, and would miss it if it were stored whole.
        Ok(match written::document(&document.number) {
            Ok(parsed) if parsed.number != document.number.trim() => Document {
                kind,
                number: parsed.number.to_string(),
                country: country.or(parsed.country.map(str::to_string)),
                state: state.or(parsed.state),
            },
            _ => Document { kind, number: document.number, country, state },
        })
    };
    documents.into_iter().enumerate().map(document).collect()
}

fn plates_from(plates: Vec<v1::Plate>) -> Vec<Plate> {
    let plate = |plate: v1::Plate| match (written::plate(&plate.number), optional(plate.jurisdiction)) {
        (parsed, None) if parsed.jurisdiction.is_some() => parsed,
        (_, jurisdiction) => Plate { number: plate.number, jurisdiction },
    };
    plates.into_iter().map(plate).collect()
}

fn registrations_from(registrations: Vec<v1::Registration>) -> Result<Vec<Registration>, Invalid> {
    let registration = |(at, registration): (usize, v1::Registration)| {
        let kind = coded!(RegistrationKind, format!("registrations[{at}].kind"), registration.kind)?;
        Ok(Registration { kind, number: registration.number })
    };
    registrations.into_iter().enumerate().map(registration).collect()
}

/// A lookout for display: Social Security numbers show only their last four digits, and the notification settings are
/// omitted (threat T06 in `docs/security/model.md`).
pub fn lookout_shown(lookout: &Lookout) -> v1::Lookout {
    let documents = documents_shown(&lookout.documents);
    v1::Lookout { documents, notify_on_query: None, notify_on_encounter: None, ..lookout_to(lookout) }
}

fn documents_shown(documents: &[Document]) -> Vec<v1::Document> {
    let shown =
        |(document, whole): (&Document, v1::Document)| v1::Document { number: document.shown().into_owned(), ..whole };
    documents.iter().zip(documents_to(documents)).map(shown).collect()
}

/// Restores in an edited lookout what its editor was not shown: the numbers that [`unmask`] resolves, and the query
/// notification setting unless the edit sets it.
pub fn unmask_lookout(message: &mut v1::Lookout, stored: &Lookout) {
    message.notify_on_query.get_or_insert(stored.notify_on_query);
    message.notify_on_encounter.get_or_insert(stored.notify_on_encounter);
    unmask(&mut message.documents, &stored.documents);
}

/// Replaces masked numbers, as an editor sends them back, with the stored numbers that have the same last four digits.
/// If more stored numbers match than were sent back, they are ambiguous and stay masked, so that validation rejects
/// them.
pub fn unmask(documents: &mut [v1::Document], stored: &[Document]) {
    let given: Vec<String> = documents.iter().map(|document| document.number.trim().to_string()).collect();
    let mut numbers: Vec<&Document> =
        stored.iter().filter(|document| document.shown() != document.number.as_str()).collect();
    for shown in given.iter().filter(|number| ssn::is_masked(number)) {
        let has_this_mask = |number: &&Document| number.shown() == shown.as_str();
        if numbers.iter().copied().filter(has_this_mask).count()
            > given.iter().filter(|number| *number == shown).count()
        {
            numbers.retain(|number| !has_this_mask(number));
        }
    }
    for document in documents {
        let kind = DocumentKind::from_code(&document.kind);
        let is_match = |number: &&Document| Some(number.kind) == kind && number.shown() == document.number.trim();
        if let Some(at) = numbers.iter().position(is_match) {
            document.number = numbers.remove(at).number.clone();
        }
    }
}

/// Converts a lookout to an unmasked message, for imports.
pub fn lookout_to(lookout: &Lookout) -> v1::Lookout {
    v1::Lookout {
        subject: lookout.subject.to_string(),
        names: names_to(&lookout.names),
        sex: code_of(lookout.sex),
        birth_dates: lookout.birth_dates.iter().map(ToString::to_string).collect(),
        birth_places: lookout.birth_places.clone(),
        countries: countries_to(&lookout.countries),
        documents: documents_to(&lookout.documents),
        plates: plates_to(&lookout.plates),
        registrations: registrations_to(&lookout.registrations),
        action: lookout.action.to_string(),
        reason: lookout.reason.clone(),
        programs: lookout.programs.clone(),
        remarks: text_of(&lookout.remarks),
        notify_on_query: lookout.notify_on_query.then_some(true),
        notify_on_encounter: lookout.notify_on_encounter.then_some(true),
        justification: justification_to(&lookout.justification),
    }
}

/// An optional text; empty in messages if absent.
fn text_of(value: &Option<String>) -> String {
    value.clone().unwrap_or_default()
}

/// A code that may be absent.
fn code_of(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

fn names_to(names: &[Name]) -> Vec<v1::Name> {
    let name = |name: &Name| v1::Name {
        kind: name.kind.to_string(),
        full: name.full.clone(),
        family: text_of(&name.family),
        given: text_of(&name.given),
        original: text_of(&name.original),
    };
    names.iter().map(name).collect()
}

fn countries_to(countries: &[Country]) -> Vec<v1::Country> {
    let country = |country: &Country| v1::Country { role: country.role.to_string(), code: country.code.clone() };
    countries.iter().map(country).collect()
}

fn documents_to(documents: &[Document]) -> Vec<v1::Document> {
    let document = |document: &Document| v1::Document {
        kind: document.kind.to_string(),
        number: document.number.clone(),
        country: text_of(&document.country),
        state: code_of(document.state),
    };
    documents.iter().map(document).collect()
}

fn plates_to(plates: &[Plate]) -> Vec<v1::Plate> {
    let plate = |plate: &Plate| v1::Plate { number: plate.number.clone(), jurisdiction: text_of(&plate.jurisdiction) };
    plates.iter().map(plate).collect()
}

fn registrations_to(registrations: &[Registration]) -> Vec<v1::Registration> {
    let registration = |registration: &Registration| v1::Registration {
        kind: registration.kind.to_string(),
        number: registration.number.clone(),
    };
    registrations.iter().map(registration).collect()
}

/// Converts and validates policies.
pub fn policies_from(message: v1::Policies) -> Result<Policies, Invalid> {
    let mut policies = Policies { version: message.version, policies: Vec::new() };
    for (at, policy) in message.policies.into_iter().enumerate() {
        let v1::Policy { name, lists, purposes, threshold, birth_date, nationality, weak_aliases } = policy;
        let outer = format!("policies[{at}]");
        if !(0.0..=1.0).contains(&threshold) {
            return Err(Invalid::new("threshold", "must be between 0 and 1".into()).within(&outer));
        }
        let lists: Result<_, Invalid> = lists.iter().map(|list| SourceList::new(list)).collect();
        let purposes: Result<_, Invalid> = purposes.iter().map(|purpose| Purpose::new(purpose)).collect();
        policies.policies.push(Policy {
            name,
            lists: lists.map_err(|error| error.within(&outer))?,
            purposes: purposes.map_err(|error| error.within(&outer))?,
            threshold: Score::from_fraction(threshold),
            weighing: Weighing { birth_date, nationality, weak_aliases },
        });
    }
    policies.validate()?;
    Ok(policies)
}

/// Converts matching policies to their API message.
pub fn policies_to(policies: &Policies) -> v1::Policies {
    let policy = |policy: &Policy| v1::Policy {
        name: policy.name.clone(),
        lists: policy.lists.iter().map(ToString::to_string).collect(),
        purposes: policy.purposes.iter().map(ToString::to_string).collect(),
        threshold: policy.threshold.fraction(),
        birth_date: policy.weighing.birth_date,
        nationality: policy.weighing.nationality,
        weak_aliases: policy.weighing.weak_aliases,
    };
    v1::Policies { version: policies.version, policies: policies.policies.iter().map(policy).collect() }
}

/// Converts and validates the content of an override.
pub fn override_from(message: &v1::RecordOverrideRequest) -> Result<Override, Invalid> {
    let v1::RecordOverrideRequest { name, nationality, birth_date, documents, reason, expires, .. } = message;
    let birth_date = date_from("birth_date", birth_date)?;
    let nationality = match nationality.trim() {
        "" => None,
        text => Some(country::code_of(text).map_or_else(|| text.to_uppercase(), str::to_string)),
    };
    let content = Override {
        name: name.trim().to_string(),
        nationality,
        birth_date,
        documents: documents
            .iter()
            .map(|number| model::identity::written::number_in(number).trim().to_string())
            .collect(),
        reason: reason.trim().to_string(),
        expires: expiry_from(expires)?,
    };
    content.validate()?;
    Ok(content)
}

/// Converts warnings to their API messages.
pub fn warnings_to(warnings: Vec<Warning>) -> Vec<v1::Warning> {
    warnings.into_iter().map(|Warning { field, text }| v1::Warning { field, text }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_stored_without_its_kind_country_or_jurisdiction() {
        let documents = documents_from(lookout(&[("passport", "passport:P1234567:RUS")]).documents).expect("valid");
        assert_eq!((documents[0].number.as_str(), documents[0].country.as_deref()), ("P1234567", Some("RUS")));
        let plates = plates_from(vec![v1::Plate { number: "TX:ABC1234".into(), ..Default::default() }]);
        assert_eq!(plates, [Plate { number: "ABC1234".into(), jurisdiction: Some("TX".into()) }]);
    }

    fn lookout(numbers: &[(&str, &str)]) -> v1::Lookout {
        let document = |(kind, number): &(&str, &str)| v1::Document {
            kind: kind.to_string(),
            number: number.to_string(),
            ..Default::default()
        };
        v1::Lookout {
            subject: "person".into(),
            action: "refer".into(),
            reason: "r".into(),
            documents: numbers.iter().map(document).collect(),
            ..Default::default()
        }
    }

    #[test]
    fn t06_query_notification_is_never_shown_and_is_kept_unless_an_edit_sets_it() {
        let mut stored = lookout_from(lookout(&[("passport", "X1")])).expect("valid");
        (stored.notify_on_query, stored.notify_on_encounter) = (true, false);
        let shown = lookout_shown(&stored);
        assert_eq!((shown.notify_on_query, shown.notify_on_encounter), (None, None));
        let given = |change: fn(&mut v1::Lookout)| {
            let mut message = shown.clone();
            change(&mut message);
            unmask_lookout(&mut message, &stored);
            let lookout = lookout_from(message).expect("valid");
            (lookout.notify_on_query, lookout.notify_on_encounter)
        };
        assert_eq!(given(|_| {}), (true, false));
        assert_eq!(given(|it| it.notify_on_query = Some(false)), (false, false));
    }

    fn unmasked(stored: &[(&str, &str)], given: &[(&str, &str)]) -> Vec<String> {
        let stored = lookout_from(lookout(stored)).expect("valid");
        let mut message = lookout(given);
        unmask(&mut message.documents, &stored.documents);
        message.documents.into_iter().map(|document| document.number).collect()
    }

    #[test]
    fn a_masked_number_resolves_to_the_stored_one_if_unambiguous() {
        let (ssn, other) = ("social-security", "tax-id");
        let stored = [(ssn, "111-22-3333"), ("passport", "X1"), (other, "222-33-4444")];
        let shown = lookout_shown(&lookout_from(lookout(&stored)).expect("valid")).documents;
        let shown: Vec<(&str, &str)> = shown.iter().map(|it| (it.kind.as_str(), it.number.as_str())).collect();
        assert_eq!(shown, [(ssn, "***-**-3333"), ("passport", "X1"), (other, "***-**-4444")]);
        assert_eq!(unmasked(&stored, &shown), ["111-22-3333", "X1", "222-33-4444"]);
        // A different kind or different last digits do not match the stored number.
        for wrong in [("passport", "***-**-3333"), (ssn, "***-**-3334")] {
            assert_eq!(unmasked(&stored, &[wrong]), [wrong.1]);
            let refused = lookout_from(lookout(&[wrong])).expect_err("a masked number");
            assert!(refused.reason.contains("is masked"), "{refused}");
        }
        let alike = [(ssn, "111-22-3333"), (ssn, "444-55-3333")];
        let both = [(ssn, "***-**-3333"), (ssn, "***-**-3333")];
        assert_eq!(unmasked(&alike, &both), ["111-22-3333", "444-55-3333"]);
        assert_eq!(unmasked(&alike, &both[..1]), ["***-**-3333"], "two stored numbers match, so it stays masked");
    }
}
