//! Official forms as people fill them in: their headers, their printed rows and their sheets.

use rust_xlsxwriter::Workbook;

use super::*;

const ANN: &str = "Ann Lee|1970-01-22|X1234567";

/// Name, birth date and document of each row, which must have no problem.
fn people(table: Table) -> Vec<String> {
    let person = |row: Result<Row, Error>| {
        let row = row.unwrap();
        assert!(row.problems.is_empty() && row.fault.is_none(), "{row:?}");
        ["name", "dob", "document"].map(|field| row.values(field).join("+")).join("|")
    };
    table.map(person).collect()
}

/// Each sheet is its name and its rows, with `;` between cells.
fn workbook(sheets: &[(&str, &str)]) -> Vec<u8> {
    let mut workbook = Workbook::new();
    for (name, text) in sheets {
        let sheet = workbook.add_worksheet().set_name(*name).unwrap();
        for (row, line) in (0..).zip(text.lines()) {
            sheet.write_row(row, 0, line.split(';')).unwrap();
        }
    }
    workbook.save_to_buffer().unwrap()
}

#[test]
fn the_headers_of_forms_are_understood() {
    for text in [
        "1.1 Name of ship;;1.2 IMO number;;;\nHavorn;;9074729;;;\n6. No.;7. Family name;8. Given names;11. Date of birth;\
         14. Nature of identity document;15. Number of identity document\n1;Lee;Ann;22.01.1970;Passport;X1234567",
        "8. Family name, given names;;11. Date and place of birth;;12. Nature and No. of identity document (seaman's book);\n\
         Lee;Ann;Split;22.01.1970;Passport;X1234567",
        "5. Family name, given names;7. Date and place of birth;9. Serial number of identity or travel document\n\
         Ann Lee;January 22, 1970 Split;X1234567",
        "Names of crew*;Date / place of birth;Seaman's book no.\nAnn Lee;Split, 22/01/1970;X1234567",
        "TD_TYPE;TD_NUMBER;SURNAME;FORENAMES;DOB \nPassport;X1234567;Lee;Ann;1970-01-22",
        "Last Name;First Name;Date of Birth;ID Type;ID Number\nLee;Ann;1970-01-22;Passport Number;X1234567",
        "Surname / Nom;Given names / Prénoms;Doğum tarihi / Date of birth;Passport (Паспорт)\nLee;Ann;1970-01-22;X1234567",
        "Name;;Date of birth;;;Passport No\nFamily;Given;Day;Month;Year;\nLee;Ann;22;1;1970;X1234567",
        "No;Full name;Birth;;Travel document;\n;;Date;Place;Type;No.\n1;Ann Lee;1970-01-22;Tartu;Passport;X1234567",
        "Name;Birth year;Birth month;Birth day;Passport\nAnn Lee;70;JAN;22;X1234567",
        "Personal information;;Passport information\nFull name;Date of birth (yyyy/mm/dd);Document number\nAnn Lee;1970/01/22;X1234567",
        "Name;DOB;Passport\nAnn Lee;٢٢/٠١/١٩٧٠;X1234567",
    ] {
        assert_eq!(people(screening(text)), [ANN], "{text}");
        assert_eq!(people(screening(workbook(&[("A", text)]))), [ANN], "{text}");
    }
}

#[test]
fn a_birth_date_keeps_what_is_known_of_it() {
    let table = screening("Name,DOB day,DOB month,DOB year\nA,,3,1970\nB,4,,1970\nC,,,\nD,3,20,1970\n");
    assert_eq!(column(table, "dob"), ["1970-03", "1970", "", "1970-03-20"]);
    let table = screening(
        "Name,Date and place of birth\nA,Split\nB,1970\nE,2000 Antwerpen\nC,17/3/2516\nD,22.01.1970 21000 Split\n",
    );
    assert_eq!(column(table, "dob"), ["", "1970", "", "2516-03-17", "1970-01-22"]);
}

#[test]
fn printed_rows_are_skipped_and_counted_but_nothing_that_was_filled_in() {
    let head = "No.,Surname,First name,DOB,Passport\n";
    let text =
        format!("{head},,,dd/mm/yyyy,\nCREW,,,,\n1,Lee,Ann,1970-01-22,X1234567\n2,,,,\n3.,,,,\n,Total crew: 1,,,\n");
    assert_eq!(people(screening(&text)), [ANN]);
    assert_eq!(screening(&text).warnings(), ["rows skipped as headings or unused lines of a form: 5, from row 2"]);
    let text = format!("{head}1,,,1970,\n2,,,,12\n,Page,,,\n,Crew,Al,,\nSigned: Al Roe,,,,\n1234567,,,,\n");
    assert_eq!(screening(text).row_count(), 6);
}

#[test]
fn a_first_traveller_is_not_taken_for_the_second_row_of_a_header() {
    assert_eq!(column(screening("Surname,First name,,Passport\nDay,May,Family,\n"), "name"), ["May Day"]);
}

#[test]
fn every_table_of_a_file_is_screened() {
    let (crew, passengers) = ("Name;DOB;Passport\nAnn Lee;1970-01-22;X1234567", "Passport;Full name\nY7654321;Bo Roe");
    let sheets = workbook(&[("Crew", crew), ("Passengers", passengers)]);
    for file in [sheets.clone(), format!("{crew}\nPASSENGERS;;\n{passengers}").into_bytes()] {
        assert_eq!(people(screening(&file)), [ANN, "Bo Roe||Y7654321"]);
        assert_eq!(screening(&file).headers(), ["Name", "DOB", "Passport", "Full name"]);
        assert_eq!(screening(&file).last().unwrap().unwrap().cells, ["", "", "Y7654321", "Bo Roe"]);
        let by_position = Options { ignored: vec!["#2".into()], ..options() };
        assert!(open(&file, Purpose::Screening, &by_position).is_err(), "the second table would lose its names");
    }
    assert_eq!(screening(&sheets).last().unwrap().unwrap().sheet.as_deref(), Some("Passengers"));
}

#[test]
fn a_table_is_read_whatever_its_sheet_is_called_and_wherever_its_names_are() {
    let sheets = [("Crew", "Name\nAl Lee"), ("Information", "Name;Cabin\nBo Roe;12"), ("Flight", "Passport\nK1002003")];
    assert_eq!(people(screening(workbook(&sheets))), ["Al Lee||", "Bo Roe||", "||K1002003"]);
    assert!(refusal(workbook(&sheets[..2])).contains("choose one with --sheet"));
    let stacked = "Name,Rank\nAl Lee,Cook\nDeepak,Name\n\nCabin,Name\nAft,Bo Roe\n";
    assert_eq!(column(screening(stacked), "name"), ["Al Lee", "Deepak", "Bo Roe"]);
}

#[test]
fn a_document_number_is_found_behind_a_prefix_and_reported_in_the_type_column() {
    assert_eq!(column(screening("Passport\nP-K1002003\n"), "document"), ["P-K1002003+K1002003"]);
    let table = screening(
        "Name,Nature and number of identity document,\nA,Passport,X7712345\nB,Passport,X7712346\nC,Passport K1002003,\n",
    );
    assert_eq!(Vec::from_iter(table.map(|row| row.unwrap().problems.len())), [0, 0, 1]);
}

#[test]
fn a_sheet_is_left_out_only_if_it_holds_no_people() {
    let with = |sheet| workbook(&[("Crew", "Name;DOB;Passport\nAnn Lee;1970-01-22;X1234567"), sheet]);
    for sheet in [
        ("Instructions", "How to fill in this form\nSurname;As in the passport\nPassport;Without blanks"),
        ("Sheet2", "Surname;As in the passport\nFirst name;All of them\nDOB;Day first"),
        ("Ship", "Name;Lyngholm Star\nIMO number;9074729\nDate of arrival;2026-03-14"),
        ("Pax", "Passengers\nNone"),
        ("Sheet3", "Country;Code\nUnited Kingdom;GBR\nSouth Africa;ZAF"),
    ] {
        assert_eq!(people(screening(with(sheet))), [ANN], "{sheet:?}");
    }
    for sheet in [
        ("Late", "Joining at Tallinn\nBo Roe;1968-04-27"),
        ("Notes", "Roe;Bo;M74182992"),
        ("Page 2", "Roe;Bo"),
        ("Flight 2", "Bo Roe"),
        ("Passengers", "Yolcu;Country\nBo Roe;Kenya"),
        ("Passengers", "Surname;Roe\nGiven names;Bo\nDate of birth;23.04.1970"),
        ("Passengers", "Name:;Bo Roe\nCabin:;12"),
        ("Yolcular", "王伟"),
        ("Late", "None;Bo Roe"),
        ("Pax", "Passengers\nRahmatullah"),
    ] {
        for purpose in [Purpose::Screening, Purpose::Storing] {
            let refusal = open(with(sheet), purpose, &options()).err();
            assert!(matches!(refusal, Some(Error::UnreadSheet { .. })), "{sheet:?}: {refusal:?}");
        }
        let chosen = Options { sheet: Some("Crew".into()), ..options() };
        assert_eq!(people(open(with(sheet), Purpose::Screening, &chosen).unwrap()), [ANN]);
    }
}

#[test]
fn a_person_above_the_header_of_a_form_is_not_skipped() {
    let form = |row: &str| {
        let text = format!(
            "CREW LIST,,,,\n{row}\nNo.,Family name,Given names,Date of birth,Passport\n1,Lee,Ann,1970-01-02,X1234567\n"
        );
        open(text.into_bytes(), Purpose::Screening, &options()).err()
    };
    for row in ["1,Roe,Bo,,", "Passenger,Bo Roe,,,"] {
        assert!(matches!(form(row), Some(Error::DataAboveHeader { row: 2, .. })), "{row}");
    }
    for row in ["1,Name of ship,,,", "Port of arrival,Hamburg,,,", "Passenger,Arrival List,,,", "Master,A. Lee,,,"] {
        assert!(form(row).is_none(), "{row}");
    }
}

#[test]
fn a_master_whom_only_the_heading_names_is_screened() {
    let crew = |heading: &str| {
        let rows = "Lee,Ann,1970-01-22,X1234567\n".repeat(20) + "Lind,Bo,1971-02-23,X7654321\n";
        let text = format!("CREW LIST,,,\n{heading}\nFamily name,Given names,Date of birth,Passport\n{rows}");
        people(open(text.into_bytes(), Purpose::Screening, &options()).unwrap())
    };
    for heading in [
        "Master:,Bo Roe,,",
        "Port:,Split,Name of master,Bo Roe",
        "Ship: MV Tern   Master: Capt. Bo Roe   Flag: PAN,,,",
        "Master - Bo Roe,,,",
        "Master:,Bo Roe,Passengers:,0",
        "Master / Capitaine:Bo Roe,,,",
        "Skipper,,,\nBo Roe,,,",
    ] {
        assert_eq!(crew(heading)[..2], ["Bo Roe||", ANN], "{heading}");
    }
    assert_eq!(crew("Master:,Bo van Lind,,").len(), 22);
    for heading in ["Master:,Capt. Bo Lind,,", "Master,B. Lind,,"] {
        assert_eq!(crew(heading).len(), 21, "{heading}");
    }
}

#[test]
fn a_heading_with_a_remark_is_skipped_unless_the_remark_may_be_a_name() {
    let rows = |remark: &str| {
        let text = format!("Name,DOB,Passport,Desk\nAnn Lee,1970-01-22,X1234567,\nPASSENGERS,,,{remark}\n");
        screening(text).count()
    };
    assert_eq!([rows("checked"), rows("Bo Roe")], [1, 2]);
}

#[test]
fn each_person_in_a_cell_is_screened() {
    let table = screening("Name\nAnn Lee & Bo Roe\nAnn and Bo Lee\nLEE / Ann\nIvan Petrov / Иван Петров\n");
    let names =
        ["Ann Lee & Bo Roe+Ann Lee+Bo Roe", "Ann and Bo Lee+Ann Lee+Bo Lee", "LEE / Ann", "Ivan Petrov / Иван Петров"];
    assert_eq!(column(table, "name"), names);
    let row = screening("Name,DOB\nAnn Lee / Bo Roe,1970\n").read().unwrap().unwrap();
    assert!(row.problems[0].reason.contains("several people"));
}
