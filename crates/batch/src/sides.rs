//! Queries for a row's side columns, such as other names and uncertain dates. They are sent in addition to the row's
//! own queries, so they can add a match but never hide one.

use table::{Row, SideKind};

use crate::query::{QueryInput, QueryOptions};
use crate::travellers::{Traveller, add};

/// The maximum number of queries for the other names and numbers of one row.
const PARTY_QUERIES_MAX: usize = 64;
/// The maximum number of queries that add an uncertain date or country to a name of one row.
const DETAIL_QUERIES_MAX: usize = 16;

impl Traveller {
    /// Adds the queries for the side values, and notes the columns of the aliases.
    pub(crate) fn add_sides(&mut self, row: &Row, options: QueryOptions) {
        let of = |kind: SideKind| row.sides().iter().filter(move |side| side.kind == kind);
        for alias in of(SideKind::Alias).filter(|alias| !row.values("name").contains(&alias.value)) {
            let alias_queries = self.queries.iter().enumerate().filter(|(_, query)| query.name == alias.value);
            self.columns.extend(alias_queries.map(|(at, _)| (at, alias.column.clone())));
        }
        for (count, side) in of(SideKind::Name).chain(of(SideKind::Number)).enumerate() {
            if count == PARTY_QUERIES_MAX {
                let limit = format!("has more than {PARTY_QUERIES_MAX} other names and numbers");
                self.gaps.push(format!("row: {limit}; ignore the columns that hold none"));
                break;
            }
            let value = Some(side.value.clone());
            let message = if side.kind == SideKind::Name {
                QueryInput { name: value, ..QueryInput::default() }.to_message(options)
            } else {
                let document = QueryInput { document: value.clone(), ..QueryInput::default() };
                let any = QueryInput { plate: value.clone(), registration: value, ..document.clone() };
                any.to_message(options).or_else(|_| document.to_message(options))
            };
            match message {
                Ok(message) if self.queries.contains(&message) => {}
                Ok(message) => {
                    self.columns.insert(self.queries.len(), side.column.clone());
                    self.queries.push(message);
                }
                Err(error) => add(&mut self.gaps, format!("column `{}`: {error}", side.column)),
            }
        }
        self.add_details(row, options);
    }

    /// Adds queries with an uncertain date or country, which can turn a weak name match into a hit. An invalid value is
    /// ignored, since the cell then holds something else.
    fn add_details(&mut self, row: &Row, options: QueryOptions) {
        let mut inputs = Vec::new();
        for name in row.values("name").iter().take(DETAIL_QUERIES_MAX) {
            let base = QueryInput {
                name: Some(name.clone()),
                dob: row.values("dob").first().cloned(),
                ..QueryInput::default()
            };
            inputs.extend(row.sides().iter().filter_map(|side| match side.kind {
                SideKind::Date if base.dob.is_none() => {
                    Some(QueryInput { dob: Some(side.value.clone()), ..base.clone() })
                }
                SideKind::Country if row.values("nationality").is_empty() => {
                    Some(QueryInput { nationality: Some(side.value.clone()), ..base.clone() })
                }
                _ => None,
            }));
        }
        let is_unreadable = |input: &QueryInput| input.clone().usable().1.iter().any(|invalid| invalid.field == "dob");
        if row.values("dob").is_empty() && inputs.iter().any(is_unreadable) {
            self.notes.push("screened without a possible birth date that cannot be read".into());
        }
        let mut messages = inputs.iter().filter_map(|input| input.to_message(options).ok());
        for message in messages.by_ref().take(DETAIL_QUERIES_MAX) {
            add(&mut self.queries, message);
        }
        if messages.next().is_some() {
            self.notes.push(format!("only {DETAIL_QUERIES_MAX} of its uncertain dates and countries were tried"));
        }
    }
}
