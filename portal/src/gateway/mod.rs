//! The APIs for programs with an API key.

use std::sync::Arc;

use axum::Router;

use crate::Portal;

pub fn routes() -> Router<Arc<Portal>> {
    Router::new()
}
