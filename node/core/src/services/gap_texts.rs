//! The "not checked" lines that are recognised again after they were written, for example to count them by cause.

pub(crate) const PARTIAL: &str = "part of the records did not answer in time";

pub(crate) const UNKNOWN_STATUS: &str = "how the document stands is not known";

/// In every verdict for a calling system, if any partner is declared.
pub(crate) const NOT_FOR_SYSTEMS: &str = "partners: only a certified user can ask them";
