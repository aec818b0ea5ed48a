//! A cursor across slot moves, a failover and an overflow of the change log.

use model::base::ids::{GroupId, RecordId, Token};
use model::command::envelope::Envelope;
use model::command::write_records::WriteRecords;
use model::command::{Command, Outcome};
use model::records::change_log::KEPT;
use model::records::lookout::SubjectKind;
use model::records::record::{AccessLevel, Draft, RecordKind};

use super::*;
use crate::cluster::people::{caller, event};

#[test]
fn a_feed_starts_during_a_split() {
    let mut hub = hub();
    let mut partner = Partner::of(&hub, &["lookout"], json!({}));
    create(&hub.user("ann"), "Imre Kovacs", "1");
    hub.cluster.stall_a_split();
    assert_eq!(partner.names(&hub), ["Imre Kovacs"]);
}

#[test]
fn a_slot_move_and_a_failover_in_mid_feed_lose_nothing() {
    let mut hub = hub();
    let mut partner = Partner::of(&hub, &["lookout"], json!({}));
    let (ann, keeper) = (hub.user("ann"), hub.user("keeper"));
    let name = |word: &str, at: usize| format!("{word} {}ov", char::from(b'A' + at as u8));
    let ids = Vec::from_iter((0..12).map(|at| create(&ann, &name("First", at), "1")));
    while partner.copy.is_empty() {
        assert_eq!(partner.read(&hub)["backfilling"], true);
    }
    let slots = Vec::from_iter(ids.iter().map(|id| id.as_str().unwrap().parse::<RecordId>().unwrap().slot().0));
    let (target, slots) =
        (GroupId::Records(1 - slots[0] % 2), Vec::from_iter(slots.iter().map(u16::to_string)).join(","));

    // These changes are unread when their slots move; the later ones race with the move.
    (0..6).for_each(|at| rename(&ann, &ids[at], 1, &name("Second", at)));
    keeper.call("Slots/Move", json!({"to": target.to_string(), "slots": slots}));
    (6..11).for_each(|at| rename(&ann, &ids[at], 1, &name("Second", at)));
    retry("the feed", || {
        let status = keeper.call("Slots/Status", json!({}));
        if status["last"]["state"] == "done" { Ok(()) } else { Err(status.to_string()) }
    });
    take_off(&ann, &ids[11]);
    let page = partner.read(&hub);
    assert!(page["more"] == true && page["lag_ms"] != 0, "{page}");

    let (ann, before) = (ann.1, partner.peek(&hub));
    let leads = |node: &usize| hub.cluster.node(*node).groups().get(target).unwrap().leads();
    let leader = retry("an election", || (1..=3).find(leads).ok_or("there is no leader".into()));
    hub.cluster.cut_off(leader);
    partner.node = if leader == 2 { 3 } else { 2 };
    assert_eq!(partner.peek(&hub)["items"][0], before["items"][0]);
    let off = json!({"request_id": new_id().to_string(), "id": ids[0], "step": "off-primary", "reason": "Found"});
    retry("the feed", || {
        hub.cluster.call_json(hub.cluster.channel_with(partner.node, None), &ann, "Lookouts/Advance", off.clone())
    });
    assert_eq!(partner.names(&hub), Vec::from_iter((1..11).map(|at| name("Second", at))));
    assert!(partner.resends.is_empty());
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_cursor_that_is_too_old_leads_to_a_resend_with_deletions() {
    let hub = hub();
    let (mut partner, ann) = (Partner::of(&hub, &["lookout"], json!({})), hub.user("ann"));
    let [_, gone] = ["Ada Stays", "Bo Gone"].map(|name| create(&ann, name, "1"));
    assert_eq!(partner.names(&hub).len(), 2);
    take_off(&ann, &gone);
    flood(&hub, gone.as_str().unwrap().parse().unwrap());
    assert_eq!(partner.names(&hub), ["Ada Stays"]);
    assert_eq!(partner.resends, ["cursor-expired"]);
}

/// Overwrites the change log of a record's slot with records that nothing reads.
fn flood(hub: &Hub, beside: RecordId) {
    const BATCH: u64 = 128;
    let (group, caller) =
        (hub.cluster.node(1).groups().get(GroupId::Records(beside.slot().0 % 2)).unwrap(), caller("ann"));
    for _ in 0..KEPT / BATCH {
        let (request, content) = (new_id(), Token([0; 16]));
        let event = event(request, &caller, request.time());
        let draft = |_| Draft {
            id: RecordId::of_note(beside, new_id()),
            kind: RecordKind::Seizure,
            subject: SubjectKind::Person,
            dataset: Dataset::Seacats,
            owner: caller.agency.clone(),
            level: AccessLevel::One,
            labels: Vec::new(),
            source: None,
            tokens: Vec::new(),
            content,
            expires: None,
            sealed: event.payload.clone(),
        };
        let records = (0..BATCH).map(draft).map(|draft| (draft, None)).collect();
        let command = Command::WriteRecords(WriteRecords { records, content, event });
        let envelope = Envelope { request, caller: Some(caller.clone()), ..raft::outbox::of_the_cluster(command) };
        let outcome = hub.cluster.run(1, async |_| group.propose(&envelope, DEADLINE).await).unwrap();
        assert!(matches!(outcome, Outcome::Changed(_)), "{outcome:?}");
    }
}
