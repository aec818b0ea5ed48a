//! The audit terms of retention requests.

use model::audit::event::Term;
use proto::v1;

use super::{Asked, number, stated};

asked! {
    GetScheduleRequest(it) => ["operation" = "schedule".into(), "version" = number(it.version)],
    SetTermRequest(it) => [
        "class" = it.class.clone(),
        "owner" = it.owner.clone(),
        "years" = it.years.to_string(),
        "days" = number(it.days),
        "reason" = it.reason.clone(),
    ],
    ChangeLegalHoldRequest(it) => [
        "id" = it.record.trim().into(),
        "matter" = it.matter.clone(),
        "step" = if it.release { "release" } else { "place" }.into(),
        "reason" = it.reason.clone(),
    ],
    ListLegalHoldsRequest(it) => ["operation" = "holds".into(), "id" = it.record.trim().into(), "matter" = it.matter.clone()],
    PreviewPurgeRequest(it) => ["operation" = "preview".into(), "on" = it.on.clone(), "classes" = it.classes.join(" ")],
    StartPurgeRequest(it) => [
        "on" = it.on.clone(),
        "schedule_version" = number(it.schedule_version),
        "classes" = it.classes.join(" "),
        "reason" = it.reason.clone(),
    ],
    StopPurgeRequest(it) => ["step" = "stop".into(), "purge" = number(it.number)],
    ListPurgeCertificatesRequest(it) => ["operation" = "certificates".into(), "up_to" = number(it.up_to)],
    ListExpiredKeysRequest(_it) => ["operation" = "keys".into()],
    DestroyKeyRequest(it) => [
        "key" = number(it.key),
        "step" = if it.withdraw { "withdraw" } else { "destroy" }.into(),
        "reason" = it.reason.clone(),
    ],
}
