//! Reads and changes declarations.

use model::access::interface::{Declaration, Interface, ItemKind, check_name};
use model::audit::event::EventKind;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::GroupId;
use model::command::Command;
use model::command::interface::declare::{DisableInterface, PutInterface};
use model::storage::tables::INTERFACE_VERSIONS;
use node_core::gate::Admitted;
use node_core::runtime::error::Result;
use node_core::services::partners::link::{state_of, unknown};
use proto::convert::interfaces::{declaration_put, declaration_to};
use proto::items::{PHOTOGRAPH, descriptor, has_photograph};
use proto::v1;

use crate::interfaces::{DISABLE, InterfaceService, PUT, Reply};

impl InterfaceService {
    pub(super) async fn put_interface(
        &self,
        admitted: &Admitted,
        request: v1::PutInterfaceRequest,
    ) -> Reply<v1::ChangeResponse> {
        let (declaration, expected_version) = (Box::new(declaration_put(&request)?), request.expected_version);
        if !declaration.compares_faces() {
            check_fields(&declaration)?;
        }
        self.links.catch_up_interfaces(admitted).await?;
        let command = |event| Command::PutInterface(PutInterface { declaration, expected_version, event });
        self.writer.change_privileges(PUT, admitted, &request.request_id, command).await
    }

    pub(super) async fn disable_interface(
        &self,
        admitted: &Admitted,
        request: v1::DisableInterfaceRequest,
    ) -> Reply<v1::ChangeResponse> {
        let v1::DisableInterfaceRequest { request_id, name } = request;
        check_name("name", &name)?;
        self.links.catch_up_interfaces(admitted).await?;
        let command = |event| Command::DisableInterface(DisableInterface { name, event });
        self.writer.change_privileges(DISABLE, admitted, &request_id, command).await
    }

    pub(super) async fn get_interface(
        &self,
        admitted: &Admitted,
        request: v1::GetInterfaceRequest,
    ) -> Reply<v1::InterfaceRecord> {
        let newest = self.managed_interface(admitted, &request.name).await?;
        let body = match request.version {
            0 => self.interface_with_status(admitted, &newest).await?,
            version => record(&self.interface_version(&request.name, version)?),
        };
        self.release_interface(admitted, EventKind::InterfaceView, body, Vec::new()).await
    }

    pub(super) async fn list_interfaces(
        &self,
        admitted: &Admitted,
        _: v1::ListInterfacesRequest,
    ) -> Reply<v1::ListInterfacesResponse> {
        check_operator(admitted)?;
        self.links.catch_up_interfaces(admitted).await?;
        self.shards.current(admitted).await?;
        let all = self.links.declared_interfaces()?;
        let reads = Vec::from_iter(all.iter().map(|it| self.interface_with_status(admitted, it)));
        let interfaces = futures_util::future::try_join_all(reads).await?;
        let body = v1::ListInterfacesResponse { interfaces, audit: None };
        self.release_interface(admitted, EventKind::InterfaceView, body, Vec::new()).await
    }

    /// Returns an interface to a user who manages interfaces, after this node has caught up with its working state.
    pub(super) async fn managed_interface(&self, admitted: &Admitted, name: &str) -> Result<Interface> {
        check_operator(admitted)?;
        check_name("interface", name)?;
        Box::pin(self.links.catch_up_interfaces(admitted)).await?;
        self.entries.catch_up(state_of(name), admitted.left()?).await?;
        self.links.stored_interface(name)
    }

    pub(super) fn interface_version(&self, name: &str, version: u64) -> Result<Interface> {
        let key = (name.to_string(), version);
        let stored = self.groups.get(GroupId::Directory)?.read(|state| INTERFACE_VERSIONS.get(state.0, &key))?;
        stored.ok_or_else(|| unknown(&format!("version {version} of the interface"), name))
    }

    async fn interface_with_status(&self, admitted: &Admitted, interface: &Interface) -> Result<v1::InterfaceRecord> {
        Ok(v1::InterfaceRecord {
            status: Some(self.interface_status(interface, admitted.at).await?),
            ..record(interface)
        })
    }
}

fn check_operator(admitted: &Admitted) -> Result<()> {
    if admitted.authorised.as_ref().is_none_or(|on| on.known.agency.operator && on.session.is_some()) {
        return Ok(());
    }
    Err(Refusal::new(RefusalCode::NotEntitled, "interfaces are managed by users of the operating agency").into())
}

/// Refuses a field path that no outbound data type has. Otherwise a mistyped path would silently leave its field out of
/// every item.
fn check_fields(declaration: &Declaration) -> Result<()> {
    let kinds = || declaration.outbound.iter().flat_map(|it| declaration.kinds_of(*it));
    let paths = declaration.paths();
    match paths.iter().find(|path| !kinds().any(|kind| has_path(kind, path))) {
        Some(path) => Err(Invalid::new("fields", format!("no outbound data type has the field {path}")).into()),
        None => Ok(()),
    }
}

fn has_path(kind: ItemKind, path: &str) -> bool {
    let end = path.split('.').try_fold(descriptor(kind.message()), |message, name| {
        Some(message?.get_field_by_name(name)?.kind().as_message().cloned())
    });
    end.is_some() || (path == PHOTOGRAPH && has_photograph(kind))
}

fn record(interface: &Interface) -> v1::InterfaceRecord {
    let proposed = interface.proposed.as_ref();
    v1::InterfaceRecord {
        interface: Some(declaration_to(&interface.declaration)),
        version: interface.version,
        updated_at: interface.updated.at.rfc3339_seconds(),
        updated_by: interface.updated.by.to_string(),
        proposed: proposed.map(|(declaration, _)| declaration_to(declaration)),
        proposed_by: proposed.map(|(_, stamp)| stamp.by.to_string()).unwrap_or_default(),
        status: None,
        audit: None,
    }
}
