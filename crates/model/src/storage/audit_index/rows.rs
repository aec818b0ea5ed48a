//! The keys and rows of the audit log's search index. A leaf is one event in the log's Merkle tree.

use serde::{Deserialize, Serialize};

use super::schedule::bin_number;
use crate::audit::event::{EventDraft, WITH_CIRCUMSTANCES};
use crate::audit::found_by::FoundBy;
use crate::base::codec::Stored;
use crate::crypto::merkle::Hash;
use crate::crypto::sha::sha256;
use crate::storage::Key;

// The kinds of keys.
const RECEIPT: u8 = 1;
const USER: u8 = 2;
const PORT: u8 = 3;
const SESSION: u8 = 4;
const CHANGED: u8 = 5;
const TOKEN: u8 = 6;
/// A flag in a key's kind: the user or port code is too long for the id, which holds its hash instead.
const HASHED: u8 = 0x80;

const KEY_BYTES: usize = 17;
/// A key, and the position of its leaf in the summary row.
const SUMMARY_BYTES: usize = KEY_BYTES + 1;
/// A key, and the index of its leaf.
const POSTING_BYTES: usize = KEY_BYTES + 8;

/// What a leaf is found by, in a form of fixed length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct IndexKey {
    id: u128,
    kind: u8,
}

impl IndexKey {
    /// Takes the first 16 bytes of an id.
    fn new(kind: u8, id: &[u8]) -> Self {
        Self { id: u128::from_be_bytes(id.first_chunk().copied().unwrap_or_default()), kind }
    }

    fn of_code(kind: u8, code: &str) -> Self {
        let mut id = [0; 16];
        if code.len() >= id.len() {
            return Self::new(kind | HASHED, &sha256(&[code.as_bytes()]));
        }
        id[..code.len()].copy_from_slice(code.as_bytes());
        id[15] = code.len() as u8;
        Self::new(kind, &id)
    }

    pub(super) fn of_lookup(lookup: &FoundBy) -> Self {
        match lookup {
            FoundBy::User(user) => Self::of_code(USER, user),
            FoundBy::Port(port) => Self::of_code(PORT, port),
            FoundBy::Session(session) => Self::new(SESSION, session),
            FoundBy::Changed(record) => Self::new(CHANGED, &record.0),
            FoundBy::Token(token) => Self::new(TOKEN, &token.0),
        }
    }

    /// The key for a receipt (a leaf's hash). It holds only half of the hash, so callers must check the whole hash.
    pub(super) fn of_receipt(hash: &Hash) -> Self {
        Self::new(RECEIPT, hash)
    }

    /// The keys of [`crate::audit::found_by::ways`].
    fn of_event(EventDraft { header, tokens, .. }: &EventDraft) -> impl Iterator<Item = Self> {
        let session = header.circumstances.as_ref().and_then(|it| it.session).map(|it| Self::new(SESSION, &it));
        let codes = [Self::of_code(USER, &header.user), Self::of_code(PORT, &header.port)];
        let changes = header.changes.iter().map(|changed| Self::new(CHANGED, &changed.id));
        codes.into_iter().chain(session).chain(changes).chain(tokens.iter().map(|token| Self::new(TOKEN, &token.0)))
    }

    /// The number of its shared bin at a depth.
    pub(super) fn bin_at(self, depth: u8) -> u32 {
        let mix = |value: u64| (value ^ (value >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        bin_number(depth, mix(mix((self.id >> 64) as u64) ^ self.id as u64) >> 32)
    }

    fn decode(bytes: &[u8]) -> Self {
        Self::new(bytes[0], &bytes[1..])
    }
}

impl Key for IndexKey {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(self.kind);
        out.extend_from_slice(&self.id.to_be_bytes());
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        input.split_off(..KEY_BYTES).map(Self::decode)
    }
}

/// A key and a leaf that it finds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Posting {
    pub key: IndexKey,
    pub leaf: u64,
}

/// A list of rows of postings. Within a year, its rows cover ascending ranges of leaves that do not overlap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bin {
    /// The postings of one frequent key, which would otherwise make the deeper shared bins too large. It is never
    /// split.
    Own { key: IndexKey, depth: u8 },
    /// The postings of all keys with one hash. Its depth is at least 1.
    Shared { depth: u8, number: u32 },
}

impl Key for Bin {
    fn write(&self, out: &mut Vec<u8>) {
        match *self {
            Self::Own { key, depth } => (0_u8, key, depth).write(out),
            Self::Shared { depth, number } => (depth, number).write(out),
        }
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        Some(match <u8 as Key>::read(input)? {
            0 => Self::Own { key: Key::read(input)?, depth: Key::read(input)? },
            depth => Self::Shared { depth, number: Key::read(input)? },
        })
    }
}

/// The hashes and keys of consecutive leaves. The row's key is the index of the last of these leaves.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeafSummaries {
    #[serde(with = "serde_bytes")]
    hashes: Vec<u8>,
    #[serde(with = "serde_bytes")]
    keys: Vec<u8>,
}

impl Stored for LeafSummaries {
    const TAG: u16 = 610;
    const VERSION: u8 = 1;
}

impl LeafSummaries {
    pub(super) fn push(&mut self, hash: &Hash, event: &EventDraft) {
        let position = self.hashes().len() as u8;
        self.hashes.extend_from_slice(hash);
        if event.header.version >= WITH_CIRCUMSTANCES {
            let keys = IndexKey::of_event(event);
            self.keys.reserve(keys.size_hint().0 * SUMMARY_BYTES);
            for key in keys {
                key.write(&mut self.keys);
                self.keys.push(position);
            }
        }
    }

    pub(super) fn clear(&mut self) {
        self.hashes.clear();
        self.keys.clear();
    }

    pub(super) fn hashes(&self) -> &[Hash] {
        self.hashes.as_chunks().0
    }

    /// Its postings, those of receipts included, if its first leaf has this index.
    pub(super) fn postings(&self, first: u64) -> impl Iterator<Item = Posting> {
        let receipts = self.hashes().iter().zip(first..);
        let receipts = receipts.map(|(hash, leaf)| Posting { key: IndexKey::of_receipt(hash), leaf });
        let keys = self.keys.as_chunks::<SUMMARY_BYTES>().0.iter();
        receipts
            .chain(keys.map(move |it| Posting { key: IndexKey::decode(it), leaf: first + u64::from(it[KEY_BYTES]) }))
    }
}

/// One row of a bin. The row's key has the highest of its leaves.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Postings(#[serde(with = "serde_bytes")] Vec<u8>);

impl Stored for Postings {
    const TAG: u16 = 611;
    const VERSION: u8 = 1;
}

impl Postings {
    pub(super) fn push(&mut self, Posting { key, leaf }: Posting) {
        key.write(&mut self.0);
        self.0.extend_from_slice(&leaf.to_be_bytes());
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Posting> {
        self.0.as_chunks::<POSTING_BYTES>().0.iter().map(|it| Posting {
            key: IndexKey::decode(it),
            leaf: u64::from_be_bytes(it.last_chunk().copied().unwrap_or_default()),
        })
    }
}
