//! Work that the cluster does for an absent caller, under the access that this caller has at the time.

use std::sync::{Arc, Weak};
use std::time::Duration;

use model::access::function::Function;
use model::access::grants::Grants;
use model::access::principal::Principal;
use model::audit::event::EventHeader;
use model::base::ids::RequestId;
use model::base::time::UnixMillis;
use model::command::envelope::Caller;
use model::records::record::Dataset;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::cut::Visibility;
use super::{Admitted, Gate, Proof, Recheck};
use crate::runtime::error::ApiError;
use crate::runtime::topology::of_the_node;

/// The caller who ordered the work. It stores no rights.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Delegation {
    caller: Caller,
    /// The name of a system in its agreement. The API key is left out, so that keys can be replaced.
    system: Option<String>,
}

impl Delegation {
    /// The caller of a request.
    pub fn of(admitted: &Admitted) -> Self {
        let system = if let Proof::System { name, .. } = &admitted.proof { Some(name.clone()) } else { None };
        Self { caller: admitted.caller.clone(), system }
    }

    /// A name that no other account or system has.
    pub fn owner(&self) -> String {
        let kind = if self.system.is_some() { "system" } else { "user" };
        format!("{kind} {} {}", self.caller.agency, self.caller.user)
    }
}

impl Gate {
    /// Admits delegated work by every rule except those of a session. Its results may only be stored: the caller reads
    /// them with a request of their own.
    pub fn admit_delegated(&self, by: &Delegation, function: Function, within: Duration) -> Result<Admitted, ApiError> {
        let (caller, at) = (Caller { node: self.node, ..by.caller.clone() }, self.now());
        let proof =
            by.system.clone().map_or(Proof::Person { certificate: None }, |name| Proof::System { name, key: None });
        let decided = self.authority().map(|authority| authority.delegated(&caller, &proof, function, at));
        let (authorised, circumstances) = decided.transpose()?.unzip();
        let mut admitted = Admitted { authorised, circumstances, ..self.without_connection(caller, proof, at, within) };
        if let Some(authority) = self.authority() {
            admitted.set_visibility(authority);
        }
        Ok(admitted)
    }

    /// Admits the repetition of a lane's check, as of the time of its event. It sees the records of level 1, whatever
    /// has become of the officer's account. Its results may only be stored, for readers who see those records too.
    pub(crate) fn admit_recheck(
        &self,
        event: &EventHeader,
        recheck: Recheck,
        within: Duration,
    ) -> Result<Admitted, ApiError> {
        let caller = of_the_node(self.node, &event.port)?;
        let nobody = Principal::of_nothing(caller.user.clone(), caller.agency.clone());
        let datasets = Dataset::ALL.iter().copied().collect();
        let grants = Arc::new(Grants::of(&Principal { datasets, level_one: true, ..nobody }));
        Ok(Admitted {
            visibility: Visibility::Gated { grants, function: Function::PrimaryQuery, second: None },
            request: RequestId(event.id),
            recheck: Some(recheck),
            ..self.without_connection(caller, Proof::Person { certificate: None }, UnixMillis(event.at_ms), within)
        })
    }

    fn without_connection(&self, caller: Caller, proof: Proof, at: UnixMillis, within: Duration) -> Admitted {
        Admitted {
            visibility: self.cuts.of(&caller),
            caller,
            request: self.request_id(),
            at,
            source: None,
            terms: Vec::new(),
            signature: None,
            claimed: None,
            authorised: None,
            proof,
            handle: None,
            is_low_priority: true,
            connected_only: true,
            follows_partners: false,
            declines_partners: false,
            is_background: false,
            requires_reasons: false,
            is_charged: false,
            on_island: false,
            recheck: None,
            circumstances: None,
            remote: None,
            forwarded: None,
            in_browser: false,
            marks: Arc::default(),
            permit: Weak::new(),
            arrived: Instant::now(),
            end: Instant::now() + within,
        }
    }
}
