//! Scale-out (decision 56). Every node starts its replica of an added group (`replicas.rs`). The directory's leader
//! prepares the group (`prepare.rs`) and moves slots to it (`mover.rs`, `parts.rs`). An added audit group is prepared
//! by its own leader (`logs.rs`, decision 64).

mod coverage;
mod logs;
mod mover;
mod pace;
mod parts;
mod prepare;
mod removal;
pub mod removed_changes;
mod replicas;
mod split;

pub use coverage::Coverage;
pub use logs::LogKeeper;
pub use mover::Mover;
pub use parts::QUERIES as MOVE_QUERIES;
pub use prepare::obstacle;
pub use removal::{QUERIES as REMOVAL_QUERIES, remove_group};
pub use replicas::{Replicas, Starter};
