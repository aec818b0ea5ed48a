//! What a decision may read of its group's state, and what it may write: typed, so that the rules know no key layout.

use std::cmp::Reverse;

use crate::access::budget::{BudgetsInForce, Shown};
use crate::access::people::{
    Agency, Agreement, Ceremony, CertificateKey, Credential, Memorandum, Party, Profile, Role, Scores, Signatures,
    SigningKey,
};
use crate::access::policy_bundle::{PolicyBundle, ProposedBundle};
use crate::access::reference::{Table, TableName};
use crate::access::session::Session;
use crate::audit::circumstances::SessionName;
use crate::audit::disclosure::{Accounting, DisclosureCase};
use crate::audit::found_by::FoundBy;
use crate::audit::groups::AuditGroups;
use crate::audit::leaf::StoredLeaf;
use crate::audit::published::Published;
use crate::audit::sequences::{Last, Scope};
use crate::audit::shard::{Shard, Shards};
use crate::base::ids::{ImportId, NodeId, OverrideId, PortId, RecordId, RequestId, SlotId, SourceList, Token, UserId};
use crate::base::time::UnixMillis;
use crate::cluster::info::{ClusterInfo, NodeInfo};
use crate::cluster::island::{Authorisation, Chain, Drill, Episode, Unjudged};
use crate::cluster::level::Level;
use crate::cluster::outbox::{Lane, Posted};
use crate::cluster::placement::Applied;
use crate::cluster::scale::{Held, Row, Scale};
use crate::cluster::slots::SlotMap;
use crate::crypto::merkle::{Frontier, Hash, Node};
use crate::keys::data_key::DataKey;
use crate::keys::root_register::RootRegister;
use crate::records::feed::Change;
use crate::records::image::StoredImage;
use crate::records::life::Mailbox;
use crate::records::record::{Dataset, RecordHeader, StoredRecord};
use crate::records::source::ImportState;
use crate::screening::overrides::StoredOverride;
use crate::screening::policy::Policies;
use crate::storage::outcome::{Outcome, Remembered};
use crate::storage::people_view::PeopleView;
use crate::storage::{MemoryRows, RowChange, State, StorageError};

/// The state could not be read because of corruption or an I/O error. The replica stops; it never treats this as an
/// absent value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ViewError(pub String);

/// Turns a storage error into the error of a rule. Not a `From` impl, which would break type inference in existing callers.
pub fn unreadable(error: StorageError) -> ViewError {
    ViewError(error.to_string())
}

/// Result of a read.
pub type Read<T> = Result<T, ViewError>;

/// The state of one group as of the entry before, including what earlier entries of the same batch wrote.
pub trait View: PeopleView + SlotView {
    /// The newest version of a record.
    fn record(&self, dataset: Dataset, id: RecordId) -> Read<Option<StoredRecord>>;
    /// A version of a record.
    fn version(&self, dataset: Dataset, id: RecordId, version: u64) -> Read<Option<StoredRecord>>;
    /// The overrides of a record, in order of id.
    fn overrides(&self, dataset: Dataset, id: RecordId) -> Read<Vec<StoredOverride>>;
    /// The bytes of an image.
    fn image(&self, dataset: Dataset, id: RecordId) -> Read<Option<StoredImage>>;
    /// Whether a record has a deadline at exactly this time.
    fn deadline(&self, at: UnixMillis, dataset: Dataset, id: RecordId) -> Read<bool>;
    /// A user's mailbox.
    fn mailbox(&self, owner: &UserId) -> Read<Mailbox>;
    /// The links of a record, or the ends of a link, in order of id.
    fn linked(&self, id: RecordId, limit: usize) -> Read<Vec<RecordId>>;
    /// What is remembered of a request.
    fn request(&self, slot: SlotId, request: RequestId) -> Read<Option<Remembered>>;
    /// The oldest remembered requests of a slot, recorded before a time.
    fn requests_before(&self, slot: SlotId, before: UnixMillis, limit: usize) -> Read<Vec<(UnixMillis, RequestId)>>;
    /// The map that the cluster was founded with.
    fn slot_map(&self) -> Read<Option<SlotMap>>;
    /// The latest import of a source.
    fn import(&self, source: &SourceList) -> Read<Option<ImportState>>;
    /// Active records of a source after an id, with the import that saw them last.
    fn source_marks(
        &self,
        source: &SourceList,
        after: Option<RecordId>,
        limit: usize,
    ) -> Read<Vec<(RecordId, ImportId)>>;
    /// The last sequence posted in a lane.
    fn posted(&self, lane: Lane) -> Read<u64>;
    /// The last sequence received from a lane.
    fn cursor(&self, lane: Lane) -> Read<u64>;
    /// The sequence numbers of a queue that are still in the outbox, up to and including `up_to`, oldest first.
    fn outbox(&self, lane: Lane, up_to: u64, limit: usize) -> Read<Vec<u64>>;
    /// The right edge of the tree of the audit log's newest year.
    fn frontier(&self) -> Read<Frontier>;
    /// The years of the audit log.
    fn shards(&self) -> Read<Shards>;
    /// The hash of a complete subtree of a year's tree.
    fn tree_node(&self, year: u16, node: Node) -> Read<Option<Hash>>;
    /// The last number of an event within a session or port.
    fn sequence(&self, scope: &Scope) -> Read<Option<Last>>;
    /// The sessions whose first event was recorded before a time, oldest first.
    fn sessions_begun(&self, before: UnixMillis, limit: usize) -> Read<Vec<(UnixMillis, SessionName)>>;
    /// What is published of the audit log.
    fn published(&self) -> Read<Published>;
    /// The cluster's constants.
    fn cluster(&self) -> Read<Option<ClusterInfo>>;
    /// The matching policies in force.
    fn policies(&self) -> Read<Option<Policies>>;
    /// The data encryption keys, in order of id.
    fn data_keys(&self) -> Read<Vec<DataKey>>;
    /// A data encryption key.
    fn data_key(&self, id: u32) -> Read<Option<DataKey>>;
    /// The metadata about root keys.
    fn root_register(&self) -> Read<RootRegister>;
    /// The newest version of a reference table, if one was ever stored.
    fn table(&self, name: TableName) -> Read<Option<Table>>;
    /// The latest island authorisation of a port.
    fn authorisation(&self, port: &PortId) -> Read<Option<Authorisation>>;
    /// The newest drill.
    fn drill(&self) -> Read<Option<Drill>>;
    /// How much of a node's spool chain has been accepted.
    fn chain(&self, node: NodeId) -> Read<Option<Chain>>;
    /// One period in which a node was an island.
    fn episode(&self, node: NodeId, number: u64) -> Read<Option<Episode>>;
    /// Whether a leaf is found by the receipt of an island's answer.
    fn has_receipt(&self, receipt: &Hash) -> Read<bool>;
    /// The island's answer of a leaf, if it is still to be judged.
    fn unjudged(&self, index: u64) -> Read<Option<Unjudged>>;
    /// The placement that was applied last.
    fn placement(&self) -> Read<Option<Applied>>;
    /// The group's feature level.
    fn level(&self) -> Read<Level>;
    /// All tables, for `Table::get` and `Table::scan`. New tables are read this way and get no method here.
    fn state(&self) -> &State<'_> {
        MemoryRows::EMPTY
    }
}

/// A record's position in a newest-first index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Timed {
    /// When the record was made, by log time.
    pub at: UnixMillis,
    pub dataset: Dataset,
    pub id: RecordId,
}

impl Timed {
    /// The position of a record, if its kind is indexed by time.
    pub fn of(record: &RecordHeader) -> Option<Self> {
        record.kind.spec().newest_first.then_some(Self {
            at: record.created.at,
            dataset: record.dataset,
            id: record.id,
        })
    }

    /// The sort key.
    pub fn order(self) -> (Reverse<UnixMillis>, Dataset, RecordId) {
        (Reverse(self.at), self.dataset, self.id)
    }
}

/// One change of state. A decision's writes are stored in one batch with the applied index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Write {
    /// A new version: becomes the newest, and joins the record's history.
    PutRecord(StoredRecord),
    /// A version that is re-encrypted under a newer key and otherwise unchanged.
    PutResealed {
        record: StoredRecord,
        /// Whether it is the newest.
        newest: bool,
    },
    PutToken(Token, Dataset, RecordId),
    DeleteToken(Token, Dataset, RecordId),
    /// Adds a record to a token's newest-first index.
    PutTimed(Token, Timed),
    DeleteTimed(Token, Timed),
    PutOverride(StoredOverride),
    DeleteOverride(Dataset, RecordId, OverrideId),
    PutImage(StoredImage),
    PutDeadline(UnixMillis, Dataset, RecordId),
    DeleteDeadline(UnixMillis, Dataset, RecordId),
    PutMailbox(Mailbox),
    /// Indexes the second id under the first: a link under its end, or an end under its link.
    PutLinked(RecordId, RecordId),
    DeleteLinked(RecordId, RecordId),
    /// Search must look at the record again.
    Feed(Change),
    PutRequest(SlotId, RequestId, Remembered),
    DeleteRequest(SlotId, UnixMillis, RequestId),
    PutSlotMap(SlotMap),
    PutImport(SourceList, ImportState),
    PutSourceMark(SourceList, RecordId, ImportId),
    DeleteSourceMark(SourceList, RecordId),
    /// Puts a message into the outbox and moves its lane's sequence.
    Post(Posted),
    DeletePosted(Lane, u64),
    PutCursor(Lane, u64),
    PutLeaf(u64, StoredLeaf),
    /// Indexes a leaf under a lookup key.
    PutLeafRow(FoundBy, u64),
    PutTreeNode(u16, Node, Hash),
    PutFrontier(Frontier),
    PutShard(Shard),
    PutPublished(Published),
    /// A year's final publication state, stored when publication moves on to the next year.
    PutClosed(u16, Published),
    PutSequence(Scope, Last),
    /// The first event of a session was recorded.
    PutSessionBegun(UnixMillis, SessionName),
    /// Also deletes the session's counter, unless that has restarted.
    ForgetSession {
        begun: UnixMillis,
        session: SessionName,
        with_number: bool,
    },
    PutCluster(ClusterInfo),
    PutNode(NodeId, NodeInfo),
    /// The new current policies. Earlier versions are kept.
    PutPolicies(Policies),
    /// New, or wrapped by another root key.
    PutDataKey(DataKey),
    /// The newest version from now on; earlier versions stay.
    PutTable(Table),
    PutRootRegister(RootRegister),
    PutAgency(Agency),
    PutAgreement(Agreement),
    /// Also writes its index row for each grantee.
    PutMemorandum(Memorandum),
    /// The newest version from now on; earlier versions stay.
    PutRole(Role),
    PutProfile(Box<Profile>),
    /// An empty score deletes the row.
    PutScores(Scores),
    PutFloor(Party, u64),
    PutCertificate(CertificateKey, UserId),
    PutCeremony(Ceremony),
    /// Also writes its index row for the user.
    PutSession(Session),
    DeleteSession(UserId, Hash),
    PutCredential(Box<Credential>),
    PutSigningKey(SigningKey),
    PutSignatures(Signatures),
    /// The new current access policies. This clears the proposal, and keeps earlier versions.
    PutPolicyBundle(Box<PolicyBundle>),
    PutProposedBundle(Box<ProposedBundle>),
    PutDisclosureCase(DisclosureCase),
    PutAccounting(Accounting),
    /// An empty set deletes the row.
    PutShown(Shown),
    PutBudgets(Box<BudgetsInForce>),
    PutAuthorisation(Authorisation),
    PutDrill(Drill),
    PutChain(Chain),
    PutEpisode(Episode),
    /// Indexes a leaf by the receipt of an island's answer or, below feature level 14, by its hash.
    PutReceipt(Hash, u64),
    PutUnjudged(u64, Unjudged),
    DeleteUnjudged(u64),
    PutPlacement(Applied),
    PutLevel(Level),
    PutScale(Scale),
    PutAuditGroups(crate::audit::groups::AuditGroups),
    PutHeld(SlotId, Held),
    /// Stores a row of a moving slot under an unused key, with its record's index rows.
    PutRow(Row),
    /// Deletes such a row and its index rows, by key.
    DeleteRow(Vec<u8>),
    /// A row of any table. New tables are written this way and get no variant here.
    Table(RowChange),
}

/// What a command does: writes for the store, outcome for the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Effects {
    pub writes: Vec<Write>,
    pub outcome: Outcome,
}

/// What a decision may read about slots.
pub trait SlotView {
    /// How the cluster was grown.
    fn scale(&self) -> Read<Scale>;
    /// The audit groups that were added.
    fn audit_groups(&self) -> Read<AuditGroups>;
    /// The group's state for a slot. `None` if the slot never moved to or from it.
    fn held(&self, slot: SlotId) -> Read<Option<Held>>;
    /// The row of a slot under a key; None as well where the key is not that slot's.
    fn row(&self, slot: SlotId, key: &[u8]) -> Read<Option<Row>>;
    /// Whether a row is intact and belongs to this slot.
    fn is_row_of(&self, slot: SlotId, row: &Row) -> bool;
    /// Whether the group has any row of a slot.
    fn has_rows(&self, slot: SlotId) -> Read<bool>;
    /// Whether a message from a slot waits in the outbox.
    fn has_posted(&self, slot: SlotId) -> Read<bool>;
}
