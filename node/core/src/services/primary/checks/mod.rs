//! An inspection is a list of checks. The same list runs at the lane, when the officer decides, and in a later recheck.

pub mod chips;
pub mod documents;
pub mod entry;
pub mod history;
pub mod lookouts;
pub mod manifests;
pub mod partners;
pub mod report;
pub mod stays;

use std::sync::Arc;

use model::audit::event::{EventHeader, EventKind};
use model::records::crossing::Mode;
use proto::v1 as message;

use crate::gate::Admitted;
use crate::services::crossings::padding::Tick;
use crate::services::primary::authenticity::Checked;
use crate::services::primary::checks::report::{Finding, Gap, Report};
use crate::services::primary::lane::Party;
use crate::services::primary::round::Round;
use crate::services::search::GroupResults;
use crate::services::stays::Occasion;

/// When a party is checked.
#[derive(Clone, Copy)]
pub enum Stage<'a> {
    /// For the answer to a lane.
    Lane { request: &'a message::InspectRequest, mode: Mode },
    /// For a decision and its referral case. `caller` is authorised for the decision's own call, whereas
    /// `Inspection::admitted` is authorised for a lane query.
    Decision { request: &'a message::InspectRequest, caller: &'a Admitted },
    /// Later, because the lane could not read everything.
    Recheck,
}

/// A party, and the one round of reads about it.
pub struct Inspection<'a> {
    pub admitted: &'a Admitted,
    pub stage: Stage<'a>,
    pub occasion: Occasion,
    pub party: &'a Party,
    pub round: &'a Round,
    /// None in a recheck.
    pub search: Option<&'a GroupResults>,
    /// One for each traveller, or empty if nothing was scanned.
    pub scans: &'a [Checked],
}

/// One check of a party.
#[tonic::async_trait]
trait Check: Sync {
    /// Returns each finding with the position of its traveller, from 1, or with `VEHICLE`. A check never fails, because
    /// that would lose the findings of the others: it returns [`Finding::Unchecked`].
    async fn run(&self, inspection: &Inspection<'_>, earlier: &Report) -> Vec<(u16, Finding)>;
}

/// Every check, each with its own dependencies.
pub struct Checks {
    pub(crate) lookouts: lookouts::LookoutCheck,
    pub(crate) documents: Arc<documents::DocumentCheck>,
    pub(crate) chips: chips::ChipCheck,
    pub(crate) stays: stays::StayCheck,
    pub(crate) entry: entry::EntryCheck,
    pub(crate) history: history::HistoryCheck,
    pub(crate) manifests: manifests::ManifestCheck,
    pub(crate) partners: partners::PartnerCheck,
}

impl Checks {
    /// Runs every check. If the caller has a `tick`, only the exchange with partners comes after it.
    ///
    /// It also returns the header for a lane's audit event, whose duration leaves out the wait for partners. Without a
    /// tick, it also leaves out the wait for undelivered decisions.
    pub(super) async fn run(&self, inspection: &Inspection<'_>, tick: Option<Tick>) -> (Report, EventHeader) {
        // Without `..`, so that a check that is not listed fails the lints.
        let Self { lookouts, documents, chips, stays, entry, history, manifests, partners } = self;
        let mut pair: [&dyn Check; 2] = [stays, history];
        // For a decision, check the history first, because the check of stays may use up the time limit.
        if matches!(inspection.stage, Stage::Decision { .. }) {
            pair.reverse();
        }
        let before: &[&dyn Check] = &[lookouts, &**documents, chips, pair[0]];
        let after: &[&dyn Check] = &[pair[1], entry, manifests];
        let mut report = Report::new(inspection.party);
        run_each(before, inspection, &mut report).await;
        let mut header = inspection.admitted.event(EventKind::Inspect);
        run_each(after, inspection, &mut report).await;
        if inspection.round.reach.met_damage() {
            // The party's lists are read together, so the row may be about any of them.
            for (position, _) in (1_u16..).zip(&inspection.party.travellers) {
                report.add(position, Finding::Unchecked(Gap::Unreadable));
            }
        }
        let mut prepared = None;
        if let Some(mut tick) = tick {
            prepared = Box::pin(partners.prepare(inspection, &mut tick)).await;
            tick.hold(inspection.admitted).await;
            // The audited duration must not show hidden work either.
            header = inspection.admitted.event(EventKind::Inspect);
        }
        // Partners may use most of the time that is left, so a hold after them could miss the deadline.
        let findings = Box::pin(partners.run(inspection, prepared)).await;
        for (position, finding) in findings {
            report.add(position, finding);
        }
        (report, header)
    }
}

async fn run_each(checks: &[&dyn Check], inspection: &Inspection<'_>, report: &mut Report) {
    for check in checks {
        let findings = check.run(inspection, report).await;
        for (position, finding) in findings {
            report.add(position, finding);
        }
    }
}
