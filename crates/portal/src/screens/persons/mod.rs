//! One page for each person, which any of the person's records opens.

mod grouping;

use axum::http::StatusCode;
use client::rpc;
use model::access::function::Function::{QueryHistory, RecordCreate, RecordRemove, RecordView, SubjectQuery};
use model::base::ids::RecordId;
use serde_json::{Value, json};

use super::records::images::content_of;
use crate::web::{Cx, Error, Reply, Routes};

/// The records of each kind after "Show more".
const MORE: u32 = 100;

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/persons/of/{id}", &[SubjectQuery], show)
        .get("/persons/of/{id}/grouping", &[SubjectQuery], grouping::show)
        .post("/persons/of/{id}/grouping", &[SubjectQuery], grouping::find)
        .get("/persons/of/{id}/correct", &[RecordCreate], grouping::confirm)
        .post("/persons/of/{id}/correct", &[RecordCreate], grouping::correct)
        .post("/persons/of/{id}/corrections/{link}/undo", &[RecordRemove], grouping::undo)
        .get("/persons/photographs/{id}/{image}", &[RecordView, QueryHistory], photograph)
}

/// The record and the person in it that the request names.
struct Target {
    id: RecordId,
    place: u64,
}

impl Target {
    fn of(cx: &Cx) -> Result<Self, Error> {
        Ok(Self { id: cx.param("id").parse().map_err(|_| Error::not_found())?, place: cx.form().number("person")? })
    }

    fn grouping_url(&self) -> String {
        format!("/persons/of/{}/grouping?person={}", self.id, self.place)
    }

    /// Adds what the templates need for their links.
    fn locate(&self, mut values: Value) -> Value {
        values["here"] = json!(format!("/persons/of/{}", self.id));
        values["place"] = json!(self.place);
        values
    }

    async fn load(&self, cx: &Cx) -> Result<Value, Error> {
        let limit = if cx.form().get("more").is_empty() { 0 } else { MORE };
        Ok(self.locate(get(cx, json!({ "id": self.id, "place": self.place, "limit": limit })).await?))
    }
}

async fn get(cx: &Cx, request: Value) -> Result<Value, Error> {
    cx.needs_any(&[SubjectQuery])?;
    match cx.call(rpc::persons::GET, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => {
            let text = "Person pages are available once the cluster has been upgraded.";
            Err(Error::Http(StatusCode::SERVICE_UNAVAILABLE, text.into()))
        }
        Err(Error::Api(error)) if matches!(error.field.as_deref(), Some("id" | "place")) => {
            Err(Error::Http(StatusCode::NOT_FOUND, "This record names no such person, so there is no page.".into()))
        }
        answer => answer,
    }
}

async fn show(cx: Cx) -> Reply {
    let values = Target::of(&cx)?.load(&cx).await?;
    cx.page("persons/page.html", values)
}

async fn photograph(cx: Cx) -> Reply {
    content_of(&cx, &Target::of(&cx)?.id.to_string()).await
}
