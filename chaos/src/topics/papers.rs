//! Papers: an issuer revokes visas and enters an overdue I-94, while a lane at every node inspects their holders and
//! the holders' twins (same family name and birth date). Nobody shows a document. The oracle is `oracles/papers.rs`.

use std::time::Duration;

use client::{ClientError, v1};

use super::Topic;
use crate::family::Family;
use crate::history::{Answer, Call};
use crate::workload::{Actor, QUERY_DEADLINE};
use crate::world::World;

/// The lowest seed that can get this topic. It is above every seed recorded as catching an injected bug, so that those
/// seeds still produce the same simulated worlds.
pub const FIRST_SEED: u64 = 37_001;

/// Names as the lane reads them.
pub(crate) const REVOKED: &str = "SOEREN ALVAR QUILLFEATHER";
pub(crate) const REISSUED: &str = "OTTOLINE VANTERPOOL";
pub(crate) const OVERSTAYER: &str = "GUENTHER WRAXALLBY";
pub(crate) const TWINS: [&str; 2] = ["MAGNUS QUILLFEATHER", "WALTRAUD WRAXALLBY"];
const BORN: &str = "1927-02-11";
const NATIONALITY: &str = "DNK";

pub(crate) const ENTER: &str = "enter the record of";
pub(crate) const INSPECT: &str = "inspect";
/// Added to the recorded words of an answer that reports an unchecked part or an incomplete stay.
pub(crate) const GAP: &str = "gap";

pub(crate) const REFERRED: &str = "papers: an unshown revoked visa referred";
pub(crate) const REFERRED_WITH_A_GAP: &str = "papers: a revoked visa referred without every group";
pub(crate) const SUPERSEDED: &str = "papers: a later visa ended a referral";
pub(crate) const OVERSTAY_FOUND: &str = "papers: an overstay was found under another spelling";

pub const TOPIC: Topic = Topic {
    name: "papers",
    fits: |world| {
        let has_port = world.sharded.is_some() || world.port.is_some();
        world.family == Family::Standard && world.seed >= FIRST_SEED && !world.upgraded && has_port
    },
    draw: |_, _| {},
    marks: &[REFERRED, REFERRED_WITH_A_GAP, SUPERSEDED, OVERSTAY_FOUND],
    bugs: &[],
};

/// Whether a world has this topic.
pub(crate) fn is_in(world: &World) -> bool {
    world.has_topic(TOPIC.name)
}

pub(crate) fn call(verb: &str, name: &str) -> Call {
    Call::Operate { what: format!("{verb} {name}") }
}

fn visa(number: &str, name: &str, issued: &str, status: &str) -> v1::TravelDocument {
    v1::TravelDocument {
        kind: "visa".into(),
        number: number.into(),
        country: "USA".into(),
        names: vec![name.into()],
        nationality: NATIONALITY.into(),
        birth_date: BORN.into(),
        issued: issued.into(),
        status: status.into(),
        ..Default::default()
    }
}

/// Enters the records, each by one request that is repeated until it is acknowledged.
pub(crate) async fn issue(actor: Actor) {
    let request_id = actor.client.new_request_id().to_string();
    let document = Some(visa("PQV000001", "Søren Quillfeather", "2015-03-02", "revoked"));
    let message = v1::CreateDocumentRequest { request_id, document };
    repeat(&actor, REVOKED, || actor.client.create_document(message.clone())).await;
    // Only the feed that revoked a visa can replace it.
    for (holder, document) in [
        (REISSUED, visa("PQV000002", "Ottoline Vanterpool", "2018-03-02", "valid")),
        ("an earlier visa", visa("PQV000003", "Ottoline Vanterpool", "2015-03-02", "revoked")),
    ] {
        let import = actor.client.new_request_id().to_string();
        repeat(&actor, holder, || feed(&actor, &import, document.clone())).await;
    }
    // No account of the simulation has the dataset of I-94s.
    if !actor.shared.world.gated {
        enter_overstay(&actor).await;
    }
}

/// Repeats the request that enters a holder's record until it is acknowledged.
async fn repeat<T: Clone, F>(actor: &Actor, holder: &str, request: impl Fn() -> F)
where
    F: Future<Output = Result<T, ClientError>>,
{
    while !actor.shared.is_closing() {
        if actor.call(&actor.client, call(ENTER, holder), request(), |_| Answer::Done).await.is_some() {
            break;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

async fn feed(actor: &Actor, import: &str, document: v1::TravelDocument) -> Result<v1::ImportProgress, ClientError> {
    let mut session = actor.client.feed_document_changes("visas", import).await?;
    session
        .send(vec![v1::DocumentEntry { row: 1, source_ref: document.number.clone(), document: Some(document) }])
        .await?;
    session.acknowledged().await?;
    session.finish().await
}

async fn enter_overstay(actor: &Actor) {
    let i94 = v1::I94Details {
        arrived: "2020-01-10".into(),
        class_of_admission: "B2".into(),
        admit_until: "2020-03-01".into(),
        ..Default::default()
    };
    let (name, birth_date, nationality) = ("Günther Wraxallby".into(), BORN.into(), NATIONALITY.into());
    let message = v1::CreateCaseRequest {
        request_id: actor.client.new_request_id().to_string(),
        details: Some(v1::CaseDetails { of: Some(v1::case_details::Of::I94(i94)) }),
        people: vec![v1::CasePerson { name, birth_date, nationality, ..Default::default() }],
        ..Default::default()
    };
    repeat(actor, OVERSTAYER, || actor.client.create_case(message.clone())).await;
}

/// The first officer works a lane at each node, since the bootstrap creates only a few accounts.
pub(crate) fn start_lanes(actor: &Actor) {
    let clients = actor.client.per_endpoint(QUERY_DEADLINE);
    for (node, client) in (1..=actor.shared.world.nodes).zip(clients) {
        drop(tokio::spawn(inspect(Actor { client, ..actor.fork(230 + node) }, node)));
    }
}

/// The codes of a verdict's reasons and advice, followed by [`GAP`] if the answer is incomplete.
fn words(answer: v1::InspectResponse) -> Answer {
    let is_incomplete = answer.travellers.iter().any(|it| it.stay.as_ref().is_some_and(|stay| stay.incomplete));
    let gap = (is_incomplete || !answer.unchecked.is_empty()).then(|| GAP.to_string());
    let verdict = answer.verdict.unwrap_or_default();
    Answer::Words(verdict.reasons.into_iter().chain([verdict.advice]).chain(gap).collect())
}

async fn inspect(actor: Actor, node: u64) {
    let pause = Duration::from_millis(if actor.shared.world.is_port(node) { 400 } else { 1_000 });
    let names = [REVOKED, REISSUED, TWINS[0], REVOKED, OVERSTAYER, TWINS[1]];
    for name in names.into_iter().cycle() {
        if actor.shared.is_closing() {
            return;
        }
        let (birth_date, nationality) = (BORN.into(), NATIONALITY.into());
        let travellers = vec![v1::Traveller { name: name.into(), birth_date, nationality, ..Default::default() }];
        let number = actor.shared.history.begin(&actor.user, QUERY_DEADLINE.as_millis() as u64, call(INSPECT, name));
        actor.shared.history.aim(number, node);
        let message = v1::InspectRequest { lane: "4".into(), travellers, ..Default::default() };
        let result = actor.client.inspect(message).await;
        actor.shared.history.end(number, result.map(words));
        tokio::time::sleep(pause).await;
    }
}
