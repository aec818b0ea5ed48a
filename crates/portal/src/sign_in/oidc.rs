//! The authorisation code flow with PKCE. The ID token goes to a node, which verifies it.

use axum::http::StatusCode;
use channel::oidc::{Providers, claimed_user};
use client::rpc::single_sign_on;
use model::access::id_token::{Provider, nonce_of};
use model::access::session::TOTAL_MAX_MS;
use model::base::ids::PortId;
use model::base::time::UnixMillis;
use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, ExtraTokenFields, PkceCodeChallenge,
    PkceCodeVerifier, RedirectUrl, Scope, StandardRevocableToken, StandardTokenResponse, TokenUrl,
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{SIGN_IN, begin, choices, claimed, lock, resume};
use crate::web::{Cx, Error, Method, Reply};

/// The redirect URI to register with a provider.
pub const CALLBACK: &str = "/sign-in/callback";
const COOKIE: &str = "portcullis-flow";
const FLOW_MS: u64 = 10 * 60 * 1_000;

#[derive(Debug, Serialize, Deserialize)]
struct IdToken {
    id_token: String,
}

impl ExtraTokenFields for IdToken {}

type Client = oauth2::Client<
    BasicErrorResponse,
    StandardTokenResponse<IdToken, BasicTokenType>,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
>;

/// A sign-in that waits for the provider.
#[derive(Serialize, Deserialize)]
struct Flow {
    provider: String,
    /// None: a re-authentication.
    station: Option<PortId>,
    state: String,
    verifier: String,
    nonce_secret: String,
    begun: UnixMillis,
}

fn failed(reason: impl std::fmt::Display) -> Error {
    Error::Http(StatusCode::BAD_GATEWAY, format!("Single sign-on failed: {reason}"))
}

fn provider(cx: &Cx, name: &str) -> Result<(usize, Provider, Client), Error> {
    let settings = &cx.portal.settings;
    let found = settings.providers.all().iter().enumerate().find(|(_, it)| it.name == name);
    let (at, provider) = found.ok_or_else(|| Error::invalid("provider", "is not offered here"))?;
    let back = RedirectUrl::new(format!("{}{CALLBACK}", settings.public_url)).map_err(failed)?;
    Ok((at, provider.clone(), Client::new(ClientId::new(provider.client_id.clone())).set_redirect_uri(back)))
}

async fn blocking<T: Send + 'static>(
    cx: &Cx,
    work: impl FnOnce(&Providers) -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let providers = cx.portal.settings.providers.clone();
    tokio::task::spawn_blocking(move || work(&providers)).await.map_err(Error::internal)?
}

/// Sends the browser to a provider. `next` may be too large for a cookie, so the browser keeps it meanwhile.
pub(super) async fn start(cx: &Cx, name: &str, station: Option<PortId>, next: &str) -> Reply {
    let (at, provider, client) = provider(cx, name)?;
    let metadata = blocking(cx, move |providers| providers.metadata(at).map_err(failed)).await?;
    let client = client.set_auth_uri(AuthUrl::new(metadata.authorization_endpoint.clone()).map_err(failed)?);
    let state = cx.portal.sealer.seal("state", &cx.visitor().csrf)?;
    let [verifier, nonce_secret] = [(); 2].map(|()| cx.portal.random() + &cx.portal.random());
    let mut request = client
        .authorize_url(|| CsrfToken::new(state.clone()))
        .add_scopes(["openid".to_owned()].into_iter().chain(provider.scopes).map(Scope::new))
        .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(verifier.clone())))
        .add_extra_param("nonce", nonce_of(&nonce_secret))
        // With `max_age`, a provider must say when the user authenticated.
        .add_extra_param("max_age", (TOTAL_MAX_MS / 2_000).to_string());
    // Whoever finds a locked or ended session, or one that was signed out, must not get in by the provider's cookie.
    if cx.session().is_ok() || cx.visitor().signed_out {
        request = request.add_extra_param("prompt", "login");
    }
    if !provider.acr.is_empty() {
        request = request.add_extra_param("acr_values", provider.acr.join(" "));
    }
    let mut response =
        cx.page("sign_in/leave.html", json!({ "to": request.url().0.as_str(), "provider": name, "next": next }))?;
    let flow = Flow { provider: name.into(), station, state, verifier, nonce_secret, begun: cx.now() };
    cx.portal.write_cookie(response.headers_mut(), COOKIE, &flow)?;
    Ok(response)
}

/// The provider's redirect comes from another site and so without cookies. This page posts it again from ours.
pub(super) async fn returned(cx: Cx) -> Reply {
    let csrf: Option<String> = cx.portal.sealer.open("state", cx.form().get("state"));
    let mut fields = ["code", "state", "iss", "error"].map(|name| (name, cx.form().get(name))).to_vec();
    fields.push(("csrf", csrf.as_deref().unwrap_or_default()));
    cx.page("sign_in/continue.html", json!({ "to": CALLBACK, "fields": fields, "restores_next": true }))
}

pub(super) async fn finish(cx: Cx) -> Reply {
    let next = cx.form().get("next");
    let flow: Option<Flow> = cx.portal.read_cookie(&cx.head.headers, COOKIE);
    let (page, values) = match &flow {
        Some(Flow { station: None, .. }) if cx.session().is_ok() => (lock::UNLOCK, json!({ "next": next })),
        _ => (SIGN_IN, choices(&cx, next)),
    };
    let mut response = exchange(&cx, flow, next).await.or_else(|error| cx.page_with_error(page, values, error))?;
    cx.portal.write_cookie(response.headers_mut(), COOKIE, &())?;
    Ok(response)
}

async fn exchange(cx: &Cx, flow: Option<Flow>, next: &str) -> Reply {
    let form = cx.form();
    let is_current = |flow: &Flow| flow.state == form.get("state") && cx.now().since(flow.begun) < FLOW_MS;
    let flow = flow.filter(is_current);
    let flow = flow.ok_or_else(|| failed("it has expired or was started in another browser. Try again."))?;
    let (at, provider, mut client) = provider(cx, &flow.provider)?;
    if !form.get("error").is_empty() {
        return Err(failed(format!("the provider answered {}.", form.get("error"))));
    }
    if !["", &provider.issuer].contains(&form.get("iss")) {
        return Err(failed("another provider answered."));
    }
    if let Some(path) = &provider.client_secret_file {
        let secret =
            tokio::fs::read_to_string(path).await.map_err(|error| failed(format!("client_secret_file: {error}")))?;
        client = client.set_client_secret(ClientSecret::new(secret.trim().into()));
    }
    let (code, verifier) = (AuthorizationCode::new(form.get("code").into()), PkceCodeVerifier::new(flow.verifier));
    let redeem = move |providers: &Providers| {
        let endpoint = TokenUrl::new(providers.metadata(at).map_err(failed)?.token_endpoint.clone()).map_err(failed)?;
        let send = |request: oauth2::HttpRequest| providers.send(request);
        client.set_token_uri(endpoint).exchange_code(code).set_pkce_verifier(verifier).request(&send).map_err(failed)
    };
    let token = blocking(cx, redeem).await?.extra_fields().id_token.clone();
    let request = json!({ "id_token": token, "nonce_secret": flow.nonce_secret });
    let Some(station) = flow.station else {
        return lock::proved(cx, cx.call(single_sign_on::PROVE, request).await, next);
    };
    let user = claimed_user(&provider, &token).map_err(failed)?;
    let session = claimed(cx, [&user, &provider.agency, station.as_str()], Method::Provider(flow.provider));
    begin(cx, session, single_sign_on::LOG_ON.path, request).await?;
    resume::resume(cx, next)
}
