//! The calls of all lanes, day by day, in time order.
//!
//! Cars, lorries and pedestrians are generated one at a time. All passengers of a flight or ship are generated when it
//! lands, and queued until their party reaches a lane. Nothing else is kept in memory.

use std::collections::BTreeMap;

use model::base::time::UnixMillis;

use super::Border;
use super::call::{Crossing, Truth};
use super::number::{Category, Id, Plate};
use super::party::{Party, lane_traveller};
use super::port::{self, Port, choose};
use super::volume::{self, Hours, Trip, Volume, car_size, second, there_and_back, trip};
use crate::month::FIRST_DAY;
use crate::name::invented;
use crate::rng::Rng;

/// The random domain for where and how a party crosses.
const PLACE_DOMAIN: u64 = 8;
const LANE_DOMAIN: u64 = 9;
const DAY_SECONDS: u64 = 24 * 60 * 60;
/// The sizes of parties that come on foot, by air or by sea.
const PARTY_SIZES: [u64; 10] = [1, 2, 1, 1, 4, 1, 2, 1, 3, 1];
/// One party in this many has unreadable passports.
const TYPED_EVERY: usize = 12;
/// A special party is one that matches or resembles a record. One party in `people / SPECIAL_PER_DAY` is special,
/// clamped to `SPECIAL_EVERY`, so that a small day has some and they are rare on a large day.
const SPECIAL_PER_DAY: u64 = 60;
const SPECIAL_EVERY: (u64, u64) = (8, 100);

const ABOARD_A_FLIGHT: (usize, usize) = (80, 320);
const ABOARD_A_SHIP: (usize, usize) = (1_500, 3_500);
/// Seconds from the landing until the first passenger reaches a lane, and from the first passenger to the last.
const WALK: u64 = 15 * 60;
const FLIGHT_WITHIN: u64 = 40 * 60;
const SHIP_WITHIN: u64 = 4 * 60 * 60;

/// One call, with the ground truth about its special travellers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    pub crossing: Crossing,
    /// The consumer fills in the crossing numbers.
    pub truth: Vec<Truth>,
}

/// All calls, one after the other.
pub struct Calls {
    border: Border,
    /// Days that have begun.
    days: u64,
    arrivals: Vec<Arrivals>,
    /// Keyed by second of the day, and then by order of creation.
    waiting: BTreeMap<(u64, u64), Call>,
    parties: u64,
}

/// One day's arrivals by one mode of travel.
#[derive(Debug, Clone, Copy)]
struct Arrivals {
    of: Category,
    /// The number of cars or lorries, or of people for other modes.
    all: u64,
    done: u64,
    hours: &'static Hours,
    ports: &'static [Port],
}

/// Where and how a party crosses.
#[derive(Debug, Clone)]
struct Way {
    port: Port,
    is_return: bool,
    conveyance: String,
}

impl Border {
    /// Every call of every lane, in the order of time.
    pub fn calls(self) -> Calls {
        Calls { border: self, days: 0, arrivals: Vec::new(), waiting: BTreeMap::new(), parties: 0 }
    }
}

impl Arrivals {
    fn new(of: Category, all: u64, hours: &'static Hours, ports: &'static [Port]) -> Self {
        Self { of, all, done: 0, hours, ports }
    }

    /// The second of the day of the next arrival.
    fn due(&self) -> Option<u64> {
        (self.done < self.all).then(|| second(self.hours, self.done, self.all))
    }
}

impl Iterator for Calls {
    type Item = Call;

    fn next(&mut self) -> Option<Call> {
        loop {
            let due = (0..).zip(&self.arrivals).filter_map(|(at, arrivals)| Some((arrivals.due()?, at))).min();
            let next_queued = self.waiting.first_key_value().map(|((second, _), _)| *second);
            match due {
                Some((second, at)) if next_queued.is_none_or(|next_queued| second <= next_queued) => {
                    self.arrive(at, second)
                }
                _ if next_queued.is_some() => return self.waiting.pop_first().map(|(_, call)| call),
                _ => self.begin_day()?,
            }
        }
    }
}

impl Calls {
    /// Starts the next day; None after the last.
    fn begin_day(&mut self) -> Option<()> {
        if self.days >= self.border.config.days as u64 {
            return None;
        }
        let Volume { cars, lorries, on_foot, by_air, by_sea } = self.border.volume(self.days);
        self.arrivals = vec![
            Arrivals::new(Category::Cars, cars, &volume::LAND, &port::LAND),
            Arrivals::new(Category::Lorries, lorries, &volume::FREIGHT, &port::LAND),
            Arrivals::new(Category::OnFoot, on_foot, &volume::LAND, &port::LAND),
            Arrivals::new(Category::Flights, by_air, &volume::FLIGHTS, &port::AIR),
            Arrivals::new(Category::Ships, by_sea, &volume::SHIPS, &port::SEA),
        ];
        self.days += 1;
        Some(())
    }

    /// The current day, from 0.
    fn day(&self) -> u64 {
        self.days.saturating_sub(1)
    }

    /// The id number of the nth one-time traveller.
    fn one_time_number(&self, nth: u64) -> u64 {
        self.day() * self.border.config.people as u64 + nth
    }

    /// Generates the next arrival of a mode.
    fn arrive(&mut self, at: usize, second: u64) {
        let Arrivals { of, all, done, ports, .. } = self.arrivals[at];
        let (trip, size, arrived) = match of {
            Category::Flights | Category::Ships => return self.land(at, second),
            Category::Cars => {
                let trip = trip(done, all, self.day());
                (trip, car_size(trip.number), 1)
            }
            Category::Lorries => (there_and_back(done, all.div_ceil(2)), 1, 1),
            _ => {
                let size = party_size(done).min(all - done);
                (Trip { number: self.one_time_number(done), is_return: false }, size, size)
            }
        };
        let id = Id { of, number: trip.number };
        let port = choose(ports, &mut Rng::new(self.border.config.seed, PLACE_DOMAIN, id.at(0)));
        self.call(second, id, size, &Way { port, is_return: trip.is_return, conveyance: String::new() });
        self.arrivals[at].done += arrived;
    }

    /// A flight or ship, whose passengers come to the lanes one party after the other.
    fn land(&mut self, at: usize, second: u64) {
        let Arrivals { of, all, done, ports, .. } = self.arrivals[at];
        let first = self.one_time_number(done);
        let mut rng = Rng::new(self.border.config.seed, PLACE_DOMAIN, Id { of, number: first }.at(0));
        let (conveyance, (least, most), within) = match of {
            Category::Ships => (format!("MV {}", invented(&mut rng).to_uppercase()), ABOARD_A_SHIP, SHIP_WITHIN),
            _ => (flight(&mut rng), ABOARD_A_FLIGHT, FLIGHT_WITHIN),
        };
        let aboard = (rng.between(least, most) as u64).min(all - done);
        let way = Way { port: choose(ports, &mut rng), is_return: false, conveyance };
        let mut disembarked = 0;
        while disembarked < aboard {
            let size = party_size(disembarked).min(aboard - disembarked);
            self.call(
                second + WALK + disembarked * within / aboard,
                Id { of, number: first + disembarked },
                size,
                &way,
            );
            disembarked += size;
        }
        self.arrivals[at].done += aboard;
    }

    /// Queues the call of a party.
    fn call(&mut self, second: u64, id: Id, size: u64, way: &Way) {
        let Border { config } = self.border;
        let every = (config.people as u64 / SPECIAL_PER_DAY).clamp(SPECIAL_EVERY.0, SPECIAL_EVERY.1);
        let special_index = (self.parties % every == every / 2).then_some(self.parties / every);
        let Party { people, plate, truth } = self.border.party(id, size, special_index);
        let mut rng = Rng::new(config.seed, LANE_DOMAIN, id.at(0));
        let is_typed = rng.below(TYPED_EVERY) == 0;
        let (mode, lanes) = match id.of {
            Category::Flights => ("air", 'A'),
            Category::Ships => ("sea", 'S'),
            Category::Lorries => ("land", 'L'),
            Category::OnFoot => ("land", 'W'),
            _ => ("land", 'C'),
        };
        let at = UnixMillis(((FIRST_DAY + self.day()) * DAY_SECONDS + second) * 1_000);
        let crossing = Crossing {
            at: at.rfc3339_seconds(),
            port: way.port.code.to_string(),
            lane: format!("{lanes}{:02}", rng.between(1, way.port.lanes)),
            direction: if way.is_return { "outbound" } else { "inbound" }.to_string(),
            mode: mode.to_string(),
            travellers: people.iter().map(|person| lane_traveller(person, is_typed)).collect(),
            plate: plate.as_ref().map(Plate::lane_format).unwrap_or_default(),
            conveyance: way.conveyance.clone(),
        };
        self.waiting.insert((second, self.parties), Call { crossing, truth });
        self.parties += 1;
    }
}

fn party_size(nth: u64) -> u64 {
    PARTY_SIZES[nth as usize % PARTY_SIZES.len()]
}

fn flight(rng: &mut Rng) -> String {
    let letters = [rng.below(26), rng.below(26)].map(|letter| char::from(b'A' + letter as u8));
    format!("{}{}{}", letters[0], letters[1], rng.between(10, 9_999))
}
