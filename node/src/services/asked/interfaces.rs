//! The audit terms of requests about interfaces.

use model::audit::event::Term;
use proto::v1;

use super::{Asked, number, stated};

asked! {
    PutInterfaceRequest(it) => [
        "interface" = it.interface.as_ref().map(|it| it.name.clone()).unwrap_or_default(),
        "enabled" = it.interface.as_ref().is_some_and(|it| it.enabled).to_string(),
        "expected_version" = number(it.expected_version),
    ],
    DisableInterfaceRequest(it) => ["interface" = it.name.clone(), "step" = "disable".into()],
    GetInterfaceRequest(it) => ["interface" = it.name.clone(), "version" = number(it.version)],
    ListInterfacesRequest(_it) => ["operation" = "list".into()],
    ListDeadLettersRequest(it) => ["interface" = it.interface.clone(), "operation" = "dead-letters".into()],
    GetDeadLetterRequest(it) => ["interface" = it.interface.clone(), "step" = "read".into(), "letter" = it.id.clone()],
    ResolveDeadLettersRequest(it) => [
        "interface" = it.interface.clone(),
        "step" = it.action.clone(),
        "reason" = it.reason.clone(),
    ],
    InterfaceLeaseRequest(it) => ["interface" = it.interface.clone(), "holder" = it.holder.clone()],
    SaveCursorRequest(it) => ["interface" = it.interface.clone(), "epoch" = number(it.epoch)],
    ReceiveRequest(it) => ["interface" = it.interface.clone(), "items" = it.items.len().to_string()],
    PutDeadLetterRequest(it) => [
        "interface" = it.interface.clone(),
        "step" = "put".into(),
        "letter" = it.letter.as_ref().map(|it| it.id.clone()).unwrap_or_default(),
    ],
    ReplaysRequest(it) => ["interface" = it.interface.clone(), "step" = "fetch".into()],
    SettleReplayRequest(it) => [
        "interface" = it.interface.clone(),
        "step" = if it.error.is_empty() { "replayed" } else { "failed" }.into(),
        "letter" = it.id.clone(),
    ],
}
