//! The OpenAPI documents of both APIs as the portal serves them.

use axum::http::Request;
use http_body_util::BodyExt;
use rest::Rest;
use serde_json::{Value, json};
use tokio::sync::OnceCell;
use tonic::service::Routes;
use tower::{Layer, ServiceExt};

use super::problem::Problem;
use super::relay::FORWARDED;

pub const REST_PATH: &str = "/v1/openapi.json";
const ABOUT: &str = "The Portcullis API as JSON. An API key identifies your system, whose agreement decides what it may \
    call and see. A write carries a `request_id` of 32 hexadecimal digits: 48 bits of milliseconds since 1970, then 80 \
    random bits. Retries with the same ID are idempotent for 24 hours. Calls that need a person's signature cannot be made \
    with a key.";

pub struct RestApi {
    pub translator: Rest,
    pub document: Value,
}

pub fn yente() -> Result<Value, Problem> {
    let mut document = serde_json::from_str(include_str!("yente/openapi.json")).map_err(Problem::internal)?;
    describe_keys(&mut document);
    document["info"]["version"] = env!("CARGO_PKG_VERSION").into();
    Ok(document)
}

/// Built on first use.
pub async fn rest() -> Result<&'static RestApi, Problem> {
    static API: OnceCell<RestApi> = OnceCell::const_new();
    API.get_or_try_init(build).await
}

async fn build() -> Result<RestApi, Problem> {
    let translator =
        tokio::task::spawn_blocking(Rest::new).await.map_err(Problem::internal)?.map_err(Problem::internal)?;
    let request = Request::get(REST_PATH).body(tonic::body::Body::empty()).map_err(Problem::internal)?;
    let Ok(response) = translator.layer(Routes::default()).oneshot(request).await;
    let text = response.into_body().collect().await.map_err(Problem::internal)?.to_bytes();
    let mut document = serde_json::from_slice(&text).map_err(Problem::internal)?;
    describe_keys(&mut document);
    document["info"]["description"] = ABOUT.into();
    if let Some(headers) = document["components"]["parameters"].as_object_mut() {
        headers.retain(|name, _| FORWARDED.contains(&name.as_str()));
        headers.values_mut().for_each(|header| header["required"] = false.into());
    }
    if let Some(paths) = document["paths"].as_object_mut() {
        let headers = FORWARDED.map(|name| json!({ "$ref": format!("#/components/parameters/{name}") }));
        paths.retain(|path, _| !is_sign_on(path));
        paths.values_mut().for_each(|path| path["post"]["parameters"] = json!(headers));
    }
    if let Some(tags) = document["tags"].as_array_mut() {
        tags.retain(|tag| tag["name"] != "SingleSignOn" && tag["name"] != "Passkeys");
    }
    Ok(RestApi { translator, document })
}

/// Nodes accept these calls on the strength of the portal's certificate, so they are not offered to keys.
fn is_sign_on(path: &str) -> bool {
    path.starts_with("/v1/single-sign-on/")
        || path.starts_with("/v1/passkeys/")
        || (path.starts_with("/v1/sessions/") && path != "/v1/sessions/who-am-i")
}

fn describe_keys(document: &mut Value) {
    document["security"] = json!([{ "key": [] }, { "bearer": [] }, { "parameter": [] }]);
    document["components"]["securitySchemes"] = json!({
        "key": { "type": "apiKey", "in": "header", "name": "Authorization", "description": "`ApiKey KEY`" },
        "bearer": { "type": "http", "scheme": "bearer" },
        "parameter": { "type": "apiKey", "in": "query", "name": "api_key", "description": "Proxies may log it." },
    });
}
