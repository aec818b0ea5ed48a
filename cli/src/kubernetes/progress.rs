//! What a round of the controller has found.

use cli_base::error::CliError;
use client::ErrorKind;

/// The outcome of one task, with a message for operators. Later variants outrank earlier ones.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Progress {
    Settled,
    /// The installation is complete, and its pods are being restarted or awaited.
    Maintaining(String),
    Working(String),
    NeedsOperator(String),
}

impl Progress {
    /// The outcome of a task that may have failed.
    pub(super) fn of(outcome: Result<Self, CliError>) -> Self {
        outcome.unwrap_or_else(|error| match &error {
            CliError::Io { .. } => Self::Working(format!("retrying: {error}")),
            CliError::Client(it) if it.kind == ErrorKind::Unavailable || it.outcome_unknown => {
                Self::Working(format!("waiting for the cluster: {error}"))
            }
            _ => Self::NeedsOperator(error.to_string()),
        })
    }

    pub(super) fn state(&self) -> &'static str {
        match self {
            Self::Settled => "settled",
            Self::Maintaining(_) | Self::Working(_) => "working",
            Self::NeedsOperator(_) => "needs-operator",
        }
    }

    pub(super) fn message(&self) -> &str {
        match self {
            Self::Settled => "every node is a member and runs the current revision",
            Self::Maintaining(text) | Self::Working(text) | Self::NeedsOperator(text) => text,
        }
    }

    /// Whether the controller's pod reports itself as ready.
    pub(super) fn is_ready(&self) -> bool {
        matches!(self, Self::Settled | Self::Maintaining(_))
    }
}
