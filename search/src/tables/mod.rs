//! The built-in word lists and learned models that matching depends on.

pub mod channel;
pub(crate) mod firm_words;
pub(crate) mod frozen;
pub(crate) mod han_readings;
pub(crate) mod learned;
pub(crate) mod schemes;

pub use frozen::{Class, Tables};
