//! Papers: an issuer revokes visas and enters an overdue I-94, while a lane at every node inspects their holders and
//! the holders' twins (same family name and birth date). Nobody shows a document. The oracle is `oracles/papers.rs`.
//!
//! An upgraded world has another workload. Its nodes start as the previous release, which stores overdue I-94s without
//! the token for other spellings. The groups' leaders index them after the upgrade, and some crash while they do. The
//! lanes inspect the holders with new passports.

use std::time::Duration;

use client::{ClientError, v1};
use model::cluster::feature::Feature;
use model::cluster::level::Level;

use super::{Topic, moves};
use crate::disk::Left;
use crate::family::Family;
use crate::fault::{Fault, Kind};
use crate::history::{Answer, Call};
use crate::rng::Rng;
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
/// The holders of the previous release's I-94s: each name as it is stored, and as the lane reads it.
pub(crate) const OLD_STAYS: [(&str, &str); 3] = [
    ("Jürgen Ostrovale", "JUERGEN PAUL OSTROVALE"),
    ("Björn Haldercott", "BJOERN ERIK HALDERCOTT"),
    ("Käthe Lindenmarsh", "KAETHE MARIE LINDENMARSH"),
];
const NEW_PASSPORT: &str = "PQP900000:DNK";
const BORN: &str = "1927-02-11";
const NATIONALITY: &str = "DNK";

/// The feature level of the previous release.
pub(crate) const OLD_LEVEL: Level = Level(Feature::PapersByHolder.level().0 - 1);
/// The prefix of the indexer's code marks. It passes one between adding a token and recording the slot as done.
const INDEXER: &str = "node/core/src/services/stays/indexer.rs";

pub(crate) const ENTER: &str = "enter the record of";
pub(crate) const INSPECT: &str = "inspect";
/// Added to the recorded words of an answer that reports an unchecked part or an incomplete stay.
pub(crate) const GAP: &str = "gap";

pub(crate) const REFERRED: &str = "papers: an unshown revoked visa referred";
pub(crate) const REFERRED_WITH_A_GAP: &str = "papers: a revoked visa referred without every group";
pub(crate) const SUPERSEDED: &str = "papers: a later visa ended a referral";
pub(crate) const OVERSTAY_FOUND: &str = "papers: an overstay was found under another spelling";
pub(crate) const OLD_STAY_FOUND: &str = "papers: an overstay of the previous release was found after its indexing";

pub const TOPIC: Topic = Topic {
    name: "papers",
    fits: |world| {
        let has_port = world.sharded.is_some() || world.port.is_some();
        let has_workload = if world.upgraded { !world.gated } else { has_port };
        world.family == Family::Standard && world.seed >= FIRST_SEED && has_workload
    },
    draw,
    marks: &[REFERRED, REFERRED_WITH_A_GAP, SUPERSEDED, OVERSTAY_FOUND, OLD_STAY_FOUND],
    bugs: &[],
};

fn draw(world: &mut World, rng: &mut Rng) {
    if !world.upgraded {
        return;
    }
    // An upgrade has a placement that is meant to be refused, which the previous release would accept.
    world.faults.retain(|fault| !matches!(fault.kind, Kind::Place { .. }));
    for fault in &mut world.faults {
        if let Kind::Program { level, .. } = &mut fault.kind {
            *level = OLD_LEVEL.0.max(*level);
        }
    }
    moves::add(world, rng, "256-767", 1);
    let (skip, down_ms) = (rng.below(2), rng.between(500, 3_000));
    let crash = Kind::CrashAtMark { mark: INDEXER.into(), skip, victim: None, left: Left::Part, down_ms };
    // Faults may defeat every earlier attempt to raise the level.
    let raise = Fault { at_ms: world.calm_at_ms(), kind: Kind::RaiseLevel };
    world.faults.extend([Fault { at_ms: world.settle_ms, kind: crash }, raise]);
}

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
    if actor.shared.world.upgraded {
        for (number, (name, holder)) in OLD_STAYS.into_iter().enumerate() {
            enter_overstay(&actor, holder, name, format!("PQP10000{number}:DNK")).await;
        }
        return;
    }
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
        enter_overstay(&actor, OVERSTAYER, "Günther Wraxallby", String::new()).await;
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

async fn enter_overstay(actor: &Actor, holder: &str, name: &str, document: String) {
    let i94 = v1::I94Details {
        arrived: "2020-01-10".into(),
        class_of_admission: "B2".into(),
        admit_until: "2020-03-01".into(),
        ..Default::default()
    };
    let (name, birth_date, nationality) = (name.into(), BORN.into(), NATIONALITY.into());
    let message = v1::CreateCaseRequest {
        request_id: actor.client.new_request_id().to_string(),
        details: Some(v1::CaseDetails { of: Some(v1::case_details::Of::I94(i94)) }),
        people: vec![v1::CasePerson { name, birth_date, nationality, document, ..Default::default() }],
        ..Default::default()
    };
    repeat(actor, holder, || actor.client.create_case(message.clone())).await;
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
    let (names, passport) = match actor.shared.world.upgraded {
        true => (OLD_STAYS.map(|(_, name)| name).to_vec(), NEW_PASSPORT),
        false => (vec![REVOKED, REISSUED, TWINS[0], REVOKED, OVERSTAYER, TWINS[1]], ""),
    };
    for name in names.into_iter().cycle() {
        if actor.shared.is_closing() {
            return;
        }
        let (birth_date, nationality, document) = (BORN.into(), NATIONALITY.into(), passport.into());
        let travellers =
            vec![v1::Traveller { name: name.into(), birth_date, nationality, document, ..Default::default() }];
        let number = actor.shared.history.begin(&actor.user, QUERY_DEADLINE.as_millis() as u64, call(INSPECT, name));
        actor.shared.history.aim(number, node);
        let message = v1::InspectRequest { lane: "4".into(), travellers, ..Default::default() };
        let result = actor.client.inspect(message).await;
        actor.shared.history.end(number, result.map(words));
        tokio::time::sleep(pause).await;
    }
}
