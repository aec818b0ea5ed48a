//! What repeated imports cost and still guarantee, and look-backs that run in batches.

use std::collections::BTreeSet;

use model::base::ids::RecordId;
use proto::v1;
use proto::v1::import_request::Step;
use proto::v1::imports_client::ImportsClient;
use proto::v1::inquiries_client::InquiriesClient;
use proto::v1::lookouts_client::LookoutsClient;
use proto::v1::notices_client::NoticesClient;
use proto::v1::preview_request::Step as PreviewStep;
use proto::v1::primary_client::PrimaryClient;
use proto::v1::sources_client::SourcesClient;
use tokio::sync::mpsc;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use crate::cluster::{Cluster, DEADLINE, create, new_id, officer_request, request_as, steps, until};

const SOURCE: &str = "list";
const NAME: &str = "Fabrizio Mwangi";
const OTHER: &str = "Somebody Else";

/// Created, updated, unchanged and removed.
type Counts = [u64; 4];

struct Import(mpsc::Sender<v1::ImportRequest>, Streaming<v1::ImportProgress>);

impl Import {
    async fn begin(channel: &Channel, id: &str) -> Self {
        Self::open(channel, id, false).await.unwrap()
    }

    async fn open(channel: &Channel, id: &str, resumes: bool) -> Result<Self, Status> {
        let (send, sent) = steps();
        let mut request = officer_request(sent);
        if resumes {
            request.metadata_mut().insert(proto::metadata::RESUME, "1".parse().unwrap());
        }
        let mut import = Self(send, ImportsClient::new(channel.clone()).import(request).await?.into_inner());
        import.step(Step::Begin(v1::ImportBegin { source: SOURCE.into(), import_id: id.repeat(32) })).await?;
        Ok(import)
    }

    async fn send(&mut self, step: Step) {
        self.0.send(v1::ImportRequest { step: Some(step) }).await.unwrap();
    }

    async fn answer(&mut self) -> Result<Counts, Status> {
        let done = self.1.message().await?.unwrap();
        Ok([done.created, done.updated, done.unchanged, done.removed])
    }

    async fn step(&mut self, step: Step) -> Result<Counts, Status> {
        self.send(step).await;
        self.answer().await
    }
}

fn batch(rows: &[u64], name: &str) -> Step {
    let entry = |&row: &u64| v1::ImportEntry { row, source_ref: row.to_string(), lookout: create(name).lookout };
    Step::Batch(v1::ImportBatch { entries: rows.iter().map(entry).collect(), kept: Vec::new() })
}

pub async fn import(channel: &Channel, id: &str, rows: &[u64], size: usize) -> Counts {
    let (mut import, mut total) = (Import::begin(channel, id).await, [0; 4]);
    for step in rows.chunks(size).map(|rows| batch(rows, NAME)).chain([Step::Finish(v1::ImportFinish {})]) {
        let counts = import.step(step).await.unwrap();
        total = std::array::from_fn(|at| total[at] + counts[at]);
    }
    total
}

async fn stored(channel: &Channel, row: u64) -> v1::LookoutRecord {
    let id = RecordId::of_source(SOURCE, &row.to_string()).to_string();
    LookoutsClient::new(channel.clone())
        .get(officer_request(v1::GetLookoutRequest { id, version: 0 }))
        .await
        .unwrap()
        .into_inner()
}

fn is_held(answer: Result<Counts, Status>) -> bool {
    answer.is_err_and(|status| status.metadata().get(proto::metadata::CODE).unwrap() == "import-held")
}

/// Approves the held change as a supervisor, and returns how many entries it harms.
async fn approve(channel: &Channel) -> u64 {
    let mut sources = SourcesClient::new(channel.clone());
    let mut list = sources.list(officer_request(v1::ListSourcesRequest::default())).await.unwrap().into_inner();
    let held = list.sources.remove(0).pending.unwrap();
    let harmed = held.change.unwrap().harmed;
    let review = v1::ReviewImportRequest {
        request_id: new_id().to_string(),
        source: SOURCE.into(),
        import_id: held.import_id,
        harmed,
        approve: true,
    };
    sources.review(request_as(("supervisor", "CBP", "test"), review)).await.unwrap();
    harmed
}

async fn log_entries(cluster: &Cluster) -> u64 {
    let mut entries = 0;
    for group in cluster.node(1).groups().records() {
        entries += group.linearize(DEADLINE).await.unwrap();
    }
    entries
}

#[test]
fn a_repeated_import_skips_the_log_and_still_restores_delists_and_yields_to_a_later_one() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        // More than one page of a sweep in each group.
        let rows = Vec::from_iter(0..640);
        assert_eq!(import(&channel, "a", &rows, 256).await, [640, 0, 0, 0]);
        let before = log_entries(&cluster).await;
        assert_eq!(import(&channel, "a", &rows, 20).await, [0, 0, 640, 0]);
        let entries = log_entries(&cluster).await - before;
        assert!(entries < 32, "{entries} log entries for 32 batches in two groups");

        let (request_id, id) = (new_id().to_string(), stored(&channel, 300).await.id);
        let edit = v1::UpdateLookoutRequest { request_id, id, expected_version: 1, lookout: create(OTHER).lookout };
        LookoutsClient::new(channel.clone()).update(officer_request(edit)).await.unwrap();
        assert_eq!(import(&channel, "a", &rows, 256).await, [0, 1, 639, 0], "an edited entry is restored by a rerun");

        let mut earlier = Import::begin(&channel, "a").await;
        assert_eq!(earlier.step(batch(&rows[..20], NAME)).await.unwrap(), [0, 0, 20, 0]);
        let mut later = Import::begin(&channel, "b").await;
        later.step(batch(&rows[..20], NAME)).await.unwrap();
        let refusal = earlier.step(batch(&rows[20..40], NAME)).await.unwrap_err();
        assert_eq!(refusal.metadata().get(proto::metadata::CODE).unwrap(), "import-superseded");

        // The first, a middle and the last record in the sweep's order.
        let mut rest = rows.clone();
        rest.sort_by_key(|row| RecordId::of_source(SOURCE, &row.to_string()));
        let gone = [639, 320, 0].map(|at| rest.remove(at));
        assert_eq!(import(&channel, "c", &rest, 256).await, [0, 0, 637, 3]);
        for row in gone {
            assert_eq!(stored(&channel, row).await.state, "removed");
        }

        // The node compares the second batch with the stored entries while the first is still being written. Whichever
        // is applied last wins, and no row is lost.
        let mut racing = Import::begin(&channel, "d").await;
        racing.send(batch(&rest[..1], OTHER)).await;
        racing.send(batch(&Vec::from_iter((700..710).chain([rest[0]])), NAME)).await;
        assert_eq!(racing.answer().await.unwrap(), [0, 1, 0, 0]);
        let counts = racing.answer().await.unwrap();
        let name = stored(&channel, rest[0]).await.lookout.unwrap().names.remove(0).full;
        assert!(matches!((counts, name.as_str()), ([10, 1, 0, 0], NAME) | ([10, 0, 1, 0], OTHER)), "{counts:?} {name}");
    });
}

fn born(rows: &[u64], date: &str) -> Step {
    let Step::Batch(mut sent) = batch(rows, NAME) else { unreachable!() };
    for entry in &mut sent.entries {
        entry.lookout.as_mut().unwrap().birth_dates = vec![date.into()];
    }
    Step::Batch(sent)
}

#[test]
fn the_default_limit_holds_an_import_without_a_preview_and_lets_its_additions_through() {
    Cluster::start().run(1, async |channel| {
        let (rows, finish) = (Vec::from_iter(0..400), || Step::Finish(v1::ImportFinish {}));
        let dates = async |row: u64| stored(&channel, row).await.lookout.unwrap().birth_dates;
        let mut first = Import::begin(&channel, "a").await;
        first.step(born(&rows[..100], "1970-03-14")).await.unwrap();
        first.step(finish()).await.unwrap();

        // The first list had 100 entries, so ten may be weakened or removed, however many this import adds. It changes
        // twelve birth dates and omits five entries.
        let second = async || {
            let mut import = Import::begin(&channel, "b").await;
            for step in [
                batch(&rows[100..300], OTHER),
                born(&rows[..10], "1931-11-27"),
                born(&rows[10..12], "1931-11-27"),
                born(&rows[12..95], "1970-03-14"),
            ] {
                import.step(step).await.unwrap();
            }
            import.step(finish()).await
        };
        assert!(is_held(second().await));
        assert_eq!(dates(0).await, ["1931-11-27"]);
        assert_eq!(dates(10).await, ["1970-03-14", "1931-11-27"]);
        for row in [99, 299] {
            assert_eq!(stored(&channel, row).await.state, "active");
        }
        let answer =
            SourcesClient::new(channel.clone()).alerts(officer_request(v1::SourceAlertsRequest {})).await.unwrap();
        let alerts = Vec::from_iter(answer.into_inner().alerts.into_iter().map(|it| (it.kind, it.entries, it.users)));
        assert_eq!(
            alerts,
            [("held".to_string(), 0, vec![]), ("weakened".to_string(), 10, vec!["officer".to_string()])]
        );

        assert_eq!(approve(&channel).await, 7);
        assert_eq!(second().await.unwrap(), [0, 0, 0, 5]);
        assert_eq!(dates(10).await, ["1931-11-27"]);

        // An undo that is held restores what was removed, and removes nothing.
        let undo = async |run: u64| {
            let request = officer_request(v1::UndoImportRequest { source: SOURCE.into(), run });
            SourcesClient::new(channel.clone()).undo(request).await.map(tonic::Response::into_inner)
        };
        let planned = undo(0).await.unwrap();
        assert!(planned.held && is_held(undo(planned.run).await.map(|_| [0; 4])));
        for row in [99, 299] {
            assert_eq!(stored(&channel, row).await.state, "active");
        }
        assert_eq!(approve(&channel).await, 212);
        assert!(undo(planned.run).await.unwrap().done);
        assert_eq!(stored(&channel, 299).await.state, "removed");
        assert_eq!(dates(0).await, ["1970-03-14"]);
    });
}

/// A preview of the import `a`, with all rows compared.
struct Preview(mpsc::Sender<v1::PreviewRequest>, Streaming<v1::PreviewResponse>);

impl Preview {
    async fn of(channel: &Channel, rows: &[u64]) -> Self {
        let (send, sent) = steps();
        let mut answers =
            SourcesClient::new(channel.clone()).preview_list(officer_request(sent)).await.unwrap().into_inner();
        let begin = v1::ImportBegin { source: SOURCE.into(), import_id: "a".repeat(32) };
        send.send(v1::PreviewRequest { step: Some(PreviewStep::Begin(begin)) }).await.unwrap();
        for &row in rows {
            let Step::Batch(entries) = batch(&[row], NAME) else { unreachable!() };
            send.send(v1::PreviewRequest { step: Some(PreviewStep::Lookouts(entries)) }).await.unwrap();
        }
        for _ in 0..=rows.len() {
            assert!(answers.message().await.unwrap().unwrap().rejected.is_empty());
        }
        Self(send, answers)
    }

    async fn completes(mut self, finish: &v1::PreviewFinish) -> bool {
        self.0.send(v1::PreviewRequest { step: Some(PreviewStep::Finish(finish.clone())) }).await.unwrap();
        self.1.message().await.unwrap().unwrap().completed
    }
}

#[test]
fn a_preview_completes_an_import_only_if_the_source_still_equals_the_list() {
    Cluster::start().run(1, async |channel| {
        let rows = Vec::from_iter(0..8);
        let finish = v1::PreviewFinish { removes: true, complete_unchanged: true, ..Default::default() };
        import(&channel, "a", &rows, 8).await;
        assert!(Preview::of(&channel, &rows).await.completes(&finish).await);
        let list =
            SourcesClient::new(channel.clone()).list(officer_request(v1::ListSourcesRequest::default())).await.unwrap();
        let last = list.into_inner().sources.remove(0).last.unwrap();
        assert_eq!((last.result.as_str(), last.change.unwrap().unchanged), ("imported", 8));

        for other in [
            v1::PreviewFinish { dry_run: true, ..finish.clone() },
            v1::PreviewFinish { removes: false, ..finish.clone() },
            v1::PreviewFinish { complete_unchanged: false, ..finish.clone() },
        ] {
            assert!(!Preview::of(&channel, &rows).await.completes(&other).await, "{other:?}");
        }
        for count in [0, 7, 9] {
            assert!(!Preview::of(&channel, &Vec::from_iter(0..count)).await.completes(&finish).await, "{count} rows");
        }

        let (request_id, id) = (new_id().to_string(), stored(&channel, 3).await.id);
        let edit = v1::UpdateLookoutRequest { request_id, id, expected_version: 1, lookout: create(OTHER).lookout };
        LookoutsClient::new(channel.clone()).update(officer_request(edit)).await.unwrap();
        assert!(!Preview::of(&channel, &rows).await.completes(&finish).await);
        assert_eq!(import(&channel, "a", &rows, 8).await, [0, 1, 7, 0]);

        // Import `b` changes a row that the preview has compared. Then `a` begins again, so the only sign of the change
        // is that the row is marked with the id of `b`.
        let preview = Preview::of(&channel, &rows).await;
        Import::begin(&channel, "b").await.step(batch(&[3], OTHER)).await.unwrap();
        Import::begin(&channel, "a").await;
        assert!(!preview.completes(&finish).await);
        assert_eq!(import(&channel, "a", &rows, 8).await, [0, 1, 7, 0]);

        // A row that the preview has compared is removed, while all others are still marked with the id of `a`.
        let preview = Preview::of(&channel, &rows).await;
        for id in ["b", "a"] {
            import(&channel, id, &rows[1..], 8).await;
        }
        assert!(!preview.completes(&finish).await);
        assert_eq!(import(&channel, "a", &rows, 8).await, [1, 0, 7, 0]);
        assert!(Preview::of(&channel, &rows).await.completes(&finish).await);
    });
}

#[test]
fn lookouts_that_look_back_together_each_get_their_own_notices() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        let travellers = vec![v1::Traveller { name: NAME.into(), ..Default::default() }];
        let inspection = v1::InspectRequest { lane: "4".into(), travellers, ..Default::default() };
        PrimaryClient::new(channel.clone()).inspect(request_as(("jones", "CBP", "primary"), inspection)).await.unwrap();
        let mut expected = BTreeSet::new();
        for name in [OTHER, OTHER, NAME, OTHER, NAME] {
            let created =
                LookoutsClient::new(channel.clone()).create(officer_request(create(name))).await.unwrap().into_inner();
            expected.extend((name == NAME).then(|| (created.id, "met-before".to_string())));
        }
        until("exactly the matching lookouts have notices", async || {
            let list = NoticesClient::new(channel.clone())
                .list(officer_request(v1::ListNoticesRequest::default()))
                .await
                .unwrap();
            BTreeSet::from_iter(list.into_inner().notices.into_iter().map(|it| (it.record, it.kind))) == expected
        })
        .await;
    });
}

/// Each lookout has two names, and two dates of birth or none, so that its keys are searched jointly even if it is alone.
#[test]
fn a_joint_search_rules_out_no_lookout_that_a_requested_look_back_has_a_row_for() {
    const CROSSED: &str = "Ottilie Vandermolen";
    Cluster::start().run(1, async |channel| {
        let (mut lane, jones) = (PrimaryClient::new(channel.clone()), ("jones", "CBP", "primary"));
        // The events of these lookouts precede the query that has the same name.
        for _ in 0..3 {
            let draft = v1::CreateLookoutRequest { draft: true, ..create(NAME) };
            LookoutsClient::new(channel.clone()).create(officer_request(draft)).await.unwrap();
        }
        let travellers = vec![v1::Traveller { name: NAME.into(), ..Default::default() }];
        let inspection = v1::InspectRequest { lane: "4".into(), travellers, ..Default::default() };
        lane.inspect(request_as(jones, inspection)).await.unwrap();
        // This traveller has a crossing, but no query.
        let traveller =
            Some(v1::Traveller { name: CROSSED.into(), birth_date: "1970-01-02".into(), ..Default::default() });
        let decision = v1::DisposeRequest {
            request_id: new_id().to_string(),
            encounter: new_id().to_string(),
            lane: "4".into(),
            travellers: vec![v1::Disposition { traveller, disposition: "admitted".into(), ..Default::default() }],
            ..Default::default()
        };
        lane.dispose(request_as(jones, decision)).await.unwrap();

        let mut expected = BTreeSet::new();
        for (name, year, rows) in [(OTHER, Some(1950), 0), (CROSSED, Some(1970), 1), (NAME, None, 1)] {
            let mut request = create(name);
            let lookout = request.lookout.as_mut().unwrap();
            lookout.names.push(v1::Name { kind: "alias".into(), full: "Quiet Ferryman".into(), ..Default::default() });
            lookout.birth_dates =
                year.map_or(Vec::new(), |year| vec![format!("{year}-01-02"), format!("{year}-03-04")]);
            let created = LookoutsClient::new(channel.clone()).create(officer_request(request)).await.unwrap();
            let id = created.into_inner().id;
            let look_back = v1::LookBackRequest { id: id.clone(), ..Default::default() };
            let found = InquiriesClient::new(channel.clone()).look_back(officer_request(look_back)).await.unwrap();
            assert_eq!(found.into_inner().found.len(), rows, "{name}");
            expected.extend((rows > 0).then_some(id));
            // Wait here, so that the query found for the next lookout cannot spoil this one's joint search.
            until("exactly the lookouts with rows have notices", async || {
                let list = NoticesClient::new(channel.clone())
                    .list(officer_request(v1::ListNoticesRequest::default()))
                    .await
                    .unwrap();
                BTreeSet::from_iter(list.into_inner().notices.into_iter().map(|it| it.record)) == expected
            })
            .await;
        }
    });
}

#[test]
fn a_resumed_import_goes_on_unless_another_has_begun() {
    Cluster::start().run(1, async |channel| {
        Import::begin(&channel, "a").await.step(batch(&[1, 2], NAME)).await.unwrap();
        // The second round resumes an import that has finished, as a client does that lost the last answer.
        for _ in 0..2 {
            let mut resumed = Import::open(&channel, "a", true).await.unwrap();
            resumed.step(batch(&[3], NAME)).await.unwrap();
            assert_eq!(resumed.step(Step::Finish(v1::ImportFinish {})).await.unwrap(), [0; 4]);
        }

        Import::begin(&channel, "b").await.step(batch(&[1, 2], NAME)).await.unwrap();
        let mut later = Import::begin(&channel, "c").await;
        later.step(batch(&[1, 2, 3], NAME)).await.unwrap();
        let refusal = Import::open(&channel, "b", true).await.map(drop).unwrap_err();
        assert_eq!(refusal.metadata().get(proto::metadata::CODE).unwrap(), "import-superseded");
        assert_eq!(later.step(Step::Finish(v1::ImportFinish {})).await.unwrap(), [0; 4]);
    });
}

#[test]
fn followers_index_an_import_from_the_rows_that_the_leader_prepared() {
    let cluster = Cluster::start();
    let sum = |node: usize, metric: &str| -> u64 {
        let lines = cluster.node(node).metrics_of(|name| name == metric).unwrap();
        let values = lines.lines().filter(|it| !it.starts_with('#')).filter_map(|it| it.rsplit(' ').next());
        values.map(|value| value.parse::<u64>().unwrap()).sum()
    };
    cluster.run(1, async |channel| {
        // A follower whose leader is slow prepares its own rows, so it may take several editions.
        for edition in 1..10 {
            let (rows, id) = (Vec::from_iter(100 * edition..101 * edition + 60), edition.to_string());
            if edition > 1 {
                let mut replacing = Import::begin(&channel, &id).await;
                replacing.step(batch(&rows, NAME)).await.unwrap();
                assert!(is_held(replacing.step(Step::Finish(v1::ImportFinish {})).await));
                approve(&channel).await;
            }
            import(&channel, &id, &rows, 256).await;
            let holds_them = |node| sum(node, "portcullis_index_records") == rows.len() as u64;
            until("every index has this edition alone", async || (1..=3).all(holds_them)).await;
            if edition > 1 && (1..=3).any(|node| sum(node, "portcullis_index_shared_records_total") > 0) {
                return;
            }
        }
        panic!("no follower has used its leader's rows");
    });
}
