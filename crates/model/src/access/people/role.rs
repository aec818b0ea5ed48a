//! A role: the service functions that a job needs (R11). It is replaced as a whole, and earlier versions are kept.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::function::Function;
use crate::base::codec::Stored;
use crate::base::ids::RoleId;
use crate::records::record::Stamp;

/// A version of a role.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    pub id: RoleId,
    pub functions: BTreeSet<Function>,
    pub put: Stamp,
    pub version: u64,
}

impl Stored for Role {
    const TAG: u16 = 33;
    const VERSION: u8 = 1;
}
