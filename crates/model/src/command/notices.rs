//! Notices for a lookout's creator (F46). The entry that changes a lookout posts one, and nodes report the queries that
//! matched it. Posting and reading notices creates no audit event, because the cause already has one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::{PortId, RecordId, RequestId, UserId};
use crate::base::limits::NOTICES_BATCH_MAX;
use crate::base::time::UnixMillis;
use crate::cluster::feature::Feature;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::{Changed, Outcome};
use crate::records::life::notice::Review;
use crate::records::life::{Mailbox, Notice, NoticeKind};
use crate::records::record::{Dataset, RecordHeader, RecordKind, StoredRecord};
use crate::storage::Slotted;
use crate::storage::handles::{MAILBOXES, RECORDS};
use crate::storage::view::{Effects, Read, View, Write};

/// Queries that matched lookouts whose owners want to be notified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TellOwners {
    pub met: Vec<Met>,
}

/// One query that matched one lookout. It has the time and place, but not the caller (R26).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Met {
    pub dataset: Dataset,
    pub id: RecordId,
    pub version: u64,
    pub at: UnixMillis,
    pub port: PortId,
    pub kind: NoticeKind,
    /// The id of the query.
    pub question: RequestId,
}

/// Marks a user's notices in this group as read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadNotices {
    pub owner: UserId,
    pub numbers: Vec<u64>,
}

/// Posts notices of queries. Repeating it changes nothing.
pub fn tell(view: &dyn View, command: &TellOwners) -> Read<Effects> {
    let mut notices = Vec::new();
    for met in command.met.iter().take(NOTICES_BATCH_MAX) {
        let Met { dataset, id, version, at, port, kind, question } = met.clone();
        let record = RECORDS.read(view, &(dataset, Slotted(id)))?;
        // A confirmed match also goes to the user who imported a listed lookout.
        let recipient = record.as_ref().and_then(|record| match kind {
            NoticeKind::MatchConfirmed => Some(&record.header.created.by),
            _ => owner(&record.header),
        });
        let Some(owner) = recipient else { continue };
        let notice = Notice {
            number: 0,
            kind,
            change: None,
            dataset,
            record: id,
            version,
            at,
            port: Some(port),
            by: None,
            cause: question,
            read: false,
        };
        notices.push((owner.clone(), notice));
    }
    Ok(Effects { writes: post(view, notices)?, outcome: Outcome::Done(()) })
}

pub fn read(view: &dyn View, command: &ReadNotices) -> Read<Effects> {
    let mut mailbox = MAILBOXES.read(view, &command.owner)?;
    mailbox.mark_read(&command.numbers);
    let writes = if mailbox.notices.is_empty() { Vec::new() } else { vec![MAILBOXES.put(mailbox)] };
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

/// The user to notify about a record: its creator. Records from source lists have none.
pub fn owner(header: &RecordHeader) -> Option<&UserId> {
    (header.kind == RecordKind::Lookout && header.source.is_none()).then_some(&header.created.by)
}

/// Adds notices to their recipients' mailboxes. An entry must post all of its notices in one call, or a mailbox would
/// be overwritten.
pub fn post(view: &dyn View, notices: Vec<(UserId, Notice)>) -> Read<Vec<Write>> {
    let mut mailboxes: BTreeMap<UserId, Mailbox> = BTreeMap::new();
    for (owner, notice) in notices {
        let mut mailbox = match mailboxes.remove(&owner) {
            Some(mailbox) => mailbox,
            None => MAILBOXES.read(view, &owner)?,
        };
        mailbox.put(notice);
        mailboxes.insert(owner, mailbox);
    }
    Ok(mailboxes.into_values().map(|mailbox| MAILBOXES.put(mailbox)).collect())
}

/// The notice of a change for the lookout's creator, unless the creator made the change.
pub fn of_change(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    before: &StoredRecord,
    changed: &Changed,
) -> Read<Vec<Write>> {
    let is_another = |owner: &&UserId| envelope.caller.as_ref().is_some_and(|caller| caller.user != **owner);
    of_change_to(view, context, envelope, before, changed, owner(&before.header).filter(is_another))
}

/// Posts a review notice to the record's creator, whose supervisors can also read it. If the request still awaits
/// approval, the notice also goes to the shared mailbox of the approvers of the record's agency.
pub(super) fn of_review(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    header: &RecordHeader,
    review: Review,
) -> Read<Vec<Write>> {
    let Some(caller) = envelope.caller.as_ref() else { return Ok(Vec::new()) };
    if !view.level()?.has(Feature::ReviewNotices) {
        return Ok(Vec::new());
    }
    let (kind, change) = review.stored();
    let notice = Notice {
        number: 0,
        kind,
        change: Some(change),
        dataset: header.dataset,
        record: header.id,
        version: header.version,
        at: context.time,
        port: Some(caller.port.clone()),
        by: Some(caller.user.clone()),
        cause: envelope.request,
        read: false,
    };
    let recipients = [Some(header.created.by.clone()), Review::approvers(&header.owner).filter(|_| review.waits())];
    post(view, recipients.into_iter().flatten().map(|user| (user, notice.clone())).collect())
}

/// Posts the notice of a record's change to each of `users`.
pub(super) fn of_change_to<'a>(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    before: &StoredRecord,
    changed: &Changed,
    users: impl IntoIterator<Item = &'a UserId>,
) -> Read<Vec<Write>> {
    let (header, Some(caller)) = (&before.header, &envelope.caller) else { return Ok(Vec::new()) };
    let notice = Notice {
        number: 0,
        kind: NoticeKind::Changed,
        change: changed.change,
        dataset: header.dataset,
        record: header.id,
        version: changed.version,
        at: context.time,
        port: Some(caller.port.clone()),
        by: Some(caller.user.clone()),
        cause: envelope.request,
        read: false,
    };
    post(view, users.into_iter().map(|user| (user.clone(), notice.clone())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::limits::NOTICES_MAX;
    use crate::command::Command;
    use crate::command::testing::*;

    fn officer() -> UserId {
        caller().user
    }

    fn mailbox(world: &World) -> Mailbox {
        world.mailbox(&officer()).expect("reads")
    }

    fn met(id: RecordId, question: u64, at_the_lane: bool) -> Met {
        let mut request = [0; 16];
        request[8..].copy_from_slice(&question.to_be_bytes());
        let (dataset, version, at, port) = (Dataset::Tecs, 1, UnixMillis(question), caller().port);
        let kind = if at_the_lane { NoticeKind::Encountered } else { NoticeKind::Queried };
        Met { dataset, id, version, at, port, kind, question: RequestId(request) }
    }

    fn report_matches(world: &mut World, met: Vec<Met>) {
        let envelope = world.envelope(Command::TellOwners(TellOwners { met }));
        assert_eq!(world.apply(&envelope), Outcome::Done(()));
    }

    #[test]
    fn f46_a_query_is_notified_once_with_time_and_place_but_not_the_caller() {
        let mut world = World::default();
        let id = world.created("one");
        let events = world.outbox().len();
        for _ in 0..2 {
            report_matches(&mut world, vec![met(id, 7, false), met(id, 8, true), met(RecordId([9; 16]), 9, false)]);
        }
        let notices = mailbox(&world).notices;
        let kinds: Vec<(u64, NoticeKind)> = notices.iter().map(|notice| (notice.number, notice.kind)).collect();
        assert_eq!(kinds, [(1, NoticeKind::Queried), (2, NoticeKind::Encountered)]);
        assert!(notices.iter().all(|notice| notice.by.is_none() && notice.port == Some(caller().port)));
        assert_eq!((notices[0].at, world.outbox().len()), (UnixMillis(7), events), "notices add no audit event");

        let read = world.envelope(Command::ReadNotices(ReadNotices { owner: officer(), numbers: vec![2, 99] }));
        world.apply(&read);
        assert_eq!(mailbox(&world).notices.iter().map(|notice| notice.read).collect::<Vec<_>>(), [false, true]);
    }

    #[test]
    fn a_full_mailbox_drops_the_oldest_notice_and_counts_it_if_unread() {
        let mut world = World::default();
        let id = world.created("one");
        report_matches(&mut world, vec![met(id, 1, false)]);
        let read = world.envelope(Command::ReadNotices(ReadNotices { owner: officer(), numbers: vec![1] }));
        world.apply(&read);
        for question in 2..=NOTICES_MAX as u64 + 3 {
            report_matches(&mut world, vec![met(id, question, false)]);
        }
        let Mailbox { notices, posted, dropped, .. } = mailbox(&world);
        assert_eq!((notices.len(), posted, dropped), (NOTICES_MAX, NOTICES_MAX as u64 + 3, 2));
        assert_eq!(notices.first().map(|notice| notice.number), Some(4));
    }

    #[test]
    fn the_creator_is_notified_of_changes_by_others() {
        let mut world = World::default();
        let id = world.created("one");
        let own = world.update(id, 1, "two");
        world.apply(&own);
        assert_eq!(mailbox(&world).notices, []);
        let other = asked_by("supervisor", world.update(id, 2, "three"));
        world.apply(&other);
        world.apply(&other);
        let [notice] = mailbox(&world).notices.try_into().expect("one");
        assert_eq!((notice.kind, notice.version), (NoticeKind::Changed, 3));
        assert_eq!(notice.by.map(|by| by.to_string()).as_deref(), Some("supervisor"));
    }
}
