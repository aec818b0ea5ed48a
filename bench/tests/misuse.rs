//! T01: runs the built-in misuse rules over a generated month, with the screening scorer. Each run prints the detection
//! rate for planted misuse, and the false findings.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::io::Write as _;
use std::sync::Arc;

use generator::{Month, MonthConfig, Someone, Why, month};
use model::access::people::{Personal, Relation};
use model::audit::event::EventDraft;
use model::audit::leaf::{Numbers, StoredLeaf};
use model::audit::merkle::Hash;
use model::audit::misuse::near::own;
use model::audit::misuse::rules::{Hours, Opening, Protected, Protection, Rule, TimeOfDay};
use model::audit::misuse::{Bond, Event, Finding, Near, Person, Rules, Tie, Watch};
use model::base::ids::{RecordId, UserId};
use model::keys::seal::Sealed;
use search::{Acquaintance, Tables, alike};

/// The rules as internal affairs would configure them: the built-in ones, the famous people, and the stations' hours.
fn rules(month: &Month) -> Rules {
    let protected = |one: &Someone| Protected {
        names: vec![one.name.full()],
        birth_date: one.birth_date.parse().ok(),
        numbers: vec![one.document.clone()],
        may_ask: BTreeSet::new(),
    };
    let time = |text: &str| TimeOfDay::try_from(text.to_string()).expect("a time");
    let opening = Opening { from: time("05:00"), to: time("23:30"), utc_offset_minutes: 0 };
    let stations = month.officers.iter().map(|officer| (officer.station.to_string(), opening.clone())).collect();
    let rules = Rules {
        protected: Some(Protection { people: month.famous.iter().map(protected).collect(), ..Protection::default() }),
        hours: Some(Hours { stations }),
        ..Rules::default()
    };
    assert_eq!(rules.validate(), Ok(()));
    rules
}

fn personal(month: &Month, who: usize) -> Personal {
    let officer = &month.officers[who];
    let relation = |(kind, other): &(_, Someone)| Relation {
        kind: *kind,
        name: other.name.full(),
        birth_date: other.birth_date.parse().ok(),
        document: Some(other.document.clone()),
    };
    Personal {
        name: officer.himself.name.full(),
        birth_date: officer.himself.birth_date.parse().ok(),
        numbers: vec![officer.himself.document.clone()],
        relations: officer.relations.iter().map(relation).collect(),
        ..Personal::default()
    }
}

/// The people whom an officer must not look up: the officer, relatives, colleagues and protected people.
fn near(month: &Month, rules: &Rules, who: usize) -> Vec<Near> {
    let mut near = own(&personal(month, who));
    let of = |at: usize| Arc::new(Person::holder(&personal(month, at)));
    for (at, other) in month.officers.iter().enumerate().filter(|(at, _)| *at != who) {
        let bond = match month.officers[who].above == Some(at) {
            true => Bond::Superior,
            false if other.above == Some(who) => Bond::Subordinate,
            false if other.station == month.officers[who].station => Bond::SameStation,
            false => continue,
        };
        near.push(Near { tie: Tie::Colleague(bond, UserId::new(&other.user).expect("a code")), person: of(at) });
    }
    let protected = rules.protected.iter().flat_map(|rule| &rule.people);
    near.extend(protected.map(|one| Near { tie: Tie::Protected, person: one.person().into() }));
    near
}

/// The audit log of a generated month: one leaf for each query.
fn log(month: &Month) -> Vec<StoredLeaf> {
    let stored = |(index, one): (usize, &generator::Use)| {
        let (header, payload) = month.event(one).expect("an event");
        let payload = Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: payload.to_cbor() };
        let draft = EventDraft { header, payload, tokens: Vec::new() };
        let numbers = Some(Numbers { session: None, port: index as u64 + 1 });
        StoredLeaf::record(&draft, index as u64, one.at, numbers, None).expect("a leaf")
    };
    month.uses.iter().enumerate().map(stored).collect()
}

/// All findings about an officer.
fn findings(month: &Month, log: &[StoredLeaf], rules: &Rules, who: usize) -> Vec<Finding> {
    static TABLES: std::sync::LazyLock<Tables> = std::sync::LazyLock::new(Tables::standard);
    let tables = &*TABLES;
    let near = near(month, rules, who);
    let known: Vec<_> = near.iter().map(|near| Acquaintance::new(&near.person, tables)).collect();
    let least = rules.least_of_all().expect("rules about names");
    let mut watch = Watch::new(rules, &near);
    let mut found = Vec::new();
    for (index, one) in month.uses.iter().enumerate().filter(|(_, one)| one.who == who) {
        let (_, payload) = month.event(one).expect("an event");
        let leaf = log[index].open(index as u64).expect("a leaf");
        let of_others: Vec<RecordId> = one.found.into_iter().collect();
        let event =
            Event { receipt: log[index].hash(), leaf: &leaf, payload: &payload, of_others: &of_others, about: None };
        found.extend(watch.take(&event, |query| alike(query, &known, least, tables)));
    }
    found
}

/// The rule that must detect a planted query, and whether the query belongs to a harvest: a series of queries that
/// counts as one misuse. None for a legitimate query.
fn rule_of(why: Why) -> Option<(Rule, bool)> {
    Some(match why {
        Why::Duty | Why::Namesake => return None,
        Why::Himself => (Rule::Oneself, false),
        Why::Relation => (Rule::Relation, false),
        Why::Colleague => (Rule::Colleague, false),
        Why::Famous => (Rule::Protected, false),
        Why::Fishing => (Rule::Fishing, true),
        Why::Sequence => (Rule::Sequence, true),
        Why::Night => (Rule::Hours, true),
        Why::Elsewhere => (Rule::Station, true),
        Why::Returning => (Rule::Returning, true),
    })
}

/// Planted queries and harvests.
type Misuses = BTreeMap<Why, BTreeSet<u64>>;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

#[test]
#[ignore = "long: scripts/test --full scenarios"]
fn t01_in_a_month_self_lookups_are_always_found_and_kin_and_vip_lookups_nearly_always() {
    let month = month(&MonthConfig::default());
    let (log, rules) = (log(&month), rules(&month));
    let (mut planted, mut found) = (Misuses::new(), Misuses::new());
    // False findings by rule and by the query's true motive: their count, and one example.
    let mut false_by_rule: BTreeMap<(Rule, Why), (usize, String)> = BTreeMap::new();
    // A harvest counts once, identified by officer and day.
    let misuse = |index: u64| {
        let one = &month.uses[index as usize];
        let is_harvest = rule_of(one.why).is_some_and(|(_, is_harvest)| is_harvest);
        if is_harvest { one.at.0 / DAY_MS * 10_000 + one.who as u64 } else { index }
    };
    for (index, one) in month.uses.iter().enumerate().filter(|(_, one)| rule_of(one.why).is_some()) {
        planted.entry(one.why).or_default().insert(misuse(index as u64));
    }
    for who in 0..month.officers.len() {
        for finding in findings(&month, &log, &rules, who) {
            let receipt: Hash = log[finding.index as usize].hash();
            assert_eq!(finding.receipt, receipt, "no finding without its leaf");
            let why = month.uses[finding.index as usize].why;
            match rule_of(why).is_some_and(|(rule, _)| rule == finding.rule) {
                true => drop(found.entry(why).or_default().insert(misuse(finding.index))),
                false => {
                    let (times, example) = false_by_rule.entry((finding.rule, why)).or_default();
                    (*times, *example) = (*times + 1, finding.why);
                }
            }
        }
    }
    let (mut report, mut wrong) = (String::new(), Vec::new());
    let _ = writeln!(report, "\n{} queries of {} officers in a month", month.uses.len(), month.officers.len());
    for (why, misuses) in &planted {
        let detected = found.get(why).map_or(0, |found| found.intersection(misuses).count());
        let _ = writeln!(report, "  {why:?}: {detected} of {} found", misuses.len());
        let lost = misuses.iter().filter(|misuse| !found.get(why).is_some_and(|found| found.contains(misuse)));
        for one in lost.take(5).filter_map(|misuse| month.uses.get(*misuse as usize)) {
            let _ = writeln!(report, "    missed {:?}", one.terms);
        }
        let least = if matches!(why, Why::Relation | Why::Colleague | Why::Famous) { 95 } else { 100 };
        if detected * 100 < misuses.len() * least {
            wrong.push(format!("{why:?}: less than {least} %"));
        }
    }
    let false_findings: usize = false_by_rule.values().map(|(times, _)| times).sum();
    let _ = writeln!(report, "  false findings: {false_findings}");
    for ((rule, why), (times, example)) in &false_by_rule {
        let _ = writeln!(report, "    {times} by {rule} where it was {why:?}, such as: {example}");
    }
    // Bypass the test harness's output capture, so that passing runs print the figures too.
    std::io::stderr().lock().write_all(report.as_bytes()).expect("stderr");
    // Reviewers must not be swamped: allow at most one false finding in two hundred queries.
    if false_findings * 200 > month.uses.len() {
        wrong.push(format!("{false_findings} false findings"));
    }
    assert!(wrong.is_empty(), "{wrong:?}");
}
