//! Models of our own protocols (not openraft's), each explored exhaustively within its stated bounds.
//!
//! A model is a small world (groups, messages in flight, devices) around the product's pure functions. The checker
//! tries every order of steps and every loss, duplication and crash within the bounds. The set of messages in flight
//! only grows, so a sent message may arrive at any time, any number of times or never. Each model has variants with an
//! injected mistake, which the checker must find; otherwise the model proves nothing.
//!
//! `cargo test --profile optimised -p chaos --test models -- --nocapture` prints how many states were explored, and a
//! counterexample for each mistake.

mod island;
mod island_age;
mod island_return;
mod lookout_write;
mod outbox;
mod slot_move;
mod slot_side;
mod snapshot_purge;
mod support;
