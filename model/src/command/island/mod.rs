//! The commands about islands: two of the directory, which say who may be one, and two of the audit group, which take back
//! what they did.

pub mod authorise;
pub mod drill;
pub mod hand_over;
pub mod judge;

#[cfg(test)]
mod island_test;
