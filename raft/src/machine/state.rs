//! A group's state at one moment: its Raft position, and its tables through `model::storage`.

use std::ops::Deref;

use model::storage::{Value, tables};

use crate::storage::{Reader, Result, keys};
use crate::types::Position;

/// The state of a group at one moment.
#[derive(Clone, Copy)]
pub struct State<'a>(pub &'a dyn Reader);

impl<'a> Deref for State<'a> {
    type Target = model::storage::State<'a>;

    fn deref(&self) -> &Self::Target {
        self.0
    }
}

impl State<'_> {
    /// The last applied entry, with its membership and log time.
    pub fn position(&self) -> Result<Position> {
        self.0.get(keys::APPLIED)?.map_or_else(|| Ok(Position::start()), |row| Position::from_row(keys::APPLIED, &row))
    }
}

/// Verifies the checksum of every row.
pub fn intact(state: State<'_>) -> Result<()> {
    tables::verify(state.0)
}
