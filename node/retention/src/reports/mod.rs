//! Management reports. A node computes one report at a time, off the threads that serve Raft and the lanes.

pub(crate) mod answer;
mod behind;
pub(crate) mod cases;
pub(crate) mod crossings;
mod local;
mod local_crossings;
mod trends;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::access::admit::{Hidden, Visible};
use model::access::function::Function;
use model::access::labels::Label;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::records::case::Day;
use model::records::record::{Dataset, RecordHeader, StoredRecord};
use model::records::report::{Query, ReportKind, Sheet};
use node_core::audit::Unreleased;
use node_core::gate::cut::Visibility;
use node_core::gate::{Admitted, Gate};
use node_core::records::Records;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::runtime::error::{ApiError, BUSY};
use node_core::services::cases::visibility::CaseReader;
use node_core::services::requests::{Call, Requests};
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;
use raft::groups::Groups;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use self::local::LocalRows;

/// Records that are read at a time.
const PAGE: usize = 1_000;
/// The time that is kept for auditing and sending a report that was cut short.
const RESERVE: Duration = Duration::from_secs(2);
const CUT_SHORT: &str = "Time ran out before all records were counted. Choose one port or a shorter period.";

/// A report in progress.
struct Run {
    service: ReportService,
    admitted: Admitted,
    abandoned: CancellationToken,
    reserve: Duration,
    sheet: Sheet,
    /// The rows of a report by hour or lane. `sheet` then gives only the total.
    local: Option<LocalRows>,
    /// The lookouts behind the matches so far; None if hidden or purged.
    lookouts: BTreeMap<RecordId, Option<RecordHeader>>,
    /// Notes for the caller. They must not depend on hidden records.
    notes: BTreeSet<String>,
    incomplete: Vec<String>,
}

/// Serves management reports.
#[derive(Clone)]
pub struct ReportService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) work: Work,
    pub(crate) stopping: CancellationToken,
    pub(crate) requests: Arc<Requests>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) permits: Arc<Semaphore>,
}

rpcs! { reports_server::Reports for ReportService, |service, admitted, call, it| {
    generate as GENERATE: Call::new("report_generate", EventKind::Report, Function::ManagementReport),
        audit [
            "report" = it.report.clone(), "port" = it.port.clone(), "first_day" = it.first_day.clone(),
            "last_day" = it.last_day.clone(), "by" = it.by.clone(), "saved_as" = it.saved_as.clone(),
        ]
        => service.run_report(admitted, it).await;
} }

impl ReportService {
    async fn run_report(
        &self,
        admitted: &Admitted,
        request: message::ManagementReportRequest,
    ) -> Reply<message::ManagementReport> {
        let message::ManagementReportRequest { report, port, first_day, last_day, by, saved_as } = request;
        let query = Query::read(&report, &by, &port, (&first_day, &last_day), Day::of(admitted.at))?;
        let (body, payload) = self.count_report(admitted, query, None, &saved_as).await?;
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(GENERATE.kind), payload)).await
    }

    async fn count_report(
        &self,
        admitted: &Admitted,
        query: Query,
        local: Option<LocalRows>,
        saved_as: &str,
    ) -> Result<(message::ManagementReport, EventPayload), ApiError> {
        if !["", "csv", "xlsx"].contains(&saved_as) {
            return Err(Invalid::new("saved_as", "must be csv or xlsx".into()).into());
        }
        if !self.groups.get(GroupId::Directory)?.read(|state| state.level())?.has(Feature::Reports) {
            let reason = format!(
                "needs feature level {}: finish the upgrade (`portcullis cluster upgrade`)",
                Feature::Reports.level()
            );
            return Err(Invalid::new("report", reason).into());
        }
        // A node that is cut off must fail early, so that the client has time to try another node.
        self.store.catch_up(None, admitted.left()?.min(RESERVE)).await?;
        // Fail at once if another report is running: a waiting report would hold an admission permit, which a lane may
        // need.
        let permit = self.permits.clone().try_acquire_owned().map_err(|_| ApiError::Overloaded { again: BUSY })?;
        let abandoned = self.stopping.child_token();
        let _abandon_on_drop = abandoned.clone().drop_guard();
        let reserve = RESERVE.min(admitted.left()? / 2);
        let mut run = Run { abandoned, reserve, local, ..Run::new(self, admitted, query) };
        let work = async move {
            let _permit = permit;
            match run.count().await {
                Err(ApiError::Deadline) => run.incomplete.push(CUT_SHORT.into()),
                counted => counted?,
            }
            run.answer()
        };
        let done = self.work.drive(Box::pin(work)).await;
        done.unwrap_or_else(|| Err(ApiError::Internal("a report panicked".into())))
    }
}

impl Run {
    fn new(service: &ReportService, admitted: &Admitted, query: Query) -> Self {
        Self {
            service: service.clone(),
            admitted: admitted.clone(),
            abandoned: CancellationToken::new(),
            reserve: Duration::ZERO,
            sheet: Sheet::new(query),
            local: None,
            lookouts: BTreeMap::new(),
            notes: BTreeSet::new(),
            incomplete: Vec::new(),
        }
    }

    /// Counts something that happened at a time and lane.
    fn add(&mut self, at: UnixMillis, lane: &str, count: impl Fn(&mut Sheet)) {
        count(&mut self.sheet);
        if let Some(local) = &mut self.local {
            count(local.sheet(at, lane, &self.sheet.query));
        }
    }

    async fn count(&mut self) -> Result<(), ApiError> {
        let kind = self.sheet.query.kind;
        if matches!(kind, ReportKind::Traffic | ReportKind::Referrals) {
            self.count_crossings().await?;
        }
        if kind == ReportKind::Traffic { Ok(()) } else { self.count_cases().await }
    }

    /// Fails with `Deadline` when counting must stop.
    fn in_time(&self) -> Result<(), ApiError> {
        if self.abandoned.is_cancelled() {
            return Err(ApiError::Overloaded { again: BUSY });
        }
        if self.admitted.left()? > self.reserve { Ok(()) } else { Err(ApiError::Deadline) }
    }

    /// Whether the caller has access to a dataset. If not, the report says so.
    fn can_read_dataset(&mut self, dataset: Dataset) -> bool {
        let Visibility::Gated { grants, .. } = &self.admitted.visibility else { return true };
        let has_access = grants.datasets().contains(&Label::Dataset(dataset));
        if !has_access {
            self.notes.insert(format!("Your account lacks the dataset {dataset}, so none of its records are counted."));
        }
        has_access
    }

    fn visible(&self, record: StoredRecord) -> Option<StoredRecord> {
        self.admitted.visibility.admit(Hidden::new(record)).ok().map(Visible::into_inner)
    }
}
