//! The callers whose answers are timed.
//!
//! Only an external agency's agreement can withhold level 1, so the lanes are two systems of such an agency. Neither
//! sees enhanced documents, and one sees no crossing of CBP.

use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, Config, v1};
use model::base::ids::{AgencyId, UserId};
use model::base::time::Clock;
use model::crypto::certificate::{Bearer, CertificateName};
use serde_json::{Value, json};

use super::records::Person;
use super::rows::Call;
use crate::clients::{WallClock, client_within, client_without_session};
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::phases::targets::matching;

const DEADLINE: Duration = Duration::from_secs(5);
const AGENCY: &str = "LANES";
/// Each system has an agreement of the same name.
const WITHOUT_LEVEL_ONE: &str = "without-level-one";
const WITH_LEVEL_ONE: &str = "with-level-one";

pub fn sample_user(cluster: &Cluster, user: &str, purpose: &str) -> Result<Client, BenchError> {
    client_within(cluster, 0, user, purpose, DEADLINE)
}

/// Creates the external agency, and the agreements and certificates of its systems.
pub async fn admit_lanes(cluster: &Cluster) -> Result<(), BenchError> {
    let user = |name: &str| sample_user(cluster, name, "administration");
    let (registrar, reviewer, custodian) = (user("registrar")?, user("privacy-officer")?, user("custodian")?);
    let agency = v1::Agency {
        id: AGENCY.into(),
        name: "Lanes of the timing test".into(),
        external: true,
        accepts_level_one: true,
        active: true,
        ..Default::default()
    };
    registrar.put_agency(v1::PutAgencyRequest { agency: Some(agency), ..Default::default() }).await?;
    let (now, pki) = (WallClock.now(), cluster.pki().display().to_string());
    for (system, level) in [(WITHOUT_LEVEL_ONE, "3"), (WITH_LEVEL_ONE, "1")] {
        cluster.run::<Value>(&["pki", "issue", &pki, "service", AGENCY, system]).await?;
        let bearer = AgencyId::new(AGENCY).and_then(|agency| Ok(Bearer::Service(agency, UserId::new(system)?)));
        let bearer = bearer.map_err(|error| BenchError::read(system, error))?;
        let certificate = CertificateName { cluster: cluster.secrets()?.0, bearer }.to_string();
        let terms = v1::AgreementTerms {
            kind: "isa".into(),
            functions: vec!["primary-query".into()],
            datasets: ["tecs", "apis", "niis", "bci"].map(String::from).into(),
            levels: vec![level.into()],
            redissemination: false,
            authority: "Timing test".into(),
            systems: vec![v1::SystemPrincipal { system: system.into(), certificate }],
            effective: now.before(60_000).rfc3339_seconds(),
            expires: now.years_later(1).rfc3339_seconds(),
        };
        let (agency, agreement) = (AGENCY.into(), system.into());
        let draft = v1::DraftAgreementRequest { agency, agreement, terms: Some(terms), ..Default::default() };
        let mut expected_version = registrar.draft_agreement(draft).await?.version;
        for (step, by) in [("review", &reviewer), ("approve", &custodian)] {
            let (agency, agreement, step) = (AGENCY.into(), system.into(), step.into());
            let request =
                v1::AdvanceAgreementRequest { request_id: String::new(), agency, agreement, step, expected_version };
            expected_version = by.advance_agreement(request).await?.version;
        }
    }
    Ok(())
}

/// A client for each kind of call.
pub struct Callers {
    desk: Client,
    portal: matching::Caller,
    without_level_one: Client,
    with_level_one: Client,
}

impl Callers {
    pub fn of(cluster: &Cluster) -> Result<Self, BenchError> {
        let system = |system: &str| {
            let mut config = Config::new(cluster.endpoints(), system, AGENCY, "2404", "primary");
            config.deadline = DEADLINE;
            client_without_session(config, 0, cluster.files_of(&format!("service-{AGENCY}-{system}")))
        };
        Ok(Self {
            desk: sample_user(cluster, "officer", "desk")?,
            portal: matching::Caller::new(cluster.yente()?, &Arc::default(), 0),
            without_level_one: system(WITHOUT_LEVEL_ONE)?,
            with_level_one: system(WITH_LEVEL_ONE)?,
        })
    }

    /// Asks about a person, and returns the microseconds that it took. A partial answer is an error.
    pub async fn time(&self, call: Call, person: &Person) -> Result<f64, BenchError> {
        let (sent, is_partial) = match call {
            Call::ScreenName | Call::ScreenNumber => {
                let mut request = v1::ScreenRequest { limit: 100, ..Default::default() };
                match call {
                    Call::ScreenName => request.name.clone_from(&person.name),
                    _ => request.document.clone_from(&person.number),
                }
                (Instant::now(), self.desk.screen(request).await?.partial)
            }
            Call::MatchName | Call::MatchNumber => {
                let numbers = Vec::from_iter((call == Call::MatchNumber).then_some(&person.number));
                let properties = json!({ "name": [person.name], "passportNumber": numbers });
                let body = json!({ "queries": { "q": { "schema": "Person", "properties": properties } } }).to_string();
                // This client blocks, so let a signal end the run between calls.
                tokio::task::yield_now().await;
                let sent = Instant::now();
                self.portal.post(&body).map_err(|error| BenchError::read("/match", error))?;
                (sent, false)
            }
            Call::InspectPassport | Call::InspectLicence => {
                let lane = if call == Call::InspectPassport { &self.without_level_one } else { &self.with_level_one };
                let request = inspection(call, person);
                (Instant::now(), lane.inspect(request).await?.partial)
            }
        };
        let took = sent.elapsed().as_secs_f64() * 1e6;
        if is_partial { Err(BenchError::Cluster("an answer was partial".into())) } else { Ok(took) }
    }

    /// Fails unless a CBP officer's inspection shows the person's records and the timed caller's does not. Otherwise a
    /// lane's row could pass by finding nothing.
    pub async fn require_hidden(&self, cluster: &Cluster, call: Call, person: &Person) -> Result<(), BenchError> {
        let lane = match call {
            Call::InspectPassport => &self.without_level_one,
            Call::InspectLicence => &self.with_level_one,
            _ => return Ok(()),
        };
        let shows = |answer: v1::InspectResponse| {
            let is_valid = |it: &v1::DocumentStanding| it.state == "valid";
            answer.travellers.iter().any(|it| !it.crossings.is_empty() || it.document.as_ref().is_some_and(is_valid))
        };
        let to_officer = shows(sample_user(cluster, "officer", "primary")?.inspect(inspection(call, person)).await?);
        let to_lane = shows(lane.inspect(inspection(call, person)).await?);
        let wrong = || format!("{call:?}: records shown to the officer: {to_officer}; to the timed caller: {to_lane}");
        (to_officer && !to_lane).then_some(()).ok_or_else(|| BenchError::Cluster(wrong()))
    }
}

fn inspection(call: Call, person: &Person) -> v1::InspectRequest {
    let kind = if call == Call::InspectLicence { "enhanced-licence" } else { "passport" };
    let traveller = v1::Traveller {
        name: person.name.clone(),
        birth_date: person.born.clone(),
        nationality: person.nationality.into(),
        document: person.number.clone(),
        document_kind: kind.into(),
        document_country: person.nationality.into(),
        ..Default::default()
    };
    v1::InspectRequest { lane: "1".into(), travellers: vec![traveller], ..Default::default() }
}
