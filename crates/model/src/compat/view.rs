//! The released way to read a group's state, with a method for each table. Rules call it through `handles`.

use crate::access::reference::{Table, TableName};
use crate::audit::circumstances::SessionName;
use crate::audit::groups::AuditGroups;
use crate::audit::published::Published;
use crate::audit::sequences::{Last, Scope};
use crate::audit::shard::Shards;
use crate::base::ids::{ImportId, NodeId, PortId, RecordId, RequestId, SlotId, SourceList, UserId};
use crate::base::time::UnixMillis;
use crate::cluster::info::ClusterInfo;
use crate::cluster::island::{Authorisation, Chain, Drill, Episode, Unjudged};
use crate::cluster::level::Level;
use crate::cluster::outbox::Lane;
use crate::cluster::placement::Applied;
use crate::cluster::scale::{Held, Row, Scale};
use crate::cluster::slots::SlotMap;
use crate::compat::people_view::PeopleView;
use crate::crypto::merkle::{Frontier, Hash, Node};
use crate::keys::data_key::DataKey;
use crate::keys::root_register::RootRegister;
use crate::records::image::StoredImage;
use crate::records::life::Mailbox;
use crate::records::record::{Dataset, StoredRecord};
use crate::records::source::ImportState;
use crate::screening::overrides::StoredOverride;
use crate::screening::policy::Policies;
use crate::storage::outcome::Remembered;
use crate::storage::view::Read;
use crate::storage::{MemoryRows, State};

/// The state of one group before the log entry that is being applied, including what earlier entries of the same batch
/// wrote.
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
    /// The ids of a record's links or, if `id` is a link, of the records that it connects, in order of id.
    fn linked(&self, id: RecordId, limit: usize) -> Read<Vec<RecordId>>;
    /// The stored outcome of a request, with which a retry is answered.
    fn request(&self, slot: SlotId, request: RequestId) -> Read<Option<Remembered>>;
    /// The oldest remembered requests of a slot, recorded before a time.
    fn requests_before(&self, slot: SlotId, before: UnixMillis, limit: usize) -> Read<Vec<(UnixMillis, RequestId)>>;
    /// The assignment of slots to groups that the cluster started with.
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
    /// The sequence number of the last message posted to a lane, which is a message queue between groups.
    fn posted(&self, lane: Lane) -> Read<u64>;
    /// The sequence number of the last message received from a queue.
    fn cursor(&self, lane: Lane) -> Read<u64>;
    /// The sequence numbers of a queue that are still in the outbox, up to and including `up_to`, oldest first.
    fn outbox(&self, lane: Lane, up_to: u64, limit: usize) -> Read<Vec<u64>>;
    /// The right edge of the tree of the audit log's newest year.
    fn frontier(&self) -> Read<Frontier>;
    /// The years of the audit log.
    fn shards(&self) -> Read<Shards>;
    /// The hash of a complete subtree of a year's tree.
    fn tree_node(&self, year: u16, node: Node) -> Read<Option<Hash>>;
    /// The sequence number of the last audit event of a session or port.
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
    /// The newest drill, an exercise in which nodes are deliberately disconnected.
    fn drill(&self) -> Read<Option<Drill>>;
    /// How much has been accepted of the hash chain of answers that a node gave as an island, cut off from the cluster.
    fn chain(&self, node: NodeId) -> Read<Option<Chain>>;
    /// One period in which a node was an island.
    fn episode(&self, node: NodeId, number: u64) -> Read<Option<Episode>>;
    /// Whether the audit log already has the island answer with this receipt.
    fn has_receipt(&self, receipt: &Hash) -> Read<bool>;
    /// The island answer at this index of the audit log, if it still awaits its recheck against the changes that the
    /// island missed.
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

/// What a decision may read about slots.
pub trait SlotView {
    /// The records groups that were added after founding, and the latest order to move slots.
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
