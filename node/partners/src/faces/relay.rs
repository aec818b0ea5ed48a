//! Hands comparisons to a partner's system, and stores its answers. Photographs leave the cluster only here.

use std::time::Duration;

use model::access::admit::{Hidden, Visible};
use model::base::error::Invalid;
use model::base::ids::RequestId;
use model::base::printable::is_active;
use model::command::Changed;
use model::records::lookout::{bounded, text};
use model::records::record::{AccessLevel, RecordKind, RecordState, StoredRecord};
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Entry, Expect, Span, is_conflict};
use node_core::runtime::error::ApiError;
use node_core::services::partners::consult::{term, wrong_state};
use node_core::services::partners::link::Link;
use node_core::services::partners::status::PartnerStatus;
use node_core::services::reading::result_of;
use node_core::services::requests::request_id;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::faces::{CONCLUSIONS, SCORE_MAX, UNAVAILABLE};
use proto::federation::{FIELD_BYTES_MAX, TASKS_MAX, TEXT_BYTES_MAX, WAIT_MS_MAX};
use proto::v1 as message;
use tokio::time::Instant;

use crate::faces::stored::{
    ANSWER_KEY, Photographs, Task, Unavailable, WAITING_MAX, answer_of, photographs, tasks, terms_of,
};
use crate::faces::{ANSWER, FaceService, TAKE, id_of};
use crate::federation::read::RESERVE;

/// How long an answer is kept for a caller who repeats the request.
const ANSWER_KEPT_MS: u64 = 5 * 60 * 1_000;

/// A stored photograph that may be sent to the partner, with its record.
type Reference = (message::FaceImage, Visible<StoredRecord>);

fn check_answer(answer: &message::FaceAnswer) -> Result<(), Invalid> {
    let wrong = |field: &str, reason: &str| Err(Invalid::new(field, reason.into()));
    if answer.result == UNAVAILABLE {
        let status = PartnerStatus::of(&answer.status);
        if !matches!(status, PartnerStatus::Timeout | PartnerStatus::CircuitOpen | PartnerStatus::Failed) {
            return wrong("status", "must be timeout, circuit-open or failed");
        }
        if answer.score.is_some() {
            return wrong("score", "must be absent if the result is unavailable");
        }
    } else if !CONCLUSIONS.contains(&answer.result.as_str()) {
        return wrong("result", "must be same, different, inconclusive or unavailable");
    } else if !answer.status.is_empty() {
        return wrong("status", "is only for the result unavailable");
    } else if answer.system.is_empty() {
        return wrong("system", "is empty");
    } else if answer.score.is_some_and(|score| score > SCORE_MAX) {
        return wrong("score", "must be 0 to 100");
    }
    for (field, value, max) in [("system", &answer.system, FIELD_BYTES_MAX), ("detail", &answer.detail, TEXT_BYTES_MAX)]
    {
        if !value.is_empty() {
            text(field, value, max, true)?;
        }
        if value.chars().any(is_active) {
            return wrong(field, "holds a character that changes how text is displayed");
        }
    }
    Ok(())
}

impl FaceService {
    async fn face_link(&self, admitted: &Admitted, name: &str) -> Result<Link, ApiError> {
        let link = self.links.interface_link(admitted, name).await?;
        if link.declaration.compares_faces() { Ok(link) } else { Err(wrong_state("this interface compares no faces")) }
    }

    /// Gives the partner's system its next comparison. The call may hold its admission permit while it waits, because
    /// interfaces have a separate pool of permits.
    pub(super) async fn take_face_task(
        &self,
        admitted: &Admitted,
        request: message::TakeFaceTaskRequest,
    ) -> Reply<message::TakeFaceTaskResponse> {
        bounded("skip", request.skip.len(), TASKS_MAX)?;
        self.face_link(admitted, &request.interface).await?;
        let Some(entry) = self.next_face_task(admitted, &request).await? else { return Ok(Released::no_face_task()) };
        // The interface, its agreement or its key may have ended during the wait.
        let link = self.face_link(admitted, &request.interface).await?;
        self.gate.decide(admitted)?;
        Box::pin(self.hand_over(&link, entry)).await
    }

    async fn next_face_task(
        &self,
        admitted: &Admitted,
        request: &message::TakeFaceTaskRequest,
    ) -> Result<Option<Entry>, ApiError> {
        let (queue, wait) = (tasks(&request.interface), Duration::from_millis(request.wait_ms.min(WAIT_MS_MAX).into()));
        self.entries.catch_up(queue, admitted.left()?).await?;
        let end = Instant::now() + wait.min(admitted.left()?.saturating_sub(RESERVE));
        loop {
            let version = self.entries.usage(queue).await?.version;
            let waiting = self.entries.list(queue, Span::new("", WAITING_MAX)).await?.rows;
            if let Some(entry) = waiting.into_iter().find(|entry| !request.skip.contains(&entry.key)) {
                return Ok(Some(entry));
            }
            let changed = self.entries.changed(queue, version, end.saturating_duration_since(Instant::now()));
            if self.stopping.run_until_cancelled(changed).await != Some(true) {
                return Ok(None);
            }
        }
    }

    /// Releases a task with its photographs. The audit event names the record of a stored photograph, so that the
    /// record enters the accounting of disclosures.
    async fn hand_over(&self, link: &Link, entry: Entry) -> Reply<message::TakeFaceTaskResponse> {
        let (admitted, task) = (&link.admitted, entry.message::<Task>()?);
        // The photographs are gone if the task has just been answered, or has expired.
        let Some(sent) = self.entries.get(photographs(&link.declaration.name), &entry.key).await? else {
            return Ok(Released::no_face_task());
        };
        let (Photographs { live, chip: mut reference }, mut payload) =
            (sent.message::<Photographs>()?, admitted.payload());
        if reference.is_none() {
            let stored = tokio::time::timeout(admitted.left()? / 2, self.reference_for(admitted, &task)).await;
            let (image, record) = match stored {
                Ok(Ok(Some(found))) => found,
                Ok(Ok(None)) => {
                    let answer = Unavailable::Withheld.answer();
                    return self.drop_face_task(link, &entry, &answer).await;
                }
                // One record that is out of reach must not hold up the queue.
                Ok(Err(_)) | Err(_) => {
                    let answer = Unavailable::Unreadable.answer();
                    return self.drop_face_task(link, &entry, &answer).await;
                }
            };
            payload.results.push(result_of(&record));
            reference = Some(image);
        }
        payload.terms.push(term("comparison", &entry.key));
        let Task { user, agency, port, .. } = task;
        let task = message::FaceTask { id: entry.key, user, agency, port, live, reference };
        let body = message::TakeFaceTaskResponse { task: Some(task), audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(TAKE.kind), payload)).await
    }

    /// The stored photograph to compare with. None if it may not be sent to the partner. `partner` sees only what the
    /// interface's agreement gives access to.
    async fn reference_for(&self, partner: &Admitted, task: &Task) -> Result<Option<Reference>, ApiError> {
        let id = id_of("record", &task.record)?;
        self.store.catch_up(Some(id), partner.left()?).await?;
        let record = self.store.any(id, 0).await?;
        let Some(record) = record.and_then(|record| partner.visibility.admit(Hidden::new(record)).ok()) else {
            return Ok(None);
        };
        if self.reader.readable(partner, &record).is_err() || !self.may_leave(partner, record.get()).await? {
            return Ok(None);
        }
        let (image, content) = self.images.content_of(&record.get().header, &task.image).await?;
        let is_attached = image.state == RecordState::Active.to_string();
        Ok(is_attached.then_some((message::FaceImage { media_type: image.media_type, content }, record)))
    }

    /// Whether a record's photograph may be sent to a partner at all. These rules apply whatever an agreement says.
    async fn may_leave(&self, partner: &Admitted, record: &StoredRecord) -> Result<bool, ApiError> {
        let header = &record.header;
        if header.state != RecordState::Active || header.level != AccessLevel::One {
            return Ok(false);
        }
        match header.kind {
            RecordKind::TravelDocument => Ok(true),
            RecordKind::Lookout => Ok(header.life.presence(partner.at).on_primary),
            // A crossing's image may show an enhanced licence or tribal card (F55).
            RecordKind::Crossing => {
                let Some(seen) = self.crossings.open_crossing(partner, Some(record.clone()), true).await? else {
                    return Ok(false);
                };
                let Some(document) = &seen.crossing.document else { return Ok(true) };
                Ok(!seen.crossing.has_enhanced_document() && !self.documents.is_primary_only(&document.number).await?)
            }
            _ => Ok(false),
        }
    }

    /// Closes a task with an answer made by this node, without sending the task to the partner.
    async fn drop_face_task(
        &self,
        link: &Link,
        task: &Entry,
        answer: &message::FaceAnswer,
    ) -> Reply<message::TakeFaceTaskResponse> {
        match self.settle_face_task(link, self.gate.request_id(), task, answer).await {
            Err(error) if !is_conflict(&error) => Err(error),
            _ => Ok(Released::no_face_task()),
        }
    }

    pub(super) async fn answer_face_task(
        &self,
        admitted: &Admitted,
        request: message::AnswerFaceTaskRequest,
    ) -> Reply<message::ChangeResponse> {
        let (call_id, queue) = (request_id(&request.request_id)?, tasks(&request.interface));
        let link = self.face_link(admitted, &request.interface).await?;
        id_of("task", &request.task)?;
        let answer = request.answer.as_ref().ok_or_else(|| Invalid::new("answer", "is missing".into()))?;
        check_answer(answer).map_err(|error| error.within("answer"))?;
        self.entries.catch_up(queue, admitted.left()?).await?;
        let task = self.entries.get(queue, &request.task).await?;
        let task = task.ok_or_else(|| wrong_state("this comparison has been answered, or has expired"))?;
        Ok(Released::by_outbox(&self.settle_face_task(&link, call_id, &task, answer).await?, Vec::new()))
    }

    /// Stores an answer, and deletes the task with its photographs.
    async fn settle_face_task(
        &self,
        link: &Link,
        call_id: RequestId,
        task: &Entry,
        answer: &message::FaceAnswer,
    ) -> Result<Changed, ApiError> {
        let (name, key, encoded) = (&link.declaration.name, &task.key, answer.encode_to_vec());
        let (mut batch, expires) = (Batch::default(), Some(self.gate.now().after(ANSWER_KEPT_MS)));
        let request_bytes = [key.as_bytes(), encoded.as_slice()].concat();
        batch.delete(tasks(name), key, Expect::Version(task.version));
        batch.delete(photographs(name), key, Expect::Any);
        batch.put(answer_of(name, key), ANSWER_KEY, Expect::Any, encoded, expires);
        let mut audited = link.admitted.clone();
        audited.terms.push(term("comparison", key));
        audited.terms.extend(terms_of(answer));
        self.writer.write_entries_audited(&audited, ANSWER.kind, call_id, &request_bytes, batch).await
    }
}
