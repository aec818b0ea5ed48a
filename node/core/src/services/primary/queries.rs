//! The primary query history (F19.4, F28), newest first. It is read from inspection events, so there is no second copy.
//! Unlike the audit log, it shows authorised users only who was at a lane and the outcome, and nothing of hidden
//! lookouts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::audit::beside::Beside;
use model::audit::event::{EventHeader, EventKind, EventPayload, GROUND, TRAVELLER, Term, UNCHECKED, Verdict};
use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::audit::subject::{Subject, subjects};
use model::base::error::Invalid;
use model::base::ids::{PortId, RequestId, UserId, check_code, to_hex};
use model::base::limits::{PAGE_BYTES_MAX, QUERIES_LOOKED_AT_MAX, TRAVELLERS_MAX};
use model::base::time::UnixMillis;
use model::records::crossing;
use model::records::crossing::is_same_plate;
use model::records::retention::CrossingTerms;
use model::screening::primary::{Advice, Ground};
use model::screening::verdict::{Findings, Flag};
use proto::v1 as message;

use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::records::Records;
use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::{AuditRedactor, Redaction};
use crate::services::crossings::{CrossingReader, VisibleCrossing};
use crate::services::partners::consult::Consultation;
use crate::services::primary::QUERY_HISTORY;
use crate::services::reading::RecordReader;
use crate::services::requests::fields::{given, time};
use crate::services::requests::{Requests, page_size};
use crate::services::shards::Shards;
use crate::services::shards::log_reads::Order;
use crate::services::shards::logs::{MergedLeaf, Reading};
use crate::services::verdict::{Flags, flag_of};

/// Search criteria, all of which must match.
#[derive(Debug, Default)]
struct Wanted {
    document: Option<Subject>,
    name: Option<Subject>,
    plate: Option<String>,
    port: Option<String>,
    lane: Option<String>,
    officer: Option<String>,
    lookout: Option<Subject>,
    from: Option<UnixMillis>,
    to: Option<UnixMillis>,
}

impl Wanted {
    /// Reads the criteria of a request. If it names a lane but no port, the caller's `own_port` is used.
    fn of(request: &message::QueriesRequest, own_port: &PortId) -> Result<Self, Invalid> {
        let subject = |field: &str, text: &str, of: fn(&str) -> Option<Subject>| {
            let nothing = || Invalid::new(field, "has neither letters nor digits".into());
            given(text).map(|text| of(text).ok_or_else(nothing)).transpose()
        };
        let plate = given(&request.plate).map(str::to_string);
        if plate.as_deref().is_some_and(|plate| Subject::plate(plate).is_empty()) {
            return Err(Invalid::new("plate", "has neither letters nor digits".into()));
        }
        let lane = given(&request.lane).map(|lane| check_code("lane", lane).map(|()| lane.to_string())).transpose()?;
        let port = given(&request.port).map(PortId::new).transpose()?;
        let port = port.or_else(|| lane.is_some().then(|| own_port.clone()));
        let officer = given(&request.officer).map(UserId::new).transpose();
        let officer = officer.map_err(|error| Invalid::new("officer", error.reason))?;
        Ok(Self {
            document: subject("document", &request.document, Subject::number)?,
            name: subject("name", &request.name, Subject::name)?,
            plate,
            port: port.map(|port| port.to_string()),
            lane,
            officer: officer.map(|officer| officer.to_string()),
            lookout: given(&request.lookout).map(str::parse).transpose()?.map(Subject::Record),
            from: time("from", &request.from)?,
            to: time("to", &request.to)?,
        })
    }

    /// The most selective index keys. Without keys, all events are scanned.
    fn ways(&self, service: &QueryHistory) -> Vec<FoundBy> {
        let ring = service.records.keys().ring();
        let token = |subject: &Subject| FoundBy::Token(ring.asked(subject));
        if let Some(subject) = self.document.as_ref().or(self.name.as_ref()).or(self.lookout.as_ref()) {
            vec![token(subject)]
        } else if let Some(plate) = &self.plate {
            Subject::plate(plate).iter().map(token).collect()
        } else if let Some(officer) = &self.officer {
            vec![FoundBy::User(officer.clone())]
        } else {
            self.port.iter().cloned().map(FoundBy::Port).collect()
        }
    }

    /// Checks the unencrypted header.
    fn matches_header(&self, header: &EventHeader) -> bool {
        is_query(header)
            && self.port.as_ref().is_none_or(|port| header.port == *port)
            && self.officer.as_ref().is_none_or(|officer| header.user == *officer)
    }

    /// Checks the query as the caller sees it, so that hidden values match nothing.
    fn matches(&self, payload: &EventPayload, at: UnixMillis, query: &message::QueryRecord) -> bool {
        let named = subjects(payload, at);
        let is_named = |wanted: &Option<Subject>| wanted.as_ref().is_none_or(|wanted| named.contains(wanted));
        is_named(&self.document)
            && is_named(&self.name)
            && is_named(&self.lookout)
            && self.plate.as_deref().is_none_or(|plate| is_same_plate(plate, &query.plate))
            && self.lane.as_ref().is_none_or(|lane| *lane == query.lane)
    }
}

/// Whether an event is a primary query: an inspection that was answered.
pub(super) fn is_query(header: &EventHeader) -> bool {
    (header.kind(), header.verdict()) == (Some(EventKind::Inspect), Some(Verdict::Answered))
}

/// A part of the history.
struct Page {
    queries: Vec<(RequestId, message::QueryRecord)>,
    /// For each log, the index that the next page starts below.
    next: Option<Vec<u64>>,
}

/// Finds earlier queries and crossings of a traveller.
#[derive(Clone)]
pub struct QueryHistory {
    pub(crate) records: Records,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) redactor: Arc<AuditRedactor>,
}

impl QueryHistory {
    pub(super) async fn list_queries(
        &self,
        admitted: &Admitted,
        request: message::QueriesRequest,
    ) -> Result<Released<message::QueriesResponse>, ApiError> {
        let (size, wanted) = (page_size(request.page_size)?, Wanted::of(&request, &admitted.caller.port)?);
        let before = match request.page_token.as_str() {
            "" => None,
            token => {
                let positions = self.records.decrypt_page_token(token).and_then(|bytes| positions_of(&bytes));
                Some(positions.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?)
            }
        };
        let logs = self.shards.current_logs(admitted).await?;
        let mut redaction = self.redactor.redaction(admitted);
        // Not even the page length may reveal how often a hidden lookout was hit.
        let is_hidden = match wanted.lookout {
            Some(Subject::Record(id)) => !redaction.sees(id).await?,
            _ => false,
        };
        let mut ranges = logs.within(wanted.from, wanted.to).await?;
        // A log that was added since the first page has nothing older than that page.
        if let Some(before) = if is_hidden { Some(Vec::new()) } else { before } {
            ranges = ranges.into_iter().zip(before).map(|(all, before)| all.start..all.end.min(before)).collect();
        }
        let ways = wanted.ways(self);
        let reading = logs.read(&ways, ranges, Order::NewestFirst).expecting(size + 1);
        let Page { queries, next } = self.newest_queries(reading, &wanted, size, &mut redaction).await?;
        let (encounters, mut shown): (Vec<RequestId>, Vec<message::QueryRecord>) = queries.into_iter().unzip();
        let mut crossings = self.visible_crossings(admitted, &encounters).await?;
        for (encounter, query) in encounters.iter().zip(&mut shown) {
            query.dispositions = dispositions(crossings.remove(encounter).unwrap_or_default());
        }
        let next_page_token =
            next.map(|next| self.records.encrypt_page_token(&bytes_of(&next))).transpose()?.unwrap_or_default();
        let body =
            message::QueriesResponse { queries: shown, next_page_token, behind: logs.lagging_names(), audit: None };
        let payload = EventPayload { beside: Beside::of(Vec::new(), encounters), ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(QUERY_HISTORY.kind), payload)).await
    }

    /// A page of queries from a scan.
    async fn newest_queries(
        &self,
        mut reading: Reading<'_>,
        wanted: &Wanted,
        size: usize,
        redaction: &mut Redaction<'_>,
    ) -> Result<Page, ApiError> {
        let (mut queries, mut bytes, mut looked_at) = (Vec::new(), 0, 0);
        // An attempt that was repeated may have left its event twice.
        let (mut seen, terms) = (BTreeSet::new(), self.crossing_terms()?);
        loop {
            let positions = reading.places();
            let Some(MergedLeaf { index, stored, .. }) = reading.next().await? else {
                return Ok(Page { queries, next: None });
            };
            if queries.len() == size || bytes > PAGE_BYTES_MAX || looked_at == QUERIES_LOOKED_AT_MAX {
                return Ok(Page { queries, next: Some(positions) });
            }
            looked_at += 1;
            if let Some((encounter, query)) = self.query(index, &stored, wanted, &terms, redaction).await?
                && seen.insert(encounter)
            {
                bytes += stored.payload.as_ref().map_or(0, |payload| payload.ciphertext.len());
                queries.push((encounter, query));
            }
        }
    }

    /// An event as a history row, if it is an answered inspection that is still in the history.
    pub(super) async fn any_query(
        &self,
        index: u64,
        stored: &StoredLeaf,
        terms: &CrossingTerms,
        redaction: &mut Redaction<'_>,
    ) -> Result<Option<(RequestId, message::QueryRecord)>, ApiError> {
        self.query(index, stored, &Wanted::default(), terms, redaction).await
    }

    /// Like `any_query`, but only if the event also matches `wanted`.
    async fn query(
        &self,
        index: u64,
        stored: &StoredLeaf,
        wanted: &Wanted,
        terms: &CrossingTerms,
        redaction: &mut Redaction<'_>,
    ) -> Result<Option<(RequestId, message::QueryRecord)>, ApiError> {
        let leaf = stored.open(index).map_err(|error| ApiError::Internal(error.to_string()))?;
        let (in_time, header) = (leaf.is_within(wanted.from, wanted.to), leaf.header);
        if !in_time || !wanted.matches_header(&header) {
            return Ok(None);
        }
        // An event past its retention period is no longer part of the history.
        let (_, Some(mut payload)) = self.reader.decrypt_event(index, stored)? else { return Ok(None) };
        redaction.redact(&header, &mut payload).await?;
        let query = record_of(&header, &payload);
        if !wanted.matches(&payload, UnixMillis(header.at_ms), &query)
            || self.has_ended(terms, &header, &payload).await?
        {
            return Ok(None);
        }
        let is_pending = Flags::from_terms(&payload.terms).has(Flag::PartnerPending);
        if is_pending && let Some(later) = Box::pin(self.followed_partners(&header)).await? {
            payload.terms.retain(|term| flag_of(term).is_none_or(|(_, flag)| !flag.is_from_partner()));
            payload.terms.extend(later.to_terms());
        }
        Ok(Some((RequestId(header.id), if is_pending { record_of(&header, &payload) } else { query })))
    }

    /// The partners' flags that the lane last received by `Follow`, for an inspection that was answered while partners
    /// were pending.
    async fn followed_partners(&self, inspection: &EventHeader) -> Result<Option<Flags>, ApiError> {
        let query = Consultation::of_encounter(RequestId(inspection.id), "", Default::default()).id;
        let (logs, ways) =
            (self.shards.logs(), [FoundBy::Token(self.records.keys().ring().asked(&Subject::Record(query)))]);
        let mut reading = logs.read(&ways, logs.within(None, None).await?, Order::NewestFirst);
        while let Some(MergedLeaf { index, stored, .. }) = reading.next().await? {
            if let (leaf, Some(payload)) = self.reader.decrypt_event(index, &stored)?
                && (leaf.header.kind(), leaf.header.verdict())
                    == (Some(EventKind::FederatedView), Some(Verdict::Answered))
            {
                return Ok(Some(Flags::from_terms(&payload.terms)));
            }
        }
        Ok(None)
    }

    /// The visible crossings of each encounter, newest first. Only their decisions may be shown, because documents that
    /// are restricted to primary are not removed.
    async fn visible_crossings(
        &self,
        admitted: &Admitted,
        encounters: &[RequestId],
    ) -> Result<BTreeMap<RequestId, Vec<VisibleCrossing>>, ApiError> {
        let mut found = BTreeMap::<RequestId, Vec<VisibleCrossing>>::new();
        let Some(records) = self.stored_crossings_of_all(encounters).await? else {
            for encounter in encounters {
                let wanted = crossing::Wanted { encounter: Some(*encounter), ..Default::default() };
                found.insert(*encounter, self.crossings.newest_crossings(admitted, &wanted, TRAVELLERS_MAX).await?);
            }
            return Ok(found);
        };
        for record in records {
            if let Some(one) = self.crossings.open_crossing(admitted, Some(record), true).await? {
                found.entry(one.crossing.encounter).or_default().push(one);
            }
        }
        Ok(found)
    }
}

/// The decisions in an encounter's newest crossings, by traveller position.
fn dispositions(mut crossings: Vec<VisibleCrossing>) -> Vec<String> {
    crossings.truncate(TRAVELLERS_MAX);
    crossings.sort_by_key(|one| (one.crossing.place, one.header.id));
    crossings.into_iter().map(|one| one.crossing.disposition).collect()
}

/// Encodes log positions for a page token. The tokens of different lists are told apart by their length, so commas are
/// added: two positions would otherwise be as long as a record id.
pub(super) fn bytes_of(positions: &[u64]) -> Vec<u8> {
    positions.iter().map(|position| position.to_be_bytes()).collect::<Vec<_>>().join(&b',')
}

/// Reads what [`bytes_of`] writes.
pub(super) fn positions_of(bytes: &[u8]) -> Option<Vec<u64>> {
    let position = |chunk: &[u8]| chunk.first_chunk().copied().map(u64::from_be_bytes);
    let positions: Vec<u64> = bytes.chunks(size_of::<u64>() + 1).map(position).collect::<Option<_>>()?;
    (!positions.is_empty() && bytes_of(&positions) == bytes).then_some(positions)
}

/// An event as a history row: the queries, and the advice that follows from its remaining grounds.
pub(super) fn record_of(header: &EventHeader, payload: &EventPayload) -> message::QueryRecord {
    let mut query = message::QueryRecord {
        encounter: to_hex(&header.id),
        at: UnixMillis(header.at_ms).rfc3339_seconds(),
        port: header.port.clone(),
        officer: header.user.clone(),
        micros: header.circumstances.as_ref().map_or(0, |it| it.micros),
        ..Default::default()
    };
    let (mut grounds, mut is_whole) = (BTreeSet::new(), true);
    for Term { field, value } in &payload.terms {
        match field.as_str() {
            TRAVELLER => query.travellers.push(message::Traveller::default()),
            GROUND => grounds.extend(value.parse::<Ground>()),
            UNCHECKED => is_whole = false,
            "lane" => query.lane.clone_from(value),
            "device" => query.device.clone_from(value),
            "plate" => query.plate.clone_from(value),
            field => {
                if let Some(traveller) = query.travellers.last_mut() {
                    fill(traveller, field, value);
                }
            }
        }
    }
    let findings = Findings::new(grounds.iter().map(|ground| ground.cause), Vec::new(), is_whole);
    let verdict = Flags::from_terms(&payload.terms).verdict(&findings, |_| true);
    (query.referred, query.reason) = (verdict.advice == Advice::Refer.code(), verdict.reason);
    let hits: BTreeSet<String> = payload.hits().map(|result| to_hex(&result.id)).collect();
    query.hits = hits.into_iter().collect();
    query.overridden =
        u32::try_from(payload.results.iter().filter(|result| result.overridden).count()).unwrap_or(u32::MAX);
    query
}

fn fill(traveller: &mut message::Traveller, field: &str, value: &str) {
    let target = match field {
        "mrz" => &mut traveller.mrz,
        "name" => &mut traveller.name,
        "birth_date" => &mut traveller.birth_date,
        "nationality" => &mut traveller.nationality,
        "document" => &mut traveller.document,
        "document_kind" => &mut traveller.document_kind,
        "document_country" => &mut traveller.document_country,
        "redress_number" => &mut traveller.redress_number,
        _ => return,
    };
    *target = value.to_string();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::services::requests::terms::AuditTerms;
    use model::audit::event::ResultRef;
    use model::base::ids::AgencyId;
    use model::base::ids::NodeId;
    use model::base::ids::Purpose;
    use model::command::envelope::Caller;

    fn header() -> EventHeader {
        let caller = Caller {
            user: UserId::new("officer").expect("a code"),
            agency: AgencyId::new("CBP").expect("a code"),
            port: PortId::new("2404").expect("a code"),
            purpose: Purpose::new("primary").expect("a code"),
            node: NodeId(1),
        };
        EventHeader::new(EventKind::Inspect, RequestId([7; 16]), &caller, UnixMillis(1_800_000_000_000))
    }

    fn inspect_request() -> message::InspectRequest {
        let typed = message::Traveller { name: "Ann Lee".into(), birth_date: "1970".into(), ..Default::default() };
        let read =
            message::Traveller { document: "P1234567".into(), document_kind: "passport".into(), ..Default::default() };
        let (lane, plate, device) = ("4".into(), "TX:ABC1234".into(), "reader".into());
        message::InspectRequest { lane, plate, device, travellers: vec![typed, read], ..Default::default() }
    }

    #[test]
    fn log_positions_round_trip_and_those_of_other_lists_are_rejected() {
        for positions in [vec![7], vec![u64::MAX, 0, 44]] {
            assert_eq!(positions_of(&bytes_of(&positions)), Some(positions));
        }
        assert!([0, 9, 16, 24, 28].iter().all(|length| positions_of(&vec![b','; *length]).is_none()));
    }

    #[test]
    fn a_history_row_has_the_query_and_the_advice_from_its_grounds() {
        let mut payload = EventPayload { terms: inspect_request().terms(), ..EventPayload::default() };
        let of = |payload: &EventPayload| record_of(&header(), payload);
        let nothing = of(&payload);
        assert_eq!((nothing.travellers, nothing.plate.as_str()), (inspect_request().travellers, "TX:ABC1234"));
        assert_eq!((nothing.lane.as_str(), nothing.port.as_str(), nothing.referred), ("4", "2404", false));

        let record = model::base::ids::RecordId([3; 16]);
        payload.results.push(ResultRef { id: record.0, version: 1, score: 900_000, overridden: false, minimal: false });
        payload.terms.push(Term { field: GROUND.into(), value: format!("lookout 2 {record}") });
        let referred = of(&payload);
        assert_eq!((referred.referred, referred.hits), (true, vec![record.to_string()]));
        // The view of a caller who may not see the lookout.
        payload.results.clear();
        payload.terms.retain(|term| term.field != GROUND);
        assert_eq!(of(&payload), of(&EventPayload { terms: inspect_request().terms(), ..EventPayload::default() }));
    }

    #[test]
    fn a_query_matches_by_visible_fields_and_a_lane_defaults_to_the_callers_port() {
        let payload = EventPayload { terms: inspect_request().terms(), ..EventPayload::default() };
        let own_port = PortId::new("2404").expect("a code");
        let finds = |request: message::QueriesRequest| {
            let (wanted, header) = (Wanted::of(&request, &own_port).expect("is valid"), header());
            wanted.matches_header(&header) && wanted.matches(&payload, UnixMillis(0), &record_of(&header, &payload))
        };
        let all = message::QueriesRequest::default;
        for (request, expected) in [
            (all(), true),
            (message::QueriesRequest { document: "p-1234567".into(), ..all() }, true),
            (message::QueriesRequest { name: "LEE, ann".into(), plate: "abc 1234".into(), ..all() }, true),
            (message::QueriesRequest { lane: "4".into(), officer: "officer".into(), ..all() }, true),
            (message::QueriesRequest { lane: "4".into(), port: "2405".into(), ..all() }, false),
            (message::QueriesRequest { lane: "5".into(), ..all() }, false),
            (message::QueriesRequest { plate: "CA:ABC1234".into(), ..all() }, false),
            (message::QueriesRequest { name: "Ann".into(), ..all() }, false),
        ] {
            assert_eq!(finds(request.clone()), expected, "{request:?}");
        }
        let wrong = |request: message::QueriesRequest| Wanted::of(&request, &own_port).expect_err("is invalid").field;
        assert_eq!(wrong(message::QueriesRequest { document: " - ".into(), ..all() }), "document");
        assert_eq!(wrong(message::QueriesRequest { plate: "-".into(), ..all() }), "plate");
        assert_eq!(wrong(message::QueriesRequest { officer: "a b".into(), ..all() }), "officer");
    }
}
