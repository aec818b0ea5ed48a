//! The terms of requests about cases. Their texts stay out of the audit log, which has other readers and another term.

use std::collections::BTreeSet;

use model::audit::event::Term;
use model::identity::ssn;
use proto::convert::cases::step_name;
use proto::v1;

use super::{Asked, number, stated};

asked! {
    CreateCaseRequest(it) => [
        "name" = it.people.first().map(|person| ssn::guarded_text(&person.name)).unwrap_or_default(),
        "level" = it.level.clone(),
        "labels" = it.labels.join(", "),
    ],
    ChangeCaseRequest(it) => [
        "id" = it.id.clone(),
        "expected_version" = number(it.expected_version),
        "steps" = it.steps.iter().map(step_name).collect::<Vec<_>>().join(", "),
    ],
    ChangePartyRequest(it) => [
        "id" = it.members.first().map(|member| member.id.clone()).unwrap_or_default(),
        "members" = number(it.members.len() as u64),
        "steps" = Vec::from_iter(BTreeSet::from_iter(it.members.iter().flat_map(|it| &it.steps).map(step_name))).join(", "),
    ],
    DecideHitRequest(it) => ["id" = it.id.clone(), "expected_version" = number(it.expected_version), "steps" = "decide_hit".to_string()],
    EscalateHitRequest(it) => ["id" = it.id.clone(), "expected_version" = number(it.expected_version), "steps" = "escalate".to_string()],
    OverrideMatchRequest(it) => ["id" = it.id.clone(), "expected_version" = number(it.expected_version)],
    GetCaseRequest(it) => ["id" = it.id.clone(), "version" = number(it.version)],
    ListCasesRequest(it) => [
        "kind" = it.kind.clone(),
        "case_number" = ssn::guarded(it.number.trim()),
        "id" = it.parent.clone(),
        "port" = it.port.clone(),
        "state" = it.state.clone(),
        "from" = it.from.clone(),
        "to" = it.to.clone(),
        "page_token" = it.page_token.clone(),
    ],
    QueueRequest(it) => ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)],
    TimelineRequest(it) => [
        "name" = it.name.trim().to_string(),
        "birth_date" = it.birth_date.trim().to_string(),
        "document" = ssn::guarded(it.document.trim()),
        "page_token" = it.page_token.clone(),
    ],
}
