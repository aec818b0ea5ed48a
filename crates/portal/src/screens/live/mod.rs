//! Keeps pages current: the stream of events that `assets/live.js` follows, and safety alerts.

pub mod alerts;
mod events;
mod streams;

use model::access::function::Function::{CaseApprove, SecondaryInspect};

pub use self::streams::Streams;
use crate::web::Routes;

/// The path of the stream.
pub const EVENTS: &str = "/live/events";

pub fn routes(routes: Routes) -> Routes {
    routes
        .get(EVENTS, &[], events::follow)
        .get("/secondary/alerts", &[SecondaryInspect, CaseApprove], alerts::show)
        .post("/secondary/alerts", &[SecondaryInspect, CaseApprove], alerts::acknowledge)
        .get("/secondary/alerts/banner", &[SecondaryInspect, CaseApprove], alerts::banner)
}
