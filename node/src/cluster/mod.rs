//! Background work that shapes the cluster: bootstrap, placement, slot moves and upgrades.

pub mod bootstrap;
pub mod level;
pub mod placement;
pub mod scale;
