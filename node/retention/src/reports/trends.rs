//! The service Trends: reports by hour or lane, and the cases behind a report.

use model::access::function::Function;
use model::audit::event::EventKind;
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::services::requests::Call;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use crate::reports::ReportService;
use crate::reports::local::{LocalPeriod, LocalRows};

rpcs! { trends_server::Trends for ReportService, |service, admitted, call, it| {
    count as COUNT: Call::new("trend_count", EventKind::Report, Function::ManagementReport),
        audit [
            "report" = it.report.clone(), "port" = it.port.clone(), "first_day" = it.first_day.clone(),
            "last_day" = it.last_day.clone(), "by" = it.by.clone(), "saved_as" = it.saved_as.clone(),
        ]
        => service.run_local_report(admitted, it).await;
    list_cases: Call::new("trend_list_cases", EventKind::CaseView, Function::RecordList),
        audit [
            "report" = it.report.clone(), "port" = it.port.clone(), "first_day" = it.first_day.clone(),
            "last_day" = it.last_day.clone(), "by" = it.by.clone(), "row" = it.row.clone(),
            "page_token" = it.page_token.clone(),
        ]
        => service.cases_behind(admitted, it).await;
} }

impl ReportService {
    async fn run_local_report(
        &self,
        admitted: &Admitted,
        request: message::ManagementReportRequest,
    ) -> Reply<message::LocalReport> {
        let (period, query) = LocalPeriod::read(&request, admitted, self.case_reader.port_zones()?)?;
        let rows = Some(LocalRows::new(period.clone()));
        let (mut report, payload) = self.count_report(admitted, query, rows, &request.saved_as).await?;
        report.first_day = period.first.to_string();
        report.last_day = period.last.to_string();
        report.by = request.by.trim().to_owned();
        if !period.has_time_zone() {
            report.notes.insert(0, format!("Port {} has no time zone, so its times are in UTC.", period.port));
        }
        let body = message::LocalReport { report: Some(report), current_hour: period.hour(admitted.at), audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(COUNT.kind), payload)).await
    }
}
