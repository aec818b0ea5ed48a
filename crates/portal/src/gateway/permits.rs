//! Limits the API requests in progress, so that they cannot exhaust the portal and one key cannot shut out the others.

use std::sync::{Arc, Mutex, PoisonError};

use axum::http::StatusCode;
use model::access::api_key::digest_of;
use model::audit::merkle::Hash;

use super::problem::Problem;

const TOTAL_MAX: usize = 48;
const PER_KEY_MAX: usize = 16;

/// The key digest of each request in progress.
#[derive(Clone, Default)]
pub struct Permits(Arc<Mutex<Vec<Hash>>>);

pub struct Permit(Permits, Hash);

impl Permits {
    pub fn take(&self, key: &str) -> Result<Permit, Problem> {
        let digest = digest_of(key);
        let mut taken = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if taken.len() >= TOTAL_MAX || taken.iter().filter(|it| **it == digest).count() >= PER_KEY_MAX {
            let detail = format!("too many requests are in progress; send at most {PER_KEY_MAX} at a time");
            return Err(Problem::new(StatusCode::TOO_MANY_REQUESTS, "busy", detail));
        }
        taken.push(digest);
        Ok(Permit(self.clone(), digest))
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let Self(Permits(taken), digest) = self;
        let mut taken = taken.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(at) = taken.iter().position(|it| it == digest) {
            taken.swap_remove(at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_key_leaves_room_for_others() {
        let permits = Permits::default();
        let mut held: Vec<_> = (0..PER_KEY_MAX).map(|_| permits.take("one").expect("has room")).collect();
        assert!(permits.take("one").is_err() && permits.take("other").is_ok());
        held.pop();
        assert!(permits.take("one").is_ok());
    }
}
