//! Cluster bootstrap: the holder of the one-time secret creates the first accounts
//! (crates/model/src/access/people/founding.rs). The node proposes the signed request and cannot alter it.

use model::access::people::Personal;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::GroupId;
use model::command::Command;
use model::command::people::founding::Found;
use model::records::record::Stamp;
use proto::convert::founding::{founding_from, name_of};
use proto::v1 as message;

use super::writing::change_answer;
use super::{Api, Call, request_id};
use crate::audit::Released;
use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;

const FOUND: Call = Call { name: "founding_found", kind: EventKind::Founding, need: Need::Identity };

impl Api {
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
        for (founder, asked) in founding.founders.iter_mut().zip(&request.founders) {
            let personal = Personal { name: name_of(asked).to_string(), ..Personal::default() };
            (_, founder.personal) = self.0.records.personal(&founder.user, &personal)?;
        }
        let event = self.change_event(admitted, FOUND.kind, id)?;
        let command = Command::Found(Found { key, founding, event });
        change_answer(self.propose(GroupId::Directory, admitted, id, command).await?, Vec::new())
    }
}

serve! {
    founding_server::Founding {
        found: FOUND => found,
    }
}
