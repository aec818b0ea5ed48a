//! Streams XML as small, bounded trees.
//!
//! Nothing is ever expanded: a DOCTYPE that declares anything, and a reference to an entity beyond the five that XML
//! itself names, is an error with its position.

// Internal to the product, and no part of its released interface.
#![doc(hidden)]

mod encoding;
mod node;
mod trees;

pub use encoding::decoded;
pub use node::{Node, escaped};
pub use trees::{Error, Trees, parse, root};
