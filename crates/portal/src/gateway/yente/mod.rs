//! The API of OpenSanctions' yente. Its clients take any successful answer as complete, so records that could not be searched
//! fail the whole request.

mod candidates;
mod catalog;
mod entity;
mod example;
mod filter;
mod matching;
mod parameters;
mod results;
mod search;
mod source;
mod system;
#[cfg(test)]
mod yente_test;

use std::sync::Arc;

use axum::Router;
use axum::http::StatusCode;
use axum::routing::{get, post};

use super::problem::Problem;
use crate::Portal;

pub fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/match/{dataset}", post(matching::serve))
        .route("/search/{dataset}", get(search::serve))
        .route("/entities/{id}", get(entity::serve))
        .route("/catalog", get(catalog::datasets))
        .route("/algorithms", get(catalog::algorithms))
        .route("/entities/{id}/{*adjacent}", get(not_offered))
        .route("/statements", get(not_offered))
}

async fn not_offered(_: system::System) -> Problem {
    Problem::new(
        StatusCode::NOT_FOUND,
        "unknown-call",
        "adjacent entities and statements are not offered: see /api-docs",
    )
}
