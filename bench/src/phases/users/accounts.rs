//! Approved accounts, by the fewest calls: a request, three facts and the approval. Only active users also get a role.

use std::time::{Duration, Instant};

use client::v1::change_user_request::Change;
use client::v1::standing_fact::Fact;
use client::{Client, v1};
use futures_util::{StreamExt, TryStreamExt, stream};
use model::access::function::Function;
use model::base::time::Clock;

use super::{AGENCY, STATION, user_id};
use crate::clients::{WallClock, client_within};
use crate::cluster::{Cluster, NODES};
use crate::error::BenchError;
use crate::output::note;

const ROLE: &str = "shift";
const FUNCTIONS: [Function; 6] = [
    Function::PrimaryQuery,
    Function::CrossingRecord,
    Function::SubjectQuery,
    Function::QueryHistory,
    Function::RecordView,
    Function::LookoutCreate,
];
/// A node serves 64 administrative calls at a time.
const AT_ONCE: usize = 64 * NODES;
const DEADLINE: Duration = Duration::from_secs(30);
const DAY_MS: u64 = 24 * 3_600_000;

/// Creates `count` accounts, of which the first `active` may work.
pub async fn create(cluster: &Cluster, count: u32, active: u32) -> Result<(), BenchError> {
    let client = |user: &str, node: usize| client_within(cluster, node, (user, "administration"), DEADLINE);
    let functions = FUNCTIONS.iter().map(ToString::to_string).collect();
    let role = v1::PutRoleRequest { role: ROLE.into(), functions, ..Default::default() };
    client("policy-officer", 0)?.put_role(role).await?;
    let desks = (0..NODES).map(|node| Ok((client("control-officer", node)?, client("registrar", node)?)));
    let desks = desks.collect::<Result<Vec<_>, BenchError>>()?;
    let (begun, yesterday) = (Instant::now(), WallClock.now().before(DAY_MS).rfc3339());
    let all = (0..count).zip(desks.iter().cycle()).map(|(number, desk)| {
        if number > 0 && number.is_multiple_of(5_000) {
            note(format!("{number} accounts after {} s", begun.elapsed().as_secs()));
        }
        account(desk, number, &yesterday, number < active)
    });
    stream::iter(all).buffer_unordered(AT_ONCE).try_collect().await
}

async fn account(
    (officer, registrar): &(Client, Client),
    number: u32,
    passed: &str,
    is_active: bool,
) -> Result<(), BenchError> {
    let user = user_id(number);
    let personal = v1::Personal {
        name: format!("Firstname{number} Lastname{number}"),
        contact: format!("{user}@agency.example"),
        ..Default::default()
    };
    let request = v1::RequestUserRequest {
        user: user.clone(),
        agency: AGENCY.into(),
        category: "general".into(),
        control_officer: "control-officer".into(),
        supervisors: vec!["supervisor".into()],
        stations: vec![STATION.into()],
        datasets: ["tecs", "apis", "niis", "bci", "seacats"].map(String::from).into(),
        certificates: vec![format!("{user}@cards.example")],
        personal: Some(personal),
        ..Default::default()
    };
    let mut expected_version = officer.request_user(request).await?.version;
    let facts = [
        Fact::Background(v1::Background { kind: "bi".into(), completed: passed.into(), adjudicated: true }),
        Fact::Course(passed.into()),
        Fact::Nationality(v1::Nationality { national: true, foreign_service_national: false }),
    ];
    let facts = facts.map(|fact| (registrar, Change::Standing(v1::StandingFact { fact: Some(fact) })));
    let grant =
        is_active.then(|| (officer, Change::Grant(v1::Grant { what: Some(v1::grant::What::Role(ROLE.into())) })));
    for (client, change) in facts.into_iter().chain([(registrar, Change::Approve(v1::Nothing {}))]).chain(grant) {
        let request =
            v1::ChangeUserRequest { user: user.clone(), expected_version, change: Some(change), ..Default::default() };
        expected_version = client.change_user(request).await?.version;
    }
    Ok(())
}
