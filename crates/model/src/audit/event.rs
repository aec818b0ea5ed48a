//! An audit event: who did what, when, where and why, and the outcome.
//!
//! The header is plaintext and names no subject; the payload (terms, result ids, positions) is encrypted. Both are
//! canonical CBOR, so that outside auditors can read them with standard tools.

use std::borrow::Cow;

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::audit::also_shown::{AlsoShown, Inspected};
use crate::audit::circumstances::Circumstances;
use crate::audit::denied::Denied;
use crate::audit::disclosure::Disclosure;
pub use crate::audit::kinds::{EventKind, ReleasedBy, Verdict};
use crate::audit::offline::Late;
use crate::base::caller::Caller;
use crate::base::codec::Stored;
use crate::base::ids::{RecordId, RequestId, Token, to_hex};
use crate::base::limits::AUDIT_CHANGES_MAX;
use crate::base::time::UnixMillis;
use crate::crypto::sealed::Sealed;
pub use crate::records::change::ChangeKind;

/// A changed record, by id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct ChangedRecord {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    pub id: [u8; 16],
    #[n(1)]
    pub version: u64,
    #[n(2)]
    pub change: u16,
}

/// The plaintext part of an event. Field numbers never change.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[cbor(map)]
pub struct EventHeader {
    /// Layout of header and payload.
    #[n(0)]
    pub version: u16,
    /// The event's id, which is the request id.
    #[n(1)]
    #[cbor(with = "minicbor::bytes")]
    pub id: [u8; 16],
    #[n(2)]
    pub kind: u16,
    #[n(3)]
    pub verdict: u16,
    /// When a query was evaluated or a change proposed.
    #[n(4)]
    pub at_ms: u64,
    #[n(5)]
    pub node: u64,
    #[n(6)]
    pub port: String,
    #[n(7)]
    pub user: String,
    #[n(8)]
    pub agency: String,
    #[n(9)]
    pub purpose: String,
    /// The stable code of a refusal or failure, or the cause of an automatic suspension. Missing and hidden records
    /// share one code.
    #[n(10)]
    pub code: Option<String>,
    /// SHA-256 of the payload's nonce and the answer's body as encoded, without its positions.
    #[n(11)]
    #[cbor(with = "minicbor::bytes")]
    pub answer: Option<[u8; 32]>,
    /// Records that a change touched.
    #[n(12)]
    pub changes: Vec<ChangedRecord>,
    #[n(13)]
    pub released_by: u16,
    /// The source list of an import.
    #[n(14)]
    pub source: Option<String>,
    /// The caller's session and privileges. Present from header version 2.
    #[n(15)]
    pub circumstances: Option<Circumstances>,
}

/// The fields of header version 1. Headers are embedded in commands and messages that do not version them, so the
/// header's own version says what follows: nothing in version 1, the circumstances in version 2.
#[derive(Serialize, Deserialize)]
struct FirstFields<'a> {
    version: u16,
    id: [u8; 16],
    kind: u16,
    verdict: u16,
    at_ms: u64,
    node: u64,
    port: Cow<'a, str>,
    user: Cow<'a, str>,
    agency: Cow<'a, str>,
    purpose: Cow<'a, str>,
    code: Option<Cow<'a, str>>,
    answer: Option<[u8; 32]>,
    changes: Cow<'a, [ChangedRecord]>,
    released_by: u16,
    source: Option<Cow<'a, str>>,
}

impl Serialize for EventHeader {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use serde::ser::SerializeTuple;
        let first = FirstFields {
            version: self.version,
            id: self.id,
            kind: self.kind,
            verdict: self.verdict,
            at_ms: self.at_ms,
            node: self.node,
            port: Cow::Borrowed(&self.port),
            user: Cow::Borrowed(&self.user),
            agency: Cow::Borrowed(&self.agency),
            purpose: Cow::Borrowed(&self.purpose),
            code: self.code.as_deref().map(Cow::Borrowed),
            answer: self.answer,
            changes: Cow::Borrowed(&self.changes),
            released_by: self.released_by,
            source: self.source.as_deref().map(Cow::Borrowed),
        };
        let has_circumstances = self.version >= WITH_CIRCUMSTANCES;
        let mut tuple = serializer.serialize_tuple(1 + usize::from(has_circumstances))?;
        tuple.serialize_element(&first)?;
        if has_circumstances {
            tuple.serialize_element(&self.circumstances)?;
        }
        tuple.end()
    }
}

impl<'de> Deserialize<'de> for EventHeader {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = EventHeader;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("the header of an event")
            }
            fn visit_seq<A: serde::de::SeqAccess<'de>>(self, mut seq: A) -> Result<EventHeader, A::Error> {
                use serde::de::Error;
                let first: FirstFields<'_> = seq.next_element()?.ok_or_else(|| A::Error::invalid_length(0, &self))?;
                let circumstances = match first.version >= WITH_CIRCUMSTANCES {
                    true => seq.next_element()?.ok_or_else(|| A::Error::invalid_length(1, &self))?,
                    false => None,
                };
                Ok(EventHeader {
                    version: first.version,
                    id: first.id,
                    kind: first.kind,
                    verdict: first.verdict,
                    at_ms: first.at_ms,
                    node: first.node,
                    port: first.port.into_owned(),
                    user: first.user.into_owned(),
                    agency: first.agency.into_owned(),
                    purpose: first.purpose.into_owned(),
                    code: first.code.map(Cow::into_owned),
                    answer: first.answer,
                    changes: first.changes.into_owned(),
                    released_by: first.released_by,
                    source: first.source.map(Cow::into_owned),
                    circumstances,
                })
            }
        }
        deserializer.deserialize_tuple(2, Visitor)
    }
}

/// The first header version that has circumstances, and whose leaf has sequence numbers.
pub const WITH_CIRCUMSTANCES: u16 = 2;

/// The encrypted part of an event.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(map)]
pub struct EventPayload {
    /// The query, field by field.
    #[n(0)]
    pub terms: Vec<Term>,
    /// The records returned, with versions and scores.
    #[n(1)]
    pub results: Vec<ResultRef>,
    /// The applied index of each group that the answer was read from.
    #[n(2)]
    pub as_of: Vec<Position>,
    /// Free text entered by a user.
    #[n(3)]
    pub text: Option<String>,
    /// Salts the answer's digest, so that a short answer cannot be found by guessing.
    #[n(4)]
    #[cbor(with = "minicbor::bytes")]
    pub nonce: Option<[u8; 16]>,
    /// The version of the matching policies that the answer used.
    #[n(5)]
    pub policies: Option<u64>,
    /// The event's entries in the accounting of disclosures (R25). Older events have none.
    #[n(6)]
    pub disclosure: Option<Disclosure>,
    /// Matching records that are hidden from the caller (F60). Present, even if empty, for every query that filters
    /// hidden records.
    #[n(7)]
    pub denied: Option<Denied>,
    /// The source address of the request's connection.
    #[n(8)]
    pub address: Option<String>,
    /// The temporary assignment that authorised the request (R12).
    #[n(9)]
    pub transaction: Option<Window>,
    /// What the answer showed in addition to `results`.
    #[n(10)]
    pub beside: Option<AlsoShown>,
    /// For an inspection: each traveller, then the vehicle. Never shown to readers.
    #[n(11)]
    pub inspected: Option<Vec<Inspected>>,
    /// For a decision made offline: the sum of the caller's and the agency's revocation epochs, as the disconnected
    /// node's replica had them.
    #[n(12)]
    pub epoch: Option<u64>,
    /// For a late hit, where an offline decision is later found to have missed a lookout. A reader sees this field only
    /// if they may also see that lookout.
    #[n(13)]
    pub late: Option<Late>,
    /// Present if the answer is incomplete because a group did not contribute to it. Events from before a cluster could
    /// gain groups lack this field; there, the group is simply missing from `as_of`.
    #[n(14)]
    pub partial: Option<bool>,
    /// The queries, counted from 0, that had more hits than `results` names. Absent if there are none.
    #[n(15)]
    pub shortened: Option<Vec<u16>>,
    /// The list size that the default policy was calibrated for. Absent where the threshold alone decided.
    #[n(16)]
    pub list_size: Option<u64>,
    /// The results that were shown only as possible matches. Absent if there are none.
    #[n(17)]
    pub possible: Option<Vec<RecordId>>,
    /// Like `shortened`, but for possible matches.
    #[n(18)]
    pub more_possible: Option<Vec<u16>>,
}

/// A time range with an inclusive start and an exclusive end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Window {
    #[n(0)]
    pub from_ms: u64,
    #[n(1)]
    pub to_ms: u64,
}

/// The field that starts one traveller's terms. They run up to the next such field.
pub const TRAVELLER: &str = "traveller";

/// The field that holds a ground for referral, as [`crate::screening::primary::Ground`] formats it.
pub const GROUND: &str = "ground";

/// The field that names an incomplete check.
pub const UNCHECKED: &str = "unchecked";

/// One field of a query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Term {
    #[n(0)]
    pub field: String,
    #[n(1)]
    pub value: String,
}

/// One record in an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct ResultRef {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    pub id: [u8; 16],
    #[n(1)]
    pub version: u64,
    /// Millionths.
    #[n(2)]
    pub score: u32,
    /// Whether the hit was marked as overridden. Events from before there were overrides lack it.
    #[n(3)]
    #[cbor(default)]
    pub overridden: bool,
    /// Whether the caller saw only the minimal view of a lookout, which every primary inspection lane may see. Older
    /// events lack this field, regardless of how much they showed.
    #[n(4)]
    #[cbor(default)]
    pub minimal: bool,
}

/// The position of a group in an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Position {
    #[n(0)]
    pub group: String,
    #[n(1)]
    pub applied: u64,
}

/// An event that is not in the log yet, as built by the node that answers or proposes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventDraft {
    pub header: EventHeader,
    pub payload: Sealed,
    /// Keyed tokens by which the event is found. They are not part of the leaf, and header version 1 has none.
    pub tokens: Vec<Token>,
}

impl Serialize for EventDraft {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use serde::ser::SerializeTuple;
        let has_tokens = self.header.version >= WITH_CIRCUMSTANCES;
        let mut tuple = serializer.serialize_tuple(2 + usize::from(has_tokens))?;
        tuple.serialize_element(&self.header)?;
        tuple.serialize_element(&self.payload)?;
        if has_tokens {
            tuple.serialize_element(&self.tokens)?;
        }
        tuple.end()
    }
}

impl<'de> Deserialize<'de> for EventDraft {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = EventDraft;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("an event before the log")
            }
            fn visit_seq<A: serde::de::SeqAccess<'de>>(self, mut seq: A) -> Result<EventDraft, A::Error> {
                use serde::de::Error;
                let header: EventHeader = seq.next_element()?.ok_or_else(|| A::Error::invalid_length(0, &self))?;
                let payload = seq.next_element()?.ok_or_else(|| A::Error::invalid_length(1, &self))?;
                let tokens = match header.version >= WITH_CIRCUMSTANCES {
                    true => seq.next_element()?.ok_or_else(|| A::Error::invalid_length(2, &self))?,
                    false => Vec::new(),
                };
                Ok(EventDraft { header, payload, tokens })
            }
        }
        deserializer.deserialize_tuple(3, Visitor)
    }
}

impl Stored for EventDraft {
    const TAG: u16 = 7;
    const VERSION: u8 = 1;
}

impl EventHeader {
    /// A header for a caller's request. The verdict and the fields that depend on it are set later.
    pub fn new(kind: EventKind, request: RequestId, caller: &Caller, at: UnixMillis) -> Self {
        Self {
            version: WITH_CIRCUMSTANCES,
            id: request.0,
            kind: kind.number(),
            verdict: Verdict::Answered.number(),
            at_ms: at.0,
            node: caller.node.0,
            port: caller.port.to_string(),
            user: caller.user.to_string(),
            agency: caller.agency.to_string(),
            purpose: caller.purpose.to_string(),
            code: None,
            answer: None,
            changes: Vec::new(),
            released_by: ReleasedBy::Quorum.number(),
            source: None,
            circumstances: None,
        }
    }

    /// The header's canonical CBOR.
    pub fn to_cbor(&self) -> Vec<u8> {
        to_cbor(self)
    }

    /// The kind, or `None` if only a newer software version knows it.
    pub fn kind(&self) -> Option<EventKind> {
        EventKind::from_number(self.kind)
    }

    /// The verdict, or `None` if only a newer software version knows it.
    pub fn verdict(&self) -> Option<Verdict> {
        Verdict::from_number(self.verdict)
    }
}

impl EventPayload {
    /// Whether a query, counted from 0, had more hits than `results` names.
    pub fn is_shortened(&self, query: usize) -> bool {
        self.shortened.iter().flatten().any(|shortened| usize::from(*shortened) == query)
    }

    /// Whether a result was shown only as a possible match.
    pub fn is_possible(&self, result: &ResultRef) -> bool {
        self.possible.iter().flatten().any(|id| id.0 == result.id)
    }

    /// The results without the possible matches.
    pub fn hits(&self) -> impl Iterator<Item = &ResultRef> {
        self.results.iter().filter(|result| !self.is_possible(result))
    }

    /// Every record that the answer showed any part of, with its version (0 if unspecified).
    pub fn records(&self) -> impl Iterator<Item = (RecordId, u64)> {
        let beside = self.beside.iter().flat_map(|beside| &beside.records).map(|id| (*id, 0));
        self.results.iter().map(|result| (RecordId(result.id), result.version)).chain(beside)
    }

    /// The payload's canonical CBOR, to be encrypted.
    pub fn to_cbor(&self) -> Vec<u8> {
        to_cbor(self)
    }

    /// Decodes a decrypted payload.
    pub fn from_cbor(bytes: &[u8]) -> Result<Self, minicbor::decode::Error> {
        minicbor::decode(bytes)
    }
}

impl EventDraft {
    /// An upper bound on the bytes of its stored form, found without encoding it.
    #[doc(hidden)]
    pub fn weight(&self) -> usize {
        /// An upper bound on the size of all fixed-size fields and length prefixes.
        const FIXED_BYTES: usize = 320;
        const CHANGE_BYTES: usize = 28;
        let header = &self.header;
        let texts = [&header.port, &header.user, &header.agency, &header.purpose].into_iter();
        let texts = texts.chain(&header.code).chain(&header.source);
        let texts = texts.chain(header.circumstances.iter().flat_map(|it| it.category.iter().chain(&it.function)));
        let lists = header.changes.len() * CHANGE_BYTES + size_of_val(self.tokens.as_slice());
        FIXED_BYTES + texts.map(String::len).sum::<usize>() + lists + self.payload.ciphertext.len()
    }

    /// Splits the event into copies that each list a part of `changes`, so that each leaf stays small.
    pub fn split(&self, changes: &[ChangedRecord]) -> Vec<EventDraft> {
        let copy_with = |changes: &[ChangedRecord]| {
            let mut part = self.clone();
            part.header.changes = changes.to_vec();
            part
        };
        if changes.is_empty() {
            vec![copy_with(&[])]
        } else {
            changes.chunks(AUDIT_CHANGES_MAX).map(copy_with).collect()
        }
    }
}

impl ChangedRecord {
    /// A changed record.
    pub fn new(id: RecordId, version: u64, change: ChangeKind) -> Self {
        Self { id: id.0, version, change: change.number() }
    }

    /// The record's id in hexadecimal.
    pub fn id_hex(&self) -> String {
        to_hex(&self.id)
    }
}

/// Most headers, payloads and leaves fit, so their buffer never grows.
const CBOR_CAPACITY: usize = 512;

pub(super) fn to_cbor<T: Encode<()>>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(CBOR_CAPACITY);
    // Writing to memory cannot fail.
    minicbor::encode(value, &mut bytes).unwrap_or_else(|error| unreachable!("encoding to memory failed: {error}"));
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::{AgencyId, NodeId, PortId, Purpose, UserId};
    use proptest::prelude::*;

    pub fn caller() -> Caller {
        Caller {
            user: UserId::new("officer").expect("code"),
            agency: AgencyId::new("CBP").expect("code"),
            port: PortId::new("2404").expect("code"),
            purpose: Purpose::new("primary").expect("code"),
            node: NodeId(1),
        }
    }

    /// The layout of a result before overrides existed. Audit logs hold these bytes permanently.
    #[derive(Encode, Decode)]
    #[cbor(array)]
    struct ResultBefore {
        #[n(0)]
        #[cbor(with = "minicbor::bytes")]
        id: [u8; 16],
        #[n(1)]
        version: u64,
        #[n(2)]
        score: u32,
    }

    /// A header of version 1 and the header after it, as bincode wrote them before there were circumstances.
    #[test]
    fn version_1_headers_decode_alone_and_in_a_sequence() {
        #[derive(Serialize, Deserialize)]
        struct Two(EventHeader, EventHeader, u32);
        impl Stored for Two {
            const TAG: u16 = 65_001;
            const VERSION: u8 = 1;
        }
        let header = EventHeader::new(EventKind::Create, RequestId([5; 16]), &caller(), UnixMillis(1));
        let first = EventHeader { version: 1, ..header.clone() };
        let circumstances = Circumstances { session: Some([3; 16]), profile_version: 4, ..Circumstances::default() };
        let second = EventHeader { circumstances: Some(circumstances), ..header };
        let bytes = crate::base::codec::encode(&Two(first.clone(), second.clone(), 9)).expect("encodes");
        let Two(read, after, last) = crate::base::codec::decode(&bytes).expect("decodes");
        assert_eq!((read, after, last), (first.clone(), second, 9));
        // A version 1 header encodes as just its fields, exactly as it did when `Serialize` was derived.
        let alone = crate::base::codec::bytes_of(&first).expect("encodes");
        let written = concat!(
            "0105050505050505050505050505050505040101010432343034076f66666963657203434250077072696d617279",
            "0000000100"
        );
        assert_eq!(crate::base::ids::to_hex(&alone), written);
    }

    #[test]
    fn results_of_old_events_are_read_and_old_releases_read_new_ones() {
        let old = to_cbor(&ResultBefore { id: [1; 16], version: 2, score: 3 });
        let read: ResultRef = minicbor::decode(&old).expect("decodes");
        assert_eq!(read, ResultRef { id: [1; 16], version: 2, score: 3, overridden: false, minimal: false });
        let new = ResultRef { overridden: true, minimal: true, ..read };
        assert_eq!(minicbor::decode::<ResultRef>(&to_cbor(&new)).expect("decodes"), new);
        let before: ResultBefore = minicbor::decode(&to_cbor(&new)).expect("an old program reads it");
        assert_eq!((before.id, before.version, before.score), ([1; 16], 2, 3));
    }

    #[test]
    fn an_events_weight_is_at_least_its_stored_size() {
        let (most, text) = (u64::MAX, || Some("x".repeat(300)));
        let circumstances = Circumstances {
            session: Some([1; 16]),
            category: text(),
            function: text(),
            directory_index: most,
            profile_version: most,
            agreement_version: most,
            policies: Some([2; 32]),
            micros: most,
            bytes: most,
        };
        let header = EventHeader {
            node: most,
            code: text(),
            source: text(),
            answer: Some([3; 32]),
            changes: vec![ChangedRecord { id: [4; 16], version: most, change: u16::MAX }; AUDIT_CHANGES_MAX],
            circumstances: Some(circumstances),
            ..EventHeader::new(EventKind::Query, RequestId([1; 16]), &caller(), UnixMillis(most))
        };
        let payload = Sealed { algorithm: 1, key: u32::MAX, nonce: [5; 12], ciphertext: vec![6; 70_000] };
        let event = EventDraft { header, payload, tokens: vec![Token([7; 16]); 300] };
        let stored = crate::base::codec::encode(&event).expect("encodes").len();
        assert!((stored..stored + 200).contains(&event.weight()), "{stored} {}", event.weight());
    }

    proptest! {
        #[test]
        fn headers_and_payloads_round_trip_through_cbor(terms: Vec<(String, String)>, at: u64, code: Option<String>) {
            let mut header = EventHeader::new(EventKind::Query, RequestId([1; 16]), &caller(), UnixMillis(at));
            header.code = code;
            prop_assert_eq!(&minicbor::decode::<EventHeader>(&header.to_cbor()).expect("decodes"), &header);
            let terms = terms.into_iter().map(|(field, value)| Term { field, value }).collect();
            let payload = EventPayload { terms, ..EventPayload::default() };
            prop_assert_eq!(&EventPayload::from_cbor(&payload.to_cbor()).expect("decodes"), &payload);
        }
    }
}
