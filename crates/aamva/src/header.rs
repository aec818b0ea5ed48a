//! The header of a barcode: issuer, version and the list of subfiles. Its offsets are often wrong, and are not used.

use crate::{CHARS_MAX, Issuer, elements};

/// The subfiles that describe a card: a licence, an identity card, and an enhanced one of either.
const CARDS: [&str; 3] = ["DL", "ID", "EN"];
/// The digits of the issuer number.
const NUMBER_DIGITS: usize = 6;

#[derive(Debug, Default)]
pub(crate) struct Header<'a> {
    pub issuer: Option<Issuer>,
    /// `None` if the header is lost.
    pub version: Option<u8>,
    pub is_enhanced: bool,
    /// The declared length of the card's subfile.
    pub length: usize,
    /// The types of the issuer's own subfiles, such as `ZV`.
    pub own_subfiles: Vec<&'a str>,
}

fn digits(text: &[u8]) -> usize {
    text.iter().take_while(|byte| byte.is_ascii_digit()).count()
}

/// Some North Carolina barcodes omit the first digit of that state's issuer number, 636004.
fn issuer(digits: &str) -> Option<Issuer> {
    Issuer::of_number(if digits.starts_with("36004") { 636_004 } else { digits.parse().ok()? })
}

/// Where each header's file type starts, and where its issuer number does.
pub(crate) fn starts(text: &str) -> impl Iterator<Item = (usize, usize)> {
    let bytes = text.as_bytes();
    (0..bytes.len()).filter(|at| bytes[*at].eq_ignore_ascii_case(&b'A')).filter_map(move |at| {
        let is_here =
            |word: &&str| bytes[at..].get(..word.len()).is_some_and(|it| it.eq_ignore_ascii_case(word.as_bytes()));
        let after = at + ["ANSI", "AAMVA"].into_iter().find(is_here)?.len();
        let number = after + bytes[after..].iter().take(3).take_while(|byte| !byte.is_ascii_alphanumeric()).count();
        (digits(&bytes[number..]) >= NUMBER_DIGITS).then_some((at, number))
    })
}

/// Whether a text has a header, or else the elements that every barcode has.
pub(crate) fn is_barcode(text: &str) -> bool {
    let text = &text[..text.char_indices().nth(CHARS_MAX).map_or(text.len(), |(at, _)| at)];
    // A machine readable zone can hold any letters and digits, but never `@` or `ANSI `.
    if text.contains("<<") && !text.contains('@') && !text.contains("ANSI ") {
        return false;
    }
    let has_birth_date = || text.match_indices("DBB").any(|(at, _)| digits(&text.as_bytes()[at + 3..]) >= 8);
    starts(text).next().is_some() || (text.contains("DAQ") && has_birth_date())
}

pub(crate) fn is_followed_by_another(body: &str) -> bool {
    starts(body).next().is_some()
}

impl<'a> Header<'a> {
    /// The header of a normalised text, and the text from the first element on.
    pub fn read(text: &'a str) -> (Self, &'a str) {
        let mut header = Self::default();
        let Some((_, at)) = starts(text).next() else {
            let body = header.after_type(text);
            return (header, body);
        };
        let (numbers, mut rest) = text[at..].split_at(digits(&text.as_bytes()[at..]));
        header.issuer = issuer(&numbers[..NUMBER_DIGITS]);
        header.version = numbers.get(NUMBER_DIGITS..NUMBER_DIGITS + 2).and_then(|it| it.parse().ok());
        while let Some((kind, offset_and_length)) =
            rest.split_at_checked(2).filter(|(_, offset_and_length)| digits(offset_and_length.as_bytes()) >= 8)
        {
            if CARDS.contains(&kind) {
                header.is_enhanced |= kind == "EN";
                header.length = offset_and_length[4..8].parse().unwrap_or_default();
            } else if kind.starts_with('Z') {
                header.own_subfiles.push(kind);
            }
            rest = &offset_and_length[8..];
        }
        let body = header.after_type(rest);
        (header, body)
    }

    /// Skips the subfile's type, which some issuers leave out, and what is left of a damaged list of subfiles.
    fn after_type(&mut self, text: &'a str) -> &'a str {
        let first = text.char_indices().map(|(at, _)| at).find(|at| elements::at(&text[*at..]).is_some());
        let (skipped, body) = text.split_at(first.unwrap_or(text.len()));
        self.is_enhanced |= skipped.trim_end().ends_with("EN");
        // In `IDDAQ` (type `ID`, element `DAQ`) the search above finds the element `DDA` one letter early.
        match body.strip_prefix('D') {
            Some(rest) if skipped.ends_with('I') && elements::at(rest).is_some() => rest,
            _ => body,
        }
    }
}
