//! From bytes to messages made of segments, whatever their type.

pub mod dates;
mod frame;
mod repair;
mod segment;
mod text;

pub use frame::{Message, frame};
pub use repair::is_message_type;
pub use segment::{Segment, code};
pub use text::decode;
