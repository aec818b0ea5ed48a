//! Lists that are recognised by their content alone. Adding a variant to `Format` would break callers that match on it,
//! so these are read as `Format::Auto`.

use std::path::Path;

use super::interpol::{self, Kind};
use super::list::Parties;
use super::recognise::{HEADER_BYTES_MAX, head};
use super::{australia, canada, simple_csv, switzerland};
use crate::ImportError;
use crate::source::Source;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Further {
    Australia,
    Canada,
    Switzerland,
    SimpleCsv,
    Interpol(Kind),
}

impl Further {
    pub fn of(path: &Path) -> Option<Self> {
        let head = head(path).ok()?;
        let text = head.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&head).trim_ascii_start();
        let start = &head[..head.len().min(HEADER_BYTES_MAX)];
        if text.starts_with(b"<") {
            match xml::root(text)?.as_str() {
                canada::ROOT if canada::is_list(start) => Some(Self::Canada),
                switzerland::ROOT => Some(Self::Switzerland),
                _ => None,
            }
        } else if let Some(kind) = Kind::of_file(text) {
            Some(Self::Interpol(kind))
        } else if simple_csv::LAYOUT.header(start).is_some() {
            Some(Self::SimpleCsv)
        } else {
            australia::is_list(path, start).then_some(Self::Australia)
        }
    }

    /// The usual source name.
    pub fn source(self) -> &'static str {
        match self {
            Self::Australia => "au-dfat",
            Self::Canada => "ca-sema",
            Self::Switzerland => "ch-seco",
            Self::SimpleCsv => "opensanctions",
            Self::Interpol(kind) => kind.source(),
        }
    }

    pub fn open(
        self,
        source: Source,
        warnings: &mut Vec<String>,
        incomplete: &mut Option<String>,
    ) -> Result<Parties, ImportError> {
        match self {
            Self::Australia => australia::open(source),
            Self::Canada => canada::open(source),
            Self::Switzerland => switzerland::open(source, warnings),
            Self::SimpleCsv => super::tabular::stream(source, &simple_csv::LAYOUT, warnings),
            Self::Interpol(kind) => interpol::open(kind, source, incomplete),
        }
    }
}
