//! Finds document numbers among words and dates: `(1) A123456 (Kenyan). Issued 3 May 2007 (2) B654321`.

use model::identity::country::code_of;
use model::records::lookout::{Document, DocumentKind};

use crate::prose::{self, has_digit, is_marker, is_number_part, kind_of};

/// A number in a sentence needs this many digits, which tells it from a year or a day.
const DIGITS_MIN: usize = 5;

/// Words before or after a number that may describe it.
const CONTEXT: usize = 5;

/// Abbreviations that label a number. Unlike a series prefix, such as `EE` in `EE 300400`, they are not part of it.
const LABELS: [&str; 10] = ["INN", "TIN", "OGRN", "KPP", "OKPO", "CNIC", "DPRK", "NIF", "VAT", "SSN"];

/// The documents of a field that is meant for numbers of one kind.
pub fn listed(kind: DocumentKind, text: &str) -> Vec<Document> {
    let mut documents = Vec::new();
    for item in prose::items(text) {
        if is_bare(&item) || has_thousands_commas(&item) {
            documents.push(Document { kind, number: item, country: None, state: None });
            continue;
        }
        let words = words(&item);
        for run in runs(&words) {
            let starts_item =
                run.before.is_empty() && run.after.first().is_none_or(|word| prose::month(word).is_none());
            let is_labelled = run.before.last().is_some_and(|word| is_marker(bare(word)) || kind_of(word).is_some());
            if starts_item || is_labelled || run.is_long() {
                documents.push(run.document(kind_of(&run.before.join(" ")).unwrap_or(kind)));
            }
        }
    }
    documents
}

/// The personal documents that free text names as such: `holds passport no. A123456`.
pub fn mentioned(text: &str) -> Vec<Document> {
    let document = |run: &Run| {
        let mut label = run.before.iter().rev().skip_while(|word| is_marker(bare(word)));
        let last = label.next()?;
        let generic = ["card", "code", "document", "licence", "license"].contains(&bare(last).to_lowercase().as_str());
        let first = label.next().unwrap_or(&"");
        let kind = kind_of(&format!("{first} {last}")).filter(|_| generic || kind_of(last).is_some())?;
        let personal = !matches!(kind, DocumentKind::CompanyRegistration | DocumentKind::ResidencePermit);
        personal.then(|| run.document(kind))
    };
    runs(&words(text)).iter().filter(|run| run.is_long()).filter_map(document).collect()
}

/// Whether a text is one number and nothing else, such as `12/La Ma Na (N) 89 489`.
fn is_bare(text: &str) -> bool {
    let is_prose = |word: &str| {
        let letters = bare(word);
        let long = letters.chars().count() > 2 && !is_number_part(letters);
        let is_parenthetical = word.starts_with('(') && word.len() > 3;
        let has_punctuation = has_digit(word) && letters != word;
        long || is_parenthetical
            || has_punctuation
            || is_marker(word)
            || LABELS.contains(&word)
            || matches!(word, "or" | "/" | "&" | "ID")
    };
    let long_words = text.split(' ').filter(|word| has_digit(word) && word.len() > 6).count();
    has_digit(text)
        && long_words < 2
        && without_marker(text) == text
        && !text.contains([':', ','])
        && !text.split(' ').any(is_prose)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn has_thousands_commas(text: &str) -> bool {
    text.split(',').all(|group| group.len() <= 3 && is_digits(group))
}

/// Whether a spreadsheet has rewritten a number, as in `5.33E+11` or `4005006.0`.
pub fn is_damaged(text: &str) -> bool {
    let scientific = text.contains(['.', '+']) && text.contains(['E', 'e']);
    (scientific || text.ends_with(".0")) && text.replace(',', ".").parse::<f64>().is_ok()
}

fn words(text: &str) -> Vec<&str> {
    let mut words: Vec<&str> = text.split_whitespace().flat_map(|word| word.split_inclusive([':', ',', ';'])).collect();
    // In `4511 No. 100200` the series and the number belong together.
    let is_series = |word: &str| word.len() <= 4 && is_digits(word) && !("1900".."2100").contains(&word);
    words.dedup_by(|word, previous| is_series(previous) && is_marker(word));
    words
}

/// A word without the punctuation around it. The check character of `K357514(4)` stays.
fn bare(word: &str) -> &str {
    let word = word.trim_start_matches(['(', '[', '"']);
    let enumerated = word.split_once(')').filter(|(mark, _)| prose::is_enumerator(mark));
    let word = without_marker(enumerated.map_or(word, |(_, rest)| rest)).trim_end_matches([',', ';', ':', '.']);
    match word.split_once('(') {
        Some((number, rest)) if !has_digit(rest) && rest.len() > 2 => number,
        Some(_) => word,
        None => word.trim_end_matches([')', ']', '"', '.']),
    }
}

fn without_marker(word: &str) -> &str {
    let rest = ["no.", "No.", "N°", "n°", "№", "#"].iter().find_map(|marker| word.strip_prefix(marker));
    rest.filter(|rest| has_digit(rest)).unwrap_or(word)
}

fn is_date(word: &str) -> bool {
    let is_year = |part: &str| part.parse().is_ok_and(|year: u16| (1300..2100).contains(&year));
    let is_small = |part: &str| part.len() <= 2 && part.parse::<u8>().is_ok() || prose::month(part).is_some();
    match word.split(['.', '/', '-']).collect::<Vec<_>>()[..] {
        [day, month, year] | [year, month, day] if is_small(day) && is_small(month) => is_year(year) || is_small(year),
        [first, year] => is_year(year) && (is_year(first) || is_small(first)),
        _ => false,
    }
}

/// Adjacent words that form a number, with the words around them.
struct Run<'a> {
    before: &'a [&'a str],
    number: String,
    after: &'a [&'a str],
}

fn runs<'a>(words: &'a [&'a str]) -> Vec<Run<'a>> {
    let is_part = |word: &str| is_number_part(bare(word)) && !is_date(bare(word)) && !LABELS.contains(&bare(word));
    let continues = |left: &&str, right: &&str| {
        let apart = left.ends_with([',', ';', ':', '.', ')']) || right.starts_with('(');
        let new_series = bare(left).len() > 6 && bare(right).len() > 1 && !has_digit(right);
        !apart && !new_series && is_part(left) && is_part(right) && (bare(left).len() <= 6 || bare(right).len() <= 6)
    };
    let mut runs = Vec::new();
    let mut end: usize = 0;
    for parts in words.chunk_by(continues) {
        let before = &words[end.saturating_sub(CONTEXT)..end];
        end += parts.len();
        if is_part(parts[0]) && parts.iter().any(|part| has_digit(part)) {
            let number = parts.iter().map(|part| bare(part)).collect::<Vec<_>>().join(" ");
            runs.push(Run { before, number, after: &words[end..words.len().min(end + CONTEXT)] });
        }
    }
    runs
}

impl Run<'_> {
    fn is_long(&self) -> bool {
        self.number.bytes().filter(u8::is_ascii_digit).count() >= DIGITS_MIN
    }

    /// An issuer is taken only from `123 (Kenya)`: other countries nearby may be places of issue.
    fn document(&self, kind: DocumentKind) -> Document {
        let after = self.after.join(" ");
        let country = after.strip_prefix('(').and_then(|rest| code_of(rest.split_once(')')?.0));
        Document { kind, number: self.number.clone(), country: country.map(str::to_string), state: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(documents: Vec<Document>) -> String {
        documents.into_iter().map(|document| document.number).collect::<Vec<_>>().join("|")
    }

    #[test]
    fn a_number_field_gives_every_number_and_no_date() {
        for (text, expected) in [
            ("771", "771"),
            ("12/Ka Ta Na (N) 11 222", "12/Ka Ta Na (N) 11 222"),
            ("700000111. Expires 22 Sept 2020", "700000111"),
            ("(1) MM100200 (Kenyan) (2004) (2) EE 300400 (2000-2001)", "MM100200|EE 300400"),
            ("100200 issued on 31 May 2005. And 300400 issued on 12.1.2008", "100200|300400"),
            ("British passport no.100200300 (issued 27.07.2010", "100200300"),
            ("A1002003,B4005006 C7008009", "A1002003|B4005006|C7008009"),
            ("INN 1002003004", "1002003004"),
            ("4411 (Afghan)", "4411"),
            ("no. (A)100200300 (B)400500600", "100200300|400500600"),
            ("100200300 PS 400500600", "100200300|PS 400500600"),
            ("Passport number 4511 No. 100200", "4511 100200"),
            ("OA 100200(Afghan)", "OA 100200"),
            ("4,005,006", "4,005,006"),
            ("3 May 2007", ""),
        ] {
            assert_eq!(numbers(listed(DocumentKind::Passport, text)), expected, "{text}");
        }
    }

    #[test]
    fn free_text_gives_only_what_it_calls_a_document() {
        for (text, expected) in [
            ("(DPOB - 1977) - Passport No. 100200, expires 21 August 2005", "100200"),
            ("identification number 6001002003004 linked to passport number OR 400500", "6001002003004|OR 400500"),
            ("(Oman passport no.01002003, date of issue 4 May 2014)", "01002003"),
            ("Passport expired 2004. Phone number 5550100200. Resolution 1822 (2008)", ""),
        ] {
            assert_eq!(numbers(mentioned(text)), expected, "{text}");
        }
    }
}
