//! Ordinary commands that wait for a second person.

use crate::access::function::Function;
use crate::access::proposal::FUNCTIONS;
use crate::access::reference::entry_rules::{PaperData, RulesChange};
use crate::access::reference::{Entry, TableName, built_in};
use crate::access::team::BuiltInRole;
use crate::base::error::RefusalCode::{self, NotEntitled, SecondPerson, SeparationOfDuties, WrongState};
use crate::base::ids::ImportId;
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::entry_rules::ChangeEntryRules;
use crate::command::later::Later;
use crate::command::people::role::PutRole;
use crate::command::people::testing::{agency, an_account, by, role_id, user};
use crate::command::people::user::{Assignment, Grant, UserChange};
use crate::command::proposal::{ApproveProposal, Propose, Signing};
use crate::command::put_table::PutTable;
use crate::command::signed::Act;
use crate::command::source::{ChangeSource, SourceChange, effective_limit};
use crate::command::source_limit::{LimitImport, LimitStep};
use crate::command::team::testing::{Office, public_key};
use crate::command::testing::{event, list};
use crate::records::source::ImportChange;
use crate::records::source::review::Weakenings;
use crate::screening::policy::{Policies, Policy, Weighing};
use crate::screening::screen::Score;
use crate::storage::proposals::Proposal;
use crate::storage::tables::{CREDENTIALS, ENTRY_RULE_VERSIONS, ENTRY_RULES, PROPOSALS, SIGNING_KEYS};
use crate::storage::view::{View, Write};

fn open(office: &Office) -> Vec<Proposal> {
    office.world.all(PROPOSALS).into_values().filter(|it| it.is_open(office.world.time)).collect()
}

fn signing() -> Signing {
    Signing { functions: FUNCTIONS.into(), step_event: event() }
}

/// Approves the only open proposal.
fn approve(office: &mut Office, who: &str) -> Option<RefusalCode> {
    let [proposal] = &open(office)[..] else { panic!("{:?}", open(office)) };
    let (id, text) = (proposal.id, Act::proposal_text(proposal, Level::NEWEST));
    office.send(
        who,
        Later::ApproveProposal(Box::new(ApproveProposal { id, text, signing: signing(), event: event() })).into(),
    )
}

fn threshold(version: u64, threshold: f64) -> Command {
    let (lists, purposes, threshold) = ([].into(), [].into(), Score::from_fraction(threshold));
    let policy = Policy { name: "all".into(), lists, purposes, threshold, weighing: Weighing::ALL };
    Command::PutPolicies(Policies { version, policies: vec![policy] })
}

fn policy_version(office: &Office) -> u64 {
    office.world.policies().expect("reads").map_or(0, |it| it.version)
}

fn grant(role: &str) -> UserChange {
    UserChange::Grant(Grant::Role(role_id(role)))
}

fn holds(office: &Office, who: &str, role: &str) -> bool {
    office.world.account(who).roles.contains_key(&role_id(role))
}

/// A test office in which `lee` has every dataset, so that they can be granted any role of their category.
fn office(small_team: bool) -> Office {
    let mut office = Office::new(small_team);
    office.world.edit("lee", |lee| lee.datasets = BuiltInRole::Analyst.datasets());
    office
}

#[test]
fn looser_matching_waits_for_another_person_and_stricter_matching_does_not() {
    for small_team in [false, true] {
        let mut office = office(small_team);
        assert_eq!(office.send("ann", threshold(1, 0.6)), None);
        for _ in 0..2 {
            assert_eq!(office.send("ann", threshold(2, 0.9)), Some(SecondPerson));
        }
        assert_eq!(approve(&mut office, "ann"), Some(SeparationOfDuties));
        assert!(approve(&mut office, "lee").is_some());
        assert_eq!(policy_version(&office), 1);
        assert_eq!(approve(&mut office, "bob"), None);
        assert_eq!((policy_version(&office), open(&office).len()), (2, 0));

        assert_eq!(office.send("ann", threshold(3, 1.0)), Some(SecondPerson));
        assert_eq!(office.send("bob", threshold(3, 1.0)), None, "the same request is an approval");
        assert_eq!((policy_version(&office), open(&office).len()), (3, 0));
    }
}

#[test]
fn a_waiting_change_does_not_outlive_its_proposer_or_the_version_that_it_replaces() {
    let mut office = office(false);
    assert_eq!(office.send("sco", threshold(1, 0.9)), Some(SecondPerson));
    assert_eq!(office.send("ann", threshold(1, 0.5)), None);
    assert_eq!(approve(&mut office, "bob"), Some(RefusalCode::StaleVersion));

    let mut office = self::office(false);
    assert_eq!(office.send("sco", threshold(1, 0.9)), Some(SecondPerson));
    assert_eq!(office.change("ann", "sco", UserChange::Close(())), None);
    assert_eq!(approve(&mut office, "bob"), Some(WrongState));
    assert_eq!((office.send("bob", threshold(1, 0.9)), policy_version(&office)), (Some(SecondPerson), 0));
}

#[test]
fn only_the_operating_agency_changes_what_every_port_uses() {
    let mut office = office(false);
    let agent = an_account("agent", "FBI", BuiltInRole::DataManager.category(), &[], office.world.time);
    office.world.write(vec![Write::PutProfile(Box::new(agent))]);
    let entries = vec![Entry::new("2404", "A port")];
    let table = PutTable { table: TableName::Ports, entries, expected_version: 0, event: event() };
    for command in [threshold(1, 0.5), Command::PutTable(table)] {
        assert_eq!(office.send("agent", command.clone()), Some(NotEntitled));
        assert_eq!(office.send("ann", command), None);
    }
}

#[test]
fn a_class_of_admission_is_loosened_only_by_two() {
    for (class, field, value, waits) in [
        ("B2", "i94-term", "30 days", false),
        ("B2", "stay-limit", "90 days in 180", false),
        ("X9", "i94-term", "10 days", false),
        ("B2", "i94-term", "12 months", true),
        ("B2", "i94-term", "D/S", true),
        ("B2", "i94-form", "none", true),
        ("B2", "i94-exempt", "RUS", true),
        ("B2", "visa-classes", "none", true),
        ("X9", "i94-form", "none", true),
    ] {
        let (mut office, table) = (office(true), TableName::ClassesOfAdmission);
        let mut entries = built_in(table).entries;
        entries.retain(|it| it.code != class);
        entries.push(Entry::new(class, "A class").with(field, value));
        let put = Command::PutTable(PutTable { table, entries, expected_version: 0, event: event() });
        assert_eq!(office.send("ann", put), waits.then_some(SecondPerson), "{class} {field} {value}");
        if waits {
            assert_eq!(office.world.table(table), Ok(None));
            assert_eq!(approve(&mut office, "bob"), None);
        }
        assert_eq!(office.world.table(table).expect("reads").map(|it| it.version), Some(1));
    }
}

#[test]
fn one_person_switches_the_entry_rules_on_and_two_replace_them_or_switch_them_off() {
    let mut office = office(true);
    let command = |change: RulesChange, expected_version: u64| {
        Command::from(Later::ChangeEntryRules(Box::new(ChangeEntryRules { change, expected_version, event: event() })))
    };
    let stored = |office: &Office| {
        let table = ENTRY_RULES.read(&office.world, &()).expect("reads").unwrap_or_default();
        (table.version, table.is_on, table.imported.len())
    };
    assert_eq!((office.send("ann", command(RulesChange::Switch(true), 0)), stored(&office)), (None, (1, true, 0)));
    assert_eq!(office.send("ann", command(RulesChange::Switch(true), 0)), Some(RefusalCode::StaleVersion));

    let replace = command(RulesChange::Replace(vec![Entry::new("rule", "A rule")]), 1);
    assert_eq!((office.send("ann", replace), stored(&office)), (Some(SecondPerson), (1, true, 0)));
    assert_eq!((approve(&mut office, "bob"), stored(&office)), (None, (2, true, 1)));

    let off = command(RulesChange::Switch(false), 2);
    assert_eq!((office.send("ann", off.clone()), stored(&office)), (Some(SecondPerson), (2, true, 1)));
    assert_eq!((office.send("bob", off), stored(&office)), (None, (3, false, 1)));
    assert_eq!(office.world.all(ENTRY_RULE_VERSIONS).len(), 3);
}

#[test]
fn two_people_clear_one_mark_of_paper_data() {
    let mut office = office(true);
    let marks = |office: &Office| crate::storage::tables::PAPER_DATA.read(&office.world, &()).expect("reads");
    let (visas, authorisations) =
        (PaperData { visas: true, authorisations: false }, PaperData { visas: false, authorisations: true });
    for kinds in [visas, authorisations] {
        assert_eq!(office.send("ann", Later::MarkPaperData(kinds).into()), None);
    }
    let clear = ChangeEntryRules { change: RulesChange::Clear(visas), expected_version: 0, event: event() };
    assert_eq!(office.send("ann", Later::ChangeEntryRules(Box::new(clear)).into()), Some(SecondPerson));
    assert_eq!(marks(&office), Some(visas.with(authorisations)));
    assert_eq!((approve(&mut office, "bob"), marks(&office)), (None, Some(authorisations)));
}

#[test]
fn a_higher_change_limit_waits_and_a_lower_one_does_not() {
    let mut office = office(true);
    let set = |percent| {
        Command::ChangeSource(ChangeSource { source: list(), change: SourceChange::Limit(percent), event: event() })
    };
    let limit = |office: &Office| effective_limit(&office.world, &agency("CBP"), &list());
    assert_eq!(office.send("ann", set(5)), None);
    assert_eq!((office.send("ann", set(100)), limit(&office)), (Some(SecondPerson), Ok(5)));
    assert_eq!((approve(&mut office, "bob"), limit(&office)), (None, Ok(100)));
}

#[test]
fn whoever_caused_a_held_import_takes_no_part_in_raising_its_limit() {
    let mut office = office(true);
    let change = ImportChange { before: 100, removed: 50, harmed: 50, ..ImportChange::default() };
    let step =
        LimitStep::Plan { change, weakenings: Weakenings::counted(50), fields: Vec::new(), default_limit: false };
    let preview = LimitImport { source: list(), import: ImportId([1; 16]), step };
    assert_eq!(office.send("ann", Later::LimitImport(Box::new(preview)).into()), None);
    let raise =
        Command::ChangeSource(ChangeSource { source: list(), change: SourceChange::Limit(100), event: event() });
    assert_eq!(office.send("ann", raise.clone()), Some(SeparationOfDuties));
    assert_eq!(office.send("bob", raise), Some(SecondPerson));
    assert!(approve(&mut office, "ann").is_some());
    assert_eq!(effective_limit(&office.world, &agency("CBP"), &list()), Ok(10));
}

#[test]
fn nobody_alone_makes_an_account_a_second_person() {
    for small_team in [false, true] {
        let mut office = office(small_team);
        assert_eq!(office.change("ann", "lee", UserChange::Grant(Grant::Function(Function::RecordList))), None);
        assert_eq!(office.change("ann", "lee", grant("analyst")), Some(SecondPerson));
        assert_eq!(approve(&mut office, "ann"), Some(SeparationOfDuties));
        assert!(!holds(&office, "lee", "analyst"));
        assert_eq!(office.change("ann", "lee", UserChange::Enrol([1; 32])), Some(SecondPerson), "grant is pending");
        assert_eq!(approve(&mut office, "bob"), None);
        assert_eq!(office.world.account("lee").roles[&role_id("analyst")].by, user("ann"));

        let mut office = self::office(small_team);
        let (function, from) = (Function::LookoutRemove, office.world.time);
        let for_a_while = UserChange::OpenTransaction(Assignment { function, from, to: UnixMillis(from.0 + 60_000) });
        for change in [UserChange::Grant(Grant::Function(function)), for_a_while] {
            assert_eq!(office.change("ann", "lee", change), Some(SecondPerson));
        }
    }
}

#[test]
fn granting_a_requesters_function_takes_two_if_the_granter_could_approve_its_requests() {
    let mut office = office(false);
    let grant_import = || UserChange::Grant(Grant::Function(Function::ListImport));
    assert_eq!(office.change("ann", "lee", grant_import()), Some(SecondPerson));
    let granted = by("ann", office.world.time);
    office.world.edit("ann", |ann| {
        ann.roles.clear();
        ann.functions = [Function::FunctionGrant, Function::ListImport].map(|it| (it, granted.clone())).into();
    });
    assert_eq!(office.change("ann", "lee", grant_import()), None);
}

#[test]
fn a_role_with_holders_gains_an_approvers_function_only_by_two() {
    let mut office = office(true);
    let mut functions = BuiltInRole::Officer.functions();
    functions.insert(Function::LookoutRemove);
    let put = PutRole { role: role_id("officer"), functions, expected_version: 1, event: event() };
    assert_eq!(office.send("ann", Command::PutRole(put)), Some(SecondPerson));
    assert!(!office.principal("lee").functions.contains(&Function::LookoutRemove));
    assert_eq!(approve(&mut office, "bob"), None);
    assert!(office.principal("lee").functions.contains(&Function::LookoutRemove));
}

#[test]
fn in_the_standard_profile_nobody_alone_takes_over_an_approver() {
    let mut office = office(false);
    let now = office.world.time;
    office.world.edit("lee", |lee| {
        lee.roles.insert(role_id("analyst"), by("ann", now));
        lee.frozen = true;
    });
    let keys = office.world.all(SIGNING_KEYS);
    for holder in ["ann", "bob", "sco", "lee"] {
        for change in [UserChange::Enrol([1; 32]), UserChange::SigningKey(public_key("mine"))] {
            for _ in 0..2 {
                assert_eq!(office.change("ann", holder, change.clone()), Some(SecondPerson), "{holder}");
            }
        }
    }
    let invite = |holder| {
        let bundle = crate::access::proposal::Bundle::Invitation((user(holder), [2; 32]));
        Later::Propose(Box::new(Propose { bundle, personal: Vec::new(), signing: signing(), event: event() })).into()
    };
    assert_eq!(office.send("ann", invite("bob")), Some(SecondPerson));
    assert_eq!(office.send("ann", invite("sco")), None);
    assert!(approve(&mut office, "sco").is_some(), "a holder cannot approve an invitation to their own account");
    assert!(office.world.all(CREDENTIALS).is_empty());
    assert_eq!(office.world.all(SIGNING_KEYS), keys);
    assert_eq!(approve(&mut office, "bob"), None);
    assert_eq!(office.world.all(CREDENTIALS).into_keys().collect::<Vec<_>>(), [user("sco")]);
}

#[test]
fn below_feature_level_15_one_person_makes_these_changes() {
    let mut office = office(false);
    office.world.write(vec![Write::PutLevel(Level::NATIONAL)]);
    assert_eq!(office.send("ann", threshold(1, 0.9)), None);
    assert_eq!(office.change("ann", "lee", grant("analyst")), None);
    assert_eq!(office.change("ann", "bob", UserChange::Enrol([1; 32])), None);
    assert_eq!(office.change("ann", "ann", UserChange::Enrol([1; 32])), Some(SeparationOfDuties));
    assert!(open(&office).is_empty());
}
