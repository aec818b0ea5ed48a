//! What the lane says of those who stand at it: refer or not, and why in one line (FEATURES.md 3). Pure rules over what
//! was found of them.

mod decide;
mod ground;
mod shortlist;
mod terms;

pub use decide::{Advice, Outcome, decide};
pub use ground::{Cause, Ground, Referral, Rule, VEHICLE, of_document, of_hits};
pub use shortlist::{LANE_HITS, Priority, narrow, priority, shorten};
pub use terms::without_enhanced_documents;
