//! The embedded stylesheets, scripts, fonts and icons. Only these are compressed or cached: the size of a compressed page
//! could reveal what is on it.

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use include_dir::{Dir, include_dir};
use model::base::ids::to_hex;
use sha2::{Digest, Sha256};

use crate::Portal;

static EMBEDDED: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/assets");

/// The entity tag and compressed form of each asset that was requested.
#[derive(Default)]
pub struct Assets(Mutex<BTreeMap<String, (String, Option<Bytes>)>>);

fn prepare(content: &[u8]) -> (String, Option<Bytes>) {
    let mut gzipped = Vec::new();
    let read = flate2::read::GzEncoder::new(content, flate2::Compression::default()).read_to_end(&mut gzipped);
    (format!("W/\"{}\"", to_hex(&Sha256::digest(content)[..8])), read.ok().map(|_| gzipped.into()))
}

pub async fn serve(State(portal): State<Arc<Portal>>, Path(path): Path<String>, request: HeaderMap) -> Response {
    let media_type = match path.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("woff2") => "font/woff2",
        _ => "text/plain; charset=utf-8",
    };
    let Some(file) = EMBEDDED.get_file(&path) else { return StatusCode::NOT_FOUND.into_response() };
    let is_vendored = file.path().starts_with("uswds");
    if let Some(folder) = portal.settings.live_files.as_ref().filter(|_| !is_vendored)
        && let Ok(content) = tokio::fs::read(folder.join("assets").join(file.path())).await
    {
        return ([(header::CONTENT_TYPE, media_type)], content).into_response();
    }
    let mut cache = portal.assets.0.lock().unwrap_or_else(PoisonError::into_inner);
    let (tag, gzipped) =
        cache.entry(file.path().display().to_string()).or_insert_with(|| prepare(file.contents())).clone();
    let has = |name, part: &str| request.get(name).and_then(|it| it.to_str().ok()).is_some_and(|it| it.contains(part));
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, if is_vendored { "max-age=86400" } else { "no-cache" }),
        (header::ETAG, &tag),
        (header::VARY, "accept-encoding"),
    ];
    match gzipped.filter(|_| has(header::ACCEPT_ENCODING, "gzip")) {
        _ if has(header::IF_NONE_MATCH, &tag) => (StatusCode::NOT_MODIFIED, headers).into_response(),
        Some(gzipped) => (headers, [(header::CONTENT_ENCODING, "gzip")], gzipped).into_response(),
        None => (headers, file.contents()).into_response(),
    }
}
