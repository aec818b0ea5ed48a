//! Hands tasks to a partner's system, and stores its answers.

use std::collections::BTreeSet;

use model::access::interface::QueryService;
use model::base::error::Invalid;
use model::base::time::UnixMillis;
use model::records::lookout::{bounded, text};
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Expect, Span};
use node_core::runtime::error::ApiError;
use node_core::services::partners::consult::{no_query, term};
use node_core::services::partners::status::PartnerStatus;
use node_core::services::partners::stored::{Confirmation, TaskId, answer_key, confirmation_key, folder, queue};
use node_core::services::requests::request_id;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::federation::{FIELD_BYTES_MAX, HISTORY_BYTES_MAX, HITS_MAX, TASKS_MAX, TEXT_BYTES_MAX, kind, status};
use proto::v1 as message;
use tokio::time::Instant;

use crate::federation::personnel::investigation_from;
use crate::federation::read::RESERVE;
use crate::federation::{ANSWER, FederationService, TAKE, wait_of};

fn check_text(field: &str, value: &str, bytes_max: usize) -> Result<(), Invalid> {
    if value.len() > bytes_max {
        return Err(Invalid::new(field, format!("has {} bytes, at most {bytes_max} are allowed", value.len())));
    }
    if value.is_empty() { Ok(()) } else { text(field, value, bytes_max, true) }
}

fn check_hit(hit: &message::PartnerHit, subjects: usize, is_history: bool) -> Result<(), Invalid> {
    let message::PartnerHit { subject, reference, category, name, birth_date, summary, agency, .. } = hit;
    if *subject as usize >= subjects {
        return Err(Invalid::new("subject", "is not a subject of the task".into()));
    }
    text("reference", reference, FIELD_BYTES_MAX, true)?;
    [("reference", reference), ("category", category), ("name", name), ("birth_date", birth_date), ("agency", agency)]
        .into_iter()
        .try_for_each(|(field, value)| check_text(field, value, FIELD_BYTES_MAX))?;
    // No lane asks for criminal histories, so a long summary never reaches a case.
    if is_history && !summary.is_empty() && summary.len() <= HISTORY_BYTES_MAX {
        return text("summary", summary, HISTORY_BYTES_MAX, false);
    }
    check_text("summary", summary, if is_history { HISTORY_BYTES_MAX } else { TEXT_BYTES_MAX })
}

fn check_answer(
    answer: &message::PartnerAnswer,
    subjects: usize,
    is_history: bool,
    now: UnixMillis,
) -> Result<(), Invalid> {
    if !status::REPORTED.contains(&answer.status.as_str()) {
        return Err(Invalid::new("status", format!("must be one of {}", status::REPORTED.join(", "))));
    }
    check_text("detail", &answer.detail, TEXT_BYTES_MAX)?;
    bounded("hits", answer.hits.len(), HITS_MAX)?;
    for (at, hit) in answer.hits.iter().enumerate() {
        check_hit(hit, subjects, is_history).map_err(|error| error.within(&format!("hits[{at}]")))?;
    }
    if let Some(confirmation) = &answer.confirmation {
        check_text("confirmation.by", &confirmation.by, FIELD_BYTES_MAX)?;
        check_text("confirmation.remarks", &confirmation.remarks, TEXT_BYTES_MAX)?;
    }
    answer.investigation.iter().try_for_each(|it| investigation_from(it, now).map(drop))
}

impl FederationService {
    /// Gives the partner's system its next tasks. The call may hold its admission permit while it waits, because
    /// interfaces have a separate pool of permits.
    pub(super) async fn take_partner_tasks(
        &self,
        admitted: &Admitted,
        request: message::TakePartnerTasksRequest,
    ) -> Reply<message::PartnerTasks> {
        bounded("skip", request.skip.len(), TASKS_MAX)?;
        self.links.interface_link(admitted, &request.interface).await?;
        let (entries, queue) = (&self.entries, queue(&request.interface));
        entries.catch_up(queue, admitted.left()?).await?;
        let end = Instant::now() + wait_of(request.wait_ms).min(admitted.left()?.saturating_sub(RESERVE));
        let tasks = loop {
            let (version, tasks) = (entries.usage(queue).await?.version, self.open_partner_tasks(&request).await?);
            if !tasks.is_empty() {
                break tasks;
            }
            let left = end.saturating_duration_since(Instant::now());
            let changed = self.stopping.run_until_cancelled(entries.changed(queue, version, left));
            if left.is_zero() || changed.await != Some(true) {
                return Ok(Released::no_partner_tasks());
            }
        };
        // The interface, its agreement or its key may have ended during the wait.
        self.links.interface_link(admitted, &request.interface).await?;
        self.gate.decide(admitted)?;
        let mut payload = admitted.payload();
        payload.terms.extend(tasks.iter().map(|task| term("task", &task.id)));
        let body = message::PartnerTasks { tasks, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(TAKE.kind), payload)).await
    }

    async fn open_partner_tasks(
        &self,
        request: &message::TakePartnerTasksRequest,
    ) -> Result<Vec<message::PartnerTask>, ApiError> {
        let skip: BTreeSet<&String> = request.skip.iter().collect();
        let (mut tasks, now) = (Vec::new(), self.gate.now());
        for (prefix, capacity) in [(kind::QUERY, request.queries), (kind::CONFIRMATION, request.confirmations)] {
            let page = self.entries.list(queue(&request.interface), Span::new(prefix, TASKS_MAX)).await?;
            for entry in page.rows.iter().filter(|entry| !skip.contains(&entry.key)).take(capacity as usize) {
                let remaining_ms = entry.expires.map_or(0, |end| end.since(now)).try_into().unwrap_or(u32::MAX);
                tasks.push(message::PartnerTask { remaining_ms, ..entry.message()? });
            }
        }
        Ok(tasks)
    }

    /// Stores a partner's answer. One that arrives after its deadline is kept too, since it may hold a hit.
    pub(super) async fn answer_partner_task(
        &self,
        admitted: &Admitted,
        request: message::AnswerPartnerTaskRequest,
    ) -> Reply<message::ChangeResponse> {
        let (call_id, name) = (request_id(&request.request_id)?, &request.interface);
        let link = self.links.interface_link(admitted, name).await?;
        let is_history = link.declaration.query.as_ref().is_some_and(|it| it.service == QueryService::Iii);
        drop(link);
        let task =
            TaskId::parse(&request.task).ok_or_else(|| Invalid::new("task", "is not the ID of a task".into()))?;
        let answer = request.answer.as_ref().ok_or_else(|| Invalid::new("answer", "is missing".into()))?;
        let folder = folder(task.query);
        self.entries.catch_up(folder, admitted.left()?).await?;
        let answers = self.consultations.stored_answers(task.query).await?;
        let mut recipients = answers.query.recipients.iter();
        if !recipients.any(|it| it.partner == *name && PartnerStatus::of(&it.status) == PartnerStatus::Pending) {
            return Err(no_query());
        }
        check_answer(answer, answers.query.subjects.len(), is_history, admitted.at)?;
        let (mut batch, expires) = (Batch::default(), Some(UnixMillis(answers.query.expires_ms)));
        if let Some(hit) = task.hit {
            let entry = answers.entry(&confirmation_key(name, hit)).ok_or_else(no_query)?;
            let mut confirmation: Confirmation = entry.message()?;
            let reply = answer.confirmation.clone().ok_or_else(|| Invalid::new("confirmation", "is missing".into()))?;
            // If the confirmation already has an answer, `Expect::Absent` makes this write fail. A retry of the same
            // request still succeeds, because its request id is recognised.
            let expect = confirmation.answer.replace(reply).map_or(Expect::Version(entry.version), |_| Expect::Absent);
            batch.put(folder, &entry.key, expect, confirmation.encode_to_vec(), expires);
        } else {
            batch.put(folder, &answer_key(name), Expect::Absent, answer.encode_to_vec(), expires);
        }
        batch.delete(queue(name), &task.key(), Expect::Any);
        let changed =
            self.writer.write_entries_audited(admitted, ANSWER.kind, call_id, &request.encode_to_vec(), batch).await?;
        Ok(Released::by_outbox(&changed, Vec::new()))
    }
}
