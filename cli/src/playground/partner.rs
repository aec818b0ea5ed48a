//! The playground's API keys, with the partner agencies and agreements that they need.

use std::path::Path;

use cli_base::error::CliError;
use cli_base::files::{read_text, replace_secret};
use cli_base::system::{SystemClock, SystemEntropy};
use client::{Client, ErrorKind, v1};
use model::access::api_key::{digest_of, generate};
use model::base::ids::{AgencyId, ClusterId, UserId, to_hex};
use model::base::time::Clock;
use model::crypto::certificate::{Bearer, CertificateName};

use super::layout::Dir;
use crate::commands::accounts::api_key::all_keys;
use crate::context::Context;

/// A sample agency with one system.
pub struct Partner {
    pub agency: &'static str,
    pub name: &'static str,
    pub agreement: &'static str,
    pub system: &'static str,
    pub functions: &'static [&'static str],
    pub dataset: &'static str,
}

/// The caller of the portal's APIs.
pub const SCREENING: Partner = Partner {
    agency: "PARTNER",
    name: "Sample partner agency (playground)",
    agreement: "screening-api",
    system: "screening",
    functions: &["subject-query", "batch-vetting", "record-view", "record-list"],
    dataset: "tecs",
};

pub fn client(dir: &Dir, user: &str) -> Result<Client, CliError> {
    let path = dir.0.join(format!("context-{user}.json"));
    Context::read(&path)?.client(&path)
}

impl Partner {
    /// The saved key if it is still active, otherwise a new one. Completes whatever an earlier start left undone.
    pub async fn api_key(
        &self,
        dir: &Dir,
        file: &Path,
        cluster: ClusterId,
        entropy: SystemEntropy,
    ) -> Result<String, CliError> {
        let custodian = client(dir, "custodian")?;
        let keys = all_keys(&custodian).await?;
        self.provide_agreement(dir, cluster, &custodian).await?;
        if let Ok(saved) = read_text(file)
            && keys.iter().any(|key| key.state == "active" && key.sha256 == to_hex(&digest_of(&saved)))
        {
            return Ok(saved);
        }
        let key = generate(&entropy);
        replace_secret(file, key.as_bytes())?;
        let request = v1::IssueApiKeyRequest {
            request_id: String::new(),
            sha256: to_hex(&digest_of(&key)),
            agency: self.agency.into(),
            system: self.system.into(),
            purpose: "vetting".into(),
            expires: SystemClock.now().years_later(1).rfc3339_seconds(),
        };
        custodian.issue_api_key(request).await?;
        Ok(key)
    }

    async fn provide_agreement(&self, dir: &Dir, cluster: ClusterId, custodian: &Client) -> Result<(), CliError> {
        let request = v1::GetAgreementRequest { agency: self.agency.into(), agreement: self.agreement.into() };
        let before = match custodian.get_agreement(request).await {
            Err(error) if error.kind == ErrorKind::NotFound => v1::Agreement::default(),
            found => found?.agreement.unwrap_or_default(),
        };
        if before.in_force {
            return Ok(());
        }
        if before.ended.is_some() {
            return Err(CliError::Failed(format!("the agreement {} with {} was ended", self.agreement, self.agency)));
        }
        let registrar = client(dir, "registrar")?;
        self.provide_agency(&registrar).await?;
        let draft = v1::DraftAgreementRequest {
            request_id: String::new(),
            agency: self.agency.into(),
            agreement: self.agreement.into(),
            terms: Some(self.terms(cluster)?),
            expected_version: before.version,
        };
        let mut expected_version = registrar.draft_agreement(draft).await?.version;
        for (step, by) in [("review", &client(dir, "privacy-officer")?), ("approve", custodian)] {
            let (agency, agreement, step) = (self.agency.into(), self.agreement.into(), step.into());
            let request =
                v1::AdvanceAgreementRequest { request_id: String::new(), agency, agreement, step, expected_version };
            expected_version = by.advance_agreement(request).await?.version;
        }
        Ok(())
    }

    async fn provide_agency(&self, registrar: &Client) -> Result<(), CliError> {
        match registrar.get_agency(v1::GetAgencyRequest { agency: self.agency.into() }).await {
            Err(error) if error.kind == ErrorKind::NotFound => {}
            found => return Ok(found.map(drop)?),
        }
        let agency = v1::Agency {
            id: self.agency.into(),
            name: self.name.into(),
            external: true,
            accepts_level_one: true,
            active: true,
            ..Default::default()
        };
        registrar.put_agency(v1::PutAgencyRequest { agency: Some(agency), ..Default::default() }).await?;
        Ok(())
    }

    fn terms(&self, cluster: ClusterId) -> Result<v1::AgreementTerms, CliError> {
        let now = SystemClock.now();
        let name = CertificateName {
            cluster,
            bearer: Bearer::Service(AgencyId::new(self.agency)?, UserId::new(self.system)?),
        };
        Ok(v1::AgreementTerms {
            kind: "isa".into(),
            functions: self.functions.iter().map(ToString::to_string).collect(),
            datasets: vec![self.dataset.into()],
            levels: vec!["1".into()],
            redissemination: false,
            authority: "Sample agreement of the playground".into(),
            systems: vec![v1::SystemPrincipal { system: self.system.into(), certificate: name.to_string() }],
            effective: now.before(60_000).rfc3339_seconds(),
            expires: now.years_later(1).rfc3339_seconds(),
        })
    }
}
