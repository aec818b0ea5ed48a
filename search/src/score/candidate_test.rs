//! Every record that scores enough is a candidate. This is tested on realistic names (misspelt, joined, split,
//! shortened, reordered, in other scripts) and on words from a small alphabet, which often match by chance and so
//! exercise every kind of match.

use model::records::lookout::{Action, Lookout, Name, NameKind, SubjectKind};
use model::screening::screen::{Query, Score, THRESHOLD_COMPLETE, THRESHOLD_DEFAULT};
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::compare::pair;
use crate::index::labelled::Sought;
use crate::index::replica::{Index, IndexChange, Place};
use crate::normalise::script;
use crate::normalise::tokens::normalise;
use crate::score::scorer::score;

/// Words of names: frequent and rare, particles, titles, legal forms, initials, numbers, scripts.
const WORDS: &[&str] = &[
    "mohammed",
    "hassan",
    "hussein",
    "ali",
    "ahmed",
    "abdul",
    "abd",
    "rahman",
    "aziz",
    "ibrahim",
    "omar",
    "kim",
    "park",
    "juan",
    "garcia",
    "maria",
    "cruz",
    "john",
    "smith",
    "ivan",
    "vladimir",
    "sergeevich",
    "singh",
    "kumar",
    "trading",
    "bank",
    "iran",
    "shipping",
    "al",
    "bin",
    "abu",
    "van",
    "der",
    "de",
    "la",
    "st",
    "sheikh",
    "mullah",
    "junior",
    "ltd",
    "gmbh",
    "limited",
    "zawahiri",
    "nasrallah",
    "escobar",
    "bakiev",
    "jeongeun",
    "jong",
    "un",
    "xi",
    "jinping",
    "berg",
    "souza",
    "karadzic",
    "milosevic",
    "abdurrahman",
    "abdulaziz",
    "nureddin",
    "al-din",
    "o'neill",
    "qadhafi",
    "khodorkovsky",
    "chernyshevsky",
    "lukashenka",
    "wickramasinghe",
    "ramakrishnan",
    "venkataraghavan",
    "krasnoyarskenergosbyt",
    "j",
    "m",
    "11420",
    "a320",
    "путин",
    "владимир",
    "хусейн",
    "الظواهري",
    "عبدالرحمن",
    "محمد",
    "حسين",
    "김정은",
    "习近平",
    "יוסף",
    "müller",
    "lê",
    "le",
    "pao",
    "pao,",
    "sheikh,",
    "company",
    "banco",
    "joint stock company",
];

fn name() -> impl Strategy<Value = String> {
    proptest::collection::vec(select(WORDS), 1..6).prop_map(|words| words.join(" "))
}

/// Words from a small alphabet.
fn dense() -> impl Strategy<Value = String> {
    proptest::string::string_regex(
        "([abhs]{1,9}|[ab]{1,3}|al|de|[ab]{17,19}|ali|gmbh)( ([abhs]{1,9}|al|de|van|gmbh|ali|hasan)){0,3}",
    )
    .expect("a pattern")
}

/// One way to alter a name; the numbers choose the position and the letter.
fn rewritten(name: &str, how: u8, at: usize, letter: char) -> String {
    let mut letters: Vec<char> = name.chars().collect();
    let mut words: Vec<&str> = name.split(' ').collect();
    let (position, word) = (at % letters.len().max(1), at % words.len());
    match how {
        0 if !letters.is_empty() => drop(letters.remove(position)),
        1 if !letters.is_empty() => letters[position] = letter,
        2 => letters.insert(position, letter),
        3 if position + 1 < letters.len() => letters.swap(position, position + 1),
        4 => letters.insert(position, [' ', '-', '\''][at % 3]),
        5 => {
            // Join two words by removing the blank between them.
            if let Some(blank) = (position..letters.len()).find(|at| letters[*at] == ' ') {
                letters.remove(blank);
            }
        }
        6 => {
            words.rotate_left(word);
            return words.join(" ");
        }
        7 if words.len() > 1 => {
            words.remove(word);
            return words.join(" ");
        }
        8 => {
            words[word] =
                words[word].split_at(words[word].char_indices().nth(1).map_or(words[word].len(), |at| at.0)).0;
            return words.join(" ");
        }
        9 => {
            words[word] =
                words[word].split_at(words[word].char_indices().nth(5).map_or(words[word].len(), |at| at.0)).0;
            return words.join(" ");
        }
        10 => {
            let mut latin = String::new();
            name.chars().for_each(|c| script::latin(c, &mut latin));
            return latin;
        }
        11 => {
            let vowels = ['a', 'e', 'i', 'o', 'u'];
            if let Some(vowel) = (position..letters.len()).find(|at| vowels.contains(&letters[*at])) {
                letters[vowel] = vowels[at % 5];
            }
        }
        12 => words.push(WORDS[at % WORDS.len()]),
        _ => {}
    }
    if how == 12 { words.join(" ") } else { letters.into_iter().collect() }
}

/// Two names, the second often an altered form of the first.
fn two_names() -> impl Strategy<Value = (String, String)> {
    let steps = proptest::collection::vec((0u8..13, 0usize..200, prop::char::range('a', 'z')), 0..5);
    let varied = (prop_oneof![4 => name(), 1 => dense()], steps, any::<bool>()).prop_map(|(name, steps, turned)| {
        let other = steps.iter().fold(name.clone(), |name, (how, at, letter)| rewritten(&name, *how, *at, *letter));
        if turned { (other, name) } else { (name, other) }
    });
    prop_oneof![4 => varied, 1 => (dense(), dense()), 1 => (name(), name())]
}

fn listed_person(name: &str) -> Lookout {
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
    let full = name.to_string();
    lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
    lookout.birth_dates.push("1970-03-04".parse().expect("a date"));
    lookout.countries.push(model::records::lookout::Country {
        role: model::records::lookout::CountryRole::Nationality,
        code: "EGY".into(),
    });
    lookout
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4_000))]

    #[test]
    fn every_record_that_scores_enough_is_a_candidate(
        (query_name, name) in two_names(), threshold in select(vec![THRESHOLD_COMPLETE.parts(), 100_000, 500_000, 600_000, 700_000, 700_000, 800_000]),
        dated in any::<bool>(), national in any::<bool>(), alias in proptest::option::of(name()), has_name_parts in any::<bool>(),
    ) {
        let query = Query {
            name: Some(query_name),
            threshold: Score::from_parts(threshold),
            birth_date: dated.then(|| "1970-03-04".parse().expect("a date")),
            nationality: national.then(|| "EGY".to_string()),
            ..Query::default()
        };
        let (tables, mut lookout) = (Tables::shared(), listed_person(&name));
        if has_name_parts {
            let (given, family) = name.split_once(' ').unwrap_or((&name, &name));
            lookout.names[0].given = Some(given.to_string());
            lookout.names[0].family = Some(family.to_string());
        }
        lookout.names[0].original = alias.clone().filter(|_| has_name_parts);
        lookout.names.extend(alias.map(|full| Name { full, kind: NameKind::WeakAlias, ..lookout.names[0].clone() }));
        let (prepared, record) = (PreparedQuery::new(&query, tables), PreparedRecord::new(&lookout, tables));
        let scored = score(&query, &prepared, &lookout, &record, tables);
        prop_assert!(query.threshold >= THRESHOLD_COMPLETE);
        if scored.score >= query.threshold {
            prop_assert!(upper_bound(&prepared, &record, tables) >= Some(scored.score), "{:?}", scored);
        }
    }
}

/// The query word `jeongeun` matches two listed words: one gives its least cost, the other its highest weight. Rounding
/// cost and weight separately must not put the bound below the score.
#[test]
fn the_bound_rounds_as_the_score_does() {
    let query = Query { name: Some("garcia bin a320 김정은 jeongeun".into()), ..Query::default() };
    let (tables, lookout) = (Tables::shared(), listed_person("garcia bin a320 김정은 jeongeunmohammed"));
    let (prepared, record) = (PreparedQuery::new(&query, tables), PreparedRecord::new(&lookout, tables));
    assert!(upper_bound(&prepared, &record, tables) >= Some(score(&query, &prepared, &lookout, &record, tables).score));
}

#[test]
fn a_listed_word_matches_one_query_word() {
    let query =
        Query { name: Some("Li Wu Xu Yu Ma He Hu Lu".into()), threshold: THRESHOLD_DEFAULT, ..Query::default() };
    let tables = Tables::shared();
    assert!(!is_candidate(
        &PreparedQuery::new(&query, tables),
        &PreparedRecord::new(&listed_person("Li Yu"), tables),
        tables
    ));
}

#[test]
fn one_listed_word_is_not_both_halves_of_a_query_word() {
    let tables = Tables::shared();
    let query = PreparedQuery::new(&Query { name: Some("Chongchong".into()), ..Query::default() }, tables);
    let is_apart = |name| {
        let record = PreparedRecord::new(&listed_person(name), tables);
        find_all(&query.readings[0], &record.words(), record.outline(), tables).0[0].apart
    };
    assert_eq!(["Chong Berg", "Chong Chong", "Chong Chhong"].map(is_apart), [false, true, true]);
}

#[test]
fn a_query_of_frequent_words_finds_records_with_enough_of_them() {
    let candidate = |query_name: &str, name: &str| {
        let query = Query {
            name: Some(query_name.into()),
            threshold: model::screening::screen::THRESHOLD_DEFAULT,
            ..Query::default()
        };
        let tables = Tables::shared();
        is_candidate(&PreparedQuery::new(&query, tables), &PreparedRecord::new(&listed_person(name), tables), tables)
    };
    assert!(candidate("Mohammed Hassan Ahmed Hussein Ali Ibrahim Omar", "Mohammed Ahmed Ali"));
    assert!(candidate("Mohammed Zawahiri", "Zawahiri"));
    for (query_name, name) in [
        ("Mohammed Hassan", "Mohammed Rashid"),
        ("Mohammed Zawahiri", "Mohammed Ali"),
        ("Mohammed Zawahiri", "Mohammed Z."),
        ("van de Berg", "van de Ven"),
        ("Bank of Iran", "Bank of China"),
        ("???", "John"),
    ] {
        assert!(
            !candidate(query_name, name),
            "{query_name} / {name}: a shared frequent word must not make a candidate"
        );
    }
}

/// The penalty for stripping a particle may cancel a word's whole weight. Then neither the score nor the bound counts
/// it as a match.
#[test]
fn a_word_without_weight_does_not_complete_a_match() {
    let (tables, mut nothing) = (Tables::shared(), 0);
    for name in WORDS {
        let lookout = listed_person(name);
        let record = PreparedRecord::new(&lookout, tables);
        for word in WORDS {
            let query = Query { name: Some(format!("al{word}")), threshold: THRESHOLD_COMPLETE, ..Query::default() };
            let prepared = PreparedQuery::new(&query, tables);
            let stripped = prepared.readings.iter().flat_map(|reading| &reading.words);
            for (word, token) in stripped.flat_map(|word| record.words().into_iter().map(move |token| (word, token))) {
                let lost = |likeness: &pair::Likeness| likeness.bits <= word.loss;
                if pair::likeness(&word.asked, token, tables).filter(lost).is_some() {
                    assert!(word.likeness(token, tables).is_none());
                    nothing += 1;
                }
            }
            let score = score(&query, &prepared, &lookout, &record, tables).score;
            assert!(score < query.threshold || upper_bound(&prepared, &record, tables) >= Some(score), "{word} {name}");
        }
    }
    assert!(nothing > 0);
}

#[test]
fn a_query_of_any_character_is_refused_or_has_words() {
    for c in '\0'..=char::MAX {
        let query = Query { name: Some(c.to_string()), limit: 1, ..Query::default() };
        if query.validate().is_ok() {
            assert!(!normalise(&c.to_string(), Tables::shared()).is_empty(), "U+{:04X} gives no word", c as u32);
        }
    }
}

#[test]
fn scoring_ends_when_no_candidate_can_enter_the_best() {
    let candidate = |parts, id| Candidate { id: RecordId([id; 16]), most: Score::from_parts(parts) };
    let mut best = Best::new(2);
    for (parts, id) in [(500_000, 1), (900_000, 2), (700_000, 5)] {
        assert!(best.may_take(candidate(parts, id)), "{parts}");
        best.take(RecordId([id; 16]), Score::from_parts(parts));
    }
    assert!(best.may_take(candidate(700_001, 9)));
    assert!(best.may_take(candidate(700_000, 4)), "on a tie the lower id wins");
    assert!(!best.may_take(candidate(700_000, 6)));
    assert!(!best.may_take(candidate(699_999, 1)));
}

/// Real names can consist of particles: Du Bin, Ben Al, Van.
#[test]
fn a_match_is_not_attributed_to_a_placeholder_beside_a_name_with_two_readings() {
    let tables: std::sync::Arc<Tables> = Tables::standard().into();
    let mut lookout = listed_person("UNKNOWN");
    lookout.names.extend(listed_person("Lv Wei").names);
    let query = Query { name: Some("Lv Wei".into()), threshold: THRESHOLD_DEFAULT, ..Query::default() };
    let (prepared, record) = (PreparedQuery::new(&query, &tables).graded(), PreparedRecord::new(&lookout, &tables));
    assert_eq!(record.names.len(), 2, "as many readings as written names");

    let index = crate::Compartments::open(Place::Memory, tables.clone()).expect("opens");
    let row = crate::RowChange::put(RecordId([1; 16]), &lookout, &crate::testing::level_one(), &tables);
    index.take_rows(vec![row], 1).expect("takes");
    let views = [index.views()];
    let leads = crate::Leads::find(&views, &prepared, Sought::All, &|| true).expect("finds");
    let mut scorer = crate::Scorer::new(&query, &prepared, &tables);
    let (exact, found) = leads.score_and_name(leads.shown[0], &mut scorer, Some(Default::default())).expect("a match");
    let row = leads.row_match(&exact, found.expect("a name"), &tables).expect("the counts agree");
    assert!(row.score(&lookout, &mut scorer).is_none(), "the lookout itself must be scored");
}

#[test]
fn a_name_of_particles_alone_is_found_by_itself() {
    let tables = Tables::shared();
    for name in ["Du Bin", "Bin, Du", "Ben Al", "Van", "De la", "Ltd", "Du Van Bin"] {
        let query = Query { name: Some(name.into()), threshold: THRESHOLD_DEFAULT, limit: 1, ..Query::default() };
        let lookout = listed_person(name);
        let (prepared, record) = (PreparedQuery::new(&query, tables), PreparedRecord::new(&lookout, tables));
        let scored = score(&query, &prepared, &lookout, &record, tables).score;
        assert!(scored >= THRESHOLD_DEFAULT && is_candidate(&prepared, &record, tables), "{name}: {scored:?}");
        let index = Index::open(Place::Memory, Tables::standard().into()).expect("opens");
        index
            .write(&[IndexChange::Put(RecordId([1; 16]), record.into(), crate::testing::level_one())], 1)
            .expect("writes");
        assert_eq!(index.candidates(&prepared, Sought::All).expect("finds").len(), 1, "{name}");
    }
}

fn birth_date() -> impl Strategy<Value = model::base::date::BirthDate> {
    const DATES: &[&str] = &[
        "1970-03-04",
        "1970-04-03",
        "1970-09-21",
        "1971-06-17",
        "1980-03-04",
        "1970",
        "circa 1972",
        "1991-11-30",
        "1955-08-09",
    ];
    select(DATES).prop_map(|text| text.parse().expect("a date"))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases * 8))]

    /// Neither the bound by birth date nor the score computed from an index row may lose or underrate a match.
    #[test]
    fn a_row_scores_like_its_record(
        (query_name, name) in two_names(), alias in proptest::option::of(name()), flags in any::<[bool; 6]>(),
        birth_date in proptest::option::weighted(0.8, birth_date()), born in proptest::collection::vec(birth_date(), 0..3),
        nationality in proptest::option::of("EGY|FRA|Egypt|ITA"), doublings in 13..22u32,
        birth_place in proptest::option::of("Kandahar|Oslo"),
    ) {
        use crate::score::grade::{Grade, Grader, Issued};
        use model::records::lookout::{Country, CountryRole, Plate};
        static TABLES: std::sync::LazyLock<std::sync::Arc<Tables>> = std::sync::LazyLock::new(|| Tables::standard().into());
        let ([is_firm, is_weak, is_original, has_family, has_plate, without_weak_aliases], tables) = (flags, &**TABLES);
        let mut lookout = Lookout { birth_dates: born, ..listed_person(&name) };
        lookout.subject = if is_firm { SubjectKind::Business } else { SubjectKind::Person };
        lookout.names[0].family = name.rsplit(' ').next().filter(|_| has_family).map(String::from);
        lookout.names[0].original = alias.clone().filter(|_| is_original);
        let kind = if is_weak { NameKind::WeakAlias } else { NameKind::Alias };
        lookout.names.extend(alias.map(|full| Name { kind, full, family: None, given: None, original: None }));
        lookout.countries.push(Country { role: CountryRole::Residence, code: "FRA".into() });
        lookout.plates.extend(has_plate.then(|| Plate { number: "KLM4471".into(), jurisdiction: None }));
        let (name, plate, threshold) = (Some(query_name), Some("XYZ9033".into()), THRESHOLD_DEFAULT);
        let query = Query { name, birth_date, nationality, plate, threshold, without_weak_aliases, ..Query::default() };
        let mut particulars = crate::Particulars::default();
        birth_place.iter().for_each(|place| particulars.add_birth_place(place, tables).expect("a place"));
        lookout.birth_places.push("Kandahar".into());
        let plain = PreparedQuery::new(&query, tables).with_namesakes().with_particulars(particulars.into());
        let record = PreparedRecord::new(&lookout, tables);
        let (prepared, list_size) = (&plain.clone().graded(), model::screening::calibration::ListSize(1u64 << doublings));
        let scored = score(&query, &plain, &lookout, &record, tables);
        let grade = Grader { prepared, issued: &Issued::default(), list_size, tables }.grade(&lookout, &record, &scored);

        let (index, labels) = (crate::Compartments::open(Place::Memory, TABLES.clone()).expect("opens"), crate::testing::level_one());
        prop_assert_eq!(crate::index::row::Row::new(&lookout, &labels, tables), crate::index::row::Row::of(&record, &labels));
        index.take_rows(vec![crate::RowChange::put(RecordId([1; 16]), &lookout, &labels, tables)], 1).expect("takes");
        let views = [index.views()];
        let leads = crate::Leads::find(&views, prepared, Sought::All, &|| true).expect("finds");
        prop_assert_eq!(!leads.shown.is_empty(), is_candidate(prepared, &record, tables));
        if grade == Grade::Hit || grade != Grade::Nothing && is_candidate(&plain, &record, tables) {
            let (lead, mut scorer) = (leads.shown[0], crate::Scorer::new(&query, prepared, tables));
            let (exact, found) = leads.score_and_name(lead, &mut scorer, Some(list_size)).expect("a match");
            prop_assert!(lead.most >= scored.score && exact.most == scored.score, "{:?} {:?} {:?}", lead, exact, scored);
            prop_assert!(grade != Grade::Hit || lead.may_hit && exact.may_hit);
            prop_assert_eq!(&scorer.score(&lookout, &record), &scored);
            let row = found.and_then(|found| leads.row_match(&exact, found, tables));
            let from_row = row.and_then(|row| row.score(&lookout, &mut scorer));
            prop_assert!(from_row.is_some() || lookout.names.len() > 1 || lookout.names[0].original.is_some());
            if let Some((mut from_row, name)) = from_row {
                let grader = Grader { prepared, issued: &Issued::default(), list_size, tables };
                prop_assert_eq!(grader.grade_row(&lookout, &name, &from_row), grade);
                let (mut teller, mut described) = (crate::WordTeller::new(&query, prepared, tables), scored);
                teller.tell(&lookout, &record, described.name.as_ref(), &mut described.evidence);
                teller.tell_row(&lookout, &name, from_row.name.as_ref(), &mut from_row.evidence);
                prop_assert_eq!(from_row, described);
            }
        }
    }
}
