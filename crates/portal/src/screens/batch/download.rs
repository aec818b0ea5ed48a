//! The spreadsheet of a job, with its decisions.

use std::collections::BTreeSet;

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use client::{rpc, v1};
use model::base::limits::PAGE_MAX;

use super::job::Job;
use super::reading::with_files;
use super::results::{Filter, Row, records};
use crate::files::ReportRow;
use crate::web::{Cx, Reply};

const WITHHELD: &str = "the result is not shown, because it is stored with a record that you may no longer see";
const UNFINISHED: &str = "the job has not screened this row yet";

pub async fn report(cx: Cx) -> Reply {
    let extension = cx.form().get("format");
    let (format, media_type) = cx.form().download_format()?;
    let job = Job::open(&cx).await?;
    if job.summary.started_at.is_none() {
        return cx.redirect(&job.url());
    }
    let (mut rows, mut quoted, mut is_whole) = (Vec::new(), BTreeSet::new(), job.summary.is_finished());
    for (name, counts) in &job.summary.results {
        if let Some((part, _)) = job.results(name).await? {
            quoted.extend(records(&part));
            rows.extend(part.iter().map(Row::for_report));
        } else {
            rows.resize(rows.len() + counts.get(Filter::All), ReportRow::Missing(WITHHELD));
            is_whole = false;
        }
    }
    rows.resize(job.summary.rows(), ReportRow::Missing(UNFINISHED));

    let quoted = Vec::from_iter(quoted);
    // A report without matches is audited too.
    for start in (0..quoted.len().max(1)).step_by(PAGE_MAX) {
        let records = quoted[start..quoted.len().min(start + PAGE_MAX)].to_vec();
        cx.send(rpc::copies::DOWNLOAD, v1::CopyRequest { what: format!("job {}", job.id), records }).await?;
    }
    let (file, layout) = (job.file().await?, job.plan().await?.layout);
    let report = with_files(&cx, move |files| files.report(file, &layout, rows, format)).await?;
    let name = format!("vetting-{:.8}{}.{extension}", job.id, if is_whole { "" } else { "-incomplete" });
    Ok((
        [(CONTENT_TYPE, media_type.to_owned()), (CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\""))],
        report,
    )
        .into_response())
}
