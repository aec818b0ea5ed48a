//! Stores records for search: segments and the dictionary in memory, and their durable copy on disk.

pub(crate) mod birth_hint;
pub(crate) mod blocking_keys;
pub(crate) mod by_ids;
pub(crate) mod compartments;
pub(crate) mod dictionary;
pub(crate) mod files;
pub(crate) mod key_table;
pub(crate) mod keys;
pub(crate) mod labelled;
pub(crate) mod lists;
pub(crate) mod merging;
pub(crate) mod parts;
pub(crate) mod replica;
pub(crate) mod row;
pub(crate) mod segment;
pub(crate) mod sum_filter;
pub(crate) mod transfer;
pub(crate) mod vocabulary;

pub use replica::{Index, IndexChange, IndexError, Place, View};
