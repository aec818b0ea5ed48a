//! The layout of a backup store:
//!
//! ```text
//! OWNER                             which node writes here; no part of any backup
//! objects/<sha256>                  a mebibyte of a state's file; stored once if backups share it
//! ledger/                           the retention ledger (`ledger.rs`)
//! backup-00000001/00000000.manifest JSON and a signature (a C2SP note): the states, and the entries up to one moment
//! backup-00000001/00000001.manifest the entries since, with the digest of the manifest before; and so on
//! backup-00000001/<sha256>          entries
//! ```
//!
//! An object is a root key id (4 bytes), a nonce (12 bytes) and AES-256-GCM ciphertext under that key. It is named by
//! its digest. A manifest is written after everything that it names, so a crash never leaves a partial backup.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::audit::note::{Note, Signature, SignerKey};
use model::base::ids::{ClusterId, GroupId};
use model::base::time::UnixMillis;
use model::cluster::backup::{Chain, Digest, FORMAT, Manifest};
use model::keys::seal::{AES_256_GCM, Keyring, Scope, SealError, Sealed};
use sha2::{Digest as _, Sha256};

use super::{BackupError, Result, Vault, refused};

/// The folder of state objects.
pub(super) const OBJECTS: &str = "objects";
pub(super) const OWNER: &str = "OWNER";
const BACKUP: &str = "backup-";
const MANIFEST: &str = ".manifest";

/// A backup store and its keys.
#[derive(Clone)]
pub struct Archive {
    pub vault: Arc<dyn Vault>,
    pub ring: Arc<Keyring>,
}

/// A backup, up to its last intact manifest.
#[derive(Clone)]
pub struct Found {
    pub archive: Archive,
    pub name: String,
    pub chain: Chain,
}

fn number_of(backup: &str) -> Option<u64> {
    backup.strip_prefix(BACKUP)?.parse().ok()
}

fn manifest_name(backup: &str, number: usize) -> String {
    format!("{backup}/{number:08}{MANIFEST}")
}

impl Archive {
    fn io<T>(&self, name: &str, result: std::io::Result<T>) -> Result<T> {
        result.map_err(|source| BackupError::Io { place: format!("{}/{name}", self.vault.place()), source })
    }

    pub(super) fn damaged(&self, name: &str, reason: impl ToString) -> BackupError {
        BackupError::Damaged { place: format!("{}/{name}", self.vault.place()), reason: reason.to_string() }
    }

    pub(super) fn read(&self, name: &str) -> Result<Option<Vec<u8>>> {
        self.io(name, self.vault.read(name))
    }

    pub(super) fn list(&self, folder: &str) -> Result<Vec<String>> {
        self.io(folder, self.vault.list(folder))
    }

    /// Ensures that a file holds these bytes, and reads it back. Returns the number of bytes written.
    pub(super) fn ensure(&self, name: &str, bytes: &[u8]) -> Result<u64> {
        if self.read(name)?.as_deref() == Some(bytes) {
            return Ok(0);
        }
        self.io(name, self.vault.write(name, bytes))?;
        match self.read(name)?.as_deref() == Some(bytes) {
            true => Ok(bytes.len() as u64),
            false => Err(self.damaged(name, "read-back verification failed")),
        }
    }

    /// Encrypts bytes into an object in a folder. Returns its name and the number of bytes written.
    pub(super) fn put(&self, folder: &str, plain: &[u8]) -> Result<(Digest, u64)> {
        let Sealed { key, nonce, ciphertext, .. } = self.ring.seal_alike(Scope::Backup, plain).map_err(refused)?;
        let bytes = [&key.to_be_bytes()[..], &nonce, &ciphertext].concat();
        let digest = Digest::of(&bytes);
        Ok((digest, self.ensure(&format!("{folder}/{digest}"), &bytes)?))
    }

    /// Decrypts an object of a backup.
    pub(super) fn get(&self, backup: &str, digest: Digest) -> Result<Vec<u8>> {
        let mut name = format!("{backup}/{digest}");
        let mut bytes = self.read(&name)?;
        if bytes.is_none() {
            name = format!("{OBJECTS}/{digest}");
            bytes = self.read(&name)?;
        }
        let bytes = bytes.ok_or_else(|| self.damaged(backup, format!("its object {digest} is missing")))?;
        let parts = bytes.split_first_chunk().and_then(|(key, rest)| Some((*key, rest.split_first_chunk()?)));
        let Some((key, (nonce, ciphertext))) = parts.filter(|_| Digest::of(&bytes) == digest) else {
            return Err(self.damaged(&name, "its digest does not match its name"));
        };
        let sealed = Sealed {
            algorithm: AES_256_GCM,
            key: u32::from_be_bytes(key),
            nonce: *nonce,
            ciphertext: ciphertext.to_vec(),
        };
        self.ring.open(Scope::Backup, &sealed).map_err(|error| match error {
            SealError::UnknownKey(key) => {
                refused(format!("{backup} is encrypted with root key {key}, which the key file does not have"))
            }
            other => self.damaged(&name, other),
        })
    }

    fn signer(&self, cluster: ClusterId) -> Result<SignerKey> {
        self.ring.log_key(&format!("portcullis/{cluster}/backup")).map_err(refused)
    }

    /// Signs a manifest and adds it to a backup. Returns its digest.
    pub(super) fn seal(&self, backup: &str, number: usize, manifest: &Manifest) -> Result<Digest> {
        let text = serde_json::to_string(manifest).map_err(refused)? + "\n";
        let note = Note { signatures: vec![self.signer(manifest.cluster)?.sign(&text, 0)], text }.to_string();
        self.ensure(&manifest_name(backup, number), note.as_bytes())?;
        Ok(Digest::of(note.as_bytes()))
    }

    /// An unverified manifest, with its note and digest.
    fn unchecked(&self, name: &str) -> Result<Option<(Digest, Note, Manifest)>> {
        let Some(bytes) = self.read(name)? else { return Ok(None) };
        // `Note::parse` would reject the manifest of a large state, which exceeds a checkpoint's size limit.
        let parts = std::str::from_utf8(&bytes).ok().and_then(|note| note.strip_suffix('\n')?.split_once("\n\n"));
        let (text, signature) = parts.ok_or_else(|| self.damaged(name, "it is not a signed note"))?;
        let signatures = vec![Signature::parse(signature).map_err(|error| self.damaged(name, error))?];
        let manifest = serde_json::from_str(text).map_err(|error| self.damaged(name, error))?;
        Ok(Some((Digest::of(&bytes), Note { text: format!("{text}\n"), signatures }, manifest)))
    }

    /// A manifest that the cluster has signed.
    fn manifest(&self, backup: &str, number: usize) -> Result<Option<(Digest, Manifest)>> {
        let name = manifest_name(backup, number);
        let Some((digest, note, manifest)) = self.unchecked(&name)? else { return Ok(None) };
        let signed = self.signer(manifest.cluster)?.verifier().verify(&note);
        signed.map_err(|_| self.damaged(&name, "it was altered, or the key file is that of another cluster"))?;
        if manifest.format != FORMAT {
            return Err(refused(format!("{name} has format {}; use a newer program", manifest.format)));
        }
        Ok(Some((digest, manifest)))
    }

    /// Claims the store for a node, unless another owns it: two nodes would prune each other's writes.
    pub(super) fn claim(&self, owner: &str) -> Result<()> {
        if self.read(OWNER)?.is_none() {
            self.io(OWNER, self.vault.write(OWNER, owner.as_bytes()))?;
        }
        match self.read(OWNER)?.unwrap_or_default() {
            found if found == owner.as_bytes() => Ok(()),
            other => {
                let (place, other) = (self.vault.place(), String::from_utf8_lossy(&other));
                Err(refused(format!(
                    "{place} has the backups of {}; give each node its own --backup-dir",
                    other.trim()
                )))
            }
        }
    }

    /// Whether a manifest is there as it was written.
    pub(super) fn holds(&self, backup: &str, number: usize, digest: Digest) -> Result<bool> {
        Ok(self.read(&manifest_name(backup, number))?.is_some_and(|bytes| Digest::of(&bytes) == digest))
    }

    /// The names of the backups that have a manifest, oldest first.
    pub fn backups(&self) -> Result<Vec<String>> {
        let mut names = Vec::new();
        for name in self.list("")?.into_iter().filter(|name| number_of(name).is_some()) {
            if self.list(&name)?.iter().any(|file| file.ends_with(MANIFEST)) {
                names.push(name);
            }
        }
        Ok(names)
    }

    /// The name of the next backup, with any leftovers under it removed.
    pub(super) fn next(&self) -> Result<String> {
        let numbers = self.backups()?.into_iter().filter_map(|name| number_of(&name));
        let name = format!("{BACKUP}{:08}", numbers.max().unwrap_or(0) + 1);
        self.io(&name, self.vault.remove(&name))?;
        Ok(name)
    }

    /// A backup up to its last intact, correctly chained manifest, and the error if more follow.
    pub fn find(&self, name: &str) -> Result<(Option<Found>, Option<BackupError>)> {
        let count = self.list(name)?.iter().filter(|file| file.ends_with(MANIFEST)).count();
        let (mut chain, mut fault) = (Chain(Vec::new()), None);
        while chain.0.len() < count && fault.is_none() {
            let (number, previous) = (chain.0.len(), chain.last().map(|(digest, _)| *digest));
            match self.manifest(name, number) {
                Ok(Some(next)) if next.1.previous == previous => chain.0.push(next),
                Ok(_) => {
                    fault = Some(self.damaged(&manifest_name(name, number), "it is missing, or of another backup"))
                }
                Err(error) => fault = Some(error),
            }
        }
        Ok(((!chain.0.is_empty()).then(|| Found { archive: self.clone(), name: name.to_string(), chain }), fault))
    }

    /// Whether a backup is the last of a group that has moved away, and no other node's backup has passed it.
    fn is_last_of_a_group(
        &self,
        (name, first): (&str, &Manifest),
        newer: &[Manifest],
        elsewhere: &BTreeMap<GroupId, u64>,
    ) -> Result<bool> {
        let mut moved = Vec::from_iter(newer.iter().take(1).flat_map(|newest| newest.missing()));
        moved.retain(|group| first.groups.contains_key(group) && !newer.iter().any(|it| it.groups.contains_key(group)));
        if moved.is_empty() {
            return Ok(false);
        }
        let count = self.list(name)?.iter().filter(|file| file.ends_with(MANIFEST)).count();
        let parts = match self.manifest(name, count.saturating_sub(1)) {
            Ok(Some((_, last))) => last.groups,
            Err(BackupError::Io { .. }) => return Ok(true),
            _ => first.groups.clone(),
        };
        Ok(moved.iter().any(|group| elsewhere.get(group) < parts.get(group).map(|part| &part.end.index)))
    }

    /// Removes backups older than a time, except the newest few, and the objects that only they used. The age limit
    /// keeps anyone from flushing out a backup by requesting new ones. Returns the first manifests of those kept.
    /// `elsewhere` has the last entry of each group that other nodes have backed up.
    pub(super) fn prune(
        &self,
        keep: usize,
        before: UnixMillis,
        elsewhere: &BTreeMap<GroupId, u64>,
    ) -> Result<Vec<Manifest>> {
        let (mut kept, mut all_known) = (Vec::<Manifest>::new(), true);
        for name in self.backups()?.into_iter().rev() {
            // A damaged backup does not count towards those kept, and no object that it may name is removed.
            match self.manifest(&name, 0) {
                Ok(Some((_, first))) => {
                    let is_recent = kept.len() < keep || first.time >= before;
                    match is_recent || self.is_last_of_a_group((&name, &first), &kept, elsewhere)? {
                        true => kept.push(first),
                        false => self.io(&name, self.vault.remove(&name))?,
                    }
                }
                // A failed read says nothing about the backup.
                Err(BackupError::Io { .. }) => all_known = false,
                _ if kept.len() < keep || kept.last().is_some_and(|newer| newer.time >= before) => all_known = false,
                _ => self.io(&name, self.vault.remove(&name))?,
            }
        }
        let states = kept.iter().flat_map(|manifest| manifest.groups.values()).filter_map(|part| part.state.as_ref());
        let needed: BTreeSet<String> =
            states.flat_map(|state| &state.files).flat_map(|file| &file.objects).map(Digest::to_string).collect();
        for object in self.list(OBJECTS)?.into_iter().filter(|object| all_known && !needed.contains(object)) {
            let name = format!("{OBJECTS}/{object}");
            self.io(&name, self.vault.remove(&name))?;
        }
        Ok(kept)
    }
}

impl Found {
    /// Decrypts every object and checks every file against its digest. Returns the total size.
    pub fn verify(&self) -> Result<u64> {
        let mut bytes = 0;
        for part in self.chain.0.iter().flat_map(|(_, manifest)| manifest.groups.values()) {
            for file in part.state.iter().flat_map(|state| &state.files) {
                let mut hash = Sha256::new();
                for object in &file.objects {
                    hash.update(self.archive.get(&self.name, *object)?);
                }
                if Digest(hash.finalize().into()) != file.sha256 {
                    return Err(self
                        .archive
                        .damaged(&self.name, format!("its objects are not the file {}", file.name)));
                }
                bytes += file.length;
            }
            for object in &part.log {
                bytes += self.archive.get(&self.name, *object)?.len() as u64;
            }
        }
        Ok(bytes)
    }
}

#[cfg(all(test, feature = "rocksdb"))]
#[path = "archive_test.rs"]
mod tests;
