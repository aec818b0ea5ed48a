//! Caches an expensive value derived from one row of a replica, and rebuilds it only when that row changes.

use std::sync::{Arc, Mutex, PoisonError};

use raft::error::GroupError;
use raft::group::Group;
use raft::machine::State;
use raft::storage;

/// A cached value built from one row. Each use of one instance must name the same group and row, and build the value in
/// the same way.
pub struct Decoded<T>(Mutex<Option<Built<T>>>);

struct Built<T> {
    row: Option<Vec<u8>>,
    value: Arc<T>,
}

impl<T> Default for Decoded<T> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<T> Decoded<T> {
    /// The value as of the group's present state. `build` must read no row but the one under `key`.
    pub fn read(
        &self,
        group: &Group,
        key: &[u8],
        build: impl FnOnce(State<'_>) -> storage::Result<T>,
    ) -> Result<Arc<T>, GroupError> {
        // Opening a view costs more than comparing the row, which is nearly always in memory and unchanged.
        if let Some(value) = group.machine().remembered(key).and_then(|row| self.built_from(row.as_deref())) {
            return Ok(value);
        }
        group.read(|state| self.read_in(state, key, build))
    }

    fn built_from(&self, row: Option<&[u8]>) -> Option<Arc<T>> {
        let cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        cached.as_ref().filter(|built| built.row.as_deref() == row).map(|built| built.value.clone())
    }

    fn read_in(
        &self,
        state: State<'_>,
        key: &[u8],
        build: impl FnOnce(State<'_>) -> storage::Result<T>,
    ) -> storage::Result<Arc<T>> {
        let row = state.0.get(key)?;
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(built) = cached.as_ref().filter(|built| built.row == row) {
            return Ok(built.value.clone());
        }
        let value = Arc::new(build(state)?);
        *cached = Some(Built { row, value: value.clone() });
        Ok(value)
    }
}

#[cfg(test)]
mod tests {
    use model::storage::{MemoryRows, Op};

    use super::*;

    #[test]
    fn a_value_is_rebuilt_exactly_when_its_row_changes() {
        let (decoded, mut rows) = (Decoded::default(), MemoryRows::default());
        let put = |key: u8, value: u8| Op::Put(vec![key], vec![value]);
        let changes = [(put(2, 0), 0), (put(2, 1), 0), (put(1, 0), 2), (put(1, 0), 2), (Op::Delete(vec![1]), 4)];
        for (step, (change, built_at)) in changes.into_iter().enumerate() {
            rows.apply(vec![change]);
            let row = State(&rows).0.get(&[1]).expect("reads");
            let unchanged = decoded.built_from(row.as_deref());
            assert_eq!(unchanged, (built_at < step).then(|| Arc::new(built_at)));
            assert_eq!(*decoded.read_in(State(&rows), &[1], |_| Ok(step)).expect("reads"), built_at);
        }
    }
}
