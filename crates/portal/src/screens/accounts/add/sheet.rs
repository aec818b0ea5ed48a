//! Adds the people of a spreadsheet: upload, review, sign.

use client::rpc::{roles, users};
use client::v1;
use model::access::function::Function;
use model::access::proposal::ACCOUNTS_MAX;
use model::base::limits::PAGE_MAX;
use model::base::time::UnixMillis;
use serde::{Deserialize, Serialize};
use table::{Input, Options};

use super::{Person, Prepared, prepare, propose};
use crate::invitees::{Existing, Invitee, Sheet, SheetError, read};
use crate::screens::batch::reading::with_files;
use crate::web::{Cx, Error, Reply};

const UPLOAD: &str = "accounts/add_many.html";
const REVIEW: &str = "accounts/add_review.html";
const PURPOSE: &str = "invitees";
/// The review's form carries the rows, and must stay within the limit of a form.
const SEALED_BYTES_MAX: usize = 900_000;

/// What the review's form carries, encrypted.
#[derive(Serialize, Deserialize)]
struct Reviewed {
    prepared: Prepared,
    /// Each person's row, as a spreadsheet numbers it.
    rows: Vec<u64>,
}

#[derive(Serialize)]
struct UploadView<'a> {
    rows_max: usize,
    problems: &'a [String],
}

#[derive(Serialize)]
struct ReviewView<'a> {
    people: &'a [Person],
    rows: &'a [u64],
    sealed: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    warnings: Option<Vec<String>>,
}

fn upload_values(problems: &[String]) -> UploadView<'_> {
    UploadView { rows_max: ACCOUNTS_MAX, problems }
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(UPLOAD, upload_values(&[]))
}

pub async fn review(cx: Cx) -> Reply {
    let (error, problems) = match read_upload(&cx).await {
        Ok(Ok(sheet)) => return review_page(&cx, &sheet),
        Ok(Err(SheetError::Problems(problems))) => {
            let problems = Vec::from_iter(problems.iter().map(String::as_str).map(without_flags));
            (Error::invalid("file", "has errors, so nobody was added"), problems)
        }
        Ok(Err(error)) => (Error::invalid("file", reason(error)), Vec::new()),
        Err(error) => (error, Vec::new()),
    };
    cx.page_with_error(UPLOAD, upload_values(&problems), error)
}

async fn read_upload(cx: &Cx) -> Result<Result<Sheet, SheetError>, Error> {
    let [file] = cx.form().files.as_slice() else { return Err(Error::invalid("file", "choose one file")) };
    let (content, now) = (file.content.to_vec(), cx.now());
    let date_order = cx.form().get("date_order").parse().ok();
    let options = Options { date_order, this_year: year(now), ..Options::default() };
    let existing = if cx.may(Function::UserView) { existing(cx).await? } else { Existing::default() };
    with_files(cx, move |_| Ok(read(&Input::from(content), &options, &Invitee::default(), &existing, now))).await
}

async fn existing(cx: &Cx) -> Result<Existing, Error> {
    let page_size = PAGE_MAX as u32;
    let page = cx.send(roles::LIST, v1::ListRolesRequest { page_size, page_token: String::new() }).await?;
    let all_roles = page.next_page_token.is_empty().then(|| page.roles.into_iter().map(|role| role.id).collect());
    let (mut found, mut token) = (Existing { roles: all_roles, ..Existing::default() }, String::new());
    for _ in 0..Existing::PAGES_MAX {
        let page =
            cx.send(users::LIST, v1::ListUsersRequest { page_size, page_token: token, ..Default::default() }).await?;
        found.users.extend(page.users.into_iter().map(|account| account.user));
        token = page.next_page_token;
        if token.is_empty() {
            break;
        }
    }
    Ok(found)
}

fn year(now: UnixMillis) -> Option<i16> {
    now.rfc3339().get(..4)?.parse().ok()
}

fn review_page(cx: &Cx, sheet: &Sheet) -> Reply {
    let prepared = prepare(cx, &cx.portal.random(), sheet.invitees.iter().map(|(_, invitee)| invitee))?;
    let reviewed = Reviewed { prepared, rows: sheet.invitees.iter().map(|(row, _)| *row).collect() };
    let sealed = cx.seal(PURPOSE, &reviewed)?;
    if sealed.len() > SEALED_BYTES_MAX {
        return cx.page_with_error(UPLOAD, upload_values(&[]), Error::invalid("file", "holds too much text; split it"));
    }
    let mut values = review_values(&reviewed, &sealed);
    values.warnings = Some(sheet.warnings.iter().map(String::as_str).map(without_flags).collect());
    cx.page(REVIEW, values)
}

fn review_values<'a>(reviewed: &'a Reviewed, sealed: &'a str) -> ReviewView<'a> {
    ReviewView { people: &reviewed.prepared.people, rows: &reviewed.rows, sealed, warnings: None }
}

pub async fn submit(cx: Cx) -> Reply {
    let sealed = cx.form().get("sealed");
    let reviewed: Reviewed = cx.unseal(PURPOSE, sealed)?;
    propose(&cx, &reviewed.prepared).await.or_else(|error| {
        let error = in_row(error, &reviewed.rows);
        cx.page_with_error(REVIEW, review_values(&reviewed, sealed), error)
    })
}

/// Names the row instead of a position in the request, such as `accounts[2]`.
fn in_row(error: Error, rows: &[u64]) -> Error {
    let view = error.view();
    let located = || {
        let (index, field) = view.field()?.strip_prefix("accounts[")?.split_once("].")?;
        let row = rows.get(index.parse::<usize>().ok()?)?;
        Some(format!("row {row}: {field}: {}", view.text))
    };
    located().map_or(error, |reason| Error::invalid("file", reason))
}

/// Rewords an error of the table reader. Its advice names command-line flags, whereas a portal user must edit the file.
fn reason(error: SheetError) -> String {
    use table::Error::{DataAboveHeader, HalfNames, NoHeader, SeveralSheets, Twice, UnknownColumns, UnreadSheet};
    let SheetError::Table(error) = error else { return error.to_string() };
    match error {
        NoHeader(_) => "has no header row; it needs at least the columns user and role".into(),
        DataAboveHeader { row, header } => {
            format!("row {row} looks like data; move the header in row {header} to the top")
        }
        UnknownColumns { headers, fields } => {
            format!("remove or rename the columns {headers}; the known ones are {fields}")
        }
        Twice { field, first, second } => {
            format!("columns {first} and {second} are both read as `{field}`; remove one")
        }
        HalfNames => "has only given names or only family names; add the other column, or call this one name".into(),
        SeveralSheets(_) | UnreadSheet { .. } => "has more than one sheet with data; upload one at a time".into(),
        other => without_flags(&other.to_string()),
    }
}

fn without_flags(text: &str) -> String {
    let phrases = [
        (" or give its encoding with --encoding", ""),
        ("that --date-order gives; correct the cell or the flag", "that you chose"),
        ("; see --sheet", ""),
    ];
    let text = phrases.iter().fold(text.to_owned(), |text, (flag, words)| text.replace(flag, words));
    crate::file_errors::without_flags(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_row_of_the_file() {
        let text = |field: &str| in_row(Error::invalid(field, "is wrong"), &[2, 5]).view().text;
        assert_eq!(text("accounts[1].stations"), "row 5: stations: is wrong");
        assert_eq!([text("accounts[2].user"), text("bundle")], ["is wrong", "is wrong"]);
    }
}
