//! The names of a report's rows, and their links to the cases behind them.

use model::records::report::ReportKind;
use serde_json::{Value, json};

use super::choice::with_query;
use crate::screens::records::{items, text};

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
pub fn describe(report: &mut Value, kind: ReportKind, with_links: bool) {
    let counted = match kind {
        ReportKind::Traffic => "referred",
        ReportKind::Referrals => "inspections",
        ReportKind::Lookouts => "rejected",
        _ => "",
    };
    let column = items(&report["columns"]).iter().position(|it| it["name"] == counted).unwrap_or_default();
    let [by, port, first_day, last_day] =
        ["by", "port", "first_day", "last_day"].map(|it| text(&report[it]).to_owned());
    let link = |row: &str, values: &Value| {
        let fields =
            [("by", &*by), ("port", &*port), ("first_day", &*first_day), ("last_day", &*last_day), ("row", row)];
        let has_cases = !["", "0"].contains(&text(&values[column]));
        (with_links && has_cases).then(|| with_query(&format!("/cases/behind/{kind}"), &fields))
    };
    let total_link = link("", &report["total"]).filter(|_| kind != ReportKind::Lookouts);
    report["total_link"] = json!(total_link);
    for (at, row) in report["rows"].as_array_mut().into_iter().flatten().enumerate() {
        let (key, description) = (text(&row["key"]), text(&row["description"]));
        let named = match by.as_str() {
            "lookout" => format!("Lookout {}", at + 1),
            "port" if !description.is_empty() => format!("{description} ({key})"),
            _ => name(&by, key),
        };
        let linked = link(key, &row["values"]);
        row["name"] = json!(named);
        row["link"] = json!(linked);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rows_with_cases_are_linked() {
        let mut report = json!({
            "by": "lane", "port": "0401", "last_day": "2026-03-01", "total": ["9", "2"],
            "columns": [{ "name": "crossings" }, { "name": "referred" }],
            "rows": [{ "key": "1", "values": ["4", "0"] }, { "key": "a&b", "values": ["5", "2"] }],
        });
        describe(&mut report, ReportKind::Traffic, true);
        assert_eq!(report["rows"][0]["name"], "Lane 1");
        assert!(report["rows"][0]["link"].is_null());
        assert_eq!(report["rows"][1]["link"], "/cases/behind/traffic?by=lane&port=0401&last_day=2026-03-01&row=a%26b");
        describe(&mut report, ReportKind::Traffic, false);
        assert!(report["total_link"].is_null());
    }
}
