//! What is kept as it was released: the argument types, their parser and old paths.

pub mod args;
pub(crate) mod command_paths;
pub(crate) mod parser;
pub(crate) mod paths;
