//! Finds what an island's queries would have matched (decision 15). Lookouts now in force are searched through the
//! index. Versions that were in force only for part of the time since the island's position are scored one by one.

use std::collections::BTreeMap;

use model::base::ids::RecordId;
use model::command::carry_changes::LookoutChange;
use model::records::feed::Change;
use model::records::record::RecordState;
use model::screening::screen::Hit;
use raft::routing::{Routing, Share};
use tokio::time::Instant;

use super::again::PastRecords;
use super::{GroupHits, Replica};
use crate::records::DATASET;
use crate::runtime::error::ApiError;
use crate::screening::query::ScreeningQuery;

/// Versions that are read and compared at a time.
const AT_A_TIME: usize = 512;

/// A hit, and the range of log entries in which its version was in force. `from` is 0 if the version is older than
/// every replica's position.
pub struct HistoricalHit {
    pub hit: Hit,
    pub from: u64,
    pub until: Option<u64>,
}

impl Replica {
    /// Each query's hits among the versions in force at any time after entry `copied`, and the entry up to which that
    /// is complete.
    pub fn hits_since(
        &self,
        routing: &Routing,
        share: &Share,
        queries: &[ScreeningQuery],
        copied: u64,
        until: Instant,
    ) -> Result<(Vec<Vec<HistoricalHit>>, u64), ApiError> {
        self.require_trusted()?;
        let GroupHits { positions, hits, .. } = self.ask(share, queries, until)?;
        self.require_trusted()?;
        let applied = positions.first().map_or(0, |(_, applied)| *applied);
        let mut changes = share.read_watch(|state| state.lookout_changes(copied, applied))?;
        let in_force = |hit: Hit| {
            let from = changes.get(&hit.id).and_then(|changes| changes.last()).map_or(0, |(index, _)| *index);
            HistoricalHit { hit, from, until: None }
        };
        let mut matches: Vec<Vec<HistoricalHit>> =
            hits.into_iter().map(|hits| hits.into_iter().map(in_force).collect()).collect();
        // If a lookout has moved, the last version that this group wrote is either not among its hits or has been
        // replaced elsewhere.
        for (id, versions) in changes.iter_mut().filter(|(id, _)| routing.has_moved(id.slot())) {
            let here = share.read_watch(|state| state.record(DATASET, *id))?.map(|record| record.header.version);
            if here != versions.last().map(|(_, version)| *version) {
                versions.push((applied, Change::GONE));
            }
        }
        // `Judge::hits` takes only one version of each record per call, so work in rounds, oldest replaced version
        // first.
        let rounds = changes.values().map(Vec::len).max().unwrap_or(0);
        for round in 1..rounds {
            let replaced = changes.iter().filter_map(|(id, all)| Some((*id, (all.get(round - 1)?, all.get(round)?.0))));
            for part in replaced.collect::<Vec<_>>().chunks(AT_A_TIME) {
                let lifetimes: BTreeMap<RecordId, _> = part.iter().copied().collect();
                let mut records = BTreeMap::new();
                for (id, ((_, version), _)) in &lifetimes {
                    let record =
                        routing.holder(id.slot())?.read_watch(|state| state.version(DATASET, *id, *version))?;
                    records.extend(record.filter(|it| it.header.state == RecordState::Active).map(|it| (*id, it)));
                }
                let ids: Vec<RecordId> = records.keys().copied().collect();
                let past = PastRecords::of(records);
                for (screening, matches) in queries.iter().zip(&mut matches) {
                    let hits = self.0.judge.hits(&past, screening, until, Vec::new(), &ids)??;
                    matches.extend(hits.into_iter().filter_map(|hit| {
                        let ((from, _), until) = lifetimes.get(&hit.id)?;
                        Some(HistoricalHit { hit, from: *from, until: Some(*until) })
                    }));
                }
            }
        }
        Ok((matches, applied))
    }

    /// Each query's hits among the lookout versions in `changes`, which a removed group wrote. Each version is read
    /// from the group that holds its record now.
    pub fn hits_among(
        &self,
        routing: &Routing,
        queries: &[ScreeningQuery],
        changes: &[LookoutChange],
        until: Instant,
    ) -> Result<Vec<Vec<HistoricalHit>>, ApiError> {
        let mut matches: Vec<Vec<HistoricalHit>> = Vec::from_iter(queries.iter().map(|_| Vec::new()));
        let mut changes = changes.iter().peekable();
        while changes.peek().is_some() {
            // `Judge::hits` takes only one version of each record per call, so a repeated id starts a new batch.
            let (mut made_at, mut records) = (BTreeMap::<RecordId, u64>::new(), BTreeMap::new());
            while let Some(&(index, id, version)) =
                changes.next_if(|(_, id, _)| made_at.len() < AT_A_TIME && !made_at.contains_key(id))
            {
                let record = routing.holder(id.slot())?.read_watch(|state| state.version(DATASET, id, version))?;
                records.extend(record.filter(|it| it.header.state == RecordState::Active).map(|it| (id, it)));
                made_at.insert(id, index);
            }
            let ids: Vec<RecordId> = records.keys().copied().collect();
            let past = PastRecords::of(records);
            for (screening, matches) in queries.iter().zip(&mut matches) {
                let hits = self.0.judge.hits(&past, screening, until, Vec::new(), &ids)??;
                let with_lifetime = |hit: Hit| Some(HistoricalHit { from: *made_at.get(&hit.id)?, hit, until: None });
                matches.extend(hits.into_iter().filter_map(with_lifetime));
            }
        }
        Ok(matches)
    }
}
