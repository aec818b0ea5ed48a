//! Explains why a record is in a person's group of records, and why a similar one is not. Groups consist of mentions: a
//! mention is one person in one record.

use std::collections::{BTreeMap, BTreeSet};

use super::grouping::{Claim, Grouping, Reason};
use super::identity::Key;

impl Reason {
    pub fn code(&self) -> &'static str {
        match self {
            Self::Analyst => "analyst",
            Self::Confirmed => "confirmed",
            Self::Inspection => "inspection",
            Self::Document(_) => "document",
            Self::NameAndBirthDate => "name-and-birth-date",
        }
    }
}

/// What keeps two groups apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    Analyst,
    FalseMatch,
    BirthDate,
    Name,
    Nationality,
}

impl Obstacle {
    pub fn code(self) -> &'static str {
        match self {
            Self::Analyst => "analyst",
            Self::FalseMatch => "false-match",
            Self::BirthDate => "birth-date",
            Self::Name => "name",
            Self::Nationality => "nationality",
        }
    }
}

/// A mention of another group that has something in common with this one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Apart {
    pub mention: usize,
    pub obstacle: Obstacle,
    /// The normalised number that they share.
    pub document: Option<String>,
}

impl Grouping {
    /// For each other member of a mention's group, the next mention on the path to `start`, and why these two are
    /// joined.
    pub fn ties_towards(&self, start: usize) -> BTreeMap<usize, (usize, &Reason)> {
        let mut adjacent = BTreeMap::<usize, Vec<(usize, &Reason)>>::new();
        for (one, other, reason) in &self.ties {
            adjacent.entry(*one).or_default().push((*other, reason));
            adjacent.entry(*other).or_default().push((*one, reason));
        }
        let (mut towards, mut open) = (BTreeMap::new(), vec![start]);
        while let Some(at) = open.pop() {
            // The ties form a tree, so only the mention that led here has been visited.
            for (next, reason) in adjacent.remove(&at).unwrap_or_default() {
                if adjacent.contains_key(&next) {
                    towards.insert(next, (at, reason));
                    open.push(next);
                }
            }
        }
        towards
    }

    /// The codes of the reasons that hold a mention's group together, strongest first.
    pub fn reasons(&self, at: usize) -> Vec<&'static str> {
        let own_ties = self.ties.iter().filter(|tie| self.group_id(tie.0) == self.group_id(at));
        let mut codes = Vec::from_iter(BTreeSet::from_iter(own_ties.map(|tie| &tie.2)).into_iter().map(Reason::code));
        codes.dedup();
        codes
    }

    /// One mention of each other group that shares an identifier or a statement with the group of this one.
    pub fn kept_apart(&self, start: usize) -> Vec<Apart> {
        let (own_group, mut found) = (self.group_id(start), BTreeMap::<usize, Apart>::new());
        let mut note = |mention: usize, obstacle: Obstacle, document: Option<String>| {
            let apart = found.entry(self.group_id(mention)).or_insert(Apart { mention, obstacle, document: None });
            apart.obstacle = apart.obstacle.min(obstacle);
            apart.document = apart.document.take().or(document);
        };
        for &(one, other, claim) in &self.claims {
            let mention = match (self.group_id(one) == own_group, self.group_id(other) == own_group) {
                (true, false) => other,
                (false, true) => one,
                _ => continue,
            };
            // A claim that two mentions are one person leaves them apart only if their birth dates conflict, or if an
            // opposing claim exists. The opposing claim is noted in its own iteration.
            let obstacle = match claim {
                Claim::Different => Obstacle::Analyst,
                Claim::FalseMatch => Obstacle::FalseMatch,
                Claim::Same | Claim::Confirmed | Claim::Inspection => Obstacle::BirthDate,
            };
            note(mention, obstacle, None);
        }
        for (key, holders) in self.holders() {
            let (members, others): (Vec<usize>, Vec<usize>) =
                holders.into_iter().partition(|at| self.group_id(*at) == own_group);
            if members.is_empty() {
                continue;
            }
            for other in others {
                let identity = &self.mentions[other].identity;
                let (obstacle, document) = match &key {
                    Key::Person(..) => (Obstacle::Nationality, None),
                    Key::Document(number) => {
                        if !members.iter().any(|at| self.mentions[*at].identity.shares_document(identity, number)) {
                            continue;
                        }
                        (Obstacle::Name, Some(number.clone()))
                    }
                };
                let has_other_birth_date = !self.group(start).may_share_birth_date(self.group(other));
                note(other, if has_other_birth_date { Obstacle::BirthDate } else { obstacle }, document);
            }
        }
        let mut all = Vec::from_iter(found.into_values());
        all.sort_by_key(|it| it.mention);
        all
    }
}
