//! The idle lock, and re-authentication.

use axum::http::StatusCode;
use axum::response::IntoResponse;
use client::rpc::sessions;
use client::v1;
use model::access::session::IDLE_MAX_MS;
use model::base::error::RefusalCode;
use serde_json::{Value, json};

use super::{factors, oidc, passkey, refresh, resume, unless_offline};
use crate::web::{Cx, Error, Method, Reply};

pub(super) const UNLOCK: &str = "sign_in/unlock.html";

/// What the unlock page shows.
pub(super) fn values(cx: &Cx, next: &str) -> Value {
    json!({ "next": next, "unproven": oidc::is_unproven(cx) })
}

/// Refuses a locked session, locks an idle one, and otherwise notes the activity.
pub async fn keep_active(cx: &Cx) -> Result<(), Error> {
    let (session, now) = (cx.session()?, cx.now());
    let (idle, limit) = (u128::from(now.since(session.seen)), cx.portal.settings.idle_lock.as_millis());
    if cx.is_background() {
        // A background request never locks the session at the node. The browser does that, because it may have seen
        // more recent user input.
        return if session.locked || idle >= limit { Err(Error::Locked) } else { Ok(()) };
    }
    if session.locked || (idle >= limit && lock_at_node(cx).await?) {
        return Err(Error::Locked);
    }
    // The port is offline. Its nodes do not know each other's activity, so the portal ends idle sessions.
    if idle >= u128::from(IDLE_MAX_MS) {
        return Err(Error::SignIn);
    }
    // The time is not updated on every request, because concurrent responses would overwrite each other's cookies. An
    // idle browser asks for the lock by itself, so that is no activity.
    if idle >= limit / 20 && cx.head.uri.path() != "/lock" {
        cx.visitor().session.iter_mut().for_each(|session| session.seen = now);
    }
    Ok(())
}

/// Locks the session. Returns false, and leaves it unlocked, if the port is offline: nobody could unlock it then, which
/// would stop the lane. The session still ends after 15 idle minutes.
async fn lock_at_node(cx: &Cx) -> Result<bool, Error> {
    let client = cx.client()?;
    let locked = unless_offline(async { Ok(client.lock_session().await?) }).await?.is_some();
    cx.visitor().session.iter_mut().for_each(|session| session.locked = locked);
    Ok(locked)
}

pub(super) async fn lock(cx: Cx) -> Reply {
    match lock_at_node(&cx).await? {
        true => Err(Error::Locked),
        false => cx.page("sign_in/offline.html", json!({})),
    }
}

/// Keeps the session of a user who is typing or reading.
pub(super) async fn active(cx: Cx) -> Reply {
    refresh(&cx).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

pub(super) async fn unlock(cx: Cx) -> Reply {
    let next = cx.form().get("next");
    let attempt = match cx.session()?.method {
        Method::Provider(name) => oidc::start(&cx, &name, None, next).await,
        Method::Password if !cx.form().get("passkey").is_empty() => passkey::unlock(&cx, next).await,
        Method::Password => after_reauthentication(&cx, prove(&cx, Some(factors(&cx))).await, next),
        Method::Sample => after_reauthentication(&cx, prove(&cx, None).await, next),
    };
    attempt.or_else(|error| cx.page_with_error(UNLOCK, values(&cx, next), error))
}

async fn prove(cx: &Cx, factors: Option<v1::Factors>) -> Result<v1::ChangeResponse, Error> {
    cx.send(sessions::PROVE, v1::ProveSessionRequest { request_id: String::new(), factors }).await
}

/// Continues after a re-authentication.
pub(super) fn after_reauthentication(cx: &Cx, answer: Result<v1::ChangeResponse, Error>, next: &str) -> Reply {
    match answer {
        Err(Error::Api(error)) if error.code == RefusalCode::UnknownObject.code() => {
            return resume::sign_in_page(cx, next);
        }
        answer => answer?,
    };
    cx.visitor().session.iter_mut().for_each(|session| (session.locked, session.seen) = (false, cx.now()));
    resume::resume(cx, next)
}
