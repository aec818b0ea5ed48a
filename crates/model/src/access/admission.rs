//! Admission: how much each may ask, and who comes first when more is asked than can be done (threats T02, T07). Pure: time is
//! handed in, in nanoseconds of a clock that never goes back.

mod limit;
mod line;
mod pace;

use std::collections::BTreeMap;

use crate::access::function::Function;
use crate::base::ids::Purpose;
pub use crate::base::limits::Rate;
use crate::base::limits::{RATES_MAX, REFUSAL_RATE};
pub use limit::Limit;
pub use line::{Called, Entry, Line};

/// Nanoseconds.
pub type Nanos = u64;

const MILLISECOND: Nanos = 1_000_000;
const SECOND: Nanos = 1_000 * MILLISECOND;

/// The longest wait of a low-priority request for a permit. It outlasts a slow moment at the lanes.
const LOW_WAIT_MAX: Nanos = 4 * SECOND;

/// An answer is slow if it takes more than this many times the usual time.
const SLOWER_MAX: u64 = 2;

/// The purposes that say where a question is asked.
const SECONDARY: &str = "secondary";

/// What comes before what. The first two have places of their own, so that no flood of questions stalls them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// People, sessions, revocations, the cluster.
    Control,
    /// Changes of lookouts and overrides: they wait for a log and not for a processor.
    Write,
    /// Questions at the lane.
    Primary,
    /// Questions at secondary inspection.
    Secondary,
    /// Questions at the desk, and reading.
    Subject,
    /// Files of questions, lists, comparisons; and who says himself that he can wait.
    Batch,
}

impl Priority {
    /// All, the first first.
    pub const ALL: [Self; 6] = [Self::Control, Self::Write, Self::Primary, Self::Secondary, Self::Subject, Self::Batch];

    /// The priority of what needs a function; None is what needs a certificate or a session alone. Who gives way lowers
    /// his own question, and nobody can raise one.
    pub fn of(function: Option<Function>, purpose: &Purpose, gives_way: bool) -> Self {
        use Function as F;
        let Some(function) = function else { return Self::Control };
        match function {
            F::PrimaryQuery | F::SubjectQuery | F::NcicQuery if gives_way => Self::Batch,
            F::PrimaryQuery => Self::Primary,
            F::SubjectQuery | F::NcicQuery if purpose.as_str() == SECONDARY => Self::Secondary,
            F::SubjectQuery
            | F::NcicQuery
            | F::RecordView
            | F::RecordHistory
            | F::RecordList
            | F::OverrideList
            | F::QueryHistory
            | F::AuditRead
            | F::Print
            | F::DisclosureCase
            | F::DisclosureApprove
            | F::DisclosureRead => Self::Subject,
            F::BatchVetting | F::ListImport | F::DocumentFeed | F::MatchingCompare | F::Export | F::FindingsRead => {
                Self::Batch
            }
            F::LookoutCreate
            | F::LookoutUpdate
            | F::LookoutRemove
            | F::LookoutApprove
            | F::IslandAuthorise
            | F::OverrideRecord
            | F::OverrideEnd
            | F::RecordCreate
            | F::RecordUpdate
            | F::RecordRemove
            | F::CrossingRecord
            | F::CaseWrite
            | F::CaseApprove
            | F::ManifestSubmit
            | F::LegalHold => Self::Write,
            F::SecondaryInspect => Self::Secondary,
            F::RedressCase | F::ManifestView => Self::Subject,
            F::ManagementReport | F::RetentionManage | F::InterfaceExchange => Self::Batch,
            F::MatchingPolicies
            | F::ClusterStatus
            | F::ClusterAdministration
            | F::UserRequest
            | F::UserApprove
            | F::StandingRecord
            | F::UserCertify
            | F::UserSuspend
            | F::UserReinstate
            | F::UserClose
            | F::UserView
            | F::FunctionGrant
            | F::AgencyAdministration
            | F::AgreementDraft
            | F::AgreementReview
            | F::AgreementApprove
            | F::MemorandumAccept
            | F::AccessPolicies
            | F::ReferenceTables
            | F::InterfaceManage
            | F::SessionEnd => Self::Control,
        }
    }

    /// Its name in metrics.
    pub fn code(self) -> &'static str {
        match self {
            Self::Control => "control",
            Self::Write => "write",
            Self::Primary => "primary",
            Self::Secondary => "secondary",
            Self::Subject => "subject",
            Self::Batch => "batch",
        }
    }

    /// How long one waits for a place: at first, so that a burst passes; and once the queue has not been empty for as long,
    /// so that a queue that stands makes nobody late. None: as long as it takes.
    fn patience(self) -> Option<(Nanos, Nanos)> {
        match self {
            Self::Primary | Self::Secondary => Some((SECOND, 400 * MILLISECOND)),
            Self::Subject => Some((LOW_WAIT_MAX, LOW_WAIT_MAX / 2)),
            Self::Control | Self::Write | Self::Batch => None,
        }
    }

    /// The longest wait for a place of a request by itself, if there is one. A row of a stream waits as long as it takes.
    pub fn wait_max(self) -> Option<Nanos> {
        match self {
            Self::Batch => Some(LOW_WAIT_MAX),
            _ => self.patience().map(|(first, _)| first),
        }
    }

    /// When who found no place may come again: the later, the more can wait. Each attempt that is refused costs work, too.
    pub fn come_again(self) -> Nanos {
        match self {
            Self::Control | Self::Write | Self::Primary => 500 * MILLISECOND,
            Self::Secondary => SECOND,
            Self::Subject | Self::Batch => 2 * SECOND,
        }
    }

    /// Of so many places, how many it and all after it may hold: a rest is always left to those before it.
    fn share(self, limit: usize, beside_lanes: bool) -> usize {
        let share = match self {
            Self::Control | Self::Write | Self::Primary => limit,
            Self::Secondary => limit * 7 / 8,
            Self::Subject => limit * 3 / 4,
            Self::Batch if beside_lanes => limit / 4,
            Self::Batch => limit / 2,
        };
        share.max(1)
    }
}

/// A bucket of tokens for each key. Each is one number: when it would be full but for what was taken.
#[derive(Debug, Clone)]
pub struct Buckets<K> {
    interval: Nanos,
    tolerance: Nanos,
    max: usize,
    full_at: BTreeMap<K, Nanos>,
}

impl<K: Ord + Clone> Buckets<K> {
    /// Buckets of a rate, for so many keys at most.
    pub fn new(rate: Rate, max: usize) -> Self {
        Self::each(SECOND / u64::from(rate.per_second.max(1)), rate.burst, max)
    }

    /// Buckets that get a token each time this has passed, and hold so many.
    pub fn each(interval: Nanos, burst: u32, max: usize) -> Self {
        let interval = interval.max(1);
        let tolerance = interval.saturating_mul(u64::from(burst.max(1)) - 1);
        Self { interval, tolerance, max: max.max(1), full_at: BTreeMap::new() }
    }

    /// After which time there is a token.
    pub fn wait(&self, key: &K, now: Nanos) -> Nanos {
        let full_at = self.full_at.get(key).copied().unwrap_or(0);
        full_at.saturating_sub(now.saturating_add(self.tolerance))
    }

    /// Takes a token that is there within this time and says when it is; otherwise nothing is taken.
    pub fn take(&mut self, key: &K, now: Nanos, within: Nanos) -> Result<Nanos, Nanos> {
        let full_at = self.full_at.get(key).copied().unwrap_or(0).max(now);
        let wait = self.wait(key, now);
        if wait > within {
            return Err(wait);
        }
        self.make_room(key, now);
        self.full_at.insert(key.clone(), full_at.saturating_add(self.interval));
        Ok(wait)
    }

    /// Buckets that are full say nothing and go first; then the fullest, which loses least by being forgotten.
    fn make_room(&mut self, key: &K, now: Nanos) {
        if self.full_at.len() < self.max || self.full_at.contains_key(key) {
            return;
        }
        self.full_at.retain(|_, full_at| *full_at > now);
        if self.full_at.len() >= self.max
            && let Some(fullest) = self.full_at.iter().min_by_key(|(_, full_at)| **full_at).map(|(key, _)| key.clone())
        {
            self.full_at.remove(&fullest);
        }
    }

    /// Buckets that are kept.
    pub fn len(&self) -> usize {
        self.full_at.len()
    }

    /// Whether none is kept.
    pub fn is_empty(&self) -> bool {
        self.full_at.is_empty()
    }
}

/// What each owes for requests that were refused unread, and how slowly he is listened to for it.
#[derive(Debug, Clone)]
pub struct Debts<K>(Buckets<K>);

/// A pause is this part of the debt. All of it would leave none, and what piled up meanwhile would come at once.
const PAUSE_PART: u64 = 8;
/// Shorter than a client waits for a sign of life: a new connection costs more than a slow one.
const PAUSE_MAX: Nanos = 2 * SECOND;

impl<K: Ord + Clone> Default for Debts<K> {
    fn default() -> Self {
        Self(Buckets::new(REFUSAL_RATE, RATES_MAX))
    }
}

impl<K: Ord + Clone> Debts<K> {
    /// Counts a refusal.
    pub fn refused(&mut self, who: &K, now: Nanos) {
        // Beyond the longest pause a debt grows no more, so that who stops is soon heard again.
        let _ = self.0.take(who, now, PAUSE_MAX * PAUSE_PART);
    }

    /// The pause between two small reads from him; 0: he is read like anybody.
    pub fn pause(&self, who: &K, now: Nanos) -> Nanos {
        (self.0.wait(who, now) / PAUSE_PART).min(PAUSE_MAX)
    }
}

#[cfg(test)]
#[path = "admission_test.rs"]
mod tests;
