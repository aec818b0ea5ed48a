//! The island commands: authorising ports, and merging their offline work back into the cluster.

pub mod authorise;
pub mod delivery;
pub mod drill;
pub mod hand_over;
pub mod judge;

#[cfg(test)]
mod delivery_test;
#[cfg(test)]
mod island_test;
