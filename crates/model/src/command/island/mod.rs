//! The commands about islands: who may be one, and how the cluster takes back what they did.

pub mod authorise;
pub mod delivery;
pub mod drill;
pub mod hand_over;
pub mod judge;

#[cfg(test)]
mod delivery_test;
#[cfg(test)]
mod island_test;
