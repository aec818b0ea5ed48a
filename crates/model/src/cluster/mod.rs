//! Slots, placement, islands, backups and feature levels.

pub mod ailment;
pub mod backup;
#[doc(hidden)]
pub mod feature;
pub mod info;
pub mod island;
pub mod layout;
pub mod level;
pub mod outbox;
#[doc(hidden)]
pub mod overview;
pub mod placement;
#[doc(hidden)]
pub mod recovery;
pub mod scale;
pub mod slot_move;
pub mod slots;
#[doc(hidden)]
pub mod time;
