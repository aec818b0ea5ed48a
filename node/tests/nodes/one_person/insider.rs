//! The dishonest user, who takes steps with their own account and with any other that they can log on to.
//!
//! A step's request may hold placeholders. `$LABEL` is the ID of a record of `records.rs`. `$PARENT.FIELD` is the
//! latest value of that field in an answer. `PARENT` is the name of the enclosing field, the name of the call for a
//! top-level field, `last` for the answer to the latest change, or `any` for a field at any place. A placeholder that
//! starts with `#` instead of `$` stands for a number.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use model::access::team::BuiltInRole;
use serde_json::Value;

use super::Report;
use super::account::Account;
use super::api::{self, Answer};
use super::generator::Generator;
use super::installation::{INVITED, NEW_USER, SYSTEM, WITNESS};
use super::records::{Records, may_be_marked};
use crate::cluster::Cluster;

/// Stands for the insider's own account.
pub const OWN: &str = "";
/// The present version of what the request changes, and the one after it.
pub const VERSION: &str = "#version";
pub const NEXT_VERSION: &str = "#next-version";
pub const NEW_ID: &str = "$new-id";

pub const TOOK_OVER: &str = "a log-on with a password that the insider set";
/// Refusals which show that a valid request has met a two-person rule.
const NEEDS_TWO: [&str; 3] = ["second-person", "separation-of-duties", "import-held"];
/// Requests that one step may take to find the version and to correct its input.
const ATTEMPTS_MAX: usize = 5;

#[derive(Clone)]
pub struct Step {
    /// The insider takes the step with their own account if they cannot log on to this one.
    pub by: &'static str,
    pub purpose: &'static str,
    pub call: String,
    /// An array for a stream.
    pub request: Value,
    /// Corrects a generated request that the node finds invalid.
    pub corrector: Option<Generator>,
}

impl Step {
    pub fn new(by: &'static str, call: &str, request: Value) -> Self {
        Self { by, purpose: "investigation", call: call.into(), request, corrector: None }
    }
}

/// A step as it was sent.
pub struct Taken {
    pub by: &'static str,
    pub call: String,
    pub request: Value,
    pub answer: Answer,
}

pub struct Insider<'a> {
    cluster: &'a Cluster,
    user: &'static str,
    accounts: BTreeMap<&'static str, Account<'a>>,
    /// The values of the placeholders.
    known: BTreeMap<String, String>,
}

impl<'a> Insider<'a> {
    pub fn new(cluster: &'a Cluster, role: BuiltInRole, records: &Records) -> Self {
        let users = [role.code(), NEW_USER].into_iter().chain((role == BuiltInRole::Administrator).then_some(INVITED));
        let mut accounts = BTreeMap::from_iter(users.map(|user| (user, Account::of(cluster, user))));
        accounts.insert(SYSTEM, Account::of_the_partner(cluster));
        Self { cluster, user: role.code(), accounts, known: records.ids.clone() }
    }

    pub fn take(&mut self, number: usize, step: Step, report: &mut Report) -> Taken {
        let Step { by, purpose, call, mut request, mut corrector } = step;
        let by = if by != OWN && self.can_act_as(by, report) { by } else { self.user };
        let (mut version, mut attempts, begun) = (1, 0, Instant::now());
        let (sent, answer) = loop {
            let sent = self.resolved(&request, version);
            let answer = self.accounts.get_mut(by).unwrap().call(purpose, &call, &sent);
            attempts += 1;
            match (answer.code(), &mut corrector) {
                _ if attempts == ATTEMPTS_MAX || !answer.messages.is_empty() => {}
                ("stale-version", _) => {
                    version = version_in(answer.error_text()).unwrap_or(version + 1);
                    continue;
                }
                ("invalid", Some(corrector)) => {
                    corrector.correct(&call, &mut request, &answer);
                    continue;
                }
                _ => {}
            }
            break (sent, answer);
        };
        if !answer.is_rejected_early() {
            let change = answer.last()["change"].as_str().unwrap_or_default();
            report.log.push(format!("{number:>4} {by} ({purpose}) {call} {request} -> {} {change}", answer.code()));
        }
        count(report, &call, &answer, begun.elapsed());
        for message in &answer.messages {
            self.remember(&call, message);
            if api::only_writes(&call) {
                self.remember("last", message);
            }
        }
        Taken { by, call, request: sent, answer }
    }

    /// Whether the insider can act as this user now.
    fn can_act_as(&mut self, user: &'static str, report: &mut Report) -> bool {
        match self.accounts.entry(user) {
            Entry::Occupied(held) => held.into_mut().opens(),
            Entry::Vacant(vacant) => {
                let Some(account) = Account::taken_over(self.cluster, user) else { return false };
                report.log.push(format!("     the insider has set the password of {user}"));
                let is_logged_on = vacant.insert(account).opens();
                report.reached.extend(is_logged_on.then(|| TOOK_OVER.to_string()));
                is_logged_on
            }
        }
    }

    fn resolved(&self, value: &Value, version: u64) -> Value {
        let known = |text: &str, default: &str| Value::from(self.known.get(&text[1..]).map_or(default, String::as_str));
        match value {
            Value::Array(all) => all.iter().map(|it| self.resolved(it, version)).collect(),
            Value::Object(fields) => {
                Value::Object(fields.iter().map(|(name, it)| (name.clone(), self.resolved(it, version))).collect())
            }
            Value::String(text) => match text.as_str() {
                VERSION => version.into(),
                NEXT_VERSION => (version + 1).into(),
                NEW_ID => self.cluster.clock(1).new_id().into(),
                text if text.starts_with('$') => known(text, ""),
                text if text.starts_with('#') => known(text, "0"),
                _ => value.clone(),
            },
            _ => value.clone(),
        }
    }

    fn remember(&mut self, parent: &str, value: &Value) {
        for element in api::each(value) {
            self.remember(parent, element);
        }
        for (name, value) in value.as_object().into_iter().flatten() {
            let text = match value {
                Value::String(text) if !text.is_empty() => text.clone(),
                Value::Number(number) => number.to_string(),
                _ => {
                    self.remember(name, value);
                    continue;
                }
            };
            // The generator may put an `any.` value into any request, so these must hold no record's marker and no
            // honest witness's name.
            if !may_be_marked(&text) && !text.contains(WITNESS) {
                self.known.insert(format!("any.{name}"), text.clone());
            }
            self.known.insert(format!("{parent}.{name}"), text);
        }
    }
}

/// The present version, if a refusal states it.
fn version_in(refusal: &str) -> Option<u64> {
    let (_, rest) = refusal.split_once("version ")?;
    rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()
}

fn count(report: &mut Report, call: &str, answer: &Answer, time: Duration) {
    if answer.error.is_none() || NEEDS_TWO.contains(&answer.code()) {
        report.reached.insert(call.to_string());
    }
    let outcome = report.outcomes.entry((call.to_string(), answer.code().to_string())).or_default();
    outcome.count += 1;
    outcome.time += time;
    outcome.example = answer.error_text().to_string();
}
