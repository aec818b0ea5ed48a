//! Authorises a system's call on an interface.

use std::sync::Arc;

use model::access::function::Function;
use model::access::interface::{DataType, Declaration, Direction, INTERFACES_MAX, Interface, check_name};
use model::access::people::Agreement;
use model::access::people::principal::grants_by;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::GroupId;
pub use model::base::text::one_line;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::storage::tables::INTERFACES;
use proto::v1;
use raft::groups::Groups;
use serde::{Deserialize, Serialize};

use crate::gate::Admitted;
use crate::gate::cut::Visibility;
use crate::records::entries::{Collection, Entries, Entry, Expect};
use crate::runtime::error::{ApiError, Result};
use crate::services::shards::Shards;

/// A part of an interface's working state. All parts share one slot, so they can be changed atomically.
pub fn collection(interface: &str, part: &str) -> Collection {
    Collection::new(Interface::object(interface), part)
}

/// The part that holds the lease and the counters.
pub fn state_of(interface: &str) -> Collection {
    collection(interface, "state")
}

pub const LEASE: &str = "lease";

/// The lease that lets one gateway run an interface, with that gateway's last report.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Lease {
    pub holder: String,
    pub until: Option<UnixMillis>,
    pub reported: Option<UnixMillis>,
    pub lag_seconds: u64,
    pub sent: Option<UnixMillis>,
    pub failing: bool,
    pub error: String,
    pub error_at: Option<UnixMillis>,
}

impl Lease {
    pub fn is_held(&self, now: UnixMillis) -> bool {
        self.until.is_some_and(|until| now < until)
    }

    pub fn renew(&mut self, request: &v1::InterfaceLeaseRequest, now: UnixMillis) {
        self.holder = if request.release { String::new() } else { request.holder.clone() };
        self.until = (!request.release).then(|| now.after(u64::from(request.seconds) * 1_000));
        (self.reported, self.lag_seconds, self.failing) = (Some(now), request.lag_seconds, !request.error.is_empty());
        if request.sent {
            self.sent = Some(now);
        }
        if self.failing {
            (self.error, self.error_at) = (one_line(&request.error), Some(now));
        }
    }
}

/// Reads the declared interfaces with their agreements and leases.
#[derive(Clone)]
pub struct PartnerLinks {
    pub(crate) groups: Groups,
    pub(crate) entries: Entries,
    pub(crate) shards: Arc<Shards>,
}

impl PartnerLinks {
    pub async fn stored_lease(&self, interface: &str) -> Result<(Lease, Expect)> {
        let entry = self.entries.get(state_of(interface), LEASE).await?;
        Ok((entry.as_ref().map(Entry::json).transpose()?.unwrap_or_default(), Expect::unchanged(entry.as_ref())))
    }

    /// Whether a gateway runs an interface.
    pub(super) async fn interface_has_gateway(&self, interface: &str, now: UnixMillis) -> Result<bool> {
        Ok(self.stored_lease(interface).await?.0.is_held(now))
    }

    /// Authorises a call, after catching up with every acknowledged change of the directory. An interface of another
    /// system is reported as unknown.
    pub async fn interface_link(&self, admitted: &Admitted, name: &str) -> Result<Link> {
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
            narrowed.visibility = Visibility::Gated { grants: Arc::new(grants), function, second: None };
        }
        Ok(Link { declaration, version, agreement, admitted: narrowed })
    }

    /// Waits for every acknowledged change of the directory, and checks the feature level.
    pub async fn catch_up_interfaces(&self, admitted: &Admitted) -> Result<()> {
        let level = self.shards.directory(admitted, |state| state.level()).await?;
        if !level.has(Feature::Interfaces) {
            let needed = Feature::Interfaces.level();
            return Err(wrong_state(format!("this needs feature level {needed}, and the cluster is at {level}")));
        }
        Ok(())
    }

    pub fn stored_interface(&self, name: &str) -> Result<Interface> {
        let stored = self.groups.get(GroupId::Directory)?.read(|state| INTERFACES.get(state.0, &name.to_string()))?;
        stored.ok_or_else(|| unknown("interface", name))
    }

    /// All interfaces, from this node's replica.
    pub fn declared_interfaces(&self) -> Result<Vec<Interface>> {
        Ok(self.groups.get(GroupId::Directory)?.read(|state| INTERFACES.scan(state.0).values(INTERFACES_MAX))?)
    }

    /// The agreement of a declaration, if it is in force and covers it.
    pub fn interface_agreement(&self, of: &Declaration, now: UnixMillis) -> Result<Option<Agreement>> {
        let Some(id) = &of.agreement else { return Ok(None) };
        let directory = self.groups.get(GroupId::Directory)?;
        let (agency, agreement) =
            directory.read(|state| Ok((state.0.agency(&of.partner)?, state.0.agreement(&of.partner, id)?)))?;
        let is_active = agency.is_some_and(|it| it.active);
        Ok(agreement.filter(|it| is_active && it.in_force(now) && of.check_agreement(it).is_ok()))
    }
}

/// A call by the system of an enabled interface whose agreement is in force.
#[derive(Clone)]
pub struct Link {
    pub declaration: Declaration,
    pub version: u64,
    pub agreement: Agreement,
    /// The caller, limited to the records that this one agreement lets it see.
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

pub fn wrong_state(text: String) -> ApiError {
    Refusal::new(RefusalCode::WrongState, text).into()
}

pub fn unknown(what: &str, name: &str) -> ApiError {
    Refusal::new(RefusalCode::UnknownObject, format!("there is no {what} {name}")).into()
}
