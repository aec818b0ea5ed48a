//! Interrupts a request to authenticate its user, and resumes it afterwards with its input.

use axum::http::{Method, StatusCode};
use axum::response::IntoResponse;
use model::access::session::TOTAL_MAX_MS;
use model::base::time::UnixMillis;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::lock::{self, UNLOCK};
use super::{CALLBACK, SIGN_IN, choices};
use crate::web::{Cx, Error, Form, Reply};

const PURPOSE: &str = "next";

#[derive(Serialize, Deserialize)]
struct Interrupted {
    user: Option<String>,
    url: String,
    /// The form, if the request was a POST.
    form: Option<Form>,
    at: UnixMillis,
}

/// The URL if it stays on this site, otherwise the start page.
pub fn local(url: &str) -> &str {
    let is_local =
        url.starts_with('/') && !url.starts_with("//") && url.bytes().all(|it| it.is_ascii_graphic() && it != b'\\');
    if is_local { url } else { "/" }
}

/// Shows the sign-in or unlock page in place of the requested one.
pub fn interrupt(cx: &Cx, error: &Error) -> Reply {
    let user = cx.session().ok().map(|session| session.user);
    let (url, form) = match cx.head.uri.path() {
        "/lock" | "/unlock" | "/active" | "/sign-in" | CALLBACK => (cx.form().get("back"), None),
        _ if cx.head.method != Method::POST => (cx.url(), None),
        _ if user.is_none() => ("/", None),
        // An upload is resumed without its file, which its form then asks for again.
        _ => (cx.url(), Some(cx.form().clone())),
    };
    let next = cx.portal.sealer.seal(PURPOSE, &Interrupted { user, url: local(url).into(), form, at: cx.now() })?;
    if matches!(error, Error::SignIn) {
        return sign_in_page(cx, &next);
    }
    cx.visitor().session.iter_mut().for_each(|session| session.locked |= matches!(error, Error::Locked));
    let mut values = lock::values(cx, &next);
    values["form"] = json!({});
    values["needs_passkey"] = matches!(error, Error::Passkey).into();
    Ok((StatusCode::UNAUTHORIZED, cx.page(UNLOCK, values)?).into_response())
}

pub(super) fn sign_in_page(cx: &Cx, next: &str) -> Reply {
    let (mut values, ended) = (choices(cx, next), cx.session().ok());
    values["ended"] = ended.is_some().into();
    values["form"] = json!(ended.map(|it| json!({ "user": it.user, "agency": it.agency, "port": it.station })));
    let status = if cx.url() == "/" { StatusCode::OK } else { StatusCode::UNAUTHORIZED };
    Ok((status, cx.page(SIGN_IN, values)?).into_response())
}

/// Continues the interrupted request, unless it was another user's.
pub(super) fn resume(cx: &Cx, next: &str) -> Reply {
    let user = cx.session()?.user;
    let is_own =
        |it: &Interrupted| it.user.as_ref().is_none_or(|owner| *owner == user) && cx.now().since(it.at) < TOTAL_MAX_MS;
    match cx.portal.sealer.open(PURPOSE, next).filter(is_own) {
        None => cx.redirect("/"),
        Some(Interrupted { url, form: None, .. }) => cx.redirect(&url),
        Some(Interrupted { url, form: Some(mut form), .. }) => {
            form.fields.retain(|(name, _)| name != "csrf");
            form.fields.push(("csrf".into(), cx.visitor().csrf.clone()));
            cx.page("sign_in/continue.html", json!({ "to": url, "fields": form.fields }))
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_redirect_never_leaves_the_site() {
        assert_eq!(super::local("/records/1?version=2"), "/records/1?version=2");
        for url in ["", "https://example.org", "//example.org", "/\\example.org", "/\t/example.org", "/a\r\nb: c"] {
            assert_eq!(super::local(url), "/");
        }
    }
}
