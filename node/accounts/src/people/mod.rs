//! People and privileges: accounts, agencies, roles, agreements, memoranda, access policies and quotas, all stored in
//! the directory. Changes are authorised when they are applied (`crates/model/src/command/people/`). A reader must be
//! eligible and hold the call's function, and sees what `crates/model/src/access/people/sight.rs` allows.

pub(crate) mod agreements;
pub(crate) mod budgets;
pub(crate) mod calls;
pub(crate) mod controls;
pub(crate) mod memoranda;
pub(crate) mod personnel;
pub(crate) mod policies;
pub(crate) mod powers;
pub(crate) mod readiness;
pub(crate) mod register;
pub(crate) mod resets;
pub(crate) mod team;
pub(crate) mod training;
pub(crate) mod users;

use std::sync::Arc;

use model::access::denial::Denial;
use model::access::people::{Agency, Viewer};
use model::access::principal::Principal;
use model::access::standing;
use model::audit::event::{EventPayload, ResultRef};
use model::base::error::Invalid;
use model::base::ids::GroupId;
use model::base::limits::PAGE_MAX;
use node_core::audit::{Answer, Released, Unreleased};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use raft::groups::Groups;
use raft::machine::{Facts, Page, State};

/// The caller of a read, as the directory knows them.
pub(crate) struct Reader {
    principal: Principal,
    pub(crate) agency: Agency,
}

impl Reader {
    pub(crate) fn viewer(&self) -> Viewer<'_> {
        Viewer { principal: &self.principal, agency: &self.agency }
    }
}

/// Checks that a change names the version that it is based on.
fn require_version(version: u64) -> Result<u64, ApiError> {
    match version {
        0 => Err(Invalid::new("expected_version", "is missing: give the version that you are changing".into()).into()),
        version => Ok(version),
    }
}

/// Reads accounts and privileges with the visibility of the caller.
#[derive(Clone)]
pub struct PeopleReader {
    pub(crate) groups: Groups,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
}

impl PeopleReader {
    /// The caller as a reader. With authentication disabled the account is checked here instead, because what is
    /// returned depends on the reader.
    pub(crate) async fn reader(&self, call: Call, admitted: &Admitted) -> Result<Reader, ApiError> {
        let caller = &admitted.caller;
        if let Some(on) = &admitted.authorised {
            return Ok(Reader { principal: on.known.principal.clone(), agency: on.known.agency.clone() });
        }
        let found = self
            .shards
            .directory(admitted, |state| {
                let profile = state.profile(&caller.user)?.filter(|profile| profile.agency == caller.agency);
                profile.map_or(Ok(None), |profile| state.facts_of(&profile, admitted.at))
            })
            .await?;
        let allowed = found.ok_or(Denial::Suspended).and_then(|Facts { principal, agency, .. }| {
            standing::standing(&principal, admitted.at)?;
            let function = calls::function(call).ok_or(Denial::Function)?;
            standing::function(&principal, function, admitted.at)?;
            Ok(Reader { principal, agency })
        });
        allowed.map_err(ApiError::denied)
    }

    /// Audits a read, listing the objects in `results`, and then releases the response.
    pub(crate) async fn release_objects<T: Answer>(
        &self,
        call: Call,
        admitted: &Admitted,
        body: T,
        results: Vec<ResultRef>,
    ) -> Result<Released<T>, ApiError> {
        let payload = EventPayload { results, ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(call.kind), payload)).await
    }

    /// The next rows that a reader may see, and the key to continue after. Hidden rows are skipped until visible ones
    /// are found, or the list or the deadline ends, so that neither page length nor token reveals them.
    pub(crate) fn visible_rows<T, K>(
        &self,
        admitted: &Admitted,
        mut after: Option<K>,
        size: usize,
        rows: impl Fn(State<'_>, Option<&K>, usize) -> raft::storage::Result<Page<T>>,
        key: impl Fn(&T) -> K,
        sees: impl Fn(&T) -> bool,
    ) -> Result<(Vec<T>, Option<K>), ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        loop {
            admitted.left()?;
            let Page { rows: page, cut: has_more } = directory.read(|state| rows(state, after.as_ref(), PAGE_MAX))?;
            after = page.last().map(&key);
            let mut shown: Vec<T> = page.into_iter().filter(&sees).collect();
            if shown.is_empty() && has_more {
                continue;
            }
            let more = has_more || shown.len() > size;
            shown.truncate(size);
            let next = shown.last().map(&key).filter(|_| more);
            return Ok((shown, next));
        }
    }
}

/// Parses a page token.
pub(crate) fn page_after<K>(token: &str, new: fn(&str) -> Result<K, Invalid>) -> Result<Option<K>, ApiError> {
    let bad = |_| Invalid::new("page_token", "is not a token from this list".into());
    Ok(if token.is_empty() { None } else { Some(new(token).map_err(bad)?) })
}
