//! Asks the agency that holds a record to confirm a hit.

use model::base::error::Invalid;
use model::base::time::UnixMillis;
use model::command::Changed;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Entry, Expect, is_conflict};
use node_core::services::partners::consult::{task_of, wrong_state};
use node_core::services::partners::stored::{Confirmation, TaskId, answer_key, confirmation_key, folder, queue};
use node_core::services::requests::request_id;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::federation::kind;
use proto::v1 as message;

use crate::federation::{CONFIRM, FederationService};

const URGENT_MS: u64 = 10 * 60 * 1_000;
const ROUTINE_MS: u64 = 60 * 60 * 1_000;

impl FederationService {
    pub(super) async fn confirm_partner_hit(
        &self,
        admitted: &Admitted,
        request: message::ConfirmHitRequest,
    ) -> Reply<message::ChangeResponse> {
        let (call_id, name) = (request_id(&request.request_id)?, &request.partner);
        let due = match request.priority.as_str() {
            "urgent" => admitted.at.after(URGENT_MS),
            "routine" => admitted.at.after(ROUTINE_MS),
            _ => return Err(Invalid::new("priority", "must be urgent or routine".into()).into()),
        };
        let answers = self.own_answers(admitted, &request.id).await?;
        let (id, expires) = (answers.id, UnixMillis(answers.query.expires_ms));
        let answer: Option<message::PartnerAnswer> =
            answers.entry(&answer_key(name)).map(Entry::message).transpose()?;
        let hits = answer.ok_or_else(|| Invalid::new("partner", "has not answered this query".into()))?.hits;
        let is_requested = |hit: &message::PartnerHit| hit.reference == request.reference;
        let first = hits.iter().position(is_requested);
        let first = first.ok_or_else(|| Invalid::new("reference", "is not a hit of this partner".into()))?;
        if due > expires {
            return Err(wrong_state("the query expires before the confirmation would be due; ask again"));
        }
        let partner = self.current_partners(admitted).await?.into_iter().find(|it| it.declaration.name == *name);
        if partner
            .map(|it| self.links.interface_agreement(&it.declaration, admitted.at))
            .transpose()?
            .flatten()
            .is_none()
        {
            return Err(wrong_state("the partner is disabled, or its agreement has ended"));
        }
        let subject = |hit: &message::PartnerHit| answers.query.subjects.get(hit.subject as usize).cloned();
        let task = message::PartnerTask {
            subjects: hits.iter().filter(|hit| is_requested(hit)).filter_map(subject).collect(),
            reference: request.reference.clone(),
            holder: hits[first].agency.clone(),
            priority: request.priority.clone(),
            ..task_of(admitted, kind::CONFIRMATION, TaskId { query: id, hit: Some(first) })
        };
        let (mut batch, confirmation) = (Batch::default(), Confirmation { due_ms: due.0, answer: None });
        batch.put(
            folder(id),
            &confirmation_key(name, first),
            Expect::Absent,
            confirmation.encode_to_vec(),
            Some(expires),
        );
        batch.put(queue(name), &task.id, Expect::Absent, task.encode_to_vec(), Some(expires));
        match self.writer.write_entries_audited(admitted, CONFIRM.kind, call_id, &request.encode_to_vec(), batch).await
        {
            Err(error) if is_conflict(&error) => Err(wrong_state("confirmation of this hit was already requested")),
            changed => Ok(Released::by_outbox(&Changed { id, version: 1, ..changed? }, Vec::new())),
        }
    }
}
