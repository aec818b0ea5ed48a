//! The records that did not give their advice, and what follows from that.

use std::collections::BTreeMap;

use model::base::ids::{GroupId, RecordId};
use model::cluster::overview::{NodeCondition, State};

/// Each of these is tested again every second. One is enough to stop `go`, and the pass finds any others.
const FAULTS_MAX: usize = 16;
const WARNINGS_MAX: usize = 1_000;

/// Why a record did not give its advice, from the least to the most serious.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// None of its identifiers can match anything, such as a name of initials alone.
    Unmatchable,
    Overridden,
    /// A matching policy rejects its name, which has no complete birth date.
    BelowPolicy,
    /// It could not be decrypted, or its search failed.
    Untested,
    /// A matching policy rejects one of its numbers, or its name with its complete birth date.
    Silenced,
    /// It matches, but this node's search does not find it.
    Missed,
}

impl Finding {
    pub fn code(self) -> &'static str {
        match self {
            Self::Unmatchable => "unmatchable",
            Self::Overridden => "overridden",
            Self::BelowPolicy => "below-policy",
            Self::Untested => "untested",
            Self::Silenced => "silenced",
            Self::Missed => "missed",
        }
    }

    /// Whether it stops the node from giving `go`. The others do not, or the author of one lookout could stop every lane.
    pub(super) fn is_fault(self) -> bool {
        self >= Self::Silenced
    }

    /// Whether it may end without a change to the record, and so is tested again soon.
    pub(super) fn is_retested(self) -> bool {
        self >= Self::Untested
    }

    fn condition(self) -> NodeCondition {
        const LIST: &str = "List them with `portcullis self-test --findings`";
        let (text, remedy) = match self {
            Self::Unmatchable => ("Some records have no identifier that a lane can match", "correct them"),
            Self::Overridden => ("Overrides clear the subjects of their own lookouts", "review their overrides"),
            Self::BelowPolicy => ("A matching policy rejects the names of some lookouts", "review its threshold"),
            Self::Untested => ("Some records could not be tested", "read the node's log"),
            Self::Silenced => (
                "No GO: a matching policy rejects the exact identity of a lookout",
                "lower the policy's threshold with `portcullis matcher set`",
            ),
            Self::Missed => {
                ("No GO: a lane check does not find a listed record", "follow the runbook PortcullisSelfTestFailed")
            }
        };
        let (severity, code) = match self.is_fault() {
            true => (State::Degraded, super::FAILED),
            false => (State::Warning, "records-unverified"),
        };
        NodeCondition { severity, code: code.into(), text: text.into(), next_step: format!("{LIST}, and {remedy}") }
    }
}

/// The latest finding about each record, with the group that holds it. Both kinds are limited.
#[derive(Default)]
pub(super) struct Findings {
    faults: BTreeMap<RecordId, (Finding, GroupId)>,
    warnings: BTreeMap<RecordId, (Finding, GroupId)>,
}

impl Findings {
    /// Notes a result, and returns the record's previous one.
    pub fn set(&mut self, id: RecordId, found: Option<(Finding, GroupId)>) -> Option<Finding> {
        let before = self.faults.remove(&id).or_else(|| self.warnings.remove(&id));
        match found {
            Some(found) if found.0.is_fault() => {
                self.faults.insert(id, found);
                if self.faults.len() > FAULTS_MAX {
                    self.faults.pop_last();
                }
            }
            Some(found) if self.warnings.len() < WARNINGS_MAX => drop(self.warnings.insert(id, found)),
            _ => {}
        }
        before.map(|(finding, _)| finding)
    }

    /// The faults first.
    pub fn all(&self) -> impl Iterator<Item = (RecordId, Finding)> {
        self.faults.iter().chain(&self.warnings).map(|(id, (finding, _))| (*id, *finding))
    }

    pub fn has(&self, id: RecordId) -> bool {
        self.faults.contains_key(&id) || self.warnings.contains_key(&id)
    }

    /// Whether any fault is known, in a given group or in any.
    pub fn has_fault(&self, finding: Option<Finding>, group: Option<GroupId>) -> bool {
        self.faults
            .values()
            .any(|it| finding.is_none_or(|finding| finding == it.0) && group.is_none_or(|id| id == it.1))
    }

    /// The records to test again now.
    pub fn to_retest(&self) -> Vec<RecordId> {
        self.all().filter(|(_, finding)| finding.is_retested()).map(|(id, _)| id).take(FAULTS_MAX).collect()
    }

    pub fn conditions(&self) -> impl Iterator<Item = NodeCondition> + use<> {
        std::collections::BTreeSet::from_iter(self.all().map(|(_, finding)| finding))
            .into_iter()
            .map(Finding::condition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_is_kept_however_many_warnings_there_are() {
        let (mut findings, group) = (Findings::default(), GroupId::Records(0));
        let id = |number: usize| RecordId((number as u128).to_be_bytes());
        for number in 0..WARNINGS_MAX + 5 {
            findings.set(id(number), Some((Finding::Unmatchable, group)));
        }
        assert!(!findings.has_fault(None, None) && findings.all().count() == WARNINGS_MAX);
        findings.set(id(9_999), Some((Finding::Missed, group)));
        assert!(findings.has_fault(None, None));
        assert_eq!(findings.to_retest(), [id(9_999)]);
        assert_eq!(findings.set(id(9_999), None), Some(Finding::Missed));
        assert!(!findings.has_fault(None, None));
    }
}
