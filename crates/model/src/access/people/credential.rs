//! Credentials for users without their own certificate: a password and one-time codes, with a lockout that affects only
//! password log-on (T12). Both factors are encrypted. Nodes decrypt and verify them, and the directory compares the
//! time steps of codes so that none is used twice.

use serde::{Deserialize, Serialize};

use crate::access::people::Ceremony;
use crate::access::people::agency::check_count;
use crate::access::principal::Category;
use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::UserId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::limits::FACTOR_BYTES_MAX;
use crate::base::time::UnixMillis;
use crate::crypto::merkle::Hash;
use crate::crypto::sealed::Sealed;
use crate::crypto::totp;

/// Failures within this time are counted together (AC-7).
pub const FAILURES_WINDOW_MS: u64 = 15 * 60 * 1_000;
/// How long an enrolment secret is valid.
pub const ENROLMENT_MS: u64 = 72 * 60 * 60 * 1_000;

/// The number of failures that locks password log-on.
pub fn failures_max(category: Category) -> usize {
    match category {
        Category::General | Category::Supervisor => 5,
        Category::ControlOfficer | Category::Maintenance | Category::SecurityAdministrator => 3,
    }
}

crate::coded! {
    /// Why a password log-on failed. Only the audit log records this; the caller always gets the same message.
    pub enum LogOnFault {
        1 "unknown-account" => Unknown,
        2 "wrong-password" => Password,
        3 "wrong-code" => Code,
        4 "used-code" => Used,
        5 "path-locked" => Locked,
        /// The verified factors have been replaced, or were verified too long ago.
        6 "stale-proof" => Stale,
        7 "wrong-enrolment" => Enrolment,
    }
}

impl LogOnFault {
    /// Whether it counts towards the lockout. Failures that guessing cannot cause do not.
    pub fn counts(self) -> bool {
        matches!(self, Self::Password | Self::Code | Self::Used)
    }
}

/// The message for every failure.
pub const LOG_ON_REFUSED: &str = "no log-on by this user, password and code: a code works once, and after several failures your control \
                                  officer must open this way again (`portcullis user unlock`)";

/// A one-time secret, issued by a control officer, with which a user sets their first factors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enrolment {
    /// SHA-256 of the SHA-256 of the secret.
    pub digest: Hash,
    pub until: UnixMillis,
}

/// The two factors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Factors {
    /// The slow hash of the password, as a PHC string.
    pub password: Sealed,
    /// The one-time code secret, a `CodeSecret`.
    pub codes: Sealed,
    pub set: UnixMillis,
}

/// What a node has verified: both factors of this version, and the time step of the code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proven {
    pub version: u64,
    pub step: u64,
}

/// The password log-on state of one account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credential {
    pub user: UserId,
    pub enrolment: Option<Enrolment>,
    pub factors: Option<Factors>,
    /// The time step of the last accepted code. Codes of this and earlier steps are refused.
    pub last_step: u64,
    /// Failures that still count, oldest first. A log-on clears them, and the lockout bounds their number.
    pub failures: Vec<UnixMillis>,
    pub locked: Option<UnixMillis>,
    /// Incremented whenever the factors change.
    pub version: u64,
}

impl Stored for Credential {
    const TAG: u16 = 38;
    const VERSION: u8 = 1;
}

impl Credential {
    /// The initial state, without factors or failures.
    pub fn none(user: UserId) -> Self {
        Self { user, enrolment: None, factors: None, last_step: 0, failures: Vec::new(), locked: None, version: 0 }
    }

    /// Counts a failure, and returns whether it causes a lockout.
    pub fn failed(&mut self, category: Category, now: UnixMillis) -> bool {
        if self.locked.is_some() {
            return false;
        }
        self.failures.retain(|at| now.since(*at) < FAILURES_WINDOW_MS);
        self.failures.push(now);
        let locks = self.failures.len() >= failures_max(category);
        if locks {
            self.locked = Some(now);
        }
        locks
    }

    /// Accepts a node's verification. Each code is accepted only once across all nodes.
    pub fn take(&mut self, proven: Proven, now: UnixMillis) -> Result<(), LogOnFault> {
        if self.locked.is_some() && !planted(KnownBug::RightPasswordOpensTheLock) {
            return Err(LogOnFault::Locked);
        }
        if self.factors.is_none() || self.version != proven.version || !totp::is_near(proven.step, now) {
            return Err(LogOnFault::Stale);
        }
        let accepts_reuse = proven.step == self.last_step && planted(KnownBug::UsedCodeTakenAgain);
        if proven.step <= self.last_step && !accepts_reuse {
            return Err(LogOnFault::Used);
        }
        self.last_step = proven.step;
        self.failures.clear();
        Ok(())
    }

    /// Consumes an enrolment secret. Its issuer vouches for the user, so this also lifts a lockout.
    pub fn enrol(&mut self, proof: &Hash, now: UnixMillis) -> Result<(), LogOnFault> {
        let good = self.enrolment.as_ref().is_some_and(|enrolment| {
            now < enrolment.until && Ceremony { digest: enrolment.digest }.is_proven_by(proof)
        });
        if !good {
            return Err(LogOnFault::Enrolment);
        }
        self.enrolment = None;
        self.open();
        Ok(())
    }

    /// Replaces the factors. Codes that were already used stay used.
    pub fn set(&mut self, password: Sealed, codes: Option<Sealed>, now: UnixMillis) -> Result<(), Invalid> {
        let missing = || Invalid::new("codes", "are missing: there are none yet".into());
        let current_codes = || self.factors.as_ref().map(|factors| factors.codes.clone());
        let codes = codes.or_else(current_codes).ok_or_else(missing)?;
        check_count("password", password.ciphertext.len(), FACTOR_BYTES_MAX)?;
        check_count("codes", codes.ciphertext.len(), FACTOR_BYTES_MAX)?;
        self.factors = Some(Factors { password, codes, set: now });
        self.version += 1;
        Ok(())
    }

    /// Lifts a lockout.
    pub fn open(&mut self) {
        self.failures.clear();
        self.locked = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const NOW: u64 = 1_800_000_000_000;

    fn credential() -> Credential {
        Credential::none(UserId::new("u").expect("code"))
    }

    fn sealed() -> Sealed {
        Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: vec![1] }
    }

    /// Each case has failure times in milliseconds from the first, and the failure that causes the lockout.
    #[test]
    fn t12_failures_lock_by_their_number_within_a_window() {
        let table: [(Category, &[u64], Option<usize>); 7] = [
            (Category::General, &[0, 1, 2, 3], None),
            (Category::General, &[0, 1, 2, 3, 4], Some(4)),
            (Category::Supervisor, &[0, 1, 2, 3, FAILURES_WINDOW_MS - 1], Some(4)),
            (Category::General, &[0, 1, 2, 3, FAILURES_WINDOW_MS], None),
            (Category::ControlOfficer, &[0, 1, FAILURES_WINDOW_MS - 1], Some(2)),
            (Category::Maintenance, &[0, 1, FAILURES_WINDOW_MS], None),
            (Category::SecurityAdministrator, &[0, 0, 0], Some(2)),
        ];
        for (category, times, locks) in table {
            let mut credential = credential();
            let found = times.iter().position(|at| credential.failed(category, UnixMillis(NOW + at)));
            assert_eq!(found, locks, "{category}: {times:?}");
            assert_eq!(credential.locked.is_some(), locks.is_some());
        }
    }

    #[test]
    fn a_lockout_stays_until_it_is_lifted_and_a_successful_log_on_clears_failures() {
        let mut credential = credential();
        credential.set(sealed(), Some(sealed()), UnixMillis(NOW)).expect("sets");
        let proven = |steps: u64| Proven { version: 1, step: totp::step_of(UnixMillis(NOW)) + steps };
        for _ in 0..4 {
            assert!(!credential.failed(Category::General, UnixMillis(NOW)));
        }
        assert_eq!(credential.take(proven(0), UnixMillis(NOW)), Ok(()));
        for _ in 0..4 {
            assert!(!credential.failed(Category::General, UnixMillis(NOW)));
        }
        assert!(credential.failed(Category::General, UnixMillis(NOW)));
        let later = UnixMillis(NOW + 10 * FAILURES_WINDOW_MS);
        let fresh = Proven { version: 1, step: totp::step_of(later) };
        assert_eq!(credential.take(fresh, later), Err(LogOnFault::Locked), "a lockout does not expire");
        credential.open();
        assert_eq!(credential.take(fresh, later), Ok(()));
    }

    #[test]
    fn an_old_proof_or_one_for_replaced_factors_is_refused() {
        let mut credential = credential();
        let now = UnixMillis(NOW);
        let step = totp::step_of(now);
        assert_eq!(credential.take(Proven { version: 0, step }, now), Err(LogOnFault::Stale), "no factors are set");
        credential.set(sealed(), Some(sealed()), now).expect("sets");
        assert_eq!(credential.take(Proven { version: 0, step }, now), Err(LogOnFault::Stale));
        for far in [step - 4, step + 4] {
            assert_eq!(credential.take(Proven { version: 1, step: far }, now), Err(LogOnFault::Stale));
        }
        assert!(Credential::none(credential.user.clone()).set(sealed(), None, now).is_err(), "codes are required");
    }

    #[test]
    fn an_enrolment_secret_is_valid_once_and_for_three_days() {
        let mut credential = credential();
        let (proof, until) = (crate::access::people::founding::proof(b"secret"), UnixMillis(NOW + ENROLMENT_MS));
        credential.enrolment = Some(Enrolment { digest: Ceremony::of(b"secret").digest, until });
        assert_eq!(credential.enrol(&[0; 32], UnixMillis(NOW)), Err(LogOnFault::Enrolment));
        assert_eq!(credential.clone().enrol(&proof, until), Err(LogOnFault::Enrolment), "the secret has expired");
        credential.locked = Some(UnixMillis(NOW));
        assert_eq!(credential.enrol(&proof, UnixMillis(until.0 - 1)), Ok(()));
        assert_eq!((credential.locked, credential.enrolment.clone()), (None, None));
        assert_eq!(credential.enrol(&proof, UnixMillis(NOW)), Err(LogOnFault::Enrolment), "already used");
    }

    proptest! {
        /// In any order and on any number of nodes, no time step is accepted twice or after a later one.
        #[test]
        fn t11_a_code_is_accepted_once(attempts in proptest::collection::vec((0u64..7, 0u64..4), 0..40)) {
            let mut credential = credential();
            credential.set(sealed(), Some(sealed()), UnixMillis(NOW)).expect("sets");
            let first = totp::step_of(UnixMillis(NOW));
            let mut accepted: Vec<u64> = Vec::new();
            for (step, late) in attempts {
                let step = first + step;
                if credential.take(Proven { version: 1, step }, UnixMillis((step + late) * totp::STEP_MS)).is_ok() {
                    prop_assert!(accepted.iter().all(|before| *before < step), "{accepted:?} and {step}");
                    accepted.push(step);
                }
            }
        }
    }
}
