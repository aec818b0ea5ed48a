//! Links: an agency's analysts link known records, in different groups if possible, end their links, and follow links.

use client::v1;
use model::base::ids::RecordId;

use super::Actor;
use super::agency::deadline;
use crate::history::{Answer, Call};

/// How many records are tried to find one in a different group from the first.
const TRIES_MAX: usize = 4;

/// Makes one call about links, with any retries. `linked` holds the agency's links that have not been ended.
pub(super) async fn turn(actor: &mut Actor, linked: &mut Vec<String>) {
    match actor.rng.below(10) {
        0..=2 if !linked.is_empty() => {
            let at = actor.rng.below(linked.len() as u64) as usize;
            let id = linked.swap_remove(at);
            end(actor, id).await;
        }
        3 => walk(actor).await,
        _ => linked.extend(link(actor).await),
    }
}

/// Two records that everybody sees.
fn ends(actor: &mut Actor) -> Option<(RecordId, RecordId)> {
    let (from, _) = actor.shared.pick_known(&mut actor.rng, None)?;
    let mut others = Vec::new();
    for _ in 0..TRIES_MAX {
        let other = actor.shared.pick_known(&mut actor.rng, None).map(|(id, _)| id);
        others.extend(other.filter(|other| *other != from));
    }
    // The group according to the initial slot map.
    let group = |id: &RecordId| id.slot().0 % actor.shared.world.records_groups;
    let in_other_group = others.iter().find(|other| group(other) != group(&from));
    Some((from, in_other_group.or_else(|| others.first()).copied()?))
}

/// Links two records, and retries with the same request id if the outcome is unknown.
async fn link(actor: &mut Actor) -> Option<String> {
    let (from, to) = ends(actor)?;
    let request = actor.client.new_request_id();
    let message = v1::CreateLinkRequest {
        request_id: request.to_string(),
        from: from.to_string(),
        to: to.to_string(),
        kind: "associate".into(),
        evidence: "seen together".into(),
        ..Default::default()
    };
    let mut id = None;
    for _ in 0..3 {
        let call = Call::Link { request, message: message.clone() };
        let number = actor.shared.history.begin(&actor.user, deadline(), call);
        let result = actor.client.create_link(message.clone()).await;
        id = result.as_ref().ok().map(|change| change.id.clone()).or(id);
        let retry_percent = if result.as_ref().is_err_and(|error| error.outcome_unknown) { 80 } else { 5 };
        actor.shared.history.end(number, result.map(Answer::Changed));
        if !actor.rng.percent(retry_percent) || !actor.next().await {
            break;
        }
    }
    id
}

async fn end(actor: &Actor, id: String) {
    let request = actor.client.new_request_id();
    let message = v1::EndLinkRequest { request_id: request.to_string(), id };
    let call = Call::EndLink { request, message: message.clone() };
    let number = actor.shared.history.begin(&actor.user, deadline(), call);
    let result = actor.client.end_link(message).await.map(Answer::Changed);
    actor.shared.history.end(number, result);
}

async fn walk(actor: &mut Actor) {
    let Some((id, _)) = actor.shared.pick_known(&mut actor.rng, None) else { return };
    let message = v1::ShowLinksRequest { id: id.to_string(), depth: 2, limit: 0 };
    let number = actor.shared.history.begin(&actor.user, deadline(), Call::Walk { message: message.clone() });
    let result = actor.client.links(message).await.map(Answer::Walked);
    actor.shared.history.end(number, result);
}
