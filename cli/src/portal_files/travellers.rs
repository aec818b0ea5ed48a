//! The steps of `portcullis batch`, one at a time: read, screen, report.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use batch::outcome::{Outcome, RowResult};
use batch::query::QueryOptions;
use batch::report::Sheet;
use batch::screening::{self, Screened};
use batch::travellers::{HITS_DEFAULT, SCHEMA, Traveller, Travellers};
use client::{Client, v1};
use portal::file_errors::{internal, refusal, unusable, without_flags};
use portal::files::{self, COLUMNS_MAX, Description, FileError, Layout, ROWS_MAX, ReportRow};
use prost::Message;
use table::{Input, OutputFormat};

use super::columns::{self, shortened};

const QUERY_OPTIONS: QueryOptions = QueryOptions { linearizable: false, limit: HITS_DEFAULT, threshold: None };
/// The maximum total size of cells and queries. A small workbook can unpack to much more.
const TEXT_BYTES_MAX: usize = 16 << 20;
const TOO_LARGE: &str = "split the file, or use `portcullis batch`";

fn open(input: &Input, layout: &Layout) -> Result<Travellers, FileError> {
    let travellers = Travellers::open(input, &columns::options(layout)?, QUERY_OPTIONS).map_err(refusal)?;
    columns::check_width(&travellers.table)?;
    match travellers.table.row_count() {
        0 => Err(unusable("the file has a header but no rows")),
        1..=ROWS_MAX => Ok(travellers),
        rows => Err(unusable(format!("the file has {rows} rows and the portal takes {ROWS_MAX}; {TOO_LARGE}"))),
    }
}

pub fn describe(input: &Input, layout: &Layout) -> Description {
    let opened = open(input, layout);
    let warnings = opened.iter().flat_map(Travellers::warnings).map(|text| without_flags(&text)).collect();
    Description {
        warnings,
        ..columns::describe(input, SCHEMA.fields, layout, lists::open_by_content, opened.map(|it| it.table))
    }
}

pub fn read(input: &Input, layout: &Layout) -> Result<files::Travellers, FileError> {
    let display = |cells: &[String]| cells.iter().take(COLUMNS_MAX).map(|cell| shortened(cell)).collect();
    let (mut travellers, mut rows, mut bytes) = (open(input, layout)?, Vec::new(), 0);
    // A row's warning is not kept, since its `gaps` (the reasons why it is not fully checked) say the same.
    while let Some(Traveller { number, file_row, cells, queries, columns, particulars, gaps, notes, .. }) =
        travellers.read().map_err(refusal)?
    {
        // A stored query is `QUERY[.PARTICULARS][ COLUMN]`, with the first two in base64; see `decode`.
        let encode = |(at, query): (usize, &v1::ScreenRequest)| {
            let column = columns.get(&at).map(|column| format!(" {column}")).unwrap_or_default();
            let person = particulars.get(&at).map(|it| format!(".{}", STANDARD.encode(it.encode_to_vec())));
            let person = person.unwrap_or_default();
            format!("{}{person}{column}", STANDARD.encode(query.encode_to_vec()))
        };
        let queries: Vec<String> = queries.iter().enumerate().map(encode).collect();
        bytes += [&cells, &queries, &gaps, &notes].into_iter().flatten().map(String::len).sum::<usize>();
        if bytes > TEXT_BYTES_MAX {
            return Err(unusable(format!("the rows take more than {} MiB; {TOO_LARGE}", TEXT_BYTES_MAX >> 20)));
        }
        rows.push(files::Traveller { number, file_row, cells: display(&cells), queries, gaps, notes });
    }
    let warnings = travellers.warnings().into_iter().chain(travellers.check_end().err().map(|error| error.to_string()));
    let warnings = warnings.map(|text| without_flags(&text)).collect();
    Ok(files::Travellers { headers: display(&travellers.table.headers()), warnings, rows })
}

pub async fn screen(client: Client, rows: Vec<files::Traveller>) -> Result<Vec<files::Screened>, FileError> {
    let travellers = rows.into_iter().map(decode).collect::<Result<_, _>>()?;
    // Inspection lanes take priority.
    screening::screen(&client.giving_way(), travellers).await.into_iter().map(|row| judge(row?)).collect()
}

fn decode(row: files::Traveller) -> Result<Traveller, FileError> {
    let files::Traveller { number, file_row, cells, queries, gaps, notes } = row;
    let mut traveller = Traveller { number, file_row, cells, gaps, notes, ..Traveller::default() };
    for (at, text) in queries.iter().enumerate() {
        let mut encoded = text.as_str();
        if let Some((rest, column)) = encoded.split_once(' ') {
            traveller.columns.insert(at, column.to_string());
            encoded = rest;
        }
        if let Some((rest, particulars)) = encoded.split_once('.') {
            traveller.particulars.insert(at, message(particulars)?);
            encoded = rest;
        }
        traveller.queries.push(message(encoded)?);
    }
    Ok(traveller)
}

fn message<M: Message + Default>(encoded: &str) -> Result<M, FileError> {
    M::decode(&*STANDARD.decode(encoded).map_err(internal)?).map_err(internal)
}

fn judge(Screened { traveller, mut line, receipts, .. }: Screened) -> Result<files::Screened, FileError> {
    // Drop the word matches: they are the largest part of an answer, and neither the page nor the report shows them.
    let matches = line.view.hits.iter_mut().chain(&mut line.view.possible);
    matches.flat_map(|hit| &mut hit.explanation).for_each(|it| it.words.clear());
    let mut answer = serde_json::to_value(&line).map_err(internal)?;
    answer["receipts"] = receipts.into();
    let verdict = RowResult::parse(&answer.to_string())?;
    Ok(files::Screened {
        number: traveller.number,
        file_row: traveller.file_row,
        name: traveller.queries.into_iter().next().map(|query| query.name).unwrap_or_default(),
        cells: traveller.cells,
        outcome: match verdict.outcome() {
            Outcome::Hit => files::Outcome::Hit,
            Outcome::Possible => files::Outcome::Possible,
            Outcome::Clear => files::Outcome::Clear,
            Outcome::NotChecked => files::Outcome::NotChecked,
        },
        gaps: verdict.gaps().as_deref().map(without_flags),
        notes: verdict.notes(),
        matches: verdict.matches().map(|it| (it.id.clone(), it.name.clone())).collect(),
        has_reported_document: verdict.document_state.is_some(),
        answer,
    })
}

pub fn report(
    input: &Input,
    layout: &Layout,
    rows: Vec<ReportRow>,
    format: OutputFormat,
) -> Result<Vec<u8>, FileError> {
    // The portal may have been upgraded since the screening, and its reader may now find different rows in the same
    // file.
    let differs = || unusable("the results no longer fit the rows of the file; screen it again");
    let table = open(input, layout)?.table;
    if table.row_count() != rows.len() as u64 {
        return Err(differs());
    }
    let mut sheet =
        Sheet::new(Vec::new(), format, &table, &[("Decision", 16), ("Decision notes", 60)]).map_err(refusal)?;
    for (row, result) in table.zip(rows) {
        let row = row.map_err(refusal)?;
        let (verdict, extra) = match &result {
            ReportRow::Answered { file_row, .. } if *file_row != row.number => return Err(differs()),
            ReportRow::Answered { answer, decision, notes, .. } => {
                (RowResult::parse(answer)?, [*decision, notes.as_str()])
            }
            ReportRow::Missing(reason) => (RowResult::unanswered(reason), ["", ""]),
        };
        sheet.push(&row.cells, &verdict, false, &extra).map_err(refusal)?;
    }
    sheet.finish().map_err(refusal)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn input(text: &str) -> Input {
        text.as_bytes().to_vec().into()
    }

    #[test]
    fn an_ambiguous_file_shows_its_columns_and_a_layout_settles_it() {
        let columns = [(1, files::IGNORE.into()), (2, "name".into())].into();
        let layout = Layout { columns, header_row: "1".into(), ..Layout::default() };
        for (text, sample) in [("name,name\nAl Bo,Cy Di\n", "Cy Di"), ("x;y\n1;2\n", "2")] {
            let before = describe(&input(text), &Layout::default());
            assert!(before.problem.is_some_and(|problem| !problem.contains("--")), "{text}");
            assert_eq!(before.columns[1].samples, [sample]);
            let after = describe(&input(text), &layout);
            let used: Vec<bool> = after.columns.iter().map(|column| column.used.is_some()).collect();
            assert_eq!((after.problem, used), (None, vec![false, true]));
        }
    }

    #[test]
    fn a_stored_query_keeps_its_column() {
        let mut rows = read(&input("Customer,Agent name\nAl Bo,Cy Di\n"), &Layout::default()).expect("reads").rows;
        let traveller = decode(rows.remove(0)).expect("decodes");
        assert_eq!((traveller.queries[1].name.as_str(), traveller.columns[&1].as_str()), ("Cy Di", "Agent name"));
    }

    #[test]
    fn a_stored_query_keeps_its_sex_and_place_of_birth() {
        let file = input("Name,A.k.a.,Sex,Birthplace\nAl Bo,Al Di,M,St. Gallen\n");
        let traveller = decode(read(&file, &Layout::default()).expect("reads").rows.remove(0)).expect("decodes");
        let expected = v1::Particulars { sex: "male".into(), birth_places: vec!["St. Gallen".into()] };
        assert_eq!((&traveller.particulars[&1], traveller.columns[&1].as_str()), (&expected, "A.k.a."));
    }

    #[test]
    fn a_report_needs_an_entry_for_each_row_and_a_missing_answer_is_not_clear() {
        let write = |rows| report(&input("name\nAl Bo\n"), &Layout::default(), rows, OutputFormat::Csv);
        assert!(write(Vec::new()).is_err());
        let bytes = write(vec![ReportRow::Missing("unfinished")]).expect("writes");
        assert!(String::from_utf8_lossy(&bytes).contains("Al Bo,not checked,"));
    }
}
