//! What partner systems have answered about the traveller and the vehicle of an inspection.

use serde::{Deserialize, Serialize};

use super::{CaseFile, MatchVerdict};

/// The maximum number of partner hits in one case.
pub const PARTNER_HITS_MAX: usize = 100;
/// The status of a partner whose hits did not all fit.
pub const TOO_MANY_HITS: &str = "too-many-hits";

/// A partner's record that matched. The partner keeps its answer for hours only, so this is a copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PartnerHit {
    pub partner: String,
    /// It matched the vehicle, not the traveller.
    pub vehicle: bool,
    pub dangerous: bool,
    /// A weak match or information only.
    pub advisory: bool,
    /// What the agency that holds the record said when it was asked to confirm it.
    pub confirmation: String,
    pub record: PartnerRecord,
    pub verdict: MatchVerdict,
    /// The reason for the verdict.
    pub reason: String,
}

/// The details of a hit, which only certified users may see.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PartnerRecord {
    pub reference: String,
    pub category: String,
    pub name: String,
    pub birth_date: String,
    pub summary: String,
    pub agency: String,
}

/// A partner without a complete answer, and its status.
pub type PartnerGap = (String, String);

impl PartnerHit {
    /// An undecided hit without details.
    pub fn new(partner: String, vehicle: bool) -> Self {
        Self {
            partner,
            vehicle,
            dangerous: false,
            advisory: false,
            confirmation: String::new(),
            record: PartnerRecord::default(),
            verdict: MatchVerdict::Undecided,
            reason: String::new(),
        }
    }

    /// Whether it is a reason to refer.
    pub fn refers(&self) -> bool {
        !self.advisory && self.confirmation != "denied"
    }

    /// Whether the hit still needs a verdict before the inspection can be concluded.
    pub fn awaits_decision(&self) -> bool {
        self.refers() && self.verdict == MatchVerdict::Undecided
    }

    /// Whether two hits are of the same record and subject.
    pub(super) fn is(&self, other: &Self) -> bool {
        let (ours, theirs) = (&self.record, &other.record);
        (&self.partner, self.vehicle, &ours.reference, &ours.agency)
            == (&other.partner, other.vehicle, &theirs.reference, &theirs.agency)
            && (!ours.reference.is_empty() || ours == theirs)
    }
}

impl CaseFile {
    /// Merges the partners' current answers, keeping at most `limit` hits. Returns whether more hits now await a
    /// decision. Answers expire, so a later call never removes a hit, and never marks a checked partner as unchecked.
    pub fn add_partner_answers(&mut self, mut hits: Vec<PartnerHit>, mut gaps: Vec<PartnerGap>, limit: usize) -> bool {
        let (stored, limit) = (&mut self.annex.partner_hits, limit.min(PARTNER_HITS_MAX));
        let mut is_new = false;
        if let Some(earlier) = &self.annex.unchecked {
            gaps.retain(|(partner, _)| earlier.iter().any(|(it, _)| it == partner));
        }
        hits.sort_by_key(|hit| (!hit.refers(), !hit.dangerous));
        for hit in hits {
            if let Some(known) = stored.iter_mut().find(|it| it.is(&hit)) {
                let awaited = known.awaits_decision();
                (known.dangerous, known.advisory) = (known.dangerous || hit.dangerous, known.advisory && hit.advisory);
                if hit.confirmation != "unconfirmed" {
                    known.confirmation = hit.confirmation;
                }
                is_new |= known.awaits_decision() && !awaited;
            } else if stored.len() < limit {
                is_new |= hit.awaits_decision();
                stored.push(hit);
            } else if gaps.iter().all(|(partner, _)| *partner != hit.partner) {
                gaps.push((hit.partner, TOO_MANY_HITS.into()));
            }
        }
        self.annex.unchecked = Some(gaps);
        is_new
    }
}
