//! The record index: finds subjects, documents, crossings, cases and manifest entries by similar names, and narratives by
//! their words (decision 123). It holds keyed tokens and no text, and returns only candidates.

#[doc(hidden)]
pub mod address;
mod address_words;
mod files;
pub mod names;
mod ranking;
#[cfg(test)]
mod records_test;
pub mod words;

use model::access::grants::Grants;
use model::access::labels::Labels;
use model::base::ids::{AgencyId, RecordId, SourceList};
use model::base::time::UnixMillis;
use model::records::record::RecordKind;
use serde::{Deserialize, Serialize};

pub use self::files::{Batch, RecordIndex, Snapshot};

/// A keyed token.
pub type Key = u64;

/// Turns a text into its token. It must be keyed with a secret.
pub type Keyed<'a> = &'a dyn Fn(&str) -> Key;

/// What the index holds of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub id: RecordId,
    pub kind: RecordKind,
    pub labels: Labels,
    /// The list whose grant also makes it visible.
    pub list: Option<SourceList>,
    pub created: UnixMillis,
    /// Sorted, each once.
    pub keys: Vec<Key>,
}

/// One word of a query: the keys that match it, by descending weight. A record gets the weight of the first that it has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Word(pub Vec<(Key, u16)>);

/// The records that one list of candidates is taken from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scope {
    pub kinds: Vec<RecordKind>,
    /// None: nothing is hidden.
    pub grants: Option<Grants>,
    /// Only the records of this agency.
    pub owner: Option<AgencyId>,
    /// Lists the records that the grants hide instead, for the audit log.
    pub hidden: bool,
    pub from: UnixMillis,
    pub limit: usize,
}

/// A query of the index.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Search {
    pub words: Vec<Word>,
    /// How many of the words a record must match.
    pub required: usize,
    /// Adds to the rank of a record that matches enough words.
    pub bonus: Word,
    /// At most [`SCOPES_MAX`].
    pub scopes: Vec<Scope>,
}

/// The maximum number of scopes in one search.
pub const SCOPES_MAX: usize = 16;

/// A candidate. Ordered by rank and then by recency; greater is better.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Ranked {
    pub rank: u16,
    pub created: UnixMillis,
    pub id: RecordId,
    pub kind: RecordKind,
}
