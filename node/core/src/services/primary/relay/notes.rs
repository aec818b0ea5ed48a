//! What a node remembers of a check for the calls that follow it: the decision, partners' answers, secondary and
//! corrections. Those calls stay at the port, so the core node hands all of it over with the answer.

use model::base::ids::{RequestId, Token};
use model::screening::verdict::State;
use proto::v1 as message;
use serde::{Deserialize, Serialize};

use super::LaneRelay;
use super::facts::SentFacts;
use crate::services::gap_texts::UNREADABLE_RECORD;
use crate::services::pointers::damaged::DamagedKeys;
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
    /// Empty unless the answer reports an unreadable record. The core node remembers them too.
    damaged: DamagedKeys,
}

impl LaneRelay {
    /// Removes what this node remembers of an encounter, so that it does not displace the encounters of this node's own
    /// lanes. None if a part was displaced already.
    pub(super) fn take_notes(&self, answer: &message::InspectResponse) -> Option<Notes> {
        let encounter: RequestId = answer.encounter.parse().ok()?;
        let (inspector, chips) = (&self.inspector, &self.inspector.checks.chips);
        let (advice, visas) = (inspector.advice.take(encounter), self.stays.take_visas(encounter));
        let (travellers, scans) = (inspector.parties.take(encounter), chips.examinations.take(encounter));
        if scans.is_none() && chips.mark_of(encounter).is_some() {
            return None;
        }
        let travellers = travellers?.into_iter().map(|(digest, facts)| (digest, SentFacts::of(facts))).collect();
        let has_unreadable = answer.unchecked.iter().any(|line| line.ends_with(UNREADABLE_RECORD));
        let damaged = if has_unreadable { inspector.rounds.pointers.damaged.export() } else { DamagedKeys::default() };
        Some(Notes { encounter, advice, travellers, scans, visas, damaged })
    }

    /// Remembers a check as if this node had answered it. None if the notes are not valid.
    pub(super) fn adopt_notes(&self, notes: Notes) -> Option<()> {
        let Notes { encounter, advice, travellers, scans, visas, damaged } = notes;
        self.inspector.rounds.pointers.damaged.adopt(damaged);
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
