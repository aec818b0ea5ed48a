//! The table declarations yield the same keys as earlier releases, and an overlay of uncommitted changes reads like the
//! store after they are committed.

use proptest::collection::btree_map;
use proptest::prelude::*;

use super::audit_index::{Bin, IndexKey};
use super::keys::*;
use super::pointers::Pointer;
use super::{Key, MemoryRows, Overlay, Reader, Slotted, tables};
use crate::access::budget::{Holder, Way};
use crate::access::people::{CertificateKey, Party};
use crate::access::reference::TableName;
use crate::audit::found_by::FoundBy;
use crate::audit::sequences::Scope;
use crate::base::ids::to_hex;
use crate::base::ids::{
    AgencyId, AgreementId, GroupId, MemorandumId, NodeId, OverrideId, PortId, RecordId, RequestId, RoleId, SlotId,
    SourceList, Token, UserId,
};
use crate::base::time::UnixMillis;
use crate::cluster::outbox::{Destination, Lane};
use crate::crypto::merkle::Node;
use crate::records::record::Dataset;
use crate::storage::view::Timed;

#[test]
fn keys_checksums_and_slots_match_the_fixture() {
    macro_rules! code {
        ($type:ident) => {
            $type::new(stringify!($type)).expect("a code")
        };
    }
    macro_rules! named {
        ($($name:ident $(($($argument:expr),*))?,)+) => { [$((stringify!($name), $name $(($($argument),*))?.to_vec())),+] };
    }
    let id = RecordId([1; 16]);
    let place = Timed { at: UnixMillis(9), dataset: Dataset::Bci, id };
    let lane = Lane { from: SlotId(5), to: Destination::Slot(SlotId(6)) };
    let (party, holder) = (Party::Agency(code!(AgencyId)), Holder::System((code!(AgencyId), code!(UserId))));
    let keys = named! {
        entry(GroupId::Records(3), 7), vote(GroupId::Records(3)), committed(GroupId::Records(3)),
        purged(GroupId::Records(3)), spooled(7), policies_of(7), data_key(8), record(Dataset::Bci, id),
        versions(Dataset::Bci, id), version(Dataset::Bci, id, 7), tokens(Token([2; 16])),
        token(Token([2; 16]), Dataset::Bci, id), timed_with(Token([2; 16])), timed(Token([2; 16]), place),
        request(SlotId(5), RequestId([3; 16])), requests_by_time(SlotId(5)),
        request_by_time(SlotId(5), UnixMillis(9), RequestId([3; 16])), import(&code!(SourceList)),
        source_marks(&code!(SourceList)), source_mark(&code!(SourceList), id), overrides(Dataset::Bci, id),
        override_of(Dataset::Bci, id, OverrideId([4; 16])), image(Dataset::Bci, id),
        deadline(UnixMillis(9), Dataset::Bci, id), mailbox(&code!(UserId)), linked_with(id), linked(id, id),
        outbox_of(SlotId(5)), outbox_lane(lane), outbox(lane, 7), posted(lane), cursor(lane), held(SlotId(5)),
        feed(7, 8), leaf(7), tree_node(2027, Node { level: 1, index: 2 }), shard(2027), closed(2027),
        leaf_by_hash(&[6; 32]), session_begun(UnixMillis(9), &[7; 16]), node(NodeId(2)), lookout_change(7, id),
        authorisation(&code!(PortId)), chain(NodeId(2)), episode(NodeId(2), 7), unjudged(7), agency(&code!(AgencyId)),
        agreements(&code!(AgencyId)), agreement(&code!(AgencyId), &code!(AgreementId)),
        memorandum(&code!(MemorandumId)), memoranda_for(&party), memorandum_for(&party, &code!(MemorandumId)),
        role(&code!(RoleId)), role_version(&code!(RoleId), 7), profile(&code!(UserId)), scores(&code!(UserId)),
        floor(&party), certificate(CertificateKey([8; 16])), session(&[6; 32]), credential(&code!(UserId)),
        signing_key(&code!(UserId)), disclosure_case(id), sessions_of(&code!(UserId)),
        session_of(&code!(UserId), &[6; 32]), shown(&holder, Way::Lane), table(TableName::ALL[1]),
        table_version(TableName::ALL[1], 7), policy_bundle_of(7), sequence(&Scope::Session([7; 16])),
        sequence(&Scope::Port("p".into())), leaf_row(&FoundBy::User("u".into()), 7),
        leaf_row(&FoundBy::Port("p".into()), 7), leaf_row(&FoundBy::Session([7; 16]), 7),
        leaf_row(&FoundBy::Changed(id), 7), leaf_row(&FoundBy::Token(Token([2; 16])), 7), APPLIED, SLOT_MAP, FRONTIER,
        PUBLISHED, SHARDS, CLUSTER, RECORDS, VERSIONS, IMPORTS, OVERRIDES, DEADLINES, IMAGES, OUTBOX, POSTED, CURSORS,
        FEED, FEED_TRIMMED, POLICIES, DATA_KEYS, ROOT_REGISTER, NODES, AUTHORISATIONS, DRILL, PLACEMENT, CHAINS,
        UNJUDGED, LEVEL, HELD, SCALE, AUDIT_GROUPS, AGENCIES, AGREEMENTS, MEMORANDA, ROLES, PROFILES, CREDENTIALS,
        CEREMONY, POLICY_BUNDLE, PROPOSED_BUNDLE, DISCLOSURE_CASES, ACCOUNTING, SHOWN, BUDGETS, SIGNING_KEYS, FLOORS,
        SIGNATURES, SESSIONS_BEGUN,
    };
    let all = keys.into_iter().chain(of_slot(SlotId(5)).into_iter().map(|prefix| ("of_slot", prefix)));
    let all = [("history", tables::HISTORY.key(&Token([2; 16])))].into_iter().chain(all);
    macro_rules! keyed {
        ($($table:ident: $key:expr,)+) => { [$((stringify!($table), tables::$table.key(&$key))),+] };
    }
    let frequent = <IndexKey as Key>::read(&mut &[2_u8; 17][..]).expect("a key");
    let all = all.chain(keyed! {
        LOOKOUT_CHANGE_LISTS: 7,
        LEAF_SUMMARIES: 7,
        POSTINGS: (Bin::Own { key: frequent, depth: 1 }, 7),
        POSTINGS: (Bin::Shared { depth: 1, number: 8 }, 7),
        STATION_SESSIONS: (code!(PortId), [6; 32]),
        STATION_QUOTAS: (code!(PortId), code!(UserId)),
        REMOVED_CHANGES: (GroupId::Records(3), 7, id),
        REMOVED_TO: (GroupId::Records(3), GroupId::Records(4)),
        POINTERS: Pointer { generation: 8, token: Token([2; 16]), place },
        POINTER_PROGRESS: SlotId(5),
        PURGED_POINTERS: (Dataset::Bci, Slotted(id), UnixMillis(9)),
        SOURCE_GUARDS: (code!(AgencyId), code!(SourceList)),
        SOURCE_REVIEWS: (code!(AgencyId), code!(SourceList)),
        PASSKEYS: code!(UserId),
        PASSKEY_POLICY: (),
        PAPER_DATA: (),
        ENTRY_RULES: (),
        ENTRY_RULE_VERSIONS: 7,
        TRUST_HEAD: (),
        TRUST_ITEMS: [6; 32],
        TIME: (),
        RESETS: code!(UserId),
        FIRST_REQUESTS: (Slotted(id), Token([2; 16])),
        STAY_INDEX: (),
    });
    let slot = |slot: Option<SlotId>| slot.map_or("-".into(), |slot| slot.0.to_string());
    let lines: Vec<String> = all
        .map(|(name, key)| {
            format!("{name} {} {} {} {}", to_hex(&key), is_framed(&key), slot(stored_under(&key)), slot(slot_of(&key)))
        })
        .collect();
    assert_eq!(lines, include_str!("../../../../formats/keys.txt").lines().collect::<Vec<_>>());
}

#[test]
fn a_restore_drops_sessions_everywhere_and_floors_outside_the_directory() {
    let dropped = |group| tables::dropped_by_restore(group).collect::<Vec<_>>();
    assert!(OF_AN_EPOCH.iter().all(|tag| dropped(GroupId::Directory).contains(tag)));
    assert!(dropped(GroupId::Records(0)).contains(&FLOORS) && !dropped(GroupId::Directory).contains(&FLOORS));
}

#[test]
fn a_key_or_value_that_does_not_match_its_table_is_damage() {
    let short_key = MemoryRows([(vec![0x13, 1], Vec::new())].into());
    assert!(tables::TOKENS.scan(&short_key).keys(1, drop).is_err());
    let short_value = MemoryRows([(FEED_TRIMMED.to_vec(), vec![1])].into());
    assert!(tables::FEED_TRIMMED.get(&short_value, &()).is_err());
}

proptest! {
    #[test]
    fn an_overlay_scans_like_its_committed_rows(
        stored in btree_map(0..12u8, any::<u8>(), 0..12),
        changes in btree_map(0..12u8, any::<Option<u8>>(), 0..12),
        (from, to, limit, back) in (0..6u8, 0..13u8, 1..12usize, any::<bool>()),
    ) {
        let scan = |rows: &dyn Reader| {
            let mut found = Vec::new();
            let mut visit = |key: &[u8], value: &[u8]| {
                found.push((key[0], value[0]));
                found.len() < limit
            };
            let scanned = if back { rows.scan_back(&[from], &[to], &mut visit) } else { rows.scan(&[from], &[to], &mut visit) };
            scanned.map(|()| found).expect("reads")
        };
        let mut rows = MemoryRows(stored.into_iter().map(|(key, value)| (vec![key], vec![value])).collect());
        let mut overlay = Overlay::new(&rows);
        overlay.changes.extend(changes.into_iter().map(|(key, value)| (vec![key], value.map(|value| vec![value]))));
        let (pending, batch) = (scan(&overlay), overlay.into_batch());
        rows.apply(batch);
        prop_assert_eq!(pending, scan(&rows));
    }
}
