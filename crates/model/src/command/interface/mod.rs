//! The commands of partner interfaces.

pub mod declare;
pub mod receive;
