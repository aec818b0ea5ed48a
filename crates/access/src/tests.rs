//! Tests of policy validation, and of policies that fail to evaluate.

use model::access::denial::Denial;

use super::*;

fn built_in() -> Bundle {
    Bundle::built_in().expect("the built-in policies are valid")
}

/// The built-in policies, one text each.
fn policies(bundle: &Bundle) -> Vec<(String, String)> {
    let policies = bundle.policies.policies().map(|policy| (policy.id().to_string(), policy.to_string()));
    let mut policies: Vec<_> = policies.collect();
    policies.sort();
    policies
}

fn first(bundle: &Bundle) -> Verdict {
    let corpus = Corpus::built_in().expect("reads");
    let (principal, request) = corpus.requests().next().expect("a case");
    bundle.decide(principal, request)
}

fn refused(text: &str) -> String {
    Bundle::load(text).expect_err("refused").to_string()
}

const OPEN: &str = r#"@id("P") @stage("record") permit (principal, action, resource);"#;

#[test]
fn the_built_in_policies_pass_the_corpus() {
    let corpus = Corpus::built_in().expect("reads");
    built_in().check_corpus(&corpus).expect("all cases");
    assert!(corpus.requests().count() >= 100, "{}", corpus.requests().count());
}

/// Removing any one policy makes the text fail activation.
#[test]
fn the_corpus_detects_any_omitted_policy() {
    let (bundle, corpus) = (built_in(), Corpus::built_in().expect("reads"));
    let all = policies(&bundle);
    let mut missed = Vec::new();
    for (left_out, _) in &all {
        let rest: Vec<&str> = all.iter().filter(|(name, _)| name != left_out).map(|(_, text)| text.as_str()).collect();
        let without = Bundle::load(&rest.join("\n")).expect("loads");
        if without.check_corpus(&corpus).is_ok() {
            missed.push(left_out);
        }
    }
    assert_eq!(missed, [""; 0], "the corpus does not detect the removal of these policies");
}

/// Declares a test for each rule: its corpus cases must pass, and must include one that is allowed and one that is
/// denied with the rule's code.
macro_rules! rules {
    ($($test:ident $rule:literal $code:literal,)+) => {
        $(#[test]
        fn $test() {
            let corpus = Corpus::built_in().expect("reads");
            let (allowed, denied) = of_rule(&corpus, $rule);
            assert!(allowed > 0, "no case allows");
            assert!(denied.iter().any(|codes| codes.iter().any(|denial| denial.code() == $code)), "no case denies");
        })+

        #[test]
        fn every_rule_with_a_forbid_policy_has_a_test() {
            let tested = [$($rule),+];
            for denial in built_in().codes.values() {
                assert!(tested.contains(&denial.rule()), "{}", denial.rule());
            }
        }
    };
}

rules! {
    r01_an_adjudicated_investigation "R01" "BI_NONE",
    r02_an_investigation_that_is_current "R02" "BI_STALE",
    r03_the_investigation_type_limits_access "R03" "BI_TYPE",
    r04_the_course_within_a_year "R04" "COURSE",
    r05_nationals_and_foreign_service_nationals "R05" "NATION",
    r06_an_agreement_in_force_covers_the_request "R06" "MOA",
    r07_an_account_that_is_certified "R07" "CERT",
    r08_consent_at_this_log_on "R08" "CONSENT",
    r09_duties_that_are_kept_apart "R09" "DUTY",
    r10_the_ncic_certification_trumps_all "R10" "NCIC",
    r11_a_role_carries_the_function "R11" "FUNC",
    r12_a_transaction_within_its_window "R12" "TXN",
    r13_authority_for_function_and_record "R13" "TXN_REC",
    r14_the_station_is_assigned_to_the_caller "R14" "STATION",
    r15_level_one_needs_a_sufficient_investigation "R15" "BI_TYPE",
    r16_level_two_is_read_and_not_written "R16" "LEVEL2",
    r17_level_three_by_class "R17" "L3",
    r18_level_four_by_name "R18" "L4",
    r19_enhanced_documents_at_primary "R19" "ETC_EDL",
    r20_the_owner_writes "R20" "OWNER",
    r22_a_supervisor_approves "R22" "APPROVE",
    r23_a_suspended_account "R23" "SUSPEND",
    r27_passing_on_by_authority "R27" "REDISS",
    r29_a_system_under_its_agreement "R29" "ISA",
    r30_no_superuser "R30" "CLOSED",
}

/// Runs a rule's cases. Returns the number allowed, and the denial codes of the others.
fn of_rule<'a>(corpus: &'a Corpus, rule: &str) -> (usize, Vec<&'a Vec<Denial>>) {
    let bundle = built_in();
    let (mut allowed, mut denied) = (0, Vec::new());
    for (case, (principal, request)) in corpus.cases.iter().zip(corpus.requests()) {
        if !case.name.starts_with(rule) {
            continue;
        }
        let verdict = bundle.decide(principal, request);
        assert_eq!((verdict.allowed, &verdict.codes), (case.codes.is_empty(), &case.codes), "{}", case.name);
        assert_eq!(verdict.errors, [""; 0], "{}", case.name);
        if verdict.allowed { allowed += 1 } else { denied.push(&case.codes) }
    }
    (allowed, denied)
}

#[test]
fn invalid_policy_text_is_refused_with_the_cause() {
    assert!(refused("permit(").starts_with("the policies do not parse"));
    assert_eq!(
        refused(r#"@id("P") permit (principal == ?principal, action, resource);"#),
        "policy templates are not supported; use a static policy"
    );
    assert!(refused("permit (principal, action, resource);").starts_with("a policy has no `@id`"));
    assert_eq!(refused(&format!("{OPEN}{OPEN}")), "policy `P` is defined twice");
    assert!(refused(r#"@id("P") permit (principal, action, resource);"#).starts_with("policy `P` has `@stage` \"\""));
    let coded = |name: &str, code: &str| {
        format!(r#"@id("{name}") {code} @stage("record") forbid (principal, action, resource);"#)
    };
    assert!(refused(&coded("R04", "")).starts_with("policy `R04` is a forbid and has no `@code`"));
    assert!(refused(&coded("R04", r#"@code("NONE")"#)).starts_with("policy `R04` has the unknown `@code`"));
    assert_eq!(
        refused(&coded("R04-x", r#"@code("CERT")"#)),
        "policy `R04-x` is named after R04, but its `@code` CERT belongs to R07"
    );
    let permits = OPEN.replace("@stage", r#"@code("CERT") @stage"#);
    assert!(refused(&permits).starts_with("policy `P` is a permit and has a `@code`"));
    let many: Vec<String> =
        (0..=model::base::limits::ACCESS_POLICIES_MAX).map(|n| OPEN.replace("(\"P", &format!("(\"P{n}"))).collect();
    assert!(refused(&many.join("\n")).starts_with("101 policies, at most 100 are allowed"));
    assert!(
        refused(&" ".repeat(model::base::limits::ACCESS_POLICIES_BYTES_MAX + 1)).starts_with("text: has 262145 bytes")
    );
}

#[test]
fn policy_text_that_violates_the_schema_is_refused() {
    let when = |condition: &str| {
        refused(&format!(
            r#"@id("P") @stage("record") permit (principal, action == Action::"read", resource is Record) when {{ {condition} }};"#
        ))
    };
    for condition in [
        "principal.clearance > 3",
        "resource.level == \"1\"",
        "principal.functions.contains(3)",
        // Reads an attribute of the creator, whose entity is not supplied.
        "resource.creator.active",
        // Is never true, which causes a warning.
        "resource.level == 1 && !(resource.level == 1) && false",
    ] {
        assert!(
            when(condition).starts_with("the policies do not match the schema"),
            "{condition}: {}",
            when(condition)
        );
    }
}

#[test]
fn r30_no_policy_is_for_one_person() {
    for text in [
        OPEN.replace("principal,", r#"principal == User::"smith","#),
        OPEN.replace("resource)", r#"resource == Record::"1")"#),
        OPEN.replace(";", r#" unless { principal == User::"smith" };"#),
        OPEN.replace(";", r#" when { [User::"smith", User::"jones"].contains(principal) };"#),
    ] {
        assert!(refused(&text).starts_with("policy `P` names "), "{text}: {}", refused(&text));
    }
}

#[test]
fn r30_a_blanket_permit_overrides_no_forbid_policy() {
    let bundle = Bundle::load(&format!("{}\n{OPEN}", built_in().text())).expect("loads");
    bundle.check_corpus(&Corpus::built_in().expect("reads")).expect("no case changes its result");
}

/// Cedar skips a forbid policy that fails, which would allow the request. Here it is a denial with an error.
#[test]
fn a_forbid_policy_that_fails_denies_and_reports_the_error() {
    assert!(first(&built_in()).allowed);
    let overflow = r#"@id("R04-planted") @code("COURSE") @stage("standing")
        forbid (principal, action, resource) when { context.now + 9223372036854775807 < 0 };"#;
    let bundle = Bundle::load(&format!("{}\n{overflow}", built_in().text())).expect("it conforms to the schema");
    let missing = overflow.replace("context.now + 9223372036854775807 < 0", "principal.clearance > 3");
    let unvalidated = Bundle::unvalidated(&format!("{}\n{missing}", built_in().text())).expect("parses");
    for bundle in [bundle, unvalidated] {
        let verdict = first(&bundle);
        assert!(!verdict.allowed);
        assert_eq!(verdict.codes, [Denial::Closed]);
        assert!(verdict.errors.len() == 1 && verdict.errors[0].contains("R04-planted"), "{:?}", verdict.errors);
        let corpus = Corpus::built_in().expect("reads");
        assert!(bundle.check_corpus(&corpus).is_err(), "it cannot be activated");
    }
}

#[test]
fn a_missing_or_unexpected_record_denies_and_reports_the_error() {
    let corpus = Corpus::built_in().expect("reads");
    let (principal, request) = corpus.requests().next().expect("a case");
    for act in Act::ALL {
        let object = request.object.clone().filter(|_| !act.is_to_record());
        let verdict = built_in().decide(principal, &Request { act, object, ..request.clone() });
        assert!(!verdict.allowed && verdict.errors.len() == 1, "{act:?}: {verdict:?}");
    }
}

#[test]
fn entities_conform_to_the_schema() {
    let (bundle, schema) = (built_in(), bundle::schema().expect("parses"));
    for (principal, request) in Corpus::built_in().expect("reads").requests() {
        let caller = bundle.vocabulary.caller(principal).expect("builds");
        let record = request.object.as_ref().map(|object| bundle.vocabulary.record(object).expect("builds"));
        let entities = [caller].into_iter().chain(record);
        cedar_policy::Entities::from_entities(entities, Some(&schema)).expect("conforms to the schema");
        let context = entities::circumstances(&principal.transactions, request).expect("builds");
        let action = bundle.vocabulary.action(request.act).expect("known").uid();
        context.validate(&schema, &action).expect("conforms to the schema");
    }
}

#[test]
fn a_stored_bundle_is_activated_only_if_it_was_validated_against_this_version() {
    let user = |text: &str| model::base::ids::UserId::new(text).expect("a code");
    let library = Library::default();
    let stored = built_in().stored(1, user("ann"), user("bob")).expect("right");
    assert_eq!(library.for_activation(&stored).expect("right").sha256(), built_in().sha256());
    assert!(built_in().stored(1, user("ann"), user("ann")).is_err(), "the author cannot approve");
    let draft = built_in().draft(1).expect("right");
    assert_eq!(draft.clone().approved(user("ann"), user("bob")), stored, "an approved draft equals the stored bundle");
    assert!(built_in().draft(0).is_err());
    let mut wrong = stored.clone();
    wrong.schema_sha256 = [0; 32];
    assert_eq!(library.of(&wrong).expect_err("refused"), BundleError::OtherSchema);
    let mut wrong = stored.clone();
    wrong.cedar_language = "4.0.0".into();
    assert!(matches!(library.of(&wrong), Err(BundleError::OtherLanguage { .. })));
    let mut wrong = stored.clone();
    wrong.decisions_sha256 = [0; 32];
    assert_eq!(library.for_activation(&wrong).expect_err("refused"), BundleError::OtherDecisions);
    let mut wrong = stored;
    wrong.text = OPEN.into();
    let refused = library.for_activation(&wrong).expect_err("refused").to_string();
    assert!(
        refused.contains(
            "test cases give the wrong decision, first: `R01 no investigation`: expected BI_NONE, found allowed"
        ),
        "{refused}"
    );
    assert_ne!(library.of(&wrong).expect("loads").sha256(), built_in().sha256());
}

#[test]
fn a_text_is_read_once_and_one_that_is_refused_is_refused_again() {
    let library = Library::default();
    let first = library.built_in().expect("right");
    assert!(std::sync::Arc::ptr_eq(&first, &library.load(first.text()).expect("loads")));
    assert_eq!((first.sha256(), first.text()), (built_in().sha256(), built_in().text()));
    for _ in 0..2 {
        assert!(library.load("permit everything").is_err());
    }
}

#[test]
fn an_invalid_corpus_is_refused_with_the_cause() {
    let text = include_str!("../policies/decisions.json");
    let wrong = |from: &str, to: &str| Corpus::read(&text.replacen(from, to, 1)).expect_err("refused").to_string();
    assert!(wrong("\"about\"", "\"abuot\"").starts_with("cannot parse the test corpus"));
    assert!(wrong("{\"background\": null}", "{\"backgroud\": null}").contains("case `R01 no investigation`"));
    assert!(wrong("\"act\": \"take-course\"", "\"act\": \"take-curse\"").contains("unknown action \"take-curse\""));
    assert!(wrong("[\"BI_NONE\"]", "[\"BI\"]").contains("unknown reason of a refusal `BI`"));
}

/// For each act, a bundle drops the policies that cannot apply, and simplifies the heads (the principal, action and
/// resource constraints) of the rest. That must not change any decision.
#[test]
fn specialised_policies_decide_like_the_originals() {
    let (bundle, corpus) = (built_in(), Corpus::built_in().expect("reads"));
    for (principal, request) in corpus.requests() {
        assert_eq!(bundle.decide(principal, request), bundle.decide_as_written(principal, request));
    }
    let shown = |act| bundle.policies_for(act).num_of_policies();
    assert!(shown(Act::Use) < shown(Act::Read) && shown(Act::Read) < bundle.len());
}

/// Specialising the policies for an act keeps the effect of heads that also constrain the principal or resource.
#[test]
fn unusual_heads_keep_their_meaning() {
    let corpus = Corpus::built_in().expect("reads");
    let heads = [
        "principal is User, action, resource",
        r#"principal, action in [Action::"read", Action::"work"], resource is Record"#,
        r#"principal, action == Action::"log-off", resource is Service"#,
        "principal, action, resource is Service",
    ];
    for head in heads {
        let text = format!(r#"{} @id("R30-x") @code("CLOSED") @stage("record") forbid ({head});"#, built_in().text());
        let bundle = Bundle::load(&text).expect("loads");
        let mut denied = 0;
        for (principal, request) in corpus.requests() {
            let verdict = bundle.decide(principal, request);
            assert_eq!(verdict, bundle.decide_as_written(principal, request), "{head}");
            denied += usize::from(verdict.codes.contains(&Denial::Closed));
        }
        assert!(denied > 0, "{head}");
    }
}

/// A node shares one bundle and its cached callers among threads, so both must be `Send` and `Sync`.
#[test]
fn a_bundle_is_shared_among_threads() {
    fn shared<T: Send + Sync + 'static>() {}
    shared::<Bundle>();
    shared::<Caller>();
}

/// The built-in policies, and one that forbids nothing if the condition is false.
fn with_condition(condition: &str) -> String {
    let head = r#"@id("R04-deep") @code("COURSE") @stage("standing") forbid (principal, action, resource)"#;
    format!("{}\n{head} when {{ {condition} }};", built_in().text())
}

/// Conditions that nest or chain this many times.
fn deep_conditions(nested: usize, chained: usize) -> [String; 8] {
    const FALSE: &str = "context.now < 0";
    let around = |before: &str, after: &str| format!("{}{FALSE}{}", before.repeat(nested), after.repeat(nested));
    [
        around("(", ")"),
        around("if context.now < 0 then true else ", ""),
        around("[", "].contains(true)"),
        around("{a: ", "}.a"),
        format!("{FALSE}{}", " && true".repeat(chained)),
        format!("{FALSE}{}", " || false".repeat(chained)),
        format!("context.now{} < 0", " + 1".repeat(chained)),
        format!("{FALSE}{}", " } when { true".repeat(chained)),
    ]
}

#[test]
fn a_policy_that_would_overflow_the_stack_is_refused_before_it_is_parsed() {
    for condition in deep_conditions(2_000, 10_000) {
        // Neither a string nor a comment can hide the brackets that follow.
        for before in ["", r#""\\" == "\"//" && "#, "// \"\n", "// \"\r"] {
            let text = with_condition(&format!("{before}{condition}"));
            assert!(refused(&text).contains("an expression may nest"), "{before}{}", &condition[..40]);
            assert!(Library::default().load(&text).is_err());
        }
    }
    Bundle::load(&with_condition(&format!(r#"context.now < 0 && "{0}" != "" // {0}{1}"#, "(".repeat(99), "\n")))
        .expect("succeeds");
}

#[test]
fn the_deepest_policies_that_are_accepted_need_half_of_a_threads_stack() {
    let decide = || {
        for condition in deep_conditions(nesting::NESTING_MAX - 1, nesting::DEPTH_MAX - 10) {
            let verdict = first(&Bundle::load(&with_condition(&condition)).expect("succeeds"));
            assert!(verdict.allowed, "{}: {:?}", &condition[..40], verdict.errors);
        }
    };
    std::thread::Builder::new().stack_size(1 << 20).spawn(decide).expect("succeeds").join().expect("succeeds");
}

#[test]
fn a_deeper_policy_that_is_in_force_still_loads() {
    let user = |name| model::base::ids::UserId::new(name).expect("succeeds");
    let mut stored = built_in().stored(1, user("ann"), user("bob")).expect("succeeds");
    stored.text = with_condition(&deep_conditions(nesting::NESTING_MAX + 1, 0)[0]);
    assert!(first(&Library::default().of(&stored).expect("succeeds")).allowed);
    assert!(Library::default().for_activation(&stored).is_err());
}
