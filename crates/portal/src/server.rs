//! Serves HTTP: connection limits, and the security headers of every response.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderValue, Request, Uri, header};
use axum::response::Response;
use cli_base::error::CliError;
use futures_util::TryFutureExt;
use hyper_util::rt::{TokioIo, TokioTimer};
use model::access::passkey::Site;
use model::access::screening_profile::NO_PORT;
use proto::transport::Listener;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use crate::monitor::{Monitor, area_of};
use crate::web::{Assets, LanguageError, Languages, Methods, Routes, Sealer, Templates};
use crate::{Settings, gateway, screens, sign_in};

const CONNECTIONS_MAX: u32 = 4_096;
/// The maximum number of uploads held in memory at a time.
const UPLOADS_MAX: usize = 4;
/// The maximum number of files parsed at a time. Lanes share the process, so files must not take all its memory.
const READERS_MAX: usize = 3;
const HEADER_BYTES_MAX: usize = 32 << 10;
/// Also ends idle connections.
const HEADER_TIMEOUT: Duration = Duration::from_secs(60);
const DRAIN: Duration = Duration::from_secs(5);

/// Security headers, each of which is added to every response that does not set it itself.
const HEADERS: [(&str, &str); 7] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; \
         connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("permissions-policy", "camera=(), microphone=(), geolocation=()"),
];

/// Why a portal does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("the public URL must be https://HOST[:PORT], or http:// with a loopback host")]
    Url,
    #[error("sample users are offered only on loopback")]
    Samples,
    #[error("the API description is invalid: {0}")]
    Api(#[from] prost_reflect::DescriptorError),
}

impl From<StartError> for CliError {
    fn from(error: StartError) -> Self {
        match error {
            StartError::Url => Self::flag("--public-url", error),
            _ => Self::Failed(error.to_string()),
        }
    }
}

/// The client's address, as an extension of each request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Peer(pub IpAddr);

/// A portal.
pub struct Portal {
    pub(crate) settings: Settings,
    pub(crate) https: bool,
    /// The agency of all users, under the screening profile.
    pub(crate) screening_agency: Option<String>,
    /// None if passkeys cannot work at its address.
    pub(crate) passkey_site: Option<Site>,
    pub(crate) sealer: Sealer,
    pub(crate) methods: Methods,
    pub(crate) templates: Templates,
    pub(crate) assets: Assets,
    pub(crate) uploads: Semaphore,
    pub(crate) readers: Arc<Semaphore>,
    pub(crate) classes: crate::screens::Classes,
    pub(crate) accepted_keys: gateway::AcceptedKeys,
    pub(crate) streams: screens::Streams,
    /// None if nobody reads the metrics.
    pub(crate) monitor: Option<Monitor>,
}

/// Whether `HOST[:PORT]` is this machine.
pub(crate) fn is_loopback(authority: &str) -> bool {
    !authority.contains(['@', '/']) && channel::download::uses_tls(&format!("http://{authority}")).is_ok()
}

impl Portal {
    /// Checks the settings.
    pub fn new(mut settings: Settings) -> Result<Self, StartError> {
        settings.public_url.truncate(settings.public_url.trim_end_matches('/').len());
        let https = channel::download::uses_tls(&settings.public_url).map_err(|_| StartError::Url)?;
        if !settings.public_url.parse::<Uri>().is_ok_and(|url| url.path() == "/" && url.query().is_none()) {
            return Err(StartError::Url);
        }
        Ok(Self {
            https,
            screening_agency: None,
            passkey_site: sign_in::passkey::site_of(&settings.public_url),
            sealer: Sealer::new(settings.cookie_key, settings.entropy.clone()),
            methods: Methods::new()?,
            templates: Templates::new(settings.live_files.clone()),
            assets: Assets::default(),
            uploads: Semaphore::new(UPLOADS_MAX),
            readers: Arc::new(Semaphore::new(READERS_MAX)),
            classes: Default::default(),
            accepted_keys: Default::default(),
            streams: Default::default(),
            monitor: None,
            settings,
        })
    }

    /// Leaves out ports, lanes and attestations, and signs users in to one agency.
    #[doc(hidden)]
    pub fn with_screening_profile(self, agency: String) -> Self {
        Self { screening_agency: Some(agency), ..self }
    }

    /// Adds the catalogues in a folder to the shipped languages.
    #[doc(hidden)]
    pub fn with_languages(mut self, folder: &Path) -> Result<Self, LanguageError> {
        self.templates.set_languages(Languages::with_folder(folder)?);
        Ok(self)
    }

    /// Counts requests, connections and the checks of lanes.
    #[doc(hidden)]
    pub fn with_monitor(self, monitor: Monitor) -> Self {
        Self { monitor: Some(monitor), ..self }
    }

    /// The station of all users, or nothing if each names their own.
    pub(crate) fn common_station(&self) -> &'static str {
        if self.screening_agency.is_some() { NO_PORT } else { "" }
    }

    /// Serves until `stop` completes, then lets requests finish.
    pub async fn serve(
        self,
        mut listener: Box<dyn Listener>,
        stop: impl Future<Output = ()>,
    ) -> Result<(), StartError> {
        let is_local = listener.address().is_ok_and(|address| is_loopback(&address)) && !self.settings.behind_proxy;
        if !self.settings.samples.is_empty() && !is_local {
            return Err(StartError::Samples);
        }
        let portal = Arc::new(self);
        let pages = screens::routes(sign_in::routes(Routes::default())).finish();
        let router = pages.merge(gateway::routes()).with_state(portal.clone());
        let (permits, stopping) = (Arc::new(Semaphore::new(CONNECTIONS_MAX as usize)), CancellationToken::new());
        let accept = async {
            while let Ok(permit) = permits.clone().acquire_owned().await {
                let Ok((stream, remote)) = listener.accept().await else {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                };
                let from = remote.address.parse().map_or(Ipv4Addr::UNSPECIFIED.into(), |it: SocketAddr| it.ip());
                let open = portal.monitor.as_ref().map(Monitor::connected);
                let (portal, router, stopping) = (portal.clone(), router.clone(), stopping.clone());
                let service = hyper::service::service_fn(move |request: Request<hyper::body::Incoming>| {
                    let (portal, area, begun) = (portal.clone(), area_of(request.uri().path()), Instant::now());
                    let request = portal.with_peer(request.map(Body::new), from);
                    router.clone().oneshot(request).map_ok(move |response: Response| {
                        if let Some(monitor) = &portal.monitor {
                            monitor.responded(area, response.status(), begun.elapsed());
                        }
                        secured(response, portal.https)
                    })
                });
                tokio::spawn(async move {
                    let mut http = hyper::server::conn::http1::Builder::new();
                    http.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT).max_buf_size(HEADER_BYTES_MAX);
                    let mut connection = std::pin::pin!(http.serve_connection(TokioIo::new(stream), service));
                    if stopping.run_until_cancelled(&mut connection).await.is_none() {
                        connection.as_mut().graceful_shutdown();
                        drop(connection.await);
                    }
                    drop((permit, open));
                });
            }
        };
        tokio::select! {
            () = accept => {}
            () = stop => {}
        }
        stopping.cancel();
        portal.streams.close_all();
        drop(tokio::time::timeout(DRAIN, permits.acquire_many(CONNECTIONS_MAX)).await);
        Ok(())
    }

    fn with_peer(&self, mut request: Request<Body>, connection: IpAddr) -> Request<Body> {
        let last =
            request.headers().get_all("x-forwarded-for").iter().next_back().filter(|_| self.settings.behind_proxy);
        let forwarded = last.and_then(|value| value.to_str().ok()?.rsplit(',').next()?.trim().parse().ok());
        request.extensions_mut().insert(Peer(forwarded.unwrap_or(connection)));
        request
    }
}

fn secured(mut response: Response, https: bool) -> Response {
    for (name, value) in HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    if https {
        response.headers_mut().insert(header::STRICT_TRANSPORT_SECURITY, HeaderValue::from_static("max-age=31536000"));
    }
    response
}
