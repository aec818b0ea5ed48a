//! Hashes passwords on a few threads, and is the only place that decrypts log-on factors. A hash deliberately takes
//! tens of milliseconds of CPU, so both concurrency and the queue are bounded.

use std::sync::Arc;
use std::time::Duration;

use argon2::{Algorithm, Argon2, Params, PasswordHasher, PasswordVerifier, Version};
use model::access::people::Party;
use model::access::people::credential::Factors;
use model::base::codec;
use model::base::ids::{RequestId, UserId};
use model::crypto::password::Password;
use model::crypto::totp::{CodeDigest, CodeSecret, SECRET_BYTES};
use model::keys::seal::{Scope, SealError, Sealed};
use prometheus::IntGauge;
use raft::metrics::Registry;
use tokio::sync::Semaphore;

use crate::keys::Keys;
use crate::runtime::env::Work;
use crate::runtime::error::{ApiError, BUSY};

/// The maximum number of passwords that may wait to be hashed.
pub const WAITING_MAX: i64 = 256;
/// Memory, passes and lanes: OWASP's minimum for argon2id.
const MEMORY_KIB: u32 = 19 * 1_024;
const PASSES: u32 = 2;
const LANES: u32 = 1;
const SALT_BYTES: usize = 16;

/// A dummy hash of an unknown password, checked when an account has none so that the timing is the same.
const DUMMY_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$bm9ib2R5cyBwYXNzd29yZA$aW4gdHJ1dGggaXQgaXMgdGhlIGhhc2ggb2Ygbm9vbmU";

/// The permits for hashing. Clones share them.
#[derive(Clone)]
pub struct Hashing {
    permits: Arc<Semaphore>,
    waiting: IntGauge,
}

impl Hashing {
    /// Allows `permits` concurrent hashes.
    pub fn new(permits: usize, registry: &Registry) -> Result<Self, prometheus::Error> {
        let waiting = registry.gauge("portcullis_passwords_waiting", "Passwords waiting to be hashed.")?;
        Ok(Self { permits: Arc::new(Semaphore::new(permits.max(1))), waiting })
    }

    async fn run<T: Send + 'static>(
        &self,
        work: Work,
        within: Duration,
        hash: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        if self.waiting.get() >= WAITING_MAX {
            return Err(ApiError::Overloaded { again: BUSY });
        }
        self.waiting.inc();
        let waits = DecrementOnDrop(&self.waiting);
        let permit = tokio::time::timeout(within, self.permits.clone().acquire_owned()).await;
        let permit = permit.ok().and_then(Result::ok).ok_or(ApiError::Overloaded { again: BUSY })?;
        drop(waits);
        // The permit moves with the work, because hashing continues even if the caller is gone.
        let hashed = move || {
            let _permit = permit;
            hash()
        };
        work.run(hashed).await.ok_or_else(|| ApiError::Internal("hashing a password failed".into()))
    }
}

struct DecrementOnDrop<'a>(&'a IntGauge);

impl Drop for DecrementOnDrop<'_> {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Hashes, verifies, encrypts and decrypts log-on factors.
#[derive(Clone)]
pub struct Passwords {
    keys: Keys,
    work: Work,
    hashing: Hashing,
}

/// A new password's hash, encrypted and in plain form. The plain hash identifies a repeated request.
pub struct NewPassword {
    pub sealed: Sealed,
    pub hash: String,
}

impl Passwords {
    pub fn new(keys: Keys, work: Work, hashing: Hashing) -> Self {
        Self { keys, work, hashing }
    }

    /// Verifies a password. Without factors it returns false, and takes equally long.
    pub async fn is_right(
        &self,
        user: &UserId,
        password: &Password,
        factors: Option<&Factors>,
        within: Duration,
    ) -> Result<bool, ApiError> {
        let hash = match factors {
            None => DUMMY_HASH.to_string(),
            Some(factors) => {
                let hash = self.keys.open(Scope::Password(object(user)), &factors.password).map_err(broken)?;
                String::from_utf8(hash).map_err(|_| ApiError::Internal("a password hash is not valid text".into()))?
            }
        };
        let peppered = self.keys.ring().pepper(password);
        self.hashing.run(self.work, within, move || Argon2::default().verify_password(&peppered, &*hash).is_ok()).await
    }

    /// The one-time code secret of these factors.
    pub fn codes(&self, user: &UserId, factors: &Factors) -> Result<CodeSecret, ApiError> {
        let plain = self.keys.open(Scope::Codes(object(user)), &factors.codes).map_err(broken)?;
        codec::decode(&plain).map_err(|error| ApiError::Internal(error.to_string()))
    }

    /// The hash of a new password, the same at each attempt of its request.
    pub async fn set(
        &self,
        user: &UserId,
        request: RequestId,
        password: &Password,
        within: Duration,
    ) -> Result<NewPassword, ApiError> {
        let ring = self.keys.ring();
        let (peppered, salt) = (ring.pepper(password), ring.drawn("salt", user, request));
        let hash = self.hashing.run(self.work, within, move || {
            let hashed = hasher()?.hash_password_with_salt(&peppered, &salt[..SALT_BYTES]);
            hashed.map(|hash| hash.to_string()).map_err(|error| ApiError::Internal(error.to_string()))
        });
        let hash = hash.await??;
        Ok(NewPassword { sealed: self.seal(Scope::Password(object(user)), hash.as_bytes())?, hash })
    }

    /// A new one-time code secret and its encrypted form. It is the same at each attempt of a request.
    pub fn new_codes(&self, user: &UserId, request: RequestId) -> Result<(CodeSecret, Sealed), ApiError> {
        let drawn = self.keys.ring().drawn("codes", user, request);
        let mut key = [0; SECRET_BYTES];
        key.copy_from_slice(&drawn[..SECRET_BYTES]);
        let secret = CodeSecret::new(CodeDigest::Sha1, key);
        let plain = codec::encode(&secret).map_err(|error| ApiError::Internal(error.to_string()))?;
        Ok((secret, self.seal(Scope::Codes(object(user)), &plain)?))
    }

    fn seal(&self, scope: Scope, plain: &[u8]) -> Result<Sealed, ApiError> {
        self.keys.seal(scope, plain).map_err(broken)
    }
}

fn hasher() -> Result<Argon2<'static>, ApiError> {
    let params = Params::new(MEMORY_KIB, PASSES, LANES, None).map_err(|error| ApiError::Internal(error.to_string()))?;
    Ok(Argon2::new(Algorithm::Argon2id, Version::V0x13, params))
}

fn object(user: &UserId) -> model::base::ids::RecordId {
    Party::User(user.clone()).object()
}

fn broken(error: SealError) -> ApiError {
    ApiError::Internal(format!("factors of log-on: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::base::time::UnixMillis;
    use model::keys::seal::Keyring;

    const LONG: Duration = Duration::from_secs(60);

    fn passwords(key: u8) -> Passwords {
        let hashing = Hashing::new(1, &Registry::default()).expect("registers");
        Passwords::new(Keys::for_records(Keyring::single(1, [key; 32])), Work::Threads, hashing)
    }

    fn typed(text: &str) -> Password {
        Password::new("password", text).expect("short")
    }

    async fn factors(of: &Passwords, user: &UserId, request: u8) -> (Factors, String) {
        let request = RequestId([request; 16]);
        let set = of.set(user, request, &typed("teal umbrella quarrels"), LONG).await.expect("hashes");
        let (_, codes) = of.new_codes(user, request).expect("draws");
        (Factors { password: set.sealed, codes, set: UnixMillis(0) }, set.hash)
    }

    #[tokio::test]
    async fn a_password_is_bound_to_its_user_and_key_and_retries_are_deterministic() {
        let (service, user) = (passwords(3), UserId::new("officer").expect("code"));
        let (set, hash) = factors(&service, &user, 1).await;
        assert!(hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{hash}");
        assert_eq!(factors(&service, &user, 1).await.1, hash);
        assert_ne!(factors(&service, &user, 2).await.1, hash, "another salt");
        let right =
            async |of: &Passwords, user: &UserId, text: &str| of.is_right(user, &typed(text), Some(&set), LONG).await;
        assert!(right(&service, &user, "teal umbrella quarrels").await.expect("opens"));
        assert!(!right(&service, &user, "teal umbrella quarrel").await.expect("opens"));
        let other = UserId::new("other").expect("code");
        assert!(
            right(&service, &other, "teal umbrella quarrels").await.is_err(),
            "the factors are bound to their user"
        );
        // A stolen hash is useless without the key: the same password fails under another key.
        let sealed = passwords(4).seal(Scope::Password(object(&user)), hash.as_bytes()).expect("seals");
        let stolen = Factors { password: sealed, ..set.clone() };
        let tried = passwords(4).is_right(&user, &typed("teal umbrella quarrels"), Some(&stolen), LONG).await;
        assert!(!tried.expect("opens"));
        let code = service.codes(&user, &set).expect("opens").code(7);
        assert_eq!(service.new_codes(&user, RequestId([1; 16])).expect("draws").0.code(7), code);
    }

    /// The timing of a refusal must not reveal which user names exist.
    #[tokio::test]
    async fn t12_an_account_without_a_password_is_checked_against_a_hash_of_equal_cost() {
        let (service, user) = (passwords(3), UserId::new("officer").expect("code"));
        let (set, hash) = factors(&service, &user, 1).await;
        assert!(
            argon2::PasswordHash::new(DUMMY_HASH).is_ok(),
            "the dummy hash must parse, or the check would end early"
        );
        // What determines the work: algorithm, version, cost, and the lengths of salt and hash.
        let cost = |hash: &str| {
            let parts: Vec<String> = hash.split('$').map(str::to_string).collect();
            (parts[..4].to_vec(), parts[4..].iter().map(String::len).collect::<Vec<_>>())
        };
        assert_eq!(cost(DUMMY_HASH), cost(&hash));
        let held = service.hashing.permits.clone().acquire_owned().await.expect("free");
        for factors in [Some(&set), None] {
            let busy = service.is_right(&user, &typed("wrong"), factors, Duration::from_millis(10)).await;
            assert!(matches!(busy, Err(ApiError::Overloaded { .. })), "each waits for a hashing permit");
        }
        drop(held);
        for factors in [Some(&set), None] {
            assert!(!service.is_right(&user, &typed("wrong"), factors, LONG).await.expect("hashes"));
        }
    }

    #[tokio::test]
    async fn a_timed_out_hash_request_is_refused_and_leaves_the_queue() {
        let hashing = Hashing::new(1, &Registry::default()).expect("registers");
        let held = hashing.permits.clone().acquire_owned().await.expect("free");
        let late = hashing.run(Work::Threads, Duration::from_millis(10), || ()).await;
        assert!(matches!(late, Err(ApiError::Overloaded { again: BUSY })));
        assert_eq!(hashing.waiting.get(), 0);
        drop(held);
        hashing.run(Work::Threads, LONG, || ()).await.expect("free again");
    }
}
