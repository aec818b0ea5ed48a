//! Seeded properties: a table written in any dialect reads back as the same rows.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::*;

#[derive(Debug, Clone)]
struct Dialect {
    delimiter: &'static str,
    line_ends: Vec<&'static str>,
    encoding: &'static str,
    byte_order_mark: bool,
    quotes_all: bool,
    final_line_end: bool,
}

prop_compose! {
    fn dialect(encodings: &'static [&'static str])(
        delimiter in select(&[",", ";", "\t", "|"][..]),
        line_ends in vec(select(&["\n", "\r\n", "\r"][..]), 1..3),
        encoding in select(encodings),
        (byte_order_mark, quotes_all, final_line_end) in any::<(bool, bool, bool)>(),
    ) -> Dialect {
        Dialect { delimiter, line_ends, encoding, byte_order_mark, quotes_all, final_line_end }
    }
}

impl Dialect {
    fn write(&self, rows: &[Vec<String>]) -> Vec<u8> {
        if self.encoding == "xlsx" {
            let mut workbook = rust_xlsxwriter::Workbook::new();
            workbook.add_worksheet().write_row_matrix(0, 0, rows).unwrap();
            return workbook.save_to_buffer().unwrap();
        }
        let quoted = |cell: &String| match self.quotes_all
            || cell.contains(self.delimiter)
            || cell.contains(['"', '\r', '\n'])
        {
            true => format!("\"{}\"", cell.replace('"', "\"\"")),
            false => cell.clone(),
        };
        let mut text = String::from(if self.byte_order_mark && self.encoding != "1252" { "\u{feff}" } else { "" });
        for (at, row) in rows.iter().enumerate() {
            text += &row.iter().map(quoted).collect::<Vec<_>>().join(self.delimiter);
            if self.final_line_end || at + 1 < rows.len() {
                text += self.line_ends[at % self.line_ends.len()];
            }
        }
        match self.encoding {
            "16le" => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            "16be" => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            "1252" => encoding_rs::WINDOWS_1252.encode(&text).0.into_owned(),
            _ => text.into_bytes(),
        }
    }
}

const WORD: &str = "[B-DÉÖ][a-z]{2}[éüñø']?[a-z]{1,4}";
const HEADERS: [[&str; 5]; 3] = [
    ["given_name", "family_name", "dob", "document", "remarks"],
    ["First Name", "SURNAME ", "Date of Birth", "Passport No.", "Remarks"],
    ["Prénom", "Nom", "Date de naissance", "N° de passeport", "REMARKS"],
];
const DATES: &[&str] = &["%F", "%d/%m/%Y", "%-m/%-d/%Y", "%d.%m.%y", "%Y%m%d", "%-d %b %Y", "%B %d, %Y", "%F 00:00:00"];

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default() })]

    #[test]
    fn any_cells_read_back(dialect in dialect(&["8", "16le", "16be"]), rows in vec(vec("[a ,;|\t\"\r\né王😀]{0,6}", 2..5), 1..8)) {
        let bytes = Dialect { byte_order_mark: true, ..dialect.clone() }.write(&rows);
        let read: Vec<Record> = Records::new(&bytes[..], dialect.delimiter.as_bytes()[0]).unwrap().map(Result::unwrap).collect();
        prop_assert_eq!(read.last().map(|last| (last.number, last.ended)), Some((rows.len() as u64, dialect.final_line_end)));
        prop_assert_eq!(read.into_iter().map(|row| row.cells).collect::<Vec<_>>(), rows);
    }

    #[test]
    fn people_read_back_from_any_layout(
        dialect in dialect(&["8", "16le", "16be", "1252", "xlsx"]),
        people in vec((WORD, WORD, (1940..2000_i16, 1..=12_i8, 1..=28_i8), "(0[A-Z][0-9]{6})?", "a[a ,;|\"\t]{0,9}z", any::<bool>()), 1..8),
        header in select(&HEADERS[..]),
        order in Just((0..6).collect::<Vec<usize>>()).prop_shuffle(),
        spelling in select(DATES),
        placeholder in select(&["", "N/A", "-", "unknown"][..]),
        titles in 0..3_usize,
    ) {
        // The sixth column is empty.
        let arranged = |cells: [&str; 5]| order.iter().map(|at| cells.get(*at).unwrap_or(&"").to_string()).collect();
        let mut rows = vec![vec!["Export, 4 March; final".to_string()]; titles];
        rows.push(arranged(header));
        let mut expected = Vec::new();
        for (at, (given, family, (year, month, day), number, remarks, gap)) in people.iter().enumerate() {
            // The last row settles the order of day and month.
            let date = jiff::civil::date(*year, *month, if at + 1 == people.len() { 28 } else { *day });
            let written = jiff::fmt::strtime::format(spelling, date).unwrap();
            rows.push(arranged([given, family, &written, if number.is_empty() { placeholder } else { number }, remarks]));
            rows.extend(gap.then(|| arranged([""; 5])));
            expected.push([format!("{given} {family}"), date.to_string(), number.clone(), remarks.clone()]);
        }
        let read: Vec<Row> = open(dialect.write(&rows), Purpose::Storing, &options())?.map(Result::unwrap).collect();
        prop_assert!(read.iter().all(|row| row.fault.is_none() && row.problems.is_empty()), "{read:?}");
        let values = |row: &Row| ["name", "dob", "document", "remarks"].map(|field| row.values(field).join("+"));
        prop_assert_eq!(read.iter().map(values).collect::<Vec<_>>(), expected);
    }
}
