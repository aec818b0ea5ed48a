//! Validates a query from flags or a row, so that a bad field is reported by name before any call.

use client::v1;
use model::base::date::BirthDate;
use model::base::error::Invalid;
use model::base::limits::MRZ_CHARS_MAX;
use model::identity::licence;
use model::screening::screen::{Query, Score, THRESHOLD_DEFAULT};

/// The fields of a query as typed. An empty field counts as absent.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct QueryInput {
    pub name: Option<String>,
    pub dob: Option<String>,
    pub nationality: Option<String>,
    pub document: Option<String>,
    pub plate: Option<String>,
    pub registration: Option<String>,
    /// The machine readable zone of a travel document, which supplies the fields that are absent.
    pub mrz: Option<String>,
}

/// Options that apply to every query of a run.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct QueryOptions {
    pub linearizable: bool,
    pub limit: u32,
    pub threshold: Option<f64>,
}

impl QueryInput {
    /// Drops an unreadable birth date or nationality, so that the traveller is still screened, and returns the errors.
    /// A well-formed but impossible date is kept: it is a mistake, not a way to write "unknown".
    pub fn usable(mut self) -> (Self, Vec<Invalid>) {
        let mut left_out = Vec::new();
        if let Some(text) = given(&self.dob)
            && !looks_like_a_known_date(&text)
            && let Err(error) = birth_date(&text)
        {
            self.dob = None;
            left_out.push(error);
        }
        if let Some(text) = given(&self.nationality)
            && let Err(error) = country("nationality", &text)
        {
            self.nationality = None;
            left_out.push(error);
        }
        (self, left_out)
    }

    /// Builds the request, passing invalid optional fields on as they were written. The node screens the valid fields,
    /// and rejects the query unless they give a match.
    pub fn to_lenient_message(&self, options: QueryOptions) -> Result<v1::ScreenRequest, Invalid> {
        let mut rest = self.clone();
        let dob = rest.dob.take_if(|text| birth_date(text.trim()).is_err());
        let nationality = rest.nationality.take_if(|text| country("nationality", text.trim()).is_err());
        let document = rest.document.take_if(|text| model::records::lookout::number("document", text.trim()).is_err());
        let message = rest.to_message(options).or_else(|_| self.to_message(options))?;
        Ok(v1::ScreenRequest {
            birth_date: given(&dob).unwrap_or(message.birth_date),
            nationality: given(&nationality).unwrap_or(message.nationality),
            document: given(&document).unwrap_or(message.document),
            ..message
        })
    }

    /// Fails if a number written with colons is among the fields that an answer reports as unchecked.
    #[doc(hidden)]
    pub fn check_colon_forms(&self, unchecked: &[String]) -> Result<(), Invalid> {
        let numbers = [("document", &self.document), ("plate", &self.plate), ("registration", &self.registration)];
        for (field, reason) in unchecked.iter().filter_map(|line| line.split_once(": ")) {
            if numbers.iter().any(|(name, value)| *name == field && value.as_ref().is_some_and(|it| it.contains(':'))) {
                return Err(Invalid::new(field, reason.to_string()));
            }
        }
        Ok(())
    }

    /// The request. Errors use the names of the flags and columns.
    pub fn to_message(&self, options: QueryOptions) -> Result<v1::ScreenRequest, Invalid> {
        let birth_date = given(&self.dob).map(|text| birth_date(&text)).transpose()?;
        let nationality = given(&self.nationality).map(|text| country("nationality", &text)).transpose()?;
        let threshold = options.threshold.map(checked_threshold).transpose()?;
        let query = Query {
            name: given(&self.name),
            birth_date,
            nationality,
            document: given(&self.document),
            plate: given(&self.plate),
            registration: given(&self.registration),
            threshold: threshold.map_or(THRESHOLD_DEFAULT, Score::from_fraction),
            limit: options.limit as usize,
            ..Query::default()
        };
        let mrz = given(&self.mrz).map(|text| licence::condensed(&text));
        let zone = mrz.as_ref().filter(|text| !licence::is_barcode(text));
        if let Some(count) = zone.map(|text| text.chars().count()).filter(|count| *count > MRZ_CHARS_MAX) {
            return Err(Invalid::new("mrz", format!("has {count} characters, at most {MRZ_CHARS_MAX} are allowed")));
        }
        // A zone is enough to identify a traveller; the node parses it.
        match mrz {
            Some(_) if query.name.is_none() && query.numbers().is_empty() => {
                Query { name: Some("zone".to_string()), ..query.clone() }.validate()?;
            }
            _ => query.validate()?,
        }
        Ok(v1::ScreenRequest {
            name: query.name.unwrap_or_default(),
            birth_date: query.birth_date.map(|date| date.to_string()).unwrap_or_default(),
            nationality: query.nationality.unwrap_or_default(),
            document: query.document.unwrap_or_default(),
            plate: query.plate.unwrap_or_default(),
            registration: query.registration.unwrap_or_default(),
            freshness: if options.linearizable { "linearizable" } else { "local" }.to_string(),
            limit: options.limit,
            threshold,
            mrz: mrz.unwrap_or_default(),
            redress_number: String::new(),
        })
    }
}

fn given(value: &Option<String>) -> Option<String> {
    value.as_deref().map(str::trim).filter(|value| !value.is_empty()).map(str::to_string)
}

fn birth_date(text: &str) -> Result<BirthDate, Invalid> {
    text.parse().map_err(|error: Invalid| Invalid::new("dob", error.reason))
}

/// Whether a text is shaped like a date with no zero part. Sources write zero for an unknown part.
fn looks_like_a_known_date(text: &str) -> bool {
    let parts: Vec<&str> = text.split('-').collect();
    let lengths: Vec<usize> = parts.iter().map(|part| part.len()).collect();
    let known = |part: &&str| part.bytes().all(|b| b.is_ascii_digit()) && part.bytes().any(|b| b != b'0');
    matches!(lengths.as_slice(), [4] | [4, 2] | [4, 2, 2]) && parts.iter().all(known)
}

fn checked_threshold(threshold: f64) -> Result<f64, Invalid> {
    if (0.0..=1.0).contains(&threshold) {
        Ok(threshold)
    } else {
        Err(Invalid::new("threshold", format!("is {threshold}, must be 0 to 1")))
    }
}

/// The alpha-3 code of a country given by code or name.
pub fn country(field: &str, text: &str) -> Result<String, Invalid> {
    let code = model::identity::country::code_of(text);
    code.map(str::to_string).ok_or_else(|| {
        Invalid::new(field, "is not a known country; use an ISO 3166-1 code or an English name".to_string())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONS: QueryOptions = QueryOptions { linearizable: false, limit: 10, threshold: None };

    fn named(name: &str) -> QueryInput {
        QueryInput { name: Some(name.into()), ..QueryInput::default() }
    }

    #[test]
    fn a_year_alone_and_a_two_letter_country_are_accepted() {
        let input = QueryInput { dob: Some("1970".into()), nationality: Some("ru".into()), ..named(" Ivan ") };
        let message = input.to_message(OPTIONS).expect("valid");
        assert_eq!((message.name.as_str(), message.birth_date.as_str()), ("Ivan", "1970"));
        assert_eq!((message.nationality.as_str(), message.freshness.as_str()), ("RUS", "local"));
        assert_eq!(message.threshold, None);
    }

    #[test]
    fn a_machine_readable_zone_is_a_complete_query_of_limited_size() {
        let zone = |text: &str| QueryInput { mrz: Some(text.into()), ..QueryInput::default() };
        assert_eq!(zone("P<UTO\nL898").to_message(OPTIONS).expect("valid").mrz, "P<UTO\nL898");
        let error = zone(&"<".repeat(10_000)).to_message(OPTIONS).expect_err("too long");
        assert_eq!(error.to_string(), "mrz: has 10000 characters, at most 256 are allowed");
        assert!(QueryInput { name: Some("???".into()), ..zone("P<UTO") }.to_message(OPTIONS).is_err());
    }

    #[test]
    fn an_unreadable_date_is_dropped_but_an_impossible_one_is_not() {
        for (dob, left_out, refused) in [
            ("1970-02-01", false, false),
            ("circa 1970", false, false),
            ("00/00/1970", true, false),
            ("1970-00-00", false, false),
            ("0000", true, false),
            ("unknown", true, false),
            ("1970-13", false, true),
            ("1971-02-29", false, true),
        ] {
            let (input, invalid) = QueryInput { dob: Some(dob.into()), ..named("Li") }.usable();
            assert_eq!(invalid.iter().map(|one| one.field.as_str()).eq(["dob"]), left_out, "{dob}");
            assert_eq!(input.to_message(OPTIONS).is_err(), refused, "{dob}");
        }
        let (input, invalid) = QueryInput { nationality: Some("Atlantis".into()), ..named("Li") }.usable();
        assert!(input.to_message(OPTIONS).is_ok() && invalid[0].field == "nationality");
    }

    #[test]
    fn a_number_written_as_for_create_is_sent_whole() {
        let options = QueryOptions { linearizable: false, limit: 10, threshold: None };
        for (field, input) in [
            ("document", QueryInput { document: Some("passport:P1234567:RUS".into()), ..QueryInput::default() }),
            ("plate", QueryInput { plate: Some("AB 1234:TX".into()), ..QueryInput::default() }),
            ("registration", QueryInput { registration: Some("imo:9074729".into()), ..QueryInput::default() }),
        ] {
            let message = input.to_message(options).expect(field);
            assert_eq!(
                Some([message.document, message.plate, message.registration].concat()),
                input.document.or(input.plate).or(input.registration)
            );
        }
    }

    #[test]
    fn errors_name_their_flag() {
        let cases = [
            (QueryInput { dob: Some("1970-13".into()), ..named("Li") }, "dob: month 13"),
            (QueryInput { nationality: Some("Atlantis".into()), ..named("Li") }, "nationality: is not a known country"),
            (QueryInput::default(), "a question needs a name"),
            (named(&"x".repeat(100_000)), "name: has 100000 characters"),
            (named("a\u{7}b"), "control character U+0007"),
        ];
        for (input, text) in cases {
            let error = input.to_message(OPTIONS).expect_err(text).to_string();
            assert!(error.contains(text), "{error}");
        }
        for threshold in [-0.1, 1.1, f64::NAN] {
            let options = QueryOptions { threshold: Some(threshold), ..OPTIONS };
            assert_eq!(named("Li").to_message(options).expect_err("out of range").field, "threshold");
        }
    }
}
