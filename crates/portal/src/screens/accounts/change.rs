//! One step on an account: its form, and the change that it makes.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::rpc::{self, proposals, roles, sessions, users};
use model::access::function::Function;
use model::access::people::Ceremony;
use model::base::limits::PAGE_MAX;
use serde_json::{Value, json};

use super::input::{codes, in_form, items, public_key, text};
use super::team::Team;
use super::{account, path_of, personnel};
use crate::invitation::link;
use crate::web::{Cx, Error, Reply};

const TEMPLATE: &str = "accounts/step.html";

pub async fn form(cx: Cx) -> Reply {
    cx.page(TEMPLATE, form_values(&cx).await?)
}

pub async fn submit(cx: Cx) -> Reply {
    match apply(&cx).await {
        Err(error) if !error.interrupts() => match form_values(&cx).await {
            Ok(values) => cx.page_with_error(TEMPLATE, values, in_form(error)),
            Err(_) => Err(error),
        },
        reply => reply,
    }
}

async fn form_values(cx: &Cx) -> Result<Value, Error> {
    let mut values = account::load(cx).await?;
    values["step"] = cx.param("step").into();
    match cx.param("step") {
        "grant" => values["grantable"] = grantable(cx, &values["account"]).await?,
        // Generated now, because the form is posted twice: before and after it is signed.
        "enrol" | "reset-password" => values["secret"] = cx.seal(&secret_purpose(cx), &cx.portal.random())?.into(),
        _ => {}
    }
    Ok(values)
}

/// The functions that the user may assign to the account, and the roles that consist of them.
async fn grantable(cx: &Cx, account: &Value) -> Result<Value, Error> {
    let session = cx.session()?;
    let own = cx.call(users::GET, json!({ "user": session.user })).await?;
    let (mut functions, mut agency) = (session.functions, text(&account["agency"]));
    // An administrator's rights count in every agency, and include NCIC without holding it.
    if Team::of(cx).await?.caller_is_administrator {
        agency = &session.agency;
        functions.extend((!cx.may(Function::NcicQuery)).then(|| Function::NcicQuery.to_string()));
    }
    functions.retain(|function| {
        let right = |dataset| json!({ "function": function, "agency": agency, "dataset": dataset });
        items(&account["datasets"]).iter().all(|dataset| items(&own["assign"]).contains(&right(dataset)))
    });
    let page = cx.call(roles::LIST, json!({ "page_size": PAGE_MAX, "page_token": cx.form().get("after") })).await?;
    let is_covered = |role: &&Value| items(&role["functions"]).iter().all(|it| functions.iter().any(|own| it == own));
    let roles: Vec<_> = items(&page["roles"]).iter().filter(is_covered).map(|role| text(&role["id"])).collect();
    Ok(json!({ "role": roles, "function": functions, "next": page["next_page_token"] }))
}

fn secret_purpose(cx: &Cx) -> String {
    format!("enrolment {}", cx.param("user"))
}

async fn apply(cx: &Cx) -> Reply {
    let (user, here) = (cx.param("user"), path_of(cx.param("user")));
    let version = cx.form().number("version")?;
    if let Some(fact) = personnel::fact_of(cx)? {
        cx.call(rpc::personnel::RECORD, json!({ "user": user, "expected_version": version, "fact": fact })).await?;
        return cx.done(&here, "The personnel file is updated.");
    }
    let change = |mut request: Value| {
        request["user"] = user.into();
        request["expected_version"] = version.into();
        cx.call(users::CHANGE, request)
    };
    match cx.param("step") {
        "end-sessions" => {
            cx.call(sessions::END, json!({ "user": user })).await?;
            cx.done(&here, "The account's sessions are ended.")
        }
        step @ ("enrol" | "reset-password") => {
            let secret: String = cx.unseal(&secret_purpose(cx), cx.form().get("secret"))?;
            let digest = STANDARD.encode(Ceremony::of(secret.as_bytes()).digest);
            let account = cx.call(users::GET, json!({ "user": user })).await?;
            let (agency, port) = (text(&account["agency"]), text(&account["stations"][0]));
            let link = link(&cx.portal.settings.public_url, user, agency, port, &secret);
            let mut values = json!({ "secret": secret, "link": link, "user": user, "here": here });
            // Under the small-team profile a second administrator approves. If that can only be the holder, the node
            // records the ordinary change for them to repeat.
            let (team, me) = (Team::of(cx).await?.small_team, cx.session()?.user);
            let has_second = team.iter().any(|other| *other != me && other != user);
            let is_proposed = if team.contains(&me) { has_second } else { step == "reset-password" };
            if is_proposed {
                let request = json!({ "invitation": { "user": user, "invitation": digest } });
                values["proposal"] = cx.call(proposals::PROPOSE, request).await?;
            } else {
                change(json!({ "enrol": digest })).await?;
            }
            cx.page("accounts/secret.html", values)
        }
        step => {
            let (request, confirmation) = request_of(cx, step)?;
            change(request).await?;
            cx.done(&here, confirmation)
        }
    }
}

/// A step's part of a `ChangeUserRequest`, and its confirmation.
fn request_of(cx: &Cx, step: &str) -> Result<(Value, &'static str), Error> {
    let field = |name| cx.form().get(name);
    let standing = |fact: Value| (json!({ "standing": fact }), "The eligibility record is updated.");
    Ok(match step {
        "background" => standing(json!({ "background": {
            "kind": field("kind"), "completed": field("completed"), "adjudicated": field("adjudicated") == "yes",
        } })),
        "course" | "ncic" => standing(json!({ step: field("passed") })),
        "nationality" => standing(json!({ "nationality": {
            "national": field("status") == "national", "foreign_service_national": field("status") == "foreign-service",
        } })),
        "hold" => standing(json!({ "opr_hold": field("hold") == "yes" })),
        "approve" => (json!({ "approve": {} }), "The account is approved."),
        "certify" => (json!({ "certify": {} }), "The account is certified for a year."),
        "affirm" => (json!({ "affirm": {} }), "The account's access is confirmed."),
        "unlock" => (json!({ "unlock": {} }), "The account is unlocked."),
        "suspend" => (json!({ "suspend": "sco" }), "The account is suspended."),
        "suspend-opr" => (json!({ "suspend": "opr" }), "The account is suspended."),
        "reinstate" => (json!({ "reinstate": {} }), "Your approval of the reinstatement is recorded."),
        "close" => (json!({ "close": {} }), "The account is closed."),
        "grant" | "revoke" => {
            let (kind, code) = field("access").split_once(' ').ok_or_else(|| Error::invalid("access", "is missing"))?;
            (json!({ step: { kind: code } }), "The account's access is changed.")
        }
        "ports" => (json!({ "stations": { "stations": codes(field("stations")) } }), "The ports are changed."),
        "superiors" => {
            let (officer, supervisors) = (field("control_officer"), codes(field("supervisors")));
            (json!({ step: { "control_officer": officer, "supervisors": supervisors } }), "The superiors are changed.")
        }
        "signing-key" => {
            let key = STANDARD.encode(public_key(cx, cx.param("user"))?);
            (json!({ "signing_key": key }), "The signing key is registered.")
        }
        _ => return Err(Error::not_found()),
    })
}
