//! The list of accounts, with what each waits for.

use client::rpc::users;
use serde_json::{Value, json};

use super::input::{items, text};
use super::steps::Authority;
use crate::web::{Cx, Error, Reply};

const ROWS: usize = 200;
/// The maximum number of pages that one request searches for matches. The user can then continue.
const PAGES_MAX: usize = 15;
const TEMPLATE: &str = "accounts/list.html";

pub async fn show(cx: Cx) -> Reply {
    match matching(&cx).await {
        Ok(values) => cx.page(TEMPLATE, values),
        Err(error) => cx.page_with_error(TEMPLATE, json!({}), error),
    }
}

async fn matching(cx: &Cx) -> Result<Value, Error> {
    let (authority, form) = (Authority::of(cx).await?, cx.form());
    let (mut accounts, mut next) = (Vec::new(), form.get("after").to_owned());
    let name = form.get("user").to_lowercase();
    for _ in 0..PAGES_MAX {
        let request = json!({ "page_size": ROWS, "page_token": next, "agency": form.get("agency") });
        let page = cx.call(users::LIST, request).await?;
        for account in items(&page["users"]).iter().filter(|it| text(&it["user"]).to_lowercase().contains(&name)) {
            let waiting = json!(authority.waiting(account));
            let is_wanted = match form.get("show") {
                "" => true,
                "mine" => waiting["mine"] == true,
                "waiting" => !waiting.is_null(),
                state => account["state"] == state,
            };
            if is_wanted {
                accounts.push(json!([account, waiting]));
            }
        }
        next = text(&page["next_page_token"]).into();
        if next.is_empty() || accounts.len() >= ROWS {
            break;
        }
    }
    Ok(json!({ "accounts": accounts, "next": next }))
}
