//! A group's state in ordered maps, for tests of the rules.

use std::collections::{BTreeMap, BTreeSet};

use crate::audit::circumstances::SessionName;
use crate::audit::event::{EventDraft, EventHeader, EventKind};
use crate::audit::found_by::FoundBy;
use crate::audit::groups::AuditGroups;
use crate::audit::leaf::StoredLeaf;
use crate::audit::merkle::{Frontier, Hash, Node};
use crate::audit::published::Published;
use crate::audit::sequences::{Last, Scope as EventScope};
use crate::audit::shard::{Shard, Shards};
use crate::command::advance::AdvanceLookout;
use crate::command::cluster::ClusterInfo;
use crate::command::create::CreateRecord;
use crate::command::end_override::EndOverride;
use crate::command::import::{ImportBatch, ImportBegin, ImportState, ImportSweep};
use crate::command::people::testing::People;
use crate::command::record_override::RecordOverride;
use crate::command::removal::RequestRemoval;
use crate::command::remove::RemoveRecord;
use crate::command::sweep::{Due, SweepDeadlines};
use crate::command::update::UpdateRecord;
use crate::command::{Command, Outcome, Remembered};
use crate::data_key::DataKey;
use crate::decide::{Context, decide};
use crate::envelope::{Caller, Decision, Envelope};
use crate::error::RefusalCode;
use crate::ids::*;
use crate::image::StoredImage;
use crate::island::{Authorisation, Chain, Drill, Episode, Unjudged};
use crate::level::Level;
use crate::life::{Mailbox, Step};
use crate::lookout::SubjectKind;
use crate::outbox::{Destination, Lane, Message, Posted};
use crate::overrides::{OverrideDraft, StoredOverride};
use crate::people::{Epochs, Floor};
use crate::placement::Applied;
use crate::policy::Policies;
use crate::record::{AccessLevel, Dataset, Draft, RecordKind, Source, StoredRecord};
use crate::reference::{Table, TableName};
use crate::root_register::RootRegister;
use crate::scale::{Held, Row, Scale, SlotView};
use crate::seal::Sealed;
use crate::slots::SlotMap;
use crate::source::{JournalEntry, RunNumber, SourceState};
use crate::time::UnixMillis;
use crate::view::{Read, View, Write};

pub struct World {
    group: GroupId,
    pub time: UnixMillis,
    serial: u64,
    records: BTreeMap<RecordId, Vec<StoredRecord>>,
    overrides: BTreeMap<(RecordId, OverrideId), StoredOverride>,
    images: BTreeMap<RecordId, StoredImage>,
    pub deadlines: BTreeSet<(UnixMillis, RecordId)>,
    mailboxes: BTreeMap<UserId, Mailbox>,
    linked: BTreeSet<(RecordId, RecordId)>,
    requests: BTreeMap<(SlotId, RequestId), Remembered>,
    map: Option<SlotMap>,
    imports: BTreeMap<String, ImportState>,
    marks: BTreeMap<(String, RecordId), ImportId>,
    source: Option<SourceState>,
    run: Option<RunNumber>,
    journal: BTreeMap<RecordId, JournalEntry>,
    posted: BTreeMap<Lane, u64>,
    outbox: BTreeMap<(Lane, u64), Posted>,
    cursors: BTreeMap<Lane, u64>,
    leaves: BTreeMap<u64, StoredLeaf>,
    frontier: Frontier,
    shards: BTreeMap<u16, Shard>,
    nodes: BTreeMap<(u16, Node), Hash>,
    published: Published,
    closed: BTreeMap<u16, Published>,
    sequences: BTreeMap<EventScope, Last>,
    begun: BTreeSet<(UnixMillis, SessionName)>,
    rows: BTreeSet<(FoundBy, u64)>,
    timed: BTreeSet<(Token, RecordId)>,
    policies: Option<Policies>,
    data_keys: BTreeMap<u32, DataKey>,
    root_register: RootRegister,
    tables: BTreeMap<TableName, Table>,
    islands: Islands,
    placement: Option<Applied>,
    level: Level,
    scale: Scale,
    audit_groups: AuditGroups,
    pub cluster: Option<ClusterInfo>,
    pub people: People,
}

#[derive(Default)]
struct Islands {
    authorisations: BTreeMap<PortId, Authorisation>,
    drill: Option<Drill>,
    chains: BTreeMap<NodeId, Chain>,
    episodes: BTreeMap<(u64, u64), Episode>,
    receipts: BTreeSet<Hash>,
    unjudged: BTreeMap<u64, Unjudged>,
}

impl Default for World {
    fn default() -> Self {
        Self {
            group: GroupId::Records(0),
            time: UnixMillis(1_800_000_000_000),
            serial: 0,
            records: BTreeMap::new(),
            overrides: BTreeMap::new(),
            images: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            mailboxes: BTreeMap::new(),
            linked: BTreeSet::new(),
            requests: BTreeMap::new(),
            map: Some(SlotMap::even(1)),
            imports: BTreeMap::new(),
            marks: BTreeMap::new(),
            source: None,
            run: None,
            journal: BTreeMap::new(),
            posted: BTreeMap::new(),
            outbox: BTreeMap::new(),
            cursors: BTreeMap::new(),
            leaves: BTreeMap::new(),
            frontier: Frontier::default(),
            shards: BTreeMap::new(),
            nodes: BTreeMap::new(),
            published: Published::default(),
            closed: BTreeMap::new(),
            sequences: BTreeMap::new(),
            begun: BTreeSet::new(),
            rows: BTreeSet::new(),
            timed: BTreeSet::new(),
            policies: None,
            data_keys: BTreeMap::new(),
            root_register: RootRegister::default(),
            tables: BTreeMap::new(),
            islands: Islands::default(),
            placement: None,
            level: Level::NEWEST,
            scale: Scale::default(),
            audit_groups: AuditGroups::default(),
            cluster: None,
            people: People::default(),
        }
    }
}

/// It has no keys, and so no rows that could move.
impl SlotView for World {
    fn scale(&self) -> Read<Scale> {
        Ok(self.scale.clone())
    }
    fn audit_groups(&self) -> Read<AuditGroups> {
        Ok(self.audit_groups.clone())
    }
    fn held(&self, _: SlotId) -> Read<Option<Held>> {
        Ok(None)
    }
    fn row(&self, _: SlotId, _: &[u8]) -> Read<Option<Row>> {
        Ok(None)
    }
    fn is_row_of(&self, _: SlotId, _: &Row) -> bool {
        false
    }
    fn has_rows(&self, _: SlotId) -> Read<bool> {
        Ok(false)
    }
    fn has_posted(&self, _: SlotId) -> Read<bool> {
        Ok(false)
    }
}

impl View for World {
    fn record(&self, _: Dataset, id: RecordId) -> Read<Option<StoredRecord>> {
        Ok(self.records.get(&id).and_then(|versions| versions.last()).cloned())
    }
    fn version(&self, _: Dataset, id: RecordId, version: u64) -> Read<Option<StoredRecord>> {
        let all = self.records.get(&id).into_iter().flatten();
        Ok(all.clone().find(|record| record.header.version == version).cloned())
    }
    fn overrides(&self, _: Dataset, id: RecordId) -> Read<Vec<StoredOverride>> {
        Ok(self.overrides.values().filter(|found| found.header.lookout == id).cloned().collect())
    }
    fn image(&self, _: Dataset, id: RecordId) -> Read<Option<StoredImage>> {
        Ok(self.images.get(&id).cloned())
    }
    fn deadline(&self, at: UnixMillis, _: Dataset, id: RecordId) -> Read<bool> {
        Ok(self.deadlines.contains(&(at, id)))
    }
    fn mailbox(&self, owner: &UserId) -> Read<Mailbox> {
        Ok(self.mailboxes.get(owner).cloned().unwrap_or_else(|| Mailbox::empty(owner.clone())))
    }
    fn linked(&self, id: RecordId, limit: usize) -> Read<Vec<RecordId>> {
        Ok(self.linked.iter().filter(|(of, _)| *of == id).map(|(_, other)| *other).take(limit).collect())
    }
    fn request(&self, slot: SlotId, request: RequestId) -> Read<Option<Remembered>> {
        Ok(self.requests.get(&(slot, request)).cloned())
    }
    fn requests_before(&self, slot: SlotId, before: UnixMillis, limit: usize) -> Read<Vec<(UnixMillis, RequestId)>> {
        let all = self.requests.iter().filter(|((s, _), r)| *s == slot && r.at < before);
        Ok(all.map(|((_, id), r)| (r.at, *id)).take(limit).collect())
    }
    fn slot_map(&self) -> Read<Option<SlotMap>> {
        Ok(self.map.clone())
    }
    fn import(&self, source: &SourceList) -> Read<Option<ImportState>> {
        Ok(self.imports.get(source.as_str()).cloned())
    }
    fn source_marks(
        &self,
        source: &SourceList,
        after: Option<RecordId>,
        limit: usize,
    ) -> Read<Vec<(RecordId, ImportId)>> {
        let all = self
            .marks
            .iter()
            .filter(|((list, id), _)| list == source.as_str() && after.is_none_or(|after| *id > after));
        Ok(all.map(|((_, id), import)| (*id, *import)).take(limit).collect())
    }
    fn posted(&self, lane: Lane) -> Read<u64> {
        Ok(self.posted.get(&lane).copied().unwrap_or(0))
    }
    fn cursor(&self, lane: Lane) -> Read<u64> {
        Ok(self.cursors.get(&lane).copied().unwrap_or(0))
    }
    fn outbox(&self, lane: Lane, up_to: u64, limit: usize) -> Read<Vec<u64>> {
        Ok(self.outbox.range((lane, 0)..=(lane, up_to)).map(|((_, sequence), _)| *sequence).take(limit).collect())
    }
    fn frontier(&self) -> Read<Frontier> {
        Ok(self.frontier.clone())
    }
    fn shards(&self) -> Read<Shards> {
        Ok(Shards::new(self.shards.values().copied().collect(), self.frontier.size()))
    }
    fn tree_node(&self, year: u16, node: Node) -> Read<Option<Hash>> {
        Ok(self.nodes.get(&(year, node)).copied())
    }
    fn sequence(&self, scope: &EventScope) -> Read<Option<Last>> {
        Ok(self.sequences.get(scope).copied())
    }
    fn sessions_begun(&self, before: UnixMillis, limit: usize) -> Read<Vec<(UnixMillis, SessionName)>> {
        Ok(self.begun.iter().take_while(|(begun, _)| *begun < before).take(limit).copied().collect())
    }
    fn published(&self) -> Read<Published> {
        Ok(self.published.clone())
    }
    fn cluster(&self) -> Read<Option<ClusterInfo>> {
        Ok(self.cluster.clone())
    }
    fn policies(&self) -> Read<Option<Policies>> {
        Ok(self.policies.clone())
    }
    fn data_keys(&self) -> Read<Vec<DataKey>> {
        Ok(self.data_keys.values().cloned().collect())
    }
    fn data_key(&self, id: u32) -> Read<Option<DataKey>> {
        Ok(self.data_keys.get(&id).cloned())
    }
    fn root_register(&self) -> Read<RootRegister> {
        Ok(self.root_register.clone())
    }
    fn table(&self, name: TableName) -> Read<Option<Table>> {
        Ok(self.tables.get(&name).cloned())
    }
    fn authorisation(&self, port: &PortId) -> Read<Option<Authorisation>> {
        Ok(self.islands.authorisations.get(port).cloned())
    }
    fn drill(&self) -> Read<Option<Drill>> {
        Ok(self.islands.drill.clone())
    }
    fn chain(&self, node: NodeId) -> Read<Option<Chain>> {
        Ok(self.islands.chains.get(&node).cloned())
    }
    fn episode(&self, node: NodeId, number: u64) -> Read<Option<Episode>> {
        Ok(self.islands.episodes.get(&(node.0, number)).cloned())
    }
    fn has_receipt(&self, receipt: &Hash) -> Read<bool> {
        Ok(self.islands.receipts.contains(receipt))
    }
    fn unjudged(&self, index: u64) -> Read<Option<Unjudged>> {
        Ok(self.islands.unjudged.get(&index).copied())
    }
    fn source(&self, _: &AgencyId, _: &SourceList) -> Read<Option<SourceState>> {
        Ok(self.source.clone())
    }
    fn import_run(&self, _: &SourceList) -> Read<Option<RunNumber>> {
        Ok(self.run)
    }
    fn journal_entry(&self, _: &SourceList, id: RecordId) -> Read<Option<JournalEntry>> {
        Ok(self.journal.get(&id).copied())
    }
    fn level(&self) -> Read<Level> {
        Ok(self.level)
    }
    fn placement(&self) -> Read<Option<Applied>> {
        Ok(self.placement.clone())
    }
}

impl World {
    pub fn audit() -> Self {
        Self { group: GroupId::Audit(0), ..Self::default() }
    }

    /// One of several records groups, between which the slots are spread.
    pub fn records(number: u16, groups: u16) -> Self {
        Self { group: GroupId::Records(number), map: Some(SlotMap::even(groups)), ..Self::default() }
    }

    pub fn directory() -> Self {
        let cluster = ClusterInfo { cluster: ClusterId([1; 16]), records_groups: 2, audit_groups: 1 };
        Self { group: GroupId::Directory, cluster: Some(cluster), map: None, ..Self::default() }
    }

    pub fn apply(&mut self, envelope: &Envelope) -> Outcome {
        self.try_apply(envelope).expect("reads")
    }

    /// As a replica does, which may have to stop.
    pub fn try_apply(&mut self, envelope: &Envelope) -> Read<Outcome> {
        self.time.0 += 1;
        let context = Context { group: self.group, index: self.time.0, time: self.time };
        let effects = decide(self, context, envelope)?;
        for write in effects.writes {
            match write {
                Write::PutRecord(record) => self.records.entry(record.header.id).or_default().push(record),
                Write::PutResealed { record, .. } => {
                    let versions = self.records.entry(record.header.id).or_default();
                    let there = versions.iter_mut().find(|there| there.header.version == record.header.version);
                    *there.expect("a version") = record;
                }
                Write::PutOverride(put) => {
                    drop(self.overrides.insert((put.header.lookout, put.header.id), put));
                }
                Write::DeleteOverride(_, lookout, id) => drop(self.overrides.remove(&(lookout, id))),
                Write::PutImage(put) => drop(self.images.insert(put.id, put)),
                Write::PutDeadline(at, _, id) => drop(self.deadlines.insert((at, id))),
                Write::DeleteDeadline(at, _, id) => drop(self.deadlines.remove(&(at, id))),
                Write::PutMailbox(put) => drop(self.mailboxes.insert(put.owner.clone(), put)),
                Write::PutLinked(id, other) => drop(self.linked.insert((id, other))),
                Write::DeleteLinked(id, other) => drop(self.linked.remove(&(id, other))),
                Write::PutRequest(slot, id, remembered) => drop(self.requests.insert((slot, id), remembered)),
                Write::DeleteRequest(slot, _, id) => drop(self.requests.remove(&(slot, id))),
                Write::PutSlotMap(map) => self.map = Some(map),
                Write::PutImport(source, state) => drop(self.imports.insert(source.to_string(), state)),
                Write::PutSourceMark(source, id, import) => drop(self.marks.insert((source.to_string(), id), import)),
                Write::DeleteSourceMark(source, id) => drop(self.marks.remove(&(source.to_string(), id))),
                Write::PutSource(state) => self.source = Some(*state),
                Write::PutImportRun(_, run) => self.run = Some(run),
                Write::PutJournalEntry(_, id, entry) => drop(self.journal.insert(id, entry)),
                Write::DeleteJournalEntry(_, id) => drop(self.journal.remove(&id)),
                Write::Post(posted) => {
                    self.posted.insert(posted.lane, posted.sequence);
                    self.outbox.insert((posted.lane, posted.sequence), posted);
                }
                Write::DeletePosted(lane, sequence) => drop(self.outbox.remove(&(lane, sequence))),
                Write::PutCursor(lane, cursor) => drop(self.cursors.insert(lane, cursor)),
                Write::PutLeaf(index, leaf) => drop(self.leaves.insert(index, leaf)),
                Write::PutFrontier(frontier) => self.frontier = frontier,
                Write::PutShard(shard) => drop(self.shards.insert(shard.year, shard)),
                Write::PutTreeNode(year, node, hash) => drop(self.nodes.insert((year, node), hash)),
                Write::PutPublished(published) => self.published = published,
                Write::PutClosed(year, published) => drop(self.closed.insert(year, published)),
                Write::PutSequence(scope, last) => drop(self.sequences.insert(scope, last)),
                Write::PutSessionBegun(begun, session) => drop(self.begun.insert((begun, session))),
                Write::ForgetSession { begun, session, with_number } => {
                    self.begun.remove(&(begun, session));
                    if with_number {
                        self.sequences.remove(&EventScope::Session(session));
                    }
                }
                Write::PutToken(..) | Write::DeleteToken(..) | Write::Feed(_) => {}
                Write::PutTimed(token, timed) => drop(self.timed.insert((token, timed.id))),
                Write::DeleteTimed(token, timed) => drop(self.timed.remove(&(token, timed.id))),
                Write::PutTable(table) => drop(self.tables.insert(table.name, table)),
                Write::PutDataKey(key) => drop(self.data_keys.insert(key.id, key)),
                Write::PutRootRegister(register) => self.root_register = register,
                Write::PutPolicies(policies) => self.policies = Some(policies),
                Write::PutLeafRow(way, index) => drop(self.rows.insert((way, index))),
                Write::PutAuthorisation(it) => drop(self.islands.authorisations.insert(it.port.clone(), it)),
                Write::PutDrill(drill) => self.islands.drill = Some(drill),
                Write::PutChain(chain) => drop(self.islands.chains.insert(chain.node, chain)),
                Write::PutEpisode(it) => drop(self.islands.episodes.insert((it.node, it.number), it)),
                Write::PutReceipt(receipt, _) => drop(self.islands.receipts.insert(receipt)),
                Write::PutUnjudged(index, unjudged) => drop(self.islands.unjudged.insert(index, unjudged)),
                Write::DeleteUnjudged(index) => drop(self.islands.unjudged.remove(&index)),
                // No command reads it.
                Write::PutListSize(_) => {}
                Write::PutLevel(level) => self.level = level,
                Write::PutPlacement(applied) => self.placement = Some(applied),
                Write::PutScale(scale) => self.scale = scale,
                Write::PutAuditGroups(groups) => self.audit_groups = groups,
                Write::PutCluster(cluster) => self.cluster = Some(cluster),
                Write::PutNode(..) => {}
                Write::PutHeld(..) | Write::PutRow(_) | Write::DeleteRow(_) => panic!("rows are moved in raft's tests"),
                people @ (Write::PutAgency(_)
                | Write::PutAgreement(_)
                | Write::PutMemorandum(_)
                | Write::PutRole(_)
                | Write::PutProfile(_)
                | Write::PutScores(_)
                | Write::PutFloor(..)
                | Write::PutCertificate(..)
                | Write::PutCeremony(_)
                | Write::PutSession(_)
                | Write::DeleteSession(..)
                | Write::PutPolicyBundle(_)
                | Write::PutCredential(_)
                | Write::PutSigningKey(_)
                | Write::PutSignatures(_)
                | Write::PutProposedBundle(_)
                | Write::PutDisclosureCase(_)
                | Write::PutAccounting(_)
                | Write::PutShown(_)
                | Write::PutBudgets(_)) => self.people.write(people),
            }
        }
        Ok(effects.outcome)
    }

    pub fn outbox(&self) -> Vec<EventDraft> {
        let event = |posted: &Posted| match &posted.message {
            Message::Audit(event) => Some(event.clone()),
            Message::Floor(_) | Message::Link(_) => None,
        };
        self.outbox.values().filter_map(event).collect()
    }

    /// All that waits to be delivered.
    pub fn posts(&self) -> Vec<Posted> {
        self.outbox.values().cloned().collect()
    }

    /// The floors in the outbox, with where they go.
    pub fn floors(&self) -> Vec<(Destination, Floor)> {
        let floor = |posted: &Posted| match &posted.message {
            Message::Audit(_) | Message::Link(_) => None,
            Message::Floor(floor) => Some((posted.lane.to, floor.clone())),
        };
        self.outbox.values().filter_map(floor).collect()
    }

    /// How many sessions are numbered, and how many times of a first event are kept.
    pub fn forgotten(&self) -> (usize, usize) {
        let sessions = self.sequences.keys().filter(|scope| matches!(scope, EventScope::Session(_)));
        (sessions.count(), self.begun.len())
    }

    /// The indexes of the leaves that are found by something, in order.
    pub fn found(&self, way: &FoundBy) -> Vec<u64> {
        self.rows.range((way.clone(), 0)..=(way.clone(), u64::MAX)).map(|(_, index)| *index).collect()
    }

    /// The records that a token finds newest first, in order of id.
    pub fn timed(&self, token: Token) -> Vec<RecordId> {
        self.timed.iter().filter(|(found_by, _)| *found_by == token).map(|(_, id)| *id).collect()
    }

    /// What was published of a year when the next one was.
    pub fn closed(&self, year: u16) -> Option<Published> {
        self.closed.get(&year).cloned()
    }

    /// The leaves of the log, in order.
    pub fn log(&self) -> Vec<StoredLeaf> {
        self.leaves.values().cloned().collect()
    }

    pub fn leaves(&self) -> u64 {
        let size = self.shards().expect("reads").size();
        assert_eq!(size, self.leaves.len() as u64);
        size
    }

    pub fn history(&self, id: RecordId) -> Vec<u64> {
        self.records.get(&id).map(|versions| versions.iter().map(|r| r.header.version).collect()).unwrap_or_default()
    }

    pub fn envelope(&mut self, command: Command) -> Envelope {
        self.serial += 1;
        let mut random = [0; 16];
        random[8..].copy_from_slice(&self.serial.to_be_bytes());
        let request = RequestId::new(self.time, random);
        Envelope { request, caller: Some(caller()), decision: None, time: self.time, command, signature: None }
    }

    pub fn create(&mut self, level: u16, content: &str) -> Envelope {
        let mut envelope = self.envelope(Command::Tick(()));
        let mut draft = draft(RecordId::of_request(envelope.request), content);
        draft.level = AccessLevel::from_number(level).expect("level");
        envelope.command = Command::CreateRecord(CreateRecord { draft, event: event() });
        envelope
    }

    pub fn created(&mut self, content: &str) -> RecordId {
        let envelope = self.create(1, content);
        match self.apply(&envelope) {
            Outcome::Changed(changed) => changed.id,
            other => panic!("{other:?}"),
        }
    }

    pub fn update(&mut self, id: RecordId, expected_version: u64, content: &str) -> Envelope {
        let command = UpdateRecord { draft: draft(id, content), expected_version, event: event() };
        self.envelope(Command::UpdateRecord(command))
    }

    pub fn remove(&mut self, id: RecordId, expected: Option<u64>) -> Envelope {
        self.envelope(remove_command(id, expected))
    }

    pub fn ask_removal(&mut self, id: RecordId) -> Envelope {
        let command = RequestRemoval { dataset: Dataset::Tecs, id, expected_version: None, event: event() };
        self.envelope(Command::RequestRemoval(command))
    }

    /// One asks for it, and another completes it.
    pub fn removed_by_two(&mut self, id: RecordId) {
        let words = [self.ask_removal(id), asked_by("supervisor", self.remove(id, None))];
        words.iter().for_each(|word| assert!(matches!(self.apply(word), Outcome::Changed(_))));
    }

    pub fn advance(&mut self, id: RecordId, step: Step) -> Envelope {
        let command = AdvanceLookout {
            dataset: Dataset::Tecs,
            id,
            step,
            expected_version: None,
            by_the_operator: false,
            event: event(),
        };
        self.envelope(Command::AdvanceLookout(command))
    }

    /// What the leader's node proposes when deadlines have passed.
    pub fn sweep(&mut self) -> Envelope {
        let due = self.deadlines.iter().take_while(|(at, _)| *at <= self.time);
        let due = due.map(|(at, id)| Due { at: *at, dataset: Dataset::Tecs, id: *id }).collect();
        asked_by("cluster", self.envelope(Command::SweepDeadlines(SweepDeadlines { due, event: event() })))
    }

    pub fn record_override(&mut self, lookout: RecordId, seen_version: u64, valid_ms: u64) -> Envelope {
        let expires = UnixMillis(self.time.0 + valid_ms);
        let mut envelope = self.envelope(Command::Tick(()));
        let draft = OverrideDraft {
            id: OverrideId::of_request(envelope.request),
            dataset: Dataset::Tecs,
            lookout,
            expires,
            content: Token([7; 16]),
            sealed: sealed("override"),
        };
        envelope.command = Command::RecordOverride(RecordOverride { draft, seen_version, event: event() });
        envelope
    }

    pub fn end_override(&mut self, lookout: RecordId, id: OverrideId) -> Envelope {
        self.envelope(Command::EndOverride(EndOverride { dataset: Dataset::Tecs, lookout, id, event: event() }))
    }

    pub fn import_begin(&mut self, import: u8) -> Envelope {
        self.envelope(Command::ImportBegin(ImportBegin { source: list(), import: ImportId([import; 16]) }))
    }

    pub fn import_kept(&mut self, import: u8, references: &[&str]) -> Envelope {
        let mut envelope = self.import_batch(import, &[]);
        if let Command::ImportBatch(batch) = &mut envelope.command {
            batch.kept = references.iter().map(|reference| (Dataset::Tecs, source_id(reference))).collect();
        }
        envelope
    }

    pub fn import_batch(&mut self, import: u8, entries: &[(&str, &str)]) -> Envelope {
        let drafts = entries.iter().map(|(reference, content)| {
            let mut draft = draft(source_id(reference), content);
            draft.source = Some(Source { list: list(), reference: (*reference).to_string() });
            draft
        });
        let command = ImportBatch {
            source: list(),
            import: ImportId([import; 16]),
            drafts: drafts.collect(),
            seen: Vec::new(),
            kept: Vec::new(),
            event: event(),
        };
        self.envelope(Command::ImportBatch(command))
    }

    pub fn import_sweep(&mut self, import: u8, after: Option<RecordId>) -> Envelope {
        let command = ImportSweep {
            source: list(),
            import: ImportId([import; 16]),
            dataset: Dataset::Tecs,
            after,
            event: event(),
        };
        self.envelope(Command::ImportSweep(command))
    }
}

pub fn list() -> SourceList {
    SourceList::new("list").expect("code")
}

pub fn source_id(reference: &str) -> RecordId {
    RecordId::of_source("list", reference)
}

pub fn caller() -> Caller {
    Caller {
        user: UserId::new("officer").expect("code"),
        agency: AgencyId::new("CBP").expect("code"),
        port: PortId::new("2404").expect("code"),
        purpose: Purpose::new("test").expect("code"),
        node: NodeId(1),
    }
}

/// The same envelope of somebody else of the agency.
pub fn asked_by(user: &str, mut envelope: Envelope) -> Envelope {
    envelope.caller = Some(Caller { user: UserId::new(user).expect("code"), ..caller() });
    envelope
}

pub fn decision(made_at: UnixMillis) -> Decision {
    let epochs = Epochs::default();
    Decision { made_at, directory_index: 1, profile_version: 0, agreement_version: 0, policy_version: 0, epochs }
}

pub fn event() -> EventDraft {
    let header = EventHeader::new(EventKind::Create, RequestId([5; 16]), &caller(), UnixMillis(1));
    EventDraft { header, payload: sealed("payload"), tokens: Vec::new() }
}

pub fn posted(sequence: u64) -> Posted {
    let lane = Lane { from: SlotId(3), to: Destination::Group(GroupId::Audit(0)) };
    Posted { lane, sequence, message: Message::Audit(event()) }
}

pub fn system(command: Command) -> Envelope {
    let request = RequestId([0; 16]);
    Envelope { request, caller: None, decision: None, time: UnixMillis(0), command, signature: None }
}

pub fn remove_command(id: RecordId, expected_version: Option<u64>) -> Command {
    Command::RemoveRecord(RemoveRecord { dataset: Dataset::Tecs, id, expected_version, event: event() })
}

pub fn code(outcome: &Outcome) -> Option<RefusalCode> {
    match outcome {
        Outcome::Refused(refusal) => Some(refusal.code),
        _ => None,
    }
}

pub fn sealed(content: &str) -> Sealed {
    Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: content.as_bytes().to_vec() }
}

pub fn draft(id: RecordId, content: &str) -> Draft {
    let mut token = [0; 16];
    token[..content.len().min(16)].copy_from_slice(&content.as_bytes()[..content.len().min(16)]);
    Draft {
        id,
        kind: RecordKind::Lookout,
        subject: SubjectKind::Person,
        dataset: Dataset::Tecs,
        owner: AgencyId::new("CBP").expect("code"),
        level: AccessLevel::One,
        labels: Vec::new(),
        source: None,
        tokens: vec![Token(token)],
        content: Token(token),
        expires: None,
        sealed: sealed(content),
    }
}
