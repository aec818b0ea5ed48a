//! The playground's API key, with the partner agency and the agreement that it needs.

use client::{Client, ErrorKind, v1};
use model::access::api_key::{digest_of, generate};
use model::certificate::{Bearer, CertificateName};
use model::ids::{AgencyId, ClusterId, UserId, to_hex};
use model::time::Clock;

use super::layout::Dir;
use crate::commands::api_key::all_keys;
use crate::context::Context;
use crate::error::CliError;
use crate::files::{read_text, replace_secret};
use crate::system::{SystemClock, SystemEntropy};

const AGENCY: &str = "PARTNER";
const AGREEMENT: &str = "screening-api";
const SYSTEM: &str = "screening";
const FUNCTIONS: [&str; 4] = ["subject-query", "batch-vetting", "record-view", "record-list"];

fn client(dir: &Dir, user: &str) -> Result<Client, CliError> {
    let path = dir.0.join(format!("context-{user}.json"));
    Context::read(&path)?.client(&path)
}

/// The saved key if it is still active, otherwise a new one. Completes whatever an earlier start left undone.
pub async fn api_key(dir: &Dir, cluster: ClusterId, entropy: SystemEntropy) -> Result<String, CliError> {
    let custodian = client(dir, "custodian")?;
    let keys = all_keys(&custodian).await?;
    provide_agreement(dir, cluster, &custodian).await?;
    if let Ok(saved) = read_text(dir.api_key())
        && keys.iter().any(|key| key.state == "active" && key.sha256 == to_hex(&digest_of(&saved)))
    {
        return Ok(saved);
    }
    let key = generate(&entropy);
    replace_secret(&dir.api_key(), key.as_bytes())?;
    let request = v1::IssueApiKeyRequest {
        request_id: String::new(),
        sha256: to_hex(&digest_of(&key)),
        agency: AGENCY.into(),
        system: SYSTEM.into(),
        purpose: "vetting".into(),
        expires: SystemClock.now().years_later(1).rfc3339_seconds(),
    };
    custodian.issue_api_key(request).await?;
    Ok(key)
}

async fn provide_agreement(dir: &Dir, cluster: ClusterId, custodian: &Client) -> Result<(), CliError> {
    let request = v1::GetAgreementRequest { agency: AGENCY.into(), agreement: AGREEMENT.into() };
    let before = match custodian.get_agreement(request).await {
        Err(error) if error.kind == ErrorKind::NotFound => v1::Agreement::default(),
        found => found?.agreement.unwrap_or_default(),
    };
    if before.in_force {
        return Ok(());
    }
    if before.ended.is_some() {
        return Err(CliError::Failed(format!("the agreement {AGREEMENT} with {AGENCY} was ended")));
    }
    let registrar = client(dir, "registrar")?;
    provide_agency(&registrar).await?;
    let draft = v1::DraftAgreementRequest {
        request_id: String::new(),
        agency: AGENCY.into(),
        agreement: AGREEMENT.into(),
        terms: Some(terms(cluster)?),
        expected_version: before.version,
    };
    let mut expected_version = registrar.draft_agreement(draft).await?.version;
    for (step, by) in [("review", &client(dir, "privacy-officer")?), ("approve", custodian)] {
        let (agency, agreement, step) = (AGENCY.into(), AGREEMENT.into(), step.into());
        let request =
            v1::AdvanceAgreementRequest { request_id: String::new(), agency, agreement, step, expected_version };
        expected_version = by.advance_agreement(request).await?.version;
    }
    Ok(())
}

async fn provide_agency(registrar: &Client) -> Result<(), CliError> {
    match registrar.get_agency(v1::GetAgencyRequest { agency: AGENCY.into() }).await {
        Err(error) if error.kind == ErrorKind::NotFound => {}
        found => return Ok(found.map(drop)?),
    }
    let agency = v1::Agency {
        id: AGENCY.into(),
        name: "Sample partner agency (playground)".into(),
        external: true,
        accepts_level_one: true,
        active: true,
        ..Default::default()
    };
    registrar.put_agency(v1::PutAgencyRequest { agency: Some(agency), ..Default::default() }).await?;
    Ok(())
}

fn terms(cluster: ClusterId) -> Result<v1::AgreementTerms, CliError> {
    let now = SystemClock.now();
    let name = CertificateName { cluster, bearer: Bearer::Service(AgencyId::new(AGENCY)?, UserId::new(SYSTEM)?) };
    Ok(v1::AgreementTerms {
        kind: "isa".into(),
        functions: FUNCTIONS.map(String::from).into(),
        datasets: vec!["tecs".into()],
        levels: vec!["1".into()],
        redissemination: false,
        authority: "Sample agreement of the playground".into(),
        systems: vec![v1::SystemPrincipal { system: SYSTEM.into(), certificate: name.to_string() }],
        effective: now.before(60_000).rfc3339_seconds(),
        expires: now.years_later(1).rfc3339_seconds(),
    })
}
