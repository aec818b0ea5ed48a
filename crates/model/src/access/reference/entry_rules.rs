//! The reference table `entry-rules`, which is stored beside those of [`TableName`](super::TableName) (decision 147).

use serde::{Deserialize, Serialize};

use super::Entry;
use crate::base::codec::Stored;
use crate::base::date::PartialDate;
use crate::base::error::Invalid;
use crate::records::admission::{Home, class_of_nationality};
use crate::records::case::Day;
use crate::records::record::Stamp;
use crate::screening::entry::{EntryRules, PaperKind, Row};

/// The table's name.
pub const NAME: &str = "entry-rules";
pub const ABOUT: &str = "what a traveller needs to enter";
/// The name under which the API shows and sets the table's switch, as one entry with the code [`ON`] or [`OFF`].
pub const SWITCH: &str = "entry-rules-switch";
pub const ON: &str = "on";
pub const OFF: &str = "off";
/// Switches the rules on although the installation has no visa data. [`ON`] is refused in that case.
pub const ON_WITHOUT_VISA_DATA: &str = "on-without-visa-data";
/// Codes for [`SWITCH`] that set or reset one of the two flags of [`PaperData`].
pub const VISA_DATA: &str = "visa-data";
pub const AUTHORISATION_DATA: &str = "authorisation-data";
pub const NO_VISA_DATA: &str = "no-visa-data";
pub const NO_AUTHORISATION_DATA: &str = "no-authorisation-data";
/// Every code that [`SWITCH`] takes.
pub const POSITIONS: [&str; 7] =
    [ON, ON_WITHOUT_VISA_DATA, OFF, VISA_DATA, NO_VISA_DATA, AUTHORISATION_DATA, NO_AUTHORISATION_DATA];

const BUILT_IN: &str = include_str!("../../../data/entry-rules/us.csv");

/// One version of the table. The default is that of a cluster from before entry rules.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryTable {
    /// 0 until somebody replaces or switches the table.
    pub version: u64,
    pub put: Option<Stamp>,
    pub is_on: bool,
    /// In the operator's order. Empty for the built-in rules of the running release.
    pub imported: Vec<Entry>,
}

impl Stored for EntryTable {
    const TAG: u16 = 790;
    const VERSION: u8 = 1;
}

/// Whether the installation has its state's visas, and its travel authorisations, so that a traveller without a record
/// has none. A feed or an operator says so; a few typed records do not (decision 152).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaperData {
    pub visas: bool,
    pub authorisations: bool,
}

impl Stored for PaperData {
    const TAG: u16 = 791;
    const VERSION: u8 = 1;
}

impl PaperData {
    pub fn of(kind: PaperKind) -> Self {
        Self { visas: kind == PaperKind::Visa, authorisations: kind == PaperKind::Authorisation }
    }

    pub fn has(self, kind: PaperKind) -> bool {
        match kind {
            PaperKind::Visa => self.visas,
            PaperKind::Authorisation => self.authorisations,
        }
    }

    pub fn is_empty(self) -> bool {
        !self.visas && !self.authorisations
    }

    pub fn with(self, other: Self) -> Self {
        Self { visas: self.visas || other.visas, authorisations: self.authorisations || other.authorisations }
    }

    pub fn without(self, other: Self) -> Self {
        Self { visas: self.visas && !other.visas, authorisations: self.authorisations && !other.authorisations }
    }
}

impl std::fmt::Display for PaperData {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match (self.visas, self.authorisations) {
            (true, true) => "visa and authorisation data",
            (true, false) => "visa data",
            (false, true) => "authorisation data",
            (false, false) => "no visa or authorisation data",
        })
    }
}

crate::numbered! {
    /// A change to the table, which produces its next version.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum RulesChange {
        1 => Replace(Vec<Entry>),
        2 => Switch(bool),
        3 => Clear(PaperData),
        4 => Declare(PaperData),
    }
}

impl EntryTable {
    /// The imported rows, or else the built-in ones.
    pub fn entries(&self) -> Vec<Entry> {
        if self.imported.is_empty() { shipped(BUILT_IN) } else { self.imported.clone() }
    }

    /// Whether the table's heading names the United States. It reads no other row, so that a decision can be recorded
    /// even if the rules cannot be read.
    pub fn home(&self) -> Home {
        let is_heading =
            |row: &&Entry| row.fields.get("type").is_some_and(|it| it.trim().eq_ignore_ascii_case("table"));
        let mut states = self.imported.iter().filter(is_heading).filter_map(|row| row.fields.get("countries"));
        let is_us = |code: &str| !code.starts_with('-') && class_of_nationality(code).is_some();
        let names_us = states.any(|list| list.split_whitespace().any(is_us));
        if self.imported.is_empty() || names_us { Home::UnitedStates } else { Home::Elsewhere }
    }

    /// The rules, whether or not they are switched on.
    pub fn rules(&self) -> Result<EntryRules, Invalid> {
        checked(&self.entries())
    }

    /// None while the rules are switched off.
    pub fn in_force(&self) -> Result<Option<EntryRules>, Invalid> {
        self.is_on.then(|| self.rules()).transpose()
    }
}

impl RulesChange {
    /// Reads the entries that were sent for [`NAME`] or [`SWITCH`], at an installation that has this data.
    pub fn read(name: &str, entries: Vec<Entry>, data: PaperData) -> Result<Self, Invalid> {
        if name == NAME {
            super::validate(&entries)?;
            checked(&entries)?;
            return Ok(Self::Replace(entries));
        }
        let (visas, authorisations) = (PaperData::of(PaperKind::Visa), PaperData::of(PaperKind::Authorisation));
        let reason = match if let [only] = &entries[..] { only.code.as_str() } else { "" } {
            // Visas that an earlier release stored have set no flag, so only the operator knows whether they exist.
            ON if !data.visas => format!(
                "the installation has no visa data, so a traveller without a visa would get GO. If all visas are \
                 already stored, switch `{VISA_DATA}` first. Otherwise import them, or switch `{ON_WITHOUT_VISA_DATA}`"
            ),
            ON | ON_WITHOUT_VISA_DATA => return Ok(Self::Switch(true)),
            OFF => return Ok(Self::Switch(false)),
            VISA_DATA => return Ok(Self::Declare(visas)),
            AUTHORISATION_DATA => return Ok(Self::Declare(authorisations)),
            NO_VISA_DATA => return Ok(Self::Clear(visas)),
            NO_AUTHORISATION_DATA => return Ok(Self::Clear(authorisations)),
            _ => format!("expected one entry, with one of the codes {}", POSITIONS.join(", ")),
        };
        Err(Invalid::new("entries", reason))
    }

    /// Whether the change needs a second person's approval. Switching the rules on and declaring data make them
    /// stricter, and do not. Any new table may loosen the rules, and replicas cannot check that, because the built-in
    /// rules differ between releases.
    pub fn takes_two(&self) -> bool {
        !matches!(self, Self::Switch(true) | Self::Declare(_))
    }
}

/// [`NAME`] or [`SWITCH`], if a text spells one of them.
pub fn named(text: &str) -> Option<&'static str> {
    let folded = text.trim().to_ascii_lowercase().replace('_', "-");
    [NAME, SWITCH].into_iter().find(|name| *name == folded)
}

/// The rules of valid entries, or every faulty entry by its index.
pub fn read(entries: &[Entry]) -> Result<EntryRules, Vec<(usize, Invalid)>> {
    let (mut rows, mut faults) = (Vec::new(), Vec::new());
    for (at, entry) in entries.iter().enumerate() {
        let day = |field: &str, date: Option<PartialDate>| date.map(|it| Day::read(field, &it.to_string())).transpose();
        match (day("valid_from", entry.valid_from), day("valid_until", entry.valid_until)) {
            (Ok(valid_from), Ok(valid_until)) => {
                rows.push(Row { code: &entry.code, text: &entry.text, valid_from, valid_until, fields: &entry.fields });
            }
            (Err(fault), _) | (_, Err(fault)) => faults.push((at, fault)),
        }
    }
    if faults.is_empty() { EntryRules::read(&rows) } else { Err(faults) }
}

fn checked(entries: &[Entry]) -> Result<EntryRules, Invalid> {
    read(entries).map_err(|faults| match faults.into_iter().next() {
        Some((at, fault)) => fault.within(&format!("entries[{at}]")),
        None => Invalid::new("entries", "are not a table of entry rules".into()),
    })
}

/// The entries of a CSV file in `data/entry-rules`. No cell of these files has a comma or a quote.
fn shipped(csv: &str) -> Vec<Entry> {
    let mut lines = csv.lines();
    let header = lines.next().unwrap_or_default();
    let entry = |line: &str| {
        let mut entry = Entry::new("", "");
        for (column, cell) in header.split(',').zip(line.split(',')).filter(|(_, cell)| !cell.is_empty()) {
            match column {
                "code" => entry.code = cell.into(),
                "text" => entry.text = cell.into(),
                "valid_from" => entry.valid_from = cell.parse().ok(),
                "valid_until" => entry.valid_until = cell.parse().ok(),
                _ => entry = entry.with(column, cell),
            }
        }
        entry
    };
    lines.map(entry).collect()
}

#[cfg(test)]
#[path = "entry_rules_test.rs"]
mod tests;
