//! Accounts: request, change, read, list.

use model::access::people::{Party, Profile};
use model::access::standing::standing_denials;
use model::base::ids::{AgencyId, GroupId, UserId};
use model::command::Command;
use model::command::people::request::RequestUser;
use model::command::people::user::{ChangeUser, SealedPersonal, UserChange};
use model::identity::ssn::{self, Ssn};
use proto::convert::people::{account_from, change_from, personal_changed, personal_from, user, user_to};
use proto::v1 as message;
use tonic::{Request, Response, Status};

use super::{calls, page_after, result_of, seen};
use crate::audit::Released;
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::{Api, Call, page_size};

fn of(profile: &Profile) -> model::audit::event::ResultRef {
    result_of(Party::User(profile.user.clone()).object(), profile.version)
}

impl Api {
    /// Adds the end of a nationality exception, which is in the personnel file.
    fn with_exception(&self, user: &UserId, mut record: message::UserRecord) -> Result<message::UserRecord, ApiError> {
        let file = self.0.groups.get(GroupId::Directory)?.read(|state| state.0.personnel(user))?;
        if let Some((standing, exception)) = record.standing.as_mut().zip(file.exception) {
            standing.exception_until = exception.until.rfc3339();
        }
        Ok(record)
    }

    async fn request_user(
        &self,
        admitted: &Admitted,
        request: message::RequestUserRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let personal = personal_from(request.personal.clone())?;
        let (content, personal) = self.0.records.personal(&user("user", &request.user)?, &personal)?;
        let draft = account_from(&request, content)?;
        self.change_powers(calls::USER_REQUEST, admitted, &request.request_id, |event| {
            Command::RequestUser(RequestUser { draft, personal, event })
        })
        .await
    }

    async fn change_user(
        &self,
        call: Call,
        admitted: &Admitted,
        request: message::ChangeUserRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (user, change) = (user("user", &request.user)?, change_from(request.change)?);
        let expected_version = seen(request.expected_version)?;
        self.change_powers(call, admitted, &request.request_id, |event| {
            Command::ChangeUser(ChangeUser { user, change, expected_version, event })
        })
        .await
    }

    async fn set_personal(
        &self,
        admitted: &Admitted,
        request: message::SetPersonalRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (user, given) = (user("user", &request.user)?, request.personal);
        let masked = given.as_ref().is_some_and(|given| ssn::is_masked(&given.social_security));
        let kept = if masked { self.social_security(admitted, &user).await? } else { None };
        let personal = personal_changed(given, kept)?;
        let expected_version = seen(request.expected_version)?;
        let (content, sealed) = self.0.records.personal(&user, &personal)?;
        let change = UserChange::Personal(SealedPersonal { content, sealed });
        self.change_powers(calls::USER_PERSONAL, admitted, &request.request_id, |event| {
            Command::ChangeUser(ChangeUser { user, change, expected_version, event })
        })
        .await
    }

    /// An account holder's Social Security number, only for a caller who may see the account.
    async fn social_security(&self, admitted: &Admitted, user: &UserId) -> Result<Option<Ssn>, ApiError> {
        let reader = self.reader(calls::USER_PERSONAL, admitted).await?;
        let found = self.directory(admitted, |state| state.profile(user)).await?;
        let found = found.filter(|profile| reader.viewer().sees_account(profile));
        Ok(found.map(|profile| self.0.records.open_personal(&profile)).transpose()?.and_then(|it| it.social_security))
    }

    async fn get_user(
        &self,
        admitted: &Admitted,
        request: message::GetUserRequest,
    ) -> Result<Released<message::UserRecord>, ApiError> {
        let user = user("user", &request.user)?;
        let reader = self.reader(calls::USER_GET, admitted).await?;
        let read = |state: raft::machine::State<'_>| match state.profile(&user)? {
            Some(profile) => {
                let key = state.signing_key(&user)?;
                Ok(state.facts_of(&profile, admitted.at)?.map(|facts| (profile, facts.principal, key)))
            }
            None => Ok(None),
        };
        let found = self.directory(admitted, read).await?;
        let found = found.filter(|(profile, ..)| reader.viewer().sees_account(profile));
        let (profile, principal, key) = found.ok_or(ApiError::NoRecord)?;
        let personal = self.0.records.open_personal(&profile)?;
        let key = key.and_then(|key| key.verifier(self.0.gate.cluster()));
        let signing_key = key.map(|key| key.to_string()).unwrap_or_default();
        let lacks = standing_denials(&principal, admitted.at);
        let body = message::UserRecord { signing_key, ..user_to(&profile, Some(&personal), &lacks) };
        self.release_powers(calls::USER_GET, admitted, self.with_exception(&user, body)?, vec![of(&profile)]).await
    }

    async fn list_users(
        &self,
        admitted: &Admitted,
        request: message::ListUsersRequest,
    ) -> Result<Released<message::ListUsersResponse>, ApiError> {
        let size = page_size(request.page_size)?;
        let after = page_after(&request.page_token, UserId::new)?;
        let agency = if request.agency.is_empty() { None } else { Some(AgencyId::new(&request.agency)?) };
        let reader = self.reader(calls::USER_LIST, admitted).await?;
        let shows = |profile: &Profile| {
            agency.as_ref().is_none_or(|agency| profile.agency == *agency) && reader.viewer().sees_account(profile)
        };
        let (profiles, next) = self.seen_rows(
            admitted,
            (after, size),
            |state, after, limit| state.profiles(after, limit),
            |profile| profile.user.clone(),
            shows,
        )?;
        let brief = |profile: &Profile| {
            // A control officer's assignable functions are long, so only the full account shows them.
            let (assign, proposed_assign) = (Vec::new(), Vec::new());
            message::UserRecord { assign, proposed_assign, ..user_to(profile, None, &[]) }
        };
        let body = message::ListUsersResponse {
            users: profiles.iter().map(|it| self.with_exception(&it.user, brief(it))).collect::<Result<_, _>>()?,
            next_page_token: next.map(|user| user.to_string()).unwrap_or_default(),
            audit: None,
        };
        self.release_powers(calls::USER_LIST, admitted, body, profiles.iter().map(of).collect()).await
    }
}

serve! {
    users_server::Users {
        request: calls::USER_REQUEST => request_user,
        get: calls::USER_GET => get_user,
        list: calls::USER_LIST => list_users,
    }

    async fn change(
        &self,
        request: Request<message::ChangeUserRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let call = calls::of_change(request.get_ref());
        self.serve(call, request, async |admitted, request| self.change_user(call, admitted, request).await).await
    }

    async fn set_personal(
        &self,
        request: Request<message::SetPersonalRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let set = async |admitted: &Admitted, request| Api::set_personal(self, admitted, request).await;
        self.serve(calls::USER_PERSONAL, request, set).await
    }
}
