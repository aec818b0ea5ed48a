//! Importers import editions of one list, sometimes two different editions at once.

use std::sync::atomic::Ordering;

use client::{ClientError, v1};
use model::base::ids::to_hex;

use super::{Actor, SOURCE};
use crate::history::{Answer, Call};
use crate::rng::Rng;

/// Entries of one batch.
const BATCH: usize = 8;
/// An import is abandoned after this time; a retry resumes it.
const DEADLINE_MS: u64 = 60_000;

pub(super) async fn work(mut actor: Actor, importer: u64) {
    let mut edition = importer * 1_000_000;
    while actor.next().await {
        edition += 1;
        let entries = entries(&mut actor, edition);
        let mut id = [0; 16];
        id[..8].copy_from_slice(&edition.to_be_bytes());
        id[8..].copy_from_slice(&actor.rng.number().to_be_bytes());
        let import = to_hex(&id);
        if actor.shared.importing.fetch_add(1, Ordering::Relaxed) > 0 {
            actor.shared.trace.mark("two imports of one list at once");
        }
        for attempt in 0..3 {
            let call = Call::Import { source: SOURCE.to_string(), import: import.clone(), entries: entries.clone() };
            let number = actor.shared.history.begin(&actor.user, DEADLINE_MS, call);
            let result = run_import(&actor, &import, entries.clone()).await;
            let failed = result.is_err();
            actor.shared.history.end(number, result.map(Answer::Imported));
            // Repeat most failed imports with the same id, and a few successful ones.
            let retry_percent = if failed { 80 } else { 10 };
            if attempt == 2 || !actor.rng.percent(retry_percent) || !actor.next().await {
                break;
            }
            actor.shared.trace.mark("an import repeated");
        }
        actor.shared.importing.fetch_sub(1, Ordering::Relaxed);
        // New editions are infrequent.
        let pause = actor.rng.between(1_000, 4_000);
        tokio::time::sleep(std::time::Duration::from_millis(pause)).await;
    }
}

/// The entries of an edition: a random part of the list.
fn entries(actor: &mut Actor, edition: u64) -> Vec<v1::ImportEntry> {
    let mut rng = Rng::new(actor.rng.number(), 1);
    let count = actor.shared.world.subjects.min(40);
    let drawn = (0..count).filter(|_| rng.percent(70)).collect::<Vec<_>>();
    let entry = |(row, subject): (usize, &u64)| v1::ImportEntry {
        row: row as u64 + 1,
        source_ref: format!("ref-{subject}"),
        // Most entries are the same in every edition.
        lookout: Some(actor.shared.lookout(*subject as usize, if subject % 5 == 0 { edition } else { 0 })),
    };
    drawn.iter().enumerate().map(entry).collect()
}

async fn run_import(
    actor: &Actor,
    import: &str,
    entries: Vec<v1::ImportEntry>,
) -> Result<Vec<v1::ImportProgress>, ClientError> {
    let mut session = actor.client.begin_import(SOURCE, import).await?;
    let mut steps = Vec::new();
    for batch in entries.chunks(BATCH) {
        steps.extend(session.send(batch.to_vec()).await?.map(|done| done.progress));
    }
    while let Some(done) = session.acknowledged().await? {
        steps.push(done.progress);
    }
    steps.push(session.finish().await?);
    Ok(steps)
}
