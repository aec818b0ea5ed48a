//! The commands: everything that can change a group's state, one file each. The tables in `released.rs` and `later.rs`
//! list every command; there is no other way to write.

pub mod acknowledge;
pub mod advance;
pub mod append;
#[doc(hidden)]
pub mod approve_override;
pub mod archive;
pub mod attach_image;
#[doc(hidden)]
pub mod carry_changes;
pub mod cluster;
pub mod correct_crossing;
pub mod create;
pub mod create_link;
pub mod decide;
pub mod deliver;
pub mod disclosure;
pub mod edit_lookout;
pub mod end_link;
pub mod end_override;
pub mod entries;
#[doc(hidden)]
pub mod entry_rules;
pub mod envelope;
pub mod governance;
pub mod growth;
pub mod hold;
pub mod import;
#[doc(hidden)]
pub mod index_stays;
pub mod interface;
pub mod island;
pub mod job;
#[doc(hidden)]
pub mod later;
#[doc(hidden)]
pub mod leniency;
pub mod load;
mod log_changes;
#[doc(hidden)]
pub mod loosen;
pub mod make_key;
pub mod matching;
pub mod mirror;
pub mod move_slots;
pub mod notices;
pub mod people;
pub mod place;
#[doc(hidden)]
pub mod pointers;
#[doc(hidden)]
pub mod proposal;
pub mod publish;
pub mod put_table;
pub mod record_crossings;
pub mod record_override;
#[doc(hidden)]
pub mod recovery;
mod released;
pub mod remember;
pub mod removal;
pub mod remove;
#[doc(hidden)]
pub mod repair;
pub mod reseal;
pub mod retention;
pub mod root_key;
mod row;
pub mod scale;
pub mod signed;
pub mod source;
#[doc(hidden)]
pub mod source_limit;
pub mod spec;
pub mod spread_events;
pub mod sweep;
pub mod tally;
#[doc(hidden)]
pub mod team;
#[doc(hidden)]
pub mod time;
#[doc(hidden)]
pub mod trust;
pub mod undo_import;
pub mod update;
pub mod write_manifest;
pub mod write_records;

#[cfg(test)]
mod entries_test;
#[cfg(test)]
mod links_test;
#[cfg(test)]
mod loosen_test;
#[cfg(test)]
mod portal_test;
#[cfg(test)]
mod source_test;
#[cfg(test)]
mod storage_test;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod trust_test;

pub use self::released::Command;
pub use crate::storage::outcome::{Appended, Changed, Counted, Imported, Outcome, Remembered};
