//! Reading and writing workbooks, and writing CSV.

use std::io::{Cursor, Read, Write};

use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};

use super::*;

/// A sheet of notes, and a table with typed and merged cells that starts at B3.
pub fn sample() -> Workbook {
    let mut workbook = Workbook::new();
    workbook.add_worksheet().set_name("Notes").unwrap().write(0, 0, "Read me").unwrap();
    let sheet = workbook.add_worksheet().set_name("People").unwrap();
    sheet.write_row(2, 1, ["Surname", "First name", "DOB", "Passport"]).unwrap();
    sheet.merge_range(3, 1, 4, 1, "Lee", &Format::new()).unwrap();
    sheet.write_column(3, 2, ["Ann", "Bo"]).unwrap();
    let date = ExcelDateTime::from_ymd(1970, 1, 2).unwrap();
    sheet.write_with_format(3, 3, &date, &Format::new().set_num_format("mm/dd/yy")).unwrap();
    sheet.write_column(3, 4, [533_401_372_991.0, 1.234_567_890_123_456e17]).unwrap();
    workbook
}

pub fn unpack(workbook: &[u8]) -> Vec<(String, Vec<u8>)> {
    let mut archive = zip::ZipArchive::new(Cursor::new(workbook)).unwrap();
    let part = |index| {
        let (mut part, mut bytes) = (archive.by_index(index).ok()?, Vec::new());
        part.read_to_end(&mut bytes).unwrap();
        Some((part.name().unwrap().into_owned(), bytes))
    };
    (0..).map_while(part).collect()
}

pub fn pack(parts: &[(String, Vec<u8>)]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in parts {
        let stored = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        archive.start_file(name.as_str(), stored).unwrap();
        archive.write_all(bytes).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

fn edited(from: &str, to: &str) -> Vec<u8> {
    let mut parts = unpack(&sample().save_to_buffer().unwrap());
    parts.iter_mut().for_each(|(_, bytes)| *bytes = String::from_utf8_lossy(bytes).replace(from, to).into_bytes());
    pack(&parts)
}

#[test]
fn typed_and_merged_cells_are_read_with_their_row_numbers() {
    let table = screening(sample().save_to_buffer().unwrap());
    assert!(table.warnings()[0].contains("`Notes`"));
    let rows: Vec<Row> = table.map(Result::unwrap).collect();
    let first = ["name", "dob", "document"].map(|field| rows[0].values(field).concat());
    assert_eq!(first, ["Ann Lee", "1970-01-02", "533401372991"]);
    assert_eq!((rows[1].number, rows[1].values("name")[0].as_str()), (5, "Bo Lee"));
    assert_eq!(rows[1].problems[0].kind, ProblemKind::Destroyed);
}

#[test]
fn a_formula_without_a_result_is_not_an_empty_cell() {
    let row = screening(edited("<v>533401372991</v>", "<f>A1</f><v></v>")).read().unwrap().unwrap();
    assert!(row.problems[0].reason.contains("formula without a result"));
}

#[test]
fn a_formula_result_of_zero_counts_as_missing() {
    for formula in ["<f>A1</f><v>0</v>", "<f>A1</f><v>0.0</v>"] {
        let row = screening(edited("<v>533401372991</v>", formula)).read().unwrap().unwrap();
        assert!(row.problems[0].reason.contains("formula without a result"));
    }
    assert_eq!(screening("name,dob\n0,1970\n").read().unwrap().unwrap().problems[0].kind, ProblemKind::Unreadable);
}

#[test]
fn numbers_are_read_as_their_format_shows_them() {
    let mut workbook = Workbook::new();
    let sheet = workbook.add_worksheet().write(0, 0, "Passport").unwrap();
    for (row, code) in (1..).zip(["000000000", "000000000", "\"P\"00\\-0000", "#,##0.00", "General", "000"]) {
        sheet.write_with_format(row, 0, 1_234_567, &Format::new().set_num_format(code)).unwrap();
    }
    let numbers = column(screening(workbook.save_to_buffer().unwrap()), "document");
    assert_eq!(numbers, ["001234567", "001234567", "P123-4567", "1234567", "1234567", "1234567"]);
}

#[test]
fn a_day_count_follows_the_system_of_its_workbook() {
    let mut workbook = Workbook::new();
    workbook.add_worksheet().write_row(0, 0, ["Name", "DOB"]).unwrap().write_row(1, 0, ["Al", "24108"]).unwrap();
    let mut parts = unpack(&workbook.save_to_buffer().unwrap());
    assert_eq!(column(screening(pack(&parts)), "dob"), ["1966-01-01"]);
    for (_, bytes) in &mut parts {
        *bytes = String::from_utf8_lossy(bytes).replace("<workbookPr", "<workbookPr date1904=\"1\"").into_bytes();
    }
    assert_eq!(column(screening(pack(&parts)), "dob"), ["1970-01-02"]);
}

#[test]
fn of_two_tables_one_must_be_chosen_for_storing() {
    let mut workbook = sample();
    workbook.add_worksheet().set_name("Crew").unwrap().write_column(0, 0, ["Name", "Cy Roe"]).unwrap();
    let bytes = workbook.save_to_buffer().unwrap();
    assert!(refusal(&bytes).contains("`People`, `Crew`; choose one with --sheet"));
    for sheet in ["crew", "3"] {
        let chosen = Options { sheet: Some(sheet.into()), ..options() };
        assert_eq!(column(open(&bytes, Purpose::Storing, &chosen).unwrap(), "name"), ["Cy Roe"]);
    }
}

#[test]
fn a_damaged_or_oversized_workbook_is_refused() {
    let whole = sample().save_to_buffer().unwrap();
    assert!(refusal(&whole[..whole.len() / 2]).contains("damaged"));
    assert!(refusal(edited("r=\"E5\"", "r=\"E99999999\"")).contains("damaged"));
    let size = whole.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap() + 24;
    for (declared, part) in [(2_u32 << 30, "1024 MiB"), (100 << 20, "200 times"), (10, "damaged")] {
        let mut bytes = whole.clone();
        bytes[size..size + 4].copy_from_slice(&declared.to_le_bytes());
        assert!(refusal(&bytes).contains(part), "{}", refusal(&bytes));
    }
}

#[test]
fn written_text_stays_text() {
    let long = "x".repeat(40_000);
    let texts = ["=1+1", " @a", "a;=b", "007", "\u{1b}[2J", &long];
    for (format, expected) in [
        (OutputFormat::Csv, ["'=1+1", "' @a", "a;'=b", "007", "\\u{1b}[2J"]),
        (OutputFormat::Xlsx, ["=1+1", " @a", "a;=b", "007", "\\u{1b}[2J"]),
    ] {
        let mut writer = Writer::new(Vec::new(), format, &[("name".into(), 9), ("x".into(), 9)]).unwrap();
        texts.iter().for_each(|text| writer.push([Value::Text(text), Value::Number(0.5)]).unwrap());
        let read: Vec<String> = screening(writer.finish().unwrap()).map(|row| row.unwrap().cells.remove(0)).collect();
        assert_eq!(read[..5], expected);
        assert!(read[5].ends_with("x [shortened]"));
    }
}
