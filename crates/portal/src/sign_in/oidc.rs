//! The authorisation code flow with PKCE. The ID token goes to a node, which verifies it.

use std::sync::Arc;

use axum::http::StatusCode;
use channel::oidc::file::{Dialect, Kind};
use channel::oidc::{Metadata, Providers, assertion, claimed_user};
use client::rpc::single_sign_on;
use client::v1;
use model::access::id_token::{Provider, nonce_of};
use model::access::session::TOTAL_MAX_MS;
use model::access::single_sign_on::{CHALLENGE_MS, Challenge, Freshness, Step};
use model::base::ids::PortId;
use model::base::time::UnixMillis;
use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AuthType, AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, ExtraTokenFields, PkceCodeChallenge,
    PkceCodeVerifier, RedirectUrl, Scope, StandardRevocableToken, StandardTokenResponse, TokenUrl,
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{SIGN_IN, banner_digest, begin, choices, claimed, lock, logout, resume};
use crate::web::{Cx, Error, Method, Reply};

/// The redirect URI to register with a provider.
pub const CALLBACK: &str = "/sign-in/callback";
pub(super) const LEAVE: &str = "sign_in/leave.html";
const COOKIE: &str = "portcullis-flow";
const ASSERTION_TYPE: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";
const DESCRIPTION_CHARS_MAX: usize = 300;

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
    /// The port at which the user signs in. None if the user re-authenticates in an existing session.
    station: Option<PortId>,
    state: String,
    verifier: String,
    nonce_secret: String,
    begun: UnixMillis,
}

fn failed(reason: impl std::fmt::Display) -> Error {
    Error::Http(StatusCode::BAD_GATEWAY, format!("Single sign-on failed: {reason}"))
}

pub(super) fn callback_url(cx: &Cx) -> String {
    format!("{}{CALLBACK}", cx.portal.settings.public_url)
}

fn provider(cx: &Cx, name: &str) -> Result<(usize, Provider, Dialect, Client), Error> {
    let found = cx.portal.settings.providers.named(name);
    let (at, provider, dialect) = found.ok_or_else(|| Error::invalid("provider", "is not offered here"))?;
    let redirect_url = RedirectUrl::new(callback_url(cx)).map_err(failed)?;
    let client = Client::new(ClientId::new(provider.client_id.clone())).set_redirect_uri(redirect_url);
    Ok((at, provider.clone(), dialect.clone(), client))
}

/// Whether the user's provider cannot prove an authentication, so that a node would refuse to unlock the session.
pub(super) fn is_unproven(cx: &Cx) -> bool {
    let Ok(Method::Provider(name)) = cx.session().map(|session| session.method) else { return false };
    let found = cx.portal.settings.providers.named(&name);
    found.is_some_and(|(_, _, dialect)| dialect.rules.freshness == Freshness::Unproven)
}

async fn blocking<T: Send + 'static>(
    cx: &Cx,
    work: impl FnOnce(&Providers) -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let providers = cx.portal.settings.providers.clone();
    tokio::task::spawn_blocking(move || work(&providers)).await.map_err(Error::internal)?
}

pub(super) async fn metadata(cx: &Cx, at: usize) -> Result<Arc<Metadata>, Error> {
    blocking(cx, move |providers| providers.metadata(at).map_err(failed)).await
}

/// The authorisation parameters that ask for a token which a node will accept. A user could remove them in the browser,
/// but the node would then refuse the token.
fn demands(provider: &Provider, dialect: &Dialect, step: Step) -> Vec<(&'static str, String)> {
    let (freshness, mut demands) = (dialect.rules.freshness, Vec::new());
    let first = |claim: &str| dialect.rules.required.get(claim).and_then(|values| values.first());
    if freshness != Freshness::Unproven {
        // With `max_age`, a provider must say when the user authenticated. At 0, Entra ID's tokens would expire at once.
        demands.push(("max_age", (TOTAL_MAX_MS / 2_000).to_string()));
    }
    if dialect.prompt_login && (freshness == Freshness::Unproven || step.needs_authentication(freshness)) {
        demands.push(("prompt", "login".into()));
    } else if dialect.kind == Kind::LoginGov {
        demands.push(("prompt", "select_account".into()));
    }
    let classes: Vec<&str> = match dialect.kind {
        // Given several assurance levels, Login.gov would demand the highest.
        Kind::LoginGov => provider.acr.first().into_iter().chain(first("aal")).map(String::as_str).collect(),
        Kind::Standard | Kind::Entra => provider.acr.iter().map(String::as_str).collect(),
    };
    if !classes.is_empty() {
        demands.push(("acr_values", classes.join(" ")));
    }
    if let Some(context) = first("acrs") {
        demands
            .push(("claims", json!({ "id_token": { "acrs": { "essential": true, "value": context } } }).to_string()));
    }
    demands
}

/// Sends the browser to a provider. `next` may be too large for a cookie, so the browser keeps it meanwhile.
pub(super) async fn start(cx: &Cx, name: &str, station: Option<PortId>, next: &str) -> Reply {
    let (at, provider, dialect, client) = provider(cx, name)?;
    let endpoint = metadata(cx, at).await?.authorization_endpoint.clone();
    let client = client.set_auth_uri(AuthUrl::new(endpoint).map_err(failed)?);
    let state = cx.portal.sealer.seal("state", &cx.visitor().csrf)?;
    let [verifier, random] = [(); 2].map(|()| cx.portal.random() + &cx.portal.random());
    let had_session = cx.session().is_ok() || cx.visitor().signed_out;
    let step = match station {
        None => Step::Confirm,
        Some(_) if had_session => Step::SignInAgain,
        Some(_) => Step::SignIn,
    };
    let nonce_secret = Challenge { step, begun: cx.now(), random }.to_string();
    let mut request = client
        .authorize_url(|| CsrfToken::new(state.clone()))
        .add_scopes(["openid".to_owned()].into_iter().chain(provider.scopes.clone()).map(Scope::new))
        .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(verifier.clone())))
        .add_extra_param("nonce", nonce_of(&nonce_secret));
    for (parameter, value) in demands(&provider, &dialect, step) {
        request = request.add_extra_param(parameter, value);
    }
    let mut response = cx.page(LEAVE, json!({ "to": request.url().0.as_str(), "provider": name, "next": next }))?;
    let flow = Flow { provider: name.into(), station, state, verifier, nonce_secret, begun: cx.now() };
    cx.portal.write_cookie(response.headers_mut(), COOKIE, &flow)?;
    Ok(response)
}

/// The provider's redirect is cross-site, so it arrives without our `SameSite=Strict` cookies. This page posts its
/// parameters again from the portal's own site.
pub(super) async fn returned(cx: Cx) -> Reply {
    if let Some(page) = logout::returned(&cx) {
        return page;
    }
    let csrf: Option<String> = cx.portal.sealer.open("state", cx.form().get("state"));
    let mut fields =
        ["code", "state", "iss", "error", "error_description"].map(|name| (name, cx.form().get(name))).to_vec();
    fields.push(("csrf", csrf.as_deref().unwrap_or_default()));
    cx.page("sign_in/continue.html", json!({ "to": CALLBACK, "fields": fields, "restores_next": true }))
}

pub(super) async fn finish(cx: Cx) -> Reply {
    let next = cx.form().get("next");
    let flow: Option<Flow> = cx.portal.read_cookie(&cx.head.headers, COOKIE);
    let (page, values) = match &flow {
        Some(Flow { station: None, .. }) if cx.session().is_ok() => (lock::UNLOCK, lock::values(&cx, next)),
        _ => (SIGN_IN, choices(&cx, next)),
    };
    let mut response = exchange(&cx, flow, next).await.or_else(|error| cx.page_with_error(page, values, error))?;
    cx.portal.write_cookie(response.headers_mut(), COOKIE, &())?;
    Ok(response)
}

async fn exchange(cx: &Cx, flow: Option<Flow>, next: &str) -> Reply {
    let form = cx.form();
    let is_current = |flow: &Flow| flow.state == form.get("state") && cx.now().since(flow.begun) < CHALLENGE_MS;
    let flow = flow.filter(is_current);
    let flow = flow.ok_or_else(|| failed("it has expired or was started in another browser. Try again."))?;
    let (at, provider, dialect, mut client) = provider(cx, &flow.provider)?;
    if !form.get("error").is_empty() {
        let description: String = form.get("error_description").chars().take(DESCRIPTION_CHARS_MAX).collect();
        return Err(failed(format!("the provider answered {}. {description}", form.get("error"))));
    }
    if !["", &provider.issuer].contains(&form.get("iss")) {
        return Err(failed("another provider answered."));
    }
    if let Some(path) = &provider.client_secret_file {
        let secret =
            tokio::fs::read_to_string(path).await.map_err(|error| failed(format!("client_secret_file: {error}")))?;
        client = client.set_client_secret(ClientSecret::new(secret.trim().into()));
    }
    if dialect.kind == Kind::Entra {
        client = client.set_auth_type(AuthType::RequestBody);
    }
    let (code, verifier) = (AuthorizationCode::new(form.get("code").into()), PkceCodeVerifier::new(flow.verifier));
    let (key_file, client_id) = (dialect.private_key_file.clone(), provider.client_id.clone());
    let (assertion_id, now) = (cx.portal.random(), cx.now());
    let redeem = move |providers: &Providers| {
        let endpoint = providers.metadata(at).map_err(failed)?.token_endpoint.clone();
        let client = client.set_token_uri(TokenUrl::new(endpoint.clone()).map_err(failed)?);
        let mut request = client.exchange_code(code).set_pkce_verifier(verifier);
        if let Some(key_file) = key_file {
            let signed = assertion::sign(&key_file, &client_id, &endpoint, &assertion_id, now).map_err(failed)?;
            request = request.add_extra_param("client_assertion_type", ASSERTION_TYPE);
            request = request.add_extra_param("client_assertion", signed);
        }
        let send = |request: oauth2::HttpRequest| providers.send(request);
        request.request(&send).map_err(failed)
    };
    let token = blocking(cx, redeem).await?.extra_fields().id_token.clone();
    let mut request =
        v1::SingleSignOnRequest { id_token: token.clone(), nonce_secret: flow.nonce_secret, ..Default::default() };
    let kind = dialect.kind;
    let mut response = match flow.station {
        None => lock::after_reauthentication(cx, cx.send(single_sign_on::PROVE, request).await, next)?,
        Some(station) => {
            let user = account(cx, &provider, dialect, &token).await?;
            let session = claimed(cx, [&user, &provider.agency, station.as_str()], Method::Provider(flow.provider));
            request.banner_sha256 = banner_digest(cx);
            begin(cx, session, single_sign_on::LOG_ON, request).await?;
            resume::resume(cx, next)?
        }
    };
    logout::remember(cx, response.headers_mut(), kind, &token)?;
    Ok(response)
}

/// The account that an ID token names. The token is not verified here: the node verifies it and finds the account
/// itself.
async fn account(cx: &Cx, provider: &Provider, dialect: Dialect, token: &str) -> Result<String, Error> {
    let id = claimed_user(provider, token).map_err(failed)?;
    if id.is_empty() {
        return Err(failed(format!("the ID token has no {} claim.", provider.user_claim.as_deref().unwrap_or("sub"))));
    }
    let unlinked = format!("No account is linked to you at {}. Give your administrator this ID: {id}", provider.name);
    let account = blocking(cx, move |_| dialect.account(&id).map_err(failed)).await?;
    account.ok_or(Error::Http(StatusCode::FORBIDDEN, unlinked))
}
