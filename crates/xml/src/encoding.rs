//! Detects a document's encoding.

use std::io::{BufRead, BufReader};

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;

/// How far the XML declaration is looked for.
const HEAD_BYTES: usize = 200;

/// A document as UTF-8, by its byte order mark, its first bytes or its declaration. Bytes that are valid UTF-8 are read
/// as such whatever the declaration says, because editors convert files without changing it. Other bytes that claim to
/// be UTF-8 are passed on unchanged, so that reading fails at the first bad one.
pub fn decoded(document: &[u8]) -> impl BufRead + '_ {
    let encoding = match document {
        [b'<', 0, ..] => Some(UTF_16LE),
        [0, b'<', ..] => Some(UTF_16BE),
        _ if str::from_utf8(document).is_ok() => None,
        _ => declared(document).filter(|it| it.is_ascii_compatible() && *it != UTF_8),
    };
    let mut decoder = DecodeReaderBytesBuilder::new();
    decoder.encoding(encoding).bom_override(true).utf8_passthru(true).strip_bom(true);
    BufReader::new(decoder.build(document))
}

fn declared(document: &[u8]) -> Option<&'static Encoding> {
    let head = String::from_utf8_lossy(&document[..document.len().min(HEAD_BYTES)]);
    let (declaration, _) = head.split_once("?>")?;
    let label = declaration.split_once("encoding")?.1.split(['"', '\'']).nth(1)?;
    Encoding::for_label(label.as_bytes())
}
