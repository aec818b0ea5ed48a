//! The record that a URL names, and the calls that differ by its kind.

use client::rpc;
use model::access::function::Function;
use model::base::ids::RecordId;
use serde_json::{Value, json};

use super::require;
use crate::web::{Cx, Error};

#[derive(Clone, Copy, PartialEq)]
pub enum Kind {
    Lookout,
    Subject,
    Document,
}

impl Kind {
    pub fn of(cx: &Cx) -> Result<Self, Error> {
        [Self::Lookout, Self::Subject, Self::Document]
            .into_iter()
            .find(|kind| kind.code() == cx.param("kind"))
            .ok_or_else(Error::not_found)
    }

    pub fn code(self) -> &'static str {
        if self == Self::Document { "travel-document" } else { self.body() }
    }

    /// The field of the API's messages that holds the content.
    pub fn body(self) -> &'static str {
        match self {
            Self::Lookout => "lookout",
            Self::Subject => "subject",
            Self::Document => "document",
        }
    }

    pub fn to_create(self) -> Function {
        if self == Self::Lookout { Function::LookoutCreate } else { Function::RecordCreate }
    }

    pub fn to_update(self) -> Function {
        if self == Self::Lookout { Function::LookoutUpdate } else { Function::RecordUpdate }
    }
}

pub struct Record {
    pub kind: Kind,
    pub id: String,
}

impl Record {
    pub fn of(cx: &Cx) -> Result<Self, Error> {
        let id: RecordId = cx.param("id").parse().map_err(|_| Error::not_found())?;
        Ok(Self { kind: Kind::of(cx)?, id: id.to_string() })
    }

    /// For pages that only one kind has.
    pub fn of_kind(cx: &Cx, kind: Kind) -> Result<Self, Error> {
        Some(Self::of(cx)?).filter(|record| record.kind == kind).ok_or_else(Error::not_found)
    }

    pub fn url(&self) -> String {
        format!("/records/{}/{}", self.kind.code(), self.id)
    }

    /// Reads a version; 0 is the newest.
    pub async fn get(&self, cx: &Cx, version: u64) -> Result<Value, Error> {
        require(cx, Function::RecordView)?;
        let request = json!({ "id": self.id, "version": version });
        match self.kind {
            Kind::Lookout => cx.call(rpc::lookouts::GET, request).await,
            Kind::Subject => cx.call(rpc::subjects::GET, request).await,
            Kind::Document => cx.call(rpc::documents::GET, request).await,
        }
    }

    pub async fn body(&self, cx: &Cx, version: u64) -> Result<Value, Error> {
        Ok(self.get(cx, version).await?[self.kind.body()].take())
    }

    pub async fn history(&self, cx: &Cx, before: u64, count: u32) -> Result<Value, Error> {
        let request = json!({ "id": self.id, "before_version": before, "page_size": count });
        match self.kind {
            Kind::Lookout => cx.call(rpc::lookouts::HISTORY, request).await,
            Kind::Subject => cx.call(rpc::subjects::HISTORY, request).await,
            Kind::Document => cx.call(rpc::documents::HISTORY, request).await,
        }
    }

    pub async fn update(&self, cx: &Cx, version: u64, body: Value) -> Result<Value, Error> {
        let request = json!({ "id": self.id, "expected_version": version, self.kind.body(): body });
        match self.kind {
            Kind::Lookout => cx.call(rpc::lookouts::UPDATE, request).await,
            Kind::Subject => cx.call(rpc::subjects::UPDATE, request).await,
            Kind::Document => cx.call(rpc::documents::UPDATE, request).await,
        }
    }
}
