//! `lookout get`, `lookout list`, `lookout history`.

use cli_base::error::CliError;
use cli_base::output::Form;
use client::{ClientError, v1};
use model::access::function::Function;
use model::base::limits::{PAGE_DEFAULT, PAGE_MAX};
use model::base::time::UnixMillis;
use model::records::life::Stage;
use serde::Serialize;

use super::edits::edit_of;
use crate::context::Globals;
use crate::view::lookout_edit::Edit;
use crate::view::past::Past;
use crate::view::record::{Page, Record, Versions};

/// Flags of `lookout get`.
#[derive(Debug, clap::Args)]
pub struct Get {
    /// The lookout's id.
    pub id: String,
    /// An earlier version [default: the newest].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub version: u64,
}

/// Flags of `lookout list`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  portcullis lookout list --source ofac-sdn --page-size 20\n  \
                        portcullis lookout list --state provisional   (what awaits approval)\n  \
                        portcullis lookout list --state approved --due-within 30d\n  \
                        portcullis lookout list --all --output json   (one record a line)")]
pub struct List {
    /// Only those of this source list.
    #[arg(long, value_name = "S", default_value = "", hide_default_value = true)]
    pub source: String,
    /// Records per page.
    #[arg(long, value_name = "N", default_value_t = PAGE_DEFAULT as u32, value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub page_size: u32,
    /// Token from the previous page.
    #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
    pub page_token: String,
    /// Stream all pages, one record per line.
    #[arg(long)]
    pub all: bool,
    /// Include removed records.
    #[arg(long)]
    pub removed: bool,
    /// Only lookouts in this state: draft, provisional, approved, expired, off or removed.
    #[arg(long, value_name = "STAGE", value_parser = stage)]
    pub state: Option<Stage>,
    /// Only lookouts that expire from primary within this period, such as 7d, 12h or 90m.
    #[arg(long, value_name = "SPAN", value_parser = seconds)]
    pub due_within: Option<u64>,
    /// Only candidates for removal: satisfied, expired or with a pending removal request.
    #[arg(long)]
    pub proposed_removal: bool,
}

fn stage(text: &str) -> Result<Stage, String> {
    Stage::from_code(text).ok_or_else(|| {
        let codes: Vec<&str> = Stage::ALL.iter().map(|stage| stage.code()).collect();
        format!("use one of {}", codes.join(", "))
    })
}

/// Parses a duration into seconds.
fn seconds(text: &str) -> Result<u64, String> {
    let wrong = || "expected a number of days, hours or minutes, such as 7d, 12h or 90m".to_string();
    let units = [("d", 86_400), ("h", 3_600), ("m", 60)];
    let (number, unit) = units
        .into_iter()
        .find_map(|(unit, unit_seconds)| Some((text.strip_suffix(unit)?, unit_seconds)))
        .ok_or_else(wrong)?;
    let seconds = number.parse::<u64>().ok().and_then(|number| number.checked_mul(unit));
    seconds.filter(|seconds| *seconds > 0).ok_or_else(wrong)
}

/// Flags of `lookout history` and `record subject history`.
#[derive(Debug, clap::Args)]
pub struct History {
    /// The record's id.
    pub id: String,
    #[command(flatten)]
    pub page: VersionPage,
    /// Stream all pages, one version per line.
    #[arg(long)]
    pub all: bool,
    /// The record as it was at that time, and who changed what since: YYYY-MM-DD, or RFC 3339. JSON:
    /// {"at","then","since":[{"version","at","by","fields":[{"field","was","is"}]}]}.
    #[arg(long, value_name = "TIME", conflicts_with_all = ["all", "before_version"])]
    pub at: Option<String>,
}

/// Which versions of a record are shown.
#[derive(Debug, clap::Args)]
pub struct VersionPage {
    /// Versions per page.
    #[arg(long, value_name = "N", default_value_t = PAGE_DEFAULT as u32, value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub page_size: u32,
    /// Only versions before this one.
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub before_version: u64,
}

/// Prints one lookout.
pub async fn get(globals: &Globals, args: Get) -> Result<(), CliError> {
    let Get { id, version } = args;
    let client = globals.client_for(Function::RecordView)?;
    let record = Record::from(client.get_lookout(v1::GetLookoutRequest { id, version }).await?);
    globals.output.show(&record, Record::to_text)?;
    // Also show any pending edit. Errors are ignored: the lookout has already been printed, and a node of an earlier
    // release does not know this call.
    if version == 0
        && record.head.version > 1
        && globals.output.form() == Form::Text
        && let Ok(Some(edit)) = edit_of(&client, &record.head.id).await
    {
        globals.output.show(&edit, Edit::to_text)?;
    }
    Ok(())
}

/// Lists a page, or all.
pub async fn list(globals: &Globals, args: List) -> Result<(), CliError> {
    let List { source, page_size, page_token, all, removed, state, due_within, proposed_removal } = args;
    let client = globals.client_for(Function::RecordList)?;
    let page_size = if all { PAGE_MAX as u32 } else { page_size };
    let stage = state.map(|stage| stage.to_string()).unwrap_or_default();
    let due_within_s = due_within.unwrap_or_default();
    let mut message =
        v1::ListLookoutsRequest { source, page_size, page_token, removed, stage, due_within_s, proposed_removal };
    loop {
        let page = Page::from(client.list_lookouts(message.clone()).await?);
        if !all {
            return globals.output.show(&page, Page::to_text);
        }
        for record in &page.lookouts {
            globals.output.show(record, Record::to_line)?;
        }
        match page.next_page_token {
            Some(token) => message.page_token = token,
            None => return Ok(()),
        }
    }
}

/// A page of versions, or all.
pub async fn history(globals: &Globals, args: History) -> Result<(), CliError> {
    let client = globals.client_for(Function::RecordHistory)?;
    let read = async |message| {
        let v1::HistoryResponse { versions, next_before_version, audit } = client.history(message).await?;
        Ok(Versions::new(versions, next_before_version, audit))
    };
    show_versions(globals, args, read, Record::to_text).await
}

/// Reads a page of versions of a record of any kind and shows it, or all of them.
pub async fn show_versions<T: Serialize>(
    globals: &Globals,
    args: History,
    read: impl AsyncFn(v1::HistoryRequest) -> Result<Versions<T>, ClientError>,
    text: impl Fn(&T) -> String,
) -> Result<(), CliError> {
    let History { id, page: VersionPage { page_size, before_version }, all, at } = args;
    let mut past = at.map(|at| UnixMillis::read("--at", &at).map(Past::at)).transpose()?;
    let mut message = v1::HistoryRequest { id, page_size, before_version };
    loop {
        let page = read(message.clone()).await?;
        if let Some(past) = &mut past {
            let is_reached = past.go_back(page.versions)?;
            let Some(before) = page.next_before_version.filter(|_| !is_reached) else {
                return globals.output.show(past, |past| past.to_text(&text));
            };
            message.before_version = before;
            continue;
        }
        if !all {
            return globals.output.show(&page, |page| page.to_text(&text, " (or --all)"));
        }
        for version in &page.versions {
            globals.output.show(version, &text)?;
        }
        match page.next_before_version {
            Some(before) => message.before_version = before,
            None => return Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_is_a_number_and_its_unit() {
        assert_eq!((seconds("7d"), seconds("12h"), seconds("90m")), (Ok(604_800), Ok(43_200), Ok(5_400)));
        for wrong in
            ["", "7", "d", "0d", "-1d", "7 d", "7w", "1.5h", "99999999999999999999d", "9999999999999999d", "7ä"]
        {
            assert!(seconds(wrong).is_err(), "{wrong}");
        }
    }
}
