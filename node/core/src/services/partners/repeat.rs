//! Lets a repeated check reuse the partners' answers that came too late for the first attempt. Otherwise a client whose
//! deadline is shorter than a partner's response time could never get GO.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use model::base::ids::{RecordId, Token};
use model::base::time::UnixMillis;
use prost::Message;

use crate::gate::Admitted;
use crate::records::entries::{Batch, Expect};
use crate::runtime::error::ApiError;
use crate::services::partners::consult::{Consultation, Consultations};
use crate::services::partners::directory::query_owner;
use crate::services::partners::stored::folder;

const REPEATED_WITHIN_MS: u64 = 120_000;
const CHECKS_MAX: usize = 1_024;

/// This node's newest checks that ended while a partner's answer was pending. Each has a digest of the user and the
/// request, the time of the check, and the id of its partner query.
#[derive(Default)]
pub struct Unfinished(Mutex<VecDeque<(Token, UnixMillis, RecordId)>>);

impl Unfinished {
    fn lock(&self) -> MutexGuard<'_, VecDeque<(Token, UnixMillis, RecordId)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Consultations {
    fn check_digest(&self, requester: &Admitted, wanted: &Consultation) -> Token {
        let mut bytes = [query_owner(requester).as_bytes(), b"\n", &wanted.request.encode_to_vec()].concat();
        bytes.extend_from_slice(wanted.chip_zones.join("\0").as_bytes());
        self.records.keys().ring().content(&bytes)
    }

    pub(super) fn note_unfinished(&self, requester: &Admitted, wanted: &Consultation) {
        let mut all = self.federation.unfinished.lock();
        all.push_back((self.check_digest(requester, wanted), requester.at, wanted.id));
        if all.len() > CHECKS_MAX {
            all.pop_front();
        }
    }

    /// Copies the answers of the same user's identical check to this query, if they have all arrived since.
    pub(super) async fn take_over_answers(&self, requester: &Admitted, wanted: &Consultation) -> Result<(), ApiError> {
        let digest = self.check_digest(requester, wanted);
        let is_same =
            |it: &&(Token, UnixMillis, RecordId)| it.0 == digest && requester.at.since(it.1) <= REPEATED_WITHIN_MS;
        let earlier = self.federation.unfinished.lock().iter().find(is_same).map(|it| it.2);
        let Some(earlier) = earlier else { return Ok(()) };
        let Some(answers) = self.find_answers(earlier).await? else { return Ok(()) };
        if answers.result(requester.at)?.pending {
            return Ok(());
        }
        self.federation.unfinished.lock().retain(|it| it.0 != digest);
        let mut batch = Batch::default();
        for entry in answers.entries {
            batch.put(folder(wanted.id), &entry.key, Expect::Absent, entry.value, entry.expires);
        }
        self.entries.write(batch, None, requester.left()?).await?;
        self.entries.catch_up(folder(wanted.id), requester.left()?).await
    }
}
