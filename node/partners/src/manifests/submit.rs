//! Receives a carrier's messages and answers with boarding results.

use std::collections::{BTreeMap, BTreeSet};

use access::Act;
use edifact::Parties;
use futures_util::future::BoxFuture;
use model::access::interface::{DataType, Direction};
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, RecordId};
use model::base::limits::MESSAGE_BYTES_MAX;
use model::base::time::UnixMillis;
use model::screening::manifest::{Action, Boarding, Flight, Message, Passenger, Traveller};
use node_core::gate::Admitted;
use node_core::runtime::error::Result;
use node_core::services::manifests::Opened;
use node_core::services::requests::request_id;
use node_core::services::writing::handlers::Reply;
use prost::Message as _;
use proto::convert::manifests::{journey_to, message_from};
use proto::v1;
use tokio::time::Instant;

use crate::manifests::ManifestService;
use crate::manifests::amend::{Amendment, Screen};
use crate::manifests::answers::return_address;

/// The size limit of an input and of a response. It leaves room for the other fields of a message.
pub(super) const BYTES_MAX: usize = MESSAGE_BYTES_MAX - (64 << 10);
const WARNINGS_MAX: usize = 100;
const UNKNOWN_JOURNEY: &str =
    "journey: matches none whose travellers were announced so far; check its carrier, number, origin and date";
const PENDING: &str = "screening is not complete; an update will follow";
const SUPERSEDED: &str = "a later message has other details for this traveller";
const ELSEWHERE: &str = "another interface announced this traveller, and gets their results";

/// Where messages come from.
pub(crate) struct Origin<'a> {
    pub sender: &'a AgencyId,
    pub interface: &'a str,
    pub received: UnixMillis,
    /// Whether the sender does not get the response, and needs the results as updates.
    pub misses_response: bool,
}

/// What depends on the format of a message.
pub(crate) struct Merging<'a> {
    /// Merges the message into its flight.
    pub flight: &'a (dyn Fn(&mut Flight) + Sync),
    /// Edits each entry that the message lists. The flag says whether the entry is new.
    pub entry: &'a (dyn Fn(&mut Passenger, bool) + Sync),
    /// Whether the message may withdraw travellers that it does not name.
    pub reaches_others: bool,
    /// Whether the carrier sent it as a change, which settles a conflict whatever its time stamp.
    pub is_change: bool,
}

/// Whether an entry is a booking for which nobody was sent a boarding result.
fn is_unanswered(entry: &Passenger) -> bool {
    entry.return_addresses().is_some_and(<[_]>::is_empty)
}

/// Records that a message without an EDIFACT address gets an entry's result, and so needs its changes.
fn expect_answer(entry: &mut Passenger, _is_new: bool) {
    if is_unanswered(entry) {
        entry.add_return_address(&return_address(&Parties::default(), &entry.sender));
    }
}

/// What a carrier learns of an entry.
pub(super) fn boarding_result(id: RecordId, entry: &Passenger) -> v1::BoardingResult {
    let (Traveller { surname, given_names, locator, reference, .. }, vetting) = (entry.traveller(), &entry.vetting);
    let mut problems = vetting.screening.problems.clone();
    problems.extend((!vetting.screening.is_complete).then(|| PENDING.to_string()));
    let (passenger, result, sequence) = (id.to_string(), vetting.result().to_string(), vetting.sequence);
    v1::BoardingResult { passenger, surname, given_names, locator, reference, result, problems, sequence }
}

/// The result for one traveller as the message stated them. If the stored entry contradicts those details, the answer
/// is never `board`. Nor is it if a withdrawal would go to one of the agency's `other_interfaces`.
fn answer_to(stated: &Traveller, id: RecordId, entry: &Passenger, other_interfaces: &[String]) -> v1::BoardingResult {
    let (mut answer, mut problem) = (boarding_result(id, entry), None);
    if entry.contradicts(stated) {
        (answer.surname, answer.given_names) = (stated.surname.clone(), stated.given_names.clone());
        problem = Some(SUPERSEDED);
    } else if other_interfaces.contains(&entry.interface) {
        problem = Some(ELSEWHERE);
    }
    if let Some(problem) = problem.filter(|_| entry.vetting.result() == Boarding::Board) {
        (answer.result, answer.sequence) = (Boarding::Unchecked.to_string(), 0);
        answer.problems = vec![problem.to_string()];
    }
    answer
}

/// Makes a response fit a message, and says what it leaves out.
pub(super) fn truncate_response(mut response: v1::SubmitManifestResponse) -> v1::SubmitManifestResponse {
    let omitted = response.warnings.len().saturating_sub(WARNINGS_MAX);
    response.warnings.truncate(WARNINGS_MAX);
    response.warnings.extend((omitted > 0).then(|| format!("and {omitted} further warnings")));
    if response.encoded_len() > BYTES_MAX {
        for it in response.receipts.iter_mut().flat_map(|receipt| &mut receipt.results) {
            let v1::BoardingResult { passenger, result, sequence, .. } = std::mem::take(it);
            *it = v1::BoardingResult { passenger, result, sequence, ..Default::default() };
        }
        response.warnings.push("the results are too many to include names and problems; send smaller parts".into());
    }
    response
}

impl ManifestService {
    /// Checks the caller of the service Manifests, and the interface if a gateway names one.
    pub(super) async fn require_carrier(
        &self,
        admitted: &Admitted,
        interface: &str,
        direction: Direction,
    ) -> Result<()> {
        self.manifests.require_manifests(admitted, Act::Create).await?;
        if !interface.is_empty() {
            Box::pin(self.links.interface_link(admitted, interface)).await?.allow(direction, DataType::Apis)?;
        }
        Ok(())
    }

    pub(super) async fn submit_manifest(
        &self,
        admitted: &Admitted,
        request: v1::SubmitManifestRequest,
    ) -> Reply<v1::SubmitManifestResponse> {
        let received = request_id(&request.request_id)?.time().min(admitted.at);
        self.require_carrier(admitted, &request.interface, Direction::Inbound).await?;
        let origin =
            Origin { sender: &admitted.caller.agency, interface: &request.interface, received, misses_response: false };
        let mut response = v1::SubmitManifestResponse::default();
        match (request.manifest, request.edifact.is_empty()) {
            (Some(manifest), true) => {
                let message = message_from(manifest, received).map_err(|error| error.within("manifest"))?;
                response.receipts.push(self.take_message(admitted, &origin, &message, &mut response.warnings).await?);
            }
            (None, false) => response = self.take_edifact(admitted, &origin, &request.edifact).await?,
            _ => return Err(Invalid::new("manifest", "give either this or `edifact`".into()).into()),
        }
        if !response.error.is_empty() {
            response.quarantined =
                Box::pin(self.put_in_quarantine(admitted, &request.edifact, &response.error)).await?;
        }
        let flights = response.receipts.iter().filter_map(|receipt| receipt.flight.parse().ok()).collect();
        self.manifests.release_apis(admitted, EventKind::ManifestSubmit, flights, truncate_response(response)).await
    }

    /// Merges one message, and screens the travellers that it states. If it fails halfway, a repetition completes it.
    pub(super) async fn take_message(
        &self,
        admitted: &Admitted,
        origin: &Origin<'_>,
        message: &Message,
        warnings: &mut Vec<String>,
    ) -> Result<v1::ManifestReceipt> {
        let flight = |flight: &mut Flight| flight.merge(message, admitted.at);
        let reaches_others = message.action == Action::List && message.sent.revision > 1;
        let merging = Merging {
            flight: &flight,
            entry: &expect_answer,
            reaches_others,
            is_change: message.action == Action::Change,
        };
        self.merge_message(admitted, origin, message, merging, warnings).await
    }

    /// Like `take_message`, with the merge rules of another format.
    pub(super) fn merge_message<'a>(
        &'a self,
        admitted: &'a Admitted,
        origin: &'a Origin<'a>,
        message: &'a Message,
        merging: Merging<'a>,
        warnings: &'a mut Vec<String>,
    ) -> BoxFuture<'a, Result<v1::ManifestReceipt>> {
        Box::pin(async move {
            let flight = message.journey.id(origin.sender);
            let known = self.check_references(admitted, flight, message, warnings).await?;
            let (mut stated, mut by_entry) = (Vec::new(), BTreeMap::<RecordId, Vec<&Traveller>>::new());
            for (key, traveller) in message.statements(&known) {
                // The id comes from a keyed hash, so that nobody can confirm a guessed name by computing its id.
                let id = RecordId::of_image(flight, self.records.keys().ring().content(key.as_bytes()));
                stated.push((id, traveller));
                by_entry.entry(id).or_default().push(traveller);
            }
            let mut blank =
                Passenger { interface: origin.interface.into(), ..Passenger::new(origin.sender, &message.journey) };
            // The response delivers the entry's first boarding result, so that result counts as acknowledged.
            blank.vetting.acknowledged = 1;
            let (others, gets_updates) = (self.other_carriers(origin.interface)?, self.gets_updates(origin.interface)?);
            let edit_entry = |id: RecordId, stored: Option<&Opened<Passenger>>| -> Result<Option<Passenger>> {
                let mut entry = stored.map_or(&blank, |stored| &stored.body).clone();
                for traveller in by_entry.get(&id).into_iter().flatten().copied() {
                    entry.state(message, traveller, merging.is_change);
                }
                let was_unanswered = is_unanswered(&entry);
                (merging.entry)(&mut entry, stored.is_none());
                // Changes go to the first interface that is sent a result and can be sent its changes.
                let takes_over = was_unanswered || (gets_updates && !others.contains(&entry.interface));
                if takes_over && !is_unanswered(&entry) {
                    entry.interface = origin.interface.into();
                }
                if origin.misses_response {
                    entry.vetting.acknowledged = 0;
                }
                Ok(Some(entry))
            };
            let screen = Screen::Until(Instant::now() + admitted.left()? * 2 / 3);
            let amendment = Amendment {
                screen,
                edit_flight: merging.flight,
                edit_entry: &edit_entry,
                ..Amendment::of(flight, origin.sender)
            };
            let ids = Vec::from_iter(by_entry.keys().copied());
            let done = self.vetting.amend_flight(admitted, amendment, ids).await?;
            let is_cancellation = matches!(message.action, Action::Cancel | Action::CancelJourney);
            let mut changed = done.restated || done.replanned || (done.created && is_cancellation);
            if done.replanned || message.refers_back() || merging.reaches_others {
                changed |= self.settle_flight(admitted, flight, origin.sender, &done.flight).await?;
            }
            let answers =
                stated.iter().map(|(id, stated)| Some(answer_to(stated, *id, done.entries.get(id)?, &others)));
            let results = answers.flatten().collect();
            let journey = Some(journey_to(done.flight.plan().journey));
            Ok(v1::ManifestReceipt { flight: flight.to_string(), journey, results, changed })
        })
    }

    /// For a cancellation or close-out, returns the selectors of the flight's entries, and warns of lines that match
    /// none. It also warns of a cancelled journey that has no entries, which may be mistyped.
    async fn check_references(
        &self,
        admitted: &Admitted,
        flight: RecordId,
        message: &Message,
        warnings: &mut Vec<String>,
    ) -> Result<BTreeSet<u64>> {
        if !message.refers_back() {
            return Ok(BTreeSet::new());
        }
        self.shards.fresh(admitted, flight).await?;
        let entries = self.manifests.flight_entries(admitted, flight).await?;
        if message.action == Action::CancelJourney && entries.is_empty() {
            warnings.push(UNKNOWN_JOURNEY.into());
        }
        let known: BTreeSet<u64> = entries.iter().flat_map(|entry| entry.body.traveller().selectors()).collect();
        for (index, line) in message.travellers.iter().enumerate() {
            if line.selector().is_none_or(|selector| !known.contains(&selector)) {
                warnings.push(format!("traveller {}: matches nobody who was announced so far", index + 1));
            }
        }
        Ok(known)
    }

    /// Rewrites the entries whose status or journey a message changed without stating them. Returns whether there were
    /// any.
    async fn settle_flight(
        &self,
        admitted: &Admitted,
        id: RecordId,
        sender: &AgencyId,
        flight: &Flight,
    ) -> Result<bool> {
        self.shards.fresh(admitted, id).await?;
        let (entries, plan) = (self.manifests.flight_entries(admitted, id).await?, flight.plan());
        let behind: Vec<RecordId> =
            entries.iter().filter(|it| !it.body.is_settled(flight, &plan)).map(|it| it.header.id).collect();
        let changed = !behind.is_empty();
        if changed {
            self.vetting.amend_flight(admitted, Amendment::of(id, sender), behind).await?;
        }
        Ok(changed)
    }
}
