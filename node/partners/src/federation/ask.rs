//! Chooses the partners of a query, and queues it together with its audit event.

use model::access::function::Function;
use model::access::interface::QueryService;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::command::Changed;
use model::records::lookout::text;
use node_core::audit::Released;
use node_core::gate::{Admitted, PRIMARY};
use node_core::runtime::error::ApiError;
use node_core::services::partners::consult::{KEPT_MS, OutgoingQuery, wrong_state};
use node_core::services::partners::directory::{Partner, is_system, query_owner};
use node_core::services::requests::request_id;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::v1 as message;

use crate::federation::{ASK, FederationService};

const REASON_CHARS_MAX: usize = 200;

fn choose(mut partners: Vec<Partner>, request: &message::AskPartnersRequest) -> Result<Vec<Partner>, Invalid> {
    let message::AskPartnersRequest { partners: named, purpose_code, reason, .. } = request;
    let has_purpose = !purpose_code.is_empty() || !reason.is_empty();
    partners.retain(|it| match it.service {
        QueryService::Personnel => false,
        _ if !named.is_empty() => named.contains(&it.declaration.name),
        service => service != QueryService::Iii || has_purpose,
    });
    if let Some(at) = named.iter().position(|name| partners.iter().all(|it| it.declaration.name != *name)) {
        return Err(Invalid::new("partners", format!("entry {} is not an enabled query partner", at + 1)));
    }
    if partners.iter().any(|it| it.service == QueryService::Iii) {
        if !matches!(purpose_code.as_bytes(), [b'A'..=b'Z']) {
            return Err(Invalid::new("purpose_code", "III needs one capital letter, such as C".into()));
        }
        text("reason", reason, REASON_CHARS_MAX, true)?;
    } else if has_purpose {
        return Err(Invalid::new("purpose_code", "is only for III, which is not among the partners".into()));
    }
    Ok(partners)
}

impl FederationService {
    pub(super) async fn ask_partners(
        &self,
        admitted: &Admitted,
        request: message::AskPartnersRequest,
    ) -> Reply<message::ChangeResponse> {
        let call_id = request_id(&request.request_id)?;
        // The misuse rules tolerate more lane queries than subject queries, so only lane officers may state the purpose
        // `primary`.
        if admitted.caller.purpose.as_str() == PRIMARY
            && self.gate.with_function(admitted, Function::PrimaryQuery).is_none()
        {
            return Err(Invalid::new("purpose", "`primary` is only for holders of primary-query".into()).into());
        }
        let mut partners = self.current_partners(admitted).await?;
        // Criminal histories are only for people.
        partners.retain(|it| it.service != QueryService::Iii || !is_system(admitted));
        let partners = choose(partners, &request)?;
        if partners.is_empty() {
            return Err(wrong_state("no query partner is enabled; partners need an interface and feature level 9"));
        }
        let mut query = Box::pin(self.consultations.partner_subjects(admitted, &request)).await?;
        query.expires_ms = admitted.at.after(KEPT_MS).0;
        let request_bytes = request.encode_to_vec();
        let outgoing =
            OutgoingQuery { query, partners: &partners, purpose_code: &request.purpose_code, reason: &request.reason };
        Box::pin(self.queue_query(admitted, ASK.kind, call_id, &request_bytes, outgoing)).await
    }

    /// The partners as of every acknowledged change, for a caller who is about to send them something.
    pub(super) async fn current_partners(&self, admitted: &Admitted) -> Result<Vec<Partner>, ApiError> {
        self.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        self.consultations.query_partners()
    }

    pub(super) async fn queue_query(
        &self,
        admitted: &Admitted,
        event: EventKind,
        request: RequestId,
        content: &[u8],
        mut outgoing: OutgoingQuery<'_>,
    ) -> Reply<message::ChangeResponse> {
        // A request id sorts by time, so partners get the oldest query first.
        let id = RecordId(request.0);
        outgoing.query.user = query_owner(admitted);
        let (batch, audited) = self.consultations.queued(admitted, id, None, outgoing).await?;
        let changed = self.writer.write_entries_audited(&audited, event, request, content, batch).await?;
        Ok(Released::by_outbox(&Changed { id, version: 1, ..changed }, Vec::new()))
    }
}
