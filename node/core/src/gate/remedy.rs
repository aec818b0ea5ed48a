//! Explains what a refused caller lacks, and which command grants it. The text depends only on the caller's own account
//! and request, never on a record that they cannot see.

use std::borrow::Cow;

use model::access::denial::Denial;
use model::access::function::Function;
use model::access::people::duty::may_hold;
use model::access::principal::Principal;
use model::base::ids::{AgencyId, UserId};
use model::base::time::UnixMillis;
use model::records::record::Dataset;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;

/// Quotes a name as a single shell word.
pub fn word(name: &str) -> Cow<'_, str> {
    match name.chars().all(|it| it.is_ascii_alphanumeric() || "-_.@".contains(it)) {
        true => name.into(),
        false => format!("'{}'", name.replace('\'', r"'\''")).into(),
    }
}

pub fn grant(user: &UserId, function: Function) -> String {
    format!("`portcullis user grant {} --function {function}`", word(user.as_str()))
}

pub fn add_dataset(user: &UserId, dataset: Dataset) -> String {
    let user = word(user.as_str());
    format!("`portcullis access personnel extend {user} --dataset {dataset}`, which an approver repeats with --confirm")
}

/// `term` is the flag that names the function or dataset.
pub fn agree(agency: &AgencyId, term: &str) -> String {
    format!(
        "`portcullis access agreement draft {} NAME {term} ...`, then its review and approval",
        word(agency.as_str())
    )
}

/// The message for the holder of an account that awaits approval.
pub fn not_approved(user: &UserId) -> String {
    let user = word(user.as_str());
    format!("your account is not approved yet. An approver must run `portcullis user approve {user}`")
}

/// The request that was refused.
pub(super) struct Attempt<'a> {
    pub caller: &'a Principal,
    pub is_system: bool,
    pub function: Function,
    /// The dataset of the record to be created, or of a record that the caller sees.
    pub dataset: Option<Dataset>,
    pub now: UnixMillis,
}

impl Attempt<'_> {
    /// The denial's text with what is missing. None if the denial is not about a function or dataset.
    pub(super) fn explain(&self, denial: Denial) -> Option<String> {
        let (caller, function) = (self.caller, self.function);
        let by_agreement = |flag: &str, code: &str| {
            format!("(needed: {code}). To add it: {}", agree(&caller.agency, &format!("--{flag} {code}")))
        };
        let missing = match denial {
            Denial::Function if self.is_system => by_agreement("function", function.code()),
            Denial::Function if may_hold(caller.category, function) => {
                format!("(needed: {function}). To grant it: {}", grant(&caller.user, function))
            }
            Denial::Function | Denial::Duty => {
                format!("(needed: {function}). An account of the category {} cannot use it", caller.category)
            }
            Denial::Transaction => format!("(needed: {function}). To grant it: {}", grant(&caller.user, function)),
            Denial::Agreement => {
                let scope = caller.agreement.as_ref().filter(|it| it.until.is_some_and(|until| self.now < until))?;
                match scope.functions.contains(&function) {
                    true => by_agreement("dataset", self.dataset.filter(|it| !scope.datasets.contains(it))?.code()),
                    false => by_agreement("function", function.code()),
                }
            }
            Denial::Closed => {
                let dataset = self.dataset.filter(|it| !caller.datasets.contains(it))?;
                format!("(needed: {dataset}). To add it: {}", add_dataset(&caller.user, dataset))
            }
            _ => return None,
        };
        Some(format!("{} {missing}", denial.text()))
    }
}

impl Admitted {
    /// The refusal of a call that needs a second function, which the caller lacks.
    pub fn also_needs(&self, function: Function) -> ApiError {
        let detail = self.authorised.as_ref().and_then(|on| {
            let (caller, is_system) = (&on.known.principal, self.is_system());
            Attempt { caller, is_system, function, dataset: None, now: self.at }.explain(Denial::Function)
        });
        ApiError::Denied { denial: Denial::Function, codes: vec![Denial::Function], detail, counts: true }
    }
}

#[cfg(test)]
mod tests {
    use model::access::principal::AgreementScope;

    use super::*;

    fn lee() -> Principal {
        let nobody = Principal::of_nothing(UserId::new("lee").expect("code"), AgencyId::new("FBI").expect("code"));
        Principal { datasets: [Dataset::Tecs].into(), ..nobody }
    }

    fn explained(caller: &Principal, denial: Denial, function: Function, dataset: Option<Dataset>) -> String {
        Attempt { caller, is_system: false, function, dataset, now: UnixMillis(5) }.explain(denial).unwrap_or_default()
    }

    #[test]
    fn a_refusal_names_the_function_or_dataset_and_the_command() {
        let text = explained(&lee(), Denial::Function, Function::CrossingRecord, None);
        assert!(text.ends_with(
            "(needed: crossing-record). To grant it: `portcullis user grant lee --function crossing-record`"
        ));
        let text = explained(&lee(), Denial::Closed, Function::CrossingRecord, Some(Dataset::Bci));
        assert!(
            text.contains("(needed: bci). To add it: `portcullis access personnel extend lee --dataset bci`"),
            "{text}"
        );
        let text = explained(&lee(), Denial::Function, Function::FunctionGrant, None);
        assert!(text.ends_with("the category general cannot use it"), "{text}");
    }

    #[test]
    fn an_outside_agency_is_told_what_its_agreement_lacks() {
        let (until, functions) = (Some(UnixMillis(6)), [Function::CrossingRecord].into());
        let outsider =
            Principal { agreement: Some(AgreementScope { until, functions, ..Default::default() }), ..lee() };
        let text = explained(&outsider, Denial::Agreement, Function::Export, None);
        assert!(text.contains("agreement draft FBI NAME --function export"), "{text}");
        let text = explained(&outsider, Denial::Agreement, Function::CrossingRecord, Some(Dataset::Bci));
        assert!(text.contains("agreement draft FBI NAME --dataset bci"), "{text}");
    }

    #[test]
    fn a_refusal_that_depends_on_a_record_says_nothing_more() {
        for denial in [Denial::LevelThree, Denial::LevelFour, Denial::Owner, Denial::BackgroundType, Denial::Closed] {
            assert_eq!(explained(&lee(), denial, Function::RecordView, Some(Dataset::Tecs)), "", "{denial}");
        }
    }

    #[test]
    fn a_name_cannot_add_to_the_command() {
        assert_eq!((word("ann.lee-2"), word("a';b")), ("ann.lee-2".into(), r"'a'\'';b'".into()));
    }
}
