//! The daily traffic, by mode of travel and by hour.
//!
//! The proportions are those of the whole border on a day of the fiscal year 2016: 1,069,266 people, of them 326,723 by
//! air and 53,786 by sea, and 282,350 private vehicles. How many sit in a car, how many lorries there are and how the
//! hours differ is made up.

use super::Border;

const PEOPLE: u64 = 1_069_266;
const BY_AIR: u64 = 326_723;
const BY_SEA: u64 = 53_786;
const CARS: u64 = 282_350;
const CARS_PER_LORRY: u64 = 10;
/// The occupancy of successive cars.
const CAR_SIZES: [u64; 20] = [1, 2, 1, 3, 1, 2, 1, 4, 2, 1, 1, 2, 1, 3, 1, 2, 5, 1, 2, 2];
/// In each run of this many cars, the first ones are daily commuters.
const CARS_PER_CYCLE: u64 = 5;
const COMMUTERS_PER_CYCLE: u64 = 2;

/// The relative traffic of each hour.
pub(super) type Hours = [u64; 24];
pub(super) const LAND: Hours = [1, 1, 1, 2, 5, 9, 10, 9, 7, 5, 4, 4, 4, 4, 5, 6, 8, 9, 7, 5, 4, 3, 2, 1];
pub(super) const FREIGHT: Hours = [0, 0, 0, 0, 1, 2, 4, 6, 8, 9, 9, 8, 8, 9, 9, 8, 7, 6, 4, 2, 1, 1, 0, 0];
/// Landing times, chosen so that the last passengers reach a lane on the same day.
pub(super) const FLIGHTS: Hours = [1, 0, 0, 0, 2, 5, 6, 5, 4, 4, 5, 6, 7, 8, 9, 9, 8, 7, 6, 5, 4, 3, 1, 0];
pub(super) const SHIPS: Hours = [0, 0, 0, 0, 1, 5, 6, 3, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// One day's traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Volume {
    pub cars: u64,
    /// Each with its driver.
    pub lorries: u64,
    /// People.
    pub on_foot: u64,
    pub by_air: u64,
    pub by_sea: u64,
}

/// A car that comes to the border.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Trip {
    /// Its number among all cars.
    pub number: u64,
    pub is_return: bool,
}

impl Border {
    /// The traffic of a day, counted from 0.
    pub(super) fn volume(&self, day: u64) -> Volume {
        let people = self.config.people as u64;
        let share = |of: u64| people * of / PEOPLE;
        let (cars, by_air, by_sea) = (share(CARS), share(BY_AIR), share(BY_SEA));
        let lorries = cars / CARS_PER_LORRY;
        let in_cars: u64 = (0..cars).map(|nth| car_size(trip(nth, cars, day).number)).sum();
        Volume { cars, lorries, on_foot: people - by_air - by_sea - lorries - in_cars, by_air, by_sea }
    }
}

/// How many cars are driven by people who cross every day, there and back.
pub(super) fn regular_cars(cars: u64) -> u64 {
    regular_before(cars).div_ceil(2)
}

/// The number of commuters among the first `nth` cars of a day.
fn regular_before(nth: u64) -> u64 {
    nth / CARS_PER_CYCLE * COMMUTERS_PER_CYCLE + (nth % CARS_PER_CYCLE).min(COMMUTERS_PER_CYCLE)
}

/// The nth car of a day. Commuters return in the order in which they came; all others cross once.
pub(super) fn trip(nth: u64, cars: u64, day: u64) -> Trip {
    let regular = regular_cars(cars);
    if nth % CARS_PER_CYCLE < COMMUTERS_PER_CYCLE {
        return there_and_back(regular_before(nth), regular);
    }
    Trip { number: regular + day * cars + nth, is_return: false }
}

/// The nth crossing of `all` vehicles that each cross twice: first all of them arrive, then all return.
pub(super) fn there_and_back(nth: u64, all: u64) -> Trip {
    Trip { number: nth % all.max(1), is_return: nth >= all }
}

/// The occupancy of a car.
pub(super) fn car_size(number: u64) -> u64 {
    CAR_SIZES[number as usize % CAR_SIZES.len()]
}

/// The second of the day by which `done` of `all` have arrived.
pub(super) fn second(hours: &Hours, done: u64, all: u64) -> u64 {
    let mut left = done * hours.iter().sum::<u64>();
    for (hour, share) in (0..).zip(hours) {
        let within = share * all;
        if left < within {
            return hour * 3_600 + left * 3_600 / within;
        }
        left -= within;
    }
    24 * 3_600 - 1
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::border::BorderConfig;

    fn volume(people: usize, day: u64) -> Volume {
        Border::new(BorderConfig { seed: 1, people, days: 9 }).volume(day)
    }

    #[test]
    fn the_whole_border_has_its_known_volume_and_every_smaller_one_adds_up() {
        let whole = volume(1_069_266, 0);
        assert_eq!((whole.cars, whole.by_air, whole.by_sea), (282_350, 326_723, 53_786));
        assert!(whole.on_foot > 100_000, "{whole:?}");
        for people in (1..3_000).chain([10_000, 99_999]) {
            for day in [0, 1, 7] {
                // A negative count would overflow here.
                let Volume { cars, lorries, on_foot, by_air, by_sea } = volume(people, day);
                let in_cars: u64 = (0..cars).map(|nth| car_size(trip(nth, cars, day).number)).sum();
                assert_eq!(in_cars + lorries + on_foot + by_air + by_sea, people as u64);
            }
        }
    }

    #[test]
    fn commuters_make_round_trips() {
        let mut seen: BTreeMap<u64, Vec<bool>> = BTreeMap::new();
        for day in 0..2 {
            (0..100)
                .map(|nth| trip(nth, 100, day))
                .for_each(|trip| seen.entry(trip.number).or_default().push(trip.is_return));
        }
        let regular = regular_cars(100);
        assert_eq!((regular, seen.len()), (20, 20 + 2 * 60));
        assert!(seen.iter().all(|(number, trips)| match *number < regular {
            true => *trips == [false, true, false, true],
            false => *trips == [false],
        }));
    }

    #[test]
    fn arrival_times_are_ordered_and_fall_in_hours_with_traffic() {
        for hours in [&LAND, &FREIGHT, &FLIGHTS, &SHIPS] {
            let times: Vec<u64> = (0..10_000).map(|done| second(hours, done, 10_000)).collect();
            assert!(times.is_sorted() && times[9_999] < 24 * 3_600);
            assert!(times.iter().all(|second| hours[*second as usize / 3_600] > 0));
        }
        assert_eq!(second(&SHIPS, 0, 1), 4 * 3_600);
    }
}
