//! Errors in policy text.

use model::base::error::Invalid;

use crate::corpus::CorpusError;

/// Why policy text is rejected. The messages name policies, which are not secret, and never a person.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BundleError {
    #[error(transparent)]
    Invalid(#[from] Invalid),
    #[error("the policies do not parse: {0}")]
    Parse(String),
    #[error("the schema does not parse: {0}")]
    Schema(String),
    #[error("policy templates are not supported; use a static policy")]
    Template,
    #[error("{found} policies, at most {most} are allowed: each is evaluated for every decision")]
    TooMany { found: usize, most: usize },
    #[error("a policy has no `@id`: {0}")]
    Unnamed(String),
    #[error("policy `{policy}` {reason}")]
    Policy { policy: String, reason: String },
    #[error("the policies do not match the schema: {0}")]
    Rejected(String),
    #[error("the policies were checked against another schema than this software version uses; propose them again")]
    OtherSchema,
    #[error("the policies use Cedar version {found}, but this software version uses {known}; propose them again")]
    OtherLanguage { found: String, known: String },
    #[error("the policies were tested against another corpus than this software version uses; propose them again")]
    OtherDecisions,
    #[error(transparent)]
    Decisions(#[from] CorpusError),
}
