//! The switch between the port's time and UTC.

use crate::web::{Cx, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes.post("/time-zone", &[], switch)
}

async fn switch(cx: Cx) -> Reply {
    cx.visitor().prefers_utc = cx.form().get("zone") == "utc";
    cx.redirect(cx.form().get("back"))
}
