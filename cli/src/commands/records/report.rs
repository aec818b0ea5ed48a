//! `report`: a management report as text, JSON, CSV or xlsx.

use std::path::PathBuf;

use batch::answer::AuditRef;
use clap::builder::{PossibleValue, PossibleValuesParser};
use cli_base::error::CliError;
use cli_base::files::replace_secret;
use cli_base::output::note;
use cli_base::text::optional;
use client::v1;
use model::access::function::Function;
use model::records::report::ReportKind;
use portal::report_file;
use serde_json::{Map, Value, json};
use table::OutputFormat;

use crate::context::Globals;
use crate::view::columns;

/// Flags of `report`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// The report.
    #[arg(value_parser = reports())]
    pub report: String,
    /// Only this port [default: all].
    #[arg(long, value_name = "PORT")]
    pub port: Option<String>,
    /// YYYY-MM-DD in UTC [default: a period of 30 days; no limit for overstays and redress].
    #[arg(long, alias = "from", value_name = "DAY")]
    pub first_day: Option<String>,
    /// The last day that is included [default: today].
    #[arg(long, value_name = "DAY")]
    pub last_day: Option<String>,
    /// One row for each port, day or month; or mode, disposition (traffic), referral (referrals, waits), item
    /// (seizures), class (overstays), script (false-matches), request (redress).
    #[arg(long, value_name = "GROUPING")]
    pub by: Option<String>,
    /// Also save it as a .csv or .xlsx file, replacing any file of that name.
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

const HELP: &str = r#"Examples:
  portcullis report traffic --by day --port 2404
  portcullis report seizures --first-day 2026-11-01 --last-day 2026-11-30 --out november.xlsx
It counts only records that you may see. A report that was cut short is marked, and the exit code is 1.
JSON: {"report","title","port","first_day","last_day","by","rows":[{"key","description",FIGURE...}],"total":{FIGURE...},
"notes","incomplete","level","owners","at","audit"}."#;

fn reports() -> PossibleValuesParser {
    PossibleValuesParser::new(ReportKind::ALL.iter().map(|kind| PossibleValue::new(kind.code()).help(kind.title())))
}

/// Runs the command.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { report, port, first_day, last_day, by, out } = args;
    let format = out.as_deref().and_then(OutputFormat::of);
    let saved_as = match format {
        Some(OutputFormat::Csv) => "csv",
        Some(OutputFormat::Xlsx) => "xlsx",
        None if out.is_some() => return Err(CliError::flag("--out", "must end in .csv or .xlsx")),
        None => "",
    };
    let function =
        if report == ReportKind::Redress.code() { Function::RedressCase } else { Function::ManagementReport };
    let [port, first_day, last_day, by] = [port, first_day, last_day, by].map(Option::unwrap_or_default);
    let request = v1::ManagementReportRequest { report, port, first_day, last_day, by, saved_as: saved_as.into() };
    let report = globals.client_for(function)?.management_report(request).await?;
    if let Some((path, format)) = out.zip(format) {
        let file = report_file::write(&report, format).map_err(|error| CliError::Failed(error.to_string()))?;
        replace_secret(&path, &file)?;
        note(format!("Saved {}", path.display()));
    }
    globals.output.show(&document(&report), |_| text(&report))?;
    if report.incomplete.is_empty() { Ok(()) } else { Err(CliError::Failed("the report is incomplete".into())) }
}

fn document(report: &v1::ManagementReport) -> Value {
    let figures = |values: &[String]| -> Map<String, Value> {
        let numbers = values.iter().map(|value| value.parse().map_or(Value::Null, Value::Number));
        report.columns.iter().map(|column| column.name.clone()).zip(numbers).collect()
    };
    let row = |row: &v1::ReportRow| {
        let mut fields = figures(&row.values);
        fields.insert("key".into(), json!(row.key));
        fields.insert("description".into(), json!(optional(row.description.clone())));
        fields
    };
    json!({
        "report": report.report, "title": report.title, "port": optional(report.port.clone()),
        "first_day": optional(report.first_day.clone()), "last_day": report.last_day, "by": report.by,
        "rows": Vec::from_iter(report.rows.iter().map(row)), "total": figures(&report.total),
        "notes": report.notes, "incomplete": report.incomplete, "level": optional(report.level.clone()),
        "owners": report.owners, "at": report.at, "audit": report.audit.clone().map(AuditRef::from),
    })
}

fn text(report: &v1::ManagementReport) -> String {
    let line = |label: String, values: &[String]| -> Vec<String> {
        let cells = values.iter().zip(&report.columns).zip(&report.total).map(|((value, column), total)| {
            let width = column.title.len().max(total.len());
            format!("{:>width$}", if value.is_empty() { "-" } else { value.as_str() })
        });
        std::iter::once(label).chain(cells).collect()
    };
    let titles: Vec<String> = report.columns.iter().map(|column| column.title.clone()).collect();
    let mut rows = vec![line(report_file::key_title(report), &titles)];
    rows.extend(report.rows.iter().map(|row| line(format!("{} {}", row.key, row.description), &row.values)));
    rows.push(line("Total".into(), &report.total));
    let mut parts = vec![format!("{}. {}", report.title, report_file::scope(report))];
    parts.extend(report.incomplete.iter().map(|reason| format!("INCOMPLETE: {reason}")));
    parts.push(format!("\n{}", columns(&[], rows)));
    parts.extend(report.notes.iter().map(|note| textwrap::fill(note, 80)));
    parts.join("\n")
}
