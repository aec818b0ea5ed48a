//! Summarises the evidence of a hit in one short sentence: numbers first, then name, birth date and nationality. It
//! depends only on the evidence.

use std::borrow::Cow;

use model::screening::name_label::NameLabel;
use model::screening::screen::{DOUBT, Evidence, Score, WordHow, WordMet};

use crate::normalise::text::cut;
use crate::score::particulars::{BIRTH_PLACE, SEX};

/// The most characters in a sentence.
pub const SENTENCE_CHARS_MAX: usize = 120;
/// Levels of detail, most detailed first. The first that fits is used.
const DETAILS: [Detail; 3] =
    [Detail { listed: 3, letters: 24 }, Detail { listed: 1, letters: 14 }, Detail { listed: 0, letters: 0 }];

/// How many pairs or words of each kind are listed, and how many letters of each.
#[derive(Clone, Copy)]
struct Detail {
    listed: usize,
    letters: usize,
}

/// The evidence in one sentence of at most [`SENTENCE_CHARS_MAX`] characters; empty without evidence.
pub fn sentence(evidence: &[Evidence]) -> String {
    let mut clauses = Clauses { text: String::with_capacity(2 * SENTENCE_CHARS_MAX), ends: Vec::with_capacity(8) };
    for detail in DETAILS {
        clauses.describe(evidence, detail);
        if clauses.fits() {
            break;
        }
    }
    // The last clauses matter least.
    while !clauses.fits() {
        clauses.text.truncate(clauses.ends.pop().unwrap_or(0));
    }
    let mut text = clauses.text;
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
        text.push('.');
    }
    text
}

/// Clauses, separated by commas.
struct Clauses {
    text: String,
    /// The length of the text before each clause was added.
    ends: Vec<usize>,
}

impl Clauses {
    /// Whether there is room for the full stop.
    fn fits(&self) -> bool {
        self.text.len() < SENTENCE_CHARS_MAX || self.text.chars().count() < SENTENCE_CHARS_MAX
    }

    /// Begins a clause.
    fn add(&mut self, parts: &[&str]) {
        self.ends.push(self.text.len());
        if !self.text.is_empty() {
            self.text.push_str(", ");
        }
        self.append(parts);
    }

    /// Continues the last clause.
    fn append(&mut self, parts: &[&str]) {
        parts.iter().for_each(|part| self.text.push_str(part));
    }

    /// Replaces all clauses by those of the evidence.
    fn describe(&mut self, evidence: &[Evidence], detail: Detail) {
        self.text.clear();
        self.ends.clear();
        let of = |field: &'static str| evidence.iter().filter(move |part| part.field == field);
        let numbers = |agrees: bool| {
            evidence.iter().filter(move |part| {
                matches!(part.field.as_str(), "document" | "plate" | "registration")
                    && (part.agreement > Score::default()) == agrees
            })
        };
        of(DOUBT).for_each(|part| self.add(&["only possible (", &part.note, ")"]));
        numbers(true).for_each(|part| self.number(part));
        of("name").for_each(|part| self.name(part, detail));
        of("birth_date").for_each(|part| self.add(&[&birth_clause(&part.note)]));
        of(BIRTH_PLACE).filter(|part| part.agreement == Score::MAX).for_each(|_| self.add(&["same place of birth"]));
        of(SEX).filter(|part| part.agreement < Score::MAX).for_each(|_| self.add(&["other sex"]));
        of("nationality").for_each(|part| self.nationality(part));
        numbers(false).for_each(|part| self.number(part));
    }

    fn number(&mut self, part: &Evidence) {
        let short = if part.note.contains("short") { "short " } else { "" };
        let which = match part.agreement {
            Score::MAX => "same ",
            agreement if agreement > Score::default() => "similar ",
            _ => "other ",
        };
        let what = match part.field.as_str() {
            "document" => "document number",
            "registration" => "registration number",
            other => other,
        };
        self.add(&[which, short, what]);
    }

    fn nationality(&mut self, part: &Evidence) {
        match part.agreement {
            Score::MAX => self.add(&["same nationality"]),
            agreement if agreement > Score::default() => self.add(&["lived or was born in ", &part.found]),
            _ => self.add(&["other nationality"]),
        }
    }

    fn name(&mut self, part: &Evidence, detail: Detail) {
        if part.note.starts_with("same number under another name") {
            self.add(&["under another name"]);
            return;
        }
        let of = |how: WordHow| part.words.iter().filter(move |word| word.how == how);
        let [same, missing, extra] = [WordHow::Same, WordHow::Missing, WordHow::Extra].map(|how| of(how).count());
        let mut ways = HOWS.into_iter().filter(|(how, _)| of(*how).next().is_some()).peekable();
        let label = NameLabel::of(part);
        match label {
            _ if ways.peek().is_some() => {}
            _ if same == 0 => {
                if part.words.is_empty() {
                    self.add(&["name: ", &part.note])
                } else {
                    self.add(&["other name"])
                }
                return;
            }
            Some(NameLabel::Same) => self.add(&["same name"]),
            Some(NameLabel::WeakAlias) => self.add(&["matches a weak alias"]),
            Some(NameLabel::Similar) => self.add(&["similar name"]),
            Some(NameLabel::PartlySame | NameLabel::Different) | None => {
                self.add(&["part of the name"]);
                self.in_brackets(of(WordHow::Same), detail, |this, word| this.append(&[&word.asked]));
            }
        }
        for (at, (how, way)) in ways.enumerate() {
            let are_several = of(how).count() > 1 || of(how).any(|word| word.edits > 1);
            let way = if are_several && how == WordHow::TypingError { "with typing errors" } else { way };
            self.add(&[if at == 0 { "name " } else { "" }, way]);
            self.in_brackets(of(how), detail, |this, word| {
                this.shortened(&word.asked, detail);
                this.append(&["~"]);
                this.shortened(&word.found, detail);
            });
        }
        if part.words.iter().any(|word| word.swapped) {
            self.append(&[" in other order"]);
        }
        if missing > 0 {
            self.add(&["without "]);
            self.listed(of(WordHow::Missing).map(|word| word.asked.as_str()), missing, detail);
        }
        if extra > 0 {
            self.add(&["record adds "]);
            self.listed(of(WordHow::Extra).map(|word| word.found.as_str()), extra, detail);
        }
        if part.note.contains("weak alias") && label != Some(NameLabel::WeakAlias) {
            self.add(&["a weak alias"]);
        }
    }

    /// Appends the first few pairs or words in brackets.
    fn in_brackets<'a>(
        &mut self,
        mut words: impl Iterator<Item = &'a WordMet>,
        detail: Detail,
        write: impl Fn(&mut Self, &WordMet),
    ) {
        if detail.listed == 0 {
            return;
        }
        for (at, word) in words.by_ref().take(detail.listed).enumerate() {
            self.append(&[if at == 0 { " (" } else { ", " }]);
            write(self, word);
        }
        self.append(&[if words.next().is_some() { " ...)" } else { ")" }]);
    }

    /// Appends the first few of `count` words, and how many more there are.
    fn listed<'a>(&mut self, words: impl Iterator<Item = &'a str>, count: usize, detail: Detail) {
        for (at, word) in words.take(detail.listed).enumerate() {
            self.append(&[if at == 0 { "" } else { " " }]);
            self.shortened(word, detail);
        }
        match (detail.listed, count.saturating_sub(detail.listed)) {
            (_, 0) => {}
            (0, 1) => self.append(&["a word"]),
            (0, more) => self.append(&[&more.to_string(), " words"]),
            (_, more) => self.append(&[" and ", &more.to_string(), " more"]),
        }
    }

    fn shortened(&mut self, word: &str, detail: Detail) {
        let prefix = cut(word, detail.letters);
        self.append(&[prefix, if prefix.len() < word.len() { "..." } else { "" }]);
    }
}

/// The clause for a note of `compare::birth`.
fn birth_clause(note: &str) -> Cow<'static, str> {
    let described = match note {
        "same date" => "same date of birth",
        "same date, but 1 January often stands for the year" => "same year of birth (1 January)",
        "day and month swapped" => "day and month of birth swapped",
        "one digit differs" => "date of birth off by one digit",
        "same date in the Ethiopian calendar" => "same date of birth in the Ethiopian calendar",
        "same month and year" => "same month and year of birth",
        "same year" => "same year of birth",
        "same year, another month" | "same year, another day" => "other date of birth in the same year",
        "a year apart" | "a year apart, another day" => "date of birth a year apart",
        "within the range of dates" | "within the range of years" => "date of birth within the range",
        "within a wide range of years" => "date of birth within a wide range",
        "just outside the range" => "date of birth just outside the range",
        "a date of birth is doubtful, and counts as unknown" => "date of birth doubtful",
        "dates of birth differ" => "other date of birth",
        other => return format!("date of birth: {other}").into(),
    };
    described.into()
}

/// The kinds of inexact word match, in the order in which they are listed.
const HOWS: [(WordHow, &str); 7] = [
    (WordHow::Spelling, "in another spelling"),
    (WordHow::SoundsAlike, "sounding alike"),
    (WordHow::Transliteration, "in another script"),
    (WordHow::TypingError, "with a typing error"),
    (WordHow::TogetherOrApart, "written together or apart"),
    (WordHow::Cut, "cut short"),
    (WordHow::Initial, "with an initial"),
];

#[cfg(test)]
#[path = "sentence_test.rs"]
mod tests;
