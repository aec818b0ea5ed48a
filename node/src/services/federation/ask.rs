//! Chooses the partners of a query, and queues it together with its audit event.

use model::access::function::Function;
use model::access::interface::QueryService;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::base::time::UnixMillis;
use model::command::Changed;
use model::records::lookout::text;
use prost::Message;
use proto::federation::{kind, status};
use proto::v1 as message;

use super::partners::{Partner, is_system};
use super::result::Answers;
use super::stored::{QUERY, Query, Recipient, TaskId, answer_key, folder, queue};
use super::{ASK, term, wrong_state};
use crate::audit::Released;
use crate::gate::{Admitted, PRIMARY};
use crate::records::entries::{Batch, Expect};
use crate::runtime::error::ApiError;
use crate::services::handlers::Reply;
use crate::services::{Api, request_id};

/// How long a query and its answers are kept.
pub const KEPT_MS: u64 = 4 * 60 * 60 * 1_000;
/// Added to a partner's deadline for the way to the gateway and back.
const RELAY_MS: u64 = 3_000;
const REASON_CHARS_MAX: usize = 200;

/// A task that identifies its requester.
pub fn task_of(admitted: &Admitted, kind: &str, id: TaskId) -> message::PartnerTask {
    let caller = &admitted.caller;
    let (user, agency, port) = (caller.user.to_string(), caller.agency.to_string(), caller.port.to_string());
    message::PartnerTask { id: id.key(), kind: kind.into(), user, agency, port, ..Default::default() }
}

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

impl Api {
    pub(super) async fn ask_partners(
        &self,
        admitted: &Admitted,
        request: message::AskPartnersRequest,
    ) -> Reply<message::ChangeResponse> {
        let own = request_id(&request.request_id)?;
        // Misuse detection allows a lane more queries than a desk.
        if admitted.caller.purpose.as_str() == PRIMARY
            && self.0.gate.also_as(admitted, Function::PrimaryQuery).is_none()
        {
            return Err(Invalid::new("purpose", "`primary` is only for holders of primary-query".into()).into());
        }
        let partners = choose(self.current_partners(admitted).await?, &request)?;
        if partners.is_empty() {
            return Err(wrong_state("no query partner is enabled; partners need an interface and feature level 9"));
        }
        let mut query = Box::pin(self.partner_subjects(admitted, &request)).await?;
        query.expires_ms = admitted.at.after(KEPT_MS).0;
        let (asked, purpose) = (request.encode_to_vec(), (&*request.purpose_code, &*request.reason));
        Box::pin(self.queue_query(admitted, ASK.kind, (own, &asked), query, &partners, purpose)).await
    }

    /// The partners as of every acknowledged change, for a user who is about to send them something.
    pub(super) async fn current_partners(&self, admitted: &Admitted) -> Result<Vec<Partner>, ApiError> {
        if is_system(admitted) {
            return Err(ApiError::NotAPerson);
        }
        self.0.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        self.query_partners()
    }

    pub(super) async fn queue_query(
        &self,
        admitted: &Admitted,
        event: EventKind,
        request: (RequestId, &[u8]),
        mut query: Query,
        partners: &[Partner],
        purpose: (&str, &str),
    ) -> Reply<message::ChangeResponse> {
        // A request id sorts by time, so partners get the oldest query first.
        let id = RecordId(request.0.0);
        query.user = admitted.caller.user.to_string();
        let (batch, audited) = self.queued(admitted, (id, None), query, partners, purpose).await?;
        let changed = self.write_entries_audited(&audited, event, request, batch).await?;
        Ok(Released::by_outbox(&Changed { id, version: 1, ..changed }, Vec::new()))
    }

    /// The writes that give a query to partners, replacing their `earlier` attempts, and the request with the terms for
    /// its audit event.
    pub(super) async fn queued(
        &self,
        admitted: &Admitted,
        (id, earlier): (RecordId, Option<&Answers>),
        mut query: Query,
        partners: &[Partner],
        (purpose_code, reason): (&str, &str),
    ) -> Result<(Batch, Admitted), ApiError> {
        let (mut batch, mut terms) = (Batch::default(), vec![term("query", id)]);
        let unchanged = |key: &str| Expect::unchanged(earlier.and_then(|answers| answers.entry(key)));
        for partner in partners {
            let name = &partner.declaration.name;
            let status = if query.subjects.is_empty() {
                status::WITHHELD
            } else {
                self.partner_status(admitted, partner).await?
            };
            let now = self.0.gate.now();
            let due = now.after(u64::from(partner.deadline_ms) + RELAY_MS);
            if earlier.is_some() {
                query.recipients.retain(|it| it.partner != *name);
                batch.delete(folder(id), &answer_key(name), unchanged(&answer_key(name)));
            }
            let recipient = Recipient { partner: name.clone(), status: status.into(), due_ms: due.0, asked_ms: now.0 };
            query.recipients.push(recipient);
            if status != status::PENDING {
                terms.push(term("not_sent_to", format!("{name}: {status}")));
                continue;
            }
            let mut task = task_of(admitted, kind::QUERY, TaskId { query: id, hit: None });
            task.subjects.clone_from(&query.subjects);
            match partner.service {
                QueryService::Iii => (task.purpose_code, task.reason) = (purpose_code.into(), reason.into()),
                QueryService::Personnel => task.kind = kind::PERSONNEL.into(),
                _ => {}
            }
            batch.put(queue(name), &task.id, Expect::Any, task.encode_to_vec(), Some(due));
            terms.push(term("sent_to", format!("{name} of {}", partner.declaration.partner)));
        }
        batch.put(folder(id), QUERY, unchanged(QUERY), query.encode_to_vec(), Some(UnixMillis(query.expires_ms)));
        let mut audited = admitted.clone();
        terms.append(&mut audited.terms);
        audited.terms = terms;
        Ok((batch, audited))
    }
}
