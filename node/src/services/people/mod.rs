//! People and privileges: accounts, agencies, roles, agreements, memoranda, access policies and quotas, all stored in
//! the directory. Changes are authorised when they are applied (`crates/model/src/command/people/`). A reader must be
//! eligible and hold the call's function, and sees what `crates/model/src/access/people/sight.rs` allows.

mod agreements;
mod budgets;
mod calls;
mod controls;
mod disclosures;
mod ledger;
mod memoranda;
mod personnel;
mod policies;
mod powers;
mod register;
mod training;
mod users;

use model::access::denial::Denial;
use model::access::people::{Agency, Viewer};
use model::access::principal::Principal;
use model::access::standing;
use model::audit::event::{EventDraft, EventPayload, ResultRef};
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::base::limits::PAGE_MAX;
use model::command::Command;
use proto::v1 as message;
use raft::machine::{Facts, Page, State};

use super::writing::change_answer;
use super::{Api, Call, request_id};
use crate::audit::{Answer, Released, Unreleased};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;

/// The caller of a read, as the directory knows them.
struct Reader {
    principal: Principal,
    agency: Agency,
}

impl Reader {
    fn viewer(&self) -> Viewer<'_> {
        Viewer { principal: &self.principal, agency: &self.agency }
    }
}

/// The audit reference to a returned object.
pub(super) fn result_of(id: RecordId, version: u64) -> ResultRef {
    ResultRef { id: id.0, version, score: 0, overridden: false, minimal: false }
}

/// The version that a change was made from.
fn seen(version: u64) -> Result<u64, ApiError> {
    match version {
        0 => Err(Invalid::new("expected_version", "is missing: give the version that you are changing".into()).into()),
        version => Ok(version),
    }
}

impl Api {
    /// Proposes a directory change, with a fresh access decision.
    pub(super) async fn change_powers(
        &self,
        call: Call,
        admitted: &Admitted,
        request: &str,
        command: impl FnOnce(EventDraft) -> Command,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(request)?;
        let event = self.change_event(admitted, call.kind, id)?;
        self.change_by(admitted, id, command(event), Vec::new()).await
    }

    /// The same for a command that already has its event.
    async fn change_by(
        &self,
        admitted: &Admitted,
        id: RequestId,
        command: Command,
        warnings: Vec<message::Warning>,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        self.0.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        change_answer(self.propose(GroupId::Directory, admitted, id, command).await?, warnings)
    }

    /// The directory as of everything acknowledged before, from this node's replica.
    pub(super) async fn directory<T>(
        &self,
        admitted: &Admitted,
        read: impl FnOnce(State<'_>) -> raft::storage::Result<T>,
    ) -> Result<T, ApiError> {
        let directory = self.0.groups.get(GroupId::Directory)?;
        directory.linearize(admitted.left()?).await?;
        Ok(directory.read(read)?)
    }

    /// The caller as a reader. With authentication disabled the account is checked here instead, because what is
    /// returned depends on the reader.
    async fn reader(&self, call: Call, admitted: &Admitted) -> Result<Reader, ApiError> {
        let caller = &admitted.caller;
        if let Some(on) = &admitted.authorised {
            return Ok(Reader { principal: on.known.principal.clone(), agency: on.known.agency.clone() });
        }
        let found = self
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

    /// Releases what was read, with the objects that it holds.
    async fn release_powers<T: Answer>(
        &self,
        call: Call,
        admitted: &Admitted,
        body: T,
        results: Vec<ResultRef>,
    ) -> Result<Released<T>, ApiError> {
        let payload = EventPayload { results, ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(call.kind), payload)).await
    }

    /// The next rows that a reader may see, and the key to continue after. Hidden rows are skipped until visible ones
    /// are found, or the list or the deadline ends, so that neither page length nor token reveals them.
    fn seen_rows<T, K>(
        &self,
        admitted: &Admitted,
        (mut after, size): (Option<K>, usize),
        rows: impl Fn(State<'_>, Option<&K>, usize) -> raft::storage::Result<Page<T>>,
        key: impl Fn(&T) -> K,
        sees: impl Fn(&T) -> bool,
    ) -> Result<(Vec<T>, Option<K>), ApiError> {
        let directory = self.0.groups.get(GroupId::Directory)?;
        loop {
            admitted.left()?;
            let Page { rows: page, cut } = directory.read(|state| rows(state, after.as_ref(), PAGE_MAX))?;
            after = page.last().map(&key);
            let mut shown: Vec<T> = page.into_iter().filter(&sees).collect();
            if shown.is_empty() && cut {
                continue;
            }
            let more = cut || shown.len() > size;
            shown.truncate(size);
            let next = shown.last().map(&key).filter(|_| more);
            return Ok((shown, next));
        }
    }
}

/// Parses a page token.
fn page_after<K>(token: &str, new: fn(&str) -> Result<K, Invalid>) -> Result<Option<K>, ApiError> {
    let bad = |_| Invalid::new("page_token", "is not a token from this list".into());
    Ok(if token.is_empty() { None } else { Some(new(token).map_err(bad)?) })
}
