//! The processes beside the nodes that a cluster depends on: where they run, and how many of them may fail
//! (decision 156).

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Problem, State};
use crate::base::error::Invalid;
use crate::base::ids::NodeId;

/// A part counts as running for this long after its last announcement. This covers a missed announcement, and the time
/// that nodes take to tell each other.
const RUNNING_MS: u64 = 45_000;
/// A part is forgotten after this long, so a kind that was removed on purpose stops being a problem.
const REMEMBERED_MS: u64 = 24 * 60 * 60_000;
/// The most places that are remembered for each kind.
const PLACES_MAX: usize = 64;
const HOST_BYTES_MAX: usize = 64;

crate::coded! {
    pub enum PartKind {
        1 "portal" => Portal,
        /// It admits new nodes and renews certificates.
        2 "authority" => Authority,
        /// It downloads the lists.
        3 "refresh" => Refresh,
    }
}

/// Where a part runs. Parts in one place fail together.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Place {
    /// Under the same `serve` as this node.
    Node(NodeId),
    Host(String),
}

impl Place {
    /// A machine or pod, by its host name.
    pub fn host(name: &str) -> Result<Self, Invalid> {
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        if is_plain && (1..=HOST_BYTES_MAX).contains(&name.len()) {
            Ok(Self::Host(name.to_string()))
        } else {
            Err(Invalid::new("host", format!("expected 1 to {HOST_BYTES_MAX} letters, digits, `.`, `-` or `_`")))
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => write!(f, "node {node}"),
            Self::Host(name) => write!(f, "host {name}"),
        }
    }
}

/// A part, and the time since it last announced itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    pub kind: PartKind,
    pub place: Place,
    pub age_ms: u64,
}

/// When each part last announced itself. Times are milliseconds of one node's monotonic clock, and are negative for an
/// announcement from before its start.
#[derive(Debug, Default)]
pub struct Sightings(BTreeMap<PartKind, BTreeMap<Place, i64>>);

impl Sightings {
    /// Adds a sighting whose age was taken at or after `asked_ms`. Counting from then never makes it younger, however
    /// often nodes pass it on.
    pub fn note(&mut self, Sighting { kind, place, age_ms }: Sighting, asked_ms: i64) {
        let (places, at) = (self.0.entry(kind).or_default(), asked_ms.saturating_sub_unsigned(age_ms));
        places.entry(place).and_modify(|known| *known = at.max(*known)).or_insert(at);
        if places.len() > PLACES_MAX
            && let Some(oldest) = places.iter().min_by_key(|(_, at)| **at).map(|(place, _)| place.clone())
        {
            places.remove(&oldest);
        }
    }

    /// The parts that are not forgotten yet.
    pub fn at(&self, now_ms: i64) -> Vec<Sighting> {
        let mut all = Vec::new();
        for (kind, places) in &self.0 {
            for (place, at) in places {
                let age_ms = u64::try_from(now_ms.saturating_sub(*at)).unwrap_or(0);
                all.extend((age_ms < REMEMBERED_MS).then(|| Sighting { kind: *kind, place: place.clone(), age_ms }));
            }
        }
        all
    }
}

/// The verdict on one kind of part.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartOverview {
    pub running: Vec<Place>,
}

impl PartOverview {
    /// How many more of its places may fail.
    pub fn tolerates(&self) -> usize {
        self.running.len().saturating_sub(1)
    }
}

/// Leaves out the kinds without a sighting: an installation need not have them.
pub(super) fn assess(sightings: &[Sighting]) -> BTreeMap<PartKind, PartOverview> {
    let mut kinds = BTreeMap::<PartKind, PartOverview>::new();
    for Sighting { kind, place, age_ms } in sightings {
        kinds.entry(*kind).or_default().running.extend((*age_ms < RUNNING_MS).then(|| place.clone()));
    }
    kinds
}

/// A single part is a problem only if the groups could survive a failure.
pub(super) fn problem(kind: PartKind, part: &PartOverview, groups_tolerate: Option<usize>) -> Option<Problem> {
    let (name, loss) = match kind {
        PartKind::Portal => ("portal", "browsers and API keys cannot reach the cluster"),
        PartKind::Authority => ("certificate authority", "no node can join and no certificate is renewed"),
        PartKind::Refresh => ("list refresh", "lists are not updated"),
    };
    let (severity, code, text, next_step) = match &part.running[..] {
        [] => (
            State::Degraded,
            format!("no-{kind}"),
            format!("No {name} is running, so {loss}"),
            "Start it and read its log. If it was removed on purpose, this ends 24 hours after it stopped".to_string(),
        ),
        [place] if groups_tolerate.is_some_and(|failures| failures > 0) => (
            State::Warning,
            format!("single-{kind}"),
            format!("Only one {name} is running ({place}). If it fails, {loss}"),
            format!("Run one on another core machine too (the section `[{kind}]` of `portcullis.toml`)"),
        ),
        _ => return None,
    };
    Some(Problem { severity, code: code.into(), groups: Vec::new(), nodes: Vec::new(), text, next_step })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(kind: PartKind, node: u64, age_ms: u64) -> Sighting {
        Sighting { kind, place: Place::Node(NodeId(node)), age_ms }
    }

    #[test]
    fn the_newest_sighting_counts_and_is_forgotten_after_a_day() {
        let mut sightings = Sightings::default();
        for (age_ms, asked_ms) in [(5_000, 1_000), (9_000, 2_000), (u64::MAX, 2_000)] {
            sightings.note(seen(PartKind::Portal, 1, age_ms), asked_ms);
        }
        assert_eq!(sightings.at(3_000), [seen(PartKind::Portal, 1, 7_000)]);
        assert!(sightings.at(REMEMBERED_MS as i64 - 4_000).is_empty());
    }

    #[test]
    fn many_places_displace_only_the_oldest_of_their_own_kind() {
        let mut sightings = Sightings::default();
        sightings.note(seen(PartKind::Portal, 1, 0), 0);
        for node in 1..=1_000 {
            sightings.note(seen(PartKind::Refresh, node, 0), node as i64);
        }
        let all = sightings.at(1_000);
        assert_eq!((all.len(), &all[0]), (PLACES_MAX + 1, &seen(PartKind::Portal, 1, 1_000)));
        assert_eq!(all.last(), Some(&seen(PartKind::Refresh, 1_000, 0)));
    }

    #[test]
    fn a_host_name_is_short_and_plain() {
        assert!(Place::host("portal-7d9c.example_1").is_ok());
        for name in ["", "a b", "a\u{1b}[2J", "a".repeat(HOST_BYTES_MAX + 1).as_str()] {
            assert!(Place::host(name).is_err(), "{name:?}");
        }
    }
}
