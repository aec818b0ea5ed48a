//! What automatic repair is doing.

use client::v1;

use super::cluster::list;

/// One line for each item of the repair status.
pub fn to_text(repair: &v1::RepairResponse) -> String {
    let mut lines = vec![format!("Repair is {}.", repair.state)];
    if !repair.dead.is_empty() {
        let remedy = "Restart them, or remove them with `portcullis node drain NODE`";
        lines.push(format!("Dead nodes: {}. {remedy}.", list(&repair.dead)));
    }
    lines.extend((!repair.moving.is_empty()).then(|| format!("Under way: {}.", repair.moving)));
    lines.extend((!repair.waits.is_empty()).then(|| format!("Waits: {}.", repair.waits)));
    lines.join("\n")
}
