//! Accounts: request, change, read, list.

use std::sync::Arc;

use model::access::function::Function;
use model::access::people::{Party, Profile};
use model::access::standing::standing_denials;
use model::audit::event::EventKind;
use model::base::ids::{AgencyId, GroupId, UserId};
use model::command::Command;
use model::command::people::request::RequestUser;
use model::command::people::user::{ChangeUser, SealedPersonal, UserChange};
use model::identity::ssn;
use model::identity::ssn::Ssn;
use node_core::audit::Released;
use node_core::gate::sign_ins::refresh_activity;
use node_core::gate::{Admitted, Gate};
use node_core::records::Records;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::terms::{AuditTerms, number};
use node_core::services::requests::{Call, Requests, page_size};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use proto::convert::people::{account_from, change_from, personal_changed, personal_from, user, user_to};
use proto::v1 as message;
use raft::groups::Groups;

use crate::people::calls::of_change;
use crate::people::{PeopleReader, page_after, require_version};

fn reference_to(profile: &Profile) -> model::audit::event::ResultRef {
    audit_reference(Party::User(profile.user.clone()).object(), profile.version)
}

/// Serves users, agencies, roles and access policies.
#[derive(Clone)]
pub struct UserService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) policies: Arc<access::Library>,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) people: Arc<PeopleReader>,
}

rpcs! { users_server::Users for UserService, |service, admitted, call, it| {
    request as USER_REQUEST: Call::new("user_request", EventKind::UserRequest, Function::UserRequest),
        audit (it.terms())
        => service.request_user(admitted, it).await;
    get as USER_GET: Call::new("user_get", EventKind::UserView, Function::UserView),
        audit ["user" = it.user.clone()]
        => service.get_user(admitted, it).await;
    list as USER_LIST: Call::new("user_list", EventKind::UserView, Function::UserView),
        audit [
            "agency" = it.agency.clone(),
            "page_token" = it.page_token.clone(),
            "page_size" = number(it.page_size),
        ]
        => service.list_users(admitted, it).await;
    change: of_change(it),
        audit (it.terms())
        => service.change_user(call, admitted, it).await;
    set_personal as USER_PERSONAL: Call::new("user_personal", EventKind::Personal, Function::StandingRecord),
        audit ["user" = it.user.clone(), "expected_version" = number(it.expected_version)]
        => service.set_personal(admitted, it).await;
} }

impl UserService {
    /// Adds the end of a nationality exception, which is in the personnel file.
    fn with_exception(&self, user: &UserId, mut record: message::UserRecord) -> Result<message::UserRecord, ApiError> {
        let file = self.groups.get(GroupId::Directory)?.read(|state| state.0.personnel(user))?;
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
        let (content, personal) = self.records.personal(&user("user", &request.user)?, &personal)?;
        let draft = account_from(&request, content)?;
        self.writer
            .change_privileges(USER_REQUEST, admitted, &request.request_id, |event| {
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
        let expected_version = require_version(request.expected_version)?;
        self.writer
            .change_privileges(call, admitted, &request.request_id, |event| {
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
        let stored_ssn = if masked { self.social_security(admitted, &user).await? } else { None };
        let personal = personal_changed(given, stored_ssn)?;
        let expected_version = require_version(request.expected_version)?;
        let (content, sealed) = self.records.personal(&user, &personal)?;
        let change = UserChange::Personal(SealedPersonal { content, sealed });
        self.writer
            .change_privileges(USER_PERSONAL, admitted, &request.request_id, |event| {
                Command::ChangeUser(ChangeUser { user, change, expected_version, event })
            })
            .await
    }

    /// An account holder's Social Security number, only for a caller who may see the account.
    async fn social_security(&self, admitted: &Admitted, user: &UserId) -> Result<Option<Ssn>, ApiError> {
        let reader = self.people.reader(USER_PERSONAL, admitted).await?;
        let found = self.shards.directory(admitted, |state| state.profile(user)).await?;
        let found = found.filter(|profile| reader.viewer().sees_account(profile));
        Ok(found.map(|profile| self.records.decrypt_personal(&profile)).transpose()?.and_then(|it| it.social_security))
    }

    async fn get_user(
        &self,
        admitted: &Admitted,
        request: message::GetUserRequest,
    ) -> Result<Released<message::UserRecord>, ApiError> {
        let user = user("user", &request.user)?;
        let reader = self.people.reader(USER_GET, admitted).await?;
        let read = |state: raft::machine::State<'_>| match state.profile(&user)? {
            Some(profile) => {
                let key = state.signing_key(&user)?;
                Ok(state.facts_of(&profile, admitted.at)?.map(|facts| (profile, facts.principal, key)))
            }
            None => Ok(None),
        };
        let found = self.shards.directory(admitted, read).await?;
        let found = found.filter(|(profile, ..)| reader.viewer().sees_account(profile));
        let (mut profile, principal, key) = found.ok_or(ApiError::NoRecord)?;
        refresh_activity(self.groups.get(GroupId::Directory)?, std::slice::from_mut(&mut profile)).await?;
        let personal = self.records.decrypt_personal(&profile)?;
        let key = key.and_then(|key| key.verifier(self.gate.cluster()));
        let signing_key = key.map(|key| key.to_string()).unwrap_or_default();
        let lacks = standing_denials(&principal, admitted.at);
        let body = message::UserRecord { signing_key, ..user_to(&profile, Some(&personal), &lacks) };
        self.people
            .release_objects(USER_GET, admitted, self.with_exception(&user, body)?, vec![reference_to(&profile)])
            .await
    }

    async fn list_users(
        &self,
        admitted: &Admitted,
        request: message::ListUsersRequest,
    ) -> Result<Released<message::ListUsersResponse>, ApiError> {
        let size = page_size(request.page_size)?;
        let after = page_after(&request.page_token, UserId::new)?;
        let agency = if request.agency.is_empty() { None } else { Some(AgencyId::new(&request.agency)?) };
        let reader = self.people.reader(USER_LIST, admitted).await?;
        let shows = |profile: &Profile| {
            agency.as_ref().is_none_or(|agency| profile.agency == *agency) && reader.viewer().sees_account(profile)
        };
        let (mut profiles, next) = self.people.visible_rows(
            admitted,
            after,
            size,
            |state, after, limit| state.profiles(after, limit),
            |profile| profile.user.clone(),
            shows,
        )?;
        refresh_activity(self.groups.get(GroupId::Directory)?, &mut profiles).await?;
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
        self.people.release_objects(USER_LIST, admitted, body, profiles.iter().map(reference_to).collect()).await
    }
}
