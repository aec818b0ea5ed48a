//! Destroys approved keys: makes every group refuse new writes under them (a fence), re-encrypts what still uses them,
//! and deletes each key once a whole pass finds nothing encrypted with it.

use std::collections::BTreeSet;

use model::audit::event::EventKind;
use model::command::Command;
use model::command::retention::order::Finished;
use model::keys::data_key::Bucket;
use model::keys::retired::RetiredKey;
use model::records::retention::Fence;
use raft::machine::BodyRow;
use raft::routing::Share;

use super::{DEADLINE, Result, RetentionWorker, paced};
use crate::runtime::queries::queries;

const PAGE: usize = 256;

queries! {
    /// The ciphertexts of one page that are under these keys, and where the next page starts.
    heavy BodiesUnderKeys { from: Vec<u8>, keys: BTreeSet<u32> } -> (Vec<BodyRow>, Option<Vec<u8>>) = |state, _| {
        let (mut rows, next) = state.bodies(from, PAGE)?;
        rows.retain(|row| keys.contains(&row.sealed.key));
        Ok((rows, next))
    };
}

impl RetentionWorker {
    /// Makes one pass over all records for these keys.
    pub(super) async fn destroy(&self, keys: &[RetiredKey]) -> Result<()> {
        let (scale, split) = self.directory.read(|state| Ok((state.scale()?, state.open_split()?)))?;
        // Do nothing during a split or a slot move: a moving slot has a second copy that cannot be re-encrypted.
        if split.is_none() && self.groups.linearize(DEADLINE).await?.holdings().restless().is_empty() {
            let fence = Fence { purge: 0, keys: keys.iter().map(|key| key.id).collect() };
            self.propose_to_all(Command::RaiseFence(fence)).await?;
            let (routing, mut used) = (self.groups.linearize(DEADLINE).await?, BTreeSet::new());
            for share in Vec::from_iter(routing.shares()) {
                used.extend(self.reencrypt_group(share, keys).await?);
            }
            // A group that was added or split off meanwhile may lack the fence.
            self.directory.linearize(DEADLINE).await?;
            if self.directory.read(|state| state.scale())?.founders != scale.founders {
                return Ok(());
            }
            for key in keys {
                if !used.contains(&key.id) {
                    let terms = [("key", key.id.to_string()), ("protected", key.bucket.to_string())];
                    self.finish(Finished::Key(key.id), self.event(EventKind::KeyDestruction, &terms)?).await?;
                }
            }
        }
        Ok(())
    }

    /// Re-encrypts a group's ciphertexts under these keys, and returns the keys that had any. Fails if a slot moves out
    /// of the group meanwhile.
    async fn reencrypt_group(&self, share: &Share, keys: &[RetiredKey]) -> Result<BTreeSet<u32>> {
        let (mut next, mut used) = (Some(Vec::new()), BTreeSet::new());
        while let Some(from) = next {
            let (reader, mut found) = (share.clone(), Vec::new());
            let query = BodiesUnderKeys { from, keys: keys.iter().map(|key| key.id).collect() };
            let rows: Vec<BodyRow>;
            (rows, next) = self.scan(async move { Ok(reader.query(&query).await?) }).await?;
            for row in rows {
                if let Some(key) = keys.iter().find(|key| key.id == row.sealed.key) {
                    used.insert(key.id);
                    found.push((row, Bucket { expires: self.next_month(), ..key.bucket }));
                }
            }
            paced(self.records.keys().move_to(share.group(), &found)).await?;
        }
        Ok(used)
    }
}
