//! A client of release a6ce4d1. Never edit it: it must compile and run against every later release.

use std::error::Error;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use channel::{Files, Secured, Settings};
use portcullis_client::{Client, ClientError, Config, ErrorKind, Tcp, as_advised};
use portcullis_model::ids::{RequestId, to_hex};
use portcullis_model::lookout::Action;
use portcullis_model::session::banner_digest;
use portcullis_model::time::{Clock, Entropy, UnixMillis};
use portcullis_proto::v1;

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

fn connect(endpoints: Vec<String>, pki: &Path) -> Result<Client, Box<dyn Error>> {
    let files = Files {
        certificate: pki.join("user-officer.pem"),
        key: pki.join("user-officer.key"),
        authorities: pki.join("ca.pem"),
        revoked: Vec::new(),
    };
    let settings = Settings { files, look_every: Duration::from_secs(60), clock: Arc::new(System) };
    let network = Secured::over(Arc::new(Tcp), settings)?;
    let mut config = Config::new(endpoints, "officer", "CBP", "2404", "primary");
    config.acknowledges = Some(to_hex(&banner_digest()));
    Ok(Client::connect(config, Arc::new(network), Arc::new(System), Arc::new(System))?)
}

fn can_retry(error: &ClientError) -> bool {
    let ClientError { kind, code: _, field: _, text: _, outcome_unknown, request_id: _ } = error;
    match kind {
        ErrorKind::Unavailable | ErrorKind::Internal => true,
        ErrorKind::Invalid | ErrorKind::NotFound | ErrorKind::Refused => *outcome_unknown,
    }
}

fn stops_the_traveller(action: Action) -> bool {
    match action {
        Action::Refer | Action::ArmedAndDangerous | Action::VerifyVisa => true,
        Action::ReferToCustoms | Action::ReferToImmigration | Action::ReferToAgriculture => true,
        Action::InformationOnly => false,
    }
}

/// Creates a lookout, finds it, refers its subject at a lane, and reads it back.
pub async fn run(endpoints: Vec<String>, pki: &Path) -> Result<(), Box<dyn Error>> {
    let client = connect(endpoints, pki)?;
    let mut random = [0; 16];
    System.fill(&mut random);
    let lookout = v1::Lookout {
        subject: "person".into(),
        names: vec![v1::Name { kind: "primary".into(), full: "Casimir Oyelaran".into(), ..Default::default() }],
        documents: vec![v1::Document {
            kind: "passport".into(),
            number: "19AB40417".into(),
            country: "FRA".into(),
            state: String::new(),
        }],
        action: "refer".into(),
        reason: "warrant 17".into(),
        ..Default::default()
    };
    let request = v1::CreateLookoutRequest {
        request_id: RequestId::new(System.now(), random).to_string(),
        lookout: Some(lookout),
        level: String::new(),
        labels: Vec::new(),
        draft: false,
    };
    let v1::ChangeResponse { id, version, change: _, warnings: _ } = client.create_lookout(request.clone()).await?;
    assert_eq!(client.create_lookout(request).await?.id, id, "a repeated request is applied once");

    let query =
        v1::ScreenRequest { name: "Kasimir Oyelaran".into(), freshness: "linearizable".into(), ..Default::default() };
    let answer = client.screen(query.clone()).await?;
    assert!(!answer.partial && answer.audit.is_some_and(|audit| !audit.receipt.is_empty()));
    assert_eq!(answer.hits[0].id, id);
    assert!(stops_the_traveller(Action::from_code(&answer.hits[0].action).ok_or("an unknown action")?));

    let error = client.screen(v1::ScreenRequest { threshold: Some(7.0), ..query }).await.unwrap_err();
    assert_eq!((error.code.as_str(), error.field.as_deref()), ("invalid", Some("threshold")));
    assert!(!can_retry(&error));

    let traveller =
        v1::Traveller { name: "Casimir Oyelaran".into(), document: "19AB40417".into(), ..Default::default() };
    let inspection = v1::InspectRequest {
        lane: "4".into(),
        direction: "inbound".into(),
        mode: "land".into(),
        travellers: vec![traveller],
        plate: String::new(),
        rfid: String::new(),
        conveyance: String::new(),
        device: String::new(),
    };
    let answer = client.inspect(inspection.clone()).await?;
    assert!(answer.refer && answer.advice == "refer");
    assert_eq!(answer.travellers[0].hits[0].id, id);
    let disposed = client.dispose(as_advised(inspection, &answer)).await?;
    assert_eq!(disposed.crossings.len(), 1);

    let record = client.get_lookout(v1::GetLookoutRequest { id, version }).await?;
    assert_eq!(record.lookout.map(|lookout| lookout.reason).as_deref(), Some("warrant 17"));
    Ok(())
}
