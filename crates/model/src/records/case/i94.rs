//! The I-94: a nonimmigrant's admission, its term and the departure.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Case, CaseState, Day, Details, Person, require};
use crate::base::error::Invalid;
use crate::base::ids::{PortId, RecordId};
use crate::base::time::UnixMillis;
use crate::records::admission::{ClassRules, is_entry};
use crate::records::crossing::Crossing;
use crate::records::disposition::Disposition;

/// The classes of citizens and permanent residents, who get no I-94.
pub const RESIDENT_CLASSES: [&str; 2] = ["USC", "LPR"];

crate::numbered! {
    /// The term of an admission.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub enum AdmitUntil {
        /// The last day of the stay.
        1 => Day(Day),
        2 => DurationOfStatus(()),
    }
}

impl AdmitUntil {
    /// Parses the field `admit_until`; None if it is empty.
    pub fn read(text: &str) -> Result<Option<Self>, Invalid> {
        match text.trim().to_ascii_uppercase().as_str() {
            "" => Ok(None),
            "D/S" | "DS" => Ok(Some(Self::DurationOfStatus(()))),
            day => match Day::read("", day) {
                Ok(day) => Ok(Some(Self::Day(day))),
                Err(_) => Err(Invalid::new("admit_until", "expected YYYY-MM-DD or D/S".into())),
            },
        }
    }

    /// The usual term of a class in the built-in table. A node uses the [`ClassRules`] of the table in force.
    pub fn usual(class: &str, arrived: Day) -> Option<Self> {
        ClassRules::built_in(class).usual_term(arrived)
    }
}

impl fmt::Display for AdmitUntil {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Day(day) => day.fmt(f),
            Self::DurationOfStatus(()) => f.write_str("D/S"),
        }
    }
}

crate::coded! {
    /// The form that an admission is recorded on.
    pub enum Form {
        1 "i-94" => Standard,
        2 "i-94w" => VisaWaiver,
        3 "i-95" => Crew,
    }
}

crate::coded! {
    /// How a departure is known.
    pub enum DepartureSource {
        1 "crossing" => Crossing,
        2 "manual" => Manual,
        /// The person was admitted again, so had left by then.
        3 "later-arrival" => LaterArrival,
    }
}

impl DepartureSource {
    /// Whether it was derived from a crossing, and not entered by an officer.
    pub fn is_matched(self) -> bool {
        self != Self::Manual
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct I94 {
    pub form: Form,
    pub arrived: Day,
    pub class: String,
    /// None until an officer sets it, if the class has no usual term.
    pub until: Option<AdmitUntil>,
    pub conveyance: String,
    pub visa: String,
    /// The admission; None for a paper form.
    pub crossing: Option<RecordId>,
    pub departure: Option<(Day, DepartureSource)>,
}

impl I94 {
    /// The I-94 that a crossing requires under the built-in classes of admission. Nodes use [`ClassRules::i94`]
    /// instead, with the table in force.
    pub fn of(
        id: RecordId,
        crossing: &Crossing,
        until: Option<AdmitUntil>,
        arrived: Day,
    ) -> Result<Option<Self>, Invalid> {
        ClassRules::built_in(crossing.class_of_admission.as_deref().unwrap_or_default())
            .i94(id, crossing, until, arrived)
    }

    /// Days past the term, until the departure or today. A later arrival does not say when the stay ended, so it gives 0.
    pub fn days_over(&self, today: Day) -> u32 {
        match (self.until, self.departure) {
            (_, Some((_, DepartureSource::LaterArrival))) => 0,
            (Some(AdmitUntil::Day(until)), departure) => departure.map_or(today, |it| it.0).0.saturating_sub(until.0),
            _ => 0,
        }
    }

    /// Another port's date can be a day behind, so the day before the arrival is allowed.
    pub(crate) fn validate(&self) -> Result<(), Invalid> {
        let early = format!("is before the arrival on {}", self.arrived);
        if let Some(AdmitUntil::Day(until)) = self.until {
            require(until.plus(1) >= self.arrived, "admit_until", &early)?;
        }
        require(self.departure.is_none_or(|(day, _)| day.plus(1) >= self.arrived), "departed", &early)
    }
}

impl Case {
    /// [`Self::match_local_departure`] with every port in UTC.
    pub fn match_departure(&mut self, created: UnixMillis, crossings: &[(UnixMillis, Crossing)]) -> bool {
        self.match_local_departure(created, crossings, |_, at| Day::of(at))
    }

    /// Closes an open I-94, recorded at `created`, by the earliest of these crossings that shows that its holder left.
    /// `day_at` gives a port's local date.
    pub fn match_local_departure(
        &mut self,
        created: UnixMillis,
        crossings: &[(UnixMillis, Crossing)],
        day_at: impl Fn(&PortId, UnixMillis) -> Day,
    ) -> bool {
        let (Details::I94(i94), CaseState::Admitted) = (&mut self.details, self.state) else { return false };
        let evidence = crossings.iter().filter_map(|(at, crossing)| {
            let source = match crossing.decided() {
                Disposition::Departed => DepartureSource::Crossing,
                _ if is_entry(crossing) => DepartureSource::LaterArrival,
                _ => return None,
            };
            let day = day_at(&crossing.port, *at);
            // An I-94 from a paper form has a date but no crossing id, so the arrival that it records may be among
            // these crossings and must not count as a later one.
            let is_later = match (i94.crossing, source) {
                (Some(_), _) => *at > created,
                (None, DepartureSource::Crossing) => *at > created || day > i94.arrived,
                (None, _) => day > i94.arrived.plus(1),
            };
            let is_same_admission =
                source == DepartureSource::LaterArrival && self.encounter == Some(crossing.encounter);
            let is_holder = self.people.iter().any(|person| person.is(&Person::of(crossing)));
            (is_later && !is_same_admission && is_holder).then_some((*at, source, day))
        });
        let Some((_, source, day)) = evidence.min() else { return false };
        (i94.departure, self.state) = (Some((day, source)), CaseState::Departed);
        true
    }
}
