//! A management report as CSV or xlsx, for the portal and the command line.

use client::v1::ManagementReport;
use table::{OutputFormat, Value, Writer};

/// The port and period of a report, in words.
pub fn scope(ManagementReport { port, first_day, last_day, by, .. }: &ManagementReport) -> String {
    let port = if port.is_empty() { "All ports".into() } else { format!("Port {port}") };
    let clock = if ["hour", "lane"].contains(&by.as_str()) { "local time" } else { "UTC" };
    format!("{port}, {} to {last_day} ({clock})", if first_day.is_empty() { "up" } else { first_day.as_str() })
}

/// The heading of the column of keys.
pub fn key_title(report: &ManagementReport) -> String {
    let mut letters = report.by.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

/// One rectangular table. Its last row is the total, whose remarks say what was counted and whether that was everything.
pub fn write(report: &ManagementReport, format: OutputFormat) -> Result<Vec<u8>, table::Error> {
    let mut columns = vec![(key_title(report), 22), ("Description".to_owned(), 28)];
    columns.extend(report.columns.iter().map(|it| (it.title.clone(), it.title.len().clamp(8, 40) as u16 + 4)));
    columns.push(("Remarks".into(), 80));
    let mut writer = Writer::new(Vec::new(), format, &columns)?;
    let mut push = |key: &str, description: &str, values: &[String], remarks: &str| {
        let values = values.iter().map(|value| value.parse().map_or(Value::Text(value), Value::Number));
        writer
            .push([Value::Text(key), Value::Text(description)].into_iter().chain(values).chain([Value::Text(remarks)]))
    };
    let (total, flag) = if report.incomplete.is_empty() { ("Total", "") } else { ("Total (incomplete)", "Incomplete") };
    for row in &report.rows {
        push(&row.key, &row.description, &row.values, flag)?;
    }
    push(total, "", &report.total, &remarks(report))?;
    writer.finish()
}

fn remarks(report: &ManagementReport) -> String {
    let ManagementReport { title, notes, incomplete, level, owners, at, audit, .. } = report;
    let mut all = incomplete.clone();
    all.push(format!("{title}. {}, as of {at}.", scope(report)));
    all.extend_from_slice(notes);
    all.push("For official use only.".into());
    all.extend((!level.is_empty()).then(|| format!("Access level {level}, owned by {}.", owners.join(", "))));
    all.extend(audit.as_ref().map(|audit| format!("Audit receipt {}", audit.receipt)));
    all.join(" ")
}

#[cfg(test)]
mod tests {
    use client::v1::{ReportColumn, ReportRow};

    use super::*;

    #[test]
    fn a_file_keeps_text_as_text_and_says_that_it_is_incomplete() {
        let report = ManagementReport {
            by: "port".into(),
            columns: vec![ReportColumn { title: "Crossings".into(), ..Default::default() }],
            rows: vec![ReportRow { key: "0401".into(), description: "=1+1".into(), values: vec!["7".into()] }],
            total: vec!["7".into()],
            incomplete: vec!["Time ran out.".into()],
            ..Default::default()
        };
        let text = String::from_utf8(write(&report, OutputFormat::Csv).expect("writes")).expect("UTF-8");
        let start = "\u{feff}Port,Description,Crossings,Remarks\n0401,'=1+1,7,Incomplete\nTotal (incomplete),,7,\"Time ran out.";
        assert!(text.starts_with(start), "{text}");
    }
}
