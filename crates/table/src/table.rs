//! A table that is being read, row by row.

use crate::error::listed;
use crate::grid::Grid;
use crate::header::{Vocabulary, key};
use crate::limits::TABLES_MAX;
use crate::survey::Survey;
use crate::{ColumnReport, Error, Input, Kind, Options, ProblemKind, Record, Records, Row, Schema, sheets, workbook};

const PREVIEW_COLUMNS_MAX: usize = 100;

/// Yields every row that holds something, whether or not it can be used.
///
/// For screening, a file may hold several tables, on sheets of their own or one below the other. They are read as one.
pub struct Table {
    /// At least one.
    parts: Vec<Part>,
    /// The columns of all parts.
    headers: Vec<String>,
    /// Sheets that hold something and are not read.
    other_sheets: Vec<String>,
    has_several_sheets: bool,
    /// The part that `records` reads.
    current: usize,
    records: Records<Input>,
    /// Rows still to be yielded that stray quotes had merged into a cell of the previous row.
    hidden: std::vec::IntoIter<Record>,
    /// How many of the current part's heading rows have been yielded.
    heading_rows: usize,
}

struct Part {
    survey: Survey,
    /// For each of its columns, the position among the columns of all parts.
    positions: Vec<usize>,
}

impl Table {
    /// Finds the tables in the input and reads them once, so that a refusal comes before the first row.
    pub fn open(input: &Input, schema: Schema, options: &Options) -> Result<Self, Error> {
        Self::open_with(input, Vocabulary::new(schema, options)?, options)
    }

    /// Like [`Table::open`], but a column without a recognised header is interpreted from its values. The file needs no
    /// header.
    ///
    /// A caller that screens must also screen [`Row::sides`], since those columns are not reported as problems. One
    /// that stores must keep them as notes.
    pub fn open_by_content(
        input: &Input,
        schema: Schema,
        options: &Options,
        is_country: crate::IsCountry,
    ) -> Result<Self, Error> {
        let mut vocabulary = Vocabulary::new(schema, options)?;
        vocabulary.is_country = Some(is_country);
        Self::open_with(input, vocabulary, options)
    }

    fn open_with(input: &Input, vocabulary: Vocabulary, options: &Options) -> Result<Self, Error> {
        let (grids, other_sheets) = match workbook::sheets(input, options.sheet.as_deref())? {
            Some(sheets) => sheets::tables(sheets, &vocabulary, options)?,
            None => (vec![Grid::locate(input, &vocabulary, options)?], Vec::new()),
        };
        let (has_several_sheets, mut parts, mut headers) = (grids.len() > 1, Vec::new(), Vec::new());
        for grid in grids {
            let mut next = Some(grid);
            while let Some(grid) = next {
                if parts.len() == TABLES_MAX {
                    return Err(Error::TooLarge { what: "the file", limit: format!("{TABLES_MAX} tables") });
                }
                let survey;
                (survey, next) = Survey::take(grid, &vocabulary, options, parts.is_empty())?;
                parts.push(Part { positions: positions(&survey, &mut headers), survey });
            }
        }
        // Refuse a selector such as `#2` if the tables' columns differ: it would pick a different column in each.
        let mut selectors = options.columns.iter().map(|(selector, _)| selector).chain(&options.ignored);
        let is_unlike_first = |part: &&Part| part.positions.iter().enumerate().any(|(at, position)| at != *position);
        if let Some(part) = parts.iter().find(is_unlike_first).filter(|_| selectors.any(|it| it.starts_with('#'))) {
            let sheets = listed(parts.iter().filter_map(|part| part.survey.grid.sheet.as_ref()));
            let row = part.survey.grid.header.number;
            return Err(if has_several_sheets { Error::SeveralSheets(sheets) } else { Error::SecondHeader { row } });
        }
        let records = parts.first().ok_or(Error::Empty)?.survey.grid.body()?;
        let hidden = Default::default();
        Ok(Self { parts, headers, other_sheets, has_several_sheets, current: 0, records, hidden, heading_rows: 0 })
    }

    fn surveys(&self) -> impl Iterator<Item = &Survey> {
        self.parts.iter().map(|part| &part.survey)
    }

    /// How the columns were understood. The sheet and the header row are those of the first table.
    pub fn columns(&self) -> ColumnReport {
        let joined = self.surveys().map(Survey::report).reduce(|mut all, mut more| {
            more.used.retain(|column| !all.used.contains(column));
            more.unused.retain(|column| !all.unused.contains(column));
            all.used.extend(more.used);
            all.unused.extend(more.unused);
            all
        });
        joined.unwrap_or_default()
    }

    /// A line for each column that holds something, with its field and its first value. Empty if every header is the name
    /// of its field.
    pub fn preview(&self) -> Vec<String> {
        let columns =
            || self.surveys().flat_map(|it| it.columns.iter().map(|column| (column, column.reading(&it.schema))));
        if columns().all(|(column, field)| field == Some(column.label.as_str())) {
            return Vec::new();
        }
        let filled = columns().filter(|(column, _)| column.filled > 0).take(PREVIEW_COLUMNS_MAX);
        filled
            .map(|(it, field)| format!("  {:<24} {:<20} {}", it.label, field.unwrap_or("(not used)"), it.sample))
            .collect()
    }

    /// Warnings about the file and its columns. Those about a row come with the row.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.has_several_sheets {
            let mut sheets = Vec::from_iter(self.surveys().filter_map(|survey| survey.grid.sheet.as_ref()));
            sheets.dedup();
            warnings.push(format!("several sheets are read: {}", listed(sheets)));
        }
        if !self.other_sheets.is_empty() {
            let sheets = listed(&self.other_sheets);
            warnings.push(format!("sheets not read, since no table was recognised on them: {sheets}; see --sheet"));
        }
        for survey in self.surveys() {
            let sheet = self.sheet_of(survey).map(|sheet| format!("sheet `{sheet}`: ")).unwrap_or_default();
            warnings.extend(survey.warnings().into_iter().map(|warning| format!("{sheet}{warning}")));
        }
        warnings
    }

    fn sheet_of(&self, survey: &Survey) -> Option<String> {
        survey.grid.sheet.clone().filter(|_| self.has_several_sheets)
    }

    /// The header of each column as written; empty where it has none.
    pub fn headers(&self) -> Vec<String> {
        self.headers.clone()
    }

    /// Whether a column holds a field. The parts of a name count as the name.
    pub fn has(&self, name: &str) -> bool {
        self.surveys().any(|Survey { schema, columns, .. }| {
            let is_name = schema.position(Kind::Name).is_some_and(|at| schema.fields[at].name == name);
            let mut fields = columns.iter().filter_map(|column| column.field(schema));
            fields.any(|field| field.name == name || (is_name && field.kind.is_name_part()))
        })
    }

    /// The number of rows that will be yielded in all.
    pub fn row_count(&self) -> u64 {
        self.surveys().map(|survey| survey.rows).sum()
    }

    /// The field of the last column, and the number of rows in which that column is empty.
    pub fn last_column(&self) -> Option<(&'static str, u64)> {
        let survey = self.surveys().last()?;
        let column = survey.columns.last()?;
        Some((column.field(&survey.schema)?.name, survey.rows - column.filled))
    }

    /// The next row; none at the end.
    pub fn read(&mut self) -> Result<Option<Row>, Error> {
        if let Some(record) = self.hidden.next() {
            let mut row = self.row(record);
            row.report(
                ProblemKind::Doubtful,
                "row",
                "was found inside a cell of the row above; remove the stray quote",
            );
            return Ok(Some(row));
        }
        loop {
            let survey = &self.parts[self.current].survey;
            if let Some(record) = survey.heading_rows.get(self.heading_rows) {
                self.heading_rows += 1;
                return Ok(Some(self.row(record.clone())));
            }
            match self.records.read()?.filter(|record| survey.end.is_none_or(|end| record.number < end)) {
                Some(record) if survey.grid.skips(&record) || survey.is_form_row(&record) => {}
                Some(record) => {
                    self.hidden = survey.hidden_rows(&record).into_iter();
                    return Ok(Some(self.row(record)));
                }
                None => {
                    let Some(next) = self.parts.get(self.current + 1) else { return Ok(None) };
                    (self.current, self.records) = (self.current + 1, next.survey.grid.body()?);
                    self.heading_rows = 0;
                }
            }
        }
    }

    fn row(&self, record: Record) -> Row {
        let Part { survey, positions } = &self.parts[self.current];
        let mut row = Row::read(record, survey);
        row.sheet = self.sheet_of(survey);
        if self.parts.len() > 1 {
            let mut written = std::mem::replace(&mut row.cells, vec![String::new(); self.headers.len()]).into_iter();
            positions.iter().zip(written.by_ref()).for_each(|(at, cell)| row.cells[*at] = cell);
            row.cells.extend(written);
        }
        row
    }
}

/// The position of each of a table's columns among those of earlier tables. New headers are appended.
fn positions(survey: &Survey, headers: &mut Vec<String>) -> Vec<usize> {
    let mut free: std::collections::HashMap<String, Vec<usize>> = Default::default();
    headers.iter().enumerate().rev().for_each(|(at, header)| free.entry(key(header)).or_default().push(at));
    let position_of = |at: usize| {
        let header = survey.grid.header.cells.get(at).cloned().unwrap_or_default();
        free.get_mut(&key(&header)).and_then(Vec::pop).unwrap_or_else(|| {
            headers.push(header);
            headers.len() - 1
        })
    };
    (0..survey.columns.len()).map(position_of).collect()
}

impl Iterator for Table {
    type Item = Result<Row, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read().transpose()
    }
}
