//! The start page.

use serde_json::json;

use super::approvals::count_waiting;
use crate::sign_in::refresh;
use crate::web::{Cx, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes.get("/", &[], home)
}

async fn home(cx: Cx) -> Reply {
    let account = refresh(&cx).await?;
    let approvals = if account.is_some() { count_waiting(&cx).await } else { None };
    cx.page("home.html", json!({ "account": account, "approvals": approvals }))
}
