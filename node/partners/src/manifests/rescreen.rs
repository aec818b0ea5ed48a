//! Screens the entries of one flight again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::base::ids::{AgencyId, RecordId};
use model::base::limits::DEADLINE_MAX_MS;
use model::command::envelope::Caller;
use model::command::write_manifest::ENTRIES_MAX;
use model::records::record::{RecordKind, StoredRecord};
use model::screening::manifest::{Count, Flight, Passenger, Traveller};
use node_core::gate::Admitted;
use node_core::records::changes::ChangeLog;
use node_core::runtime::error::{ApiError, Result};
use node_core::screening::changed::ChangedRecords;
use node_core::services::manifests::{FlightEntries, Opened};
use proto::metadata;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;

use crate::manifests::amend::{Amendment, Screen};
use crate::manifests::growth::Growth;
use crate::manifests::screen::{ManifestScreening, any_lane};

/// A boarding result is withdrawn once its traveller could not be compared with all lookouts and document reports for
/// this long. If the fault ends sooner, the carrier is not notified.
const GRACE: Duration = Duration::from_secs(10);

/// Lookouts and travel documents that have changed.
pub(crate) struct Changed {
    active: ChangedRecords,
    /// The ids of all of them, since an edited or removed record may end a finding.
    ids: BTreeSet<RecordId>,
    has_documents: bool,
}

/// Which entries of a flight are screened.
#[derive(Clone)]
pub(crate) enum Visit {
    /// Those that these records may match or have matched.
    Changed(Arc<Changed>),
    /// Those with findings.
    Review,
    /// Those that were written since the last such visit.
    Written,
    /// Those whose last screening was incomplete.
    Retry,
}

/// How far a flight is screened.
#[derive(Default)]
pub(crate) struct Progress {
    /// The flight version up to which all entries, except those in `incomplete`, are screened against all reported
    /// changes. 0 if there is no such version.
    pub version: u64,
    /// Entries whose last screening was incomplete, whether or not it was stored.
    pub incomplete: BTreeSet<RecordId>,
    /// Since when searches for entries with a complete stored result have missed part of the watch set.
    unsearched_since: Option<Instant>,
    growth: Growth,
}

impl Progress {
    /// Makes all entries due at once, because they may have missed a change.
    pub fn restart(&mut self) {
        self.version = 0;
        self.growth.note_change(Instant::now());
    }
}

/// The entries that a visit screens.
#[derive(Default)]
struct Due {
    /// Their stored screening is incomplete.
    unchecked: Vec<RecordId>,
    /// Their stored screening is complete.
    complete: Vec<RecordId>,
}

fn mark_unchecked(_: RecordId, stored: Option<&Opened<Passenger>>) -> Result<Option<Passenger>> {
    Ok(stored.map(|stored| {
        let mut entry = stored.body.clone();
        entry.vetting.screening.is_complete = false;
        entry
    }))
}

impl ManifestScreening {
    pub(super) fn visit_for(&self, records: &[StoredRecord]) -> Result<Visit> {
        Ok(Visit::Changed(Arc::new(Changed {
            active: ChangedRecords::new(records, &self.records, &self.tables)?,
            ids: records.iter().map(|record| record.header.id).collect(),
            has_documents: records.iter().any(|record| record.header.kind != RecordKind::Lookout),
        })))
    }

    /// Admits the node itself as the caller of one background step, with a new deadline.
    fn watch_step(&self, node: &Caller) -> Result<Admitted> {
        let mut headers = MetadataMap::new();
        let values = [node.user.as_str(), node.agency.as_str(), node.port.as_str(), node.purpose.as_str()];
        for (key, value) in
            [metadata::USER, metadata::AGENCY, metadata::PORT, metadata::PURPOSE].into_iter().zip(values)
        {
            headers
                .insert(key, value.parse().map_err(|_| ApiError::Internal(format!("the node's {key} is not ASCII")))?);
        }
        Ok(self.gate.admit(&headers, None)?.with_deadline(Duration::from_millis(DEADLINE_MAX_MS)))
    }

    /// Screens some entries of a flight, and stops watching the flight once its `watched_until` has passed. The future
    /// may be cancelled at any point.
    pub(super) async fn visit_flight(
        &self,
        node: &Caller,
        id: RecordId,
        visit: &Visit,
        progress: &mut Progress,
    ) -> Result<()> {
        let read = self.manifests.try_apis_record::<Flight>(id).await?;
        let Some(Opened { header, body: flight }) = read.inspect_err(|_| self.metrics.unreadable.note_manifest())?
        else {
            return Ok(());
        };
        let size = flight.counts.get(Count::Entries) as usize;
        let idle = Duration::from_millis(self.records.keys().now().since(header.updated.at));
        match visit {
            Visit::Written if progress.growth.should_wait(size, idle, Instant::now()) => return Ok(()),
            Visit::Changed(_) => progress.growth.note_change(Instant::now()),
            _ => {}
        }
        let admitted = self.watch_step(node)?;
        let (now, watched_until, sender) = (admitted.at, flight.watched_until, &header.owner);
        if !matches!(visit, Visit::Review) || flight.counts.get(Count::WithFindings) > 0 {
            let FlightEntries { readable: mut entries, unreadable } =
                self.manifests.try_flight_entries(&admitted, id).await?;
            if !unreadable.is_empty() {
                self.metrics.unreadable.note_manifest();
            }
            for (entry, error) in unreadable.iter().filter(|(entry, _)| !progress.incomplete.contains(*entry)) {
                tracing::warn!(%error, flight = %id, %entry, "cannot read a manifest entry; screening the others");
            }
            if matches!(visit, Visit::Retry) {
                entries.retain(|entry| progress.incomplete.contains(&entry.header.id));
                progress.incomplete = entries.iter().map(|entry| entry.header.id).collect();
            }
            // They count as lag, and are screened as soon as they can be read.
            progress.incomplete.extend(unreadable.into_keys());
            let (service, kind, screened) = (self.clone(), visit.clone(), progress.version);
            let due = self.work.run(move || service.entries_due(&admitted, &flight, screened, &entries, &kind)).await;
            let due = due.unwrap_or_else(|| Err(ApiError::Internal("a comparison panicked".into())))?;
            // One traveller whose search never finishes must not keep the others in the same search unchecked.
            let screen = if matches!(visit, Visit::Retry) { Screen::AgainSeparately } else { Screen::Again };
            let unsearched = self.screen_due(node, id, sender, due.complete, Screen::Again, progress).await?;
            self.screen_due(node, id, sender, due.unchecked, screen, progress).await?;
            if unsearched.is_empty() {
                progress.unsearched_since.take_if(|_| progress.incomplete.is_empty() || matches!(visit, Visit::Retry));
            } else if progress.unsearched_since.get_or_insert_with(Instant::now).elapsed() >= GRACE {
                tracing::warn!(flight = %id, "cannot read all lookouts and documents; withdrawing boarding results");
                let amendment = Amendment { edit_entry: &mark_unchecked, ..Amendment::of(id, sender) };
                self.amend_flight(&self.watch_step(node)?, amendment, unsearched).await?;
            }
        }
        if matches!(visit, Visit::Written) {
            progress.version = header.version;
        }
        // Cap the time at the change log's time, so that one wrong clock cannot end the watch.
        let now = now.min(ChangeLog(&self.groups).time()?);
        if now >= watched_until && self.groups.time_hold()?.is_none() {
            let edit_flight = |flight: &mut Flight| flight.is_watched = now < flight.watched_until;
            let amendment = Amendment { edit_flight: &edit_flight, ..Amendment::of(id, sender) };
            self.amend_flight(&self.watch_step(node)?, amendment, Vec::new()).await?;
        }
        Ok(())
    }

    /// Returns the entries that were not compared with the whole watch set, or that met an unreadable document.
    async fn screen_due(
        &self,
        node: &Caller,
        id: RecordId,
        sender: &AgencyId,
        mut waiting: Vec<RecordId>,
        screen: Screen,
        progress: &mut Progress,
    ) -> Result<Vec<RecordId>> {
        let mut unsearched = BTreeSet::new();
        while !waiting.is_empty() {
            let batch = Vec::from_iter(waiting.drain(..waiting.len().min(ENTRIES_MAX)));
            let amendment = Amendment { screen, ..Amendment::of(id, sender) };
            let done = self.amend_flight(&self.watch_step(node)?, amendment, batch.clone()).await?;
            if done.incomplete {
                progress.incomplete.extend(batch);
            } else {
                let mut settled = BTreeSet::from_iter(batch);
                settled.retain(|id| !done.postponed.contains(id));
                progress.incomplete.retain(|id| !settled.contains(id));
            }
            unsearched.extend(done.unsearched);
            waiting.extend(done.postponed);
        }
        Ok(unsearched.into_iter().collect())
    }

    fn entries_due(
        &self,
        admitted: &Admitted,
        flight: &Flight,
        screened: u64,
        entries: &[Opened<Passenger>],
        visit: &Visit,
    ) -> Result<Due> {
        let (rules, visibility, plan, mut due) =
            (self.boarding_rules()?, any_lane(admitted), flight.plan(), Due::default());
        let may_match = |identity: &Traveller, changed: &ChangedRecords| {
            let lookups = self.lookups_for(identity, admitted.at, &rules, &visibility);
            let mut queries = lookups.queries.iter();
            queries.any(|query| changed.may_match(query, &lookups.documents, &self.records, &self.tables))
        };
        for Opened { header, body: entry } in entries {
            let screening = &entry.vetting.screening;
            let is_due = match visit {
                Visit::Changed(changed) => {
                    let mut found = screening.findings.iter().map(|finding| finding.lookout);
                    found.any(|lookout| lookout.map_or(changed.has_documents, |id| changed.ids.contains(&id)))
                        || entry.identities().iter().any(|identity| may_match(identity, &changed.active))
                }
                Visit::Review => !screening.findings.is_empty(),
                Visit::Written => entry.written_after >= screened || !entry.is_settled(flight, &plan),
                Visit::Retry => true,
            };
            match (is_due, screening.is_complete) {
                (false, _) => {}
                (true, true) => due.complete.push(header.id),
                (true, false) => due.unchecked.push(header.id),
            }
        }
        Ok(due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flight_that_may_have_missed_a_change_does_not_wait_for_a_long_message() {
        let mut progress = Progress { version: 3, ..Progress::default() };
        let now = Instant::now();
        assert!(progress.growth.should_wait(1024, Duration::ZERO, now));
        progress.restart();
        assert_eq!(progress.version, 0);
        assert!(!progress.growth.should_wait(2048, Duration::ZERO, now));
    }
}
