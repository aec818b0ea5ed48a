//! Officers who may see only their own agency's crossings: the agency is external, and its agreement lacks level 1.
//!
//! The playground's control officers may grant functions only within CBP, and cannot extend each other's rights. So a
//! third control officer, the liaison, gets the right to grant `primary-query` in that agency.

use client::v1::change_user_request::Change;
use client::v1::grant::What;
use client::v1::standing_fact::Fact;
use client::{Client, Config, v1};
use model::access::people::signing::key_name;
use model::access::session::banner_digest;
use model::audit::note::{SignatureKind, SignerKey};
use model::base::ids::{UserId, to_hex};
use model::base::time::Clock;

use crate::certificates::Certificates;
use crate::clients::{WallClock, client_at, client_without_session};
use crate::cluster::{Cluster, NODES};
use crate::error::BenchError;

const AGENCY: &str = "LIMITED";
const AGREEMENT: &str = "lanes";
const OPERATOR: &str = "CBP";
const STATION: &str = "2404";
/// The user, and also that user's role.
const LIAISON: &str = "liaison";
const FUNCTION: &str = "primary-query";
const DATASETS: [&str; 5] = ["tecs", "apis", "niis", "bci", "seacats"];
const PURPOSE: &str = "administration";
const DAY_MS: u64 = 24 * 3_600_000;

fn officer_id(number: usize) -> String {
    format!("partial-officer-{number}")
}

fn sample_user(cluster: &Cluster, user: &str) -> Result<Client, BenchError> {
    client_at(cluster, cluster.endpoints(), user, PURPOSE)
}

/// An account, at its newest version.
struct Account {
    user: String,
    version: u64,
}

impl Account {
    /// Requests an account, records its standing and approves it.
    async fn open(cluster: &Cluster, request: v1::RequestUserRequest) -> Result<Self, BenchError> {
        let user = request.user.clone();
        let request = v1::RequestUserRequest {
            stations: vec![STATION.into()],
            datasets: DATASETS.map(String::from).into(),
            certificates: vec![format!("{user}@cards.example")],
            personal: Some(v1::Personal { name: format!("Benchmark {user}"), ..Default::default() }),
            ..request
        };
        let (requester, registrar) = (sample_user(cluster, "control-officer")?, sample_user(cluster, "registrar")?);
        let mut account = Self { user, version: requester.request_user(request).await?.version };
        let passed = WallClock.now().before(DAY_MS).rfc3339();
        let facts = [
            Fact::Background(v1::Background { kind: "bi".into(), completed: passed.clone(), adjudicated: true }),
            Fact::Course(passed),
            Fact::Nationality(v1::Nationality { national: true, foreign_service_national: false }),
        ];
        for fact in facts {
            account.change(&registrar, Change::Standing(v1::StandingFact { fact: Some(fact) })).await?;
        }
        account.change(&registrar, Change::Approve(v1::Nothing {})).await?;
        Ok(account)
    }

    async fn change(&mut self, by: &Client, change: Change) -> Result<(), BenchError> {
        let (user, expected_version) = (self.user.clone(), self.version);
        let request = v1::ChangeUserRequest { request_id: String::new(), user, expected_version, change: Some(change) };
        self.version = by.change_user(request).await?.version;
        Ok(())
    }
}

/// Creates the agency, and one officer for each node.
pub(super) async fn create(cluster: &Cluster) -> Result<(), BenchError> {
    create_agency(cluster).await?;
    let liaison = create_liaison(cluster).await?;
    for number in 0..NODES {
        let request = v1::RequestUserRequest {
            user: officer_id(number),
            agency: AGENCY.into(),
            category: "general".into(),
            control_officer: LIAISON.into(),
            ..Default::default()
        };
        let mut account = Account::open(cluster, request).await?;
        account.change(&liaison, Change::Grant(v1::Grant { what: Some(What::Function(FUNCTION.into())) })).await?;
    }
    Ok(())
}

async fn create_agency(cluster: &Cluster) -> Result<(), BenchError> {
    let (registrar, now) = (sample_user(cluster, "registrar")?, WallClock.now());
    let agency = v1::Agency {
        id: AGENCY.into(),
        name: "Agency without level 1 (benchmark)".into(),
        external: true,
        accepts_level_one: true,
        active: true,
        ..Default::default()
    };
    registrar.put_agency(v1::PutAgencyRequest { agency: Some(agency), ..Default::default() }).await?;
    let terms = v1::AgreementTerms {
        kind: "moa".into(),
        functions: vec![FUNCTION.into()],
        datasets: DATASETS.map(String::from).into(),
        levels: vec!["3".into()],
        authority: "Sample agreement of the benchmark".into(),
        effective: now.before(DAY_MS).rfc3339_seconds(),
        expires: now.years_later(1).rfc3339_seconds(),
        ..Default::default()
    };
    let (agency, agreement) = (AGENCY.into(), AGREEMENT.into());
    let draft = v1::DraftAgreementRequest { agency, agreement, terms: Some(terms), ..Default::default() };
    let mut expected_version = registrar.draft_agreement(draft).await?.version;
    for (step, by) in [("review", "privacy-officer"), ("approve", "custodian")] {
        let (agency, agreement, step) = (AGENCY.into(), AGREEMENT.into(), step.into());
        let request =
            v1::AdvanceAgreementRequest { request_id: String::new(), agency, agreement, step, expected_version };
        expected_version = sample_user(cluster, by)?.advance_agreement(request).await?.version;
    }
    Ok(())
}

/// Returns the liaison's client.
async fn create_liaison(cluster: &Cluster) -> Result<Client, BenchError> {
    let (first, second) = (sample_user(cluster, "control-officer")?, sample_user(cluster, "control-officer-2")?);
    let request = v1::RequestUserRequest {
        user: LIAISON.into(),
        agency: OPERATOR.into(),
        category: "control-officer".into(),
        control_officer: "control-officer".into(),
        ..Default::default()
    };
    let mut account = Account::open(cluster, request).await?;

    // The sample control officers may not assign `function-grant`, so the policy officer adds it to the granted role.
    let policy_officer = sample_user(cluster, "policy-officer")?;
    let mut role = v1::PutRoleRequest { role: LIAISON.into(), functions: vec![FUNCTION.into()], ..Default::default() };
    role.expected_version = policy_officer.put_role(role.clone()).await?.version;
    account.change(&first, Change::Grant(v1::Grant { what: Some(What::Role(LIAISON.into())) })).await?;
    role.functions.push("function-grant".into());
    policy_officer.put_role(role).await?;

    let right =
        |dataset: &str| v1::AssignRight { function: FUNCTION.into(), agency: AGENCY.into(), dataset: dataset.into() };
    for by in [&first, &second] {
        account.change(by, Change::Assign(v1::AssignRights { rights: DATASETS.map(right).into() })).await?;
    }
    let key = signing_key(cluster)?;
    account.change(&first, Change::SigningKey(key.verifier().bytes().to_vec())).await?;
    let mut config = Config::new(cluster.endpoints(), LIAISON, OPERATOR, STATION, PURPOSE);
    config.signing_key = Some(key);
    sign_in(cluster, config, NODES).await
}

fn signing_key(cluster: &Cluster) -> Result<SignerKey, BenchError> {
    const PLACE: &str = "the liaison's signing key";
    let user = UserId::new(LIAISON).map_err(|error| BenchError::read(PLACE, error))?;
    let mut seed = [0_u8; 32];
    getrandom::fill(&mut seed).map_err(|error| BenchError::read(PLACE, error))?;
    SignerKey::new(&key_name(cluster.secrets()?.0, &user), SignatureKind::Log, &seed)
        .map_err(|error| BenchError::read(PLACE, error))
}

/// Signs a user in with a new certificate. `number` distinguishes the certificate, and chooses the first node.
async fn sign_in(cluster: &Cluster, config: Config, number: usize) -> Result<Client, BenchError> {
    let files = Certificates::of(cluster)?.users(number as u32, std::iter::once(config.user.clone()))?;
    let client = client_without_session(config, number % NODES, files)?;
    client.log_on(&to_hex(&banner_digest()), None).await?;
    Ok(client)
}

/// Signs each officer in at a different node.
pub(super) async fn sign_in_all(cluster: &Cluster) -> Result<Vec<Client>, BenchError> {
    let mut clients = Vec::new();
    for number in 0..NODES {
        let config = Config::new(cluster.endpoints(), &officer_id(number), AGENCY, STATION, "primary");
        clients.push(sign_in(cluster, config, number).await?);
    }
    Ok(clients)
}
