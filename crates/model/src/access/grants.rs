//! What a caller may see, and the visibility check for a record. It uses only set operations, because it runs on every
//! search candidate.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::labels::ClassId;
use crate::access::lists;
use crate::access::principal::Principal;
use crate::base::ids::{AgencyId, SourceList, UserId};
use crate::records::labels::{Label, Labels, Visibility};
use crate::records::record::Dataset;

/// What a caller may see. Every grant is an explicit set; there is no wildcard (R30).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grants {
    user: UserId,
    agency: AgencyId,
    datasets: BTreeSet<Dataset>,
    /// The datasets that an external agency's agreements cover. `None` if no agreement is needed (R06).
    agreed: Option<BTreeSet<Dataset>>,
    level_one: bool,
    classes: BTreeSet<ClassId>,
}

/// How much of a record a caller sees.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sight {
    /// Nothing, not even that it exists.
    None,
    /// The action and the minimal identifiers of a lookout that is on primary, so that no lane misses a lookout (the
    /// invariant NoMissedLookout).
    Primary,
    /// Everything.
    Full,
}

impl Grants {
    /// The grants of a caller.
    pub fn of(principal: &Principal) -> Self {
        Self {
            user: principal.user.clone(),
            agency: principal.agency.clone(),
            datasets: principal.datasets.clone(),
            agreed: principal.agreement.as_ref().map(|agreement| agreement.datasets.clone()),
            level_one: principal.level_one,
            classes: principal.classes.clone(),
        }
    }

    /// Grants that show no record in full. A lookout on primary still shows its action and minimal identifiers.
    pub fn none(user: UserId, agency: AgencyId) -> Self {
        Self { user, agency, datasets: BTreeSet::new(), agreed: None, level_one: false, classes: BTreeSet::new() }
    }

    /// A visible record must have one of these dataset labels.
    pub fn datasets(&self) -> Vec<Label> {
        self.datasets.iter().copied().filter(|dataset| self.agreed(*dataset)).map(Label::Dataset).collect()
    }

    /// A visible record must have one of these labels besides its dataset. A level 4 record that has one may still be
    /// hidden, so index results are always rechecked against the stored record.
    pub fn labels(&self) -> Vec<Label> {
        let level_one = self.level_one.then_some(Label::LevelOne);
        let classes = self.classes.iter().cloned().map(Label::Class);
        level_one.into_iter().chain(classes).chain([Label::User(self.user.clone())]).collect()
    }

    /// The label for searching the level 4 index.
    pub fn user_label(&self) -> Label {
        Label::User(self.user.clone())
    }

    /// Whether the caller was granted one of an owner's [lists].
    #[doc(hidden)]
    pub fn has_list(&self, owner: &AgencyId, list: &SourceList) -> bool {
        self.lists_of(owner).any(|source| source == list.as_str())
    }

    /// Whether the caller was granted any list.
    #[doc(hidden)]
    pub fn has_lists(&self) -> bool {
        self.classes.iter().any(lists::is_list)
    }

    /// Whether a record with these labels can be in a list that the caller was granted. The lookout index does not know
    /// a record's list, so it takes this as an upper bound, and the stored record decides.
    #[doc(hidden)]
    pub fn may_have_list(&self, labels: &Labels) -> bool {
        labels.dataset == Dataset::Tecs
            && labels.visibility == Visibility::LevelOne
            && self.lists_of(&labels.owner).next().is_some()
    }

    /// Whether the grant of its list makes a record visible. No grant opens an enhanced document, whose labels are
    /// never those of level 1 (R19).
    #[doc(hidden)]
    pub fn opens_list(&self, labels: &Labels, list: Option<&SourceList>) -> bool {
        list.is_some_and(|list| self.may_have_list(labels) && self.has_list(&labels.owner, list))
    }

    /// The sources of an owner that the caller was granted. An agreement must name their dataset (R06).
    fn lists_of<'a>(&'a self, owner: &'a AgencyId) -> impl Iterator<Item = &'a str> {
        let sources = self.classes.iter().filter_map(move |class| lists::source_of(class, owner));
        sources.filter(move |_| self.agreed(Dataset::Tecs))
    }

    fn agreed(&self, dataset: Dataset) -> bool {
        self.agreed.as_ref().is_none_or(|datasets| datasets.contains(&dataset))
    }

    /// Whether the caller is eligible for an owner's level 4 records. A member of an external agency is eligible for
    /// that agency's own, and for those of an owner whose memorandum names that member.
    fn eligible_for_level_four(&self, owner: &AgencyId) -> bool {
        self.agreed.is_none() || self.agency == *owner || self.classes.contains(&ClassId::level_four(owner))
    }
}

/// Why a record is hidden, or `None` if it is visible. For the audit log only: callers never learn of hidden records.
pub fn why_hidden(grants: &Grants, labels: &Labels) -> Option<Denial> {
    if !grants.agreed(labels.dataset) {
        return Some(Denial::Agreement);
    }
    if !grants.datasets.contains(&labels.dataset) {
        return Some(Denial::Closed);
    }
    let (is_visible, denial) = match &labels.visibility {
        Visibility::LevelOne => {
            let members = || grants.classes.contains(&ClassId::members(&labels.owner));
            (grants.level_one || members(), Denial::BackgroundType)
        }
        Visibility::Classes(classes) => {
            (classes.iter().any(|class| grants.classes.contains(class)), Denial::LevelThree)
        }
        Visibility::Users(users) => {
            (users.contains(&grants.user) && grants.eligible_for_level_four(&labels.owner), Denial::LevelFour)
        }
    };
    (!is_visible).then_some(denial)
}

/// Whether a record is visible (R13, R15 to R18, R30).
pub fn visible(grants: &Grants, labels: &Labels) -> bool {
    why_hidden(grants, labels).is_none()
}

/// How much of a record is visible. A lookout on primary shows its action to every primary officer, whatever its level
/// and dataset. A subject query shows a record in full or not at all.
pub fn sight(grants: &Grants, labels: &Labels, on_primary: bool, function: Function) -> Sight {
    if visible(grants, labels) {
        Sight::Full
    } else if on_primary && function == Function::PrimaryQuery {
        Sight::Primary
    } else {
        Sight::None
    }
}

#[cfg(test)]
#[path = "grants_test.rs"]
mod tests;
