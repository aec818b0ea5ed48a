//! Misuse of the system by those who may use it (T01): signs of it in the audit log, by rules that are data.
//!
//! A finding follows from the log, from the rules and from who is on record, so it can always be computed again, also with other
//! rules. One person's events are looked at in their order ([`Watch`]), with the people whom he must not
//! ask about beside them ([`Near`]). How alike two names are is handed in, since spelling is no matter of the rules.
//!
//! What is looked at is what employees do. Of travellers nothing is concluded (F8).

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
