//! Management reports on screen, on paper and as files, and the cases behind them.

mod chart;
mod choice;
mod rows;

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use client::rpc;
use model::access::function::Function;
use model::access::reference::TableName;
use model::records::report::{Grouping, ReportKind};
use serde_json::{Value, json};
use table::OutputFormat;

use self::choice::Choice;
use super::cases::after_upgrade;
use super::print::meaning;
use super::records::{items, require, text};
use crate::report_file;
use crate::web::{Cx, Error, Reply, Routes};

const REPORT: &str = "reports/report.html";
const CASES: &str = "reports/cases.html";
const PAGE_SIZE: u32 = 25;

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/reports", &[Function::ManagementReport], index)
        .get("/reports/{report}", &[Function::ManagementReport], show)
        .post("/reports/{report}/download", &[Function::ManagementReport], download)
        .post("/reports/{report}/print", &[Function::Print], print)
        // Under `/cases`, so that the list is audited with the purpose of other lists of cases.
        .get("/cases/behind/{report}", &[Function::ManagementReport], cases)
}

/// A report with what its page and its printout show.
async fn generate(cx: &Cx, choice: &Choice, with_links: bool) -> Result<Value, Error> {
    let (mut report, unfinished) = if choice.is_local() {
        let mut answer = cx.call(rpc::trends::COUNT, choice.request()).await.map_err(after_upgrade)?;
        let mut report = answer["report"].take();
        report["audit"] = answer["audit"].take();
        (report, text(&answer["current_hour"]).to_owned())
    } else {
        let report = cx.call(rpc::reports::GENERATE, choice.request()).await?;
        let now = text(&report["at"]).to_owned();
        (report, now)
    };
    let port_name = meaning(cx, TableName::Ports, text(&report["port"])).await;
    report["port_name"] = json!(port_name);
    report["is_local"] = json!(choice.is_local());
    report["grouping"] = json!(choice::noun(&choice.by));
    rows::describe(&mut report, choice.kind, with_links);
    report["charts"] = chart::all(&report, &unfinished);
    Ok(report)
}

async fn index(cx: Cx) -> Reply {
    let kinds = ReportKind::ALL.iter().map(|kind| json!({ "code": kind, "title": kind.title() }));
    cx.page("reports/index.html", json!({ "kinds": Vec::from_iter(kinds) }))
}

async fn show(cx: Cx) -> Reply {
    let choice = Choice::of(&cx)?;
    let mut values = choice.frame();
    match generate(&cx, &choice, cx.may(Function::RecordList)).await {
        Ok(report) => {
            values["form"] = json!({});
            values["report"] = report;
            cx.page(REPORT, values)
        }
        Err(error) => cx.page_with_error(REPORT, values, error),
    }
}

async fn cases(cx: Cx) -> Reply {
    require(&cx, Function::RecordList)?;
    let (choice, row) = (Choice::of(&cx)?, cx.form().get("row"));
    let (mut values, mut request) = (choice.frame(), choice.request());
    request["row"] = json!(row);
    request["page_size"] = json!(PAGE_SIZE);
    request["page_token"] = json!(cx.form().get("page"));
    values["area"] = json!("reports");
    match cx.call(rpc::trends::LIST_CASES, request).await {
        Ok(found) => values["found"] = found,
        Err(error) => return cx.page_with_error(CASES, values, after_upgrade(error)),
    }
    let is_by_port = choice.by == Grouping::Port.code() && !row.is_empty();
    let port = if is_by_port { row } else { choice.port.as_str() };
    let port_name = meaning(&cx, TableName::Ports, port).await;
    values["port"] = json!({ "code": port, "name": port_name });
    values["row_name"] = json!(if is_by_port { String::new() } else { rows::name(&choice.by, row) });
    cx.page(CASES, values)
}

async fn print(cx: Cx) -> Reply {
    let choice = Choice::of(&cx)?;
    let report = generate(&cx, &choice, false).await?;
    let names_lookouts = report["by"] == Grouping::Lookout.code();
    let lookouts = Vec::from_iter(items(&report["rows"]).iter().filter(|_| names_lookouts).map(|row| &row["key"]));
    let what = format!("report {}, receipt {}", choice.kind, text(&report["audit"]["receipt"]));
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
    let (choice, client) = (Choice::of(&cx)?, cx.client()?);
    let report = if choice.is_local() {
        let answer = client.local_report(choice.saved_as(extension)).await?;
        let mut report = answer.report.unwrap_or_default();
        report.audit = answer.audit;
        report
    } else {
        client.management_report(choice.saved_as(extension)).await?
    };
    let flag = if report.incomplete.is_empty() { "" } else { "-incomplete" };
    let name = format!("attachment; filename=\"{}-{}{flag}.{extension}\"", report.report, report.last_day);
    let file = tokio::task::spawn_blocking(move || report_file::write(&report, format)).await;
    let file = file.map_err(Error::internal)?.map_err(Error::internal)?;
    Ok(([(CONTENT_TYPE, media_type.to_owned()), (CONTENT_DISPOSITION, name)], file).into_response())
}
