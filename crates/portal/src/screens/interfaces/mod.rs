//! Partner interfaces: their status, declarations and dead letters.

mod declare;
mod letters;

use client::rpc::interfaces;
use model::access::function::Function::InterfaceManage;
use serde_json::{Value, json};

use crate::web::{Cx, Error, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/interfaces", &[InterfaceManage], list)
        .get("/interfaces/catalogue", &[InterfaceManage], declare::catalogue)
        .get("/interfaces/new", &[InterfaceManage], declare::new)
        .post("/interfaces/new", &[InterfaceManage], declare::save)
        .get("/interfaces/declared/{name}", &[InterfaceManage], show)
        .post("/interfaces/declared/{name}", &[InterfaceManage], act)
        .get("/interfaces/declared/{name}/edit", &[InterfaceManage], declare::edit)
        .post("/interfaces/declared/{name}/edit", &[InterfaceManage], declare::save)
        .get("/interfaces/declared/{name}/dead-letters", &[InterfaceManage], letters::list)
        .post("/interfaces/declared/{name}/dead-letters", &[InterfaceManage], letters::resolve)
        .get("/interfaces/declared/{name}/dead-letter", &[InterfaceManage], letters::show)
}

const PAGE: &str = "interfaces/interface.html";

fn path_of(name: &str) -> String {
    format!("/interfaces/declared/{name}")
}

/// A version of the interface in the path; 0 is the newest.
async fn get(cx: &Cx, version: u64) -> Result<Value, Error> {
    cx.call(interfaces::GET, json!({ "name": cx.param("name"), "version": version })).await
}

async fn list(cx: Cx) -> Reply {
    cx.page("interfaces/list.html", cx.call(interfaces::LIST, json!({})).await?)
}

async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, get(&cx, 0).await?)
}

async fn act(cx: Cx) -> Reply {
    match change(&cx).await {
        Ok(message) => cx.done(&path_of(cx.param("name")), message),
        Err(error) if error.interrupts() => Err(error),
        Err(error) => cx.page_with_error(PAGE, get(&cx, 0).await?, error),
    }
}

async fn change(cx: &Cx) -> Result<&'static str, Error> {
    let (declaration, message) = match cx.form().get("action") {
        "approve" => ("proposed", "The proposal is approved and in force."),
        "withdraw" => ("interface", "The proposal is withdrawn."),
        "disable" => {
            cx.call(interfaces::DISABLE, json!({ "name": cx.param("name") })).await?;
            return Ok("The interface is disabled.");
        }
        _ => return Err(Error::invalid("action", "must be approve, withdraw or disable")),
    };
    // The version that the user saw, so that a newer proposal is never approved unseen.
    let version = cx.form().number("version")?;
    let seen = get(cx, version).await?;
    let answer =
        cx.call(interfaces::PUT, json!({ "interface": seen[declaration], "expected_version": version })).await?;
    Ok(if answer["change"] == "submitted" { declare::PROPOSED } else { message })
}
