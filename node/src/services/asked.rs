//! The audit terms of each request. An answer and a refusal record the same terms.

use model::access::session::LogOnPath;
use model::audit::event::Term;
use model::base::ids::to_hex;
use model::base::limits::TERM_CHARS_MAX;
use model::identity::ssn;
use prost::Message;
use proto::v1;
use sha2::{Digest, Sha256};

pub(super) use self::entities::entity_of;
use super::imports::{Brings, Step};
use super::input::redress_number;

/// A request whose terms are recorded in its audit event.
pub trait Asked {
    /// The non-empty fields.
    fn terms(&self) -> Vec<Term>;
}

/// The non-empty fields, each truncated to the limit of an event.
fn stated<'a>(fields: impl IntoIterator<Item = (&'a str, String)>) -> Vec<Term> {
    let stated = fields.into_iter().filter(|(_, value)| !value.is_empty());
    stated.map(|(field, value)| Term { field: field.to_string(), value: cut(&value) }).collect()
}

/// Truncates a value to fit an event, and marks it as truncated.
fn cut(value: &str) -> String {
    match value.char_indices().nth(TERM_CHARS_MAX) {
        None => value.to_string(),
        Some((at, _)) => format!("{}... ({} bytes)", &value[..at], value.len()),
    }
}

fn number(value: impl Into<u64>) -> String {
    match value.into() {
        0 => String::new(),
        value => value.to_string(),
    }
}

fn first_name<'a>(names: impl IntoIterator<Item = &'a v1::Name>) -> String {
    names.into_iter().next().map(|name| name.full.clone()).unwrap_or_default()
}

/// A one-line summary of policies that are not stored anywhere else.
fn policies_text(policies: &Option<v1::Policies>) -> String {
    let policy = |policy: &v1::Policy| {
        let weighed = [("birth_date", policy.birth_date), ("nationality", policy.nationality)];
        let weighed = weighed.into_iter().chain([("weak_aliases", policy.weak_aliases)]);
        let without: Vec<&str> = weighed.filter(|(_, weighed)| !weighed).map(|(field, _)| field).collect();
        let [lists, purposes, without] = [policy.lists.join("+"), policy.purposes.join("+"), without.join("+")];
        format!("{} from {} lists={lists} purposes={purposes} without={without}", policy.name, policy.threshold)
    };
    let Some(policies) = policies else { return String::new() };
    let all: Vec<String> = policies.policies.iter().map(policy).collect();
    format!("{}: {}", policies.version, all.join("; "))
}

/// Distinguishes sets of policies whose summaries were truncated.
fn digest(policies: &Option<v1::Policies>) -> String {
    policies.as_ref().map(|policies| to_hex(&Sha256::digest(policies.encode_to_vec()))).unwrap_or_default()
}

/// The authentication method, never the credentials.
fn path(factors: &Option<v1::Factors>) -> String {
    if factors.is_some() { LogOnPath::Password.to_string() } else { LogOnPath::Certificate.to_string() }
}

/// Fails for a term that was truncated or masked.
fn check_whole(Term { field, value }: &Term) -> Result<(), String> {
    if value.chars().count() > TERM_CHARS_MAX {
        return Err(format!("`{field}` is truncated in its event"));
    }
    if field == "document" && ssn::is_masked(value) {
        return Err("its event holds only the last four digits of a Social Security number".into());
    }
    Ok(())
}

/// Rebuilds a query from an event's terms, or says why they are incomplete.
pub(super) fn question_of(terms: &[Term]) -> Result<v1::ScreenRequest, String> {
    let mut question = v1::ScreenRequest::default();
    for term @ Term { field, value } in terms {
        check_whole(term)?;
        let unread = || format!("`{field}` in its event cannot be parsed");
        match field.as_str() {
            "name" => question.name = value.clone(),
            "birth_date" => question.birth_date = value.clone(),
            "nationality" => question.nationality = value.clone(),
            "document" => question.document = value.clone(),
            "plate" => question.plate = value.clone(),
            "registration" => question.registration = value.clone(),
            "mrz" => question.mrz = value.clone(),
            "redress_number" => question.redress_number = value.clone(),
            "freshness" => question.freshness = value.clone(),
            "threshold" => question.threshold = Some(value.parse().map_err(|_| unread())?),
            "limit" => question.limit = value.parse().map_err(|_| unread())?,
            // Parts of the answer.
            model::audit::event::GROUND
            | model::audit::event::UNCHECKED
            | super::verdict::FLAG
            | super::verdict::PARTNER_GAP => {}
            _ => return Err(format!("this software version does not know the field `{field}`")),
        }
    }
    Ok(question)
}

macro_rules! asked {
    ($($request:ident($this:ident) => [$($field:literal = $value:expr),* $(,)?]),+ $(,)?) => { $(
        impl Asked for v1::$request {
            fn terms(&self) -> Vec<Term> {
                let $this = self;
                stated([$(($field, $value)),*])
            }
        }
    )+ };
}

mod cases;
mod disclosure;
mod documents;
mod entities;
mod federation;
mod feeds;
mod governance;
mod interfaces;
mod manifests;
mod people;
mod portal;
mod primary;
mod reports;
mod retention;
mod sources;
mod subjects;
mod subscriptions;

asked! {
    ScreenRequest(it) => [
        "name" = it.name.trim().to_string(),
        "birth_date" = it.birth_date.trim().to_string(),
        "nationality" = it.nationality.trim().to_string(),
        "document" = ssn::guarded(it.document.trim()),
        "plate" = it.plate.trim().to_string(),
        "registration" = it.registration.trim().to_string(),
        "mrz" = it.mrz.trim().to_string(),
        "redress_number" = redress_number(&it.redress_number),
        "freshness" = it.freshness.clone(),
        "threshold" = it.threshold.map(|threshold| threshold.to_string()).unwrap_or_default(),
        "limit" = number(it.limit),
    ],
    GetPoliciesRequest(it) => ["version" = number(it.version)],
    PutPoliciesRequest(it) => [
        "policies" = policies_text(&it.policies),
    ],
    ListTablesRequest(_it) => [],
    AuthoriseIslandRequest(it) => ["port" = it.port.clone(), "until" = it.until.clone()],
    IslandStatusRequest(_it) => [],
    LateHitsRequest(it) => ["page_token" = it.page_token.clone()],
    StartDrillRequest(it) => ["port" = it.port.clone(), "region" = it.region.clone(), "seconds" = number(it.seconds)],
    StopDrillRequest(_it) => [],
    PlacementRequest(it) => [
        "voters" = number(it.voters),
        "audit_region" = it.audit_region.clone().unwrap_or_default(),
        "add" = it.add.join(", "),
        "remove" = it.remove.iter().map(u64::to_string).collect::<Vec<_>>().join(", "),
    ],
    RebalanceRequest(it) => [
        "add" = it.add.join(", "),
        "drain" = it.drain.iter().map(u64::to_string).collect::<Vec<_>>().join(", "),
        "require_issuer_record" = it.require_issuer_record.map(|is| is.to_string()).unwrap_or_default(),
        "documents_at" = it.documents_at.as_ref().map(|at| format!("{:?}", at.nodes)).unwrap_or_default(),
        "snapshot_mib" = it.snapshot_mib.map(|rate| rate.to_string()).unwrap_or_default(),
    ],
    SharesRequest(_it) => [],
    PlacementStatusRequest(_it) => [],
    UpgradeStatusRequest(_it) => [],
    ReportRequest(_it) => [],
    NodeEventsRequest(_it) => [],
    BackupStatusRequest(_it) => [],
    TakeBackupRequest(_it) => [],
    SlotsStatusRequest(_it) => [],
    AddGroupRequest(it) => ["group" = it.group.clone()],
    AddAuditGroupRequest(it) => ["group" = it.group.clone(), "region" = it.region.clone()],
    MoveSlotsRequest(it) => ["to" = it.to.clone(), "slots" = it.slots.clone(), "rate" = number(it.rate)],
    SplitGroupRequest(it) => ["group" = it.group.clone()],
    RemoveGroupRequest(it) => ["group" = it.group.clone(), "discard_notices" = it.discard_notices.to_string()],
    StopMoveRequest(_it) => [],
    RaiseLevelRequest(it) => ["level" = number(it.level)],
    GetTableRequest(it) => ["table" = it.table.clone(), "version" = number(it.version), "prefix" = it.prefix.clone()],
    PutTableRequest(it) => [
        "table" = it.table.clone(),
        "expected_version" = number(it.expected_version),
        "codes" = number(it.entries.len() as u64),
    ],
    CreateLookoutRequest(it) => [
        "name" = first_name(it.lookout.iter().flat_map(|lookout| &lookout.names)),
        "level" = it.level.clone(),
        "labels" = it.labels.join(", "),
    ],
    UpdateLookoutRequest(it) => [
        "id" = it.id.clone(),
        "expected_version" = number(it.expected_version),
        "name" = first_name(it.lookout.iter().flat_map(|lookout| &lookout.names)),
    ],
    RemoveLookoutRequest(it) => [
        "id" = it.id.clone(),
        "expected_version" = number(it.expected_version),
        "reason" = it.reason.trim().to_string(),
    ],
    AdvanceLookoutRequest(it) => [
        "id" = it.id.clone(),
        "step" = it.step.clone(),
        "expected_version" = number(it.expected_version),
        "reason" = it.reason.trim().to_string(),
    ],
    GetLookoutEditRequest(it) => ["id" = it.id.clone()],
    ListLookoutEditsRequest(it) => ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)],
    DecideLookoutEditRequest(it) => [
        "id" = it.id.clone(),
        "decision" = it.decision.clone(),
        "expected_version" = number(it.expected_version),
        "reason" = it.reason.trim().to_string(),
    ],
    HoldLookoutRequest(it) => [
        "id" = it.id.clone(),
        "matter" = it.matter.clone(),
        "release" = if it.release { "yes".to_string() } else { String::new() },
    ],
    GetLookoutRequest(it) => ["id" = it.id.clone(), "version" = number(it.version)],
    HistoryRequest(it) => ["id" = it.id.clone(), "before_version" = number(it.before_version)],
    ListLookoutsRequest(it) => [
        "source" = it.source.clone(),
        "page_token" = it.page_token.clone(),
        "page_size" = number(it.page_size),
        "stage" = it.stage.clone(),
        "due_within_s" = number(it.due_within_s),
        "proposed_removal" = if it.proposed_removal { "yes".to_string() } else { String::new() },
    ],
    ListNoticesRequest(it) => ["read" = if it.read { "yes".to_string() } else { String::new() }],
    ReadNoticesRequest(it) => ["notices" = it.ids.join(", ")],
    RecordOverrideRequest(it) => [
        "lookout" = it.lookout.clone(),
        "expected_version" = number(it.expected_version),
        "name" = it.name.trim().to_string(),
        "birth_date" = it.birth_date.trim().to_string(),
        "nationality" = it.nationality.trim().to_string(),
        "documents" = it.documents.iter().map(|number| ssn::guarded(number)).collect::<Vec<_>>().join(", "),
        "expires" = it.expires.clone(),
        "reason" = it.reason.trim().to_string(),
    ],
    EndOverrideRequest(it) => ["lookout" = it.lookout.clone(), "id" = it.id.clone()],
    ListOverridesRequest(it) => ["lookout" = it.lookout.clone()],
    // Found by either end.
    CreateLinkRequest(it) => ["record" = it.from.clone(), "record" = it.to.clone(), "kind" = it.kind.clone()],
    EndLinkRequest(it) => ["id" = it.id.clone()],
    ShowLinksRequest(it) => ["id" = it.id.clone(), "depth" = number(it.depth), "limit" = number(it.limit)],
    ReadAuditRequest(it) => [
        "group" = it.group.clone(),
        "from" = it.from.map(|from| from.to_string()).unwrap_or_default(),
        "receipt" = it.receipt.clone(),
        "limit" = number(it.limit),
    ],
    ExportAuditRequest(it) => [
        "group" = it.group.clone(),
        "export_from" = it.from.to_string(),
        "limit" = number(it.limit),
    ],
    CheckpointRequest(it) => [
        "group" = it.group.clone(),
        "old_size" = number(it.old_size),
        "size" = number(it.size),
        "year" = number(it.year),
    ],
    SearchAuditRequest(it) => [
        "group" = it.group.clone(),
        "of_user" = it.user.clone(),
        "of_port" = it.port.clone(),
        "of_session" = it.session.clone(),
        "of_record" = it.record.clone(),
        "of_name" = it.name.trim().to_string(),
        "of_number" = ssn::guarded(it.number.trim()),
        "kinds" = it.kinds.join(", "),
        "verdicts" = it.verdicts.join(", "),
        "since" = it.since.clone(),
        "until" = it.until.clone(),
        "from" = it.from.map(|from| from.to_string()).unwrap_or_default(),
        "limit" = number(it.limit),
    ],
    FindingsRequest(it) => [
        "group" = it.group.clone(),
        "of_user" = it.user.clone(),
        "only" = it.only.join(", "),
        // The rules may name people.
        "rules_sha256" = if it.rules.is_empty() { String::new() } else { to_hex(&Sha256::digest(&it.rules)) },
        "since" = it.since.clone(),
        "until" = it.until.clone(),
        "from" = it.from.map(|from| from.to_string()).unwrap_or_default(),
    ],
    PublishedRequest(it) => ["group" = it.group.clone(), "year" = number(it.year)],
    ProveRequest(it) => [
        "group" = it.group.clone(),
        "receipt" = it.receipt.clone(),
        "index" = it.index.map(|index| index.to_string()).unwrap_or_default(),
    ],
    ProveAllRequest(it) => [
        "group" = it.group.clone(),
        "year" = number(it.year),
        "size" = number(it.size),
        "events" = number((it.indexes.len() + it.receipts.len()) as u64),
        "from" = it.indexes.first().map(|index| index.to_string()).unwrap_or_default(),
        "to" = it.indexes.last().map(|index| index.to_string()).unwrap_or_default(),
    ],
    ShownRequest(it) => [
        "group" = it.group.clone(),
        "receipt" = it.receipt.clone(),
        "index" = it.index.map(|index| index.to_string()).unwrap_or_default(),
    ],
    StatusRequest(_it) => [],
    BannerRequest(_it) => [],
    LogOnRequest(it) => ["banner_sha256" = it.banner_sha256.clone(), "path" = path(&it.factors)],
    SetPasswordRequest(it) => [
        "by" = match it.by {
            Some(v1::set_password_request::By::Enrolment(_)) => "enrolment".to_string(),
            Some(v1::set_password_request::By::Factors(_)) => "factors".to_string(),
            None => String::new(),
        },
    ],
    LockSessionRequest(_it) => [],
    ProveSessionRequest(it) => ["path" = path(&it.factors)],
    LogOffRequest(it) => ["all" = if it.all { "yes".to_string() } else { String::new() }],
    WhoAmIRequest(_it) => [],
    EndSessionsRequest(it) => ["user" = it.user.clone()],
    ListSessionsRequest(it) => ["user" = it.user.clone()],
    FoundRequest(it) => [
        "agency" = it.agency.iter().map(|agency| agency.id.clone()).collect(),
        "founders" = it.founders.iter().map(|founder| founder.user.as_str()).collect::<Vec<_>>().join(", "),
        "roles" = it.roles.iter().map(|role| role.id.as_str()).collect::<Vec<_>>().join(", "),
    ],
    AddNodeRequest(it) => ["node" = number(it.node), "address" = it.address.clone()],
    ReadmitNodeRequest(it) => ["node" = number(it.node)],
    RemoveNodeRequest(it) => ["node" = number(it.node)],
    TransferLeaderRequest(it) => ["group" = it.group.clone(), "to" = number(it.to)],
    SnapshotRequest(it) => ["group" = it.group.clone()],
    ListKeysRequest(_it) => [],
    RotateKeysRequest(it) => ["set" = it.set.clone()],
    RotateRootRequest(it) => ["to" = number(it.to)],
}

impl Asked for v1::CompareRequest {
    fn terms(&self) -> Vec<Term> {
        let question = self.question.iter().flat_map(Asked::terms);
        let compared = stated([
            ("first", policies_text(&self.first)),
            ("first_sha256", digest(&self.first)),
            ("second", policies_text(&self.second)),
            ("second_sha256", digest(&self.second)),
            ("as_purpose", self.purpose.clone()),
        ]);
        question.chain(compared).collect()
    }
}

/// The query's terms and the record.
impl Asked for v1::ExplainRequest {
    fn terms(&self) -> Vec<Term> {
        let question = self.question.iter().flat_map(Asked::terms);
        question.chain(stated([("record", self.record.clone())])).collect()
    }
}

/// A step of an import stream, if the message held one.
impl Asked for Option<Step> {
    fn terms(&self) -> Vec<Term> {
        match self {
            None => Vec::new(),
            Some(Step::Begin(begin)) => {
                let partial = begin.brings == Brings::Documents { partial: true };
                stated([
                    ("step", "begin".to_string()),
                    ("source", begin.source.clone()),
                    ("import", begin.import_id.clone()),
                    ("partial", if partial { "yes".to_string() } else { String::new() }),
                ])
            }
            Some(Step::Batch { entries, kept }) => stated([
                ("step", "batch".to_string()),
                ("entries", number(entries.len() as u64)),
                ("kept", number(kept.len() as u64)),
            ]),
            Some(Step::Load(entries)) => {
                stated([("step", "batch".to_string()), ("entries", number(entries.len() as u64))])
            }
            Some(Step::Finish) => stated([("step", "finish".to_string())]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terms_are_what_was_asked_and_bounded() {
        let name = format!("  {}  ", "ж".repeat(100_000));
        let terms = v1::ScreenRequest { name, ..Default::default() }.terms();
        assert_eq!(terms.iter().map(|term| term.field.as_str()).collect::<Vec<_>>(), ["name"]);
        let asked = v1::ScreenRequest { document: " 123-45-6789".into(), ..Default::default() }.terms();
        assert_eq!((asked[0].field.as_str(), asked[0].value.as_str()), ("document", "***-**-6789"));
        let explain = v1::ExplainRequest {
            question: Some(v1::ScreenRequest { document: "A1".into(), ..Default::default() }),
            record: "0b".into(),
        };
        let terms_of_explain = explain.terms();
        let fields: Vec<_> = terms_of_explain.iter().map(|term| (term.field.as_str(), term.value.as_str())).collect();
        assert_eq!(fields, [("document", "A1"), ("record", "0b")]);
        assert!(terms[0].value.chars().count() < TERM_CHARS_MAX + 40 && terms[0].value.ends_with("(200000 bytes)"));
    }

    #[test]
    fn a_question_is_read_from_its_terms_again_or_it_is_said_what_they_lack() {
        let all = v1::ScreenRequest {
            name: "Иван Petrov".into(),
            birth_date: "1970".into(),
            nationality: "RUS".into(),
            document: "P 1234567".into(),
            plate: "AB 12".into(),
            registration: "N123".into(),
            freshness: "linearizable".into(),
            limit: 7,
            threshold: Some(0.1 + 0.2),
            mrz: "P<UTO\nL8".into(),
            redress_number: "7KQ2M9X4TB1".into(),
        };
        for question in [all.clone(), v1::ScreenRequest::default(), v1::ScreenRequest { threshold: Some(0.0), ..all }] {
            assert_eq!(question_of(&question.terms()), Ok(question));
        }
        let lacks = |question: v1::ScreenRequest| question_of(&question.terms()).expect_err("not all of it");
        assert!(lacks(v1::ScreenRequest { name: "ж".repeat(1_000), ..Default::default() }).contains("`name`"));
        assert!(lacks(v1::ScreenRequest { document: "123-45-6789".into(), ..Default::default() }).contains("four"));
        let other = Term { field: "iris".into(), value: "x".into() };
        assert!(question_of(&[other]).expect_err("unknown").contains("`iris`"));
    }
}
