//! Reads of the administrators and the small-team profile.

use model::access::denial::Denial;
use model::access::function::Function;
use model::access::people::Profile;
use model::access::standing::standing_denials;
use model::access::team::{REFRESH_USER, SERVICE_USERS, renew_by};
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{GroupId, UserId};
use model::base::time::UnixMillis;
use model::command::team::preview_delegation;
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::Call;
use node_core::services::writing::handlers::Reply;
use proto::convert::people::user;
use proto::v1 as message;
use raft::machine::{Facts, State};

use crate::people::users::UserService;

const ORPHANS_MAX: usize = 100;

rpcs! { team_server::Team for UserService, |service, admitted, call, it| {
    get as GET: Call { name: "team_get", kind: EventKind::WhoAmI, need: Need::Session },
        audit ["list" = "team".into()]
        => service.get_team(admitted).await;
    preview_delegation as PREVIEW: Call::new("team_preview_delegation", EventKind::UserView, Function::UserView),
        audit ["users" = it.users.join(", ")]
        => service.delegation_preview(admitted, it).await;
    list_orphans as ORPHANS: Call { name: "team_list_orphans", kind: EventKind::WhoAmI, need: Need::Session },
        audit ["list" = "orphans".into()]
        => service.orphans(admitted).await;
    list_service_accounts as SERVICE_ACCOUNTS:
        Call { name: "team_list_service_accounts", kind: EventKind::WhoAmI, need: Need::Session },
        audit ["list" = "service-accounts".into()]
        => service.service_accounts(admitted).await;
} }

fn administrator_messages(
    state: State<'_>,
    accounts: impl IntoIterator<Item = Profile>,
    now: UnixMillis,
) -> raft::storage::Result<Vec<message::TeamAdministrator>> {
    let mut messages = Vec::new();
    for account in accounts {
        let Some(Facts { principal, .. }) = state.0.facts_of(&account, now)? else { continue };
        messages.push(message::TeamAdministrator {
            user: account.user.to_string(),
            active: account.is_active(),
            lacks: standing_denials(&principal, now).iter().map(ToString::to_string).collect(),
            renew_by: renew_by(&principal).map(UnixMillis::rfc3339).unwrap_or_default(),
        });
    }
    Ok(messages)
}

impl UserService {
    fn sees_all_accounts(&self, admitted: &Admitted) -> bool {
        let caller = admitted.authorised.as_ref();
        caller.is_none_or(|on| on.known.agency.operator && self.gate.may_use(admitted, Function::UserView))
    }

    async fn orphans(&self, admitted: &Admitted) -> Reply<message::ListOrphansResponse> {
        let mut found = Vec::new();
        if self.sees_all_accounts(admitted) {
            let directory = self.groups.get(GroupId::Directory)?.clone();
            directory.linearize(admitted.left()?).await?;
            let read = move || directory.read(|state| state.0.orphaned_accounts());
            found = self.work.run(read).await.ok_or_else(|| ApiError::Internal("reading accounts failed".into()))??;
        }
        let account = |(name, officer): &(UserId, UserId)| message::OrphanedAccount {
            user: name.to_string(),
            control_officer: officer.to_string(),
        };
        let accounts = found.iter().take(ORPHANS_MAX).map(account).collect();
        let body = message::ListOrphansResponse { accounts, total: found.len() as u32, audit: None };
        self.people.release_objects(ORPHANS, admitted, body, Vec::new()).await
    }

    async fn service_accounts(&self, admitted: &Admitted) -> Reply<message::ListServiceAccountsResponse> {
        let mut users = Vec::new();
        if self.sees_all_accounts(admitted) {
            for name in SERVICE_USERS {
                users.push(UserId::new(name)?);
            }
        }
        let read = |state: State<'_>| {
            let mut open = Vec::new();
            for name in &users {
                open.extend(state.0.profile(name)?.filter(|it| !it.is_closed()));
            }
            administrator_messages(state, open, admitted.at)
        };
        let accounts = self.shards.directory(admitted, read).await?;
        let body = message::ListServiceAccountsResponse { accounts, audit: None };
        self.people.release_objects(SERVICE_ACCOUNTS, admitted, body, Vec::new()).await
    }

    async fn get_team(&self, admitted: &Admitted) -> Reply<message::TeamResponse> {
        let sees_accounts = self.sees_all_accounts(admitted);
        // A system (a caller without a session) may share an administrator's name, and must not count as that person.
        let is_person = admitted.authorised.is_none() || admitted.session().is_some();
        let refresh_user = UserId::new(REFRESH_USER)?;
        let read = |state: State<'_>| {
            let team = state.0.team()?;
            let administrators = if sees_accounts { state.0.administrators()? } else { Vec::new() };
            let refresh = state.0.profile(&refresh_user)?.filter(|it| sees_accounts && !it.is_closed());
            let switched = team.switched.filter(|_| sees_accounts);
            Ok(message::TeamResponse {
                small_team: team.small_team,
                caller_is_administrator: is_person && state.0.is_administrator(&admitted.caller.user)?,
                switched_by: switched.as_ref().map(|it| it.by.to_string()).unwrap_or_default(),
                switched_at: switched.map(|it| it.at.rfc3339()).unwrap_or_default(),
                administrators: administrator_messages(state, administrators, admitted.at)?,
                refresh: administrator_messages(state, refresh, admitted.at)?.pop(),
                audit: None,
            })
        };
        let body = self.shards.directory(admitted, read).await?;
        self.people.release_objects(GET, admitted, body, Vec::new()).await
    }

    async fn delegation_preview(
        &self,
        admitted: &Admitted,
        request: message::PreviewDelegationRequest,
    ) -> Reply<message::PreviewDelegationResponse> {
        if !self.people.reader(PREVIEW, admitted).await?.agency.operator {
            return Err(ApiError::denied(Denial::Approval));
        }
        let [first, second] = request.users.as_slice() else {
            return Err(Invalid::new("users", "must name two national control officers".into()).into());
        };
        let (first, second) = (user("users", first)?, user("users", second)?);
        let read = |state: State<'_>| Ok(preview_delegation(state.0, [&first, &second], admitted.at));
        let outcome = self.shards.directory(admitted, read).await?;
        let changes = outcome.map_err(|error| ApiError::Internal(error.to_string()))??;
        let body = message::PreviewDelegationResponse { changes, audit: None };
        self.people.release_objects(PREVIEW, admitted, body, Vec::new()).await
    }
}
