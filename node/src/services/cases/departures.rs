//! Matches departures to I-94s. A read compares an open I-94 with its holder's later crossings, so that a departure counts
//! even if it was loaded or delivered late. A lane's departure also closes the stored I-94, which keeps the lists short.

use std::time::Duration;

use model::crossing::Crossing;
use model::ids::RecordId;
use model::limits::LIST_LOOKED_AT_MAX;
use model::record::{AccessLevel, RecordKind};
use model::records::case::i94::I94;
use model::records::case::{CaseState, Details, Person};
use proto::v1 as message;

use super::SeenCase;
use crate::gate::Admitted;
use crate::records::Heading;
use crate::runtime::error::ApiError;
use crate::services::Api;

const BACKGROUND_TASKS_MAX: usize = 256;
const CLOSING_DEADLINE: Duration = Duration::from_secs(5);
/// The newest cases of a traveller, among which open I-94s are closed.
const CASES_LOOKED_AT_MAX: usize = 32;

/// The warning for an I-94 that has no term.
pub(in crate::services) fn missing_term(field: &str, i94: &I94) -> Option<message::Warning> {
    let text = || format!("class {} has no usual term: set the admit-until date on the I-94", i94.class);
    i94.until.is_none().then(|| message::Warning { field: field.into(), text: text() })
}

impl Api {
    /// An open I-94 with its departure, if the crossings show one; any other case unchanged. The day of departure is
    /// part of the I-94, so its reader need not be allowed to see crossings.
    pub(in crate::services) async fn with_departure(
        &self,
        admitted: &Admitted,
        mut seen: SeenCase,
    ) -> Result<SeenCase, ApiError> {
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
                crossings.push((row.at, self.0.records.open_as::<Crossing>(&record)?));
            }
        }
        // A sign-off can come after the traveller has left again.
        let parent = match seen.case.parent.filter(|_| i94.crossing.is_some()) {
            Some(inspection) => self.0.store.any(inspection, 0).await?,
            None => None,
        };
        seen.case.match_departure(parent.map_or(seen.header.created.at, |it| it.header.created.at), &crossings);
        Ok(seen)
    }

    /// Closes the I-94s that a recorded disposition ends, in the background. If that fails, reads still show them closed.
    pub(in crate::services) fn close_stays(&self, admitted: &Admitted, crossing: RecordId, travellers: Vec<Person>) {
        if travellers.is_empty() || self.0.keepers.len() >= BACKGROUND_TASKS_MAX {
            return;
        }
        let (api, mut admitted) = (self.clone(), admitted.clone().prolonged(CLOSING_DEADLINE));
        admitted.terms.clear();
        drop(self.0.keepers.spawn(async move {
            let closed = api.0.stopping.run_until_cancelled(api.close_stays_of(&admitted, crossing, &travellers)).await;
            if let Some(Err(error)) = closed {
                tracing::debug!(code = error.code(), "a departure was not stored on its I-94");
            }
        }));
    }

    async fn close_stays_of(
        &self,
        admitted: &Admitted,
        crossing: RecordId,
        travellers: &[Person],
    ) -> Result<(), ApiError> {
        for traveller in travellers {
            let mut walk = self.walk_person(admitted, traveller);
            while let Some(seen) = walk.next().await?.filter(|_| walk.taken <= CASES_LOOKED_AT_MAX) {
                let header = &seen.header;
                let is_open = (header.kind, header.level, seen.case.state)
                    == (RecordKind::I94, AccessLevel::One, CaseState::Admitted);
                if !is_open || header.owner != admitted.caller.agency || header.created.at >= admitted.at {
                    continue;
                }
                self.0.store.catch_up(Some(crossing), admitted.left()?).await?;
                let SeenCase { header, case, .. } = self.with_departure(admitted, seen).await?;
                if case.state == CaseState::Departed {
                    let version = Some(header.version);
                    let draft = self.case_draft(admitted, Heading::after(header), &case).await?;
                    self.write_case(admitted, (self.0.gate.request_id(), draft.content), (draft, version), Vec::new())
                        .await?;
                }
            }
        }
        Ok(())
    }
}
