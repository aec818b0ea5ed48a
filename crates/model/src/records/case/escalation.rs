//! Decisions on hits, and their escalation by an officer who cannot see the record.

use serde::{Deserialize, Serialize};

use super::step::headed;
use super::{Actor, CaseFile, CaseKey, CaseState, Details, LogEntry, MatchVerdict, StepKind, require};
use crate::base::error::Invalid;
use crate::base::ids::RecordId;
use crate::records::record::Stamp;

crate::numbered! {
    /// A hit of an inspection: a lookout, or a partner hit by its number, counted from 1.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    #[doc(hidden)]
    pub enum HitId {
        1 => Lookout(RecordId),
        2 => Partner(u32),
    }
}

impl HitId {
    /// The field that names it in a request.
    pub fn field(&self) -> &'static str {
        match self {
            Self::Lookout(_) => "lookout",
            Self::Partner(_) => "partner_hit",
        }
    }
}

/// A request that someone who may see a hit decides it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Escalation {
    pub hit: HitId,
    pub asked: Stamp,
    /// False once it is decided.
    pub pending: bool,
}

impl CaseKey {
    /// The inspections with a pending escalation.
    pub fn escalated() -> Self {
        Self("escalated".into())
    }
}

impl CaseFile {
    /// The pending escalations.
    pub fn escalated(&self) -> impl Iterator<Item = &Escalation> {
        self.annex.escalations.iter().filter(|it| it.pending && self.case.state.is_open())
    }

    /// Whether the actor is the officer who has the inspection now.
    pub fn is_assigned(&self, actor: &Actor) -> bool {
        matches!(self.case.details, Details::Secondary(_)) && self.case.next_state(StepKind::Confirm, actor).is_ok()
    }

    /// Whether a hit's verdict answered an escalation. An officer who cannot see the record must not overturn it.
    pub fn was_decided_by_escalation(&self, hit: &HitId) -> bool {
        let Some(escalation) = self.annex.escalations.iter().find(|it| it.hit == *hit) else { return false };
        match hit {
            // While an escalation is pending, the current verdict counts as the officer's own, unless it was given in
            // answer to an earlier escalation. Each escalation is logged as a note about the lookout.
            HitId::Lookout(id) if escalation.pending => {
                let entries = self.case.log.iter().filter(|it| it.record == Some(*id));
                let mut since_escalation = entries.skip_while(|it| it.step != StepKind::Note);
                since_escalation.any(|it| matches!(it.step, StepKind::Confirm | StepKind::Reject))
            }
            _ => self.verdict(hit) != Some(MatchVerdict::Undecided),
        }
    }

    /// Escalates a hit to the users who may see its record. A decided hit can be escalated again.
    pub fn escalate(&mut self, hit: HitId, reason: &str, actor: &Actor) -> Result<(), Invalid> {
        self.case.next_state(StepKind::Confirm, actor).map_err(|reason| Invalid::new("id", reason))?;
        require(self.verdict(&hit).is_some(), hit.field(), "is not a hit of this case")?;
        require(self.escalated().all(|it| it.hit != hit), hit.field(), "is already escalated")?;
        self.annex.escalations.retain(|it| it.hit != hit);
        self.annex.escalations.push(Escalation { hit, asked: actor.stamp.clone(), pending: true });
        let (heading, record) = match hit {
            HitId::Lookout(id) => ("Escalated".into(), Some(id)),
            HitId::Partner(number) => (format!("Escalated partner hit {number}"), None),
        };
        let text = headed(heading, reason);
        self.case.log.push(LogEntry { stamp: actor.stamp.clone(), step: StepKind::Note, text, record });
        Ok(())
    }

    /// Confirms or rejects a hit for an actor who may see it: the assigned officer, or anyone if it is escalated.
    pub fn decide(&mut self, hit: HitId, verdict: MatchVerdict, reason: String, actor: &Actor) -> Result<(), Invalid> {
        require(verdict != MatchVerdict::Undecided, "verdict", "must be `confirmed` or `rejected`")?;
        require(self.verdict(&hit).is_some(), hit.field(), "is not a hit of this case")?;
        if self.escalated().all(|it| it.hit != hit) {
            require(!actor.reviews, hit.field(), "is not escalated")?;
            self.case.next_state(StepKind::Confirm, actor).map_err(|reason| Invalid::new("id", reason))?;
        }
        self.annex.escalations.iter_mut().filter(|it| it.hit == hit).for_each(|it| it.pending = false);
        self.record_verdict(&hit, verdict, reason, actor);
        Ok(())
    }

    /// Copies the verdicts on vehicle hits that a companion's inspection gained between its states `before` and `now`,
    /// if the same officer handles both inspections. Returns whether any verdict was copied.
    pub fn adopt_vehicle_verdicts(&mut self, (before, now): (&Self, &Self), actor: &Actor) -> bool {
        let (Details::Secondary(ours), Details::Secondary(other)) = (&self.case.details, &now.case.details) else {
            return false;
        };
        if self.case.state != CaseState::InProgress
            || (&ours.officer, &ours.crossing.plate) != (&other.officer, &other.crossing.plate)
        {
            return false;
        }
        let is_new = |hit, verdict| verdict != MatchVerdict::Undecided && before.verdict(&hit) != Some(verdict);
        let mut adopted = Vec::new();
        for found in now.case.matches.iter().filter(|it| it.vehicle && is_new(HitId::Lookout(it.lookout), it.verdict)) {
            if self.case.matches.iter().any(|it| it.vehicle && it.lookout == found.lookout) {
                adopted.push((HitId::Lookout(found.lookout), HitId::Lookout(found.lookout), found.verdict));
            }
        }
        for (number, found) in (1..).zip(&now.annex.partner_hits) {
            let same_hit = (1..).zip(&self.annex.partner_hits).find(|(_, it)| it.vehicle && it.is(found));
            if let Some((our_number, _)) = same_hit.filter(|_| is_new(HitId::Partner(number), found.verdict)) {
                adopted.push((HitId::Partner(our_number), HitId::Partner(number), found.verdict));
            }
        }
        adopted.retain(|(hit, _, verdict)| self.verdict(hit) != Some(*verdict) && !self.was_decided_by_escalation(hit));
        for (hit, theirs, verdict) in &adopted {
            let escalation = now.annex.escalations.iter().find(|it| it.hit == *theirs);
            self.annex.escalations.retain(|it| it.hit != *hit);
            self.annex.escalations.extend(escalation.map(|it| Escalation { hit: *hit, ..it.clone() }));
            self.record_verdict(hit, *verdict, format!("As decided in inspection {}", now.case.number), actor);
        }
        !adopted.is_empty()
    }
}
