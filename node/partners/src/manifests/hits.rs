//! What screening found, as officers see it, and their decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use access::Act;
use model::access::admit::{Hidden, Seen};
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{ChangeKind, EventKind, EventPayload};
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::RecordId;
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_MAX, REASON_CHARS_MAX};
use model::base::text::text;
use model::command::Changed;
use model::identity::ssn;
use model::records::record::{Stamp, StoredRecord};
use model::screening::manifest::{Boarding, Decision, Finding, Listing, Passenger};
use model::screening::primary::priority;
use model::screening::screen::Hit;
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::cases::page::Page;
use node_core::services::manifests::{Opened, Reachable, is_operator, sees_results};
use node_core::services::requests::request_id;
use node_core::services::search::input::Freshness;
use node_core::services::search::messages::{hit_message, results};
use node_core::services::writing::handlers::Reply;
use node_core::services::writing::present;
use prost::Message;
use proto::convert::manifests::optional_code;
use proto::v1;

use crate::manifests::ManifestService;
use crate::manifests::amend::Amendment;

/// Lookouts that are read together.
const LOOKOUTS_AT_ONCE: usize = 128;
/// The `cause` of the finding that reports the entry rules' assessment of a traveller.
const ENTRY: &str = "entry";

/// Entries as one caller sees them.
pub(crate) struct PassengerPage<'a> {
    service: &'a ManifestService,
    admitted: &'a Admitted,
    /// The caller with the visibility of an officer at primary inspection, if the caller may see hits.
    pub officer: Option<Admitted>,
    pub passengers: Page<v1::PassengerRecord>,
    /// The entries and the lookouts that they name.
    pub shown: Vec<RecordId>,
    /// The slots whose records groups answered. The page omits data from other slots, so a response must name the
    /// missing groups if it sets this to fewer than all slots.
    pub reachable: Reachable,
    /// Whether the caller may know of each lookout that has been read.
    lookouts: BTreeMap<RecordId, bool>,
}

impl<'a> PassengerPage<'a> {
    pub fn new(service: &'a ManifestService, admitted: &'a Admitted, size: u32) -> Result<Self> {
        Ok(Self {
            service,
            admitted,
            officer: service.manifests.as_lane_officer(admitted),
            passengers: Page::new(size)?,
            shown: Vec::new(),
            reachable: Reachable::all(),
            lookouts: BTreeMap::new(),
        })
    }

    pub fn is_full(&self) -> bool {
        self.passengers.is_full() || self.shown.len() >= PAGE_MAX
    }

    /// Reads a lookout whose records group is unreachable from this node's watch set. None if that copy is too stale to
    /// decide who may see the lookout.
    fn watched_lookout(&self, id: RecordId) -> Result<Option<StoredRecord>> {
        let routing = self.service.shards.routing()?;
        match routing.holder(id.slot()).and_then(|share| self.service.shards.copy_age(self.admitted, share.group())) {
            Ok(_) => self.service.store.watched(id, None),
            Err(_) => Ok(None),
        }
    }

    /// Reads the lookouts that these entries' findings name, for [`Self::sees`].
    pub async fn read_lookouts(&mut self, entries: &[Opened<Passenger>]) -> Result<()> {
        let Some(officer) = &self.officer else { return Ok(()) };
        let mut unread = BTreeSet::<RecordId>::new();
        for entry in entries {
            let named = entry.body.vetting.screening.findings.iter().filter_map(|finding| finding.lookout);
            unread.extend(named.filter(|id| !self.lookouts.contains_key(id)));
        }
        let (mut wanted, mut records) = (Vec::new(), Vec::new());
        for id in unread {
            self.lookouts.insert(id, false);
            match self.reachable.has(id) {
                true => wanted.push((DATASET, id, None)),
                false => records.push(self.watched_lookout(id)?),
            }
        }
        for part in wanted.chunks(LOOKOUTS_AT_ONCE) {
            let read = self.service.store.get_many(part).await?;
            records.extend(read);
        }
        for record in records.into_iter().flatten() {
            let (id, record) = (record.header.id, Hidden::new(record));
            // A hidden lookout is revealed only while it is on primary.
            let on_primary = record.presence(officer.at).on_primary;
            self.lookouts.insert(id, !matches!(officer.visibility.show(record, on_primary), Seen::Nothing));
        }
        Ok(())
    }

    /// Whether the caller may know of a finding.
    pub fn sees(&self, finding: &Finding) -> bool {
        self.officer.is_some() && finding.lookout.is_none_or(|id| self.lookouts.get(&id) == Some(&true))
    }

    pub async fn push(&mut self, entry: &Opened<Passenger>) -> Result<()> {
        Box::pin(self.read_lookouts(std::slice::from_ref(entry))).await?;
        let (mut row, vetting) =
            (Box::pin(self.service.manifests.carrier_data_within(entry, &self.reachable)).await?, &entry.body.vetting);
        if sees_results(self.admitted, &entry.header.owner) {
            (row.result, row.update_pending) = (vetting.result().to_string(), entry.body.has_update());
        }
        if self.officer.is_some() {
            (row.version, row.open) = (entry.header.version, entry.body.is_open());
            row.decision = vetting.decision.as_ref().map(decision_message);
            for finding in &vetting.screening.findings {
                if !self.sees(finding) {
                    continue;
                }
                self.shown.extend(finding.lookout);
                row.findings.push(v1::PassengerFinding {
                    cause: finding.cause.to_string(),
                    reason: finding.reason().into(),
                    lookout: finding.lookout.map(|id| id.to_string()).unwrap_or_default(),
                });
            }
        }
        self.shown.push(entry.header.id);
        self.passengers.push(entry.header.clone(), row.encoded_len(), row);
        Ok(())
    }
}

fn decision_message(decision: &Decision) -> v1::BoardingDecision {
    let result = if decision.may_board { Boarding::Board } else { Boarding::DoNotBoard };
    v1::BoardingDecision {
        result: result.to_string(),
        reason: decision.reason.clone(),
        by: decision.made.by.to_string(),
        at: decision.made.at.rfc3339_seconds(),
    }
}

pub(super) fn no_lane_officer(admitted: &Admitted) -> ApiError {
    match is_operator(admitted) {
        true => admitted.also_needs(Function::PrimaryQuery),
        false => ApiError::only_for("officers of the operating agency"),
    }
}

impl ManifestService {
    pub(super) async fn list_flight_hits(
        &self,
        admitted: &Admitted,
        request: v1::FlightHitsRequest,
    ) -> Reply<v1::FlightHitsResponse> {
        self.manifests.require_manifests(admitted, Act::Read).await?;
        let mut page = PassengerPage::new(self, admitted, request.page_size)?;
        page.officer.as_ref().ok_or_else(|| no_lane_officer(admitted))?;
        let mut walk = self.manifests.walk_listing(admitted, Listing::Hits);
        walk.after = self.case_reader.timed_place(&request.page_token)?;
        self.store.catch_up(None, admitted.left()?).await?;
        let next = loop {
            let before = walk.after;
            let Some(row) = walk.next_row().await? else { break None };
            if page.is_full() || walk.taken > LIST_LOOKED_AT_MAX {
                break before;
            }
            if let Some(entry) = self.manifests.see_apis_record::<Passenger>(admitted, walk.record(row).await?)? {
                page.push(&entry).await?;
            }
        };
        let body = v1::FlightHitsResponse {
            passengers: page.passengers.rows,
            next_page_token: self.case_reader.timed_token(next)?,
            audit: None,
        };
        self.manifests.release_apis(admitted, EventKind::ManifestView, page.shown, body).await
    }

    pub(super) async fn read_passenger(
        &self,
        admitted: &Admitted,
        request: v1::GetPassengerRequest,
    ) -> Reply<v1::GetPassengerResponse> {
        let entry = self.manifests.requested_apis_record::<Passenger>(admitted, &request.id).await?;
        let (mut page, mut hits) = (PassengerPage::new(self, admitted, 1)?, Vec::<Hit>::new());
        page.reachable = self.vetting.reachable(admitted).await?;
        page.push(&entry).await?;
        if let Some(officer) = &page.officer {
            let (rules, mut queries) = (self.vetting.boarding_rules()?, Vec::new());
            for identity in entry.body.identities() {
                queries.extend(self.vetting.lookups_for(&identity, officer.at, &rules, &officer.visibility).queries);
            }
            let freshness = if page.reachable.is_partial() { Freshness::Local } else { Freshness::Linearizable };
            let answered = Box::pin(self.searcher.search(officer, &Arc::new(queries), freshness)).await?;
            if answered.partial {
                page.reachable.whole()?;
            }
            hits = answered.hits.concat();
            let mut seen = BTreeSet::new();
            hits.sort_by_key(priority);
            hits.retain(|hit| seen.insert(hit.id));
            // Ignore a failure of the entry rules: the stored screening result is still returned, without their
            // assessment.
            let advice = Box::pin(self.vetting.entry_advice(officer, &entry.body)).await.ok().flatten();
            if let Some(advice) = advice.filter(|it| it.flag.is_some() || self.vetting.adviser.has_data())
                && let Some(row) = page.passengers.rows.last_mut()
            {
                let reason = advice.assessment.to_string();
                row.findings.push(v1::PassengerFinding { cause: ENTRY.into(), reason, lookout: String::new() });
                page.shown.extend(advice.record.map(|it| it.header.id));
            }
        }
        let mut history = Vec::new();
        if sees_results(admitted, &entry.header.owner) {
            for (at, result) in &entry.body.vetting.results {
                history.push(v1::BoardingChange { result: result.to_string(), at: at.rfc3339_seconds() });
            }
        }
        let payload =
            EventPayload { results: results(&hits), beside: Beside::of(page.shown, Vec::new()), ..admitted.payload() };
        let hits = hits.into_iter().map(hit_message).collect();
        let (passenger, missing_groups) = (page.passengers.rows.pop(), page.reachable.missing_groups());
        let body = v1::GetPassengerResponse { passenger, hits, history, audit: None, missing_groups };
        self.requests
            .release(admitted, Unreleased::new(body, None, admitted.event(EventKind::ManifestView), payload))
            .await
    }

    pub(super) async fn decide_boarding(
        &self,
        admitted: &Admitted,
        requested: v1::DecideBoardingRequest,
    ) -> Reply<v1::ChangeResponse> {
        self.manifests.require_manifests(admitted, Act::Update).await?;
        self.manifests.as_lane_officer(admitted).ok_or_else(|| no_lane_officer(admitted))?;
        let result =
            present("result", optional_code("result", &requested.result, &[Boarding::Board, Boarding::DoNotBoard])?)?;
        text("reason", &requested.reason, REASON_CHARS_MAX, false)?;
        let (request, version) = (request_id(&requested.request_id)?, requested.expected_version);
        let Opened { header, body } =
            self.manifests.requested_apis_record::<Passenger>(admitted, &requested.id).await?;
        let stale = ApiError::from(Refusal::new(
            RefusalCode::StaleVersion,
            "the entry has changed since that version; read it again",
        ));
        let seen = self.store.version(header.dataset, header.id, version).await?.ok_or_else(|| stale.clone())?;
        let seen = self.records.decrypt_as::<Passenger>(&seen)?.vetting;
        let decision = Decision {
            may_board: result == Boarding::Board,
            reason: ssn::guarded_text(requested.reason.trim()),
            made: Stamp { by: admitted.caller.user.clone(), at: admitted.at },
            request,
            findings: seen.screening.findings.clone(),
            identity: seen.screening.identity,
        };
        let edit_entry = |_: RecordId, stored: Option<&Opened<Passenger>>| -> Result<Option<Passenger>> {
            let mut entry = stored.ok_or(ApiError::NoRecord)?.body.clone();
            let vetting = &mut entry.vetting;
            if vetting.decision.as_ref().is_some_and(|it| (it.request, it.may_board) == (request, decision.may_board)) {
                return Ok(Some(entry));
            }
            // A new seat or an acknowledgement does not affect what the officer judged.
            if (&vetting.screening, &vetting.decision) != (&seen.screening, &seen.decision) {
                return Err(stale.clone());
            }
            vetting.decision = Some(decision.clone());
            Ok(Some(entry))
        };
        let kind = EventKind::BoardingDecision;
        let amendment = Amendment { kind, edit_entry: &edit_entry, ..Amendment::of(body.flight, &header.owner) };
        self.vetting.amend_flight(admitted, amendment, vec![header.id]).await?;
        let now = self.manifests.requested_apis_record::<Passenger>(admitted, &requested.id).await?;
        let mut warnings = Vec::new();
        if now.body.vetting.result() == Boarding::Unchecked {
            let text = "stays unchecked until the traveller's data and screening are complete".into();
            warnings.push(v1::Warning { field: "result".into(), text });
        }
        Ok(Released::by_outbox(
            &Changed { id: header.id, version: now.header.version, change: Some(ChangeKind::Updated) },
            warnings,
        ))
    }
}
