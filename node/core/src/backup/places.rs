//! Opens the backup locations given to offline commands, and reports which groups their backups cover.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;

use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::cluster::backup::{Wish, choose};
use serde_json::{Value, json};

use super::archive::{OBJECTS, OWNER};
use super::restore::pick_latest;
use super::{Found, Result, Vault, ledger, refused};
use crate::runtime::vault::open_path;

pub(super) fn open(place: &Path) -> Result<Arc<dyn Vault>> {
    open_path(place).map_err(|error| refused(format!("{}: {error}", place.display())))
}

/// The per-node folders of a shared location. Empty if the location belongs to a single node.
pub(super) fn node_folders(vault: &dyn Vault) -> io::Result<Vec<String>> {
    let is_of_a_node =
        |names: &[String]| names.iter().any(|it| [OWNER, OBJECTS, ledger::FOLDER].contains(&it.as_str()));
    let (names, mut folders) = (vault.list("")?, Vec::new());
    if is_of_a_node(&names) {
        return Ok(folders);
    }
    for name in names.into_iter().filter(|name| name != "lost+found") {
        match vault.list(&name) {
            Err(error) if error.kind() == ErrorKind::NotADirectory => {}
            within => folders.extend(is_of_a_node(&within?).then_some(name)),
        }
    }
    Ok(folders)
}

/// The output of `backup list`, and the groups that no backup covers.
pub(super) fn coverage(found: &[Found]) -> Result<(Value, Vec<GroupId>)> {
    let wish =
        Wish { reason: String::new(), planned: UnixMillis(0), members: BTreeMap::new(), turned_back: BTreeMap::new() };
    let picks = pick_latest(found, &wish)?;
    let newest = choose(found.iter().map(|it| &it.chain), GroupId::Directory, None).and_then(|chain| chain.last());
    let mut uncovered = newest.map_or_else(|| vec![GroupId::Directory], |(_, last)| last.missing().collect());
    uncovered.retain(|group| !picks.contains_key(group));
    let backups = found.iter().filter_map(|found| {
        let (_, last) = found.chain.last()?;
        Some(json!({
            "place": found.archive.vault.place(),
            "backup": found.name,
            "node": last.node,
            "complete": last.behind.is_empty(),
            "groups": Vec::from_iter(last.groups.keys()),
            "missing": Vec::from_iter(last.missing()),
        }))
    });
    let groups = picks.iter().filter_map(|(group, found)| {
        let current = found.chain.0.iter().rfind(|(_, it)| !it.salvaged && !it.behind.contains(group));
        Some(json!({
            "group": group,
            "place": found.archive.vault.place(),
            "backup": found.name,
            "index": found.chain.parts(*group).last()?.end.index,
            "complete_until": current.map(|(_, it)| it.time.rfc3339()),
        }))
    });
    let list = json!({ "backups": Vec::from_iter(backups), "groups": Vec::from_iter(groups), "uncovered": uncovered });
    Ok((list, uncovered))
}
