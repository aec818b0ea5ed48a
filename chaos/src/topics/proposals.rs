//! Proposals: a control officer proposes accounts. Two registrars race to approve them, while the proposer may try to
//! withdraw the proposal.
//!
//! Proposed: at every moment, either no account of a proposal exists, or all are active with their role and name the
//! people who signed. An acknowledged approval has taken effect, and a proposal whose withdrawal was acknowledged never
//! does. The audit log records each approval once, under the approver's name.

use std::time::Duration;

use client::{Client, ClientError, v1};
use model::access::people::{AccountState, Party, Profile};
use model::audit::event::EventKind;

use super::Topic;
use crate::history::{Answer, Call};
use crate::oracles::Case;
use crate::people;
use crate::workload::Actor;
use crate::world::World;

/// The first seed whose world may get this topic. It is above every seed recorded for an injected bug, so that adding
/// this topic does not change those worlds.
pub const FIRST_SEED: u64 = 32_001;
const ROUNDS: u64 = 10;
const ACCOUNTS: u64 = 3;
const ROLE: &str = "stranger";

const TOOK_EFFECT: &str = "proposal: took effect";
const WITHDRAWN: &str = "proposal: withdrawn";
const TOO_LATE: &str = "proposal: closed by another person first";

pub const TOPIC: Topic = Topic {
    name: "proposals",
    fits: |world| world.seed >= FIRST_SEED && world.gated && !world.upgraded,
    draw: |_, _| {},
    marks: &[TOOK_EFFECT, WITHDRAWN, TOO_LATE],
    bugs: &[],
};

/// Whether a world has this topic.
pub(crate) fn is_in(world: &World) -> bool {
    world.has_topic(TOPIC.name)
}

fn users(round: u64) -> Vec<String> {
    (0..ACCOUNTS).map(|number| format!("invited-{round}-{number}")).collect()
}

fn call(verb: &str, round: u64) -> Call {
    Call::Operate { what: format!("{verb} proposal {round}") }
}

/// Runs the rounds of proposals. `registrars` are the existing clients of the two policy makers, reused because an
/// account may have only a few sessions.
pub(crate) async fn work(mut actor: Actor, registrars: [Client; 2]) {
    for round in 0..ROUNDS {
        tokio::time::sleep(Duration::from_millis(actor.rng.between(500, 5_000))).await;
        if actor.shared.is_closing() {
            return;
        }
        let delays = [(); 3].map(|()| Duration::from_millis(actor.rng.below(60)));
        let withdraws = actor.rng.percent(50);
        // A round that fails leaves its proposal open.
        race(&actor, &registrars, round, delays, withdraws).await;
    }
}

async fn race(
    actor: &Actor,
    registrars: &[Client; 2],
    round: u64,
    delays: [Duration; 3],
    withdraws: bool,
) -> Option<()> {
    let account = |user: String| v1::ProposedAccount {
        personal: Some(v1::Personal { name: format!("Simulated {user}"), ..Default::default() }),
        user,
        agency: people::AGENCY.into(),
        category: "general".into(),
        control_officer: actor.user.clone(),
        stations: vec![people::STATION.into()],
        datasets: vec!["tecs".into()],
        roles: vec![ROLE.into()],
        ..Default::default()
    };
    let accounts = v1::ProposedAccounts { accounts: users(round).into_iter().map(account).collect() };
    let bundle = Some(v1::propose_request::Bundle::Accounts(accounts));
    let proposing = actor.client.propose(v1::ProposeRequest { request_id: String::new(), bundle });
    let id = actor.call(&actor.client, call("make", round), proposing, |_| Answer::Done).await?.id;
    let reading = registrars[0].get_proposal(v1::GetProposalRequest { id: id.clone() });
    let text = actor.call(&registrars[0], call("read", round), reading, |_| Answer::Done).await?.proposal?.text;

    let approval = v1::ApproveProposalRequest { request_id: String::new(), id: id.clone(), text };
    let approve = |number: usize| {
        let approving = registrars[number].approve_proposal(approval.clone());
        close(actor, &registrars[number], call("approve", round), delays[number], approving, TOOK_EFFECT)
    };
    let withdraw = async {
        if withdraws {
            let withdrawing =
                actor.client.withdraw_proposal(v1::WithdrawProposalRequest { request_id: String::new(), id });
            close(actor, &actor.client, call("withdraw", round), delays[2], withdrawing, WITHDRAWN).await;
        }
    };
    futures_util::future::join3(approve(0), approve(1), withdraw).await;
    Some(())
}

/// Makes a call that closes the proposal, after a delay.
async fn close(
    actor: &Actor,
    client: &Client,
    call: Call,
    delay: Duration,
    answer: impl Future<Output = Result<v1::ChangeResponse, ClientError>>,
    mark: &str,
) {
    tokio::time::sleep(delay).await;
    let marked = async {
        let result = answer.await;
        match &result {
            Ok(_) => actor.shared.trace.mark(mark),
            // A closed proposal is hidden from those who did not sign it.
            Err(error) if error.code == "wrong-state" || error.code == "unknown-object" => {
                actor.shared.trace.mark(TOO_LATE)
            }
            Err(_) => {}
        }
        result
    };
    actor.call(client, call, marked, |_| Answer::Done).await;
}

/// The approver of an account, if the account is complete and names its signers.
fn approver(account: &Profile) -> Option<&str> {
    let AccountState::Active(approved) = &account.state else { return None };
    let proposer = people::CONTROL[0];
    let is_granted = account.roles.iter().any(|(role, given)| role.as_str() == ROLE && given.by.as_str() == proposer);
    let is_complete = is_granted && account.requested.by.as_str() == proposer;
    Some(approved.by.as_str()).filter(|by| is_complete && people::POLICY.contains(by))
}

pub(crate) fn judge(case: &Case<'_>) -> Vec<(u64, String)> {
    let (mut found, end) = (Vec::new(), case.run.trace.now_ms());
    if !is_in(&case.run.world) {
        return found;
    }
    for round in 0..ROUNDS {
        let (users, mut created) = (users(round), Vec::new());
        for moment in case.privileges.between(0, u64::MAX) {
            created = Vec::from_iter(users.iter().filter_map(|user| moment.account(user)).map(|it| &it.profile));
            if !created.is_empty() && (created.len() < users.len() || created.iter().any(|it| approver(it).is_none())) {
                found.push((moment.at_ms, format!("proposal {round} has taken effect in part")));
                break;
            }
        }
        let acknowledged = |verb: &str| {
            let wanted = call(verb, round);
            case.operations.iter().filter(|it| it.call == wanted && it.answer().is_some()).count()
        };
        let (approvals, withdrawals) = (acknowledged("approve"), acknowledged("withdraw"));
        let is_contradicted = if created.is_empty() { approvals > 0 } else { withdrawals > 0 || approvals > 1 };
        if is_contradicted {
            let summary = format!("{approvals} approvals and {withdrawals} withdrawals were acknowledged");
            found.push((end, format!("proposal {round} opened {} accounts, but {summary}", created.len())));
        }
        // Events may still be in the outbox if the run did not settle.
        for account in created.iter().filter(|_| case.run.closed) {
            let object = Party::User(account.user.clone()).object();
            let headers = case.evidence.events().map(|event| &event.leaf.header);
            let approved = headers.filter(|it| it.kind() == Some(EventKind::UserApprove));
            let named = approved.filter(|it| it.changes.iter().any(|changed| changed.id == object.0));
            let by = Vec::from_iter(named.map(|it| it.user.as_str()));
            if by != Vec::from_iter(approver(account)) {
                found.push((end, format!("the audit log says that {by:?} approved {}", account.user)));
            }
        }
    }
    found
}
