//! Commands for partner systems and their interfaces.

pub(super) mod answers;
pub(crate) mod connect;
pub mod gateway;
pub mod interface;
pub mod partner;
