//! A port stores no rows for valid documents. An import through a port therefore asks a core node's replica for the
//! import marks, which tell which import last listed each record.

use std::ops::Range;

use model::base::ids::GroupId;
use model::cluster::level::Level;
use model::storage::tables::{JOURNAL, SOURCE_MARKS};
use proto::v1;
use proto::v1::feed_request::Step;
use proto::v1::preview_request::Step as PreviewStep;
use raft::storage::Engine;
use serde_json::{Value, json};

use crate::cluster::people::Person;
use crate::cluster::{Cluster, DEADLINE, eventually, officer_request, until};

const PORT: usize = 4;
const FEED: &str = "passports";
const SOURCE: &str = "documents:passports";

fn passports(rows: Range<u64>) -> v1::FeedBatch {
    let entry = |row: u64| {
        let document = v1::TravelDocument {
            kind: "passport".into(),
            number: format!("X{row:07}"),
            country: "MEX".into(),
            names: vec!["Mia Solano".into()],
            status: "valid".into(),
            ..Default::default()
        };
        v1::DocumentEntry { row, source_ref: row.to_string(), document: Some(document) }
    };
    v1::FeedBatch { entries: rows.map(entry).collect(), kept: Vec::new() }
}

/// Sends a whole feed through the port. Returns the numbers created, unchanged and removed.
fn feed(cluster: &Cluster, id: &str, rows: Range<u64>) -> [u64; 3] {
    let begin = v1::FeedBegin { source: FEED.into(), import_id: id.repeat(32), partial: false };
    let steps = [Step::Begin(begin), Step::Batch(passports(rows)), Step::Finish(v1::ImportFinish {})];
    cluster.run(PORT, async |channel| {
        let steps = officer_request(futures_util::stream::iter(steps.map(|step| v1::FeedRequest { step: Some(step) })));
        let mut answers = v1::documents_client::DocumentsClient::new(channel).feed(steps).await.unwrap().into_inner();
        let mut total = [0; 3];
        while let Some(done) = answers.message().await.unwrap() {
            assert_eq!(done.rejected, []);
            total = [total[0] + done.created, total[1] + done.unchanged, total[2] + done.removed];
        }
        total
    })
}

/// Previews a feed. Returns the number of entries in the source, and how many would be removed.
fn preview(cluster: &Cluster, rows: Range<u64>) -> [u64; 2] {
    let begin = v1::ImportBegin { source: FEED.into(), import_id: "f".repeat(32) };
    let finish = v1::PreviewFinish { removes: true, dry_run: true, ..Default::default() };
    let steps = [PreviewStep::Begin(begin), PreviewStep::Documents(passports(rows)), PreviewStep::Finish(finish)];
    cluster.run(PORT, async |channel| {
        let steps =
            officer_request(futures_util::stream::iter(steps.map(|step| v1::PreviewRequest { step: Some(step) })));
        let mut answers =
            v1::sources_client::SourcesClient::new(channel).preview_feed(steps).await.unwrap().into_inner();
        let mut change = None;
        while let Some(answer) = answers.message().await.unwrap() {
            change = answer.change;
        }
        change.map(|change| [change.before, change.removed]).unwrap()
    })
}

fn call(cluster: &Cluster, method: &str, request: Value) -> Result<Value, String> {
    let (person, channel) = cluster.run(PORT, async |channel| (Person::of(&channel, "officer", "CBP"), channel));
    cluster.call_json(channel, &person, method, request)
}

/// The keys in all the port's stores for records groups, once they are current.
fn stored(cluster: &Cluster) -> Vec<Vec<u8>> {
    let mut keys = Vec::new();
    for id in [0, 1].map(GroupId::Records) {
        let group = cluster.group(PORT, id);
        cluster.run(PORT, async |_| until("it is current", async || group.linearize(DEADLINE).await.is_ok()).await);
        let mut keep = |key: &[u8], _: &[u8]| {
            keys.push(key.to_vec());
            true
        };
        for side in 0..=2 {
            cluster.disk(PORT).mirror(id, side).unwrap().scan(&[0], &[0xff], &mut keep).unwrap();
        }
    }
    keys.sort();
    keys
}

fn import_rows(cluster: &Cluster) -> usize {
    stored(cluster).iter().filter(|key| key.starts_with(SOURCE_MARKS.tag) || key.starts_with(JOURNAL.tag)).count()
}

#[test]
fn a_port_drops_import_marks_when_the_level_is_raised_and_a_feed_of_valid_passports_adds_no_row() {
    let mut cluster = Cluster::at_level(Level::VERDICT).grown(0, 1);
    assert_eq!(feed(&cluster, "a", 0..100), [100, 0, 0]);
    assert_eq!((import_rows(&cluster), preview(&cluster, 0..90)), (200, [100, 10]), "an old port needs marks");

    cluster.level = Level::NEWEST;
    cluster.run(PORT, async |_| {
        for group in cluster.node(PORT).groups().iter() {
            group.machine().flush().await.unwrap();
        }
    });
    cluster.power_cut();
    cluster.power_on();
    eventually(|| call(&cluster, "Upgrades/Raise", json!({"level": Level::REPAIR.0})).ok());
    eventually(|| (import_rows(&cluster) == 0).then_some(()));

    let before = stored(&cluster);
    assert_eq!(feed(&cluster, "b", 0..250), [150, 100, 0]);
    assert_eq!(feed(&cluster, "b", 0..250), [0, 250, 0]);
    assert_eq!(stored(&cluster), before);
    assert_eq!(preview(&cluster, 0..240), [250, 10]);

    let undo = |run: &Value| call(&cluster, "Sources/Undo", json!({"source": SOURCE, "run": run})).unwrap();
    let planned = undo(&json!(0));
    assert_eq!(planned["change"]["removed"], 150, "{planned}");
    assert_eq!(undo(&planned["run"])["done"], true);
    assert_eq!(call(&cluster, "Sources/List", json!({})).unwrap()["sources"][0]["entries"], 100);
    assert_eq!(feed(&cluster, "c", 0..95), [0, 95, 5]);
    assert_eq!(stored(&cluster), before);
}
