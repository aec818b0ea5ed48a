//! Draws the pairs of people, and stores a row's records about one of each pair.

use std::collections::BTreeSet;
use std::path::Path;

use client::v1;
use futures_util::{StreamExt, TryStreamExt, stream};
use generator::Rng;
use model::base::time::Clock;
use model::records::case::Day;
use serde_json::json;

use super::callers::sample_user;
use super::rows::{Row, Stored};
use crate::border::load;
use crate::clients::WallClock;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::work::Supply;

const WRITES_AT_ONCE: usize = 32;
const BETWEEN_CROSSINGS_MS: u64 = 3_600_000;

/// Someone to ask about.
pub struct Person {
    pub name: String,
    pub born: String,
    pub nationality: &'static str,
    /// The number of their document.
    pub number: String,
    lookout: v1::Lookout,
}

/// Two people who were drawn alike. Only the first has records.
pub struct Pair {
    pub hidden: Person,
    pub absent: Person,
}

/// A source of people with distinct names.
pub struct People<'a> {
    supply: &'a Supply,
    names: BTreeSet<String>,
}

impl<'a> People<'a> {
    pub fn new(supply: &'a Supply) -> Self {
        Self { supply, names: BTreeSet::new() }
    }

    /// Draws both people of each pair, and then tosses a coin for who is stored. The tests rely on that coin.
    pub fn pairs(&mut self, stored: Stored, rng: &mut Rng) -> Vec<Pair> {
        let nationality = if matches!(stored, Stored::Crossings { has_visa: true, .. }) { "MEX" } else { "USA" };
        let pair = |_| {
            let mut both = [self.person(nationality, rng), self.person(nationality, rng)];
            both.swap(0, rng.below(2));
            let [hidden, absent] = both;
            Pair { hidden, absent }
        };
        (0..stored.pairs()).map(pair).collect()
    }

    fn person(&mut self, nationality: &'static str, rng: &mut Rng) -> Person {
        loop {
            let mut lookout = self.supply.lookout().lookout.unwrap_or_default();
            let Some(name) = name_of(&lookout).filter(|name| self.names.insert(name.clone())) else { continue };
            let (born, number) = (Day(rng.below(12_000) as u32).to_string(), format!("T{:08}", rng.below(100_000_000)));
            lookout.documents =
                vec![v1::Document { kind: "passport".into(), number: number.clone(), ..Default::default() }];
            return Person { name, born, nationality, number, lookout };
        }
    }
}

/// The name of a lookout that is about a person.
fn name_of(lookout: &v1::Lookout) -> Option<String> {
    let name = lookout.names.first().filter(|_| lookout.subject == "person")?;
    let parts = [&name.given, &name.family].map(String::as_str).join(" ");
    let full = if name.full.is_empty() { parts } else { name.full.clone() };
    (!full.trim().is_empty()).then_some(full)
}

/// Stores the records of a row. Bulk loads pass through `file`.
pub async fn store(cluster: &Cluster, file: &Path, row: Row, pairs: &[Pair]) -> Result<(), BenchError> {
    let (source, now) = (row.name(), WallClock.now());
    let people = || pairs.iter().map(|pair| &pair.hidden);
    match row.stored() {
        Stored::Lookouts { level, count } => {
            let supervisor = sample_user(cluster, "supervisor", "primary")?;
            let request = |it: &Person| v1::CreateLookoutRequest {
                lookout: Some(it.lookout.clone()),
                level: level.to_string(),
                // Without a class, every member of the agency would see level 3.
                labels: Vec::from_iter((level == 3).then(|| "C:CBP/task-force".to_string())),
                ..Default::default()
            };
            let requests = people().flat_map(|it| std::iter::repeat_n(request(it), count));
            let writes = stream::iter(requests).map(|it| supervisor.create_lookout(it));
            writes.buffer_unordered(WRITES_AT_ONCE).try_collect::<Vec<_>>().await?;
            Ok(())
        }
        Stored::Licence => {
            let licence = |it: &Person| {
                json!({
                    "ref": it.number, "kind": "enhanced-licence", "number": it.number, "country": "USA",
                    "name": it.name, "dob": it.born,
                })
            };
            load(cluster, file, "document import", &source, people().map(licence)).await?.require_all()
        }
        Stored::Crossings { count, has_visa } => {
            if has_visa {
                let today = Day::of(now).0;
                let visa = |it: &Person| {
                    json!({
                        "ref": it.number, "kind": "visa", "status": "valid", "visa_class": "B1/B2",
                        "visa_entries": "multiple", "number": it.number.replace('T', "N"), "country": "USA",
                        "passport_number": it.number, "name": it.name, "nationality": it.nationality, "dob": it.born,
                        "issued": Day(today - 100).to_string(), "expires": Day(today + 600).to_string(),
                    })
                };
                let visas = people().map(visa);
                load(cluster, file, "document authorisation import", "visas", visas).await?.require_all()?;
            }
            let crossing = |(it, nth): (&Person, u64)| {
                json!({
                    "ref": format!("{}-{nth}", it.number), "at": now.before(nth * BETWEEN_CROSSINGS_MS).rfc3339(),
                    "port": "2404", "lane": "1", "disposition": "admitted",
                    "name": it.name, "birth_date": it.born, "nationality": it.nationality,
                    "document": it.number, "document_kind": "passport", "document_country": it.nationality,
                })
            };
            let crossings = people().flat_map(|it| (1..=count as u64).map(move |nth| (it, nth))).map(crossing);
            load(cluster, file, "crossing load", &source, crossings).await?.require_all()
        }
    }
}
