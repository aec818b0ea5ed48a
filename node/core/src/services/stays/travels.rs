//! Reads those I-94s and crossings of one traveller that the inspection's first batch of reads (its "first round") did
//! not return.

use std::sync::Arc;

use model::access::reference::PortZones;
use model::base::ids::{RecordId, RequestId, Token};
use model::base::time::UnixMillis;
use model::records::admission::passes;
use model::records::case::i94::{AdmitUntil, I94};
use model::records::case::{CaseState, Day, Details, Person};
use model::records::crossing::{Crossing, Way};
use model::records::record::{Dataset, RecordState, StoredRecord};
use model::screening::stays::{Passage, Stay, Travels};
use tokio::time::Instant;

use super::StayReader;
use super::pages::{Asker, Pages};
use crate::gate::Admitted;
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::{Rights, SeenCase};
use crate::services::crossings::VisibleCrossing;
use crate::services::crossings::padding::Padding;
use crate::services::crossings::sight::{has_dataset, sight_of};
use crate::services::shards::reach::Reach;

/// The most I-94s that are read for one traveller, and likewise the most crossings.
const RECORDS_MAX: usize = 2_000;
/// The most overdue I-94s of one traveller that are compared with all later crossings.
const CONFIRMED_MAX: usize = 8;

fn i94_of(seen: &SeenCase) -> Option<&I94> {
    if let Details::I94(i94) = &seen.case.details { Some(i94) } else { None }
}

/// One traveller's records as they are gathered. A step that fails keeps what was known, and marks it incomplete.
/// Only `new` returns an error, so that no failure can skip the hold in `finish`.
pub(super) struct Gathered<'a> {
    reader: &'a StayReader,
    admitted: &'a Admitted,
    reach: &'a Reach,
    traveller: Person,
    zones: Arc<PortZones>,
    /// Each I-94, decrypted, with its stored record.
    i94s: Vec<(SeenCase, StoredRecord)>,
    passages: Vec<Passage>,
    is_complete: bool,
    has_failed: bool,
    has_unreadable: bool,
    /// When the first read began that might have touched hidden records. `finish` pads the time taken since then.
    begun: Option<Instant>,
    padding: Padding,
}

impl<'a> Gathered<'a> {
    pub fn new(
        reader: &'a StayReader,
        admitted: &'a Admitted,
        reach: &'a Reach,
        traveller: Person,
    ) -> Result<Self, ApiError> {
        let zones = reader.case_reader.port_zones()?;
        let (i94s, passages, is_complete) = (Vec::new(), Vec::new(), !admitted.on_island);
        let (begun, padding) = (None, Padding::default());
        Ok(Self {
            reader,
            admitted,
            reach,
            traveller,
            zones,
            i94s,
            passages,
            is_complete,
            has_failed: false,
            has_unreadable: false,
            begun,
            padding,
        })
    }

    fn asker(&self) -> Asker<'_> {
        Asker { admitted: self.admitted, reach: self.reach, padding: &self.padding }
    }

    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Whether a read failed, so that a later one may find more.
    pub fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Whether an I-94 or a crossing that the caller may see could not be decrypted.
    pub fn has_unreadable(&self) -> bool {
        self.has_unreadable
    }

    /// Starts the tick that `finish` holds, unless it is already running.
    pub fn start_tick(&mut self) {
        self.begun.get_or_insert_with(Instant::now);
    }

    pub fn mark_incomplete(&mut self) {
        self.is_complete = false;
    }

    fn note_result<T>(&mut self, result: Result<T, ApiError>) -> Option<T> {
        self.is_complete &= result.is_ok();
        self.has_failed |= result.is_err();
        self.has_unreadable |= result.as_ref().is_err_and(ApiError::is_storage_failure);
        result.inspect_err(|error| tracing::debug!(code = error.code(), "cannot read a traveller's stays")).ok()
    }

    /// Forgets the traveller's document if its issuer restricts it and the caller may not know of such documents (R19).
    pub async fn forget_restricted_document(&mut self) {
        let Self { reader, admitted, reach, .. } = *self;
        let Some(number) = self.traveller.document.as_ref().map(|it| it.number.clone()) else { return };
        if !reader.crossings.sees_enhanced_documents(admitted) {
            let is_restricted = reach.of_all(Box::pin(reader.documents.is_primary_only(&number))).await;
            if self.note_result(is_restricted).unwrap_or(true) {
                self.traveller.document = None;
            }
        }
    }

    /// Adds the traveller's visible I-94s among some records.
    pub fn add_i94s(&mut self, records: &[StoredRecord]) {
        let rights = Rights::default();
        for record in records.iter().filter(|it| it.header.state == RecordState::Active) {
            let seen = match self.reader.case_reader.see_case(self.admitted, &rights, Some(record.clone())) {
                Err(ApiError::NoRecord | ApiError::Hidden(_)) => None,
                seen => {
                    self.has_unreadable |= seen.is_err();
                    self.note_result(seen)
                }
            };
            let Some(seen) = seen.filter(|it| it.case.state != CaseState::Void && i94_of(it).is_some()) else {
                continue;
            };
            let is_new = self.i94s.iter().all(|(known, _)| known.header.id != seen.header.id);
            if is_new && seen.case.people.iter().any(|holder| self.traveller.is_in_any_spelling(holder)) {
                self.i94s.push((seen, record.clone()));
            }
        }
    }

    pub fn add_crossing(&mut self, VisibleCrossing { header, crossing, .. }: &VisibleCrossing) {
        // `finish` replaces the UTC day with the port's local date.
        let (id, at) = (header.id, header.created.at);
        self.passages.push(Passage { id, at, day: Day::of(at), crossing: crossing.clone() });
    }

    /// The classes of the admissions that are known so far.
    pub fn classes(&self) -> Vec<&str> {
        let of_crossings = self.passages.iter().filter_map(|it| it.crossing.class_of_admission.as_deref());
        of_crossings.chain(self.i94s.iter().filter_map(|(seen, _)| i94_of(seen)).map(|it| it.class.as_str())).collect()
    }

    /// Reads all of the traveller's I-94s.
    pub async fn read_i94s(&mut self) {
        let Self { reader, admitted, reach, .. } = *self;
        if !has_dataset(admitted, Dataset::Niis) || self.traveller.ways().is_empty() {
            return;
        }
        self.start_tick();
        let read = reach.of_all(Box::pin(reader.i94s_of(self.asker(), &self.traveller))).await;
        if let Some((records, is_all)) = self.note_result(read) {
            self.is_complete &= is_all;
            self.add_i94s(&records);
        }
    }

    /// Reads the crossings of the traveller and of their visa since a day.
    pub async fn read_crossings(&mut self, since: Day, visa: Option<&str>) {
        let Self { reader, admitted, reach, .. } = *self;
        if !has_dataset(admitted, CROSSINGS) || (self.traveller.ways().is_empty() && visa.is_none()) {
            return self.mark_incomplete();
        }
        self.start_tick();
        // Start a day early, because a port's local date can be a day ahead of UTC.
        let from = Day(since.0.saturating_sub(1)).start();
        let mut has_unreadable = false;
        let read = Box::pin(reader.crossings_of(self.asker(), &self.traveller, visa, from, &mut has_unreadable));
        let read = reach.of_all(read).await;
        self.has_unreadable |= has_unreadable;
        if let Some((crossings, is_all)) = self.note_result(read) {
            self.is_complete &= is_all;
            self.passages.clear();
            crossings.iter().for_each(|seen| self.add_crossing(seen));
        }
    }

    /// For each open I-94 whose term has ended, looks for a departure in the same way as reading that I-94 directly
    /// would. The departure can come from a crossing that is hidden, or older than those that were read.
    pub async fn confirm_overdue(&mut self) {
        let Self { reader, admitted, reach, .. } = *self;
        let arrivals = Vec::from_iter(self.i94s.iter().filter_map(|(seen, _)| i94_of(seen)).map(|it| it.arrived));
        let mut overdue = Vec::new();
        for (index, (seen, _)) in self.i94s.iter().enumerate() {
            // A traveller who arrived again within the term must have left in time.
            if let Some(I94 { arrived, until: Some(AdmitUntil::Day(last)), departure: None, .. }) = i94_of(seen)
                && *last < self.zones.day(&seen.case.port, admitted.at)
                && !arrivals.iter().any(|later| arrived < later && later <= last)
            {
                overdue.push(index);
            }
        }
        self.is_complete &= overdue.len() <= CONFIRMED_MAX;
        for index in overdue.into_iter().take(CONFIRMED_MAX) {
            self.start_tick();
            let seen = self.i94s[index].0.clone();
            let matched = reach.of_all(Box::pin(reader.with_departure(self.asker(), seen))).await;
            if let Some(matched) = self.note_result(matched) {
                self.i94s[index].0 = matched;
            }
        }
    }

    /// The travels until a time, and the records of their I-94s. It leaves out the crossings and I-94s of the admission
    /// that is being decided.
    pub async fn finish(self, until: UnixMillis, current: Current) -> (Travels, Vec<StoredRecord>) {
        let Self { reader, admitted, reach, traveller, zones, i94s, mut passages, is_complete, begun, padding, .. } =
            self;
        // As in the first round, the time taken must not show hidden records.
        if let Some(begun) = begun
            && let Some(sight) = sight_of(admitted, reader.crossings.sees_enhanced_documents(admitted))
        {
            padding.tick_from(begun, Some(&sight), &reach.routing, reader.work).hold(admitted).await;
        }
        passages.retain(|it| it.at <= until && !current.has(Some(it.id), Some(it.crossing.encounter)));
        passages.iter_mut().for_each(|it| it.day = zones.day(&it.crossing.port, it.at));
        let crossings = Vec::from_iter(passages.iter().map(|it| (it.at, it.crossing.clone())));
        let (mut stays, mut records) = (Vec::new(), Vec::new());
        for (SeenCase { header, mut case, .. }, record) in i94s {
            let mut matched = case.clone();
            matched.match_local_departure(header.created.at, &crossings, |port, at| zones.day(port, at));
            let today = zones.day(&case.port, admitted.at);
            // Accept only a departure within the term here. An earlier departure may not have been read, so a late one
            // counts only if `confirm_overdue` found it.
            if matches!(&matched.details, Details::I94(it) if it.days_over(today) == 0) {
                case = matched;
            }
            if let Details::I94(i94) = case.details
                && !current.has(i94.crossing, case.encounter)
                && (i94.crossing.is_none() || header.created.at <= until)
            {
                stays.push(Stay { id: header.id, number: case.number, encounter: case.encounter, i94, today });
                records.push(record);
            }
        }
        (Travels::new(traveller, passages, stays, is_complete), records)
    }
}

/// The admission that is being decided. A retry must not count its first attempt.
#[derive(Clone, Copy)]
pub(super) enum Current {
    Encounter(RequestId),
    Crossing(RecordId),
}

impl Current {
    fn has(self, crossing: Option<RecordId>, encounter: Option<RequestId>) -> bool {
        match self {
            Self::Encounter(current_id) => encounter == Some(current_id),
            Self::Crossing(current_id) => crossing == Some(current_id),
        }
    }
}

impl StayReader {
    fn crossing_tokens(&self, ways: &[Way]) -> Vec<Token> {
        let mut tokens = Vec::from_iter(ways.iter().map(|way| self.records.keys().ring().crossing(way)));
        tokens.sort_unstable();
        tokens.dedup();
        tokens
    }

    /// The I-94s that may be a person's, without any access check, and whether that is all of them.
    async fn i94s_of(&self, asker: Asker<'_>, person: &Person) -> Result<(Vec<StoredRecord>, bool), ApiError> {
        let mut pages = Pages::new(self, asker, Dataset::Niis, self.records.stay_tokens(person));
        let mut found = Vec::new();
        while let Some(page) = pages.next_page().await? {
            found.extend(page);
            if found.len() > RECORDS_MAX {
                found.truncate(RECORDS_MAX);
                return Ok((found, false));
            }
        }
        Ok((found, pages.is_done()))
    }

    /// The visible crossings of a person and a visa from a time on, and whether that is all of them. They include the
    /// person's last entry or departure before that time, because a stay may span it. Sets `has_unreadable` if it fails
    /// because one cannot be decrypted.
    async fn crossings_of(
        &self,
        asker: Asker<'_>,
        person: &Person,
        visa: Option<&str>,
        from: UnixMillis,
        has_unreadable: &mut bool,
    ) -> Result<(Vec<VisibleCrossing>, bool), ApiError> {
        let mut ways = person.ways();
        ways.extend(person.family_way());
        ways.extend(visa.map(Way::document).unwrap_or_default());
        let mut pages = Pages::new(self, asker, CROSSINGS, self.crossing_tokens(&ways));
        let (admitted, mut found) = (asker.admitted, Vec::new());
        while let Some(page) = pages.next_page().await? {
            for record in page {
                // Their documents are only compared with the traveller's, and never shown.
                let opened = self.crossings.open_crossing(admitted, Some(record), true).await;
                *has_unreadable |= opened.is_err();
                let Some(seen) = opened? else { continue };
                if found.len() == RECORDS_MAX {
                    return Ok((found, false));
                }
                let is_last = seen.header.created.at < from
                    && passes(&seen.crossing.disposition)
                    && person.is_in_any_spelling(&Person::of(&seen.crossing));
                found.push(seen);
                if is_last {
                    return Ok((found, true));
                }
            }
        }
        Ok((found, pages.is_done()))
    }

    /// An open I-94 with the departure that any crossing of its holder shows, even a hidden one.
    async fn with_departure(&self, asker: Asker<'_>, seen: SeenCase) -> Result<SeenCase, ApiError> {
        let (Some(i94), [holder]) = (i94_of(&seen), &seen.case.people[..]) else { return Ok(seen) };
        let (from, tokens) = (i94.arrived.start().min(seen.header.created.at), self.crossing_tokens(&holder.ways()));
        let mut pages = Pages::new(self, asker, CROSSINGS, tokens).with_hidden();
        let mut crossings = Vec::new();
        'pages: while let Some(page) = pages.next_page().await? {
            for record in page {
                if record.header.created.at < from {
                    break 'pages;
                }
                crossings.push((record.header.created.at, self.records.decrypt_as::<Crossing>(&record)?));
            }
        }
        self.case_reader.with_departure_among(seen, &crossings).await
    }
}
