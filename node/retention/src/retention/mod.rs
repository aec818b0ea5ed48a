//! The retention service. Orders are stored in the directory and carried out by `cluster::retention`.

pub(crate) mod accounts;
pub(crate) mod evidence;
pub(crate) mod handovers;
pub(crate) mod holds;
pub(crate) mod items;
pub(crate) mod preview;
pub(crate) mod status;
pub(crate) mod visibility;

use model::storage::Key;
use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload, ResultRef};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::RecordId;
use model::base::limits::COMMENT_CHARS_MAX;
use model::base::text::text;
use model::cluster::feature::Feature;
use model::command::Command;
use model::command::retention::order::{Order, OrderRetention};
use model::records::case::Day;
use model::records::record::Dataset;
use model::records::retention::Schedule;
use node_core::audit::{Answer, Released, Unreleased};
use node_core::gate::{Admitted, Gate, Need};
use node_core::records::Records;
use node_core::records::entries::Entries;
use node_core::records::store::RecordStore;
use node_core::records::survey::{Cursor, START, Survey};
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::runtime::error::ApiError;
use node_core::services::reading::RecordReader;
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use proto::convert::retention::{key_order, purge_order, term_order};
use proto::v1 as message;
use raft::groups::Groups;

const MANAGE: Need = Need::Function(Function::RetentionManage);
const HOLD: Need = Need::Function(Function::LegalHold);
const VIEW: EventKind = EventKind::RetentionView;

type Result<T> = std::result::Result<T, ApiError>;

type Change = Result<Released<message::ChangeResponse>>;

fn check_reason(reason: &str) -> Result<()> {
    Ok(text("reason", reason, COMMENT_CHARS_MAX, false)?)
}

/// Serves retention schedules and holds.
#[derive(Clone)]
pub struct RetentionService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) entries: Entries,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
}

rpcs! { retention_server::Retention for RetentionService, |service, admitted, call, it| {
    get_schedule: Call { name: "retention_schedule", kind: VIEW, need: Need::Session },
        audit ["operation" = "schedule".into(), "version" = number(it.version)]
        => service.show_schedule(admitted, it).await;
    set_term as SET_TERM: Call { name: "retention_set_term", kind: EventKind::RetentionTerm, need: MANAGE },
        audit [
            "class" = it.class.clone(),
            "owner" = it.owner.clone(),
            "years" = it.years.to_string(),
            "days" = number(it.days),
            "reason" = it.reason.clone(),
        ]
        => service.order_term(admitted, it).await;
    change_hold as CHANGE_HOLD: Call { name: "retention_hold", kind: EventKind::LegalHold, need: HOLD },
        audit [
            "id" = it.record.trim().into(),
            "matter" = it.matter.clone(),
            "step" = if it.release { "release" } else { "place" }.into(),
            "reason" = it.reason.clone(),
        ]
        => service.change_legal_hold(admitted, it).await;
    list_holds: Call { name: "retention_holds", kind: VIEW, need: HOLD },
        audit ["operation" = "holds".into(), "id" = it.record.trim().into(), "matter" = it.matter.clone()]
        => service.list_legal_holds(admitted, it).await;
    preview: Call { name: "retention_preview", kind: VIEW, need: MANAGE },
        audit ["operation" = "preview".into(), "on" = it.on.clone(), "classes" = it.classes.join(" ")]
        => service.preview_purge(admitted, it).await;
    start_purge as START_PURGE: Call { name: "retention_purge", kind: EventKind::PurgeOrder, need: MANAGE },
        audit [
            "on" = it.on.clone(),
            "schedule_version" = number(it.schedule_version),
            "classes" = it.classes.join(" "),
            "reason" = it.reason.clone(),
        ]
        => service.order_purge(admitted, it).await;
    stop_purge as STOP_PURGE: Call { name: "retention_stop", kind: EventKind::PurgeOrder, need: MANAGE },
        audit ["step" = "stop".into(), "purge" = number(it.number)]
        => service.order_stop(admitted, it).await;
    list_certificates: Call { name: "retention_certificates", kind: VIEW, need: MANAGE },
        audit ["operation" = "certificates".into(), "up_to" = number(it.up_to)]
        => service.list_purges(admitted, it).await;
    list_keys: Call { name: "retention_keys", kind: VIEW, need: MANAGE },
        audit ["operation" = "keys".into()]
        => service.list_expired_keys(admitted, it).await;
    destroy_key as DESTROY_KEY: Call { name: "retention_destroy_key", kind: EventKind::KeyDestruction, need: MANAGE },
        audit [
            "key" = number(it.key),
            "step" = if it.withdraw { "withdraw" } else { "destroy" }.into(),
            "reason" = it.reason.clone(),
        ]
        => service.order_destruction(admitted, it).await;
} }

impl RetentionService {
    async fn order_term(&self, admitted: &Admitted, request: message::SetTermRequest) -> Change {
        check_reason(&request.reason)?;
        self.order_retention(SET_TERM, admitted, &request.request_id, term_order(&request)?).await
    }

    async fn order_purge(&self, admitted: &Admitted, request: message::StartPurgeRequest) -> Change {
        check_reason(&request.reason)?;
        self.order_retention(START_PURGE, admitted, &request.request_id, purge_order(&request)?).await
    }

    async fn order_stop(&self, admitted: &Admitted, request: message::StopPurgeRequest) -> Change {
        self.order_retention(STOP_PURGE, admitted, &request.request_id, Order::StopPurge(request.number)).await
    }

    async fn order_destruction(&self, admitted: &Admitted, request: message::DestroyKeyRequest) -> Change {
        check_reason(&request.reason)?;
        if !request.withdraw {
            self.refuse_needed_evidence(admitted, request.key).await?;
        }
        self.order_retention(DESTROY_KEY, admitted, &request.request_id, key_order(&request)).await
    }

    async fn order_retention(&self, call: Call, admitted: &Admitted, request: &str, order: Order) -> Change {
        self.writer
            .change_privileges(call, admitted, request, |event| {
                Command::OrderRetention(OrderRetention { order, event })
            })
            .await
    }

    /// The schedule in force, or an error below the feature level of retention.
    async fn current_schedule(&self, admitted: &Admitted) -> Result<Schedule> {
        let (level, schedule) =
            self.shards.directory(admitted, |state| Ok((state.level()?, state.schedule()?))).await?;
        if !level.has(Feature::Retention) {
            let text =
                format!("retention needs feature level {}, and the cluster is at {level}", Feature::Retention.level());
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        Ok(schedule)
    }

    /// A survey of all acknowledged records.
    async fn retention_survey(&self, admitted: &Admitted, on: Day) -> Result<Survey> {
        let schedule = self.current_schedule(admitted).await?;
        Ok(Survey { routing: self.shards.current(admitted).await?, records: self.records.clone(), schedule, on })
    }

    /// Runs a scan off the threads that serve lanes.
    async fn run_survey<T: Send + 'static>(&self, scan: impl Future<Output = Result<T>> + Send + 'static) -> Result<T> {
        let scanned = self.work.drive(Box::pin(scan)).await;
        scanned.ok_or_else(|| ApiError::Internal("a retention scan panicked".into()))?
    }

    fn survey_cursor(&self, token: &str) -> Result<Cursor> {
        let read = |bytes: Vec<u8>| <(Dataset, RecordId)>::read(&mut bytes.as_slice());
        let cursor = if token.is_empty() { Some(START) } else { self.records.decrypt_page_token(token).and_then(read) };
        Ok(cursor.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?)
    }

    fn survey_token(&self, next: Option<Cursor>) -> Result<String> {
        let (Some(next), mut bytes) = (next, Vec::new()) else { return Ok(String::new()) };
        next.write(&mut bytes);
        self.records.encrypt_page_token(&bytes)
    }

    async fn release_retention<T: Answer>(
        &self,
        admitted: &Admitted,
        body: T,
        results: Vec<ResultRef>,
    ) -> Result<Released<T>> {
        let payload = EventPayload { results, ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(VIEW), payload)).await
    }
}
