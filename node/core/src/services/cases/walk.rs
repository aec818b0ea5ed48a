//! Iterates over the cases that are indexed under given keys, newest first.

use std::collections::{BTreeMap, VecDeque};

use model::base::error::Invalid;
use model::base::ids::{RecordId, Token};
use model::base::time::UnixMillis;
use model::cluster::slots::SlotSet;
use model::records::case::CaseKey;
use model::records::record::{Dataset, StoredRecord};
use model::storage::view::Timed;

use crate::gate::Admitted;
use crate::records::store::Wanted;
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::{CaseReader, Rights, SeenCase};

/// Index rows per read.
const CHUNK: usize = 128;
/// The initial number of records that are prefetched. The number grows as more rows are taken.
const AHEAD_MIN: usize = 8;

/// A cursor over an index of records by time. The request's deadline limits it.
pub struct CaseWalk<'a> {
    service: &'a CaseReader,
    admitted: &'a Admitted,
    pub tokens: Vec<Token>,
    /// If set, only the groups that hold these slots are asked.
    pub slots: Option<SlotSet>,
    from: Option<UnixMillis>,
    rights: Rights,
    rows: VecDeque<Timed>,
    /// Records that were read ahead.
    records: BTreeMap<Wanted, Option<StoredRecord>>,
    is_last: bool,
    /// The last row taken.
    pub after: Option<Timed>,
    /// How many rows were taken.
    pub taken: usize,
}

impl CaseReader {
    /// The cases with any of these keys that were created at or after `from` and before `to`.
    pub fn walk_cases<'a>(
        &'a self,
        admitted: &'a Admitted,
        keys: &[CaseKey],
        (from, to): (Option<UnixMillis>, Option<UnixMillis>),
    ) -> CaseWalk<'a> {
        CaseWalk {
            service: self,
            admitted,
            tokens: keys.iter().map(|key| self.records.case_token(key)).collect(),
            slots: None,
            from,
            rights: Rights::default(),
            rows: VecDeque::new(),
            records: BTreeMap::new(),
            is_last: false,
            after: to.map(|at| Timed { at, dataset: Dataset::Seacats, id: RecordId([u8::MAX; 16]) }),
            taken: 0,
        }
    }

    /// The page token of a position; empty for none.
    pub fn timed_token(&self, position: Option<Timed>) -> Result<String, ApiError> {
        let Some(Timed { at, dataset, id }) = position else { return Ok(String::new()) };
        self.records.encrypt_page_token(&[&at.0.to_be_bytes()[..], &dataset.number().to_be_bytes(), &id.0].concat())
    }

    /// The position in a page token.
    pub fn timed_place(&self, token: &str) -> Result<Option<Timed>, Invalid> {
        let position = self.records.decrypt_page_token(token).and_then(|bytes| {
            let (at, rest) = bytes.split_first_chunk()?;
            let (dataset, id) = rest.split_first_chunk()?;
            let dataset = Dataset::from_number(u16::from_be_bytes(*dataset))?;
            Some(Timed { at: UnixMillis(u64::from_be_bytes(*at)), dataset, id: RecordId(id.try_into().ok()?) })
        });
        match position {
            None if !token.is_empty() => Err(Invalid::new("page_token", "is not a token from this list".into())),
            position => Ok(position),
        }
    }
}

impl CaseWalk<'_> {
    /// The next index row, whether or not the caller may see its record.
    pub async fn next_row(&mut self) -> Result<Option<Timed>, ApiError> {
        if self.rows.is_empty() && !self.is_last {
            if self.taken > 0 {
                tokio::task::yield_now().await;
            }
            self.admitted.left()?;
            self.rows = match self.slots {
                Some(slots) => self.service.store.timeline_in(slots, &self.tokens, self.after, CHUNK).await?.into(),
                None => self.service.store.timeline(&self.tokens, self.after, CHUNK).await?.into(),
            };
            self.is_last = self.rows.len() < CHUNK;
        }
        let row = self.rows.pop_front().filter(|row| self.from.is_none_or(|from| row.at >= from));
        (self.after, self.taken) = (row.or(self.after), self.taken + 1);
        Ok(row)
    }

    /// Makes these rows the rest of the walk.
    pub fn revisit(&mut self, rows: VecDeque<Timed>) {
        (self.rows, self.is_last) = (rows, true);
    }

    /// The record of a row, without any access check. The records of the next rows are prefetched in the same round
    /// trip.
    pub async fn record(&mut self, row: Timed) -> Result<Option<StoredRecord>, ApiError> {
        let key = (row.dataset, row.id, None);
        if !self.records.contains_key(&key) {
            let (mut wanted, ahead) = (vec![key], self.taken.clamp(AHEAD_MIN, CHUNK));
            wanted.extend(self.rows.iter().take(ahead).map(|it| (it.dataset, it.id, None)));
            let records = match self.service.store.get_many(&wanted).await {
                // The damaged record may be one of the others.
                Err(error) if error.is_storage_failure() => self.service.store.get_many(&[key]).await?,
                records => records?,
            };
            self.records = wanted.into_iter().zip(records).collect();
        }
        Ok(self.records.remove(&key).flatten())
    }

    /// The case of a row, if the caller may see it.
    pub async fn open(&mut self, row: Timed) -> Result<Option<SeenCase>, ApiError> {
        let record = self.record(row).await?;
        match self.service.see_case(self.admitted, &self.rights, record) {
            Err(ApiError::NoRecord | ApiError::Hidden(_)) => Ok(None),
            seen => seen.map(Some),
        }
    }

    /// The next case that the caller may see.
    pub async fn next(&mut self) -> Result<Option<SeenCase>, ApiError> {
        while let Some(row) = self.next_row().await? {
            if let Some(seen) = self.open(row).await? {
                return Ok(Some(seen));
            }
        }
        Ok(None)
    }
}
