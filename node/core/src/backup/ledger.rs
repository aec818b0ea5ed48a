//! The retention ledger beside the backups: `ledger/GROUP.N` holds a group's entries up to number N. It is never
//! pruned, and a restore replays all of it, however old the backup.

use std::collections::BTreeMap;

use model::base::codec;
use model::base::ids::{ClusterId, GroupId};
use model::base::limits::PAGE_MAX;
use model::keys::seal::{Scope, Sealed};
use model::storage::ledger::{Fact, LedgerEntry, LedgerFile};
use model::storage::tables::LEDGER;
use raft::backup::Replica;

use super::{Archive, Result, refused};

pub(super) const FOLDER: &str = "ledger";

/// The newest fact about each row, from any number of ledgers.
pub(super) type Facts = BTreeMap<Vec<u8>, Fact>;

fn file_name(group: GroupId, last: u64) -> String {
    format!("{FOLDER}/{group}.{last:020}")
}

impl Archive {
    /// The group and last entry of each file, in order.
    pub(super) fn ledger_files(&self) -> Result<Vec<(GroupId, u64)>> {
        let parse = |name: &String| name.split_once('.').and_then(|it| it.0.parse().ok().zip(it.1.parse().ok()));
        Ok(self.list(FOLDER)?.iter().filter_map(parse).collect())
    }

    /// Adds the entries of a replica that the files lack.
    pub(super) fn extend_ledger(&self, cluster: ClusterId, replica: &Replica) -> Result<()> {
        let (group, length) = (replica.group(), replica.read(|state| state.ledger_length())?);
        let files = self.ledger_files()?;
        let mut after = files.iter().rfind(|(of, _)| *of == group).map_or(0, |(_, last)| *last);
        while after < length {
            let entries = replica.read(|state| LEDGER.scan(state.0).after(Some(after)).page(PAGE_MAX))?.rows;
            after = self.add_to_ledger(&LedgerFile { cluster, group, after, entries })?;
        }
        Ok(())
    }

    /// Writes one file, and returns the number of its last entry.
    pub(super) fn add_to_ledger(&self, file: &LedgerFile) -> Result<u64> {
        let last = file.after + file.entries.len() as u64;
        let sealed = self.ring.for_ledger().seal_alike(Scope::Backup, &codec::encode(file).map_err(refused)?);
        self.ensure(&file_name(file.group, last), &codec::encode(&sealed.map_err(refused)?).map_err(refused)?)?;
        Ok(last)
    }

    /// Visits every file of the ledger. One that is altered, or missing before a later one, is damage.
    pub(super) fn read_ledger(&self, visit: &mut dyn FnMut(LedgerFile) -> Result<()>) -> Result<()> {
        let mut reached = BTreeMap::new();
        for (group, last) in self.ledger_files()? {
            visit(self.ledger_file((group, last), reached.insert(group, last).unwrap_or(0))?)?;
        }
        Ok(())
    }

    /// A group's entries after a number, up to the end of their file. Empty if there are none.
    pub(super) fn ledger_after(&self, cluster: ClusterId, group: GroupId, after: u64) -> Result<Vec<LedgerEntry>> {
        let next = self.ledger_files()?.into_iter().find(|(of, last)| *of == group && *last > after);
        let Some(next) = next else { return Ok(Vec::new()) };
        let file = self.ledger_file(next, after)?;
        if file.cluster != cluster {
            return Err(refused(format!("{} has the retention ledger of another cluster", self.vault.place())));
        }
        Ok(file.entries.into_iter().skip((after - file.after) as usize).collect())
    }

    /// Reads a file that must leave no gap after entry `before`.
    fn ledger_file(&self, (group, last): (GroupId, u64), before: u64) -> Result<LedgerFile> {
        let name = file_name(group, last);
        let bytes = self.read(&name)?.unwrap_or_default();
        let sealed: Sealed = codec::decode(&bytes).map_err(|error| self.damaged(&name, error))?;
        let plain = self.ring.for_ledger().open(Scope::Backup, &sealed).map_err(|error| self.damaged(&name, error))?;
        let file: LedgerFile = codec::decode(&plain).map_err(|error| self.damaged(&name, error))?;
        if file.after > before || (file.group, file.after + file.entries.len() as u64) != (group, last) {
            return Err(self.damaged(&name, "it was renamed, or the file before it is missing"));
        }
        Ok(file)
    }
}

/// Merges the ledgers in these locations, which must belong to this cluster.
pub(super) fn merge(archives: &[&Archive], cluster: ClusterId) -> Result<Facts> {
    let mut facts = Facts::new();
    for (at, archive) in archives.iter().enumerate() {
        if archives[..at].iter().any(|earlier| std::sync::Arc::ptr_eq(&earlier.vault, &archive.vault)) {
            continue;
        }
        archive.read_ledger(&mut |file| {
            if file.cluster != cluster {
                return Err(refused(format!("{} has the retention ledger of another cluster", archive.vault.place())));
            }
            for fact in file.entries.into_iter().flat_map(|entry| entry.0) {
                if facts.get(&fact.key()).is_none_or(|known| known.rank() < fact.rank()) {
                    facts.insert(fact.key(), fact);
                }
            }
            Ok(())
        })?;
    }
    Ok(facts)
}
