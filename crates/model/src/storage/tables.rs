//! Every table of a group's state. A retired tag is never reused; tags below 0x10 belong to the Raft log and the spools.

use std::marker::PhantomData;

use super::archive::RowKey;
use super::audit_index::{Bin, LeafSummaries, Postings};
use super::expiry::{ExpiryBuild, Filed};
use super::pointers::{Pointer, Purged, SlotProgress};
use super::proposals::{Proposal, ProposedUser};
use super::purges::{PurgeProgress, PurgeStage};
use super::rows::{Result, damaged};
use super::schema::Slot::{Addressed, AfterDataset, Copied, Group, Leading, Rebuilt};
use super::schema::{BodyRow, Encryption, Retention, Schema, declare};
use super::stay_index::StayIndex;
use super::table::Range;
use super::trust::{TrustHead, TrustItem};
use super::{HistoryRow, Opaque, Slotted, State, Table, Tallied, Unterminated, Value};
use crate::access::api_key::ApiKey;
use crate::access::budget::{BudgetsInForce, Holder, Shown, Way};
use crate::access::governance;
use crate::access::interface::{Interface, Received};
use crate::access::passkey::{PasskeyPolicy, Passkeys};
use crate::access::people::{
    Agency, Agreement, Ceremony, CertificateKey, Credential, Memorandum, Party, Profile, Role, Scores, Signatures,
    SigningKey,
};
use crate::access::policy_bundle::{PolicyBundle, ProposedBundle};
use crate::access::reference::Table as ReferenceTable;
use crate::access::reference::TableName;
use crate::access::reference::entry_rules::{EntryTable, PaperData};
use crate::access::reset::Resets;
use crate::access::session::Session;
use crate::access::team::{Consent, Team};
use crate::audit::archive::{Archive, Segment};
use crate::audit::circumstances::SessionName;
use crate::audit::disclosure::{Accounting, DisclosureCase};
use crate::audit::groups::AuditGroups;
use crate::audit::leaf::StoredLeaf;
use crate::audit::published::Published;
use crate::audit::sequences::Last;
use crate::audit::shard::Shard;
use crate::base::codec;
use crate::base::ids::{
    AgencyId, AgreementId, GroupId, ImportId, MemorandumId, NodeId, OverrideId, PortId, RecordId, RequestId, RoleId,
    SlotId, SourceList, Token, UserId,
};
use crate::base::time::UnixMillis;
use crate::cluster::info::{ClusterInfo, NodeInfo};
use crate::cluster::island::{Authorisation, Chain, Drill, Episode, Unjudged};
use crate::cluster::layout::{Layout, WatchMarks};
use crate::cluster::level::Level;
use crate::cluster::outbox::{Destination, Lane, Posted};
use crate::cluster::placement::Applied;
use crate::cluster::placement::repair::Repair;
use crate::cluster::recovery::Recovery;
use crate::cluster::scale::{Held, RemovedGroups, Scale, Split};
use crate::cluster::slots::SlotMap;
use crate::cluster::time::TimeRecord;
use crate::crypto::merkle::{Frontier, Hash, Node};
use crate::crypto::sealed::Sealed;
use crate::keys::body::Body;
use crate::keys::data_key::DataKey;
use crate::keys::retired::RetiredKey;
use crate::keys::root_register::RootRegister;
use crate::records::change_log::LoggedChange;
use crate::records::entry::{EntryId, StoredEntry, Usage};
use crate::records::feed::{Change, ChangeList};
use crate::records::image::StoredImage;
use crate::records::job::{Job, JobPart, PartId};
use crate::records::life::{Mailbox, PendingEdit};
use crate::records::record::{Dataset, RecordHeader, StoredRecord};
use crate::records::retention::{AccountRetention, Fence, Holds, ProposedTerm, Purge, Schedule, Tally, Tombstone};
use crate::records::source::ImportState;
use crate::records::source::limit::SourceGuard;
use crate::records::source::review::SourceReview;
use crate::records::source::{JournalEntry, RunNumber, SourceState};
use crate::screening::calibration::ListSize;
use crate::screening::overrides::StoredOverride;
use crate::screening::policy::Policies;
use crate::storage::ledger::{LedgerEntry, TallyKey};
use crate::storage::outcome::Remembered;
use crate::storage::view::Timed;

declare! {
    /// The last applied log entry, with its membership and log time.
    [0x10] APPLIED: () => Opaque, Group, Plain, Always;

    // Records.
    /// The newest version of each record.
    [0x11] RECORDS: (Dataset, Slotted) => StoredRecord, AfterDataset, Rotated(version_body), WithRecord;
    /// Earlier versions, and a copy of the newest if it was written below feature level 10.
    [0x12] VERSIONS: (Dataset, Slotted, u64) => StoredRecord, AfterDataset, Rotated(version_body), WithRecord;
    /// From feature level 10. Derived from `TIMED` and `RECORDS` whenever a crossing is stored or deleted.
    [0xc7] HISTORY: Token => HistoryRow, Group, Mirrored, WithRecord;
    [0x19] OVERRIDES: (Dataset, Slotted, OverrideId) => StoredOverride, AfterDataset,
        Rotated(|StoredOverride { header: it, sealed }| vec![(Body::Override((it.dataset, it.lookout, it.id)), sealed)]),
        WithRecord;
    /// By lookout. From feature level 12.
    [0xeb] PENDING_EDITS: Slotted => PendingEdit, Leading,
        Rotated(|it| vec![(Body::Version((Dataset::Tecs, it.id, PendingEdit::BODY_VERSION)), it.proposal.sealed)]),
        WithRecord;
    /// The first person's request for a change that weakens a record and needs two people, by record and by what is to
    /// be changed. From feature level 15.
    [0xc8] FIRST_REQUESTS: (Slotted, Token) => Consent, Leading, Plain, UntilRestore;
    [0x1e] IMAGES: (Dataset, Slotted) => StoredImage, AfterDataset,
        Rotated(|it| vec![(Body::Image((it.dataset, it.id)), it.sealed)]), WithRecord;
    [0x13] TOKENS: (Token, Dataset, RecordId) => (), Rebuilt(token_keys), Plain, WithRecord;
    /// Records by token, newest first.
    [0x1c] TIMED: (Token, Timed) => (), Rebuilt(timed_keys), Plain, WithRecord;
    /// The slots in which every crossing has a tally token. A slot that moves here is checked again. From feature level
    /// 8.
    [0x9c] TALLIED: () => Tallied, Group, Plain, Always;
    /// The links of a record, and the ends of a link.
    [0x1d] LINKED: (Slotted, RecordId) => (), Leading, Plain, WithRecord;
    // A slot move's digest covers `Copied` rows in declaration order, so add new `Copied` tables after these three.
    /// The active records of a source, each with the import that named it last.
    [0x18] SOURCE_MARKS: (SourceList, RecordId) => ImportId, Copied(|it| source_keys(SOURCE_MARKS, it)), Plain, WithRecord;
    /// The latest change that an import made to a record.
    [0x80] JOURNAL: (SourceList, RecordId) => JournalEntry, Copied(|it| source_keys(JOURNAL, it)), Plain, WithRecord;
    [0x1a] DEADLINES: (UnixMillis, Dataset, RecordId) => (), Copied(deadline_keys), Plain, WithRecord;
    [0x1b] MAILBOXES: UserId => Mailbox, Group, Plain, Pruned;
    /// Outcomes of recent requests, for retries.
    [0x14] REQUESTS: (SlotId, RequestId) => Remembered, Leading, Plain, Pruned;
    [0x15] REQUESTS_BY_TIME: (SlotId, UnixMillis, RequestId) => (), Leading, Plain, Pruned;

    // The change log. From feature level 9.
    /// The sequence number of a slot's newest change.
    [0xb8] CHANGE_HEADS: SlotId => u64, Leading, Plain, Always;
    [0xb9] CHANGES: (SlotId, u16) => LoggedChange, Leading, Plain, Pruned;

    // Sources and search.
    [0x17] IMPORTS: SourceList => ImportState, Group, Plain, Always;
    [0x7e] SOURCES: (AgencyId, SourceList) => SourceState, Group, Plain, Always;
    /// This table and the next exist from feature level 15.
    [0xc1] SOURCE_GUARDS: (AgencyId, SourceList) => SourceGuard, Group, Plain, Always;
    [0xca] SOURCE_REVIEWS: (AgencyId, SourceList) => SourceReview, Group, Plain, Always;
    /// The run under which a source's changes are journalled.
    [0x7f] IMPORT_RUNS: SourceList => RunNumber, Group, Plain, Always;
    /// By log index, the version of a lookout that the entry made. From feature level 2.
    [0x1f] LOOKOUT_CHANGES: (u64, RecordId) => u64, Group, Plain, Always;
    /// The same for an entry that made several. From feature level 14.
    [0x34] LOOKOUT_CHANGE_LISTS: u64 => ChangeList, Group, Plain, Always;
    /// Changes for the search index, by log index and position in the entry. From feature level 14 a row may hold a
    /// `ChangeList` instead, so read it with `State::feed`.
    [0x30] FEED: (u64, u32) => Change, Group, Plain, Pruned;
    /// The log index up to which this replica has trimmed the feed. Not replicated.
    [0x31] FEED_TRIMMED: () => u64, Group, Plain, Always;
    /// From feature level 5.
    [0x52, 0x01] LIST_SIZE: () => ListSize, Group, Plain, Always;
    [0x52] POLICIES: () => Policies, Group, Plain, Always;
    [0x53] POLICY_VERSIONS: u64 => Policies, Group, Plain, Always;
    [0x7c] REFERENCE: TableName => ReferenceTable, Group, Plain, Always;
    [0x7d] REFERENCE_VERSIONS: (TableName, u64) => ReferenceTable, Group, Plain, Always;
    /// From feature level 15, as are the next two.
    [0x9d] PAPER_DATA: () => PaperData, Group, Plain, Always;
    [0x9e] ENTRY_RULES: () => EntryTable, Group, Plain, Always;
    [0x9f] ENTRY_RULE_VERSIONS: u64 => EntryTable, Group, Plain, Always;
    /// From feature level 15.
    [0x9b] STAY_INDEX: () => StayIndex, Group, Plain, UntilRestore;

    // Messages between groups. The group that posted a message delivers it, even after its slot has moved.
    [0x20] OUTBOX: (SlotId, Destination, u64) => Posted, Group, Monthly, Pruned;
    /// The last sequence number sent.
    [0x21] POSTED: Lane => u64, Leading, Plain, Always;
    /// The last sequence number received.
    [0x22] CURSORS: (Destination, SlotId) => u64, Addressed, Plain, Always;

    // The audit log.
    [0x40] LEAVES: u64 => StoredLeaf, Group, Monthly, WithAudit;
    [0x41] FIRST_YEAR_TREE: Node => Hash, Group, Plain, WithAudit;
    /// The Merkle trees of later years.
    [0x4d] TREES: (u16, Node) => Hash, Group, Plain, WithAudit;
    [0x42] FRONTIER: () => Frontier, Group, Plain, Always;
    /// Leaf indexes by the receipt of an island's answer, and below feature level 14 by leaf hash.
    [0x43] LEAF_BY_HASH: Hash => u64, Group, Plain, WithAudit;
    [0x44] PUBLISHED: () => Published, Group, Plain, UntilRestore;
    [0x45] SESSION_SEQUENCES: SessionName => Last, Group, Plain, Pruned;
    [0x46] PORT_SEQUENCES: String => Last, Group, Plain, Always;
    [0x47] SESSIONS_BEGUN: (UnixMillis, SessionName) => (), Group, Plain, Pruned;
    [0x48] LEAVES_BY_USER: (String, u64) => (), Group, Plain, WithAudit;
    [0x49] LEAVES_BY_PORT: (String, u64) => (), Group, Plain, WithAudit;
    [0x4a] LEAVES_BY_SESSION: (SessionName, u64) => (), Group, Plain, WithAudit;
    [0x4b] LEAVES_BY_CHANGE: (RecordId, u64) => (), Group, Plain, WithAudit;
    [0x4c] LEAVES_BY_TOKEN: (Token, u64) => (), Group, Plain, WithAudit;
    /// From feature level 14, this and `POSTINGS` replace the five tables above and the lowest levels of the trees.
    [0xf4] LEAF_SUMMARIES: u64 => LeafSummaries, Group, Plain, WithAudit;
    [0xf5] POSTINGS: (Bin, u64) => Postings, Group, Plain, WithAudit;
    /// By year. Empty while the log has only its first year.
    [0x4e] SHARDS: u16 => Shard, Group, Plain, WithAudit;
    [0x4f] CLOSED_YEARS: u16 => Published, Group, Plain, UntilRestore;
    /// From feature level 11.
    [0xdd] ARCHIVE: () => Archive, Group, Plain, WithAudit;
    /// The manifest of the archive, by year and the last key of a segment.
    [0xde] SEGMENTS: (u16, RowKey) => Segment, Group, Plain, WithAudit;

    // The cluster.
    [0x16] SLOT_MAP: () => SlotMap, Group, Plain, Always;
    [0x50] CLUSTER: () => ClusterInfo, Group, Plain, Always;
    [0x51] NODES: NodeId => NodeInfo, Group, Plain, Always;
    [0x54] DATA_KEYS: u32 => DataKey, Group, Rotated(|it| vec![(Body::DataKey((it.id, it.bucket)), it.wrapped)]), Always;
    [0x55] ROOT_REGISTER: () => RootRegister, Group, Plain, Always;
    [0x58] PLACEMENT: () => Applied, Group, Plain, UntilRestore;
    /// From feature level 13.
    [0x33] REPAIR: () => Repair, Group, Plain, UntilRestore;
    /// Absent at level 1.
    [0x5c] LEVEL: () => Level, Group, Plain, Always;
    /// A records group's state for a slot. Absent until the slot first moves.
    [0x5d] HELD: SlotId => Held, Group, Plain, Always;
    [0x5e] SCALE: () => Scale, Group, Plain, Always;
    [0x5f] AUDIT_GROUPS: () => AuditGroups, Group, Plain, Always;

    // Partial replication. From feature level 11.
    [0xd3] LAYOUT: () => Layout, Group, Plain, UntilRestore;
    [0xd4] WATCH_MARKS: () => WatchMarks, Group, Plain, UntilRestore;
    /// The log index from which the group feeds mirrors.
    [0xd5] MIRRORED: () => u64, Group, Plain, UntilRestore;
    /// The number of audit groups that share the change events of a records group. Absent: 1.
    [0xdb] HOME_LOGS: () => u64, Group, Plain, UntilRestore;
    /// A log index above which this copy has no change to the watch set. Not replicated.
    [0x32] WATCH_HEAD: () => u64, Group, Plain, UntilRestore;
    /// After a restore, an unfinished split goes on as an ordinary move.
    [0xe4] SPLIT: () => Split, Group, Plain, UntilRestore;
    [0xe5] REMOVED_GROUPS: () => RemovedGroups, Group, Plain, Always;
    /// How many entries of another group's retention ledger were appended to this one's.
    [0xe6] CARRIED: GroupId => u64, Group, Plain, UntilRestore;

    // Ports. From feature level 14.
    /// Copies of sessions, by station. Only in a sharded cluster.
    [0xe7] STATION_SESSIONS: (PortId, Hash) => Session, Group, Plain, UntilRestore;
    /// Copies of the lane quotas of the users who have a session at a station.
    [0xea] STATION_QUOTAS: (PortId, UserId) => Shown, Group, Plain, UntilRestore;
    /// In `records-0`, the `LOOKOUT_CHANGES` of removed groups.
    [0xec] REMOVED_CHANGES: (GroupId, u64, RecordId) => u64, Group, Plain, Always;
    /// Keyed by a removed group and a group that held slots at the time of the removal. The value is the log index at
    /// which the second group last adopted a slot.
    [0xed] REMOVED_TO: (GroupId, GroupId) => u64, Group, Plain, Always;

    // The recovery of groups. From feature level 13.
    [0x3b] RECOVERIES: GroupId => Recovery, Group, Plain, UntilRestore;
    /// The log index that a group must have reached for its messages to be taken.
    [0x3c] SENDER_FLOORS: GroupId => u64, Group, Plain, UntilRestore;

    // Islands.
    [0x56] AUTHORISATIONS: PortId => Authorisation, Group, Plain, Always;
    [0x57] DRILL: () => Drill, Group, Plain, UntilRestore;
    [0x59] CHAINS: NodeId => Chain, Group, Plain, Always;
    [0x5a] EPISODES: (NodeId, u64) => Episode, Group, Plain, WithAudit;
    /// Answers that await their recheck, by leaf index.
    [0x5b] UNJUDGED: u64 => Unjudged, Group, Plain, Pruned;
    /// The leaves of offline decisions whose records are still to be written. From feature level 8.
    [0x98] UNDELIVERED: u64 => (), Group, Plain, Pruned;
    /// By leaf index, the log time at which a node from before a restore uploaded an answer. From feature level 13.
    [0x3d] RESTORED_ANSWERS: u64 => u64, Group, Plain, Always;

    // Accounts and access.
    [0x60] AGENCIES: AgencyId => Agency, Group, Plain, Always;
    [0x61] AGREEMENTS: (AgencyId, AgreementId) => Agreement, Group, Plain, Always;
    [0x62] MEMORANDA: MemorandumId => Memorandum, Group, Plain, Always;
    [0x63] MEMORANDA_BY_GRANTEE: (Party, Unterminated<MemorandumId>) => (), Group, Plain, Always;
    [0x64] ROLES: RoleId => Role, Group, Plain, Always;
    [0x65] ROLE_VERSIONS: (RoleId, u64) => Role, Group, Plain, Always;
    [0x66] PROFILES: UserId => Profile, Group, Rotated(|it| vec![(Body::Account(it.user), it.personal)]), Always;
    [0x67] SCORES: UserId => Scores, Group, Plain, Pruned;
    /// Revocation floors: the lowest privilege epoch of a user or agency that a group accepts. A restore keeps them
    /// only in the directory, because another group's floor could be above an older directory's epoch and refuse every
    /// write.
    [0x68] FLOORS: Party => u64, Group, Plain, InDirectory;
    [0x69] CERTIFICATES: CertificateKey => UserId, Group, Plain, Always;
    [0x6a] CEREMONY: () => Ceremony, Group, Plain, Always;
    [0x6d] POLICY_BUNDLE: () => PolicyBundle, Group, Plain, Always;
    [0x6e] POLICY_BUNDLE_VERSIONS: u64 => PolicyBundle, Group, Plain, Always;
    [0x6f] PROPOSED_BUNDLE: () => ProposedBundle, Group, Plain, Pruned;
    /// By the SHA-256 of the session handle.
    [0x70] SESSIONS: Hash => Session, Group, Plain, UntilRestore;
    [0x71] SESSIONS_BY_USER: (UserId, Hash) => (), Group, Plain, UntilRestore;
    [0x72] CREDENTIALS: UserId => Credential, Group, Rotated(factors), Always;
    /// From feature level 15.
    [0xc6] RESETS: UserId => Resets, Group, Plain, Always;
    [0xc2] PASSKEYS: UserId => Passkeys, Group, Plain, Always;
    /// From feature level 15. Absent: passkeys are optional.
    [0xc3] PASSKEY_POLICY: () => PasskeyPolicy, Group, Plain, Always;
    [0x74] DISCLOSURE_CASES: RecordId => DisclosureCase, Group,
        Rotated(|it| vec![(Body::DisclosureCase(it.id), it.text)]), Always;
    [0x75] ACCOUNTING: () => Accounting, Group, Plain, Always;
    /// Use of the daily record quotas.
    [0x78] SHOWN: (Holder, Way) => Shown, Group, Plain, Pruned;
    [0x79] BUDGETS: () => BudgetsInForce, Group, Plain, Always;
    [0x7a] SIGNING_KEYS: UserId => SigningKey, Group, Plain, Always;
    [0x7b] SIGNATURES: () => Signatures, Group, Plain, Always;
    /// By the SHA-256 of the key.
    [0x81] API_KEYS: Hash => ApiKey, Group, Plain, Always;
    /// By section, agency and name.
    [0x90] REGISTER: (u16, String, String) => governance::Entry, Group, Plain, Always;
    [0x91] PERSONNEL: UserId => governance::PersonnelFile, Group, Plain, Always;
    /// By the version of the account that the entry made.
    [0x92] PERSONNEL_HISTORY: (UserId, u64) => governance::FileEntry, Group, Plain, Always;
    /// From feature level 13.
    [0x93] TEAM: () => Team, Group, Plain, Always;
    /// By the subject of a change that takes two people.
    [0x94] CONSENTS: RecordId => Consent, Group, Plain, UntilRestore;

    // Proposals. From feature level 13. A restore must not revive one that was withdrawn.
    [0x95] PROPOSALS: RecordId => Proposal, Group, Monthly, UntilRestore;
    /// By expiry, id and proposer. The value is 1 once the proposal is closed.
    [0x96] PROPOSAL_INDEX: (UnixMillis, RecordId, UserId) => u64, Group, Plain, UntilRestore;
    /// Its tag is below that of `PROFILES`, so that key rotation cannot miss a ciphertext that an approval moves there.
    [0x3e] PROPOSED_USERS: UserId => ProposedUser, Group,
        Rotated(|it| Vec::from_iter(it.personal.map(|sealed| (Body::Account(it.user), sealed)))), UntilRestore;

    // The trust store. From feature level 14.
    [0xf6] TRUST_HEAD: () => TrustHead, Group, Plain, Always;
    /// By the SHA-256 of the DER.
    [0xf7] TRUST_ITEMS: Hash => TrustItem, Group, Plain, Always;

    /// From feature level 15. A restore may drop it, because whoever signs the restore plan has checked the time.
    [0xc0] TIME: () => TimeRecord, Group, Plain, UntilRestore;

    // Partner interfaces.
    [0xb2] INTERFACES: String => Interface, Group, Plain, Always;
    [0xb3] INTERFACE_VERSIONS: (String, u64) => Interface, Group, Plain, Always;
    [0xb4] RECEIVED: Slotted => Received, Leading, Plain, Always;

    // Retention.
    [0x84] LEGAL_HOLDS: Slotted => Holds, Leading, Plain, Always;
    [0x85] TOMBSTONES: Slotted => Tombstone, Leading, Plain, Always;
    [0xa0] ACCOUNT_RETENTION: UserId => AccountRetention, Group, Plain, Always;
    [0x86] SCHEDULES: u64 => Schedule, Group, Plain, Always;
    [0x87] PROPOSED_TERM: () => ProposedTerm, Group, Plain, UntilRestore;
    [0x88] PURGES: u64 => Purge, Group, Plain, Always;
    [0x89] PURGE_TALLIES: TallyKey => Tally, Group, Plain, Always;
    [0x8a] RETIRED_KEYS: u32 => RetiredKey, Group, Plain, Always;
    [0x8b] FENCE: () => Fence, Group, Plain, UntilRestore;
    [0x8c] LEDGER: u64 => LedgerEntry, Group, Plain, Always;

    // Purges by group. From feature level 13.
    [0x23] EXPIRY: Filed => (), Leading, Plain, WithRecord;
    [0x24] EXPIRY_BUILD: () => ExpiryBuild, Group, Plain, UntilRestore;
    /// In the directory, by the number of a running purge.
    [0x25] PURGE_STAGES: u64 => PurgeStage, Group, Plain, UntilRestore;
    /// In a records group, by the number of a track.
    [0x26] PURGE_PROGRESS: u16 => PurgeProgress, Group, Plain, UntilRestore;
    /// The log index of the last deletion that this replica's files may not show yet. Not replicated.
    [0x27] UNSCRUBBED: (Dataset, SlotId) => u64, Group, Plain, Pruned;
    /// The log index at which the last purge that deleted something was closed.
    [0x28] SCRUB_ORDER: () => u64, Group, Plain, Always;

    // Pointers. From feature level 14. Restored groups are of different times, so a restore builds them again.
    /// The value is its `Traits`.
    [0x29] POINTERS: Pointer => u64, AfterDataset, Plain, UntilRestore;
    [0x2a] POINTER_PROGRESS: SlotId => SlotProgress, Leading, Plain, UntilRestore;
    /// By the purged record and the time at which it was made.
    [0x2b] PURGED_POINTERS: (Dataset, Slotted, UnixMillis) => Purged, AfterDataset, Plain, UntilRestore;

    // Working state.
    [0xac] ENTRIES: EntryId => StoredEntry, Leading, Rotated(|it| vec![(Body::Entry(it.id), it.sealed)]), Pruned;
    [0xad] COLLECTIONS: Slotted => Usage, Leading, Plain, Pruned;
    [0xae] ENTRY_EXPIRIES: (SlotId, UnixMillis, EntryId) => (), Leading, Plain, Pruned;
    /// The last version that was given to an entry of the slot.
    [0xaf] ENTRY_VERSIONS: SlotId => u64, Leading, Plain, Always;

    // Batch jobs, by owner and job.
    [0x82] JOBS: (Slotted, RecordId) => Job, Leading, Plain, Pruned;
    [0x83] JOB_PARTS: PartId => JobPart, Leading, Rotated(|it| vec![(Body::JobPart(it.id), it.sealed)]), Pruned;
}

fn version_body(StoredRecord { header, sealed }: StoredRecord) -> Vec<(Body, Sealed)> {
    vec![(Body::Version((header.dataset, header.id, header.version)), sealed)]
}

pub(super) fn token_keys(record: &RecordHeader) -> Vec<Vec<u8>> {
    let tokens = record.indexed_tokens().iter().filter(|_| Timed::of(record).is_none());
    tokens.map(|token| TOKENS.key(&(*token, record.dataset, record.id))).collect()
}

fn timed_keys(record: &RecordHeader) -> Vec<Vec<u8>> {
    record.indexed_tokens().iter().filter_map(|token| Some(TIMED.key(&(*token, Timed::of(record)?)))).collect()
}

fn source_keys<V: Value>(table: Table<(SourceList, RecordId), V>, record: &RecordHeader) -> Vec<Vec<u8>> {
    record.source.iter().map(|source| table.key(&(source.list.clone(), record.id))).collect()
}

fn deadline_keys(record: &RecordHeader) -> Vec<Vec<u8>> {
    record.life.deadlines().into_iter().map(|at| DEADLINES.key(&(at, record.dataset, record.id))).collect()
}

fn factors(Credential { user, factors, .. }: Credential) -> Vec<(Body, Sealed)> {
    factors.map_or_else(Vec::new, |it| vec![(Body::Password(user.clone()), it.password), (Body::Codes(user), it.codes)])
}

/// The tags of the tables that a restore empties in a group.
pub fn dropped_by_restore(group: GroupId) -> impl Iterator<Item = &'static [u8]> {
    let is_dropped = move |table: &&Schema| match table.retention {
        Retention::UntilRestore => true,
        Retention::InDirectory => group != GroupId::Directory,
        Retention::Always | Retention::WithRecord | Retention::WithAudit | Retention::Pruned => false,
    };
    ALL.iter().filter(is_dropped).map(|table| table.tag)
}

/// Verifies the checksum of every row.
pub fn verify(state: &State<'_>) -> Result<()> {
    let all = Range { state, from: APPLIED.tag.to_vec(), to: vec![0xff], reversed: false };
    all.visit(&mut |key, value| verify_row(key, value).map(|()| true))
}

/// Verifies the checksum of a row, if its table has checksums.
pub(super) fn verify_row(key: &[u8], value: &[u8]) -> Result<()> {
    match of(key).is_some_and(|table| table.framed) {
        true => codec::check(value).map_err(|error| damaged(key, error)),
        false => Ok(()),
    }
}
