//! Why input was refused.

/// Input that could not be judged at all.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    #[error("{what}: {size} is over the limit of {limit}")]
    TooLarge { what: &'static str, size: usize, limit: usize },
    #[error("{what}: {cause}")]
    Malformed { what: &'static str, cause: String },
}

impl Error {
    pub fn code(&self) -> &'static str {
        match self {
            Self::TooLarge { .. } => "too-large",
            Self::Malformed { .. } => "malformed",
        }
    }
}

/// What a parser found wrong. It never quotes the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fault(pub &'static str);

pub(crate) type Parsed<T> = Result<T, Fault>;

impl Fault {
    pub fn of(self, what: &'static str) -> Error {
        Error::Malformed { what, cause: self.0.into() }
    }
}

pub(crate) fn within(what: &'static str, size: usize, limit: usize) -> Result<(), Error> {
    if size > limit { Err(Error::TooLarge { what, size, limit }) } else { Ok(()) }
}
