//! Tests the NoFalseClear invariant (GO means that everything presented was understood and checked), and the default
//! policy on each kind of input. All people are invented, and the expected results were labelled by a model.

use std::collections::BTreeSet;

use model::records::lookout::{Action, Lookout, Name, NameKind};
use model::screening::calibration::ListSize;
use model::screening::primary::{Advice, advise};
use model::screening::screen::THRESHOLD_DEFAULT;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::query::prepared::{PreparedQuery, PreparedRecord};
use crate::score::candidate::is_candidate;
use crate::score::grade::{Doubt, Grade, Grader};
use crate::score::scorer::score;

/// 2026-11-27.
const NOW: UnixMillis = UnixMillis(1_795_780_800_000);

fn listed(subject: SubjectKind, name: &str, born: &str, document: &str) -> Lookout {
    let mut lookout = Lookout::new(subject, Action::Refer, "test");
    lookout.names.push(Name { kind: NameKind::Primary, full: name.into(), family: None, given: None, original: None });
    lookout.birth_dates.extend(born.parse::<BirthDate>());
    lookout.documents.extend(written::document(document).ok().filter(|_| !document.is_empty()).map(Into::into));
    lookout
}

fn person(name: &str, born: &str, document: &str) -> Lookout {
    listed(SubjectKind::Person, name, born, document)
}

fn typed<'a>(name: &'a str, birth_date: &'a str, document: &'a str) -> Input<'a> {
    Input { name, birth_date, document, ..Input::default() }
}

fn scanned(mrz: &str) -> Input<'_> {
    Input { mrz, ..Input::default() }
}

fn read(input: Input<'_>) -> Presented {
    Presented::read(input, NOW, Tables::shared()).expect("within the limits")
}

#[test]
fn a_wallet_is_a_hit_only_as_it_is_written() {
    for wallet in ["1Qui11ExampLeWa77etAddressXy9zKmT4".to_string(), "4Ax".repeat(32)] {
        let holder = person("Ilse Marquardt", "", &format!("wallet:{wallet}"));
        assert_eq!(grade_at(10_000, &holder, typed("", "", &wallet)), Grade::Hit);
        assert_eq!(grade_at(10_000, &holder, typed("", "", &wallet.to_lowercase())), Grade::Nothing);
    }
}

fn grade_at(lookouts: u64, lookout: &Lookout, input: Input<'_>) -> Grade {
    let (tables, list_size) = (Tables::shared(), ListSize::of(lookouts));
    let record = PreparedRecord::new(lookout, tables);
    let of = |Probe { query, issued, .. }: &Probe| {
        let query = &Query { threshold: THRESHOLD_DEFAULT, ..query.clone() };
        let prepared = &PreparedQuery::new(query, tables).with_namesakes();
        let scored =
            is_candidate(prepared, &record, tables).then(|| score(query, prepared, lookout, &record, tables))?;
        Some(Grader { prepared, issued, list_size, tables }.grade(lookout, &record, &scored))
    };
    let grades: Vec<Grade> =
        read(input).probes().filter(|probe| probe.covers(lookout.subject)).filter_map(of).collect();
    grades.into_iter().min_by_key(|grade| (*grade != Grade::Hit, *grade == Grade::Nothing)).unwrap_or(Grade::Nothing)
}

fn grade(lookout: &Lookout, input: Input<'_>) -> Grade {
    grade_at(0, lookout, input)
}

/// The advice if no lookout matches.
fn advice_without_match(input: Input<'_>) -> Advice {
    let mut presented = read(input);
    presented.expect_person();
    presented.checklist.searched();
    advise(&BTreeSet::new(), &[presented.checklist]).advice
}

fn is_cleared(lookout: &Lookout, input: Input<'_>) -> bool {
    grade_at(1_000_000, lookout, input) != Grade::Hit && advice_without_match(input) == Advice::Go
}

fn check_digit_of(field: &str) -> u32 {
    field
        .chars()
        .zip([7, 3, 1].into_iter().cycle())
        .map(|(c, weight)| c.to_digit(36).unwrap_or(0) * weight)
        .sum::<u32>()
        % 10
}

fn checked(field: &str) -> String {
    format!("{field}{}", check_digit_of(field))
}

/// A passport, a card of three lines and one of two.
fn zones(state: &str, name: &str, number: &str, born: &str) -> [String; 3] {
    let (number, born, expires) = (checked(&format!("{number:<<9}")), checked(born), checked("340517"));
    let (all, middle) = (check_digit_of(&format!("{number}{born}{expires}")), format!("{born}M{expires}"));
    [
        format!("P<{state}{name:<<39}\n{number}{state}{middle}{:<<14}0{all}", ""),
        format!("RP{state}{number:<<25}\n{middle}{state:<<14}{all}\n{name:<<30}"),
        format!("ME{state}{name:<<31}\n{number}{state}{middle:<<22}{all}"),
    ]
}

fn names() -> impl Strategy<Value = (&'static str, &'static str)> {
    let given = select(&["JOHN", "MARIA", "WEI", "ALI", "OLEKSANDR", "PRIYA", "THABO", "INGRID", "JOSE", "BEN"][..]);
    (given, select(&["SMITH", "GARCIA", "ZHANG", "KHAN", "HALUSHKO", "OKONKWO", "NGUYEN", "LINDQVIST", "HALL"][..]))
}

/// Whether this substitution escapes the check digit but is one that no reader makes, such as 0 for U.
fn is_undetectable_and_unlike(one: char, other: char) -> bool {
    let value = |c: char| c.to_digit(36).unwrap_or(0) % 10;
    value(one) == value(other)
        && !["G6", "L1", "S8", "K<"].iter().any(|pair| pair.contains(one) && pair.contains(other))
}

proptest! {
    #[test]
    fn no_false_clear_with_one_reader_error(
        (given, family) in names(),
        state in select(&["AUS", "AUT", "IRN", "BWA", "UKR", "USA"][..]),
        number in "[A-Z0-9]{2}[0-9OB][0-9]{5,6}",
        (year, month, day) in (40..99, 2..=12, 1..=28),
        errors in prop::collection::vec((0..3_usize, any::<prop::sample::Index>(), "[A-Z0-9<]?"), 12),
    ) {
        let by_name = person(&format!("{given} {family}"), &format!("19{year}-{month:02}-{day:02}"), "");
        let by_number = person("Somebody Else", "", &format!("{number}:{state}:stolen"));
        let zones = zones(state, &format!("{family}<<{given}"), &number, &format!("{year}{month:02}{day:02}"));
        for (layout, place, wrong) in errors {
            let mut zone = zones[layout].clone();
            prop_assert_eq!(advice_without_match(scanned(&zone)), Advice::Go, "{}", zone);
            let at = place.index(zone.len());
            let right = zone.remove(at);
            zone.insert_str(at, &wrong);
            prop_assert!(!is_cleared(&by_name, scanned(&zone)), "by name: {zone}");
            if !wrong.starts_with(|wrong| is_undetectable_and_unlike(right, wrong)) {
                prop_assert!(!is_cleared(&by_number, scanned(&zone)), "by number: {zone}");
            }
        }
    }

    #[test]
    fn no_false_clear_in_any_written_form(
        (given, family) in names(),
        name_form in select(&["g f", "f, g", "f g", "f/g", "f/gMR", "fJR/gMRS", "f/g MS", "f<<g", "DR. g f"][..]),
        born in select(&["1974-03-12", "1974-12-03", "1974", "1974-00-00", "circa 1975", "12.03.1974", "1974-03-32", ""][..]),
        number in "[A-Z]{1,3}[0-9]{6}",
        document_form in select(&["#", "passport:#", "#:RUS", "RUS:#", "Passport:#:Russia:lost", "pasport:#", "X7654321; #", "# RUS"][..]),
        plate_forms in prop::collection::vec(select(&["#", "TX:#", "#:TX", "Texas:#", "US-TX:#", "TX #", "#:USA"][..]), 2),
    ) {
        let name = name_form.replace('g', given).replace('f', family);
        let by_name = person(&format!("{given} {family}"), "1974-03-12", "");
        prop_assert!(!is_cleared(&by_name, typed(&name, born, "")), "{name}");
        let by_number = person("Somebody Else", "", &format!("passport:{number}:RUS"));
        prop_assert_eq!(grade(&by_number, typed(&name, born, &document_form.replace('#', &number))), Grade::Hit);
        prop_assert!(!is_cleared(&by_number, typed(&[&name, born, &number].join(", "), "", "")));
        let mut vehicle = Lookout::new(SubjectKind::Vehicle, Action::Refer, "test");
        vehicle.plates.push(written::plate(&plate_forms[0].replace('#', &number)));
        let plate = &plate_forms[1].replace('#', &number);
        prop_assert_eq!(grade(&vehicle, Input { plate, ..Input::default() }), Grade::Hit);
    }
}

/// UTF-8 as it reads in Windows-1252.
fn misread(text: &str) -> String {
    encoding_rs::WINDOWS_1252.decode_without_bom_handling(text.as_bytes()).0.into_owned()
}

proptest! {
    #[test]
    fn no_false_clear_with_damaged_text(
        name in select(&["Jürgen Böß", "Çağrı Öztürk", "Леонид Гаврилюк", "Inés Ibáñez", "Νίκος Παπάς", "陳國華", "علي حسن"][..]),
        damage in 0..7,
        born in select(&["1974-03-12", ""][..]),
    ) {
        let each = |replace: &dyn Fn(char) -> String| -> String {
            name.chars().map(|c| if c.is_ascii() { c.to_string() } else { replace(c) }).collect()
        };
        let damaged = match damage {
            0 => misread(name),
            1 => misread(&misread(name)),
            2 => misread(name).to_uppercase(),
            3 => each(&|c| format!("&#{};", u32::from(c))),
            4 => each(&|c| c.to_string().bytes().map(|byte| format!("%{byte:02X}")).collect()),
            5 => each(&|c| format!("\\u{:04x}", u32::from(c))),
            _ => each(&|_| "?".into()),
        };
        prop_assert!(!is_cleared(&person(name, "1974-03-12", ""), typed(&damaged, born, "")), "{damaged}");
        if matches!(damage, 0 | 1 | 3..=5) {
            prop_assert_eq!(grade(&person(&damaged, "1974-03-12", ""), typed(name, born, "")), Grade::Hit, "{}", damaged);
        }
    }

    #[test]
    fn no_false_clear_with_letters_of_another_script(
        name in select(&["Сергей Свиридов", "Олексій Вірник", "ВЕРОНИКА СУВОРИНА", "ΝΙΚΟΣ ΠΑΠΑΔΑΚΗΣ", "Peter Hockermann"][..]),
        swapped in any::<u16>(),
    ) {
        let pairs = "СC сc еe рp оo іi ВB ЕE РP ОO НH КK АA ΝN ΙI ΚK ΟO ΑA ΗH PР eе oо cс aа";
        let swap = |(at, c): (usize, char)| {
            let pair = pairs.split(' ').find(|pair| pair.starts_with(c)).filter(|_| swapped >> (at % 16) & 1 == 1);
            pair.and_then(|pair| pair.chars().last()).unwrap_or(c)
        };
        let mixed: String = name.chars().enumerate().map(swap).collect();
        prop_assert!(!is_cleared(&person(name, "", ""), typed(&mixed, "", "")), "{mixed}");
        prop_assert!(!is_cleared(&person(&mixed, "", ""), typed(name, "", "")), "listed as {mixed}");
    }

    #[test]
    fn no_false_clear_with_a_date_that_cannot_be_true(
        (given, family) in names(),
        year in 1930..2000,
        form in select(&[
            "2517-03-12", "1352-12-21", "1394", "2030-11-28", "0063-03-12", "5734", "1900-01-01", "1899-12-30", "1905-05-27",
            "1970-01-01", "0001-01-01", "9999-12-31", "2074-03-12", "٢٥١٧-٠٣-١٢",
        ][..]),
    ) {
        let (name, born) = (format!("{given} {family}"), format!("{year}-07-19"));
        prop_assert_eq!(grade_at(1_000_000, &person(&name, &born, ""), typed(&name, form, "")), Grade::Hit);
        prop_assert_eq!(grade_at(1_000_000, &person(&name, form, ""), typed(&name, &born, "")), Grade::Hit);
    }

    #[test]
    fn no_false_clear_with_words_around_a_number_or_other_digits(
        number in "[A-Z]{0,2}[1-9][0-9]{7}",
        form in select(&["#", "PP #", "No. #", "Passport № #", "# (POL)", "POL #", "# valid until 2033", "# issued 03.04.2019"][..]),
        zero in select(&['0', '٠', '۰', '০', '๐'][..]),
    ) {
        let digit = |c: char| c.to_digit(10).and_then(|value| char::from_u32(u32::from(zero) + value)).unwrap_or(c);
        let written = form.replace('#', &number.chars().map(digit).collect::<String>());
        for (listed_value, presented_value) in [(&number, &written), (&written, &number)] {
            prop_assert_eq!(grade(&person("Somebody Else", "", listed_value), typed("", "", presented_value)), Grade::Hit, "{}", presented_value);
        }
    }

    #[test]
    fn no_false_clear_if_fillers_are_read_as_letters(
        (given, family) in names(),
        letter in select(&['K', 'C', 'L'][..]),
        misread in any::<u64>(),
        layout in 0..3_usize,
    ) {
        let name = format!("{family}<<{given}");
        let zone = &zones("AUT", &name, "A4410273", "740312")[layout];
        let start = zone.find(&name).expect("the name");
        let field = start..zone[start..].find('\n').map_or(zone.len(), |end| start + end);
        let read = |(at, c): (usize, char)| {
            if c == '<' && field.contains(&at) && misread >> (at % 64) & 1 == 1 { letter } else { c }
        };
        let zone: String = zone.chars().enumerate().map(read).collect();
        prop_assert!(!is_cleared(&person(&format!("{given} {family}"), "1974-03-12", ""), scanned(&zone)), "{zone}");
    }
}

#[test]
fn other_ways_of_writing_a_name_match_on_both_sides() {
    for (one, other) in [
        ("陳國華", "陈国华"),
        ("歐陽國棟", "欧阳国栋"),
        ("Deepak", "FNU Deepak"),
        ("Sunil", "Sunil LNU"),
        ("Rahmatullah", "RAHMATULLAH, Rahmatullah"),
        ("LV, Zhenhai", "LYU ZHENHAI"),
        ("Salah al-Din Abu Rashid", "Salaheddine Abourachid"),
        ("Nur al-Din Fawzi Abu Shanab", "Noureddine Faouzi Abouchanab"),
        ("Said Nur", "Ali Omar / Ali Umar / Said Nur"),
    ] {
        for (listed_value, presented_value) in [(one, other), (other, one)] {
            assert_eq!(
                grade(&person(listed_value, "", ""), typed(presented_value, "", "")),
                Grade::Hit,
                "{presented_value}"
            );
        }
    }
}

#[test]
fn a_joined_label_hides_nobody() {
    let lookout = person("Rahmatullah", "", "KX9921873");
    for document in ["PassportKX9921873", "护照KX9921873", "여권KX9921873", "паспортKX9921873"] {
        assert_eq!(grade(&lookout, typed("", "", document)), Grade::Hit, "{document}");
        assert_eq!(grade(&person("Ann Lee", "", document), typed("", "", "KX9921873")), Grade::Hit, "{document}");
    }
    assert_ne!(grade(&person("Ann Lee", "", "9921873"), typed("", "", "МР9921873")), Grade::Hit);
}

#[test]
fn an_ethiopian_date_or_the_first_day_of_2000_hides_nobody() {
    for (one, other) in [("1977-07-05", "1985-03-14"), ("1980-02-10", "1987-10-21"), ("2000-01-01", "1985-03-14")] {
        for (listed_value, presented_value) in [(one, other), (other, one)] {
            let (lookout, input) =
                (person("Tesfaye Woldemichael", listed_value, ""), typed("Tesfaye Woldemichael", presented_value, ""));
            assert_eq!(grade(&lookout, input), Grade::Hit, "{presented_value}");
        }
    }
}

#[test]
fn placeholders_and_frames_are_no_names() {
    let listed = person("No Given Name Sarwendah", "", "");
    assert_eq!(grade(&listed, typed("No Given Name Kusmiyati", "", "")), Grade::Nothing);
    for (name, document) in [("FNU LNU", "X1234567"), ("START", ""), ("Ann Lee", "000000000")] {
        assert_eq!(advice_without_match(typed(name, "", document)), Advice::AskAgain, "{name}");
    }
    let [zone, ..] = zones("SWE", "ERLANDSSON<<NILS", "M37429574", "770715");
    let framed = format!("START\r\nOCR Line 1: {}\r\nEND", zone.replace('\n', "\r\nOCR Line 2: "));
    assert_eq!(read(scanned(&framed)).main, read(scanned(&zone)).main);
}

#[test]
fn a_relative_or_namesake_is_possible_unless_the_birth_date_or_an_alias_agrees() {
    for (listed, other) in [
        ("DROBYSHEV, Stanislav Valeryevich", "Stanislav Valeryevich Kuznetsov"),
        ("DROBYSHEV, Stanislav Valeryevich", "Кузнецов Станислав Валерьевич"),
        ("Abu Talha al-Sudani", "Abu Talha Chowdhury"),
        ("PALOMEQUE ANZALDUA, Rigoberto", "Marisol Palomeque Anzaldua"),
        ("Luis Rigoberto Palomeque Anzaldua", "Luis Evaristo Palomeque Anzaldua"),
        ("Luis Rigoberto Palomeque Anzaldua", "Luis Rigoberto Palomeque Quintanilla"),
    ] {
        let mut lookout = person(listed, "", "");
        assert_ne!(grade(&lookout, typed(other, "1974-03-12", "")), Grade::Hit, "{other}");
        assert_eq!(grade(&person(listed, "1974-03-12", ""), typed(other, "1974-03-12", "")), Grade::Hit, "{other}");
        lookout.names.extend(person(other, "", "").names);
        assert_eq!(grade(&lookout, typed(other, "", "")), Grade::Hit, "{other}");
    }
    for (listed, alias) in [
        ("DROBYSHEV, Stanislav Valeryevich", "Stanislav Ignatovich Drobyshev"),
        ("Abu Talha al-Jawhari", "Abu Talha al-Gohari"),
    ] {
        assert_eq!(grade(&person(listed, "", ""), typed(alias, "", "")), Grade::Hit, "{alias}");
    }
    let mut married = person("PECHERSKAYA, Lyudmila Konstantinovna", "", "");
    married.names.extend(person("Lyudmila Orlova", "", "").names);
    assert_eq!(grade(&married, typed("Lyudmila Konstantinovna Orlova", "", "")), Grade::Hit);
}

#[test]
fn a_letter_read_for_a_digit_is_repaired_and_other_errors_ask_again() {
    let [zone, ..] = zones("BWA", "MOLEFE<<TUMO", "BN0481726", "820828");
    let repaired = zone.replace("BN0", "BNO");
    assert_eq!(read(scanned(&repaired)).main.query.document.as_deref(), Some("BN0481726"));
    assert_eq!(advice_without_match(scanned(&repaired)), Advice::Go);
    for (right, wrong) in [("481726", "481326"), ("820828", "820823"), ("340517", "340511"), ("\n", "")] {
        let expected = if wrong.is_empty() { Advice::Go } else { Advice::AskAgain };
        assert_eq!(advice_without_match(scanned(&zone.replace(right, wrong))), expected, "{wrong}");
    }
}

#[test]
fn a_dropped_or_added_letter_in_the_issuer_does_not_clear_a_listed_number() {
    for (state, misread) in [("AUT", "AT"), ("USA", "AUSA"), ("IRN", "ISRN")] {
        let [zone, ..] = zones(state, "GARCIA<<JOHN", "A4410273", "400201");
        let stolen = person("Somebody Else", "", &format!("A4410273:{state}:stolen"));
        assert!(!is_cleared(&stolen, scanned(&zone.replacen(state, misread, 1))), "{misread}");
    }
}

#[test]
fn a_partly_unknown_birth_date_keeps_its_year() {
    for born in ["74<<12", "74XXXX", "740000", "740941"] {
        let [zone, ..] = zones("XEC", "SIDIBE<<YACOUB", "H83178305", born);
        assert_eq!(read(scanned(&zone)).main.query.birth_date, "1974".parse().ok(), "{born}");
        assert_eq!(advice_without_match(scanned(&zone)), Advice::Go);
    }
}

#[test]
fn a_zone_is_screened_even_if_typed_fields_contradict_it() {
    let [mrz, ..] = &zones("SWE", "ERLANDSSON<<NILS", "M37429574", "770715");
    let input = Input { mrz, ..typed("Peter Brown", "1950-02-03", "X1234567") };
    for lookout in
        [person("Nils Erlandsson", "1977-07-15", ""), person("Ann Lee", "", "M37429574"), person("Peter Brown", "", "")]
    {
        assert_eq!(grade(&lookout, input), Grade::Hit);
    }
}

#[test]
fn conventions_of_airlines_passports_and_shipping_are_undone_on_both_sides() {
    use SubjectKind::{Business, Person, Vessel};
    for (subject, one, other) in [
        (Person, "Iñigo Muñoz", "INXXIGO MUNXXOZ"),
        (Person, "Jürgen Müller", "JUXXRGEN MUXXLLER"),
        (Person, "محمد الحسين", "MXHMD ALXHSYN"),
        (Person, "Amy Cole", "COLE/AMYMISS"),
        (Person, "Omar Nasr", "NASR/OMARDR"),
        (Business, "United Chemical Equipment Trading", "UTD CHEM EQPT TRDG"),
        (Vessel, "DELIA XIV", "M.V. DELIA NO. 14"),
        (Vessel, "NOVA 3", "MOTOR TANKER NOVA THREE"),
    ] {
        for (listed_value, presented_value) in [(one, other), (other, one)] {
            assert_eq!(
                grade(&listed(subject, listed_value, "", ""), typed(presented_value, "", "")),
                Grade::Hit,
                "{presented_value}"
            );
        }
    }
    let conveyance = Input { conveyance: "MV Maria Rosa (IMO 9074729)", ..Input::default() };
    assert_eq!(grade(&listed(Vessel, "MARIA ROSA", "", ""), conveyance), Grade::Hit);
    assert_eq!(grade(&person("Maria Rosa", "", ""), conveyance), Grade::Nothing);
}

#[test]
fn a_vessel_whose_name_cannot_be_searched_needs_its_number() {
    let tables = Tables::unlearned();
    for (conveyance, is_checked) in [("A", false), ("M/Y A", false), ("A IMO 1009340", true), ("U2 8", true)] {
        let input = Input { conveyance, ..Input::default() };
        let mut presented = Presented::read(input, UnixMillis(0), &tables).expect("is read");
        presented.checklist.searched();
        assert_eq!(presented.checklist.unchecked().count() == 0, is_checked, "{conveyance}");
    }
}

#[test]
fn contradiction_makes_a_match_possible_and_missing_data_does_not() {
    let lookout = person("Maria Smith", "1970-05-19", "passport:718264093:RUS");
    for (name, born, document, expected) in [
        ("Maria Smith", "", "", Grade::Hit),
        ("Maria Smith", "1970", "", Grade::Hit),
        ("Maria Smith", "1970-05-18", "", Grade::Hit),
        ("Maria Smith", "1970-05-20", "", Grade::Hit),
        ("Maria Smith-Okafor", "1970-05-19", "", Grade::Hit),
        ("Grant Miller", "2001-06-11", "718264093", Grade::Hit),
        ("Maria Smith", "1970-05-19", "718264093:USA", Grade::Hit),
        ("Maria Okafor", "1970-05-19", "", Grade::Possible(Doubt::OtherFamilyName)),
        ("Maria Smith", "2000-11-02", "", Grade::Possible(Doubt::OtherBirthDate)),
        ("Grant Miller", "2001-06-11", "718264093:USA", Grade::Possible(Doubt::OtherIssuer)),
        ("Mario Smit", "2000-11-02", "", Grade::Nothing),
    ] {
        assert_eq!(grade(&lookout, typed(name, born, document)), expected, "{name} {born} {document}");
    }
    let namesake = grade(&person("Иван Иванов", "1950-03-04", ""), typed("Иван Иванов", "1990-10-21", ""));
    assert_eq!(namesake, Grade::Possible(Doubt::OtherBirthDate));
}

#[test]
fn a_typo_in_any_alphabet_is_a_hit_on_the_longest_list() {
    for (listed, presented_value) in
        [("אסף ישראל", "אסףף ישראל"), ("Наум Пенджаков", "аум Пенджаков"), ("يعرب حاشد", "يعب حاشد")]
    {
        let grade = grade_at(1_000_000, &person(listed, "1983-07-27", ""), typed(presented_value, "1983-07-27", ""));
        assert_eq!(grade, Grade::Hit, "{presented_value}");
    }
}

#[test]
fn a_longer_list_needs_more_of_a_name() {
    let (lookout, married) =
        (person("Ottoline Vasselinck", "1970-05-19", ""), typed("Ottoline Carter", "1970-05-19", ""));
    assert_eq!(grade_at(10_000, &lookout, married), Grade::Hit);
    assert_eq!(grade_at(1_000_000, &lookout, married), Grade::Possible(Doubt::OtherFamilyName));
}

#[test]
fn a_title_alone_is_not_a_name_but_a_name_may_equal_a_title() {
    for name in ["MISS", "MS MS", "Herr Dr.", "Srta.", "Mr and Mrs", "MME/MME", "Sig.ra", "FNU MRS", "Госпожа", "女士"]
    {
        assert_eq!(advice_without_match(typed(name, "1981-06-17", "X1234567")), Advice::AskAgain, "{name}");
    }
    for name in ["Sheikh", "Khan", "Don King", "Mrs Lord", "Giulia Frau", "Harjit Sra"] {
        assert_eq!(advice_without_match(typed(name, "1981-06-17", "X1234567")), Advice::Go, "{name}");
    }
    for name in ["Don King", "Giulia Frau", "Herr"] {
        assert_eq!(grade(&person(name, "1981-06-17", ""), typed(name, "1981-06-17", "")), Grade::Hit, "{name}");
    }
}

#[test]
fn an_alien_number_is_found_in_each_spelling_but_a_passport_keeps_its_letter() {
    let shown = |document: &'static str, document_kind: &'static str| Input {
        document,
        document_kind,
        document_country: "USA",
        ..Input::default()
    };
    let spellings = ["058214697", "A058214697", "A58214697"];
    for listed_value in spellings {
        let card = person("Odile Varnhagen", "", &format!("residence-permit:{listed_value}:USA"));
        for presented_value in spellings {
            for input in [
                shown(presented_value, "residence-permit"),
                shown(presented_value, "other"),
                typed("", "", presented_value),
            ] {
                assert_eq!(grade(&card, input), Grade::Hit, "{presented_value} for {listed_value}");
                assert!(
                    read(input).documents.iter().any(|it| it.number == listed_value),
                    "{presented_value} for {listed_value}"
                );
            }
        }
    }
    let card = shown("058214697", "residence-permit");
    for (listed_value, expected) in [
        ("A58214697", Grade::Hit),
        ("passport:A58214697:USA", Grade::Possible(Doubt::OtherKind)),
        ("residence-permit:A58214697:DEU", Grade::Possible(Doubt::OtherIssuer)),
    ] {
        assert_eq!(grade(&person("Odile Varnhagen", "", listed_value), card), expected, "{listed_value}");
    }
    assert_eq!(read(shown("A58214697", "passport")).documents.len(), 1);
}

#[test]
fn a_registration_finds_a_firm_s_number_but_no_passport() {
    let input = Input { registration: "HE345678", ..Input::default() };
    let firm = listed(SubjectKind::Business, "Kestrelia Ltd", "", "company-registration:HE 345678");
    assert_eq!(grade(&firm, input), Grade::Hit);
    assert_ne!(grade(&person("Ilse Marquardt", "", "passport:HE345678"), input), Grade::Hit);
}

#[test]
fn a_shortened_wallet_is_not_checked() {
    let wallet = format!("0x{}", "5a".repeat(20));
    let unchecked = |number| read(typed("", "", number)).checklist.unchecked().count();
    assert_eq!([unchecked(&wallet), unchecked(&wallet[..40])], [0, 1]);
}
