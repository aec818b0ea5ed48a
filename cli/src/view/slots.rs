//! The assignment of slots (partitions of the records) to records groups, and the moves of slots between groups.

use std::fmt::Write;

use cli_base::text::optional;
use client::v1;
use model::cluster::slots::SlotSet;
use serde::Serialize;

/// The records groups of a cluster, as one node sees them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Slots {
    pub groups: Vec<Group>,
    /// The move that was ordered last, or is planned.
    pub last: Option<Move>,
    /// The slots with the most writes, busiest first.
    pub hot: Vec<Hot>,
}

/// A records group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Group {
    pub group: String,
    pub count: u32,
    /// The slot numbers as ranges, such as `0-99,512`.
    pub slots: String,
    /// Writes to these slots since the node started.
    pub writes: u64,
    /// Why it cannot be given slots yet.
    pub waits: Option<String>,
}

/// A move of slots to another group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Move {
    pub id: Option<String>,
    /// `planned`, `under-way`, `stopping`, `stopped` or `done`.
    pub state: String,
    pub to: String,
    pub count: u32,
    pub slots: String,
    pub moved: u32,
    /// Rows per second.
    pub rate: u32,
}

/// A frequently written slot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Hot {
    pub slot: u32,
    pub group: String,
    pub writes: u64,
}

impl From<v1::SlotsResponse> for Slots {
    fn from(v1::SlotsResponse { groups, last, hot }: v1::SlotsResponse) -> Self {
        let count = |slots: &str| slots.parse::<SlotSet>().unwrap_or_default().len();
        let group = |v1::SlotGroup { group, slots, writes, waits }| Group {
            group,
            count: count(&slots),
            slots,
            writes,
            waits: optional(waits),
        };
        let slot_move = |v1::SlotMove { id, state, to, slots, moved, rate }| Move {
            id: optional(id),
            state,
            to,
            count: count(&slots),
            slots,
            moved,
            rate,
        };
        Self {
            groups: groups.into_iter().map(group).collect(),
            last: last.map(slot_move),
            hot: hot.into_iter().map(|v1::HotSlot { slot, group, writes }| Hot { slot, group, writes }).collect(),
        }
    }
}

impl Slots {
    /// Whether the last move is unfinished.
    pub fn is_moving(&self) -> bool {
        self.last.as_ref().is_some_and(|last| ["under-way", "stopping"].contains(&last.state.as_str()))
    }

    /// A table of the groups, followed by the busiest slots and the state of the last move.
    pub fn to_text(&self) -> String {
        let rows = self.groups.iter().map(|Group { group, count, writes, waits, .. }| {
            let waits = waits.as_ref().map(|waits| format!("takes no slots now: {waits}")).unwrap_or_default();
            vec![group.clone(), count.to_string(), writes.to_string(), waits]
        });
        let mut text = super::columns(&["group", "slots", "writes", ""], rows);
        let hot: Vec<String> = self.hot.iter().map(|it| format!("{} ({}, {})", it.slot, it.group, it.writes)).collect();
        if !hot.is_empty() {
            let _ = writeln!(text, "\nMost written since this node started: slots {}.", hot.join(", "));
        }
        text.push_str(&match &self.last {
            None => "No slot was ever moved.".to_string(),
            Some(Move { state, to, count, slots, moved, .. }) if state == "planned" => {
                format!("Nothing was changed. {} of these would go to {to}: {slots}", count - moved)
            }
            Some(Move { state, to, count, moved, .. }) => {
                format!("The move to {to} is {state}: {moved} of {count} slots are there.")
            }
        });
        text
    }
}
