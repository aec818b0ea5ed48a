//! Which weakenings (entries that an import removes or weakens) of a source are held for approval, and which are
//! approved.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{HOUR_MS, SourceState};
use crate::base::codec::Stored;
use crate::base::ids::ImportId;
use crate::records::record::Stamp;

/// The maximum number of weakenings that are stored individually. Above it they are only counted, so that they fit a
/// command and a row.
const DIGESTS_MAX: u64 = 10_000;
const APPROVAL_MS: u64 = 7 * 24 * HOUR_MS;

/// Entries that are removed or weakened.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Weakenings {
    pub count: u64,
    /// For each entry, a keyed digest of its id and new content. Empty if only the count is kept.
    prints: BTreeSet<u64>,
}

impl Weakenings {
    pub(crate) fn counted(count: u64) -> Self {
        Self { count, prints: BTreeSet::new() }
    }

    pub fn add(&mut self, digest: u64) {
        self.merge(Self { count: 1, prints: [digest].into() });
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.count += other.count;
        if self.count > DIGESTS_MAX {
            self.prints.clear();
        } else {
            self.prints.extend(other.prints);
        }
    }

    pub(super) fn contains(&self, other: &Self) -> bool {
        !other.prints.is_empty() && other.prints.is_subset(&self.prints)
    }
}

/// A second person's consent to weakenings. It lasts until an import that used it ends, or for a week.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// The import that it was given for, or that used it last.
    pub import: ImportId,
    pub given: Stamp,
    pub weakenings: Weakenings,
}

/// A source's held and approved weakenings. They are stored apart from the source, because they can be large and only
/// imports read them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceReview {
    pub held: Weakenings,
    pub approval: Option<Approval>,
}

impl Stored for SourceReview {
    const TAG: u16 = 651;
    const VERSION: u8 = 1;
}

impl SourceReview {
    /// The initial review of a source that has none stored. It keeps an approval from below feature level 15.
    pub fn first(state: &SourceState) -> Self {
        let approval = state.plan.as_ref().filter(|plan| !plan.begun).and_then(|plan| {
            let weakenings = Weakenings::counted(plan.change.harmed);
            Some(Approval { import: plan.import, given: plan.approved.clone()?, weakenings })
        });
        Self { held: Weakenings::default(), approval }
    }

    /// How many of these weakenings are approved.
    pub(super) fn covers(&self, import: ImportId, caller: &Stamp, wanted: &Weakenings) -> u64 {
        let Some(approval) = self.approval.as_ref().filter(|it| caller.at.since(it.given.at) < APPROVAL_MS) else {
            return 0;
        };
        if !approval.weakenings.prints.is_empty() {
            return approval.weakenings.prints.intersection(&wanted.prints).count() as u64;
        }
        // An approval that is only a count covers any entries, so the approver must not be the one who imports them.
        let applies = approval.import == import && approval.given.by != caller.by;
        if applies { approval.weakenings.count.min(wanted.count) } else { 0 }
    }

    /// Records that an import used the approval. An approval that is only a count is reduced by `covered`. One that
    /// lists digests stays whole, so that a batch can be sent again.
    pub(super) fn spend(&mut self, import: ImportId, covered: u64) {
        let Some(approval) = self.approval.as_mut().filter(|_| covered > 0) else { return };
        approval.import = import;
        if approval.weakenings.prints.is_empty() {
            approval.weakenings.count -= covered;
        }
    }
}
