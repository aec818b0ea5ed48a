//! Printouts for a member of the public. Their templates get only the fields that are listed here.

use client::rpc;
use model::access::function::Function;
use model::access::reference::TableName;
use model::records::case::letter::APPEALS_FIELD;
use serde_json::{Value, json};

use super::{meaning, print};
use crate::screens::cases::Case;
use crate::screens::records::{items, require, text};
use crate::web::{Cx, Error, Reply};

/// The newest version of the case in the URL, if it is of this kind and counts.
async fn case_of(cx: &Cx, kind: &str) -> Result<Value, Error> {
    let case = Case::of(cx)?.frame(cx, 0).await?["case"].take();
    if case["kind"] != kind {
        return Err(Error::not_found());
    }
    if case["state"] == "void" {
        return Err(Error::invalid("case", "is void, so nothing can be issued from it"));
    }
    Ok(case)
}

/// Some fields of an object.
fn only(object: &Value, fields: &[&str]) -> Value {
    fields.iter().map(|field| (*field, object[*field].clone())).collect()
}

/// Such as `Boston, MA`. Empty if the table of ports does not have it or cannot be read.
async fn port_name(cx: &Cx, code: &str) -> String {
    let found =
        cx.call(rpc::reference::GET, json!({ "table": TableName::Ports, "prefix": code })).await.unwrap_or_default();
    let Some(port) = items(&found["entries"]).iter().find(|it| text(&it["code"]).eq_ignore_ascii_case(code)) else {
        return String::new();
    };
    let (name, state) = (text(&port["text"]), items(&port["fields"]).iter().find(|it| it["name"] == "state"));
    state.map_or_else(|| name.to_owned(), |state| format!("{name}, {}", text(&state["value"])))
}

/// What every document of a case begins with.
async fn heading(cx: &Cx, case: &Value) -> Value {
    let port_name = port_name(cx, text(&case["port"])).await;
    json!({ "agency": case["owner"], "number": case["number"], "port": case["port"], "port_name": port_name })
}

pub async fn slip(cx: Cx) -> Reply {
    let case = case_of(&cx, "i94").await?;
    let (holder, stay) = (&case["people"][0], &case["details"]["i94"]);
    let country = meaning(&cx, TableName::Countries, text(&holder["nationality"])).await;
    let class = meaning(&cx, TableName::ClassesOfAdmission, text(&stay["class_of_admission"])).await;
    let mut values = heading(&cx, &case).await;
    values["holder"] = only(holder, &["name", "birth_date", "nationality", "document"]);
    values["stay"] = only(stay, &["form", "arrived", "class_of_admission", "admit_until", "conveyance"]);
    values["names"] = json!({ "country": country, "class": class });
    values["has_departed"] = json!(case["state"] == "departed");
    let copy = json!({ "what": format!("I-94 slip, version {}", case["version"]), "records": [case["id"]] });
    print(&cx, "print/slip.html", values, copy).await
}

/// A receipt names one person, because the others in a seizure may be suspects.
pub async fn receipt(cx: Cx) -> Reply {
    let (case, number) = (case_of(&cx, "seizure").await?, cx.form().number("person")?);
    if case["version"] != cx.form().number("version")? {
        return Err(Error::invalid("case", "has changed since you opened it: go back, reload it and print again"));
    }
    let person = number.checked_sub(1).map(|at| {
        let person = usize::try_from(at).ok().and_then(|at| items(&case["people"]).get(at));
        person.ok_or_else(|| Error::invalid("person", "is not named in this case"))
    });
    let (person, seizure) = (person.transpose()?, &case["details"]["seizure"]);
    let mut values = heading(&cx, &case).await;
    values["person"] = json!(person.map(|it| only(it, &["name", "address"])));
    values["seizure"] = only(seizure, &["seized", "statute"]);
    values["property"] = items(&seizure["items"]).iter().map(receipt_item).collect();
    let copy = json!({ "what": format!("custody receipt, version {}", case["version"]), "records": [case["id"]] });
    print(&cx, "print/receipt.html", values, copy).await
}

/// Who holds an item, and where, is internal. Only its return is not.
fn receipt_item(item: &Value) -> Value {
    let mut shown = only(item, &["description", "quantity", "unit"]);
    shown["is_returned"] = json!(items(&item["custody"]).last().is_some_and(|last| last["disposal"] == "returned"));
    shown
}

pub async fn letter(cx: Cx) -> Reply {
    require(&cx, Function::RedressCase)?;
    let id = Case::of(&cx)?.id;
    let letter = cx.call(rpc::redress::LETTER, json!({ "id": id })).await?;
    let values = correspondence(&cx, letter).await?;
    print(&cx, "print/letter.html", values, json!({ "what": "redress letter", "records": [id] })).await
}

pub async fn bundle(cx: Cx) -> Reply {
    require(&cx, Function::RedressCase)?;
    let (id, part) = (Case::of(&cx)?.id, cx.form().get("part"));
    let bundle = cx.call(rpc::access_requests::BUNDLE, json!({ "id": id, "page_token": part })).await?;
    let ids = Vec::from_iter(items(&bundle["records"]).iter().map(|it| text(&it["id"])).chain([id.as_str()]));
    let copy = json!({ "what": "records for an access request", "records": ids });
    let mut values = correspondence(&cx, bundle).await?;
    values["is_continued"] = json!(!part.is_empty());
    print(&cx, "print/bundle.html", values, copy).await
}

/// The values of something that is sent to a requester, and whether the agency has an address for appeals.
async fn correspondence(cx: &Cx, letter: Value) -> Result<Value, Error> {
    let field = format!("{APPEALS_FIELD}{}", cx.session()?.agency);
    let ports = cx.call(rpc::reference::GET, json!({ "table": TableName::Ports })).await?;
    let mut fields = items(&ports["entries"]).iter().flat_map(|port| items(&port["fields"]));
    let has_address = fields.any(|it| text(&it["name"]).eq_ignore_ascii_case(&field));
    Ok(json!({ "agency": letter["agency"], "letter": letter, "lacks_appeal_address": !has_address }))
}
