//! Replays the retention ledger onto restored groups, before they serve anything.

use std::collections::BTreeMap;

use model::base::ids::GroupId;
use model::cluster::backup::Digest;
use model::cluster::feature::Feature;
use model::command::retention::erase::replay;
use model::storage::ledger::{Fact, LedgerEntry};
use model::storage::purges::Track;
use model::storage::view::Write;
use sha2::{Digest as _, Sha256};

use super::repairs::Topology;
use super::{Restoring, Result, encoded, unusable};
use crate::machine::Overlay;

const FACTS_AT_A_TIME: usize = 256;

impl Restoring {
    /// Applies the ledger's entries (facts), at most one per row, to the restored groups. Returns the digest of those
    /// that the backups lacked, if there were any.
    pub async fn replay_ledger(&self, facts: &[Fact]) -> Result<Option<Digest>> {
        let Topology { first, groups, owners } = self.topology()?;
        let entry = (first.index, Feature::Retention.level());
        let mut shares = BTreeMap::<GroupId, Vec<&Fact>>::new();
        for fact in facts {
            let group = match fact {
                Fact::Purged((id, _)) | Fact::Holds((id, _)) => owners.get(&id.slot()),
                Fact::Tally(((_, group, _), _)) => Some(group).filter(|group| groups.contains(*group)),
                Fact::Schedule(_) | Fact::Purge(_) | Fact::Key(_) | Fact::Account(_) => None,
            };
            shares.entry(group.copied().unwrap_or(GroupId::Directory)).or_default().push(fact);
        }
        let mut digest: Option<Sha256> = None;
        for (&group, machine) in &self.groups {
            let (store, mut group_digest) = (machine.store(), None::<Sha256>);
            let write = |writes| -> Result<()> {
                let mut overlay = Overlay::new(&**store);
                overlay.write(entry, writes).map_err(|error| unusable(group, error))?;
                Ok(store.write(overlay.into_batch())?)
            };
            // The ledger proves that the cluster had been upgraded.
            if !facts.is_empty() && !machine.read(|state| state.level())?.has(Feature::Retention) {
                write(vec![Write::PutLevel(Feature::Retention.level())])?;
            }
            for facts in shares.remove(&group).unwrap_or_default().chunks(FACTS_AT_A_TIME) {
                let (writes, new_facts) =
                    replay(&Overlay::new(&**store), facts).map_err(|error| unusable(group, error))?;
                if !new_facts.is_empty() {
                    write(writes)?;
                    let new_facts = encoded(&LedgerEntry(new_facts))?;
                    digest.get_or_insert_default().update(&new_facts);
                    group_digest.get_or_insert_default().update(&new_facts);
                }
            }
            // The ledger may lack the last legal holds placed before the cluster was lost, so running purges are
            // stopped and a person must order the purge again.
            for track in Track::ALL {
                let Some(mut purge) = machine.read(|state| state.running_purge(*track))? else { continue };
                purge.stopped = true;
                write(
                    replay(&Overlay::new(&**store), &[&Fact::Purge(purge)]).map_err(|error| unusable(group, error))?.0,
                )?;
            }
            if let Some(group_digest) = group_digest {
                self.record().ledgers.insert(group, Digest(group_digest.finalize().into()));
                store.compact().await?;
            }
        }
        Ok(digest.map(|digest| Digest(digest.finalize().into())))
    }
}
