//! The case that a URL names.

use client::rpc;
use model::access::function::Function;
use model::base::ids::RecordId;
use model::records::kind::RecordKind;
use serde_json::{Value, json};

use crate::screens::records::{items, require};
use crate::web::{Cx, Error, Reply};

pub struct Case {
    pub id: String,
    /// Opened from the port's queue, where no daily quota applies.
    in_queue: bool,
}

impl Case {
    pub fn of(cx: &Cx) -> Result<Self, Error> {
        Ok(Self { in_queue: cx.area() == "secondary", ..Self::with_id(cx.param("id"))? })
    }

    pub(super) fn with_id(id: &str) -> Result<Self, Error> {
        let id: RecordId = id.parse().map_err(|_| Error::not_found())?;
        Ok(Self { id: id.to_string(), in_queue: false })
    }

    pub fn url(&self) -> String {
        format!("/{}/{}", if self.in_queue { "secondary" } else { "cases" }, self.id)
    }

    /// Reads a version; 0 is the newest.
    pub(super) async fn get(&self, cx: &Cx, version: u64) -> Result<Value, Error> {
        if version != 0 {
            require(cx, Function::RecordHistory)?;
        }
        let (function, call) = match self.in_queue {
            true => (Function::SecondaryInspect, rpc::secondary::GET),
            false => (Function::RecordView, rpc::cases::GET),
        };
        require(cx, function)?;
        cx.call(call, json!({ "id": self.id, "version": version })).await
    }

    /// What the heading of every tab needs.
    pub async fn frame(&self, cx: &Cx, version: u64) -> Result<Value, Error> {
        let case = self.get(cx, version).await?;
        let kind = case["kind"].as_str().and_then(RecordKind::from_code);
        let may_change =
            case["owner"] == cx.session()?.agency && case["state"] != "void" && cx.may(Function::CaseWrite);
        // A requester's documents have a tab of their own, and stay off the overview and its printout.
        let has_images = kind.is_some_and(|kind| kind.spec().has_images && kind != RecordKind::Redress);
        Ok(json!({
            "here": self.url(), "may_change": may_change, "is_old": version != 0,
            "area": if case["kind"] == "redress" { "redress" } else { cx.area() },
            "has_images": has_images, "case": case,
        }))
    }

    /// Leads to the case after a change, by way of the `ChangeResponse`'s warnings if it has any.
    pub(super) fn saved(&self, cx: &Cx, answer: &Value, message: &str) -> Reply {
        match items(&answer["warnings"]) {
            [] => cx.done(&self.url(), message),
            warnings => cx.page("cases/warnings.html", json!({ "here": self.url(), "warnings": warnings })),
        }
    }
}
