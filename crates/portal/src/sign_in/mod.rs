//! Signing in and out, and setting a first password.

mod invite;
mod lock;
mod logout;
mod oidc;
pub mod passkey;
mod resume;

use std::time::Duration;

use axum::http::StatusCode;
use axum::routing::MethodFilter;
use client::rpc::sessions;
use model::access::screening_profile::{banner_at, banner_digest_at};
use model::base::ids::{PortId, to_hex};
use serde_json::{Value, json};

pub use self::lock::keep_active;
pub use self::oidc::CALLBACK;
pub use self::resume::{interrupt, local};
use crate::web::{Cx, Error, Method, Reply, Routes, Session};

const SIGN_IN: &str = "sign_in/sign_in.html";
const ENROL: &str = "sign_in/enrol.html";
/// How long a page waits for a call that an offline port cannot serve.
const OFFLINE_WAIT: Duration = Duration::from_secs(3);

pub fn routes(routes: Routes) -> Routes {
    let (get, post) = (MethodFilter::GET, MethodFilter::POST);
    invite::routes(routes)
        .open(get, "/sign-in", |cx: Cx| async move { cx.page(SIGN_IN, choices(&cx, "")) })
        .open(post, "/sign-in", sign_in)
        .open(get, "/forgot-password", |cx: Cx| async move { cx.page("sign_in/forgot.html", json!({ "me": null })) })
        .open(get, CALLBACK, oidc::returned)
        .open(post, CALLBACK, oidc::finish)
        .open(get, "/enrol", |cx: Cx| async move { cx.page(ENROL, json!({})) })
        .open(post, "/enrol", enrol)
        .open(post, "/sign-out", sign_out)
        .post("/lock", &[], lock::lock)
        .open(post, "/unlock", lock::unlock)
        .post("/active", &[], lock::active)
}

/// What the sign-in page shows.
fn choices(cx: &Cx, next: &str) -> Value {
    let settings = &cx.portal.settings;
    let samples: Vec<_> = settings.samples.iter().map(|it| (&it.client.config().user, &it.description)).collect();
    let providers: Vec<_> = settings.providers.all().iter().map(|it| &it.name).collect();
    let banner = banner_at(cx.portal.common_station());
    json!({ "me": null, "banner": banner, "samples": samples, "providers": providers, "next": next })
}

/// A user who has no session yet.
fn claimed(cx: &Cx, [user, agency, station]: [&str; 3], method: Method) -> Session {
    let draft_key = cx.draft_key_for(user, agency);
    let [user, agency, station] = [user, agency, station].map(str::to_owned);
    Session {
        user,
        agency,
        station,
        handle: String::new(),
        method,
        functions: Vec::new(),
        datasets: None,
        seen: cx.now(),
        locked: false,
        draft_key,
    }
}

fn typed(cx: &Cx) -> Session {
    claimed(cx, ["user", "agency", "port"].map(|field| cx.form().get(field)), Method::Password)
}

fn factors(cx: &Cx) -> Value {
    json!({ "factors": { "password": cx.form().raw("password"), "code": cx.form().get("code").replace(' ', "") } })
}

async fn sign_in(cx: Cx) -> Reply {
    let (form, next) = (cx.form(), cx.form().get("next"));
    let attempt = async {
        if form.get("consent").is_empty() {
            return Err(Error::invalid("consent", "you must acknowledge the notice to sign in"));
        }
        if !form.get("passkey").is_empty() {
            return passkey::sign_in(&cx, next).await;
        }
        let (session, request) = match (form.get("provider"), form.get("sample")) {
            ("", "") => (typed(&cx), factors(&cx)),
            ("", user) => {
                let mut samples = cx.portal.settings.samples.iter().map(|it| it.client.config());
                let sample = samples
                    .find(|it| it.user == user)
                    .ok_or_else(|| Error::invalid("sample", "is not offered here"))?;
                (claimed(&cx, [user, &sample.agency, &sample.port], Method::Sample), json!({}))
            }
            (provider, _) => return oidc::start(&cx, provider, Some(PortId::new(form.get("port"))?), next).await,
        };
        begin(&cx, session, sessions::LOG_ON.path, request).await?;
        resume::resume(&cx, next)
    };
    attempt.await.or_else(|error| cx.page_with_error(SIGN_IN, choices(&cx, next), error))
}

/// Starts a session. A node whose banner differs from the one shown refuses it.
async fn begin(cx: &Cx, session: Session, call: &'static str, mut request: Value) -> Result<(), Error> {
    request["banner_sha256"] = to_hex(&banner_digest_at(cx.portal.common_station())).into();
    let begun = cx.call_as(Ok(session.clone()), call, request).await?;
    let handle = begun["session"].as_str().unwrap_or_default().into();
    let mut session = Session { handle, ..session };
    // With the full deadline: a session whose functions are unknown would be refused every page.
    let account = cx.call_as(Ok(session.clone()), sessions::WHO_AM_I.path, json!({})).await?;
    note_access(&mut session, &account)?;
    *cx.visitor() = cx.portal.new_visitor(Some(session));
    cx.look_up_time_zone().await;
    crate::screens::announce_resets(cx).await;
    Ok(())
}

/// Copies the account's functions and datasets to the session.
fn note_access(session: &mut Session, account: &Value) -> Result<(), Error> {
    session.functions = serde_json::from_value(account["functions"].clone()).map_err(Error::internal)?;
    session.datasets = serde_json::from_value(account["datasets"].clone()).map_err(Error::internal)?;
    Ok(())
}

/// Makes a call; None if the cluster is out of reach.
async fn unless_offline(call: impl Future<Output = Result<Value, Error>>) -> Result<Option<Value>, Error> {
    match tokio::time::timeout(OFFLINE_WAIT, call).await.ok().transpose() {
        Err(error) if error.status() == StatusCode::SERVICE_UNAVAILABLE => Ok(None),
        result => result,
    }
}

/// Reads the user's account and updates the functions in the cookie; None if the cluster is out of reach.
pub async fn refresh(cx: &Cx) -> Result<Option<Value>, Error> {
    let account = unless_offline(cx.call(sessions::WHO_AM_I, json!({}))).await?;
    if let Some((session, account)) = cx.visitor().session.as_mut().zip(account.as_ref()) {
        note_access(session, account)?;
    }
    Ok(account)
}

/// Uses the form's enrolment secret. The answer has the authenticator's key.
async fn set_first_password(cx: &Cx) -> Result<Value, Error> {
    let form = cx.form();
    if form.raw("new_password") != form.raw("repeated") {
        return Err(Error::invalid("repeated", "differs from the new password"));
    }
    let request = json!({ "enrolment": form.get("enrolment"), "new_password": form.raw("new_password") });
    cx.call_as(Ok(typed(cx)), sessions::SET_PASSWORD.path, request).await
}

async fn enrol(cx: Cx) -> Reply {
    let set = set_first_password(&cx).await;
    set.and_then(|set| cx.page(ENROL, set)).or_else(|error| cx.page_with_error(ENROL, json!({}), error))
}

async fn sign_out(cx: Cx) -> Reply {
    // If no node hears of it, the session ends after 15 idle minutes; its only handle is discarded here.
    drop(unless_offline(cx.call(sessions::LOG_OFF, json!({}))).await);
    let provider = match cx.session().map(|session| session.method) {
        Ok(Method::Provider(name)) => Some(name),
        _ => None,
    };
    *cx.visitor() = cx.portal.new_visitor(None);
    cx.visitor().signed_out = true;
    logout::finish(&cx, provider.as_deref()).await
}
