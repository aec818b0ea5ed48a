//! Limits long-polling calls. They have their own limits, so they use up neither the node's request permits nor the
//! rate limits of the caller's other calls.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::access::admission::Buckets;
use model::base::ids::UserId;
use model::base::limits::{QUESTION_RATE, RATES_MAX};
use node_core::runtime::error::ApiError;
use tokio::time::Instant;

const NODE_WAITS_MAX: usize = 8_192;
const USER_WAITS_MAX: usize = 16;
const RETRY_AFTER: Duration = Duration::from_secs(1);

pub(crate) struct Waiters {
    began: Instant,
    open: Mutex<Open>,
}

struct Open {
    total: usize,
    by_user: BTreeMap<UserId, usize>,
    rates: Buckets<UserId>,
}

/// A registered wait, which ends when this is dropped.
pub(super) struct Permit<'a> {
    waiters: &'a Waiters,
    user: UserId,
}

impl Waiters {
    pub(crate) fn new() -> Self {
        let open = Open { total: 0, by_user: BTreeMap::new(), rates: Buckets::new(QUESTION_RATE, RATES_MAX) };
        Self { began: Instant::now(), open: Mutex::new(open) }
    }

    fn open(&self) -> MutexGuard<'_, Open> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn enter(&self, user: &UserId) -> Result<Permit<'_>, ApiError> {
        let (mut open, now) = (self.open(), u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX));
        if open.total >= NODE_WAITS_MAX {
            return Err(ApiError::Overloaded { again: RETRY_AFTER });
        }
        let user_waits = open.by_user.get(user).copied().unwrap_or(0);
        if user_waits >= USER_WAITS_MAX || open.rates.take(user, now, 0).is_err() {
            return Err(ApiError::SlowDown {
                text: format!("{user} has too many waits on this node"),
                again: RETRY_AFTER,
            });
        }
        open.total += 1;
        open.by_user.insert(user.clone(), user_waits + 1);
        Ok(Permit { waiters: self, user: user.clone() })
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let mut open = self.waiters.open();
        open.total -= 1;
        if let Some(user_waits @ 2..) = open.by_user.remove(&self.user) {
            open.by_user.insert(self.user.clone(), user_waits - 1);
        }
    }
}
