//! The lists that a lane reads by token, as one group answers them: from its own records, or from its pointers (index
//! rows that name records in any group). Send these queries only from feature level 14.

use model::base::ids::{RecordId, Token};
use model::base::limits::{CROSSINGS_AT_THE_LANE_MAX, LIST_LOOKED_AT_MAX};
use model::base::time::UnixMillis;
use model::cluster::slots::SlotSet;
use model::records::case::Day;
use model::records::labels::Labels;
use model::records::record::{Dataset, StoredRecord};
use model::storage::pointers::{Pointed, Sight};
use model::storage::view::Timed;
use model::storage::{Recent, Result};
use raft::machine::State;
use serde::{Deserialize, Serialize};

use crate::records::lane_queries::{documents_in, documents_with_any, ids_with};
use crate::records::recent_crossings::recent_crossings;
use crate::records::{CROSSINGS, DATASET};
use crate::runtime::queries::queries;

/// The maximum number of documents with the same number that are read through pointers. If there are more, every group
/// is asked.
const DOCUMENTS_MAX: usize = 64;
/// How many pointers to a person's manifest entries a group reads at a time.
const JOURNEYS_MAX: usize = 2_000;
/// The longest time for which a manifest entry stays current after it was received; see `Journey::over_on`.
const CURRENT_DAYS_MAX: u32 = 365;
/// The minimum number of crossings that a group returns when it filters by labels. Some may be another traveller's.
const FILTERED_MIN: usize = 16;
/// The number of positions that the filter reads at a time.
const FILTER_STEP: usize = 128;

/// The newest active documents, manifest entries, I-94s or crossings that have any of some tokens.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct List {
    pub dataset: Dataset,
    pub tokens: Vec<Token>,
    /// The position to continue after, in the same dataset.
    pub after: Option<Timed>,
    /// At least 1.
    pub limit: usize,
    /// Whether the tokens are those of a document's number.
    pub is_by_document: bool,
}

impl List {
    pub fn documents(number: Token) -> Self {
        Self { dataset: DATASET, tokens: vec![number], after: None, limit: DOCUMENTS_MAX, is_by_document: true }
    }

    /// A list of papers (visas and travel authorisations). It takes the first `limit` records with the first token and
    /// keeps the documents among them; if more tokens are given, a document must also have one of those. Papers have no
    /// pointers. Send it only from feature level 15.
    pub fn papers(tokens: Vec<Token>, limit: usize) -> Self {
        Self { dataset: DATASET, tokens, after: None, limit, is_by_document: false }
    }

    pub fn is_of_papers(&self) -> bool {
        self.dataset == DATASET && !self.is_by_document
    }

    /// Whether the list can be answered from history rows, which hold a traveller's most recent crossings.
    pub fn is_recent_crossings(&self) -> bool {
        self.dataset == CROSSINGS && self.after.is_none() && self.limit <= CROSSINGS_AT_THE_LANE_MAX
    }

    /// Whether a record that a pointer names is still in the list.
    pub fn has(&self, record: &StoredRecord) -> bool {
        record.header.indexed_tokens().iter().any(|token| self.tokens.contains(token))
    }
}

/// The start of a list, still encrypted. The caller's visibility filter has not seen it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    /// Newest first, without gaps, once merged.
    pub records: Vec<StoredRecord>,
    /// The position after which the list may continue.
    pub continues_after: Option<Timed>,
    /// Set for manifest entries or I-94s that did not fit a group's answer.
    pub is_unknown: bool,
}

impl From<Recent> for Listed {
    fn from(Recent { crossings, continues_after }: Recent) -> Self {
        Self { records: crossings, continues_after, is_unknown: false }
    }
}

impl From<Vec<StoredRecord>> for Listed {
    fn from(records: Vec<StoredRecord>) -> Self {
        Self { records, ..Self::default() }
    }
}

impl Listed {
    /// Adds another group's part. The result ends where the first incomplete part does.
    pub fn merge(&mut self, other: Self) {
        let crossings = std::mem::take(&mut self.records);
        let mut all = Recent { crossings, continues_after: self.continues_after };
        all.merge(Recent { crossings: other.records, continues_after: other.continues_after });
        *self = Self { is_unknown: self.is_unknown || other.is_unknown, ..Self::from(all) };
    }
}

queries! {
    /// The group's own part of each list. With `labels`, it has only the crossings and manifest entries that have one
    /// of them, and says that more may follow only if those fill the answer. Manifest entries and I-94s are left out
    /// once the answer has `bytes`.
    light LaneLists { lists: Vec<List>, with_documents: bool, labels: Option<Vec<String>>, bytes: usize } -> Vec<Listed>
        = |state, slots| {
        let (mut all, mut size) = (Vec::<Listed>::with_capacity(lists.len()), 0);
        for list in lists {
            let listed = match list.dataset {
                DATASET if !*with_documents => Listed::default(),
                Dataset::Apis | Dataset::Niis if size > *bytes => Listed { is_unknown: true, ..Listed::default() },
                _ => own_part(state, slots, list, labels.as_deref(), &all)?,
            };
            size += listed.records.iter().map(|it| it.sealed.ciphertext.len()).sum::<usize>();
            all.push(listed);
        }
        Ok(all)
    };

    /// For each list, the first visible pointers of each token: one more than the list's limit.
    light LanePointers { generation: u32, lists: Vec<List>, sight: Option<Sight>, at: UnixMillis } -> Vec<Vec<Pointed>>
        = |state, _| {
        let mut all = Vec::with_capacity(lists.len());
        for list in lists {
            let mut found = Vec::new();
            for token in &list.tokens {
                found.extend(first_pointers(state, *generation, *token, list, sight.as_ref(), *at)?);
            }
            all.push(found);
        }
        Ok(all)
    };

    /// Those of these records that exist.
    light LaneRecords { wanted: Vec<(Dataset, RecordId)> } -> Vec<StoredRecord> = |state, _|
        wanted.iter().filter_map(|(dataset, id)| state.record(*dataset, *id).transpose()).collect();
}

/// Whether a manifest entry that arrived at `received` can still be current at `at`.
pub fn may_be_current(received: UnixMillis, at: UnixMillis) -> bool {
    Day::of(at) < Day::of(received).plus(CURRENT_DAYS_MAX)
}

/// The first pointers of a token. Omits finished journeys, or a crew member's list would need another round trip for
/// every few weeks of travel.
fn first_pointers(
    state: State<'_>,
    generation: u32,
    token: Token,
    list: &List,
    sight: Option<&Sight>,
    at: UnixMillis,
) -> Result<Vec<Pointed>> {
    let wanted = list.limit.saturating_add(1);
    let read = if list.dataset == Dataset::Apis { wanted.max(JOURNEYS_MAX) } else { wanted };
    let mut found = state.pointed(generation, list.dataset, token, list.after, read, sight)?;
    // Drop finished journeys only if no current one can follow. Otherwise the answer must stay full, to show that there
    // may be more.
    if found.len() < read || found.last().is_some_and(|last| !may_be_current(last.place.at, at)) {
        found.retain(|it| !it.is_over(at));
    }
    found.truncate(wanted);
    Ok(found)
}

fn own_part(
    state: State<'_>,
    slots: &SlotSet,
    list: &List,
    labels: Option<&[String]>,
    earlier: &[Listed],
) -> Result<Listed> {
    let mut listed = Listed::default();
    match (list.dataset, labels) {
        _ if list.is_of_papers() => listed.records = papers_in(state, list)?,
        (DATASET, _) => {
            for token in &list.tokens {
                listed.records.extend(documents_in(state, *token)?);
            }
        }
        (Dataset::Niis, _) => listed = i94s(state, list, labels)?,
        (_, Some(labels)) => listed = with_labels(state, list, labels)?,
        _ if list.is_recent_crossings() => listed = recent_crossings(state, slots, list, earlier)?.into(),
        _ => {
            let mut positions = timeline(state, list, list.limit.saturating_add(1))?;
            listed.continues_after = cut(&mut positions, list.limit);
            for position in positions {
                listed.records.extend(state.record(position.dataset, position.id)?);
            }
        }
    }
    Ok(listed)
}

/// The records of a list of [`List::papers`].
pub(crate) fn papers_in(state: State<'_>, list: &List) -> Result<Vec<StoredRecord>> {
    let Some((first, others)) = list.tokens.split_first() else { return Ok(Vec::new()) };
    documents_with_any(state, &ids_with(state, *first, list.limit)?, others)
}

/// The first I-94s of a list. A traveller's other cases have the same tokens, and are skipped without being read.
fn i94s(state: State<'_>, list: &List, labels: Option<&[String]>) -> Result<Listed> {
    let mut found = Vec::new();
    for position in timeline(state, list, LIST_LOOKED_AT_MAX)?.into_iter().filter(|it| it.dataset == list.dataset) {
        let record = state.record(position.dataset, position.id)?;
        found.extend(record.filter(|it| labels.is_none_or(|labels| has_any(it, labels))));
        if found.len() == list.limit {
            return Ok(Listed { continues_after: Some(position), ..found.into() });
        }
    }
    Ok(found.into())
}

/// The first records of a list that have one of the labels.
fn with_labels(state: State<'_>, list: &List, labels: &[String]) -> Result<Listed> {
    let (mut found, mut rest) = (Vec::new(), list.clone());
    for _ in 0..LIST_LOOKED_AT_MAX.div_ceil(FILTER_STEP) {
        let positions = timeline(state, &rest, FILTER_STEP)?;
        for position in &positions {
            found.extend(state.record(position.dataset, position.id)?.filter(|it| has_any(it, labels)));
            if found.len() == list.limit.max(FILTERED_MIN) {
                return Ok(Listed { continues_after: Some(*position), ..found.into() });
            }
        }
        if positions.len() < FILTER_STEP {
            break;
        }
        rest.after = positions.last().copied();
    }
    Ok(found.into())
}

/// Whether a record has any of the labels. As in a search, they are only an upper bound on what the caller sees.
fn has_any(record: &StoredRecord, labels: &[String]) -> bool {
    Labels::of(&record.header).indexed().iter().any(|label| labels.contains(&label.to_string()))
}

fn timeline(state: State<'_>, list: &List, limit: usize) -> Result<Vec<Timed>> {
    let mut positions = Vec::new();
    for token in &list.tokens {
        positions.extend(state.timed(*token, list.after, limit)?);
    }
    positions.sort_by_key(|position| position.order());
    positions.dedup();
    positions.truncate(limit);
    Ok(positions)
}

/// Keeps the first rows. Returns the last of them if there were more.
pub fn cut<T: Copy>(rows: &mut Vec<T>, limit: usize) -> Option<T> {
    let has_more = rows.len() > limit;
    rows.truncate(limit);
    rows.last().copied().filter(|_| has_more)
}
