//! Partner interfaces: what a partner's system may send and receive, and how.

mod data_type;
mod declaration;
#[cfg(test)]
mod declaration_test;
mod dialect;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{RecordId, Token};
use crate::records::record::Stamp;
pub use data_type::{DataType, Direction, ItemKind, interface_of};
pub use declaration::{Declaration, FACE, Format, Query, QueryProtocol, QueryService, Transport, check_name};
#[doc(hidden)]
pub use dialect::{Dialect, Setting};

/// The maximum number of interfaces in a cluster.
pub const INTERFACES_MAX: usize = 256;
/// The maximum number of items in one inbound call.
pub const ITEMS_MAX: usize = 256;
/// The maximum size of an item, and of the body of a dead letter.
pub const BODY_BYTES_MAX: usize = 768 * 1024;
/// The maximum number of dead letters per interface.
pub const DEAD_LETTERS_MAX: usize = 1_000;

/// One version of an interface.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interface {
    /// The declaration in force.
    pub declaration: Declaration,
    /// A declaration that waits for a second person, with who proposed it.
    pub proposed: Option<(Declaration, Stamp)>,
    pub updated: Stamp,
    pub version: u64,
}

impl Interface {
    /// The id of an interface in the audit log.
    pub fn object(name: &str) -> RecordId {
        RecordId::of_object("interface", name)
    }
}

impl Stored for Interface {
    const TAG: u16 = 260;
    const VERSION: u8 = 1;
}

/// The newest version of a record that its sender has delivered. It outlives the record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Received {
    pub version: u64,
    /// The keyed digest of the data; None for a deletion.
    pub content: Option<Token>,
}

impl Stored for Received {
    const TAG: u16 = 261;
    const VERSION: u8 = 1;
}
