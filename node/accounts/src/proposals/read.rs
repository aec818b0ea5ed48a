//! Reads proposals and invitations. Asking for a missing or hidden proposal is refused, but does not count as an access
//! denial against the caller.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::access::people::Profile;
use model::access::proposal::{ACCOUNTS_MAX, Bundle};
use model::audit::event::ResultRef;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, RecordId, UserId};
use model::base::time::UnixMillis;
use model::command::proposal::{Status, UNKNOWN, status};
use model::crypto::sealed::Sealed;
use model::storage::Overlay;
use model::storage::proposals::Proposal;
use model::storage::tables::{PROPOSALS, PROPOSED_USERS};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::page_size;
use node_core::services::writing::handlers::Reply;
use proto::convert::proposals::{holder_to, invitation_from};
use proto::v1 as message;
use raft::machine::State;

use super::accounts::NewAccounts;
use super::shown::proposal_to;
use super::typos::Checker;
use super::{GET, INVITATION, LIST, ProposalService};

/// A position in the list: a proposal's expiry and id.
type Position = (UnixMillis, RecordId);
type ProposalWithMessage = (Proposal, message::Proposal);

/// The caller's view of the directory at one moment.
struct Reading<'a> {
    state: State<'a>,
    /// None if the caller has no account.
    person: Option<Profile>,
    functions: &'a BTreeSet<Function>,
    now: UnixMillis,
}

impl Reading<'_> {
    fn get(&self, id: RecordId) -> Result<Option<ProposalWithMessage>, ApiError> {
        let (Some(person), Some(proposal)) = (&self.person, PROPOSALS.get(self.state.0, &id)?) else { return Ok(None) };
        let seen = status(&Overlay::new(self.state.0), &proposal, person, self.functions, self.now);
        let Some(mut status) = seen.map_err(|error| ApiError::Internal(error.to_string()))? else { return Ok(None) };
        // Omit closed accounts from the possible approvers: an administrator who was closed without a successor is
        // still among them.
        for need in &mut status.needs {
            need.users.retain(|user| !matches!(self.state.0.profile(user), Ok(Some(it)) if it.is_closed()));
        }
        let takes_two = self.takes_two(&proposal, &status)?;
        let shown = proposal_to(&proposal, &NewAccounts::read(self.state, &proposal)?, status, takes_two, self.now);
        Ok(Some((proposal, shown)))
    }

    /// Whether a proposed signing key still needs two approvers. `Status::needs` cannot show that, because it merges
    /// two identical needs into one.
    fn takes_two(&self, proposal: &Proposal, status: &Status) -> Result<bool, ApiError> {
        let Bundle::SigningKey((holder, _)) = &proposal.bundle else { return Ok(false) };
        let team = self.state.0.team()?;
        let is_unsigned = proposal.signers.iter().all(|it| it.user == *holder || status.lapsed.contains(&it.user));
        Ok(is_unsigned && team.small_team && team.administrators.iter().filter(|it| *it != holder).count() >= 2)
    }

    /// Each proposal gets a dry run, so a page also ends once it holds as many accounts as one proposal may.
    fn page(
        &self,
        after: Option<Position>,
        size: usize,
        with_closed: bool,
    ) -> Result<(Vec<ProposalWithMessage>, bool), ApiError> {
        let (mut page, mut accounts) = (Vec::new(), 0);
        for row in self.state.0.proposals()? {
            if Some((row.expires, row.id)) <= after || !(with_closed || row.is_open(self.now)) {
                continue;
            }
            if page.len() >= size || accounts >= ACCOUNTS_MAX {
                return Ok((page, true));
            }
            if let Some((proposal, shown)) = self.get(row.id)? {
                accounts += proposal.bundle.accounts().len();
                page.push((proposal, shown));
            }
        }
        Ok((page, false))
    }

    /// The encrypted personal data that an open proposal holds.
    fn holders(&self, proposal: &Proposal) -> Result<Vec<(UserId, Sealed)>, ApiError> {
        let mut holders = Vec::new();
        for account in proposal.bundle.accounts() {
            let row = PROPOSED_USERS.get(self.state.0, &account.user)?;
            let row = row.filter(|row| row.proposal == proposal.id && proposal.is_open(self.now));
            holders.extend(row.and_then(|row| Some((row.user, row.personal?))));
        }
        Ok(holders)
    }
}

fn reference(proposal: &Proposal) -> ResultRef {
    audit_reference(proposal.id, proposal.version)
}

fn position_from(token: &str) -> Result<Option<Position>, Invalid> {
    if token.is_empty() {
        return Ok(None);
    }
    let position = token.split_once('.').and_then(|(at, id)| Some((UnixMillis(at.parse().ok()?), id.parse().ok()?)));
    position.map(Some).ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))
}

impl ProposalService {
    /// The dry run of a large bundle is slow, so it must not block a thread that serves lanes and Raft.
    async fn read<T: Send + 'static>(
        &self,
        admitted: &Admitted,
        read: impl FnOnce(&Reading<'_>) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let (functions, caller, now) = (self.functions(admitted)?, admitted.caller.clone(), admitted.at);
        let directory = self.groups.get(GroupId::Directory)?.clone();
        directory.linearize(admitted.left()?).await?;
        let work = move || {
            directory.read(|state| {
                let person = state.0.profile(&caller.user)?.filter(|it| it.agency == caller.agency);
                Ok(read(&Reading { state, person, functions: &functions, now }))
            })
        };
        self.work.run(work).await.ok_or_else(|| ApiError::Internal("reading proposals failed".into()))??
    }

    /// Whether a proposal that the caller may see asks to trust certificates.
    pub(super) async fn is_of_roots(&self, admitted: &Admitted, id: RecordId) -> Result<bool, ApiError> {
        let seen = self.read(admitted, move |reading| reading.get(id)).await?;
        Ok(seen.is_some_and(|(proposal, _)| matches!(proposal.bundle, Bundle::TrustRoots(_))))
    }

    pub(super) async fn get_proposal(
        &self,
        admitted: &Admitted,
        request: message::GetProposalRequest,
    ) -> Reply<message::GetProposalResponse> {
        let id = request.id.parse::<RecordId>()?;
        let sees_holders = self.gate.authority().is_none() || self.gate.may_use(admitted, Function::UserView);
        let read = move |reading: &Reading<'_>| -> Result<_, ApiError> {
            let (proposal, mut shown) =
                reading.get(id)?.ok_or_else(|| Refusal::new(RefusalCode::UnknownObject, UNKNOWN))?;
            let holders = if sees_holders { reading.holders(&proposal)? } else { Vec::new() };
            if let Some(person) = reading.person.as_ref().filter(|_| proposal.is_open(reading.now)) {
                let checker = Checker { state: reading.state, person, sees_names: sees_holders, now: reading.now };
                // Put warnings first, since a long list of changes is truncated.
                shown.changes = [checker.warnings(&proposal.bundle)?, std::mem::take(&mut shown.changes)].concat();
                if let Bundle::Change(change) = &proposal.bundle {
                    shown.changes.extend(super::effects::effects(reading.state, change)?);
                }
            }
            Ok((proposal, shown, holders))
        };
        let (proposal, mut shown, holders) = self.read(admitted, read).await?;
        for (user, sealed) in holders {
            shown.holders.push(holder_to(user.to_string(), &self.records.decrypt_holder(&user, &sealed)?));
        }
        let body = message::GetProposalResponse { proposal: Some(shown), audit: None };
        self.people.release_objects(GET, admitted, body, vec![reference(&proposal)]).await
    }

    pub(super) async fn list_proposals(
        &self,
        admitted: &Admitted,
        request: message::ListProposalsRequest,
    ) -> Reply<message::ListProposalsResponse> {
        let (after, size) = (position_from(&request.page_token)?, page_size(request.page_size)?);
        let with_closed = request.include_closed;
        let (page, more) = self.read(admitted, move |reading| reading.page(after, size, with_closed)).await?;
        let last = page.last().filter(|_| more);
        let next_page_token = last.map(|(it, _)| format!("{}.{}", it.expires.0, it.id)).unwrap_or_default();
        let results = page.iter().map(|(proposal, _)| reference(proposal)).collect();
        let proposals = page.into_iter().map(|(_, shown)| shown).collect();
        let body = message::ListProposalsResponse { proposals, next_page_token, audit: None };
        self.people.release_objects(LIST, admitted, body, results).await
    }

    /// The state of the caller's invitation. Any caller can claim a user name, so the request must also carry the
    /// digest of the invitation's secret.
    pub(super) async fn invitation(
        &self,
        admitted: &Admitted,
        request: message::CheckInvitationRequest,
    ) -> Reply<message::CheckInvitationResponse> {
        let digest = invitation_from(&request.invitation)?;
        let read = |state: State<'_>| state.0.invitation(&admitted.caller.user, &digest, admitted.at);
        let state = self.shards.directory(admitted, read).await?.to_string();
        let body = message::CheckInvitationResponse { state, audit: None };
        self.people.release_objects(INVITATION, admitted, body, Vec::new()).await
    }
}
