//! The cursor of a feed. It is encrypted, because it can point at hidden records and decides what is withdrawn.

use model::base::codec;
use model::base::codec::Stored;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::records::record::Dataset;
use node_core::records::Records;
use node_core::records::changes::ChangeCursor;
use node_core::runtime::error::ApiError;
use serde::{Deserialize, Serialize};

use crate::feeds::scope::Scope;

/// The most former scopes that a cursor keeps separately. Beyond that, the oldest are merged.
const FORMER_MAX: usize = 8;
/// The hexadecimal digits at the start of a token that name its key.
const KEY_DIGITS: usize = 8;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedCursor {
    pub changes: ChangeCursor,
    pub scope: Scope,
    /// Replaced scopes whose records may not all be withdrawn yet.
    pub former: Vec<Scope>,
    /// How far the existing records have been sent; None once all are.
    pub backfill: Option<(Dataset, Option<RecordId>)>,
    /// When the backfill began.
    pub begun: UnixMillis,
    /// When the last resend began, or 0. Item versions start above it, so they supersede all that were sent before.
    pub floor: UnixMillis,
}

impl Stored for FeedCursor {
    const TAG: u16 = 277;
    const VERSION: u8 = 1;
}

impl FeedCursor {
    pub fn new(changes: ChangeCursor, scope: Scope, now: UnixMillis) -> Self {
        let backfill = scope.datasets().min().map(|dataset| (dataset, None));
        Self { changes, scope, former: Vec::new(), backfill, begun: now, floor: UnixMillis(0) }
    }

    /// Starts sending everything again, under `scope`. If that replaces a different scope of the same agency, the old
    /// one is kept in `former`, as having ended at the time `narrowed`.
    pub fn resend(&mut self, scope: Scope, narrowed: UnixMillis, now: UnixMillis) {
        let mut before = std::mem::replace(&mut self.scope, scope);
        if before.rights.agency != self.scope.rights.agency {
            self.former.clear();
        } else if before != self.scope {
            before.until = Some(narrowed.min(now));
            self.former.push(before);
        }
        if self.former.len() > FORMER_MAX {
            let second = self.former.remove(1);
            self.former[0].absorb(second);
        }
        (self.begun, self.floor) = (now, next_floor(self.floor, now));
        self.backfill_after(None);
    }

    /// Moves the backfill to the next dataset, or ends it.
    pub fn backfill_after(&mut self, done: Option<Dataset>) {
        let datasets = self.former.iter().chain([&self.scope]).flat_map(|scope| scope.datasets());
        self.backfill = datasets.filter(|it| Some(*it) > done).min().map(|dataset| (dataset, None));
    }
}

/// The `floor` for a new resend. A resend gives a deletion a version one above the record's, so the floor must rise by
/// at least 2 to supersede that, even if the previous floor came from a clock that was ahead.
fn next_floor(floor: UnixMillis, now: UnixMillis) -> UnixMillis {
    now.max(floor).after(2)
}

/// The version of an item as partners see it. It is based on time, because a restore can lower a record's own version,
/// and a change of scope does not raise it.
pub fn item_version(floor: UnixMillis, at: UnixMillis, number: u64) -> u64 {
    at.max(floor).0 + number
}

pub fn seal<T: Stored>(records: &Records, cursor: &T) -> Result<String, ApiError> {
    records.encrypt_page_token(&codec::encode(cursor).map_err(|error| ApiError::Internal(error.to_string()))?)
}

pub fn open<T: Stored>(records: &Records, token: &str) -> Option<T> {
    codec::decode(&records.decrypt_page_token(token)?).ok()
}

/// Whether a token names an earlier key than the one that new tokens get.
pub fn has_old_key(records: &Records, token: &str) -> Result<bool, ApiError> {
    let key = |token: &str| u32::from_str_radix(token.get(..KEY_DIGITS)?, 16).ok();
    Ok(key(token)
        .zip(key(&records.encrypt_page_token(&[])?))
        .is_some_and(|(used, current)| (1..current).contains(&used)))
}

pub fn unknown(of: &str) -> ApiError {
    Invalid::new("cursor", format!("is not a cursor of this {of}; leave it empty to start again")).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_that_is_shared_again_supersedes_its_deletion_whatever_the_clocks_say() {
        let (changed, narrowed) = (UnixMillis(1_000), next_floor(UnixMillis(0), UnixMillis(60_000)));
        for now in [2_000, 60_000, 70_000] {
            let widened = next_floor(narrowed, UnixMillis(now));
            assert!(item_version(widened, changed, 3) > item_version(narrowed, changed, 4), "{now}");
        }
    }
}
