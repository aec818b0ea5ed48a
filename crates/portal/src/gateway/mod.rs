//! The APIs for programs with an API key. They read no cookies.

mod accepted;
mod caller;
mod health;
pub mod openapi;
mod permits;
mod problem;
mod relay;
mod yente;

use std::sync::Arc;

use axum::routing::{any, get};
use axum::{Extension, Router};

use crate::Portal;
pub use accepted::AcceptedKeys;

pub fn routes() -> Router<Arc<Portal>> {
    yente::routes()
        .route("/healthz", get(health::live))
        .route("/readyz", get(health::ready))
        .route("/openapi.json", get(async || openapi::yente().map(|document| problem::json(&document))))
        .route(openapi::REST_PATH, get(async || openapi::rest().await.map(|api| problem::json(&api.document))))
        .route("/v1/{*call}", any(relay::serve))
        .route_layer(Extension(health::Readiness::default()))
        .route_layer(Extension(permits::Permits::default()))
}
