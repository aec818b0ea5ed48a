//! The users of a world with authentication: their accounts and roles, and the cluster's bootstrap request.

use client::v1;
use model::access::function::Function;
use model::access::people::Profile;
use model::access::people::signing::key_name;
use model::access::session::banner_digest;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload};
use model::audit::note::{SignatureKind, SignerKey};
use model::base::ids::{AgencyId, ClusterId, NodeId, PortId, Purpose, RequestId, UserId};
use model::base::limits::FOUNDERS_MAX;
use model::base::time::UnixMillis;
use model::command::Command;
use model::command::envelope::{Caller, Envelope};
use model::command::people::user::{ChangeUser, Grant, UserChange};
use model::crypto::certificate::{Bearer, CertificateName};
use model::keys::seal::Scope;
use sha2::{Digest, Sha256};

use crate::clock::EPOCH_MS;
use crate::host::keyring;
use crate::world::World;

/// The cluster of every world.
pub const CLUSTER: ClusterId = ClusterId([9; 16]);
/// The agency of most users.
pub const AGENCY: &str = "CBP";
/// The station of all users except the supervisors of further ports.
pub const STATION: &str = "2404";
/// The stations of all ports.
pub const STATIONS: [&str; 3] = [STATION, "2506", "2604"];
/// The one-time secret of the cluster bootstrap.
pub const SECRET: &[u8] = b"the simulation's ceremony";
/// The control officers, who assign functions and suspend accounts. The second is the first one's superior.
pub const CONTROL: [&str; 2] = ["control-0", "control-1"];
/// The author and the approver of access policies.
pub const POLICY: [&str; 2] = ["policy-0", "policy-1"];
/// The supervisor, whose approval is needed to lift a suspension.
pub const CHIEF: &str = "supervisor-0";
/// The account that manages the cluster and the matching policies.
pub const MAINTENANCE: &str = "maintenance";
/// The approver of looser matching policies.
pub const SECOND_OPERATOR: &str = "maintenance-2";
/// The approver of [`CHIEF`]'s overrides, in a world with edits.
pub const SECOND_CHIEF: &str = "supervisor-9";
/// The account that imports lists.
pub const IMPORTER: &str = "importer";
/// An access class that has no members and that no memorandum shares, so nobody can see its records.
pub const CLOSED_CLASS: &str = "C:CBP/ring";

/// An agency outside the department, which has access by agreement, and its user.
pub const OUTSIDE: &str = "FBI";
pub const OUTSIDER: &str = "outsider-0";
/// A third agency, whose custodian accepts memoranda as neither their owner nor their beneficiary.
pub const CUSTODY: &str = "ICE";
pub const CUSTODIAN: &str = "custodian-0";
/// The control officer of both agencies.
pub const LIAISON: &str = "control-2";
/// A class that memoranda open to the outsider.
pub const SHARED_CLASS: &str = "CBP/shared";
/// The user at a terminal, who logs on with a password and one-time codes.
pub const CLERK: &str = "clerk-0";
/// The supervisor of the port that is cut off at times.
pub const PORT_CHIEF: &str = "port-0";
/// The supervisors of all ports, in the order of their stations.
pub const PORT_CHIEFS: [&str; 3] = [PORT_CHIEF, "port-1", "port-2"];
/// The users who hold and purge records, and work in secondary. They reuse accounts, because the bootstrap creates only a
/// few.
pub const RECORD_KEEPERS: [&str; 2] = ["agency-0", "agency-1"];

/// The function that a forged grant gives to a `stranger-N` user. No genuine grant gives it to them.
pub const FORGED: Function = Function::LookoutRemove;

/// The purposes that desk officers and strangers state.
const DESK: &str = "desk";
pub const ROAMING: &str = "roaming";

use Function::*;

const QUERY_FUNCTIONS: &[Function] = &[PrimaryQuery, SubjectQuery, BatchVetting, RecordView, RecordHistory, RecordList];
/// The outsider's functions under the broadest agreement.
pub const OUTSIDER_FUNCTIONS: [Function; 4] = [SubjectQuery, RecordView, RecordHistory, RecordList];
const WRITING: &[Function] = &[LookoutCreate, LookoutUpdate, LookoutRemove];
const LINKING: &[Function] = &[RecordCreate, RecordRemove];
/// The functions that a lane needs besides the query.
const DECIDING: &[Function] = &[CrossingRecord, QueryHistory];
const OVERRIDING: &[Function] = &[OverrideRecord, OverrideEnd, OverrideList];
const IMPORTING: &[Function] = &[ListImport];
const ACCOUNT_CONTROL: &[Function] = &[UserSuspend, UserReinstate, UserView, FunctionGrant, SessionEnd];
/// The functions for creating agencies, agreements, memoranda and accounts, with all required approvals.
const ACCESS_SETUP: &[Function] =
    &[AgencyAdministration, AgreementDraft, AgreementReview, StandingRecord, UserApprove, AccessPolicies, UserView];

/// The additional functions of the role `agency` in a world with record keeping.
const RECORD_KEEPING: &[&[Function]] = &[IMPORTING, DECIDING, &[LegalHold, RetentionManage, SecondaryInspect]];

/// The roles and their functions.
const ROLES: [(&str, &[&[Function]]); 13] = [
    ("officer", &[QUERY_FUNCTIONS, DECIDING]),
    ("agency", &[QUERY_FUNCTIONS, WRITING, LINKING]),
    (IMPORTER, &[IMPORTING]),
    ("auditor", &[&[AuditRead, ClusterStatus]]),
    ("supervisor", &[QUERY_FUNCTIONS, OVERRIDING, &[UserReinstate, UserView, UserRequest, AgreementApprove]]),
    (MAINTENANCE, &[&[ClusterStatus, ClusterAdministration, MatchingPolicies]]),
    // Strangers' other functions are granted and revoked during the run.
    ("stranger", &[&[SubjectQuery, RecordView]]),
    ("control", &[ACCOUNT_CONTROL, QUERY_FUNCTIONS, WRITING, IMPORTING]),
    ("policy", &[ACCESS_SETUP]),
    ("liaison", &[ACCOUNT_CONTROL, &OUTSIDER_FUNCTIONS, &[MemorandumAccept]]),
    ("outsider", &[&OUTSIDER_FUNCTIONS]),
    ("clerk", &[&[SubjectQuery]]),
    ("port", &[&[PrimaryQuery, CrossingRecord, RecordView, IslandAuthorise, ClusterStatus]]),
];

/// What control officers may assign.
const ASSIGNED: &[&[Function]] = &[QUERY_FUNCTIONS, WRITING, IMPORTING];

/// Accounts, each with its role.
pub fn accounts(world: &World) -> Vec<(String, &'static str)> {
    let clients = &world.clients;
    let many = |role: &'static str, count: u64| (0..count).map(move |number| (format!("{role}-{number}"), role));
    let mut all: Vec<(String, &'static str)> = many("officer", clients.officers).collect();
    all.extend(many("agency", clients.agencies));
    all.extend(many("stranger", clients.strangers));
    all.extend(many("auditor", clients.auditors));
    all.extend([(IMPORTER.to_string(), IMPORTER), (MAINTENANCE.to_string(), MAINTENANCE)]);
    all.push((CHIEF.to_string(), "supervisor"));
    all.extend(CONTROL.map(|user| (user.to_string(), "control")));
    all.extend(POLICY.map(|user| (user.to_string(), "policy")));
    all.extend(world.outside.then(|| (LIAISON.to_string(), "liaison")));
    all.extend(world.passwords.then(|| (CLERK.to_string(), "clerk")));
    all.extend(many("port", world.islands().len() as u64));
    // If the bootstrap cannot create an account for a second person, changes that need one keep waiting.
    let second_people = [
        (clients.analysts > 0).then(|| (SECOND_OPERATOR.to_string(), MAINTENANCE)),
        (world.edits && clients.supervisors > 0).then(|| (SECOND_CHIEF.to_string(), "supervisor")),
    ];
    let room = FOUNDERS_MAX.saturating_sub(all.len());
    all.extend(second_people.into_iter().flatten().take(room));
    all
}

/// Whether a user can act in this world.
pub fn exists(world: &World, user: &str) -> bool {
    !world.gated || accounts(world).iter().any(|(name, _)| name == user)
}

/// A user's station.
pub fn station_of(user: &str) -> &'static str {
    PORT_CHIEFS.into_iter().zip(STATIONS).find(|(chief, _)| *chief == user).map_or(STATION, |(_, station)| station)
}

/// A user's agency.
pub fn agency_of(user: &str) -> &'static str {
    match user {
        OUTSIDER => OUTSIDE,
        CUSTODIAN => CUSTODY,
        _ => AGENCY,
    }
}

/// The users who may be suspended. Excludes those needed to reinstate accounts, set policies and manage nodes, and the
/// user whose password gets locked.
pub fn suspendable_users(world: &World) -> Vec<String> {
    let is_exempt =
        |role: &str| matches!(role, "control" | "liaison" | "supervisor" | "policy" | "clerk" | "port" | MAINTENANCE);
    let users = accounts(world).into_iter().filter(|(_, role)| !is_exempt(role)).map(|(user, _)| user);
    users.filter(|user| !crate::topics::restore::needs(world, user)).collect()
}

/// The purpose that a user states. Half of the officers make subject queries, which omit hidden records entirely.
pub fn purpose_of(user: &str) -> &'static str {
    match user.strip_prefix("officer-").and_then(|number| number.parse::<u64>().ok()) {
        Some(number) if number % 2 == 1 => DESK,
        _ if user.starts_with("stranger-") => ROAMING,
        _ if user == OUTSIDER || user == CLERK => DESK,
        _ => crate::workload::PURPOSE,
    }
}

/// The name in a user's certificate.
pub fn certificate_name(user: &str) -> Option<String> {
    Some(CertificateName::user(CLUSTER, UserId::new(user).ok()?).to_string())
}

/// The name in the terminal's certificate.
pub fn terminal_name() -> Option<String> {
    let bearer = Bearer::Terminal(AgencyId::new(AGENCY).ok()?, PortId::new(STATION).ok()?);
    Some(CertificateName { cluster: CLUSTER, bearer }.to_string())
}

/// The key with which a user signs grants, derived from the user name.
pub fn signing_key(user: &str) -> Option<SignerKey> {
    let name = key_name(CLUSTER, &UserId::new(user).ok()?);
    SignerKey::new(&name, SignatureKind::Log, &Sha256::digest(user).into()).ok()
}

/// The entry that a compromised member proposes to the directory: a grant to a stranger in the name of their control
/// officer, who has not signed it.
pub fn forged(stranger: &Profile, at: UnixMillis) -> Option<Envelope> {
    let random: [u8; 32] = Sha256::digest(format!("forged {at}")).into();
    let request = RequestId::new(at, random.first_chunk().copied()?);
    let caller = Caller {
        user: UserId::new(CONTROL[0]).ok()?,
        agency: stranger.agency.clone(),
        port: PortId::new(STATION).ok()?,
        purpose: Purpose::new(crate::workload::PURPOSE).ok()?,
        node: NodeId(1),
    };
    let header = EventHeader::new(EventKind::Grant, request, &caller, at);
    let nonce = random.last_chunk().copied()?;
    let payload = keyring().seal(Scope::Event(header.id), nonce, &EventPayload::default().to_cbor()).ok()?;
    let command = Command::ChangeUser(ChangeUser {
        user: stranger.user.clone(),
        change: UserChange::Grant(Grant::Function(FORGED)),
        expected_version: stranger.version,
        event: EventDraft { header, payload, tokens: Vec::new() },
    });
    Some(Envelope { request, caller: Some(caller), decision: None, time: at, command, signature: None })
}

/// A day before any run, on which every user met the account requirements.
pub fn day_before() -> String {
    UnixMillis(EPOCH_MS).before(2 * 24 * 60 * 60 * 1_000).day().map(|day| day.to_string()).unwrap_or_default()
}

/// The banner that everybody acknowledges.
pub fn banner() -> String {
    model::base::ids::to_hex(&banner_digest())
}

/// The bootstrap request.
pub fn founding(world: &World) -> v1::FoundRequest {
    let texts = |functions: &[&[Function]]| functions.concat().iter().map(ToString::to_string).collect::<Vec<_>>();
    let day = day_before();
    let keeps_records = |role: &str| world.record_keeping && role == "agency";
    let founder = |(user, role): (String, &str)| {
        let control = role == "control";
        let category = match role {
            "control" | "liaison" => "control-officer",
            "supervisor" | "port" => "supervisor",
            "auditor" => "security-administrator",
            MAINTENANCE => "maintenance",
            _ => "general",
        };
        let superior = if user == CONTROL[0] { CONTROL[1] } else { CONTROL[0] };
        // Crossings are a dataset of their own.
        let datasets: &[&str] =
            if keeps_records(role) || matches!(role, "officer" | "port") { &["tecs", "bci"] } else { &["tecs"] };
        v1::Founder {
            category: category.to_string(),
            roles: vec![role.to_string()],
            stations: vec![station_of(&user).to_string()],
            datasets: datasets.iter().map(ToString::to_string).collect(),
            certificates: certificate_name(&user).into_iter().collect(),
            control_officer: superior.to_string(),
            supervisors: if user == CHIEF { Vec::new() } else { vec![CHIEF.to_string()] },
            assigns: if control { texts(ASSIGNED) } else { Vec::new() },
            investigation: "bi".to_string(),
            investigation_completed: day.clone(),
            course_passed: day.clone(),
            name: format!("Simulated {user}"),
            signing_key: signing_key(&user).map(|key| key.verifier().bytes().to_vec()).unwrap_or_default(),
            user,
            ..Default::default()
        }
    };
    v1::FoundRequest {
        agency: Some(v1::FoundingAgency {
            id: AGENCY.to_string(),
            name: "Simulated agency".to_string(),
            national_control_officers: CONTROL.map(str::to_string).to_vec(),
        }),
        roles: ROLES
            .iter()
            // The oldest software version does not know this role's function.
            .filter(|(role, _)| !(world.upgraded && *role == "port"))
            .map(|(role, functions)| {
                let more = if keeps_records(role) { RECORD_KEEPING } else { &[] };
                let issues = *role == "agency" && crate::topics::documents::is_in(world);
                let issuing: &[&[Function]] = if issues { &[&[RecordUpdate, DocumentFeed]] } else { &[] };
                let approving: &[&[Function]] =
                    if world.edits && *role == "supervisor" { &[&[LookoutApprove]] } else { &[] };
                let feeding: &[&[Function]] =
                    if crate::topics::feeds::is_in(world) && *role == "policy" { &[&[InterfaceManage]] } else { &[] };
                let proposes = crate::topics::proposals::is_in(world) && *role == "control";
                let proposing: &[&[Function]] = if proposes { &[&[UserRequest]] } else { &[] };
                let names = crate::topics::names::is_in(world) && *role == "control";
                let naming: &[&[Function]] = if names { &[LINKING, &[RecordUpdate]] } else { &[] };
                let reviews = crate::topics::alerts::is_in(world) && *role == "supervisor";
                let reviewing: &[&[Function]] = if reviews { &[&[IslandAuthorise]] } else { &[] };
                let trusts = crate::topics::trust::is_in(world) && *role == "policy";
                let trusting: &[&[Function]] = if trusts { &[&[ReferenceTables]] } else { &[] };
                v1::FoundingRole {
                    id: role.to_string(),
                    functions: texts(
                        &[*functions, more, issuing, approving, feeding, proposing, naming, reviewing, trusting]
                            .concat(),
                    ),
                }
            })
            .collect(),
        founders: accounts(world).into_iter().map(founder).collect(),
        ..Default::default()
    }
}

/// Quotas that limit a stranger's subject queries to this many distinct records. Other users keep the default.
pub fn budgets(strangers: u32) -> String {
    format!(r#"{{"roles": {{"stranger": {strangers}}}}}"#)
}

/// A policy that denies one function to strangers. Successive policy sets differ by such policies. None may name a
/// person.
pub fn curfew(function: Function) -> String {
    format!(
        "\n@id(\"R11-curfew-{function}\") @code(\"FUNC\") @stage(\"function\")\nforbid (principal, action in \
         Action::\"service\", resource)\nwhen {{ context.purpose == \"{ROAMING}\" && context.function == \
         \"{function}\" }};\n"
    )
}

/// The policy text without any `curfew` policy.
pub fn without_curfews(text: &str) -> String {
    CURFEWS.into_iter().fold(text.to_string(), |text, function| text.replace(&curfew(function), ""))
}

/// The SHA-256 of a text, by which an approval identifies it.
pub fn text_digest(text: &str) -> String {
    model::base::ids::to_hex(&Sha256::digest(text.as_bytes()))
}

/// The functions that `curfew` policies sometimes deny to strangers.
pub const CURFEWS: [Function; 3] = [SubjectQuery, RecordView, RecordList];
