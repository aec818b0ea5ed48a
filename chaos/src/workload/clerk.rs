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

use super::officer::{ask, question};
use super::{CALL_DEADLINE, Desk, Means, QUERY_DEADLINE, at_terminal, client_of};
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
    desk: Desk,
    means: Means,
    /// The control officer, who lets the clerk set a password and unlocks it.
    control: Client,
    codes: CodeSecret,
    /// The last time step whose code was used.
    shown: u64,
}

pub(super) async fn work(desk: Desk, means: Means) {
    let Some(control) = client_of(&desk.office.world, people::CONTROL[1], &means, CALL_DEADLINE) else {
        desk.office.trace.mark("a client without a configuration");
        return;
    };
    let codes = loop {
        match enrol(&desk, &means, &control).await {
            Ok(Some(codes)) => break codes,
            _ if desk.office.over() => return,
            _ => tokio::time::sleep(Duration::from_millis(500)).await,
        }
    };
    desk.office.trace.mark("password set");
    let mut clerk = Clerk { desk, means, control, codes, shown: 0 };
    let mut guessed = false;
    while clerk.desk.next().await {
        let pause = clerk.desk.rng.between(0, PAUSE_MS);
        tokio::time::sleep(Duration::from_millis(pause)).await;
        if !guessed && clerk.desk.rng.percent(20) {
            guessed = true;
            clerk.is_guessed_at().await;
        } else {
            clerk.logs_on().await;
        }
    }
}

/// Has the control officer change the account at its current version.
async fn change(desk: &Desk, control: &Client, change: Change) -> Result<(), ClientError> {
    let number = desk.operate(format!("change the account of {}", desk.user));
    let told = async {
        let version = control.get_user(v1::GetUserRequest { user: desk.user.clone() }).await?.version;
        let (user, change) = (desk.user.clone(), Some(change));
        let message = v1::ChangeUserRequest { user, expected_version: version, change, ..Default::default() };
        control.change_user(message).await
    };
    let told = told.await;
    desk.operated(number, told).map(drop)
}

/// Sets the clerk's first password with a secret from the control officer. Returns the source of the one-time codes.
async fn enrol(desk: &Desk, means: &Means, control: &Client) -> Result<Option<CodeSecret>, ClientError> {
    let secret = desk.client.new_request_id().to_string();
    change(desk, control, Change::Enrol(Ceremony::of(secret.as_bytes()).digest.to_vec())).await?;
    let world = &desk.office.world;
    let everywhere = (1..=world.nodes).collect();
    let Some(terminal) = at_terminal(world, desk.user.as_str(), everywhere, means, Arc::new(InMemory::default()))
    else {
        return Ok(None);
    };
    let (by, new_password) = (Some(By::Enrolment(secret)), PASSWORD.to_string());
    let number = desk.operate("set a password".into());
    let told = terminal.set_password(v1::SetPasswordRequest { by, new_password, ..Default::default() }).await;
    let address = desk.operated(number, told)?.authenticator;
    let secret = address.split_once("secret=").and_then(|(_, rest)| rest.split('&').next());
    Ok(secret.and_then(|secret| CodeSecret::of_base32(CodeDigest::Sha1, secret)))
}

impl Clerk {
    /// A time step whose code is unused and currently valid, if there is one.
    fn fresh(&mut self) -> Option<u64> {
        let now = step_of(self.means.clock.now());
        let next = (self.shown + 1).max(now - WINDOW_STEPS);
        let fresh = (next <= now + WINDOW_STEPS).then_some(next);
        self.shown = fresh.unwrap_or(self.shown);
        fresh
    }

    /// Logs on at one node; returns the handle of the session.
    async fn shows(&self, node: u64, step: u64, password: &str) -> Option<String> {
        let right = password == PASSWORD;
        let code = if right { self.codes.code(step) } else { NO_CODE.to_string() };
        let (desk, sessions) = (&self.desk, Arc::new(InMemory::default()));
        let client = at_terminal(&desk.office.world, desk.user.as_str(), vec![node], &self.means, sessions)?;
        let deadline = QUERY_DEADLINE.as_millis() as u64;
        let number = desk.office.history.begin(&desk.user, deadline, Call::LogOn { node, step, right });
        let factors = v1::Factors { password: password.to_string(), code };
        let told = client.log_on(&people::banner(), Some(factors)).await;
        let session = told.as_ref().ok().map(|begun| begun.session.clone());
        desk.office.history.end(number, told.map(|_| Answer::Done));
        session
    }

    /// Sends one code to two nodes at once, and makes a query in the resulting session.
    async fn logs_on(&mut self) {
        let Some(step) = self.fresh() else { return };
        let mut nodes: Vec<u64> = (1..=self.desk.office.world.nodes).collect();
        self.desk.rng.shuffle(&mut nodes);
        let both = nodes.iter().take(2).map(|node| self.shows(*node, step, PASSWORD));
        let begun = futures_util::future::join_all(both).await;
        self.desk.office.trace.mark("one code at two nodes at once");
        let Some(session) = begun.into_iter().flatten().next() else { return };
        let sessions = InMemory::default();
        // An in-memory store cannot fail.
        drop(sessions.save(Some(&session)));
        let client =
            at_terminal(&self.desk.office.world, self.desk.user.as_str(), nodes, &self.means, Arc::new(sessions));
        if let Some(client) = client {
            self.desk.client = client;
            let message = question(&mut self.desk);
            ask(&self.desk, message).await;
        }
    }

    /// Guesses the password at one node after another, then tries the correct one, and then has the control officer
    /// unlock it.
    async fn is_guessed_at(&mut self) {
        let nodes = self.desk.office.world.nodes;
        for _ in 0..GUESSES {
            let node = self.desk.rng.between(1, nodes);
            self.shows(node, 0, GUESS).await;
        }
        self.desk.office.trace.mark("password guessed at");
        if let Some(step) = self.fresh() {
            let node = self.desk.rng.between(1, nodes);
            self.shows(node, step, PASSWORD).await;
        }
        while change(&self.desk, &self.control, Change::Unlock(v1::Nothing {})).await.is_err()
            && !self.desk.office.over()
        {
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }
}
