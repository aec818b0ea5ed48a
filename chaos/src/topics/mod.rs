//! Topics: workloads and faults for one feature each, added to a world after everything else was drawn.

pub mod airport;
pub mod alerts;
pub mod archive;
pub mod arrivals;
pub mod cleared_matches;
pub mod documents;
mod encoded;
pub mod feeds;
pub mod group_removal;
mod moves;
pub mod names;
pub mod papers;
pub mod pointers;
pub mod ports;
pub mod proposals;
pub mod readmission;
pub mod recovery;
pub mod restore;
mod timeline;
pub mod trust;
pub mod vetting;

use crate::rng::Rng;
use crate::world::World;

/// Lower seeds have no topic, so their worlds do not change.
pub const FIRST_SEED: u64 = 30_001;
/// The share of the later worlds that get a topic, if one fits.
const PERCENT: u64 = 80;

/// The probability of each topic that fits a swarm world.
const SWARM_PERCENT: u64 = 6;
/// The topics that only add clients and slot moves, and so go with any other.
const COMBINABLE: [&str; 7] = ["alerts", "arrivals", "feeds", "names", "proposals", "trust", "vetting"];

/// A feature with a workload, faults and an oracle of its own.
pub struct Topic {
    pub name: &'static str,
    /// Whether it can be added to a world.
    pub fits: fn(&World) -> bool,
    /// Adds it, and removes the faults that it cannot go with.
    pub draw: fn(&mut World, &mut Rng),
    /// The trace marks that a run of several worlds with this topic must reach.
    pub marks: &'static [&'static str],
    pub bugs: &'static [Bug],
}

/// A bug that is enabled in the product where `injected(name)` holds.
pub struct Bug {
    pub name: &'static str,
    /// The oracles that must catch it.
    pub aims: &'static [&'static str],
}

/// All topics.
pub const ALL: &[&Topic] = &[
    &documents::TOPIC,
    &ports::TOPIC,
    &feeds::TOPIC,
    &vetting::TOPIC,
    &recovery::TOPIC,
    &group_removal::TOPIC,
    &readmission::TOPIC,
    &archive::TOPIC,
    &restore::TOPIC,
    &proposals::TOPIC,
    &pointers::TOPIC,
    &names::TOPIC,
    &arrivals::TOPIC,
    &alerts::TOPIC,
    &trust::TOPIC,
    &cleared_matches::TOPIC,
    &papers::TOPIC,
    &airport::TOPIC,
];

/// The topic with this name.
pub fn find(name: &str) -> Result<&'static Topic, String> {
    ALL.iter().copied().find(|topic| topic.name == name).ok_or_else(|| {
        let names = Vec::from_iter(ALL.iter().map(|topic| topic.name));
        format!("unknown topic `{name}`; choose from {}", names.join(", "))
    })
}

/// Gives some worlds a topic. Each topic draws its own random number, so a new topic changes only the worlds that it wins.
pub fn draw(world: &mut World) {
    if world.seed < FIRST_SEED || !Rng::new(world.seed, 26).percent(PERCENT) {
        return;
    }
    let fitting = ALL.iter().filter(|topic| (topic.fits)(world));
    if let Some(topic) = fitting.max_by_key(|topic| rng_of(topic, world).number()) {
        add(topic, world);
    }
}

/// Draws each topic independently. A world gets at most one topic that changes the nodes or removes faults, and that
/// topic is added last.
pub fn draw_independently(world: &mut World) {
    let mut drawn = Vec::from_iter(ALL.iter().filter(|topic| rng_of(topic, world).percent(SWARM_PERCENT)));
    drawn.sort_by_key(|topic| !COMBINABLE.contains(&topic.name));
    for topic in drawn {
        // With authentication, `names` and `vetting` both use the control officers' accounts, which may have only a few
        // sessions.
        let lacks_accounts = world.gated && topic.name == names::TOPIC.name && world.has_topic(vetting::TOPIC.name);
        if (topic.fits)(world) && !lacks_accounts {
            add(topic, world);
            if !COMBINABLE.contains(&topic.name) {
                return;
            }
        }
    }
}

/// The topic's own random stream. Its first number decides whether the topic wins the world.
fn rng_of(topic: &Topic, world: &World) -> Rng {
    Rng::new(world.seed, topic.name.bytes().map(u64::from).fold(27, crate::rng::mix))
}

fn add(topic: &Topic, world: &mut World) {
    let mut rng = rng_of(topic, world);
    rng.number();
    world.further_topics.extend(world.topic.replace(topic.name.to_string()));
    (topic.draw)(world, &mut rng);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_topic_is_drawn_often_and_only_for_later_seeds() {
        assert!((FIRST_SEED - 300..FIRST_SEED).all(|seed| World::of(seed).topic.is_none()));
        let seeds = (FIRST_SEED..FIRST_SEED + 1_000).chain(proposals::FIRST_SEED..proposals::FIRST_SEED + 300);
        let seeds = seeds.chain(pointers::FIRST_SEED..pointers::FIRST_SEED + 400);
        let seeds = seeds.chain(names::FIRST_SEED..names::FIRST_SEED + 400);
        let seeds = seeds.chain(trust::FIRST_SEED..trust::FIRST_SEED + 600);
        let seeds = seeds.chain(cleared_matches::FIRST_SEED..cleared_matches::FIRST_SEED + 300);
        let seeds = seeds.chain(papers::FIRST_SEED..papers::FIRST_SEED + 400);
        let seeds = seeds.chain(airport::FIRST_SEED..airport::FIRST_SEED + 1_500);
        let worlds = Vec::from_iter(seeds.map(World::of));
        for topic in ALL {
            let drawn = worlds.iter().filter(|world| world.topic.as_deref() == Some(topic.name)).count();
            assert!(drawn >= 5, "{}: {drawn}", topic.name);
        }
        for world in worlds {
            let text = serde_json::to_string(&world).expect("serializes");
            assert_eq!(serde_json::from_str::<World>(&text).expect("parses"), world);
        }
    }
}
