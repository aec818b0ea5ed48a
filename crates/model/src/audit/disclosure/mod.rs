//! Accounting of disclosures (DHS Form 191; R25, R27, R28; F62-F65): who was shown whose record, when and why, and who
//! may learn of that.
//!
//! An entry is part of the encrypted payload of its disclosure's event, so one leaf commits to both: there is no
//! disclosure without an entry, and no entry without a leaf. The lookup keys for entries are stored beside the log
//! ([`ledger`]).

pub mod case;
pub mod entry;
pub mod ledger;
pub mod rule;
pub mod subject;

pub use case::{CaseStage, CaseText, DisclosureCase};
pub use entry::{Basis, Condition, DisclosedRecord, Disclosure, Inquiry, Origin, Recipient};
pub use rule::Accounting;
