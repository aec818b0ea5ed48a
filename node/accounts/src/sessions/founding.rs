//! Cluster bootstrap: the holder of the one-time secret creates the first accounts
//! (crates/model/src/access/people/founding.rs). The node proposes the signed request and cannot alter it.

use model::access::people::Personal;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::GroupId;
use model::command::Command;
use model::command::people::founding::Found;
use model::records::record::Stamp;
use node_core::audit::Released;
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, request_id};
use node_core::services::writing::change_answer;
use proto::convert::founding::{founding_from, name_of};
use proto::v1 as message;

use crate::sessions::SessionService;

rpcs! { founding_server::Founding for SessionService, |service, admitted, call, it| {
    found as FOUND: Call { name: "founding_found", kind: EventKind::Founding, need: Need::Identity },
        audit [
            "agency" = it.agency.iter().map(|agency| agency.id.clone()).collect(),
            "founders" = it.founders.iter().map(|founder| founder.user.as_str()).collect::<Vec<_>>().join(", "),
            "roles" = it.roles.iter().map(|role| role.id.as_str()).collect::<Vec<_>>().join(", "),
        ]
        => service.found(admitted, it).await;
} }

impl SessionService {
    async fn found(
        &self,
        admitted: &Admitted,
        request: message::FoundRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let key = <[u8; 32]>::try_from(request.key.as_slice())
            .map_err(|_| Invalid::new("key", "must be 32 bytes: the public key of the secret".into()))?;
        let stamp = Stamp { by: admitted.caller.user.clone(), at: admitted.at };
        let mut founding = founding_from(&request, &stamp)?;
        for (founder, requested) in founding.founders.iter_mut().zip(&request.founders) {
            let personal = Personal { name: name_of(requested).to_string(), ..Personal::default() };
            (_, founder.personal) = self.records.personal(&founder.user, &personal)?;
        }
        let event = self.writer.change_event(admitted, FOUND.kind, id)?;
        let command = Command::Found(Found { key, founding, event });
        change_answer(self.writer.propose(GroupId::Directory, admitted, id, command).await?, Vec::new())
    }
}
