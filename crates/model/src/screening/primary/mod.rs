//! What the lane says of those who stand at it: refer or not, and why in one line (FEATURES.md 3). Pure rules over what
//! was found of them.

mod checklist;
mod decide;
mod ground;
mod shortlist;

pub use checklist::{Checklist, Unchecked, advise};
pub use decide::{Advice, Outcome, decide};
pub use ground::{Cause, Ground, Referral, Rule, VEHICLE, of_document, of_hits};
pub use shortlist::{LANE_HITS, Priority, narrow, priority, shorten, shorten_both};
