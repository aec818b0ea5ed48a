//! Reads of records and their indexes.

use crate::base::ids::{RecordId, RequestId, SlotId, Token, UserId};
use crate::base::limits::OVERRIDES_MAX;
use crate::base::time::UnixMillis;
use crate::records::feed::Change;
use crate::records::image::StoredImage;
use crate::records::life::Due;
use crate::records::life::Mailbox;
use crate::records::record::{Dataset, StoredRecord};
use crate::screening::overrides::StoredOverride;
use crate::storage::feed::changes_in;
use crate::storage::outcome::Remembered;
use crate::storage::rows::{after_prefix, damaged};
use crate::storage::table::Range;
use crate::storage::tables::*;
use crate::storage::view::Timed;
use crate::storage::{Overlay, Page, Result, Slotted, State, Value};

/// One change of the feed, with the log index that made it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fed {
    pub index: u64,
    pub change: Change,
}

impl State<'_> {
    /// The newest version of a record.
    pub fn record(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredRecord>> {
        RECORDS.get(self, &(dataset, Slotted(id)))
    }

    /// A version of a record.
    pub fn version(&self, dataset: Dataset, id: RecordId, version: u64) -> Result<Option<StoredRecord>> {
        match VERSIONS.get(self, &(dataset, Slotted(id), version))? {
            None => Ok(self.record(dataset, id)?.filter(|newest| newest.header.version == version)),
            earlier => Ok(earlier),
        }
    }

    /// Versions of a record, newest first, below `before` (0: from the newest).
    pub fn history(&self, dataset: Dataset, id: RecordId, before: u64, limit: usize) -> Result<Page<StoredRecord>> {
        let end = (dataset, Slotted(id), if before == 0 { u64::MAX } else { before });
        let (mut all, key) = (Overlay::new(self), RECORDS.key(&(dataset, Slotted(id))));
        if let Some(newest) = self.get(&key)? {
            let version = StoredRecord::from_row(&key, &newest)?.header.version;
            all.changes.insert(VERSIONS.key(&(dataset, Slotted(id), version)), Some(newest));
        }
        VERSIONS.under(&all, &(dataset, Slotted(id))).before(&end).reversed().page(limit)
    }

    /// All overrides of a record, in order of id. Their number is limited when they are recorded.
    pub fn overrides(&self, dataset: Dataset, id: RecordId) -> Result<Vec<StoredOverride>> {
        OVERRIDES.under(self, &(dataset, Slotted(id))).values(OVERRIDES_MAX)
    }

    /// The bytes of an image.
    pub fn image(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredImage>> {
        IMAGES.get(self, &(dataset, Slotted(id)))
    }

    /// Deadlines that have passed at a time, the oldest first.
    pub fn due(&self, now: UnixMillis, limit: usize) -> Result<Vec<Due>> {
        let end = (now.after(1), Dataset::Tecs, RecordId([0; 16]));
        DEADLINES.scan(self).before(&end).keys(limit, |(at, dataset, id)| Due { at, dataset, id })
    }

    /// A user's mailbox.
    pub fn mailbox(&self, owner: &UserId) -> Result<Mailbox> {
        Ok(MAILBOXES.get(self, owner)?.unwrap_or_else(|| Mailbox::empty(owner.clone())))
    }

    /// The id of a record's first link after the link `after`, in order of id.
    pub fn next_link(&self, record: RecordId, after: Option<RecordId>) -> Result<Option<RecordId>> {
        let links = LINKED.under(self, &(Slotted(record),)).after(after.map(|link| (Slotted(record), link)));
        Ok(links.keys(1, |(_, link)| link)?.pop())
    }

    /// The stored outcome of a request, with which a retry is answered.
    pub fn request(&self, slot: SlotId, request: RequestId) -> Result<Option<Remembered>> {
        REQUESTS.get(self, &(slot, request))
    }

    /// Records that carry a token.
    pub fn with_token(&self, token: Token, limit: usize) -> Result<Vec<(Dataset, RecordId)>> {
        TOKENS.under(self, &(token,)).keys(limit, |(_, dataset, id)| (dataset, id))
    }

    /// The records with a token, newest first, after a position in that order.
    pub fn timed(&self, token: Token, after: Option<Timed>, limit: usize) -> Result<Vec<Timed>> {
        TIMED
            .under(self, &(token,))
            .after(after.map(|position| (token, position)))
            .keys(limit, |(_, position)| position)
    }

    /// Newest versions of records after an id in key order (slot, then id), as many as `limit`.
    pub fn records(&self, dataset: Dataset, after: Option<RecordId>, limit: usize) -> Result<Page<StoredRecord>> {
        RECORDS.under(self, &(dataset,)).after(after.map(|id| (dataset, Slotted(id)))).page(limit)
    }

    /// The search feed above a log index, oldest first. An entry's changes are split only if `limit` requires it.
    pub fn feed(&self, above: u64, limit: usize) -> Result<Vec<Fed>> {
        let (from, mut changes) = (FEED.key(&(above.saturating_add(1), 0)), Vec::new());
        Range { state: self, from, to: after_prefix(FEED.tag), reversed: false }.visit(&mut |key, row| {
            let (index, _) = FEED.parse(key).ok_or_else(|| damaged(key, "the key does not match its table"))?;
            let remaining = limit - changes.len();
            changes.extend(changes_in(key, row)?.into_iter().take(remaining).map(|change| Fed { index, change }));
            Ok(changes.len() < limit)
        })?;
        Ok(changes)
    }

    /// The log index up to which this replica's feed was trimmed.
    pub fn feed_trimmed(&self) -> Result<u64> {
        Ok(FEED_TRIMMED.get(self, &())?.unwrap_or(0))
    }
}
