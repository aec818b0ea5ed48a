//! The partners that are declared, and whether each can be asked now.

use std::sync::PoisonError;

use model::access::function::Function;
use model::access::interface::{Declaration, QueryService};
use model::base::ids::GroupId;
use proto::v1 as message;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::partners::consult::Consultations;
use crate::services::partners::status::PartnerStatus;
use crate::services::partners::stored::queue;

/// An enabled interface that answers queries.
pub struct Partner {
    pub declaration: Declaration,
    pub service: QueryService,
    pub deadline_ms: u32,
}

/// Whether the caller is not a signed-on user: a system, or the cluster doing work that was ordered earlier.
pub fn is_system(admitted: &Admitted) -> bool {
    admitted.authorised.is_some() && admitted.session().is_none()
}

/// The name under which a caller's queries are kept. No user name has a space, so a system never shares one with a user
/// or with another agency's system.
pub fn query_owner(admitted: &Admitted) -> String {
    let caller = &admitted.caller;
    if is_system(admitted) { format!("system {} {}", caller.agency, caller.user) } else { caller.user.to_string() }
}

impl Consultations {
    /// Whether the caller neither asks partners nor learns of them: it is not a signed-on user, nor a system that calls
    /// under an agreement which names `ncic-query`. A system that declines partners, as another cluster does, is also
    /// kept from them.
    pub(super) fn is_kept_from_partners(&self, admitted: &Admitted) -> bool {
        let is_calling = admitted.authorised.as_ref().is_some_and(|on| on.is_call_of_system());
        let is_asking = is_calling && !admitted.declines_partners;
        is_system(admitted) && !(is_asking && self.gate.may_use(admitted, Function::NcicQuery))
    }

    pub fn query_partners(&self) -> Result<Vec<Partner>, ApiError> {
        let partner = |declaration: Declaration| {
            let query = declaration.query.filter(|_| declaration.enabled && !declaration.compares_faces())?;
            Some(Partner { declaration, service: query.service, deadline_ms: query.deadline_ms })
        };
        Ok(self.links.declared_interfaces()?.into_iter().filter_map(|it| partner(it.declaration)).collect())
    }

    /// `pending` if a query can be queued for a partner, or else why not.
    pub(super) async fn partner_status(
        &self,
        admitted: &Admitted,
        partner: &Partner,
    ) -> Result<PartnerStatus, ApiError> {
        let name = &partner.declaration.name;
        let (queue, usage) = (queue(name), self.entries.usage(queue(name)).await?);
        Ok(if self.links.interface_agreement(&partner.declaration, admitted.at)?.is_none() {
            PartnerStatus::AgreementEnded
        } else if !self.links.interface_has_gateway(name, admitted.at).await? {
            PartnerStatus::NoGateway
        } else if usage.entries > queue.entries_max / 2 || usage.bytes > queue.bytes_max / 2 {
            // Skip a partner whose queue is half full, because a full queue would fail the query for all partners.
            PartnerStatus::Failed
        } else {
            PartnerStatus::Pending
        })
    }

    /// The partners that an answer from local records alone has not checked. None if there are none, or if the caller
    /// is kept from partners.
    pub fn partner_coverage(&self, admitted: &Admitted) -> Option<message::PartnerCoverage> {
        // An error must not read as "there are no partners".
        let unknown = |_| message::PartnerCoverage { names: vec!["unknown".into()], ..Default::default() };
        let mut coverage = self.declared_coverage().unwrap_or_else(unknown);
        if is_system(admitted) {
            // Criminal histories are only for people.
            coverage.on_request.clear();
        }
        if (coverage.names.is_empty() && coverage.on_request.is_empty()) || self.is_kept_from_partners(admitted) {
            return None;
        }
        coverage.certified = self.gate.with_function(admitted, Function::NcicQuery).is_some();
        Some(coverage)
    }

    /// The names of the partners that every verdict needs. An error gives the name `unknown`, so that it cannot be
    /// mistaken for having no partners.
    pub fn partner_names(&self) -> Vec<String> {
        self.declared_coverage().map_or_else(|_| vec!["unknown".into()], |coverage| coverage.names)
    }

    /// The request, authorised for the function that queries partners, or the status that says why its caller cannot
    /// query them.
    pub(super) fn partner_caller(&self, admitted: &Admitted) -> Result<Admitted, PartnerStatus> {
        if admitted.on_island {
            return Err(PartnerStatus::Offline);
        }
        let requester = self.gate.with_function(admitted, Function::NcicQuery);
        requester.filter(|_| !self.is_kept_from_partners(admitted)).ok_or(PartnerStatus::NotCertified)
    }

    fn declared_coverage(&self) -> Result<message::PartnerCoverage, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let position = directory.machine().progress_now().applied;
        let mut cached = self.federation.declared.lock().unwrap_or_else(PoisonError::into_inner);
        if cached.0 != position {
            let mut coverage = message::PartnerCoverage::default();
            for Partner { declaration, service, .. } in self.query_partners()? {
                match service {
                    QueryService::Personnel => {}
                    QueryService::Iii => coverage.on_request.push(declaration.name),
                    _ => coverage.names.push(declaration.name),
                }
            }
            *cached = (position, coverage);
        }
        Ok(cached.1.clone())
    }
}
