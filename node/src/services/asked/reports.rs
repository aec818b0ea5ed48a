//! What the audit log keeps of the requests of `reports.proto`.

use model::audit::event::Term;
use proto::v1;

use super::{Asked, stated};

asked! {
    ManagementReportRequest(it) => [
        "report" = it.report.clone(), "port" = it.port.clone(), "first_day" = it.first_day.clone(),
        "last_day" = it.last_day.clone(), "by" = it.by.clone(), "saved_as" = it.saved_as.clone(),
    ],
}
