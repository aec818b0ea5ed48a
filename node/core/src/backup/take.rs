//! Writes the parts of a backup, for a running or a stopped node.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::base::ids::GroupId;
use model::cluster::backup::{Digest, File, Mark, Part, State};
use raft::backup::{Checkpoint, Replica};
use sha2::{Digest as _, Sha256};

use super::archive::{Archive, OBJECTS};
use super::{BackupError, Result, refused};
use crate::runtime::env::Work;

/// Writes into one backup, a mebibyte at a time.
pub(super) struct Writer<'a> {
    pub archive: Archive,
    pub name: String,
    pub work: Work,
    /// Called with the number of bytes written for each object.
    pub got_on: &'a (dyn Fn(u64) + Sync),
}

/// Runs blocking work off the runtime.
pub(super) async fn beside<T: Send + 'static>(
    work: Work,
    step: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    work.run(step).await.unwrap_or_else(|| Err(refused("a backup step was interrupted")))
}

impl Writer<'_> {
    /// The state of a replica as it is now.
    pub async fn state(&self, replica: &Replica) -> Result<State> {
        let checkpoint = Arc::new(replica.checkpoint().await?);
        let files = self.files(&checkpoint).await;
        checkpoint.release().await?;
        Ok(State { files: files?, ..checkpoint.state.clone() })
    }

    async fn files(&self, checkpoint: &Arc<Checkpoint>) -> Result<Vec<File>> {
        let mut files = Vec::new();
        for file in &checkpoint.files.files {
            let (mut objects, mut offset, mut hash) = (Vec::new(), 0, Sha256::new());
            while offset < file.length {
                let (archive, checkpoint, name) = (self.archive.clone(), checkpoint.clone(), file.name.clone());
                let step = move || {
                    let chunk = checkpoint.chunk(&name, offset)?;
                    Ok((archive.put(OBJECTS, &chunk)?, chunk.len() as u64, hash.chain_update(chunk)))
                };
                let ((object, written), length, so_far) = beside(self.work, step).await?;
                (self.got_on)(written);
                objects.push(object);
                (offset, hash) = (if length == 0 { file.length } else { offset + length }, so_far);
            }
            if <[u8; 32]>::from(hash.finalize()) != file.sha256 {
                return Err(BackupError::Damaged {
                    place: file.name.clone(),
                    reason: "its content changed between two reads".into(),
                });
            }
            files.push(File { name: file.name.clone(), length: file.length, sha256: Digest(file.sha256), objects });
        }
        Ok(files)
    }

    /// A replica's entries after a mark, up to an index or the first gap, and the mark of the last.
    pub async fn log(&self, replica: &Replica, after: Option<Mark>, upto: u64) -> Result<(Vec<Digest>, Option<Mark>)> {
        let (mut objects, mut end) = (Vec::new(), after);
        while end.is_none_or(|end| end.index < upto) {
            let (archive, replica, name) = (self.archive.clone(), replica.clone(), self.name.clone());
            let step =
                move || replica.segment(end, upto)?.map(|it| Ok((archive.put(&name, &it.bytes)?, it.end))).transpose();
            let Some(((object, written), last)) = beside(self.work, step).await? else { break };
            (self.got_on)(written);
            objects.push(object);
            end = Some(last);
        }
        Ok((objects, end))
    }

    /// Everything in a stopped node's replica. None if it is empty.
    #[cfg(feature = "rocksdb")]
    pub async fn all_of(&self, replica: &Replica) -> Result<Option<Part>> {
        let (state, (_, tree)) = (self.state(replica).await?, replica.applied()?);
        let (log, end) = self.log(replica, state.at, u64::MAX).await?;
        Ok(end.map(|end| Part { state: Some(state), log, end, tree }))
    }
}

/// The last entry of each group that a manifest has.
pub(super) fn ends(groups: &BTreeMap<GroupId, Part>) -> BTreeMap<GroupId, Option<Mark>> {
    groups.iter().map(|(group, part)| (*group, Some(part.end))).collect()
}
