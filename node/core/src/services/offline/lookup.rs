//! Finds undelivered decisions in this node's spools and in the audit logs.

use futures_util::future::join_all;
use model::audit::event::EventHeader;
use model::keys::seal::Sealed;
use tokio::task::coop::consume_budget;

use super::{OfflineDecisions, Pending, PendingKey, damaged, event_in, query_log};
use crate::audit::island::SpooledDecision;
use crate::gate::Admitted;
use crate::records::lane_queries::{PendingDecisions, bytes_max};
use crate::runtime::error::ApiError;
use crate::services::shards::reach::Reach;

struct Sought<'a> {
    key: PendingKey<'a>,
    /// For the spools, and for each log.
    limit: usize,
    /// If given, the decisions of other agencies are left out, even if they cannot be decrypted.
    agency: Option<&'a str>,
}

/// The decisions found under a key, and why others may be missing.
#[derive(Default)]
struct Lookup {
    /// The same decision may appear twice.
    found: Vec<Pending>,
    /// Whether a log has more than it sent.
    has_more: bool,
    /// Whether the limit was reached, counting the decisions that were left out.
    is_full: bool,
    /// Why one of the key's decisions cannot be read.
    unreadable: Option<ApiError>,
    /// Whether a spooled decision cannot be read, and its travellers' keys may not find it.
    is_unattributed: bool,
    /// Why a log did not answer.
    unanswered: Option<ApiError>,
}

impl Lookup {
    fn add(&mut self, decision: Result<Option<Pending>, ApiError>) {
        match decision {
            Ok(decision) => self.found.extend(decision),
            Err(error) => self.unreadable = Some(error),
        }
    }

    fn is_incomplete(&self) -> bool {
        self.has_more || self.is_unattributed || self.unreadable.is_some() || self.unanswered.is_some()
    }
}

impl OfflineDecisions {
    /// The newest pending decisions, and whether some may be missing. The same decision may appear twice.
    pub(in crate::services) async fn pending_decisions(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        key: PendingKey<'_>,
        limit: usize,
    ) -> Result<(Vec<Pending>, bool), ApiError> {
        let lookup = self.look_up(admitted, reach, Sought { key, limit, agency: None }).await;
        let is_incomplete = lookup.is_incomplete();
        // One unreadable decision must not hold up the others.
        let unreadable = lookup.unreadable.filter(|_| matches!(key, PendingKey::Request(_)));
        match lookup.unanswered.filter(|_| !reach.is_sharded()).or(unreadable) {
            Some(error) => Err(error),
            None => Ok((lookup.found, is_incomplete)),
        }
    }

    /// The same for a check of travellers, and of the caller's agency only. It never fails, because what it did find
    /// may refer them. It notes in `reach` if a decision that may be about them is unreadable.
    pub(in crate::services) async fn pending_history(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        key: PendingKey<'_>,
        limit: usize,
    ) -> (Vec<Pending>, bool) {
        let sought = Sought { key, limit, agency: Some(admitted.caller.agency.as_str()) };
        let lookup = self.look_up(admitted, reach, sought).await;
        match (&lookup.unreadable, key) {
            (Some(error), PendingKey::Traveller(_)) => reach.note_damage(error),
            _ if lookup.is_unattributed => reach.note_damage(&damaged("it is unreadable in both spools")),
            _ => {}
        }
        let is_incomplete = lookup.is_full || lookup.is_incomplete();
        (lookup.found, is_incomplete)
    }

    async fn look_up(&self, admitted: &Admitted, reach: &Reach, sought: Sought<'_>) -> Lookup {
        let Sought { key, limit, agency } = sought;
        let (token, mut lookup) = (self.pending_token(key), Lookup::default());
        let open = |event: Result<(EventHeader, Sealed), ApiError>| match event {
            Ok((header, _)) if agency.is_some_and(|agency| header.agency != agency) => Ok(None),
            event => event.and_then(|(header, payload)| Pending::open(&self.records, header, &payload)).map(Some),
        };
        if let Some(island) = &self.island {
            lookup.is_unattributed = island.has_lost_event();
            let decisions = island.decisions(token, limit).await;
            lookup.is_full = decisions.len() >= limit;
            for SpooledDecision { event, has_traveller_keys } in decisions {
                let decision = open(event.map(|it| (it.header, it.payload)).map_err(ApiError::from));
                lookup.is_unattributed |= decision.is_err() && !has_traveller_keys;
                lookup.add(decision);
                consume_budget().await;
            }
        }
        let mut calls = Vec::new();
        for log in self.lane_logs() {
            let query = PendingDecisions { token, limit, bytes: bytes_max(log) };
            calls.push(reach.within(query_log(log, admitted.on_island, query)));
        }
        for answer in join_all(calls).await {
            match answer {
                Ok((leaves, has_more)) => {
                    lookup.has_more |= has_more;
                    lookup.is_full |= leaves.len() >= limit;
                    for (leaf, stored) in leaves {
                        lookup.add(open(event_in(leaf, stored)));
                        consume_budget().await;
                    }
                }
                Err(error) if error.is_storage_failure() => lookup.add(Err(error)),
                Err(error) => lookup.unanswered = Some(error),
            }
        }
        lookup
    }
}
