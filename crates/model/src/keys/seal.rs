//! Encrypted bodies and keyed tokens. A body is encrypted before its command is proposed, so the log, state and
//! snapshots hold only ciphertext. Readers and the indexer decrypt it with a [`Keyring`].
//!
//! A root key ([`crate::keys::root_key`]), which is in no log or state, wraps the data encryption keys
//! ([`crate::keys::data_key`]). Records, overrides and events each use their own key derived from a data key, so no
//! nonce is reused under one key however many bodies a month has. Data without an expiry month is encrypted under the
//! root key. Tokens use keys that outlive root key rotation.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use aes_gcm::aead::{Aead, KeyInit, Payload};
use aes_gcm::{Aes256Gcm, Key, Nonce};
use zeroize::Zeroizing;

use crate::access::budget::Mark;
use crate::audit::disclosure::ledger::Way;
use crate::audit::subject::Subject;
use crate::base::ids::{OverrideId, RecordId, RequestId, Token, UserId};
use crate::base::known_bugs::{KnownBug, planted};
use crate::crypto::note::{NoteError, SignatureKind, SignerKey};
use crate::crypto::password::Password;
pub use crate::crypto::sealed::Sealed;
use crate::crypto::sha::MacKey;
use crate::identity::number::{NumberForm, NumberKey, NumberKind};
use crate::keys::data_key::{Bucket, DATA_KEY_FIRST, DataKey, KeySet};
use crate::keys::retired::RetiredKey;
use crate::keys::root_key::{ROOT_KEY_FIRST, RootKeys, SEALED_EVENT, Secret, mac};
use crate::keys::root_register::RootMark;
use crate::keys::token_keys::TokenKeys;
use crate::records::crossing;
use crate::records::record::Dataset;
use crate::records::report::tally;

/// The one algorithm so far: AES-256-GCM with a 96-bit random nonce.
pub const AES_256_GCM: u8 = 1;
/// The size of a wrapped data key: the key and the authentication tag.
pub const WRAPPED_KEY_BYTES: usize = 32 + 16;

/// What a ciphertext is bound to. It cannot be decrypted in any other scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The body of a record.
    Record(Dataset, RecordId),
    /// The payload of an audit event, by the event's own id.
    Event([u8; 16]),
    /// The content of an override of a record.
    Override(Dataset, RecordId, OverrideId),
    /// The bytes of an image.
    Image(Dataset, RecordId),
    /// A list cursor, which may point to a record that its reader cannot see.
    ListPosition,
    /// The personal data of an account, by the account's object id (`people::Party::object`).
    Account(RecordId),
    /// The hash of the password of an account.
    Password(RecordId),
    /// The secret of the one-time codes of an account.
    Codes(RecordId),
    /// A data encryption key, by its id and bucket.
    DataKey(u32, Bucket),
    /// The text of a disclosure case.
    DisclosureCase(RecordId),
    /// What a key file holds beside its newest key.
    RootKeys,
    /// A piece of a backup.
    Backup,
}

/// Room for a key's id and the longest binding.
const BINDING_BYTES: usize = 72;

impl Scope {
    /// The label that separates this scope's keys from those of other scopes, and the dataset that is appended to it,
    /// if any.
    fn kind(self) -> (&'static str, Option<Dataset>) {
        match self {
            Self::Record(dataset, _) => ("portcullis/seal/record", Some(dataset)),
            Self::Event(_) => (SEALED_EVENT, None),
            Self::Override(dataset, ..) => ("portcullis/seal/override", Some(dataset)),
            Self::Image(dataset, _) => ("portcullis/seal/image", Some(dataset)),
            Self::Account(_) => ("portcullis/seal/account", None),
            Self::Password(_) => ("portcullis/seal/password", None),
            Self::Codes(_) => ("portcullis/seal/codes", None),
            Self::ListPosition => ("portcullis/seal/list-position", None),
            Self::DataKey(..) => ("portcullis/seal/data-key", None),
            Self::DisclosureCase(_) => ("portcullis/seal/disclosure-case", None),
            Self::RootKeys => ("portcullis/seal/root-keys", None),
            Self::Backup => ("portcullis/seal/backup", None),
        }
    }

    fn purpose(self) -> String {
        match self.kind() {
            (kind, Some(dataset)) => format!("{kind}/{}", dataset.number()),
            (kind, None) => kind.to_string(),
        }
    }

    fn bound_to(self) -> Vec<u8> {
        self.bound_after(&[])
    }

    /// The associated data that a ciphertext is bound to: `prefix`, the purpose, a zero byte and the scope's ids.
    fn bound_after(self, prefix: &[u8]) -> Vec<u8> {
        let (mut bytes, (kind, dataset)) = (Vec::with_capacity(BINDING_BYTES), self.kind());
        bytes.extend_from_slice(prefix);
        bytes.extend_from_slice(kind.as_bytes());
        match dataset.map(Dataset::number) {
            Some(digit @ ..10) => bytes.extend([b'/', b'0' + digit as u8]),
            Some(number) => bytes.extend(format!("/{number}").bytes()),
            None => {}
        }
        bytes.push(0);
        match self {
            Self::Record(_, id)
            | Self::Image(_, id)
            | Self::Account(id)
            | Self::Password(id)
            | Self::Codes(id)
            | Self::DisclosureCase(id) => bytes.extend(id.0),
            Self::Event(_) if planted(KnownBug::PayloadKeyShared) => {}
            Self::Event(id) => bytes.extend(id),
            Self::Override(_, record, id) => bytes.extend(record.0.into_iter().chain(id.0)),
            Self::ListPosition | Self::RootKeys | Self::Backup => {}
            Self::DataKey(id, Bucket { set, expires }) => {
                bytes.extend(id.to_be_bytes());
                bytes.extend(set.number().to_be_bytes());
                bytes.extend(expires.0.to_be_bytes());
            }
        }
        bytes
    }
}

/// Why a body cannot be decrypted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    #[error(
        "key {0} is not in the keyring: this node's directory replica has not heard of it, its key file has no such root \
         key, or it was destroyed"
    )]
    UnknownKey(u32),
    #[error("there is no key yet for {0}")]
    NoKey(Bucket),
    #[error("algorithm {0} is unknown; use a newer version")]
    UnknownAlgorithm(u8),
    #[error("cannot decrypt the body: it was altered or belongs to another record")]
    Broken,
}

/// The keys of a cluster: the root keys and the known data encryption keys.
#[derive(Clone)]
pub struct Keyring {
    roots: RootKeys,
    tokens: Arc<TokenKeys>,
    /// The root key used for encryption.
    in_force: u32,
    data: BTreeMap<u32, (Bucket, Arc<MacKey>)>,
    newest: BTreeMap<Bucket, u32>,
    /// Keys whose destruction is approved.
    retired: BTreeSet<u32>,
}

impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let roots: Vec<String> = self.roots.ids().map(|id| id.to_string()).collect();
        write!(f, "Keyring(root {}, {} data keys)", roots.join(" and "), self.data.len())
    }
}

impl Keyring {
    /// A keyring with one root key and no data keys yet.
    pub fn single(id: u32, key: [u8; 32]) -> Self {
        Self { in_force: id, ..Self::of(RootKeys::new(id, key)) }
    }

    /// A keyring with the root keys of a file. It encrypts with the first until the directory names the current one.
    pub fn of(roots: RootKeys) -> Self {
        Self {
            roots,
            tokens: Arc::default(),
            in_force: ROOT_KEY_FIRST,
            data: BTreeMap::new(),
            newest: BTreeMap::new(),
            retired: BTreeSet::new(),
        }
    }

    /// The root key used for encryption.
    pub fn in_force(&self) -> u32 {
        self.in_force
    }

    /// Switches encryption to this root key. It never goes back to an earlier one, so encryption fails if this key is
    /// missing.
    pub fn put_in_force(&mut self, root: u32) {
        self.in_force = self.in_force.max(root);
    }

    /// Fingerprints by which nodes check that they have the same root keys.
    pub fn root_marks(&self) -> Vec<RootMark> {
        self.roots.marks()
    }

    /// Whether a data key is known.
    pub fn knows(&self, id: u32) -> bool {
        self.data.contains_key(&id)
    }

    /// The key that currently encrypts a bucket.
    pub fn newest(&self, bucket: Bucket) -> Option<u32> {
        self.newest.get(&bucket).copied()
    }

    /// The first usable bucket of the same set that expires no earlier than `wanted`. If there is none, the set's
    /// usable bucket that expires last.
    pub fn nearest(&self, wanted: Bucket) -> Option<Bucket> {
        let is_usable = |(bucket, id): &(&Bucket, &u32)| bucket.set == wanted.set && !self.retired.contains(*id);
        let later = self.newest.range(wanted..).find(is_usable);
        later.or_else(|| self.newest.range(..wanted).rfind(is_usable)).map(|(bucket, _)| *bucket)
    }

    /// Whether [`Self::retire`] would change anything.
    pub fn must_retire(&self, key: &RetiredKey) -> bool {
        key.approved.is_some() && (!self.retired.contains(&key.id) || (key.destroyed.is_some() && self.knows(key.id)))
    }

    /// Stops choosing a key whose destruction is approved, and wipes it once it is destroyed.
    pub fn retire(&mut self, key: &RetiredKey) {
        self.retired.extend(key.approved.as_ref().map(|_| key.id));
        if key.destroyed.is_some() && self.data.remove(&key.id).is_some() {
            self.newest.clear();
            self.newest.extend(self.data.iter().map(|(id, (bucket, _))| (*bucket, *id)));
        }
    }

    /// The keyring for the retention ledger's files, which outlive every root key.
    pub fn for_ledger(&self) -> Self {
        Self::single(ROOT_KEY_FIRST, *self.roots.lasting("portcullis/ledger"))
    }

    /// The keyring for the audit archive, whose objects outlive every root key.
    pub fn for_archive(&self) -> Self {
        Self::single(ROOT_KEY_FIRST, *self.roots.lasting("portcullis/archive"))
    }

    /// The bucket of a data key.
    pub fn bucket(&self, id: u32) -> Option<Bucket> {
        self.data.get(&id).map(|(bucket, _)| *bucket)
    }

    /// The known buckets, each with its current key.
    pub fn in_use(&self) -> impl Iterator<Item = (Bucket, u32)> {
        self.newest.iter().map(|(bucket, id)| (*bucket, *id))
    }

    /// The superseded data keys whose data can be re-encrypted. Audit keys are excluded, because events are never
    /// re-encrypted.
    pub fn replaced(&self) -> BTreeSet<u32> {
        let of_records = self.data.iter().filter(|(_, (bucket, _))| bucket.set != KeySet::Audit);
        of_records.filter(|(id, (bucket, _))| self.newest(*bucket) != Some(**id)).map(|(id, _)| *id).collect()
    }

    /// The ids of the known data keys, in order.
    pub fn data_key_ids(&self) -> Vec<u32> {
        self.data.keys().copied().collect()
    }

    /// The number of known data keys.
    pub fn data_keys(&self) -> usize {
        self.data.len()
    }

    /// Wraps a data key. `nonce` must never repeat.
    pub fn wrap(&self, id: u32, bucket: Bucket, nonce: [u8; 12], key: &[u8; 32]) -> Result<Sealed, SealError> {
        self.seal(Scope::DataKey(id, bucket), nonce, key)
    }

    /// Unwraps a data key and adds it to the keyring.
    pub fn take_in(&mut self, key: &DataKey) -> Result<(), SealError> {
        let plain = Zeroizing::new(self.open(Scope::DataKey(key.id, key.bucket), &key.wrapped)?);
        let secret = Secret::new(plain.as_slice().try_into().map_err(|_| SealError::Broken)?);
        self.data.insert(key.id, (key.bucket, Arc::new(MacKey::new(&secret))));
        let newest = self.newest.entry(key.bucket).or_insert(key.id);
        *newest = key.id.max(*newest);
        Ok(())
    }

    /// Adds these data keys.
    pub fn with<'a>(mut self, keys: impl IntoIterator<Item = &'a DataKey>) -> Result<Self, SealError> {
        keys.into_iter().try_for_each(|key| self.take_in(key))?;
        Ok(self)
    }

    /// Encrypts permanent or short-lived data under the root key. `nonce` must never repeat.
    pub fn seal(&self, scope: Scope, nonce: [u8; 12], plain: &[u8]) -> Result<Sealed, SealError> {
        self.seal_under(self.in_force, scope, nonce, plain)
    }

    /// Encrypts deterministically under the root key. The nonce is a keyed digest of the plaintext, so it repeats only
    /// for the same plaintext. Use this where two nodes must produce the same bytes, or for deduplication.
    pub fn seal_alike(&self, scope: Scope, plain: &[u8]) -> Result<Sealed, SealError> {
        let digest = mac(&mac(&self.roots.lasting("portcullis/nonce"), &scope.bound_to()), plain);
        self.seal(scope, std::array::from_fn(|at| digest[at]), plain)
    }

    /// Encrypts a body under the key of its bucket.
    pub fn seal_in(&self, bucket: Bucket, scope: Scope, nonce: [u8; 12], plain: &[u8]) -> Result<Sealed, SealError> {
        let key = self.newest(bucket).ok_or(SealError::NoKey(bucket))?;
        self.seal_under(key, scope, nonce, plain)
    }

    fn seal_under(&self, key: u32, scope: Scope, nonce: [u8; 12], plain: &[u8]) -> Result<Sealed, SealError> {
        let (cipher, bound_to) = self.cipher(key, scope)?;
        let payload = Payload { msg: plain, aad: &bound_to };
        let ciphertext = cipher.encrypt(&Nonce::from(nonce), payload).map_err(|_| SealError::Broken)?;
        Ok(Sealed { algorithm: AES_256_GCM, key, nonce, ciphertext })
    }

    /// Decrypts a body.
    pub fn open(&self, scope: Scope, sealed: &Sealed) -> Result<Vec<u8>, SealError> {
        if sealed.algorithm != AES_256_GCM {
            return Err(SealError::UnknownAlgorithm(sealed.algorithm));
        }
        let (cipher, bound_to) = self.cipher(sealed.key, scope)?;
        let payload = Payload { msg: &sealed.ciphertext, aad: &bound_to };
        cipher.decrypt(&Nonce::from(sealed.nonce), payload).map_err(|_| SealError::Broken)
    }

    /// Decrypts an event from before a restore, whose key has another id in this keyring. Each audit key is tried.
    #[doc(hidden)]
    pub fn open_renumbered(&self, event: [u8; 16], sealed: &Sealed) -> Option<Vec<u8>> {
        let scope = Scope::Event(event).bound_to();
        let bound_to = [&sealed.key.to_be_bytes()[..], &scope].concat();
        let mut keys = self.data.values().rev().filter(|(bucket, _)| bucket.set == KeySet::Audit);
        keys.find_map(|(_, key)| {
            let derived = Secret::new(key.mac(&scope));
            let payload = Payload { msg: &sealed.ciphertext, aad: &bound_to };
            Aes256Gcm::new(&Key::<Aes256Gcm>::from(*derived)).decrypt(&Nonce::from(sealed.nonce), payload).ok()
        })
    }

    /// The token of a number key. Equal keys have equal tokens, keys of different kinds or forms never do, and a token
    /// does not reveal its number.
    pub fn token(&self, key: &NumberKey) -> Token {
        let purpose = match (key.kind, key.form) {
            (NumberKind::Document, NumberForm::Exact) => "portcullis/token/1",
            (NumberKind::Document, NumberForm::Alike) => "portcullis/token/1/alike",
            (NumberKind::Plate, NumberForm::Exact) => "portcullis/token/2",
            (NumberKind::Plate, NumberForm::Alike) => "portcullis/token/2/alike",
            (NumberKind::Registration, NumberForm::Exact) => "portcullis/token/3",
            (NumberKind::Registration, NumberForm::Alike) => "portcullis/token/3/alike",
        };
        self.keyed(purpose, key.text.as_bytes())
    }

    /// The token for searching the audit log by record, name or number. It differs from record tokens, so that the two
    /// cannot be correlated.
    pub fn asked(&self, subject: &Subject) -> Token {
        match subject {
            Subject::Record(id) => self.keyed("portcullis/asked/record", &id.0),
            Subject::Denied(id) => self.keyed("portcullis/asked/denied", &id.0),
            Subject::Born(date) => self.keyed("portcullis/asked/born", date.as_bytes()),
            Subject::Name(name) => self.keyed("portcullis/asked/name", name.as_bytes()),
            Subject::Number(number) => self.keyed("portcullis/asked/number", number.as_bytes()),
        }
    }

    /// The token for looking up entries in the accounting of disclosures (the log of what was disclosed to whom).
    pub fn disclosed(&self, way: &Way) -> Token {
        let (purpose, value) = way.keyed();
        self.keyed(purpose, value)
    }

    /// The token for looking up crossings. It differs from a lookout's number token, so that the two cannot be
    /// correlated.
    pub fn crossing(&self, way: &crossing::Way) -> Token {
        let (purpose, value) = way.keyed();
        self.keyed(purpose, value)
    }

    /// The token by which case records are found.
    pub fn case(&self, key: &crate::records::case::CaseKey) -> Token {
        self.keyed("portcullis/case", key.0.as_bytes())
    }

    /// The token by which a crossing is counted in reports.
    pub fn tally(&self, crossing: &crossing::Crossing, owner: &crate::base::ids::AgencyId) -> Token {
        tally::marked(self.keyed("portcullis/tally", tally::facts(crossing, owner).as_bytes()))
    }

    /// The 32-bit keyed digest that represents a record in quota counts.
    pub fn shown(&self, record: RecordId) -> Mark {
        let [first, second, third, fourth, ..] = self.keyed("portcullis/shown", &record.0).0;
        Mark(u32::from_be_bytes([first, second, third, fourth]))
    }

    /// The token of a blocking key, which finds subject records and travel documents by name or date of birth.
    pub fn clue(&self, clue: &str) -> Token {
        self.keyed("portcullis/clue", clue.as_bytes())
    }

    /// The token by which the notes on a record are found.
    pub fn noted(&self, record: RecordId) -> Token {
        self.keyed("portcullis/noted", &record.0)
    }

    /// The token by which the images of a record are found.
    pub fn pictured(&self, record: RecordId) -> Token {
        self.keyed("portcullis/pictured", &record.0)
    }

    /// The keyed digest of a record's body.
    pub fn content(&self, plain: &[u8]) -> Token {
        self.keyed("portcullis/content", plain)
    }

    /// A check value that shows whether two nodes have the same cluster's keys, whichever root key is current. It
    /// reveals nothing else.
    pub fn check(&self) -> Token {
        self.keyed("portcullis/key-check", &[])
    }

    /// An opaque, fixed-length token for any value, such as a position in a list or the content of a page.
    pub fn position(&self, value: &[u8]) -> Token {
        self.keyed("portcullis/position", value)
    }

    /// The key by which a log signs its checkpoints: each origin has its own.
    pub fn log_key(&self, origin: &str) -> Result<SignerKey, NoteError> {
        let seed = Zeroizing::new(mac(&self.roots.lasting("portcullis/log-key"), origin.as_bytes()));
        SignerKey::new(origin, SignatureKind::Log, &seed)
    }

    /// The peppered password, which is the input to the slow hash. Without the key, a stolen hash cannot be
    /// brute-forced. The key outlives root key rotation, because a hash cannot be recomputed without the password.
    pub fn pepper(&self, password: &Password) -> [u8; 32] {
        mac(&self.roots.lasting("portcullis/password"), password.bytes())
    }

    /// Secret pseudorandom bytes for a user's request. They are the same for every retry.
    pub fn drawn(&self, purpose: &str, user: &UserId, request: RequestId) -> [u8; 32] {
        let derived = self.roots.lasting(&format!("portcullis/drawn/{purpose}"));
        mac(&derived, &[&request.0[..], user.as_str().as_bytes()].concat())
    }

    fn keyed(&self, purpose: &str, value: &[u8]) -> Token {
        self.tokens.token(&self.roots, purpose, value)
    }

    /// The cipher of a body under a key, and what its ciphertext is bound to.
    fn cipher(&self, id: u32, scope: Scope) -> Result<(Aes256Gcm, Vec<u8>), SealError> {
        let (derived, bound_to) = if id < DATA_KEY_FIRST {
            (self.roots.sealing(id, &scope.purpose()).ok_or(SealError::UnknownKey(id))?, scope.bound_to())
        } else {
            let (_, key) = self.data.get(&id).ok_or(SealError::UnknownKey(id))?;
            let bound_to = scope.bound_after(&id.to_be_bytes());
            (Secret::new(key.mac(&bound_to[size_of::<u32>()..])), bound_to)
        };
        Ok((Aes256Gcm::new(&Key::<Aes256Gcm>::from(*derived)), bound_to))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::data_key::Month;
    use proptest::prelude::*;

    fn ring() -> Keyring {
        Keyring::single(1, [3; 32])
    }

    #[test]
    fn bindings_keep_the_bytes_of_stored_bodies() {
        let (id, override_id) = (RecordId([7; 16]), OverrideId([8; 16]));
        let cases: [(Scope, &[u8], Vec<u8>); 4] = [
            (Scope::Record(Dataset::Bci, id), b"portcullis/seal/record/4", vec![7; 16]),
            (
                Scope::Override(Dataset::Tecs, id, override_id),
                b"portcullis/seal/override/1",
                [id.0, override_id.0].concat(),
            ),
            (Scope::Event([9; 16]), b"portcullis/seal/event", vec![9; 16]),
            (Scope::Backup, b"portcullis/seal/backup", Vec::new()),
        ];
        for (scope, purpose, ids) in cases {
            assert_eq!(scope.purpose().as_bytes(), purpose);
            assert_eq!(scope.bound_to(), [purpose, &[0], &ids].concat());
        }
    }

    proptest! {
        #[test]
        fn a_body_decrypts_only_for_its_record(plain: Vec<u8>, nonce: [u8; 12], id: [u8; 16], other: [u8; 16], flip in 1u8.., at: usize) {
            prop_assume!(id != other);
            let scope = Scope::Record(Dataset::Tecs, RecordId(id));
            let sealed = ring().seal(scope, nonce, &plain).expect("seals");
            prop_assert_eq!(&ring().open(scope, &sealed).expect("opens"), &plain);
            prop_assert!(ring().open(Scope::Record(Dataset::Tecs, RecordId(other)), &sealed).is_err());
            prop_assert!(ring().open(Scope::Record(Dataset::Apis, RecordId(id)), &sealed).is_err());
            prop_assert!(ring().open(Scope::Event(id), &sealed).is_err());
            let of = |record, override_id| Scope::Override(Dataset::Tecs, RecordId(record), OverrideId(override_id));
            prop_assert!(ring().open(of(id, id), &sealed).is_err());
            let override_ = ring().seal(of(id, other), nonce, &plain).expect("seals");
            prop_assert_eq!(ring().open(of(id, other), &override_).expect("opens"), plain);
            for wrong in [of(other, id), of(id, id), of(other, other)] {
                prop_assert!(ring().open(wrong, &override_).is_err());
            }
            let mut altered = sealed.clone();
            let at = at % altered.ciphertext.len();
            altered.ciphertext[at] ^= flip;
            prop_assert!(ring().open(scope, &altered).is_err());
        }
    }

    fn data_key(ring: &Keyring, id: u32, bucket: Bucket, bytes: u8) -> DataKey {
        let wrapped = ring.wrap(id, bucket, [bytes; 12], &[bytes; 32]).expect("wraps");
        DataKey { id, bucket, made: crate::base::time::UnixMillis(0), wrapped }
    }

    fn bucket(set: KeySet, expires: u16) -> Bucket {
        Bucket { set, expires: Month(expires) }
    }

    proptest! {
        #[test]
        fn a_body_decrypts_only_with_its_buckets_key_and_for_its_record(plain: Vec<u8>, nonce: [u8; 12], id: [u8; 16], other: [u8; 16]) {
            prop_assume!(id != other);
            let (tecs, audit) = (bucket(KeySet::Tecs, 1), bucket(KeySet::Audit, 1));
            let keys = [data_key(&ring(), 16, tecs, 1), data_key(&ring(), 17, audit, 2), data_key(&ring(), 18, tecs, 3)];
            let before = ring().with(&keys[..2]).expect("opens");
            let after = ring().with(&keys).expect("opens");
            prop_assert_eq!((before.newest(tecs), after.newest(tecs), after.data_keys()), (Some(16), Some(18), 3));
            prop_assert_eq!((before.replaced(), after.replaced()), (BTreeSet::new(), BTreeSet::from([16])));
            let scope = Scope::Record(Dataset::Tecs, RecordId(id));
            let old = before.seal_in(tecs, scope, nonce, &plain).expect("seals");
            let new = after.seal_in(tecs, scope, nonce, &plain).expect("seals");
            prop_assert_eq!((old.key, new.key, after.bucket(18)), (16, 18, Some(tecs)));
            prop_assert_eq!(&after.open(scope, &old).expect("opens"), &plain, "the older key still decrypts");
            prop_assert_eq!(&after.open(scope, &new).expect("opens"), &plain);
            prop_assert_eq!(before.open(scope, &new), Err(SealError::UnknownKey(18)));
            prop_assert!(after.open(Scope::Record(Dataset::Tecs, RecordId(other)), &new).is_err());
            for key in [16, 17] {
                prop_assert!(after.open(scope, &Sealed { key, ..new.clone() }).is_err(), "under key {}", key);
            }
        }
    }

    /// T28: without a month's key, none of that month's data can be decrypted.
    #[test]
    fn t28_a_body_needs_its_buckets_key_and_a_wrapped_key_is_bound_to_its_bucket() {
        let (one, two) = (bucket(KeySet::Tecs, 1), bucket(KeySet::Tecs, 2));
        let key = data_key(&ring(), 16, one, 1);
        let scope = Scope::Record(Dataset::Tecs, RecordId([1; 16]));
        let with_key = ring().with([&key]).expect("opens");
        let sealed = with_key.seal_in(one, scope, [2; 12], b"body").expect("seals");
        assert_eq!(ring().open(scope, &sealed), Err(SealError::UnknownKey(16)));
        assert_eq!(with_key.seal_in(two, scope, [2; 12], b"body"), Err(SealError::NoKey(two)));
        for other in [DataKey { bucket: two, ..key.clone() }, DataKey { id: 17, ..key.clone() }] {
            assert_eq!(ring().take_in(&other), Err(SealError::Broken));
        }
        assert_eq!(Keyring::single(1, [4; 32]).take_in(&key), Err(SealError::Broken), "under another root");
    }

    #[test]
    fn an_event_decrypts_under_a_renumbered_audit_key_and_under_no_other() {
        let (audit, event) = (bucket(KeySet::Audit, 1), [1; 16]);
        let before = ring().with([&data_key(&ring(), 16, audit, 1)]).expect("opens");
        let sealed = before.seal_in(audit, Scope::Event(event), [2; 12], b"terms").expect("seals");
        let restored = |set, bytes| {
            let keys = [data_key(&ring(), 16, audit, 2), data_key(&ring(), 17, bucket(set, 1), bytes)];
            ring().with(&keys).expect("opens")
        };
        let adopted = restored(KeySet::Audit, 1);
        assert_eq!(adopted.open(Scope::Event(event), &sealed), Err(SealError::Broken));
        assert_eq!(adopted.open_renumbered(event, &sealed), Some(b"terms".to_vec()));
        assert_eq!(adopted.open_renumbered([3; 16], &sealed), None);
        assert_eq!(restored(KeySet::Audit, 3).open_renumbered(event, &sealed), None);
        assert_eq!(restored(KeySet::Tecs, 1).open_renumbered(event, &sealed), None);
    }

    #[test]
    fn t27_a_keyring_prints_none_of_its_keys() {
        let key = data_key(&ring(), 16, bucket(KeySet::Tecs, 1), 1);
        let printed = format!("{:?}", ring().with([&key]).expect("opens"));
        assert_eq!(printed, "Keyring(root 1, 1 data keys)");
    }

    #[test]
    fn tokens_depend_on_key_kind_form_and_number() {
        use crate::identity::number::NumberKind;
        let key = |kind, form, text: &str| NumberKey { kind, form, text: text.into() };
        let exact = key(NumberKind::Document, NumberForm::Exact, "AB1");
        let token = ring().token(&exact);
        assert_eq!(token, ring().token(&exact));
        assert_ne!(token, ring().token(&key(NumberKind::Plate, NumberForm::Exact, "AB1")));
        assert_ne!(token, ring().token(&key(NumberKind::Document, NumberForm::Alike, "AB1")));
        assert_ne!(token, ring().token(&key(NumberKind::Document, NumberForm::Exact, "AB2")));
        assert_ne!(token, Keyring::single(1, [4; 32]).token(&exact));
        assert_ne!(token, ring().crossing(&crossing::Way::Document("AB1".into())), "a crossing's token differs too");
    }
}
