//! The rule that groups records by person (decision 124). It is pure, and does not depend on the order of its input.
//!
//! Every join has one of five reasons, which are tried in the order of [`Reason`]. No join puts together two records
//! that were stated to be about different people.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use model::base::date::{CIRCA_YEARS, PartialDate};
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::records::record::RecordKind;

use super::identity::{Identity, Key, is_full_date};

/// Among the records that share an identifier, each is compared with at most this many distinct identities.
const COMPARED_MAX: usize = 64;

/// One person as one record names them. `place` is the person's position among the record's people.
#[derive(Debug, Clone)]
pub struct Mention {
    pub record: RecordId,
    pub place: usize,
    pub kind: RecordKind,
    pub created: UnixMillis,
    pub identity: Identity,
}

/// What an analyst or officer has established about two records, in the order of precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Claim {
    /// An analyst stated that the records are about different people (`Different`) or the same person (`Same`).
    Different,
    Same,
    /// An officer rejected or overrode a match with a lookout.
    FalseMatch,
    Confirmed,
    /// An inspection and the crossing that opened it.
    Inspection,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Statement {
    pub claim: Claim,
    pub from: RecordId,
    pub to: RecordId,
}

/// Why two mentions were joined.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    Analyst,
    Confirmed,
    Inspection,
    /// With its normalised number.
    Document(String),
    NameAndBirthDate,
}

/// What the members of a group state together.
#[derive(Default)]
pub(super) struct Group {
    pub members: Vec<usize>,
    days: BTreeSet<PartialDate>,
    years: BTreeSet<(i16, i16)>,
    nationalities: BTreeSet<String>,
}

impl Group {
    fn of(at: usize, identity: &Identity) -> Self {
        let mut group = Self { members: vec![at], ..Self::default() };
        group.nationalities.extend(identity.nationalities.iter().cloned());
        for date in &identity.birth_dates {
            let ((first, last), slack) = (date.years(), if date.circa { CIRCA_YEARS } else { 0 });
            group.years.insert((first - slack, last + slack));
            group.days.extend(is_full_date(date).then_some(date.from));
        }
        group
    }

    /// Whether two groups' birth dates are compatible. If both have a full date, only full dates are compared, so that
    /// a bare year cannot connect two people.
    pub fn may_share_birth_date(&self, other: &Self) -> bool {
        if !self.days.is_empty() && !other.days.is_empty() {
            return !self.days.is_disjoint(&other.days);
        }
        let overlaps = |own: &(i16, i16)| other.years.iter().any(|it| own.0 <= it.1 && it.0 <= own.1);
        self.years.is_empty() || other.years.is_empty() || self.years.iter().any(overlaps)
    }
}

/// Mentions, and the groups that they form. A mention is addressed by its index.
#[derive(Default)]
pub struct Grouping {
    /// By kind, newest first.
    pub mentions: Vec<Mention>,
    by_record: BTreeMap<RecordId, Vec<usize>>,
    /// For each mention, its index in `groups`.
    group_of: Vec<usize>,
    groups: Vec<Group>,
    /// A spanning tree of each group.
    pub(super) ties: Vec<(usize, usize, Reason)>,
    pub(super) claims: Vec<(usize, usize, Claim)>,
    apart: Vec<(usize, usize)>,
}

impl Grouping {
    /// Statements about records that have no mention are ignored.
    pub fn of(mut mentions: Vec<Mention>, statements: &BTreeSet<Statement>) -> Self {
        mentions.sort_by_key(|it| (it.kind.number(), Reverse(it.created), it.record, it.place));
        let mut grouping = Self::default();
        for (at, mention) in mentions.iter().enumerate() {
            grouping.by_record.entry(mention.record).or_default().push(at);
            grouping.group_of.push(at);
            grouping.groups.push(Group::of(at, &mention.identity));
        }
        grouping.mentions = mentions;
        for statement in statements {
            grouping.apply(*statement);
        }
        for (key, holders) in grouping.holders() {
            match key {
                Key::Document(number) => grouping.join_by_document(&holders, number),
                Key::Person(..) => grouping.join_by_name(&holders),
            }
        }
        for group in &mut grouping.groups {
            group.members.sort_unstable();
        }
        grouping
    }

    /// The mentions of a record.
    pub fn of_record(&self, record: RecordId) -> &[usize] {
        self.by_record.get(&record).map_or(&[], Vec::as_slice)
    }

    pub fn find(&self, record: RecordId, place: usize) -> Option<usize> {
        self.of_record(record).iter().copied().find(|at| self.mentions[*at].place == place)
    }

    /// A number that the members of a mention's group share.
    pub fn group_id(&self, at: usize) -> usize {
        self.group_of[at]
    }

    /// All mentions in the same group as mention `at`, in order.
    pub fn members(&self, at: usize) -> &[usize] {
        &self.group(at).members
    }

    pub(super) fn group(&self, at: usize) -> &Group {
        &self.groups[self.group_of[at]]
    }

    fn apply(&mut self, Statement { claim, from, to }: Statement) {
        let (from, to) = (self.of_record(from).to_vec(), self.of_record(to).to_vec());
        // If a record names several people, it is unclear which of them a claim means. Only `Different` is applied
        // then, because it holds for all of them.
        if claim != Claim::Different && (from.len(), to.len()) != (1, 1) {
            return;
        }
        for &one in &from {
            for &other in &to {
                self.claims.push((one, other, claim));
                match claim {
                    Claim::Different | Claim::FalseMatch => self.apart.push((one, other)),
                    Claim::Same => self.join(one, other, &Reason::Analyst),
                    Claim::Confirmed => self.join(one, other, &Reason::Confirmed),
                    // An identity that was corrected in secondary must not pull in the owner of the document shown.
                    Claim::Inspection if !self.group(one).may_share_birth_date(self.group(other)) => {}
                    Claim::Inspection => self.join(one, other, &Reason::Inspection),
                }
            }
        }
    }

    /// The mentions with each key. Those that an analyst has taken out of a group come last, so the others stay together.
    pub(super) fn holders(&self) -> BTreeMap<Key, Vec<usize>> {
        let taken_out = BTreeSet::from_iter(self.claims.iter().filter(|it| it.2 == Claim::Different).map(|it| it.0));
        let mut holders = BTreeMap::<Key, Vec<usize>>::new();
        let others = (0..self.mentions.len()).filter(|at| !taken_out.contains(at));
        for at in others.chain(taken_out.iter().copied()) {
            for key in self.mentions[at].identity.keys().into_keys() {
                holders.entry(key).or_default().push(at);
            }
        }
        holders
    }

    fn join_by_document(&mut self, holders: &[usize], number: String) {
        self.join_each(holders, &Reason::Document(number.clone()), |grouping, one, other| {
            let (one, other) = (&grouping.mentions[one].identity, &grouping.mentions[other].identity);
            one.shares_document(other, &number) && one.may_be_one_holder(other)
        });
    }

    /// Where namesakes differ in nationality, a record without one could be about either, and joins neither.
    fn join_by_name(&mut self, holders: &[usize]) {
        let stated = holders.iter().map(|at| &self.group(*at).nationalities).filter(|it| !it.is_empty());
        let stated = BTreeSet::from_iter(stated);
        let is_clear = stated.iter().all(|one| stated.iter().all(|other| !one.is_disjoint(other)));
        self.join_each(holders, &Reason::NameAndBirthDate, |grouping, one, other| {
            let (one, other) = (&grouping.group(one).nationalities, &grouping.group(other).nationalities);
            is_clear || !one.is_disjoint(other) || (one.is_empty() && other.is_empty())
        });
    }

    /// Joins each holder of a key with the earlier ones that it fits.
    fn join_each(&mut self, holders: &[usize], reason: &Reason, fits: impl Fn(&Self, usize, usize) -> bool) {
        let mut compared: Vec<usize> = Vec::new();
        for &later in holders {
            for &earlier in &compared {
                if self.group_of[earlier] != self.group_of[later]
                    && self.group(earlier).may_share_birth_date(self.group(later))
                    && fits(self, earlier, later)
                {
                    self.join(earlier, later, reason);
                }
            }
            let is_repeated = compared.iter().any(|&earlier| {
                self.group_of[earlier] == self.group_of[later]
                    && self.mentions[earlier].identity == self.mentions[later].identity
            });
            if !is_repeated && compared.len() < COMPARED_MAX {
                compared.push(later);
            }
        }
    }

    /// Joins the groups of two mentions, unless they must stay apart.
    fn join(&mut self, one: usize, other: usize, reason: &Reason) {
        let (a, b) = (self.group_of[one], self.group_of[other]);
        let separates = |&(x, y): &(usize, usize)| [(a, b), (b, a)].contains(&(self.group_of[x], self.group_of[y]));
        if a == b || self.apart.iter().any(separates) {
            return;
        }
        let (surviving, emptied) =
            if self.groups[a].members.len() >= self.groups[b].members.len() { (a, b) } else { (b, a) };
        let Group { members, days, years, nationalities } = std::mem::take(&mut self.groups[emptied]);
        for &member in &members {
            self.group_of[member] = surviving;
        }
        let group = &mut self.groups[surviving];
        group.members.extend(members);
        group.days.extend(days);
        group.years.extend(years);
        group.nationalities.extend(nationalities);
        self.ties.push((one, other, reason.clone()));
    }
}

#[cfg(test)]
#[path = "grouping_test.rs"]
mod tests;
