//! A supervisor's queues. Each is one page, whose forms post back to it.

mod decisions;
mod imports;
mod late_hits;
mod lookouts;
mod notices;
mod overrides;
mod queue;

use model::access::function::Function::{
    IslandAuthorise, LookoutApprove, LookoutRemove, OverrideEnd, OverrideList, QueryHistory, RecordList,
};

use crate::web::{Cx, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/queues", &[RecordList], first)
        .get("/queues/{queue}", &[RecordList], lookouts::show)
        .post("/queues/{queue}", &[LookoutApprove, LookoutRemove], lookouts::act)
        .get("/queues/overrides", &[QueryHistory], overrides::recent)
        .get("/queues/overrides/{lookout}", &[OverrideList], overrides::show)
        .post("/queues/overrides/{lookout}", &[OverrideEnd], overrides::end)
        .get("/queues/decisions", &[QueryHistory], decisions::show)
        .get("/queues/imports", &[LookoutApprove], imports::show)
        .post("/queues/imports", &[LookoutApprove], imports::review)
        .get("/queues/late-hits", &[IslandAuthorise], late_hits::show)
        .post("/queues/late-hits", &[IslandAuthorise], late_hits::submit)
        .get("/queues/notices", &[RecordList], notices::show)
        .post("/queues/notices", &[RecordList], notices::mark_read)
}

async fn first(cx: Cx) -> Reply {
    cx.redirect(if cx.may(LookoutApprove) { "/queues/approvals" } else { "/queues/notices" })
}
