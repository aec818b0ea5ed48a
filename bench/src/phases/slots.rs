//! `slots`: every record moves to a group that is added, while officers ask and an agency writes at a steady pace.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use serde::Serialize;
use serde::de::IgnoredAny;
use tokio_util::sync::CancellationToken;

use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::{figure, measuring, note, table};
use crate::work::{Answer, Kind, Supply};

/// The clients, each with the milliseconds between its calls at one screen per second. The intervals differ, so that
/// calls sometimes overlap.
const CLIENTS: [(Kind, u64); 5] = [
    (Kind::Local, 3_880),
    (Kind::Local, 3_960),
    (Kind::Local, 4_040),
    (Kind::Linearizable, 4_120),
    (Kind::Write, 10_000),
];
/// The number of queries per client. They are repeated, so that answers can be compared.
const QUESTIONS: usize = 100;
/// The minimum warm-up. Indexes and stores are still merging the loaded data, and a baseline p99 that included that
/// work would flatter the move. Even at the lowest load, ten screens per second, this is long enough to send every
/// query.
const SETTLING: Duration = Duration::from_secs(60);

/// One span of time.
#[derive(Debug, Serialize)]
pub struct Span {
    pub name: &'static str,
    pub seconds: f64,
    pub questions: u64,
    pub question_ms: Latency,
    pub writes: u64,
    pub write_ms: Latency,
    /// Calls that failed, and answers that were partial.
    pub errors: u64,
    /// Answers without the listed traveller that the same query found before the move.
    pub missed: u64,
}

/// By client and query, whether it found the listed traveller.
type Found = BTreeMap<(usize, usize), bool>;

/// Measures before, during and after a move of all slots, at a given move rate and screening rate.
pub async fn measure(
    cluster: &Cluster,
    supply: &Supply,
    (groups, rate, screens): (u16, u32, u32),
    (warm_up, time): (Duration, Duration),
) -> Result<Vec<Span>, BenchError> {
    let (added, rate, mut found) = (format!("records-{groups}"), rate.to_string(), Found::new());
    let rest = async |time| {
        tokio::time::sleep(time).await;
        Ok(())
    };
    let moved = async {
        cluster.run::<IgnoredAny>(&["slots", "add-group", &added]).await?;
        cluster
            .run::<IgnoredAny>(&["slots", "move", "--to", &added, "--slots", "0-1023", "--rate", &rate])
            .await
            .map(drop)
    };
    let load = (cluster, supply, screens);
    span("warm-up", load, &mut found, rest(warm_up.max(SETTLING))).await?;
    Ok(vec![
        span("before", load, &mut found, rest(time)).await?,
        span("while slots move", load, &mut found, moved).await?,
        span("after", load, &mut found, rest(time)).await?,
    ])
}

async fn span(
    name: &'static str,
    (cluster, supply, screens): (&Cluster, &Supply, u32),
    found: &mut Found,
    lasts: impl Future<Output = Result<(), BenchError>>,
) -> Result<Span, BenchError> {
    let _window = measuring(name);
    let (begun, over) = (Instant::now(), CancellationToken::new());
    let works = CLIENTS.iter().enumerate().map(async |(number, (kind, pause_ms))| {
        let (client, mut done) = (client(cluster, number)?, Vec::new());
        // Its log-on is not measured.
        drop(supply.operation(Kind::Local, number, 0).run(&client).await);
        let mut pace = tokio::time::interval(Duration::from_millis(*pause_ms) / screens);
        while let Some(due) = over.run_until_cancelled(pace.tick()).await {
            let question = done.len() % QUESTIONS;
            let told = supply.operation(*kind, number, question).run(&client).await;
            // Measure from the due time, since a late call delays those behind it.
            done.push((*kind, (number, question), due.elapsed(), told));
        }
        Ok::<_, BenchError>(done)
    });
    let lasts = async {
        let _over = over.clone().drop_guard();
        lasts.await
    };
    let (done, ()) = tokio::try_join!(try_join_all(works), lasts)?;
    let (mut questions, mut writes, mut errors, mut missed) = (latencies()?, latencies()?, 0, 0);
    for (kind, question, took, told) in done.into_iter().flatten() {
        if kind == Kind::Write { &mut writes } else { &mut questions }.saturating_record(took.as_micros() as u64);
        match told {
            Ok(answer @ (Answer::Listed(_) | Answer::Flagged)) => {
                let is_found = answer == Answer::Listed(true);
                missed += u64::from(*found.entry(question).or_insert(is_found) && !is_found)
            }
            Ok(Answer::Done | Answer::Unlisted(_)) => {}
            Err((code, text)) => {
                note(format!("{code}: {text}"));
                errors += 1;
            }
        }
    }
    Ok(Span {
        name,
        seconds: begun.elapsed().as_secs_f64(),
        questions: questions.len(),
        question_ms: Latency::of(&questions),
        writes: writes.len(),
        write_ms: Latency::of(&writes),
        errors,
        missed,
    })
}

/// Formats the results as text.
pub fn to_text(spans: &[Span]) -> String {
    let row = |Span { name, seconds, questions, question_ms, writes, write_ms, errors, missed }: &Span| {
        let [seconds, p50, p99, write_p99, write_max] =
            [*seconds, question_ms.p50, question_ms.p99, write_ms.p99, write_ms.max].map(figure);
        let [questions, writes, errors, missed] = [questions, writes, errors, missed].map(u64::to_string);
        [name.to_string(), seconds, questions, p50, p99, writes, write_p99, write_max, errors, missed]
    };
    let head = ["", "seconds", "questions", "p50 ms", "p99 ms", "writes", "p99 ms", "max ms", "errors", "missed"];
    table("All slots move to a new group", head, &spans.iter().map(row).collect::<Vec<_>>())
}
