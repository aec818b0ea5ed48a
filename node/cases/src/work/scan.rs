//! Reads a source into a snapshot. Access rules are applied later, for each caller.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::base::ids::{AgencyId, GroupId, PortId, RecordId, Token};
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::base::time::UnixMillis;
use model::records::case::{CaseFile, CaseKey, Details, HitId};
use model::records::crossing::{Crossing, Way};
use model::records::labels::Labels;
use model::records::record::{RecordKind, StoredRecord};
use model::screening::manifest::Listing;
use model::storage::view::Timed;
use node_core::records::Records;
use node_core::records::entries::{Collection, Entries};
use node_core::records::near::Colleagues;
use node_core::records::store::RecordStore;
use node_core::runtime::error::ApiError;
use node_core::services::offline::late_hits;
use node_core::services::shards::Shards;
use proto::v1 as message;
use raft::groups::Groups;

use super::snapshot::{Facts, Item, LANES_MS, MARGIN_MS, Snapshot, Source};
use crate::alerts::{acknowledgements, weight};

/// Rows of one read.
const CHUNK: usize = 256;

pub(crate) struct Scanner {
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) entries: Entries,
    pub(crate) shards: Arc<Shards>,
    pub(crate) colleagues: Arc<Colleagues>,
}

/// What a scan leaves for the next one of the same source.
#[derive(Default)]
pub(super) struct Memory {
    pub last: Arc<Snapshot>,
    /// The version of the collection that `last` was read from.
    version: u64,
    /// How far each group's changes of lookouts were read.
    pub applied: BTreeMap<GroupId, u64>,
}

impl Scanner {
    pub(super) fn now(&self) -> UnixMillis {
        self.records.keys().now()
    }

    /// False at a port, where most scans are calls to other nodes.
    pub(super) fn has_replica(&self) -> bool {
        self.groups.records().any(|group| !group.is_mirror())
    }

    pub(super) async fn scan(&self, source: &Source, memory: &mut Memory) -> Result<Arc<Snapshot>, ApiError> {
        let open = |kind: RecordKind, port: Option<&PortId>| CaseKey::list(kind, port, true);
        let mut snapshot = Snapshot::default();
        match source {
            Source::Inspections(port) => {
                snapshot.items = self.listed(source, open(RecordKind::Secondary, Some(port))).await?;
            }
            Source::Escalations => snapshot.items = self.listed(source, CaseKey::escalated()).await?,
            Source::Moirs(port) => snapshot.items = self.listed(source, open(RecordKind::Moir, Some(port))).await?,
            Source::Redress => snapshot.items = self.listed(source, open(RecordKind::Redress, None)).await?,
            Source::Flights => snapshot.items = self.listed(source, Listing::Watched.key()).await?,
            Source::Travellers => snapshot.items = self.travellers().await?,
            Source::Crossings(port) => snapshot.items = self.crossings(source, port, &memory.last).await?,
            Source::DueLookouts => snapshot.items = self.due_lookouts().await?,
            Source::ChangedLookouts => snapshot.items = self.changed_lookouts(memory)?,
            Source::Notices(user) => snapshot.items = self.notices(user).await?,
            Source::HeldImports(agency) => snapshot.marks = self.held_imports(agency)?,
            Source::LateHits(port, bases) => {
                let (logs, keys) = (self.shards.logs(), late_hits::index_keys(&self.records, port, bases));
                let ids = late_hits::tracked(&logs, &keys, self.now()).await?;
                snapshot.marks = ids.into_iter().map(|id| (id, 0)).collect();
            }
            Source::Acknowledgements(port) => return self.marks(source, acknowledgements(port), memory).await,
            Source::HandledLateHits(port) => return self.marks(source, late_hits::marks(port), memory).await,
        }
        memory.last = Arc::new(snapshot);
        Ok(memory.last.clone())
    }

    async fn listed(&self, source: &Source, key: CaseKey) -> Result<Vec<Item>, ApiError> {
        let rows = self.rows(&[self.records.case_token(&key)], UnixMillis(0)).await?;
        self.items(source, &rows).await
    }

    /// The newest rows of an index, back to a time.
    pub(super) async fn rows(&self, tokens: &[Token], from: UnixMillis) -> Result<Vec<Timed>, ApiError> {
        let mut rows = Vec::<Timed>::new();
        loop {
            let mut page = self.store.timeline(tokens, rows.last().copied(), CHUNK).await?;
            page.retain(|row| row.at >= from);
            let is_last = page.len() < CHUNK;
            rows.append(&mut page);
            if is_last || rows.len() >= LIST_LOOKED_AT_MAX {
                return Ok(rows);
            }
            tokio::task::yield_now().await;
        }
    }

    pub(super) async fn items(&self, source: &Source, rows: &[Timed]) -> Result<Vec<Item>, ApiError> {
        let mut items = Vec::new();
        for chunk in rows.chunks(CHUNK) {
            let wanted = Vec::from_iter(chunk.iter().map(|row| (row.dataset, row.id, None)));
            let records = self.store.get_many(&wanted).await?;
            for record in records.iter().flatten() {
                items.extend(self.facts(source, record)?.map(|facts| Item::new(&record.header, facts)));
            }
            tokio::task::yield_now().await;
        }
        Ok(items)
    }

    /// None if the record needs no work.
    fn facts(&self, source: &Source, record: &StoredRecord) -> Result<Option<Facts>, ApiError> {
        let created = &record.header.created;
        match source {
            Source::Flights => return self.flight_facts(record).map(Some),
            Source::Travellers => return self.traveller_facts(record).map(Some),
            Source::Crossings(_) => {
                let crossing: Crossing = self.records.decrypt_as(record)?;
                let (officer, is_referred, lane) = (created.by.clone(), crossing.is_referred(), crossing.lane);
                return Ok(Some(Facts::Crossing { at: created.at, lane, officer, is_referred }));
            }
            _ => {}
        }
        let file: CaseFile = self.records.decrypt_as(record)?;
        let (case, state) = (&file.case, file.case.state);
        Ok(match &case.details {
            Details::Secondary(_) if *source == Source::Escalations => Some(self.escalation_facts(&file)?),
            Details::Secondary(_) => Some(Facts::Inspection { state, party: case.encounter, warnings: weight(case) }),
            Details::Moir(_) => Some(Facts::Moir { state, author: created.by.clone() }),
            Details::Redress(redress) => redress.due().map(|day| Facts::Redress { due: day.start() }),
            _ => None,
        })
    }

    fn escalation_facts(&self, file: &CaseFile) -> Result<Facts, ApiError> {
        let (mut lookouts, mut has_partner_hit) = (Vec::new(), false);
        for escalation in file.escalated() {
            match escalation.hit {
                HitId::Lookout(id) => lookouts.extend(self.store.watched(id, None)?.map(|it| Labels::of(&it.header))),
                HitId::Partner(_) => has_partner_hit = true,
            }
        }
        Ok(Facts::Escalation { lookouts, has_partner_hit })
    }

    /// A port's recent crossings. Those already in `last` are reused, so each is decrypted only once.
    async fn crossings(&self, source: &Source, port: &PortId, last: &Snapshot) -> Result<Vec<Item>, ApiError> {
        let token = self.records.keys().ring().crossing(&Way::Port(port.clone()));
        let rows = self.rows(&[token], self.now().before(LANES_MS + MARGIN_MS)).await?;
        let mut known: BTreeMap<RecordId, Item> = last.items.iter().map(|item| (item.id, item.clone())).collect();
        let unknown = Vec::from_iter(rows.iter().filter(|row| !known.contains_key(&row.id)).copied());
        let added = self.items(source, &unknown).await?;
        known.extend(added.into_iter().map(|item| (item.id, item)));
        Ok(rows.iter().filter_map(|row| known.remove(&row.id)).collect())
    }

    /// An agency's pending imports: 1 for one that is held, and 0 for one that is approved and waits to be run again.
    fn held_imports(&self, agency: &AgencyId) -> Result<BTreeMap<String, u32>, ApiError> {
        let mut marks = BTreeMap::new();
        for source in self.groups.get(GroupId::Directory)?.read(|state| state.limited_sources())? {
            let is_held = source.held().is_some();
            if let Some(plan) = source.held().or(source.approved()).filter(|_| source.state.agency == *agency) {
                marks.insert(format!("{} {}", source.state.source, plan.import), u32::from(is_held));
            }
        }
        Ok(marks)
    }

    /// Reads a collection into the snapshot's `marks`, by entry key. The value is the `warnings` that were acknowledged
    /// for an acknowledgement, and the version for any other entry.
    async fn marks(&self, source: &Source, of: Collection, memory: &mut Memory) -> Result<Arc<Snapshot>, ApiError> {
        let version = self.entries.usage(of).await?.version;
        if version != memory.version {
            let mut marks = BTreeMap::new();
            for entry in self.entries.all(of, "").await? {
                let value = match source {
                    Source::Acknowledgements(_) => entry.message::<message::SafetyAlertAcknowledgement>()?.warnings,
                    _ => entry.version as u32,
                };
                marks.insert(entry.key, value);
            }
            (memory.last, memory.version) = (Arc::new(Snapshot { items: Vec::new(), marks }), version);
        }
        Ok(memory.last.clone())
    }
}
