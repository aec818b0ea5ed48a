//! The lane: check a party, read the verdict, record the decision.

mod admission;
pub(super) mod agreement;
mod check;
pub(super) mod classes;
pub(super) mod compare;
mod decide;
mod faces;
pub(super) mod partners;
mod party;
mod photograph;
mod referrals;
mod roster;
mod scans;

use model::access::function::Function;

pub(super) use self::decide::Encounter;
pub(super) use self::faces::attach_chip_photograph;
use crate::web::{Cx, Routes};

const PAGE: &str = "lane/page.html";

pub fn routes(routes: Routes) -> Routes {
    routes
        // This page waits for no call to a node, so it also loads at a port that is operating offline.
        .get("/lane", &[Function::PrimaryQuery], |cx: Cx| async move {
            classes::refresh(&cx);
            cx.page(PAGE, ())
        })
        .post_up_to(scans::REQUEST_BYTES_MAX, "/lane", &[Function::PrimaryQuery], check::check)
        .post_up_to(scans::REQUEST_BYTES_MAX, "/lane/faces", &[Function::PrimaryQuery], faces::show)
        .post_up_to(scans::REQUEST_BYTES_MAX, "/lane/faces/comparison", &[Function::PrimaryQuery], faces::compare)
        .post_up_to(scans::REQUEST_BYTES_MAX, "/lane/faces/kept", &[Function::CrossingRecord], faces::keep)
        .post("/lane/decision", &[Function::CrossingRecord], decide::decide)
        .get("/lane/referrals", &[Function::SecondaryInspect], referrals::show)
        .post("/lane/referrals", &[Function::CrossingRecord], referrals::decide)
        .get("/lane/photographs/{id}", &[Function::RecordView], photograph::photograph)
}

/// The fragment if the lane's script sent the request, otherwise the whole page.
fn template(cx: &Cx, fragment: &'static str) -> &'static str {
    if cx.header("x-fragment").is_empty() { PAGE } else { fragment }
}
