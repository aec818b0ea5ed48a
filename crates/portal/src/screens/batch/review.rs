//! The results of a job, and the decisions about its matches.

use axum::http::StatusCode;
use serde_json::json;

use super::job::{Job, encode, is_conflict};
use super::reading;
use super::results::{Counts, Decision, Filter, NOTE_CHARS_MAX, decision_text, records};
use super::screening::locate;
use crate::web::{Cx, Error, Reply};

const PAGE_ROWS: usize = 20;
/// Of a decision, while other tabs write to the same job.
const ATTEMPTS: usize = 3;

pub async fn show(cx: Cx) -> Reply {
    page(&cx, None).await
}

fn chosen_filter(cx: &Cx) -> Option<Filter> {
    Filter::ALL.into_iter().find(|filter| filter.code() == cx.form().get("show"))
}

pub async fn page(cx: &Cx, error: Option<Error>) -> Reply {
    let mut job = Job::open(cx).await?;
    if job.summary.started_at.is_none() {
        return cx.redirect(&format!("{}/columns", job.url()));
    }
    if !job.summary.is_finished() {
        return reading::page(cx, "batch/progress.html", json!({ "job": job.view() }), error);
    }
    let most_urgent = Filter::ALL.into_iter().find(|filter| job.summary.count(*filter) > 0);
    let (filter, from) = (chosen_filter(cx).or(most_urgent).unwrap_or(Filter::All), cx.form().number("from")?);
    // The row of a refused decision stays on the page, with the note.
    let refused = cx.form().number("row")?;
    let (mut rows, mut withheld, mut last) = (Vec::new(), Vec::new(), 0);
    for (at, (name, counts)) in job.summary.results.clone().into_iter().enumerate() {
        let first = last + 1;
        last += counts.get(Filter::All) as u64;
        if last < from || rows.len() > PAGE_ROWS || (counts.get(filter) == 0 && !(first..=last).contains(&refused)) {
            continue;
        }
        if let Some((part, _)) = job.results(&name).await? {
            job.summary.results[at].1 = Counts::of(&part);
            rows.extend(
                part.into_iter()
                    .filter(|row| row.screened.number >= from && (row.is(filter) || row.screened.number == refused)),
            );
        } else {
            job.summary.results[at].1 = counts.withheld();
            withheld.push((first, last));
        }
    }
    let next = rows.get(PAGE_ROWS).map(|row| row.screened.number);
    rows.truncate(PAGE_ROWS);
    let plan = job.plan().await?;
    let values = json!({
        "job": job.view(), "plan": plan, "rows": rows, "withheld": withheld, "show": filter.code(), "start": from,
        "next": next, "note_max": NOTE_CHARS_MAX,
    });
    reading::page(cx, "batch/review.html", values, error)
}

pub async fn decide(cx: Cx) -> Reply {
    let mut attempt = 1;
    loop {
        match record(&cx).await {
            Ok(url) => return cx.done(&url, "The decision was saved."),
            Err(error) if is_conflict(&error) && attempt < ATTEMPTS => attempt += 1,
            Err(error) if error.interrupts() => return Err(error),
            Err(error) => return page(&cx, Some(error)).await,
        }
    }
}

/// Saves the decision and then the counts, and returns where to go on. It is safe to repeat.
async fn record(cx: &Cx) -> Result<String, Error> {
    let form = cx.form();
    let (number, id, note, from) = (form.number("row")?, form.get("match"), form.get("note"), form.number("from")?);
    let confirmed = match form.get("decision") {
        "confirmed" => true,
        "false" if note.is_empty() => return Err(Error::invalid("note", "say why this is a false match")),
        "false" => false,
        _ => return Err(Error::invalid("decision", "choose confirmed or false match")),
    };
    if note.chars().count() > NOTE_CHARS_MAX || note.contains(|c: char| c.is_control() && !matches!(c, '\n' | '\t')) {
        return Err(Error::invalid("note", format!("write at most {NOTE_CHARS_MAX} characters of plain text")));
    }
    let mut job = Job::open(cx).await?;
    let sizes = job.summary.results.iter().map(|(_, counts)| counts.get(Filter::All));
    let (part, index) =
        number.checked_sub(1).and_then(|index| locate(sizes, index as usize)).ok_or_else(Error::not_found)?;
    let name = job.summary.results[part].0.clone();
    let withheld =
        || Error::Http(StatusCode::FORBIDDEN, "This row is no longer shown, so the decision was not saved.".into());
    let (mut rows, part_version) = job.results(&name).await?.ok_or_else(withheld)?;
    let row =
        rows.get_mut(index).filter(|row| row.matches().any(|(known, _)| known == id)).ok_or_else(Error::not_found)?;
    let earlier = row.decisions.get(id);
    if !earlier.is_some_and(|it| it.confirmed == confirmed && it.note == note) {
        let version = earlier.map_or(0, |it| it.version);
        if version != form.number("version")? {
            let text =
                "This match was decided in another tab. Check that decision, and send yours again to replace it.";
            return Err(Error::Http(StatusCode::CONFLICT, text.into()));
        }
        let (by, at) = (cx.session()?.user, cx.now().rfc3339_seconds());
        row.decisions.insert(id.into(), Decision { confirmed, note: note.into(), by, at, version: version + 1 });
        let action = format!("row {}, {id}: {}", row.screened.file_row, decision_text(confirmed));
        job.put(&name, part_version, encode(&rows)?, records(&rows), &action).await?;
    }
    // Written even if unchanged, so that a slower request cannot store older counts afterwards.
    job.summary.results[part].1 = Counts::of(&rows);
    job.save("count decisions").await?;
    Ok(format!("{}?show={}&from={from}#row-{number}", job.url(), chosen_filter(cx).unwrap_or(Filter::All).code()))
}
