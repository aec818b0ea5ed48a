//! A witness (C2SP tlog-witness). It stores the newest checkpoint of each watched log on disk, and cosigns a new one
//! only if it is proven to extend the stored one. The rules are in `model::audit::witness`. Each year of an audit log
//! is a separate log, but a key that is known for one year is accepted for all, so a new year needs no operator action.

mod serve;

pub use serve::serve;

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use cli_base::error::CliError;
use cli_base::files::write_atomically;
use model::audit::checkpoint::Checkpoint;
use model::audit::note::{Note, Signature, SignatureKind, SignerKey, VerifierKey};
use model::audit::witness::{AddCheckpoint, Refused};
use model::base::ids::to_hex;
use model::base::time::Entropy;
use sha2::{Digest, Sha256};

use crate::signing_key;

/// A witness with its directory.
pub struct Witness {
    dir: PathBuf,
    key: SignerKey,
    logs: BTreeMap<String, VerifierKey>,
    /// The latest checkpoint by origin. The lock is held while a request is decided and written, so that no checkpoint
    /// is replaced by a smaller one.
    latest: Mutex<BTreeMap<String, Checkpoint>>,
    _dir_lock: File,
}

/// Why a witness did not cosign.
#[derive(Debug, thiserror::Error)]
pub enum NotCosigned {
    #[error(transparent)]
    Refused(#[from] Refused),
    /// A checkpoint must be on disk before it is cosigned.
    #[error("the checkpoint cannot be kept: {0}")]
    Disk(String),
}

impl Witness {
    /// Opens a witness; a new directory gets a new key. An unreadable checkpoint is an error, and is never treated as
    /// absent.
    pub fn open(dir: &Path, name: &str, logs: Vec<VerifierKey>, entropy: &dyn Entropy) -> Result<Self, CliError> {
        std::fs::create_dir_all(dir).map_err(|error| CliError::path(dir, error))?;
        let lock = dir.join("lock");
        let dir_lock = File::create(&lock).map_err(|error| CliError::path(&lock, error))?;
        dir_lock.try_lock().map_err(|_| CliError::Failed(format!("{}: another witness runs there", dir.display())))?;
        let key = signing_key::open(&dir.join("key"), name, SignatureKind::Cosignature, entropy)?;
        let mut by_origin = BTreeMap::new();
        for log in logs {
            if log.kind() != SignatureKind::Log {
                return Err(CliError::flag("--log", format!("{log} is the key of a witness")));
            }
            if let Some(other) = by_origin.insert(log.name().to_string(), log) {
                return Err(CliError::flag("--log", format!("{} is given twice", other.name())));
            }
        }
        let latest = Mutex::new(read_latest(dir, &key.verifier())?);
        Ok(Self { dir: dir.to_path_buf(), key, logs: by_origin, latest, _dir_lock: dir_lock })
    }

    /// The signing key of a log, or of one of its years.
    fn log(&self, origin: &str) -> Option<VerifierKey> {
        let by_year = || self.logs.values().find_map(|log| log.for_origin(origin));
        self.logs.get(origin).cloned().or_else(by_year)
    }

    /// The public key that verifies its cosignatures.
    pub fn key(&self) -> VerifierKey {
        self.key.verifier()
    }

    /// Decides one request; what is cosigned is on disk before this returns.
    pub fn add(&self, body: &[u8], now_seconds: u64) -> Result<Signature, NotCosigned> {
        let request = AddCheckpoint::parse(body)?;
        let origin = request.checkpoint()?.origin;
        let log = self.log(&origin).ok_or(Refused::UnknownLog)?;
        let mut latest = self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        let next = request.decide(&log, latest.get(&origin))?;
        let signature = self.key.sign(&request.note.text, now_seconds);
        let cosigned = Note { signatures: vec![signature.clone()], text: request.note.text };
        write_atomically(&self.dir.join(file_of(&origin)), cosigned.to_string().as_bytes())
            .map_err(|error| NotCosigned::Disk(error.to_string()))?;
        latest.insert(origin, next);
        Ok(signature)
    }
}

/// The file name for a log's newest checkpoint. An origin may contain characters that a file name cannot.
fn file_of(origin: &str) -> String {
    format!("{}{CHECKPOINT}", to_hex(&Sha256::digest(origin)))
}

/// The extension of checkpoint files.
const CHECKPOINT: &str = ".checkpoint";

/// Reads the latest checkpoint of each log, by origin.
fn read_latest(dir: &Path, key: &VerifierKey) -> Result<BTreeMap<String, Checkpoint>, CliError> {
    let mut latest = BTreeMap::new();
    for entry in std::fs::read_dir(dir).map_err(|error| CliError::path(dir, error))? {
        let path = entry.map_err(|error| CliError::path(dir, error))?.path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default().to_string();
        if !name.ends_with(CHECKPOINT) {
            continue;
        }
        let damaged = |reason: String| {
            CliError::Failed(format!("{}: {reason}; a witness cannot run without its last checkpoint", path.display()))
        };
        let bytes = cli_base::files::read_up_to(&path, cli_base::files::LEDGER_BYTES_MAX)
            .map_err(|error| CliError::path(&path, error))?;
        let note = Note::parse(&bytes).map_err(|error| damaged(error.to_string()))?;
        key.verify(&note).map_err(|error| damaged(error.to_string()))?;
        let checkpoint = Checkpoint::parse(&note.text).map_err(|error| damaged(error.to_string()))?;
        if file_of(&checkpoint.origin) != name {
            return Err(damaged(format!("it belongs to {}", checkpoint.origin)));
        }
        latest.insert(checkpoint.origin.clone(), checkpoint);
    }
    Ok(latest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cli_base::system::SystemEntropy;
    use model::audit::merkle::{Frontier, consistency_proof, leaf_hash};
    use model::audit::shard::named;

    fn log() -> SignerKey {
        SignerKey::new("log.example", SignatureKind::Log, &[1; 32]).expect("named")
    }

    fn request_body(old: u64, size: u64, fork: u8) -> String {
        request_body_in(2026, old, size, fork)
    }

    fn request_body_in(year: u16, old: u64, size: u64, fork: u8) -> String {
        let (mut frontier, mut nodes) = (Frontier::default(), BTreeMap::new());
        for index in 0..size {
            nodes.extend(frontier.append(leaf_hash(&[index as u8, if index == 2 { fork } else { 0 }])));
        }
        let proof = consistency_proof(&|node| nodes.get(&node).copied(), old, size).expect("proves");
        let origin = named("log.example", year);
        let note = Checkpoint { origin, size, root: frontier.root() }.signed(&log().for_year(year));
        AddCheckpoint { old, proof, note }.to_string()
    }

    fn open(dir: &Path, name: &str) -> Result<Witness, CliError> {
        Witness::open(dir, name, vec![log().verifier()], &SystemEntropy::open().expect("entropy"))
    }

    #[test]
    fn t09_the_next_year_of_a_log_is_watched_automatically_and_each_year_has_one_history() {
        let dir = tempfile::tempdir().expect("directory");
        let witness = open(dir.path(), "w.example").expect("opens");
        assert!(witness.add(request_body(0, 5, 0).as_bytes(), 7).is_ok());
        assert!(witness.add(request_body_in(2027, 0, 3, 0).as_bytes(), 8).is_ok());
        drop(witness);
        let again = open(dir.path(), "w.example").expect("opens");
        let status = |body: String| match again.add(body.as_bytes(), 9) {
            Err(NotCosigned::Refused(refused)) => Some(refused.status()),
            other => other.map(|_| None).expect("stores the checkpoint"),
        };
        assert_eq!(status(request_body_in(2027, 0, 4, 0)), Some(409), "it remembers that year's checkpoint");
        assert_eq!(status(request_body_in(2027, 3, 4, 1)), Some(422));
        assert_eq!(status(request_body_in(2027, 3, 4, 0)), None);
        assert_eq!(status(request_body(5, 6, 0)), None, "each year has its own history");
        let other = SignerKey::new("log.example/2028", SignatureKind::Log, &[2; 32]).expect("named");
        let forged = Checkpoint { origin: "log.example/2028".into(), size: 1, root: [0; 32] }.signed(&other);
        assert_eq!(status(AddCheckpoint { old: 0, proof: Vec::new(), note: forged }.to_string()), Some(403));
    }

    #[test]
    fn t09_t14_checkpoints_survive_a_restart_and_no_fork_or_older_log_is_cosigned() {
        let dir = tempfile::tempdir().expect("directory");
        let witness = open(dir.path(), "w.example").expect("opens");
        let key = witness.key();
        let refused = |witness: &Witness, body: &str| match witness.add(body.as_bytes(), 7) {
            Err(NotCosigned::Refused(refused)) => refused,
            other => panic!("{other:?}"),
        };
        let body = request_body(0, 3, 0);
        let signature = witness.add(body.as_bytes(), 7).expect("cosigns");
        let note = AddCheckpoint::parse(body.as_bytes()).expect("parses").note.with(signature);
        assert_eq!(key.verify(&note), Ok(Some(7)));
        assert!(open(dir.path(), "w.example").is_err(), "only one witness may use a directory");
        drop(witness);
        let again = open(dir.path(), "w.example").expect("opens");
        assert_eq!(again.key(), key);
        assert_eq!(refused(&again, &request_body(0, 2, 0)), Refused::Conflict(3));
        assert_eq!(refused(&again, &request_body(3, 5, 1)).status(), 422);
        assert!(again.add(request_body(3, 5, 0).as_bytes(), 8).is_ok());
        let other =
            Witness::open(dir.path().join("b").as_path(), "w", Vec::new(), &SystemEntropy::open().expect("entropy"));
        assert_eq!(refused(&other.expect("opens"), &request_body(0, 3, 0)), Refused::UnknownLog);
        drop(again);
        assert!(open(dir.path(), "other.example").is_err(), "a key is bound to its name");
        let kept = dir.path().join(file_of("log.example"));
        std::fs::write(&kept, "").expect("writes");
        assert!(open(dir.path(), "w.example").is_err(), "a damaged checkpoint is not treated as absent");
    }
}
