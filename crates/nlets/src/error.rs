//! Why a message cannot be written or read.

/// Officers and logs see the text, so it quotes no value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the reply is not well-formed XML: {0}")]
    Xml(#[from] xml::Error),
    #[error("{field} {cause}")]
    Field { field: &'static str, cause: &'static str },
    #[error("line {0} is not a known `setting = value`, or repeats one")]
    Line(usize),
}

pub(crate) fn invalid(field: &'static str, cause: &'static str) -> Error {
    Error::Field { field, cause }
}
