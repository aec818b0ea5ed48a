//! Writes Nlets' NIEM XML queries, and reads their replies and rap sheets.
//!
//! An [`Inquiry`] turns subjects into messages and their replies into an [`Answer`]. Whatever is not positively
//! recognised is a gap in that answer. docs/integrate/nlets.md says which parts rest on a published definition.

// Internal to the product, and no part of its released interface.
#![doc(hidden)]

mod confirmation;
mod error;
mod inquiry;
mod message;
mod query;
pub mod rap_sheet;
mod reply;
mod sample;
mod sender;
mod text;

pub use confirmation::{Confirmation, Decision};
pub use error::Error;
pub use inquiry::{Answer, Inquiry, Purpose};
pub use query::{Query, Subject};
pub use reply::{Category, Record};
pub use sample::check_sample;
pub use sender::Sender;
