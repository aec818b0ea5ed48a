//! Fixtures and helpers for the tests of published lists.

use std::io::Write;
use std::path::{Path, PathBuf};

use model::records::lookout::Lookout;

use crate::source::Opening;
use crate::{Entry, Format, ImportError, Item, Rejection};

/// Each of these lists the same person and then the same ship.
pub const FIXTURES: [(Format, &str); 11] = [
    (Format::OfacSdn, "ofac/sdn.csv"),
    (Format::OfacXml, "ofac-classic.xml"),
    (Format::OfacAdvancedXml, "ofac-advanced.xml"),
    (Format::EuXml, "eu.xml"),
    (Format::EuCsv, "eu.csv"),
    (Format::UkSanctionsListXml, "uk.xml"),
    (Format::UkSanctionsListCsv, "uk.csv"),
    (Format::UkOfsiCsv, "ofsi.csv"),
    (Format::UsCslCsv, "us-csl.csv"),
    (Format::FtmJsonl, "ftm.jsonl"),
    (Format::SenzingJsonl, "senzing.jsonl"),
];

pub const OFAC_FILES: [&str; 4] = ["sdn.csv", "alt.csv", "add.csv", "sdn_comments.csv"];

pub fn fixture_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name)
}

pub fn fixture(name: &str) -> String {
    std::fs::read_to_string(fixture_path(name)).expect("the fixture exists")
}

/// Everything that a list yields.
#[derive(Debug, Default)]
pub struct Outcome {
    pub entries: Vec<Entry>,
    pub rejections: Vec<Rejection>,
    pub warnings: Vec<String>,
}

pub fn read(format: Format, path: &Path) -> Result<Outcome, ImportError> {
    let mut list = super::open(format, path, &mut Opening::default())?;
    let mut outcome = Outcome::default();
    while let Some(item) = list.next_item()? {
        match item {
            Item::Entry(entry) => outcome.entries.push(entry),
            Item::Rejected(rejection) => outcome.rejections.push(rejection),
        }
    }
    outcome.warnings = list.take_warnings();
    outcome.warnings.retain(|warning| !warning.contains("OFSI closed this list"));
    Ok(outcome)
}

/// Calls a function with the path of a temporary file named `list`.
pub fn with_file<T>(content: impl AsRef<[u8]>, call: impl FnOnce(&Path) -> T) -> T {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("list");
    std::fs::write(&path, content).expect("writes");
    call(&path)
}

pub fn gzip(content: &[u8]) -> Vec<u8> {
    let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    packer.write_all(content).and_then(|()| packer.finish()).expect("packs")
}

pub fn zip(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, content) in files {
        archive.start_file(*name, zip::write::SimpleFileOptions::default()).expect("starts");
        archive.write_all(content).expect("packs");
    }
    archive.finish().expect("packs").into_inner()
}

pub fn read_text(format: Format, text: &str) -> Outcome {
    with_file(text, |path| read(format, path)).expect("reads")
}

/// The identifiers of a lookout, each as `kind value`.
pub fn facts(lookout: &Lookout) -> Vec<String> {
    let mut facts = vec![lookout.subject.to_string()];
    facts.extend(lookout.sex.map(|sex| sex.to_string()));
    facts.extend(lookout.names.iter().map(|name| format!("{} {}", name.kind, name.full)));
    facts.extend(lookout.birth_dates.iter().map(|date| format!("born {date}")));
    facts.extend(lookout.countries.iter().map(|country| format!("{} {}", country.role, country.code)));
    for document in &lookout.documents {
        facts.push(format!("{} {}", document.kind, document.number));
        facts.extend(document.country.iter().map(|country| format!("issuer {country}")));
        facts.extend(document.state.map(|state| state.to_string()));
    }
    facts.extend(lookout.registrations.iter().map(|number| format!("{} {}", number.kind, number.number)));
    facts
}

/// Checks that an entry has the facts, which are separated by `|`.
#[track_caller]
pub fn assert_facts(entry: &Entry, expected: &str) {
    let facts = facts(&entry.content);
    for fact in expected.split('|') {
        assert!(facts.iter().any(|known| known == fact), "{}: no `{fact}` in {facts:?}", entry.content.reason);
    }
}
