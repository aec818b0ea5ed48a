//! Character encodings: recognised from the content, or named by the user.

use std::fmt;
use std::str::FromStr;

/// A character encoding, parsed from a label such as `utf-8` or `windows-1251`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Encoding(pub(crate) &'static encoding_rs::Encoding);

impl Encoding {
    pub const UTF_8: Self = Self(encoding_rs::UTF_8);
    pub const UTF_16LE: Self = Self(encoding_rs::UTF_16LE);
    pub const UTF_16BE: Self = Self(encoding_rs::UTF_16BE);
    pub const WINDOWS_1252: Self = Self(encoding_rs::WINDOWS_1252);

    /// Recognises UTF-16 by its byte order mark, or by the zero byte that it gives each ASCII character.
    pub(crate) fn utf_16(head: &[u8]) -> Option<Self> {
        let head = &head[..head.len().min(SNIFF_BYTES)];
        let zeros = |first| head.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
        let dominates = |many: usize, few: usize| many > head.len() / 16 && many > 8 * few && many > 1;
        match head {
            [0xff, 0xfe, ..] => Some(Self::UTF_16LE),
            [0xfe, 0xff, ..] => Some(Self::UTF_16BE),
            _ if dominates(zeros(1), zeros(0)) => Some(Self::UTF_16LE),
            _ if dominates(zeros(0), zeros(1)) => Some(Self::UTF_16BE),
            _ => None,
        }
    }
}

/// Bytes examined to recognise UTF-16.
pub(crate) const SNIFF_BYTES: usize = 256;

impl FromStr for Encoding {
    type Err = &'static str;

    fn from_str(label: &str) -> Result<Self, Self::Err> {
        encoding_rs::Encoding::for_label_no_replacement(label.as_bytes())
            .map(Self)
            .ok_or("expected an encoding such as utf-8, utf-16le, windows-1252, windows-1251 or macintosh")
    }
}

impl fmt::Display for Encoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.name())
    }
}

/// Decodes a cell that is not UTF-8 as Windows-1252, if that gives Western European text.
///
/// Any bytes are valid Windows-1252. Without this check a Cyrillic or Arabic name would become a string of accented
/// letters that matches nobody.
pub(crate) fn western(bytes: &[u8]) -> Option<String> {
    let text = encoding_rs::WINDOWS_1252.decode_without_bom_handling(bytes).0;
    let accented = |c: char| !c.is_ascii() && c.is_alphabetic();
    let symbol = |c: char| !c.is_ascii() && !c.is_alphabetic() && !"‘’“”«»´–—…·°€®™\u{a0}\u{ad}".contains(c);
    let chars: Vec<char> = text.chars().collect();
    let foreign = chars.iter().any(|c| !c.is_ascii() && c.is_control())
        || (chars.iter().any(|c| accented(*c)) && !chars.iter().any(char::is_ascii_alphabetic))
        || chars.windows(4).any(|run| run.iter().all(|c| accented(*c)))
        || chars.windows(2).any(|pair| pair[0].is_lowercase() && accented(pair[1]) && pair[1].is_uppercase())
        || chars.windows(3).any(|run| run[0].is_alphabetic() && symbol(run[1]) && run[2].is_alphabetic());
    (!foreign).then(|| text.into_owned())
}
