//! Turns the parties that a parser yields into entries, rejections and warnings.

use model::records::lookout::Lookout;
use xml::Node;

use super::party::{Party, Pending};
use crate::reader::Entries;
use crate::source::Source;
use crate::trees::trees;
use crate::{Fault, Findings, Format, ImportError, Item};

/// A row number and what the row holds. In XML the row is the number of the entry.
pub type Parsed = (u64, Result<Party, Fault>);

/// What a parser yields. It is not polled after an error.
pub type Parties = Box<dyn Iterator<Item = Result<Parsed, ImportError>> + Send>;

/// The parties of an XML file that has one element for each.
pub fn from_xml(
    source: Source,
    root: &'static str,
    elements: &'static [&'static str],
    party: fn(&Node) -> Result<Party, Fault>,
) -> Parties {
    let trees = trees(source.name, source.input, root, elements);
    Box::new(trees.zip(1..).map(move |(node, row)| Ok((row, party(&node?)))))
}

/// A published list that is being read.
pub struct List {
    pub format: Format,
    pub file: String,
    pub parties: Parties,
    pub row: u64,
    pub pending: Pending,
    /// Why the file may be cut short.
    pub incomplete: Option<String>,
}

impl Entries<Lookout> for List {
    fn next_item(&mut self) -> Result<Option<Item>, ImportError> {
        if let Some(entry) = self.pending.entries.pop_front() {
            return Ok(Some(Item::Entry(entry)));
        }
        let Some((row, party)) = self.parties.next().transpose()? else { return Ok(None) };
        self.row = row;
        let entry = party.and_then(|party| party.finish(self.format, &self.file, row, &mut self.pending));
        Ok(Some(entry.map_or_else(|fault| fault.at(&self.file, row), Item::Entry)))
    }

    fn place(&self) -> (String, u64) {
        (self.file.clone(), self.row)
    }

    fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.pending.warnings)
    }

    fn describe(&self, findings: &mut Findings) {
        findings.incomplete = findings.incomplete.take().or_else(|| self.incomplete.clone());
    }
}
