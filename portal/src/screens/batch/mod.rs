//! Batch vetting: upload a table, confirm its columns, screen it in steps, review the matches, download the report.

mod download;
mod job;
pub(super) mod reading;
mod results;
mod review;
mod screening;
mod upload;

use client::{rpc, v1};
use model::access::function::Function;
use serde_json::json;

use crate::web::{Cx, Error, Reply, Routes};
use job::Summary;

const NEEDS: &[Function] = &[Function::BatchVetting];

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/batch", NEEDS, |cx| index(cx, None))
        .upload("/batch", NEEDS, upload::create)
        .get("/batch/{job}", NEEDS, review::show)
        .get("/batch/{job}/columns", NEEDS, upload::columns)
        .upload("/batch/{job}/columns", NEEDS, upload::confirm)
        .upload("/batch/{job}/again", NEEDS, upload::again)
        .post("/batch/{job}/step", NEEDS, screening::step)
        .post("/batch/{job}/decide", NEEDS, review::decide)
        .upload("/batch/{job}/download", NEEDS, download::report)
        .post("/batch/{job}/delete", NEEDS, delete)
}

async fn index(cx: Cx, error: Option<Error>) -> Reply {
    let view = |info: &v1::JobInfo| {
        // An upload that broke off has no summary.
        let summary = serde_json::from_slice::<Summary>(&info.summary).ok().map(|summary| summary.view(&info.job));
        json!({ "id": info.job, "updated_at": info.updated_at, "bytes": info.bytes, "summary": summary })
    };
    let jobs = cx.client()?.list_jobs(v1::ListJobsRequest {}).await?.jobs;
    reading::page(&cx, "batch/index.html", json!({ "jobs": Vec::from_iter(jobs.iter().map(view)) }), error)
}

async fn delete(cx: Cx) -> Reply {
    cx.call(rpc::jobs::DELETE, json!({ "job": cx.param("job") })).await?;
    cx.done("/batch", "The job was deleted, with its file, results and decisions.")
}
