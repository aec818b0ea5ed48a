//! A lane's decision that was recorded offline. Its records are carried inside its audit event until they are delivered
//! to a records group (decision 77).

use std::collections::BTreeMap;
use std::ops::Deref;

use serde::{Deserialize, Serialize};

use crate::audit::event::{EventHeader, EventKind, Verdict};
use crate::base::codec::{self, CodecError, Stored};
use crate::base::ids::{RecordId, Token};
use crate::identity::fields::sorted_words;
use crate::identity::number::normalise_number;
use crate::records::case::secondary::{LANE, Outcome};
use crate::records::case::{Annex, Case, CaseFile, CaseState, Details, LogEntry, StepKind};
use crate::records::crossing::Crossing;
use crate::records::record::Stamp;

/// The records that one `Dispose` request (an officer's decision at the lane) creates. Its event says who decided,
/// when, and under which request id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaneDecision {
    pub crossings: Vec<(RecordId, Crossing)>,
    pub cases: Vec<(RecordId, Case)>,
    /// The keyed digest of the request, by which a retry is recognised.
    pub content: Token,
}

impl Stored for LaneDecision {
    const TAG: u16 = 220;
    const VERSION: u8 = 1;

    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        (version == AnnexedDecision::VERSION).then(|| codec::payload(payload).map(|it: AnnexedDecision| it.decision))
    }
}

/// The second layout of a [`LaneDecision`], with the annexes of its inspections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AnnexedDecision {
    pub decision: LaneDecision,
    pub annexes: BTreeMap<RecordId, Annex>,
}

impl Stored for AnnexedDecision {
    const TAG: u16 = LaneDecision::TAG;
    const VERSION: u8 = 2;

    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        (version == LaneDecision::VERSION).then(|| codec::payload::<LaneDecision>(payload).map(Self::from))
    }
}

impl From<LaneDecision> for AnnexedDecision {
    fn from(decision: LaneDecision) -> Self {
        Self { decision, annexes: BTreeMap::new() }
    }
}

impl Deref for AnnexedDecision {
    type Target = LaneDecision;

    fn deref(&self) -> &LaneDecision {
        &self.decision
    }
}

impl AnnexedDecision {
    /// One of its cases, as it is stored.
    pub fn file(&self, id: RecordId, case: &Case) -> CaseFile {
        CaseFile::new(case.clone(), self.annexes.get(&id).cloned().unwrap_or_default())
    }

    /// Its stored form. Without an annex that is the first layout, which earlier releases read.
    pub fn encode(&self) -> Result<Vec<u8>, CodecError> {
        if self.annexes.is_empty() { codec::encode(&self.decision) } else { codec::encode(self) }
    }
}

/// Whether an event carries a [`LaneDecision`].
pub fn carries_decision(header: &EventHeader) -> bool {
    (header.kind(), header.verdict()) == (Some(EventKind::Dispose), Some(Verdict::Begun))
}

/// Whether a later crossing is the final decision on a referral. The two crossings must share a name or a document, and
/// must not conflict in name, document or date of birth, so that admitting a travel companion never ends the referral.
pub fn decides_referral(later: &Crossing, referral: &Crossing) -> bool {
    let name = |it: &Crossing| it.name.as_deref().and_then(sorted_words);
    let number = |it: &Crossing| it.document.as_ref().map(|document| normalise_number(&document.number));
    let same = [name(later).zip(name(referral)), number(later).zip(number(referral))]
        .map(|both| both.map(|(one, other)| one == other));
    later.lane == LANE
        && !later.is_referred()
        && (later.encounter, &later.port, later.direction) == (referral.encounter, &referral.port, referral.direction)
        && same.contains(&Some(true))
        && !same.contains(&Some(false))
        && later.birth_date.zip(referral.birth_date).is_none_or(|(one, other)| one == other)
}

impl LaneDecision {
    /// Concludes an inspection that one of these crossings decided. The inspection is submitted, so that a supervisor
    /// still reviews it. If it was concluded before or worked on since, the decision is only noted.
    pub fn conclude(&self, mut case: Case, (id, crossing): &(RecordId, Crossing), stamp: &Stamp) -> Case {
        let comment = crossing.comment.clone().unwrap_or_default();
        let class = crossing.class_of_admission.as_ref().map(|class| format!(" as {class}")).unwrap_or_default();
        let text = format!("Decided offline: {}{class}. {comment}", crossing.disposition).trim_end().to_string();
        let mut step = StepKind::Note;
        if let (Details::Secondary(secondary), CaseState::Waiting | CaseState::InProgress) =
            (&mut case.details, case.state)
            && case.log.iter().all(|entry| entry.stamp.at <= stamp.at)
        {
            if secondary.officer.replace(stamp.by.clone()).as_ref() != Some(&stamp.by) {
                case.log.push(LogEntry {
                    stamp: stamp.clone(),
                    step: StepKind::Take,
                    text: String::new(),
                    record: None,
                });
            }
            let admit_until = self.cases.iter().find_map(|(_, opened)| match &opened.details {
                Details::I94(i94) if i94.crossing == Some(*id) => i94.until,
                _ => None,
            });
            let Crossing { disposition, class_of_admission, .. } = crossing.clone();
            secondary.outcome = Some(Outcome { disposition, class_of_admission, admit_until, comment });
            (case.state, step) = (CaseState::Submitted, StepKind::Conclude);
        }
        case.log.push(LogEntry { stamp: stamp.clone(), step, text, record: Some(*id) });
        case
    }
}
