//! The grades of pairs of firms. The expected grades were labelled by a language model.

use model::records::lookout::{
    Action, Document, DocumentKind, Lookout, Name, NameKind, Registration, RegistrationKind, SubjectKind,
};
use model::screening::screen::{Query, THRESHOLD_DEFAULT};

use crate::score::grade::{Doubt, Grade, Grader, Issued};
use crate::{PreparedQuery, PreparedRecord, Tables, is_candidate, score};

fn listed(subject: SubjectKind, name: &str) -> Lookout {
    let mut lookout = Lookout::new(subject, Action::Refer, "test");
    lookout.names =
        vec![Name { kind: NameKind::Primary, full: name.into(), family: None, given: None, original: None }];
    lookout
}

fn grade(lookout: &Lookout, query: Query) -> Grade {
    let (tables, query) = (Tables::shared(), Query { threshold: THRESHOLD_DEFAULT, ..query });
    let (prepared, record) = (PreparedQuery::new(&query, tables), PreparedRecord::new(lookout, tables));
    let grader = Grader { prepared: &prepared, issued: &Issued::default(), list_size: Default::default(), tables };
    let grade = grader.grade(lookout, &record, &score(&query, &prepared, lookout, &record, tables));
    assert!(grade == Grade::Nothing || is_candidate(&prepared, &record, tables), "{query:?}");
    grade
}

fn named(name: &str) -> Query {
    Query { name: Some(name.into()), ..Query::default() }
}

/// The pairs whose grade fails `is_right`. Each pair is tried in both directions, as listed name and as query.
fn failing<'a>(pairs: &[(&'a str, &'a str)], is_right: impl Fn(Grade) -> bool) -> Vec<(&'a str, &'a str)> {
    let both = pairs.iter().flat_map(|(one, other)| [(*one, *other), (*other, *one)]);
    both.filter(|(listed_text, query_text)| {
        !is_right(grade(&listed(SubjectKind::Business, listed_text), named(query_text)))
    })
    .collect()
}

#[test]
fn a_legal_form_may_be_left_out_shortened_moved_joined_or_translated() {
    let pairs = [
        ("Общество с ограниченной ответственностью Туманград", "ООО Туманград"),
        ("Общество с ограниченной ответственностью Туманград", "Туманград"),
        ("Товариство з обмеженою відповідальністю \"Зорелит\"", "Zorelit LLC"),
        ("Spółka z ograniczoną odpowiedzialnością Drewmarex", "Drewmarex sp. z o.o."),
        ("Joint Stock Company Gradient", "JSCGRADIENT"),
        ("Volga Kabel Zavod", "JSC Volgakabelzavod"),
        ("АО Волга Кабель Завод", "Volgakabelzavod JSC"),
        ("Limited Liability Company Tandrel", "TANDRELLLC"),
        ("株式会社ミナトヤ", "ミナトヤ"),
        ("ホタルビ工業株式会社", "㈱ホタルビ工業"),
        ("北京岚桥精密仪器有限责任公司", "北京嵐橋精密儀器"),
        ("上海澄岳贸易有限公司", "Shanghai Chengyue Trading Co., Ltd."),
        ("주식회사 한빛정밀", "(주)한빛정밀"),
        ("บริษัททองสมุทรจำกัด", "ทองสมุทร"),
        ("شركة النورس للتجارة ذ.م.م", "النورس للتجارة"),
        ("شركة الزمردة للتجارة ذ.م.م", "Al Zumurruda Trading LLC"),
        ("UAB Nemuno Grudai", "Nemuno Grūdai"),
        ("NPO Kelmarion AO", "Kelmarion Research and Production Association Joint Stock Company"),
        ("Kelmarion Shipping Ltd", "Kelmarion"),
        ("Vorlanda Petrochemical Trading Company", "Vorlanda Petrochemixal Tradibg Company"),
        ("Wagner Group", "Wagner"),
        ("Mahan Air", "Mahan Airlines"),
        ("Central Bank of the Islamic Republic of Iran", "Central Bank of Iran"),
        ("Korea Mining Development Trading Corporation", "Korea Mining Development Corp"),
        ("Kelmarion Shipping Ltd", "Kelmarion Shpg. Limited"),
        ("Kelmarion Shipping Ltd", "Kelmaroin Shipping Ltd"),
        ("Zzyxian Qorvath Ulmek \"Vorlanda\"", "Vorlanda"),
    ];
    assert_eq!(failing(&pairs, |grade| grade == Grade::Hit), []);
}

#[test]
fn a_run_of_initials_is_one_word() {
    let same = [("R.Z.M. Trading LLC", "RZM Trading"), ("TXK Group", "T X K Group"), ("K-V-T Company", "KVT Company")];
    assert_eq!(failing(&same, |grade| grade == Grade::Hit), []);
    let other = [("J.Q.B. Holding", "P.L.N. Holding"), ("B.F.Z. Shipping Ltd", "B.F.G. Shipping Ltd")];
    assert_eq!(failing(&other, |grade| grade != Grade::Hit), []);
}

#[test]
fn a_trade_that_only_one_name_shows_still_matches() {
    let pairs = [
        ("Kelmarion Petrol Ltd", "Kelmarionpetrol"),
        ("Gazprom Neft PJSC", "Gazpromneft"),
        ("Tat Neft", "PAO Tatneft"),
        ("Foolad Mobarakeh", "Fulad Mobarakeh"),
        ("Ivan Zavodov", "Ivan Zavodoff"),
        ("Nafto", "Naphto"),
    ];
    assert_eq!(failing(&pairs, |grade| grade == Grade::Hit), []);
}

#[test]
fn initials_match_however_they_are_joined_and_whatever_form_they_spell() {
    let pairs = [
        ("H & K Shipping", "H and K Shipping"),
        ("A & B Trading", "A and B Trading"),
        ("A&B Trading LLC", "AB Trading"),
        ("SA Logistics Ltd", "SA Logistics"),
    ];
    assert_eq!(failing(&pairs, |grade| grade == Grade::Hit), []);
}

#[test]
fn a_firm_with_a_person_s_name_is_found_by_the_initials() {
    let pairs = [
        ("Ivanov I.I.", "Ivanov Ivan Ivanovich"),
        ("J.P. Kelmarion", "John Paul Kelmarion"),
        ("S. Kuznetsov", "Sergey Kuznetsov"),
    ];
    assert_eq!(failing(&pairs, |grade| grade != Grade::Nothing), []);
}

#[test]
fn a_brand_is_not_taken_for_a_form_trade_or_filler() {
    let pairs = [("Bank Melli Iran", "Melli Bank Iran Ltd"), ("Druzhba Shipping Ltd", "Druzhba Shipping")];
    assert_eq!(failing(&pairs, |grade| grade == Grade::Hit), []);
    let other =
        [("Dan Shipping", "Tal Shipping"), ("Druzhba Trading", "Trading LLC"), ("RT Logistics", "ZAO Logistics")];
    assert_eq!(failing(&other, |grade| grade != Grade::Hit), []);
}

#[test]
fn a_shared_form_trade_or_place_is_not_a_match() {
    let pairs = [
        ("Общество с ограниченной ответственностью Кедровик", "Общество с ограниченной ответственностью Янтарница"),
        ("Публічне акціонерне товариство \"Банк Ольхон\"", "Публічне акціонерне товариство \"Завод Тирлич\""),
        ("Societatea pe acțiuni de tip deschis Vorlanda", "Societatea pe acțiuni de tip deschis Mirostal"),
        ("شركة النورس للتجارة", "شركة الياقوت للتجارة"),
        ("บริษัท ทองสมุทร จำกัด", "บริษัท แสงจันทร์ จำกัด"),
        ("Công ty TNHH Thương mại Dịch vụ Lam Sơn", "Công ty TNHH Thương mại Dịch vụ Bảo Châu"),
        ("上海澄岳贸易有限公司", "上海岚桥贸易有限公司"),
        ("Korea Haemaru Trading Corporation", "Korea Solbit Trading Corporation"),
        ("Tehran Cement Company", "Tehran Carpets Ltd"),
        ("Ignatia LLC", "Emma Daniels"),
    ];
    assert_eq!(failing(&pairs, |grade| grade == Grade::Nothing), []);
}

#[test]
fn sister_firms_and_unknown_legal_forms_are_at_most_possible() {
    let pairs = [
        ("Zzyxian Qorvath Ulmek Vorlanda", "Zzyxian Qorvath Ulmek Mirostal"),
        ("Tormasint Kazan JSC", "Tormasint Minsk JSC"),
        ("Oskara 044", "Oskara 131"),
        ("Oskara II", "Oskara III"),
        ("61st Armoured Repair Plant", "103 Armoured Repair Plant"),
        ("Iran Air Cargo", "Iraq Air Cargo"),
    ];
    assert_eq!(failing(&pairs, |grade| grade != Grade::Hit), []);
}

#[test]
fn a_long_abbreviation_hits_and_a_short_one_is_possible() {
    let grade = |listed_text, query_text| grade(&listed(SubjectKind::Business, listed_text), named(query_text));
    assert_eq!(grade("Vorlanda Kelmarion Metallurgical Repair Plant JSC", "VKMRP LLC"), Grade::Hit);
    assert_eq!(grade("Vorlanda Kelmarion Repair Plant", "VKRP"), Grade::Possible(Doubt::OtherFirm));
    assert_eq!(grade("Vorlanda Kelmarion Metallurgical Repair Plant", "VKMRB"), Grade::Nothing);
}

#[test]
fn a_given_name_hides_no_organisation_but_tells_a_person_from_a_company() {
    assert_eq!(grade(&listed(SubjectKind::Business, "Hezbollah"), named("Hezbollah Ali")), Grade::Hit);
    assert_eq!(grade(&listed(SubjectKind::Business, "Ignatia LLC"), named("Ignatia Daniels")), Grade::Nothing);
}

#[test]
fn a_traveller_is_no_hit_on_a_firm_or_vessel_that_has_only_their_surname() {
    let born = |name| Query { birth_date: Some("1968-10-15".parse().expect("a date")), ..named(name) };
    for (subject, name, traveller) in [
        (SubjectKind::Business, "Tavanpour Group", "Javad Tavanpour"),
        (SubjectKind::Business, "Caldridge", "Derek Caldridge"),
        (SubjectKind::Business, "al-Rashdiri Group", "Rania al-Rashdiri"),
        (SubjectKind::Vessel, "Ozerushkin", "Ruslan Ozerushkin"),
    ] {
        assert_ne!(grade(&listed(subject, name), born(traveller)), Grade::Hit, "{name}");
        assert_eq!(grade(&listed(subject, name), born(name)), Grade::Hit, "{name}");
    }
    // A sole trader, and a query that names a firm.
    assert_eq!(grade(&listed(SubjectKind::Business, "Javad Tavanpour"), born("Javad Ali Tavanpour")), Grade::Hit);
    assert_eq!(grade(&listed(SubjectKind::Business, "Tavanpour Group"), born("Tavanpour Metals")), Grade::Hit);
}

#[test]
fn a_person_listed_as_a_firm_is_a_hit_with_the_same_birth_date() {
    let mut lookout = listed(SubjectKind::Business, "Tavanpour");
    lookout.birth_dates = vec!["1968-10-15".parse().expect("a date")];
    let born = |date: &str| Query { birth_date: Some(date.parse().expect("a date")), ..named("Javad Tavanpour") };
    assert_eq!(grade(&lookout, born("1968-10-15")), Grade::Hit);
    assert_ne!(grade(&lookout, born("1991-02-03")), Grade::Hit);
}

#[test]
fn a_rare_brand_hits_alone_and_a_given_name_is_not_a_vessel() {
    let firm = listed(SubjectKind::Business, "Ningbo Veltrion Marine Equipment Co., Ltd.");
    assert_eq!(grade(&firm, named("Veltrion")), Grade::Hit);
    assert_ne!(grade(&firm, named("Wuhan Veltrion")), Grade::Hit);
    assert_eq!(grade(&listed(SubjectKind::Vessel, "ANNABELLA"), named("Annabella Clark")), Grade::Nothing);
}

#[test]
fn a_firm_that_is_listed_as_a_person_is_matched_as_a_firm() {
    let lookout = listed(SubjectKind::Person, "Общество с ограниченной ответственностью Кедровик");
    assert_eq!(grade(&lookout, named("Кедровик")), Grade::Hit);
    assert_eq!(grade(&lookout, named("Общество с ограниченной ответственностью Янтарница")), Grade::Nothing);
}

#[test]
fn another_number_of_the_same_scheme_makes_a_hit_possible() {
    let with_number = |name, listed_text: &str, query_name, query_text: &str| {
        let mut lookout = listed(SubjectKind::Business, name);
        let kind = DocumentKind::CompanyRegistration;
        lookout.documents = vec![Document { kind, number: listed_text.into(), country: None, state: None }];
        grade(&lookout, Query { document: Some(query_text.into()), ..named(query_name) })
    };
    let possible = Grade::Possible(Doubt::OtherFirm);
    assert_eq!(with_number("Tormasint JSC", "1161600033303", "Tormasint JSC", "1105000044404"), possible);
    assert_eq!(with_number("Veldmark Logistik", "HRB 551207", "Veldmark Logistik Nord", "HRA 90311"), possible);
    // These stay hits: a number of another scheme, one with a typo, and one of a length that many schemes use.
    for (listed_text, query_text) in
        [("1161600033303", "1655012345"), ("1161600033303", "1161600033308"), ("01234567", "76543210")]
    {
        assert_eq!(with_number("Tormasint JSC", listed_text, "Tormasint JSC", query_text), Grade::Hit, "{query_text}");
    }
    let mut vessel = listed(SubjectKind::Vessel, "Oskara Star");
    vessel.registrations = vec![Registration { kind: RegistrationKind::Imo, number: "IMO 9074729".into() }];
    let with_imo = |number: &str| grade(&vessel, Query { registration: Some(number.into()), ..named("Oskara Star") });
    assert_eq!([with_imo("9176187"), with_imo("9074729")], [possible, Grade::Hit]);
}

#[test]
fn a_chinese_name_is_found_in_pinyin_without_its_place() {
    let lookout = listed(SubjectKind::Business, "宁波瀚澜船务有限公司");
    assert_eq!(grade(&lookout, named("Hanlan Shipping Co Ltd")), Grade::Hit);
    assert_ne!(grade(&lookout, named("Ningbo Hanlan Marine Co")), Grade::Nothing);
}
