//! The stages of a request for a page: cookie, limits, CSRF check, idle lock, handler, error page.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{FromRequestParts, Path, Request, State};
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, get, on};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use model::access::function::Function;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::visitor::{COOKIE, Visitor};
use super::{Cx, Error, Form, Reply, assets};
use crate::server::is_loopback;
use crate::{Portal, sign_in};

const FORM_BYTES_MAX: usize = 1_000_000;
/// Files of 10 MB, and their framing.
const UPLOAD_BYTES_MAX: usize = 10_100_000;
/// The body limit without a session. It leaves room for a form that waits for its user to sign in again.
const ANONYMOUS_BYTES_MAX: usize = 100_000;

/// The functions of which a user needs one; empty: any signed-in user.
type Needs = &'static [Function];

/// An `async fn(Cx) -> Reply`.
pub trait Handler: Send + Sync + 'static {
    fn handle(&self, cx: Cx) -> BoxFuture<'static, Reply>;
}

impl<H: Fn(Cx) -> F + Send + Sync + 'static, F: Future<Output = Reply> + Send + 'static> Handler for H {
    fn handle(&self, cx: Cx) -> BoxFuture<'static, Reply> {
        self(cx).boxed()
    }
}

#[derive(Clone)]
struct Route {
    /// None: open to anyone.
    needs: Option<Needs>,
    bytes_max: usize,
    handler: Arc<dyn Handler>,
}

/// The pages of the portal.
#[derive(Default)]
pub struct Routes(Router<Arc<Portal>>);

impl Routes {
    pub fn get(self, path: &str, needs: Needs, handler: impl Handler) -> Self {
        self.add(MethodFilter::GET, path, Route { needs: Some(needs), bytes_max: 0, handler: Arc::new(handler) })
    }

    pub fn post(self, path: &str, needs: Needs, handler: impl Handler) -> Self {
        self.add(
            MethodFilter::POST,
            path,
            Route { needs: Some(needs), bytes_max: FORM_BYTES_MAX, handler: Arc::new(handler) },
        )
    }

    /// A POST with a limit of its own, which never waits for other uploads.
    pub fn post_up_to(self, bytes_max: usize, path: &str, needs: Needs, handler: impl Handler) -> Self {
        self.add(MethodFilter::POST, path, Route { needs: Some(needs), bytes_max, handler: Arc::new(handler) })
    }

    /// A POST with files, or one that needs as much memory. Few run at a time.
    pub fn upload(self, path: &str, needs: Needs, handler: impl Handler) -> Self {
        self.post_up_to(UPLOAD_BYTES_MAX, path, needs, handler)
    }

    /// A page that needs no session.
    pub fn open(self, method: MethodFilter, path: &str, handler: impl Handler) -> Self {
        self.add(method, path, Route { needs: None, bytes_max: 2 * FORM_BYTES_MAX, handler: Arc::new(handler) })
    }

    fn add(self, method: MethodFilter, path: &str, route: Route) -> Self {
        Self(self.0.route(path, on(method, move |State(portal), request| serve(portal, route, request))))
    }

    pub fn finish(self) -> Router<Arc<Portal>> {
        let handler = Arc::new(|_| async { Err(Error::not_found()) });
        let missing = Route { needs: None, bytes_max: ANONYMOUS_BYTES_MAX, handler };
        let missing = move |State(portal), request| serve(portal, missing, request);
        self.0
            .route("/assets/{*path}", get(assets::serve))
            .method_not_allowed_fallback(missing.clone())
            .fallback(missing)
    }
}

async fn serve(portal: Arc<Portal>, route: Route, request: Request) -> Response {
    let (mut head, body) = request.into_parts();
    let params = Path::from_request_parts(&mut head, &()).await.map(|Path(params)| params).unwrap_or_default();
    let before: Option<Visitor> = portal.read_cookie(&head.headers, COOKIE);
    let cx = Cx::new(portal.clone(), head, params, before.clone().unwrap_or_else(|| portal.new_visitor(None)));
    if cx.is_background() {
        // A background request changes no cookie, and its script needs no page for an error.
        let reply = handle(&cx, &route, body).await;
        return reply.unwrap_or_else(|error| (error.status(), error.to_string()).into_response());
    }
    // A link from another site arrives without the `SameSite=Strict` cookie. Setting a new cookie in the response would
    // overwrite the user's session.
    let keeps_cookie = before.is_none() && cx.header("sec-fetch-site") == "cross-site";
    let reply = match keeps_cookie && cx.head.method == Method::GET && cx.head.uri.path() != sign_in::CALLBACK {
        true => cx.page("sign_in/arrival.html", json!({ "to": sign_in::local(cx.url()) })),
        false => handle(&cx, &route, body).await.or_else(|error| error_page(&cx, error)),
    };
    let after = cx.visitor().clone();
    let with_cookie = reply.and_then(|mut response| {
        if before.as_ref() != Some(&after)
            && !keeps_cookie
            && (before.is_some() || cx.head.uri.path() != sign_in::CALLBACK)
        {
            portal.write_cookie(response.headers_mut(), COOKIE, &after)?;
        }
        Ok(response)
    });
    with_cookie.unwrap_or_else(|error| (error.status(), error.to_string()).into_response())
}

async fn handle(cx: &Cx, route: &Route, body: Body) -> Reply {
    let refuse = |status, text: &str| Error::Http(status, text.into());
    // Otherwise a site whose name resolves to this machine could sign in as a sample user.
    if !cx.portal.settings.samples.is_empty() && !is_loopback(cx.header(header::HOST.as_str())) {
        return Err(refuse(StatusCode::MISDIRECTED_REQUEST, "A playground answers only on a loopback address."));
    }
    let bytes_max = if cx.session().is_ok() { route.bytes_max } else { ANONYMOUS_BYTES_MAX };
    let permit = (bytes_max >= UPLOAD_BYTES_MAX).then(|| cx.portal.uploads.try_acquire()).transpose();
    let _permit = permit
        .map_err(|_| refuse(StatusCode::TOO_MANY_REQUESTS, "Other files are being processed. Try again shortly."))?;
    if cx.head.method == Method::POST {
        cx.set_form(Form::read(&cx.head.headers, body, bytes_max).await?);
        let is_foreign = !matches!(cx.header("sec-fetch-site"), "" | "same-origin" | "none");
        // Digests, so that the time of the comparison reveals nothing.
        if is_foreign || Sha256::digest(cx.form().get("csrf")) != Sha256::digest(&cx.visitor().csrf) {
            return Err(refuse(
                StatusCode::FORBIDDEN,
                "This form has expired or came from another site. Reload its page.",
            ));
        }
    } else {
        cx.set_form(Form::parse(cx.head.uri.query().unwrap_or_default().as_bytes())?);
    }
    if let Some(needs) = route.needs {
        sign_in::keep_active(cx).await?;
        if cx.needs_any(needs).is_err() {
            // The function may have been granted since the cookie was written.
            sign_in::refresh(cx).await?;
            cx.needs_any(needs)?;
        }
    }
    let reply = route.handler.handle(cx.clone()).await;
    // Some pages check a further function themselves.
    let is_refused = matches!(reply, Err(Error::Http(StatusCode::FORBIDDEN, _)));
    if is_refused && route.needs.is_some() && cx.head.method == Method::GET {
        let before = cx.session()?.functions;
        sign_in::refresh(cx).await?;
        if cx.session()?.functions != before {
            return route.handler.handle(cx.clone()).await;
        }
    }
    reply
}

fn error_page(cx: &Cx, error: Error) -> Reply {
    match error {
        Error::SignIn | Error::Locked | Error::StepUp | Error::Passkey => sign_in::interrupt(cx, &error),
        Error::Sign { statement, request, at } => {
            let mut fields = cx.form().fields.clone();
            fields.retain(|(name, _)| {
                !["csrf", "request_id", "unsettled", "signature", "reviewed"].contains(&name.as_str())
            });
            cx.page("sign.html", json!({ "statement": statement, "request_id": request, "at": at, "fields": fields }))
        }
        Error::Api(_) | Error::Http(..) => cx.page_with_error("error.html", json!({}), error),
    }
}
