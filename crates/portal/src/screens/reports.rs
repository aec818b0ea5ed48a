//! Management reports on screen, on paper and as files.

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use client::{rpc, v1};
use model::access::function::Function;
use model::records::report::{Grouping, ReportKind};
use serde_json::{Value, json};
use table::OutputFormat;

use crate::report_file;
use crate::web::{Cx, Error, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/reports", &[Function::ManagementReport], index)
        .get("/reports/{report}", &[Function::ManagementReport], show)
        .post("/reports/{report}/download", &[Function::ManagementReport], download)
        .post("/reports/{report}/print", &[Function::Print], print)
}

fn kind_of(cx: &Cx) -> Result<ReportKind, Error> {
    ReportKind::from_code(cx.param("report")).ok_or_else(Error::not_found)
}

fn described(kind: ReportKind) -> Value {
    json!({ "code": kind, "title": kind.title(), "groupings": kind.groupings() })
}

async fn generate(cx: &Cx) -> Result<Value, Error> {
    let mut request = json!({ "report": kind_of(cx)? });
    for field in ["port", "first_day", "last_day", "by"] {
        request[field] = json!(cx.form().get(field));
    }
    cx.call(rpc::reports::GENERATE, request).await
}

async fn index(cx: Cx) -> Reply {
    cx.page("reports/index.html", json!({ "kinds": Vec::from_iter(ReportKind::ALL.iter().copied().map(described)) }))
}

async fn show(cx: Cx) -> Reply {
    let kind = described(kind_of(&cx)?);
    match generate(&cx).await {
        Ok(report) => cx.page("reports/report.html", json!({ "kind": kind, "report": report })),
        Err(error) => cx.page_with_error("reports/report.html", json!({ "kind": kind }), error),
    }
}

async fn print(cx: Cx) -> Reply {
    let report = generate(&cx).await?;
    let rows = report["rows"].as_array().filter(|_| report["by"] == Grouping::Lookout.code());
    let lookouts: Vec<&Value> = rows.into_iter().flatten().map(|row| &row["key"]).collect();
    let what = format!("report {}, receipt {}", kind_of(&cx)?, report["audit"]["receipt"].as_str().unwrap_or_default());
    let mut copy = cx.call(rpc::copies::PRINT, json!({ "what": what, "records": lookouts })).await?;
    for marking in ["level", "owners"] {
        copy[marking] = report[marking].clone();
    }
    cx.page("reports/print.html", json!({ "report": report, "copy": copy }))
}

async fn download(cx: Cx) -> Reply {
    let extension = cx.form().get("format");
    let (format, media_type) = match extension {
        "csv" => (OutputFormat::Csv, "text/csv; charset=utf-8"),
        "xlsx" => (OutputFormat::Xlsx, "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"),
        _ => return Err(Error::invalid("format", "must be xlsx or csv")),
    };
    let [port, first_day, last_day, by] =
        ["port", "first_day", "last_day", "by"].map(|it| cx.form().get(it).to_owned());
    let (report, saved_as) = (kind_of(&cx)?.to_string(), extension.to_owned());
    let request = v1::ManagementReportRequest { report, port, first_day, last_day, by, saved_as };
    let report = cx.client()?.management_report(request).await?;
    let flag = if report.incomplete.is_empty() { "" } else { "-incomplete" };
    let name = format!("attachment; filename=\"{}-{}{flag}.{extension}\"", report.report, report.last_day);
    let file = tokio::task::spawn_blocking(move || report_file::write(&report, format)).await;
    let file = file.map_err(Error::internal)?.map_err(Error::internal)?;
    Ok(([(CONTENT_TYPE, media_type.to_owned()), (CONTENT_DISPOSITION, name)], file).into_response())
}
