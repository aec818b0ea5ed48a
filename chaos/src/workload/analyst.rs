//! Analysts read and replace the matching policies, sometimes two at once.

use client::v1;

use super::{Actor, CALL_DEADLINE, ClientEnv, SOURCE, client_of};
use crate::history::{Answer, Call};
use crate::people;

pub(super) async fn work(mut actor: Actor, env: ClientEnv) {
    let second = client_of(&actor.shared.world, people::SECOND_OPERATOR, &env, CALL_DEADLINE)
        .filter(|_| people::exists(&actor.shared.world, people::SECOND_OPERATOR));
    let deadline = CALL_DEADLINE.as_millis() as u64;
    while actor.next().await {
        if actor.rng.percent(70) {
            continue;
        }
        let what = || Call::Operate { what: "look at the policies".into() };
        let number = actor.shared.history.begin(&actor.user, deadline, what());
        let result = actor.client.policies(v1::GetPoliciesRequest { version: 0 }).await;
        let version = result.as_ref().ok().and_then(|answer| Some(answer.policies.as_ref()?.version));
        actor.shared.history.end(number, result.map(|_| Answer::Done));
        let Some(version) = version else { continue };
        let policies = v1::Policies { version: version + 1, policies: drawn(&mut actor) };
        let number = actor.shared.history.begin(&actor.user, deadline, Call::Operate { what: format!("{policies:?}") });
        let request = v1::PutPoliciesRequest { policies: Some(policies) };
        let mut result = actor.client.put_policies(request.clone()).await;
        if let Some(second) =
            second.as_ref().filter(|_| result.as_ref().is_err_and(|error| error.code == "second-person"))
        {
            result = second.put_policies(request).await;
            if result.is_ok() {
                actor.shared.trace.mark("looser policies put in force by two");
            }
        }
        if result.is_ok() {
            actor.shared.trace.mark("policies put in force");
        }
        actor.shared.history.end(number, result.map(|_| Answer::Done));
    }
}

/// Policies that change answers: by threshold, by list, and by the fields that are weighed.
fn drawn(actor: &mut Actor) -> Vec<v1::Policy> {
    let policy = |name: &str, lists: &[&str], threshold| v1::Policy {
        name: name.into(),
        lists: lists.iter().map(ToString::to_string).collect(),
        purposes: Vec::new(),
        threshold,
        birth_date: true,
        nationality: true,
        weak_aliases: true,
    };
    match actor.rng.between(0, 4) {
        0 => Vec::new(),
        1 => vec![policy("wide", &[], 0.4)],
        2 => vec![policy("list", &[SOURCE], 0.97), policy("rest", &[], 0.5)],
        3 => vec![
            v1::Policy { birth_date: false, nationality: false, ..policy("by-name", &[SOURCE], 0.6) },
            v1::Policy { purposes: vec!["visa".into()], ..policy("visa", &[], 0.3) },
        ],
        _ => vec![v1::Policy { weak_aliases: false, ..policy("sure", &[], 0.7) }],
    }
}
