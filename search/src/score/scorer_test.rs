//! Scores of realistic pairs: which must be hits at the default threshold, which must not, and how they rank.

use model::base::date::BirthDate;
use model::identity::number::NumberKind;
use model::records::lookout::{Action, Country, Document, DocumentKind, Name, NameKind, SubjectKind};
use model::screening::screen::THRESHOLD_DEFAULT;
use proptest::prelude::*;

use super::*;
use crate::score::candidate::is_candidate;

fn record(names: &[&str]) -> Lookout {
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
    for name in names {
        let full = name.to_string();
        lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
    }
    lookout
}

fn with_document(mut lookout: Lookout, number: &str) -> Lookout {
    lookout.documents.push(Document {
        kind: DocumentKind::Passport,
        number: number.into(),
        country: None,
        state: None,
    });
    lookout
}

fn born(mut lookout: Lookout, date: &str) -> Lookout {
    lookout.birth_dates.push(date.parse::<BirthDate>().expect("a date"));
    lookout
}

fn of_country(mut lookout: Lookout, role: CountryRole, code: &str) -> Lookout {
    lookout.countries.push(Country { role, code: code.into() });
    lookout
}

fn name_query(name: &str) -> Query {
    Query { name: Some(name.to_string()), threshold: THRESHOLD_DEFAULT, ..Query::default() }
}

fn judge(query: &Query, lookout: &Lookout) -> Scored {
    let tables = Tables::shared();
    let prepared = PreparedQuery::new(query, tables);
    let record = PreparedRecord::new(lookout, tables);
    let scored = score(query, &prepared, lookout, &record, tables);
    let sum: i32 = scored.evidence.iter().map(|evidence| evidence.weight).sum();
    assert_eq!(sum, scored.score.parts() as i32, "the parts add up: {scored:?}");
    if scored.score >= THRESHOLD_DEFAULT {
        assert!(is_candidate(&prepared, &record, tables), "a hit must be a candidate: {query:?} {lookout:?}");
    }
    scored
}

fn parts(query: &Query, lookout: &Lookout) -> u32 {
    judge(query, lookout).score.parts()
}

fn name_parts(query_name: &str, listed: &str) -> u32 {
    parts(&name_query(query_name), &record(&[listed]))
}

#[test]
fn letters_that_moved_a_score_are_named() {
    let note = |listed| judge(&name_query("Ivan Sidorov"), &record(&[listed])).evidence.remove(0).note;
    assert_eq!(note("Ivan Petrov"), "part of the name differs, 66 % of the letters in common");
    assert_eq!(note("Ivan Sidorov"), "same name");
}

#[test]
fn one_person_written_in_two_ways_is_a_hit() {
    for (query_name, listed) in [
        ("John Smith", "John Smith"),
        ("Jon Smyth", "John Smith"),
        ("Abdul Rahman al-Zawahiri", "ABDURRAHMAN ZAWAHIRI"),
        ("Владимир Путин", "Vladimir Putin"),
        ("Vladimir Putin", "Владимир Владимирович Путин"),
        ("PUTIN Vladimir", "Vladimir Putin"),
        ("PUTIN, Vladimir", "Vladimir Putin"),
        ("TALIBAN, Osama", "Osama Taliban"),
        ("TALIBAN Osama", "Osama Taliban"),
        ("أيمن الظواهري", "Ayman al-Zawahiri"),
        ("محمد", "Mohammed"),
        ("习近平", "XI Jinping"),
        ("Xi Jin Ping", "Jinping Xi"),
        ("Nicolas Maduro Moross", "Nicolás Maduro Moros"),
        ("Slobodan Milosevich", "Slobodan MILOŠEVIĆ"),
        ("Radovan Karadzic", "Радован Караџић"),
        ("Osama bin Laden", "Usama bin Ladin"),
        ("Anglo Caribbean Company Limited", "ANGLO-CARIBBEAN CO., LTD."),
        ("Juan Delacruz", "Juan de la Cruz"),
        ("Juan de la Cruz", "Juan Delacruz"),
        ("김정은", "KIM, Jong Un"),
        ("عبدالرحمن", "Abdul Rahman"),
        ("عبد الرحمن", "Abdulrahman"),
        ("Hassan Nasralah", "Hassan Narsala"),
        ("Eskovar", "Escobar"),
        ("Mohammed Hassan Ahmed Hussein Ali Ibrahim Omar", "Mohammed Ahmed Ali"),
        ("Abdulrahman", "Abd al-Rahman"),
        ("Vanderberg", "van der Berg"),
        ("D Souza", "D'Souza"),
        ("O Neil", "O'Neill"),
        ("Muammar Gaddafi", "Muammar Qadhafi"),
        ("Le Duc Luong", "Lê Đức Lương"),
        ("LE, Duc Luong", "Lê Đức Lương"),
        ("Marine Le Pen", "LE PEN, Marine"),
        ("Sheikh Muhammad Naeem", "SHEIKH, Muhammad Naeem"),
        ("Otkrytoe Aktsionernoe Obshchestvo Volgogradneftemash", "OAO VOLGOGRADNEFTEMASH"),
        ("Banco Saderat", "SADERAT BANK, PJSC"),
        ("Comercializ adora Amia, S. de R.L.", "COMERCIALIZADORA AMIA"),
        ("Hafizmakhluf", "MAKHLUF, Hafiz"),
        ("Zeyneddingeleri", "GELERI, Zeyneddin"),
    ] {
        let scored = judge(&name_query(query_name), &record(&[listed]));
        assert!(scored.score >= THRESHOLD_DEFAULT, "{query_name} / {listed}: {scored:?}");
    }
}

/// Each of these is tokenised differently from the listed name, or into words that do not match.
#[test]
fn a_copy_with_one_typo_ranks_above_a_partial_rare_name() {
    let in_part = name_parts("Gholam Reza Latifi", "Gholam Reza Etaati");
    for (query_name, listed) in [
        ("Mohamad Nouredfine", "NOUREDDINE, Mohamad"),
        ("Adbul Jabbar", "JABBAR, Abdul"),
        ("Hajji 'Ad Al-Nasir", "'ABD AL-NASIR, Hajji"),
        ("BIO CORPOATION", "BIO CORPORATION"),
        ("ARIZONA 5.A.", "ARIZONA S.A."),
        ("Adel Bensoltane", "BEN SOLTANE, Adel"),
        ("Huin Ing Luo", "LUO, Huining"),
        ("Haucktim", "Tim Hauck"),
    ] {
        assert!(name_parts(query_name, listed) > in_part, "{query_name} / {listed}");
        assert!(name_parts(query_name, listed) < name_parts(listed, listed), "{query_name} / {listed}");
    }
}

#[test]
fn two_likely_typos_are_a_hit_and_weigh_less_than_one() {
    for (two, one, listed) in [
        ("YALIBQN", "YALIBAN", "TALIBAN"),
        ("Bangk of Irann", "Bangk of Iran", "Bank of Iran"),
        ("Ali Hamnyud", "Ali Hamnud", "HAMMUD, Ali"),
        ("Petwr Briffin", "Petwr Griffin", "GRIFFIN, Peter"),
        ("COKERCIALIZADORA TRAEE CLEAR", "COKERCIALIZADORA TRADE CLEAR", "COMERCIALIZADORA TRADE CLEAR"),
    ] {
        let scores = [two, one, listed].map(|query_name| name_parts(query_name, listed));
        assert!(THRESHOLD_DEFAULT.parts() <= scores[0] && scores.is_sorted_by(|a, b| a < b), "{two}: {scores:?}");
    }
}

#[test]
fn records_that_share_one_frequent_word_rank_by_their_other_letters() {
    let [alike, other] = ["KHATTALAH, Ahmad", "SANTOS, Ahmad"].map(|listed| name_parts("Ahmad Bukhattalawi", listed));
    assert!(other < alike && alike < THRESHOLD_DEFAULT.parts(), "{other} {alike}");
    for names in [["KHATTALAH, Ahmad", "SANTOS, Ahmad"], ["SANTOS, Ahmad", "KHATTALAH, Ahmad"]] {
        assert_eq!(parts(&name_query("Ahmad Bukhattalawi"), &record(&names)), alike, "{names:?}");
    }
}

#[test]
fn letters_in_common_keep_the_order_of_evidence_and_make_no_hit() {
    for (bits, in_common) in (-2_000..800).flat_map(|bits| (0..100).map(move |in_common| (bits, in_common))) {
        let here = ranked(bits, in_common);
        assert!(here <= ranked(bits + 1, in_common) && here <= ranked(bits, in_common + 1), "{bits} {in_common}");
        assert!(here <= bits.max(RANKED_BELOW));
    }
}

#[test]
fn a_title_that_is_a_name_as_well_tells_people_apart_and_costs_no_hit() {
    for (query_name, listed, without) in [
        ("Tsai Ing-wen", "TSAI, Ing-wen", "TSAI, Wen"),
        ("Ng Hon Man", "NG, Hon Man", "NG, Man"),
        ("Michael Herr", "HERR, Michael", "Michael"),
    ] {
        assert!(name_parts(query_name, listed) > name_parts(query_name, without), "{query_name} / {listed}");
    }
    for (query_name, listed) in [
        ("Tsai Ingwen", "TSAI, Ing-wen"),
        ("Herr Dipl. Ing. Aurelio Zawahiri", "ZAWAHIRI, Aurelio"),
        ("Aurelio Zawahiri", "Hon. Aurelio Zawahiri"),
    ] {
        assert!(name_parts(query_name, listed) >= THRESHOLD_DEFAULT.parts(), "{query_name} / {listed}");
    }
}

#[test]
fn other_schemes_of_romanisation_and_short_forms_are_hits() {
    for (query_name, listed) in [
        ("Michail Gorbatschow", "Mikhail Gorbachev"),
        ("Viktor Grigoriyevich Golovanov", "HALAVANAU, Viktar Hryhoryavich"),
        ("Teng Hsiaoping", "DENG, Xiaoping"),
        ("Abd El Nour Chalane", "SHALAN, Abd Al Nur"),
        ("Hafez Assad", "Hafiz Assad"),
        ("Paco Quintero", "Francisco Quintero"),
        ("Sasha Lukashenko", "Aleksandr Lukashenko"),
        ("E. Chekkouri Culha", "Erhan Chekkouri Culha"),
        ("Afif Majid", "Afif Abdul Majid"),
    ] {
        assert!(name_parts(query_name, listed) >= THRESHOLD_DEFAULT.parts(), "{query_name} / {listed}");
    }
}

#[test]
fn a_family_name_inside_a_compound_is_not_an_extra_word() {
    let mut listed = record(&["REHMAN, Abdur"]);
    listed.names[0].family = Some("REHMAN".into());
    assert_eq!(judge(&name_query("Abdul Rehman"), &listed).evidence[0].note, "same name");
}

/// The word after `Abdul` need not form a compound with it, and short words with the same consonants match although
/// their vowels differ.
#[test]
fn names_after_abdul_and_short_words_with_the_same_consonants_match() {
    for (query_name, listed) in
        [("Abdul Haqqani", "HAQQANI, Abdul Aziz"), ("WAHBI, Muhsin Bilal", "WEHBE, Bilal Mohsen")]
    {
        assert!(name_parts(query_name, listed) > 300_000, "{query_name} / {listed}");
    }
}

/// The name alone misses the default threshold, and the birth date makes it a hit.
#[test]
fn a_partial_name_match_needs_a_birth_date() {
    for (query_name, listed) in [("J. Smith", "John Smith"), ("Ali Bolkiev", "Ali Bakiev")] {
        let alone = name_parts(query_name, listed);
        assert!(alone < THRESHOLD_DEFAULT.parts(), "{query_name} / {listed}: {alone}");
        let query = Query { birth_date: Some("1950-03-04".parse().expect("a date")), ..name_query(query_name) };
        let scored = judge(&query, &born(record(&[listed]), "1950-03-04"));
        assert!(scored.score >= THRESHOLD_DEFAULT, "{query_name} / {listed}: {scored:?}");
    }
}

#[test]
fn two_people_are_no_hit() {
    for (query_name, listed) in [
        ("George Bush", "George Habbash"),
        ("emma daniels", "EMMA LLC"),
        ("ignatia daniels", "IGNATIA LLC"),
        ("John Brown", "John Miller"),
        ("Mohammed Rashid", "Mohammed Saleh"),
        ("Mohammed Ali Hassan", "Mohammed Ali Hussein"),
        ("Maria Garcia", "Maria Lopez"),
        ("11420 CORP.", "BELLETECH CORP"),
        ("Mohammed Hassan", "Mohammed"),
        ("Kim", "Kim Jong Un"),
        ("Cristina Briones", "COMBUSTIBLES BRIONES, S.A. DE C.V."),
        ("Oriental Trading Company", "Pacific Trading Company"),
        ("Lê Đức Lương", "PAO, Yu Liang"),
        ("Hamid Reza Gholipour", "ESMAELI, Reza-Gholi"),
        ("Andrei Vladimirovich", "SKOCH, Ivan Vladimirovich"),
        ("안", "ⵀⵀ"),
    ] {
        let scored = judge(&name_query(query_name), &record(&[listed]));
        assert!(scored.score < THRESHOLD_DEFAULT, "{query_name} / {listed}: {scored:?}");
    }
}

#[test]
fn more_evidence_ranks_higher_and_nothing_saturates() {
    let name = record(&["Ayman al-Zawahiri"]);
    let date = born(name.clone(), "1951-06-19");
    let both = with_document(date.clone(), "A-1234567");
    let query = Query {
        birth_date: Some("1951-06-19".parse().expect("a date")),
        document: Some("A1234567".into()),
        nationality: Some("EGY".into()),
        ..name_query("Ayman al-Zawahiri")
    };
    let all = of_country(both.clone(), CountryRole::Nationality, "Egypt");
    let ranked: Vec<u32> = [&name, &date, &both, &all].map(|lookout| parts(&query, lookout)).to_vec();
    assert!(ranked.windows(2).all(|pair| pair[0] < pair[1]), "{ranked:?}");
    assert!(ranked[3] < 1_000_000);
}

#[test]
fn each_hundredth_of_a_bit_is_another_score() {
    assert!((NOTHING..14_000).all(|bits| scaled(bits) < scaled(bits + 1)));
    assert!((14_000..210_000).all(|bits| scaled(bits) <= scaled(bits + 1)));
    assert!(scaled(i32::MAX) < model::screening::screen::Score::MAX);
}

#[test]
fn a_birth_date_raises_or_lowers_a_score_but_excludes_nothing() {
    let listed = born(record(&["Ayman al-Zawahiri"]), "1951-06-09");
    let with = |date: &str| {
        let query = Query { birth_date: Some(date.parse().expect("a date")), ..name_query("Ayman al-Zawahiri") };
        judge(&query, &listed)
    };
    let alone = parts(&name_query("Ayman al-Zawahiri"), &listed);
    let order = ["1951-06-09", "1951-09-06", "1951-06-19", "1951"];
    let scores: Vec<u32> = order.iter().map(|date| with(date).score.parts()).collect();
    assert!(scores.windows(2).all(|pair| pair[0] > pair[1]), "{scores:?}");
    assert!(scores[3] > alone);
    assert_eq!(with("1951-09-06").evidence[1].note, "day and month swapped");
    let conflict = with("1990-01-07");
    assert!(conflict.score.parts() < alone && conflict.score >= THRESHOLD_DEFAULT, "{conflict:?}");
    assert!(conflict.evidence[1].weight < 0);
    let unknown = Query { birth_date: Some("1951-06-09".parse().expect("a date")), ..name_query("Ayman al-Zawahiri") };
    let no_date = judge(&unknown, &record(&["Ayman al-Zawahiri"]));
    assert_eq!((no_date.score.parts(), no_date.evidence.len()), (alone, 1), "what cannot be compared is no evidence");
}

#[test]
fn a_number_is_strong_and_hides_no_conflict() {
    let listed = with_document(record(&["Ayman al-Zawahiri"]), "A 1234567");
    let number = |name: Option<&str>| Query {
        name: name.map(str::to_string),
        document: Some("a1234567".into()),
        ..Query::default()
    };
    let alone = judge(&number(None), &listed);
    assert!(alone.score.parts() >= 950_000);
    assert!(parts(&number(Some("Ayman Zawahiri")), &listed) > alone.score.parts());
    let conflict = judge(&number(Some("Maria Lopez")), &listed);
    assert!(conflict.score < alone.score && conflict.score >= THRESHOLD_DEFAULT);
    let name = conflict.evidence.iter().find(|evidence| evidence.field == "name").expect("the name is shown");
    assert!(name.weight < 0 && name.note.starts_with("same number under another name"), "{name:?}");
    assert_eq!(parts(&Query { document: Some("9".into()), ..Query::default() }, &listed), 0);
}

fn number_query(kind: NumberKind, number: &str) -> Query {
    let text = Some(number.to_string());
    let query = Query { threshold: THRESHOLD_DEFAULT, ..Query::default() };
    match kind {
        NumberKind::Document => Query { document: text, ..query },
        NumberKind::Plate => Query { plate: text, ..query },
        NumberKind::Registration => Query { registration: text, ..query },
    }
}

fn with_plate(mut lookout: Lookout, number: &str, jurisdiction: Option<&str>) -> Lookout {
    let jurisdiction = jurisdiction.map(str::to_string);
    lookout.plates.push(model::records::lookout::Plate { number: number.into(), jurisdiction });
    lookout
}

#[test]
fn a_look_alike_number_weighs_less_and_is_explained() {
    let listed = with_document(record(&["Ayman al-Zawahiri"]), "P0120015");
    let score_of = |number: &str| judge(&number_query(NumberKind::Document, number), &listed);
    let exact = score_of("P-0120015");
    let (one, two, four) = (score_of("PO120015"), score_of("PO1200IS"), score_of("PO1Z00lS"));
    assert_eq!(exact.evidence[0].note, "same number");
    assert_eq!(one.evidence[0].note, "reads alike: O for 0");
    assert_eq!(two.evidence[0].note, "reads alike: I for 1, O for 0, S for 5");
    let scores = [&exact, &one, &two, &four].map(|scored| scored.score);
    assert!(scores.windows(2).all(|pair| pair[0] > pair[1]), "{scores:?}");
    assert!(exact.score.parts() - one.score.parts() > 150_000 && four.score >= THRESHOLD_DEFAULT, "{scores:?}");
    // With another name it is no hit; with the same name it scores more than the name alone.
    let named = |name: &str| parts(&Query { document: Some("PO120015".into()), ..name_query(name) }, &listed);
    assert!(named("Maria Lopez") < THRESHOLD_DEFAULT.parts());
    assert!(named("Ayman Zawahiri") > name_parts("Ayman Zawahiri", "Ayman al-Zawahiri"));
    let short = judge(&number_query(NumberKind::Document, "O12"), &with_document(record(&["A B"]), "O12"));
    assert_eq!(short.evidence[0].note, "same number, but a short one");
    assert!(scores.iter().all(|score| *score != short.score), "a short number scores differently");
    for (queried, listed) in [("O123", "0123"), ("P1234567", "P1234568")] {
        let scored = judge(&number_query(NumberKind::Document, queried), &with_document(record(&["A B"]), listed));
        assert_eq!(scored.score.parts(), 0, "{queried} {listed}");
    }
}

#[test]
fn a_plate_is_the_same_without_its_state_and_another_of_another_state() {
    let listed = with_plate(record(&["Ivan Petrov"]), "ABC 1234", Some("TX"));
    let score_of = |plate: &str| judge(&number_query(NumberKind::Plate, plate), &listed);
    let found: Vec<Scored> =
        ["abc1234", "TX ABC1234", "TXABC1234", "TX A8C1234", "CA ABC1234"].into_iter().map(score_of).collect();
    let notes: Vec<&str> = found.iter().map(|scored| scored.evidence[0].note.as_str()).collect();
    let expected = [
        "same number",
        "the same, with the same state",
        "the same without the state",
        "reads alike: 8 for B",
        "the same number of another state",
    ];
    assert_eq!(notes, expected);
    assert!(found.windows(2).all(|pair| pair[0].score > pair[1].score), "{found:?}");
    let hits: Vec<bool> = found.iter().map(|scored| scored.score >= THRESHOLD_DEFAULT).collect();
    assert_eq!(hits, [true, true, true, true, false]);
}

#[test]
fn a_document_report_is_shown_only_for_the_exact_number() {
    let mut listed = with_document(record(&["Ayman al-Zawahiri"]), "P0120015");
    listed.documents[0].state = Some(DocumentState::Stolen);
    let score_of = |number: &str| judge(&number_query(NumberKind::Document, number), &listed);
    let exact = score_of("P0120015");
    assert_eq!(exact.evidence[0].note, "same number, document reported stolen");
    assert_eq!(exact.document_state, Some(DocumentState::Stolen));
    let alike = score_of("PO120015");
    assert_eq!(alike.evidence[0].note, "reads alike: O for 0; that document is reported stolen");
    assert_eq!((alike.document_state, score_of("P9999999").document_state), (None, None));
    // Of two entries for one document, the reported one wins.
    let twice = with_document(listed.clone(), "P0120015");
    let mut reversed = twice.clone();
    reversed.documents.reverse();
    for lookout in [twice, reversed] {
        let found = judge(&number_query(NumberKind::Document, "P0120015"), &lookout);
        assert_eq!(found.document_state, Some(DocumentState::Stolen));
    }
}

#[test]
fn an_exact_document_is_a_hit_despite_contrary_evidence() {
    let owner = of_country(born(record(&["Anna Maria Eriksson"]), "1974-08-12"), CountryRole::Nationality, "SWE");
    let mut listed = with_document(owner, "L898902C3");
    listed.documents[0].state = Some(DocumentState::Stolen);
    let document = number_query(NumberKind::Document, "L898902C3");
    let named = Query { name: Some("Oleg Hussein".into()), ..document.clone() };
    let dated = Query { birth_date: Some("1991-01-30".parse().expect("a date")), ..named.clone() };
    let all = Query { nationality: Some("BRA".into()), ..dated.clone() };
    let scores: Vec<Score> = [&document, &named, &dated, &all].map(|query| judge(query, &listed).score).to_vec();
    assert!(scores.windows(2).all(|pair| pair[0] > pair[1]), "each conflict lowers it: {scores:?}");
    assert!(scores.iter().all(|score| *score >= THRESHOLD_DEFAULT), "{scores:?}");
    assert_eq!(judge(&all, &listed).document_state, Some(DocumentState::Stolen));
    // A look-alike number is no proof.
    let alike = Query { document: Some("L8989O2C3".into()), ..all };
    assert!(judge(&alike, &listed).score < THRESHOLD_DEFAULT);
}

#[test]
fn nationality_is_weak_either_way() {
    let listed = of_country(record(&["Ayman al-Zawahiri"]), CountryRole::Nationality, "EGY");
    let alone = parts(&name_query("Ayman al-Zawahiri"), &listed);
    let from =
        |code: &str| parts(&Query { nationality: Some(code.into()), ..name_query("Ayman al-Zawahiri") }, &listed);
    assert!(from("EGY") > alone && from("EGY") < alone + 30_000);
    assert!(from("CAN") < alone && from("CAN") >= 700_000);
}

#[test]
fn the_best_name_counts_and_a_weak_alias_less() {
    let mut listed = record(&["Somebody Else", "Ayman al-Zawahiri"]);
    let strong = judge(&name_query("Ayman al-Zawahiri"), &listed);
    assert_eq!(strong.evidence[0].found, "Ayman al-Zawahiri");
    listed.names[1].kind = NameKind::WeakAlias;
    let weak = judge(&name_query("Ayman al-Zawahiri"), &listed);
    assert!(weak.score < strong.score && weak.score >= THRESHOLD_DEFAULT);
    assert_eq!(weak.evidence[0].note, "only a weak alias");
}

#[test]
fn a_weak_alias_ranks_after_real_names_unless_one_of_the_record_matches_too() {
    let rank = |names: &[&str]| {
        let mut listed = record(names);
        listed.names.iter_mut().skip(1).for_each(|name| name.kind = NameKind::WeakAlias);
        let scored = judge(&name_query("Mohammed Ali"), &listed);
        assert!(scored.score >= THRESHOLD_DEFAULT, "{names:?}");
        model::screening::primary::rank_score(scored.score, &scored.evidence)
    };
    let real = rank(&["Muhammad 'Ali"]);
    assert!(rank(&["Somebody Else", "Mohammed Ali"]) < real);
    assert!(rank(&["Muhammad 'Ali", "Mohammed Ali"]) >= real);
}

#[test]
fn the_evidence_explains_the_match() {
    for (query_name, listed, note) in [
        ("John Smith", "JOHN SMITH", "same name"),
        ("Jon Smyth", "John Smith", "another spelling of the name"),
        ("Smith John", "John Smith", "same name, other order"),
        ("Muhammad Saleh", "Mohamed Salih", "another spelling of the name"),
        ("Vander Berg", "Vanderberg", "written together or apart"),
    ] {
        let scored = judge(&name_query(query_name), &record(&[listed]));
        assert_eq!(scored.evidence[0].note, note, "{query_name} / {listed}");
    }
}

proptest! {
    #[test]
    fn scoring_is_deterministic(
        query_name in ".{0,60}", listed in proptest::collection::vec(".{1,60}", 0..4), number in proptest::option::of("[A-C0-2]{1,4}"),
        plate in proptest::option::of("(TX )?[BD0O8]{5}"),
    ) {
        let listed: Vec<&str> = listed.iter().map(String::as_str).collect();
        let lookout = with_plate(with_document(record(&listed), "A1"), "B0D0B", Some("TX"));
        let query = Query { document: number, plate, ..name_query(&query_name) };
        prop_assert_eq!(judge(&query, &lookout), judge(&query, &lookout));
    }

    #[test]
    fn a_reused_scorer_scores_like_a_new_one(
        query_name in "[A-Z][a-z]{1,7}( [A-Z][a-z]{1,7}){0,2}",
        listed in proptest::collection::vec("[A-Z][a-z]{1,7}( [A-Z][a-z]{1,7}){0,2}", 1..8),
    ) {
        let (query, tables) = (name_query(&query_name), Tables::shared());
        let prepared = PreparedQuery::new(&query, tables);
        let mut scorer = Scorer::new(&query, &prepared, tables);
        // Include the query itself, so that something matches.
        for name in listed.iter().chain([&query_name]).chain(&listed) {
            let lookout = record(&[name.as_str()]);
            let record = PreparedRecord::new(&lookout, tables);
            prop_assert_eq!(scorer.score(&lookout, &record), score(&query, &prepared, &lookout, &record, tables));
        }
    }

    #[test]
    fn a_name_finds_itself_and_typos_of_it(
        words in proptest::collection::vec("[bdfgklmnprstvz][aeiou][bdfgklmnprstvz]{1,2}[aeiou][bdfgklmnprstvz]", 2..4),
        word in 0usize..2, at in 1usize..4,
    ) {
        let name = words.join(" ");
        // Skip names in which a random word is a title, which normalisation drops.
        prop_assume!(crate::normalise::tokens::normalise(&name, Tables::shared()).len() == words.len());
        let mut typo = words.clone();
        let changed = typo[word].remove(at);
        typo[word].insert(at, if changed == 'x' { 'y' } else { 'x' });
        prop_assert!(name_parts(&name, &name) >= 900_000);
        prop_assert!(name_parts(&typo.join(" "), &name) >= 700_000, "{} {}", typo.join(" "), name);
    }
}
