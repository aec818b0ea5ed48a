//! Screens one part of a subscription's rows, and stores the matches that are new.

use std::sync::Arc;

use model::base::error::Invalid;
use model::base::known_bugs::injected;
use model::records::travel_document::ShownDocument;
use node_core::gate::Admitted;
use node_core::records::entries::Expect;
use node_core::runtime::error::ApiError;
use node_core::screening::query::ScreeningQuery;
use node_core::services::search::input::{Freshness, QueryInput};
use prost::Message;
use proto::v1::{AddSubscriptionRowsRequest, KnownMatch, ScreenRequest, SubscriptionHit, SubscriptionRow};

use crate::subscriptions::SubscriptionService;
use crate::subscriptions::novelty::{repeats, was_known};
use crate::subscriptions::state::{Address, Edit, HITS_MAX, hit_key, part_key, reported_key};
use crate::subscriptions::worker::{DEADLINE, Scope};

/// Hits that one command stores.
const HITS_AT_A_TIME: usize = 64;

/// A query that is ready to be screened.
struct Prepared {
    row: Arc<SubscriptionRow>,
    query: ScreenRequest,
    screening_query: ScreeningQuery,
    documents: Vec<ShownDocument>,
}

impl SubscriptionService {
    /// A query that fails does not hold up the others; the first failure is returned after them.
    pub(super) async fn check_subscription_part(
        &self,
        owner: &Admitted,
        address: Address,
        part: u32,
        scope: &Scope,
    ) -> Result<(), ApiError> {
        let permit = self.searches.enter(DEADLINE).await?;
        let (service, caller, scope) = (self.clone(), owner.clone(), scope.clone());
        let prepared = self.work.run(move || service.prepare_subscription_part(&caller, address, part, &scope)).await;
        drop(permit);
        let mut outcome = Ok(());
        for query in prepared.ok_or_else(|| ApiError::Internal("preparing a query panicked".into()))?? {
            if let Err(error) = Box::pin(self.check_subscribed_query(owner, address, query)).await {
                // During an outage every other query would wait for its deadline too.
                self.store.catch_up(None, DEADLINE).await?;
                outcome = outcome.and(Err(error));
            }
        }
        outcome
    }

    /// The queries of a part that are within a scope.
    fn prepare_subscription_part(
        &self,
        owner: &Admitted,
        address: Address,
        part: u32,
        scope: &Scope,
    ) -> Result<Vec<Prepared>, ApiError> {
        let missing = || ApiError::Internal(format!("part {part} of subscription {} is missing", address.id));
        let stored: AddSubscriptionRowsRequest =
            self.entries.get_local(address.rows(), &part_key(part))?.ok_or_else(missing)?.message()?;
        let (rules, tables, mut prepared) =
            (self.searcher.rules(owner.caller.purpose.clone())?, &*self.tables, Vec::new());
        for row in stored.rows.into_iter().map(Arc::new) {
            for query in &row.queries {
                // Skip an invalid query. The owner was warned about it when the row was added.
                let Ok(input) = QueryInput::read(query, owner.at, tables) else { continue };
                let screening_query =
                    input.screening_query(owner.at, &rules, &owner.visibility, tables).with_possible().unlimited();
                let documents = input.presented.documents;
                let is_within = match scope {
                    Scope::All => true,
                    Scope::Changed(..) if injected("vetting-ignores-changes") => false,
                    Scope::Changed(all, _) => {
                        all.iter().any(|it| it.may_match(&screening_query, &documents, &self.records, tables))
                    }
                };
                if is_within {
                    prepared.push(Prepared { row: row.clone(), query: query.clone(), screening_query, documents });
                }
            }
        }
        Ok(prepared)
    }

    async fn check_subscribed_query(&self, owner: &Admitted, address: Address, it: Prepared) -> Result<(), ApiError> {
        let Prepared { row, query, screening_query, documents } = it;
        let mut new = Vec::new();
        for found in self.subscribed_matches(owner, screening_query, &documents).await? {
            if !was_known(&found, &row) && self.with_reported(address, row.row, &found)?.is_some() {
                new.push(found);
            }
        }
        for chunk in new.chunks(HITS_AT_A_TIME) {
            let edit: &Edit<'_> = &|head, batch| {
                for found in chunk {
                    // Check again now that the subscription's state (`head`) has been read: another leader may have
                    // stored this match meanwhile.
                    let Some(reported) = self.with_reported(address, row.row, found)? else { continue };
                    let progress = &mut head.progress;
                    if progress.hits >= HITS_MAX {
                        let reason = format!("has reached {HITS_MAX} hits; vet the file and subscribe it again");
                        return Err(Invalid::new("subscription", reason).into());
                    }
                    (progress.hits, progress.last_hit) = (progress.hits + 1, self.gate.now());
                    let hit = SubscriptionHit {
                        number: progress.hits,
                        row: row.row,
                        query: Some(query.clone()),
                        found_at: progress.last_hit.rfc3339_seconds(),
                        record: found.record.clone(),
                        possible: found.possible,
                        document_state: found.document_state.clone(),
                        ..Default::default()
                    };
                    batch.put(address.results(), &hit_key(hit.number), Expect::Absent, hit.encode_to_vec(), None);
                    batch.put(address.results(), &reported_key(row.row, &found.record), Expect::Any, reported, None);
                }
                Ok(())
            };
            self.update_subscription(address, None, edit).await?;
        }
        Ok(())
    }

    /// Every record that a query matches, each once. It fails unless all groups answer with current data.
    async fn subscribed_matches(
        &self,
        owner: &Admitted,
        query: ScreeningQuery,
        documents: &[ShownDocument],
    ) -> Result<Vec<KnownMatch>, ApiError> {
        // Like the rows of a batch, it has lower priority than the lanes.
        let _permit = self.admission.turn(owner).await;
        let owner = owner.renewed(DEADLINE);
        let answered = self.searcher.search(&owner, &Arc::new(vec![query]), Freshness::Linearizable).await?;
        let mut matches = Vec::new();
        for hit in answered.hits.iter().flatten().filter(|hit| hit.overridden.is_none()) {
            matches.push(KnownMatch {
                record: hit.id.to_string(),
                possible: hit.is_possible(),
                action: hit.action.to_string(),
                document_state: hit.document_state.map(|state| state.to_string()).unwrap_or_default(),
            });
        }
        for document in documents.chunks(1) {
            // Skip a report without an id: it is of an enhanced document, which only a lane may be shown.
            if let Some(report) = self.documents.first_reported(&owner, document)?
                && !report.id.is_empty()
                && matches.iter().all(|other| other.record != report.id)
            {
                matches.push(KnownMatch { record: report.id, document_state: report.state, ..Default::default() });
            }
        }
        Ok(matches)
    }

    /// The encoded list of matches reported for a row and a record, with `found` added. None if `found` has already
    /// been reported.
    fn with_reported(&self, address: Address, row: u32, found: &KnownMatch) -> Result<Option<Vec<u8>>, ApiError> {
        let entry = self.entries.get_local(address.results(), &reported_key(row, &found.record))?;
        let mut reported: SubscriptionRow = entry.map(|entry| entry.message()).transpose()?.unwrap_or_default();
        if reported.known.iter().any(|earlier| repeats(found, earlier)) && !injected("vetting-repeats-hits") {
            return Ok(None);
        }
        reported.known.push(found.clone());
        Ok(Some(reported.encode_to_vec()))
    }
}
