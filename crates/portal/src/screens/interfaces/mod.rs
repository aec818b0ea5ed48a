//! Partner interfaces: their status, declarations and dead letters.

mod declare;
mod letters;

use client::rpc::interfaces;
use client::v1;
use model::access::function::Function::InterfaceManage;
use model::records::change::ChangeKind;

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
async fn get(cx: &Cx, version: u64) -> Result<v1::InterfaceRecord, Error> {
    cx.send(interfaces::GET, v1::GetInterfaceRequest { name: cx.param("name").into(), version }).await
}

async fn list(cx: Cx) -> Reply {
    cx.page("interfaces/list.html", cx.send(interfaces::LIST, v1::ListInterfacesRequest {}).await?)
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
    let (approves, message) = match cx.form().get("action") {
        "approve" => (true, "The proposal is approved and in force."),
        "withdraw" => (false, "The proposal is withdrawn."),
        "disable" => {
            let request = v1::DisableInterfaceRequest { name: cx.param("name").into(), ..Default::default() };
            cx.send(interfaces::DISABLE, request).await?;
            return Ok("The interface is disabled.");
        }
        _ => return Err(Error::invalid("action", "must be approve, withdraw or disable")),
    };
    // The version that the user saw, so that a newer proposal is never approved unseen.
    let version = cx.form().number("version")?;
    let seen = get(cx, version).await?;
    let interface = if approves { seen.proposed } else { seen.interface };
    let request = v1::PutInterfaceRequest { request_id: String::new(), interface, expected_version: version };
    let answer = cx.send(interfaces::PUT, request).await?;
    Ok(if answer.change == ChangeKind::Submitted.code() { declare::PROPOSED } else { message })
}
