//! Who has changed the user's password or signing key.

use std::time::Duration;

use client::rpc::resets;
use serde_json::{Value, json};

use super::records::{items, text};
use crate::web::{Cx, Error, Reply, Routes};

/// Signing in must not fail for want of these notices. They stay for 30 days.
const WAIT: Duration = Duration::from_secs(3);
/// The maximum number of notices announced. They are kept in the cookie, which holds 4 kB.
const ANNOUNCED_MAX: usize = 3;

pub fn routes(routes: Routes) -> Routes {
    routes.get("/account-notices", &[], show)
}

/// The user's notices, newest first. Nodes of earlier releases have none.
pub async fn own(cx: &Cx) -> Result<Value, Error> {
    match cx.call(resets::LIST, json!({})).await {
        Err(Error::Api(error)) if error.is_unknown_call() => Ok(json!([])),
        answer => Ok(answer?["resets"].take()),
    }
}

/// Puts the newest notices on the next page.
pub async fn announce_resets(cx: &Cx) {
    let Ok(Ok(all)) = tokio::time::timeout(WAIT, own(cx)).await else { return };
    let newest = items(&all).iter().take(ANNOUNCED_MAX);
    cx.visitor().resets = newest.map(|it| [text(&it["at"]).to_owned(), text(&it["text"]).to_owned()]).collect();
}

async fn show(cx: Cx) -> Reply {
    let resets = own(&cx).await?;
    cx.page("accounts/resets.html", json!({ "resets": resets }))
}
