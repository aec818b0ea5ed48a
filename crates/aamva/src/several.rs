//! Finds the barcodes in a text that may also hold machine readable zones and typed lines.

use crate::elements::{self, Element, Shape};
use crate::header::{self, Header};
use crate::{read, scanner, stripe};

/// Eye and hair colours, for issuers that spell them out.
const COLOURS: [&str; 9] = ["BLACK", "BLOND", "BLUE", "BROWN", "GRAY", "GREEN", "GREY", "HAZEL", "WHITE"];

/// Replaces each barcode with the line of [`crate::Card::condensed`]. Other lines stay as they are.
pub fn condense_all(text: &str) -> String {
    let lines = text.split_inclusive(['\n', '\r']).map(|line| {
        let content = line.trim_end_matches(['\n', '\r']);
        let card = Some(content).filter(|it| stripe::is_stripe(it)).and_then(read);
        card.map_or_else(|| line.to_string(), |card| card.condensed() + &line[content.len()..])
    });
    condense_those_with_headers(&lines.collect::<String>())
}

fn condense_those_with_headers(text: &str) -> String {
    let mut starts = header::starts(text).map(|(at, _)| start_of_barcode(text, at)).peekable();
    let (mut all, mut done) = (String::new(), 0);
    while let Some(start) = starts.next() {
        let start = start.max(done);
        let rest = &text[start..starts.peek().map_or(text.len(), |next| start.max(*next))];
        let barcode = &rest[..length_of_barcode(rest)];
        let Some(card) = read(barcode) else { continue };
        all.push_str(&text[done..start]);
        all.extend((!all.is_empty() && !all.ends_with('\n')).then_some('\n'));
        all.push_str(&card.condensed());
        done = start + barcode.len();
        all.extend((!text[done..].starts_with(['\n', '\r'])).then_some('\n'));
    }
    all + &text[done..]
}

/// The offset at which a barcode starts: the `@` shortly before its file type (`ANSI` or `AAMVA`), or else the file
/// type itself.
fn start_of_barcode(text: &str, file_type: usize) -> usize {
    let before = text[..file_type].char_indices().rev().take(24);
    let mut marks = before.filter(|(_, c)| *c == '@').map(|(at, _)| at);
    let is_only_controls =
        |at: &usize| scanner::normalised(&text[*at..file_type]).matches(char::is_alphabetic).count() < 3;
    marks.next().filter(is_only_controls).unwrap_or(file_type)
}

/// The barcode extends to the end of the last line that is certainly a data element. For example, a following line
/// `DANIEL` is a typed name, not the city element `DAN`.
fn length_of_barcode(text: &str) -> usize {
    let file_type = header::starts(text).next().map_or(0, |(at, _)| at);
    let header_line = scanner::normalised(text[file_type..].lines().next().unwrap_or_default());
    let own_subfiles = Header::read(&header_line).0.own_subfiles;
    let (mut at, mut end, mut seen, mut last_own_letter) = (0, 0, Vec::new(), None);
    for line in text.split_inclusive(['\n', '\r']) {
        let plain = scanner::normalised(line);
        let plain = plain.trim();
        let own_subfile = own_subfiles.iter().find(|kind| plain.starts_with(**kind) || plain.contains(&kind.repeat(2)));
        let is_sure = match (elements::at(plain.strip_prefix("DL").unwrap_or(plain)), own_subfile) {
            _ if at <= file_type => true,
            _ if plain.is_empty() || plain == "DL" => false,
            // Padding.
            _ if plain.len() > 8 && plain.bytes().all(|byte| byte == plain.as_bytes()[0]) => true,
            _ if plain.contains("<<") => break,
            (Some(element), _) if last_own_letter.is_some() || seen.contains(&element.id) => break,
            (Some(element), None) => {
                seen.push(element.id);
                is_certainly_element(plain, element)
            }
            // In an issuer's own subfile the type comes twice at the start (`ZVZVA`), and the ids of the other elements
            // follow in alphabetical order (`ZVB`, `ZVC`).
            (_, Some(kind)) => {
                let first =
                    plain.find(&kind.repeat(2)).map(|at| &plain[at + 2..]).filter(|_| last_own_letter.is_none());
                let letter = first.unwrap_or(plain).chars().nth(2);
                if first.is_none()
                    && letter.is_some()
                    && last_own_letter.is_none_or(|last| letter <= last && plain.len() > 4)
                {
                    break;
                }
                last_own_letter = Some(letter);
                first.is_some() || !may_be_typed(line.trim())
            }
            // An element of a later version.
            (None, None) if plain.starts_with("DD") => false,
            (None, None) => break,
        };
        if is_sure {
            end = at + line.trim_end_matches(['\n', '\r']).len();
        }
        at += line.len();
    }
    end
}

/// Whether a line may be a typed name: it starts with a word that is followed by a space, comma or semicolon.
fn may_be_typed(line: &str) -> bool {
    let is_word = |word: &str| word.len() > 1 && word.chars().all(|c| c.is_alphabetic() || "-'.".contains(c));
    line.split_once([' ', ',', ';']).is_some_and(|(first, _)| first.len() > 3 && is_word(first))
}

fn is_certainly_element(line: &str, element: &Element) -> bool {
    let value = line.get(3..).unwrap_or_default().trim();
    match element.shape {
        // DCRUZ MARIA and DCOSTA ANN are typed names, although they start with the ids `DCR` and `DCO`.
        Shape::Text(_) if element.is_pronounceable() && may_be_typed(line) => false,
        _ if value.is_empty() || !element.id[1..].starts_with('A') => true,
        Shape::Text(_) => ["DAJ", "DAY", "DAZ"].contains(&element.id) && (value.len() <= 3 || COLOURS.contains(&value)),
        shape => shape.fits(value) && !may_be_typed(line),
    }
}
