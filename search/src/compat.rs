//! Short paths such as `search::grade`, which are part of the released interface. Code in this crate uses the folders.

pub use crate::compare::{align, birth};
pub use crate::normalise::script;
pub use crate::query::{entity, prepared, presented, travel_document};
pub use crate::score::grade;
pub use crate::tables::channel;
