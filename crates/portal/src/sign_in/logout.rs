//! Ends the user's session at the identity provider, so that its cookie does not sign the next person in.

use axum::http::{HeaderMap, StatusCode};
use channel::oidc::file::{Kind, Logout};
use channel::oidc::unverified_claim;
use oauth2::url::Url;
use serde_json::json;

use super::OFFLINE_WAIT;
use super::oidc::{LEAVE, callback_url, metadata};
use crate::web::{Cx, Error, Reply};

/// Holds the parameter that tells the provider which session to end without asking.
const COOKIE: &str = "portcullis-logout";
/// By default, nginx answers 502 to a response with more headers than this. A browser's limit for one cookie is the same.
const HEADER_BYTES_MAX: usize = 4_096;
/// Room for what is added to the response later: the status line, the security headers and the emptied cookie of the flow.
const LATER_HEADER_BYTES: usize = 900;
const STATE: &str = "logout";
const SIGNED_OUT: &str = "You have signed out.";

type Hint = Option<(String, String)>;

/// Keeps what a later logout needs of an ID token, if the response has room for it. Otherwise the provider will ask the
/// user to confirm the logout.
pub(super) fn remember(cx: &Cx, headers: &mut HeaderMap, kind: Kind, token: &str) -> Result<(), Error> {
    let hint: Hint = match kind {
        Kind::Standard => Some(("id_token_hint".into(), token.into())),
        Kind::Entra => unverified_claim(token, "login_hint").map(|hint| ("logout_hint".into(), hint)),
        // Login.gov refuses a request that has `id_token_hint`.
        Kind::LoginGov => None,
    };
    // The session's cookie is also added later. It grows with the user's functions, so it is measured.
    let (mut trial, visitor) = (headers.clone(), cx.visitor().clone());
    cx.portal.write_cookie(&mut trial, COOKIE, &visitor)?;
    cx.portal.write_cookie(&mut trial, COOKIE, &hint)?;
    cx.portal.write_cookie(headers, COOKIE, &hint.filter(|_| fits(&trial)))
}

fn fits(headers: &HeaderMap) -> bool {
    let bytes: usize = headers.iter().map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len()).sum();
    bytes + LATER_HEADER_BYTES <= HEADER_BYTES_MAX
}

/// The last page of a sign-out. `provider` is the one that the user signed in with, if any.
pub(super) async fn finish(cx: &Cx, provider: Option<&str>) -> Reply {
    let found = provider.and_then(|name| cx.portal.settings.providers.named(name));
    let Some((at, provider, dialect)) = found else { return cx.done("/sign-in", SIGNED_OUT) };
    let endpoint = match dialect.logout {
        Logout::Off => None,
        Logout::Return | Logout::Stay => {
            let published = tokio::time::timeout(OFFLINE_WAIT, metadata(cx, at)).await.ok().and_then(Result::ok);
            published.and_then(|it| Url::parse(it.end_session_endpoint.as_deref()?).ok())
        }
    };
    let mut response = match endpoint {
        None => {
            let name = &provider.name;
            cx.done("/sign-in", format!("{SIGNED_OUT} You may still be signed in at {name}: close the browser."))?
        }
        Some(mut url) => {
            let mut query = vec![("client_id".to_owned(), provider.client_id.clone())];
            query.extend(cx.portal.read_cookie::<Hint>(&cx.head.headers, COOKIE).flatten());
            if dialect.logout == Logout::Return {
                query.push(("post_logout_redirect_uri".into(), callback_url(cx)));
                query.push(("state".into(), cx.portal.sealer.seal(STATE, &true)?));
            }
            url.query_pairs_mut().extend_pairs(query);
            // The content security policy forbids redirecting a form to another site, so this page follows a link.
            let page = cx.page(LEAVE, json!({ "to": url.as_str(), "provider": provider.name, "signs_out": true }))?;
            cx.visitor().flash = Some(SIGNED_OUT.into());
            page
        }
    };
    cx.portal.write_cookie(response.headers_mut(), COOKIE, &())?;
    Ok(response)
}

/// The page for a browser that returns from a logout; None if it returns from a sign-in.
pub(super) fn returned(cx: &Cx) -> Option<Reply> {
    let [state, code, error] = ["state", "code", "error"].map(|name| cx.form().get(name));
    let is_ours = cx.portal.sealer.open::<bool>(STATE, state).is_some();
    Some(match (is_ours, code, error) {
        (true, _, "") => {
            // The page that follows shows the confirmation.
            let flash = cx.visitor().flash.take();
            let page = cx.page(LEAVE, json!({ "to": "/sign-in", "provider": "Portcullis" }));
            cx.visitor().flash = flash;
            page
        }
        (true, ..) => Err(Error::Http(
            StatusCode::BAD_GATEWAY,
            "The identity provider refused to end its session. Close the browser.".into(),
        )),
        // Not every provider returns the state.
        (false, "", "") => cx.page("sign_in/arrival.html", json!({ "to": "/sign-in" })),
        (false, ..) => return None,
    })
}
