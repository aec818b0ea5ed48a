//! Several ports: they are cut off at overlapping times and return together, and one is added while the cluster runs.
//! Each has a supervisor at its lane (`workload/port.rs`), who also visits another port (`workload/visit.rs`). The
//! oracle is `oracles/ports.rs`.

use model::base::limits::FOUNDERS_MAX;

use super::{Bug, Topic};
use crate::disk::Left;
use crate::fault::{Fault, Kind};
use crate::people;
use crate::rng::Rng;
use crate::world::World;

pub const TOPIC: Topic = Topic {
    name: "ports",
    fits: |world| world.port.is_some() && (world.sharded.is_some() || world.nodes == 5),
    draw,
    marks: &[
        "a core node answered a port's check",
        "a port was added without a move",
        "a session was used at another port",
        "a station's sessions were compared",
        "a traveller crossed at two islands",
        "a lane showed a crossing of another port",
        "an added port was an island",
        "fault: new port cut off",
        "late hits were listed at two ports",
        "two ports were islands at once",
    ],
    bugs: &[
        Bug { name: "late-hits-of-every-port", aims: &["Ports"] },
        Bug { name: "added-port-takes-replicas", aims: &["Ports"] },
        Bug { name: "beat-without-its-rows", aims: &["Mirrored"] },
        Bug { name: "guest-session-never-ends", aims: &["Ports"] },
        Bug { name: "silent-new-port-forgotten", aims: &["Ports", "Live"] },
    ],
};

/// With this many core nodes, one of them becomes the second port. Smaller worlds get another node.
const CORES_TO_SPARE_ONE: usize = 5;

fn draw(world: &mut World, rng: &mut Rng) {
    world.clients.pause_ms = world.clients.pause_ms.max(400);
    add_second_port(world, rng);
    // Add no port if a disk is damaged. The first rebalance may wait for the damaged node, and the operator's order to
    // drain that node would be queued behind the order to add the port.
    if !world.faults.iter().any(|fault| matches!(fault.kind, Kind::Rot { .. })) && rng.percent(85) {
        add_port_later(world, rng);
    }
    let return_ms = world.settle_ms + world.faulty_ms + 5_000;
    for node in world.islands() {
        // An added port needs time to become ready.
        let for_ms = rng.between(4_000, if node > world.nodes { 5_000 } else { 9_000 });
        cut_off(world, rng, node, return_ms - for_ms, for_ms);
    }
}

/// Gives the cluster a further port from its start, which is cut off once. Its mirrors may lag.
pub(super) fn add_second_port(world: &mut World, rng: &mut Rng) {
    let mut cores = Vec::from_iter((1..=world.nodes).filter(|node| !world.is_port(*node)));
    let can_spare_one = cores.len() >= CORES_TO_SPARE_ONE;
    cores.retain(|node| can_spare_one && !world.faults.iter().any(|fault| fault.kind.ends(*node)));
    let node = rng.pick(&cores).copied().unwrap_or_else(|| add_founder(world));
    make_port(world, node);
    if is_spared(world) {
        world.faults.retain(|fault| !fault.kind.affects_node(node));
    } else if world.sharded.is_some() && rng.percent(50) {
        let at_ms = world.settle_ms + rng.between(10_000, world.faulty_ms);
        world.faults.push(Fault { at_ms, kind: Kind::StallMirrors { node, for_ms: rng.between(3_000, 8_000) } });
    }
    let (at_ms, for_ms) = (world.settle_ms + rng.between(5_000, 9_000), rng.between(4_000, 8_000));
    cut_off(world, rng, node, at_ms, for_ms);
}

/// Adds a founding node, and renumbers those that join later.
fn add_founder(world: &mut World) -> u64 {
    for fault in &mut world.faults {
        match &mut fault.kind {
            Kind::AddNode { node, .. } => *node += 1,
            Kind::Rebalance { add, .. } => add.iter_mut().for_each(|node| *node += 1),
            Kind::Place { replaced, .. } => replaced.iter_mut().for_each(|(_, node)| *node += 1),
            _ => {}
        }
    }
    world.nodes += 1;
    world.clocks.push((0, 0));
    world.nodes
}

/// An operator adds a port. In some worlds its link fails while it joins.
fn add_port_later(world: &mut World, rng: &mut Rng) {
    let node = world.faults.iter().flat_map(|fault| fault.kind.added_nodes()).fold(world.nodes, u64::max) + 1;
    make_port(world, node);
    let kind = match world.sharded {
        Some(_) => Kind::Rebalance { add: vec![node], drain: Vec::new() },
        None => Kind::AddNode { node, learner: true },
    };
    let at_ms = world.settle_ms + rng.between(3_000, 9_000);
    world.faults.push(Fault { at_ms, kind });
    // The operator's later orders wait for this one.
    world.calm_ms += 10_000;
    if rng.percent(50) {
        let for_ms = rng.between(2_500, 4_000);
        let kind = match world.sharded {
            Some(_) => Kind::CutNewPort { node, for_ms },
            None => Kind::Split { nodes: vec![node], for_ms },
        };
        world.faults.push(Fault { at_ms: at_ms + rng.between(1, 100), kind });
    }
}

/// Makes a node a port, and makes room for its supervisor in the bootstrap.
fn make_port(world: &mut World, node: u64) {
    world.further_ports.push(node);
    let savings: [fn(&mut World); 5] = [
        |world| world.clients.officers = world.clients.officers.min(2),
        |world| world.passwords = false,
        |world| world.clients.strangers = world.clients.strangers.min(1),
        |world| world.clients.auditors = 0,
        |world| world.outside = false,
    ];
    for save in savings {
        if world.gated && people::accounts(world).len() > FOUNDERS_MAX {
            save(world);
        }
    }
}

/// Whether the further ports are exempt from faults other than being cut off. They are if the first port is.
fn is_spared(world: &World) -> bool {
    world.port.is_some_and(|port| port.spared)
}

/// Cuts a port off from all other nodes. Unless it is spared, it may lose power meanwhile, and while it uploads.
fn cut_off(world: &mut World, rng: &mut Rng, node: u64, at_ms: u64, for_ms: u64) {
    world.faults.push(Fault { at_ms, kind: Kind::Split { nodes: vec![node], for_ms } });
    for (from_ms, to_ms) in [(2_000, for_ms - 1_500), (for_ms + 300, for_ms + 1_500)] {
        if !is_spared(world) && rng.percent(40) {
            let left = *rng.pick(&[Left::Nothing, Left::Part, Left::Torn]).unwrap_or(&Left::Nothing);
            let kind = Kind::Crash { node, left, down_ms: rng.between(50, 800), silent: true };
            world.faults.push(Fault { at_ms: at_ms + rng.between(from_ms, to_ms), kind });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topics::FIRST_SEED;

    #[test]
    fn further_ports_stay_and_have_ids_and_accounts_of_their_own() {
        let worlds = (FIRST_SEED..FIRST_SEED + 1_000).map(World::of).filter(|world| !world.further_ports.is_empty());
        let worlds = Vec::from_iter(worlds);
        assert!(worlds.iter().any(|world| world.islands().len() == 3));
        for world in worlds {
            let mut joining = Vec::from_iter(world.faults.iter().flat_map(|fault| fault.kind.added_nodes()));
            joining.sort_unstable();
            joining.insert(0, world.nodes);
            assert!(joining.is_sorted_by(|a, b| a < b), "{world}");
            let ends = |node: &u64| world.faults.iter().any(|fault| fault.kind.ends(*node));
            assert!(!world.further_ports.iter().any(ends), "{world}");
            assert!(!world.gated || people::accounts(&world).len() <= FOUNDERS_MAX, "{world}");
        }
    }
}
