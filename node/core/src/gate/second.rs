//! Checks a sample of label decisions against the current policies. Lists and searches filter by labels alone, because
//! policies are too slow. Tests prove that the two agree for the built-in policies; this monitors custom ones.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use access::{Bundle, Object, Request};
use model::access::labels::Labels;
use model::access::principal::Principal;
use prometheus::IntCounter;
use raft::metrics::Registry;

use super::known::Known;

/// One decision in this many is checked.
const EVERY: u64 = 256;

/// Metrics of the checks. Clones share state.
#[derive(Debug, Clone)]
pub struct CrossChecks {
    /// All label decisions, sampled or not.
    decisions: Arc<AtomicU64>,
    checked: IntCounter,
    differ: IntCounter,
}

impl CrossChecks {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            decisions: Arc::default(),
            checked: registry.counter("portcullis_second_looks_total",
                "Records checked against both labels and access policies.")?,
            differ: registry.counter("portcullis_second_looks_differ_total",
                "Records on which labels and access policies disagreed; must stay 0.")?,
        })
    }

    fn is_due(&self) -> bool {
        self.decisions.fetch_add(1, Ordering::Relaxed).is_multiple_of(EVERY)
    }

    fn compare(&self, bundle: &Bundle, principal: &Principal, request: &Request, visible: bool) {
        let verdict = bundle.decide_record(principal, request);
        self.checked.inc();
        if verdict.allowed != visible || !verdict.errors.is_empty() {
            self.differ.inc();
            let (policies, errors) = (verdict.policies.join(", "), verdict.errors.join(", "));
            tracing::error!(
                visible,
                policies,
                errors,
                "labels and access policies disagree on a record; using the labels"
            );
        }
    }
}

/// A second opinion: the caller and policies that sampled decisions are checked against.
#[derive(Debug, Clone)]
pub struct Second {
    pub(super) bundle: Arc<Bundle>,
    pub(super) known: Arc<Known>,
    /// A read request, complete except for its record.
    pub(super) request: Request,
    pub(super) cross_checks: CrossChecks,
}

impl Second {
    /// Counts a decision. If it is sampled, compares labels and policies and raises an alarm on a difference. The
    /// labels always decide, so that answers stay deterministic.
    pub fn cross_check(&self, labels: impl FnOnce() -> Labels, visible: impl FnOnce(&Labels) -> bool) {
        if !self.cross_checks.is_due() {
            return;
        }
        let labels = labels();
        let visible = visible(&labels);
        let principal = self.known.by(self.request.function, self.request.now);
        let object = Some(Object::labelled(labels, &self.known.principal.user));
        let request = Request { object, ..self.request.clone() };
        self.cross_checks.compare(&self.bundle, &principal, &request, visible);
    }
}

#[cfg(test)]
mod tests {
    use access::Act;
    use model::access::function::Function;
    use model::access::principal::ClassId;
    use model::base::ids::{AgencyId, PortId, Purpose, UserId};
    use model::base::time::UnixMillis;
    use model::records::record::{AccessLevel, Dataset};

    use super::*;

    fn officer() -> Principal {
        let agency = AgencyId::new("CBP").expect("a code");
        Principal {
            datasets: [Dataset::Tecs].into(),
            classes: [ClassId::members(&agency)].into(),
            level_one: true,
            ..Principal::of_nothing(UserId::new("smith").expect("a code"), agency)
        }
    }

    fn reads(owner: &str) -> Request {
        let (owner, creator) = (AgencyId::new(owner).expect("a code"), UserId::new("jones").expect("a code"));
        let labels = Labels::new(Dataset::Tecs, &owner, AccessLevel::Three, &[], &creator);
        Request {
            act: Act::Read,
            function: Function::SubjectQuery,
            station: PortId::new("2404").expect("a code"),
            purpose: Purpose::new("desk").expect("a code"),
            now: UnixMillis(1),
            object: Some(Object::labelled(labels, &creator)),
            recipient: None,
            system: false,
            consent: true,
        }
    }

    #[test]
    fn sampled_decisions_are_rechecked_and_differences_are_counted() {
        let bundle = Bundle::built_in().expect("right");
        let cross_checks = CrossChecks::new(&Registry::default()).expect("registers");
        let due = (0..3 * EVERY).filter(|_| cross_checks.is_due()).count();
        assert_eq!(due, 3);
        for (visible, owner, differ) in [(true, "CBP", 0), (false, "ICE", 0), (true, "ICE", 1), (false, "CBP", 2)] {
            cross_checks.compare(&bundle, &officer(), &reads(owner), visible);
            assert_eq!(cross_checks.differ.get(), differ, "{owner} {visible}");
        }
        assert_eq!(cross_checks.checked.get(), 4);
    }
}
