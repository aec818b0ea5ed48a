//! The remarks of the OFAC list: dates, places, countries and numbers written as prose between semicolons.
//!
//! What is not understood stays in the remarks as it was written; nothing here can reject an entry.

use model::base::limits::{NAME_CHARS_MAX, NUMBER_CHARS_MAX};
use model::records::lookout::*;

use super::{fields, ofac, ofac_numbers, prose};

/// The publisher truncates remarks at this length, even inside a word, so the last piece is not used as an identifier.
/// One trailing blank may have been trimmed.
pub(super) const CUT_CHARS: usize = 999;

/// How much of a piece was parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Coverage {
    /// All of it is stored in fields.
    Whole,
    /// Fields hold what identifies the subject; officers should read the rest.
    Part,
    /// It is not understood.
    Nothing,
}

/// Fills a lookout from remarks; what is not understood goes to `rest`, as does the last piece if truncated.
pub(super) fn read(remarks: &str, is_truncated: bool, lookout: &mut Lookout, rest: &mut Vec<String>) {
    let remarks = remarks.trim();
    let remarks = remarks.strip_suffix('.').unwrap_or(remarks);
    let mut parts = remarks.split(';').map(str::trim).filter(|part| !part.is_empty()).peekable();
    while let Some(part) = parts.next() {
        let text = part.strip_prefix("alt. ").or(part.strip_prefix("Alt. ")).unwrap_or(part);
        let last = is_truncated && parts.peek().is_none();
        if last || read_piece(text, lookout) != Coverage::Whole {
            rest.push(part.to_string());
        }
    }
}

fn read_piece(text: &str, lookout: &mut Lookout) -> Coverage {
    for (before, coverage) in
        [("Former Vessel Flag ", Coverage::Part), ("Nationality of Registration ", Coverage::Whole)]
    {
        if let Some(code) = text.strip_prefix(before).and_then(country) {
            lookout.countries.push(Country { role: CountryRole::Flag, code });
            return coverage;
        }
    }
    match field(text, lookout) {
        Some(()) => Coverage::Whole,
        None => ofac_numbers::read(text, lookout),
    }
}

/// Parses a piece that begins with a field name; None if it is not understood.
fn field(text: &str, lookout: &mut Lookout) -> Option<()> {
    let (word, value) = text.split_once(' ')?;
    match word.trim_end_matches(':') {
        "DOB" => {
            let date = prose::birth_date(value)?;
            if !lookout.birth_dates.contains(&date) {
                lookout.birth_dates.push(date);
            }
        }
        "POB" => return place(value, lookout),
        "nationality" => {
            lookout.countries.push(Country { role: CountryRole::Nationality, code: country(value)? });
        }
        "citizen" => lookout.countries.push(Country { role: CountryRole::Citizenship, code: country(value)? }),
        "Gender" => lookout.sex = Some(Sex::from_code(value)?),
        "a.k.a." | "f.k.a." | "n.k.a." => {
            let name = value.trim_end_matches('.').strip_prefix('\'')?.strip_suffix('\'')?;
            let kind = if word == "f.k.a." { NameKind::Former } else { NameKind::WeakAlias };
            ofac::add_name(lookout, kind, name);
        }
        _ => return None,
    }
    Some(())
}

fn place(value: &str, lookout: &mut Lookout) -> Option<()> {
    if value.chars().count() > NAME_CHARS_MAX {
        return None;
    }
    lookout.birth_places.push(value.to_string());
    // Accept only a known country: the last part could also be a province.
    let last = value.rsplit(',').next().and_then(model::identity::country::code_of);
    let code = model::identity::country::code_of(value).or(last);
    lookout.countries.extend(code.map(|code| Country { role: CountryRole::Birth, code: code.to_string() }));
    Some(())
}

/// The code of a country, or the text itself; None if the list marks it as unknown.
pub(super) fn country(text: &str) -> Option<String> {
    let text = text.trim().trim_start_matches("possibly ");
    match text {
        "" | "undetermined" | "None Identified" => None,
        text => Some(fields::country(text)).filter(|code| code.chars().count() <= NUMBER_CHARS_MAX),
    }
}
