//! Notices: each reports a real event to its owner once, and an owner is notified of every query that matched a lookout
//! which they watch. A query's notice may be lost with the answering node, or if the lookout's group has no quorum
//! (decision 40), so it is required only if both were healthy.

use std::collections::{BTreeMap, BTreeSet};

use model::audit::event::EventKind;
use model::base::ids::{GroupId, RecordId, UserId};
use model::records::life::notice::Review;
use model::records::life::{Mailbox, Notice, NoticeKind};

use super::evidence::Event;
use super::{Case, Findings};
use crate::drive::Steady;
use crate::history::{Answer, Call};
use crate::workload::PURPOSE;

/// In a healthy cluster, a query's notice arrives within this time of the answer. The node sends notices sequentially,
/// and may try a leader that has just failed.
const NOTIFIED_WITHIN_MS: u64 = 8_000;

/// By group and owner.
type Mailboxes<'a> = BTreeMap<(GroupId, &'a UserId), &'a Mailbox>;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (Vec::new(), case.run.trace.now_ms());
    let mut events: BTreeMap<[u8; 16], Vec<&Event>> = BTreeMap::new();
    for event in case.evidence.events() {
        events.entry(event.leaf.header.id).or_default().push(event);
    }
    let mut mailboxes = Mailboxes::new();
    for replica in case.run.replicas.iter().filter(|replica| case.is_whole(replica)) {
        mailboxes.extend(replica.holds.mailboxes.iter().map(|mailbox| ((replica.group, &mailbox.owner), mailbox)));
    }
    for ((group, owner), mailbox) in &mailboxes {
        let mut notified: BTreeSet<([u8; 16], RecordId, [bool; 2])> = BTreeSet::new();
        for notice in &mailbox.notices {
            let Notice { number, kind, cause, record, .. } = notice;
            case.run.trace.mark(&format!("notice: {}", Review::of(notice).map_or(kind.code(), Review::code)));
            if !notified.insert((cause.0, *record, [NoticeKind::MetBefore, NoticeKind::LateHit].map(|it| it == *kind)))
            {
                found.push((now, format!("{group}: notice {number} tells {owner} of {record} and {cause} once more")));
            }
            if !events.get(&cause.0).into_iter().flatten().any(|event| corresponds_to(notice, event, owner)) {
                found.push((
                    now,
                    format!("{group}: notice {number} tells {owner} of {cause}, which did not take place"),
                ));
            }
        }
    }
    found.extend(missing_notices(case, &mailboxes));
    found
}

/// Whether a notice to this owner corresponds to an audit event.
fn corresponds_to(notice: &Notice, event: &Event, owner: &UserId) -> bool {
    let (header, at) = (&event.leaf.header, (notice.record.0, notice.version));
    if Review::of(notice).is_some() {
        return notice.by.as_ref().is_some_and(|by| header.user == by.as_str()) && !header.changes.is_empty();
    }
    match notice.kind {
        // No simulated client confirms a match, so such a notice can have no real cause.
        NoticeKind::MatchConfirmed => false,
        NoticeKind::Queried | NoticeKind::Encountered => {
            let is_met = event.payload.hits().any(|result| (result.id, result.version) == at);
            is_met && header.at_ms == notice.at.0 && header.user != owner.as_str()
        }
        NoticeKind::MetBefore => header.kind() == Some(EventKind::Inspect),
        NoticeKind::LookBackIncomplete => header.kind() == Some(EventKind::LookBack),
        NoticeKind::LateHit => event.leaf.spooled.is_some() && header.at_ms == notice.at.0,
        // No lookout comes near the end of its term within a run.
        NoticeKind::Changed | NoticeKind::ExpiresSoon | NoticeKind::ApprovalMissing | NoticeKind::Expired => {
            header.changes.iter().any(|changed| (changed.id, changed.version) == at)
        }
    }
}

/// Queries whose notices are missing although the answering node and the receiving group were healthy.
fn missing_notices(case: &Case<'_>, mailboxes: &Mailboxes<'_>) -> Findings {
    let mut found = Vec::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let audit = match operation.answer() {
            Some(Answer::Screened(answer)) => answer.audit.as_ref(),
            Some(Answer::Inspected(answer)) => answer.audit.as_ref(),
            _ => continue,
        };
        let event = audit.and_then(|audit| case.evidence.event(&audit.receipt));
        let Some((event, (_, ended_ms, _))) = event.zip(operation.ended.as_ref()) else { continue };
        let header = &event.leaf.header;
        let is_well = |span: &Steady| {
            let lies_in = span.from_ms <= operation.begun_ms && ended_ms + NOTIFIED_WITHIN_MS <= span.to_ms;
            lies_in && span.well.contains(&header.node)
        };
        if !case.run.steady.iter().any(is_well) {
            continue;
        }
        let at_the_lane = match operation.call {
            Call::Inspect { .. } => true,
            Call::Screen { .. } => header.purpose == PURPOSE,
            _ => false,
        };
        for result in event.payload.hits() {
            let (id, key) = (RecordId(result.id), (RecordId(result.id), result.version));
            let Some((seen, lookout)) = case.seen.versions.get(&key).zip(case.lookouts.get(&key)) else { continue };
            let owner = &seen.record.header.created.by;
            let is_wanted = lookout.notify_on_query || (lookout.notify_on_encounter && at_the_lane);
            // No notice is due for a lookout from a source list, or for the owner's own queries.
            if !is_wanted || seen.record.header.source.is_some() || owner.as_str() == header.user {
                continue;
            }
            let is_notified = mailboxes.values().filter(|mailbox| mailbox.owner == *owner).any(|mailbox| {
                // A full mailbox drops its oldest notice.
                let has_dropped_notices = mailbox.posted > mailbox.notices.len() as u64;
                has_dropped_notices
                    || mailbox
                        .notices
                        .iter()
                        .filter(|notice| notice.kind != NoticeKind::MetBefore)
                        .any(|notice| (notice.cause.0, notice.record) == (header.id, id))
            });
            // Notices do not move with their slot, and are deleted with their group.
            let first = GroupId::Records(id.slot().0 % case.run.world.records_groups);
            if !is_notified && !case.seen.was_in_a_group_removed_after(id.slot(), first, operation.begun_ms) {
                let what = format!("answer {number} matched {id}, but its owner {owner} got no notice");
                found.push((operation.begun_ms, what));
            }
        }
    }
    found
}
