//! The rows of a table of travellers, for callers that send one query per row.

use std::io::Read;
use std::marker::PhantomData;

use cli_base::error::CliError;
use client::v1;
use lists::TableOptions;
use table::Input;

use crate::query::QueryOptions;
use crate::travellers::{Traveller, Travellers, refusal};

/// Row numbers are those of the data, from 1; the header is not counted.
pub struct Row {
    pub number: u64,
    /// The query, or what is wrong with the row.
    pub question: Result<RowQuery, String>,
}

/// The query for a row.
#[derive(Debug)]
pub struct RowQuery {
    pub message: v1::ScreenRequest,
    /// Values that were unusable and left out of the query.
    pub note: Option<String>,
}

pub struct Rows<R> {
    travellers: Travellers,
    input: PhantomData<R>,
}

impl<R: Read> Rows<R> {
    /// Copies the input and finds its header.
    pub fn new(input: R, options: QueryOptions) -> Result<Self, CliError> {
        let opened = Input::from_reader(input).and_then(|it| Travellers::open(&it, &TableOptions::default(), options));
        Ok(Self { travellers: opened.map_err(|error| refusal("--in", error))?, input: PhantomData })
    }

    /// The next row; none at the end. An input that ends inside quotes is an error after its last row.
    pub fn next_row(&mut self) -> Result<Option<Row>, CliError> {
        let Some(traveller) = self.travellers.read().map_err(|error| refusal("--in", error))? else {
            return self.travellers.check_end().map(|()| None);
        };
        let Traveller { number, queries, gaps, mut notes, .. } = traveller;
        if queries.len() > 1 {
            notes.push("only the first value of each field is in the query".into());
        }
        notes.extend(gaps);
        let question = match queries.into_iter().next() {
            Some(message) => Ok(RowQuery { message, note: (!notes.is_empty()).then(|| notes.join("; ")) }),
            None => Err(notes.join("; ")),
        };
        Ok(Some(Row { number, question }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONS: QueryOptions = QueryOptions { linearizable: false, limit: 10, threshold: None };

    fn all(bytes: &[u8]) -> Vec<(u64, Result<String, String>)> {
        let mut rows = Rows::new(bytes, OPTIONS).expect("header");
        let mut all = Vec::new();
        while let Ok(Some(row)) = rows.next_row() {
            let text = row.question.map(|RowQuery { message: q, note }| {
                [q.name, q.birth_date, q.nationality, q.document, note.unwrap_or_default()].join("|")
            });
            all.push((row.number, text));
        }
        all
    }

    #[test]
    fn columns_go_by_header_and_others_are_ignored() {
        let all = all(b"\xef\xbb\xbfDOB,extra,Name,nationality\n1970,x,\"Petrov, Ivan\",ru\n\n,,Bo,\n\x1a");
        assert_eq!(all, [(1, Ok("Petrov, Ivan|1970|RUS||".to_string())), (2, Ok("Bo||||".to_string()))]);
    }

    #[test]
    fn a_zone_is_a_cell_with_or_without_a_line_break() {
        let mut rows = Rows::new(&b"mrz\n\"P<UTO\nL898\"\nP<UTOL898\n"[..], OPTIONS).expect("header");
        for zone in ["P<UTO\nL898", "P<UTOL898"] {
            let row = rows.next_row().expect("reads").expect("a row");
            assert_eq!(row.question.expect("a question").message.mrz, zone);
        }
    }

    #[test]
    fn a_bad_row_says_why_and_the_rest_goes_on() {
        let long = "x".repeat(100_000);
        let text = format!("name,dob\nAl,1970-13-01\nBo\né,\n{long},\nCy,\n,1970\nDi,\"1970");
        let mut bytes = text.into_bytes();
        let at = bytes.windows(2).position(|pair| pair == [0xc3, 0xa9]).expect("there");
        bytes.splice(at..at + 2, [0xff]);
        let errors: Vec<_> = all(&bytes).into_iter().map(|(_, row)| row.err().unwrap_or_default()).collect();
        let parts = ["", "1 cells", "not UTF-8", "100000 characters", "", "needs a name", "quote is not closed"];
        assert_eq!(errors.len(), parts.len());
        for (error, part) in errors.iter().zip(parts) {
            assert!(error.contains(part) && (error.is_empty() == part.is_empty()), "{error}: {part}");
        }
    }

    #[test]
    fn an_unusable_optional_value_does_not_prevent_screening() {
        let all =
            all(b"name,dob,nationality\nAl,spring 1970,Atlantis\nBo,1970-00-00,RU\nCy,\xff,\xff\nDi,1970-13-01,RU\n");
        let notes: Vec<String> = all.iter().map(|(_, row)| row.clone().unwrap_or_else(|error| error)).collect();
        let (form, country) =
            ("screened without dob: expected YYYY", "screened without nationality: is not a known country");
        assert!(
            notes[0].starts_with("Al||||screened") && notes[0].contains(form) && notes[0].contains(country),
            "{notes:?}"
        );
        assert_eq!(notes[1], "Bo|1970|RUS||");
        assert!(
            notes[2].starts_with("Cy||||screened") && notes[2].contains(form) && notes[2].contains(country),
            "{notes:?}"
        );
        assert!(notes[3].starts_with("Di|1970-13"), "the node reports it: {notes:?}");
    }

    #[test]
    fn an_input_that_ends_inside_quotes_says_so_after_its_last_row() {
        let mut rows = Rows::new(&b"name\nAl\n\"Bo\nCy\nDi\n"[..], OPTIONS).expect("header");
        assert!(rows.next_row().expect("reads").expect("a row").question.is_ok());
        assert!(rows.next_row().expect("reads").expect("a row").question.is_err());
        let error = rows.next_row().map(|_| ()).expect_err("cut short").to_string();
        assert!(error.contains("row 2: a quote is not closed"), "{error}");
    }

    #[test]
    fn a_header_without_a_searchable_column_is_refused() {
        for header in ["", "dob,nationality\n", "name,name\n"] {
            assert!(Rows::new(header.as_bytes(), OPTIONS).is_err(), "{header}");
        }
    }
}
