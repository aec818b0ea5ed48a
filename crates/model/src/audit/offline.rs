//! What audit events record about answers that an island gave.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::crypto::merkle::Hash;

/// What a leaf says of the spool that its event came from. With it the receipt of an island's answer follows from the leaf.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(array)]
pub struct Spooled {
    /// Entries of the node's chain before this one.
    #[n(0)]
    pub after: u64,
    /// The hash over them.
    #[n(1)]
    #[cbor(with = "minicbor::bytes")]
    pub head: Hash,
    /// Whether it does not go on from what was taken before it: a gap or a fork.
    #[n(2)]
    pub incident: bool,
}

/// In the sealed part of a late hit: which answer lacked it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Late {
    /// Where the answer's event stands.
    #[n(0)]
    pub answer: u64,
    /// Of each result, the question that it is a hit of: the travellers in their order from 0, then the vehicle.
    #[n(1)]
    pub questions: Vec<u16>,
    /// Travellers whose document is reported lost, stolen or revoked, which the lane was not told, each with how it stands.
    #[n(2)]
    pub documents: Vec<(u16, String)>,
}
