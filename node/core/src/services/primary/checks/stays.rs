//! Checks each traveller's visa, open stays, overstays and days left.

use std::sync::Arc;

use futures_util::future::join_all;
use model::screening::verdict::Flag;

use crate::services::documents::{Papers, holders_of};
use crate::services::primary::checks::report::{Finding, Gap, Report};
use crate::services::primary::checks::{Check, Inspection, Stage};
use crate::services::stays::{LaneTraveller, StayReader, TravellerStay};

/// Checks visas and stays. It runs after the document check, which tells whether the document itself is a visa.
pub struct StayCheck {
    pub(crate) stays: Arc<StayReader>,
}

#[tonic::async_trait]
impl Check for StayCheck {
    async fn run(&self, inspection: &Inspection<'_>, earlier: &Report) -> Vec<(u16, Finding)> {
        let &Inspection { admitted, party, round, .. } = inspection;
        let mut findings = Vec::with_capacity(2 * party.travellers.len());
        let (lookup, mut papers) = (&self.stays.documents, Vec::new());
        for input in &party.travellers {
            let holders = holders_of(&input.presented);
            papers.push(lookup.papers_without(&admitted.visibility, &holders, &round.documents, &earlier.non_papers));
        }
        let mut all = self.each_traveller(inspection, earlier, &papers).await;
        // If a document could not be checked, the party already cannot be cleared, so `StayUnchecked` is not added for
        // missing reports.
        let is_unclear = earlier.gaps.contains(&Gap::Document);
        for (checked, papers) in all.iter_mut().zip(&papers) {
            if let Some(revoked) = papers.barring(admitted.at) {
                checked.add_revoked(revoked);
            } else if papers.lacks_reports {
                checked.flags.extend((!is_unclear).then_some(Flag::StayUnchecked));
                checked.has_failed = true;
                checked.has_unreadable |= papers.has_unreadable;
            }
        }
        for ((position, checked), papers) in (1_u16..).zip(all).zip(papers) {
            let TravellerStay { visa, is_visa_hidden, stay, mut flags, has_failed, has_unreadable, records, history } =
                checked;
            findings.push((position, Finding::Travels { papers, history: Box::new(history) }));
            // A late finding must not reveal a visa that the lane was not allowed to read.
            if is_visa_hidden && matches!(inspection.stage, Stage::Recheck) {
                flags.retain(|flag| !flag.code().starts_with("visa-") && *flag != Flag::AuthorisationDenied);
            }
            findings.push((position, Finding::Stay { visa, is_visa_hidden, stay }));
            findings.extend(flags.into_iter().map(|flag| (position, Finding::of_flag(flag, Flag::StayUnchecked))));
            findings.extend(has_failed.then_some((position, Finding::Unchecked(Gap::History))));
            findings.extend(has_unreadable.then_some((position, Finding::Unchecked(Gap::Unreadable))));
            findings.extend(records.into_iter().map(|record| (position, Finding::Shown(Box::new(record)))));
        }
        findings
    }
}

impl StayCheck {
    /// Checks each traveller. Those who need reads beyond the first round are checked concurrently.
    async fn each_traveller(
        &self,
        inspection: &Inspection<'_>,
        earlier: &Report,
        papers: &[Papers],
    ) -> Vec<TravellerStay> {
        let &Inspection { admitted, occasion, party, round, .. } = inspection;
        let (mut all, mut indexes, mut checks) = (Vec::new(), Vec::new(), Vec::new());
        for (at, (input, rows)) in party.travellers.iter().zip(&round.stays).enumerate() {
            let traveller = LaneTraveller {
                presented: &input.presented,
                standing: earlier.members[at].standing.as_ref(),
                crossings: round.crossings[at].as_deref().unwrap_or_default(),
                rows,
                reach: &round.reach,
                documents: &round.documents,
                papers: &papers[at],
                occasion,
            };
            let without_reads = self.stays.without_reading(admitted, traveller);
            if without_reads.is_none() {
                indexes.push(at);
                checks.push(Box::pin(self.stays.check(admitted, traveller)));
            }
            all.push(without_reads.unwrap_or_default());
        }
        for (index, checked) in indexes.into_iter().zip(join_all(checks).await) {
            all[index] = checked;
        }
        all
    }
}
