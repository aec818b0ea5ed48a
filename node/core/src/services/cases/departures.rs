//! Matches departures to I-94s. A read compares an open I-94 with its holder's later crossings, so that a departure
//! counts even if it was loaded or delivered late. A lane's departure also closes the stored I-94, which keeps the
//! lists of open I-94s short.

use std::time::Duration;

use model::base::ids::RecordId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::base::time::UnixMillis;
use model::records::case::{Case, CaseState, Day, Details, LogEntry, Person, StepKind};
use model::records::crossing::Crossing;
use model::records::record::{AccessLevel, RecordKind, RecordState, Stamp};

use crate::gate::Admitted;
use crate::records::{CROSSINGS, Heading};
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::SeenCase;
use crate::services::cases::write::CaseWriter;

const BACKGROUND_TASKS_MAX: usize = 256;
const CLOSING_DEADLINE: Duration = Duration::from_secs(5);
/// How many of a traveller's newest cases are searched for open I-94s to close.
const CASES_SCANNED_MAX: usize = 32;

impl CaseWriter {
    /// In the background, closes the I-94s of the travellers whose departure these crossings record. If that fails,
    /// reads still show them closed.
    pub(crate) fn close_stays(&self, admitted: &Admitted, crossings: Vec<(RecordId, Crossing)>) {
        if crossings.is_empty() || self.keepers.len() >= BACKGROUND_TASKS_MAX {
            return;
        }
        let (service, mut admitted) = (self.clone(), admitted.clone().with_deadline(CLOSING_DEADLINE));
        admitted.terms.clear();
        drop(self.keepers.spawn(async move {
            let closed = service.stopping.run_until_cancelled(service.close_stays_of(&admitted, &crossings)).await;
            if let Some(Err(error)) = closed {
                tracing::debug!(code = error.code(), "a departure was not stored on its I-94");
            }
        }));
    }

    async fn close_stays_of(&self, admitted: &Admitted, crossings: &[(RecordId, Crossing)]) -> Result<(), ApiError> {
        let mut has_closed = false;
        for (id, crossing) in crossings {
            let mut walk = self.case_reader.walk_person(admitted, &Person::of(crossing));
            while let Some(seen) = walk.next().await?.filter(|_| walk.taken <= CASES_SCANNED_MAX) {
                let header = &seen.header;
                let is_open = (header.kind, header.level, seen.case.state)
                    == (RecordKind::I94, AccessLevel::One, CaseState::Admitted);
                if !is_open || header.owner != admitted.caller.agency || header.created.at >= admitted.at {
                    continue;
                }
                self.store.catch_up(Some(*id), admitted.left()?).await?;
                let SeenCase { header, case, .. } = self.case_reader.with_departure(admitted, seen).await?;
                if case.state == CaseState::Departed {
                    let version = Some(header.version);
                    let draft = self.case_draft(admitted, Heading::after(header), &case).await?;
                    self.write_case(admitted, (self.gate.request_id(), draft.content), (draft, version), Vec::new())
                        .await?;
                    has_closed = true;
                }
            }
        }
        if has_closed { self.undo_if_corrected(admitted, crossings).await } else { Ok(()) }
    }

    /// Reopens the I-94s if their crossing was corrected while they were being closed. The correction saw them still
    /// open, so it did not reopen them itself.
    async fn undo_if_corrected(&self, admitted: &Admitted, crossings: &[(RecordId, Crossing)]) -> Result<(), ApiError> {
        for (id, crossing) in crossings {
            let newest = self.shards.fresh(admitted, *id).await?.get(CROSSINGS, *id).await?;
            let Some(newest) = newest.filter(|it| it.header.version > 1) else { continue };
            let corrected: Crossing = self.records.decrypt_as(&newest)?;
            let corrected = Some(&corrected).filter(|_| newest.header.state == RecordState::Active);
            self.reopen_stays(admitted, newest.header.created.at, crossing, corrected).await?;
        }
        Ok(())
    }

    /// Reopens the I-94s that the crossing `wrong`, made at time `at`, has closed, unless its corrected version `right`
    /// closes them in the same way. `right` is None if the crossing is voided.
    ///
    /// This is safe before the correction is stored: reads match an open I-94 with whichever crossings there are.
    pub(crate) async fn reopen_stays(
        &self,
        admitted: &Admitted,
        at: UnixMillis,
        wrong: &Crossing,
        right: Option<&Crossing>,
    ) -> Result<(), ApiError> {
        let (zones, mut admitted) = (self.case_reader.port_zones()?, admitted.clone());
        admitted.terms.clear();
        self.store.catch_up(None, admitted.left()?).await?;
        let mut walk = self.case_reader.walk_person(&admitted, &Person::of(wrong));
        while let Some(row) = walk.next_row().await?.filter(|_| walk.taken <= LIST_LOOKED_AT_MAX) {
            let record = walk.record(row).await?.filter(|it| {
                it.header.kind == RecordKind::I94
                    && it.header.owner == admitted.caller.agency
                    && it.header.source.is_none()
            });
            let Some(record) = record else { continue };
            let mut case: Case = self.records.decrypt_as(&record)?;
            let (Details::I94(i94), CaseState::Departed) = (&mut case.details, case.state) else { continue };
            let Some((day, source)) = i94.departure.take() else { continue };
            case.state = CaseState::Admitted;
            let ended_by = |crossing: &Crossing| {
                // Ignore the arrival time: the stored departure already shows that it came before the crossing.
                let mut case = case.clone();
                case.match_local_departure(UnixMillis(0), &[(at, crossing.clone())], |port, at| zones.day(port, at));
                if let Details::I94(i94) = case.details { i94.departure } else { None }
            };
            // Earlier releases stored the day in UTC.
            let was_cause =
                ended_by(wrong).is_some_and(|it| it == (day, source) || (Day::of(at), it.1) == (day, source));
            if !was_cause || ended_by(wrong) == right.and_then(ended_by) {
                continue;
            }
            let stamp = Stamp { by: admitted.caller.user.clone(), at: admitted.at };
            let text = "The crossing that showed the departure was corrected".into();
            case.log.push(LogEntry { stamp, step: StepKind::Reopen, text, record: None });
            let version = Some(record.header.version);
            let draft = self.case_draft(&admitted, Heading::after(record.header), &case).await?;
            self.write_case(&admitted, (self.gate.request_id(), draft.content), (draft, version), Vec::new()).await?;
        }
        Ok(())
    }
}
