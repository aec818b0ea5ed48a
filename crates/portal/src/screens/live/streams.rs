//! Limits the open streams of events, and ends them when the portal stops.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use axum::http::StatusCode;
use tokio_util::sync::CancellationToken;

use crate::web::Error;

/// Each stream occupies one of the 1,024 concurrent requests that the connection to a node allows. The rest are left
/// for lanes and pages.
const STREAMS_MAX: usize = 640;
/// Each browser has one stream, and briefly two.
const USER_STREAMS_MAX: usize = 6;

type ByUser = Arc<Mutex<BTreeMap<String, usize>>>;

#[derive(Default)]
pub struct Streams {
    open: ByUser,
    pub(super) stopping: CancellationToken,
}

/// A stream that is open until this is dropped.
pub(super) struct Permit {
    open: ByUser,
    user: String,
}

impl Streams {
    pub(super) fn enter(&self, user: &str) -> Result<Permit, Error> {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let user_streams = open.get(user).copied().unwrap_or(0);
        if user_streams >= USER_STREAMS_MAX || open.values().sum::<usize>() >= STREAMS_MAX {
            return Err(Error::Http(StatusCode::TOO_MANY_REQUESTS, "Too many pages are live.".into()));
        }
        open.insert(user.into(), user_streams + 1);
        Ok(Permit { open: self.open.clone(), user: user.into() })
    }

    pub fn close_all(&self) {
        self.stopping.cancel();
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(user_streams @ 2..) = open.remove(&self.user) {
            open.insert(self.user.clone(), user_streams - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_are_limited_for_each_user_and_in_all() {
        let streams = Streams::default();
        let mut user_streams = Vec::from_iter(std::iter::from_fn(|| streams.enter("ann").ok()));
        let others = Vec::from_iter((0..).map_while(|user: u32| streams.enter(&user.to_string()).ok()));
        assert_eq!((user_streams.len(), user_streams.len() + others.len()), (USER_STREAMS_MAX, STREAMS_MAX));
        user_streams.pop();
        assert!(streams.enter("ann").is_ok());
        drop((user_streams, others));
        assert!(streams.open.lock().expect("not poisoned").is_empty());
    }
}
