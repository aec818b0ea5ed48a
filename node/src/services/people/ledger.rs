//! Reading the accounting of disclosures: entries by record, agency, component and time, page by page, oldest first. Whoever reads sees entries of
//! records that he may see, and of an agency other than the operator's own ones; the rest is left out, and nothing tells of it.

use model::audit::beside::Beside;
use model::audit::event::{EventHeader, EventPayload};
use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::disclosure::ledger::{self, Way};
use model::disclosure::subject::told;
use model::disclosure::{DisclosedRecord, Disclosure};
use model::error::Invalid;
use model::ids::{AgencyId, RecordId};
use model::limits::PAGE_MAX;
use model::time::UnixMillis;
use proto::convert::disclosure::{entry_to, id};
use proto::v1 as message;
use raft::machine::State;

use super::{Reader, calls};
use crate::audit::{Receipt, Released, Unreleased};
use crate::error::ApiError;
use crate::gate::Admitted;
use crate::services::audit_cut::Sights;
use crate::services::{Api, page_size};

/// Leaves that one call looks at; where they do not fill its page, the next call goes on.
const LOOKED_AT_MAX: usize = 5_000;
/// Rows that are read at a time.
const ROWS: usize = 512;
/// Leaves of one event that are looked at: more attempts than any answer waits for.
const ATTEMPTS_MAX: usize = 64;

/// Which entries are asked for.
struct Wanted {
    way: Way,
    record: Option<RecordId>,
    agency: Option<Way>,
    component: Option<AgencyId>,
    since: Option<UnixMillis>,
    until: Option<UnixMillis>,
    for_subject: bool,
}

/// An event of the log that discloses.
struct Found {
    index: u64,
    leaf: StoredLeaf,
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
        // The way that leads to the fewest first.
        let of_component = component.as_ref().map(|component| Way::Component(component.to_string()));
        let way = record.map(Way::Record).or(agency.clone()).or(of_component).unwrap_or(Way::All);
        Ok(Self {
            way,
            record,
            agency,
            component,
            since: time("since", &request.since)?,
            until: time("until", &request.until)?,
            for_subject: request.for_subject,
        })
    }

    fn is(&self, disclosure: &Disclosure, record: &DisclosedRecord) -> bool {
        self.record.is_none_or(|wanted| wanted.0 == record.id)
            && self.agency.as_ref().is_none_or(|wanted| *wanted == Way::to_agency(&disclosure.to.agency))
            && self.component.as_ref().is_none_or(|wanted| wanted.as_str() == record.component)
    }
}

impl Api {
    pub(super) async fn list_disclosures(
        &self,
        admitted: &Admitted,
        request: message::ListDisclosuresRequest,
    ) -> Result<Released<message::ListDisclosuresResponse>, ApiError> {
        let (limit, wanted) = (page_size(request.limit)?, Wanted::of(&request)?);
        let reader = self.reader(calls::DISCLOSURE_LIST, admitted).await?;
        let group = self.audit_group("")?;
        group.linearize(admitted.left()?).await?;
        let (found, next) = group.read(|state| Ok(self.disclosures(state, &wanted, request.from, limit)))??;
        let (mut sights, mut entries, mut named) = (Sights::new(self, admitted), Vec::new(), Vec::new());
        for found in &found {
            for record in found.disclosure.records.iter().filter(|record| wanted.is(&found.disclosure, record)) {
                if sees(&reader, record) && sights.sees(RecordId(record.id))? {
                    entries.extend(found.entry(record, wanted.for_subject));
                    named.push(RecordId(record.id));
                }
            }
        }
        let body = message::ListDisclosuresResponse { entries, next, audit: None };
        let event = admitted.event(calls::DISCLOSURE_LIST.kind);
        let payload = EventPayload { beside: Beside::of(named, Vec::new()), ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, event, payload)).await
    }

    /// The next events that disclose what is asked for, and where the list goes on.
    fn disclosures(
        &self,
        state: State<'_>,
        wanted: &Wanted,
        from: Option<u64>,
        limit: usize,
    ) -> Result<(Vec<Found>, Option<u64>), ApiError> {
        let mut next = from.unwrap_or(0);
        if let Some(since) = wanted.since {
            next = next.max(state.first_leaf_at(since)?);
        }
        let end = wanted.until.map(|until| state.end_of_leaves_before(until)).transpose()?.unwrap_or(u64::MAX);
        let (way, mut found, mut looked_at, mut entries) = ([self.way(&wanted.way)], Vec::new(), 0, 0);
        loop {
            let page = state.leaves_found(&way, next, ROWS)?;
            for index in page.rows {
                if index >= end {
                    return Ok((found, None));
                }
                // One event may disclose a page of records, and answer and event name each.
                if found.len() == limit || entries >= PAGE_MAX || looked_at == LOOKED_AT_MAX {
                    return Ok((found, Some(index)));
                }
                looked_at += 1;
                next = index + 1;
                let in_time =
                    |one: &Found| one.leaf.open(index).is_ok_and(|leaf| leaf.is_within(wanted.since, wanted.until));
                if let Some(one) = self.disclosure(state, index)?.filter(in_time) {
                    entries +=
                        one.disclosure.records.iter().filter(|record| wanted.is(&one.disclosure, record)).count();
                    found.push(one);
                }
            }
            if !page.cut {
                return Ok((found, None));
            }
        }
    }

    fn way(&self, way: &Way) -> FoundBy {
        FoundBy::Token(self.0.records.keys().ring().disclosed(way))
    }

    /// The disclosure of a leaf, if it is the one of its event that counts.
    fn disclosure(&self, state: State<'_>, index: u64) -> Result<Option<Found>, ApiError> {
        let (leaf, recorded, header) = leaf_at(state, index)?;
        let mut attempts = Vec::new();
        for attempt in state.leaves_found(&[self.way(&Way::Event(header.id))], 0, ATTEMPTS_MAX)?.rows {
            attempts.push((attempt, leaf_at(state, attempt)?.2.verdict));
        }
        if ledger::entry(attempts) != Some(index) {
            return Ok(None);
        }
        // An entry is a part of the payload, and goes with it at the end of its term.
        let disclosure = self.opened(index, &leaf)?.1.and_then(|payload| payload.disclosure);
        Ok(disclosure.map(|disclosure| Found { index, leaf, recorded, disclosure }))
    }
}

/// Whether somebody reads about the records of a component: the operator answers for all, any other for its own.
fn sees(reader: &Reader, record: &DisclosedRecord) -> bool {
    AgencyId::new(&record.component).is_ok_and(|component| reader.viewer().sees_own_of(&component))
}

fn leaf_at(state: State<'_>, index: u64) -> Result<(StoredLeaf, UnixMillis, EventHeader), ApiError> {
    let damaged = |reason: String| ApiError::Internal(format!("audit leaf {index}: {reason}"));
    let row = state.leaves(index, 1)?.rows.pop().filter(|(at, _)| *at == index);
    let (_, leaf) = row.ok_or_else(|| damaged("is missing".into()))?;
    let opened = leaf.open(index).map_err(|error| damaged(error.to_string()))?;
    Ok((leaf, UnixMillis(opened.recorded_ms), opened.header))
}

impl Found {
    /// An entry as it is answered; None where the person concerned may not be told of it.
    fn entry(&self, record: &DisclosedRecord, for_subject: bool) -> Option<message::DisclosureEntry> {
        let entry = match for_subject {
            true => entry_to(&told(&self.disclosure, record)?, record),
            false => entry_to(&self.disclosure, record),
        };
        let receipt = Receipt(self.leaf.hash()).to_string();
        Some(message::DisclosureEntry { index: self.index, receipt, entered_at: self.recorded.rfc3339(), ..entry })
    }
}
