//! Asks one node after another for `status`. Whenever the answer is that all is well, it enters a lookout and inspects a
//! traveller at that node.

use std::time::Duration;

use client::{Client, ClientError, v1};

use super::{CALL_DEADLINE, Desk, Means, QUERY_DEADLINE, client_of, listed};
use crate::history::{Answer, Call};
use crate::{event, people};

pub const CONFIRMED: &str = "a healthy status was confirmed";

/// Warnings about how a cluster was set up. With no other problem, `status` says that all is well.
const OF_THE_SET_UP: [&str; 3] = ["too-few-voters", "no-backups", "no-signers"];

/// A call that failed after `status` had said that all is well.
#[derive(Debug, Clone)]
pub struct Contradiction {
    pub node: u64,
    /// When `status` was asked, and when the call ended.
    pub begun_ms: u64,
    pub ended_ms: u64,
    pub call: &'static str,
    /// The error's code, or `ask-again`.
    pub code: String,
    pub text: String,
}

pub(super) async fn work(mut desk: Desk, means: Means) {
    let Some(operator) = client_of(&desk.office.world, people::MAINTENANCE, &means, CALL_DEADLINE) else {
        return desk.office.trace.mark("a client without a configuration");
    };
    let operators = operator.per_endpoint(Duration::from_secs(4));
    let (writers, lanes) = (desk.client.per_endpoint(CALL_DEADLINE), desk.client.per_endpoint(QUERY_DEADLINE));
    let trace = desk.office.trace.clone();
    while desk.next().await {
        tokio::time::sleep(Duration::from_millis(500)).await;
        let at = desk.rng.below(operators.len() as u64) as usize;
        let (node, begun_ms) = (at as u64 + 1, trace.now_ms());
        let Ok(status) = operators[at].overview().await else { continue };
        let problems = Vec::from_iter(status.problems.iter().map(|problem| problem.code.as_str()));
        event!(trace, "status {node} {} {problems:?}", status.state);
        if desk.office.over() || !problems.iter().all(|code| OF_THE_SET_UP.contains(code)) {
            continue;
        }
        let (name, traveller) = (listed::name(&mut desk.rng), listed::name(&mut desk.rng));
        let (written, inspected) =
            tokio::join!(write(&desk, &writers[at], node, &name), inspect(&desk, &lanes[at], node, &traveller));
        if written.is_ok() && inspected.is_ok() {
            trace.mark(CONFIRMED);
        }
        for (call, result) in [("a write", written), ("a lane check", inspected)] {
            if let Err((code, text)) = result {
                let ended_ms = trace.now_ms();
                desk.office.contradictions().push(Contradiction { node, begun_ms, ended_ms, call, code, text });
            }
        }
    }
}

/// The code and the text of a failure.
type Failure = (String, String);

fn failure(error: &ClientError) -> Failure {
    (error.code.clone(), error.to_string())
}

fn begin(desk: &Desk, client: &Client, node: u64, call: Call) -> usize {
    let number = desk.office.history.begin(&desk.user, client.config().deadline.as_millis() as u64, call);
    desk.office.history.aim(number, node);
    number
}

async fn write(desk: &Desk, client: &Client, node: u64, name: &str) -> Result<(), Failure> {
    let request = client.new_request_id();
    let message = listed::lookout(request, name);
    let number = begin(desk, client, node, Call::Create { request, message: message.clone() });
    let told = client.create_lookout(message).await;
    let result = told.as_ref().map(drop).map_err(failure);
    desk.office.history.end(number, told.map(Answer::Changed));
    result
}

async fn inspect(desk: &Desk, client: &Client, node: u64, name: &str) -> Result<(), Failure> {
    let message = listed::inspection(name);
    let number = begin(desk, client, node, Call::Inspect { message: message.clone() });
    let told = client.inspect(message).await;
    let is_decided = |answer: &v1::InspectResponse| match answer.advice.as_str() {
        "ask-again" => Err((answer.advice.clone(), format!("not checked: {:?}", answer.unchecked))),
        _ => Ok(()),
    };
    let result = told.as_ref().map_err(failure).and_then(is_decided);
    desk.office.history.end(number, told.map(Box::new).map(Answer::Inspected));
    result
}
