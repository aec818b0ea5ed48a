//! Search: names, numbers and dates of lookouts against those of a question. Candidates come by exact keys
//! ([`is_candidate`], which [`Index`] implements term for term), the score is a pure function of question and record
//! ([`score`]) and keeps its parts as [`model::screening::screen::Evidence`].
//!
//! The path of a query: [`PreparedQuery::new`], then [`Leads`] for what is indexed and [`is_candidate`] for what is not yet,
//! then [`score`] on the opened lookouts that can enter the answer. What is answered gets its words ([`WordTeller`]) and its
//! [`sentence()`]; [`explain()`] goes the same way with one record, whether it comes up or not. All is deterministic: no
//! clock, no randomness, no order that depends on segments. The crate knows nothing of Raft or of how records are stored.

mod acquaintance;
pub mod align;
pub mod birth;
mod birth_hint;
mod bones;
mod bound;
mod candidate;
pub mod channel;
mod clues;
mod compartments;
mod compounds;
mod copy;
mod dictionary;
mod distance;
pub mod entity;
mod evidence;
mod explain;
mod files;
mod firms;
pub mod grade;
pub mod index;
mod key_table;
mod keys;
mod kinship;
mod labelled;
mod leads;
mod learned;
mod lists;
mod lookup;
mod merging;
mod near;
pub mod normalise;
mod numbers;
mod outline;
mod pair;
mod placeholders;
mod plan;
pub mod prepared;
pub mod presented;
mod prints;
mod repair;
mod rewrite;
mod row;
mod schemes;
mod score;
pub mod script;
mod segment;
mod sentence;
mod sieve;
mod sound;
mod spellings;
pub mod tables;
#[cfg(test)]
mod testing;
pub mod travel_document;
mod vocabulary;
mod words;
mod words_met;
mod written;

pub use acquaintance::{Acquaintance, alike};
pub use candidate::{Best, Candidate, Met, is_candidate};
pub use clues::clues;
pub use compartments::{Compartments, RowChange, Views, Vocabularies};
pub use copy::Slip;
pub use explain::{Explained, Supposed, WordFound, explain};
pub use index::{Index, IndexChange, IndexError, Place, View};
pub use labelled::Sought;
pub use leads::{Lead, Leads};
pub use prepared::{PreparedQuery, PreparedRecord};
pub use score::{Copied, NameFound, Scored, Scorer, score};
pub use sentence::{SENTENCE_CHARS_MAX, sentence};
pub use tables::Tables;
pub use words_met::WordTeller;
