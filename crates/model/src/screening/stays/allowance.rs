//! The days that a traveller has used of a limit, and the term that is left.

use super::{Passage, Stay, Terms, Travels};
use crate::records::admission::is_entry;
use crate::records::case::Day;
use crate::records::case::i94::{AdmitUntil, DepartureSource};
use crate::records::crossing::Direction;
use crate::records::disposition::Disposition;
use crate::records::stay_limit::{Span, StayLimit};

/// A traveller's days under one limit. Classes with the same limit share their days.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Allowance {
    pub limit: StayLimit,
    pub today: Day,
    pub used: u32,
    /// The length of the longest stay that can begin today.
    pub left: u32,
    /// False if more days may have been used: records were not read, or a departure is missing.
    pub is_exact: bool,
}

impl Allowance {
    /// The last day of a stay that begins today.
    pub fn last_day(&self) -> Option<Day> {
        self.left.checked_sub(1).map(|nights| self.today.plus(nights))
    }

    /// Whether a stay from today fits. Without a term, one day must be left.
    pub fn allows(&self, until: Option<AdmitUntil>) -> bool {
        self.last_day().is_some_and(|last| match until {
            Some(AdmitUntil::Day(day)) => day <= last,
            Some(AdmitUntil::DurationOfStatus(())) => false,
            None => true,
        })
    }

    /// A usual term, shortened to the days left. If none is left, it ends today.
    pub fn shortened(&self, usual: Option<AdmitUntil>) -> AdmitUntil {
        usual.filter(|_| self.allows(usual)).unwrap_or(AdmitUntil::Day(self.last_day().unwrap_or(self.today)))
    }
}

/// How a stay ended.
#[derive(Clone, Copy)]
enum End {
    On(Day),
    /// The traveller arrived again on this day.
    By(Day),
    Open,
}

impl End {
    fn of(stay: &Stay) -> Self {
        match stay.i94.departure {
            Some((day, DepartureSource::LaterArrival)) => Self::By(day),
            Some((day, _)) => Self::On(day),
            None => Self::Open,
        }
    }
}

/// An admission, from its crossing, its I-94 or both.
struct Visit<'a> {
    class: &'a str,
    arrived: Day,
    until: Option<AdmitUntil>,
    end: End,
}

impl Travels {
    /// Every admission as a visitor, oldest first.
    fn visits(&self) -> Vec<Visit<'_>> {
        let settled = self.settled_until();
        let moves = |it: &&Passage| is_entry(&it.crossing) || it.crossing.decided() == Disposition::Departed;
        let passages_made = self.passages.iter().filter(moves).filter(|it| self.is_own(it) && Some(it.day) > settled);
        let (passages_made, mut unmatched) = (Vec::from_iter(passages_made), Vec::from_iter(self.stays_as_visitor()));
        let mut visits = Vec::new();
        for (index, entry) in passages_made.iter().copied().enumerate().filter(|(_, it)| is_entry(&it.crossing)) {
            let stay = unmatched.iter().position(|it| it.is_of(entry)).map(|at| unmatched.swap_remove(at));
            let end = match (stay.map(End::of), passages_made.get(index + 1)) {
                (Some(End::On(day)), _) => End::On(day),
                (_, Some(next)) if is_entry(&next.crossing) => End::By(next.day),
                (_, Some(next)) => End::On(next.day),
                (end, None) => end.unwrap_or(End::Open),
            };
            // Prefer the I-94's class, because it reflects any later change of status.
            let class = stay.map(|it| it.i94.class.as_str()).or(entry.crossing.class_of_admission.as_deref());
            let until = stay.and_then(|it| it.i94.until);
            visits.push(Visit { class: class.unwrap_or_default(), arrived: entry.day, until, end });
        }
        for stay in unmatched {
            let (class, arrived, until) = (stay.i94.class.as_str(), stay.i94.arrived, stay.i94.until);
            visits.push(Visit { class, arrived, until, end: End::of(stay) });
        }
        visits.sort_by_key(|it| it.arrived);
        visits
    }

    /// The traveller's days under a limit.
    ///
    /// A stay without a recorded departure counts as one day, the day of arrival. The exception is the latest stay of
    /// an outbound traveller, which counts until today.
    pub fn allowance(&self, terms: &Terms, limit: StayLimit, today: Day, direction: Direction) -> Allowance {
        let (visits, mut known, mut possible) = (self.visits(), Vec::<Span>::new(), Vec::<Span>::new());
        for (index, visit) in visits.iter().enumerate().filter(|(_, it)| terms.limit(it.class) == Some(limit)) {
            let first = visit.arrived;
            let term = match visit.until {
                Some(AdmitUntil::Day(last)) => last,
                _ => first.plus(limit.days.saturating_sub(1)),
            };
            let (at_least, at_most) = match (visit.end, visits.get(index + 1)) {
                (End::On(day), _) => (day, day),
                (End::By(day), _) => (first, day.min(term)),
                (End::Open, Some(next)) => (first, next.arrived.min(term)),
                (End::Open, None) if direction == Direction::Outbound => (today, today),
                (End::Open, None) => (first, today.min(term)),
            };
            // A stay never ends before it began, although the date at the port of departure can be a day behind.
            known.push((first, at_least.max(first)));
            possible.push((first, at_most.max(first)));
        }
        let (used, left) = (limit.used(&known, today), limit.left(&known, today));
        Allowance { limit, today, used, left, is_exact: self.is_complete && limit.used(&possible, today) == used }
    }

    /// The classes with a limit in which the traveller was admitted, newest first.
    pub fn limited_classes(&self, terms: &Terms) -> Vec<(&str, StayLimit)> {
        self.visits().into_iter().rev().filter_map(|it| Some((it.class, terms.limit(it.class)?))).collect()
    }
}
