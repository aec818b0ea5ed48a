//! Reads the accounting of disclosures by record, agency, component and time, in pages, oldest first. A reader gets
//! only entries of records that they may see and, outside the operator, only those of their own agency. Others are
//! omitted without a trace.

use std::ops::Range;

use futures_util::future::try_join_all;
use model::audit::beside::Beside;
use model::audit::disclosure::ledger::Way;
use model::audit::disclosure::subject::told;
use model::audit::disclosure::{DisclosedRecord, Disclosure, ledger};
use model::audit::event::EventPayload;
use model::audit::found_by::FoundBy;
use model::audit::groups;
use model::audit::leaf::Leaf;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, RecordId};
use model::base::limits::PAGE_MAX;
use model::base::time::UnixMillis;
use node_core::audit::{Receipt, Released, Unreleased};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::requests::page_size;
use node_core::services::shards::log_reads::Order;
use node_core::services::shards::logs::{Logs, MergedLeaf};
use proto::convert::disclosure::{entry_to, id};
use proto::v1 as message;

use crate::disclosures::{DISCLOSURE_LIST, DisclosureService};
use crate::people::Reader;

/// Leaves scanned per call. If they do not fill the page, the next call continues.
const LOOKED_AT_MAX: usize = 5_000;
/// The most leaves read for one event. A retried append logs the event again, and each copy is called an attempt; this
/// limit exceeds the number of attempts that any answer waits for.
const ATTEMPTS_MAX: usize = 64;
/// How far before the requested period to look for other attempts of an event.
const ATTEMPTS_MS: u64 = 31 * 24 * 60 * 60 * 1_000;
/// Leaves whose attempts are looked up in one round.
const BATCH: usize = 32;

/// The filter for entries.
struct Wanted {
    /// The search index to read.
    way: Way,
    record: Option<RecordId>,
    agency: Option<Way>,
    component: Option<AgencyId>,
    since: Option<UnixMillis>,
    until: Option<UnixMillis>,
    for_subject: bool,
}

/// An audit event with a disclosure.
struct Found {
    merged: MergedLeaf,
    recorded: UnixMillis,
    disclosure: Disclosure,
}

impl Wanted {
    fn of(request: &message::ListDisclosuresRequest) -> Result<Self, Invalid> {
        let given = |text: &str| Some(text.trim().to_string()).filter(|text| !text.is_empty());
        let time = |field: &str, text: &str| given(text).map(|text| UnixMillis::read(field, &text)).transpose();
        let record = given(&request.record).map(|record| id("record", &record)).transpose()?;
        let agency = given(&request.agency).map(|agency| Way::to_agency(&agency));
        let component = given(&request.component).map(|component| AgencyId::new(&component)).transpose();
        let component = component.map_err(|error| Invalid::new("component", error.reason))?;
        // Use the most selective index first.
        let of_component = component.as_ref().map(|component| Way::Component(component.to_string()));
        let index_key = record.map(Way::Record).or(agency.clone()).or(of_component).unwrap_or(Way::All);
        Ok(Self {
            way: index_key,
            record,
            agency,
            component,
            since: time("since", &request.since)?,
            until: time("until", &request.until)?,
            for_subject: request.for_subject,
        })
    }

    fn matches(&self, disclosure: &Disclosure, record: &DisclosedRecord) -> bool {
        self.record.is_none_or(|wanted| wanted.0 == record.id)
            && self.agency.as_ref().is_none_or(|wanted| *wanted == Way::to_agency(&disclosure.to.agency))
            && self.component.as_ref().is_none_or(|wanted| wanted.as_str() == record.component)
    }
}

impl DisclosureService {
    pub(super) async fn list_disclosures(
        &self,
        admitted: &Admitted,
        request: message::ListDisclosuresRequest,
    ) -> Result<Released<message::ListDisclosuresResponse>, ApiError> {
        let (limit, wanted) = (page_size(request.limit)?, Wanted::of(&request)?);
        let reader = self.people.reader(DISCLOSURE_LIST, admitted).await?;
        let logs = self.shards.current_logs(admitted).await?;
        if request.from.is_some() && request.from_added.is_empty() && logs.groups.len() > 1 {
            let text = "is missing: the cluster has several audit groups; list again from the first page";
            return Err(Invalid::new("from_added", text.into()).into());
        }
        let from = [vec![request.from.unwrap_or(0)], request.from_added.clone()].concat();
        let (found, next) = self.disclosures(&logs, &wanted, &from, limit).await?;
        let (mut redaction, mut entries, mut named) = (self.redactor.redaction(admitted), Vec::new(), Vec::new());
        for found in &found {
            for record in found.disclosure.records.iter().filter(|record| wanted.matches(&found.disclosure, record)) {
                if sees(&reader, record) && redaction.sees(RecordId(record.id)).await? {
                    entries.extend(found.entry(record, wanted.for_subject));
                    named.push(RecordId(record.id));
                }
            }
        }
        let mut positions = next.into_iter();
        let (next, next_added, behind) = (positions.next(), positions.collect(), logs.lagging_names());
        let body = message::ListDisclosuresResponse { entries, next, next_added, behind, audit: None };
        let event = admitted.event(DISCLOSURE_LIST.kind);
        let payload = EventPayload { beside: Beside::of(named, Vec::new()), ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, event, payload)).await
    }

    /// The next matching disclosure events, and the position to continue from in each log, if any remain.
    async fn disclosures(
        &self,
        logs: &Logs,
        wanted: &Wanted,
        from: &[u64],
        limit: usize,
    ) -> Result<(Vec<Found>, Vec<u64>), ApiError> {
        let mut ranges = logs.within(wanted.since, wanted.until).await?;
        for (range, from) in ranges.iter_mut().zip(from) {
            range.start = range.start.max(*from);
        }
        // The attempts of an event are close in time, so a list of recent entries does not need the archive.
        let attempt_ranges = logs.within(wanted.since.map(|since| since.before(ATTEMPTS_MS)), None).await?;
        let (way, mut found, mut looked_at, mut entries) = ([self.way(&wanted.way)], Vec::new(), 0, 0);
        let mut reading = logs.read(&way, ranges, Order::OldestFirst);
        loop {
            let (mut positions, mut reads) = (vec![reading.places()], Vec::new());
            while reads.len() < BATCH.min(limit + 1 - found.len())
                && let Some(merged) = reading.next().await?
            {
                positions.push(reading.places());
                reads.push(self.disclosure(logs, attempt_ranges.as_slice(), wanted, merged));
            }
            if reads.is_empty() {
                return Ok((found, Vec::new()));
            }
            for (one, position) in try_join_all(reads).await?.into_iter().zip(positions) {
                // One event may disclose a page of records. The response and its audit event name every one, so entries
                // are limited too.
                if found.len() == limit || entries >= PAGE_MAX || looked_at == LOOKED_AT_MAX {
                    return Ok((found, position));
                }
                looked_at += 1;
                if let Some(one) = one {
                    entries +=
                        one.disclosure.records.iter().filter(|record| wanted.matches(&one.disclosure, record)).count();
                    found.push(one);
                }
            }
        }
    }

    fn way(&self, way: &Way) -> FoundBy {
        FoundBy::Token(self.records.keys().ring().disclosed(way))
    }

    /// A leaf's disclosure, if it is in the requested period and is the one attempt that `ledger::entry` picks to
    /// represent its event, among the attempts in all logs.
    async fn disclosure(
        &self,
        logs: &Logs,
        attempt_ranges: &[Range<u64>],
        wanted: &Wanted,
        merged: MergedLeaf,
    ) -> Result<Option<Found>, ApiError> {
        let leaf = decode_leaf(&merged)?;
        let (way, mut attempts) = ([self.way(&Way::Event(leaf.header.id))], Vec::new());
        let mut reading = logs.read(&way, attempt_ranges.iter().cloned(), Order::OldestFirst);
        while attempts.len() < ATTEMPTS_MAX
            && let Some(attempt) = reading.next().await?
        {
            attempts.push(((attempt.group, attempt.index), decode_leaf(&attempt)?.header.verdict));
        }
        if !leaf.is_within(wanted.since, wanted.until) || ledger::entry(attempts) != Some((merged.group, merged.index))
        {
            return Ok(None);
        }
        // An entry is part of the event's payload, and is deleted with it when its retention ends.
        let disclosure =
            self.reader.decrypt_event(merged.index, &merged.stored)?.1.and_then(|payload| payload.disclosure);
        Ok(disclosure.map(|disclosure| Found { merged, recorded: UnixMillis(leaf.recorded_ms), disclosure }))
    }
}

/// Whether a reader may see entries about a component's records: the operator sees all, others only their own.
fn sees(reader: &Reader, record: &DisclosedRecord) -> bool {
    AgencyId::new(&record.component).is_ok_and(|component| reader.viewer().sees_own_of(&component))
}

fn decode_leaf(MergedLeaf { group, index, stored, .. }: &MergedLeaf) -> Result<Leaf, ApiError> {
    stored.open(*index).map_err(|error| ApiError::Internal(format!("leaf {index} of {group}: {error}")))
}

impl Found {
    /// An entry for the response. None if it must be withheld from the person concerned.
    fn entry(&self, record: &DisclosedRecord, for_subject: bool) -> Option<message::DisclosureEntry> {
        let entry = match for_subject {
            true => entry_to(&told(&self.disclosure, record)?, record),
            false => entry_to(&self.disclosure, record),
        };
        let (group, receipt) = (groups::told(self.merged.group), Receipt(self.merged.stored.hash()).to_string());
        Some(message::DisclosureEntry {
            group,
            index: self.merged.index,
            receipt,
            entered_at: self.recorded.rfc3339(),
            ..entry
        })
    }
}
