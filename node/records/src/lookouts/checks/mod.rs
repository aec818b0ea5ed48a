//! Reads that make lookouts safer: duplicates of a new one, a trial of a change, and the encounters of a stored one.

mod answer;
mod candidates;
mod duplicates;
mod encounters;
mod follow_ups;
mod lane;
mod listings;
mod trial;
mod visit;

use model::access::function::Function;
use model::audit::event::{EventKind, Term};
use model::identity::ssn;
use model::records::lookout::{DocumentKind, Lookout};
use model::records::record::Dataset;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::audit_log::visibility::UNSAVED_LEVEL;
use node_core::services::requests::Call;
use node_core::services::requests::terms::{number, stated};
use proto::v1 as message;

use crate::lookouts::LookoutService;

/// Auditors see the results of a look-back only if they see its lookout, so a trial without one is of another kind.
const TRIAL: Call = Call::new("lookout_trial", EventKind::LookBack, Function::QueryHistory);
const TRIAL_OF_NEW: Call = Call { kind: EventKind::QueryHistory, ..TRIAL };

/// The values of each field of unsaved content that are audited, and compared with other lookouts.
const VALUES_MAX: usize = 8;
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

rpcs! { lookout_checks_server::LookoutChecks for LookoutService, |service, admitted, call, it| {
    duplicates as DUPLICATES: Call::new("lookout_duplicates", EventKind::SubjectQuery, Function::SubjectQuery),
        audit (unsaved_terms(it.lookout.as_ref(), &it.level))
        => service.find_duplicates(admitted, it).await;
    trial: trial_call(it),
        audit (trial_terms(it))
        => service.run_trial(admitted, it).await;
    encounters as ENCOUNTERS: Call::new("lookout_encounters", EventKind::LookBack, Function::RecordView),
        audit ["lookout" = it.id.clone(), "page_token" = it.page_token.clone()]
        => service.list_encounters(admitted, it).await;
} }

fn trial_call(request: &message::LookoutTrialRequest) -> Call {
    if request.id.is_empty() { TRIAL_OF_NEW } else { TRIAL }
}

fn trial_terms(request: &message::LookoutTrialRequest) -> Vec<Term> {
    let message::LookoutTrialRequest { id, lookout, level, days, page_token, .. } = request;
    let mut terms = stated([("lookout", id.clone()), ("days", number(*days)), ("page_token", page_token.clone())]);
    terms.extend(unsaved_terms(lookout.as_ref(), level));
    terms
}

/// What unsaved content searches for.
fn unsaved_terms(lookout: Option<&message::Lookout>, level: &str) -> Vec<Term> {
    let Some(lookout) = lookout else { return Vec::new() };
    let masked = |document: &message::Document| match DocumentKind::from_code(&document.kind) {
        Some(DocumentKind::SocialSecurity) => ssn::shown(&document.number),
        _ => ssn::guarded(&document.number),
    };
    let fields: [(&str, Vec<String>); 5] = [
        ("name", lookout.names.iter().map(|it| it.full.clone()).collect()),
        ("birth_date", lookout.birth_dates.clone()),
        ("document", lookout.documents.iter().map(masked).collect()),
        ("plate", lookout.plates.iter().map(|it| it.number.clone()).collect()),
        ("registration", lookout.registrations.iter().map(|it| it.number.clone()).collect()),
    ];
    let level = if level.is_empty() { "not given" } else { level };
    let mut terms = vec![(UNSAVED_LEVEL, level.to_string())];
    for (field, values) in fields {
        terms.extend(values.into_iter().take(VALUES_MAX).map(|value| (field, value)));
    }
    stated(terms)
}

/// Whether only its name can lead to a traveller who shows none of its numbers.
fn lacks_birth_date(lookout: &Lookout) -> bool {
    !lookout.names.is_empty()
        && !lookout.birth_dates.iter().any(|date| date.from.day().is_some() && date.to.is_none() && !date.circa)
}

fn lacks_dataset(admitted: &Admitted, dataset: Dataset) -> bool {
    admitted.authorised.as_ref().is_some_and(|on| !on.known.principal.datasets.contains(&dataset))
}

impl LookoutService {
    /// The caller with a further function that the request needs.
    fn also_with(&self, admitted: &Admitted, function: Function) -> Result<Admitted, ApiError> {
        self.gate.also_as(admitted, function).ok_or_else(|| admitted.also_needs(function))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsaved_content_is_audited_with_its_level_and_without_a_social_security_number() {
        let document =
            message::Document { kind: "social-security".into(), number: "123456789".into(), ..Default::default() };
        let lookout = message::Lookout { documents: vec![document; 20], ..Default::default() };
        let terms = unsaved_terms(Some(&lookout), "");
        assert_eq!((terms[0].field.as_str(), terms[0].value.as_str()), (UNSAVED_LEVEL, "not given"));
        assert_eq!((terms.len(), terms[1].value.as_str()), (1 + VALUES_MAX, "***-**-6789"));
        assert!(unsaved_terms(None, "4").is_empty());
    }
}
