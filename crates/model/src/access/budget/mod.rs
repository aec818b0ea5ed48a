//! Budgets of distinct subjects (T02): how many records an account, and an agency's accounts together, may be shown whole within a
//! day. Whoever asks fuzzy questions to see all that there is sees so much of it and no more, through however many nodes and accounts.
//!
//! What counts is a record that was not shown to its holder within a day, by whatever answer: a hit, a view, a version, a row of a
//! list. How often he is shown it does not. The directory counts for all nodes ([`Shown`]), and each node judges by that what it is
//! about to answer ([`Allowance`]).

pub mod budgets;
pub mod shown;

pub use budgets::{Allowance, Budgets, BudgetsInForce, Way};
pub use shown::{Holder, Mark, Shown};
