//! Health conditions of a node's machine, detected before they cause harm (decision 58). A node finds its own with
//! [`Examination`], reports them to its peers, and transfers leadership while it has any.

use std::fmt;

crate::coded! {
    /// One health condition.
    pub enum Ailment {
        /// Free space on the data device is below the reserve.
        1 "disk-full" => DiskFull,
        /// Log syncs are slow.
        2 "disk-slow" => DiskSlow,
        /// Its clock is far from those of the others.
        3 "clock" => Clock,
        4 "memory" => Memory,
        /// It is running out of file descriptors.
        5 "descriptors" => Descriptors,
    }
}

/// A log sync that takes this long is slow.
pub const SYNC_SLOW_MS: u64 = 500;
/// A clock with this offset is wrong. Message delays cause smaller apparent offsets.
pub const CLOCK_OFF_MS: u64 = 3_000;
/// The consecutive checks needed to declare a disk slow or a clock wrong, and to declare it healthy again.
const CONSECUTIVE_CHECKS: (u32, u32) = (3, 10);
/// The usage, in percent of a limit, at which a shortage begins and below which it ends.
const SHORT_PERCENT: (u64, u64) = (90, 85);

/// A node's health conditions as sent to peers, as a bit set indexed by each [`Ailment`]'s number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Ailments(pub u32);

impl Ailments {
    /// Whether this is among them.
    pub fn has(self, ailment: Ailment) -> bool {
        self.0 & (1 << ailment.number()) != 0
    }

    /// Whether the node has no health condition. One that only a newer software version knows counts too.
    pub fn is_well(self) -> bool {
        self.0 == 0
    }

    /// The conditions that this software version knows.
    pub fn iter(self) -> impl Iterator<Item = Ailment> {
        Ailment::ALL.iter().copied().filter(move |ailment| self.has(*ailment))
    }
}

impl FromIterator<Ailment> for Ailments {
    fn from_iter<T: IntoIterator<Item = Ailment>>(ailments: T) -> Self {
        Self(ailments.into_iter().fold(0, |bits, ailment| bits | 1 << ailment.number()))
    }
}

impl fmt::Display for Ailments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.iter().map(Ailment::code).collect::<Vec<_>>().join(", "))
    }
}

/// The capacity and usage of a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Use {
    pub used: u64,
    pub limit: u64,
}

impl Use {
    /// Whether too little is left. `was_short` is the previous result, for hysteresis.
    pub fn is_short(self, was_short: bool) -> bool {
        let percent = if was_short { SHORT_PERCENT.1 } else { SHORT_PERCENT.0 };
        u128::from(self.used) * 100 >= u128::from(self.limit) * u128::from(percent)
    }
}

/// A machine's resource usage. `None` where the machine does not report it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Room {
    /// Bytes.
    pub disk: Option<Use>,
    /// Bytes.
    pub memory: Option<Use>,
    pub descriptors: Option<Use>,
}

/// The measurements of one health check.
#[derive(Debug, Clone, Copy, Default)]
pub struct Signs {
    pub room: Room,
    /// The longest sync since the previous check, including one in progress.
    pub sync_ms: u64,
    /// The clock's offset from the other nodes. `None` if currently unknown.
    pub clock_off_ms: Option<u64>,
}

/// A verdict that changes only after enough consecutive checks contradict it.
#[derive(Debug, Clone, Copy, Default)]
struct Debounced {
    is_unhealthy: bool,
    contrary_checks: u32,
}

impl Debounced {
    fn observe(&mut self, is_unhealthy: Option<bool>) -> bool {
        self.contrary_checks = if is_unhealthy == Some(!self.is_unhealthy) { self.contrary_checks + 1 } else { 0 };
        if self.contrary_checks >= if self.is_unhealthy { CONSECUTIVE_CHECKS.1 } else { CONSECUTIVE_CHECKS.0 } {
            *self = Self { is_unhealthy: !self.is_unhealthy, contrary_checks: 0 };
        }
        self.is_unhealthy
    }
}

/// Detects health conditions from successive checks. A condition is harder to clear than to raise, so that leadership
/// does not flap.
#[derive(Debug, Clone, Default)]
pub struct Examination {
    reserve: u64,
    found: Ailments,
    slow: Debounced,
    clock: Debounced,
}

impl Examination {
    /// For a node that must keep `reserve` bytes of its disk free.
    pub fn new(reserve: u64) -> Self {
        Self { reserve, ..Self::default() }
    }

    /// Processes one check, and returns the node's current conditions.
    pub fn look(&mut self, Signs { room, sync_ms, clock_off_ms }: Signs) -> Ailments {
        let was = |ailment| self.found.has(ailment);
        let reserve = self.reserve.saturating_add(if was(Ailment::DiskFull) { self.reserve / 4 } else { 0 });
        let short = |ailment, of: Option<Use>| (ailment, of.is_some_and(|of| of.is_short(was(ailment))));
        let verdicts = [
            (Ailment::DiskFull, room.disk.is_some_and(|disk| disk.limit.saturating_sub(disk.used) < reserve)),
            short(Ailment::Memory, room.memory),
            short(Ailment::Descriptors, room.descriptors),
            (Ailment::DiskSlow, self.slow.observe(Some(sync_ms >= SYNC_SLOW_MS))),
            (Ailment::Clock, self.clock.observe(clock_off_ms.map(|off| off >= CLOCK_OFF_MS))),
        ];
        self.found = verdicts.into_iter().filter_map(|(ailment, has)| has.then_some(ailment)).collect();
        self.found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(examination: &mut Examination, signs: impl IntoIterator<Item = Signs>) -> Vec<String> {
        signs.into_iter().map(|signs| examination.look(signs).to_string()).collect()
    }

    #[test]
    fn a_shortage_is_raised_at_once_and_cleared_only_with_a_margin() {
        let used = |used| Some(Use { used, limit: 1_000 });
        let disk = |at| Signs { room: Room { disk: used(at), ..Room::default() }, ..Signs::default() };
        let full = found(&mut Examination::new(100), [900, 901, 880, 875, 880].map(disk));
        assert_eq!(full, ["", "disk-full", "disk-full", "", ""]);
        let both =
            |at| Signs { room: Room { disk: None, memory: used(at), descriptors: used(at) }, ..Signs::default() };
        let short = found(&mut Examination::new(100), [899, 900, 850, 849].map(both));
        assert_eq!(short, ["", "memory, descriptors", "memory, descriptors", ""]);
    }

    #[test]
    fn a_disk_is_slow_after_three_consecutive_checks_and_healthy_after_ten() {
        let mut examination = Examination::new(0);
        let sync = |sync_ms| Signs { sync_ms, ..Signs::default() };
        assert_eq!(found(&mut examination, [900, 900, 1, 900, 900, 900].map(sync)), ["", "", "", "", "", "disk-slow"]);
        assert_eq!(found(&mut examination, [1; 10].map(sync))[8..], ["disk-slow", ""]);
    }

    #[test]
    fn a_clock_that_cannot_be_compared_keeps_its_last_state() {
        let mut examination = Examination::new(0);
        let off = |clock_off_ms| Signs { clock_off_ms, ..Signs::default() };
        assert_eq!(found(&mut examination, [Some(CLOCK_OFF_MS); 3].map(off))[2], "clock");
        assert_eq!(found(&mut examination, [None; 20].map(off))[19], "clock");
        assert_eq!(found(&mut examination, [Some(5); 10].map(off))[9], "");
    }
}
