//! Fuzz targets that mutate valid inputs. As tests they run for a second each; `BOLERO_RANDOM_TEST_TIME_MS` sets another time.

use super::workbooks::{pack, sample, unpack};
use super::*;

const TEXTS: [&str; 4] = [
    "CREW\n6. No,7. Name / Nom,Date of birth,,,Date and place of birth\n,,Day,Month,Year,\n1,Al & Bo Lee,2,1,1970,2 Jan 70 Oslo\n2,,,,,\nName,Passport\nCy,X1\n",
    "name,dob,document,remarks\r\n\"Lee, Ann\",1970-01-02,X1234567;5.3E+11,\"a\n\"\"b\"\"\"\r\nBo,2 Jan 70,N/A,\r\n",
    "Export\n\nSurname;First Name;Born;Document;Number;x\nMüller;Zoë;23.11.1985;Passport;0088;\"\n王;伟;31374;ID;1.0;\"\n",
    "name\tat\tstatus\tAlias 1\nAl\t1/31/2024 8:14 PM\tLost.\tA|B\n\t\t\t\n",
];
const CELLS: [&str; 6] = [
    "02/01/1970",
    "19700102",
    "2nd März 1970",
    "2024-03-01T08:14:00+01:00",
    "c. 1970;25570",
    "X1234567, passport:5.3E+11",
];
const PIECES: [&str; 16] =
    ["\"", ",", ";", "\n", "\r", "\t", " ", "0", "9", "99999999999", "-", ":", "é", "王", "\u{feff}", "\0"];

/// Applies up to eight edits, each described by four bytes.
pub fn mutated(valid: &[u8], script: &[u8]) -> Vec<u8> {
    let mut bytes = valid.to_vec();
    for edit in script.chunks_exact(4).take(1 + script.last().map_or(0, |last| usize::from(last % 8))) {
        let (at, argument) =
            (usize::from(u16::from_le_bytes([edit[1], edit[2]])) % (bytes.len() + 1), usize::from(edit[3]));
        let end = |length: usize| (at + length).min(bytes.len());
        let (range, new) = match edit[0] % 16 {
            0 => (at..bytes.len(), Vec::new()),
            1..=3 => (at..end(argument % 8), Vec::new()),
            4..=6 => (at..at, bytes[at..end(argument)].to_vec()),
            7..=9 => (at..end(1), vec![edit[3]]),
            _ => (at..at, PIECES[argument % PIECES.len()].into()),
        };
        bytes.splice(range, new);
    }
    bytes
}

/// Checks that the input is either refused or yields exactly `row_count` rows in order, and that no message contains a
/// control character.
pub fn check(bytes: &[u8], choice: u8) {
    let purpose = if choice < 64 { Purpose::Storing } else { Purpose::Screening };
    let message = match open(bytes, purpose, &options()) {
        Err(error) => error.to_string(),
        Ok(table) => {
            let (count, message) = (table.row_count(), table.columns().to_string() + &table.warnings().concat());
            let rows: Vec<Row> = table.map(Result::unwrap).collect();
            assert_eq!(rows.len() as u64, count);
            assert!(rows.chunk_by(|a, b| a.sheet == b.sheet).all(|rows| rows.is_sorted_by_key(|row| row.number)));
            message
        }
    };
    assert!(!message.contains(char::is_control), "{message:?}");
}

#[test]
fn records_agree_with_the_csv_crate() {
    bolero::check!().for_each(|script: &[u8]| {
        let text = format!("x,{}", String::from_utf8_lossy(&mutated(TEXTS[0].as_bytes(), script)));
        let ours =
            Records::with_encoding(text.as_bytes(), b',', Some(Encoding::UTF_8)).unwrap().map(|row| row.unwrap().cells);
        let theirs = csv::ReaderBuilder::new().has_headers(false).flexible(true).from_reader(text.as_bytes());
        let theirs = theirs.into_records().map(|row| row.unwrap().iter().map(str::to_string).collect::<Vec<_>>());
        let holds_something = |cells: &Vec<String>| !cells.join(",").replace('\x1a', "").trim().is_empty();
        assert!(ours.filter(holds_something).eq(theirs.filter(holds_something)), "{text:?}");
    });
}

#[test]
fn delimited_text() {
    bolero::check!().for_each(|script: &[u8]| {
        let [text, encoding, purpose, script @ ..] = script else { return };
        let text = TEXTS[usize::from(*text) % TEXTS.len()];
        let valid = match encoding % 4 {
            0 => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            1 => encoding_rs::WINDOWS_1252.encode(text).0.into_owned(),
            _ => text.into(),
        };
        check(&mutated(&valid, script), *purpose);
    });
}

#[test]
fn cells() {
    bolero::check!().for_each(|script: &[u8]| {
        let mut text = String::from("name,surname,dob,at,document,status,other\n");
        for cell in CELLS {
            let cell = String::from_utf8_lossy(&mutated(cell.as_bytes(), script)).replace('"', "\"\"");
            text += &(vec![format!("\"{cell}\""); 7].join(",") + "\n");
        }
        check(text.as_bytes(), u8::MAX);
    });
}

#[test]
fn workbook() {
    let mut parts = unpack(&sample().save_to_buffer().unwrap());
    parts.retain(|(name, _)| !name.contains("theme") && !name.contains("docProps"));
    bolero::check!().for_each(|script: &[u8]| {
        let [part, purpose, script @ ..] = script else { return };
        // Parts are mostly edited before packing, so that their checksums hold.
        let (mut edited, at) = (parts.clone(), usize::from(*part) % (parts.len() + 1));
        match edited.get_mut(at) {
            Some((_, bytes)) => *bytes = mutated(bytes, script),
            None => return check(&mutated(&pack(&parts), script), *purpose),
        }
        check(&pack(&edited), *purpose);
    });
}
