//! Retention: the schedule, legal holds, purges with their certificates, and the destruction of keys.

mod certificates;
mod holds;
mod keys;
mod purge;
mod schedule;

use model::access::function::Function::{LegalHold, RetentionManage};
use serde_json::Value;

use crate::web::{Cx, Error, Reply, Routes};

/// The rows per page. Each record counts towards the user's daily quota.
const ROWS: usize = 25;
/// Calls for one page, where a node may answer with few rows or none.
const CALLS_MAX: usize = 10;

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/retention", &[LegalHold, RetentionManage], schedule::show)
        .get("/retention/term", &[RetentionManage], schedule::form)
        .post("/retention/term", &[RetentionManage], schedule::set_term)
        .get("/retention/holds", &[LegalHold], holds::list)
        .get("/retention/holds/change", &[LegalHold], holds::form)
        .post("/retention/holds/change", &[LegalHold], holds::change)
        .get("/retention/purge", &[RetentionManage], purge::preview)
        .post("/retention/purge", &[RetentionManage], purge::start)
        .get("/retention/purge/records", &[RetentionManage], purge::records)
        .get("/retention/certificates", &[RetentionManage], certificates::list)
        .get("/retention/certificates/{number}", &[RetentionManage], certificates::show)
        .post("/retention/certificates/{number}", &[RetentionManage], certificates::stop)
        .get("/retention/keys", &[RetentionManage], keys::list)
        .get("/retention/keys/destroy", &[RetentionManage], keys::form)
        .post("/retention/keys/destroy", &[RetentionManage], keys::destroy)
}

/// Shows the next page of a list whose field `rows` is not empty, or the error beside the list's filters.
async fn list_page(cx: &Cx, template: &str, path: &'static str, mut request: Value, rows: &str) -> Reply {
    let mut page = Value::Null;
    request["page_size"] = ROWS.into();
    request["page_token"] = cx.form().get("after").into();
    for _ in 0..CALLS_MAX {
        page = match cx.call_as(cx.session(), path, request.clone()).await {
            Ok(page) => page,
            Err(error) => return cx.page_with_error(template, Value::Null, error),
        };
        if !page[rows][0].is_null() || page["next_page_token"] == "" {
            break;
        }
        request["page_token"] = page["next_page_token"].clone();
    }
    cx.page(template, page)
}

/// Shows a form again with its error. If its data cannot be loaded, the first error is the one that matters.
async fn retry(cx: &Cx, template: &str, values: impl Future<Output = Result<Value, Error>>, error: Error) -> Reply {
    if error.interrupts() {
        return Err(error);
    }
    match values.await {
        Ok(values) => cx.page_with_error(template, values, error),
        Err(_) => Err(error),
    }
}
