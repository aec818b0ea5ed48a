//! The record of a journey: what its messages say about all travellers, including those whose data has not arrived yet.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::completeness::PUSH;
use super::history::{in_order, inherit};
use super::{Action, History, Journey, Listing, Message, Overlay, Part, Sent, Status, Traveller};
use crate::base::codec::Stored;
use crate::base::time::UnixMillis;
use crate::records::case::CaseKey;

crate::coded! {
    /// What a flight counts among its entries.
    pub enum Count {
        1 "entries" => Entries,
        2 "travellers" => Travellers,
        3 "crew" => Crew,
        4 "board" => Board,
        5 "do-not-board" => DoNotBoard,
        6 "review" => Review,
        7 "unchecked" => Unchecked,
        8 "without-birth-date" => WithoutBirthDate,
        9 "without-document" => WithoutDocument,
        10 "without-nationality" => WithoutNationality,
        11 "complete" => Complete,
        12 "booked" => Booked,
        13 "not-travelling" => NotTravelling,
        14 "open-hits" => OpenHits,
        15 "with-findings" => WithFindings,
    }
}

/// The counts that are not zero.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts(BTreeMap<Count, u32>);

impl Counts {
    /// One count.
    pub fn get(&self, count: Count) -> u32 {
        self.0.get(&count).copied().unwrap_or(0)
    }

    /// Raises or lowers a count.
    pub fn add(&mut self, count: Count, by: i32) {
        match self.get(count).saturating_add_signed(by) {
            0 => self.0.remove(&count),
            sum => self.0.insert(count, sum),
        };
    }
}

/// The schedule and the state of a journey.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Plan {
    pub journey: Journey,
    pub is_closed: bool,
    /// A later list reinstates a cancelled journey.
    pub is_cancelled: Option<bool>,
}

impl Overlay for Plan {
    fn over(mut self, older: Self) -> Self {
        inherit([
            (&mut self.journey.carrier, older.journey.carrier),
            (&mut self.journey.destination, older.journey.destination),
            (&mut self.journey.arrival, older.journey.arrival),
        ]);
        Self {
            is_closed: self.is_closed || older.is_closed,
            is_cancelled: self.is_cancelled.or(older.is_cancelled),
            ..self
        }
    }
}

/// What has arrived of one revision of a list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct List {
    pub sent: Sent,
    pub parts: BTreeSet<u32>,
    pub last: Option<u32>,
    /// This field and the next say whether the list replaces the crew or the passengers of lower revisions.
    pub has_crew: bool,
    pub has_passengers: bool,
}

impl List {
    pub fn is_whole(&self) -> bool {
        self.last.is_some_and(|last| (1..=last).all(|part| self.parts.contains(&part)))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flight {
    plan: History<Plan>,
    /// For each cancellation or close-out (a final report of who boarded), the [`Traveller::selector`] of everyone
    /// named.
    pub(super) marks: BTreeMap<(Sent, Status), BTreeSet<u64>>,
    /// The lists received, keyed by (message reference, whether it is a crew list, revision).
    pub(super) lists: BTreeMap<(String, bool, u64), List>,
    pub counts: Counts,
    pub watched_until: UnixMillis,
    /// Whether its travellers are still being rescreened.
    pub is_watched: bool,
}

impl Stored for Flight {
    const TAG: u16 = 235;
    const VERSION: u8 = 1;
}

impl Flight {
    /// The current schedule and state.
    pub fn plan(&self) -> Plan {
        self.plan.current()
    }

    /// Merges a message. The result depends neither on the order of messages nor on repetitions.
    pub fn merge(&mut self, message: &Message, now: UnixMillis) {
        self.merge_with(message, now, true);
    }

    /// Like [`Self::merge`], for a format in which a revision holds only the travellers that it concerns, so that it
    /// removes nobody.
    pub fn merge_additions(&mut self, message: &Message, now: UnixMillis) {
        self.merge_with(message, now, false);
    }

    fn merge_with(&mut self, message: &Message, now: UnixMillis, replaces: bool) {
        let Message { journey, action, sent, part, is_crew_list, travellers } = message;
        let (is_closed, is_cancelled, mark) = match action {
            Action::Reservations | Action::Change => (false, None, None),
            Action::List => (false, Some(false), None),
            Action::Cancel => (false, None, Some(Status::Cancelled)),
            Action::Close => (true, None, None),
            Action::CloseOnBoard => (true, None, Some(Status::OnBoard)),
            Action::CloseNotOnBoard => (true, None, Some(Status::NotOnBoard)),
            Action::CancelJourney => (false, Some(true), None),
        };
        // A reservation system's schedule never overrides that of departure control.
        let planned = if *action == Action::Reservations { Sent::default() } else { sent.clone() };
        self.plan.add(&planned, &Plan { journey: journey.clone(), is_closed, is_cancelled });
        if let Some(status) = mark {
            self.marks
                .entry((sent.clone(), status))
                .or_default()
                .extend(travellers.iter().filter_map(Traveller::selector));
        }
        if *part == Some(Part::TRUNCATED) {
            self.lists.entry((sent.reference.clone(), *is_crew_list, sent.revision)).or_default();
        } else if *action == Action::List && (part.is_some() || (replaces && sent.revision > 1)) {
            let Part { number, is_last } = part.unwrap_or(Part { number: 1, is_last: true });
            let list = self.lists.entry((sent.reference.clone(), *is_crew_list, sent.revision)).or_default();
            if list.parts.is_empty() || *sent < list.sent {
                list.sent = sent.clone();
            }
            list.parts.insert(number);
            list.last = list.last.max(is_last.then_some(number));
            list.has_crew |= replaces && travellers.iter().any(Traveller::is_crew);
            list.has_passengers |= replaces && !travellers.iter().all(Traveller::is_crew);
        }
        (self.watched_until, self.is_watched) = (self.watched_until.max(journey.over_on(now).start()), true);
    }

    /// Whether the newest revision of any list lacks a part.
    pub fn lacks_parts(&self) -> bool {
        let mut newest = BTreeMap::new();
        for ((reference, is_crew_list, _), list) in self.lists.iter().filter(|(key, _)| !key.0.starts_with(PUSH)) {
            newest.insert((reference, is_crew_list), list);
        }
        newest.values().any(|list| !list.is_whole())
    }

    /// The status of the traveller with these statements, unless the whole journey is cancelled.
    pub(super) fn status_of(&self, history: &History<Traveller>) -> Status {
        let traveller = history.current();
        let selectors = if self.marks.is_empty() { Vec::new() } else { traveller.selectors() };
        // Each event has a status, and says whether that is merely implied by a close-out of others.
        let mut events = Vec::new();
        for (sent, stated) in &history.0 {
            events.push((sent.clone(), (false, stated.status.unwrap_or(Status::Expected))));
        }
        let is_booking = traveller.status == Some(Status::Booked);
        for ((sent, status), named) in &self.marks {
            let event = match status {
                Status::OnBoard | Status::NotOnBoard if is_booking => continue,
                _ if selectors.iter().any(|selector| named.contains(selector)) => (false, *status),
                Status::OnBoard if !traveller.is_crew() => (true, Status::NotOnBoard),
                Status::NotOnBoard => (true, Status::OnBoard),
                _ => continue,
            };
            events.push((sent.clone(), event));
        }
        if is_booking {
            events.extend(self.withdrawals(&traveller).map(|sent| (sent.clone(), (false, Status::Cancelled))));
        }
        for list in self.lists.values().filter(|_| !is_booking) {
            let same_list = history.0.iter().map(|(sent, _)| sent).filter(|sent| sent.reference == list.sent.reference);
            let is_left_out =
                same_list.max_by_key(|sent| sent.revision).is_some_and(|newest| list.sent.revises(newest));
            let is_covered = if traveller.is_crew() { list.has_crew } else { list.has_passengers };
            if is_left_out && is_covered && list.is_whole() {
                events.push((list.sent.clone(), (false, Status::Removed)));
            }
        }
        in_order(events).into_iter().fold(Status::Expected, |status, (_, (is_implied, next))| {
            let stays =
                (is_implied && status != Status::Expected) || (status, next) == (Status::OnBoard, Status::Expected);
            if stays { status } else { next }
        })
    }

    /// The index keys under which the flight is listed.
    pub fn keys(&self) -> Vec<CaseKey> {
        let journey = self.plan().journey;
        let mut listings = vec![Listing::Flights, Listing::Day(journey.first_day())];
        listings.extend((!journey.arrival.is_empty()).then(|| Listing::Day(journey.last_day())));
        listings.extend(self.is_watched.then_some(Listing::Watched));
        listings.into_iter().map(Listing::key).collect()
    }
}
