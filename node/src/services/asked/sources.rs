//! The audit terms of requests about sources.

use model::audit::event::Term;
use proto::v1;
use proto::v1::preview_request::Step;

use super::{Asked, number, stated};

asked! {
    ListSourcesRequest(it) => ["operation" = "source_list".into(), "after" = it.after.clone()],
    ConfigureSourceRequest(it) => [
        "source" = it.source.clone(),
        "urls" = if it.clear_urls && it.urls.is_empty() { "none".into() } else { it.urls.join(" ") },
        "max_age_hours" = it.max_age_hours.map(|hours| hours.to_string()).unwrap_or_default(),
    ],
    RecordRefreshRequest(it) => [
        "source" = it.source.clone(),
        "refresh" = if it.error.is_empty() { "succeeded".into() } else { it.error.clone() },
    ],
    SetSourceLimitRequest(it) => ["source" = it.source.clone(), "limit_percent" = it.percent.to_string()],
    ReviewImportRequest(it) => [
        "source" = it.source.clone(),
        "import" = it.import_id.clone(),
        "harmed" = number(it.harmed),
        "review" = if it.approve { "approve" } else { "reject" }.into(),
    ],
    UndoImportRequest(it) => [
        "step" = if it.run == 0 { "preview undo" } else { "undo" }.into(),
        "source" = it.source.clone(),
        "run" = number(it.run),
    ],
}

impl Asked for v1::PreviewRequest {
    fn terms(&self) -> Vec<Term> {
        let batch = |entries: usize| stated([("step", "preview batch".into()), ("entries", entries.to_string())]);
        match &self.step {
            None => Vec::new(),
            Some(Step::Begin(begin)) => stated([
                ("step", "preview".into()),
                ("source", begin.source.clone()),
                ("import", begin.import_id.clone()),
            ]),
            Some(Step::Lookouts(lookouts)) => batch(lookouts.entries.len()),
            Some(Step::Documents(documents)) => batch(documents.entries.len()),
            Some(Step::Finish(finish)) => {
                stated([("step", "preview finish".into()), ("dry_run", finish.dry_run.to_string())])
            }
        }
    }
}
