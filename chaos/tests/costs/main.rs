//! What each kind of request costs three nodes, counted in the simulation and held against a budget.
//!
//! `cargo test --workspace --test costs -- --nocapture` prints the counts. See chaos/README.md for what they cover.

mod cluster;
mod disk;
mod meter;
mod network;

use std::time::Duration;

use chaos::people;
use chaos::workload::PURPOSE;
use client::{Client, convert, v1};
use futures_util::future::join_all;
use generator::Traveller;

use cluster::Cluster;
use meter::{Counts, NAMES};

/// The highest allowed counts for each kind of request, in the order of [`NAMES`].
const BUDGETS: [(&str, Counts); 12] = [
    ("idle second", [2_500, 7_000_000, 750, 63, 52, 6, 4]),
    ("imported row", [650, 360_000, 7, 2, 15, 27, 1]),
    ("screen", [1_200, 1_500_000, 68, 8, 8, 22, 3]),
    ("screen, 30 at once", [730, 770_000, 19, 4, 4, 7, 1]),
    ("row of a batch", [770, 880_000, 26, 3, 2, 11, 1]),
    ("inspection", [1_200, 1_400_000, 49, 6, 15, 20, 3]),
    ("disposition", [2_100, 3_100_000, 170, 20, 68, 100, 7]),
    ("inspection, 30 at once", [860, 850_000, 6, 2, 10, 6, 1]),
    ("new lookout", [2_200, 3_100_000, 170, 21, 54, 87, 6]),
    ("read by id", [1_100, 2_000_000, 110, 14, 19, 25, 3]),
    ("entity with records", [1_400, 1_700_000, 69, 8, 10, 24, 3]),
    ("traveller of a manifest", [1_600, 1_200_000, 36, 5, 58, 33, 2]),
];

const LOOKOUTS: usize = 200;
/// The number of requests of each kind.
const REQUESTS: usize = 30;
/// The interval between requests that are not sent at once: 50 a second.
const INTERVAL: Duration = Duration::from_millis(20);
/// Long enough for outboxes, commit indexes and the search index to follow a request.
const SETTLE_MS: u64 = 500;
/// Long enough for the second screening of new manifest entries.
const RESCREENED_AFTER: Duration = Duration::from_secs(1);
const IDLE_MS: u64 = 2_000;

struct Table {
    cluster: Cluster,
    /// The counts of [`IDLE_MS`] without requests.
    idle: Counts,
    rows: Vec<(&'static str, Counts)>,
}

impl Table {
    fn new(mut cluster: Cluster) -> Self {
        cluster.wait(2 * SETTLE_MS);
        meter::take();
        cluster.wait(IDLE_MS);
        let idle = meter::take();
        Self { cluster, idle, rows: vec![("idle second", idle.map(|count| (count * 1_000).div_ceil(IDLE_MS)))] }
    }

    /// Adds a row: what the work adds to an idle cluster's counts, divided by its requests.
    fn measure<T: Send + 'static>(
        &mut self,
        name: &'static str,
        requests: usize,
        work: impl Future<Output = T> + Send + 'static,
    ) -> T {
        let begun = self.cluster.now_ms;
        meter::take();
        let result = self.cluster.run(work);
        self.cluster.wait(SETTLE_MS);
        let (counts, ms) = (meter::take(), self.cluster.now_ms - begun);
        let added = |at: usize| counts[at].saturating_sub(self.idle[at] * ms / IDLE_MS);
        // To the nearest: the idle share is an estimate, and one periodic sync must not count as one for each request.
        let each = |at: usize| (added(at) + requests as u64 / 2) / requests as u64;
        self.rows.push((name, std::array::from_fn(each)));
        result
    }

    /// Adds a row for requests that go to each node in turn, `interval` apart.
    fn each<M: Send + 'static, T: Send + 'static, F>(
        &mut self,
        name: &'static str,
        interval: Duration,
        clients: &[Client],
        messages: Vec<M>,
        call: fn(Client, M) -> F,
    ) -> Vec<T>
    where
        F: Future<Output = Result<T, client::ClientError>> + Send + 'static,
    {
        let count = messages.len();
        let calls =
            (0..).zip(messages).zip(clients.iter().cloned().cycle()).map(|((turn, message), client)| async move {
                tokio::time::sleep(interval * turn).await;
                call(client, message).await.expect(name)
            });
        let calls = Vec::from_iter(calls);
        self.measure(name, count, join_all(calls))
    }

    fn text(&self) -> String {
        let line = |name: &str, cells: [String; NAMES.len()]| {
            format!("{name:<24}{}\n", cells.map(|cell| format!("{cell:>15}")).concat())
        };
        let rows = self.rows.iter().map(|(name, counts)| line(name, counts.map(|count| count.to_string())));
        line("", NAMES.map(String::from)) + &rows.collect::<String>()
    }
}

fn traveller(of: &Traveller) -> v1::Traveller {
    v1::Traveller {
        name: of.name.clone(),
        birth_date: of.dob.clone().unwrap_or_default(),
        nationality: of.nationality.clone().unwrap_or_default(),
        document: of.document.clone().unwrap_or_default(),
        ..Default::default()
    }
}

fn screen(of: &Traveller) -> v1::ScreenRequest {
    let v1::Traveller { name, birth_date, nationality, document, .. } = traveller(of);
    v1::ScreenRequest { name, birth_date, nationality, document, freshness: "local".into(), ..Default::default() }
}

fn inspection(of: &Traveller) -> v1::InspectRequest {
    v1::InspectRequest { lane: "4".into(), travellers: vec![traveller(of)], ..Default::default() }
}

fn disposition((of, answer): (&Traveller, &v1::InspectResponse)) -> v1::DisposeRequest {
    let disposition = if answer.travellers[0].refer { "referred" } else { "admitted" }.into();
    let travellers = vec![v1::Disposition { traveller: Some(traveller(of)), disposition, ..Default::default() }];
    v1::DisposeRequest { encounter: answer.encounter.clone(), lane: "4".into(), travellers, ..Default::default() }
}

/// What the portal sends for a query of `/match`.
fn entity(of: &Traveller) -> v1::ScreenWithRecordsRequest {
    let entity = v1::ScreenEntityRequest {
        names: vec![of.name.clone()],
        birth_dates: Vec::from_iter(of.dob.clone()),
        nationalities: Vec::from_iter(of.nationality.clone()),
        documents: Vec::from_iter(of.document.clone()),
        ..Default::default()
    };
    v1::ScreenWithRecordsRequest { entity: Some(entity), records: 5, ..Default::default() }
}

fn manifest(all: &[Traveller]) -> v1::SubmitManifestRequest {
    let entry = |(index, of): (usize, &Traveller)| {
        let v1::Traveller { name: surname, birth_date, nationality, .. } = traveller(of);
        let passport = |number| v1::ManifestDocument { kind: "passport".into(), number, ..Default::default() };
        let (documents, reference) = (Vec::from_iter(of.document.clone().map(passport)), index.to_string());
        v1::ManifestTraveller { surname, birth_date, nationality, documents, reference, ..Default::default() }
    };
    let [carrier, number, origin, departure] = ["ZZ", "ZZ1", "YYZ", "2027-01-02"].map(String::from);
    let journey = Some(v1::Journey { carrier, number, origin, departure, ..Default::default() });
    let travellers = all.iter().enumerate().map(entry).collect();
    let manifest = v1::Manifest { journey, action: "list".into(), travellers, ..Default::default() };
    v1::SubmitManifestRequest { manifest: Some(manifest), ..Default::default() }
}

async fn import(client: Client, lookouts: Vec<v1::Lookout>) {
    let entry = |(row, lookout)| v1::ImportEntry { row, source_ref: format!("ref-{row}"), lookout: Some(lookout) };
    let mut session = client.begin_import("LIST", &"01".repeat(16)).await.expect("begins");
    session.send((1..).zip(lookouts).map(entry).collect()).await.expect("is sent");
    while session.acknowledged().await.expect("is stored").is_some() {}
    session.finish().await.expect("ends");
}

/// A signed-in client of each node.
fn signed_in(cluster: &mut Cluster, user: &str, purpose: &str, first: &Traveller) -> Vec<Client> {
    // With a document, so that each node parses the entry rules before anything is counted.
    let message = v1::ScreenRequest { document: "passport:X1234567:FRA".into(), ..screen(first) };
    let client = cluster.client(user, purpose);
    cluster.run(async move {
        let clients = client.per_endpoint(client.config().deadline);
        for client in &clients {
            client.screen(message.clone()).await.expect("signs in");
        }
        clients
    })
}

fn measure() -> Table {
    let lists = generator::lists(&generator::Config { seed: 1, people: LOOKOUTS + REQUESTS });
    let mut lookouts = Vec::from_iter(lists.people().map(|subject| convert::lookout_to(&subject.lookout)));
    let (created, travellers) = (lookouts.split_off(LOOKOUTS), Vec::from_iter(lists.travellers().take(REQUESTS)));
    let screens = || Vec::from_iter(travellers.iter().map(screen));
    let inspections = || Vec::from_iter(travellers.iter().map(inspection));

    let mut cluster = Cluster::start();
    let officers = signed_in(&mut cluster, "officer-0", PURPOSE, &travellers[0]);
    let agents = signed_in(&mut cluster, "agency-0", PURPOSE, &travellers[0]);
    let importer = cluster.client(people::IMPORTER, PURPOSE);
    let mut table = Table::new(cluster);
    table.measure("imported row", LOOKOUTS, import(importer.clone(), lookouts));

    let screen = |client: Client, message| async move { client.screen(message).await };
    let answers = table.each("screen", INTERVAL, &officers, screens(), screen);
    assert!(answers.iter().all(|answer| !answer.partial) && answers.iter().any(|answer| !answer.hits.is_empty()));
    table.each("screen, 30 at once", Duration::ZERO, &officers, screens(), screen);
    let (officer, batch) = (officers[0].clone(), screens());
    table.measure("row of a batch", REQUESTS, async move {
        officer.batch(batch, |answer| drop(answer.expect("a row"))).await.expect("a batch");
    });

    let inspect = |client: Client, message| async move { client.inspect(message).await };
    let answers = table.each("inspection", INTERVAL, &officers, inspections(), inspect);
    let decided = travellers.iter().zip(&answers).map(disposition).collect();
    table.each("disposition", INTERVAL, &officers, decided, |client, it| async move { client.dispose(it).await });
    let answers = table.each("inspection, 30 at once", Duration::ZERO, &officers, inspections(), inspect);
    assert!(answers.iter().all(|answer| answer.unchecked.is_empty()));

    let create = |lookout| v1::CreateLookoutRequest { lookout: Some(lookout), ..Default::default() };
    let created = created.into_iter().map(create).collect();
    let created = table
        .each("new lookout", INTERVAL, &agents, created, |client, it| async move { client.create_lookout(it).await });
    let reads = created.into_iter().map(|change| v1::GetLookoutRequest { id: change.id, version: 0 }).collect();
    table.each("read by id", INTERVAL, &agents, reads, |client, it| async move { client.get_lookout(it).await });

    let desks = signed_in(&mut table.cluster, people::CHIEF, "vetting", &travellers[0]);
    let entities = travellers.iter().map(entity).collect();
    let answers = table.each("entity with records", INTERVAL, &desks, entities, |client, it| async move {
        client.screen_with_records(it).await
    });
    assert!(answers.iter().any(|answer| !answer.records.is_empty()));
    let manifest = manifest(&travellers);
    let answer = table.measure("traveller of a manifest", REQUESTS, async move {
        let answer = importer.submit_manifest(manifest).await.expect("is submitted");
        tokio::time::sleep(RESCREENED_AFTER).await;
        answer
    });
    assert_eq!(answer.receipts.iter().flat_map(|receipt| &receipt.results).count(), REQUESTS);
    table
}

#[test]
fn every_request_keeps_its_budget() {
    let table = measure();
    eprintln!("{}", table.text());
    let mut faults = Vec::new();
    for (name, counts) in &table.rows {
        let (_, budgets) = BUDGETS.iter().find(|(of, _)| of == name).unwrap_or_else(|| panic!("{name} has no budget"));
        for ((what, count), budget) in NAMES.iter().zip(counts).zip(budgets) {
            if count > budget {
                faults.push(format!("{name}: {count} {what}, and the budget is {budget}"));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    // A disconnected counter would stay within any budget.
    let (_, counts) = table.rows.iter().find(|(name, _)| *name == "disposition").expect("a row");
    assert!(counts.iter().all(|count| *count > 0), "{counts:?}");
}
