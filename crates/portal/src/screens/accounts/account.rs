//! An account's page.

use client::rpc::{personnel, sessions, users};
use model::access::function::Function;
use serde_json::{Value, json};

use super::input::section;
use super::path_of;
use super::steps::Authority;
use crate::web::{Cx, Error, Reply};

/// The account of the path, and what the user can do with it.
pub async fn load(cx: &Cx) -> Result<Value, Error> {
    let mut account = cx.call(users::GET, json!({ "user": cx.param("user") })).await?;
    let file = json!({ "user": cx.param("user"), "before": cx.form().number("before")? });
    account["file"] = section(cx.call(personnel::GET, file).await)?;
    let authority = Authority::of(cx).await?;
    Ok(json!({
        "steps": authority.steps(&account), "waiting": authority.waiting(&account),
        "account": account, "here": path_of(cx.param("user")),
    }))
}

pub async fn show(cx: Cx) -> Reply {
    let mut values = load(&cx).await?;
    let is_own = cx.session()?.user == cx.param("user");
    if is_own || cx.may(Function::SessionEnd) {
        let user = if is_own { "" } else { cx.param("user") };
        values["sessions"] = section(cx.call(sessions::LIST, json!({ "user": user })).await)?;
    }
    cx.page("accounts/account.html", values)
}
