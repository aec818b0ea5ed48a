//! Named reads of a group's state, shared by rules and services.

mod audit;
mod cluster;
mod entries;
mod governance;
mod islands;
mod outbox;
mod passkeys;
mod people;
mod records;
mod resets;
mod retention;
mod sources;
mod tallies;
mod team;

pub use people::Facts;
pub use records::Fed;
pub(crate) use sources::of_source;
pub use tallies::Tallied;
