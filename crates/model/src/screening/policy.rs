//! Matching policies: the threshold and the weighed fields for each list and purpose. The directory keeps every version
//! permanently, and each answer and its audit event name the version used.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::{Purpose, SourceList, check_code};
use crate::base::limits::{POLICIES_MAX, POLICY_SCOPE_MAX};
use crate::screening::screen::{Query, Score, THRESHOLD_COMPLETE, THRESHOLD_DEFAULT};

/// The fields that are weighed. Other fields are not compared, so they neither raise nor lower the score.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Weighing {
    pub birth_date: bool,
    pub nationality: bool,
    /// Whether a record may be found by a weak alias.
    pub weak_aliases: bool,
}

impl Weighing {
    /// All fields.
    pub const ALL: Self = Self { birth_date: true, nationality: true, weak_aliases: true };
}

/// An exact match of an ordinary number, or of an ordinary name, scores above this. A policy's threshold is capped
/// here for such a match.
#[doc(hidden)]
pub fn threshold_safe_max(ignores_birth_date: bool) -> Score {
    Score::from_parts(if ignores_birth_date { 970_000 } else { 980_000 })
}

/// The matching rules for a set of lists and purposes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// A short name for the policy.
    pub name: String,
    /// The source lists that it covers. If empty, all records, including those not from a list.
    pub lists: BTreeSet<SourceList>,
    /// The purposes that it covers. If empty, all.
    pub purposes: BTreeSet<Purpose>,
    pub threshold: Score,
    pub weighing: Weighing,
}

impl Policy {
    fn is_for(&self, list: Option<&SourceList>, purpose: &Purpose) -> bool {
        (self.lists.is_empty() || list.is_some_and(|list| self.lists.contains(list)))
            && (self.purposes.is_empty() || self.purposes.contains(purpose))
    }
}

/// One version of all policies. The first that covers a record's list and the query's purpose applies; if none does,
/// all fields are weighed and the default threshold applies.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policies {
    /// 0 until policies are first set.
    pub version: u64,
    pub policies: Vec<Policy>,
}

impl Stored for Policies {
    const TAG: u16 = 20;
    const VERSION: u8 = 1;
}

/// One search for a query, over all records with the same weighed fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pass {
    pub weighing: Weighing,
    /// The lowest threshold of the records that it covers.
    pub threshold: Score,
}

impl Policies {
    /// Checks every field.
    pub fn validate(&self) -> Result<(), Invalid> {
        if self.policies.len() > POLICIES_MAX {
            let reason = format!("has {} entries, at most {POLICIES_MAX} are allowed", self.policies.len());
            return Err(Invalid::new("policies", reason));
        }
        let mut names = BTreeSet::new();
        for (at, policy) in self.policies.iter().enumerate() {
            let field = |part: &str| format!("policies[{at}].{part}");
            check_code("name", &policy.name).map_err(|error| error.within(&format!("policies[{at}]")))?;
            if !names.insert(&policy.name) {
                return Err(Invalid::new(field("name"), format!("`{}` stands there twice", policy.name)));
            }
            for (part, count) in [("lists", policy.lists.len()), ("purposes", policy.purposes.len())] {
                if count > POLICY_SCOPE_MAX {
                    let reason = format!("has {count} entries, at most {POLICY_SCOPE_MAX} are allowed");
                    return Err(Invalid::new(field(part), reason));
                }
            }
            if policy.threshold < THRESHOLD_COMPLETE {
                let reason = format!(
                    "is {}, must be {} to 1: below it answers are not complete",
                    policy.threshold.fraction(),
                    THRESHOLD_COMPLETE.fraction()
                );
                return Err(Invalid::new(field("threshold"), reason));
            }
        }
        Ok(())
    }

    /// The weighed fields and the threshold for a list and purpose.
    pub fn hold(&self, list: Option<&SourceList>, purpose: &Purpose) -> (Weighing, Score) {
        let policy = self.policies.iter().find(|policy| policy.is_for(list, purpose));
        policy.map_or((Weighing::ALL, THRESHOLD_DEFAULT), |policy| (policy.weighing, policy.threshold))
    }

    /// Whether no stored policy covers a list and purpose, so that the default policy applies.
    pub fn is_default(&self, list: Option<&SourceList>, purpose: &Purpose) -> bool {
        !self.policies.iter().any(|policy| policy.is_for(list, purpose))
    }

    /// The searches that a query needs so that each record is judged by one of them. A threshold given in the query
    /// applies to all records.
    pub fn passes(&self, purpose: &Purpose, requested: Option<Score>) -> Vec<Pass> {
        let mut passes: Vec<Pass> = Vec::new();
        let mut add = |weighing, threshold: Score| {
            let threshold = requested.unwrap_or(threshold);
            match passes.iter_mut().find(|pass| pass.weighing == weighing) {
                Some(pass) => pass.threshold = pass.threshold.min(threshold),
                None => passes.push(Pass { weighing, threshold }),
            }
        };
        for policy in &self.policies {
            if policy.purposes.is_empty() || policy.purposes.contains(purpose) {
                add(policy.weighing, policy.threshold);
                if policy.lists.is_empty() {
                    // No later policy can be the first to apply.
                    return passes;
                }
            }
        }
        add(Weighing::ALL, THRESHOLD_DEFAULT);
        passes
    }
}

impl Pass {
    /// The query with this search's settings.
    pub fn of(&self, query: &Query) -> Query {
        let Weighing { birth_date, nationality, weak_aliases } = self.weighing;
        Query {
            birth_date: query.birth_date.filter(|_| birth_date),
            nationality: query.nationality.clone().filter(|_| nationality),
            without_weak_aliases: !weak_aliases,
            threshold: self.threshold,
            ..query.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::error::RefusalCode;
    use crate::command::Command;
    use crate::command::testing::World;
    use crate::storage::outcome::Outcome;
    use crate::storage::view::View;
    use proptest::prelude::*;

    fn purpose(text: &str) -> Purpose {
        Purpose::new(text).expect("a code")
    }

    fn list(text: &str) -> SourceList {
        SourceList::new(text).expect("a code")
    }

    fn policy(name: &str, lists: &[&str], purposes: &[&str], threshold: u32, birth_date: bool) -> Policy {
        Policy {
            name: name.into(),
            lists: lists.iter().map(|text| list(text)).collect(),
            purposes: purposes.iter().map(|text| purpose(text)).collect(),
            threshold: Score::from_parts(threshold),
            weighing: Weighing { birth_date, ..Weighing::ALL },
        }
    }

    #[test]
    fn the_first_policy_for_a_list_and_purpose_applies() {
        let policies = Policies {
            version: 3,
            policies: vec![
                policy("visa", &["ofac-sdn"], &["visa"], 500_000, false),
                policy("ofac", &["ofac-sdn"], &[], 800_000, true),
            ],
        };
        let settings_for = |of: Option<&str>, why: &str| {
            let (weighing, threshold) = policies.hold(of.map(list).as_ref(), &purpose(why));
            (weighing.birth_date, threshold.parts())
        };
        assert_eq!(settings_for(Some("ofac-sdn"), "visa"), (false, 500_000));
        assert_eq!(settings_for(Some("ofac-sdn"), "primary"), (true, 800_000));
        assert_eq!(settings_for(Some("un"), "visa"), (true, 700_000));
        assert_eq!(settings_for(None, "visa"), (true, 700_000));
    }

    #[test]
    fn policy_errors_name_the_field() {
        let wrong =
            |policies: Vec<Policy>| Policies { version: 1, policies }.validate().expect_err("wrong").to_string();
        let low = policy("a", &[], &[], 10_000, true);
        assert_eq!(
            wrong(vec![low]),
            "policies[0].threshold: is 0.01, must be 0.05 to 1: below it answers are not complete"
        );
        let one = policy("a", &[], &[], 700_000, true);
        assert_eq!(wrong(vec![one.clone(), one]), "policies[1].name: `a` stands there twice");
        assert!(wrong(vec![policy("two words", &[], &[], 700_000, true)]).starts_with("policies[0].name: holds ' '"));
    }

    #[test]
    fn the_next_version_replaces_only_the_expected_one() {
        let mut world = World::default();
        let mut put = |version, policies: Vec<Policy>| {
            let envelope = world.envelope(Command::PutPolicies(Policies { version, policies }));
            match world.apply(&envelope) {
                Outcome::Refused(refusal) => Err(refusal.code),
                outcome => Ok(outcome),
            }
        };
        let one = vec![policy("a", &[], &[], 600_000, true)];
        assert_eq!(put(2, one.clone()), Err(RefusalCode::StaleVersion), "none are stored yet");
        assert_eq!(put(1, one.clone()), Ok(Outcome::Done(())));
        assert_eq!(put(1, one.clone()), Ok(Outcome::Done(())), "a retry succeeds");
        assert_eq!(put(1, Vec::new()), Err(RefusalCode::StaleVersion), "another user stored that version first");
        assert_eq!(put(2, vec![policy("a", &[], &[], 0, true)]), Err(RefusalCode::Invalid));
        assert_eq!(put(2, Vec::new()), Ok(Outcome::Done(())));
        assert_eq!(world.policies().expect("reads").map(|it| (it.version, it.policies.len())), Some((2, 0)));
    }

    const LISTS: [&str; 3] = ["a", "b", "c"];
    const PURPOSES: [&str; 2] = ["p", "q"];

    fn some_policy() -> impl Strategy<Value = Policy> {
        let lists = proptest::sample::subsequence(LISTS.to_vec(), 0..3);
        let purposes = proptest::sample::subsequence(PURPOSES.to_vec(), 0..2);
        (lists, purposes, 50_000u32..1_000_000, any::<[bool; 3]>()).prop_map(
            |(lists, purposes, threshold, [birth_date, nationality, weak_aliases])| Policy {
                weighing: Weighing { birth_date, nationality, weak_aliases },
                ..policy("x", &lists, &purposes, threshold, true)
            },
        )
    }

    proptest! {
        #[test]
        fn each_record_is_searched_under_its_own_policy(policies in proptest::collection::vec(some_policy(), 0..5), requested in proptest::option::of(0u32..1_000_000)) {
            let policies = Policies { version: 1, policies };
            let requested = requested.map(Score::from_parts);
            for why in PURPOSES {
                let passes = policies.passes(&purpose(why), requested);
                for (at, pass) in passes.iter().enumerate() {
                    prop_assert!(passes[..at].iter().all(|other| other.weighing != pass.weighing), "searched twice");
                }
                for of in LISTS.into_iter().map(Some).chain([None]) {
                    let (weighing, threshold) = policies.hold(of.map(list).as_ref(), &purpose(why));
                    let pass = passes.iter().find(|pass| pass.weighing == weighing);
                    prop_assert!(pass.is_some_and(|pass| pass.threshold <= requested.unwrap_or(threshold)));
                }
            }
        }
    }
}
