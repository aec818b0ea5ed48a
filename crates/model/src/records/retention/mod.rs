//! Retention: how long each record is kept, the holds that keep it longer, and what a purge leaves behind.

mod basis;
mod crossings;
mod hold;
mod purge;
mod schedule;

#[cfg(test)]
mod retention_test;

pub use self::basis::{Basis, is_lookout_in_force};
#[doc(hidden)]
pub use self::crossings::CrossingTerms;
pub use self::hold::{AccountRetention, Holds, LegalHold};
pub use self::purge::{Audience, Fence, Purge, PurgeScope, Tally, Tombstone};
pub use self::schedule::{Class, ProposedTerm, Rule, Schedule, Term};
