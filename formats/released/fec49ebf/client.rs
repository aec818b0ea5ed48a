//! A client of release fec49ebf. Never edit it: it must compile and run against every later release.

use std::error::Error;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use channel::{Files, Secured, Settings};
use portcullis_client::{Client, Config, Tcp, as_advised};
use portcullis_model::base::ids::{RequestId, to_hex};
use portcullis_model::base::time::{Clock, Entropy, UnixMillis};
use portcullis_model::session::banner_digest;
use portcullis_proto::v1;

type Outcome = Result<(), Box<dyn Error>>;

struct System;

impl Clock for System {
    fn now(&self) -> UnixMillis {
        UnixMillis(SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock after 1970").as_millis() as u64)
    }
}

impl Entropy for System {
    fn fill(&self, bytes: &mut [u8]) {
        std::fs::File::open("/dev/urandom").and_then(|mut file| file.read_exact(bytes)).expect("random bytes");
    }
}

fn request_id() -> String {
    let mut random = [0; 16];
    System.fill(&mut random);
    RequestId::new(System.now(), random).to_string()
}

fn connect(endpoints: Vec<String>, pki: &Path, user: &str) -> Result<Client, Box<dyn Error>> {
    let files = Files {
        certificate: pki.join(format!("user-{user}.pem")),
        key: pki.join(format!("user-{user}.key")),
        authorities: pki.join("ca.pem"),
        revoked: Vec::new(),
    };
    let settings = Settings { files, look_every: Duration::from_secs(60), clock: Arc::new(System) };
    let network = Secured::over(Arc::new(Tcp), settings)?;
    let mut config = Config::new(endpoints, user, "CBP", "2404", "primary");
    config.acknowledges = Some(to_hex(&banner_digest()));
    Ok(Client::connect(config, Arc::new(network), Arc::new(System), Arc::new(System))?)
}

fn at_the_lane(traveller: v1::Traveller) -> v1::InspectRequest {
    v1::InspectRequest {
        lane: "4".into(),
        direction: "inbound".into(),
        mode: "land".into(),
        travellers: vec![traveller],
        ..Default::default()
    }
}

/// An edit that weakens an approved lookout changes the verdict only once a second person has approved it.
async fn weaken_a_lookout(officer: &Client, supervisor: &Client) -> Outcome {
    let name = "Leopoldine Achterberg";
    let lookout = v1::Lookout {
        subject: "person".into(),
        names: vec![v1::Name { kind: "primary".into(), full: name.into(), ..Default::default() }],
        action: "armed-and-dangerous".into(),
        reason: "warrant 23".into(),
        ..Default::default()
    };
    let request =
        v1::CreateLookoutRequest { request_id: request_id(), lookout: Some(lookout.clone()), ..Default::default() };
    let v1::ChangeResponse { id, version, change: _, warnings: _ } = officer.create_lookout(request).await?;
    let approval = v1::AdvanceLookoutRequest {
        request_id: request_id(),
        id: id.clone(),
        step: "approve".into(),
        expected_version: version,
        reason: String::new(),
    };
    let expected_version = supervisor.advance_lookout(approval).await?.version;

    let lookout = Some(v1::Lookout { action: "information-only".into(), ..lookout });
    let update = v1::UpdateLookoutRequest { request_id: request_id(), id: id.clone(), expected_version, lookout };
    assert_eq!(officer.update_lookout(update).await?.change, "submitted");
    let query = v1::ScreenRequest { name: name.into(), freshness: "linearizable".into(), ..Default::default() };
    let verdict = officer.screen(query.clone()).await?.verdict.ok_or("no verdict")?;
    let v1::Verdict { advice, state: _, reason: _, referral: _, reasons: _, safety, instructions: _, unchecked } =
        verdict;
    assert_eq!(advice, "refer");
    assert_eq!(safety, ["armed-and-dangerous"]);
    assert!(unchecked.is_empty());

    let pending = supervisor.get_lookout_edit(v1::GetLookoutEditRequest { id: id.clone() }).await?;
    let edit = pending.edit.ok_or("no pending edit")?;
    assert_eq!(edit.weakened, ["action"]);
    let decision = v1::DecideLookoutEditRequest {
        request_id: request_id(),
        id,
        expected_version: edit.record.ok_or("no record")?.version,
        decision: "approve".into(),
        reason: "warrant lifted".into(),
    };
    assert_eq!(supervisor.decide_lookout_edit(decision).await?.change, "approved");
    assert_eq!(officer.screen(query).await?.advice, "go");
    Ok(())
}

/// Checks a visitor's visa, admits the visitor and corrects the crossing.
async fn admit_a_visitor(officer: &Client) -> Outcome {
    let inspection = at_the_lane(v1::Traveller {
        name: "Joaquim Bettencourt".into(),
        birth_date: "1984-07-19".into(),
        nationality: "BRA".into(),
        document: "passport:FZ418826:BRA".into(),
        ..Default::default()
    });
    let scan = v1::DocumentScan {
        traveller: 1,
        sod: Vec::new(),
        data_groups: Vec::new(),
        seals: Vec::new(),
        visa: "N7730415:USA".into(),
    };
    let answer =
        officer.examine(v1::ExamineRequest { inspection: Some(inspection.clone()), scans: vec![scan] }).await?;
    assert_eq!(answer.travellers[0].visa.as_ref().ok_or("no visa")?.state, "unknown");
    let verdict = answer.verdict.as_ref().ok_or("no verdict")?;
    assert_eq!((verdict.advice.as_str(), verdict.state.as_str()), ("go", "compare"));
    assert!(verdict.reasons.iter().any(|reason| reason == "visa-unknown"));

    let mut decision = as_advised(inspection, &answer);
    let error = officer.decide(decision.clone()).await.unwrap_err();
    assert!(error.code == "invalid" && !error.is_unknown_call(), "an admission needs a class: {error}");
    decision.travellers[0].class_of_admission = "B2".into();
    let decided = officer.decide(decision).await?;
    assert_eq!(decided.cases[0].kind, "i94");

    let id = decided.crossings[0].clone();
    let correction = v1::CorrectCrossingRequest {
        request_id: request_id(),
        id: id.clone(),
        expected_version: 1,
        reason: "Pressed the wrong key".into(),
        class_of_admission: Some("B1".into()),
        ..Default::default()
    };
    assert_eq!(officer.correct_crossing(correction).await?.version, 2);
    let versions = officer.crossing_versions(v1::GetCrossingRequest { id }).await?.versions;
    let crossings = versions.into_iter().filter_map(|version| version.crossing);
    assert_eq!(Vec::from_iter(crossings.map(|crossing| crossing.class_of_admission)), ["B1", "B2"]);
    Ok(())
}

/// Uses verdicts, approved edits, visas, strict decisions and corrections.
pub async fn run(endpoints: Vec<String>, pki: &Path) -> Outcome {
    let officer = connect(endpoints.clone(), pki, "officer")?;
    weaken_a_lookout(&officer, &connect(endpoints, pki, "supervisor")?).await?;
    admit_a_visitor(&officer).await
}
