//! Recognises the format of a list from the start of its file.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use model::base::limits::IMPORT_ENTRY_BYTES_MAX;
use serde_json::Value;
use table::Records;

use super::further::Further;
use super::json_lines::JsonLines;
use super::ofac_files::Files;
use super::{eu, ofac_advanced, ofac_classic, uk, us_csl};
use crate::{Format, ImportError, packed, shown, un};

/// A table's header must be within this many bytes.
pub const HEADER_BYTES_MAX: usize = 64 * 1024;

/// Opens a regular file, and unpacks up to `wanted` bytes of it. Opening a pipe would wait for its writer.
pub fn peek(path: &Path, wanted: u64) -> io::Result<BufReader<File>> {
    if !std::fs::metadata(path)?.is_file() {
        let reason = "is a pipe or a device, expected a file; write the list to a file and import that";
        return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
    }
    packed::unpacked(File::open(path)?, wanted).map(BufReader::new)
}

/// The start of a file, long enough for one entry.
pub fn head(path: &Path) -> io::Result<Vec<u8>> {
    let (mut head, wanted) = (Vec::new(), 2 * IMPORT_ENTRY_BYTES_MAX as u64);
    peek(path, wanted)?.take(wanted).read_to_end(&mut head)?;
    Ok(head)
}

pub fn recognise(path: &Path) -> Result<Format, ImportError> {
    let file = path.display().to_string();
    let format = if Further::of(path).is_some() {
        Ok(Format::Auto)
    } else if !path.is_dir() {
        detect_by_content(&head(path).map_err(|source| ImportError::Io { file: file.clone(), source })?)
    } else if Files::find(path)?.main.exists() {
        Ok(Format::OfacSdn)
    } else {
        Err("is a directory without OFAC's sdn.csv or cons_prim.csv; give the path of a list file".into())
    };
    format.map_err(|reason| ImportError::NotThisFormat { file, reason })
}

fn detect_by_content(head: &[u8]) -> Result<Format, String> {
    let text = head.strip_prefix("\u{feff}".as_bytes()).unwrap_or(head).trim_ascii_start();
    match text {
        [b'<', ..] => detect_xml(text),
        [b'{', ..] => Ok(detect_json(text)),
        [b'[', rest @ ..] if rest.trim_ascii_start().starts_with(b"{") => {
            Err("is a JSON array; write one object a line, for example with jq -c '.[]'".into())
        }
        [0xff, 0xfe, b'<' | b'{', 0, ..] | [0xfe, 0xff, 0, b'<' | b'{', ..] => {
            Err("is XML or JSON in UTF-16; save it as UTF-8".into())
        }
        [0x1f, 0x8b, ..] => Err("is compressed twice; unpack it first".into()),
        _ => Ok(detect_table(&head[..head.len().min(HEADER_BYTES_MAX)])),
    }
}

fn detect_xml(head: &[u8]) -> Result<Format, String> {
    match xml::root(head).as_deref() {
        Some(un::ROOT) => Ok(Format::UnXml),
        Some(ofac_classic::ROOT) => Ok(Format::OfacXml),
        Some(ofac_advanced::ROOT) => Ok(Format::OfacAdvancedXml),
        Some(eu::ROOT) => Ok(Format::EuXml),
        Some(uk::ROOT) => Ok(Format::UkSanctionsListXml),
        Some("html" | "HTML") => Err("is a web page, not a list; download the list itself".into()),
        Some(root) => Err(format!(
            "is XML with the unknown root element `{}`; `portcullis import --help` lists the formats",
            shown(root, 40)
        )),
        None => Err("is XML without a readable root element; fetch the file again".into()),
    }
}

fn detect_json(head: &[u8]) -> Format {
    let first = JsonLines::new(String::new(), head).map_while(Result::ok).find_map(|(_, object)| object.ok());
    let Some(Value::Object(first)) = first else { return Format::Ndjson };
    let has = |name: &str| first.keys().any(|key| key.eq_ignore_ascii_case(name));
    if has("schema") && has("properties") {
        Format::FtmJsonl
    } else if !has("ref")
        && !has("name")
        && ["DATA_SOURCE", "RECORD_ID", "RECORD_TYPE", "FEATURES"].into_iter().any(has)
    {
        Format::SenzingJsonl
    } else {
        Format::Ndjson
    }
}

fn detect_table(head: &[u8]) -> Format {
    let layouts = [&eu::LAYOUT, &uk::SANCTIONS_LIST, &uk::OFSI, &us_csl::LAYOUT];
    if let Some(layout) = layouts.into_iter().find(|layout| layout.header(head).is_some()) {
        return layout.format;
    }
    // OFAC's files have no header: a row starts with a number and has `-0-` for null.
    let first = Records::new(head, b',').ok().and_then(|mut rows| rows.next()?.ok()).unwrap_or_default().cells;
    let numbered = first.first().is_some_and(|cell| cell.trim().parse::<u64>().is_ok());
    if numbered && first.iter().any(|cell| cell.trim() == "-0-") { Format::OfacSdn } else { Format::Csv }
}
