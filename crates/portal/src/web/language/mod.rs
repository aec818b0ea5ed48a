//! The languages of the lane, secondary and sign-in screens (decision 154).

mod catalogue;
mod choice;
mod forms;
mod message;
#[cfg(test)]
mod message_test;
mod translate;

pub use catalogue::{LanguageError, Languages};
pub use choice::switch_language;
pub(super) use translate::add_to;

/// The language of the templates, which needs no catalogue.
const ENGLISH: &str = "en";
