//! `batch`: a question for each row of a CSV file.

use model::access::function::Function;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use client::{Client, ErrorKind, v1};
use futures_util::StreamExt;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use crate::batch::rows::{Asked, Row, Rows};
use crate::batch::sink::{Line, Sink};
use crate::commands::question::Manner;
use crate::context::Globals;
use crate::error::CliError;
use crate::progress::Progress;
use crate::view::answer::Answer;

/// Rows that a node screens at a time for one stream, rows sent over one, and streams of one batch.
const STREAM_CONCURRENCY: usize = 8;
const STREAM_ROWS: usize = 64;
const STREAMS_MAX: usize = model::limits::USER_STREAMS_MAX / 2;
/// A partial answer is asked again so often before it is written down as one.
const PARTIAL_ATTEMPTS: u32 = 3;

/// Flags of `batch`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// CSV with a header; columns name, dob, nationality, document, mrz; others are ignored.
    #[arg(long = "in", value_name = "CSV")]
    pub input: PathBuf,
    /// Answers: one JSON object a line, in the order of the rows.
    #[arg(long, value_name = "NDJSON")]
    pub out: PathBuf,
    /// Rows screened at a time, at most; more than 32 has no effect.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub concurrency: u16,
    /// Return every match from this score on as a hit, 0 to 1. Without it the matching policy decides.
    #[arg(long, value_name = "T")]
    pub threshold: Option<f64>,
    /// Hits of one answer at most.
    #[arg(long, value_name = "N", default_value_t = 10)]
    pub limit: u32,
}

const HELP: &str = "\
Each line of NDJSON: {\"row\",\"error\":null|text,\"hits\":[...]}; rows count from 1, the header not counted; hits are those of
`screen`. A bad row gets a line with its error, and the rest goes on. A nationality or birth date that cannot be read is
left out of the question, and the line's \"note\" says so. A row with a machine readable zone (`mrz`, in one line or in
quotes with its line breaks) has \"document_checks\", and \"warnings\" where there are some, as in `screen`. If the
command ends early, the same command goes on after the complete lines of NDJSON. Each row is a question with its own audit event.
A line also has \"possible\" and \"document_state\" as in `screen`. The command needs the function batch-vetting, and
finds only records that you may see.

Example:
  portcullis batch --in travellers.csv --out answers.ndjson --concurrency 16";

#[derive(Debug, Default, Serialize)]
struct Summary {
    rows: u64,
    resumed: u64,
    with_hits: u64,
    with_possible: u64,
    reported_documents: u64,
    errors: u64,
    noted: u64,
    seconds: f64,
}

/// Asks for every row that has no answer yet.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { input, out, concurrency, threshold, limit } = args;
    let started = Instant::now();
    let manner = Manner { linearizable: false, limit, threshold };
    // A wrong flag would otherwise be the error of each row.
    let probe = crate::commands::question::Question { name: Some("probe".into()), ..Default::default() };
    probe.to_message(manner)?;
    let file = std::fs::File::open(&input).map_err(|error| CliError::path(&input, error))?;
    let mut rows = Rows::new(file, manner)?;
    // Whoever stands at a lane comes first.
    let client = globals.client_for(Function::BatchVetting)?.giving_way();
    let mut sink = Sink::open(&out)?;
    let mut summary = Summary { resumed: sink.done(), ..Summary::default() };
    let mut progress = Progress::new("batch", 0);
    if summary.resumed > 0 {
        progress.note(&format!("{} rows are answered already; going on after them", summary.resumed));
    }
    let (sender, receiver) = mpsc::channel(STREAM_ROWS);
    let skip = summary.resumed;
    let reading = tokio::task::spawn_blocking(move || {
        let mut read = 0;
        while let Some(row) = rows.next_row()? {
            read = row.number;
            // When nobody receives any more, the batch has failed already and says why.
            if row.number > skip && sender.blocking_send(row).is_err() {
                break;
            }
        }
        Ok::<u64, CliError>(read)
    });
    let (chunk, streams) = match usize::from(concurrency) {
        few @ ..STREAM_CONCURRENCY => (few, 1),
        many => (STREAM_ROWS, (many / STREAM_CONCURRENCY).min(STREAMS_MAX)),
    };
    let answers = ReceiverStream::new(receiver).ready_chunks(chunk).map(|rows| answer(&client, rows));
    let mut answers = std::pin::pin!(answers.buffered(streams).flat_map(futures_util::stream::iter));
    while let Some(line) = answers.next().await {
        let line = match line {
            Ok(line) => line,
            Err(error) => {
                sink.sync()?;
                progress.note(&format!("{} rows are answered; the same command goes on after them", sink.done()));
                return Err(error);
            }
        };
        summary.with_hits += u64::from(!line.hits.is_empty());
        summary.with_possible += u64::from(!line.possible.is_empty());
        summary.reported_documents += u64::from(line.document_state.is_some());
        summary.errors += u64::from(line.error.is_some());
        summary.noted += u64::from(line.note.is_some());
        sink.push(&line)?;
        progress.set(sink.done(), || format!("{} rows", sink.done()));
    }
    sink.sync()?;
    drop(progress);
    summary.rows = reading.await.map_err(|error| CliError::Failed(format!("reader stopped: {error}")))??;
    if summary.rows < summary.resumed {
        let text = format!("has {} answers, the input has only {} rows", summary.resumed, summary.rows);
        return Err(CliError::flag("--out", text));
    }
    summary.seconds = (started.elapsed().as_secs_f64() * 1000.0).round() / 1000.0;
    globals.output.show(&summary, |summary| {
        let Summary { rows, resumed, with_hits, with_possible, reported_documents, errors, noted, seconds } = summary;
        let others = [(reported_documents, "a reported document"), (with_possible, "possible matches"), (noted, "a note")];
        let others = others.iter().filter(|(count, _)| **count > 0);
        let noted: String = others.map(|(count, what)| format!(", {count} with {what}")).collect();
        format!(
            "{rows} rows ({resumed} answered before); of this run {with_hits} with hits, {errors} errors{noted}, {seconds:.1} s"
        )
    })
}

/// The lines of some rows. An error stops the batch, since the next row would meet it too.
async fn answer(client: &Client, rows: Vec<Row>) -> Vec<Result<Line, CliError>> {
    let queries = rows.iter().flat_map(|row| &row.question).map(|asked| asked.message.clone()).collect();
    let (mut answers, mut lines) = (vet(client, queries).await.into_iter(), Vec::new());
    for Row { number, question } in rows {
        let failed = |error: String| Line { row: number, error: Some(error), ..Line::default() };
        let Asked { message, note } = match question {
            Ok(asked) => asked,
            Err(error) => {
                lines.push(Ok(failed(error)));
                continue;
            }
        };
        let mut answer = answers.next();
        for _ in 1..PARTIAL_ATTEMPTS {
            if matches!(&answer, Some(Ok(answer)) if answer.partial) {
                tokio::time::sleep(Duration::from_millis(200)).await;
                answer = vet(client, vec![message.clone()]).await.pop();
            }
        }
        lines.push(match answer {
            Some(Ok(answer)) => Ok(line_of(number, note, answer.into())),
            Some(Err(error)) if error.kind == ErrorKind::Invalid => Ok(failed(error.to_string())),
            Some(Err(error)) => Err(error.into()),
            None => Err(CliError::Failed(format!("row {number} got no answer"))),
        });
    }
    lines
}

/// The answers in order. If the stream fails, its error is the last.
async fn vet(client: &Client, queries: Vec<v1::ScreenRequest>) -> Vec<Result<v1::ScreenResponse, client::ClientError>> {
    let mut answers = Vec::new();
    let ended = client.batch(queries, |answer| answers.push(answer)).await;
    answers.extend(ended.err().map(Err));
    answers
}

fn line_of(row: u64, note: Option<String>, answer: Answer) -> Line {
    let error = answer.is_not_fully_checked().then(|| format!("not fully checked: {}", answer.gaps()));
    Line {
        row,
        error,
        note,
        hits: answer.hits,
        more_hits: answer.more_hits,
        possible: answer.possible,
        more_possible: answer.more_possible,
        unchecked: answer.unchecked,
        document_state: answer.document_state,
        partial: answer.partial,
        document_checks: answer.document_checks,
        warnings: answer.warnings,
    }
}
