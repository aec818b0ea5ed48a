//! The rows of a report while they are counted, and their final order.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::{Counts, Figure, Grouping, Query};
use crate::base::ids::{AgencyId, PortId};
use crate::records::case::Day;
use crate::records::record::{AccessLevel, RecordHeader};

const ROWS_MAX: usize = 2_000;
/// Each listed lookout counts towards the reader's daily quota.
const LOOKOUTS_MAX: usize = 100;

/// A report that is being counted. It applies no access rule: give it only what the reader may see.
#[derive(Debug)]
pub struct Sheet {
    pub query: Query,
    pub(super) table: Table,
    pub(super) rows: BTreeMap<String, Counts>,
    /// The ids of the lookouts with a confirmed match.
    pub(super) confirmed: BTreeSet<String>,
}

/// A finished report.
#[derive(Debug, Default)]
pub struct Table {
    pub rows: Vec<(String, Counts)>,
    /// How many more rows there are. The total includes them.
    pub omitted: usize,
    pub total: Counts,
    /// The highest access level and the owning agencies of the records that were counted.
    pub level: Option<AccessLevel>,
    pub owners: BTreeSet<AgencyId>,
}

/// The values that decide in which row a record is counted.
pub(super) struct Position<'a> {
    pub header: &'a RecordHeader,
    pub port: &'a PortId,
    pub day: Day,
    /// The row's key if the report is grouped by anything other than port, day or month.
    pub category: &'a str,
}

impl Table {
    /// Includes a counted record's access level and owner in those of the report.
    pub(super) fn mark(&mut self, header: &RecordHeader) {
        self.level = self.level.max(Some(header.level));
        if !self.owners.contains(&header.owner) {
            self.owners.insert(header.owner.clone());
        }
    }
}

impl Sheet {
    /// A report with nothing counted.
    pub fn new(query: Query) -> Self {
        Self { query, table: Table::default(), rows: BTreeMap::new(), confirmed: BTreeSet::new() }
    }

    /// The row of a position; None outside the query's port and period.
    pub(super) fn row(&mut self, at: &Position<'_>) -> Option<&mut Counts> {
        if !self.query.covers(at.port, at.day) {
            return None;
        }
        self.table.mark(at.header);
        let other = || if self.query.by == Grouping::Port { at.port.as_str() } else { at.category }.to_owned();
        let key = self.period(at.day).unwrap_or_else(other);
        Some(self.rows.entry(key).or_default())
    }

    /// Counts in a row and in the total.
    pub(super) fn count(&mut self, at: &Position<'_>, count: impl Fn(&mut Counts)) {
        if let Some(row) = self.row(at) {
            count(row);
            count(&mut self.table.total);
        }
    }

    fn period(&self, day: Day) -> Option<String> {
        match self.query.by {
            Grouping::Day => Some(day.to_string()),
            Grouping::Month => Some(day.to_string().chars().take("YYYY-MM".len()).collect()),
            _ => None,
        }
    }

    /// Orders the rows by key, and lookouts by their false matches. A day or month without records has a row too.
    pub fn finish(mut self) -> Table {
        let (Query { kind, by, first, last, .. }, earliest) = (self.query.clone(), self.rows.keys().next().cloned());
        for day in first.0..=last.0 {
            let Some(key) = self.period(Day(day)) else { break };
            if first.0 > 0 || earliest.as_ref().is_some_and(|earliest| key > *earliest) {
                self.rows.entry(key).or_default();
            }
        }
        let (mut table, mut rows) = (self.table, Vec::from_iter(self.rows));
        if by == Grouping::Lookout {
            rows.retain(|(id, counts)| counts.sum(Figure::Rejected) > 0 && !self.confirmed.contains(id));
            rows.sort_by_key(|(_, counts)| Reverse(counts.sum(Figure::Rejected)));
            table.total = Counts::default();
            for figure in kind.figures() {
                table.total.add(*figure, rows.iter().map(|(_, counts)| counts.sum(*figure)).sum::<u64>());
            }
        }
        let most = if by == Grouping::Lookout { LOOKOUTS_MAX } else { ROWS_MAX };
        let omitted = rows.len().saturating_sub(most);
        rows.truncate(most);
        Table { rows, omitted, ..table }
    }
}
