//! The queue of changed boarding results, which carriers fetch and acknowledge. It is an index over the manifest
//! entries, so a result cannot change without being queued.

use std::collections::BTreeMap;

use access::Act;
use model::access::interface::{DataType, Declaration, Direction, Setting};
use model::audit::event::{EventKind, Term};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::PAGE_MAX;
use model::base::text::bounded;
use model::screening::manifest::{Flight, Listing, Passenger};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::runtime::error::Result;
use node_core::services::cases::page::Page;
use node_core::services::manifests::Opened;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::convert::manifests::journey_to;
use proto::v1;

use crate::manifests::ManifestService;
use crate::manifests::amend::Amendment;
use crate::manifests::answers::unsolicited;
use crate::manifests::partner::is_carrier;
use crate::manifests::submit::boarding_result;

fn update_of(Opened { header, body: entry }: &Opened<Passenger>) -> v1::BoardingUpdate {
    let (id, result) = (format!("{}-{}", header.id, entry.vetting.sequence), boarding_result(header.id, entry));
    let at = entry.vetting.results.last().map_or(header.created.at, |(at, _)| *at);
    v1::BoardingUpdate {
        cusres: unsolicited(&id, entry, &result, at),
        id,
        flight: entry.flight.to_string(),
        journey: Some(journey_to(entry.journey.clone())),
        result: Some(result),
        at: at.rfc3339_seconds(),
    }
}

fn read_id(id: &str) -> Option<(RecordId, u32)> {
    let (entry, sequence) = id.split_once('-')?;
    entry.parse().ok().zip(sequence.parse().ok())
}

fn is_answering_carrier(declaration: &Declaration) -> bool {
    is_carrier(declaration) && declaration.outbound.contains(&DataType::Apis)
}

impl ManifestService {
    /// Whether changed results are sent through an interface. The empty name stands for a direct call.
    pub(super) fn gets_updates(&self, interface: &str) -> Result<bool> {
        Ok(!interface.is_empty() && is_answering_carrier(&self.links.stored_interface(interface)?.declaration))
    }

    /// The other carrier interfaces whose updates `interface` must leave in the agency's queue. A disabled interface
    /// hands its updates over to one of the same format, which may have replaced it.
    pub(super) fn other_carriers(&self, interface: &str) -> Result<Vec<String>> {
        if interface.is_empty() {
            return Ok(Vec::new());
        }
        let asking = self.links.stored_interface(interface)?.declaration;
        let keeps_its_updates = |it: &Declaration| {
            it.name != asking.name
                && is_answering_carrier(it)
                && (it.enabled || it.code(Setting::Format) != asking.code(Setting::Format))
        };
        let declared = self.links.declared_interfaces()?.into_iter().map(|it| it.declaration);
        Ok(declared.filter(keeps_its_updates).map(|it| it.name).collect())
    }

    /// An entry of the caller's agency whose result is not acknowledged. The inner error is that of an unreadable entry
    /// or flight, which must not hold up the updates of others.
    async fn updated_entry(&self, admitted: &Admitted, id: RecordId) -> Result<Result<Option<Opened<Passenger>>>> {
        let read = self.manifests.try_apis_record::<Passenger>(id).await?;
        match read {
            Ok(Some(entry)) if entry.header.owner == admitted.caller.agency && entry.body.has_update() => {
                let flight = self.manifests.try_apis_record::<Flight>(entry.body.flight).await?;
                Ok(flight.map(|flight| flight.and(Some(entry))))
            }
            other => Ok(other.map(|_| None)),
        }
    }

    pub(super) async fn boarding_updates(
        &self,
        admitted: &Admitted,
        request: v1::BoardingUpdatesRequest,
    ) -> Reply<v1::BoardingUpdatesResponse> {
        self.require_carrier(admitted, &request.interface, Direction::Outbound).await?;
        let others = self.other_carriers(&request.interface)?;
        // A stale replica could repeat a `board` result that has since been withdrawn.
        let mut reachable = self.vetting.reachable(admitted).await?;
        let (mut walk, mut page) = (
            self.manifests.walk_listing(admitted, Listing::Updates(&admitted.caller.agency)),
            Page::new(request.page_size)?,
        );
        walk.slots = Some(reachable.slots);
        let more = loop {
            let Some(row) = walk.next_row().await? else { break false };
            if !reachable.has(row.id) {
                continue;
            }
            let entry = match self.updated_entry(admitted, row.id).await? {
                Ok(Some(entry)) => entry,
                Ok(None) => continue,
                Err(error) => {
                    tracing::warn!(%error, entry = %row.id, "cannot read a boarding update; listing the others");
                    self.metrics.unreadable.note_manifest();
                    reachable.missing.insert(self.shards.routing()?.holder(row.id.slot())?.id());
                    continue;
                }
            };
            if others.contains(&entry.body.interface) {
                continue;
            }
            if page.is_full() {
                break true;
            }
            let update = update_of(&entry);
            page.push(entry.header, update.encoded_len(), update);
        };
        let missing_groups = reachable.missing_groups();
        if page.rows.is_empty() {
            return Ok(Released::no_updates(missing_groups));
        }
        // Audit the entries as terms of the event, not as results: returning a carrier's own data to it is not a
        // disclosure.
        let mut admitted = admitted.clone();
        admitted.terms.extend(page.headers.iter().map(|it| Term { field: "record".into(), value: it.id.to_string() }));
        let body = v1::BoardingUpdatesResponse { updates: page.rows, more, audit: None, missing_groups };
        self.manifests.release_apis(&admitted, EventKind::BoardingUpdate, Vec::new(), body).await
    }

    pub(super) async fn acknowledge_boarding(
        &self,
        admitted: &Admitted,
        request: v1::AcknowledgeBoardingRequest,
    ) -> Reply<v1::AcknowledgeBoardingResponse> {
        self.manifests.require_manifests(admitted, Act::Create).await?;
        bounded("ids", request.ids.len(), PAGE_MAX)?;
        let reachable = self.vetting.reachable(admitted).await?;
        let (mut flights, mut outcome) = (BTreeMap::<RecordId, BTreeMap<RecordId, u32>>::new(), Ok(()));
        for (index, id) in request.ids.iter().enumerate() {
            let Some((id, sequence)) = read_id(id) else {
                return Err(Invalid::new(format!("ids[{index}]"), "is not the ID of an update".into()).into());
            };
            if !reachable.has(id) {
                outcome = reachable.whole();
                continue;
            }
            match self.updated_entry(admitted, id).await? {
                Ok(Some(entry)) if entry.body.vetting.sequence == sequence => {
                    flights.entry(entry.body.flight).or_default().insert(id, sequence);
                }
                Ok(_) => {}
                Err(error) => outcome = Err(error),
            }
        }
        for (flight, delivered) in flights {
            let edit_entry = |id: RecordId, stored: Option<&Opened<Passenger>>| -> Result<Option<Passenger>> {
                Ok(stored.zip(delivered.get(&id)).map(|(stored, sequence)| {
                    let mut entry = stored.body.clone();
                    entry.vetting.acknowledged = entry.vetting.acknowledged.max(*sequence);
                    entry
                }))
            };
            let amendment = Amendment { edit_entry: &edit_entry, ..Amendment::of(flight, &admitted.caller.agency) };
            let ids = Vec::from_iter(delivered.keys().copied());
            self.vetting.amend_flight(admitted, amendment, ids).await?;
        }
        // Fail only now, so that the other updates are not sent again.
        outcome?;
        self.manifests
            .release_apis(admitted, EventKind::BoardingUpdate, Vec::new(), v1::AcknowledgeBoardingResponse::default())
            .await
    }
}
