//! The retention service. Orders are stored in the directory and carried out by `cluster::retention`.

mod accounts;
mod evidence;
mod holds;
mod preview;
mod sight;
pub(crate) mod status;

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload, ResultRef};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::RecordId;
use model::base::limits::COMMENT_CHARS_MAX;
use model::base::text::text;
use model::cluster::level::Level;
use model::command::Command;
use model::command::retention::order::{Order, OrderRetention};
use model::records::case::Day;
use model::records::record::Dataset;
use model::records::retention::Schedule;
use model::storage::Key;
use proto::convert::retention::{key_order, purge_order, term_order};
use proto::v1 as message;

use super::{Api, Call};
use crate::audit::{Answer, Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::records::survey::{Cursor, START, Survey};
use crate::runtime::error::ApiError;

const MANAGE: Need = Need::Function(Function::RetentionManage);
const HOLD: Need = Need::Function(Function::LegalHold);
const VIEW: EventKind = EventKind::RetentionView;

const SCHEDULE: Call = Call { name: "retention_schedule", kind: VIEW, need: Need::Session };
const SET_TERM: Call = Call { name: "retention_set_term", kind: EventKind::RetentionTerm, need: MANAGE };
const CHANGE_HOLD: Call = Call { name: "retention_hold", kind: EventKind::LegalHold, need: HOLD };
const HOLDS: Call = Call { name: "retention_holds", kind: VIEW, need: HOLD };
const PREVIEW: Call = Call { name: "retention_preview", kind: VIEW, need: MANAGE };
const START_PURGE: Call = Call { name: "retention_purge", kind: EventKind::PurgeOrder, need: MANAGE };
const STOP_PURGE: Call = Call { name: "retention_stop", kind: EventKind::PurgeOrder, need: MANAGE };
const CERTIFICATES: Call = Call { name: "retention_certificates", kind: VIEW, need: MANAGE };
const KEYS: Call = Call { name: "retention_keys", kind: VIEW, need: MANAGE };
const DESTROY_KEY: Call = Call { name: "retention_destroy_key", kind: EventKind::KeyDestruction, need: MANAGE };

type Result<T> = std::result::Result<T, ApiError>;
type Change = Result<Released<message::ChangeResponse>>;

fn check_reason(reason: &str) -> Result<()> {
    Ok(text("reason", reason, COMMENT_CHARS_MAX, false)?)
}

impl Api {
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
        self.change_powers(call, admitted, request, |event| Command::OrderRetention(OrderRetention { order, event }))
            .await
    }

    /// The schedule in force, or an error below the feature level of retention.
    async fn current_schedule(&self, admitted: &Admitted) -> Result<Schedule> {
        let (level, schedule) = self.directory(admitted, |state| Ok((state.level()?, state.schedule()?))).await?;
        if level < Level::CASES {
            let text = format!("retention needs feature level {}, and the cluster is at {level}", Level::CASES);
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        Ok(schedule)
    }

    /// A survey of all acknowledged records.
    async fn retention_survey(&self, admitted: &Admitted, on: Day) -> Result<Survey> {
        let schedule = self.current_schedule(admitted).await?;
        Ok(Survey { routing: self.current(admitted).await?, records: self.0.records.clone(), schedule, on })
    }

    /// Runs a scan off the threads that serve lanes.
    async fn run_survey<T: Send + 'static>(&self, scan: impl Future<Output = Result<T>> + Send + 'static) -> Result<T> {
        let scanned = self.0.work.drive(Box::pin(scan)).await;
        scanned.ok_or_else(|| ApiError::Internal("a retention scan panicked".into()))?
    }

    fn survey_cursor(&self, token: &str) -> Result<Cursor> {
        let read = |bytes: Vec<u8>| <(Dataset, RecordId)>::read(&mut bytes.as_slice());
        let cursor = if token.is_empty() { Some(START) } else { self.0.records.place_of(token).and_then(read) };
        Ok(cursor.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?)
    }

    fn survey_token(&self, next: Option<Cursor>) -> Result<String> {
        let (Some(next), mut bytes) = (next, Vec::new()) else { return Ok(String::new()) };
        next.write(&mut bytes);
        self.0.records.place_token(&bytes)
    }

    async fn release_retention<T: Answer>(
        &self,
        admitted: &Admitted,
        body: T,
        results: Vec<ResultRef>,
    ) -> Result<Released<T>> {
        let payload = EventPayload { results, ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(VIEW), payload)).await
    }
}

serve! {
    retention_server::Retention {
        get_schedule: SCHEDULE => show_schedule,
        set_term: SET_TERM => order_term,
        change_hold: CHANGE_HOLD => change_legal_hold,
        list_holds: HOLDS => list_legal_holds,
        preview: PREVIEW => preview_purge,
        start_purge: START_PURGE => order_purge,
        stop_purge: STOP_PURGE => order_stop,
        list_certificates: CERTIFICATES => list_purges,
        list_keys: KEYS => list_expired_keys,
        destroy_key: DESTROY_KEY => order_destruction,
    }
}
