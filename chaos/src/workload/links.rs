//! Links: an agency's analysts link known records, in different groups if possible, end their links, and follow links.

use client::v1;
use model::base::ids::RecordId;

use super::Desk;
use super::agency::deadline;
use crate::history::{Answer, Call};

/// How many records are tried to find one in a different group from the first.
const LOOKED_AT: usize = 4;

/// Makes one call about links, with any retries. `linked` holds the agency's links that have not been ended.
pub(super) async fn turn(desk: &mut Desk, linked: &mut Vec<String>) {
    match desk.rng.below(10) {
        0..=2 if !linked.is_empty() => {
            let at = desk.rng.below(linked.len() as u64) as usize;
            let id = linked.swap_remove(at);
            end(desk, id).await;
        }
        3 => walk(desk).await,
        _ => linked.extend(link(desk).await),
    }
}

/// Two records that everybody sees.
fn ends(desk: &mut Desk) -> Option<(RecordId, RecordId)> {
    let (from, _) = desk.office.pick_known(&mut desk.rng, None)?;
    let mut others = Vec::new();
    for _ in 0..LOOKED_AT {
        let other = desk.office.pick_known(&mut desk.rng, None).map(|(id, _)| id);
        others.extend(other.filter(|other| *other != from));
    }
    // The group according to the initial slot map.
    let group = |id: &RecordId| id.slot().0 % desk.office.world.records_groups;
    let apart = others.iter().find(|other| group(other) != group(&from));
    Some((from, apart.or_else(|| others.first()).copied()?))
}

/// Links two records, and retries with the same request id if the outcome is unknown.
async fn link(desk: &mut Desk) -> Option<String> {
    let (from, to) = ends(desk)?;
    let request = desk.client.new_request_id();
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
        let number = desk.office.history.begin(&desk.user, deadline(), call);
        let told = desk.client.create_link(message.clone()).await;
        id = told.as_ref().ok().map(|change| change.id.clone()).or(id);
        let again = if told.as_ref().is_err_and(|error| error.outcome_unknown) { 80 } else { 5 };
        desk.office.history.end(number, told.map(Answer::Changed));
        if !desk.rng.percent(again) || !desk.next().await {
            break;
        }
    }
    id
}

async fn end(desk: &Desk, id: String) {
    let request = desk.client.new_request_id();
    let message = v1::EndLinkRequest { request_id: request.to_string(), id };
    let call = Call::EndLink { request, message: message.clone() };
    let number = desk.office.history.begin(&desk.user, deadline(), call);
    let told = desk.client.end_link(message).await.map(Answer::Changed);
    desk.office.history.end(number, told);
}

async fn walk(desk: &mut Desk) {
    let Some((id, _)) = desk.office.pick_known(&mut desk.rng, None) else { return };
    let message = v1::ShowLinksRequest { id: id.to_string(), depth: 2, limit: 0 };
    let number = desk.office.history.begin(&desk.user, deadline(), Call::Walk { message: message.clone() });
    let told = desk.client.links(message).await.map(Answer::Walked);
    desk.office.history.end(number, told);
}
