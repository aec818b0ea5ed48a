//! Decides whether an expired audit key must be kept. Events cannot be re-encrypted, so the key stays while any of them
//! is still needed.

use std::ops::Range;

use model::audit::disclosure::ledger::Way;
use model::audit::found_by::FoundBy;
use model::audit::subject::Subject;
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId};
use model::base::limits::PAGE_MAX;
use model::keys::data_key::{KeySet, Month};
use model::records::case::Day;
use model::storage::tables::DATA_KEYS;
use node_core::gate::Admitted;
use node_core::records::survey::{START, Survey};
use node_core::services::shards::log_reads::{LogPeriod, Order};
use node_core::services::shards::logs::{Logs, MergedLeaf, Reading};

use crate::retention::{Result, RetentionService};

const AUDIT_TERM_MONTHS: u16 = 25 * 12;

/// The events of one audit log that may be under a key.
struct Events<'a> {
    service: &'a RetentionService,
    admitted: &'a Admitted,
    log: Logs,
    key: u32,
    indexes: Vec<Range<u64>>,
}

impl Events<'_> {
    /// The next event from `reading` that is encrypted under the key.
    async fn next(&self, reading: &mut Reading<'_>) -> Result<Option<MergedLeaf>> {
        while let Some(event) = reading.next().await? {
            self.admitted.left()?;
            if event.stored.payload.as_ref().is_some_and(|it| it.key == self.key) {
                return Ok(Some(event));
            }
        }
        Ok(None)
    }

    async fn concern_a_hold(&self, survey: &Survey) -> Result<bool> {
        let mut after = START.1;
        loop {
            self.admitted.left()?;
            let page = survey.holds(None, after, PAGE_MAX).await?;
            let Some((last, _)) = page.last() else { return Ok(false) };
            after = *last;
            let mut ways = Vec::new();
            for &(id, _) in page.iter().filter(|(_, row)| !row.holds.is_empty()) {
                ways.extend([
                    FoundBy::Changed(id),
                    FoundBy::Token(survey.records.keys().ring().asked(&Subject::Record(id))),
                ]);
            }
            let mut reading = self.log.read(&ways, self.indexes.clone(), Order::OldestFirst);
            if !ways.is_empty() && self.next(&mut reading).await?.is_some() {
                return Ok(true);
            }
        }
    }

    async fn disclose_an_existing_record(&self, survey: &Survey) -> Result<bool> {
        let ways = [FoundBy::Token(survey.records.keys().ring().disclosed(&Way::All))];
        let mut reading = self.log.read(&ways, self.indexes.clone(), Order::OldestFirst);
        loop {
            let mut ids = Vec::new();
            while ids.len() < PAGE_MAX
                && let Some(event) = self.next(&mut reading).await?
            {
                let disclosure = self
                    .service
                    .reader
                    .decrypt_event(event.index, &event.stored)?
                    .1
                    .and_then(|payload| payload.disclosure);
                ids.extend(disclosure.iter().flat_map(|it| &it.records).map(|it| RecordId(it.id)));
            }
            if ids.is_empty() {
                return Ok(false);
            }
            if !survey.find(ids).await?.is_empty() {
                return Ok(true);
            }
        }
    }
}

impl RetentionService {
    /// Refuses an audit key whose events concern a held record, or account for a disclosure of a record that still
    /// exists. Fails unless every log can be read.
    pub(super) async fn refuse_needed_evidence(&self, admitted: &Admitted, key: u32) -> Result<()> {
        let schedule = self.current_schedule(admitted).await?;
        let stored = self.shards.directory(admitted, |state| DATA_KEYS.get(state.0, &key)).await?;
        let bucket =
            stored.map(|it| it.bucket).filter(|it| it.set == KeySet::Audit && it.has_expired(admitted.at, &schedule));
        let Some(bucket) = bucket else { return Ok(()) };
        let known = self.shards.directory(admitted, |state| state.audit_groups()).await?;
        let logs: Vec<GroupId> = known.all().collect();
        // Search the month in which the key was used and one month on either side, to allow for clock skew and for
        // events that offline ports uploaded late.
        let first = Day::read("key", &format!("{}-01", Month(bucket.expires.0.saturating_sub(AUDIT_TERM_MONTHS + 1))))?;
        let (service, caller, start, end) =
            (self.clone(), admitted.clone(), first.start(), first.plus_months(3).start());
        let survey = self.retention_survey(admitted, Day::of(admitted.at)).await?;
        self.run_survey(async move {
            for id in logs {
                let log = Logs::only(service.groups.get(id)?, &caller).await?;
                let indexes = log.ranges(LogPeriod { since: Some(start), until: Some(end), with_late: false }).await?;
                let events = Events { service: &service, admitted: &caller, log, key, indexes };
                if events.concern_a_hold(&survey).await? || events.disclose_an_existing_record(&survey).await? {
                    let reason = "protects events about a held record, or disclosures of a record that still exists";
                    return Err(Invalid::new("key", reason.into()).into());
                }
            }
            Ok(())
        })
        .await
    }
}
