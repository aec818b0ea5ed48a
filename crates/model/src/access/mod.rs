//! Authorisation: functions, denial reasons, the facts about a caller, account eligibility, and the labels that filter
//! lists and searches. The Cedar policies in `access/` express the same rules, and tests there check that the two
//! agree.

pub mod admission;
pub mod admit;
pub mod api_key;
pub mod budget;
pub mod denial;
pub mod function;
pub mod governance;
pub mod grants;
pub mod id_token;
pub mod interface;
#[doc(hidden)]
pub mod lists;
#[doc(hidden)]
pub mod passkey;
pub mod people;
pub mod policy_bundle;
pub mod principal;
#[doc(hidden)]
pub mod proposal;
pub mod reference;
#[doc(hidden)]
pub mod reset;
#[doc(hidden)]
pub mod screening_profile;
pub mod session;
#[doc(hidden)]
pub mod single_sign_on;
pub mod standing;
#[doc(hidden)]
pub mod team;
#[cfg(test)]
pub(crate) mod testing;
#[doc(hidden)]
pub mod trust_roots;
#[doc(hidden)]
pub mod two_person;
#[doc(hidden)]
pub mod waiting;
pub use crate::records::labels;
