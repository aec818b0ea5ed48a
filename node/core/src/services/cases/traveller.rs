//! The cases and crossings of one traveller.

use model::base::limits::LIST_LOOKED_AT_MAX;
use model::base::time::UnixMillis;
use model::records::case::{CaseKey, CaseState, Details, Person};
use model::records::crossing::Crossing;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::{CaseReader, SeenCase};
use crate::services::cases::walk::CaseWalk;

impl CaseReader {
    /// Walks the cases that may be about a person.
    pub fn walk_person<'a>(&'a self, admitted: &'a Admitted, person: &Person) -> CaseWalk<'a> {
        self.walk_cases(admitted, &Vec::from_iter(person.ways().iter().map(CaseKey::traveller)), (None, None))
    }

    /// Extends a walk to the crossings that may have been made by a person.
    pub fn with_crossings<'a>(&self, mut walk: CaseWalk<'a>, person: &Person) -> CaseWalk<'a> {
        walk.tokens.extend(person.ways().iter().map(|way| self.records.keys().ring().crossing(way)));
        walk
    }

    /// An open I-94 with its departure, if the crossings show one; any other case unchanged. The day of departure is
    /// part of the I-94, so its reader need not be allowed to see crossings.
    pub async fn with_departure(&self, admitted: &Admitted, seen: SeenCase) -> Result<SeenCase, ApiError> {
        let (Details::I94(i94), CaseState::Admitted, [holder]) =
            (&seen.case.details, seen.case.state, &seen.case.people[..])
        else {
            return Ok(seen);
        };
        let from = i94.arrived.start().min(seen.header.created.at);
        let (mut walk, mut crossings) =
            (self.with_crossings(self.walk_cases(admitted, &[], (Some(from), None)), holder), Vec::new());
        while let Some(row) = walk.next_row().await?.filter(|_| walk.taken <= LIST_LOOKED_AT_MAX) {
            if let Some(record) = walk.record(row).await? {
                crossings.push((row.at, self.records.decrypt_as::<Crossing>(&record)?));
            }
        }
        self.with_departure_among(seen, &crossings).await
    }

    /// Like [`Self::with_departure`], but given the holder's crossings since the arrival.
    pub(crate) async fn with_departure_among(
        &self,
        mut seen: SeenCase,
        crossings: &[(UnixMillis, Crossing)],
    ) -> Result<SeenCase, ApiError> {
        let has_crossing = matches!(&seen.case.details, Details::I94(i94) if i94.crossing.is_some());
        // Count from the start of the secondary inspection, because its sign-off, which creates the I-94, can come
        // after the traveller has left again.
        let parent = match seen.case.parent.filter(|_| has_crossing) {
            Some(inspection) => self.store.any(inspection, 0).await?,
            None => None,
        };
        let (created, zones) = (parent.map_or(seen.header.created.at, |it| it.header.created.at), self.port_zones()?);
        seen.case.match_local_departure(created, crossings, |port, at| zones.day(port, at));
        Ok(seen)
    }
}
