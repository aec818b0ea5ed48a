//! A group's state in memory, for tests of the rules.

use std::collections::BTreeMap;

use crate::access::people::{Epochs, Floor};
use crate::audit::event::{EventDraft, EventHeader, EventKind};
use crate::audit::found_by::FoundBy;
use crate::audit::leaf::StoredLeaf;
use crate::audit::published::Published;
use crate::base::caller::{Caller, Decision};
use crate::base::error::RefusalCode;
use crate::base::ids::*;
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::cluster::outbox::{Destination, Lane, Message, Posted};
use crate::cluster::slots::SlotMap;
use crate::command::advance::AdvanceLookout;
use crate::command::cluster::ClusterInfo;
use crate::command::create::CreateRecord;
use crate::command::decide::{Context, decide};
use crate::command::edit_lookout::ProposeEdit;
use crate::command::end_override::EndOverride;
use crate::command::envelope::Envelope;
use crate::command::import::{ImportBatch, ImportBegin, ImportSweep};
use crate::command::later::Later;
use crate::command::record_override::RecordOverride;
use crate::command::removal::RequestRemoval;
use crate::command::remove::RemoveRecord;
use crate::command::sweep::SweepDeadlines;
use crate::command::update::UpdateRecord;
use crate::command::{Command, Outcome};
use crate::crypto::sealed::Sealed;
use crate::records::life::{SealedProposal, Step};
use crate::records::lookout::SubjectKind;
use crate::records::record::{AccessLevel, Dataset, Draft, RecordKind, Source};
use crate::screening::overrides::OverrideDraft;
use crate::storage::tables::*;
use crate::storage::view::{Read, View, Write};
use crate::storage::{Before, Key, MemoryRows, Overlay, Table, Tables, Value};

pub struct World {
    group: GroupId,
    pub time: UnixMillis,
    serial: u64,
    rows: MemoryRows,
}

impl Default for World {
    fn default() -> Self {
        Self::records(0, 1)
    }
}

impl Before for World {
    type Behind = MemoryRows;

    fn behind(&self) -> &MemoryRows {
        &self.rows
    }
}

impl Tables for World {}

impl World {
    fn new(group: GroupId, first: Write) -> Self {
        let mut world = Self { group, time: UnixMillis(1_800_000_000_000), serial: 0, rows: MemoryRows::default() };
        world.write(vec![Write::PutLevel(Level::NEWEST), first]);
        world
    }

    pub fn audit() -> Self {
        Self { group: GroupId::Audit(0), ..Self::default() }
    }

    /// One of several records groups, between which the slots are spread.
    pub fn records(number: u16, groups: u16) -> Self {
        Self::new(GroupId::Records(number), Write::PutSlotMap(SlotMap::even(groups)))
    }

    pub fn directory() -> Self {
        let cluster = ClusterInfo { cluster: ClusterId([1; 16]), records_groups: 2, audit_groups: 1 };
        Self::new(GroupId::Directory, Write::PutCluster(cluster))
    }

    pub fn write(&mut self, writes: Vec<Write>) {
        let mut overlay = Overlay::new(&self.rows);
        overlay.write((self.time.0, Level::NEWEST), writes).expect("writes");
        let batch = overlay.into_batch();
        self.rows.apply(batch);
    }

    /// All rows of a table.
    pub fn all<K: Key + Ord, V: Value>(&self, table: Table<K, V>) -> BTreeMap<K, V> {
        table.scan(self).rows(usize::MAX, |key, value| (key, value)).expect("reads").into_iter().collect()
    }

    /// The row of a table without keys.
    pub fn only<V: Value>(&self, table: Table<(), V>) -> Option<V> {
        table.get(self, &()).expect("reads")
    }

    pub fn set<K: Key, V: Value>(&mut self, table: Table<K, V>, key: K, value: V) {
        self.write(vec![table.put(&key, &value).expect("encodes")]);
    }

    pub fn edit_row<K: Key, V: Value>(&mut self, table: Table<K, V>, key: K, edit: impl FnOnce(&mut V)) {
        let mut value = table.get(self, &key).expect("reads").expect("a row");
        edit(&mut value);
        self.set(table, key, value);
    }

    pub fn clear<K, V>(&mut self, table: Table<K, V>) {
        self.rows.0.retain(|key, _| !key.starts_with(table.tag));
    }

    pub fn apply(&mut self, envelope: &Envelope) -> Outcome {
        self.try_apply(envelope).expect("reads")
    }

    /// Applies a command as a replica does, and returns the error that would stop it.
    pub fn try_apply(&mut self, envelope: &Envelope) -> Read<Outcome> {
        self.time.0 += 1;
        let context = Context { group: self.group, index: self.time.0, time: self.time };
        let effects = decide(self, context, envelope)?;
        if envelope.command.leniency().is_empty() {
            let name = envelope.command.name();
            assert!(
                !effects.writes.iter().any(|write| self.may_loosen(write)),
                "{name} can make a verdict more lenient, but its row in the command table does not declare that"
            );
        }
        self.write(effects.writes);
        Ok(effects.outcome)
    }

    /// Whether a write replaces the matching policies, a reference table or a lookout on primary.
    fn may_loosen(&self, write: &Write) -> bool {
        let Write::PutRecord(after) = write else { return matches!(write, Write::PutPolicies(_) | Write::PutTable(_)) };
        let on_primary =
            |header: &crate::records::record::RecordHeader| header.stage().is_some_and(|it| it.is_on_primary());
        let before = crate::storage::view::View::record(self, after.header.dataset, after.header.id).expect("reads");
        before.is_some_and(|it| {
            on_primary(&it.header) && (it.header.content != after.header.content || !on_primary(&after.header))
        })
    }

    pub fn outbox(&self) -> Vec<EventDraft> {
        let event = |posted: &Posted| match &posted.message {
            Message::Audit(event) => Some(event.clone()),
            Message::Floor(_) | Message::Link(_) => None,
        };
        self.posts().iter().filter_map(event).collect()
    }

    /// The messages that wait in the outbox.
    pub fn posts(&self) -> Vec<Posted> {
        OUTBOX.scan(self).values(usize::MAX).expect("reads")
    }

    /// The floors in the outbox, with their destinations.
    pub fn floors(&self) -> Vec<(Destination, Floor)> {
        let floor = |posted: &Posted| match &posted.message {
            Message::Audit(_) | Message::Link(_) => None,
            Message::Floor(floor) => Some((posted.lane.to, floor.clone())),
        };
        self.posts().iter().filter_map(floor).collect()
    }

    /// The number of sessions that the audit log still tracks, as rows of event counters and rows of start times.
    pub fn forgotten(&self) -> (usize, usize) {
        (self.all(SESSION_SEQUENCES).len(), self.all(SESSIONS_BEGUN).len())
    }

    /// The indexes of the leaves under a lookup key, in order.
    pub fn found(&self, key: &FoundBy) -> Vec<u64> {
        self.state().leaves_found(std::slice::from_ref(key), 0, usize::MAX).expect("reads").rows
    }

    /// The ids under a token in the newest-first index (`TIMED`), sorted by id.
    pub fn timed(&self, token: Token) -> Vec<RecordId> {
        let mut ids = TIMED.under(self, &(token,)).keys(usize::MAX, |(_, place)| place.id).expect("reads");
        ids.sort();
        ids
    }

    /// A year's final publication state.
    pub fn closed(&self, year: u16) -> Option<Published> {
        self.all(CLOSED_YEARS).remove(&year)
    }

    /// The leaves of the log, in order.
    pub fn log(&self) -> Vec<StoredLeaf> {
        self.all(LEAVES).into_values().collect()
    }

    pub fn leaves(&self) -> u64 {
        let size = self.shards().expect("reads").size();
        assert_eq!(size, self.log().len() as u64);
        size
    }

    pub fn history(&self, id: RecordId) -> Vec<u64> {
        let of = |dataset: &Dataset| self.state().history(*dataset, id, 0, usize::MAX).expect("reads").rows;
        Dataset::ALL.iter().flat_map(of).rev().map(|record| record.header.version).collect()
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

    /// An edit of a lookout's newest version: the content that applies at once, if any, and the proposed one.
    pub fn propose_edit(&mut self, id: RecordId, at_once: Option<&str>, proposed: &str) -> Envelope {
        let header = self.state().record(Dataset::Tecs, id).expect("reads").expect("there").header;
        let Draft { content, sealed, .. } = draft(id, proposed);
        self.envelope(Command::Later(Later::ProposeEdit(Box::new(ProposeEdit {
            id,
            expected_version: header.version,
            request: content,
            at_once: at_once.map(|content| Draft { source: header.source, ..draft(id, content) }),
            proposal: SealedProposal::new(content, false, sealed),
            waits: at_once != Some(proposed),
            event: event(),
        }))))
    }

    /// A supervisor takes a lookout off primary alone.
    pub fn emergency(&mut self, id: RecordId) -> Envelope {
        let envelope = self.advance(id, Step::TakeOff);
        let Command::AdvanceLookout(command) = envelope.command else { unreachable!() };
        Envelope { command: Command::Later(Later::EmergencyOffPrimary(command)), ..envelope }
    }

    pub fn remove(&mut self, id: RecordId, expected: Option<u64>) -> Envelope {
        self.envelope(remove_command(id, expected))
    }

    pub fn ask_removal(&mut self, id: RecordId) -> Envelope {
        let command = RequestRemoval { dataset: Dataset::Tecs, id, expected_version: None, event: event() };
        self.envelope(Command::RequestRemoval(command))
    }

    /// One user requests the removal, and another completes it.
    pub fn removed_by_two(&mut self, id: RecordId) {
        let envelopes = [self.ask_removal(id), asked_by("supervisor", self.remove(id, None))];
        envelopes.iter().for_each(|envelope| assert!(matches!(self.apply(envelope), Outcome::Changed(_))));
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
        let due = self.state().due(self.time, usize::MAX).expect("reads");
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

/// The same envelope from another user of the agency.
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
