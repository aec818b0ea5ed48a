//! Background re-encryption: each group's leader re-encrypts the bodies under rotated keys, a page at a time. After an
//! interruption it skips what is done. It tells the directory once a group has nothing under an earlier root key.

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

use super::{CHECK_INTERVAL, DEADLINE, Keys};

/// Rows scanned at a time.
const PAGE: usize = 256;
/// The pause between pages, which leaves time for requests.
const PAUSE: Duration = Duration::from_millis(5);
const _: () =
    assert!(CHECK_INTERVAL.as_millis() as u64 >= DEADLINE_MAX_MS, "no call outlasts the pause between two passes");
/// Scan again after this long: a node that was cut off from the directory may have used an old key.
const RESCAN_AFTER: Duration = Duration::from_secs(60 * 60);
/// The pause after a pass that found something or failed.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// A set of keys, and the time at which they were found unused.
type Found = Option<(BTreeSet<u32>, Instant)>;

impl Keys {
    /// Re-encrypts a group's bodies until the node stops.
    pub async fn keep_resealed(self, group: Group, stopping: CancellationToken) {
        let label = group.id().to_string();
        let pending = self.0.metrics.pending.with_label_values(&[&label]);
        // The keys confirmed unused during this leadership, and those found unused by one pass so far, each with the
        // time.
        let (mut done, mut found_once) = (Found::default(), Found::default());
        let Some(directory) = &self.0.directory else { return };
        let mut keys = directory.machine().progress();
        let mut moves = group.machine().moves();
        loop {
            let powers = keys.borrow_and_update().powers;
            // A slot that moved here may have brought bodies under a rotated key.
            if std::mem::replace(&mut moves, group.machine().moves()) != moves {
                (done, found_once) = Default::default();
            }
            let (register, replaced) = self.replaced(directory, group.id()).unwrap_or_else(|error| {
                tracing::error!(%error, "cannot read the data encryption keys");
                Default::default()
            });
            let is_done =
                |(keys, at): &(BTreeSet<u32>, Instant)| replaced.is_subset(keys) && at.elapsed() < RESCAN_AFTER;
            let mut pause = CHECK_INTERVAL;
            if !group.leads() {
                (done, found_once) = Default::default();
                pending.set(0);
            } else if replaced.is_empty() || done.as_ref().is_some_and(is_done) {
                // A body that cannot be decrypted stays under an earlier root key forever.
                pending.set(register.awaits(group.id()).into());
            } else {
                pending.set(1);
                let pass = tokio::select! {
                    () = stopping.cancelled() => return,
                    pass = self.pass(directory, &group, &register, &replaced) => pass,
                };
                match pass {
                    // Two empty passes that are `CHECK_INTERVAL` apart prove the keys unused: any call that had
                    // encrypted under an old key has ended by then.
                    Ok(0)
                        if found_once
                            .as_ref()
                            .is_some_and(|(keys, at)| replaced.is_subset(keys) && at.elapsed() >= CHECK_INTERVAL) =>
                    {
                        (done, found_once) = (Some((replaced, Instant::now())), None);
                        pending.set(register.awaits(group.id()).into());
                    }
                    Ok(0) if found_once.as_ref().is_some_and(|(keys, _)| replaced.is_subset(keys)) => {}
                    Ok(0) => found_once = Some((replaced, Instant::now())),
                    Ok(_) => pause = RETRY_PAUSE,
                    Err(error) => {
                        tracing::debug!(%error, group = label, "re-encryption will be retried");
                        pause = RETRY_PAUSE;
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

    /// The root key register, and the keys that the group must stop using.
    fn replaced(&self, directory: &Group, group: GroupId) -> Result<(RootRegister, BTreeSet<u32>), GroupError> {
        self.load_from_directory()?;
        let register = directory.read(|state| state.root_register())?;
        let mut replaced = if group.is_records() { self.ring().replaced() } else { BTreeSet::new() };
        if register.awaits(group) {
            replaced.extend(register.earlier());
        }
        if group.is_records() && !replaced.is_empty() {
            // Also re-encrypt data from before data keys existed.
            replaced.extend(ROOT_KEY_FIRST..DATA_KEY_FIRST);
        }
        Ok((register, replaced))
    }

    /// Scans a group once, and returns how many bodies were re-encrypted. If no body was under a replaced root key, it
    /// tells the directory after this one pass, since no new body can be encrypted under such a key.
    async fn pass(
        &self,
        directory: &Group,
        group: &Group,
        register: &RootRegister,
        replaced: &BTreeSet<u32>,
    ) -> Result<usize, GroupError> {
        // A new leader may not have applied all committed entries yet.
        group.linearize(DEADLINE).await?;
        let (mut from, mut found, mut under_root) = (Vec::new(), 0, 0);
        while let (rows, Some(next)) = group.read(|state| state.bodies(&from, PAGE))? {
            let ring = self.ring();
            let outdated: Vec<&BodyRow> = rows.iter().filter(|row| replaced.contains(&row.sealed.key)).collect();
            under_root += outdated.iter().filter(|row| row.sealed.key < DATA_KEY_FIRST).count();
            let bodies: Vec<Resealed> =
                outdated.into_iter().filter_map(|row| self.reencrypt(group, &ring, row)).collect();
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
            let (batch, others) = rest.split_at(fit.count().max(1));
            rest = others;
            let command = Command::Reseal(Reseal { bodies: batch.to_vec() });
            group.propose(&of_the_cluster(command), DEADLINE).await?;
            let resealed = &self.0.metrics.resealed;
            resealed.with_label_values(&[&group.id().to_string()]).inc_by(batch.len() as u64);
        }
        Ok(())
    }

    fn reencrypt(&self, group: &Group, ring: &Keyring, row: &BodyRow) -> Option<Resealed> {
        let scope = row.body.scope();
        let Sealed { key, nonce, .. } = row.sealed;
        let resealed = ring.open(scope, &row.sealed).map(Zeroizing::new).and_then(|plain| match row.body.dataset() {
            None => ring.seal(scope, self.nonce(), &plain),
            Some(dataset) => {
                let bucket = ring.bucket(key).unwrap_or_else(|| Bucket::of_record(dataset, self.0.clock.now()));
                ring.seal_in(bucket, scope, self.nonce(), &plain)
            }
        });
        match resealed {
            Ok(sealed) => Some(Resealed { body: row.body.clone(), from: (key, nonce), sealed }),
            Err(error) => {
                self.0.metrics.failed.with_label_values(&[&group.id().to_string()]).inc();
                tracing::error!(%error, body = ?row.body, "cannot decrypt a record body; it keeps its old key");
                None
            }
        }
    }
}
