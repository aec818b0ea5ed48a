//! Safety alerts. An alert is an inspection's unacknowledged safety warning, so a lane writes nothing for it, and only
//! acknowledgements are stored.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{PortId, RecordId};
use model::base::text::bounded;
use model::records::case::party::{is_about_companion, plain_warning};
use model::records::case::{Case, CaseKey, CaseState, Details};
use model::records::record::RecordKind;
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Collection, Entries, Entry, Expect, is_conflict};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::{CaseReader, SeenCase};
use node_core::services::reading::audit_reference;
use node_core::services::requests::{Call, Requests, request_id};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::v1 as message;

/// Added to an alert if the screening was incomplete: the lane may have shown a safety warning that the inspection's
/// record lacks.
const MAY_BE_MISSING: &str = "safety-warnings-may-be-missing";
const INSPECTIONS_MAX: usize = 512;
/// How long an acknowledgement lasts. An inspection that is still open after that raises its alert again.
const ACKNOWLEDGED_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

/// Has an entry for each acknowledged inspection, under its id. An entry says nothing about the traveller.
pub(crate) fn acknowledgements(port: &PortId) -> Collection {
    Collection::new(RecordId::of_object("safety-alerts", port.as_str()), "acknowledgements")
}

/// The safety warnings of an inspection that is not concluded, and whether some may be missing. They are only ever
/// added to.
fn warnings(case: &Case) -> (&[String], bool) {
    match (&case.details, case.state) {
        (Details::Secondary(it), CaseState::Waiting | CaseState::InProgress) => {
            (it.safety.as_slice(), it.screening_incomplete)
        }
        _ => (&[], false),
    }
}

/// A score of an inspection's warnings; an acknowledgement holds only until the score rises. A warning counts 2 and an
/// incomplete screening 1, so the alert is raised again if a later, complete screening finds a warning.
pub(crate) fn weight(case: &Case) -> u32 {
    let (known, is_incomplete) = warnings(case);
    2 * known.len() as u32 + u32::from(is_incomplete)
}

/// An entry's acknowledgement, if it covers warnings of this weight.
fn covering(entry: Option<&Entry>, count: u32) -> Result<Option<message::SafetyAlertAcknowledgement>, ApiError> {
    let stored = entry.map(Entry::message::<message::SafetyAlertAcknowledgement>).transpose()?;
    Ok(stored.filter(|it| it.warnings >= count))
}

fn call_of(name: &'static str, kind: EventKind, as_supervisor: bool) -> Call {
    Call::new(name, kind, if as_supervisor { Function::CaseApprove } else { Function::SecondaryInspect })
}

/// Serves safety alerts.
pub struct AlertService {
    pub(crate) entries: Entries,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) case_reader: Arc<CaseReader>,
}

rpcs! { safety_alerts_server::SafetyAlerts for AlertService, |service, admitted, call, it| {
    list: call_of("alert_list", EventKind::CaseView, it.as_supervisor),
        audit ["list" = "safety-alerts".to_string()]
        => service.list_alerts(admitted).await;
    acknowledge: call_of("alert_acknowledge", EventKind::CaseWrite, it.as_supervisor),
        audit [
            "id" = it.inspections.first().map(|first| first.id.clone()).unwrap_or_default(),
            "steps" = "acknowledge-alert".to_string(),
        ]
        => service.acknowledge_alert(admitted, it).await;
} }

impl AlertService {
    /// The visible inspections with a warning at the caller's port, newest first, and whether there are more.
    async fn inspections(&self, admitted: &Admitted) -> Result<(Vec<SeenCase>, bool), ApiError> {
        self.shards.current(admitted).await?;
        let key = CaseKey::list(RecordKind::Secondary, Some(&admitted.caller.port), true);
        let (mut walk, mut found) = (self.case_reader.walk_cases(admitted, &[key], (None, None)), Vec::new());
        while let Some(seen) = walk.next().await? {
            if !seen.result_only && weight(&seen.case) > 0 {
                if found.len() == INSPECTIONS_MAX {
                    return Ok((found, true));
                }
                found.push(seen);
            }
        }
        Ok((found, false))
    }

    async fn list_alerts(&self, admitted: &Admitted) -> Reply<message::ListSafetyAlertsResponse> {
        let (found, more) = self.inspections(admitted).await?;
        let results = found.iter().map(|it| audit_reference(it.header.id, it.header.version)).collect();
        let (mut parties, mut alerts) = (Vec::<Vec<SeenCase>>::new(), Vec::new());
        for seen in found {
            match parties.iter_mut().find(|party| party[0].travels_with(&seen)) {
                Some(party) => party.push(seen),
                None => parties.push(vec![seen]),
            }
        }
        for party in parties {
            alerts.push(self.alert_of(admitted, party).await?);
        }
        let body = message::ListSafetyAlertsResponse { alerts, more, audit: None };
        let payload = EventPayload { results, ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(EventKind::CaseView), payload)).await
    }

    async fn alert_of(&self, admitted: &Admitted, mut party: Vec<SeenCase>) -> Result<message::SafetyAlert, ApiError> {
        party.sort_by_key(|it| (warnings(&it.case).0.iter().all(|code| is_about_companion(code)), it.order()));
        let (mut alert, mut safety, mut is_open) = (message::SafetyAlert::default(), BTreeSet::new(), false);
        for seen in &party {
            let (id, count) = (seen.header.id.to_string(), weight(&seen.case));
            let entry = self.entries.get(acknowledgements(&admitted.caller.port), &id).await?;
            let acknowledgement = covering(entry.as_ref(), count)?;
            is_open |= acknowledgement.is_none();
            if alert.inspections.is_empty() {
                alert.lane = seen.inspection().map(|it| it.crossing.lane.clone()).unwrap_or_default();
                alert.referred_at = seen.header.created.at.rfc3339_seconds();
                alert.referred_by = seen.header.created.by.to_string();
                alert.acknowledgement = acknowledgement;
            }
            let (known, is_incomplete) = warnings(&seen.case);
            safety.extend(known.iter().map(|code| plain_warning(code).to_owned()));
            safety.extend(is_incomplete.then(|| MAY_BE_MISSING.to_owned()));
            alert.names.push(seen.case.people.first().map(|it| it.name.clone()).unwrap_or_default());
            alert.inspections.push(message::SafetyAlertInspection { id, warnings: count });
        }
        alert.safety = safety.into_iter().collect();
        if is_open {
            alert.acknowledgement = None;
        }
        Ok(alert)
    }

    async fn acknowledge_alert(
        &self,
        admitted: &Admitted,
        request: message::AcknowledgeSafetyAlertRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, request_bytes) = (request_id(&request.request_id)?, request.encode_to_vec());
        bounded("inspections", request.inspections.len(), INSPECTIONS_MAX)?;
        if request.inspections.is_empty() {
            return Err(Invalid::new("inspections", "is empty: give those of an alert".into()).into());
        }
        // After a conflict, the next attempt finds the colleague's acknowledgement. The deadline limits the loop.
        loop {
            let batch = self.acknowledgement_batch(admitted, &request.inspections).await?;
            match self
                .writer
                .write_entries_audited(admitted, EventKind::CaseWrite, id_of_request, &request_bytes[..], batch)
                .await
            {
                Err(error) if is_conflict(&error) => {}
                written => return Ok(Released::by_outbox(&written?, Vec::new())),
            }
        }
    }

    /// Covers only the warnings that the caller has seen.
    async fn acknowledgement_batch(
        &self,
        admitted: &Admitted,
        named: &[message::SafetyAlertInspection],
    ) -> Result<Batch, ApiError> {
        let (collection, mut batch) = (acknowledgements(&admitted.caller.port), Batch::default());
        let (found, _) = self.inspections(admitted).await?;
        for seen in found {
            let id = seen.header.id.to_string();
            let Some(listed) = named.iter().find(|it| it.id == id) else { continue };
            let count = listed.warnings.min(weight(&seen.case));
            let entry = self.entries.get(collection, &id).await?;
            if covering(entry.as_ref(), count)?.is_some() {
                batch.check(collection, &id, Expect::Any);
                continue;
            }
            let (by, at) = (admitted.caller.user.to_string(), admitted.at.rfc3339_seconds());
            let value = message::SafetyAlertAcknowledgement { by, at, warnings: count }.encode_to_vec();
            let expires = Some(admitted.at.after(ACKNOWLEDGED_MS));
            batch.put(collection, &id, Expect::unchanged(entry.as_ref()), value, expires);
        }
        if batch.is_empty() {
            return Err(Refusal::new(RefusalCode::WrongState, "there is no such alert at your port any more").into());
        }
        Ok(batch)
    }
}
