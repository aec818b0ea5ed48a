//! Reads flights and their entries (one per traveller), and decides who sees how much of them.

pub mod lane;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use access::{Act, Object};
use model::access::admit::Hidden;
use model::access::denial::Denial;
use model::access::function::Function;
use model::access::labels::Labels;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{AgencyId, GroupId, RecordId};
use model::cluster::feature::Feature;
use model::cluster::slots::SlotSet;
use model::records::crossing::is_enhanced;
use model::records::record::{AccessLevel, Dataset, RecordHeader, StoredRecord};
use model::screening::manifest::{Listing, Passenger, Traveller};
use proto::convert::manifests::traveller_to;
use proto::v1;
use raft::groups::Groups;

use crate::audit::{Answer, Unreleased};
use crate::gate::{Admitted, Gate};
use crate::records::store::RecordStore;
use crate::records::{RecordType, Records};
use crate::runtime::error::{ApiError, Result};
use crate::services::cases::visibility::CaseReader;
use crate::services::cases::walk::CaseWalk;
use crate::services::documents::DocumentLookup;
use crate::services::reading::record_id;
use crate::services::requests::Requests;
use crate::services::shards::Shards;
use crate::services::shards::reach::out_of_reach;
use crate::services::writing::handlers::Reply;

/// A decrypted record.
pub struct Opened<T> {
    pub header: RecordHeader,
    pub body: T,
}

/// Whether the caller belongs to the operating agency. Without authentication, everybody does.
pub fn is_operator(admitted: &Admitted) -> bool {
    admitted.authorised.as_ref().is_none_or(|on| on.known.agency.operator)
}

/// Whether the caller may see a manifest's screening results. A result can reveal a hidden lookout, so agencies other
/// than the operator and the sender see only the carrier's data.
pub fn sees_results(admitted: &Admitted, sender: &AgencyId) -> bool {
    is_operator(admitted) || admitted.caller.agency == *sender
}

/// Whether the caller is a carrier: an outside agency that submits manifests. A carrier sees only its own manifests,
/// whatever else its agreement grants.
pub fn is_carrier(admitted: &Admitted) -> bool {
    admitted.authorised.as_ref().is_some_and(|on| {
        let agreed = on.known.principal.agreement.as_ref();
        on.known.agency.external && agreed.is_some_and(|it| it.functions.contains(&Function::ManifestSubmit))
    })
}

pub const APIS: Dataset = Dataset::Apis;

/// The entries of one flight.
#[doc(hidden)]
#[derive(Default)]
pub struct FlightEntries {
    pub readable: Vec<Opened<Passenger>>,
    pub unreadable: BTreeMap<RecordId, ApiError>,
}

/// Reads manifests with the visibility of the caller.
#[derive(Clone)]
pub struct ManifestReader {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) case_reader: Arc<CaseReader>,
}

impl ManifestReader {
    pub fn has_manifests(&self) -> Result<bool> {
        Ok(self.groups.get(GroupId::Directory)?.read(|state| state.level())?.has(Feature::Manifests))
    }

    /// Whether any manifest is stored.
    pub async fn has_flights(&self) -> Result<bool> {
        Ok(!self.store.timeline(&[self.records.case_token(&Listing::Flights.key())], None, 1).await?.is_empty())
    }

    /// Refuses a caller without the dataset, and every caller while the cluster's feature level is too low for
    /// manifests.
    pub async fn require_manifests(&self, admitted: &Admitted, act: Act) -> Result<()> {
        if !self.has_manifests()? {
            self.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        }
        if !self.has_manifests()? {
            let text = format!("manifests need feature level {}: finish the upgrade first", Feature::Manifests.level());
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        let (level, creator) = (AccessLevel::One, admitted.caller.user.clone());
        let labels = Labels::new(APIS, &admitted.caller.agency, level, &[], &creator);
        self.gate.may(admitted, act, Object { labels, level, creator, enhanced_document: false, owner_approves: false })
    }

    /// The caller as an officer at a lane, if the caller may see hits.
    pub fn as_lane_officer(&self, admitted: &Admitted) -> Option<Admitted> {
        self.gate.with_function(admitted, Function::PrimaryQuery).filter(is_operator)
    }

    /// A flight or an entry, without any access check.
    pub async fn apis_record<T: RecordType>(&self, id: RecordId) -> Result<Option<Opened<T>>> {
        self.open_apis_record(self.store.get(APIS, id).await?)
    }

    /// Like [`Self::apis_record`]. The inner error is that of a record that is damaged or cannot be decrypted.
    #[doc(hidden)]
    pub async fn try_apis_record<T: RecordType>(&self, id: RecordId) -> Result<Result<Option<Opened<T>>>> {
        self.try_open_apis_record(self.store.get(APIS, id).await)
    }

    fn try_open_apis_record<T: RecordType>(
        &self,
        read: Result<Option<StoredRecord>>,
    ) -> Result<Result<Option<Opened<T>>>> {
        match read {
            Err(error) if error.is_storage_failure() => Ok(Err(error)),
            record => Ok(self.open_apis_record(record?)),
        }
    }

    pub fn open_apis_record<T: RecordType>(&self, record: Option<StoredRecord>) -> Result<Option<Opened<T>>> {
        let record = record.filter(|record| record.header.kind == T::KIND);
        record.map(|record| Ok(Opened { body: self.records.decrypt_as(&record)?, header: record.header })).transpose()
    }

    /// A flight or an entry, if the caller may see it.
    async fn seen_apis_record<T: RecordType>(&self, admitted: &Admitted, id: RecordId) -> Result<Option<Opened<T>>> {
        self.see_apis_record(admitted, self.store.get(APIS, id).await?)
    }

    /// Like `seen_apis_record`, for a record that has already been read.
    pub fn see_apis_record<T: RecordType>(
        &self,
        admitted: &Admitted,
        record: Option<StoredRecord>,
    ) -> Result<Option<Opened<T>>> {
        let record = record.filter(|record| record.header.kind == T::KIND);
        let record =
            record.and_then(|record| admitted.visibility.admit(Hidden::new(record)).ok()).map(|it| it.into_inner());
        let record = record.filter(|record| !is_carrier(admitted) || record.header.owner == admitted.caller.agency);
        record.map(|record| Ok(Opened { body: self.records.decrypt_as(&record)?, header: record.header })).transpose()
    }

    /// Like `seen_apis_record`, for an id in a request. The read includes every acknowledged change.
    pub async fn requested_apis_record<T: RecordType>(&self, admitted: &Admitted, id: &str) -> Result<Opened<T>> {
        self.require_manifests(admitted, Act::Read).await?;
        let id = record_id(id.trim())?;
        self.shards.fresh(admitted, id).await?;
        let seen: Opened<T> = self.seen_apis_record(admitted, id).await?.ok_or(ApiError::NoRecord)?;
        match self.gate.would_open(admitted, Object::of(&seen.header)) {
            true => Ok(seen),
            false => Err(ApiError::Hidden(Denial::Closed)),
        }
    }

    pub fn walk_listing<'a>(&'a self, admitted: &'a Admitted, listing: Listing<'_>) -> CaseWalk<'a> {
        self.case_reader.walk_cases(admitted, &[listing.key()], (None, None))
    }

    /// All entries of a flight, without any access check. They share its slot, so no other group is needed.
    pub async fn flight_entries(&self, admitted: &Admitted, flight: RecordId) -> Result<Vec<Opened<Passenger>>> {
        let FlightEntries { readable, unreadable } = self.try_flight_entries(admitted, flight).await?;
        unreadable.into_values().next().map_or(Ok(readable), Err)
    }

    /// Like [`Self::flight_entries`], but continues after an entry that is damaged or cannot be decrypted.
    #[doc(hidden)]
    pub async fn try_flight_entries(&self, admitted: &Admitted, flight: RecordId) -> Result<FlightEntries> {
        let (mut walk, mut entries) = (self.walk_listing(admitted, Listing::Entries(flight)), FlightEntries::default());
        walk.slots = Some([flight.slot()].into_iter().collect());
        while let Some(row) = walk.next_row().await? {
            let read = walk.record(row).await;
            match self.try_open_apis_record::<Passenger>(read)? {
                Ok(entry) => entries.readable.extend(entry),
                Err(error) => entries.unreadable.extend([(row.id, error)]),
            }
        }
        Ok(entries)
    }

    /// The carrier's data without enhanced licences and tribal cards, whatever the carrier called them (F55).
    pub async fn shown_traveller(&self, passenger: &Passenger) -> Result<Traveller> {
        self.shown_identity(passenger.traveller(), &Reachable::all()).await
    }

    /// Removes enhanced documents from one identity. If some groups are unreachable, a document that cannot be looked
    /// up is removed too, since it may be enhanced.
    async fn shown_identity(&self, mut traveller: Traveller, reachable: &Reachable) -> Result<Traveller> {
        traveller.documents.retain(|document| !is_enhanced(&document.kind));
        for document in std::mem::take(&mut traveller.documents) {
            match self.documents.is_primary_only(&document.number).await {
                Ok(false) => traveller.documents.push(document),
                Ok(true) => {}
                Err(ApiError::Group(_)) if reachable.is_partial() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(traveller)
    }

    /// An entry without anything that screening found.
    pub async fn carrier_data(&self, entry: &Opened<Passenger>) -> Result<v1::PassengerRecord> {
        self.carrier_data_within(entry, &Reachable::all()).await
    }

    pub async fn carrier_data_within(
        &self,
        entry: &Opened<Passenger>,
        reachable: &Reachable,
    ) -> Result<v1::PassengerRecord> {
        let problems = entry.body.vetting.screening.problems.clone();
        let shown = self.shown_identity(entry.body.traveller(), reachable).await?;
        let (traveller, mut other_identities) = (Some(traveller_to(Traveller { problems, ..shown })), Vec::new());
        for identity in entry.body.other_identities() {
            other_identities.push(traveller_to(self.shown_identity(identity, reachable).await?));
        }
        Ok(v1::PassengerRecord { traveller, other_identities, ..entry.body.clone().message(&entry.header) })
    }

    /// Releases an answer that shows these records.
    pub async fn release_apis<T: Answer>(
        &self,
        admitted: &Admitted,
        kind: EventKind,
        shown: Vec<RecordId>,
        body: T,
    ) -> Reply<T> {
        let payload = EventPayload { beside: Beside::of(shown, Vec::new()), ..admitted.payload() };
        Box::pin(self.requests.release(admitted, Unreleased::new(body, None, admitted.event(kind), payload))).await
    }
}

/// The slots that a request can read with every acknowledged write, and the groups that it cannot.
pub struct Reachable {
    pub slots: SlotSet,
    pub missing: BTreeSet<GroupId>,
}

impl Reachable {
    pub fn all() -> Self {
        Self { slots: SlotSet::all(), missing: BTreeSet::new() }
    }

    pub fn has(&self, id: RecordId) -> bool {
        self.slots.contains(id.slot())
    }

    pub fn is_partial(&self) -> bool {
        !self.missing.is_empty()
    }

    /// Fails, naming a group, if any is missing.
    pub fn whole(&self) -> Result<()> {
        self.missing.first().map_or(Ok(()), |group| Err(out_of_reach(*group)))
    }

    pub fn missing_groups(&self) -> Vec<String> {
        self.missing.iter().map(GroupId::to_string).collect()
    }
}
