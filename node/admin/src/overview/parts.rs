//! The portals, authorities and refreshes announce themselves here, and `status` counts them.

use model::access::team::REFRESH_USER;
use model::audit::event::EventKind;
use model::base::ids::{GroupId, NodeId};
use model::cluster::overview::{PartKind, Place, Sighting};
use model::crypto::certificate::CertificateName;
use node_core::audit::Released;
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::runtime::topology::NO_PORT;
use node_core::services::requests::Call;
use proto::v1 as message;
use tokio::time::Instant;

use super::{OverviewService, tolerated};
use crate::discovery::is_port;

rpcs! { running_parts_server::RunningParts for OverviewService, |service, admitted, call, it| {
    get: Call { name: "parts_get", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.with_parts(admitted).await;
    announce: Call { name: "parts_announce", kind: EventKind::Administration, need: Need::Identity },
        audit []
        => service.hear(admitted, it);
} }

impl OverviewService {
    async fn with_parts(&self, admitted: &Admitted) -> Result<Released<message::RunningPartsResponse>, ApiError> {
        let (overview, response) = self.judge(admitted).await?;
        let parts = overview.parts.iter().map(|(kind, part)| message::RunningPart {
            kind: kind.to_string(),
            running: part.running.iter().map(Place::to_string).collect(),
            failures_tolerated: part.tolerates() as i32,
        });
        Ok(Released::without_record_data(message::RunningPartsResponse {
            overview: Some(response),
            failures_tolerated: tolerated(overview.tolerates_with_parts()),
            parts: parts.collect(),
        }))
    }

    /// A caller that does not count is not refused, because each refusal would be an audit event.
    fn hear(
        &self,
        admitted: &Admitted,
        request: message::AnnouncePartRequest,
    ) -> Result<Released<message::AnnouncePartResponse>, ApiError> {
        let place = match request.node {
            0 => Place::host(&request.host)?,
            node => Place::Node(NodeId(node)),
        };
        let kind = if self.is_at_a_port(&place)? { None } else { self.kind_of(admitted)? };
        self.self_test.heard_parts.note(kind.map(|kind| Sighting { kind, place, age_ms: 0 }), Instant::now());
        let kind = kind.map(|kind| kind.to_string()).unwrap_or_default();
        Ok(Released::without_record_data(message::AnnouncePartResponse { kind }))
    }

    /// Whether the part calls a port node, or runs beside one.
    fn is_at_a_port(&self, place: &Place) -> Result<bool, ApiError> {
        let nodes = self.groups.get(GroupId::Directory)?.read(|state| state.nodes())?;
        Ok(is_port(&self.groups) || nodes.iter().any(|it| *place == Place::Node(it.node) && it.port != NO_PORT))
    }

    /// The kind that the caller's certificate proves. A request that a portal forwards has a session or an API key.
    fn kind_of(&self, admitted: &Admitted) -> Result<Option<PartKind>, ApiError> {
        let authority = CertificateName::authority(self.gate.cluster())?.to_string();
        Ok(if admitted.is_of_portal_user() {
            admitted.handle().is_none().then_some(PartKind::Portal)
        } else if admitted.is_system_with_certificate(&authority) {
            Some(PartKind::Authority)
        } else {
            // Only a person's certificate counts here. A terminal's, which may claim any user, gives None.
            let is_refresh = admitted.certificate().is_some() && admitted.caller.user.as_str() == REFRESH_USER;
            is_refresh.then_some(PartKind::Refresh)
        })
    }
}
