//! Root keys, as stored in a key file. The current root key wraps the data encryption keys, and encrypts data that has
//! no expiry month. The directory decides when another replaces it ([`crate::keys::root_register`]).
//!
//! Values that are compared later or cannot be regenerated must outlive every root key: tokens, the password pepper,
//! and the audit log's signing key. They derive from lasting keys, which are carried from each key file to the next.

use std::collections::BTreeMap;
use std::fmt;

use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use zeroize::{Zeroize, Zeroizing};

use crate::base::codec::{self, CodecError, Stored};
use crate::base::error::Invalid;
use crate::base::ids::Token;
use crate::crypto::sealed::Sealed;
use crate::keys::data_key::DATA_KEY_FIRST;
use crate::keys::root_register::RootMark;
use crate::keys::seal::{Keyring, Scope, SealError};

/// A key, wiped when it is dropped.
pub type Secret = Zeroizing<[u8; 32]>;

/// The root key that every cluster begins with.
pub const ROOT_KEY_FIRST: u32 = 1;

/// The key derivation purpose for audit events. Events encrypted under a root key are never re-encrypted, because the
/// audit log's Merkle leaves commit to their ciphertext.
pub(crate) const SEALED_EVENT: &str = "portcullis/seal/event";

/// The purposes whose keys were derived directly from the first root key, before rotation existed. This list is closed.
/// Any other purpose derives its key from that of [`LATER`], so a key file need not anticipate future purposes.
const EARLY: &[&str] = &[
    "portcullis/token/1",
    "portcullis/token/1/alike",
    "portcullis/token/2",
    "portcullis/token/2/alike",
    "portcullis/token/3",
    "portcullis/token/3/alike",
    "portcullis/asked/record",
    "portcullis/asked/denied",
    "portcullis/asked/name",
    "portcullis/asked/number",
    "portcullis/disclosed/all",
    "portcullis/disclosed/record",
    "portcullis/disclosed/agency",
    "portcullis/disclosed/component",
    "portcullis/disclosed/event",
    "portcullis/shown",
    "portcullis/content",
    "portcullis/key-check",
    "portcullis/position",
    "portcullis/log-key",
    "portcullis/password",
    "portcullis/drawn/salt",
    "portcullis/drawn/codes",
];
const LATER: &str = "portcullis/later";

/// The root keys of a file.
#[derive(Clone)]
pub struct RootKeys {
    /// The newest.
    id: u32,
    key: Secret,
    /// Earlier root keys that may still encrypt some data.
    earlier: BTreeMap<u32, Secret>,
    /// For each dropped root key, the derived key that decrypts its events.
    events: BTreeMap<u32, Secret>,
    /// The keys that outlive every root key, by purpose.
    lasting: BTreeMap<&'static str, Secret>,
    later: Secret,
}

/// Prints key ids but no key material (T27).
impl fmt::Debug for RootKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RootKeys").field(&self.ids().collect::<Vec<_>>()).finish()
    }
}

/// Why a key file cannot be written or read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RootKeysError {
    #[error("its earlier keys cannot be decrypted: {0}")]
    Sealed(#[from] SealError),
    #[error("its earlier keys cannot be decoded: {0}")]
    Stored(#[from] CodecError),
}

/// The other keys in a file, which are encrypted under its newest key.
#[derive(Serialize, Deserialize)]
struct Beside {
    earlier: Vec<(u32, [u8; 32])>,
    events: Vec<(u32, [u8; 32])>,
    /// One key for each purpose in [`EARLY`], in that order, followed by the key for [`LATER`].
    lasting: Vec<[u8; 32]>,
}

impl Stored for Beside {
    const TAG: u16 = 72;
    const VERSION: u8 = 1;
}

impl Drop for Beside {
    fn drop(&mut self) {
        self.earlier.iter_mut().chain(&mut self.events).for_each(|(_, key)| key.zeroize());
        self.lasting.iter_mut().for_each(|key| key.zeroize());
    }
}

impl RootKeys {
    /// The first root key of a cluster, from which the lasting keys are derived.
    pub fn first(key: [u8; 32]) -> Self {
        Self::new(ROOT_KEY_FIRST, key)
    }

    pub(crate) fn new(id: u32, key: [u8; 32]) -> Self {
        let key = Secret::new(key);
        let derived = |purpose: &str| Secret::new(mac(&key, purpose.as_bytes()));
        let lasting = EARLY.iter().map(|purpose| (*purpose, derived(purpose))).collect();
        let later = derived(LATER);
        Self { id, key, earlier: BTreeMap::new(), events: BTreeMap::new(), lasting, later }
    }

    /// The id of the newest key.
    pub fn newest(&self) -> u32 {
        self.id
    }

    /// The newest key, for writing the file.
    pub fn key(&self) -> &Secret {
        &self.key
    }

    /// The ids of all keys, in order.
    pub fn ids(&self) -> impl Iterator<Item = u32> {
        self.earlier.keys().copied().chain([self.id])
    }

    /// Fingerprints by which nodes check that they have the same keys.
    pub fn marks(&self) -> Vec<RootMark> {
        let mark = |(id, key): (u32, &Secret)| {
            let mut check = [0; 16];
            check.copy_from_slice(&mac(key, b"portcullis/root-key-check")[..16]);
            RootMark { id, check: Token(check) }
        };
        let earlier = self.earlier.iter().map(|(id, key)| (*id, key));
        earlier.chain([(self.id, &self.key)]).map(mark).collect()
    }

    /// Adds a newer root key. Ids from [`DATA_KEY_FIRST`] on are reserved for data keys.
    pub fn followed_by(&self, key: [u8; 32]) -> Result<Self, Invalid> {
        let id = self.id + 1;
        if id >= DATA_KEY_FIRST {
            return Err(Invalid::new("root key", format!("a cluster has {} at most in its lifetime", self.id)));
        }
        let mut next = self.clone();
        next.earlier.insert(self.id, self.key.clone());
        (next.id, next.key) = (id, Secret::new(key));
        Ok(next)
    }

    /// Keeps only the newest root key, and the derived keys that decrypt the events of the others.
    pub fn alone(&self) -> Self {
        let mut alone = self.clone();
        for (id, key) in std::mem::take(&mut alone.earlier) {
            alone.events.insert(id, Secret::new(mac(&key, SEALED_EVENT.as_bytes())));
        }
        alone
    }

    /// Encrypts the file's other keys under the newest. Returns `None` for a first key, from which everything else is
    /// derived.
    pub fn beside(&self) -> Result<Option<Vec<u8>>, RootKeysError> {
        if self.id == ROOT_KEY_FIRST {
            return Ok(None);
        }
        let all = |keys: &BTreeMap<u32, Secret>| -> Vec<(u32, [u8; 32])> {
            keys.iter().map(|(id, key)| (*id, **key)).collect()
        };
        let lasting = EARLY.iter().filter_map(|purpose| self.lasting.get(purpose));
        let beside = Beside {
            earlier: all(&self.earlier),
            events: all(&self.events),
            lasting: lasting.chain([&self.later]).map(|key| **key).collect(),
        };
        let plain = Zeroizing::new(codec::encode(&beside)?);
        // The nonce is derived from the plaintext, so it repeats only for the same plaintext.
        let mut nonce = [0; 12];
        nonce.copy_from_slice(&mac(&mac(&self.key, b"portcullis/root-keys-nonce"), &plain)[..12]);
        let sealed = Keyring::single(self.id, *self.key).seal(Scope::RootKeys, nonce, &plain)?;
        Ok(Some(codec::encode(&sealed)?))
    }

    /// Reads a file's keys from its newest key and the encrypted rest.
    pub fn read(id: u32, key: [u8; 32], beside: &[u8]) -> Result<Self, RootKeysError> {
        let sealed: Sealed = codec::decode(beside)?;
        let plain = Zeroizing::new(Keyring::single(id, key).open(Scope::RootKeys, &sealed)?);
        let beside: Beside = codec::decode(&plain)?;
        let Some((later, early)) = beside.lasting.split_last().filter(|(_, early)| early.len() == EARLY.len()) else {
            return Err(CodecError::Payload(format!("{} keys that outlive root keys", beside.lasting.len())).into());
        };
        let all = |keys: &[(u32, [u8; 32])]| -> BTreeMap<u32, Secret> {
            keys.iter().map(|(id, key)| (*id, Secret::new(*key))).collect()
        };
        Ok(Self {
            id,
            key: Secret::new(key),
            earlier: all(&beside.earlier),
            events: all(&beside.events),
            lasting: EARLY.iter().zip(early).map(|(purpose, key)| (*purpose, Secret::new(*key))).collect(),
            later: Secret::new(*later),
        })
    }

    /// The encryption key for a purpose, derived from a root key.
    pub(crate) fn sealing(&self, id: u32, purpose: &str) -> Option<Secret> {
        let root = if id == self.id { Some(&self.key) } else { self.earlier.get(&id) };
        match root {
            Some(root) => Some(Secret::new(mac(root, purpose.as_bytes()))),
            None if purpose == SEALED_EVENT => self.events.get(&id).cloned(),
            None => None,
        }
    }

    /// The key of a purpose that outlives every root key.
    pub(crate) fn lasting(&self, purpose: &str) -> Secret {
        let early = self.lasting.get(purpose).cloned();
        early.unwrap_or_else(|| Secret::new(mac(&self.later, purpose.as_bytes())))
    }
}

/// HMAC-SHA-256 that has absorbed its key.
fn keyed_mac(key: &[u8; 32]) -> Hmac<Sha256> {
    <Hmac<Sha256> as KeyInit>::new_from_slice(key).unwrap_or_else(|_| unreachable!("HMAC takes any key"))
}

/// HMAC-SHA-256.
pub(crate) fn mac(key: &[u8; 32], value: &[u8]) -> [u8; 32] {
    let mut mac = keyed_mac(key);
    mac.update(value);
    mac.finalize().into_bytes().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::disclosure::ledger::Way;
    use crate::audit::subject::Subject;
    use crate::base::ids::{RecordId, RequestId, UserId, from_hex, to_hex};
    use crate::crypto::note::{SignatureKind, SignerKey};
    use crate::crypto::password::Password;
    use crate::identity::number::{NumberForm, NumberKey, NumberKind};

    const FIRST: [u8; 32] = [3; 32];

    /// Everything derived from the lasting keys, except the log's signing key.
    fn derived_values(ring: &Keyring) -> Vec<String> {
        let (id, text) = (RecordId([9; 16]), || "a".to_string());
        let mut derived_values = Vec::new();
        for kind in [NumberKind::Document, NumberKind::Plate, NumberKind::Registration] {
            for form in [NumberForm::Exact, NumberForm::Alike] {
                derived_values.push(ring.token(&NumberKey { kind, form, text: "AB1".into() }).to_string());
            }
        }
        let subjects = [Subject::Record(id), Subject::Denied(id), Subject::Name(text()), Subject::Number(text())];
        derived_values.extend(subjects.iter().map(|subject| ring.asked(subject).to_string()));
        let ways = [Way::All, Way::Record(id), Way::Agency(text()), Way::Component(text()), Way::Event(id.0)];
        derived_values.extend(ways.iter().map(|way| ring.disclosed(way).to_string()));
        derived_values.extend([ring.content(b"a"), ring.check(), ring.position(b"a")].map(|token| token.to_string()));
        derived_values.push(format!("{:08x}", ring.shown(id).0));
        derived_values.push(to_hex(&ring.pepper(&Password::new("password", "teal").expect("short"))));
        let user = UserId::new("officer").expect("code");
        derived_values.extend(["salt", "codes"].map(|purpose| to_hex(&ring.drawn(purpose, &user, RequestId([7; 16])))));
        derived_values
    }

    /// These values must never change. With different tokens no stored data is found, and with a different pepper
    /// nobody can log on.
    const DERIVED_VALUES: &[&str] = &[
        "d3712b4c866eed0c26bc9ee7b7b75df9",
        "d1ce282c1e034c1702b764c4d7b0bab6",
        "ea99cdb3bd0015d9fddf19ede9498624",
        "d70b99b71cb3a1b037f5beb215ea3f69",
        "1e060f9ceb6573755a139f1f64b426a7",
        "81c2765ab0f96c9219abdb6128a1aa46",
        "fceefdb438ad94b00abb990292be2720",
        "b4e89e1a39f40a92f5b012d53385c4b0",
        "e87d1654edef11cd539d279905ecca4b",
        "49583e7f11e695ee282a13af45645d9b",
        "2ed12613e97d939a2bf0c90ce608e4ee",
        "558f225ae752161eabd46431b6027ed4",
        "1d5ec108ee277e0a6b47fe6a24b604b8",
        "ec4f7ea49a55c1f448d2f9550741d8da",
        "c57d162cdb36a8eb3b28c59e51b266ed",
        "2e2fdeac4a24b899247f776eedff56d3",
        "899b250ea82d20a3bbb65a3284d9a7cc",
        "52c8b3d1527b9d81e4d2f9ccbbdcb4dd",
        "de4322dd",
        "54ccf379fd287c35e4a16cb4ef4c522b0b7bd30f9a770e26c6a597a759cedfdf",
        "c3abf2aa3f4d13762e34d8b535ff9bf19350b0472e40c536b311ca2448df743b",
        "52c8cb6c4156ae65ca8ebfc4b3c3d24536f4bdb7e143df067a3e520e4e3b2c3a",
    ];
    const LOG_SEED: &str = "5f6a76cdbabf9f9b9db386255e01a3674611015fa984725b6e3a0848885575b5";

    fn round_trip(keys: &RootKeys) -> RootKeys {
        let beside = keys.beside().expect("writes").expect("more than a first key");
        RootKeys::read(keys.newest(), **keys.key(), &beside).expect("reads")
    }

    #[test]
    fn the_fixture_of_a_key_files_other_keys_is_decoded() {
        crate::base::codec::fixtures::<Beside>(include_str!("../../../../formats/stored.txt")).expect("reads");
    }

    #[test]
    fn lasting_keys_survive_root_key_rotation() {
        let first = RootKeys::first(FIRST);
        assert_eq!(first.beside().expect("writes"), None, "its file has the format from before key rotation");
        let second = first.followed_by([4; 32]).expect("a second");
        let third = second.alone().followed_by([5; 32]).expect("a third");
        let seed = from_hex(LOG_SEED).and_then(|seed| <[u8; 32]>::try_from(seed).ok()).expect("32 bytes");
        let log = SignerKey::new("origin", SignatureKind::Log, &seed).expect("a name").verifier();
        let others = [second.clone(), second.alone(), third.clone(), third.alone()];
        let others = others.iter().flat_map(|keys| [keys.clone(), round_trip(keys)]);
        for keys in std::iter::once(first.clone()).chain(others) {
            let ring = Keyring::of(keys.clone());
            assert_eq!(derived_values(&ring), DERIVED_VALUES, "{keys:?}");
            assert_eq!(ring.log_key("origin").expect("a name").verifier(), log, "{keys:?}");
            // Keys for future purposes are also stable.
            assert_eq!(keys.lasting("portcullis/new"), first.lasting("portcullis/new"));
        }
        assert_ne!(derived_values(&Keyring::of(RootKeys::first([4; 32]))), DERIVED_VALUES);
    }

    #[test]
    fn a_dropped_root_key_still_decrypts_its_events_and_nothing_else() {
        let first = RootKeys::first(FIRST);
        let (event, account) = (Scope::Event([1; 16]), Scope::Account(RecordId([1; 16])));
        let seal = |scope| Keyring::of(first.clone()).seal(scope, [1; 12], b"body").expect("seals");
        let both = first.followed_by([4; 32]).expect("a second");
        for (keys, can_decrypt) in [(both.clone(), true), (both.alone(), false), (round_trip(&both.alone()), false)] {
            let ring = Keyring::of(keys);
            assert_eq!(ring.open(event, &seal(event)).expect("opens"), b"body");
            let decrypted = ring.open(account, &seal(account));
            assert_eq!(decrypted, if can_decrypt { Ok(b"body".to_vec()) } else { Err(SealError::UnknownKey(1)) });
        }
        assert_eq!((both.ids().collect::<Vec<_>>(), both.alone().ids().collect::<Vec<_>>()), (vec![1, 2], vec![2]));
        assert_eq!(both.marks()[0], first.marks()[0]);
        assert_eq!(both.marks()[1..], both.alone().marks()[..]);
        assert_ne!(first.followed_by([5; 32]).expect("another").marks()[1], both.marks()[1]);
    }

    #[test]
    fn a_files_other_keys_decrypt_only_unaltered_and_with_its_newest_key() {
        let keys = RootKeys::first(FIRST).followed_by([4; 32]).expect("a second");
        let beside = keys.beside().expect("writes").expect("the first one");
        assert!(!beside.windows(32).any(|window| window == FIRST), "the first key is not in plaintext");
        let read = |id, key, beside: &[u8]| RootKeys::read(id, key, beside).map(|keys| keys.marks());
        assert_eq!(read(2, [4; 32], &beside), Ok(keys.marks()));
        assert_eq!(read(2, [5; 32], &beside), Err(RootKeysError::Sealed(SealError::Broken)));
        assert_eq!(read(3, [4; 32], &beside), Err(RootKeysError::Sealed(SealError::UnknownKey(2))));
        let truncated = read(2, [4; 32], &beside[..beside.len() - 1]);
        assert!(matches!(truncated, Err(RootKeysError::Stored(_))), "{truncated:?}");
    }

    #[test]
    fn a_cluster_has_fifteen_root_keys_and_none_is_printed() {
        let mut keys = RootKeys::first(FIRST);
        for id in 2..DATA_KEY_FIRST {
            keys = keys.followed_by([id as u8; 32]).expect("one more").alone();
            assert_eq!(keys.newest(), id);
        }
        assert!(keys.followed_by([16; 32]).is_err(), "the next id is reserved for data keys");
        assert_eq!(format!("{keys:?}"), "RootKeys([15])");
    }
}
