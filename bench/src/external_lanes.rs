//! Lanes from which some crossings are hidden.
//!
//! Only an external agency's agreement can withhold level 1, so the lanes are two systems of such an agency. Neither
//! sees enhanced documents, and one sees no crossing of CBP.

use std::time::Duration;

use client::{Client, Config, v1};
use model::base::ids::{AgencyId, UserId};
use model::base::time::Clock;
use model::crypto::certificate::{Bearer, CertificateName};
use serde_json::Value;

use crate::clients::{WallClock, client_within, client_without_session};
use crate::cluster::Cluster;
use crate::error::BenchError;

const DEADLINE: Duration = Duration::from_secs(5);
const AGENCY: &str = "LANES";
/// Each system has an agreement of the same name.
pub const WITHOUT_LEVEL_ONE: &str = "without-level-one";
pub const WITH_LEVEL_ONE: &str = "with-level-one";

/// Creates the external agency, and the agreements and certificates of its systems.
pub async fn create(cluster: &Cluster) -> Result<(), BenchError> {
    let user = |name: &str| client_within(cluster, 0, name, "administration", DEADLINE);
    let (registrar, reviewer, custodian) = (user("registrar")?, user("privacy-officer")?, user("custodian")?);
    let agency = v1::Agency {
        id: AGENCY.into(),
        name: "External lanes of the benchmark".into(),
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
            authority: "Benchmark".into(),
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

/// A client of one of the systems, which calls this node first.
pub fn client(cluster: &Cluster, system: &str, node: usize) -> Result<Client, BenchError> {
    let mut config = Config::new(cluster.endpoints(), system, AGENCY, "2404", "primary");
    config.deadline = DEADLINE;
    client_without_session(config, node, cluster.files_of(&format!("service-{AGENCY}-{system}")))
}
