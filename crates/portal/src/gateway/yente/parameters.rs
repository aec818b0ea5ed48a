//! The query string. Unknown parameters are ignored, as in yente.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

use crate::gateway::problem::Problem;

const LIMIT_MAX: usize = 500;

pub struct Parameters(pub Vec<(String, String)>);

impl Parameters {
    /// The values that are not blank.
    pub fn all(&self, name: &str) -> BTreeSet<&str> {
        self.0
            .iter()
            .filter(|(key, _)| key == name)
            .map(|(_, value)| value.trim())
            .filter(|it| !it.is_empty())
            .collect()
    }

    pub fn one(&self, name: &str) -> Result<Option<&str>, Problem> {
        match self.all(name) {
            values if values.len() > 1 => Err(Problem::invalid(format!("{name}: give one value"))),
            values => Ok(values.first().copied()),
        }
    }

    pub fn number<T>(&self, name: &str, range: RangeInclusive<T>) -> Result<Option<T>, Problem>
    where
        T: FromStr + PartialOrd + Display,
    {
        let invalid = || Problem::invalid(format!("{name}: expected {} to {}", range.start(), range.end()));
        self.one(name)?.map(|text| text.parse().ok().filter(|it| range.contains(it)).ok_or_else(invalid)).transpose()
    }

    pub fn limit(&self, default: usize) -> Result<usize, Problem> {
        Ok(self.number("limit", 1..=LIMIT_MAX)?.unwrap_or(default))
    }
}
