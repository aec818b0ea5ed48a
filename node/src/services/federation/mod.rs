//! Federated queries. A node authorises, audits and queues them; a gateway calls the partners and posts their answers.

mod ask;
mod confirm;
mod consult;
mod encounter;
mod follow;
mod partners;
mod personnel;
mod read;
mod relay;
mod repeat;
mod result;
mod stored;
mod subjects;

use std::sync::Mutex;
use std::time::Duration;

use model::access::function::Function::{self, InterfaceExchange, NcicQuery, StandingRecord};
use model::audit::event::{EventKind, Term};
use model::base::error::{Refusal, RefusalCode};
use proto::federation::WAIT_MS_MAX;
use proto::v1 as message;
use tokio::sync::Semaphore;

pub(super) use self::consult::{Consultation, flag_of_hit, unchecked};
pub(super) use self::encounter::PartnerFindings;
pub(super) use self::follow::NOT_FOR_SYSTEMS;
use super::v1::federation_server::{get, record_verification};
use super::{Api, Call};
use crate::gate::Need;
use crate::runtime::error::ApiError;

/// Users' calls that wait for partners at a time. Further calls return what has arrived.
const WAITING_MAX: usize = 4_096;

const ASK: Call = call("federation_ask", EventKind::FederatedQuery, NcicQuery);
const GET: Call = call("federation_get", EventKind::FederatedView, NcicQuery);
const FOLLOW: Call = call("federation_follow", EventKind::FederatedView, NcicQuery);
const CONFIRM: Call = call("federation_confirm", EventKind::HitConfirmation, NcicQuery);
const ASK_PERSONNEL: Call = call("federation_ask_personnel", EventKind::PersonnelQuery, StandingRecord);
const VERIFY: Call = call("federation_record_verification", EventKind::PersonnelWrite, StandingRecord);
const TAKE: Call = call("federation_take", EventKind::FederatedRelay, InterfaceExchange);
const ANSWER: Call = call("federation_answer", EventKind::FederatedRelay, InterfaceExchange);

const fn call(name: &'static str, kind: EventKind, function: Function) -> Call {
    Call { name, kind, need: Need::Function(function) }
}

/// What a node keeps in memory for federated queries.
pub struct FederationState {
    waiting: Semaphore,
    unfinished: repeat::Unfinished,
    /// The partners, as of a position of the directory. Every lane query needs them.
    declared: Mutex<(u64, message::PartnerCoverage)>,
}

impl Default for FederationState {
    fn default() -> Self {
        Self { waiting: Semaphore::new(WAITING_MAX), unfinished: Default::default(), declared: Mutex::default() }
    }
}

fn term(field: &str, value: impl ToString) -> Term {
    Term { field: field.into(), value: value.to_string() }
}

fn wrong_state(text: &str) -> ApiError {
    Refusal::new(RefusalCode::WrongState, text).into()
}

fn wait_of(wait_ms: u32) -> Duration {
    Duration::from_millis(wait_ms.min(WAIT_MS_MAX).into())
}

serve! {
    federation_server::Federation {
        ask: ASK => ask_partners,
        follow: FOLLOW => follow_partners,
        confirm: CONFIRM => confirm_partner_hit,
        ask_personnel: ASK_PERSONNEL => ask_personnel_system,
    }

    async fn get(&self, request: get::Takes) -> get::Gives {
        let (caller, it) = (self.waiting_caller(&request), request.get_ref());
        self.wait_for_partners(caller, &it.id, it.seen, wait_of(it.wait_ms)).await;
        self.serve(GET, request, async |by, it| self.federated_result(by, it).await).await
    }

    async fn record_verification(&self, request: record_verification::Takes) -> record_verification::Gives {
        self.wait_for_partners(self.waiting_caller(&request), &request.get_ref().id, 0, Duration::MAX).await;
        self.serve(VERIFY, request, async |by, it| self.file_verification(by, it).await).await
    }
}

serve! {
    federation_relay_server::FederationRelay {
        take: TAKE => take_partner_tasks,
        answer: ANSWER => answer_partner_task,
    }
}
