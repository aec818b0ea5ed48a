//! Reads for inspection lanes and for the status of offline ports (islands), which may be executed on another node.

use std::collections::BTreeMap;

use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::base::ids::{RecordId, Token};
use model::base::limits::PAGE_MAX;
use model::cluster::island::Episode;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::storage::tables::{LEAVES, TOKENS, UNDELIVERED};
use model::storage::{Recent, Result};
use raft::group::Group;
use raft::machine::State;

use crate::records::DATASET;
use crate::runtime::queries::queries;

/// The number of offline periods per node that the status shows.
const EPISODES_SHOWN: usize = 8;
/// Undelivered decisions that the status counts in a log.
const UNDELIVERED_COUNTED_MAX: usize = 100_000;

/// Travel documents by the token of their number.
pub(crate) type ByNumber = BTreeMap<Token, Vec<StoredRecord>>;

/// The size in encrypted bytes at which a group truncates a list.
pub(crate) fn bytes_max(group: &Group) -> usize {
    if group.is_mirror() { 1 << 20 } else { usize::MAX }
}

pub(crate) fn is_active_document(record: &StoredRecord) -> bool {
    record.header.state == RecordState::Active
        && matches!(record.header.kind, RecordKind::TravelDocument | RecordKind::EnhancedDocument)
}

/// The active documents with a number. Lookouts and subject records have the same tokens.
pub(crate) fn documents_in(state: State<'_>, number: Token) -> Result<Vec<StoredRecord>> {
    documents_with_any(state, &ids_with(state, number, usize::MAX)?, &[])
}

/// Among the first `limit` records with a token, those of the dataset that holds documents.
pub(crate) fn ids_with(state: State<'_>, token: Token, limit: usize) -> Result<Vec<RecordId>> {
    let all = state.with_token(token, limit)?.into_iter();
    Ok(all.filter(|(dataset, _)| *dataset == DATASET).map(|(_, id)| id).collect())
}

/// The active documents among some records. If `tokens` are given, a document must have one of them.
pub(crate) fn documents_with_any(state: State<'_>, ids: &[RecordId], tokens: &[Token]) -> Result<Vec<StoredRecord>> {
    let mut found = Vec::new();
    for id in ids {
        let mut has_token = tokens.is_empty();
        for token in tokens {
            has_token = has_token || TOKENS.get(state.0, &(*token, DATASET, *id))?.is_some();
        }
        if has_token {
            found.extend(state.record(DATASET, *id)?.filter(is_active_document));
        }
    }
    Ok(found)
}

queries! {
    /// The documents with some numbers. Below feature level 14 also a party's history rows.
    light PartyRows { histories: Vec<Vec<Token>>, numbers: Vec<Token> } -> (Vec<Recent>, ByNumber) = |state, slots| {
        let (mut recent, mut documents) = (Vec::new(), ByNumber::new());
        for tokens in histories {
            recent.push(state.recent_crossings(tokens, slots)?);
        }
        for number in numbers {
            documents.insert(*number, documents_in(state, *number)?);
        }
        Ok((recent, documents))
    };

    /// The newest cases with a token, and whether the list is truncated.
    heavy OpenReferrals { token: Token, limit: usize, bytes: usize } -> (Vec<StoredRecord>, bool) = |state, _| {
        let (mut found, mut size) = (Vec::new(), 0);
        for row in state.timed(*token, None, *limit)? {
            let Some(record) = state.record(row.dataset, row.id)? else { continue };
            size += record.sealed.ciphertext.len();
            if size > *bytes {
                return Ok((found, true));
            }
            found.push(record);
        }
        Ok((found, false))
    };

    /// The undelivered decisions among the newest with a token, and whether the list is truncated.
    light PendingDecisions { token: Token, limit: usize, bytes: usize } -> (Vec<(u64, StoredLeaf)>, bool) = |state, _| {
        let (mut found, mut size) = (Vec::new(), 0);
        // Skip searching the log if no decision is undelivered, which is nearly always the case.
        let Some(oldest) = UNDELIVERED.scan(state.0).keys(1, |index| index)?.pop() else { return Ok((found, false)) };
        for index in state.newest_found_in(&[FoundBy::Token(*token)], &(oldest..u64::MAX), *limit)? {
            if UNDELIVERED.get(state.0, &index)?.is_some() {
                let Some(leaf) = LEAVES.get(state.0, &index)? else { return Ok((found, true)) };
                size += leaf.payload.as_ref().map_or(0, |payload| payload.ciphertext.len());
                if size > *bytes {
                    return Ok((found, true));
                }
                found.push((index, leaf));
            }
        }
        Ok((found, false))
    };

    /// The newest offline periods, and the number of undelivered decisions.
    heavy IslandBacklog {} -> (Vec<Episode>, u64) = |state, _| {
        let undelivered = UNDELIVERED.scan(state.0).count(UNDELIVERED_COUNTED_MAX)?;
        Ok((state.episodes(PAGE_MAX, EPISODES_SHOWN)?, undelivered as u64))
    };
}
