//! The results of a run.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::load::Load;
use crate::machine::Header;
use crate::names::Names;
use crate::phases::day::Day;
use crate::phases::import::Import;
use crate::phases::memory::Memory;
use crate::phases::names::NameSearch;
use crate::phases::national::National;
use crate::phases::scale::Scale;
use crate::phases::targets::Targets;
use crate::phases::timing::Timing;
use crate::phases::users::Users;

/// The report; what was not measured is empty or null.
#[derive(Debug, Serialize)]
pub struct Report {
    pub header: Header,
    pub names: Names,
    /// Travellers that are asked about, by how their name differs from the list's.
    pub travellers: BTreeMap<&'static str, usize>,
    pub import: Vec<Import>,
    pub memory: Vec<Memory>,
    pub load: Vec<Load>,
    pub timing: Option<Timing>,
    pub chips: Vec<crate::phases::chips::Measured>,
    pub entry_rules: Option<crate::phases::entry_rules::Measured>,
    pub self_test: Option<crate::phases::self_test::SelfTest>,
    pub manifest: Vec<crate::phases::manifest::Submissions>,
    pub purge: Vec<crate::phases::purge::Span>,
    pub name_search: Option<NameSearch>,
    pub day: Option<Day>,
    pub targets: Option<Targets>,
    pub users: Option<Users>,
    pub scale: Option<Scale>,
    pub national: Option<National>,
}

impl Report {
    /// A report that has nothing yet.
    pub fn new(header: Header, names: Names, travellers: BTreeMap<&'static str, usize>) -> Self {
        let (import, memory, load) = (Vec::new(), Vec::new(), Vec::new());
        Self {
            header,
            names,
            travellers,
            import,
            memory,
            load,
            timing: None,
            chips: Vec::new(),
            entry_rules: None,
            self_test: None,
            manifest: Vec::new(),
            purge: Vec::new(),
            name_search: None,
            day: None,
            targets: None,
            users: None,
            scale: None,
            national: None,
        }
    }

    /// Calls that did not succeed, rows that an import rejected, and rows of the timing test that failed.
    pub fn errors(&self) -> u64 {
        let load: u64 = self.load.iter().map(|load| load.errors).sum();
        let rejected: u64 = self.import.iter().map(|import| import.summary.rejected).sum();
        load + self.purge.iter().map(|span| span.errors).sum::<u64>()
            + self.manifest.iter().map(|load| load.errors).sum::<u64>()
            + rejected
            + self.timing.as_ref().map_or(0, Timing::errors)
            + self.chips.iter().map(|it| it.errors).sum::<u64>()
            + self.entry_rules.iter().map(|it| it.errors()).sum::<u64>()
            + self.self_test.iter().map(|it| it.errors()).sum::<u64>()
            + self.name_search.as_ref().map_or(0, NameSearch::errors)
            + self.day.as_ref().map_or(0, Day::errors)
            + self.targets.as_ref().map_or(0, Targets::errors)
            + self.users.as_ref().map_or(0, Users::errors)
            + self.scale.as_ref().map_or(0, Scale::errors)
            + self.national.as_ref().map_or(0, National::errors)
    }
}
