//! Screens a job in short steps. Any portal instance can run the next step, and a step that fails is repeated.

use std::collections::BTreeMap;

use model::records::job::PART_BYTES_MAX;
use serde::Serialize;

use super::job::{Job, Plan, encode, is_conflict};
use super::memory::{self, Party};
use super::reading::with_files;
use super::results::{Counts, DECISION_BYTES_MAX, Filter, Row, records};
use crate::files::{FileError, Layout, Traveller, Travellers};
use crate::web::{Cx, Error, Reply};

const STEP_ROWS: usize = 100;
/// The maximum number of result parts that fit in the summary.
const RESULT_PARTS_MAX: usize = 320;

/// Reads the file once, and stores its rows as queries.
pub async fn start(cx: &Cx, job: &mut Job, layout: Layout) -> Result<(), Error> {
    let (file, chosen) = (job.file().await?, layout.clone());
    let Travellers { headers, warnings, rows } =
        with_files(cx, move |files| files.read_travellers(file, &chosen)).await?;
    let mut rest = rows.as_slice();
    while !rest.is_empty() {
        let part = take_part(&mut rest, |_| 0)?;
        let name = job.add(encode(&part)?, Vec::new(), "store the rows").await?;
        job.summary.queue.push((name, part.len()));
    }
    job.summary.plan =
        Some(job.add(encode(&Plan { layout, headers, warnings })?, Vec::new(), "store the columns").await?);
    job.summary.started_at = Some(cx.now().rfc3339_seconds());
    job.save("start").await
}

pub async fn step(cx: Cx) -> Reply {
    let mut job = Job::open(&cx).await?;
    match screen_next(&cx, &mut job).await {
        // After a conflict, another tab has taken this step.
        Err(error) if !is_conflict(&error) => Err(error),
        _ => cx.redirect(&job.url()),
    }
}

async fn screen_next(cx: &Cx, job: &mut Job) -> Result<(), Error> {
    let sizes = job.summary.queue.iter().map(|(_, rows)| *rows);
    let Some((part, done)) = locate(sizes, job.summary.count(Filter::All)) else { return Ok(()) };
    let waiting: Vec<Traveller> = job.read(&job.summary.queue[part].0).await?;
    let next: Vec<Traveller> = waiting.into_iter().skip(done).take(STEP_ROWS).collect();
    let references = memory::references(job).await?;
    let parties = next.iter().map(|row| Party::of(row, &references)).collect::<Result<Vec<_>, _>>()?;
    let screened = cx.portal.settings.files.screen(cx.client()?, next).await?;
    let mut rows: Vec<Row> =
        screened.into_iter().map(|screened| Row { screened, decisions: BTreeMap::new() }).collect();
    let client = cx.client()?.giving_way();
    memory::recall(&client, &parties, &mut rows).await;
    let mut rest = rows.as_slice();
    while !rest.is_empty() {
        if job.summary.results.len() >= RESULT_PARTS_MAX {
            let text = "this file has too many matches for the portal; split it, or use `portcullis batch`";
            return Err(FileError::Unusable(text.into()).into());
        }
        let part = take_part(&mut rest, |row| row.matches().count() * DECISION_BYTES_MAX)?;
        let name = job.add(encode(&part)?, records(part), "store results").await?;
        job.summary.results.push((name, Counts::of(part)));
    }
    job.save("record progress").await
}

/// The part that holds the row at an index, and the row's index within it.
pub fn locate(sizes: impl Iterator<Item = usize>, mut index: usize) -> Option<(usize, usize)> {
    for (part, size) in sizes.enumerate() {
        if index < size {
            return Some((part, index));
        }
        index -= size;
    }
    None
}

/// Takes as many rows as fit in a part with room to grow, and at least one.
fn take_part<'a, T: Serialize>(rows: &mut &'a [T], growth: impl Fn(&T) -> usize) -> Result<&'a [T], Error> {
    let (mut bytes, mut count) = (1, 0);
    for row in *rows {
        bytes += encode(row)?.len() + 1 + growth(row);
        if bytes > PART_BYTES_MAX && count > 0 {
            break;
        }
        count += 1;
    }
    let (part, rest) = rows.split_at(count);
    *rows = rest;
    Ok(part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_in_exactly_one_part() {
        let mut rest = [1, 2, 3].as_slice();
        assert_eq!(take_part(&mut rest, |_| PART_BYTES_MAX / 3).expect("encodes"), [1, 2]);
        assert_eq!(take_part(&mut rest, |_| PART_BYTES_MAX).expect("encodes"), [3]);
        assert!(rest.is_empty());
        let positions = [0, 1, 2, 3].map(|index| locate([2, 1].into_iter(), index));
        assert_eq!(positions, [Some((0, 0)), Some((0, 1)), Some((1, 0)), None]);
    }
}
