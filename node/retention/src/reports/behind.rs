//! Lists the cases behind a report or one of its rows. Each candidate is counted alone by the report's own rules, so
//! the list cannot disagree with the figures.

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::PortId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::case::Day;
use model::records::disposition::Disposition;
use model::records::report::{Grouping, Query, ReportKind, Sheet};
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::cases::page::Page;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::reading::audit_reference;
use node_core::services::requests::fields::given;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use crate::reports::cases::Candidates;
use crate::reports::local::{LocalPeriod, is_local, lane_of};
use crate::reports::{ReportService, Run};

/// A further condition that a case must meet, besides being counted by the report's query.
enum Filter<'a> {
    Any,
    /// It counts in this row of the query's grouping.
    Row(&'a str),
    Lane(&'a str),
    Mode(&'a str),
    Disposition(&'a str),
}

impl Filter<'_> {
    fn passes(&self, seen: &SeenCase) -> bool {
        match *self {
            Self::Any | Self::Row(_) => true,
            Self::Lane(lane) => lane_of(seen) == lane,
            Self::Mode(mode) => {
                !seen.result_only && seen.inspection().is_some_and(|it| it.crossing.mode.code() == mode)
            }
            Self::Disposition(disposition) => Disposition::of(disposition) == Disposition::Referred,
        }
    }
}

/// Narrows a query to one row, or says what else selects that row's cases.
fn narrow<'a>(query: &mut Query, row: Option<&'a str>) -> Result<Filter<'a>, Invalid> {
    let by = std::mem::replace(&mut query.by, Grouping::Port);
    let (first, last) = match (by, row) {
        (Grouping::Lookout, None) => return Err(Invalid::new("row", "is missing: choose a lookout".into())),
        (_, None) => return Ok(Filter::Any),
        (Grouping::Mode, Some(mode)) => return Ok(Filter::Mode(mode)),
        (Grouping::Disposition, Some(disposition)) => return Ok(Filter::Disposition(disposition)),
        (Grouping::Port, Some(port)) => {
            query.port.get_or_insert(PortId::new(port)?);
            return Ok(Filter::Row(port));
        }
        (Grouping::Day, Some(day)) => Day::read("row", day).map(|day| (day, day))?,
        (Grouping::Month, Some(month)) => {
            let first = Day::read("row", &format!("{month}-01"))
                .map_err(|_| Invalid::new("row", "expected a month, as YYYY-MM".into()))?;
            (first, Day(first.plus_months(1).0.saturating_sub(1)))
        }
        (_, Some(row)) => {
            query.by = by;
            return Ok(Filter::Row(row));
        }
    };
    (query.first, query.last) = (query.first.max(first), query.last.min(last));
    Ok(Filter::Any)
}

impl Run {
    /// Whether a case counts in a query, and passes the filter.
    async fn counts(&mut self, query: &Query, filter: &Filter<'_>, seen: &SeenCase) -> Result<bool, ApiError> {
        if !filter.passes(seen) {
            return Ok(false);
        }
        self.count_case(seen.clone()).await?;
        let rows = std::mem::replace(&mut self.sheet, Sheet::new(query.clone())).finish().rows;
        Ok(match filter {
            Filter::Row(row) => rows.iter().any(|(key, _)| key.as_str() == *row),
            _ => !rows.is_empty(),
        })
    }
}

impl ReportService {
    pub(super) async fn cases_behind(
        &self,
        admitted: &Admitted,
        request: message::ReportCasesRequest,
    ) -> Reply<message::ReportCasesResponse> {
        if !self.case_reader.can_use(admitted, Function::ManagementReport) {
            return Err(admitted.also_needs(Function::ManagementReport));
        }
        let message::ReportCasesRequest { report, port, first_day, last_day, by, row, page_size, page_token } = request;
        let (row, mut page) = (given(&row), Page::new(page_size)?);
        let (mut query, filter, period) = if is_local(&by) {
            let requested =
                message::ManagementReportRequest { report, port, first_day, last_day, by, ..Default::default() };
            let (period, query) = LocalPeriod::read(&requested, admitted, self.case_reader.port_zones()?)?;
            match row {
                None => (query, Filter::Any, Some(period)),
                Some(lane) if period.is_by_lane => (query, Filter::Lane(lane), Some(period)),
                Some(hour) => (query, Filter::Any, Some(period.narrowed(|at| period.hour(at) == hour))),
            }
        } else {
            let mut query = Query::read(&report, &by, &port, (&first_day, &last_day), Day::of(admitted.at))?;
            let filter = narrow(&mut query, row)?;
            (query, filter, None)
        };
        if query.kind == ReportKind::Traffic {
            query.kind = ReportKind::Referrals;
        }
        let Candidates { keys, created, .. } = Candidates::of(&query, period.as_ref());
        let mut run = Run::new(self, admitted, query.clone());
        let mut walk = self.case_reader.walk_cases(admitted, &keys, created);
        walk.after = self.case_reader.timed_place(&page_token)?.or(walk.after);
        self.store.catch_up(None, admitted.left()?).await?;
        let next = loop {
            let before = walk.after;
            let Some(row) = walk.next_row().await? else { break None };
            if walk.taken > LIST_LOOKED_AT_MAX {
                break before;
            }
            let Some(seen) = walk.open(row).await? else { continue };
            if !run.counts(&query, &filter, &seen).await? {
                continue;
            }
            if page.is_full() {
                break before;
            }
            let summary = self.case_reader.case_summary(admitted, &seen).await?;
            page.push(seen.header, seen.bytes, summary);
        };
        let results = page.headers.iter().map(|header| audit_reference(header.id, header.version)).collect();
        let payload = EventPayload { results, ..admitted.payload() };
        let next_page_token = self.case_reader.timed_token(next)?;
        let body = message::ReportCasesResponse { cases: page.rows, next_page_token, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(EventKind::CaseView), payload)).await
    }
}
