//! Ids, time, limits, errors and the codec.

pub mod caller;
pub mod codec;
pub mod date;
pub mod error;
pub mod ids;
pub mod known_bugs;
pub mod limits;
mod numbered;
pub mod printable;
pub mod text;
pub mod time;
pub mod zone;

pub use crate::compat::wording;
