//! The start page.

use serde_json::json;

use crate::sign_in::refresh;
use crate::web::{Cx, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes.get("/", &[], home)
}

async fn home(cx: Cx) -> Reply {
    cx.page("home.html", json!({ "account": refresh(&cx).await? }))
}
