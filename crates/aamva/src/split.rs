//! Splits a subfile into its elements.
//!
//! Without separators an element's id may also be part of a value: ADAMS holds `DAM`, and MADDEN holds `DDE` with a
//! valid flag. So every split is tried in which each element occurs once and has its shape, and all plausible ones are
//! returned.

use std::cmp::Reverse;

use crate::elements::{self, Element, Shape, Use, VERSION_KNOWN};
use crate::header::Header;
use crate::{Flaw, holder};

/// Middle names that start with `AD`, and so give `DADAD` after their id `DAD`. Any other `DADAD` is more likely the
/// end of a first name such as LINDA or AMANDA, followed by the id.
const NAMES_WITH_AD: [&str; 10] =
    ["ADA", "ADAM", "ADAN", "ADDISON", "ADELE", "ADELINE", "ADOLFO", "ADRIAN", "ADRIANA", "ADRIENNE"];
/// The maximum number of values that the search may try.
const STEPS_MAX: usize = 50_000;
/// The maximum length of an unknown separator, which is inferred from the text between a date and the next element.
const SEPARATOR_BYTES_MAX: usize = 8;

/// Ids with their trimmed values.
pub(crate) type Fields<'a> = Vec<(&'static str, &'a str)>;

pub(crate) struct Splits<'a> {
    /// The likeliest first.
    pub all: Vec<Fields<'a>>,
    pub flaws: Vec<Flaw>,
}

pub(crate) fn split<'a>(header: &Header<'_>, body: &'a str) -> Splits<'a> {
    let mut splits = match separator(body) {
        "\n" => Splits { all: vec![by_lines(header, body)], flaws: Vec::new() },
        separator => by_search(header, body, separator),
    };
    // A truncated name or number at the end still looks valid, so compare the length with the one in the header.
    let is_truncated = |fields: &Fields<'_>| {
        let Some((id, value)) = fields.last() else { return false };
        let may_be_incomplete = elements::at(id).is_some_and(|it| matches!(it.shape, Shape::Name | Shape::Number));
        may_be_incomplete
            && body.ends_with(value)
            && "DL".len() + body.len() + lost_separators(body, fields) < header.length
    };
    splits.flaws.extend(splits.all.first().is_some_and(is_truncated).then_some(Flaw::CutShort));
    splits
}

fn lost_separators(body: &str, fields: &Fields<'_>) -> usize {
    if separator(body).is_empty() { fields.len() } else { 1 }
}

/// Infers the separator from the text between a date, which has a fixed length, and the next element.
fn separator(body: &str) -> &str {
    let after_date = |(at, _): (usize, &str)| {
        let (date, rest) = body[at + 3..].split_at_checked(8)?;
        let next = |at: &usize| rest.get(*at..).is_some_and(|it| it.starts_with('\n') || elements::at(it).is_some());
        let end = (0..=SEPARATOR_BYTES_MAX).find(next).filter(|_| date.bytes().all(|byte| byte.is_ascii_digit()))?;
        Some(match &rest[..end] {
            _ if rest[end..].starts_with('\n') => "\n",
            blanks if blanks.starts_with(' ') && blanks.trim().is_empty() => " ",
            other => other.trim(),
        })
    };
    let mut dates = ["DBB", "DBA", "DBD"].into_iter().flat_map(|id| body.match_indices(id));
    dates.find_map(after_date).unwrap_or(if body.contains('\n') { "\n" } else { "" })
}

/// Whether one of the issuer's own subfiles starts here: its type, and then an element of that type.
fn starts_own_subfile(header: &Header<'_>, text: &str) -> bool {
    let is_of = |kind: &&str| match text.strip_prefix(*kind) {
        Some(rest) => rest.is_empty() || rest.trim_start().starts_with(*kind),
        None => false,
    };
    header.own_subfiles.iter().any(is_of)
}

fn by_lines<'a>(header: &Header<'_>, body: &'a str) -> Fields<'a> {
    let field = |line: &'a str| {
        // The type of a second subfile, as on a card that is both licence and identity card.
        let typed = ["DL", "ID", "EN"].into_iter().find_map(|kind| line.strip_prefix(kind));
        let line = typed.filter(|rest| elements::at(rest).is_some()).unwrap_or(line);
        elements::at(line).map(|element| (element.id, line[3..].trim()))
    };
    let mut fields: Fields<'a> = body.lines().map(str::trim).filter_map(field).collect();
    // A lost carriage return joins the next subfile to the last value.
    let has_own_line = body.lines().any(|line| starts_own_subfile(header, line.trim()));
    if let Some((_, value)) = fields.last_mut().filter(|_| !has_own_line) {
        let joined = value.rmatch_indices('Z').map(|(at, _)| at).filter(|at| value.len() > at + 4);
        let end = joined.into_iter().find(|at| starts_own_subfile(header, &value[*at..]));
        *value = value[..end.unwrap_or(value.len())].trim();
    }
    fields
}

/// A place where an element may start.
struct Start {
    at: usize,
    /// `None` where the subfile may end.
    element: Option<&'static Element>,
    /// Whether a line starts here, which no value continues across.
    is_certain: bool,
}

struct Search<'a, 'b> {
    body: &'a str,
    separator: &'b str,
    starts: &'b [Start],
    fields: Fields<'a>,
    steps: usize,
    /// The splits with the fewest oddities (implausible features) so far. `oddities` is their count.
    best: Vec<Fields<'a>>,
    oddities: usize,
}

fn by_search<'a>(header: &Header<'_>, body: &'a str, separator: &str) -> Splits<'a> {
    let start = |(at, _): (usize, char)| {
        let (before, rest) = body.split_at(at);
        let element = elements::at(rest).filter(|element| element.occurs_in(header.version));
        let is_certain = before.ends_with('\n');
        let follows_separator =
            at == 0 || is_certain || before.ends_with(separator) || before.trim_end().ends_with(separator);
        let is_start = if element.is_some() { follows_separator } else { starts_own_subfile(header, rest) };
        is_start.then_some(Start { at, element, is_certain })
    };
    let mut starts: Vec<Start> = body.char_indices().filter_map(start).collect();
    starts.push(Start { at: body.len(), element: None, is_certain: true });
    let mut search = Search {
        body,
        separator,
        starts: &starts,
        fields: Vec::new(),
        steps: 0,
        best: Vec::new(),
        oddities: usize::MAX,
    };
    search.from(0, 0);
    let Search { mut best, steps, .. } = search;
    best.sort_by_cached_key(|fields| Reverse(likelihood(fields, header.version)));
    // A newer version may have elements that are not listed here, which would be mistaken for the end of a name.
    let is_sure = steps <= STEPS_MAX && header.version.is_none_or(|it| it <= VERSION_KNOWN) && !best.is_empty();
    Splits { all: best, flaws: Vec::from_iter((!is_sure).then_some(Flaw::Ambiguous)) }
}

impl<'a> Search<'a, '_> {
    /// Continues with the element at one of the starts.
    fn from(&mut self, first: usize, mut oddities: usize) {
        let starts = self.starts;
        let Some(element) = starts[first].element else { return self.finish(first, oddities) };
        if self.fields.iter().any(|(id, _)| *id == element.id) {
            return;
        }
        let from = starts[first].at + element.id.len();
        let mut passed = starts[first..].iter().filter(|start| start.at >= from).peekable();
        for (next, start) in starts.iter().enumerate().skip(first + 1).filter(|(_, start)| start.at >= from) {
            self.steps += 1;
            let value = self.value(from, start);
            // An id that overlaps the next one is not within the value: DAVID before `DCS` makes `DDC`.
            while let Some(inner) = passed.next_if(|inner| inner.at + element.id.len() <= start.at) {
                oddities += usize::from(self.is_odd_within(element, self.value(from, inner), inner));
            }
            if self.steps > STEPS_MAX || oddities > self.oddities {
                return;
            }
            let is_last = start.element.is_none();
            for value in self.without_terminator(value).filter(|_| is_last).into_iter().chain([value]) {
                // Anything may follow the subfile's last value, such as padding.
                let fits = element.shape.fits(value);
                if fits || (is_last && !matches!(element.shape, Shape::Name | Shape::Number)) {
                    self.fields.push((element.id, value));
                    self.from(next, oddities + usize::from(!fits));
                    self.fields.pop();
                }
            }
            if start.is_certain || value.len() > element.shape.bytes_max() {
                return;
            }
        }
    }

    fn value(&self, from: usize, end: &Start) -> &'a str {
        let value = self.body[from..end.at].trim();
        value.strip_suffix(self.separator).unwrap_or(value).trim()
    }

    /// Strips a spelled-out terminator from the last value. For example, a scanner that writes `0010` for a line feed
    /// ends the subfile with `0013` for the carriage return.
    fn without_terminator(&self, value: &'a str) -> Option<&'a str> {
        let (rest, end) = value.split_at_checked(value.len().checked_sub(self.separator.len())?)?;
        (end.len() > 1 && end.chars().next() == self.separator.chars().next()).then(|| rest.trim())
    }

    /// Whether it is implausible that a value continues past `start`, where another element or subfile could begin.
    fn is_odd_within(&self, element: &Element, so_far: &str, start: &Start) -> bool {
        let Some(inner) = start.element else { return element.shape != Shape::Name };
        match element.shape {
            // Card numbers have letters only near their start, or are short, so an id further on is a new element.
            Shape::Number => so_far.len() > 8 || self.body[..start.at].ends_with(' '),
            // The truncation flags `DDE`, `DDF` and `DDG` come together, so with `DDF` present a lone `DDE` is an id.
            _ if inner.id == "DDE" => self.body.contains("DDF") && self.body.matches("DDE").count() == 1,
            _ => !inner.is_pronounceable() || self.body[..start.at].ends_with("  "),
        }
    }

    fn finish(&mut self, end: usize, oddities: usize) {
        // A name such as ZAZA does not end the subfile while elements follow.
        let is_odd = |start: &&Start| start.element.is_some_and(|element| !element.is_pronounceable());
        let oddities = oddities + self.starts[end..].iter().filter(is_odd).count() + holder::missing(&self.fields);
        if oddities < self.oddities {
            self.oddities = oddities;
            self.best.clear();
        }
        if oddities == self.oddities {
            self.best.push(self.fields.clone());
        }
    }
}

/// Ranks plausible splits: common elements raise the score, and rare ones lower it.
fn likelihood(fields: &Fields<'_>, version: Option<u8>) -> i32 {
    let has = |wanted: &str| index_of(fields, wanted).is_some();
    let weight = |(id, value): &(&str, &str)| match elements::at(id).map(|element| element.usage) {
        _ if is_piece_of_a_name(fields, id, value) => -1,
        _ if is_doubtful(fields, id, value, version) => 1,
        _ if has("DAB") && has("DAC") && ["DAB", "DAC", "DAD"].contains(id) => 2,
        // Version 1 has no ids from `DCA` on, and seldom has the name in parts.
        _ if version == Some(1) && (*id >= "DCA" || ["DAB", "DAC", "DAD"].contains(id)) => -1,
        Some(Use::Common) => 2,
        Some(Use::Early) if version.is_none_or(|version| version <= 1) => 2,
        _ => -1,
    };
    let holds_an_id = |number: &str| (0..number.len()).any(|at| number.get(at..).and_then(elements::at).is_some());
    let has_odd_number = fields.iter().any(|(id, value)| *id == "DAQ" && holds_an_id(value));
    fields.iter().map(weight).sum::<i32>() - i32::from(has_odd_number)
}

fn index_of(fields: &Fields<'_>, wanted: &str) -> Option<usize> {
    fields.iter().position(|(id, _)| *id == wanted)
}

/// Whether an element lacks its usual value or neighbours, as the false ids in HADDAD, MADDEN, DAISY, HOLIDAY and
/// CANDACE do.
fn is_piece_of_a_name(fields: &Fields<'_>, id: &str, value: &str) -> bool {
    let lacks = |other: &str| index_of(fields, other).is_none();
    match id {
        "DDA" => !["F", "M", "N"].contains(&value),
        "DDE" => lacks("DDF"),
        "DAG" | "DAI" => lacks("DAJ"),
        "DAY" | "DAZ" => !value.starts_with(char::is_alphabetic),
        // If the whole name is present, a real first or middle name element repeats a part of it.
        "DAC" | "DAD" => {
            let whole = fields.iter().find(|it| ["DAA", "DCT"].contains(&it.0));
            lacks("DAB") && whole.is_some_and(|it| value.is_empty() || !it.1.contains(value))
        }
        _ => false,
    }
}

/// Whether a name element is probably there, but was cut at the wrong place.
fn is_doubtful(fields: &Fields<'_>, id: &str, value: &str, version: Option<u8>) -> bool {
    match id {
        "DAA" => value.split_once([',', '$', '@']).is_some_and(|(_, given)| given.is_empty()),
        "DCT" => value.is_empty(),
        _ if version == Some(1) => false,
        "DAC" => value.is_empty(),
        "DAD" => {
            let word = value.split([' ', ',']).next().unwrap_or(value);
            let repeats_its_id = (word.starts_with("AD") || word.starts_with("DAD")) && !NAMES_WITH_AD.contains(&word);
            repeats_its_id || index_of(fields, "DAD") < index_of(fields, "DAC")
        }
        _ => false,
    }
}
