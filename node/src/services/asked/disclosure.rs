//! The audit terms of disclosure requests. Recipient and reason are personal data, kept only in the entry and the case.

use model::audit::event::Term;
use proto::v1;

use super::{Asked, number, stated};

fn basis(basis: &Option<v1::DisclosureBasis>) -> String {
    let text = |basis: &v1::DisclosureBasis| format!("{} {}", basis.condition, basis.reference).trim().to_string();
    basis.as_ref().map(text).unwrap_or_default()
}

fn yes(holds: bool) -> String {
    if holds { "yes".to_string() } else { String::new() }
}

asked! {
    ListDisclosuresRequest(it) => [
        "of_record" = it.record.clone(),
        "to_agency" = it.agency.clone(),
        "component" = it.component.clone(),
        "since" = it.since.clone(),
        "until" = it.until.clone(),
        "for_subject" = yes(it.for_subject),
        "from" = it.from.map(|from| from.to_string()).unwrap_or_default(),
        "limit" = number(it.limit),
    ],
    RecordDisclosureRequest(it) => [
        "record" = it.record.clone(),
        "inquiry" = it.inquiry.clone(),
        "basis" = basis(&it.basis),
        "disclosed_at" = it.disclosed_at.clone(),
    ],
    RequestDisclosureRequest(it) => ["record" = it.record.clone(), "inquiry" = it.inquiry.clone()],
    DecideDisclosureRequest(it) => [
        "case" = it.case.clone(),
        "decision" = if it.basis.is_some() { "approve" } else { "refuse" }.to_string(),
        "basis" = basis(&it.basis),
    ],
    UseDisclosureRequest(it) => ["case" = it.case.clone()],
    GetDisclosureCaseRequest(it) => ["case" = it.case.clone()],
    ListDisclosureCasesRequest(it) => ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)],
    GetDisclosureScopeRequest(_it) => [],
    SetDisclosureScopeRequest(it) => [
        "everybody" = if it.everybody { "yes" } else { "no" }.to_string(),
        "expected_version" = number(it.expected_version),
    ],
}
