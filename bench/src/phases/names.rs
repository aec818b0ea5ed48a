//! `names`: crossings are loaded and indexed, and then one client searches for them by name alone.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use client::{Client, v1};
use futures_util::future::try_join_all;
use generator::Population;
use generator::border::Traveller;
use model::base::ids::RecordId;
use serde::Serialize;

use crate::args::Args;
use crate::border::{crossing, load};
use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::headroom::file_bytes;
use crate::load::{Latency, latencies};
use crate::metrics::Scrape;
use crate::output::{figure, measuring, note, table};
use crate::settle::rest;

const SOURCE: &str = "NAMES";
const METRICS: &str = "portcullis_record_index_";
const ENTRIES: &str = "portcullis_record_index_entries";
const BEHIND: &str = "portcullis_record_index_behind";
const POLL: Duration = Duration::from_secs(1);
/// The longest wait for an index that does not change. After a merge, the indexer pauses for three times its duration.
const STALL_MAX: Duration = Duration::from_secs(300);
/// A prime, so that its multiples spread the crossings that are searched for over all that were loaded.
const STRIDE: usize = 1_000_003;
const TARGETS_MAX: usize = 10_000;
const CONSONANTS: &[u8] = b"bcdfghjklmnpqrstvwxz";

/// What was measured.
#[derive(Debug, Serialize)]
pub struct NameSearch {
    nodes: usize,
    crossings: usize,
    load_seconds: f64,
    /// The time from the end of the load until all is indexed. Indexing already begins during the load.
    index_seconds: f64,
    /// The size of one node's index, divided by the number of crossings.
    index_bytes_per_crossing: f64,
    most_common_name: String,
    searches: Vec<Searches>,
}

/// The searches of one kind.
#[derive(Debug, Serialize)]
struct Searches {
    name: &'static str,
    answered: u64,
    /// Answers whose first page has the crossing that was searched for.
    found: u64,
    /// Answers that said that something was not searched.
    incomplete: u64,
    errors: u64,
    latency_ms: Latency,
}

impl NameSearch {
    /// Searches that failed.
    pub fn errors(&self) -> u64 {
        self.searches.iter().map(|it| it.errors).sum()
    }
}

/// Loads, waits for the index, and searches.
pub async fn measure(
    cluster: &Cluster,
    dir: &Path,
    population: &Population,
    args: &Args,
) -> Result<NameSearch, BenchError> {
    let crossings = args.people as usize;
    let people = (0..usize::MAX).filter_map(|index| population.subject(args.seed, index).name);
    let names = Vec::from_iter(people.map(|name| name.full()).take(crossings));
    let calls = Vec::from_iter(args.small_border().calls().map(|call| call.crossing));
    let rows = names.iter().zip(calls.iter().cycle()).enumerate().map(|(number, (name, call))| {
        crossing(number, call.clone(), &traveller(number, name), 1 + (number % 52) as u32)
    });
    let begun = Instant::now();
    load(cluster, &dir.join("names.ndjson"), "crossing load", SOURCE, rows).await?.require_all()?;
    let load_seconds = begun.elapsed().as_secs_f64();
    let index_seconds = until_indexed(cluster, crossings).await?;
    rest(cluster).await?;
    let mut bytes = 0.0;
    for node in cluster.nodes() {
        bytes += file_bytes(&cluster.data_dir(node).join("indexes/records"), &[])?;
    }
    let nodes = cluster.nodes().len();
    let index_bytes_per_crossing = bytes / (nodes * crossings) as f64;
    note(format!("indexed {index_seconds:.0} s after the load, in {index_bytes_per_crossing:.0} bytes per crossing"));

    // Each kind of search looks for different crossings, so that none finds its records cached.
    let spread = |first: usize| (first..first + TARGETS_MAX).map(move |step| step * STRIDE % crossings);
    let exact = Vec::from_iter(spread(0).map(|number| (number, names[number].clone())));
    let misspelt = spread(TARGETS_MAX).filter_map(|number| Some((number, misspell(&names[number], number)?)));
    let most_common_name = most_common(&names).to_string();
    let bearers = names.iter().enumerate().filter(|(_, name)| **name == most_common_name);
    let kinds = [
        ("exact", exact),
        ("one wrong consonant", misspelt.collect()),
        ("most common name", bearers.map(|(number, name)| (number, name.clone())).collect()),
    ];
    let (officer, (warm_up, time), mut searches) = (client(cluster, 0)?, args.times(), Vec::new());
    for (name, targets) in &kinds {
        let mut targets = targets.iter().cycle();
        search(name, &officer, &mut targets, warm_up).await?;
        let _window = measuring(name);
        searches.push(search(name, &officer, &mut targets, time).await?);
    }
    Ok(NameSearch {
        nodes,
        crossings,
        load_seconds,
        index_seconds,
        index_bytes_per_crossing,
        most_common_name,
        searches,
    })
}

fn traveller(number: usize, name: &str) -> Traveller {
    Traveller {
        name: name.into(),
        birth_date: format!("{}-{:02}-{:02}", 1940 + number % 66, 1 + number / 66 % 12, 1 + number / 792 % 28),
        nationality: "USA".into(),
        document: format!("N{number:08}"),
        ..Default::default()
    }
}

/// Replaces one lower-case consonant, which `choice` selects, so initials stay intact. None if the name has no such
/// consonant.
fn misspell(name: &str, choice: usize) -> Option<String> {
    let consonant = |letter: u8| CONSONANTS.iter().position(|it| *it == letter);
    let consonants = Vec::from_iter(name.bytes().enumerate().filter_map(|(at, letter)| Some((at, consonant(letter)?))));
    let (at, old) = consonants[choice.checked_rem(consonants.len())?];
    let new = CONSONANTS[(old + 1 + choice % (CONSONANTS.len() - 1)) % CONSONANTS.len()];
    Some(format!("{}{}{}", &name[..at], char::from(new), &name[at + 1..]))
}

fn most_common(names: &[String]) -> &str {
    let mut counts = BTreeMap::<&str, u32>::new();
    for name in names {
        *counts.entry(name.as_str()).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(name, _)| name).unwrap_or_default()
}

/// Waits until every node has indexed all crossings and is not behind, and returns the seconds that it took.
async fn until_indexed(cluster: &Cluster, crossings: usize) -> Result<f64, BenchError> {
    let (begun, mut changed, mut seen) = (Instant::now(), Instant::now(), Vec::new());
    while changed.elapsed() < STALL_MAX {
        let scrapes = try_join_all(cluster.nodes().iter().map(|node| Scrape::with_prefix(&node.http, METRICS))).await?;
        let entries = Vec::from_iter(scrapes.iter().map(|scrape| scrape.sum(ENTRIES) as usize));
        if entries.iter().all(|count| *count >= crossings) && scrapes.iter().all(|scrape| scrape.sum(BEHIND) == 0.0) {
            return Ok(begun.elapsed().as_secs_f64());
        }
        if entries != seen {
            (changed, seen) = (Instant::now(), entries);
        }
        tokio::time::sleep(POLL).await;
    }
    Err(BenchError::Cluster(format!("the record indexes stay behind, at {seen:?} of {crossings} crossings")))
}

/// Searches for one crossing after the other. `targets` has the number of each, and the name to ask for.
async fn search<'a>(
    name: &'static str,
    officer: &Client,
    targets: &mut impl Iterator<Item = &'a (usize, String)>,
    time: Duration,
) -> Result<Searches, BenchError> {
    let (until, mut took) = (Instant::now() + time, latencies()?);
    let (mut found, mut incomplete, mut errors) = (0, 0, 0);
    for (number, text) in targets.take_while(|_| Instant::now() < until) {
        let id = RecordId::of_source(&format!("crossing CBP {SOURCE}"), &number.to_string()).to_string();
        let question = Some(v1::ScreenRequest { name: text.clone(), ..Default::default() });
        let begun = Instant::now();
        match officer.find(v1::FindRequest { question, ..Default::default() }).await {
            Ok(answer) => {
                took.saturating_record(begun.elapsed().as_micros() as u64);
                found += u64::from(answer.found.iter().any(|row| row.id == id));
                incomplete += u64::from(!answer.unchecked.is_empty());
            }
            Err(error) => {
                if errors == 0 {
                    note(format!("a search failed: {}: {error}", error.code));
                }
                errors += 1;
            }
        }
    }
    Ok(Searches { name, answered: took.len(), found, incomplete, errors, latency_ms: Latency::of(&took) })
}

/// Formats the search results, and the time and space that indexing took.
pub fn to_text(measured: &NameSearch) -> String {
    let row = |it: &Searches| {
        let percent = |count: u64| 100.0 * count as f64 / it.answered.max(1) as f64;
        let [p50, p99, found, incomplete] =
            [it.latency_ms.p50, it.latency_ms.p99, percent(it.found), percent(it.incomplete)].map(figure);
        [it.name.to_string(), it.answered.to_string(), p50, p99, found, incomplete, it.errors.to_string()]
    };
    let NameSearch { nodes, crossings, load_seconds, index_seconds, most_common_name, .. } = measured;
    let head = ["", "searches", "p50 ms", "p99 ms", "found %", "incomplete %", "errors"];
    let title = format!("One client's searches by name alone among {crossings} crossings; nodes: {nodes}");
    format!(
        "{}\nLoaded in {load_seconds:.0} s, and indexed {index_seconds:.0} s later in {:.0} bytes per crossing. \
         The most common name is {most_common_name}.",
        table(&title, head, &Vec::from_iter(measured.searches.iter().map(row))),
        measured.index_bytes_per_crossing,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelling_differs_in_one_consonant_and_keeps_the_initials() {
        for choice in 0..100 {
            let wrong = misspell("Zoë Brandt", choice).expect("has consonants");
            assert!(wrong.starts_with("Zoë B"), "{wrong}");
            assert_eq!(wrong.chars().zip("Zoë Brandt".chars()).filter(|(new, old)| new != old).count(), 1);
        }
        assert_eq!(misspell("Li Wu", 0), None);
    }
}
