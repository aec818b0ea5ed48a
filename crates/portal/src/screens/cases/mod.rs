//! Case records of every kind. Their forms are tables in `templates/cases`, whose inputs are named by API path.

mod access;
mod case;
mod chip;
mod correction;
mod create;
mod documents;
mod draft;
mod findings;
mod lists;
mod page;
mod party;
mod step;
mod timeline;

use axum::http::StatusCode;
use model::access::function::Function;

use crate::web::{Cx, Error, Routes};
pub use case::{Case, Frame, details};
pub use correction::Correction;
pub use page::Part;

pub fn routes(routes: Routes) -> Routes {
    use Function::*;
    routes
        .get("/secondary", &[SecondaryInspect, CaseApprove], lists::queue)
        .get("/secondary/escalations", &[SecondaryInspect, CaseApprove], lists::escalations)
        .get("/secondary/{id}", &[SecondaryInspect], page::show)
        .post("/secondary/{id}", &[SecondaryInspect], step::submit)
        .upload("/secondary/{id}/chip-photograph", &[CrossingRecord], chip::attach)
        .get("/secondary/{id}/new/{kind}", &[CaseWrite], create::show)
        .post("/secondary/{id}/new/{kind}", &[CaseWrite], create::submit)
        .get("/cases", &[RecordList, CaseWrite], lists::cases)
        .post("/cases", &[RecordList], lists::by_number)
        .get("/cases/new/{kind}", &[CaseWrite, RedressCase], create::show)
        .post("/cases/new/{kind}", &[CaseWrite, RedressCase], create::submit)
        .get("/cases/{id}", &[RecordView], page::show)
        .post("/cases/{id}", &[RecordView], step::submit)
        .upload("/cases/{id}/chip-photograph", &[CrossingRecord], chip::attach)
        .get("/cases/{id}/new/{kind}", &[CaseWrite, RedressCase], create::show)
        .post("/cases/{id}/new/{kind}", &[CaseWrite, RedressCase], create::submit)
        .get("/cases/{id}/records", &[RedressCase], access::show)
        .post("/cases/{id}/records", &[RedressCase], access::submit)
        .get("/cases/{id}/documents", &[RedressCase], documents::show)
        .upload("/cases/{id}/documents", &[RedressCase], documents::attach)
        .post("/cases/{id}/documents/{image}/detach", &[RedressCase], documents::detach)
        .get("/redress", &[RedressCase], lists::backlog)
        .get("/redress/fact-sheet", &[], |cx: Cx| async move { cx.page("cases/fact_sheet.html", ()) })
        .get("/timeline", &[SubjectQuery], timeline::show)
        .post("/timeline", &[SubjectQuery], timeline::submit)
}

/// Explains the refusal of a call that a node of an earlier release does not have.
pub fn after_upgrade(error: Error) -> Error {
    match error {
        Error::Api(error) if error.is_unknown_call() => Error::Http(
            StatusCode::SERVICE_UNAVAILABLE,
            "This is available once every node of the cluster has been upgraded.".into(),
        ),
        error => error,
    }
}
