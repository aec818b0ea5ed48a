//! The first pass over a table: settles what depends on whole columns, in constant memory.

use crate::columns::Column;
use crate::error::{listed, shown};
use crate::grid::Grid;
use crate::header::{Certainty, Vocabulary, filled, key};
use crate::master::Master;
use crate::{
    ColumnReport, Encoding, Error, Kind, Options, Purpose, Record, Schema, UnusedColumn, UsedColumn, cell, unused,
};

/// What is known about a table before its first row is yielded.
pub(crate) struct Survey {
    pub(crate) schema: Schema,
    pub(crate) options: Options,
    pub(crate) grid: Grid,
    pub(crate) columns: Vec<Column>,
    pub(crate) rows: u64,
    encoding: Encoding,
    /// The row at which the next table begins.
    pub(crate) end: Option<u64>,
    /// The count of a form's preprinted rows, which are skipped, and the row number of the first.
    form_rows: (u64, u64),
    /// Extra rows to screen: a ship's master (captain) who is named only above the header, and the header itself if it
    /// may be data.
    pub(crate) heading_rows: Vec<Record>,
    /// Present if columns are also read by their content.
    pub(crate) is_country: Option<crate::IsCountry>,
}

impl Survey {
    /// Surveys a table, and finds the one that follows it in the same sheet or text.
    pub(crate) fn take(
        grid: Grid,
        vocabulary: &Vocabulary,
        options: &Options,
        is_first: bool,
    ) -> Result<(Self, Option<Grid>), Error> {
        let (columns, mut records) = (crate::columns::map(&grid, vocabulary, options, is_first)?, grid.body()?);
        let (schema, options, encoding) = (vocabulary.schema, options.clone(), Encoding::UTF_8);
        let mut masters = Master::in_heading(&grid, &columns, &schema);
        let (form_rows, heading_rows, is_country) = ((0, 0), Vec::new(), vocabulary.is_country);
        let mut survey =
            Self { schema, options, grid, columns, rows: 0, encoding, end: None, form_rows, heading_rows, is_country };
        let mut next = None;
        while let Some(record) = records.read()? {
            if survey.grid.skips(&record) {
                continue;
            }
            if is_header(&record, vocabulary) || survey.is_header_with_moved_names(&record, vocabulary) {
                if schema.purpose == Purpose::Storing {
                    return Err(Error::SecondHeader { row: record.number });
                }
                survey.end = Some(record.number);
                next = Some(survey.grid.below(record, vocabulary)?);
                break;
            }
            if survey.is_form_row(&record) {
                let (count, first) = survey.form_rows;
                survey.form_rows = (count + 1, if count == 0 { record.number } else { first });
                continue;
            }
            masters.retain(|master| !master.is_in(&record));
            survey.add(&record);
            survey.hidden_rows(&record).iter().for_each(|hidden| survey.add(hidden));
        }
        survey.encoding = records.encoding();
        if schema.purpose == Purpose::Storing {
            if let Some(master) = masters.first() {
                return Err(Error::DataAboveHeader { row: master.row.number, header: survey.grid.header.number });
            }
            if let Some(is_country) = is_country {
                survey.keep_notes(vocabulary, is_country);
            }
            survey.refuse_doubt()?;
        }
        masters.iter().for_each(|master| survey.add(&master.row));
        survey.heading_rows = masters.into_iter().map(|master| master.row).collect();
        if schema.purpose == Purpose::Screening && is_country.is_some() {
            survey.settle_sides();
            if survey.grid.is_header_doubtful {
                survey.rows += 1;
                survey.heading_rows.push(survey.grid.header.clone());
            }
        }
        Ok((survey, next))
    }

    /// Whether a row is a header such as `Cabin,Name`, with one known field in another column than before.
    fn is_header_with_moved_names(&self, record: &Record, vocabulary: &Vocabulary) -> bool {
        let cells = || record.cells.iter().enumerate().filter(|(_, text)| !cell::trim(text).is_empty());
        let is_name_header = |text: &str| {
            ["name", "names", "full name", "surname"].iter().any(|header| header.eq_ignore_ascii_case(cell::trim(text)))
        };
        let is_heading = |text: &str| is_name_header(text) || unused::is_about_other_things(text) || key(text) == "no";
        let has_names =
            |at: usize| self.columns.get(at).and_then(|it| it.field(&self.schema)).is_some_and(|it| it.kind.is_name());
        cells().any(|(at, text)| text.len() < 12 && !has_names(at) && is_name_header(text))
            && cells()
                .all(|(_, text)| is_heading(text) && !text.trim().contains(' ') || vocabulary.recognise(text).is_some())
    }

    fn add(&mut self, record: &Record) {
        self.rows += 1;
        if !self.has_right_width(record) {
            return;
        }
        let extra_columns = self.columns.len()..record.cells.len();
        self.columns.extend(extra_columns.map(|at| Column::new(at, "", &self.options, self.grid.epoch)));
        for (column, text) in self.columns.iter_mut().zip(&record.cells) {
            column.filled += u64::from(!cell::trim(text).is_empty());
            if column.sample.is_empty() {
                column.sample = shown(cell::trim(text));
            }
            match column.field(&self.schema) {
                Some(field) if field.kind.is_date() => {
                    for value in cell::values(&column.text(text, &record.cells), field) {
                        column.dates.add(record.number, &value, field.kind, &self.options);
                    }
                }
                None if !column.ignored => {
                    column.looks.add(cell::trim(text));
                    if self.is_country.is_some() && !column.looks.harmless && crate::date::is_date(text) {
                        column.dates.add(record.number, text, Kind::BirthDate, &self.options);
                    }
                }
                _ => {}
            }
        }
    }

    /// Whether a row has as many cells as the header, apart from trailing empty headers. In delimited text a different
    /// count may mean that values are in the wrong columns; in a sheet any count is right.
    pub(crate) fn has_right_width(&self, record: &Record) -> bool {
        let header = &self.grid.header;
        let is_spare = |missing: &[String]| missing.iter().all(|cell| header.number > 0 && cell.trim().is_empty());
        self.grid.sheet.is_some() || header.cells.get(record.cells.len()..).is_some_and(is_spare)
    }

    /// The rows that stray quotes have merged into a cell of this row. Only screening recovers them.
    pub(crate) fn hidden_rows(&self, record: &Record) -> Vec<Record> {
        let is_wanted = self.schema.purpose == Purpose::Screening && record.flaw != Some(crate::Flaw::OpenQuote);
        let host = record.cells.iter().position(|cell| is_wanted && self.grid.holds_rows(cell));
        host.map(|at| self.grid.swallowed(record, at)).unwrap_or_default()
    }

    fn refuse_doubt(&self) -> Result<(), Error> {
        let unknown = self.columns.iter().filter(|it| it.is_unused() && it.filled > 0);
        let headers = listed(unknown.map(|column| &column.label));
        if !headers.is_empty() {
            return Err(Error::UnknownColumns { headers, fields: self.schema.names() });
        }
        if self.has_half_names() {
            return Err(Error::HalfNames);
        }
        match self.columns.iter().find_map(|column| Some((column, self.ambiguous_row(column)?))) {
            Some((column, row)) => Err(Error::AmbiguousDates { header: column.label.clone(), row }),
            None => Ok(()),
        }
    }

    fn ambiguous_row(&self, column: &Column) -> Option<u64> {
        column.dates.ambiguous_row().filter(|_| self.options.date_order.is_none() && column.field.is_some())
    }

    pub(crate) fn has(&self, kind: Kind) -> bool {
        self.columns.iter().any(|column| column.field(&self.schema).is_some_and(|field| field.kind == kind))
    }

    /// Whether the table has given names but no family names, or the reverse.
    pub(crate) fn has_half_names(&self) -> bool {
        !self.has(Kind::Name) && self.has(Kind::GivenName) != self.has(Kind::FamilyName)
    }

    pub(crate) fn report(&self) -> ColumnReport {
        let mut report = ColumnReport {
            sheet: self.grid.sheet.clone(),
            delimiter: self.grid.delimiter(),
            encoding: self.grid.sheet.is_none().then(|| self.encoding.to_string()),
            header_row: self.grid.header.number,
            ..ColumnReport::default()
        };
        for (at, column) in self.columns.iter().enumerate() {
            let header = column.label.clone();
            match column.reading(&self.schema) {
                Some(field) => {
                    let is_date = column.field(&self.schema).is_some_and(|field| field.kind.is_date());
                    let date_order = self.options.date_order.or(column.dates.order()).filter(|_| is_date);
                    report.used.push(UsedColumn { header, field, date_order });
                }
                None if column.filled == 0 && header == format!("#{}", at + 1) => {}
                None => report.unused.push(UnusedColumn { header, looks_like: column.looks.suspicion() }),
            }
        }
        report
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if let (count @ 1.., first) = self.form_rows {
            warnings.push(format!("rows skipped as headings or unused lines of a form: {count}, from row {first}"));
        }
        for Record { number, .. } in &self.heading_rows {
            let text = match *number == self.grid.header.number {
                true => "is read as the header, and is screened too in case it is not; see --header-row",
                false => "the master is not in the crew table, and is screened by name alone",
            };
            warnings.push(format!("row {number}: {text}"));
        }
        if self.grid.is_header_doubtful && self.schema.purpose == Purpose::Storing {
            let number = self.grid.header.number;
            warnings.push(format!("row {number}: is read as the header and is not stored; see --header-row"));
        }
        for column in &self.columns {
            let mut warn = |text: &str| warnings.push(format!("column `{}`: {text}", column.label));
            if let Some(suspicion) = column.looks.suspicion().filter(|_| column.is_unused()) {
                warn(&suspicion.reason());
            }
            if column.side == Some(crate::SideKind::Note) {
                warn(&crate::notes::warning(column));
            }
            if self.ambiguous_row(column).is_some() {
                warn("the order of day and month is ambiguous, so each reading is screened; see --date-order");
            }
            if column.dates.has_serials {
                warn("numbers of five digits are read as spreadsheet dates");
            }
            if column.dates.looks_swapped() && column.field.is_some() {
                warn("a spreadsheet converted only some dates and may have swapped their day and month; check them");
            }
        }
        warnings
    }
}

/// Whether a row below the header consists mostly of headers, one of them for a name.
fn is_header(record: &Record, vocabulary: &Vocabulary) -> bool {
    let has_digits = |cell: &String| crate::phrase::unnumbered(cell).bytes().any(|byte| byte.is_ascii_digit());
    let is_value = |cell: &String| !cell.is_empty() && !cell.contains(char::is_alphabetic) && cell != "#";
    if record.cells.len() < 2 || record.cells.iter().any(|cell| is_value(cell) || has_digits(cell)) {
        return false;
    }
    let found = record.cells.iter().filter_map(|cell| vocabulary.recognise(cell));
    let kinds: Vec<Kind> =
        found.filter(|it| it.0 != Certainty::Vague).map(|it| vocabulary.schema.fields[it.1].kind).collect();
    kinds.len() > 1 && (kinds.len() > 3 || 2 * kinds.len() > filled(record)) && kinds.iter().any(|kind| kind.is_name())
}
