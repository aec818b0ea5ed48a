//! Authorises a system's call on an interface.

use std::sync::Arc;

use model::access::function::Function;
use model::access::interface::{DataType, Declaration, Direction, INTERFACES_MAX, Interface, check_name};
use model::access::people::Agreement;
use model::access::people::principal::grants_by;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::cluster::level::Level;
use model::storage::tables::INTERFACES;

use super::Result;
use crate::gate::Admitted;
use crate::gate::cut::Cut;
use crate::runtime::error::ApiError;
use crate::services::Api;

/// A call by the system of an enabled interface whose agreement is in force.
#[derive(Clone)]
pub struct Link {
    pub declaration: Declaration,
    pub version: u64,
    pub agreement: Agreement,
    /// The caller, who sees only what this one agreement opens.
    pub admitted: Admitted,
}

impl Link {
    /// Refuses a data type that the interface does not carry in this direction.
    pub fn allow(&self, direction: Direction, data_type: DataType) -> std::result::Result<(), Invalid> {
        if self.declaration.types(direction).contains(&data_type) {
            return Ok(());
        }
        let name = &self.declaration.name;
        Err(Invalid::new("type", format!("{data_type} is not an {direction} data type of the interface {name}")))
    }
}

pub(super) fn wrong_state(text: String) -> ApiError {
    Refusal::new(RefusalCode::WrongState, text).into()
}

pub(super) fn unknown(what: &str, name: &str) -> ApiError {
    Refusal::new(RefusalCode::UnknownObject, format!("there is no {what} {name}")).into()
}

impl Api {
    /// Authorises a call, as of every acknowledged change. Another system's interface reads as missing.
    pub(in crate::services) async fn interface_link(&self, admitted: &Admitted, name: &str) -> Result<Link> {
        check_name("interface", name)?;
        Box::pin(self.catch_up_interfaces(admitted)).await?;
        let (Interface { declaration, version, .. }, caller) = (self.stored_interface(name)?, &admitted.caller);
        let is_named = declaration.partner == caller.agency && declaration.system.as_ref() == Some(&caller.user);
        if !is_named || admitted.session().is_some() {
            return Err(unknown("interface", name));
        }
        if !declaration.enabled {
            return Err(wrong_state(format!("the interface {name} is disabled")));
        }
        let lapsed =
            || wrong_state(format!("the agreement of the interface {name} is not in force, or does not cover it"));
        let agreement = self.interface_agreement(&declaration, admitted.at)?.ok_or_else(lapsed)?;
        let mut narrowed = admitted.clone();
        if let Some(on) = &admitted.authorised {
            let function = on.function.unwrap_or(Function::InterfaceExchange);
            if !on.known.agreed(function, admitted.at).contains(&agreement.id.to_string()) {
                return Err(lapsed());
            }
            let grants = grants_by(&on.known.principal, function, (std::slice::from_ref(&agreement), &[]), admitted.at);
            narrowed.cut = Cut::Gated { grants: Arc::new(grants), function, second: None };
        }
        Ok(Link { declaration, version, agreement, admitted: narrowed })
    }

    /// Waits for every acknowledged change of the directory, and checks the feature level.
    pub(super) async fn catch_up_interfaces(&self, admitted: &Admitted) -> Result<()> {
        let (level, needed) = (self.directory(admitted, |state| state.level()).await?, Level::INTERFACES);
        if level < needed {
            return Err(wrong_state(format!("this needs feature level {needed}, and the cluster is at {level}")));
        }
        Ok(())
    }

    pub(super) fn stored_interface(&self, name: &str) -> Result<Interface> {
        let stored = self.0.groups.get(GroupId::Directory)?.read(|state| INTERFACES.get(state.0, &name.to_string()))?;
        stored.ok_or_else(|| unknown("interface", name))
    }

    /// All interfaces, from this node's replica.
    pub(in crate::services) fn declared_interfaces(&self) -> Result<Vec<Interface>> {
        Ok(self.0.groups.get(GroupId::Directory)?.read(|state| INTERFACES.scan(state.0).values(INTERFACES_MAX))?)
    }

    /// The agreement of a declaration, if it is in force and covers it.
    pub(in crate::services) fn interface_agreement(
        &self,
        of: &Declaration,
        now: UnixMillis,
    ) -> Result<Option<Agreement>> {
        let Some(id) = &of.agreement else { return Ok(None) };
        let directory = self.0.groups.get(GroupId::Directory)?;
        let (agency, agreement) =
            directory.read(|state| Ok((state.0.agency(&of.partner)?, state.0.agreement(&of.partner, id)?)))?;
        let is_active = agency.is_some_and(|it| it.active);
        Ok(agreement.filter(|it| is_active && it.in_force(now) && of.check_agreement(it).is_ok()))
    }
}
