//! The audit terms of requests about travel documents.

use model::audit::event::Term;
use model::identity::ssn;
use proto::v1;

use super::{Asked, number, stated};

fn named(document: &Option<v1::TravelDocument>) -> String {
    document.iter().flat_map(|document| &document.names).next().cloned().unwrap_or_default()
}

/// The document's number.
fn numbered(document: &Option<v1::TravelDocument>) -> String {
    document.as_ref().map(|document| ssn::guarded(document.number.trim())).unwrap_or_default()
}

fn status(document: &Option<v1::TravelDocument>) -> String {
    document.as_ref().map(|document| document.status.clone()).unwrap_or_default()
}

asked! {
    CreateDocumentRequest(it) => [
        "name" = named(&it.document),
        "document" = numbered(&it.document),
        "status" = status(&it.document),
    ],
    UpdateDocumentRequest(it) => [
        "id" = it.id.clone(),
        "expected_version" = number(it.expected_version),
        "name" = named(&it.document),
        "document" = numbered(&it.document),
        "status" = status(&it.document),
    ],
    GetDocumentRequest(it) => ["id" = it.id.clone(), "version" = number(it.version)],
    DocumentHistoryRequest(it) => ["id" = it.id.clone(), "before_version" = number(it.before_version)],
    FindDocumentsRequest(it) => ["document" = ssn::guarded(it.number.trim()), "country" = it.country.clone()],
    CheckDocumentRequest(it) => [
        "mrz" = it.mrz.trim().to_string(),
        "document" = ssn::guarded(it.number.trim()),
        "document_country" = it.country.clone(),
        "document_kind" = it.kind.clone(),
        "name" = it.name.trim().to_string(),
        "birth_date" = it.birth_date.trim().to_string(),
        "expires" = it.expires.trim().to_string(),
    ],
}
