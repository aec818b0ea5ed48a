//! The service Handovers: checks the records of a completed handover, and orders their purge (decision 164).

use std::collections::BTreeMap;

use model::access::proposal::VALID_MS;
use model::audit::event::{ChangeKind, EventKind};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{RecordId, RequestId};
use model::base::limits::PAGE_MAX;
use model::base::text::bounded;
use model::cluster::feature::Feature;
use model::command::{Changed, Outcome};
use model::records::case::Day;
use model::records::record::{RecordHeader, Stamp};
use model::storage::tables::PURGES;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Entry, Expect};
use node_core::records::handover::{Handover, KEPT_MS};
use node_core::records::survey::Survey;
use node_core::rpcs;
use node_core::services::requests::{Call, request_id};
use node_core::services::writing::change_answer;
use proto::convert::retention::handover_order;
use proto::v1 as message;

use crate::retention::visibility::Viewer;
use crate::retention::{Change, MANAGE, Result, RetentionService, VIEW, check_reason};

rpcs! { handovers_server::Handovers for RetentionService, |service, admitted, call, it| {
    check: Call { name: "handover_check", kind: VIEW, need: MANAGE },
        audit ["operation" = "handover".into(), "digest" = it.digest.clone()]
        => service.check_handover(admitted, it).await;
    delete as DELETE: Call { name: "handover_delete", kind: EventKind::PurgeOrder, need: MANAGE },
        audit [
            "digest" = it.digest.clone(),
            "step" = if it.withdraw { "withdraw" } else { "delete" }.into(),
            "on" = it.on.clone(),
            "reason" = it.reason.clone(),
        ]
        => service.delete_handover(admitted, it).await;
} }

impl RetentionService {
    /// The first person's request, unless it has lapsed or has already started a purge. The purge of the order
    /// `repeated` does not count, so that an order can be sent again.
    async fn valid_request(
        &self,
        admitted: &Admitted,
        handover: &Handover,
        repeated: Option<RequestId>,
    ) -> Result<Option<Stamp>> {
        let Some(first) = handover.requested.as_ref().filter(|first| admitted.at.since(first.at) < VALID_MS) else {
            return Ok(None);
        };
        let orders = self.shards.directory(admitted, |state| {
            let mut orders = Vec::new();
            PURGES.scan(state.0).each(|_, purge| {
                if purge.scope.is_handover() && Some(purge.request) != repeated {
                    orders.push(purge.request);
                }
                true
            })?;
            Ok(orders)
        });
        let orders = orders.await?;
        // Catch up after reading the directory, because an order's copy is written before its purge.
        self.entries.catch_up(Handover::collection(), admitted.left()?).await?;
        for order in orders {
            let copy = self.entries.get(Handover::collection(), &Handover::order_key(order)).await?;
            if copy.as_ref().map(Entry::json::<Handover>).transpose()?.as_ref() == Some(handover) {
                return Ok(None);
            }
        }
        Ok(Some(first.clone()))
    }

    async fn completed_handover(&self, admitted: &Admitted, digest: &str) -> Result<(Entry, Handover)> {
        if !self.shards.directory(admitted, |state| state.level()).await?.has(Feature::HandoverDeletion) {
            let text = format!("deleting a handover needs feature level {}", Feature::HandoverDeletion.level());
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        if digest.len() != 64 || !digest.bytes().all(|it| it.is_ascii_hexdigit()) {
            return Err(Invalid::new("digest", "expected 64 hexadecimal digits".into()).into());
        }
        self.entries.catch_up(Handover::collection(), admitted.left()?).await?;
        let unknown = || {
            let reason =
                "is not that of a handover of the last 90 days, made since the last restore or setting of the time";
            Invalid::new("digest", reason.into())
        };
        let entry = self.entries.get(Handover::collection(), digest).await?.ok_or_else(unknown)?;
        let handover: Handover = entry.json()?;
        if handover.is_current(&self.groups)? { Ok((entry, handover)) } else { Err(unknown().into()) }
    }

    async fn check_handover(
        &self,
        admitted: &Admitted,
        request: message::CheckHandoverRequest,
    ) -> Result<Released<message::CheckHandoverResponse>> {
        bounded("records", request.records.len(), PAGE_MAX)?;
        let mut ids = Vec::<RecordId>::new();
        for id in &request.records {
            ids.push(id.parse().map_err(|error: Invalid| Invalid::new("records", error.reason))?);
        }
        let (_, handover) = self.completed_handover(admitted, &request.digest).await?;
        let first = self.valid_request(admitted, &handover, None).await?;
        let requested_by = first.map(|first| first.by.to_string()).unwrap_or_default();
        let survey = self.retention_survey(admitted, Day::of(admitted.at)).await?;
        let (on, schedule_version) = (survey.on.to_string(), survey.schedule.version);
        let wanted = Vec::from_iter(ids.iter().map(|id| (handover.dataset, *id, None)));
        let (survey, viewer) = (Survey { schedule: Handover::schedule(), ..survey }, Viewer::of(self, admitted));
        let found = self.run_survey(async move {
            let (mut rows, mut statuses) = (Vec::new(), BTreeMap::<RecordId, &'static str>::new());
            for (id, row) in survey.find(ids).await? {
                statuses.insert(id, "unknown");
                if viewer.sees(&row.record.header) {
                    rows.push(row);
                }
            }
            let sees = |header: &RecordHeader| viewer.sees(header);
            let fates = survey.fates(&handover, &rows, &sees).await?;
            for (row, fate) in rows.iter().zip(fates) {
                statuses.insert(row.record.header.id, fate.code());
            }
            Ok(statuses)
        });
        let (found, mut statuses) = (found.await?, Vec::new());
        let traces = self.store.traces(&wanted).await?;
        for ((_, id, _), trace) in wanted.iter().zip(traces) {
            let absent = if trace.was_purged { "gone" } else { "unknown" };
            statuses.push(found.get(id).copied().unwrap_or(absent).to_string());
        }
        let body = message::CheckHandoverResponse { statuses, on, schedule_version, requested_by, audit: None };
        self.release_retention(admitted, body, Vec::new()).await
    }

    async fn delete_handover(&self, admitted: &Admitted, request: message::DeleteHandoverRequest) -> Change {
        check_reason(&request.reason)?;
        // The directory checks only the second person.
        if admitted.is_system() || !Viewer::of(self, admitted).sees_queues() {
            let text = "this needs a person with retention-manage at the operating agency";
            return Err(Refusal::new(RefusalCode::NotEntitled, text).into());
        }
        let (id, user) = (request_id(&request.request_id)?, &admitted.caller.user);
        let (entry, mut handover) = self.completed_handover(admitted, &request.digest).await?;
        let (collection, mut batch) = (Handover::collection(), Batch::default());
        let first = self.valid_request(admitted, &handover, Some(id)).await?;
        if !request.withdraw && first.is_some_and(|first| first.by != *user) {
            let order = handover_order(&request)?;
            batch.check(collection, &entry.key, Expect::Version(entry.version));
            // The copy is written before the order is checked, so it must never change what an earlier order deletes.
            // It includes the first person's request, which is used up once the purge exists.
            let key = Handover::order_key(id);
            let differs = |other: Handover| Handover { requested: handover.requested.clone(), ..other } != handover;
            let earlier = self.entries.get(collection, &key).await?;
            if earlier.as_ref().map(Entry::json::<Handover>).transpose()?.is_some_and(differs) {
                return Err(Invalid::new("request_id", "was already used for another handover".into()).into());
            }
            let expires = Some(admitted.at.after(KEPT_MS));
            batch.put_json(collection, &key, Expect::unchanged(earlier.as_ref()), &handover, expires)?;
            self.entries.write(batch, None, admitted.left()?).await?;
            return self.order_retention(DELETE, admitted, &request.request_id, order).await;
        }
        handover.requested = (!request.withdraw).then(|| Stamp { by: user.clone(), at: admitted.at });
        batch.put_json(collection, &entry.key, Expect::Version(entry.version), &handover, entry.expires)?;
        let content = format!("{} {}", request.digest, request.withdraw);
        let written = self.writer.write_entries_audited(admitted, DELETE.kind, id, content.as_bytes(), batch).await?;
        let change = Some(if request.withdraw { ChangeKind::Updated } else { ChangeKind::Submitted });
        change_answer(Outcome::Changed(Changed { version: 0, change, ..written }), Vec::new())
    }
}
