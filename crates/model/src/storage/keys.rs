//! Stored keys as bytes, for the Raft log, the spools and tools that inspect a store. Rules and services use
//! [`tables`](super::tables), from which the keys of the state follow.

use super::encoding::{Key, after_tag, read_whole};
use super::{Slotted, Unterminated, tables as t};
use crate::access::budget::{Holder, Way};
use crate::access::people::{CertificateKey, Party};
use crate::access::reference::TableName;
use crate::audit::circumstances::SessionName;
use crate::audit::found_by::FoundBy;
use crate::audit::sequences::Scope;
use crate::base::ids::{
    AgencyId, AgreementId, GroupId, MemorandumId, NodeId, OverrideId, PortId, RecordId, RequestId, RoleId, SlotId,
    SourceList, Token, UserId,
};
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::time::UnixMillis;
use crate::cluster::outbox::Lane;
use crate::crypto::merkle::{Hash, Node};
use crate::crypto::origin::FIRST_YEAR;
use crate::records::life::Due;
use crate::records::record::Dataset;
use crate::storage::view::Timed;

/// The key of the row that records who owns a spool (an offline port's queue of audit events), and how much of the
/// spool has been uploaded.
pub const SPOOL_HEAD: &[u8] = &[0x05];
/// The tables of feature level 4 that a restore empties in every group; see [`t::dropped_by_restore`].
pub const OF_AN_EPOCH: [&[u8]; 6] =
    [PUBLISHED, t::CLOSED_YEARS.tag, DRILL, PLACEMENT, t::SESSIONS.tag, t::SESSIONS_BY_USER.tag];

macro_rules! tags {
    ($($name:ident),+) => { $(pub const $name: &[u8] = t::$name.tag;)+ };
}

tags! {
    APPLIED, SLOT_MAP, FRONTIER, PUBLISHED, SHARDS, CLUSTER, RECORDS, VERSIONS, IMPORTS, OVERRIDES, DEADLINES, IMAGES,
    OUTBOX, POSTED, CURSORS, FEED, FEED_TRIMMED, POLICIES, DATA_KEYS, ROOT_REGISTER, NODES, AUTHORISATIONS, DRILL,
    PLACEMENT, CHAINS, UNJUDGED, LEVEL, HELD, SCALE, AUDIT_GROUPS, AGENCIES, AGREEMENTS, MEMORANDA, ROLES, PROFILES,
    CREDENTIALS, CEREMONY, POLICY_BUNDLE, PROPOSED_BUNDLE, DISCLOSURE_CASES, ACCOUNTING, SHOWN, BUDGETS, SIGNING_KEYS,
    FLOORS, SIGNATURES, SESSIONS_BEGUN
}

macro_rules! encoders {
    ($($name:ident($($argument:ident: $type:ty),+) = $key:expr;)+) => {
        $(pub fn $name($($argument: $type),+) -> Vec<u8> { $key })+
    };
}

encoders! {
    // The Raft log and the spools.
    entry(group: GroupId, index: u64) = after_tag(&[0x01], &(group, index));
    vote(group: GroupId) = after_tag(&[0x02], &group);
    committed(group: GroupId) = after_tag(&[0x03], &group);
    purged(group: GroupId) = after_tag(&[0x04], &group);
    spooled(sequence: u64) = after_tag(&[0x06], &sequence);

    of_code(prefix: &[u8], code: &str) = after_tag(prefix, &code.to_owned());
    policies_of(version: u64) = t::POLICY_VERSIONS.key(&version);
    data_key(id: u32) = t::DATA_KEYS.key(&id);
    record(dataset: Dataset, id: RecordId) = t::RECORDS.key(&(dataset, Slotted(id)));
    versions(dataset: Dataset, id: RecordId) = t::VERSIONS.prefix(&(dataset, Slotted(id)));
    version(dataset: Dataset, id: RecordId, version: u64) = t::VERSIONS.key(&(dataset, Slotted(id), version));
    tokens(token: Token) = t::TOKENS.prefix(&(token,));
    token(token: Token, dataset: Dataset, id: RecordId) = t::TOKENS.key(&(token, dataset, id));
    timed_with(token: Token) = t::TIMED.prefix(&(token,));
    timed(token: Token, timed: Timed) = t::TIMED.key(&(token, timed));
    request(slot: SlotId, request: RequestId) = t::REQUESTS.key(&(slot, request));
    requests_by_time(slot: SlotId) = t::REQUESTS_BY_TIME.prefix(&(slot,));
    request_by_time(slot: SlotId, at: UnixMillis, request: RequestId) = t::REQUESTS_BY_TIME.key(&(slot, at, request));
    import(source: &SourceList) = t::IMPORTS.key(source);
    source_marks(source: &SourceList) = t::SOURCE_MARKS.prefix(&(source.clone(),));
    source_mark(source: &SourceList, id: RecordId) = t::SOURCE_MARKS.key(&(source.clone(), id));
    overrides(dataset: Dataset, id: RecordId) = t::OVERRIDES.prefix(&(dataset, Slotted(id)));
    override_of(dataset: Dataset, id: RecordId, override_id: OverrideId) = t::OVERRIDES.key(&(dataset, Slotted(id), override_id));
    image(dataset: Dataset, id: RecordId) = t::IMAGES.key(&(dataset, Slotted(id)));
    deadline(at: UnixMillis, dataset: Dataset, id: RecordId) = t::DEADLINES.key(&(at, dataset, id));
    mailbox(owner: &UserId) = t::MAILBOXES.key(owner);
    linked_with(id: RecordId) = t::LINKED.prefix(&(Slotted(id),));
    linked(id: RecordId, other: RecordId) = t::LINKED.key(&(Slotted(id), other));
    outbox_of(slot: SlotId) = t::OUTBOX.prefix(&(slot,));
    outbox_lane(lane: Lane) = t::OUTBOX.prefix(&(lane.from, lane.to));
    outbox(lane: Lane, sequence: u64) = t::OUTBOX.key(&(lane.from, lane.to, sequence));
    posted(lane: Lane) = t::POSTED.key(&lane);
    cursor(lane: Lane) = t::CURSORS.key(&(lane.to, lane.from));
    held(slot: SlotId) = t::HELD.key(&slot);
    feed(index: u64, number: u32) = t::FEED.key(&(index, number));
    leaf(index: u64) = t::LEAVES.key(&index);
    tree_node(year: u16, node: Node) =
        if year <= FIRST_YEAR { t::FIRST_YEAR_TREE.key(&node) } else { t::TREES.key(&(year, node)) };
    shard(year: u16) = t::SHARDS.key(&year);
    closed(year: u16) = t::CLOSED_YEARS.key(&year);
    leaf_by_hash(hash: &Hash) = t::LEAF_BY_HASH.key(hash);
    sequence(scope: &Scope) = match scope {
        Scope::Session(session) => t::SESSION_SEQUENCES.key(session),
        Scope::Port(port) => t::PORT_SEQUENCES.key(port),
    };
    leaf_rows(way: &FoundBy) = match way {
        FoundBy::User(user) => t::LEAVES_BY_USER.prefix(&(user.clone(),)),
        FoundBy::Port(port) => t::LEAVES_BY_PORT.prefix(&(port.clone(),)),
        FoundBy::Session(session) => t::LEAVES_BY_SESSION.prefix(&(*session,)),
        FoundBy::Changed(record) => t::LEAVES_BY_CHANGE.prefix(&(*record,)),
        FoundBy::Token(token) => t::LEAVES_BY_TOKEN.prefix(&(*token,)),
    };
    leaf_row(way: &FoundBy, index: u64) = after_tag(&leaf_rows(way), &index);
    session_begun(begun: UnixMillis, session: &SessionName) = t::SESSIONS_BEGUN.key(&(begun, *session));
    node(node: NodeId) = t::NODES.key(&node);
    lookout_change(index: u64, id: RecordId) = t::LOOKOUT_CHANGES.key(&(index, id));
    authorisation(port: &PortId) = t::AUTHORISATIONS.key(port);
    chain(node: NodeId) = t::CHAINS.key(&node);
    episode(node: NodeId, number: u64) = t::EPISODES.key(&(node, number));
    unjudged(index: u64) = t::UNJUDGED.key(&index);
    agency(id: &AgencyId) = t::AGENCIES.key(id);
    agreements(agency: &AgencyId) = t::AGREEMENTS.prefix(&(agency.clone(),));
    agreement(agency: &AgencyId, id: &AgreementId) = t::AGREEMENTS.key(&(agency.clone(), id.clone()));
    memorandum(id: &MemorandumId) = t::MEMORANDA.key(id);
    memoranda_for(grantee: &Party) = t::MEMORANDA_BY_GRANTEE.prefix(&(grantee.clone(),));
    memorandum_for(grantee: &Party, id: &MemorandumId) =
        t::MEMORANDA_BY_GRANTEE.key(&(grantee.clone(), Unterminated(id.clone())));
    role(id: &RoleId) = t::ROLES.key(id);
    role_version(id: &RoleId, version: u64) = t::ROLE_VERSIONS.key(&(id.clone(), version));
    profile(user: &UserId) = t::PROFILES.key(user);
    scores(user: &UserId) = t::SCORES.key(user);
    floor(party: &Party) = t::FLOORS.key(party);
    certificate(name: CertificateKey) = t::CERTIFICATES.key(&name);
    session(handle: &Hash) = t::SESSIONS.key(handle);
    credential(user: &UserId) = t::CREDENTIALS.key(user);
    signing_key(user: &UserId) = t::SIGNING_KEYS.key(user);
    disclosure_case(id: RecordId) = t::DISCLOSURE_CASES.key(&id);
    sessions_of(user: &UserId) = t::SESSIONS_BY_USER.prefix(&(user.clone(),));
    session_of(user: &UserId, handle: &Hash) = t::SESSIONS_BY_USER.key(&(user.clone(), *handle));
    shown(holder: &Holder, way: Way) = t::SHOWN.key(&(holder.clone(), way));
    table(name: TableName) = t::REFERENCE.key(&name);
    table_version(name: TableName, version: u64) = t::REFERENCE_VERSIONS.key(&(name, version));
    policy_bundle_of(version: u64) = t::POLICY_BUNDLE_VERSIONS.key(&version);
}

macro_rules! decoders {
    ($($name:ident($key:ident) -> $type:ty = $part:expr;)+) => {
        $(pub fn $name($key: &[u8]) -> Option<$type> { $part })+
    };
}

decoders! {
    entry_index(key) -> u64 = read_whole(key.get(5..)?);
    record_id(key) -> RecordId = t::RECORDS.parse(key).map(|(_, Slotted(id))| id);
    token_record(key) -> (Dataset, RecordId) = t::TOKENS.parse(key).map(|(_, dataset, id)| (dataset, id));
    timed_place(key) -> Timed = t::TIMED.parse(key).map(|(_, timed)| timed);
    timed_request(key) -> (UnixMillis, RequestId) = t::REQUESTS_BY_TIME.parse(key).map(|(_, at, id)| (at, id));
    marked_record(key) -> RecordId = key.last_chunk().copied().map(RecordId);
    due(key) -> Due = t::DEADLINES.parse(key).map(|(at, dataset, id)| Due { at, dataset, id });
    linked_other(key) -> RecordId = t::LINKED.parse(key).map(|(_, other)| other);
    lane_of(key) -> Lane = Key::read(&mut key.get(1..)?);
    outbox_sequence(key) -> u64 = t::OUTBOX.parse(key).map(|(.., sequence)| sequence);
    lane_of_cursor(key) -> Lane = t::CURSORS.parse(key).map(|(to, from)| Lane { from, to });
    held_slot(key) -> SlotId = t::HELD.parse(key);
    feed_index(key) -> u64 = Key::read(&mut key.get(1..)?);
    leaf_index(key) -> u64 = t::LEAVES.parse(key);
    row_leaf(key) -> u64 = key.last_chunk().copied().map(u64::from_be_bytes);
    begun_session(key) -> (UnixMillis, SessionName) = t::SESSIONS_BEGUN.parse(key);
    changed_lookout(key) -> (u64, RecordId) = t::LOOKOUT_CHANGES.parse(key);
    session_handle(key) -> Hash = key.last_chunk().copied();
    stored_under(key) -> SlotId = t::of(key)?.stored_under(key);
    slot_of(key) -> SlotId = t::of(key)?.slot_of(key);
}

/// The memorandum in a key of [`memorandum_for`] this grantee.
pub fn memorandum_id(grantee: &Party, key: &[u8]) -> Option<MemorandumId> {
    read_whole(key.strip_prefix(memoranda_for(grantee).as_slice())?).map(|Unterminated(id)| id)
}

/// Whether a row's value has a checksum.
pub fn is_framed(key: &[u8]) -> bool {
    t::of(key).is_some_and(|table| table.framed)
}

/// The prefixes of the rows that are stored under a slot, in order.
pub fn of_slot(slot: SlotId) -> Vec<Vec<u8>> {
    let tables = t::ALL.iter().filter(|table| !(table.tag == POSTED && planted(KnownBug::SequencesStayBehind)));
    let mut prefixes: Vec<_> = tables.flat_map(|table| table.prefixes_of(slot)).collect();
    prefixes.sort();
    prefixes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::outbox::Destination;
    use proptest::prelude::*;

    #[test]
    fn an_override_is_keyed_under_its_record_and_is_checked_when_a_state_is_read() {
        let (id, override_id) = (RecordId([3; 16]), OverrideId([4; 16]));
        let key = override_of(Dataset::Tecs, id, override_id);
        assert!(key.starts_with(&overrides(Dataset::Tecs, id)) && key.ends_with(&override_id.0));
        assert_eq!(key.len(), 37);
        assert!(is_framed(&key));
    }

    /// The tree of a log from before the split by year is the tree of its first year.
    #[test]
    fn the_first_year_has_the_rows_that_the_whole_log_had() {
        let node = Node { level: 3, index: 5 };
        assert_eq!(tree_node(FIRST_YEAR, node), [0x41, 3, 0, 0, 0, 0, 0, 0, 0, 5]);
        assert_eq!(tree_node(2027, node)[..4], [0x4d, 0x07, 0xeb, 3]);
        assert!(shard(2027) < shard(2028) && is_framed(&shard(2027)) && is_framed(&closed(2027)));
        assert!(!is_framed(&tree_node(2027, node)));
    }

    #[test]
    fn rows_of_one_code_are_not_below_another_and_floors_alone_have_no_frame() {
        let (short, long) = (AgencyId::new("CB").expect("code"), AgencyId::new("CBP").expect("code"));
        let id = AgreementId::new("moa").expect("code");
        assert!(agreement(&short, &id).starts_with(&agreements(&short)));
        assert!(!agreement(&long, &id).starts_with(&agreements(&short)));
        let (party, memo) = (Party::Agency(long.clone()), MemorandumId::new("m-1").expect("code"));
        assert_eq!(memorandum_id(&party, &memorandum_for(&party, &memo)), Some(memo.clone()));
        assert_eq!(memorandum_id(&Party::Agency(short), &memorandum_for(&party, &memo)), None);
        let (user, role_id) = (UserId::new("u-1").expect("code"), RoleId::new("r").expect("code"));
        let framed = [agency(&long), agreement(&long, &id), memorandum(&memo), role(&role_id)];
        assert!(framed.iter().all(|key| is_framed(key)));
        assert!(
            [role_version(&role_id, 1), profile(&user), scores(&user), credential(&user), CEREMONY.to_vec()]
                .iter()
                .all(|key| is_framed(key))
        );
        let of_user = super::shown(&Holder::Account(user.clone()), Way::Desk);
        assert!(is_framed(&of_user) && of_user != super::shown(&Holder::Account(user.clone()), Way::Lane));
        let bare = [memorandum_for(&party, &memo), floor(&party), certificate(CertificateKey::of("CN=x"))];
        assert!(bare.iter().all(|key| !is_framed(key)));
    }

    proptest! {
        #[test]
        fn keys_round_trip(id: [u8; 16], number: u64, at: u64, slot: u16) {
            let id_ = RecordId(id);
            prop_assert_eq!(record_id(&record(Dataset::Tecs, id_)), Some(id_));
            prop_assert_eq!(token_record(&token(Token(id), Dataset::Apis, id_)), Some((Dataset::Apis, id_)));
            let at_ = Timed { at: UnixMillis(at), dataset: Dataset::Bci, id: id_ };
            prop_assert_eq!(timed_place(&timed(Token(id), at_)), Some(at_));
            prop_assert!(timed(Token(id), at_).starts_with(&timed_with(Token(id))));
            prop_assert!(!is_framed(&timed(Token(id), at_)));
            prop_assert_eq!(entry_index(&entry(GroupId::Audit(3), number)), Some(number));
            let request = RequestId(id);
            prop_assert_eq!(
                timed_request(&request_by_time(SlotId(slot), UnixMillis(at), request)),
                Some((UnixMillis(at), request))
            );
            let due_ = Due { at: UnixMillis(at), dataset: Dataset::Bci, id: id_ };
            prop_assert_eq!(due(&deadline(due_.at, due_.dataset, due_.id)), Some(due_));
            let other = linked(id_, RecordId([7; 16]));
            prop_assert!(other.starts_with(&linked_with(id_)) && linked_other(&other) == Some(RecordId([7; 16])));
            let list = SourceList::new("ofac-sdn").expect("code");
            prop_assert_eq!(marked_record(&source_mark(&list, id_)), Some(id_));
            let lane = Lane { from: SlotId(slot), to: Destination::Group(GroupId::Audit(0)) };
            prop_assert_eq!(outbox_sequence(&outbox(lane, number)), Some(number));
            prop_assert_eq!(lane_of(&outbox(lane, number)), Some(lane));
            prop_assert_eq!((lane_of(&posted(lane)), lane_of_cursor(&cursor(lane))), (Some(lane), Some(lane)));
            prop_assert_eq!(feed_index(&feed(number, 1)), Some(number));
            prop_assert_eq!(leaf_index(&leaf(number)), Some(number));
        }

        #[test]
        fn keys_sort_in_numeric_order(a: u64, b: u64) {
            let deadline = |at| deadline(UnixMillis(at), Dataset::Tecs, RecordId([7; 16]));
            prop_assert_eq!(deadline(a).cmp(&deadline(b)), a.cmp(&b));
            let position = |at| Timed { at: UnixMillis(at), dataset: Dataset::Bci, id: RecordId([5; 16]) };
            prop_assert_eq!(timed(Token([1; 16]), position(a)).cmp(&timed(Token([1; 16]), position(b))), b.cmp(&a));
            prop_assert_eq!(position(a).order().cmp(&position(b).order()), b.cmp(&a));
            prop_assert_eq!(leaf(a).cmp(&leaf(b)), a.cmp(&b));
            prop_assert_eq!(entry(GroupId::Directory, a).cmp(&entry(GroupId::Directory, b)), a.cmp(&b));
        }
    }
}
