//! Finds the manifest entry of a traveller at a lane, or of a crossing (F57).

use model::access::function::Function;
use model::base::time::UnixMillis;
use model::records::case::{CaseKey, Day, Person};
use model::records::crossing::{Crossing, DocumentUsed, Mode};
use model::records::record::StoredRecord;
use model::screening::manifest::{Boarding, Listing, Passenger, Status};
use proto::v1;
use search::presented::Presented;

use crate::gate::Admitted;
use crate::runtime::error::{ApiError, Result};
use crate::services::manifests::{APIS, ManifestReader, Opened, sees_results};
use crate::services::shards::reach::Reach;

/// The newest entries of a person that are looked at.
const LOOKED_AT_MAX: usize = 32;

impl ManifestReader {
    /// The keys that find the entries that may be a person's.
    pub fn manifest_keys(person: &Person) -> Vec<CaseKey> {
        person.ways().iter().map(|way| Listing::Person(CaseKey::traveller(way)).key()).collect()
    }

    /// The person's entry that best fits a time, a mode and a conveyance.
    async fn entry_of(
        &self,
        admitted: &Admitted,
        person: &Person,
        (at, mode, conveyance): (UnixMillis, Mode, &str),
    ) -> Result<Option<Opened<Passenger>>> {
        // A manifest may arrive after its travellers.
        let times = (None, Some(Day::of(at).plus(2).start()));
        let (mut walk, mut found) =
            (self.case_reader.walk_cases(admitted, &Self::manifest_keys(person), times), Vec::new());
        while walk.taken < LOOKED_AT_MAX {
            let Some(row) = walk.next_row().await? else { break };
            found.extend(self.seen_apis_record::<Passenger>(admitted, row.id).await?.filter(|entry| {
                entry.body.journey.is_current(row.at, at)
                    && entry.body.traveller().people().iter().any(|it| person.is(it))
            }));
        }
        Ok(found.into_iter().min_by_key(|Opened { header, body }| {
            let fit = (!body.journey.fits(mode, conveyance), !body.status.is_listed(), body.status == Status::Booked);
            (fit, body.journey.last_day().0.abs_diff(Day::of(at).0), header.created.at > at)
        }))
    }

    /// Whether a traveller was announced, and the entry's record if it may be on another node. It never fails.
    pub(crate) async fn match_manifest(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        presented: &Presented,
        (mode, conveyance): (Mode, &str),
    ) -> (Option<v1::ManifestMatch>, Option<StoredRecord>) {
        let has_dataset = admitted.authorised.as_ref().is_none_or(|on| on.known.principal.datasets.contains(&APIS));
        if !has_dataset || !self.has_manifests().unwrap_or(false) {
            return (None, None);
        }
        let query = &presented.main.query;
        let person = Person {
            name: query.name.clone().unwrap_or_default(),
            birth_date: query.birth_date,
            nationality: query.nationality.clone(),
            document: presented.documents.first().map(|it| DocumentUsed {
                number: it.number.clone(),
                kind: None,
                country: it.country.clone(),
            }),
            address: String::new(),
        };
        let is_expected = mode != Mode::Land || !conveyance.trim().is_empty();
        let bare = |state: &str| is_expected.then(|| v1::ManifestMatch { state: state.into(), ..Default::default() });
        if admitted.on_island || person.ways().is_empty() {
            return (bare("unknown"), None);
        }
        let lookup = async {
            let entry = self.entry_of(admitted, &person, (admitted.at, mode, conveyance)).await?;
            let stored = match &entry {
                Some(entry) if reach.is_sharded() => {
                    Some(self.store.get(APIS, entry.header.id).await?.ok_or(ApiError::NoRecord)?)
                }
                _ => None,
            };
            Ok::<_, ApiError>((entry, stored))
        };
        let (Opened { header, body: entry }, stored) = match reach.of_all(Box::pin(lookup)).await {
            Ok((Some(entry), stored)) => (entry, stored),
            Ok((None, _)) => return (bare("not-listed"), None),
            Err(_) => return (bare("unknown"), None),
        };
        let state = match (entry.status.is_listed(), entry.journey.fits(mode, conveyance)) {
            (true, true) => "listed",
            (true, false) => "other-journey",
            (false, _) => "not-listed",
        };
        let decision = entry.vetting.decision.as_ref().filter(|_| self.as_lane_officer(admitted).is_some());
        let decided = |may_board| if may_board { Boarding::Board } else { Boarding::DoNotBoard };
        let sees_results = sees_results(admitted, &header.owner);
        let safety = entry.vetting.safety().into_iter().filter(|_| sees_results);
        let found = v1::ManifestMatch {
            safety: safety.map(String::from).collect(),
            decision: decision.map(|it| decided(it.may_board).to_string()).unwrap_or_default(),
            decision_reason: decision.map(|it| it.reason.clone()).unwrap_or_default(),
            state: state.into(),
            passenger: header.id.to_string(),
            flight: entry.flight.to_string(),
            number: entry.journey.number,
            status: entry.status.to_string(),
            result: if sees_results { entry.vetting.result().to_string() } else { String::new() },
        };
        (Some(found), stored)
    }

    /// What the carrier supplied about the traveller of a crossing, if the caller may see it.
    pub(crate) async fn carrier_data_of(
        &self,
        admitted: &Admitted,
        crossing: &Crossing,
        at: UnixMillis,
    ) -> Result<Option<v1::PassengerRecord>> {
        let conveyance = crossing.conveyance.as_deref().unwrap_or_default();
        let Some(reader) = self.gate.also_as(admitted, Function::ManifestView) else { return Ok(None) };
        match self.entry_of(&reader, &Person::of(crossing), (at, crossing.mode, conveyance)).await? {
            Some(entry) if entry.body.journey.fits(crossing.mode, conveyance) => {
                Ok(Some(self.carrier_data(&entry).await?))
            }
            _ => Ok(None),
        }
    }
}
