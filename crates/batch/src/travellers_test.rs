//! Tests of how rows become queries.

use std::path::Path;

use table::Input;

use super::travellers::{Traveller, Travellers};
use crate::query::QueryOptions;
use crate::screening::has_no_name;

fn read(input: &Input) -> Vec<Traveller> {
    let options = QueryOptions { linearizable: false, limit: 10, threshold: None };
    let mut travellers = Travellers::open(input, &Default::default(), options).expect("opens");
    std::iter::from_fn(|| travellers.read().expect("reads")).collect()
}

fn first(text: &str) -> Traveller {
    read(&text.as_bytes().to_vec().into()).remove(0)
}

#[test]
fn every_date_in_a_column_of_possible_birth_dates_is_tried_or_noted() {
    let file = "Name;Xq\nAl Bo;14.03.1975\nAl Di;a) 14.03.1975 b) 1976\nAl Eo;1962-1965\nAl Fu;31.02.1966\n";
    let rows = read(&file.as_bytes().to_vec().into());
    let dates =
        |row: usize| Vec::from_iter(rows[row].queries.iter().map(|it| &*it.birth_date).filter(|it| !it.is_empty()));
    assert_eq!(dates(1), ["1975-03-14", "1976"]);
    assert_eq!(dates(2), ["1962/1965"]);
    assert_eq!(rows[3].notes, ["screened without a possible birth date that cannot be read"]);
}

#[test]
fn every_name_meets_every_date_and_every_number_is_queried() {
    let traveller = first("name,aka,dob,passport,ID card,plate\nAnn Lee,Ann Roe,02/01/1970,X1;X2,X3,TX:AB1\n");
    let queries: Vec<String> =
        traveller.queries.iter().map(|it| format!("{} {} {}", it.name, it.birth_date, it.document)).collect();
    assert_eq!(
        queries,
        ["Ann Lee 1970-01-02 X1", "Ann Roe 1970-01-02 X2", "Ann Lee 1970-02-01 X3", "Ann Roe 1970-02-01 X1"]
    );
    assert!(traveller.gaps.is_empty() && traveller.queries[0].plate == "TX:AB1");
}

#[test]
fn side_columns_add_queries_and_never_qualify_the_name_alone() {
    let traveller = first("Customer,Tarehe,Country,Spouse,Pasipoti\nAnn Lee,22.01.1970,France,Bo Roe,X1234567\n");
    let queries = Vec::from_iter(
        traveller.queries.iter().map(|it| format!("{}|{}|{}|{}", it.name, it.birth_date, it.nationality, it.document)),
    );
    assert_eq!(queries, ["Ann Lee|||", "Bo Roe|||", "|||X1234567", "Ann Lee|1970-01-22||", "Ann Lee||FRA|"]);
    assert_eq!(Vec::from_iter(traveller.columns), [(1, "Spouse".to_string()), (2, "Pasipoti".to_string())]);
    assert!(traveller.gaps.is_empty(), "{:?}", traveller.gaps);
    assert_eq!(first("name,Former name\nAnn Lee,Ann Roe\n").columns[&1], "Former name");
}

#[test]
fn what_is_left_out_is_a_gap_and_the_rest_is_screened() {
    let many: String = (0..17).map(|number| format!("X{number};")).collect();
    for (text, gap) in [
        ("name,dob\nAnn Lee,spring", "dob: expected"),
        ("name,document\nAnn Lee,5.3E+11", "destroyed"),
        ("name,document\n???? ???,X1", "lost letters"),
        ("name,document\n#REF!,X1", "spreadsheet error"),
        ("name,dob,document\n,1970,X1", "name: is missing"),
        ("name,plate\nAnn Lee,***", "plate"),
        ("First name,document\nAnn,X1", "only one of"),
        (&format!("name,document\nAnn Lee,{many}"), "more than 16"),
    ] {
        let traveller = first(text);
        assert!(!traveller.queries.is_empty() && traveller.gaps.concat().contains(gap), "{traveller:?}");
    }
}

#[test]
#[ignore = "needs ../shared/cases/files"]
fn public_samples_give_the_queries_of_the_clean_file() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/cases/files/travellers");
    let queries = |name: &str| -> Vec<_> {
        read(&Input::open(&dir.join(name)).expect(name)).into_iter().map(|it| (it.queries, it.gaps)).collect()
    };
    let alike = "surname-first-name-document header-full-name header-passport-no name-surname-date-of-birth \
                 document-is-the-kind date-words date-compact date-slashes windows-1252 headers-as-people-write \
                 semicolons tabs utf-16 title-row";
    for name in alike.split(' ').map(|name| format!("{name}.csv")).chain(["workbook.xlsx".into()]) {
        assert_eq!(queries(&name), queries("clean.csv"), "{name}");
    }
}

#[test]
fn a_wallet_is_screened_as_written_and_a_shortened_one_is_never_clear() {
    let wallet = "1Qui11ExampLeWa77etAddressXy9zKmT4";
    for header in ["Wallet", "Crypto address"] {
        let traveller = first(&format!("Name,{header}\nAnn Lee,{wallet}\n"));
        assert_eq!((traveller.queries[0].document.as_str(), traveller.gaps.len()), (wallet, 0), "{header}");
    }
    let traveller = first(&format!("Name,Pay to\nAnn Lee,{wallet}\n"));
    assert!(traveller.queries.iter().any(|query| query.document == wallet), "{:?}", traveller.gaps);
    assert!(first("Name,Wallet\nAnn Lee,1Qui11...KmT4\n").gaps[0].starts_with("wallet: is not the whole"));
}

#[test]
fn a_title_in_a_side_column_is_not_a_gap_unless_its_query_has_a_number() {
    let named = client::v1::ScreenRequest { name: "PANI".into(), ..Default::default() };
    assert!(has_no_name(&named, "name: is only a title"));
    assert!(!has_no_name(&named, "name: has unreadable characters"));
    assert!(!has_no_name(&client::v1::ScreenRequest { document: "X1".into(), ..named }, "name: is only a title"));
}

#[test]
fn each_listed_birth_date_is_a_query() {
    let traveller = first("name,dob\nAnn Lee,a) Approximately 1955-1958 b) 1 Jan. 1960\n");
    let dates = Vec::from_iter(traveller.queries.iter().map(|query| query.birth_date.as_str()));
    assert_eq!((dates, traveller.gaps.len()), (vec!["circa 1955/1958", "1960-01-01"], 0));
}

#[test]
fn sex_and_place_of_birth_go_only_with_the_rows_own_names() {
    let traveller = first("Name,Alias,Gender,Place of birth,Spouse\nAnn Lee,Ann Poe,Female,Graz,Bo Roe\n");
    let own = client::v1::Particulars { sex: "female".into(), birth_places: vec!["Graz".into()] };
    assert_eq!(traveller.queries[2].name, "Bo Roe");
    assert_eq!(Vec::from_iter(traveller.particulars), [(0, own.clone()), (1, own)]);
    for text in [
        "Name,Sex\nAnn Lee,2",
        "Name,Sex\nAnn Lee,#REF!",
        "Name,Sexo\nAnn Lee,M",
        "Name,Gender / Género\nAnn Lee,M",
        "Name,Sex,Gender\nAnn Lee,F,M",
        "Name,Sex\nAnn Lee & Bo Roe,F",
        "Company,Vendor,Sex\nAcme Ltd,Bo Roe,M",
    ] {
        let traveller = first(text);
        assert!(traveller.particulars.is_empty() && traveller.gaps.is_empty(), "{traveller:?}");
    }
}

#[test]
fn a_company_number_is_screened_among_the_documents() {
    assert_eq!(first("name,company_number\nAcme Ltd,01234567\n").queries[0].document, "01234567");
}
