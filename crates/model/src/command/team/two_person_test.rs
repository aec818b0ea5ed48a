//! Every two-person rule, tried by one administrator and by two, with and without the small-team profile.

use super::testing::{Office, public_key};
use crate::access::function::Function;
use crate::access::governance::{Extension, Fact};
use crate::access::interface::{DataType, Declaration, Format, ItemKind, Transport};
use crate::access::labels::ClassId;
use crate::access::people::duty;
use crate::access::people::memorandum::{Grantee, MemorandumSubject, MemorandumTerms};
use crate::access::people::profile::Cause;
use crate::access::people::{Agency, Memorandum, MemorandumStage};
use crate::access::policy_bundle::PolicyDraft;
use crate::access::team::{BuiltInRole, under_profile};
use crate::audit::disclosure::Basis;
use crate::base::ids::{AgreementId, ImportId, MatterId, MemorandumId, RecordId, Token};
use crate::cluster::backup::may_approve;
use crate::command::disclosure::decide_case::DecideDisclosure;
use crate::command::disclosure::request_case::RequestDisclosure;
use crate::command::governance::Change;
use crate::command::interface::declare::PutInterface;
use crate::command::people::agency::PutAgency;
use crate::command::people::agreement::{AdvanceAgreement, AgreementStep, DraftAgreement};
use crate::command::people::api_key::IssueApiKey;
use crate::command::people::memorandum::{AdvanceMemorandum, DraftMemorandum, MemorandumStep};
use crate::command::people::policy_bundle::{PolicyApproval, PolicyStep, PutPolicyBundle};
use crate::command::people::role::PutRole;
use crate::command::people::testing::{DAY_MS, agency, an_agency, by, rights, role_id, terms, user};
use crate::command::people::user::{Grant, UserChange};
use crate::command::retention::hold::ChangeAccountHold;
use crate::command::retention::order::{Order, OrderRetention};
use crate::command::source::{ChangeSource, ImportStep, SourceChange, TrackImport};
use crate::command::testing::{World, asked_by, code, event, list, sealed};
use crate::command::{Command, Outcome};
use crate::records::life::Step;
use crate::records::record::{AccessLevel, Dataset};
use crate::records::retention::Rule;
use crate::records::source::ImportChange;
use crate::storage::tables::{API_KEYS, CREDENTIALS, INTERFACES, MEMORANDA, SIGNING_KEYS};
use crate::storage::view::{View, Write};

/// How many administrators a rule takes without the profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Standard {
    One,
    Two,
    /// It takes a registrar or a supervisor.
    Others,
}

/// Takes a rule's steps as two people, who may be the same, and says whether it took effect.
type Attempt = fn(&mut Office, &str, &str) -> bool;

const RULES: [(&str, Standard, Attempt); 23] = [
    ("account", Standard::Others, account),
    ("reinstatement", Standard::Others, reinstatement),
    ("extension", Standard::Others, extension),
    ("rights to assign", Standard::Two, assign),
    ("agreement", Standard::Others, agreement),
    ("own memorandum", Standard::Others, own_memorandum),
    ("partner's memorandum", Standard::Others, partners_memorandum),
    ("access policies", Standard::Others, policies),
    ("disclosure", Standard::Others, disclosure),
    ("interface", Standard::Others, interface),
    ("shorter term", Standard::Two, shorter_term),
    ("release of a hold", Standard::Two, release),
    ("held import", Standard::Two, held_import),
    ("restore and recovery", Standard::Two, restore),
    ("lookout", Standard::Others, lookout),
    ("password", Standard::One, password),
    ("signing key", Standard::One, signing_key),
    ("ncic-query", Standard::One, ncic),
    ("held import of the refresh", Standard::Two, held_import_of_another),
    ("import limit", Standard::Two, import_limit),
    ("API key", Standard::Others, api_key),
    ("agency into the department", Standard::Others, internal_agency),
    ("own role", Standard::Others, own_role),
];

#[test]
fn with_the_small_team_profile_every_rule_takes_two_administrators() {
    for (name, _, attempt) in RULES {
        assert!(!attempt(&mut Office::new(true), "ann", "ann"), "{name}: by one");
        assert!(attempt(&mut Office::new(true), "ann", "bob"), "{name}: by two");
    }
}

#[test]
fn without_the_profile_administrators_are_control_officers_as_before() {
    for (name, standard, attempt) in RULES {
        let mut switched_off = Office::new(true);
        assert_eq!(switched_off.switch(["ann", "bob"], false), None);
        assert_eq!(attempt(&mut Office::new(false), "ann", "ann"), standard == Standard::One, "{name}: by one");
        assert_eq!(attempt(&mut switched_off, "ann", "bob"), standard != Standard::Others, "{name}: by two");
    }
}

fn account(office: &mut Office, first: &str, second: &str) -> bool {
    office.request(first, "kim", "CBP", BuiltInRole::Analyst);
    office.change(second, "kim", UserChange::Approve(()));
    office.world.account("kim").is_active()
}

fn reinstatement(office: &mut Office, first: &str, second: &str) -> bool {
    assert_eq!(office.change(first, "lee", UserChange::Suspend(Cause::ControlOfficer)), None);
    for who in [first, second] {
        office.change(who, "lee", UserChange::Reinstate(()));
    }
    office.world.account("lee").is_active()
}

fn extension(office: &mut Office, first: &str, second: &str) -> bool {
    let requested = Extension { datasets: [Dataset::Seacats].into(), role: None };
    for (who, fact) in [(first, Fact::ProposeExtension(requested.clone())), (second, Fact::ConfirmExtension(requested))]
    {
        office.govern(who, Change::Record((user("lee"), fact, office.version("lee"))));
    }
    office.world.account("lee").datasets.contains(&Dataset::Seacats)
}

fn assign(office: &mut Office, first: &str, second: &str) -> bool {
    for who in [first, second] {
        office.change(who, "sco", UserChange::Assign(rights(&[Function::PrimaryQuery], "CBP")));
    }
    !office.world.account("sco").assign.is_empty()
}

fn agreement(office: &mut Office, first: &str, second: &str) -> bool {
    let (id, terms) = (AgreementId::new("moa").expect("code"), terms(&[Function::SubjectQuery], office.world.time));
    let draft =
        DraftAgreement { agreement: id.clone(), agency: agency("FBI"), terms, expected_version: 0, event: event() };
    let step = |step, expected_version| {
        let (agreement, agency) = (id.clone(), agency("FBI"));
        Command::AdvanceAgreement(AdvanceAgreement { agreement, agency, step, expected_version, event: event() })
    };
    office.send(first, Command::DraftAgreement(draft));
    office.send(second, step(AgreementStep::Review, 1));
    office.send(first, step(AgreementStep::Approve, 2)).is_none()
        && office.send(second, step(AgreementStep::AnnualReview, 3)).is_none()
}

fn memorandum_terms(office: &Office, owner: &str, grantee: &str) -> (MemorandumId, MemorandumTerms) {
    let terms = MemorandumTerms {
        owner: agency(owner),
        subject: MemorandumSubject::Class(ClassId(format!("{owner}/air"))),
        grantee: Grantee::Agency(agency(grantee)),
        verbs: [Function::RecordView].into(),
        from: office.world.time,
        to: office.world.time.after(DAY_MS),
    };
    (MemorandumId::new("m").expect("code"), terms)
}

fn accept(office: &mut Office, who: &str, id: &MemorandumId) -> bool {
    let (memorandum, step) = (id.clone(), MemorandumStep::Accept);
    office.send(
        who,
        Command::AdvanceMemorandum(AdvanceMemorandum { memorandum, step, expected_version: 1, event: event() }),
    );
    office.world.all(MEMORANDA).get(id).is_some_and(|it| it.stage == MemorandumStage::Accepted)
}

fn own_memorandum(office: &mut Office, first: &str, second: &str) -> bool {
    let (id, terms) = memorandum_terms(office, "CBP", "FBI");
    office.send(first, Command::DraftMemorandum(DraftMemorandum { memorandum: id.clone(), terms, event: event() }));
    accept(office, second, &id)
}

fn partners_memorandum(office: &mut Office, first: &str, second: &str) -> bool {
    let (id, terms) = memorandum_terms(office, "FBI", "CBP");
    let (stage, drafted) = (MemorandumStage::Drafted, by("agent", office.world.time));
    let memorandum = Memorandum { id: id.clone(), terms, stage, drafted, accepted: None, ended: None, version: 1 };
    office.world.write(vec![Write::PutMemorandum(memorandum)]);
    accept(office, first, &id);
    accept(office, second, &id)
}

fn policies(office: &mut Office, first: &str, second: &str) -> bool {
    let (schema_sha256, decisions_sha256) = ([1; 32], [2; 32]);
    let draft =
        PolicyDraft { version: 1, cedar_language: "4.5".into(), schema_sha256, decisions_sha256, text: "one".into() };
    let approval = PolicyApproval { version: 1, digest: draft.digest() };
    let command = |step| Command::PutPolicyBundle(PutPolicyBundle { step, event: event() });
    office.send(first, command(PolicyStep::Propose(draft)));
    office.send(second, command(PolicyStep::Approve(approval))).is_none()
}

fn disclosure(office: &mut Office, first: &str, second: &str) -> bool {
    let (record, content) = (RecordId([7; 16]), Token([1; 16]));
    let request =
        Command::RequestDisclosure(RequestDisclosure { record, content, text: sealed("text"), event: event() });
    let Outcome::Changed(case) = office.send_signed(first, first, request) else { return false };
    let basis = Some(Basis { condition: 3, reference: "A".into() });
    office.send(second, Command::DecideDisclosure(DecideDisclosure { case: case.id, basis, event: event() })).is_none()
}

fn interface(office: &mut Office, first: &str, second: &str) -> bool {
    office.connect_partner();
    let declaration = Box::new(Declaration {
        name: "fbi".into(),
        description: String::new(),
        partner: agency("FBI"),
        agreement: AgreementId::new("isa").ok(),
        system: Some(user("link")),
        inbound: [DataType::Lookout].into(),
        outbound: [DataType::Screening, DataType::Encounter].into(),
        kinds: [ItemKind::Lookout, ItemKind::Subject, ItemKind::Cmir].into(),
        fields: ["names.full".to_string()].into(),
        format: Format::Json,
        transport: Transport::Https,
        address: "https://partner.example/in".into(),
        queue: String::new(),
        exchange: String::new(),
        routing_key: String::new(),
        max_age_seconds: 0,
        query: None,
        enabled: true,
        level: AccessLevel::One,
        change_limit: 0,
    });
    for (who, expected_version) in [(first, 0), (second, 1)] {
        let declaration = declaration.clone();
        office.send(who, Command::PutInterface(PutInterface { declaration, expected_version, event: event() }));
    }
    office.world.all(INTERFACES).values().any(|it| it.declaration.enabled)
}

fn shorter_term(office: &mut Office, first: &str, second: &str) -> bool {
    let version = |office: &Office| office.world.state().schedule().expect("reads").version;
    let before = version(office);
    for who in [first, second] {
        let order = Order::SetTerm((before, Rule::read("lookout", "", 10, 0).expect("a rule")));
        office.send(who, Command::OrderRetention(OrderRetention { order, event: event() }));
    }
    version(office) > before
}

fn release(office: &mut Office, first: &str, second: &str) -> bool {
    let hold = |release| {
        let matter = MatterId::new("m").expect("code");
        Command::ChangeAccountHold(ChangeAccountHold { user: user("lee"), matter, release, event: event() })
    };
    assert_eq!([false, true].map(|release| office.send(first, hold(release))), [None; 2]);
    office.send(second, hold(true)).is_none()
}

const IMPORT: ImportId = ImportId([1; 16]);

/// Previews an import that removes half of a list, and tries to begin it.
fn import_half(office: &mut Office, who: &str) -> bool {
    let track = |step| Command::TrackImport(TrackImport { source: list(), import: IMPORT, step });
    let change = ImportChange { before: 100, removed: 50, harmed: 50, ..ImportChange::default() };
    office.send(who, track(ImportStep::Plan { change, fields: Vec::new(), default_limit: true }));
    office.send(who, track(ImportStep::Begin { undoes: None })).is_none()
}

fn source(change: SourceChange) -> Command {
    Command::ChangeSource(ChangeSource { source: list(), change, event: event() })
}

fn held_import(office: &mut Office, first: &str, second: &str) -> bool {
    assert!(!import_half(office, first));
    office.send(second, source(SourceChange::Review { import: IMPORT, harmed: 50, approve: true }));
    import_half(office, first)
}

fn held_import_of_another(office: &mut Office, first: &str, second: &str) -> bool {
    assert_eq!(office.send(first, set_url()), None);
    assert!(!import_half(office, "lee"));
    office.send(second, source(SourceChange::Review { import: IMPORT, harmed: 50, approve: true }));
    import_half(office, "lee")
}

fn set_url() -> Command {
    source(SourceChange::Configure { urls: Some(vec!["https://example.org/list".into()]), max_age_hours: None })
}

#[test]
fn both_administrators_approve_a_refresh_whose_url_was_set_by_someone_unknown() {
    let office = &mut Office::new(true);
    assert_eq!(office.send("ann", set_url()), None);
    office.world.clear(crate::storage::tables::SOURCE_GUARDS);
    assert!(!import_half(office, "lee"));
    let approval = || source(SourceChange::Review { import: IMPORT, harmed: 50, approve: true });
    assert!(office.send("ann", approval()).is_some() && !import_half(office, "lee"));
    assert!(office.send("bob", approval()).is_none() && import_half(office, "lee"));
}

fn import_limit(office: &mut Office, first: &str, second: &str) -> bool {
    assert!(!import_half(office, "lee"));
    for who in [first, second] {
        office.send(who, source(SourceChange::Limit(100)));
    }
    import_half(office, "lee")
}

fn restore(office: &mut Office, first: &str, second: &str) -> bool {
    may_approve(&[office.principal(first), office.principal(second)], office.world.time)
}

/// Approving a lookout has two checks: the node checks the approver's category, and the records group checks that the
/// approver is not the creator.
fn lookout(office: &mut Office, first: &str, second: &str) -> bool {
    let (principal, mut records) = (office.principal(second), World::default());
    let has_profile = office.world.state().is_small_team_administrator(&user(second)).expect("reads");
    let approver = under_profile(&principal, Function::LookoutApprove).filter(|_| has_profile).unwrap_or(principal);
    let create = asked_by(first, records.create(1, "one"));
    let Outcome::Changed(created) = records.apply(&create) else { panic!("not created") };
    let approve = asked_by(second, records.advance(created.id, Step::Approve));
    assert_eq!(code(&records.apply(&approve)).is_none(), first != second);
    duty::may_approve(&user(first), &agency("CBP"), &approver).is_ok()
}

fn password(office: &mut Office, first: &str, second: &str) -> bool {
    office.change(first, "lee", UserChange::Enrol([1; 32]));
    office.change(second, "lee", UserChange::Enrol([2; 32]));
    let enrolment = office.world.all(CREDENTIALS).remove(&user("lee")).and_then(|it| it.enrolment);
    enrolment.inspect(|it| assert_eq!(it.digest, [2; 32], "only the second secret works")).is_some()
}

fn signing_key(office: &mut Office, first: &str, second: &str) -> bool {
    for who in [first, second] {
        office.change(who, "lee", UserChange::SigningKey(public_key("new")));
    }
    office.world.all(SIGNING_KEYS)[&user("lee")].key == public_key("new")
}

fn ncic(office: &mut Office, first: &str, second: &str) -> bool {
    let now = office.world.time;
    office.world.edit("lee", |lee| lee.standing.ncic_passed = Some(now));
    for who in [first, second] {
        office.change(who, "lee", UserChange::Grant(Grant::Function(Function::NcicQuery)));
    }
    office.principal("lee").is_ncic_holder()
}

fn api_key(office: &mut Office, first: &str, second: &str) -> bool {
    let mut terms = office.connect_partner();
    for who in [first, second] {
        terms.digest[0] += 1;
        office.send(who, Command::IssueApiKey(IssueApiKey { terms: terms.clone(), event: event() }));
    }
    let keys = office.world.all(API_KEYS);
    assert!(keys.keys().all(|digest| *digest == terms.digest), "only the second key works");
    !keys.is_empty()
}

fn internal_agency(office: &mut Office, first: &str, second: &str) -> bool {
    let agency = Agency { external: false, ..an_agency("FBI") };
    let put = Command::PutAgency(PutAgency { agency, expected_version: 1, event: event() });
    office.send(first, put.clone()).is_none() || office.send(second, put).is_none()
}

fn own_role(office: &mut Office, first: &str, second: &str) -> bool {
    let (role, mut functions) = (role_id("administrator"), BuiltInRole::Administrator.functions());
    functions.remove(&Function::Export);
    let put = Command::PutRole(PutRole { role, functions, expected_version: 1, event: event() });
    office.send(first, put.clone()).is_none() || office.send(second, put).is_none()
}
