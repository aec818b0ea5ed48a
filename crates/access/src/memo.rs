//! A cache of one caller's recent verdicts. The key holds every input of a decision, so there is nothing to invalidate:
//! changed facts need a new memo, and changed policies have a different digest.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use cedar_policy::PolicySet;
use model::access::principal::Principal;
use model::base::time::UnixMillis;
use serde_json::Value;

use crate::bundle::Bundle;
use crate::decide::{Caller, Verdict};
use crate::request::Request;

/// Verdicts kept for one caller.
const VERDICTS_MAX: usize = 16;

type Date = fn(&Principal) -> Option<UnixMillis>;

/// The caller's attributes that are times.
const DATES: [(&str, Date); 5] = [
    ("backgroundUntil", |it| it.background.map(|(_, until)| until)),
    ("courseUntil", |it| it.course_until),
    ("certifiedUntil", |it| it.certified_until),
    ("ncicUntil", |it| it.ncic_until),
    ("agreementUntil", |it| it.agreement.as_ref().and_then(|agreed| agreed.until)),
];

/// The digest of the policies, and the request with its time replaced by the earliest time that the policies treat the
/// same.
type Key = ([u8; 32], Request);

/// A caller with fixed facts, and the verdicts on their latest requests.
#[derive(Debug)]
pub struct Memo {
    caller: Caller,
    /// The times at which a comparison with one of the caller's dates can change its result.
    edges: Vec<u64>,
    verdicts: Mutex<VecDeque<(Key, Arc<Verdict>)>>,
}

impl Memo {
    /// Creates an empty memo.
    pub fn new(bundle: &Bundle, principal: &Principal) -> Result<Self, Verdict> {
        let dates = DATES.iter().map(|(_, date)| date(principal).map_or(0, |date| date.0));
        let windows = principal.transactions.iter().flat_map(|(_, from, to)| [from.0, to.0]);
        let edges = dates.flat_map(|date| [date, date.saturating_add(1)]).chain(windows).collect();
        Ok(Self { caller: bundle.caller(principal)?, edges, verdicts: Mutex::default() })
    }

    /// The verdict of [`Bundle::decide`] for this caller, from the cache if possible.
    pub fn decide(&self, bundle: &Bundle, mut request: Request) -> Arc<Verdict> {
        let now = request.now;
        if bundle.compares_time_with_dates_only && i64::try_from(now.0).is_ok_and(|now| now < i64::MAX) {
            request.now = UnixMillis(self.edges.iter().copied().filter(|edge| *edge <= now.0).max().unwrap_or(0));
        }
        let key = (bundle.sha256(), request);
        let verdicts = || self.verdicts.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, verdict)) = verdicts().iter().find(|(known, _)| *known == key) {
            return verdict.clone();
        }
        let verdict = Arc::new(bundle.decide_for(&self.caller, &Request { now, ..key.1.clone() }));
        let mut cached = verdicts();
        cached.truncate(VERDICTS_MAX - 1);
        cached.push_front((key, verdict.clone()));
        verdict
    }
}

/// Whether policies use the time only to compare it with the caller's dates. Policies that use it in any other way may
/// change their verdict at any moment.
pub(crate) fn compares_time_with_dates_only(policies: &PolicySet) -> bool {
    policies.policies().all(|policy| policy.to_json().is_ok_and(|tree| !has_other_use_of_time(&tree)))
}

fn has_other_use_of_time(tree: &Value) -> bool {
    let compares = |time: &Value, date: &Value| {
        attribute(time, "context") == Some("now") && DATES.iter().any(|it| attribute(date, "principal") == Some(it.0))
    };
    let mut comparisons = ["<", "<=", ">", ">="].into_iter().filter_map(|operator| tree.get(operator));
    if comparisons.any(|it| compares(&it["left"], &it["right"]) || compares(&it["right"], &it["left"])) {
        return false;
    }
    match (attribute(tree, "context"), tree) {
        (Some(name), _) => name == "now",
        // The context as a whole includes the time.
        (None, Value::Object(parts)) => tree["Var"] == "context" || parts.values().any(has_other_use_of_time),
        (None, Value::Array(parts)) => parts.iter().any(has_other_use_of_time),
        (None, _) => false,
    }
}

/// The name in an expression `variable.name`.
fn attribute<'a>(tree: &'a Value, variable: &str) -> Option<&'a str> {
    tree["."]["attr"].as_str().filter(|_| tree["."]["left"]["Var"] == variable)
}

#[cfg(test)]
mod tests {
    use model::base::ids::{AgencyId, Purpose, UserId};

    use super::*;
    use crate::Corpus;

    fn permitting(condition: &str) -> Bundle {
        let text =
            format!(r#"@id("P") @stage("function") permit (principal, action, resource) when {{ {condition} }};"#);
        Bundle::unvalidated(&text).expect("parses")
    }

    fn any_request() -> Request {
        let corpus = Corpus::built_in().expect("reads");
        corpus.requests().next().expect("a case").1.clone()
    }

    fn trained_until(time: u64) -> Principal {
        let nobody =
            Principal::of_nothing(UserId::new("smith").expect("a code"), AgencyId::new("CBP").expect("a code"));
        Principal { course_until: Some(UnixMillis(time)), ..nobody }
    }

    #[test]
    fn a_remembered_verdict_equals_a_fresh_one_around_every_date_of_the_corpus() {
        let (bundle, corpus) = (Bundle::built_in().expect("loads"), Corpus::built_in().expect("reads"));
        for (principal, request) in corpus.requests() {
            let memo = Memo::new(&bundle, principal).expect("a caller");
            let around = memo.edges.iter().flat_map(|edge| [edge.saturating_sub(1), *edge]);
            for now in std::collections::BTreeSet::from_iter(around.chain([request.now.0])) {
                let request = Request { now: UnixMillis(now), ..request.clone() };
                assert_eq!(*memo.decide(&bundle, request.clone()), bundle.decide_for(&memo.caller, &request));
            }
        }
    }

    #[test]
    fn a_verdict_is_reused_until_a_date_passes_or_the_policies_change_and_few_are_kept() {
        let (bundle, request) = (Bundle::built_in().expect("loads"), any_request());
        let memo = Memo::new(&bundle, &trained_until(100)).expect("a caller");
        let at = |bundle: &Bundle, now| memo.decide(bundle, Request { now: UnixMillis(now), ..request.clone() });
        let first = at(&bundle, 10);
        assert!(Arc::ptr_eq(&first, &at(&bundle, 99)) && !Arc::ptr_eq(&first, &at(&bundle, 100)));
        assert!(!first.allowed && at(&permitting("true"), 10).allowed);
        for number in 0..2 * VERDICTS_MAX {
            let purpose = Purpose::new(&format!("p{number}")).expect("a code");
            memo.decide(&bundle, Request { purpose, ..request.clone() });
        }
        assert_eq!(memo.verdicts.lock().expect("not poisoned").len(), VERDICTS_MAX);
    }

    #[test]
    fn a_permission_ends_on_the_millisecond_however_a_policy_uses_the_time() {
        let request = any_request();
        for (condition, end) in [
            ("context.now < principal.courseUntil", 100),
            ("principal.courseUntil >= context.now", 101),
            ("context.now < 50", 50),
            ("context.now + 30 < principal.courseUntil", 70),
            ("context.now < principal.courseUntil - 30", 70),
            ("{all: context}.all.now < 50", 50),
            ("![context[\"now\"]].contains(50)", 50),
        ] {
            let bundle = permitting(condition);
            let memo = Memo::new(&bundle, &trained_until(100)).expect("a caller");
            let allows = |now| memo.decide(&bundle, Request { now: UnixMillis(now), ..request.clone() }).allowed;
            assert_eq!([end - 1, end, end - 2].map(allows), [true, false, true], "{condition}");
        }
    }
}
