//! The audit terms of requests about subject records, notes and images.

use model::audit::event::Term;
use model::identity::ssn;
use proto::v1;

use super::{Asked, first_name, number, stated};

asked! {
    CreateSubjectRequest(it) => [
        "name" = first_name(it.subject.iter().flat_map(|subject| &subject.names)),
        "level" = it.level.clone(),
        "labels" = it.labels.join(", "),
    ],
    UpdateSubjectRequest(it) => [
        "id" = it.id.clone(),
        "expected_version" = number(it.expected_version),
        "name" = first_name(it.subject.iter().flat_map(|subject| &subject.names)),
    ],
    RemoveSubjectRequest(it) => ["id" = it.id.clone(), "expected_version" = number(it.expected_version)],
    GetSubjectRequest(it) => ["id" = it.id.clone(), "version" = number(it.version)],
    ListSubjectsRequest(it) => [
        "number" = ssn::guarded(it.number.trim()),
        "page_token" = it.page_token.clone(),
        "page_size" = number(it.page_size),
    ],
    NoteDiscrepancyRequest(it) => [
        "id" = it.id.clone(),
        "version" = number(it.version),
        "field" = it.field.trim().to_string(),
        "on_record" = ssn::guarded_text(it.on_record.trim()),
        "seen" = ssn::guarded_text(it.seen.trim()),
    ],
    ListDiscrepanciesRequest(it) => ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)],
    SettleDiscrepancyRequest(it) => ["id" = it.id.clone()],
    AttachImageRequest(it) => ["id" = it.record.clone(), "caption" = ssn::guarded_text(it.caption.trim())],
    DetachImageRequest(it) => ["id" = it.record.clone(), "image" = it.image.clone()],
    ListImagesRequest(it) => ["id" = it.record.clone()],
    GetImageRequest(it) => ["id" = it.record.clone(), "image" = it.image.clone()],
}
