//! The register: each section's list, and the form of an item.

use client::STANDARD_AGENCIES;
use client::rpc::register;
use model::access::function::Function;
use model::access::governance::{Control, Course, ListedAgency, Section};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::input::codes;
use crate::web::{Cx, Error, Reply, Routes};

const FORM: &str = "register/form.html";
const ROWS: usize = 100;

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/register", &[], |cx: Cx| async move { cx.redirect("/register/controls") })
        .get("/register/{section}", &[], list)
        .post("/register/{section}", &[], withdraw)
        .get("/register/{section}/edit", &[], form)
        .post("/register/{section}/edit", &[], submit)
}

/// The section of the path, if the user has the function that it needs.
fn section(cx: &Cx, needs: fn(Section) -> Function) -> Result<Section, Error> {
    let section = Section::from_code(cx.param("section")).ok_or_else(Error::not_found)?;
    cx.needs_any(&[needs(section)])?;
    Ok(section)
}

fn values(cx: &Cx, section: Section) -> Value {
    json!({
        "section": section,
        "sections": Vec::from_iter(Section::ALL.iter().filter(|it| cx.may(it.reader()))),
        "writes": cx.may(section.writer()),
        "controls": Vec::from_iter(Control::ALL.iter().map(|it| (it, it.rule()))),
        "functions": Function::ALL,
        "standard": STANDARD_AGENCIES,
    })
}

async fn page(cx: &Cx) -> Result<Value, Error> {
    let form = cx.form();
    let request = json!({
        "section": section(cx, Section::reader)?, "agency": form.get("agency"), "name": form.get("name"),
        "page_size": ROWS, "page_token": form.get("after"),
    });
    cx.call(register::LIST, request).await
}

async fn list(cx: Cx) -> Reply {
    let mut values = values(&cx, section(&cx, Section::reader)?);
    values["page"] = page(&cx).await?;
    cx.page("register/list.html", values)
}

async fn form(cx: Cx) -> Reply {
    let mut values = values(&cx, section(&cx, Section::writer)?);
    if !cx.form().get("name").is_empty() {
        values["entry"] = page(&cx).await?["entries"][0].clone();
        values["content"] = values["entry"]["item"].get("agency").map(|it| format!("[{it}]")).into();
    }
    cx.page(FORM, values)
}

async fn submit(cx: Cx) -> Reply {
    let section = section(&cx, Section::writer)?;
    match save(&cx, section).await {
        Ok(_) => cx.done(&format!("/register/{section}"), "The register is updated."),
        Err(error) => cx.page_with_error(FORM, values(&cx, section), error),
    }
}

fn content<T: DeserializeOwned>(cx: &Cx) -> Result<T, Error> {
    serde_json::from_str(cx.form().get("content")).map_err(|error| Error::invalid("content", error.to_string()))
}

async fn save(cx: &Cx, section: Section) -> Result<Value, Error> {
    let form = cx.form();
    let fields = |names: &[&str]| Value::from_iter(names.iter().map(|name| (*name, form.get(name))));
    let item = match section {
        Section::Agencies => {
            let list: Vec<ListedAgency> = content(cx)?;
            return cx.call(register::LOAD_AGENCIES, json!({ "agencies": list })).await;
        }
        Section::Controls => json!({ "controls": { "on": form.all("on") } }),
        Section::Courses => json!({ "course": content::<Course>(cx)? }),
        Section::Positions => json!({ "position": {
            "code": form.get("code"), "title": form.get("title"),
            "functions": form.all("functions"), "datasets": form.all("datasets"),
        } }),
        Section::Charters => {
            json!({ "charter": fields(&["agency", "agreement", "reason", "scope", "purpose", "concurrences"]) })
        }
        Section::Matters => json!({ "matter": {
            "agency": form.get("agency"), "code": form.get("code"), "users": codes(form.get("users")),
        } }),
        Section::Transfers => {
            json!({ "transfer": fields(&["grantor", "sender", "recipient", "record", "reference", "until"]) })
        }
    };
    let request = json!({ "item": item, "expected_version": form.number("version")? });
    cx.call(register::PUT, request).await
}

async fn withdraw(cx: Cx) -> Reply {
    let (section, form) = (section(&cx, Section::writer)?, cx.form());
    let request = json!({ "section": section, "agency": form.get("agency"), "name": form.get("name") });
    cx.call(register::WITHDRAW, request).await?;
    cx.done(&format!("/register/{section}"), "It is withdrawn.")
}
