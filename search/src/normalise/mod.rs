//! Turns the text of a name into tokens, and derives its alternative spellings and comparison forms.

pub(crate) mod apart;
pub(crate) mod common;
pub(crate) mod compounds;
pub(crate) mod firm_name;
pub(crate) mod firm_pieces;
pub(crate) mod firms;
pub(crate) mod forms;
pub(crate) mod joiners;
pub(crate) mod loose_spelling;
pub(crate) mod placeholders;
pub(crate) mod repair;
pub(crate) mod rewrite;
pub mod script;
pub(crate) mod skeleton;
pub(crate) mod sound;
pub(crate) mod spellings;
pub(crate) mod text;
pub(crate) mod titles;
pub(crate) mod tokens;
pub(crate) mod vessels;

pub use tokens::{READINGS_MAX, TOKEN_CHARS_MAX, TOKENS_MAX, Token, normalise, readings};
