//! Conversions between travel documents and their messages. Every field is validated here, once.

use model::base::date::PartialDate;
use model::base::error::Invalid;
use model::base::time::UnixMillis;
use model::records::lookout::Sex;
use model::records::travel_document::{DocumentStatus, TravelDocument, TravelDocumentKind, VisaEntries, state_of};

use super::{date_from, optional};
use crate::v1;

/// A code, if there is one.
macro_rules! optional_code {
    ($kind:ident, $field:expr, $text:expr) => {
        match optional($text) {
            Some(text) => Some(coded!($kind, $field, text)?),
            None => None,
        }
    };
}

/// Converts a visa's number of entries as it is printed, such as `M` or `02`, to its code. Any other text stays as it
/// is.
fn entries_code(text: String) -> String {
    let lower = text.to_ascii_lowercase();
    let mut words = lower.split([' ', '-', '_', '.']).filter(|word| !["", "entry", "entries"].contains(word));
    let entries = match (words.next(), words.next()) {
        (Some("1" | "01" | "one" | "s" | "single"), None) => VisaEntries::One,
        (Some("2" | "02" | "two" | "d" | "double"), None) => VisaEntries::Two,
        (Some("m" | "mult" | "multi" | "multiple"), None) => VisaEntries::Multiple,
        _ => return text,
    };
    entries.to_string()
}

/// Converts a document and validates it as of the given time.
pub fn travel_document_from(message: v1::TravelDocument, at: UnixMillis) -> Result<TravelDocument, Invalid> {
    let v1::TravelDocument {
        kind,
        number,
        country,
        names,
        nationality,
        birth_date,
        sex,
        issued,
        expires,
        status,
        status_since,
        reported_by,
        visa_class,
        visa_entries,
    } = message;
    let document = TravelDocument {
        kind: coded!(TravelDocumentKind, "kind", kind)?,
        number: number.trim().to_string(),
        country: state_of("country", &country)?.to_string(),
        names,
        nationality: match optional(nationality) {
            Some(text) => Some(state_of("nationality", &text)?.to_string()),
            None => None,
        },
        birth_date: date_from("birth_date", &birth_date)?,
        sex: optional_code!(Sex, "sex", sex),
        issued: date_from("issued", &issued)?,
        expires: date_from("expires", &expires)?,
        status: optional_code!(DocumentStatus, "status", status).unwrap_or(DocumentStatus::Valid),
        status_since: date_from("status_since", &status_since)?,
        reported_by: optional(reported_by),
        visa_class: optional(visa_class),
        visa_entries: optional_code!(VisaEntries, "visa_entries", entries_code(visa_entries)),
    };
    document.validate()?;
    document.validate_at(at)?;
    Ok(document)
}

/// The message of a document.
pub fn travel_document_to(document: &TravelDocument) -> v1::TravelDocument {
    let text = |value: &Option<String>| value.clone().unwrap_or_default();
    let date = |date: Option<PartialDate>| date.map(|date| date.to_string()).unwrap_or_default();
    v1::TravelDocument {
        kind: document.kind.to_string(),
        number: document.number.clone(),
        country: document.country.clone(),
        names: document.names.clone(),
        nationality: text(&document.nationality),
        birth_date: date(document.birth_date),
        sex: document.sex.map(|sex| sex.to_string()).unwrap_or_default(),
        issued: date(document.issued),
        expires: date(document.expires),
        status: document.status.to_string(),
        status_since: date(document.status_since),
        reported_by: text(&document.reported_by),
        visa_class: text(&document.visa_class),
        visa_entries: document.visa_entries.map(|entries| entries.to_string()).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixMillis = UnixMillis(1_795_780_800_000);

    fn visa() -> v1::TravelDocument {
        v1::TravelDocument {
            kind: "visa".into(),
            number: "12345678".into(),
            country: "United States".into(),
            names: vec!["Ivan Petrov".into()],
            nationality: "ru".into(),
            birth_date: "1970-01-02".into(),
            sex: "male".into(),
            issued: "2024-02".into(),
            expires: "2034".into(),
            status: "revoked".into(),
            status_since: "2026-11-01".into(),
            reported_by: "consulate".into(),
            visa_class: "B1/B2".into(),
            visa_entries: "multiple".into(),
        }
    }

    #[test]
    fn a_document_round_trips_through_its_message() {
        let document = travel_document_from(visa(), NOW).expect("a visa");
        assert_eq!((document.country.as_str(), document.nationality.as_deref()), ("USA", Some("RUS")));
        assert_eq!(travel_document_from(travel_document_to(&document), NOW), Ok(document));
        let minimal = v1::TravelDocument {
            kind: "passport".into(),
            number: "1".into(),
            country: "SWE".into(),
            ..Default::default()
        };
        let minimal = travel_document_from(minimal, NOW).expect("enough");
        assert_eq!(minimal, TravelDocument::new(TravelDocumentKind::Passport, "1", "SWE"));
    }

    #[test]
    fn entries_are_read_as_visas_print_them() {
        let read = |text: &str| {
            let document = travel_document_from(v1::TravelDocument { visa_entries: text.into(), ..visa() }, NOW);
            document.ok().map(|it| travel_document_to(&it).visa_entries)
        };
        for (texts, code) in [
            (["1", " 01", "S", "Single entry"], "one"),
            (["2", "02", "TWO", "double-entry"], "two"),
            (["M", "MULT", "mult.", "Multiple entries"], "multiple"),
        ] {
            for text in texts {
                assert_eq!(read(text).as_deref(), Some(code), "{text}");
            }
        }
        for text in ["0", "3", "12", "1 2", "1.2", "entries"] {
            assert_eq!(read(text), None, "{text}");
        }
    }

    #[test]
    fn errors_name_their_field() {
        let wrong = |change: fn(&mut v1::TravelDocument)| {
            let mut message = visa();
            change(&mut message);
            travel_document_from(message, NOW).expect_err("refused").to_string()
        };
        for (change, text) in [
            ((|it| it.kind = "seal".into()) as fn(&mut v1::TravelDocument), "kind: unknown code; use one of passport"),
            (|it| it.country = "Atlantis".into(), "country: is not a known country"),
            (|it| it.country.clear(), "country: is not a known country"),
            (|it| it.birth_date = "1970-13".into(), "birth_date: month 13"),
            (|it| it.expires = "soon".into(), "expires: expected YYYY"),
            (|it| it.status = "missing".into(), "status: unknown code; use one of valid, lost"),
            (|it| it.visa_entries = "4".into(), "visa_entries: unknown code"),
            (|it| it.kind = "passport".into(), "visa_class: applies only to visas"),
            (|it| it.status_since = "2030".into(), "status_since: is in the future"),
        ] {
            let error = wrong(change);
            assert!(error.starts_with(text), "{error}");
        }
    }
}
