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
use client::rpc::{Rpc, sessions};
use client::v1;
use model::access::screening_profile::{banner_at, banner_digest_at};
use model::base::ids::{PortId, to_hex};
use serde::Serialize;
use serde_json::{Value, json};

pub use self::lock::keep_active;
pub use self::oidc::CALLBACK;
pub use self::resume::{interrupt, local};
use crate::web::{Cx, Error, Method, Reply, Routes, Session};

const SIGN_IN: &str = "sign_in/sign_in.html";
const ENROL: &str = "sign_in/enrol.html";
/// How long a page waits for a call before it assumes that the port is offline.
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

/// A `Session` without a handle, for the calls of a user who claims this identity but has not signed in yet.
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

fn factors(cx: &Cx) -> v1::Factors {
    v1::Factors { password: cx.form().raw("password").into(), code: cx.form().get("code").replace(' ', "") }
}

/// A node whose banner differs from the one shown refuses the sign-in.
fn banner_digest(cx: &Cx) -> String {
    to_hex(&banner_digest_at(cx.portal.common_station()))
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
        let (session, factors) = match (form.get("provider"), form.get("sample")) {
            ("", "") => (typed(&cx), Some(factors(&cx))),
            ("", user) => {
                let mut samples = cx.portal.settings.samples.iter().map(|it| it.client.config());
                let sample = samples
                    .find(|it| it.user == user)
                    .ok_or_else(|| Error::invalid("sample", "is not offered here"))?;
                (claimed(&cx, [user, &sample.agency, &sample.port], Method::Sample), None)
            }
            (provider, _) => return oidc::start(&cx, provider, Some(PortId::new(form.get("port"))?), next).await,
        };
        let request = v1::LogOnRequest { request_id: String::new(), banner_sha256: banner_digest(&cx), factors };
        begin(&cx, session, sessions::LOG_ON, request).await?;
        resume::resume(&cx, next)
    };
    attempt.await.or_else(|error| cx.page_with_error(SIGN_IN, choices(&cx, next), error))
}

/// Starts a session.
async fn begin<M: Serialize>(
    cx: &Cx,
    session: Session,
    rpc: Rpc<M, v1::LogOnResponse>,
    request: M,
) -> Result<(), Error> {
    let handle = cx.send_as(Ok(session.clone()), rpc, request).await?.session;
    let mut session = Session { handle, ..session };
    // Unlike `refresh`, this waits for the call's full deadline: a session whose functions are unknown would be refused
    // every page.
    let account = cx.send_as(Ok(session.clone()), sessions::WHO_AM_I, v1::WhoAmIRequest {}).await?;
    note_access(&mut session, &account);
    *cx.visitor() = cx.portal.new_visitor(Some(session));
    cx.look_up_time_zone().await;
    crate::screens::announce_resets(cx).await;
    Ok(())
}

/// Copies the account's functions and datasets to the session.
fn note_access(session: &mut Session, account: &v1::WhoAmIResponse) {
    session.functions = account.functions.clone();
    session.datasets = Some(account.datasets.clone());
}

/// Makes a call; None if the cluster is out of reach.
async fn unless_offline<T>(call: impl Future<Output = Result<T, Error>>) -> Result<Option<T>, Error> {
    match tokio::time::timeout(OFFLINE_WAIT, call).await.ok().transpose() {
        Err(error) if error.status() == StatusCode::SERVICE_UNAVAILABLE => Ok(None),
        result => result,
    }
}

/// Reads the user's account and updates the functions in the cookie; None if the cluster is out of reach.
pub async fn refresh(cx: &Cx) -> Result<Option<Value>, Error> {
    let account = unless_offline(cx.send(sessions::WHO_AM_I, v1::WhoAmIRequest {})).await?;
    if let Some((session, account)) = cx.visitor().session.as_mut().zip(account.as_ref()) {
        note_access(session, account);
    }
    Ok(account.map(|account| json!(account)))
}

/// Uses the form's enrolment secret. The answer has the authenticator's key.
async fn set_first_password(cx: &Cx) -> Result<v1::SetPasswordResponse, Error> {
    let form = cx.form();
    if form.raw("new_password") != form.raw("repeated") {
        return Err(Error::invalid("repeated", "differs from the new password"));
    }
    let by = Some(v1::set_password_request::By::Enrolment(form.get("enrolment").into()));
    let request = v1::SetPasswordRequest { by, new_password: form.raw("new_password").into(), ..Default::default() };
    cx.send_as(Ok(typed(cx)), sessions::SET_PASSWORD, request).await
}

async fn enrol(cx: Cx) -> Reply {
    let set = set_first_password(&cx).await;
    set.and_then(|set| cx.page(ENROL, set)).or_else(|error| cx.page_with_error(ENROL, json!({}), error))
}

async fn sign_out(cx: Cx) -> Reply {
    // If no node receives the sign-out, the session ends after 15 idle minutes; its only handle is discarded here.
    drop(unless_offline(cx.send(sessions::LOG_OFF, v1::LogOffRequest::default())).await);
    let provider = match cx.session().map(|session| session.method) {
        Ok(Method::Provider(name)) => Some(name),
        _ => None,
    };
    *cx.visitor() = cx.portal.new_visitor(None);
    cx.visitor().signed_out = true;
    logout::finish(&cx, provider.as_deref()).await
}
