//! A generated border, run through a cluster as if it were that day: its calls with what is known of them, and what
//! came of it.

pub mod day;
pub mod scenes;
pub mod secondary;
