//! Fields specific to businesses. Importer, employer and company numbers are stored as documents.

use serde::{Deserialize, Serialize};

use super::check_lines;
use crate::base::error::Invalid;
use crate::base::limits::NAME_CHARS_MAX;
use crate::base::text::texts;

/// A business. Its trade names are stored as aliases.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Business {
    /// What it does, or its legal form.
    pub kind: Option<String>,
    /// Its officers, each with their title.
    pub officers: Vec<String>,
}

impl Business {
    pub(super) fn validate(&self) -> Result<(), Invalid> {
        // No `..`, so that a new field must be handled here.
        let Self { kind, officers } = self;
        check_lines(&[("kind", kind)])?;
        texts("officers", officers, NAME_CHARS_MAX)
    }
}
