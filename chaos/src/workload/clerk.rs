//! A clerk at a terminal logs on with a password and one-time codes. The clerk sends one code to two nodes at once,
//! which must accept it only once. An attacker also guesses the password until it is locked, after which the correct
//! one must fail.

use std::sync::Arc;
use std::time::Duration;

use client::{Client, ClientError, InMemory, SessionStore, v1};
use model::access::people::Ceremony;
use model::crypto::totp::{CodeDigest, CodeSecret, WINDOW_STEPS, step_of};
use v1::change_user_request::Change;
use v1::set_password_request::By;

use super::officer::{ask, draw_query};
use super::{Actor, CALL_DEADLINE, ClientEnv, QUERY_DEADLINE, at_terminal, client_of};
use crate::history::{Answer, Call};
use crate::people;

const PASSWORD: &str = "teal umbrella quarrels";
const GUESS: &str = "teal umbrella squabbles";
/// A code that is wrong except once in a million times.
const NO_CODE: &str = "000000";
/// One more than it takes to lock the password, since one guess may be lost.
const GUESSES: usize = 6;
/// The longest pause between two log-ons. Each hashes the password, which is deliberately slow.
const PAUSE_MS: u64 = 3_000;

struct Clerk {
    actor: Actor,
    env: ClientEnv,
    /// The control officer, who lets the clerk set a password and unlocks it.
    control: Client,
    codes: CodeSecret,
    /// The last time step whose code was used.
    last_used_step: u64,
}

pub(super) async fn work(actor: Actor, env: ClientEnv) {
    let Some(control) = client_of(&actor.shared.world, people::CONTROL[1], &env, CALL_DEADLINE) else {
        actor.shared.trace.mark("a client without a configuration");
        return;
    };
    let codes = loop {
        match enrol(&actor, &env, &control).await {
            Ok(Some(codes)) => break codes,
            _ if actor.shared.is_closing() => return,
            _ => tokio::time::sleep(Duration::from_millis(500)).await,
        }
    };
    actor.shared.trace.mark("password set");
    let mut clerk = Clerk { actor, env, control, codes, last_used_step: 0 };
    let mut guessed = false;
    while clerk.actor.next().await {
        let pause = clerk.actor.rng.between(0, PAUSE_MS);
        tokio::time::sleep(Duration::from_millis(pause)).await;
        if !guessed && clerk.actor.rng.percent(20) {
            guessed = true;
            clerk.lock_by_guessing().await;
        } else {
            clerk.log_on_at_two_nodes().await;
        }
    }
}

/// Has the control officer change the account at its current version.
async fn change(actor: &Actor, control: &Client, change: Change) -> Result<(), ClientError> {
    let number = actor.begin_operation(format!("change the account of {}", actor.user));
    let result = async {
        let version = control.get_user(v1::GetUserRequest { user: actor.user.clone() }).await?.version;
        let (user, change) = (actor.user.clone(), Some(change));
        let message = v1::ChangeUserRequest { user, expected_version: version, change, ..Default::default() };
        control.change_user(message).await
    };
    let result = result.await;
    actor.end_operation(number, result).map(drop)
}

/// Sets the clerk's first password with a secret from the control officer. Returns the source of the one-time codes.
async fn enrol(actor: &Actor, env: &ClientEnv, control: &Client) -> Result<Option<CodeSecret>, ClientError> {
    let secret = actor.client.new_request_id().to_string();
    change(actor, control, Change::Enrol(Ceremony::of(secret.as_bytes()).digest.to_vec())).await?;
    let world = &actor.shared.world;
    let everywhere = (1..=world.nodes).collect();
    let Some(terminal) = at_terminal(world, actor.user.as_str(), everywhere, env, Arc::new(InMemory::default())) else {
        return Ok(None);
    };
    let (by, new_password) = (Some(By::Enrolment(secret)), PASSWORD.to_string());
    let number = actor.begin_operation("set a password".into());
    let result = terminal.set_password(v1::SetPasswordRequest { by, new_password, ..Default::default() }).await;
    let address = actor.end_operation(number, result)?.authenticator;
    let secret = address.split_once("secret=").and_then(|(_, rest)| rest.split('&').next());
    Ok(secret.and_then(|secret| CodeSecret::of_base32(CodeDigest::Sha1, secret)))
}

impl Clerk {
    /// A time step whose code is unused and currently valid, if there is one.
    fn unused_step(&mut self) -> Option<u64> {
        let now = step_of(self.env.clock.now());
        let next = (self.last_used_step + 1).max(now - WINDOW_STEPS);
        let fresh = (next <= now + WINDOW_STEPS).then_some(next);
        self.last_used_step = fresh.unwrap_or(self.last_used_step);
        fresh
    }

    /// Logs on at one node; returns the handle of the session.
    async fn log_on(&self, node: u64, step: u64, password: &str) -> Option<String> {
        let right = password == PASSWORD;
        let code = if right { self.codes.code(step) } else { NO_CODE.to_string() };
        let (actor, sessions) = (&self.actor, Arc::new(InMemory::default()));
        let client = at_terminal(&actor.shared.world, actor.user.as_str(), vec![node], &self.env, sessions)?;
        let deadline = QUERY_DEADLINE.as_millis() as u64;
        let number = actor.shared.history.begin(&actor.user, deadline, Call::LogOn { node, step, right });
        let factors = v1::Factors { password: password.to_string(), code };
        let result = client.log_on(&people::banner(), Some(factors)).await;
        let session = result.as_ref().ok().map(|begun| begun.session.clone());
        actor.shared.history.end(number, result.map(|_| Answer::Done));
        session
    }

    /// Sends one code to two nodes at once, and makes a query in the resulting session.
    async fn log_on_at_two_nodes(&mut self) {
        let Some(step) = self.unused_step() else { return };
        let mut nodes: Vec<u64> = (1..=self.actor.shared.world.nodes).collect();
        self.actor.rng.shuffle(&mut nodes);
        let both = nodes.iter().take(2).map(|node| self.log_on(*node, step, PASSWORD));
        let begun = futures_util::future::join_all(both).await;
        self.actor.shared.trace.mark("one code at two nodes at once");
        let Some(session) = begun.into_iter().flatten().next() else { return };
        let sessions = InMemory::default();
        // An in-memory store cannot fail.
        drop(sessions.save(Some(&session)));
        let client =
            at_terminal(&self.actor.shared.world, self.actor.user.as_str(), nodes, &self.env, Arc::new(sessions));
        if let Some(client) = client {
            self.actor.client = client;
            let message = draw_query(&mut self.actor);
            ask(&self.actor, message).await;
        }
    }

    /// Guesses the password at one node after another, then tries the correct one, and then has the control officer
    /// unlock it.
    async fn lock_by_guessing(&mut self) {
        let nodes = self.actor.shared.world.nodes;
        for _ in 0..GUESSES {
            let node = self.actor.rng.between(1, nodes);
            self.log_on(node, 0, GUESS).await;
        }
        self.actor.shared.trace.mark("password guessed at");
        if let Some(step) = self.unused_step() {
            let node = self.actor.rng.between(1, nodes);
            self.log_on(node, step, PASSWORD).await;
        }
        while change(&self.actor, &self.control, Change::Unlock(v1::Nothing {})).await.is_err()
            && !self.actor.shared.is_closing()
        {
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }
}
