//! Writes the parts of a backup, for a running or a stopped node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use model::cluster::backup::{Digest, File, Mark, State};
use raft::backup::{Checkpoint, Replica};
use sha2::{Digest as _, Sha256};

use super::archive::Archive;
use super::{BackupError, Result, refused};
use crate::runtime::env::Work;

/// The most objects that one writer sends at a time.
pub(super) const IN_FLIGHT_MAX: usize = 8;

/// What a store had when a state backup began.
#[derive(Default)]
pub(super) struct Stored {
    objects: Arc<BTreeSet<Digest>>,
    /// The objects of the files that need not be read again, by each file's digest.
    files: BTreeMap<Digest, Vec<Digest>>,
}

impl Stored {
    /// Lists the store. A file of one of these backups can be reused if all its objects exist and the backup is under
    /// the current root key.
    pub fn read(archive: &Archive, backups: &BTreeSet<String>) -> Result<Self> {
        let (objects, mut files) = (archive.objects()?, BTreeMap::new());
        for name in backups {
            let first = match archive.manifest(name, 0) {
                Ok(Some((_, first))) if first.root_key == archive.ring.in_force() => first,
                _ => continue,
            };
            let all = first.groups.into_values().filter_map(|part| part.state).flat_map(|state| state.files);
            let complete = all.filter(|file| file.objects.iter().all(|object| objects.contains(object)));
            files.extend(complete.map(|file| (file.sha256, file.objects)));
        }
        Ok(Self { objects: Arc::new(objects), files })
    }

    /// The objects of a file that need not be read again.
    pub fn objects_of(&self, file: Digest) -> Option<&Vec<Digest>> {
        self.files.get(&file)
    }
}

/// Writes into one backup, a mebibyte at a time.
pub(super) struct Writer<'a> {
    pub archive: Archive,
    pub name: String,
    pub work: Work,
    /// Called with the number of bytes written for each object.
    pub on_progress: &'a (dyn Fn(u64) + Sync),
}

/// Runs blocking work off the runtime.
pub(super) async fn run_blocking<T: Send + 'static>(
    work: Work,
    step: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    work.run(step).await.unwrap_or_else(|| Err(refused("a backup step was interrupted")))
}

impl Writer<'_> {
    /// The state of a replica as it is now.
    pub async fn state(&self, replica: &Replica, stored: &Stored) -> Result<State> {
        let checkpoint = Arc::new(replica.checkpoint().await?);
        let files = self.files(&checkpoint, stored).await;
        checkpoint.release().await?;
        Ok(State { files: files?, ..checkpoint.state.clone() })
    }

    /// Reads the files in order, and sends several of their chunks at a time.
    async fn files(&self, checkpoint: &Arc<Checkpoint>, stored: &Stored) -> Result<Vec<File>> {
        let (mut files, mut sending) = (Vec::<File>::new(), FuturesOrdered::new());
        for (number, file) in checkpoint.files.files.iter().enumerate() {
            let (sha256, length) = (Digest(file.sha256), file.length);
            let known = stored.objects_of(sha256);
            files.push(File { name: file.name.clone(), length, sha256, objects: known.cloned().unwrap_or_default() });
            if known.is_some() {
                continue;
            }
            let (mut offset, mut hash) = (0, Sha256::new());
            while offset < length {
                let (checkpoint, name) = (checkpoint.clone(), file.name.clone());
                let read = move || {
                    let chunk = checkpoint.chunk(&name, offset)?;
                    Ok((hash.chain_update(&chunk), chunk))
                };
                let (so_far, chunk) = run_blocking(self.work, read).await?;
                (offset, hash) = (if chunk.is_empty() { length } else { offset + chunk.len() as u64 }, so_far);
                let (archive, listed) = (self.archive.clone(), stored.objects.clone());
                sending.push_back(run_blocking(self.work, move || Ok((number, archive.put_chunk(&chunk, &listed)?))));
                if sending.len() >= IN_FLIGHT_MAX
                    && let Some(sent) = sending.next().await
                {
                    self.note(&mut files, sent?);
                }
            }
            if <[u8; 32]>::from(hash.finalize()) != file.sha256 {
                return Err(BackupError::Damaged {
                    place: file.name.clone(),
                    reason: "its content changed between two reads".into(),
                });
            }
        }
        while let Some(sent) = sending.next().await {
            self.note(&mut files, sent?);
        }
        Ok(files)
    }

    /// Adds an object that was sent to the file with this number.
    fn note(&self, files: &mut [File], (number, (object, written)): (usize, (Digest, u64))) {
        files[number].objects.push(object);
        (self.on_progress)(written);
    }

    /// Stores a replica's log entries after the position `after`, up to the index `upto` or the first gap. Returns the
    /// stored objects and the position of the last entry.
    pub async fn log(&self, replica: &Replica, after: Option<Mark>, upto: u64) -> Result<(Vec<Digest>, Option<Mark>)> {
        let (mut objects, mut end) = (Vec::new(), after);
        while end.is_none_or(|end| end.index < upto) {
            let (archive, replica, name) = (self.archive.clone(), replica.clone(), self.name.clone());
            let step =
                move || replica.segment(end, upto)?.map(|it| Ok((archive.put(&name, &it.bytes)?, it.end))).transpose();
            let Some(((object, written), last)) = run_blocking(self.work, step).await? else { break };
            (self.on_progress)(written);
            objects.push(object);
            end = Some(last);
        }
        Ok((objects, end))
    }

    /// Everything in a stopped node's replica. None if it is empty.
    #[cfg(feature = "rocksdb")]
    pub async fn all_of(&self, replica: &Replica) -> Result<Option<model::cluster::backup::Part>> {
        let (state, (_, tree)) = (self.state(replica, &Stored::default()).await?, replica.applied()?);
        let (log, end) = self.log(replica, state.at, u64::MAX).await?;
        Ok(end.map(|end| model::cluster::backup::Part { state: Some(state), log, end, tree }))
    }
}
