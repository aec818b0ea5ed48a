//! Agencies and roles: put, read, list. Every reader sees all of them, since they name no users except the national
//! control officers.

use model::access::function::Function;
use model::access::people::{Agency, Party, Role};
use model::audit::event::{EventKind, ResultRef};
use model::base::ids::{AgencyId, RecordId, RoleId};
use model::command::Command;
use model::command::people::agency::PutAgency;
use model::command::people::role::PutRole;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::terms::number;
use node_core::services::requests::terms::people::{listed, yes};
use node_core::services::requests::{Call, page_size};
use proto::convert::people::{agency, agency_from, agency_to, functions, role, role_to};
use proto::v1 as message;

use crate::people::page_after;
use crate::people::users::UserService;

fn of_agency(agency: &Agency) -> ResultRef {
    audit_reference(Party::Agency(agency.id.clone()).object(), agency.version)
}

fn of_role(role: &Role) -> ResultRef {
    audit_reference(RecordId::of_object("role", role.id.as_str()), role.version)
}

rpcs! { agencies_server::Agencies for UserService, |service, admitted, call, it| {
    put as AGENCY_PUT: Call::new("agency_put", EventKind::AgencyPut, Function::AgencyAdministration),
        audit [
            "agency" = it.agency.as_ref().map(|agency| agency.id.clone()).unwrap_or_default(),
            "expected_version" = number(it.expected_version),
            "external" = it.agency.as_ref().map(|agency| yes(agency.external)).unwrap_or_default(),
            "active" = it.agency.as_ref().map(|agency| yes(agency.active)).unwrap_or_default(),
            "national" = it.agency.as_ref().map(|agency| listed(&agency.national)).unwrap_or_default(),
        ]
        => service.put_agency(admitted, it).await;
    get as AGENCY_GET: Call::new("agency_get", EventKind::PowersView, Function::UserView),
        audit ["agency" = it.agency.clone()]
        => service.get_agency(admitted, it).await;
    list as AGENCY_LIST: Call::new("agency_list", EventKind::PowersView, Function::UserView),
        audit ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)]
        => service.list_agencies(admitted, it).await;
} }

rpcs! { roles_server::Roles for UserService, |service, admitted, call, it| {
    put as ROLE_PUT: Call::new("role_put", EventKind::RolePut, Function::AccessPolicies),
        audit [
            "role" = it.role.clone(),
            "expected_version" = number(it.expected_version),
            "functions" = listed(&it.functions),
        ]
        => service.put_role(admitted, it).await;
    get as ROLE_GET: Call::new("role_get", EventKind::PowersView, Function::UserView),
        audit ["role" = it.role.clone(), "version" = number(it.version)]
        => service.get_role(admitted, it).await;
    list as ROLE_LIST: Call::new("role_list", EventKind::PowersView, Function::UserView),
        audit ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)]
        => service.list_roles(admitted, it).await;
} }

impl UserService {
    async fn put_agency(
        &self,
        admitted: &Admitted,
        request: message::PutAgencyRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (agency, expected_version) = (agency_from(request.agency)?, request.expected_version);
        self.writer
            .change_privileges(AGENCY_PUT, admitted, &request.request_id, |event| {
                Command::PutAgency(PutAgency { agency, expected_version, event })
            })
            .await
    }

    async fn get_agency(
        &self,
        admitted: &Admitted,
        request: message::GetAgencyRequest,
    ) -> Result<Released<message::AgencyRecord>, ApiError> {
        let id = agency("agency", &request.agency)?;
        self.people.reader(AGENCY_GET, admitted).await?;
        let found = self.shards.directory(admitted, |state| state.agency(&id)).await?.ok_or(ApiError::Absent)?;
        let body = message::AgencyRecord { agency: Some(agency_to(&found)), audit: None };
        self.people.release_objects(AGENCY_GET, admitted, body, vec![of_agency(&found)]).await
    }

    async fn list_agencies(
        &self,
        admitted: &Admitted,
        request: message::ListAgenciesRequest,
    ) -> Result<Released<message::ListAgenciesResponse>, ApiError> {
        let (size, after) = (page_size(request.page_size)?, page_after(&request.page_token, AgencyId::new)?);
        self.people.reader(AGENCY_LIST, admitted).await?;
        let page = self.shards.directory(admitted, |state| state.agencies(after.as_ref(), size)).await?;
        let next = page.rows.last().filter(|_| page.cut);
        let body = message::ListAgenciesResponse {
            agencies: page.rows.iter().map(agency_to).collect(),
            next_page_token: next.map(|agency| agency.id.to_string()).unwrap_or_default(),
            audit: None,
        };
        self.people.release_objects(AGENCY_LIST, admitted, body, page.rows.iter().map(of_agency).collect()).await
    }

    async fn put_role(
        &self,
        admitted: &Admitted,
        request: message::PutRoleRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (role, functions) = (role("role", &request.role)?, functions("functions", &request.functions)?);
        let expected_version = request.expected_version;
        self.writer
            .change_privileges(ROLE_PUT, admitted, &request.request_id, |event| {
                Command::PutRole(PutRole { role, functions, expected_version, event })
            })
            .await
    }

    async fn get_role(
        &self,
        admitted: &Admitted,
        request: message::GetRoleRequest,
    ) -> Result<Released<message::RoleRecord>, ApiError> {
        let id = role("role", &request.role)?;
        self.people.reader(ROLE_GET, admitted).await?;
        let read = |state: raft::machine::State<'_>| match request.version {
            0 => state.role(&id),
            version => state.role_version(&id, version),
        };
        let found = self.shards.directory(admitted, read).await?.ok_or(ApiError::Absent)?;
        let body = message::RoleRecord { role: Some(role_to(&found)), audit: None };
        self.people.release_objects(ROLE_GET, admitted, body, vec![of_role(&found)]).await
    }

    async fn list_roles(
        &self,
        admitted: &Admitted,
        request: message::ListRolesRequest,
    ) -> Result<Released<message::ListRolesResponse>, ApiError> {
        let (size, after) = (page_size(request.page_size)?, page_after(&request.page_token, RoleId::new)?);
        self.people.reader(ROLE_LIST, admitted).await?;
        let page = self.shards.directory(admitted, |state| state.roles(after.as_ref(), size)).await?;
        let next = page.rows.last().filter(|_| page.cut);
        let body = message::ListRolesResponse {
            roles: page.rows.iter().map(role_to).collect(),
            next_page_token: next.map(|role| role.id.to_string()).unwrap_or_default(),
            audit: None,
        };
        self.people.release_objects(ROLE_LIST, admitted, body, page.rows.iter().map(of_role).collect()).await
    }
}
