//! Pure rules that turn the findings about a party into advice for the lane and a one-line reason.

mod checklist;
mod decide;
mod ground;
mod shortlist;

pub use checklist::{Checklist, Unchecked, advise};
pub use decide::{Advice, Outcome, decide};
pub use ground::{Cause, Ground, Referral, Rule, VEHICLE, of_document, of_hits};
#[doc(hidden)]
pub use shortlist::rank_score;
pub use shortlist::{LANE_HITS, Priority, narrow, priority, shorten, shorten_both};
