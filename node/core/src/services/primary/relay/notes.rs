//! What a node remembers of a check for the calls that follow it: the decision, partners' answers, secondary and
//! corrections. Those calls stay at the port, so the core node hands all of it over with the answer.

use model::base::ids::{RequestId, Token};
use model::screening::verdict::State;
use serde::{Deserialize, Serialize};

use super::LaneRelay;
use super::facts::SentFacts;
use crate::services::primary::checks::chips::recall::ScanFindings;
use crate::services::stays::RelayedVisa;

#[derive(Serialize, Deserialize)]
pub(super) struct Notes {
    pub encounter: RequestId,
    /// None while a partner is pending.
    advice: Option<Vec<State>>,
    travellers: Vec<(Token, SentFacts)>,
    /// None if the scans added nothing.
    scans: Option<Vec<ScanFindings>>,
    visas: Vec<RelayedVisa>,
}

impl LaneRelay {
    /// Removes what this node remembers of an encounter, so that it does not displace the encounters of this node's own
    /// lanes. None if a part was displaced already.
    pub(super) fn take_notes(&self, encounter: RequestId) -> Option<Notes> {
        let (inspector, chips) = (&self.inspector, &self.inspector.checks.chips);
        let (advice, visas) = (inspector.advice.take(encounter), self.stays.take_visas(encounter));
        let (travellers, scans) = (inspector.parties.take(encounter), chips.examinations.take(encounter));
        if scans.is_none() && chips.mark_of(encounter).is_some() {
            return None;
        }
        let travellers = travellers?.into_iter().map(|(digest, facts)| (digest, SentFacts::of(facts))).collect();
        Some(Notes { encounter, advice, travellers, scans, visas })
    }

    /// Remembers a check as if this node had answered it. None if the notes are not valid.
    pub(super) fn adopt_notes(&self, Notes { encounter, advice, travellers, scans, visas }: Notes) -> Option<()> {
        let travellers = travellers.into_iter().map(|(digest, facts)| facts.read().map(|facts| (digest, facts)));
        self.inspector.parties.insert(encounter, travellers.collect::<Option<_>>()?);
        if let Some(advice) = advice {
            self.inspector.advice.insert(encounter, advice);
        }
        if let Some(scans) = scans {
            self.inspector.checks.chips.examinations.remember(encounter, scans);
        }
        self.stays.adopt_visas(encounter, visas);
        Some(())
    }
}
