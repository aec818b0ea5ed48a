//! The layout of a backup store:
//!
//! ```text
//! OWNER                             which node writes here; no part of any backup
//! INCARNATION                       its data directory's id and progress, encrypted; no part of any backup
//! objects/<sha256>                  a mebibyte of a state's file; stored once if backups share it
//! ledger/                           the retention ledger (`ledger.rs`)
//! backup-00000001/00000000.manifest JSON and a signature (a C2SP note): the states, and the entries up to one moment
//! backup-00000001/00000001.manifest the entries since, with the digest of the manifest before; and so on
//! backup-00000001/<sha256>          entries
//! ```
//!
//! A backup covers either all of the node's groups or a single group. A group gets a backup of its own if it was added
//! later, or if its log no longer continues from the end of its previous backup.
//!
//! An object is a root key id (4 bytes), a nonce (12 bytes) and AES-256-GCM ciphertext under that key. It is named by
//! its digest. A manifest is written after everything that it names, so a crash never leaves a partial backup.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::audit::note::{Note, Signature, SignerKey};
use model::base::ids::ClusterId;
use model::cluster::backup::{Chain, Digest, FORMAT, Manifest};
use model::keys::seal::{AES_256_GCM, Keyring, Scope, SealError, Sealed};
use sha2::{Digest as _, Sha256};

use super::{BackupError, Result, Vault, refused};

/// The folder of state objects.
pub(super) const OBJECTS: &str = "objects";
pub(super) const OWNER: &str = "OWNER";
const INCARNATION: &str = "INCARNATION";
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

/// The parts of an object.
fn sealed(object: &[u8]) -> Option<Sealed> {
    let (key, rest) = object.split_first_chunk()?;
    let (nonce, ciphertext) = rest.split_first_chunk()?;
    Some(Sealed {
        algorithm: AES_256_GCM,
        key: u32::from_be_bytes(*key),
        nonce: *nonce,
        ciphertext: ciphertext.to_vec(),
    })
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

    pub(super) fn remove(&self, name: &str) -> Result<()> {
        self.io(name, self.vault.remove(name))
    }

    /// Ensures that a file holds these bytes, and reads it back. Returns the number of bytes written.
    pub(super) fn ensure(&self, name: &str, bytes: &[u8]) -> Result<u64> {
        if self.read(name)?.as_deref() == Some(bytes) {
            return Ok(0);
        }
        self.write(name, bytes)
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<u64> {
        self.io(name, self.vault.write(name, bytes))?;
        match self.read(name)?.as_deref() == Some(bytes) {
            true => Ok(bytes.len() as u64),
            false => Err(self.damaged(name, "read-back verification failed")),
        }
    }

    /// Encrypts bytes into an object in a folder. Returns its name and the number of bytes written.
    pub(super) fn put(&self, folder: &str, plain: &[u8]) -> Result<(Digest, u64)> {
        let (digest, bytes) = self.encrypt(plain)?;
        Ok((digest, self.ensure(&format!("{folder}/{digest}"), &bytes)?))
    }

    /// Stores a chunk of a state. An existing object is compared before writing only if it is in `listed`.
    pub(super) fn put_chunk(&self, plain: &[u8], listed: &BTreeSet<Digest>) -> Result<(Digest, u64)> {
        let (digest, bytes) = self.encrypt(plain)?;
        let name = format!("{OBJECTS}/{digest}");
        Ok((digest, if listed.contains(&digest) { self.ensure(&name, &bytes)? } else { self.write(&name, &bytes)? }))
    }

    fn encrypt(&self, plain: &[u8]) -> Result<(Digest, Vec<u8>)> {
        let Sealed { key, nonce, ciphertext, .. } = self.ring.seal_alike(Scope::Backup, plain).map_err(refused)?;
        let bytes = [&key.to_be_bytes()[..], &nonce, &ciphertext].concat();
        Ok((Digest::of(&bytes), bytes))
    }

    /// The state objects in the store.
    pub(super) fn objects(&self) -> Result<BTreeSet<Digest>> {
        Ok(self.list(OBJECTS)?.into_iter().filter_map(|name| Digest::try_from(name).ok()).collect())
    }

    /// Fails unless the store has these state objects. It may have been emptied while they were written.
    pub(super) fn expect_objects(&self, objects: &[Digest]) -> Result<()> {
        let listed = self.objects()?;
        match objects.iter().find(|object| !listed.contains(*object)) {
            Some(object) => Err(self.damaged(OBJECTS, format!("{object} was removed during the backup"))),
            None => Ok(()),
        }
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
        let Some(sealed) = sealed(&bytes).filter(|_| Digest::of(&bytes) == digest) else {
            return Err(self.damaged(&name, "its digest does not match its name"));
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
    pub(super) fn manifest(&self, backup: &str, number: usize) -> Result<Option<(Digest, Manifest)>> {
        let name = manifest_name(backup, number);
        let Some((digest, note, manifest)) = self.unchecked(&name)? else { return Ok(None) };
        let signed = self.signer(manifest.cluster)?.verifier().verify(&note);
        signed.map_err(|_| self.damaged(&name, "it was altered, or the key file is that of another cluster"))?;
        if manifest.format != FORMAT {
            return Err(refused(format!(
                "{name} has format {}; use a newer version of portcullis-node",
                manifest.format
            )));
        }
        Ok(Some((digest, manifest)))
    }

    /// The last manifest of a backup. None if it is damaged, or one before it is missing.
    pub(super) fn last_manifest(&self, backup: &str) -> Result<Option<Manifest>> {
        let count = self.list(backup)?.iter().filter(|file| file.ends_with(MANIFEST)).count();
        match self.manifest(backup, count.saturating_sub(1)) {
            Err(error @ BackupError::Io { .. }) => Err(error),
            last => Ok(last.ok().flatten().map(|(_, last)| last)),
        }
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

    /// Records the data directory incarnations (ids and progress counts) that the store's owner knows of. They are
    /// encrypted with a key that root key rotations do not change, because a machine that is rolled back also gets its
    /// old key file again.
    pub(super) fn keep_incarnation(&self, owner: &str, incarnation: &[u8]) -> Result<()> {
        let lasting = Self { vault: self.vault.clone(), ring: Arc::new(self.ring.for_ledger()) };
        let (_, bytes) = lasting.encrypt(&[owner.as_bytes(), incarnation].concat())?;
        self.write(INCARNATION, &bytes).map(drop)
    }

    /// Reads the incarnation record. Ignores one that is damaged, forged or from another owner.
    pub(super) fn incarnation(&self, owner: &str) -> Result<Option<Vec<u8>>> {
        let plain =
            self.read(INCARNATION)?.and_then(|bytes| self.ring.for_ledger().open(Scope::Backup, &sealed(&bytes)?).ok());
        Ok(plain.and_then(|plain| Some(plain.strip_prefix(owner.as_bytes())?.to_vec())))
    }

    /// Whether a manifest exists and is unchanged.
    pub(super) fn holds(&self, backup: &str, number: usize, digest: Digest) -> Result<bool> {
        Ok(self.read(&manifest_name(backup, number))?.is_some_and(|bytes| Digest::of(&bytes) == digest))
    }

    /// The folders of all backups, oldest first, including those that were never finished.
    pub(super) fn folders(&self) -> Result<Vec<String>> {
        Ok(self.list("")?.into_iter().filter(|name| number_of(name).is_some()).collect())
    }

    /// The names of the backups that have a manifest, oldest first.
    pub fn backups(&self) -> Result<Vec<String>> {
        let mut names = Vec::new();
        for name in self.folders()? {
            if self.list(&name)?.iter().any(|file| file.ends_with(MANIFEST)) {
                names.push(name);
            }
        }
        Ok(names)
    }

    /// The name of the next backup. Use it only if nothing else is writing to the store.
    #[cfg(feature = "rocksdb")]
    pub(super) fn next(&self) -> Result<String> {
        self.next_after(&AtomicU64::new(0))
    }

    /// An unused name for a backup. Concurrent writers share `last_number`, the highest backup number allocated so far.
    pub(super) fn next_after(&self, last_number: &AtomicU64) -> Result<String> {
        let stored = self.folders()?.iter().filter_map(|name| number_of(name)).max();
        last_number.fetch_max(stored.unwrap_or(0), Ordering::SeqCst);
        Ok(format!("{BACKUP}{:08}", last_number.fetch_add(1, Ordering::SeqCst) + 1))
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
