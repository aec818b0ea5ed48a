//! The documentation of both APIs, rendered from their OpenAPI documents. It needs no session.

mod reference;

use axum::routing::MethodFilter;
use serde_json::json;

use crate::gateway::openapi;
use crate::web::{Cx, Error, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes.open(MethodFilter::GET, "/api-docs", page).open(MethodFilter::GET, "/api-docs/{service}", page)
}

async fn page(cx: Cx) -> Reply {
    let rest = &openapi::rest().await.map_err(Error::internal)?.document;
    let mut values = match cx.param("service") {
        "" => json!({ "about": rest["info"]["description"], "headers": rest["components"]["parameters"] }),
        "yente" => reference::of(&openapi::yente().map_err(Error::internal)?, None),
        name => {
            let tag = rest["tags"].as_array().into_iter().flatten().find(|tag| tag["name"] == name);
            reference::of(rest, Some(tag.ok_or_else(Error::not_found)?))
        }
    };
    values["services"] = rest["tags"].clone();
    values["service"] = cx.param("service").into();
    values["base_url"] = cx.portal.settings.public_url.as_str().into();
    cx.page(if cx.param("service").is_empty() { "api_docs/index.html" } else { "api_docs/service.html" }, values)
}
