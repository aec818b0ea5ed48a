//! What automatic repair is doing.

use cli_base::text::optional;
use client::v1;
use serde::Serialize;

use super::cluster::list;

/// The state of repair.
#[derive(Debug, Serialize)]
pub struct Repair {
    /// `off`, `paused`, `moving`, `waiting` or `idle`.
    state: String,
    paused: bool,
    dead: Vec<u64>,
    moving: Option<String>,
    waits: Option<String>,
}

impl From<v1::RepairResponse> for Repair {
    fn from(v1::RepairResponse { state, paused, dead, moving, waits }: v1::RepairResponse) -> Self {
        Self { state, paused, dead, moving: optional(moving), waits: optional(waits) }
    }
}

impl Repair {
    /// One line for each item of the repair status.
    pub fn to_text(&self) -> String {
        let mut lines = vec![format!("Repair is {}.", self.state)];
        if !self.dead.is_empty() {
            let remedy = "Restart them, or remove them with `portcullis node drain NODE`";
            lines.push(format!("Dead nodes: {}. {remedy}.", list(&self.dead)));
        }
        lines.extend(self.moving.iter().map(|moving| format!("Under way: {moving}.")));
        lines.extend(self.waits.iter().map(|waits| format!("Waits: {waits}.")));
        lines.join("\n")
    }
}
