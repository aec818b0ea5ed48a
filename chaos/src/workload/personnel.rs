//! Account administrators suspend users at random and lift suspensions with two people, grant functions briefly or
//! permanently and revoke them, end sessions, and put access policies in force with two people.

use std::time::Duration;

use client::{Client, ClientError, v1};
use model::access::function::Function;
use model::base::ids::RequestId;
use model::base::time::UnixMillis;
use v1::change_user_request::Change;

use super::{Actor, CALL_DEADLINE, ClientEnv, Role, client_of, liaison};
use crate::people;
use crate::rng::{Rng, mix};
use crate::topics::{alerts, feeds, proposals, trust};

/// The functions that the `stranger-N` users, who start with few functions, are sometimes granted.
const GIVEN: [Function; 2] = [Function::RecordList, Function::RecordHistory];
/// The range of durations of a temporary grant.
const WINDOW_MS: (u64, u64) = (1_000, 6_000);

/// The clients of all users involved.
struct Personnel {
    actor: Actor,
    chief: Client,
    author: Client,
    approver: Client,
    /// The initial policies.
    base: Option<String>,
}

pub(super) async fn work(actor: Actor, env: ClientEnv) {
    let world = actor.shared.world.clone();
    let client = |user: &str| client_of(&world, user, &env, CALL_DEADLINE);
    let (Some(chief), Some(author), Some(approver)) =
        (client(people::CHIEF), client(people::POLICY[0]), client(people::POLICY[1]))
    else {
        actor.shared.trace.mark("a client without a configuration");
        return;
    };
    if world.outside {
        // Reuse the same clients, since an account may have only a few sessions.
        let rng = Rng::new(world.seed, mix(Role::Personnel as u64 + 10, 1));
        let (shared, client, user) = (actor.shared.clone(), actor.client.clone(), actor.user.clone());
        let liaison_actor = Actor { shared, client, user, rng, calls: 0 };
        let makers = [&chief, &author, &approver].map(Client::clone);
        drop(tokio::spawn(liaison::work(liaison_actor, env.clone(), makers)));
    }
    if feeds::is_in(&world) {
        drop(tokio::spawn(feeds::work(actor.fork(81), env, [&chief, &author, &approver].map(Client::clone))));
    }
    if proposals::is_in(&world) {
        drop(tokio::spawn(proposals::work(actor.fork(83), [&author, &approver].map(Client::clone))));
    }
    if trust::is_in(&world) {
        drop(tokio::spawn(trust::work(actor.fork(86), [&author, &approver].map(Client::clone))));
    }
    if alerts::is_in(&world) {
        drop(tokio::spawn(alerts::handle_late_hits(actor.fork(85), chief.clone())));
    }
    let mut personnel = Personnel { actor, chief, author, approver, base: None };
    while personnel.actor.next().await {
        // Ignore failures; the next turn tries something else.
        drop(personnel.turn().await);
    }
}

impl Personnel {
    async fn turn(&mut self) -> Result<(), ClientError> {
        let number = self.actor.begin_operation("look at the accounts".into());
        let result = self.actor.client.list_users(v1::ListUsersRequest { page_size: 100, ..Default::default() }).await;
        let users = result.as_ref().map(|answer| answer.users.clone()).unwrap_or_default();
        self.actor.end_operation(number, result)?;
        for user in users.iter().filter(|user| user.state == "suspended" && user.agency == people::AGENCY) {
            if self.actor.rng.percent(60) {
                self.reinstate(user).await?;
            }
        }
        let rng = &mut self.actor.rng;
        let strangers: Vec<&v1::UserRecord> = users.iter().filter(|user| user.user.starts_with("stranger-")).collect();
        let stranger = rng.pick(&strangers).copied().cloned();
        let open = people::suspendable_users(&self.actor.shared.world);
        let open: Vec<&v1::UserRecord> =
            users.iter().filter(|user| user.state == "active" && open.contains(&user.user)).collect();
        let somebody = rng.pick(&open).copied().cloned();
        match (rng.below(10), stranger, somebody) {
            (0..=1, _, Some(user)) => self.change(&user, Change::Suspend("sco".into())).await.map(drop),
            (2..=4, Some(stranger), _) => {
                let now = UnixMillis(self.actor.client.new_request_id().time().0);
                let function = self.actor.rng.pick(&GIVEN).copied().unwrap_or(Function::RecordList);
                let length = self.actor.rng.between(WINDOW_MS.0, WINDOW_MS.1);
                let (from, to) = (now.before(1_000).rfc3339_seconds(), now.after(length + 1_000).rfc3339_seconds());
                let assignment = v1::Assignment { function: function.to_string(), from, to };
                self.change(&stranger, Change::OpenTransaction(assignment)).await.map(drop)
            }
            (5..=6, Some(stranger), _) => {
                let function = self.actor.rng.pick(&GIVEN).map(ToString::to_string).unwrap_or_default();
                let held = stranger.functions.iter().any(|granted| granted.what == function);
                let grant = v1::Grant { what: Some(v1::grant::What::Function(function)) };
                self.change(&stranger, if held { Change::Revoke(grant) } else { Change::Grant(grant) }).await.map(drop)
            }
            (7, _, Some(user)) => {
                let number = self.actor.begin_operation(format!("end the sessions of {}", user.user));
                let result = self.actor.client.end_sessions(&user.user).await;
                self.actor.end_operation(number, result).map(drop)
            }
            (8..=9, _, _) => self.put_policies().await,
            _ => Ok(()),
        }
    }

    async fn change(&mut self, user: &v1::UserRecord, change: Change) -> Result<v1::ChangeResponse, ClientError> {
        let mark = match &change {
            Change::Suspend(_) => "account suspended",
            Change::OpenTransaction(_) => "function given for a while",
            Change::Grant(_) => "function granted",
            Change::Revoke(_) => "function taken away",
            _ => "account changed",
        };
        let number = self.actor.begin_operation(format!("{mark}: {}", user.user));
        let result = self.actor.client.change_user(request(&self.actor.client, &user.user, user.version, change)).await;
        let result = self.actor.end_operation(number, result)?;
        self.actor.shared.trace.mark(mark);
        Ok(result)
    }

    /// Reinstates an account through its control officer and supervisor, after a delay in which its calls must be
    /// refused.
    async fn reinstate(&mut self, user: &v1::UserRecord) -> Result<(), ClientError> {
        let pause = self.actor.rng.between(0, 2_000);
        tokio::time::sleep(Duration::from_millis(pause)).await;
        let first = self.change(user, Change::Reinstate(v1::Nothing {})).await?;
        let number = self.actor.begin_operation(format!("reinstate {}", user.user));
        let change = Change::Reinstate(v1::Nothing {});
        let result = self.chief.change_user(request(&self.chief, &user.user, first.version, change)).await;
        self.actor.end_operation(number, result)?;
        self.actor.shared.trace.mark("account reinstated");
        Ok(())
    }

    async fn put_policies(&mut self) -> Result<(), ClientError> {
        let number = self.actor.begin_operation("look at the access policies".into());
        let result = self.author.access_policies(v1::GetAccessPoliciesRequest { version: 0 }).await;
        let in_force = self.actor.end_operation(number, result)?.policies.unwrap_or_default();
        let base = self.base.get_or_insert_with(|| people::without_curfews(&in_force.text)).clone();
        let curfews = people::CURFEWS.into_iter().filter(|_| self.actor.rng.percent(50));
        let text = curfews.fold(base, |text, function| text + &people::curfew(function));
        let number = self.actor.begin_operation("propose access policies".into());
        let message = v1::ProposeAccessPoliciesRequest {
            text: text.clone(),
            expected_version: in_force.version,
            ..Default::default()
        };
        let result = self.author.propose_access_policies(message).await;
        let proposed = self.actor.end_operation(number, result)?;
        let number = self.actor.begin_operation("approve access policies".into());
        let message = v1::ApproveAccessPoliciesRequest {
            version: proposed.version,
            text_sha256: people::text_digest(&text),
            ..Default::default()
        };
        let result = self.approver.approve_access_policies(message).await;
        self.actor.end_operation(number, result)?;
        self.actor.shared.trace.mark("access policies put in force");
        Ok(())
    }
}

fn request(client: &Client, user: &str, expected_version: u64, change: Change) -> v1::ChangeUserRequest {
    let request: RequestId = client.new_request_id();
    v1::ChangeUserRequest {
        request_id: request.to_string(),
        user: user.to_string(),
        expected_version,
        change: Some(change),
    }
}
