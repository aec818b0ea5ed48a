//! Reads of an audit log that find a party's events by their index keys, so that the payloads need not be readable.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::base::ids::Token;
use model::base::time::UnixMillis;
use model::storage::Result;
use model::storage::tables::{LEAVES, UNDELIVERED, UNJUDGED};
use raft::machine::State;
use serde::{Deserialize, Serialize};

use crate::runtime::queries::queries;

/// How many of a key's newest events are looked at.
const LOOKED_AT_MAX: usize = 256;
/// How many of a traveller's newest events are returned.
const RETURNED_MAX: usize = 8;

/// The index keys of the events about one traveller.
#[doc(hidden)]
#[derive(Clone, Serialize, Deserialize)]
pub struct TravellerKeys {
    /// An event needs only one of these.
    pub any: Vec<Token>,
    /// Or both of these: the name and the date of birth.
    pub person: Option<(Token, Token)>,
}

#[doc(hidden)]
#[derive(Serialize, Deserialize)]
pub struct TravellerEvent {
    pub index: u64,
    /// The positions, from 1, of the travellers whose keys found it.
    pub travellers: BTreeSet<u16>,
    /// None if it is damaged, missing or does not fit the answer.
    pub leaf: Option<StoredLeaf>,
}

queries! {
    /// A party's undelivered decisions. None if no decision that was recorded since a time is undelivered, whomever it
    /// concerns. From feature level 15.
    light UndeliveredAbout { party: Vec<TravellerKeys>, since: UnixMillis, bytes: usize } -> Option<Vec<TravellerEvent>>
    = |state, _| {
        let Some(oldest) = UNDELIVERED.scan(state.0).keys(1, |index| index)?.pop() else { return Ok(None) };
        let newest = UNDELIVERED.scan(state.0).reversed().keys(1, |index| index)?.pop().unwrap_or(oldest);
        let leaf = leaf_at(state, newest).and_then(|stored| stored.open(newest).ok());
        if leaf.is_some_and(|leaf| leaf.recorded_ms < since.0) {
            return Ok(None);
        }
        let is_wanted = |index: u64| UNDELIVERED.get(state.0, &index).map(|row| row.is_some());
        events_about(state, party, &(oldest..newest + 1), *bytes, is_wanted).map(Some)
    };

    /// A party's answers that await their rescreening. From feature level 15.
    light UnjudgedAbout { party: Vec<TravellerKeys>, bytes: usize } -> Vec<TravellerEvent> = |state, _| {
        let Some(oldest) = UNJUDGED.scan(state.0).keys(1, |index| index)?.pop() else { return Ok(Vec::new()) };
        let is_wanted = |index: u64| UNJUDGED.get(state.0, &index).map(|row| row.is_some());
        events_about(state, party, &(oldest..u64::MAX), *bytes, is_wanted)
    };
}

/// None if the row is damaged, so that it affects only the travellers whose keys name it.
fn leaf_at(state: State<'_>, index: u64) -> Option<StoredLeaf> {
    LEAVES.get(state.0, &index).ok().flatten()
}

/// The newest events in a range that have a traveller's keys.
fn indexes_with(state: State<'_>, keys: &TravellerKeys, range: &Range<u64>) -> Result<BTreeSet<u64>> {
    let mut found = BTreeSet::new();
    for token in &keys.any {
        found.extend(state.newest_found_in(&[FoundBy::Token(*token)], range, LOOKED_AT_MAX)?);
    }
    if let Some((name, born)) = keys.person {
        for index in state.newest_found_in(&[FoundBy::Token(name)], range, LOOKED_AT_MAX)? {
            if !found.contains(&index) {
                found.extend(state.newest_found_in(&[FoundBy::Token(born)], &(index..index + 1), 1)?);
            }
        }
    }
    Ok(found)
}

/// The newest wanted events of each traveller, newest first. Their payloads take at most `bytes`.
fn events_about(
    state: State<'_>,
    party: &[TravellerKeys],
    range: &Range<u64>,
    bytes: usize,
    is_wanted: impl Fn(u64) -> Result<bool>,
) -> Result<Vec<TravellerEvent>> {
    let mut by_index = BTreeMap::<u64, BTreeSet<u16>>::new();
    for (position, keys) in (1_u16..).zip(party) {
        let mut count = 0;
        for index in indexes_with(state, keys, range)?.into_iter().rev() {
            if count < RETURNED_MAX && is_wanted(index)? {
                by_index.entry(index).or_default().insert(position);
                count += 1;
            }
        }
    }
    let (mut events, mut size) = (Vec::new(), 0);
    for (index, travellers) in by_index.into_iter().rev() {
        let leaf = leaf_at(state, index);
        size += leaf.as_ref().and_then(|it| it.payload.as_ref()).map_or(0, |payload| payload.ciphertext.len());
        events.push(TravellerEvent { index, travellers, leaf: leaf.filter(|_| size <= bytes) });
    }
    Ok(events)
}
