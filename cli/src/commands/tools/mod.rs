//! Commands that run local services or make test data and shell completions.

pub mod completion;
pub mod generate;
pub(crate) mod passports;
pub mod playground;
pub mod portal;
pub mod replay;
pub(crate) mod version;
