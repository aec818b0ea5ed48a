//! What officers get, by port: verdicts, missing checks, partners' failures, decisions and sign-ins.
//!
//! An inspection is counted from the answer that was released, never from what the checks found, so that no count
//! tells more than the officer was told. Counting allocates only for a new series.

use std::collections::BTreeSet;
use std::sync::{Arc, PoisonError, RwLock};

use model::base::ids::PortId;
use model::records::disposition::Disposition;
use model::screening::verdict::State;
use prometheus::IntCounterVec;
use proto::federation::status;
use proto::v1 as message;
use raft::metrics::Registry;

use crate::runtime::error::ApiError;
use crate::services::gap_texts::{NOT_FOR_SYSTEMS, PARTIAL, UNKNOWN_STATUS, UNREADABLE_RECORD};

const PORTS_MAX: usize = 1_024;
const PARTNERS_MAX: usize = 64;
/// The label of a port or partner that has none of its own.
const OTHER: &str = "other";
/// The statuses that no officer can remedy.
const PARTNER_FAILURES: [&str; 7] = [
    status::PARTIAL,
    status::TIMEOUT,
    status::CIRCUIT_OPEN,
    status::FAILED,
    status::NO_GATEWAY,
    status::AGREEMENT_ENDED,
    status::OFFLINE,
];

/// The values that a label has had, up to a limit.
struct LabelValues {
    known: RwLock<BTreeSet<String>>,
    limit: usize,
}

impl LabelValues {
    fn new(limit: usize) -> Arc<Self> {
        Arc::new(Self { known: RwLock::default(), limit })
    }

    fn has(&self, value: &str) -> bool {
        self.known.read().unwrap_or_else(PoisonError::into_inner).contains(value)
    }

    /// The label for a value, which is added if there is room.
    fn label<'a>(&self, value: &'a str) -> &'a str {
        if self.has(value) {
            return value;
        }
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        if known.len() >= self.limit {
            return OTHER;
        }
        known.insert(value.to_string());
        value
    }
}

/// A check that an answer lacks, the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Missing {
    Lookouts,
    Documents,
    History,
    Partners,
    /// The caller may not ask partners.
    Permission,
    /// Something that was presented cannot be read, or cannot be sent to partners.
    Input,
    /// A check that allows GO and is repeated later.
    Deferred,
}

impl Missing {
    /// What a line of a verdict's `unchecked` is about. None for a partner that may still answer.
    fn of(line: &str) -> Option<Self> {
        Some(match partner_gap(line) {
            Some((_, words)) if spells(words, status::PENDING) => return None,
            Some((_, words)) if spells(words, status::NOT_CERTIFIED) => Self::Permission,
            Some((_, words)) if spells(words, status::WITHHELD) => Self::Input,
            Some(_) => Self::Partners,
            None if line == NOT_FOR_SYSTEMS => Self::Permission,
            None if line == PARTIAL => Self::Lookouts,
            None if line.ends_with(UNKNOWN_STATUS) || line.ends_with(UNREADABLE_RECORD) => Self::Documents,
            None if line.split(": ").nth(1) == Some("history") => Self::History,
            None => Self::Input,
        })
    }

    fn code(self) -> &'static str {
        match self {
            Self::Lookouts => "lookouts",
            Self::Documents => "documents",
            Self::History => "history",
            Self::Partners => "partners",
            Self::Permission => "permission",
            Self::Input => "input",
            Self::Deferred => "deferred",
        }
    }
}

/// The partner and the status in a line such as `partner ncic: circuit open`.
fn partner_gap(line: &str) -> Option<(&str, &str)> {
    line.strip_prefix("partner ")?.split_once(": ")
}

/// Whether `words` is `code` with spaces for its hyphens.
fn spells(words: &str, code: &str) -> bool {
    words.split(' ').eq(code.split('-'))
}

#[derive(Clone)]
pub(crate) struct LaneMetrics {
    verdicts: IntCounterVec,
    partial: IntCounterVec,
    partner_failures: IntCounterVec,
    decisions: IntCounterVec,
    sign_ins: IntCounterVec,
    ports: Arc<LabelValues>,
    partners: Arc<LabelValues>,
}

impl LaneMetrics {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        Ok(Self {
            verdicts: registry.counter_vec(
                "portcullis_verdicts_total",
                "Verdicts of inspections, one for a party; `ask-again` is NOT CHECKED. After `wait`, the final verdict is counted too.",
                &["port", "state"],
            )?,
            partial: registry.counter_vec(
                "portcullis_partial_answers_total",
                "Verdicts that lack a check, by the first of `lookouts`, `documents`, `history`, `partners`, `permission` to ask partners, readable `input`, or a `deferred` check that allows GO.",
                &["port", "state", "missing"],
            )?,
            partner_failures: registry.counter_vec(
                "portcullis_partner_failures_total",
                "Inspections that a partner did not check completely, by its status.",
                &["port", "partner", "status"],
            )?,
            decisions: registry.counter_vec(
                "portcullis_decisions_total",
                "Officers' decisions, one for a traveller; a retry counts again. An installation's own codes are `other`.",
                &["port", "disposition"],
            )?,
            sign_ins: registry.counter_vec(
                "portcullis_sign_ins_total",
                "Sign-ins that were `ok`, were `refused`, or `failed` through a fault of the cluster. The port is `other` until a call from it has succeeded.",
                &["port", "outcome"],
            )?,
            ports: LabelValues::new(PORTS_MAX),
            partners: LabelValues::new(PARTNERS_MAX),
        })
    }

    /// Counts the answer to an inspection.
    pub fn inspected(&self, port: &PortId, answer: &message::InspectResponse) {
        let Some(verdict) = &answer.verdict else { return };
        // The answer's lines are those of the verdict, and those of the checks that allow GO.
        let has_deferred = answer.unchecked.iter().any(|line| !verdict.unchecked.contains(line));
        let port = self.ports.label(port.as_str());
        self.count_verdict(port, verdict, has_deferred);
        self.count_partner_failures(port, verdict);
    }

    /// Counts an inspection's verdict once every partner has answered or failed. `first` is the state without partners.
    pub fn followed(&self, port: &PortId, first: &str, verdict: &message::Verdict) {
        let port = self.ports.label(port.as_str());
        // Only these states were shown as `wait`. The others were counted with the inspection.
        if matches!(State::from_exact_code(first), Some(State::Go | State::Compare)) {
            self.count_verdict(port, verdict, false);
        }
        self.count_partner_failures(port, verdict);
    }

    pub fn decided(&self, port: &PortId, disposition: Disposition) {
        self.decisions.with_label_values(&[self.ports.label(port.as_str()), disposition.code()]).inc();
    }

    /// Counts a sign-in. Anybody can claim any port, so one that does not succeed adds no port.
    pub fn signed_in(&self, port: &PortId, error: Option<&ApiError>) {
        let outcome = match error {
            None => "ok",
            Some(ApiError::SlowDown { .. }) => "refused",
            Some(error) if error.is_refusal() => "refused",
            Some(_) => "failed",
        };
        let port = port.as_str();
        let port = if error.is_none() || self.ports.has(port) { self.ports.label(port) } else { OTHER };
        self.sign_ins.with_label_values(&[port, outcome]).inc();
    }

    fn count_verdict(&self, port: &str, verdict: &message::Verdict, has_deferred: bool) {
        let state = State::from_exact_code(&verdict.state).unwrap_or(State::AskAgain).code();
        self.verdicts.with_label_values(&[port, state]).inc();
        let missing = verdict.unchecked.iter().filter_map(|line| Missing::of(line)).min();
        if let Some(missing) = missing.or(has_deferred.then_some(Missing::Deferred)) {
            self.partial.with_label_values(&[port, state, missing.code()]).inc();
        }
    }

    fn count_partner_failures(&self, port: &str, verdict: &message::Verdict) {
        for (partner, words) in verdict.unchecked.iter().filter_map(|line| partner_gap(line)) {
            if let Some(code) = PARTNER_FAILURES.into_iter().find(|code| spells(words, code)) {
                self.partner_failures.with_label_values(&[port, self.partners.label(partner), code]).inc();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use prometheus::TextEncoder;

    use super::*;
    use crate::services::partners::consult::unchecked;
    use crate::services::partners::status::PartnerStatus;

    fn port(code: &str) -> PortId {
        PortId::new(code).expect("a code")
    }

    /// The series after some counting, without the prefix of their names.
    fn series(count: impl FnOnce(&LaneMetrics)) -> Vec<String> {
        let registry = Registry::default();
        count(&LaneMetrics::new(&registry).expect("distinct names"));
        let text = TextEncoder::new().encode_to_string(&registry.gather()).expect("text");
        text.lines().filter_map(|line| line.strip_prefix("portcullis_")).map(String::from).collect()
    }

    fn verdict(state: &str, unchecked: Vec<String>) -> message::Verdict {
        message::Verdict { state: state.into(), unchecked, ..Default::default() }
    }

    fn answer(verdict: message::Verdict) -> message::InspectResponse {
        message::InspectResponse { unchecked: verdict.unchecked.clone(), verdict: Some(verdict), ..Default::default() }
    }

    fn ncic(status: PartnerStatus) -> Vec<String> {
        unchecked(&["ncic".to_string()], &status).partner_gaps
    }

    #[test]
    fn each_gap_has_its_cause() {
        for (status, missing) in [
            (PartnerStatus::Pending, None),
            (PartnerStatus::CircuitOpen, Some(Missing::Partners)),
            (PartnerStatus::NotCertified, Some(Missing::Permission)),
            (PartnerStatus::Withheld, Some(Missing::Input)),
        ] {
            assert_eq!(Missing::of(&ncic(status)[0]), missing);
        }
        for (line, missing) in [
            (PARTIAL, Missing::Lookouts),
            (NOT_FOR_SYSTEMS, Missing::Permission),
            ("traveller 2: how the document stands is not known", Missing::Documents),
            ("traveller 1: records: one that may concern this traveller could not be read", Missing::Documents),
            ("vehicle: history: earlier crossings could not be read", Missing::History),
            ("traveller 1: birth_date: expected YYYY, YYYY-MM or YYYY-MM-DD", Missing::Input),
        ] {
            assert_eq!(Missing::of(line), Some(missing), "{line}");
        }
    }

    #[test]
    fn a_dead_partner_is_counted_once_with_the_final_verdict() {
        let counted = series(|metrics| {
            metrics.inspected(&port("2504"), &answer(verdict("wait", ncic(PartnerStatus::Pending))));
            metrics.followed(&port("2504"), "go", &verdict("ask-again", ncic(PartnerStatus::CircuitOpen)));
            metrics.inspected(&port("2504"), &answer(verdict("refer", ncic(PartnerStatus::Pending))));
            metrics.followed(&port("2504"), "refer", &verdict("refer", ncic(PartnerStatus::CircuitOpen)));
        });
        let expected = [
            r#"partial_answers_total{missing="partners",port="2504",state="ask-again"} 1"#,
            r#"partner_failures_total{partner="ncic",port="2504",status="circuit-open"} 2"#,
            r#"verdicts_total{port="2504",state="ask-again"} 1"#,
            r#"verdicts_total{port="2504",state="refer"} 1"#,
            r#"verdicts_total{port="2504",state="wait"} 1"#,
        ];
        assert_eq!(counted, expected);
    }

    #[test]
    fn a_check_that_allows_go_is_deferred() {
        let mut answer = answer(verdict("go", Vec::new()));
        answer.unchecked.push("traveller 1: issuer record not checked".into());
        let counted = series(|metrics| metrics.inspected(&port("2504"), &answer));
        assert_eq!(counted[0], r#"partial_answers_total{missing="deferred",port="2504",state="go"} 1"#);
    }

    #[test]
    fn hits_that_do_not_change_the_state_count_like_none() {
        let clear = answer(verdict("go", Vec::new()));
        let mut with_hit = clear.clone();
        with_hit.travellers.push(message::TravellerAnswer { hits: vec![Default::default()], ..Default::default() });
        let counted = |answer: &message::InspectResponse| series(|metrics| metrics.inspected(&port("2504"), answer));
        assert_eq!(counted(&with_hit), counted(&clear));
    }

    #[test]
    fn callers_cannot_add_ports_without_limit() {
        let counted = series(|metrics| {
            metrics.signed_in(&port("2504"), None);
            metrics.signed_in(&port("2504"), Some(&ApiError::Deadline));
            metrics.signed_in(&port("claimed"), Some(&ApiError::NoSession));
        });
        let expected = [
            r#"sign_ins_total{outcome="failed",port="2504"} 1"#,
            r#"sign_ins_total{outcome="ok",port="2504"} 1"#,
            r#"sign_ins_total{outcome="refused",port="other"} 1"#,
        ];
        assert_eq!(counted, expected);

        let counted = series(|metrics| {
            for number in 0..PORTS_MAX + 5 {
                metrics.decided(&port(&number.to_string()), Disposition::Admitted);
            }
        });
        assert_eq!(counted.len(), PORTS_MAX + 1);
        assert!(counted.iter().any(|line| line == r#"decisions_total{disposition="admitted",port="other"} 5"#));
    }
}
