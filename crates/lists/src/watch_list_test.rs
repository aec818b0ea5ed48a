//! Tests of home-made watch lists that are imported without flags.

use model::records::addresses;
use model::records::lookout::*;

use super::test_support::{lookouts, read};
use super::*;

const WALLET: &str = "1Qui11ExampLeWa77etAddressXy9zKmT4";

fn list(text: &str) -> Vec<Lookout> {
    lookouts(read(Format::Csv, text).0)
}

fn file(text: &str) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, text).expect("writes");
    file
}

#[test]
fn unknown_columns_are_kept_in_the_remarks_and_reported() {
    let text = "Name,DOB,Country,Reason,Added by,Notes\nAnn Lee,1970-01-22,France,Fraud,Bo Roe,Call first\n";
    let ann = list(text).remove(0);
    assert_eq!((ann.reason.as_str(), ann.remarks.as_deref()), ("Fraud", Some("Call first; Added by: Bo Roe")));
    assert_eq!((ann.subject, ann.birth_dates.len()), (SubjectKind::Person, 1));
    assert_eq!(ann.countries, [Country { role: CountryRole::Residence, code: "FRA".into() }]);
    let findings = open(Format::Csv, file(text).path()).expect("opens").findings();
    assert!(findings.columns.expect("a table").to_string().contains("`Added by` as remarks"));
    assert!(findings.warnings[0].ends_with("column `Added by`: is kept in the remarks and is not matched"));
}

#[test]
fn an_uncertain_date_or_country_is_only_a_remark() {
    let ann = list("Name,Tarehe,Nchi,County\nAnn Lee,1970-01-22,France,Kent\n").remove(0);
    assert!(ann.birth_dates.is_empty() && ann.countries.is_empty());
    assert_eq!(ann.remarks.as_deref(), Some("Tarehe: 1970-01-22; Nchi: France; County: Kent"));
}

#[test]
fn a_column_of_names_needs_no_header() {
    for text in ["Name\nAnn Lee\nBo Roe\n", "Ann Lee\nBo Roe\n"] {
        assert_eq!(Vec::from_iter(list(text).iter().map(|it| it.names[0].full.clone())), ["Ann Lee", "Bo Roe"]);
    }
}

#[test]
fn a_header_or_a_type_makes_a_business() {
    let firm = list("Company,Registration No,Address,City\nQuill Ltd,01234567,12 Quill Road,Leeds\n").remove(0);
    assert_eq!(firm.subject, SubjectKind::Business);
    assert_eq!(
        (firm.documents[0].kind.code(), firm.documents[0].number.as_str()),
        ("company-registration", "01234567")
    );
    assert_eq!(Vec::from_iter(addresses::in_remarks(&firm.remarks.expect("remarks"))), ["12 Quill Road, Leeds"]);
    for (text, subject) in [
        ("Firmenname\nQuill GmbH\n", SubjectKind::Business),
        ("Name,Type\nQuill Ltd,Firm\n", SubjectKind::Business),
        ("Company name,Type\nAnn Lee,Individual\n", SubjectKind::Person),
        ("Name,Company\nAnn Lee,Quill Ltd\n", SubjectKind::Person),
    ] {
        assert_eq!(list(text)[0].subject, subject, "{text}");
    }
}

#[test]
fn a_wallet_is_stored_as_published_lists_store_it() {
    let stored = Document { kind: DocumentKind::Other, number: WALLET.into(), country: None, state: None };
    for header in ["Wallet", "Crypto address", "Address"] {
        let ann = list(&format!("Name,{header}\nAnn Lee,{WALLET}\n")).remove(0);
        assert_eq!((ann.documents, ann.remarks), (vec![stored.clone()], None), "{header}");
    }
}

#[test]
fn a_misspelt_header_or_names_under_an_unknown_header_refuse_the_file() {
    for text in [
        "Name,Date of brith\nAnn Lee,1970-01-22\n",
        "Name,Pasport\nAnn Lee,X1234567\n",
        "Name,Ukoo\nAnn,Lee\n",
        "Passport,Jina\nX1234567,Ann Lee\n",
    ] {
        let error = open(Format::Csv, file(text).path()).err().expect(text).to_string();
        assert!(error.contains("unknown columns"), "{error}");
    }
}

#[test]
fn other_tables_still_need_references() {
    let error = open_subjects(file("name\nAnn Lee\n").path()).err().expect("refused").to_string();
    assert!(error.contains("lacks the column `ref`"), "{error}");
}

#[test]
fn a_place_of_birth_is_stored_for_a_person_and_noted_for_a_firm() {
    let all = list("Name,Type,Place of birth\nAnn Lee,,\"Graz, Austria\"\nAcme Ltd,Company,Linz\nBo Roe,,unknown\n");
    assert_eq!(all[0].birth_places, ["Graz, Austria"]);
    assert_eq!((all[1].birth_places.len(), all[1].remarks.as_deref()), (0, Some("Place of birth: Linz")));
    assert!(all[2].birth_places.is_empty());
}

#[test]
fn a_type_of_vessel_makes_a_vessel() {
    for word in ["Tanker", "Chemical/Oil Tanker", "Bulk Carrier", "Fishing vessel", "General Cargo", "Ship"] {
        assert_eq!(list(&format!("Name,Type\nSea Quill,{word}\n"))[0].subject, SubjectKind::Vessel, "{word}");
    }
    assert_eq!(list("Name,Type\nSea Quill,Tanker\n")[0].remarks.as_deref(), Some("Type: tanker"));
    for word in ["carrier", "partnership", "ship-owner", "cargo"] {
        assert_ne!(super::fields::subject_kind(word), Some(SubjectKind::Vessel), "{word}");
    }
    for text in ["Owner of vessel", "Seafarer on tanker", "Person/Vessel", "Company / Ship", "Capitaine de navire"] {
        assert_eq!(super::fields::subject_kind(&table::keyword(text)), None, "{text}");
    }
}
