//! Computes what a node with only the given records would answer. The simulation compares this with real answers to
//! check that hidden records have no effect on them. It never serves a caller.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::access::admit::Hidden;
use model::base::ids::{GroupId, Purpose, RecordId, Token};
use model::base::time::UnixMillis;
use model::keys::seal::Keyring;
use model::records::record::StoredRecord;
use model::screening::overrides::StoredOverride;
use model::screening::policy::Policies;
use model::screening::verdict::Flag;
use proto::v1 as message;
use proto::wording::Reword;
use raft::storage;
use search::Tables;
use tokio::time::Instant;

use crate::gate::PRIMARY;
use crate::gate::cut::Visibility;
use crate::keys::Keys;
use crate::records::Records;
use crate::runtime::error::ApiError;
use crate::screening::query::{Rules, ScreeningQuery};
use crate::screening::replica::{Judge, Kept};
use crate::services::search::bands::More;
use crate::services::search::input::QueryInput;
use crate::services::search::screen_answer::Screened;
use crate::services::verdict::{Flags, Instructions};

/// Effectively no deadline.
const PATIENCE: Duration = Duration::from_secs(3_600);

/// A snapshot of the active records, and their overrides in order of id.
#[derive(Default)]
pub struct Given<'a> {
    pub records: BTreeMap<RecordId, &'a StoredRecord>,
    pub overrides: BTreeMap<RecordId, Vec<&'a StoredOverride>>,
}

impl Kept for Given<'_> {
    fn in_force(&self, id: RecordId) -> storage::Result<Option<Hidden<StoredRecord>>> {
        Ok(self.records.get(&id).copied().cloned().map(Hidden::new))
    }

    fn with_token(&self, token: Token) -> storage::Result<Vec<RecordId>> {
        let holds = self.records.iter().filter(|(_, record)| record.header.tokens.contains(&token));
        Ok(holds.map(|(id, _)| *id).collect())
    }

    fn overrides(&self, id: RecordId) -> storage::Result<Vec<StoredOverride>> {
        Ok(self.overrides.get(&id).into_iter().flatten().copied().cloned().collect())
    }
}

/// A query and the conditions that it was answered under.
pub struct Asked<'a> {
    pub request: &'a message::ScreenRequest,
    /// The time that it was evaluated at.
    pub at: UnixMillis,
    pub purpose: Purpose,
    pub policies: Policies,
    /// Whether a group did not answer.
    pub partial: bool,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Unanswered(String);

impl From<ApiError> for Unanswered {
    fn from(error: ApiError) -> Self {
        Self(error.to_string())
    }
}

/// Answers with the same code as a node, and caches decrypted records.
pub struct OtherWorld {
    judge: Judge,
}

impl OtherWorld {
    /// `ring` must hold the keys of all given records.
    pub fn new(ring: Keyring, tables: Arc<Tables>) -> Result<Self, Unanswered> {
        let keys = Keys::fixed(ring).map_err(|error| Unanswered(error.to_string()))?;
        Ok(Self { judge: Judge::new(GroupId::Records(0), tables, Records::new(keys)) })
    }

    /// The answer for a caller who sees all given records, in the form that an audit event's digest covers.
    pub fn screen(&self, given: &Given<'_>, asked: Asked<'_>) -> Result<message::ScreenResponse, Unanswered> {
        self.screen_with(given, asked, None)
    }

    /// Like [`Self::screen`], with the flag that the entry rules raised. The caller supplies it, because those rules
    /// read more than the given records.
    #[doc(hidden)]
    pub fn screen_with(
        &self,
        given: &Given<'_>,
        asked: Asked<'_>,
        entry: Option<Flag>,
    ) -> Result<message::ScreenResponse, Unanswered> {
        let Asked { request, at, purpose, policies, partial } = asked;
        let (tables, version) = (&self.judge.tables, policies.version);
        let input = QueryInput::read(request, at, tables).map_err(ApiError::from)?;
        let rules = Rules {
            policies,
            purpose,
            list_size: Some(model::screening::calibration::ListSize::of(given.records.len() as u64)),
        };
        let question = input.screening_query(at, &rules, &Visibility::Ungated, tables).with_possible();
        // There is no index, so a name query scans every record, like records changed since an index was built.
        let looked_at: Vec<RecordId> = match question.query.name {
            Some(_) => given.records.keys().copied().collect(),
            None => Vec::new(),
        };
        let search = |question: &ScreeningQuery| -> Result<_, Unanswered> {
            let hits = self.judge.hits(given, question, Instant::now() + PATIENCE, Vec::new(), &looked_at);
            let mut hits = hits.map_err(|error| Unanswered(error.to_string()))??;
            let (more_hits, possible) = model::screening::primary::shorten_both(&mut hits, question.limit);
            Ok((hits, More { hits: more_hits, possible }))
        };
        let (hits, more) = search(&question)?;
        let by_policy = input.by_policy(at, &rules, &Visibility::Ungated, tables).as_ref().map(search).transpose()?;
        let open =
            |hit: &model::screening::screen::Hit| self.judge.records.decrypt_lookout(given.records.get(&hit.id)?).ok();
        let screened = Screened {
            presented: &input.presented,
            by_policy: by_policy.map(|(hits, _)| model::screening::primary::of_hits(1, &hits)),
            standing: None,
            is_status_unknown: false,
            flags: Flags { raised: entry.map(|flag| (1, flag)).into_iter().collect(), ..Flags::default() },
            instructions: Instructions::read(hits.iter().filter(|_| rules.purpose.as_str() == PRIMARY), open),
            partial,
            policy_version: version,
        };
        let mut answer = screened.answer(hits, more);
        answer.reword();
        Ok(answer)
    }

    /// A record version as an authorised caller reads it.
    pub fn record(&self, record: &StoredRecord) -> Result<message::LookoutRecord, Unanswered> {
        let seen = Visibility::Ungated.admit(Hidden::new(record.clone())).map_err(ApiError::Hidden)?;
        Ok(self.judge.records.message(&seen)?)
    }
}
