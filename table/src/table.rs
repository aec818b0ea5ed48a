//! A table that is being read, row by row.

use crate::grid::Grid;
use crate::header::Vocabulary;
use crate::survey::Survey;
use crate::{ColumnReport, Error, Input, Kind, Options, ProblemKind, Record, Records, Row, Schema};

/// Yields every row that holds something, whether or not it can be used.
pub struct Table {
    survey: Survey,
    records: Records<Input>,
    /// Rows that a cell of the last row swallowed.
    hidden: std::vec::IntoIter<Record>,
}

impl Table {
    /// Finds the table in the input and reads it once, so that a refusal comes before the first row.
    pub fn open(input: &Input, schema: Schema, options: &Options) -> Result<Self, Error> {
        let vocabulary = Vocabulary::new(schema, options)?;
        let survey = Survey::take(Grid::locate(input, &vocabulary, options)?, &vocabulary, options)?;
        Ok(Self { records: survey.grid.body()?, survey, hidden: Vec::new().into_iter() })
    }

    /// How the columns were understood.
    pub fn columns(&self) -> ColumnReport {
        self.survey.report()
    }

    /// Warnings about the file and its columns. Those about a row come with the row.
    pub fn warnings(&self) -> Vec<String> {
        self.survey.warnings()
    }

    /// The header of each column as written; empty where it has none.
    pub fn headers(&self) -> Vec<String> {
        let mut headers = self.survey.grid.header.cells.clone();
        headers.resize(self.survey.columns.len(), String::new());
        headers
    }

    /// Whether a column holds a field. The parts of a name count as the name.
    pub fn has(&self, name: &str) -> bool {
        let Survey { schema, columns, .. } = &self.survey;
        let is_name = schema.position(Kind::Name).is_some_and(|at| schema.fields[at].name == name);
        let mut fields = columns.iter().filter_map(|column| column.field(schema));
        fields.any(|field| field.name == name || (is_name && field.kind.is_name_part()))
    }

    /// The number of rows that will be yielded in all.
    pub fn row_count(&self) -> u64 {
        self.survey.rows
    }

    /// The field of the last column, and the number of rows in which that column is empty.
    pub fn last_column(&self) -> Option<(&'static str, u64)> {
        let column = self.survey.columns.last()?;
        Some((column.field(&self.survey.schema)?.name, self.survey.rows - column.filled))
    }

    /// The next row; none at the end.
    pub fn read(&mut self) -> Result<Option<Row>, Error> {
        if let Some(record) = self.hidden.next() {
            let mut row = Row::read(record, &self.survey);
            row.report(
                ProblemKind::Doubtful,
                "row",
                "was found inside a cell of the row above; remove the stray quote",
            );
            return Ok(Some(row));
        }
        while let Some(record) = self.records.read()? {
            if !self.survey.grid.skips(&record) {
                self.hidden = self.survey.hidden_rows(&record).into_iter();
                return Ok(Some(Row::read(record, &self.survey)));
            }
        }
        Ok(None)
    }
}

impl Iterator for Table {
    type Item = Result<Row, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read().transpose()
    }
}
