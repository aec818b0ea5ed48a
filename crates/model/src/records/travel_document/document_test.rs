//! Example and property tests for the validation and status of travel documents.

use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::base::codec::{decode, encode};
use crate::identity::mrz;

/// 2026-11-27 at noon.
const NOW: UnixMillis = UnixMillis(1_795_780_800_000);
/// After every day that the samples name.
const END: u64 = 4_000_000_000_000;
const ZONE: &str = "P<SWEERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36SWE7408122F1204159ZE184226B<<<<<10";

fn date(text: &str) -> Option<PartialDate> {
    Some(text.parse().expect(text))
}

fn passport() -> TravelDocument {
    TravelDocument {
        names: vec!["Anna Maria Eriksson".into()],
        nationality: Some("SWE".into()),
        birth_date: date("1974-08-12"),
        sex: Some(Sex::Female),
        issued: date("2022-04-16"),
        expires: date("2032-04-15"),
        ..TravelDocument::new(TravelDocumentKind::Passport, "L898902C3", "SWE")
    }
}

fn shown() -> ShownDocument {
    ShownDocument { number: "L898902C3".into(), country: Some("SWE".into()), ..ShownDocument::default() }
}

fn wrong(change: impl FnOnce(&mut TravelDocument)) -> String {
    let mut document = passport();
    change(&mut document);
    document.validate().and_then(|()| document.validate_at(NOW)).expect_err("refused").to_string()
}

#[test]
fn document_errors_name_the_field_and_rule() {
    assert_eq!(passport().validate().and_then(|()| passport().validate_at(NOW)), Ok(()));
    assert_eq!(wrong(|it| it.number = " - ".into()), "number: holds no letter or digit");
    assert!(wrong(|it| it.number = "123-45-6789".into()).starts_with("number: is formatted as a Social Security"));
    for code in ["", "ZZZ"] {
        assert!(wrong(|it| it.country = code.into()).starts_with("country: is not a known country"), "{code}");
    }
    assert_eq!(wrong(|it| it.country = "se".into()), "country: is not a country code; use SWE");
    assert!(wrong(|it| it.nationality = Some("Sweden".into())).ends_with("use SWE"));
    assert_eq!(wrong(|it| it.names = vec!["\u{2605}".into()]), "names[0]: holds no letter or digit");
    assert_eq!(wrong(|it| it.names = vec!["A".into(); 9]), "names: has 9 entries, at most 8 are allowed");
    assert!(wrong(|it| it.names[0] = "x".repeat(513)).starts_with("names[0]: has 513 characters"));
    assert_eq!(wrong(|it| it.issued = date("1974-07")), "issued: is before the date of birth");
    assert_eq!(wrong(|it| it.expires = date("2022-04-15")), "expires: is before the date of issue");
    assert_eq!(wrong(|it| (it.issued, it.expires) = (None, date("1973"))), "expires: is before the date of birth");
    assert_eq!(
        wrong(|it| it.visa_class = Some("B1".into())),
        "visa_class: applies only to visas, not to kind passport"
    );
    assert!(wrong(|it| it.visa_entries = Some(VisaEntries::One)).starts_with("visa_entries: applies only to visas"));
    assert_eq!(wrong(|it| it.reported_by = Some("a\nb".into())), "reported_by: holds the control character U+000A");
    for (change, field) in [
        ((|it| (it.birth_date, it.issued) = (date("2026-11-29"), None)) as fn(&mut TravelDocument), "birth_date"),
        (|it| it.issued = date("2026-12"), "issued"),
        (|it| it.status_since = date("2027"), "status_since"),
    ] {
        assert_eq!(wrong(change), format!("{field}: is in the future"));
    }
    let ahead = TravelDocument { status_since: date("2026-11-28"), ..passport() };
    assert_eq!(ahead.validate_at(NOW), Ok(()), "a time zone ahead of UTC has reached that day");
    let visa = |issued| TravelDocument { kind: TravelDocumentKind::Visa, issued: date(issued), ..passport() };
    assert_eq!(visa("2027-06-01").validate_at(NOW), Ok(()), "a visa can be valid from a later day");
    assert_eq!(visa("2028").validate_at(NOW).expect_err("too far ahead").field, "issued");
}

#[test]
fn r19_tribal_cards_and_enhanced_licences_are_records_of_a_kind_of_their_own() {
    for kind in TravelDocumentKind::ALL {
        let enhanced = matches!(kind, TravelDocumentKind::EnhancedLicence | TravelDocumentKind::TribalCard);
        let expected = if enhanced { RecordKind::EnhancedDocument } else { RecordKind::TravelDocument };
        assert_eq!(TravelDocument::new(*kind, "1", "USA").record_kind(), expected, "{kind}");
    }
}

#[test]
fn a_document_round_trips() {
    let visa = TravelDocument {
        visa_class: Some("B1/B2".into()),
        visa_entries: Some(VisaEntries::Multiple),
        status: DocumentStatus::Revoked,
        status_since: date("2026-01"),
        reported_by: Some("consulate".into()),
        ..TravelDocument::new(TravelDocumentKind::Visa, "12345678", "USA")
    };
    for document in [passport(), visa] {
        assert_eq!(decode::<TravelDocument>(&encode(&document).expect("encodes")), Ok(document));
    }
}

#[test]
fn a_zone_is_compared_with_the_issuers_record() {
    let zone = ShownDocument::of(&mrz::read(ZONE, NOW).expect("a zone"));
    assert_eq!((zone.number.as_str(), zone.country.as_deref()), ("L898902C3", Some("SWE")));
    assert_eq!((zone.holder.as_deref(), zone.kind.as_deref()), (Some("ANNA MARIA ERIKSSON"), Some("passport")));
    let found = standing(Some(&passport()), &zone, NOW);
    assert_eq!(found, Standing { state: StandingState::Valid, holder_differs: false }, "by the issuer's date");
    let without = TravelDocument { expires: None, ..passport() };
    assert_eq!(standing(Some(&without), &zone, NOW).state, StandingState::Expired, "by the date that is shown");
    let stolen = TravelDocument { status: DocumentStatus::Stolen, expires: date("2012"), ..passport() };
    assert_eq!(
        standing(Some(&stolen), &zone, NOW).state,
        StandingState::Stolen,
        "a report takes precedence over expiry"
    );
    for other in [
        TravelDocument { names: vec!["Olga Stjernholm".into()], ..passport() },
        TravelDocument { birth_date: date("1974-08-13"), ..passport() },
    ] {
        assert!(standing(Some(&other), &zone, NOW).holder_differs, "{other:?}");
    }
    let blank = TravelDocument::new(TravelDocumentKind::Passport, "L898902C3", "SWE");
    assert!(!standing(Some(&blank), &zone, NOW).holder_differs, "missing holder data is no mismatch");
}

#[test]
fn the_issuing_state_selects_among_documents_with_the_same_number() {
    let of = |country: &str| TravelDocument { country: country.into(), ..passport() };
    let stolen = |document: TravelDocument| TravelDocument { status: DocumentStatus::Stolen, ..document };
    let meant_of = |documents: &[TravelDocument], country: Option<&str>, kind: Option<&str>| {
        let shown = ShownDocument { country: country.map(str::to_string), kind: kind.map(str::to_string), ..shown() };
        meant(&documents.iter().collect::<Vec<_>>(), &shown)
    };
    let all = [stolen(of("MEX")), of("SWE"), of("NOR")];
    assert_eq!(meant_of(&all, Some("SWE"), None), Some(1));
    assert_eq!(meant_of(&all, Some("Norway"), None), Some(2), "by its name too");
    assert_eq!(meant_of(&all, Some("DNK"), None), None, "documents of other states do not match");
    assert_eq!(meant_of(&all, None, None), Some(0), "without a state, the reported document is chosen");
    let visa = TravelDocument { kind: TravelDocumentKind::Visa, ..of("SWE") };
    assert_eq!(meant_of(&[stolen(of("SWE")), visa.clone()], Some("SWE"), Some("visa")), Some(1));
    assert_eq!(meant_of(&[stolen(of("SWE"))], Some("SWE"), Some("visa")), Some(0), "a kind may be read wrongly");
    assert_eq!(meant_of(&[visa, stolen(of("SWE"))], Some("SWE"), Some("national-id")), Some(1));
    let unnamed = stolen(TravelDocument { kind: TravelDocumentKind::Other, ..of("SWE") });
    assert_eq!(meant_of(&[unnamed, of("SWE")], Some("SWE"), Some("passport")), Some(0));
    let older = TravelDocument { expires: date("2027"), ..of("SWE") };
    assert_eq!(meant_of(&[of("SWE"), older], Some("SWE"), None), Some(0));
    assert_eq!(meant_of(&[], None, None), None);
}

fn some_date() -> impl Strategy<Value = Option<PartialDate>> {
    let day = (1_950i16..2_060, 1u8..=12, 1u8..=28, 0..3);
    let known = |(year, month, day, parts): (i16, u8, u8, i32)| {
        PartialDate::new(year, (parts > 0).then_some(month), (parts > 1).then_some(day)).expect("a date")
    };
    proptest::option::of(day.prop_map(known))
}

fn some_document() -> impl Strategy<Value = TravelDocument> {
    let kind = select(TravelDocumentKind::ALL.to_vec());
    let names = proptest::sample::subsequence(vec!["Anna Eriksson", "Ivan Petrov"], 0..=2);
    (kind, select(vec!["SWE", "USA"]), select(DocumentStatus::ALL.to_vec()), some_date(), some_date(), names).prop_map(
        |(kind, country, status, birth_date, expires, names)| TravelDocument {
            names: names.into_iter().map(str::to_string).collect(),
            birth_date,
            expires,
            status,
            ..TravelDocument::new(kind, "L898902C3", country)
        },
    )
}

fn some_shown() -> impl Strategy<Value = ShownDocument> {
    let text = |texts: &[&'static str]| proptest::option::of(select(texts.to_vec()).prop_map(str::to_string));
    let of =
        (text(&["SWE", "USA", "NOR"]), text(&["passport", "visa", "nonsense"]), text(&["Anna Eriksson", "Li Wei"]));
    (of, some_date(), some_date()).prop_map(|((country, kind, holder), birth_date, expires)| ShownDocument {
        country,
        kind,
        holder,
        birth_date,
        expires,
        ..shown()
    })
}

proptest! {
    #[test]
    fn time_only_changes_a_valid_document_to_expired(
        document in some_document(),
        shown in some_shown(),
        first in 0..END,
        second in 0..END,
    ) {
        let (before, after) = (UnixMillis(first.min(second)), UnixMillis(first.max(second)));
        let (was, is) = (standing(Some(&document), &shown, before), standing(Some(&document), &shown, after));
        let lapsed = (was.state, is.state) == (StandingState::Valid, StandingState::Expired);
        prop_assert!(was.state == is.state || lapsed, "{was:?} became {is:?}");
        prop_assert_eq!(was.holder_differs, is.holder_differs);
        prop_assert_eq!(is.state.is_reported(), document.status != DocumentStatus::Valid);
    }

    #[test]
    fn a_document_without_an_issuer_record_is_never_valid(shown in some_shown(), now: u64) {
        let unknown = Standing { state: StandingState::Unknown, holder_differs: false };
        prop_assert_eq!(standing(None, &shown, UnixMillis(now)), unknown);
    }

    #[test]
    fn another_record_never_hides_a_reported_document(
        mut documents in proptest::collection::vec(some_document(), 1..5),
        shown in some_shown(),
    ) {
        documents.iter_mut().for_each(|document| document.kind = TravelDocumentKind::Passport);
        let all: Vec<&TravelDocument> = documents.iter().collect();
        // No passport is the record of a US visa. The passport that its zone names is looked up separately.
        let is_candidate = |document: &&&TravelDocument| {
            !shown.has_passport_number() && shown.country.as_ref().is_none_or(|of| document.country == *of)
        };
        let found = meant(&all, &shown).map(|at| all[at]);
        prop_assert_eq!(found.is_some(), all.iter().any(|document| is_candidate(&document)));
        let reported = all.iter().filter(is_candidate).any(|document| document.status != DocumentStatus::Valid);
        prop_assert_eq!(found.is_some_and(|document| document.status != DocumentStatus::Valid), reported);
    }
}
