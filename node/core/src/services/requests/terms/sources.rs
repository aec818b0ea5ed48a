//! The audit terms of requests about sources.

use model::audit::event::Term;
use proto::v1;
use proto::v1::preview_request::Step;

use crate::services::requests::terms::{AuditTerms, stated};

impl AuditTerms for v1::PreviewRequest {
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
