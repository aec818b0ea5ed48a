//! Detects misuse by authorised users (T01) by applying configurable rules to the audit log.
//!
//! Findings derive from the log, the rules and the personnel data, so they can be recomputed at any time, also with
//! other rules. [`Watch`] examines one user's events in order, given the people whom that user must not query
//! ([`Near`]). The caller supplies name similarity, because spelling is outside the rules.
//!
//! Only the actions of employees are examined. Nothing is inferred about travellers (F8).

pub mod asked;
pub mod described;
pub mod finding;
pub mod near;
mod returns;
pub mod rules;
mod sequence;
pub mod watch;

pub use asked::Asked;
pub use described::Described;
pub use finding::Finding;
pub use near::{Bond, Near, Person, Tie};
#[doc(hidden)]
pub use returns::{may_return, returned_record};
pub use rules::{Rule, Rules};
pub use watch::{Event, Watch};

#[cfg(test)]
mod watch_test;
