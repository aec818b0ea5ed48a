//! Applies a traveller's visa and days left to an admission: at the lane, at a sign-off and in a correction.

use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::identity::ssn;
use model::records::admission::is_entry;
use model::records::case::i94::I94;
use model::records::case::{Day, Person};
use model::records::crossing::{Crossing, Direction};
use model::records::stay_limit::StayLimit;
use model::records::travel_document::{ShownDocument, TravelDocumentKind};
use model::screening::stays::{Allowance, Terms};
use proto::v1 as message;
use tokio::time::Instant;

use super::StayReader;
use super::travels::{Current, Gathered};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::cases::stays::warning;
use crate::services::crossings::padding::Padding;
use crate::services::crossings::sight::sight_of;
use crate::services::shards::reach::{LANE_WAIT, Reach};

/// A crossing that is being recorded.
#[derive(Clone, Copy)]
pub struct Entry<'a> {
    pub id: RecordId,
    pub crossing: &'a Crossing,
    /// When the stay begins.
    pub at: UnixMillis,
    /// Whether the officer gave an admit-until date.
    pub has_own_term: bool,
}

/// What the officer is told about an admission.
pub struct Note {
    pub warning: message::Warning,
    /// Whether the admission goes against the visa or the limit.
    pub needs_reason: bool,
}

fn note(field: &str, text: String, needs_reason: bool) -> Note {
    Note { warning: warning(field, text), needs_reason }
}

impl StayReader {
    /// Records the visa's number on an admission's I-94, and shortens its usual term to the days left. It succeeds even
    /// if no other node can be reached.
    pub async fn check_entry(
        &self,
        admitted: &Admitted,
        entry: Entry<'_>,
        mut i94: Option<&mut I94>,
    ) -> Result<Vec<Note>, ApiError> {
        let (crossing, mut notes) = (entry.crossing, Vec::new());
        let Some(class) = crossing.class_of_admission.as_deref().filter(|_| is_entry(crossing)) else {
            return Ok(notes);
        };
        let terms = self.terms()?;
        let rules = terms.of(class);
        if rules.takes_visa()
            && let Some((number, visa_class)) = self.visa_of(admitted, crossing).await
        {
            if let Some(visa_class) = visa_class.filter(|it| !rules.fits_visa(it)) {
                let text = format!("a visa of class {visa_class} does not allow class {class}");
                notes.push(note("class_of_admission", text, true));
            }
            if let Some(i94) = &mut i94 {
                i94.visa = ssn::guarded(&number);
            }
        }
        if let Some(limit) = rules.stay_limit() {
            let allowance = Box::pin(self.allowance_at(admitted, entry, &terms, limit)).await?;
            notes.extend(limit_term(&allowance, i94, entry.has_own_term));
        }
        Ok(notes)
    }

    /// The number of the visa that a traveller showed, and its class if the caller may know it.
    async fn visa_of(&self, admitted: &Admitted, crossing: &Crossing) -> Option<(String, Option<String>)> {
        if let Some(seen) = self.seen_visa(crossing.encounter, &Person::of(crossing)) {
            return Some((seen.number, seen.class.filter(|_| seen.officer == admitted.caller.user)));
        }
        let used =
            crossing.document.as_ref().filter(|it| it.kind.as_deref() == Some(TravelDocumentKind::Visa.code()))?;
        let shown = ShownDocument { number: used.number.clone(), country: used.country.clone(), ..Default::default() };
        let class = Box::pin(self.visa_class(admitted, &shown)).await.ok().flatten();
        Some((shown.number, class))
    }

    async fn visa_class(&self, admitted: &Admitted, shown: &ShownDocument) -> Result<Option<String>, ApiError> {
        let (reach, begun) = (self.shards.reach(admitted, LANE_WAIT)?, Instant::now());
        let class = self.read_visa_class(admitted, &reach, shown).await;
        // The number may be that of a hidden enhanced document.
        if !self.crossings.sees_enhanced_documents(admitted)
            && let Some(sight) = sight_of(admitted, false)
        {
            let tick = Padding::default().tick_from(begun, Some(&sight), &reach.routing, self.work);
            tick.hold(admitted).await;
        }
        class
    }

    async fn read_visa_class(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        shown: &ShownDocument,
    ) -> Result<Option<String>, ApiError> {
        let numbers = [shown.number.as_str()];
        let fetched = reach.of_all(self.documents.issuer_records(&numbers)).await?;
        let known = self.documents.known_documents(&shown.number, None, &fetched)?;
        let held = self.documents.visa_among(admitted, shown, &known)?;
        Ok(held.filter(|it| it.id.is_some()).and_then(|it| it.document.visa_class))
    }

    async fn allowance_at(
        &self,
        admitted: &Admitted,
        entry: Entry<'_>,
        terms: &Terms,
        limit: StayLimit,
    ) -> Result<Allowance, ApiError> {
        let today = self.case_reader.port_zones()?.day(&entry.crossing.port, entry.at);
        let reach = self.shards.reach(admitted, LANE_WAIT)?;
        let mut gathered = Gathered::new(self, admitted, &reach, Person::of(entry.crossing))?;
        gathered.start_tick();
        gathered.forget_restricted_document().await;
        gathered.read_i94s().await;
        gathered.read_crossings(limit.window_start(today), None).await;
        gathered.confirm_overdue().await;
        // Later crossings are left out only for an admission of an earlier day. For today's, all count, because another
        // node's clock may be ahead.
        let until = if Day::of(entry.at) < Day::of(admitted.at) { entry.at } else { UnixMillis(u64::MAX) };
        let (travels, _) = gathered.finish(until, Current::Crossing(entry.id)).await;
        Ok(travels.allowance(terms, limit, today, Direction::Inbound))
    }
}

/// Shortens an I-94's default term to the days left, and returns the notes for the officer. A date that the officer
/// entered is kept.
fn limit_term(allowance: &Allowance, i94: Option<&mut I94>, has_own_term: bool) -> Vec<Note> {
    let (Allowance { limit, used, left, .. }, mut notes) = (*allowance, Vec::new());
    let requested = i94.as_ref().and_then(|it| it.until);
    let mut until = requested;
    if let Some(i94) = i94.filter(|_| !has_own_term) {
        until = Some(allowance.shortened(requested));
        i94.until = until;
    }
    let count = format!("the limit is {limit}, of which {used} are used");
    match allowance.last_day() {
        None => notes.push(note("admit_until", format!("no day is left: {count}"), true)),
        Some(last) if !allowance.allows(until) => {
            notes.push(note("admit_until", format!("the days left end on {last}: {count}"), true));
        }
        Some(last) if until != requested || (requested.is_none() && left < limit.days) => {
            notes.push(note("admit_until", format!("the stay ends on {last}: {count}"), false));
        }
        Some(_) => {}
    }
    if !allowance.is_exact {
        let text = "fewer days may be left: an earlier stay has no departure, or could not be read";
        notes.push(note("admit_until", text.into(), false));
    }
    notes
}
