//! The trust store through the API: what a lane concludes after imports, approvals and removals.

mod restored;
mod seeded;

use emrtd::specimen::{Authority, NOT_AFTER, NOT_BEFORE, SIGNER_SERIAL, ZONE};
use model::access::function::Function::{AuditRead, ClusterStatus, IslandAuthorise, PrimaryQuery, ReferenceTables};
use model::access::principal::Category::{General, Supervisor};
use model::base::ids::to_hex;
use model::crypto::sha::sha256;
use model::records::record::Dataset;
use proto::convert::trust::roots_to_propose;
use proto::v1;
use raft::storage::memory::MemoryEngine;
use serde_json::{Value, json};

use crate::cluster::people::{Person, call};
use crate::cluster::{Cluster, eventually, new_id};
use crate::shards::OPERATOR;

pub use seeded::load;

/// Imports files through the API, and has their new roots approved.
fn import_and_approve(cluster: &Cluster, files: &[Vec<u8>]) {
    let [dora, eve] = ["dora", "eve"].map(|name| User::signed_on(cluster, name));
    let proposal = dora.propose(&dora.import(files), false).unwrap();
    assert_eq!(eve.approve(&proposal).unwrap()["change"], "approved");
}

struct User<'a> {
    cluster: &'a Cluster,
    name: &'static str,
    session: String,
}

impl<'a> User<'a> {
    fn signed_on(cluster: &'a Cluster, name: &'static str) -> Self {
        Self { cluster, name, session: cluster.signed_on(name) }
    }

    fn run<T>(&self, work: impl AsyncFnOnce(Person) -> T) -> T {
        let person = |channel| Person::new(&channel, self.name).in_session(&self.session, "test");
        self.cluster.run(1, async |channel| work(person(channel)).await)
    }

    fn call(&self, call: &str, request: Value) -> Result<Value, String> {
        let person = self.run(async |person| person);
        self.cluster.call_json(person.channel(), &person, call, request)
    }

    fn import(&self, files: &[Vec<u8>]) -> v1::TrustImportResponse {
        let request = v1::ImportTrustRequest { request_id: new_id().to_string(), files: named(files) };
        self.run(async |person| call!(&person, trust_client::TrustClient.import(request))).unwrap()
    }

    fn propose(&self, report: &v1::TrustImportResponse, reinstates: bool) -> Option<String> {
        let roots = Some(roots_to_propose(report, reinstates)).filter(|roots| !roots.is_empty())?;
        let bundle = Some(v1::propose_request::Bundle::TrustRoots(v1::ProposedTrustRoots { roots }));
        let request = v1::ProposeRequest { request_id: new_id().to_string(), bundle };
        Some(self.run(async |person| call!(&person, proposals_client::ProposalsClient.propose(request))).unwrap().id)
    }

    fn approve(&self, id: &str) -> Result<Value, String> {
        let shown = self.call("Proposals/Get", json!({"id": id}))?;
        self.call("Proposals/Approve", json!({"id": id, "text": shown["proposal"]["text"]}))
    }

    /// The result for a genuine chip of an authority, and the mode of the answer.
    fn examine(&self, authority: &Authority) -> (String, String) {
        let chip = authority.passport(ZONE, b"a photograph");
        let scan =
            v1::DocumentScan { traveller: 1, data_groups: chip.data_groups(), sod: chip.sod, ..Default::default() };
        let travellers = vec![v1::Traveller { mrz: ZONE.into(), ..Default::default() }];
        let inspection = Some(v1::InspectRequest { lane: "1".into(), travellers, ..Default::default() });
        let request = v1::ExamineRequest { inspection, scans: vec![scan] };
        let answer = self.run(async |person| call!(&person, primary_client::PrimaryClient.examine(request)));
        let mut answer = answer.unwrap();
        (answer.travellers.remove(0).chip.unwrap().result, answer.as_of.unwrap().mode)
    }

    /// The same result, once the node has every acknowledged change.
    fn result(&self, authority: &Authority) -> String {
        self.call("Trust/Status", json!({})).unwrap();
        self.examine(authority).0
    }
}

fn named(files: &[Vec<u8>]) -> Vec<v1::TrustFile> {
    files.iter().map(|content| v1::TrustFile { name: "file".into(), content: content.clone() }).collect()
}

fn outcomes(report: &v1::TrustImportResponse) -> Vec<&str> {
    report.entries.iter().map(|entry| entry.outcome.as_str()).collect()
}

fn fingerprint(der: &[u8]) -> String {
    to_hex(&sha256(&[der]))
}

fn staffed() -> Cluster {
    Cluster::staffed_by(&[
        ("dora", General, &[ReferenceTables], Dataset::ALL),
        ("eve", General, &[ReferenceTables], Dataset::ALL),
        ("ann", General, &[PrimaryQuery], Dataset::ALL),
        ("chief", Supervisor, &[IslandAuthorise, ClusterStatus, AuditRead], Dataset::ALL),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ])
}

#[test]
fn a_chip_is_valid_at_a_port_from_the_second_signature_until_its_root_is_distrusted() {
    let cluster = staffed().behind_a_port();
    let [dora, eve, ann, chief] = ["dora", "eve", "ann", "chief"].map(|name| User::signed_on(&cluster, name));
    let old = Authority::new("UT", 1);
    let new = old.successor();
    let files = [old.master_list(&[old.csca(), new.csca()]), old.crl(), new.crl()];

    let request = v1::PreviewTrustRequest { files: named(&files) };
    let preview = dora.run(async |person| call!(&person, trust_client::TrustClient.preview(request))).unwrap();
    assert_eq!(dora.call("Trust/Status", json!({})).unwrap()["version"], 0, "a preview stores nothing");
    assert_eq!(dora.import(&files).entries, preview.entries);
    let proposal = dora.propose(&preview, false).unwrap();
    assert!(dora.approve(&proposal).unwrap_err().contains("another person"));
    assert!(ann.approve(&proposal).unwrap_err().contains("unknown-object"));
    assert_eq!(ann.result(&new), "undetermined");
    eve.approve(&proposal).unwrap();
    assert_eq!([ann.result(&old), ann.result(&new)], ["valid", "valid"]);

    assert_eq!(outcomes(&dora.import(&[old.link(&new)])), ["new"]);
    let removal = json!({"fingerprint": fingerprint(&new.csca()), "reason": "Key compromised"});
    assert!(ann.call("Trust/Remove", removal.clone()).is_err());
    eve.call("Trust/Remove", removal).unwrap();
    assert_eq!([ann.result(&old), ann.result(&new)], ["valid", "undetermined"], "the stored link does not count");
    let again = dora.import(&[new.csca(), old.link(&new)]);
    assert_eq!((outcomes(&again), dora.propose(&again, false)), (vec!["distrusted"; 2], None));
    assert_eq!(ann.result(&new), "undetermined");

    let first = dora.call("Trust/List", json!({"state": "ut", "page_size": 3})).unwrap();
    let second = dora.call("Trust/List", json!({"state": "ut", "page_token": first["next_page_token"]})).unwrap();
    let listed = [&first, &second].map(|page| page["items"].as_array().unwrap().clone()).concat();
    let distrusted = listed.iter().filter(|it| it["standing"] == "distrusted").count();
    assert_eq!((listed.len(), distrusted, &second["next_page_token"]), (5, 2, &json!("")));

    eve.approve(&dora.propose(&again, true).unwrap()).unwrap();
    assert_eq!(ann.result(&new), "valid");
    eventually(|| {
        let log = chief.call("Audit/Read", json!({"limit": 500})).ok()?;
        let changes = Vec::from_iter(log["events"].as_array()?.iter().filter(|it| it["kind"] == "table-put"));
        let has = |[user, term]: [&str; 2]| {
            changes.iter().any(|it| it["user"] == user && it["terms"].to_string().contains(term))
        };
        let file = fingerprint(&files[0]);
        let expected = [["dora", file.as_str()], ["eve", proposal.as_str()], ["eve", "Key compromised"]];
        expected.into_iter().all(has).then_some(())
    });
}

#[test]
fn a_distrusted_signer_makes_its_chips_invalid_until_two_people_reinstate_it() {
    let (cluster, authority) = (staffed(), Authority::new("UT", 1));
    import_and_approve(&cluster, &[authority.csca(), authority.crl(), authority.signer()]);
    let [dora, eve, ann] = ["dora", "eve", "ann"].map(|name| User::signed_on(&cluster, name));
    let removal = json!({"fingerprint": fingerprint(&authority.signer()), "reason": "Key compromised"});
    eve.call("Trust/Remove", removal).unwrap();
    assert_eq!(ann.result(&authority), "invalid");
    eve.approve(&dora.propose(&dora.import(&[authority.signer()]), true).unwrap()).unwrap();
    assert_eq!(ann.result(&authority), "valid");
}

#[test]
fn signing_for_roots_needs_a_fresh_factor_and_importing_does_not() {
    let (cluster, authority) = (staffed(), Authority::new("UT", 1));
    let [dora, eve] = ["dora", "eve"].map(|name| User::signed_on(&cluster, name));
    let proposal = dora.propose(&dora.import(&[authority.csca()]), false).unwrap();
    let root = roots_to_propose(&dora.import(&[Authority::new("SE", 2).csca()]), false).remove(0);
    cluster.pass(std::time::Duration::from_secs(6 * 60));
    let fresh = User::signed_on(&cluster, "eve");
    eventually(|| fresh.call("Trust/Status", json!({})).ok());

    dora.call("Trust/Import", json!({"files": [{"name": "file", "content": "AAAA"}]})).unwrap();
    let roots = json!([{"fingerprint": root.fingerprint, "state": root.state, "name": root.name}]);
    let refused = dora.call("Proposals/Propose", json!({"trust_roots": {"roots": roots}}));
    assert!(refused.unwrap_err().contains("step-up-needed"));
    assert!(eve.approve(&proposal).unwrap_err().contains("step-up-needed"));
    assert_eq!(fresh.approve(&proposal).unwrap()["change"], "approved");
}

#[test]
fn a_stale_revocation_list_is_reported_and_a_newer_one_cannot_be_rolled_back() {
    let (cluster, authority) = (staffed(), Authority::new("UT", 1));
    import_and_approve(&cluster, &[authority.csca(), authority.crl_with(NOT_BEFORE, NOT_BEFORE + 60, &[])]);
    let [dora, ann, chief] = ["dora", "ann", "chief"].map(|name| User::signed_on(&cluster, name));
    let revocation = || dora.call("Trust/Status", json!({})).unwrap()["states"][0]["revocation"].take();
    let is_reported = || chief.call("Overview/Get", json!({})).unwrap().to_string().contains("revocation-list-stale");
    assert_eq!((revocation(), is_reported(), ann.result(&authority).as_str()), (json!("stale"), true, "undetermined"));
    let gauge = r#"portcullis_trust_states{revocation="stale"} 1"#;
    eventually(|| cluster.node(1).metrics().unwrap().contains(gauge).then_some(()));

    let older = authority.crl_with(NOT_BEFORE + 100, NOT_AFTER, &[]);
    let newer = authority.crl_with(NOT_BEFORE + 200, NOT_AFTER, &[SIGNER_SERIAL]);
    dora.import(std::slice::from_ref(&older));
    assert_eq!((revocation(), is_reported(), ann.result(&authority).as_str()), (json!("current"), false, "valid"));
    dora.import(std::slice::from_ref(&newer));
    let discard = json!({"fingerprint": fingerprint(&newer), "discard": true});
    assert!(dora.call("Trust/Remove", discard).unwrap_err().contains("wrong-state"));
    assert_eq!(outcomes(&dora.import(&[older])), ["superseded"]);
    assert_eq!(ann.result(&authority), "invalid");
    assert_eq!(dora.call("Trust/Status", json!({})).unwrap()["items"], 2);
}

#[test]
fn a_restarted_port_checks_chips_offline_by_a_store_that_took_several_entries() {
    let mut cluster = staffed().behind_a_port();
    let (authority, other) = (Authority::new("UT", 1), Authority::new("SE", 2));
    // Together they are larger than one command.
    let revoked = Vec::from_iter(1_000_000..1_022_000_u64);
    let lists = [&authority, &other].map(|it| it.crl_with(NOT_BEFORE, NOT_AFTER, &revoked));
    assert!(lists.concat().len() > model::storage::trust::BATCH_BYTES_MAX);
    import_and_approve(&cluster, &[[authority.csca(), other.csca()], lists].concat());
    cluster.spools = vec![MemoryEngine::default(), MemoryEngine::default()];
    cluster.power_cut();
    cluster.power_on();
    let [ann, chief] = ["ann", "chief"].map(|name| cluster.signed_on(name));
    let island_when = |cluster: &Cluster, condition: fn(&Value) -> bool| {
        let chief = User { cluster, name: "chief", session: chief.clone() };
        eventually(|| chief.call("Islands/Status", json!({})).ok().filter(condition));
    };
    let until = new_id().time().after(3_600_000).rfc3339_seconds();
    let authorising = User { cluster: &cluster, name: "chief", session: chief.clone() };
    authorising.call("Islands/Authorise", json!({"port": "2404", "until": until})).unwrap();
    island_when(&cluster, |it| it["spools"] == "ready" && it["authorisations"] != json!([]));
    let officer = User { cluster: &cluster, name: "ann", session: ann.clone() };
    officer.call("Primary/Inspect", json!({"lane": "1", "travellers": [{"name": "Early Bird"}]})).unwrap();
    for node in 1..=3 {
        cluster.cut_off(node);
    }
    island_when(&cluster, |it| it["connected"] == false);

    let officer = User { cluster: &cluster, name: "ann", session: ann };
    assert_eq!(officer.examine(&authority), ("valid".to_string(), "island".to_string()));
    assert_eq!(officer.examine(&Authority::new("UT", 3)).0, "undetermined");
}

#[test]
fn a_cluster_that_another_test_seeds_trusts_its_root() {
    let (cluster, authority) = (staffed(), Authority::new("UT", 1));
    cluster.run(1, async |_| load(&cluster, &[authority.csca(), authority.crl()]).await);
    assert_eq!(User::signed_on(&cluster, "ann").result(&authority), "valid");
}
