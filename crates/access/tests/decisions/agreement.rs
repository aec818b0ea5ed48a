//! Property tests with random callers and records: the record policies agree with the labels, the forbid policies give
//! the same codes as the Rust checks, and removing a caller's privilege never grants more access. `PORTCULLIS_LONG=1`
//! runs a million cases.

use std::collections::BTreeSet;

use model::access::denial::Denial;
use model::access::function::Function;
use model::access::grants::{Grants, visible, why_hidden};
use model::access::labels::{Label, Labels, Visibility};
use model::access::principal::{AgreementScope, BackgroundKind, Category, ClassId, Principal};
use model::access::standing::{Remedy, function_denials, remedy, standing_denials, station, system_denials};
use model::base::ids::{AgencyId, PortId, Purpose, UserId};
use model::base::time::UnixMillis;
use model::records::record::{AccessLevel, Dataset};
use portcullis_access::{Act, Bundle, Object, Recipient, Request};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

const CASES: u32 = 20_000;
const CASES_LONG: u32 = 1_000_000;

/// Few names, so that callers and records often match.
const AGENCIES: [&str; 3] = ["CBP", "ICE", "NYPD"];
const USERS: [&str; 3] = ["smith", "jones", "brown"];
const CLASSES: [&str; 6] = ["agency:CBP", "agency:ICE", "gangs", "fraud", "level4:CBP", "level4:ICE"];
const LABELS: [&str; 6] = ["C:agency:CBP", "C:gangs", "C:fraud", "U:smith", "U:jones", "nonsense"];
const STATIONS: [&str; 2] = ["SYS", "LAX"];
const DATASETS: [Dataset; 2] = [Dataset::Tecs, Dataset::Seacats];

fn config() -> ProptestConfig {
    let long = std::env::var("PORTCULLIS_LONG").is_ok_and(|value| value == "1");
    ProptestConfig {
        cases: if long { CASES_LONG } else { CASES },
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

fn user(text: &str) -> UserId {
    UserId::new(text).expect("a code")
}

fn agency(text: &str) -> AgencyId {
    AgencyId::new(text).expect("a code")
}

fn port(text: &str) -> PortId {
    PortId::new(text).expect("a code")
}

/// Few times, so that boundaries are often hit.
fn time() -> impl Strategy<Value = UnixMillis> {
    (0u64..4).prop_map(UnixMillis)
}

fn some<T: Clone + Ord + std::fmt::Debug + 'static>(of: &[T]) -> impl Strategy<Value = BTreeSet<T>> + use<T> {
    subsequence(of.to_vec(), 0..=of.len()).prop_map(|some| some.into_iter().collect())
}

/// A boolean that is usually true, so that not all callers fail at everything.
fn likely() -> impl Strategy<Value = bool> {
    prop::bool::weighted(0.8)
}

fn until() -> impl Strategy<Value = Option<UnixMillis>> {
    prop_oneof![1 => Just(None), 2 => time().prop_map(Some), 4 => Just(Some(UnixMillis(9)))]
}

fn agreement() -> impl Strategy<Value = Option<AgreementScope>> {
    let scope = (until(), some(Function::ALL), some(&DATASETS), any::<bool>()).prop_map(
        |(until, functions, datasets, redissemination)| AgreementScope { until, functions, datasets, redissemination },
    );
    proptest::option::of(scope)
}

fn principal() -> impl Strategy<Value = Principal> {
    let background = (select(BackgroundKind::ALL.to_vec()), prop_oneof![time(), Just(UnixMillis(9))]);
    let person = (
        select(USERS.to_vec()),
        select(AGENCIES.to_vec()),
        select(Category::ALL.to_vec()),
        likely(),
        proptest::option::weighted(0.8, background),
        [until(), until(), until()],
        (likely(), any::<bool>()),
    );
    let transaction = (select(Function::ALL.to_vec()), time(), time());
    let privileges = (
        agreement(),
        some(Function::ALL),
        proptest::collection::vec(transaction, 0..4),
        some(&STATIONS),
        some(&DATASETS),
        some(&CLASSES),
        any::<bool>(),
    );
    (person, privileges).prop_map(|(person, privileges)| {
        let (name, of, category, active, background, [course, certified, ncic], (national, foreign)) = person;
        let (agreement, functions, transactions, stations, datasets, classes, level_one) = privileges;
        Principal {
            user: user(name),
            agency: agency(of),
            category,
            profile_version: 1,
            agreement_version: 1,
            epoch: 1,
            active,
            background,
            course_until: course,
            national,
            foreign_service_national: foreign,
            certified_until: certified,
            ncic_until: ncic,
            agreement,
            functions,
            transactions,
            stations: stations.into_iter().map(port).collect(),
            datasets,
            classes: classes.into_iter().map(|class| ClassId(class.into())).collect(),
            level_one,
        }
    })
}

/// A caller with most privileges, so that removing one changes the decision.
fn privileged_principal() -> impl Strategy<Value = Principal> {
    (principal(), any::<[bool; 4]>()).prop_map(|(random, [member, expires, temporary, limited])| {
        let later = Some(UnixMillis(if expires { 3 } else { 9 }));
        let functions: BTreeSet<Function> = Function::ALL.iter().copied().collect();
        let agreement = random.agreement.filter(|_| !member).map(|it| AgreementScope {
            until: later,
            functions: functions.clone(),
            datasets: DATASETS.into(),
            ..it
        });
        let open = |function: &Function| (*function, UnixMillis(0), UnixMillis(3));
        Principal {
            category: if limited { random.category } else { Category::Supervisor },
            active: true,
            background: Some((BackgroundKind::Full, UnixMillis(9))),
            course_until: later,
            national: true,
            certified_until: later,
            ncic_until: later,
            agreement,
            transactions: if temporary { functions.iter().map(open).collect() } else { Vec::new() },
            functions: if temporary { BTreeSet::new() } else { functions },
            stations: STATIONS.into_iter().map(port).collect(),
            datasets: DATASETS.into(),
            level_one: random.level_one || member,
            ..random
        }
    })
}

/// The act that a function is used for.
fn act_of(function: Function) -> Act {
    match function {
        Function::LookoutCreate | Function::RecordCreate | Function::DocumentFeed | Function::CrossingRecord => {
            Act::Create
        }
        Function::LookoutUpdate | Function::RecordUpdate => Act::Update,
        Function::LookoutRemove | Function::RecordRemove => Act::Remove,
        Function::CaseWrite | Function::RedressCase => Act::Create,
        Function::SecondaryInspect | Function::CaseApprove | Function::LegalHold => Act::Update,
        Function::ManagementReport | Function::RetentionManage | Function::ManifestView => Act::Read,
        Function::ManifestSubmit | Function::InterfaceExchange => Act::Create,
        Function::LookoutApprove => Act::Approve,
        Function::OverrideRecord | Function::OverrideEnd => Act::Override,
        Function::Export => Act::Export,
        Function::Print => Act::Print,
        Function::PrimaryQuery
        | Function::SubjectQuery
        | Function::RecordView
        | Function::RecordHistory
        | Function::QueryHistory => Act::Read,
        _ => Act::Use,
    }
}

/// A request whose function matches its act.
fn matching_request() -> impl Strategy<Value = Request> {
    (request(), object()).prop_map(|(random, object)| {
        let act = act_of(random.function);
        let object = act.is_to_record().then_some(object);
        Request { act, object, system: false, consent: true, ..random }
    })
}

fn object() -> impl Strategy<Value = Object> {
    let header = (
        select(AccessLevel::ALL.to_vec()),
        select(AGENCIES.to_vec()),
        select(DATASETS.to_vec()),
        some(&LABELS),
        select(USERS.to_vec()),
    );
    (header, any::<bool>(), any::<bool>()).prop_map(|(header, enhanced_document, owner_approves)| {
        let (level, owner, dataset, labels, creator) = header;
        let labels: Vec<String> = labels.into_iter().map(String::from).collect();
        let labels = Labels::new(dataset, &agency(owner), level, &labels, &user(creator));
        Object { labels, level, creator: user(creator), enhanced_document, owner_approves }
    })
}

fn request() -> impl Strategy<Value = Request> {
    (
        select(Act::ALL.to_vec()),
        select(Function::ALL.to_vec()),
        select(STATIONS.to_vec()),
        time(),
        object(),
        select(vec![None, Some(Recipient::Member), Some(Recipient::Other)]),
        prop::bool::weighted(0.2),
        likely(),
    )
        .prop_map(|(act, function, station, now, object, recipient, system, consent)| Request {
            act,
            function,
            station: port(station),
            purpose: Purpose::new("investigation").expect("a code"),
            now,
            object: act.is_to_record().then_some(object),
            recipient,
            system,
            consent,
        })
}

/// The denials from the Rust checks that precede the record stage, plus those that depend only on the request.
fn denials_in_rust(principal: &Principal, input: &Request) -> BTreeSet<Denial> {
    let (function, now) = (input.function, input.now);
    match (input.act, input.system) {
        (Act::Remedy(Remedy::LogOff), _) => BTreeSet::new(),
        (Act::Remedy(_), true) => {
            [Denial::SystemLink].into_iter().chain((!principal.active).then_some(Denial::Suspended)).collect()
        }
        (Act::Remedy(_), false) => {
            let renewable = [Denial::Course, Denial::Certification, Denial::Ncic];
            let denials = standing_denials(principal, now).into_iter().filter(|denial| !renewable.contains(denial));
            denials.chain((!input.consent).then_some(Denial::Consent)).collect()
        }
        (_, true) => system_denials(principal, function, now).into_iter().collect(),
        (_, false) => {
            let denials = standing_denials(principal, now).into_iter();
            let denials = denials.chain(function_denials(principal, function, now));
            let denials = denials.chain(station(principal, &input.station).err());
            denials.chain((!input.consent).then_some(Denial::Consent)).collect()
        }
    }
}

/// The denial codes of the stages that precede the record stage.
const BEFORE_THE_RECORD: [Denial; 14] = [
    Denial::BackgroundMissing,
    Denial::BackgroundStale,
    Denial::Course,
    Denial::Nationality,
    Denial::Agreement,
    Denial::Certification,
    Denial::Consent,
    Denial::Duty,
    Denial::Ncic,
    Denial::Function,
    Denial::Transaction,
    Denial::Station,
    Denial::Suspended,
    Denial::SystemLink,
];

/// Variants of the caller, each with one privilege removed.
fn with_less(principal: &Principal, function: Function) -> Vec<Principal> {
    let mut all = Vec::new();
    let mut less = |change: &dyn Fn(&mut Principal)| {
        let mut changed = principal.clone();
        change(&mut changed);
        all.push(changed);
    };
    less(&|it| it.active = false);
    less(&|it| it.level_one = false);
    less(&|it| it.background = None);
    less(&|it| it.course_until = None);
    less(&|it| it.certified_until = None);
    less(&|it| it.ncic_until = None);
    less(&|it| it.transactions = Vec::new());
    less(&|it| _ = it.functions.remove(&function));
    for class in &principal.classes {
        less(&|it| _ = it.classes.remove(class));
    }
    for dataset in &principal.datasets {
        less(&|it| _ = it.datasets.remove(dataset));
    }
    for of in &principal.stations {
        less(&|it| _ = it.stations.remove(of));
    }
    if let Some(agreement) = &principal.agreement {
        let mut narrower = |change: &dyn Fn(&mut AgreementScope)| less(&|it| it.agreement.iter_mut().for_each(change));
        narrower(&|it| it.until = None);
        narrower(&|it| it.redissemination = false);
        narrower(&|it| it.functions = BTreeSet::new());
        for dataset in &agreement.datasets {
            narrower(&|it| _ = it.datasets.remove(dataset));
        }
    }
    all
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn labels_and_record_policies_open_the_same_records(principal in principal(), object in object()) {
        let bundle = BUNDLE.with(|bundle| bundle.clone());
        let (grants, labels) = (Grants::of(&principal), object.labels.clone());
        let seen = visible(&grants, &labels);

        let indexed = labels.indexed();
        let meets = |granted: Vec<Label>| indexed.iter().any(|label| granted.contains(label));
        let met = meets(grants.datasets()) && meets(grants.labels());
        let eligible = match labels.visibility {
            Visibility::Users(_) => {
                principal.agreement.is_none()
                    || principal.agency == labels.owner
                    || principal.classes.contains(&ClassId::level_four(&labels.owner))
            }
            _ => true,
        };
        prop_assert_eq!(seen, met && eligible, "a search by indexed labels must agree with `visible`");

        let input = Request {
            act: Act::Read,
            function: Function::RecordView,
            station: port("SYS"),
            purpose: Purpose::new("investigation").expect("a code"),
            now: UnixMillis(1),
            object: Some(Object { enhanced_document: false, ..object }),
            recipient: None,
            system: false,
            consent: true,
        };
        let verdict = bundle.decide_record(&principal, &input);
        prop_assert_eq!(verdict.errors.len(), 0);
        prop_assert_eq!(verdict.allowed, seen, "{:?}", verdict);
        if let Some(denial) = why_hidden(&grants, &labels) {
            prop_assert!(verdict.codes.contains(&denial), "{:?} is not among {:?}", denial, verdict);
        }

        for fewer in with_less(&principal, Function::RecordView) {
            prop_assert!(seen || !visible(&Grants::of(&fewer), &labels), "visible with fewer rights: {fewer:?}");
        }
    }

    #[test]
    fn gates_and_rust_refuse_by_the_same_codes(principal in principal(), input in request()) {
        let bundle = BUNDLE.with(|bundle| bundle.clone());
        let verdict = bundle.decide(&principal, &input);
        prop_assert_eq!(&verdict, &bundle.decide_as_written(&principal, &input));
        prop_assert_eq!(verdict.errors.len(), 0);
        let mut expected = denials_in_rust(&principal, &input);
        if let Some(object) = &input.object {
            // The one code that an earlier stage shares with the record stage.
            let agreed = principal.agreement.as_ref().is_none_or(|it| it.datasets.contains(&object.labels.dataset));
            expected.extend((!agreed).then_some(Denial::Agreement));
        }
        for denial in BEFORE_THE_RECORD {
            let (is_reported, is_expected) = (verdict.codes.contains(&denial), expected.contains(&denial));
            prop_assert_eq!(is_reported, is_expected, "{} of {:?}", denial, verdict);
        }
        prop_assert_eq!(verdict.allowed, verdict.codes.is_empty(), "a refusal has a code");
        if let Act::Remedy(requested) = input.act && !input.system {
            let open = remedy(&principal, requested, input.now);
            prop_assert_eq!(verdict.allowed, open.is_ok() && (input.consent || requested == Remedy::LogOff));
        }
        // Reading a whole record requires passing both the earlier stages and its labels.
        if let (Act::Read, Some(object)) = (input.act, &input.object) {
            let hidden = !visible(&Grants::of(&principal), &object.labels);
            prop_assert!(!verdict.allowed || (expected.is_empty() && !hidden));
        }
    }

    #[test]
    fn functions_from_level_8_allow_only_their_own_acts(principal in privileged_principal(), input in request(), object in object()) {
        let acts_by_function: [(Function, &[Act]); 11] = [
            (Function::SecondaryInspect, &[Act::Read, Act::Update]),
            (Function::CaseWrite, &[Act::Create, Act::Update]),
            (Function::CaseApprove, &[Act::Update]),
            (Function::RedressCase, &[Act::Read, Act::Create, Act::Update]),
            (Function::ManagementReport, &[Act::Read]),
            (Function::LegalHold, &[Act::Read, Act::Update]),
            (Function::RetentionManage, &[Act::Read]),
            (Function::ManifestSubmit, &[Act::Create, Act::Update]),
            (Function::ManifestView, &[Act::Read, Act::Update]),
            (Function::InterfaceManage, &[]),
            (Function::InterfaceExchange, &[Act::Read, Act::Create, Act::Update, Act::Remove]),
        ];
        let act = if input.act.is_to_record() { input.act } else { Act::Read };
        let (function, acts) = acts_by_function[usize::from(input.function.number()) % acts_by_function.len()];
        let input = Request { act, function, object: Some(object), ..input };
        let verdict = BUNDLE.with(|bundle| bundle.decide(&principal, &input));
        prop_assert_eq!(verdict.codes.contains(&Denial::TransactionRecord), !acts.contains(&act));
        prop_assert_eq!(model::access::governance::adds_records(function), acts.contains(&Act::Create));
    }

    #[test]
    fn privileged_callers_are_refused_with_the_same_codes(principal in privileged_principal(), input in matching_request()) {
        let verdict = BUNDLE.with(|bundle| bundle.decide(&principal, &input));
        let expected = denials_in_rust(&principal, &input);
        let policy_codes: BTreeSet<Denial> = verdict.codes.iter().copied().filter(|it| BEFORE_THE_RECORD.contains(it)).collect();
        prop_assert_eq!(policy_codes, expected, "{:?}", verdict);
        prop_assert_eq!(verdict.errors.len(), 0);
    }

    #[test]
    fn removing_a_privilege_never_grants_access(principal in privileged_principal(), input in matching_request()) {
        let bundle = BUNDLE.with(|bundle| bundle.clone());
        let is_allowed = bundle.decide(&principal, &input).allowed;
        for fewer in with_less(&principal, input.function) {
            // R10 applies only to holders of an NCIC function, so losing the function also removes the need for
            // certification.
            if fewer.is_ncic_holder() == principal.is_ncic_holder() {
                prop_assert!(is_allowed || !bundle.decide(&fewer, &input).allowed, "{fewer:?}");
            }
        }
    }
}

/// Checks that the samples cover both outcomes of the properties above.
#[test]
fn the_samples_cover_both_outcomes() {
    use proptest::strategy::ValueTree;
    use proptest::test_runner::TestRunner;
    let bundle = Bundle::built_in().expect("right");
    let mut runner = TestRunner::deterministic();
    let mut draw = |kind: &str, samples: usize| {
        let mut met = 0;
        for _ in 0..samples {
            let yes = match kind {
                "visible" => {
                    let (principal, object) = (principal(), object()).new_tree(&mut runner).expect("draws").current();
                    visible(&Grants::of(&principal), &object.labels)
                }
                _ => {
                    let (principal, input) =
                        (privileged_principal(), matching_request()).new_tree(&mut runner).expect("draws").current();
                    bundle.decide(&principal, &input).allowed
                }
            };
            met += usize::from(yes);
        }
        met
    };
    let (seen, may) = (draw("visible", 2_000), draw("allowed", 2_000));
    assert!((100..1_900).contains(&seen), "{seen} of 2000 records are visible");
    assert!((200..1_800).contains(&may), "{may} of 2000 requests are allowed");
}

thread_local! {
    static BUNDLE: std::rc::Rc<Bundle> = std::rc::Rc::new(Bundle::built_in().expect("right"));
}
