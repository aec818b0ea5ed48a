//! Tests of imported tables: merged columns, derived references and findings.

use std::path::Path;

use model::records::travel_document::TravelDocument;

use super::fields::Listed;
use super::test_support::{lookouts, rejection};
use super::*;

fn file(text: &str) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, text).expect("writes");
    file
}

fn all<C>(reader: Result<Reader<C>, ImportError>) -> (Vec<Item<C>>, Findings) {
    let mut reader = reader.expect("opens");
    (reader.by_ref().flatten().collect(), reader.findings())
}

fn list(text: &str) -> (Vec<Item>, Findings) {
    all(open(Format::Csv, file(text).path()))
}

#[test]
fn each_documented_column_is_a_field_of_the_table() {
    fn check<C: Listed>() {
        for column in C::COLUMNS {
            assert!(C::FIELDS.iter().any(|it| (it.name, it.many) == (column.name, column.many)), "{}", column.name);
        }
    }
    check::<Lookout>();
    check::<TravelDocument>();
    check::<v1::PastCrossing>();
}

#[test]
fn columns_as_people_write_them_become_the_documented_ones() {
    let (items, findings) = list(
        "ID;Name;First name;Surname;Doc type;Doc no;Issuing country;ID card;Gender;Action\n\
         1;Ann Roe;Ann;Lee;Visa;V123;Sweden;77;unknown;Armed & dangerous\n",
    );
    let plain =
        list("ref,name,aliases,document,action\n1,Ann Roe,Ann Lee,visa:V123:SWE;national-id:77,armed-and-dangerous\n");
    assert_eq!(lookouts(items), lookouts(plain.0));
    assert_eq!(findings.fields, ["ref", "name", "sex", "document", "action"]);
}

#[test]
fn derived_references_survive_sorting_and_lose_no_namesake() {
    let references = |text| -> Vec<String> {
        let options = ReadOptions { derive_refs: true, ..ReadOptions::default() };
        let reference =
            |item| if let Item::Entry(Entry { reference, .. }) = item { reference } else { panic!("{item:?}") };
        all(open_with(Format::Csv, file(text).path(), &options)).0.into_iter().map(reference).collect()
    };
    let first = references("name,reason\nAnn Lee,a\nBo Roe,b\nAnn Lee,c\n");
    assert_eq!(first[0], "auto-428992858142cfcf1f51", "stored records depend on this reference");
    assert_eq!(first[2], format!("{}-2", first[0]));
    assert_eq!(references("Surname;Forename\nROE;Bo\nLee;Ann\n"), [first[1].clone(), first[0].clone()]);
}

#[test]
fn a_destroyed_number_keeps_a_named_lookout_and_rejects_anything_else() {
    let rows: String = (1..=150).map(|row| format!("{row},Ann Lee,5.3E+11\n")).collect();
    let (mut items, findings) = list(&format!("ref,name,document\n0,,5.3E+11\n{rows}"));
    assert!(rejection(&items.remove(0)).2.contains("destroyed"));
    assert!(lookouts(items).iter().all(|lookout| lookout.documents.is_empty()));
    assert_eq!((findings.warnings.len(), findings.warning_count), (100, 150));
    assert!(findings.warnings[0].contains(":3: document: a spreadsheet"));
    let (items, _) = all(open_documents(file("ref,name,number,country\n1,Al,5.3E+11,SWE\n").path()));
    assert!(matches!(&items[0], Item::Rejected(it) if it.reason.contains("destroyed")));
}

#[test]
fn only_evidence_of_missing_rows_makes_a_file_incomplete() {
    for (text, entries, incomplete) in [
        ("ref,name\n1,Al\n2,Bo", 2, false),
        ("ref,name,dob\n1,Al,\n2,Bo,", 2, false),
        ("ref,name,dob\n1,Al,1970\n2,Bo,", 2, true),
        ("ref,name,action\n1,Al,refer\n2,Bo,", 1, true),
        ("ref,name,action\n1,Al,refer\n2,Bo,arm", 1, true),
        ("ref,name,remarks\n1,Al,\"\n2,Bo,\"\n", 1, true),
        ("ref,remarks,name\n1,\",Al\n2,\",Bo\n", 0, true),
    ] {
        let (items, findings) = list(text);
        let count = items.iter().filter(|item| matches!(item, Item::Entry(_))).count();
        assert_eq!((count, findings.incomplete.is_some()), (entries, incomplete), "{text}");
        assert_eq!(
            findings.warning_count,
            u64::from(text.contains('"')),
            "a missing line end alone is ordinary: {text}"
        );
    }
}

#[test]
fn an_empty_status_differs_from_a_given_one() {
    let lines = r#"{"ref":"1","number":"A1","country":"SWE","status":"valid"}
{"ref":"2","number":"A2","country":"SWE","status":""}"#;
    for text in ["ref,number,country,status\n1,A1,SWE,Valid\n2,A2,SWE,N/A\n", lines] {
        let mut reader = open_documents(file(text).path()).expect("opens");
        for given in [true, false] {
            assert!(matches!(reader.next(), Some(Ok(Item::Entry(_)))));
            assert_eq!(reader.was_given("status"), given);
        }
    }
    let mut truncated = open_documents(file("ref,number,country,status\n1,A1,SWE,").path()).expect("opens");
    assert!(matches!(truncated.next(), Some(Err(ImportError::Truncated { row: 2, .. }))));
}

#[test]
#[ignore = "needs ../shared/cases/files"]
fn public_samples_give_the_entries_of_the_clean_file() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/cases/files");
    let list = |name: &str| all(open(Format::Auto, &dir.join("list").join(name))).0;
    let feed = |name: &str| all(open_documents(&dir.join("documents").join(name))).0;
    let alike = "windows-1252 date-slashes date-words date-compact date-midnight headers-as-people-write utf-16 \
                 semicolons tabs empty-last-column empty-rows title-row";
    for name in alike.split(' ').map(|name| format!("{name}.csv")).chain(["workbook.xlsx".into()]) {
        assert_eq!((list(&name), feed(&name)), (list("clean.csv"), feed("clean.csv")), "{name}");
    }
    assert_eq!(list("action-as-words.csv"), list("clean.csv"));
    assert_eq!(list("mac-line-ends.csv"), list("clean.csv"));
    assert_eq!(feed("UPPER.CSV"), feed("clean.csv"));
    assert!(lookouts(list("placeholders.csv")).iter().all(|it| it.names.len() == 1 && it.documents.is_empty()));
    assert!(lookouts(list("dob-unknown.csv")).iter().map(|it| it.birth_dates.len()).eq([0, 0, 1, 1]));
    assert_eq!(lookouts(list("two-documents-comma.csv"))[0].documents.len(), 2);
    assert!(lookouts(list("line-break-in-name.csv"))[0].names[0].full.ends_with(" second line"));
}
