//! Checks passport chips and visible digital seals (signed barcodes). Scans are verified while the party's records are
//! being read. Later stages look up that result instead of verifying again.

pub(crate) mod recall;

use std::sync::Arc;

use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::screening::verdict::Flag;
use raft::groups::Groups;
use tokio::time::Instant;

use crate::gate::Admitted;
use crate::records::Records;
use crate::runtime::env::Work;
use crate::services::monitoring::Metrics;
use crate::services::offline::OfflineDecisions;
use crate::services::primary::authenticity::{Checked, Verifier};
use crate::services::primary::checks::chips::recall::RecentExaminations;
use crate::services::primary::checks::report::{Finding, Report};
use crate::services::primary::checks::{Check, Inspection};
use crate::services::primary::lane::Party;
use crate::services::primary::scans::Scan;
use crate::services::reading::RecordReader;
use crate::services::trust::TrustCache;

/// Verifies scans, and finds their results again by the encounter.
pub struct ChipCheck {
    pub(crate) groups: Groups,
    pub(crate) trust: Arc<TrustCache>,
    pub(crate) work: Work,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) records: Records,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) pending: Arc<OfflineDecisions>,
    pub(crate) examinations: RecentExaminations,
}

#[tonic::async_trait]
impl Check for ChipCheck {
    async fn run(&self, inspection: &Inspection<'_>, _earlier: &Report) -> Vec<(u16, Finding)> {
        let mut findings = Vec::new();
        for (position, Checked { chip, seals, flags, .. }) in (1_u16..).zip(inspection.scans) {
            findings.push((position, Finding::Scans { chip: chip.clone(), seals: seals.clone() }));
            findings.extend(flags.iter().map(|flag| (position, Finding::of_flag(*flag, Flag::ScanUnreadable))));
        }
        let &Inspection { admitted, occasion, party, round, .. } = inspection;
        if !self.groups.get(GroupId::Directory).is_ok_and(|it| it.machine().level().has(Feature::LastingFindings)) {
            return findings;
        }
        for (position, crossings) in (1_u16..).zip(&round.crossings).take(party.travellers.len()) {
            for seen in crossings.as_deref().unwrap_or_default() {
                if seen.crossing.encounter != occasion.encounter && self.was_forged(admitted, &seen.crossing).await {
                    findings.push((position, Finding::Flag(Flag::EarlierForgery)));
                    break;
                }
            }
        }
        findings
    }
}

impl ChipCheck {
    /// One result for each traveller, and the version of the trust store if it was used. It never fails.
    pub(crate) async fn check_scans(
        &self,
        admitted: &Admitted,
        party: &Party,
        scans: &Arc<Vec<Scan>>,
    ) -> (Vec<Checked>, Option<u64>) {
        if scans.iter().all(|scan| !scan.has_chip() && scan.read.seals.is_empty()) {
            return (scans.iter().map(|_| Checked::default()).collect(), None);
        }
        let begun = Instant::now();
        let trust = self.trust.current().await;
        let trust = trust.inspect_err(|error| tracing::warn!(code = error.code(), "cannot read the trust store")).ok();
        let version = trust.as_ref().map(|trust| trust.version);
        let shown = Vec::from_iter(party.travellers.iter().map(|it| it.presented.main.clone()));
        let (all, at, tables) = (scans.clone(), admitted.at, self.tables.clone());
        let work = self.work.run(move || {
            let verifier = Verifier { store: trust.as_ref().map(|trust| &*trust.store), at, tables: &tables };
            Vec::from_iter(all.iter().zip(&shown).map(|(scan, shown)| verifier.check(scan, shown)))
        });
        let checked = work.await.unwrap_or_else(|| scans.iter().map(Checked::failed).collect());
        let metrics = &self.metrics.scans;
        metrics.seconds.observe(begun.elapsed().as_secs_f64());
        for Checked { chip, seals, .. } in &checked {
            chip.iter().for_each(|chip| metrics.count("chip", &chip.result, &chip.zone));
            seals.iter().for_each(|seal| metrics.count("seal", &seal.result, &seal.holder));
        }
        (checked, version)
    }
}
