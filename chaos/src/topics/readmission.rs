//! A node's disk is emptied or rolled back, and operators bring it back under its old id with `cluster readmit`.

use model::base::ids::GroupId;
use serde::{Deserialize, Serialize};

use super::{Bug, Topic};
use crate::disk::Left;
use crate::drive::Cue;
use crate::fault::{Fault, Kind};
use crate::rng::Rng;
use crate::world::World;

pub const TOPIC: Topic = Topic {
    name: "readmission",
    // Detecting an outdated disk (by its incarnation) needs a feature level that an upgrade may never reach.
    fits: |world| !world.upgraded,
    draw,
    marks: &[
        "a lost disk was refused",
        "a node was readmitted",
        "a port was readmitted",
        "a readmitted node leads",
        "a readmitted node votes",
        "a reset was cut short",
        "cue: CatchingUp",
        "cue: TakenOut",
        "readmission of a marked copy",
        "readmission of an emptied disk",
        "readmission of an older copy",
    ],
    bugs: &[
        Bug { name: "member-is-reset", aims: &["Readmitted"] },
        Bug { name: "readmitted-node-stays-a-learner", aims: &["Readmitted", "Placed"] },
    ],
};

/// What a node comes back with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Loss {
    /// An empty disk and its old flags.
    Emptied,
    /// An empty disk, and `--join` with this member's address.
    Joins(u64),
    /// The last copy of its disk. Operators mark the copy as outdated if some other node could not detect that by
    /// itself.
    RolledBack,
    /// The last copy of its disk, always marked as outdated by operators.
    Marked,
}

/// A lost disk, and how its readmission goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readmission {
    pub node: u64,
    pub loss: Loss,
    pub down_ms: u64,
    /// Operators run the command this long after the loss.
    pub noticed_ms: u64,
    /// The machine loses power once, after this many steps of moving its data aside.
    pub cut_after: Option<u64>,
}

impl Readmission {
    /// Whether it names a node with this number or a higher one.
    pub fn names(&self, number: u64) -> bool {
        self.node >= number || matches!(self.loss, Loss::Joins(member) if member >= number)
    }
}

/// The number of steps in a reset: one for each kind of file that it moves aside.
const RESET_STEPS: u64 = 13;

fn draw(world: &mut World, rng: &mut Rng) {
    let (nodes, end_ms) = (world.nodes, world.settle_ms + world.faulty_ms);
    // Every group needs a quorum without the node, so drop the faults that lose another node. The long outages at the
    // end would only add time.
    world.faults.retain(|Fault { at_ms, kind }| {
        let is_late = *at_ms > end_ms && matches!(kind, Kind::LoseShard { .. } | Kind::LoseAuditGroup { .. });
        !is_late && !matches!(kind, Kind::CopyDisk { .. }) && !(1..=nodes).any(|node| kind.ends(node))
    });
    world.calm_ms += 30_000;
    let exposed = Vec::from_iter((1..=nodes).filter(|it| !world.port.is_some_and(|p| p.spared && p.node == *it)));
    let node = rng.pick(&exposed).copied().unwrap_or(1);
    let others = contacts(world, node);
    let member = rng.pick(&others).copied().unwrap_or(1);
    let losses = [Loss::Emptied, Loss::Joins(member), Loss::RolledBack, Loss::RolledBack, Loss::Marked];
    let (loss, down_ms) = (rng.pick(&losses).copied().unwrap_or(Loss::Emptied), rng.between(200, 2_000));
    let noticed_ms = if rng.percent(80) { down_ms + rng.between(1_000, 4_000) } else { 0 };
    let cut_after = rng.percent(50).then(|| rng.below(RESET_STEPS));
    let at_ms = rng.between(world.settle_ms + 5_000, end_ms - 5_000);
    let mut faults = vec![(at_ms - rng.between(2_500, 5_000), Kind::CopyDisk { node })];
    // The first of the contact nodes runs the readmission command.
    let runner = others.first().copied().unwrap_or(1);
    for (cue, usual_victim) in
        [(Cue::TakenOut, runner), (Cue::Reset, node), (Cue::CatchingUp, node), (Cue::Promoting, node)]
    {
        let left = rng.pick(&[Left::Nothing, Left::Part, Left::Torn]).copied().unwrap_or(Left::Nothing);
        let node = if rng.percent(70) { usual_victim } else { member };
        let fault = Box::new(Kind::Crash { node, left, down_ms: rng.between(100, 2_000), silent: rng.percent(50) });
        faults.extend(rng.percent(35).then_some((at_ms, Kind::On { cue, fault })));
    }
    let fault = Box::new(Kind::Transfer { group: GroupId::Directory.number(), to: node });
    faults.push((at_ms, Kind::On { cue: Cue::Readmitted, fault }));
    faults.push((at_ms, Kind::Readmit(Readmission { node, loss, down_ms, noticed_ms, cut_after })));
    world.faults.extend(faults.into_iter().map(|(at_ms, kind)| Fault { at_ms, kind }));
}

/// The nodes through which operators readmit `node`, in the order in which they try them.
pub fn contacts(world: &World, node: u64) -> Vec<u64> {
    (1..=world.nodes).filter(|other| *other != node && !world.is_port(*other)).collect()
}
