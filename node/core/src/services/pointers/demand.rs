//! Whether an agreement gives a small cluster a reason to keep pointers (decision 170).

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use model::access::function::Function;
use model::access::people::AgreementStage;
use model::access::people::agreement::AgreementTerms;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::cluster::level::Level;
use model::records::record::{AccessLevel, Dataset};
use model::storage::tables::AGREEMENTS;
use raft::group::Group;
use tokio::time::Instant;

use crate::records::CROSSINGS;

/// The agreements are read at most this often, and only if the directory has changed.
const REREAD_AFTER: Duration = Duration::from_secs(1);

/// The cached answer.
#[derive(Default)]
pub(super) struct Demand(Mutex<Option<Known>>);

struct Known {
    at: Instant,
    /// The directory's log index.
    applied: u64,
    exists: bool,
}

impl Demand {
    /// Whether an agreement lets officers or systems inspect without seeing all agencies' records. Nobody else can lack
    /// level 1 at a lane: a person without an accepted investigation may make no call.
    pub fn exists(&self, directory: &Group, now: UnixMillis) -> bool {
        if !may_start(directory.machine().level()) {
            return false;
        }
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let applied = directory.machine().progress_now().applied;
        if known.as_ref().is_none_or(|it| it.applied != applied && it.at.elapsed() >= REREAD_AFTER)
            && let Ok(agreements) = directory.read(|state| AGREEMENTS.scan(state.0).values(usize::MAX))
        {
            let exists = agreements.iter().any(|it| needs_pointers(it.stage, &it.terms, now));
            *known = Some(Known { at: Instant::now(), applied, exists });
        }
        known.as_ref().is_some_and(|it| it.exists)
    }
}

/// Whether no node runs a release that would follow a small cluster's pointers for every caller, and might not store
/// those of a refusal at once. The change came with this feature's level.
fn may_start(level: Level) -> bool {
    level.has(Feature::HistoryRechecks)
}

/// An agreement counts from its approval, so that the pointers can be ready when it takes effect.
fn needs_pointers(stage: AgreementStage, terms: &AgreementTerms, now: UnixMillis) -> bool {
    stage == AgreementStage::Approved
        && now < terms.expires
        && terms.functions.contains(&Function::PrimaryQuery)
        && !terms.levels.contains(&AccessLevel::One)
        && [CROSSINGS, Dataset::Apis, Dataset::Niis].iter().any(|it| terms.datasets.contains(it))
}

#[cfg(test)]
mod tests {
    use model::access::people::AgreementKind;

    use super::*;

    #[test]
    fn an_agreement_starts_no_pointers_before_the_upgrade_is_finished() {
        assert!(!may_start(Level::NATIONAL) && may_start(Level::INTEGRITY));
    }

    #[test]
    fn only_an_approved_agreement_for_lanes_without_level_one_needs_pointers() {
        let (approved, now) = (AgreementStage::Approved, UnixMillis(5));
        let terms = AgreementTerms {
            kind: AgreementKind::Moa,
            functions: [Function::PrimaryQuery].into(),
            datasets: [CROSSINGS].into(),
            levels: [AccessLevel::Three].into(),
            redissemination: false,
            authority: String::new(),
            systems: Default::default(),
            effective: UnixMillis(7),
            expires: UnixMillis(9),
        };
        assert!(needs_pointers(approved, &terms, now));
        for stage in [AgreementStage::Drafted, AgreementStage::Reviewed, AgreementStage::Ended] {
            assert!(!needs_pointers(stage, &terms, now), "{stage:?}");
        }
        for other in [
            AgreementTerms { expires: now, ..terms.clone() },
            AgreementTerms { functions: [Function::SubjectQuery].into(), ..terms.clone() },
            AgreementTerms { levels: [AccessLevel::One, AccessLevel::Three].into(), ..terms.clone() },
            AgreementTerms { datasets: [Dataset::Tecs].into(), ..terms.clone() },
        ] {
            assert!(!needs_pointers(approved, &other, now), "{other:?}");
        }
    }
}
