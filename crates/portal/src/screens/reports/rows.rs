//! The names of a report's rows, and their links to the cases behind them.

use client::v1;
use model::records::report::ReportKind;
use serde::Serialize;

use super::choice::with_query;

#[derive(Serialize)]
pub struct Row {
    #[serde(flatten)]
    pub counts: v1::ReportRow,
    pub name: String,
    pub link: Option<String>,
}

#[derive(Serialize)]
pub struct Table {
    pub rows: Vec<Row>,
    total_link: Option<String>,
}

/// A row's key in words.
pub fn name(by: &str, key: &str) -> String {
    match (by, key) {
        (_, "") => String::new(),
        ("lookout", _) => "One lookout".into(),
        ("lane", "secondary") => "Secondary".into(),
        ("lane", lane) if lane != "not-shown" => format!("Lane {lane}"),
        ("hour" | "day" | "month" | "port" | "class", _) => key.into(),
        _ => {
            let mut letters = key.chars().map(|it| if it == '-' { ' ' } else { it });
            letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
        }
    }
}

/// Gives each row a `name`. Rows that count cases get a `link`, and so does the total.
pub fn describe(report: &v1::ManagementReport, kind: ReportKind, with_links: bool) -> Table {
    let counted = match kind {
        ReportKind::Traffic => "referred",
        ReportKind::Referrals => "inspections",
        ReportKind::Lookouts => "rejected",
        _ => "",
    };
    let column = report.columns.iter().position(|it| it.name == counted).unwrap_or_default();
    let [by, port, first_day, last_day] =
        [&report.by, &report.port, &report.first_day, &report.last_day].map(String::as_str);
    let link = |row: &str, values: &[String]| {
        let fields = [("by", by), ("port", port), ("first_day", first_day), ("last_day", last_day), ("row", row)];
        let has_cases = values.get(column).is_some_and(|count| !["", "0"].contains(&count.as_str()));
        (with_links && has_cases).then(|| with_query(&format!("/cases/behind/{kind}"), &fields))
    };
    let rows = report.rows.iter().enumerate().map(|(at, row)| {
        let name = match by {
            "lookout" => format!("Lookout {}", at + 1),
            "port" if !row.description.is_empty() => format!("{} ({})", row.description, row.key),
            _ => name(by, &row.key),
        };
        Row { counts: row.clone(), name, link: link(&row.key, &row.values) }
    });
    Table { rows: rows.collect(), total_link: link("", &report.total).filter(|_| kind != ReportKind::Lookouts) }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_rows_with_cases_are_linked() {
        let report = json!({
            "by": "lane", "port": "0401", "last_day": "2026-03-01", "total": ["9", "2"],
            "columns": [{ "name": "crossings" }, { "name": "referred" }],
            "rows": [{ "key": "1", "values": ["4", "0"] }, { "key": "a&b", "values": ["5", "2"] }],
        });
        let report: v1::ManagementReport = serde_json::from_value(report).expect("a report");
        let rows = describe(&report, ReportKind::Traffic, true).rows;
        assert_eq!(rows[0].name, "Lane 1");
        assert!(rows[0].link.is_none());
        let link = "/cases/behind/traffic?by=lane&port=0401&last_day=2026-03-01&row=a%26b";
        assert_eq!(rows[1].link.as_deref(), Some(link));
        assert!(describe(&report, ReportKind::Traffic, false).total_link.is_none());
    }
}
