//! The events of a search as a spreadsheet. The node records each page that is read for it as a download.

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use table::{OutputFormat, Value, Writer};

use super::events::{Events, Limits, PURPOSE, Query, Row};
use crate::web::labels::label;
use crate::web::{Cx, Error, LocalTime, Reply};

pub const ROWS_MAX: usize = 5_000;
const CALLS_MAX: usize = 20;
const COLUMNS: [(&str, u16); 12] = [
    ("Time", 24),
    ("Time (UTC)", 25),
    ("User", 18),
    ("Agency", 10),
    ("Port", 8),
    ("Purpose", 16),
    ("Action", 32),
    ("About", 32),
    ("Result", 18),
    ("Details", 70),
    ("Receipt", 66),
    ("Remarks", 70),
];

pub async fn file(cx: Cx) -> Reply {
    let extension = cx.form().get("format");
    let (format, media_type) = cx.form().download_format()?;
    let query: Query = cx.unseal(PURPOSE, cx.form().get("q"))?;
    let events = query.read(&cx, Limits { rows: ROWS_MAX, calls: CALLS_MAX }, extension).await?;
    let (time, now, user) = (cx.local_time(), cx.now().rfc3339(), cx.session()?.user);
    let flag = if events.next.is_empty() && !events.has_gap { "" } else { "-incomplete" };
    let name = format!("attachment; filename=\"audit-{}{flag}.{extension}\"", time.day(&now));
    let origin = format!("Downloaded by {user} on {}.", time.show(&now));
    let file = tokio::task::spawn_blocking(move || write(&events, &time, &origin, format)).await;
    let file = file.map_err(Error::internal)?.map_err(Error::internal)?;
    Ok(([(CONTENT_TYPE, media_type.to_owned()), (CONTENT_DISPOSITION, name)], file).into_response())
}

/// One rectangular table. The remarks of its last row say whether it is complete.
fn write(events: &Events, time: &LocalTime, origin: &str, format: OutputFormat) -> Result<Vec<u8>, table::Error> {
    let mut writer = Writer::new(Vec::new(), format, &COLUMNS.map(|(title, width)| (title.to_owned(), width)))?;
    for row in &events.rows {
        let cells = cells(row, time);
        writer.push(cells.iter().map(|cell| Value::Text(cell)))?;
    }
    let mut last = [""; COLUMNS.len()];
    let remarks = remarks(events, origin);
    last[COLUMNS.len() - 1] = &remarks;
    writer.push(last.map(Value::Text))?;
    writer.finish()
}

fn cells(row: &Row, time: &LocalTime) -> [String; COLUMNS.len()] {
    let summary = &row.summary;
    let facts = summary.facts.iter().map(|fact| format!("{}: {}", fact.label, fact.value));
    let details = Vec::from_iter(Some(summary.reason.clone()).filter(|it| !it.is_empty()).into_iter().chain(facts));
    let remarks = [row.offline.then_some("Answered offline."), row.repeated.then_some("Repeats another event.")];
    [
        time.show_seconds(&row.at),
        row.at.clone(),
        row.user.clone(),
        row.agency.clone(),
        row.port.clone(),
        label(&row.purpose),
        summary.action.clone(),
        summary.subject.clone(),
        summary.result.clone(),
        details.join(" | "),
        row.receipt.clone(),
        Vec::from_iter(remarks.into_iter().flatten()).join(" "),
    ]
}

fn remarks(events: &Events, origin: &str) -> String {
    let mut remarks = String::new();
    if !events.next.is_empty() {
        remarks += "Incomplete: older events may match. Download an earlier or shorter period for them. ";
    }
    if events.has_gap {
        remarks += "Incomplete: a part of the audit log did not answer. ";
    }
    let scope = "Results count only the records that this user may see. For official use only.";
    format!("{remarks}{origin} {scope} Audit receipt {}", events.receipt)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::screens::audit::summary::Summary;

    #[test]
    fn a_file_keeps_text_as_text_and_says_that_it_is_incomplete() {
        let time = LocalTime::in_zone("America/Denver");
        let event = json!({ "kind": "query", "verdict": "answered", "terms": [{ "field": "name", "value": "=1+1" }] });
        let event: client::v1::AuditEvent = serde_json::from_value(event).expect("an event");
        let row = Row {
            at: "2027-01-15T03:15:09.120Z".into(),
            user: "@lee".into(),
            agency: "CBP".into(),
            port: "0401".into(),
            purpose: "primary".into(),
            session: String::new(),
            verdict: "answered".into(),
            receipt: "ab".into(),
            offline: false,
            repeated: false,
            summary: Summary::of(&event, false, &time),
        };
        let events = Events { rows: vec![row], next: vec![7], ..Events::default() };
        let file = write(&events, &time, "", OutputFormat::Csv).expect("writes");
        let text = String::from_utf8(file).expect("UTF-8");
        let lines = Vec::from_iter(text.lines());
        assert_eq!(
            lines[1],
            "2027-01-14 20:15:09 MST,2027-01-15T03:15:09.120Z,'@lee,CBP,0401,Primary,Screened,'=1+1,\
             No finding that you can see,Name: =1+1,ab,"
        );
        assert!(lines[2].starts_with(",,,,,,,,,,,Incomplete: older events"), "{text}");
    }
}
