//! Daily quotas of distinct subjects (T02): how many records an account, and all accounts of an agency together, may
//! see in full within a day. This bounds scraping by fuzzy queries, across any number of nodes and accounts.
//!
//! A record counts the first time that it is shown to the quota's holder within a day, whether as a hit, a view, a
//! version or a list row. Repeats do not count. The directory keeps the count for all nodes ([`Shown`]), and each node
//! checks its answers against it ([`Allowance`]).

pub mod budgets;
pub mod shown;

pub use budgets::{Allowance, Budgets, BudgetsInForce, Way};
pub use shown::{Holder, Mark, Shown};
