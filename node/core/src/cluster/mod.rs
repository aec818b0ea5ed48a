//! Background work that shapes the cluster: bootstrap, placement, retention, slot moves and upgrades.

pub mod bootstrap;
pub mod level;
pub mod placement;
mod regional_leaders;
pub mod repair;
pub mod retention;
pub mod scale;
pub mod time;
