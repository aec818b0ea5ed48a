//! Machine readable zones of travel documents (ICAO Doc 9303): passports (TD3), cards (TD1, TD2) and visas (MRV-A, MRV-B).
//!
//! Typing and scanning errors are corrected where the correction is unambiguous: lower case, blanks, `«` for two
//! fillers, a name line without its trailing fillers, and letters in numeric fields or digits in alphabetic ones.
//! Fields are extracted with the strict parsers of the `mrz` crate. Its lenient parsers are not used, because their
//! guesses would become search terms. Two-digit years are expanded relative to the query date: a birth date is the
//! latest one that is not in the future (part 3 does not specify the century), and an expiry date is the nearest one,
//! at most fifty years away. The exception is an identity card that does not expire.

mod fillers;
mod french;
mod numbers;
mod russian;

use ::mrz::{MrzData, MrzError};
use unicode_normalization::UnicodeNormalization;

use crate::base::date::PartialDate;
use crate::base::error::{Invalid, Warning};
use crate::base::limits::MRZ_CHARS_MAX;
use crate::base::time::UnixMillis;
use crate::identity::fields::{DocumentKind, Sex};
use crate::identity::{country, licence, reader};

crate::coded! {
    /// The result of checking one field of a zone.
    pub enum CheckResult {
        1 "ok" => Ok,
        2 "wrong" => Wrong,
        3 "missing" => Missing,
        4 "unreadable" => Unreadable,
    }
}

/// A field of a zone, as it was read and checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentCheck {
    pub field: &'static str,
    pub value: String,
    pub result: CheckResult,
    /// A note for the officer. May be empty.
    pub note: String,
}

/// A parsed zone. An unreliable field is `None` here and is explained in the checks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mrz {
    pub kind: DocumentKind,
    /// Given names first.
    pub name: Option<String>,
    /// Present even if its check digit is wrong: a misread number is unlikely to match anyone else, and look-alike
    /// numbers are still found.
    pub number: Option<String>,
    pub birth_date: Option<PartialDate>,
    pub sex: Option<Sex>,
    /// ISO 3166-1 alpha-3.
    pub nationality: Option<String>,
    /// ISO 3166-1 alpha-3.
    pub issuing_state: Option<String>,
    pub expiry: Option<PartialDate>,
    /// Whether the document has expired.
    pub expired: bool,
    /// Each field, in the order in which an officer reads a document.
    pub checks: Vec<DocumentCheck>,
}

/// A zone with the further numbers that screening must try.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scan {
    pub zone: Mrz,
    /// Other likely readings of the document number.
    pub likely_numbers: Vec<String>,
    /// After a repair: the other numbers that one misread character would explain, in case the repair is wrong.
    pub unlikely_numbers: Vec<String>,
    /// The holder's national numbers, from the optional data.
    pub national_numbers: Vec<String>,
}

/// The positions of dates, check digits and states in a zone format.
struct Layout {
    width: usize,
    lines: usize,
    /// The line and offset of the names.
    names: (usize, usize),
    /// The line and offset of the number, birth date and expiry date. Each is followed by its check digit.
    number: (usize, usize),
    birth: (usize, usize),
    expiry: (usize, usize),
    states: [(usize, usize); 2],
    /// The positions of the personal number check digit and the composite check digit.
    personal: Option<(usize, usize)>,
    composite: Option<(usize, usize)>,
}

const NUMBER_CHARS: usize = 9;
const DATE_CHARS: usize = 6;
const STATE_CHARS: usize = 3;
/// A two-digit expiry year is at most this many years in the past.
const EXPIRY_YEARS_BACK: i16 = 50;
/// The age from which Spain and Italy issue identity cards that do not expire.
const PERMANENT_CARD_AGE: i16 = 70;

const TD1: Layout = Layout {
    width: 30,
    lines: 3,
    names: (2, 0),
    number: (0, 5),
    birth: (1, 0),
    expiry: (1, 8),
    states: [(0, 2), (1, 15)],
    personal: None,
    composite: Some((1, 29)),
};

/// TD2, TD3 and visas differ only in width and in the end of the second line.
const fn two_lines(width: usize, personal: Option<(usize, usize)>, composite: Option<(usize, usize)>) -> Layout {
    Layout {
        width,
        lines: 2,
        names: (0, 5),
        number: (1, 0),
        birth: (1, 13),
        expiry: (1, 21),
        states: [(0, 2), (1, 10)],
        personal,
        composite,
    }
}

const TD3: Layout = two_lines(44, Some((1, 42)), Some((1, 43)));
const TD2: Layout = two_lines(36, None, Some((1, 35)));
const MRV_A: Layout = two_lines(44, None, None);
const MRV_B: Layout = two_lines(36, None, None);

/// Parses a zone (as separate lines or one string) or a licence barcode, as of the query date.
pub fn read(text: &str, at: UnixMillis) -> Result<Mrz, Invalid> {
    if let Some(licence) = licence::read(text, at) {
        return Ok(licence.zone);
    }
    scan_with(text, at, |_| Vec::new()).map(|scan| scan.zone)
}

/// Reads a zone for screening.
pub fn scan(text: &str, at: UnixMillis) -> Result<Scan, Invalid> {
    scan_with(text, at, numbers::national)
}

fn scan_with(text: &str, at: UnixMillis, national: fn(&MrzData) -> Vec<String>) -> Result<Scan, Invalid> {
    let invalid = |reason: String| Invalid::new("mrz", reason);
    let count = text.chars().count();
    if count > MRZ_CHARS_MAX {
        return Err(invalid(format!("has {count} characters, at most {MRZ_CHARS_MAX} are allowed")));
    }
    let today = at.day().ok_or_else(|| invalid("is asked for on a day of no calendar".into()))?;
    let (mut lines, is_name_padded) = lines(text).map_err(invalid)?;
    if let Some(card) = french::scan(&lines, today) {
        return Ok(card);
    }
    let (layout, russian) = (layout_of(&lines), lines[0].starts_with(russian::CODE).then(|| lines.clone()));
    let mut repaired = repair(&layout, &mut lines);
    let mut data = parse(&layout, &lines).map_err(|error| invalid(reason(&error)))?;
    let number = numbers::verify(&layout, &mut lines, &data);
    if number.is_repaired {
        data = parse(&layout, &lines).map_err(|error| invalid(reason(&error)))?;
        repaired.push(layout.number);
    }
    let national_numbers = national(&data);
    let mut zone = Reading { layout, lines, data, today, repaired, is_name_padded }.evaluate();
    if let Some(scanned) = russian {
        russian::correct(&mut zone, &scanned);
    }
    Ok(Scan { zone, likely_numbers: number.likely, unlikely_numbers: number.unlikely, national_numbers })
}

/// Other possible readings of a zone's name, in case the scanner misread `<` fillers as letters.
pub fn further_names(text: &str) -> Vec<String> {
    let Some((mut lines, _)) = lines(text).ok().filter(|_| text.chars().count() <= MRZ_CHARS_MAX) else {
        return Vec::new();
    };
    // French identity cards and Russian internal passports lay out their names differently.
    if lines[0].starts_with(russian::CODE) || (lines.len() == 2 && lines[0].starts_with("IDFRA")) {
        return Vec::new();
    }
    let layout = layout_of(&lines);
    repair(&layout, &mut lines);
    let (line, at) = layout.names;
    lines[line].get(at..).filter(|field| field.is_ascii()).map(fillers::names).unwrap_or_default()
}

fn layout_of(lines: &[String]) -> Layout {
    let visa = lines[0].starts_with('V');
    match (lines.len(), lines[0].chars().count()) {
        (3, _) => TD1,
        (_, 44) if visa => MRV_A,
        (_, 44) => TD3,
        _ if visa => MRV_B,
        _ => TD2,
    }
}

fn parse(layout: &Layout, lines: &[String]) -> Result<MrzData, MrzError> {
    // States issue cards under codes that ICAO does not list, such as RP and ME. No check digit covers the code.
    let as_card = |line: &str| match line.strip_prefix(|c: char| c.is_ascii_uppercase()) {
        Some(rest) => format!("I{rest}"),
        None => line.to_string(),
    };
    let mut data = match (lines, layout.width, layout.composite) {
        ([one, two, three], ..) => ::mrz::parse_td1(&as_card(one), two, three),
        ([one, two], 44, None) => ::mrz::parse_mrv_a(one, two),
        ([one, two], 44, Some(_)) => ::mrz::parse_td3(one, two),
        ([one, two], _, None) => ::mrz::parse_mrv_b(one, two),
        ([one, two], _, Some(_)) => ::mrz::parse_td2(&as_card(one), two),
        _ => Err(MrzError::NotFound),
    }?;
    data.document_type = lines[0].chars().take(1).chain(data.document_type.chars().skip(1)).collect();
    Ok(data)
}

/// Splits a zone into full-width lines, and reports whether the name line was padded.
fn lines(text: &str) -> Result<(Vec<String>, bool), String> {
    whole_lines(text).map_or_else(|| cleaned_lines(text), |lines| Ok((lines, false)))
}

/// The lines of a text that is exactly a zone, as most readers send it.
fn whole_lines(text: &str) -> Option<Vec<String>> {
    let width = text.lines().next()?.len();
    let is_mrz_char = |byte: u8| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'<');
    let fits = |layout: &Layout| layout.width == width && layout.lines == text.lines().count();
    let is_zone =
        [TD1, TD2, TD3].iter().any(fits) && text.lines().all(|it| it.len() == width && it.bytes().all(is_mrz_char));
    is_zone.then(|| text.lines().map(String::from).collect())
}

/// The slow path of [`lines`], which first cleans up typing and scanning errors.
fn cleaned_lines(text: &str) -> Result<(Vec<String>, bool), String> {
    let text: String = text.nfkc().collect();
    let unframed = reader::lines(&text);
    let given: Vec<&str> = unframed.iter().map(String::as_str).collect();
    let plain = |line: &str| line.split_whitespace().map(clean).collect::<String>();
    let mut lines: Vec<String> = match given.as_slice() {
        [only] => {
            let all = plain(only);
            let width = match all.chars().count() {
                88 => TD3.width,
                72 => TD2.width,
                90 => TD1.width,
                count => return Err(line_length_error(&[count])),
            };
            let all: Vec<char> = all.chars().collect();
            all.chunks(width).map(|line| line.iter().collect()).collect()
        }
        lines => lines.iter().map(|line| plain(line)).collect(),
    };
    let counts: Vec<usize> = lines.iter().map(|line| line.chars().count()).collect();
    // The name line may have too few or too many trailing fillers. Every other line must be complete.
    let (width, names) = match counts.as_slice() {
        [_, second] if [TD3.width, TD2.width].contains(second) => (*second, 0),
        // The scanner may have written a filler as a blank.
        [_, _] => match [TD3.width, TD2.width].iter().find(|width| clean_blanks(given[1]).chars().count() == **width) {
            Some(width) => {
                lines[1] = clean_blanks(given[1]);
                (*width, 0)
            }
            None => return Err(line_length_error(&counts)),
        },
        [first, second, _] if *first == TD1.width && *second == TD1.width => (TD1.width, 2),
        _ => return Err(line_length_error(&counts)),
    };
    let line = &mut lines[names];
    if given.len() > 1 && line.chars().count() != width {
        // Treat blanks as fillers if that completes the line, or if it has no other fillers.
        let blanks = clean_blanks(given[names]);
        if blanks.chars().count() == width || !line.contains('<') {
            *line = blanks;
        }
    }
    let count = line.chars().count();
    if count > width {
        let truncated: String = line.chars().take(width).collect();
        if line.chars().skip(width).any(|c| c != '<') {
            return Err(line_length_error(&counts));
        }
        *line = truncated;
    }
    let is_name_padded = count < width;
    line.extend(std::iter::repeat_n('<', width.saturating_sub(count)));
    Ok((lines, is_name_padded))
}

fn line_length_error(counts: &[usize]) -> String {
    let counts: Vec<String> = counts.iter().take(4).map(usize::to_string).collect();
    format!(
        "has lines of {} characters; a passport or visa has 2 of 44, other visas and cards 2 of 36 or 3 of 30",
        counts.join(", ")
    )
}

/// Converts part of a line to upper case and restores fillers that scanners wrote as other characters.
fn clean(part: &str) -> String {
    let mut line = String::with_capacity(part.len());
    for c in part.chars() {
        match c {
            '«' | '≪' => line.push_str("<<"),
            '‹' | '〈' => line.push('<'),
            c => line.push(c.to_ascii_uppercase()),
        }
    }
    line
}

/// Replaces each inner blank with a filler.
fn clean_blanks(line: &str) -> String {
    clean(line).replace(' ', "<")
}

/// Replaces letters with digits in numeric fields, and digits with letters in alphabetic fields. Returns the line and
/// offset of each changed field.
fn repair(layout: &Layout, lines: &mut [String]) -> Vec<(usize, usize)> {
    let (names_line, names_at) = layout.names;
    let with_check = |(line, at): (usize, usize)| (line, at, at + DATE_CHARS + 1);
    let (number_line, number_at) = layout.number;
    let number_check = (number_line, number_at + NUMBER_CHARS);
    let checks = [Some(number_check), layout.personal, layout.composite].into_iter().flatten();
    let digits = [layout.birth, layout.expiry].map(with_check).into_iter();
    let digits = digits.chain(checks.map(|(line, at)| (line, at, at + 1)));
    let states = layout.states.map(|(line, at)| (line, at, at + STATE_CHARS));
    let letters = [(names_line, names_at, layout.width)].into_iter().chain(states);
    let mut changed = Vec::new();
    let fields = digits.map(|field| (field, digit as fn(char) -> char));
    for ((line, from, to), read) in fields.chain(letters.map(|field| (field, letter as fn(char) -> char))) {
        if lines[line].chars().skip(from).take(to - from).any(|c| read(c) != c) {
            let repaired =
                lines[line].chars().enumerate().map(|(at, c)| if (from..to).contains(&at) { read(c) } else { c });
            lines[line] = repaired.collect();
            changed.push((line, from));
        }
    }
    changed
}

fn digit(c: char) -> char {
    match c {
        'O' | 'Q' | 'D' => '0',
        'I' | 'L' => '1',
        'Z' => '2',
        'S' => '5',
        'G' => '6',
        'B' => '8',
        other => other,
    }
}

fn letter(c: char) -> char {
    match c {
        '0' => 'O',
        '1' => 'I',
        '2' => 'Z',
        '5' => 'S',
        '6' => 'G',
        '8' => 'B',
        other => other,
    }
}

/// Describes why a zone is invalid, without including personal data.
fn reason(error: &MrzError) -> String {
    match error {
        MrzError::BadCharacter { line, position, .. } => {
            let line = line.unwrap_or_default() + 1;
            format!("line {line} holds at {} what no zone does: it has A to Z, 0 to 9 and `<`", position + 1)
        }
        MrzError::BadDocumentCode(_) => {
            "does not begin with the code of a passport (P), visa (V) or card (A, C, I)".to_string()
        }
        MrzError::LeadingFiller { .. } => "has no document number".to_string(),
        _ => "cannot be read".to_string(),
    }
}

/// Joins the notes for a field.
fn note(parts: impl IntoIterator<Item = Option<String>>) -> String {
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// A zone that was parsed.
struct Reading {
    layout: Layout,
    lines: Vec<String>,
    data: MrzData,
    today: PartialDate,
    repaired: Vec<(usize, usize)>,
    is_name_padded: bool,
}

impl Reading {
    fn evaluate(self) -> Mrz {
        let data = &self.data;
        let kind = match (data.document_type.as_bytes(), self.layout.lines) {
            ([b'V', ..], _) => DocumentKind::Visa,
            ([b'R', ..], _) => DocumentKind::ResidencePermit,
            ([b'P', ..], _) | ([_, b'P'], 3) => DocumentKind::Passport,
            ([_, b'R'], _) => DocumentKind::ResidencePermit,
            ([b'I', ..], _) => DocumentKind::NationalId,
            _ => DocumentKind::Other,
        };
        let full = format!("{} {}", data.given_names, data.surname).trim().to_string();
        let name = full.chars().any(char::is_alphabetic).then_some(full);
        let number = data.full_document_number().to_string();
        let (issuing_state, issuer_check) = self.state("issuing_state", &data.issuing_country, self.layout.states[0]);
        let (nationality, nationality_check) = self.state("nationality", &data.nationality, self.layout.states[1]);
        let (birth_date, birth_check) = self.date("birth_date", self.layout.birth, data.checks.date_of_birth);
        let (mut expiry, mut expiry_check) = self.date("expiry", self.layout.expiry, data.checks.date_of_expiry);
        if kind == DocumentKind::NationalId && expiry.take_if(|it| is_permanent(*it, birth_date, self.today)).is_some()
        {
            let note = "990101 on an older person's card means that it does not expire".to_string();
            expiry_check = DocumentCheck { value: String::new(), result: CheckResult::Missing, note, ..expiry_check };
        }
        let expired = expiry.is_some_and(|expiry| expiry.is_over(self.today));
        if let Some(expiry) = expiry.filter(|_| expired) {
            expiry_check.note =
                note([Some(format!("expired on {expiry}")), Some(expiry_check.note).filter(|note| !note.is_empty())]);
        }
        let (sex, sex_check) = self.sex();
        let mut checks = vec![
            DocumentCheck {
                field: "kind",
                value: kind.to_string(),
                result: CheckResult::Ok,
                note: format!("document code {}", data.document_type),
            },
            issuer_check,
            self.name_check(name.as_deref()),
            self.number_check(&number),
            nationality_check,
            birth_check,
            sex_check,
            expiry_check,
        ];
        checks.extend(self.standalone_check("personal_number", self.layout.personal, data.checks.personal_number));
        checks.extend(self.standalone_check("composite", self.layout.composite, data.checks.composite));
        // `XXA` and similar codes are not nationalities, so they must not cause a nationality mismatch.
        let nationality = nationality.filter(|code| !code.starts_with("XX"));
        Mrz {
            kind,
            name,
            number: Some(number).filter(|number| !number.is_empty()),
            birth_date,
            sex,
            nationality,
            issuing_state,
            expiry,
            expired,
            checks,
        }
    }

    /// A slice of a line. The parser has already checked that it is ASCII.
    fn part(&self, (line, at): (usize, usize), count: usize) -> &str {
        self.lines.get(line).and_then(|line| line.get(at..at + count)).unwrap_or_default()
    }

    fn repaired(&self, location: (usize, usize)) -> Option<String> {
        self.repaired.contains(&location).then(|| "read letters as digits or the reverse".to_string())
    }

    /// Evaluates the check digit at `location`, which covers the preceding field.
    fn verdict(&self, location: (usize, usize), field: &str, is_valid: Option<bool>) -> (CheckResult, Option<String>) {
        let printed = self.part(location, 1);
        match is_valid {
            Some(false) if printed == "<" => (CheckResult::Missing, Some("has no check digit".to_string())),
            Some(false) if !printed.bytes().all(|byte| byte.is_ascii_digit()) => {
                (CheckResult::Unreadable, Some("its check digit is none".to_string()))
            }
            Some(false) => {
                let correct = ::mrz::check_digit(field).ok().filter(|_| !field.is_empty());
                let correct =
                    correct.map_or_else(|| "does not fit".to_string(), |correct| format!("should be {correct}"));
                (CheckResult::Wrong, Some(format!("the check digit is {printed}, {correct}")))
            }
            _ => (CheckResult::Ok, None),
        }
    }

    fn name_check(&self, name: Option<&str>) -> DocumentCheck {
        let (line, at) = self.layout.names;
        let full = !self.part((line, at), self.layout.width - at).ends_with('<');
        let notes = [
            full.then(|| "fills its field, so it may be cut short".to_string()),
            self.is_name_padded.then(|| "its line was short and was filled up".to_string()),
            self.repaired((line, at)),
        ];
        let result = if name.is_some() { CheckResult::Ok } else { CheckResult::Missing };
        DocumentCheck { field: "name", value: name.unwrap_or_default().to_string(), result, note: note(notes) }
    }

    fn number_check(&self, number: &str) -> DocumentCheck {
        let (line, at) = self.layout.number;
        let long = self.data.document_number_full.is_some();
        let fits = self.data.checks.document_number;
        let (result, remark) = match fits {
            // The check digit of a long number follows its overflow part.
            Some(false) if long => (CheckResult::Wrong, Some("the check digit of the long number does not fit".into())),
            fits => self.verdict((line, at + NUMBER_CHARS), self.part((line, at), NUMBER_CHARS), fits),
        };
        let repaired = self.repaired.contains(&(line, at)).then(|| "repaired by its check digit".to_string());
        let note = note([remark, repaired, self.repaired((line, at + NUMBER_CHARS))]);
        DocumentCheck { field: "document_number", value: number.to_string(), result, note }
    }

    fn state(&self, field: &'static str, code: &str, location: (usize, usize)) -> (Option<String>, DocumentCheck) {
        let known = country::code_of(code).filter(|_| !code.is_empty()).map(str::to_string);
        let (result, remark) = match (code.is_empty(), &known) {
            (true, _) => (CheckResult::Missing, None),
            (_, None) => (CheckResult::Unreadable, Some("no state has this code".to_string())),
            (_, Some(known)) => (CheckResult::Ok, country::name_of(known).map(str::to_string)),
        };
        let check =
            DocumentCheck { field, value: code.to_string(), result, note: note([remark, self.repaired(location)]) };
        (known, check)
    }

    /// Returns the date if it is reliable, and the result of its check.
    fn date(
        &self,
        field: &'static str,
        location: (usize, usize),
        fits: Option<bool>,
    ) -> (Option<PartialDate>, DocumentCheck) {
        let (line, at) = location;
        let written = self.part(location, DATE_CHARS);
        let (result, remark) = self.verdict((line, at + DATE_CHARS), written, fits);
        let date = if field == "expiry" { expiry(written, self.today) } else { birth(written, self.today) };
        // Some issuers write an impossible month or day for an unknown one. The check digit shows that it was read right.
        let is_birth = field != "expiry" && result == CheckResult::Ok;
        let date = date.or_else(|| birth(&format!("{}<<<<", written.get(..2).filter(|_| is_birth)?), self.today));
        let check = |value: String, result, remark| DocumentCheck {
            field,
            value,
            result,
            note: note([remark, self.repaired(location)]),
        };
        let has_no_year =
            written.starts_with("<<") || written.starts_with("XX") || ["000000", "999999"].contains(&written);
        if written == "<<<<<<" || (has_no_year && result == CheckResult::Ok) {
            return (None, check(String::new(), CheckResult::Missing, Some("not stated".to_string())));
        }
        match date {
            None => (None, check(written.to_string(), CheckResult::Unreadable, Some("is no date".to_string()))),
            // A misread date could count as evidence against a true match.
            Some(date) => (Some(date).filter(|_| result == CheckResult::Ok), check(date.to_string(), result, remark)),
        }
    }

    fn sex(&self) -> (Option<Sex>, DocumentCheck) {
        let (sex, result) = match self.data.sex {
            ::mrz::Sex::Female => (Some(Sex::Female), CheckResult::Ok),
            ::mrz::Sex::Male => (Some(Sex::Male), CheckResult::Ok),
            ::mrz::Sex::Unspecified => (Some(Sex::Unspecified), CheckResult::Ok),
            _ => (None, CheckResult::Unreadable),
        };
        let value = sex.map(|sex| sex.to_string()).unwrap_or_default();
        (sex, DocumentCheck { field: "sex", value, result, note: String::new() })
    }

    /// Evaluates a standalone check digit. Returns `None` if the layout lacks it.
    fn standalone_check(
        &self,
        field: &'static str,
        location: Option<(usize, usize)>,
        fits: Option<bool>,
    ) -> Option<DocumentCheck> {
        let location = location?;
        let (result, remark) = self.verdict(location, "", fits);
        let value = if field == "personal_number" { self.data.personal_number().unwrap_or_default() } else { "" };
        Some(DocumentCheck { field, value: value.to_string(), result, note: note([remark, self.repaired(location)]) })
    }
}

impl Mrz {
    /// The fields that may have been misread, so that finding nothing proves nothing. An unknown state is not among them:
    /// the search then covers every state.
    pub fn unverified(&self) -> impl Iterator<Item = &'static str> {
        let is_unverified = |check: &&DocumentCheck| match (check.field, check.result) {
            // No check digit covers the name, but a digit in it is a reader error.
            ("name", CheckResult::Ok) => check.value.contains(|c: char| c.is_ascii_digit()),
            (_, CheckResult::Ok) | ("sex" | "issuing_state" | "nationality", _) => false,
            ("birth_date" | "expiry", CheckResult::Missing) => !check.value.is_empty(),
            _ => true,
        };
        self.checks.iter().filter(is_unverified).map(|check| check.field)
    }

    /// The warnings to show the officer first.
    pub fn warnings(&self) -> Vec<Warning> {
        let warning_of = |check: &DocumentCheck| match check.result {
            CheckResult::Ok if check.field == "expiry" && self.expired => {
                Some(Warning::new("expiry", format!("the document {}", check.note)))
            }
            CheckResult::Ok if check.field == licence::BARCODE => Some(Warning::new(check.field, check.note.clone())),
            CheckResult::Wrong | CheckResult::Unreadable => {
                let value = if check.value.is_empty() { String::new() } else { format!("{}: ", check.value) };
                let not_screened =
                    matches!(check.field, "birth_date" | "nationality").then_some(", so it is not asked for");
                let note = if check.note.is_empty() { "cannot be read" } else { &check.note };
                Some(Warning::new(check.field, format!("{value}{note}{}", not_screened.unwrap_or_default())))
            }
            _ => None,
        };
        self.checks.iter().filter_map(warning_of).collect()
    }
}

/// Parses six characters as year, month and day. Fillers mark unknown parts.
fn parts(written: &str) -> Option<(u8, Option<u8>, Option<u8>)> {
    let part = |at: usize| match written.get(at..at + 2)? {
        "<<" | "XX" => Some(None),
        "00" if at > 0 => Some(None),
        digits => digits.parse::<u8>().ok().filter(|_| digits.bytes().all(|b| b.is_ascii_digit())).map(Some),
    };
    Some((part(0)??, part(2)?, part(2)?.and(part(4)?)))
}

/// The latest matching date that is not after `today`.
fn birth(written: &str, today: PartialDate) -> Option<PartialDate> {
    let (year, month, day) = parts(written)?;
    let this_century = today.year() / 100 * 100 + i16::from(year);
    let is_future = (this_century, month.unwrap_or(1), day.unwrap_or(1)) > today.first_day();
    PartialDate::new(if is_future { this_century - 100 } else { this_century }, month, day).ok()
}

/// The matching date nearest to `today`.
fn expiry(written: &str, today: PartialDate) -> Option<PartialDate> {
    let (year, month, day) = parts(written)?;
    let earliest = today.year() - EXPIRY_YEARS_BACK;
    let after = (i16::from(year) - earliest).rem_euclid(100);
    PartialDate::new(earliest + after, month, day).ok()
}

/// Whether an identity card's expiry date stands for 1 January 9999, which a zone cannot tell from 1 January 1999.
fn is_permanent(expiry: PartialDate, born: Option<PartialDate>, today: PartialDate) -> bool {
    expiry.last_day() == (1999, 1, 1) && born.is_some_and(|born| today.year() - born.year() >= PERMANENT_CARD_AGE)
}

#[cfg(test)]
#[path = "mrz_test.rs"]
mod tests;
