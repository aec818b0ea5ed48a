//! Accounting of disclosures (DHS Form 191; R25, R27, R28; F62-F65): who was shown whose record, when and why, and who may be told so.
//!
//! An entry is a part of the event of its disclosure, sealed in its payload, and the log commits to both by one leaf: there is no
//! disclosure without its entry, and no entry without its leaf. What entries are found by stands beside the log ([`ledger`]).

pub mod case;
pub mod entry;
pub mod ledger;
pub mod rule;
pub mod subject;

pub use case::{CaseStage, CaseText, DisclosureCase};
pub use entry::{Basis, Condition, DisclosedRecord, Disclosure, Inquiry, Origin, Recipient};
pub use rule::Accounting;
