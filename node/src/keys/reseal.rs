//! Rotation in the background: whoever leads a group seals its bodies anew that stand under keys that were replaced,
//! a page at a time. It begins again wherever it was cut off: what is done is passed over. The directory hears when
//! nothing of a group stands under an earlier root key any more.

use std::collections::BTreeSet;
use std::time::Duration;

use model::base::ids::GroupId;
use model::base::limits::{COMMAND_BYTES_MAX, DEADLINE_MAX_MS, RESEAL_MAX};
use model::command::Command;
use model::command::reseal::{Reseal, Resealed};
use model::command::root_key::ClearRootKeys;
use model::keys::data_key::{Bucket, DATA_KEY_FIRST};
use model::keys::root_key::ROOT_KEY_FIRST;
use model::keys::root_register::RootRegister;
use model::keys::seal::{Keyring, Sealed};
use raft::error::GroupError;
use raft::group::Group;
use raft::machine::BodyRow;
use raft::outbox::of_the_cluster;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

use super::{DEADLINE, Keys, LOOK};

/// Rows that are looked at at a time.
const PAGE: usize = 256;
/// Between two pages: whoever serves comes first.
const PAUSE: Duration = Duration::from_millis(5);
const _: () = assert!(LOOK.as_millis() as u64 >= DEADLINE_MAX_MS, "no call outlasts the pause between two passes");
/// After this time it is looked again: a node that was long cut off from the directory sealed under what it knew.
const LOOK_AFTER: Duration = Duration::from_secs(60 * 60);
/// Between a pass that found something, or failed, and the next.
const AGAIN: Duration = Duration::from_secs(5);

/// Keys, and when nothing was found under them.
type Found = Option<(BTreeSet<u32>, Instant)>;

impl Keys {
    /// Seals a group's bodies anew until the node stops.
    pub async fn keep_resealed(self, group: Group, stopping: CancellationToken) {
        let label = group.id().to_string();
        let pending = self.0.metrics.pending.with_label_values(&[&label]);
        // Under which keys nothing stands any more, in this node's time as leader, and since when; and under which nothing was found
        // once, and when.
        let (mut done, mut once) = (Found::default(), Found::default());
        let Some(directory) = &self.0.directory else { return };
        let mut keys = directory.machine().progress();
        let mut moves = group.machine().moves();
        loop {
            let powers = keys.borrow_and_update().powers;
            // A slot that has come may have brought what stands under a replaced key.
            if std::mem::replace(&mut moves, group.machine().moves()) != moves {
                (done, once) = Default::default();
            }
            let (register, replaced) = self.replaced(directory, group.id()).unwrap_or_else(|error| {
                tracing::error!(%error, "cannot read the data encryption keys");
                Default::default()
            });
            let is_done = |(keys, at): &(BTreeSet<u32>, Instant)| replaced.is_subset(keys) && at.elapsed() < LOOK_AFTER;
            let mut pause = LOOK;
            if !group.leads() {
                (done, once) = Default::default();
                pending.set(0);
            } else if replaced.is_empty() || done.as_ref().is_some_and(is_done) {
                // What does not open stands under an earlier root key for ever.
                pending.set(register.awaits(group.id()).into());
            } else {
                pending.set(1);
                let pass = tokio::select! {
                    () = stopping.cancelled() => return,
                    pass = self.pass(directory, &group, (&register, &replaced)) => pass,
                };
                match pass {
                    // A call that sealed under an old key before it knew the new one lasts no longer than the pause between
                    // two passes that find nothing.
                    Ok(0)
                        if once.as_ref().is_some_and(|(keys, at)| replaced.is_subset(keys) && at.elapsed() >= LOOK) =>
                    {
                        (done, once) = (Some((replaced, Instant::now())), None);
                        pending.set(register.awaits(group.id()).into());
                    }
                    Ok(0) if once.as_ref().is_some_and(|(keys, _)| replaced.is_subset(keys)) => {}
                    Ok(0) => once = Some((replaced, Instant::now())),
                    Ok(_) => pause = AGAIN,
                    Err(error) => {
                        tracing::debug!(%error, group = label, "re-encryption will be retried");
                        pause = AGAIN;
                    }
                }
            }
            tokio::select! {
                () = stopping.cancelled() => return,
                () = tokio::time::sleep(pause) => {}
                changed = keys.wait_for(|progress| progress.powers != powers) => if changed.is_err() { return },
            }
        }
    }

    /// The keys under which nothing of a group is to stand any more, and the register of root keys that says so.
    fn replaced(&self, directory: &Group, group: GroupId) -> Result<(RootRegister, BTreeSet<u32>), GroupError> {
        self.take_over()?;
        let register = directory.read(|state| state.root_register())?;
        let mut replaced = if group.is_records() { self.ring().replaced() } else { BTreeSet::new() };
        if register.awaits(group) {
            replaced.extend(register.earlier());
        }
        if group.is_records() && !replaced.is_empty() {
            // What was sealed before there were keys of data moves on, too.
            replaced.extend(ROOT_KEY_FIRST..DATA_KEY_FIRST);
        }
        Ok((register, replaced))
    }

    /// Looks at every body of a group once; how many were sealed anew. Where none stood under a root key that was
    /// replaced, the directory is told: nothing comes under one any more.
    async fn pass(
        &self,
        directory: &Group,
        group: &Group,
        (register, replaced): (&RootRegister, &BTreeSet<u32>),
    ) -> Result<usize, GroupError> {
        // A replica that leads may have to apply yet what others committed.
        group.linearize(DEADLINE).await?;
        let (mut from, mut found, mut under_root) = (Vec::new(), 0, 0);
        while let (rows, Some(next)) = group.read(|state| state.bodies(&from, PAGE))? {
            let ring = self.ring();
            let outdated: Vec<&BodyRow> = rows.iter().filter(|row| replaced.contains(&row.sealed.key)).collect();
            under_root += outdated.iter().filter(|row| row.sealed.key < DATA_KEY_FIRST).count();
            let bodies: Vec<Resealed> = outdated.into_iter().filter_map(|row| self.anew(group, &ring, row)).collect();
            found += bodies.len();
            self.propose(group, bodies).await?;
            from = next;
            tokio::time::sleep(PAUSE).await;
        }
        if under_root == 0 && register.awaits(group.id()) {
            let clear = ClearRootKeys { group: group.id(), in_force: register.in_force };
            directory.propose(&of_the_cluster(Command::ClearRootKeys(clear)), DEADLINE).await?;
        }
        Ok(found)
    }

    pub(super) async fn propose(&self, group: &Group, bodies: Vec<Resealed>) -> Result<(), GroupError> {
        let mut rest = bodies.as_slice();
        while !rest.is_empty() {
            let mut bytes = 0;
            let fit = rest.iter().take(RESEAL_MAX).take_while(|resealed| {
                bytes += resealed.sealed.ciphertext.len() + 256;
                bytes <= COMMAND_BYTES_MAX / 2
            });
            let (share, others) = rest.split_at(fit.count().max(1));
            rest = others;
            let command = Command::Reseal(Reseal { bodies: share.to_vec() });
            group.propose(&of_the_cluster(command), DEADLINE).await?;
            let resealed = &self.0.metrics.resealed;
            resealed.with_label_values(&[&group.id().to_string()]).inc_by(share.len() as u64);
        }
        Ok(())
    }

    fn anew(&self, group: &Group, ring: &Keyring, row: &BodyRow) -> Option<Resealed> {
        let scope = row.body.scope();
        let Sealed { key, nonce, .. } = row.sealed;
        let anew = ring.open(scope, &row.sealed).map(Zeroizing::new).and_then(|plain| match row.body.dataset() {
            None => ring.seal(scope, self.nonce(), &plain),
            Some(dataset) => {
                let bucket = ring.bucket(key).unwrap_or_else(|| Bucket::of_record(dataset, self.0.clock.now()));
                ring.seal_in(bucket, scope, self.nonce(), &plain)
            }
        });
        match anew {
            Ok(sealed) => Some(Resealed { body: row.body.clone(), from: (key, nonce), sealed }),
            Err(error) => {
                self.0.metrics.failed.with_label_values(&[&group.id().to_string()]).inc();
                tracing::error!(%error, body = ?row.body, "cannot decrypt a record body; it keeps its old key");
                None
            }
        }
    }
}
