//! The "not checked" lines that are recognised again after they were written, for example to count them by cause.

pub(crate) const PARTIAL: &str = "part of the records did not answer in time";

pub(crate) const UNKNOWN_STATUS: &str = "how the document stands is not known";

/// It names neither the record nor its kind, because the record may be hidden from the officer or from an auditor. Do
/// not reword it: the digests of audited answers cover it.
pub(crate) const UNREADABLE_RECORD: &str = "one that may concern this traveller could not be read";

/// In every verdict for a calling system, if any partner is declared.
pub(crate) const NOT_FOR_SYSTEMS: &str = "partners: only a certified user can ask them";
