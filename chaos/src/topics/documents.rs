//! An issuer reports passports and lifts reports, while lanes at ports and core nodes inspect their holders. The workload
//! is `workload/documents.rs`, and the oracle `oracles/documents.rs`.

use super::{Bug, Topic, ports};
use crate::rng::Rng;
use crate::world::World;

pub const TOPIC: Topic = Topic {
    name: "documents",
    fits: |world| !world.upgraded && (world.sharded.is_some() || world.port.is_some()),
    draw,
    marks: &[
        "a changed document moved",
        "a document was removed by a feed",
        "a lifted report waits",
        "a feed's report was referred",
        "a lane read an outdated status",
        "a lifted report referred nobody",
        "a missed report was found later",
        "a report by hand was referred",
        "a lifted report left nothing on a port",
    ],
    bugs: &[
        Bug { name: "status-change-unread", aims: &["Documents"] },
        Bug { name: "late-check-skips-lost-and-revoked", aims: &["Documents"] },
    ],
};

/// Whether a world has this topic.
pub fn is_in(world: &World) -> bool {
    world.has_topic(TOPIC.name)
}

/// Every world gets a port, and some get two.
fn draw(world: &mut World, rng: &mut Rng) {
    world.clients.pause_ms = world.clients.pause_ms.max(400);
    let has_port = (1..=world.nodes).any(|node| world.is_port(node));
    if !has_port || (world.nodes >= 4 && rng.percent(50)) {
        ports::add_second_port(world, rng);
    }
}
