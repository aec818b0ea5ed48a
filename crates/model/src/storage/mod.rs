//! How a group's state is stored. [`tables`] declares each table once; reads, writes, slot moves, key rotation, restores and
//! integrity checks follow from the declarations. The engine behind [`Reader`] is handed in.

pub mod archive;
#[doc(hidden)]
pub mod audit_index;
mod encoding;
#[doc(hidden)]
pub mod expiry;
#[doc(hidden)]
pub mod feed;
mod history;
pub mod keys;
pub mod ledger;
pub mod outcome;
mod overlay;
#[doc(hidden)]
pub mod pointers;
#[doc(hidden)]
pub mod proposals;
#[doc(hidden)]
pub mod purges;
mod reads;
mod rows;
mod schema;
#[doc(hidden)]
pub mod scrub;
mod slot_rows;
#[doc(hidden)]
pub mod station;
#[cfg(test)]
mod station_test;
#[doc(hidden)]
pub mod stay_index;
mod table;
pub mod tables;
#[cfg(test)]
mod tables_test;
#[doc(hidden)]
pub mod trust;
pub mod view;
pub mod watch;
#[cfg(test)]
mod watch_test;
mod writes;

pub(crate) use crate::compat::handles;
pub use crate::compat::people_view;
pub use crate::compat::table_view::Tables;
pub use encoding::{Key, Opaque, Prefix, Slotted, Unterminated, Value};
pub use history::{HistoryRow, Recent};
pub use overlay::Overlay;
pub(crate) use reads::of_source;
pub use reads::{Facts, Fed, Tallied};
pub use rows::{Batch, Before, MemoryRows, Op, REMEDY_DAMAGED, Reader, Result, StorageError, Visit, after_prefix};
pub use schema::{BodyRow, Encryption, Retention, Schema, Slot};
pub use slot_rows::Among;
pub(crate) use slot_rows::is_row_of;
pub use table::{Page, RowChange, Scan, Table};

/// The tables of a group. Reads that span several rows are its methods.
pub type State<'a> = dyn Reader + 'a;
