//! Converts records between their content, their stored form (ciphertext and tokens) and API messages.

pub mod batches;
pub mod changes;
pub mod deadlines;
pub mod entries;
#[doc(hidden)]
pub mod handover;
pub mod lane_lists;
pub mod lane_queries;
pub(crate) mod local_copy;
pub mod marks;
pub mod near;
pub mod notices;
pub(crate) mod own_copy;
pub mod paper_data;
mod proposals;
mod recent_crossings;
#[doc(hidden)]
pub mod rights;
pub mod sharded;
pub(crate) mod stay_scan;
pub mod store;
pub mod survey;
pub mod survey_reads;
pub mod tallies;
#[doc(hidden)]
pub mod traveller_events;
mod types;
pub mod walk;

use model::access::admit::Visible;
use model::access::people::{Party, Personal, Profile};
use model::audit::event::EventPayload;
use model::audit::leaf::Leaf;
use model::base::codec::{self, Stored};
use model::base::ids::{AgencyId, GroupId, OverrideId, RecordId, RequestId, Token, UserId, from_hex, to_hex};
use model::base::time::UnixMillis;
use model::cluster::level::Level;
use model::identity::number::NumberKey;
use model::keys::data_key::{Bucket, event_may_be_destroyed};
use model::keys::seal::{AES_256_GCM, Scope, SealError, Sealed};
use model::records::admission::is_of_citizen;
use model::records::case::Person;
use model::records::crossing::Crossing;
use model::records::life::{Came, Life};
use model::records::lookout::{Lookout, SubjectKind};
use model::records::record::{AccessLevel, Dataset, Draft, RecordHeader, RecordKind, Source, Stamp, StoredRecord};
use model::records::retention::Basis;
use model::screening::overrides::approval::Opened;
use model::screening::overrides::{OverrideDraft, StoredOverride};
use proto::convert::lookout_shown;
use proto::v1;
use raft::error::GroupError;

pub use self::types::RecordType;
use crate::keys::Keys;
use crate::keys::expiry::bucket_of_crossing;
use crate::runtime::error::ApiError;

/// The dataset that lookouts belong to, and subject records, links and travel documents.
pub const DATASET: Dataset = Dataset::Tecs;
/// The dataset that crossings belong to.
pub const CROSSINGS: Dataset = Dataset::Bci;

/// Builds the API message of one kind, with the header fields that all kinds share.
macro_rules! message_of {
    ($message:ident, $header:expr) => {{
        let header: &RecordHeader = $header;
        let source = header.source.as_ref();
        v1::$message {
            id: header.id.to_string(),
            version: header.version,
            state: header.state.to_string(),
            owner: header.owner.to_string(),
            level: header.level.to_string(),
            labels: header.labels.clone(),
            source: source.map(|source| source.list.to_string()).unwrap_or_default(),
            source_ref: source.map(|source| source.reference.clone()).unwrap_or_default(),
            created_at: header.created.at.rfc3339(),
            created_by: header.created.by.to_string(),
            updated_at: header.updated.at.rfc3339(),
            updated_by: header.updated.by.to_string(),
            ..Default::default()
        }
    }};
}

use message_of;

/// Encrypts and decrypts records.
#[derive(Clone)]
pub struct Records {
    keys: Keys,
    /// The highest feature level that this node supports.
    supported: Level,
}

/// The header fields of a new version that are not derived from its body.
#[derive(Debug, Clone)]
pub struct Heading {
    pub id: RecordId,
    pub kind: RecordKind,
    pub subject: SubjectKind,
    pub dataset: Dataset,
    pub owner: AgencyId,
    pub level: AccessLevel,
    pub labels: Vec<String>,
    pub source: Option<Source>,
    pub expires: Option<UnixMillis>,
}

impl Heading {
    /// For a level 1 record without a source.
    pub fn new(id: RecordId, body: &impl RecordType, owner: AgencyId) -> Self {
        let (kind, subject, level) = (body.kind(), body.subject(), AccessLevel::One);
        Self {
            id,
            kind,
            subject,
            dataset: kind.spec().dataset,
            owner,
            level,
            labels: Vec::new(),
            source: None,
            expires: None,
        }
    }

    /// For the next version of a record, with the same owner and visibility.
    pub fn after(header: RecordHeader) -> Self {
        let RecordHeader { id, kind, subject, dataset, owner, level, labels, source, expires, .. } = header;
        Self { id, kind, subject, dataset, owner, level, labels, source, expires }
    }

    /// For a note or image attached to a record, with that record's owner and visibility.
    pub fn attached_to(record: &RecordHeader, id: RecordId, kind: RecordKind) -> Self {
        let (subject, dataset, level) = (record.subject, record.dataset, record.level);
        let (owner, labels) = (record.owner.clone(), record.labels_beside());
        Self { id, kind, subject, dataset, owner, level, labels, source: None, expires: None }
    }
}

impl Records {
    pub fn new(keys: Keys) -> Self {
        Self { keys, supported: Level::NEWEST }
    }

    /// For a node that acts like the release whose highest feature level is `supported`.
    #[doc(hidden)]
    pub fn supporting(self, supported: Level) -> Self {
        Self { supported, ..self }
    }

    pub fn keys(&self) -> &Keys {
        &self.keys
    }

    /// Encrypts a lookout for a command. Await [`Keys::ready_for`] its dataset first.
    pub fn draft(
        &self,
        id: RecordId,
        lookout: &Lookout,
        owner: AgencyId,
        level: AccessLevel,
        labels: Vec<String>,
        source: Option<Source>,
    ) -> Result<Draft, ApiError> {
        let (kind, subject, dataset, expires) = (RecordKind::Lookout, lookout.subject, DATASET, None);
        let heading = Heading { id, kind, subject, dataset, owner, level, labels, source, expires };
        self.draft_of(heading, lookout, &lookout.number_keys())
    }

    /// Encrypts a record of any kind for a command, with tokens for its numbers. Await [`Keys::ready_for`] its dataset
    /// first.
    pub fn draft_of<T: Stored>(&self, heading: Heading, body: &T, numbers: &[NumberKey]) -> Result<Draft, ApiError> {
        self.draft_in(Bucket::of_record(heading.dataset, self.keys.now()), heading, body, numbers)
    }

    fn draft_in<T: Stored>(
        &self,
        bucket: Bucket,
        heading: Heading,
        body: &T,
        numbers: &[NumberKey],
    ) -> Result<Draft, ApiError> {
        let plain = codec::encode(body).map_err(|error| ApiError::Internal(error.to_string()))?;
        let ring = self.keys.ring();
        // No `..`, so that a new field must be handled here.
        let Heading { id, kind, subject, dataset, owner, level, labels, source, expires } = heading;
        let sealed = self.keys.seal_near(bucket, Scope::Record(dataset, id), &plain);
        let sealed = sealed.map_err(|error| crypto_error("a new body", &error))?;
        let mut tokens = self.numbers(numbers);
        tokens.sort_unstable();
        let content = ring.content(&plain);
        Ok(Draft { id, kind, subject, dataset, owner, level, labels, source, tokens, content, expires, sealed })
    }

    /// The tokens of document numbers, plates and registrations.
    pub fn numbers(&self, keys: &[NumberKey]) -> Vec<Token> {
        keys.iter().map(|key| self.keys.ring().token(key)).collect()
    }

    /// The blocking keys (coarse keys that select match candidates) of a lookout's names and birth dates, as tokens.
    pub fn blocking_key_tokens(&self, of: &Lookout) -> Vec<Token> {
        let ring = self.keys.ring();
        search::clues(of).iter().map(|clue| ring.clue(clue)).collect()
    }

    /// Encrypts a crossing for a command: level 1, owned by its agency, and listed newest first under each lookup key.
    /// Await [`Keys::ready_for`] its dataset first.
    pub fn crossing_draft(&self, id: RecordId, crossing: &Crossing, owner: AgencyId) -> Result<Draft, ApiError> {
        self.crossing_draft_at(self.keys.now(), id, crossing, owner)
    }

    /// Like `crossing_draft`, for a crossing at a given time, from which its retention term is counted.
    pub fn crossing_draft_at(
        &self,
        at: UnixMillis,
        id: RecordId,
        crossing: &Crossing,
        owner: AgencyId,
    ) -> Result<Draft, ApiError> {
        self.crossing_body_draft(at, id, crossing, owner, crossing)
    }

    /// Like `crossing_draft_at`, but stores `body` in place of the crossing itself.
    pub(crate) fn crossing_body_draft(
        &self,
        at: UnixMillis,
        id: RecordId,
        crossing: &Crossing,
        owner: AgencyId,
        body: &impl Stored,
    ) -> Result<Draft, ApiError> {
        let bucket = bucket_of_crossing(Basis::of_crossing(crossing, at));
        let (kind, subject, dataset, level) = (RecordKind::Crossing, SubjectKind::Person, CROSSINGS, AccessLevel::One);
        let heading =
            Heading { id, kind, subject, dataset, owner, level, labels: Vec::new(), source: None, expires: None };
        let ring = self.keys.ring();
        let mut tokens: Vec<Token> = crossing.ways().iter().map(|way| ring.crossing(way)).collect();
        if !is_of_citizen(crossing) {
            tokens.extend(Person::of(crossing).family_way().map(|way| ring.crossing(&way)));
        }
        // A token that is listed twice tells the store to also keep a history row (the most recent crossings) for it.
        tokens.extend(crossing.history_ways().iter().map(|way| ring.crossing(way)));
        tokens.push(ring.tally(crossing, &heading.owner));
        tokens.sort_unstable();
        Ok(Draft { tokens, ..self.draft_in(bucket, heading, body, &[])? })
    }

    /// Decrypts a lookout.
    pub fn decrypt_lookout(&self, record: &StoredRecord) -> Result<Lookout, ApiError> {
        self.decrypt_as(record)
    }

    /// Decrypts a record of `T`'s kind. Another kind is an error, never misread as `T`.
    pub fn decrypt_as<T: Stored>(&self, record: &StoredRecord) -> Result<T, ApiError> {
        let header = &record.header;
        let plain = self.keys.open(Scope::Record(header.dataset, header.id), &record.sealed);
        let plain = plain.map_err(|error| crypto_error(&format!("record {}", header.id), &error))?;
        codec::decode(&plain).map_err(|error| ApiError::Internal(format!("record {}: {error}", header.id)))
    }

    /// Encrypts an override for a command. The key must be ready, as for a lookout.
    pub fn override_draft(
        &self,
        lookout: RecordId,
        id: OverrideId,
        opened: &Opened,
    ) -> Result<OverrideDraft, ApiError> {
        let plain = opened.encode().map_err(|error| ApiError::Internal(error.to_string()))?;
        let sealed = self.keys.seal_record(DATASET, Scope::Override(DATASET, lookout, id), &plain);
        Ok(OverrideDraft {
            id,
            dataset: DATASET,
            lookout,
            expires: opened.content.expires,
            // Digest only the content, since a retry may run at another feature level.
            content: self
                .keys
                .ring()
                .content(&codec::encode(&opened.content).map_err(|error| ApiError::Internal(error.to_string()))?),
            sealed: sealed.map_err(|error| crypto_error("a new body", &error))?,
        })
    }

    /// Decrypts an override.
    pub fn decrypt_override(&self, stored: &StoredOverride) -> Result<Opened, ApiError> {
        let header = &stored.header;
        let failed = |error: String| ApiError::Internal(format!("override {}: {error}", header.id));
        let scope = Scope::Override(header.dataset, header.lookout, header.id);
        let plain = self.keys.open(scope, &stored.sealed);
        let plain = plain.map_err(|error| crypto_error(&format!("override {}", header.id), &error))?;
        Opened::decode(&plain).map_err(|error| failed(error.to_string()))
    }

    /// Encrypts an account holder's personal data for a command, and returns its keyed digest too.
    pub fn personal(&self, user: &UserId, personal: &Personal) -> Result<(Token, Sealed), ApiError> {
        let plain = codec::encode(personal).map_err(|error| ApiError::Internal(error.to_string()))?;
        let scope = Scope::Account(Party::User(user.clone()).object());
        Ok((
            self.keys.ring().content(&plain),
            self.keys.seal(scope, &plain).map_err(|error| crypto_error("a body", &error))?,
        ))
    }

    /// Decrypts an account holder's personal data.
    pub fn decrypt_personal(&self, profile: &Profile) -> Result<Personal, ApiError> {
        self.decrypt_holder(&profile.user, &profile.personal)
    }

    /// Decrypts the personal data of an account that may not exist yet.
    #[doc(hidden)]
    pub fn decrypt_holder(&self, user: &UserId, personal: &Sealed) -> Result<Personal, ApiError> {
        let failed = |error: String| ApiError::Internal(format!("account {user}: {error}"));
        let scope = Scope::Account(Party::User(user.clone()).object());
        let plain =
            self.keys.open(scope, personal).map_err(|error| crypto_error(&format!("account {user}"), &error))?;
        codec::decode(&plain).map_err(|error| failed(error.to_string()))
    }

    /// Encrypts a list position as a page token of constant length, because it may point at a record that is hidden
    /// from the caller.
    pub fn encrypt_page_token(&self, place: &[u8]) -> Result<String, ApiError> {
        let sealed = self.keys.seal(Scope::ListPosition, place).map_err(|error| crypto_error("a body", &error))?;
        Ok(to_hex(&[&sealed.key.to_be_bytes()[..], &sealed.nonce, &sealed.ciphertext].concat()))
    }

    /// Decrypts a page token. The length of the result tells which list it is for.
    pub fn decrypt_page_token(&self, token: &str) -> Option<Vec<u8>> {
        let bytes = from_hex(token)?;
        let (key, rest) = bytes.split_first_chunk::<4>()?;
        let (nonce, ciphertext) = rest.split_first_chunk::<12>()?;
        let (key, ciphertext) = (u32::from_be_bytes(*key), ciphertext.to_vec());
        let sealed = Sealed { algorithm: AES_256_GCM, key, nonce: *nonce, ciphertext };
        self.keys.open(Scope::ListPosition, &sealed).ok()
    }

    /// A visible record as an API message.
    pub fn message(&self, record: &Visible<StoredRecord>) -> Result<v1::LookoutRecord, ApiError> {
        let (record, lookout) = (record.get(), self.decrypt_lookout(record.get())?);
        let (lookout, life) = (Some(lookout_shown(&lookout)), life_message(&record.header.life));
        Ok(v1::LookoutRecord { lookout, life, ..message_of!(LookoutRecord, &record.header) })
    }
}

/// Decrypts an event's payload. None if the payload or its key was destroyed after its retention month ended; before
/// that, a missing one is an error.
pub fn decrypt_event(
    keys: &Keys,
    leaf: &Leaf,
    payload: Option<&Sealed>,
    now: UnixMillis,
) -> Result<Option<EventPayload>, ApiError> {
    let destroyed = event_may_be_destroyed(RequestId(leaf.header.id), UnixMillis(leaf.recorded_ms), now);
    let damaged = |reason: String| ApiError::Internal(format!("audit leaf {}: {reason}", leaf.index));
    let plain = match payload.map(|sealed| keys.open(Scope::Event(leaf.header.id), sealed)) {
        None | Some(Err(SealError::UnknownKey(_))) if destroyed => return Ok(None),
        // This event was spooled by an offline port. After a restore, the id of its destroyed key may belong to another
        // key, so decryption fails instead of reporting an unknown key.
        Some(Err(SealError::Broken)) if destroyed && leaf.spooled.is_some() => return Ok(None),
        None => return Err(damaged("its payload is missing".into())),
        Some(plain) => plain.map_err(|error| crypto_error(&format!("audit leaf {}", leaf.index), &error))?,
    };
    EventPayload::from_cbor(&plain).map(Some).map_err(|error| damaged(error.to_string()))
}

/// A lookout's life cycle in the API. None for a lookout stored before life cycles existed, so that an old answer can
/// be rebuilt with the same digest.
fn life_message(life: &Life) -> Option<v1::Life> {
    let on_primary = life.primary.as_ref().filter(|_| life.came != Came::Unrecorded)?;
    let by_and_when = |stamp: &Option<Stamp>| {
        let by_and_when = stamp.as_ref().map(|stamp| (stamp.by.to_string(), stamp.at.rfc3339()));
        by_and_when.unwrap_or_default()
    };
    let ((approved_by, approved_at), (satisfied_by, satisfied_at)) =
        (by_and_when(&on_primary.approved), by_and_when(&on_primary.satisfied));
    let (removal_requested_by, removal_requested_at) = by_and_when(&life.removal);
    Some(v1::Life {
        stage: on_primary.stage.to_string(),
        since: on_primary.since.rfc3339(),
        until: on_primary.until.map(|until| until.rfc3339()).unwrap_or_default(),
        approved_by,
        approved_at,
        satisfied_by,
        satisfied_at,
        removal_requested_by,
        removal_requested_at,
        written_by: life.written.by.to_string(),
        came: life.came.to_string(),
        holds: life.holds.iter().map(|hold| hold.matter.to_string()).collect(),
    })
}

/// The error for a failed decryption or encryption. An unknown key may only be missing from this directory replica, so
/// another node may succeed.
pub fn crypto_error(what: &str, error: &SealError) -> ApiError {
    let reason = format!("{what}: {error}");
    match error {
        SealError::UnknownKey(_) | SealError::NoKey(_) => {
            GroupError::Unavailable { group: GroupId::Directory, reason }.into()
        }
        _ => ApiError::Internal(reason),
    }
}

#[cfg(test)]
mod tests {
    use model::audit::event::{EventDraft, EventHeader, EventKind};
    use model::audit::leaf::StoredLeaf;
    use model::base::ids::{NodeId, PortId, Purpose};
    use model::base::time::Clock;
    use model::command::envelope::Caller;
    use model::keys::data_key::{Bucket, DATA_KEY_FIRST, DataKey};
    use model::keys::seal::Keyring;

    use super::*;
    use crate::runtime::env::SystemClock;

    /// Destroying a month's key makes its payloads unreadable, but the proofs of its events still hold.
    #[test]
    fn t28_a_missing_event_key_means_destroyed_after_its_term_and_an_error_before() {
        let (root, now) = (Keyring::single(1, [3; 32]), SystemClock.now());
        let caller = Caller {
            user: UserId::new("officer").expect("code"),
            agency: AgencyId::new("CBP").expect("code"),
            port: PortId::new("2404").expect("code"),
            purpose: Purpose::new("primary").expect("code"),
            node: NodeId(1),
        };
        for (recorded, is_over) in [(UnixMillis::of_day("1999-12-31").expect("a day"), true), (now, false)] {
            let (id, bucket) = (DATA_KEY_FIRST + 1, Bucket::of_event(recorded));
            let wrapped = root.wrap(id, bucket, [1; 12], &[5; 32]).expect("wraps");
            let ring = root.clone().with([&DataKey { id, bucket, made: recorded, wrapped }]).expect("opens");
            let header = EventHeader::new(EventKind::Query, RequestId([7; 16]), &caller, recorded);
            let payload = EventPayload { text: Some("what was asked".into()), ..EventPayload::default() };
            let sealed = ring.seal_in(bucket, Scope::Event(header.id), [2; 12], &payload.to_cbor()).expect("seals");
            let draft = EventDraft { header, payload: sealed, tokens: Vec::new() };
            let stored = StoredLeaf::record(&draft, 9, recorded, None, None).expect("records");
            let leaf = stored.open(9).expect("a leaf with its payload");
            let read = |ring: &Keyring, payload: Option<&Sealed>| {
                decrypt_event(&Keys::for_records(ring.clone()), &leaf, payload, now).map_err(|error| error.code())
            };
            assert_eq!(read(&ring, stored.payload.as_ref()), Ok(Some(payload)));
            let without = |code: &'static str| if is_over { Ok(None) } else { Err(code) };
            assert_eq!(read(&root, stored.payload.as_ref()), without("unavailable"), "its key is gone");
            assert_eq!(read(&ring, None), without("internal"), "the payload is missing");
            let proven = StoredLeaf { payload: None, ..stored.clone() };
            assert_eq!((proven.open(9).as_ref(), proven.hash()), (Ok(&leaf), stored.hash()));
        }
    }

    #[test]
    fn an_unknown_key_is_retryable_on_another_node_but_a_corrupt_body_is_not() {
        let code = |error| crypto_error("record 1", &error).code();
        assert_eq!((code(SealError::UnknownKey(16)), code(SealError::Broken)), ("unavailable", "internal"));
    }
}
