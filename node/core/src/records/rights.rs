//! Which records may leave the cluster for a partner's system, in a feed or a handover.

use std::collections::BTreeSet;

use model::access::grants::{Grants, visible};
use model::access::lists;
use model::access::principal::{AgreementScope, ClassId, Principal};
use model::base::ids::{AgencyId, SourceList, UserId};
use model::base::known_bugs::injected;
use model::records::labels::Labels;
use model::records::record::{AccessLevel, Dataset, RecordHeader, RecordKind};
use serde::{Deserialize, Serialize};

/// What a system may receive under one agreement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rights {
    pub agency: AgencyId,
    pub system: UserId,
    pub datasets: BTreeSet<Dataset>,
    pub levels: BTreeSet<AccessLevel>,
    pub classes: BTreeSet<ClassId>,
}

impl Rights {
    /// Whether these rights cover a level and labels. `list` is the record's source, if the grant of a list covers its
    /// kind.
    pub fn open(&self, level: AccessLevel, labels: &Labels, list: Option<&SourceList>) -> bool {
        // Like every memorandum for a class, that for a list counts only if the agreement names level 3.
        let is_granted = |list: &SourceList| {
            self.levels.contains(&AccessLevel::Three)
                && self.datasets.contains(&labels.dataset)
                && self.classes.contains(&lists::class(labels.owner.as_str(), list.as_str()))
        };
        if level == AccessLevel::One && list.is_some_and(is_granted) {
            return true;
        }
        // Level 4 is for named people only.
        if level == AccessLevel::Four || !self.levels.contains(&level) || !self.datasets.contains(&labels.dataset) {
            return false;
        }
        level == AccessLevel::One || visible(&self.grants(), labels) || injected("feed-ignores-classes")
    }

    /// The same rights as the grants of a principal.
    pub fn grants(&self) -> Grants {
        Grants::of(&Principal {
            agreement: Some(AgreementScope { datasets: self.datasets.clone(), ..Default::default() }),
            datasets: self.datasets.clone(),
            classes: self.classes.clone(),
            level_one: self.levels.contains(&AccessLevel::One),
            ..Principal::of_nothing(self.system.clone(), self.agency.clone())
        })
    }

    /// Whether these rights cover a record.
    pub fn cover(&self, header: &RecordHeader) -> bool {
        header.kind != RecordKind::EnhancedDocument && self.open(header.level, &Labels::of(header), lists::of(header))
    }
}
