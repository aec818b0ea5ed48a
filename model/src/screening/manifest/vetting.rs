//! From what screening found and what an officer decided to the one word that a carrier is told.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::base::ids::{RecordId, RequestId, Token};
use crate::base::time::UnixMillis;
use crate::records::record::Stamp;
use crate::screening::primary::Cause;

/// Results that are kept of one traveller.
const RESULTS_MAX: usize = 16;

crate::coded! {
    /// A boarding result, the most severe first.
    pub enum Boarding {
        1 "do-not-board" => DoNotBoard,
        2 "review" => Review,
        3 "unchecked" => Unchecked,
        4 "board" => Board,
    }
}

/// One thing that a lane would be told about a traveller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Finding {
    pub cause: Cause,
    /// None for the status of a document.
    pub lookout: Option<RecordId>,
    /// A digest of the lookout's content or the document's number. An edited lookout is thus a new finding.
    pub content: Token,
}

impl Finding {
    fn result(&self) -> Boarding {
        match self.cause {
            Cause::ArmedAndDangerous
            | Cause::DocumentStolen
            | Cause::DocumentRevoked
            | Cause::DocumentLost
            | Cause::DocumentInvalid => Boarding::DoNotBoard,
            cause if cause.rule().referral.is_some() => Boarding::Review,
            _ => Boarding::Board,
        }
    }
}

/// The outcome of screening one traveller.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Screening {
    pub findings: BTreeSet<Finding>,
    /// Faults in the data, which only the carrier can correct.
    pub problems: Vec<String>,
    /// Whether all records were searched. If not, it is repeated.
    pub is_complete: bool,
    /// Of the traveller as screened.
    pub identity: u64,
}

/// An officer's decision, and what it was based on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    pub may_board: bool,
    pub reason: String,
    pub made: Stamp,
    pub request: RequestId,
    pub findings: BTreeSet<Finding>,
    pub identity: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vetting {
    pub screening: Screening,
    pub decision: Option<Decision>,
    /// The latest results, oldest first.
    pub results: Vec<(UnixMillis, Boarding)>,
    /// The number of the current result, counted from 1.
    pub sequence: u32,
    /// The number of the latest result that the carrier has.
    pub acknowledged: u32,
}

impl Vetting {
    /// Takes a new screening. An incomplete one cannot show that an earlier finding has gone.
    pub fn screened(&mut self, mut screening: Screening) {
        if !screening.is_complete {
            screening.findings.append(&mut self.screening.findings);
        }
        self.screening = screening;
    }

    fn undecided(&self) -> impl Iterator<Item = &Finding> {
        let decision = self.decision.as_ref().filter(|it| it.identity == self.screening.identity);
        let findings = self.screening.findings.iter().filter(|finding| finding.cause != Cause::Overridden);
        findings.filter(move |finding| decision.is_none_or(|it| !it.findings.contains(*finding)))
    }

    /// Whether the traveller is in the hit queue.
    pub fn is_open(&self) -> bool {
        self.undecided().next().is_some()
    }

    /// The result. Not even an officer turns an incomplete check into board.
    pub fn result(&self) -> Boarding {
        let best = match &self.decision {
            Some(decision) if !decision.may_board => Boarding::DoNotBoard,
            _ if self.screening.is_complete && self.screening.problems.is_empty() => Boarding::Board,
            _ => Boarding::Unchecked,
        };
        self.undecided().map(Finding::result).fold(best, Boarding::min)
    }

    /// Numbers the result if it is new.
    pub(super) fn conclude(&mut self, now: UnixMillis) {
        let result = self.result();
        if self.results.last().is_none_or(|(_, last)| *last != result) {
            self.results.push((now, result));
            self.sequence = self.sequence.saturating_add(1);
        }
        if self.results.len() > RESULTS_MAX {
            self.results.remove(0);
        }
    }

    /// Whether the carrier has yet to acknowledge the result.
    pub fn has_update(&self) -> bool {
        self.acknowledged < self.sequence
    }
}
