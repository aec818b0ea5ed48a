//! What is known of a business alone. Its numbers as an importer, employer and company are documents.

use serde::{Deserialize, Serialize};

use super::check_lines;
use crate::base::error::Invalid;
use crate::base::limits::NAME_CHARS_MAX;
use crate::base::text::texts;

/// A business; names it trades under are aliases.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Business {
    /// What it does, or its legal form.
    pub kind: Option<String>,
    /// Who acts for it, each with his office.
    pub officers: Vec<String>,
}

impl Business {
    pub(super) fn validate(&self) -> Result<(), Invalid> {
        // Without `..`: a new field must be decided on here.
        let Self { kind, officers } = self;
        check_lines(&[("kind", kind)])?;
        texts("officers", officers, NAME_CHARS_MAX)
    }
}
