//! The directory's commands that change accounts and privileges. Each builds on `common.rs`: the caller must be
//! entitled when the entry is applied, regardless of the node's earlier access decision.

pub mod agency;
pub mod agreement;
pub mod api_key;
pub mod budgets;
pub(in crate::command) mod common;
mod credential;
pub mod denials;
pub mod founding;
mod grants;
pub mod memorandum;
#[doc(hidden)]
pub mod passkey;
pub mod policy_bundle;
pub mod request;
mod resets;
pub mod role;
pub mod session;
pub mod shown;
pub mod sign_on;
pub mod single_sign_on;
mod standing;
mod superiors;
mod suspension;
pub mod user;

#[cfg(test)]
mod agreement_test;
#[cfg(test)]
mod escalation_test;
#[cfg(test)]
mod grants_test;
#[cfg(test)]
mod passkey_test;
#[cfg(test)]
mod policy_bundle_test;
#[cfg(test)]
mod session_test;
#[cfg(test)]
mod shown_test;
#[cfg(test)]
mod sign_on_test;
#[cfg(test)]
mod signed_test;
#[cfg(test)]
mod standing_test;
#[cfg(test)]
mod suspension_test;
#[cfg(test)]
pub(crate) mod testing;
