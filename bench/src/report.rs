//! The results of a run.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::load::Load;
use crate::machine::Header;
use crate::names::Names;
use crate::phases::audit::Audited;
use crate::phases::day::Day;
use crate::phases::etcd::Beside;
use crate::phases::failover::Failover;
use crate::phases::flood::Flood;
use crate::phases::gate::Gate;
use crate::phases::idle::Idle;
use crate::phases::import::Import;
use crate::phases::lane::Lane;
use crate::phases::memory::Memory;
use crate::phases::names::NameSearch;
use crate::phases::national::National;
use crate::phases::overload::{Loaded, Overload};
use crate::phases::people::People;
use crate::phases::scale::Scale;
use crate::phases::sign_on::SignOn;
use crate::phases::slots::Span;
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
    pub failover: Option<Failover>,
    pub audit: Option<Audited>,
    pub gate: Vec<Gate>,
    pub sign_on: Vec<SignOn>,
    pub overload: Option<Overload>,
    pub flood: Option<Flood>,
    pub timing: Option<Timing>,
    pub people: Option<People>,
    pub idle: Vec<Idle>,
    pub lane: Option<Lane>,
    pub chips: Vec<crate::phases::chips::Measured>,
    pub self_test: Option<crate::phases::self_test::SelfTest>,
    pub manifest: Vec<crate::phases::manifest::Submissions>,
    pub slots: Vec<Span>,
    pub purge: Vec<crate::phases::purge::Span>,
    pub name_search: Option<NameSearch>,
    pub etcd: Vec<Beside>,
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
        let (gate, sign_on, idle) = (Vec::new(), Vec::new(), Vec::new());
        Self {
            header,
            names,
            travellers,
            import,
            memory,
            load,
            failover: None,
            audit: None,
            gate,
            sign_on,
            overload: None,
            flood: None,
            timing: None,
            people: None,
            idle,
            lane: None,
            chips: Vec::new(),
            self_test: None,
            manifest: Vec::new(),
            slots: Vec::new(),
            purge: Vec::new(),
            name_search: None,
            etcd: Vec::new(),
            day: None,
            targets: None,
            users: None,
            scale: None,
            national: None,
        }
    }

    /// Calls that did not succeed, and rows that were not taken.
    pub fn errors(&self) -> u64 {
        let load: u64 = self.load.iter().map(|load| load.errors).sum();
        let rejected: u64 = self.import.iter().map(|import| import.summary.rejected).sum();
        let refused: u64 = self.sign_on.iter().map(|it| it.errors).sum();
        let failed = |loaded: &Loaded| loaded.asked.iter().flat_map(|kind| kind.failed.values()).sum::<u64>();
        let overload = self.overload.as_ref().map_or(0, |overload| {
            overload.mixes.iter().map(|mixed| failed(&mixed.normal)).sum::<u64>()
                + overload.answers_without_event as u64
        });
        let flood = self.flood.as_ref().map_or(0, |flood| failed(&flood.before) + flood.answers_without_event as u64);
        let audit = self.audit.as_ref().map_or(0, |audit| audit.errors);
        let failover = self.failover.as_ref().map_or(0, |failover| failover.errors);
        let slots: u64 = self.slots.iter().map(|span| span.errors + span.missed).sum();
        refused
            + slots
            + self.purge.iter().map(|span| span.errors).sum::<u64>()
            + load
            + self.manifest.iter().map(|load| load.errors).sum::<u64>()
            + rejected
            + overload
            + flood
            + audit
            + failover
            + self.lane.as_ref().map_or(0, Lane::errors)
            + self.chips.iter().map(|it| it.errors).sum::<u64>()
            + self.self_test.iter().map(|it| it.errors()).sum::<u64>()
            + self.name_search.as_ref().map_or(0, NameSearch::errors)
            + self.day.as_ref().map_or(0, Day::errors)
            + self.targets.as_ref().map_or(0, Targets::errors)
            + self.users.as_ref().map_or(0, Users::errors)
            + self.scale.as_ref().map_or(0, Scale::errors)
            + self.national.as_ref().map_or(0, National::errors)
    }
}
