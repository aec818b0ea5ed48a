//! Budgets: the daily limits on the number of distinct records that a user may see.

use batch::answer::AuditRef;
use client::v1;
use serde::Serialize;
use serde_json::Value;

use super::{Stamp, line};

/// The budgets in force.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct InForce {
    /// The cluster's JSON, left untyped because it may have fields that this program does not know.
    pub budgets: Value,
    pub version: u64,
    pub put: Option<Stamp>,
    pub audit: Option<AuditRef>,
}

impl From<v1::BudgetsRecord> for InForce {
    fn from(message: v1::BudgetsRecord) -> Self {
        let v1::BudgetsRecord { budgets, put, version, audit } = message;
        let budgets = serde_json::from_str(&budgets).unwrap_or_default();
        Self { budgets, version, put: put.map(Stamp::from), audit: audit.map(AuditRef::from) }
    }
}

impl InForce {
    /// A line for each budget.
    pub fn to_text(&self) -> String {
        let mut text = match &self.put {
            None => "Built-in defaults. Distinct records per day:\n".to_string(),
            Some(put) => format!("Version {}, {}. Distinct records per day:\n", self.version, put.to_text()),
        };
        for (field, budget) in self.budgets.as_object().into_iter().flatten() {
            match budget.as_object() {
                None => line(&mut text, field, budget.to_string()),
                Some(by_name) => by_name
                    .iter()
                    .for_each(|(name, budget)| line(&mut text, &format!("{field} {name}"), budget.to_string())),
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_quota_has_a_line_and_the_author_is_shown() {
        let budgets = r#"{"desk":2000,"roles":{"steward":20000},"agencies":{}}"#.to_string();
        let put = v1::StampRecord { by: "head".into(), at: "2026-12-01T00:00:00.000Z".into() };
        let record = v1::BudgetsRecord { budgets, put: Some(put), version: 3, audit: None };
        let expected = "\
Version 3, 2026-12-01T00:00:00.000Z by head. Distinct records per day:
  desk             2000
  roles steward    20000
";
        assert_eq!(InForce::from(record.clone()).to_text(), expected);
        let built_in = InForce::from(v1::BudgetsRecord { put: None, version: 0, ..record });
        assert!(built_in.to_text().starts_with("Built-in defaults"));
    }
}
