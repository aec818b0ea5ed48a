//! The parts of a verdict that lanes and `screen` share: flags, partners' gaps and instructions, and how an audit event
//! keeps them so that the answer can be rebuilt.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use model::audit::event::Term;
use model::base::ids::RecordId;
use model::records::lookout::Lookout;
use model::screening::entry::{Notice, OutcomeKind, Support};
use model::screening::primary::{Cause, VEHICLE, of_hits};
use model::screening::screen::Hit;
use model::screening::verdict::{Findings, Flag, Verdict, instructions_of};
use proto::convert::verdict::verdict_to;
use proto::v1 as message;

use crate::services::requests::terms::{ENTRY_LINE, FLAG, PARTNER_GAP};

const UNREADABLE: &str = "its instructions could not be read; open the lookout";

/// What is known about a party besides its lookouts and documents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Flags {
    /// Each flag with its traveller's position, from 1. Flags for gaps, which concern everybody, are filed under
    /// [`VEHICLE`].
    pub raised: BTreeSet<(u16, Flag)>,
    /// Which partners were not checked, and why.
    pub partner_gaps: Vec<String>,
    /// What the entry rules say about each traveller.
    pub entries: Vec<Notice>,
}

impl Flags {
    pub fn from_terms(terms: &[Term]) -> Self {
        let gaps = terms.iter().filter(|term| term.field == PARTNER_GAP).map(|term| term.value.clone());
        let entries = terms.iter().filter_map(notice_of).collect();
        Self { raised: terms.iter().filter_map(flag_of).collect(), partner_gaps: gaps.collect(), entries }
    }

    pub fn to_terms(&self) -> Vec<Term> {
        let flags = self.raised.iter().map(|(position, flag)| (FLAG, format!("{flag} {position}")));
        let terms = flags.chain(self.partner_gaps.iter().map(|gap| (PARTNER_GAP, gap.clone())));
        let terms = terms.chain(self.entries.iter().map(|notice| (ENTRY_LINE, notice.to_string())));
        terms.map(|(field, value)| Term { field: field.into(), value }).collect()
    }

    pub fn has(&self, flag: Flag) -> bool {
        self.raised.iter().any(|(_, raised)| *raised == flag)
    }

    /// Notes that a partner was not checked.
    pub fn add_gap(&mut self, flag: Flag, line: String) {
        self.raised.insert((VEHICLE, flag));
        self.partner_gaps.push(line);
    }

    pub fn extend(&mut self, other: Self) {
        self.raised.extend(other.raised);
        self.partner_gaps.extend(other.partner_gaps);
        self.entries.extend(other.entries);
    }

    /// Like [`Self::verdict`], without the lines about partners and entry rules.
    pub(crate) fn decide(&self, findings: &Findings, covers: impl Fn(u16) -> bool) -> Verdict {
        let mut findings = Cow::Borrowed(findings);
        for (_, flag) in self.raised.iter().filter(|(position, flag)| flag.is_gap() || covers(*position)) {
            findings.to_mut().flags.insert(*flag);
        }
        findings.verdict()
    }

    /// The verdict for findings together with all gaps, and the flags and entry lines of the subjects that `covers` selects.
    pub fn verdict(&self, findings: &Findings, covers: impl Fn(u16) -> bool) -> message::Verdict {
        let mut verdict = verdict_to(self.decide(findings, &covers));
        verdict.unchecked.extend_from_slice(&self.partner_gaps);
        let entries = || self.entries.iter().filter(|it| covers(it.traveller));
        for notice in entries() {
            // A notice that the installation lacks data is shown once, not repeated for each traveller.
            let is_repeat_of = |earlier: &Notice| earlier.traveller < notice.traveller && earlier.line == notice.line;
            if notice.outcome != OutcomeKind::NoData || !entries().any(is_repeat_of) {
                verdict.instructions.push(notice.to_string());
            }
        }
        verdict
    }

    /// The verdicts for a party and for each traveller, from their local findings.
    pub fn verdicts(&self, local: &PartyFindings) -> (message::Verdict, Vec<message::Verdict>) {
        let of_traveller =
            |(traveller, findings)| self.verdict(findings, |position| position == traveller || position == VEHICLE);
        (self.verdict(&local.party, |_| true), (1..).zip(&local.travellers).map(of_traveller).collect())
    }
}

/// The flag in an audit term, with the traveller's position.
pub(crate) fn flag_of(term: &Term) -> Option<(u16, Flag)> {
    let (code, position) = term.value.split_once(' ').filter(|_| term.field == FLAG)?;
    Some((position.parse().ok()?, Flag::from_code(code)?))
}

/// The entry line in an audit term.
pub(crate) fn notice_of(term: &Term) -> Option<Notice> {
    (term.field == ENTRY_LINE).then(|| Notice::read(&term.value)).flatten()
}

/// Whether a line about entry rules is based on a stored record, and so reveals something about that record.
pub(crate) fn tells_of_records(notice: &Notice) -> bool {
    notice.support != Support::Nothing
}

/// What this cluster's lookouts and documents say about a party.
pub struct PartyFindings {
    pub party: Findings,
    /// Each includes what was found about the vehicle.
    pub travellers: Vec<Findings>,
}

/// The instructions of lookouts, by id.
#[derive(Default)]
pub struct Instructions(BTreeMap<RecordId, Vec<String>>);

impl Instructions {
    /// Reads the instructions of some hits. It never fails, so that an error here cannot lose a hit.
    pub fn read<'a>(hits: impl IntoIterator<Item = &'a Hit>, open: impl Fn(&Hit) -> Option<Lookout>) -> Self {
        let of_hit = |hit: &Hit| {
            let lines = open(hit).map_or_else(|| vec![UNREADABLE.into()], |lookout| instructions_of(&lookout));
            (hit.id, lines.into_iter().map(|line| format!("{}: {line}", hit.name)).collect())
        };
        Self(hits.into_iter().filter(|hit| instructs(hit)).map(of_hit).collect())
    }

    /// The instructions of the hits that the caller sees in full.
    pub fn of(&self, hits: &[Hit]) -> Vec<String> {
        let shown = hits.iter().filter(|hit| instructs(hit)).filter_map(|hit| self.0.get(&hit.id));
        shown.flatten().cloned().collect()
    }
}

/// Whether a hit's instructions are shown. They are not for a reduced, possible or overridden hit, nor for an entry of
/// an imported list, whose remarks only describe its subject.
fn instructs(hit: &Hit) -> bool {
    let is_weak = |cause: Cause| matches!(cause, Cause::Possible | Cause::Overridden);
    !hit.minimal && hit.source.is_none() && !of_hits(0, std::slice::from_ref(hit)).iter().all(|it| is_weak(it.cause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_travellers_flag_is_their_own_but_gaps_and_the_vehicles_concern_everybody() {
        let clear = Findings::new([], Vec::new(), true);
        let local = PartyFindings { party: clear.clone(), travellers: vec![clear.clone(), clear] };
        let states = |flags: &Flags| {
            assert_eq!(&Flags::from_terms(&flags.to_terms()), flags);
            let (party, travellers) = flags.verdicts(&local);
            Vec::from_iter([party].into_iter().chain(travellers).map(|verdict| verdict.state))
        };
        let mut flags = Flags { raised: [(2, Flag::PartnerHit)].into(), ..Flags::default() };
        assert_eq!(states(&flags), ["refer", "go", "refer"]);
        flags.add_gap(Flag::PartnerPending, "partner nlets: pending".into());
        assert_eq!(states(&flags), ["refer", "wait", "refer"]);
        flags.raised.insert((VEHICLE, Flag::PartnerHit));
        assert_eq!(states(&flags), ["refer"; 3]);
    }
}
