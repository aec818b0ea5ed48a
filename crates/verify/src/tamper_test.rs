//! T09: an attacker who can rewrite every file of an export, including tiles, manifest and digests, is caught by the
//! signatures unless they hold the log's or a witness's key. With the log's key they can forge a well-formed log, which
//! a saved checkpoint then exposes. Each case is checked by our code and by independent crates.

use std::collections::BTreeMap;
use std::path::Path;

use ct_merkle::mem_backed_tree::MemoryBackedTree;
use ct_merkle::{ConsistencyProof, RootHash};
use model::audit::checkpoint::Checkpoint;
use model::audit::leaf::Leaf;
use model::audit::note::{Note, SignatureKind, SignerKey};
use model::audit::tiles;
use model::audit::trust::Trust;
use model::base::time::UnixMillis;
use sha2::{Digest, Sha256};
use signed_note::{StandardVerifier, VerifierList};
use tlog_tiles::{HashReader, check_tree, prove_tree, stored_hashes, tree_hash};

use super::chain::{Chain, RawLeaf, check_leaf};
use super::directory::{self, Writer};
use super::remembered::{self, Seen, compare};
use super::testing::log;

const LEAVES: u64 = 20;
const TRIES: u64 = 1_000;

fn key(seed: u8) -> SignerKey {
    SignerKey::new("log.example", SignatureKind::Log, &[seed; 32]).expect("named")
}

fn signed(leaves: &[RawLeaf], by: &SignerKey) -> Note {
    let mut frontier = model::audit::merkle::Frontier::default();
    leaves.iter().for_each(|raw| drop(frontier.append(model::audit::merkle::leaf_hash(&raw.leaf))));
    Checkpoint { origin: "log.example".into(), size: frontier.size(), root: frontier.root() }.signed(by)
}

/// Exports any leaves as if they were the log.
fn write(dir: &Path, leaves: &[RawLeaf], note: &Note) {
    let mut writer = Writer::create(dir).expect("creates");
    let mut chain = Chain::default();
    for raw in leaves {
        // The attacker ignores the chain's errors.
        let _ = chain.push(raw);
        writer.push(raw).expect("writes");
    }
    writer.finish(("c".into(), "audit-0".into()), &chain, &note.to_string()).expect("finishes");
}

fn our_verifier_accepts(dir: &Path, trust: &Trust) -> bool {
    directory::verify(dir, |_| None).is_ok_and(|verified| trust.check(&verified.checkpoint).is_ok())
}

/// Reads a checkpoint with independent code, if the key signed it.
fn independent_read(note: &[u8], vkey: &str) -> Option<tlog_tiles::Checkpoint> {
    let note = signed_note::Note::from_bytes(note).ok()?;
    let verifier = StandardVerifier::new(vkey).ok()?;
    note.verify(&VerifierList::new(vec![Box::new(verifier)])).ok()?;
    tlog_tiles::Checkpoint::from_bytes(note.text()).ok()
}

/// Whether a leaf contains the SHA-256 digest of a payload.
fn commits_to(leaf: &[u8], payload: &[u8]) -> bool {
    let digest = Sha256::digest(payload);
    leaf.windows(digest.len()).any(|bytes| *bytes == digest[..])
}

/// Verifies the log, its payloads and its checkpoint with independent code only.
fn independent_verify(dir: &Path, vkey: &str) -> Option<()> {
    let read = |path: String| std::fs::read(dir.join(path)).ok();
    let checkpoint = independent_read(&read("checkpoint".into())?, vkey)?;
    let mut tree: MemoryBackedTree<Sha256, Vec<u8>> = MemoryBackedTree::new();
    for bundle in tiles::bundles(checkpoint.size()) {
        let (leaves, payloads) = (read(bundle.path())?, read(format!("payload/{}", bundle.within()))?);
        let (mut leaves, mut payloads) = (&leaves[..], &payloads[..]);
        while let Some((length, more)) = leaves.split_first_chunk::<2>() {
            let (leaf, more_leaves) = more.split_at_checked(usize::from(u16::from_be_bytes(*length)))?;
            let (length, more) = payloads.split_first_chunk::<4>()?;
            let (payload, more_payloads) = more.split_at_checked(u32::from_be_bytes(*length) as usize)?;
            if !commits_to(leaf, payload) {
                return None;
            }
            tree.push(leaf.to_vec());
            (leaves, payloads) = (more_leaves, more_payloads);
        }
    }
    let same = tree.len() == checkpoint.size() && tree.root().as_bytes().as_slice() == checkpoint.hash().0;
    same.then_some(())
}

/// Deterministic random numbers.
struct Rng(u64);

impl Rng {
    fn below(&mut self, n: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % n
    }
}

/// Applies one attack. Each leaves a log that differs from the true one.
fn tamper(rng: &mut Rng, leaves: &mut Vec<RawLeaf>) -> &'static str {
    let size = leaves.len() as u64;
    let at = rng.below(size) as usize;
    match rng.below(6) {
        0 => {
            let byte = rng.below(leaves[at].leaf.len() as u64) as usize;
            leaves[at].leaf[byte] ^= 1 << rng.below(8);
            "a byte of a leaf"
        }
        1 => {
            // Substitutes another user, correctly encoded.
            let mut leaf: Leaf = minicbor::decode(&leaves[at].leaf).expect("a leaf");
            leaf.header.user = "somebody-else".into();
            leaves[at].leaf = minicbor::to_vec(&leaf).expect("encodes");
            "another person"
        }
        2 => {
            leaves.remove(at);
            for (index, raw) in leaves.iter_mut().enumerate().skip(at) {
                let mut leaf: Leaf = minicbor::decode(&raw.leaf).expect("a leaf");
                leaf.index = index as u64;
                (raw.index, raw.leaf) = (index as u64, minicbor::to_vec(&leaf).expect("encodes"));
            }
            "dropped, and the rest renumbered"
        }
        3 => {
            let other = (at + 1 + rng.below(size - 1) as usize) % leaves.len();
            for (here, there) in [(at, other), (other, at)] {
                let mut leaf: Leaf = minicbor::decode(&leaves[here].leaf).expect("a leaf");
                leaf.index = there as u64;
                leaves[here].leaf = minicbor::to_vec(&leaf).expect("encodes");
                leaves[here].index = there as u64;
            }
            leaves.swap(at, other);
            "reordered"
        }
        4 => {
            leaves.truncate(at);
            "truncated"
        }
        _ => {
            let byte = rng.below(leaves[at].payload.len() as u64) as usize;
            leaves[at].payload[byte] ^= 1 << rng.below(8);
            "a byte of a payload"
        }
    }
}

#[test]
fn t09_a_fully_rewritten_export_is_detected_by_our_and_independent_verifiers() {
    // Use tmpfs if there is one: a thousand exports sync eight thousand files.
    let tmpfs = Some(Path::new("/dev/shm")).filter(|tmpfs| tmpfs.is_dir()).map(Path::to_path_buf);
    let temp = tempfile::tempdir_in(tmpfs.unwrap_or_else(std::env::temp_dir)).expect("directory");
    let (log_key, trust) = (key(1), Trust::of_log(key(1).verifier()));
    let vkey = log_key.verifier().to_string();
    let leaves = log(LEAVES);
    let note = signed(&leaves, &log_key);
    let whole = temp.path().join("whole");
    write(&whole, &leaves, &note);
    assert!(our_verifier_accepts(&whole, &trust) && independent_verify(&whole, &vkey).is_some(), "the true log");
    let mut rng = Rng(9);
    let mut found = BTreeMap::new();
    for turn in 0..TRIES {
        let dir = temp.path().join("altered");
        let mut altered = leaves.clone();
        let how = tamper(&mut rng, &mut altered);
        // Either the true checkpoint, which does not fit, or one that fits but that the log did not sign.
        let forged = rng.below(2) == 1;
        let checkpoint = if forged { signed(&altered, &key(2)) } else { note.clone() };
        write(&dir, &altered, &checkpoint);
        assert!(!our_verifier_accepts(&dir, &trust), "try {turn}: {how}, forged {forged}");
        assert!(independent_verify(&dir, &vkey).is_none(), "try {turn}: {how}, forged {forged}, by independent code");
        *found.entry((how, forged)).or_insert(0) += 1;
        std::fs::remove_dir_all(&dir).expect("removes");
    }
    assert_eq!((found.len(), found.values().sum::<u64>()), (12, TRIES), "{found:?}");
}

#[test]
fn t09_an_altered_payload_is_found_by_the_digest_that_its_event_holds() {
    let (leaves, mut rng) = (log(LEAVES), Rng(5));
    for turn in 0..TRIES {
        let at = rng.below(LEAVES) as usize;
        let (raw, mut payload) = (&leaves[at], leaves[at].payload.clone());
        assert!(commits_to(&raw.leaf, &payload), "the original payload");
        let byte = rng.below(payload.len() as u64) as usize;
        match rng.below(4) {
            0 => payload[byte] ^= 1 << rng.below(8),
            1 => payload.truncate(byte),
            2 => payload.push(rng.below(256) as u8),
            _ => payload = leaves[(at + 1 + rng.below(LEAVES - 1) as usize) % leaves.len()].payload.clone(),
        }
        assert!(!commits_to(&raw.leaf, &payload), "try {turn}");
        assert!(check_leaf(&RawLeaf { payload, ..raw.clone() }, UnixMillis(0)).is_err(), "try {turn}, by our code");
    }
}

/// The hashes of a tree, as independent code stores them.
struct Stored(Vec<tlog_tiles::Hash>);

impl HashReader for Stored {
    fn read_hashes(&self, indexes: &[u64]) -> Result<Vec<tlog_tiles::Hash>, tlog_tiles::Error> {
        Ok(indexes.iter().map(|index| self.0[*index as usize]).collect())
    }
}

impl Stored {
    fn of(leaves: &[RawLeaf]) -> Self {
        let mut stored = Self(Vec::new());
        for (at, raw) in (0..).zip(leaves) {
            let hashes = stored_hashes(at, &raw.leaf, &stored).expect("all are there");
            stored.0.extend(hashes);
        }
        stored
    }
}

fn tree_of(leaves: &[RawLeaf]) -> MemoryBackedTree<Sha256, Vec<u8>> {
    let mut tree = MemoryBackedTree::new();
    leaves.iter().for_each(|raw| tree.push(raw.leaf.clone()));
    tree
}

/// Whether a log extends a saved checkpoint, according to two independent crates. None if the key did not sign the log.
fn independent_consistency(
    leaves: &[RawLeaf],
    note: &Note,
    vkey: &str,
    saved_root: &RootHash<Sha256>,
) -> Option<[bool; 2]> {
    let checkpoint = independent_read(note.to_string().as_bytes(), vkey)?;
    let (size, tree, stored) = (checkpoint.size(), tree_of(leaves), Stored::of(leaves));
    let root = tree_hash(size, &stored).ok()?;
    let is_signed = tree.len() == size && root == *checkpoint.hash() && tree.root().as_bytes().as_slice() == root.0;
    let proof = match size.checked_sub(saved_root.num_leaves()) {
        Some(additions) => tree.prove_consistency(usize::try_from(additions).ok()?),
        None => ConsistencyProof::try_from_bytes(Vec::new()).ok()?,
    };
    let old = tlog_tiles::Hash(saved_root.as_bytes().as_slice().try_into().ok()?);
    let proven = prove_tree(size, saved_root.num_leaves(), &stored);
    let proven = proven.and_then(|proof| check_tree(&proof, size, root, saved_root.num_leaves(), old));
    is_signed.then_some([tree.root().verify_consistency(saved_root, &proof).is_ok(), proven.is_ok()])
}

/// Renumbers and retimes events as the log would, leaving no trace of removed ones.
fn renumber(leaves: &mut [RawLeaf]) {
    for (at, raw) in (0..).zip(leaves) {
        let mut leaf = Leaf::read(&raw.leaf).expect("a leaf");
        (leaf.index, leaf.recorded_ms, leaf.port_sequence) = (at, 2_000 + at, Some(at + 1));
        (raw.index, raw.leaf) = (at, minicbor::to_vec(&leaf).expect("encodes"));
    }
}

/// A log that conflicts with the leaves seen: an older state, or one with a different prefix.
fn fork(rng: &mut Rng, leaves: &mut Vec<RawLeaf>, seen: u64) -> &'static str {
    let change_user = |raw: &mut RawLeaf| {
        let mut leaf = Leaf::read(&raw.leaf).expect("a leaf");
        leaf.header.user = "somebody-else".into();
        raw.leaf = minicbor::to_vec(&leaf).expect("encodes");
    };
    let at = rng.below(seen) as usize;
    let how = match rng.below(5) {
        0 => {
            leaves.truncate(at.max(1));
            return "an old state";
        }
        1 => {
            leaves[at..].iter_mut().for_each(change_user);
            "an old state with a different continuation"
        }
        2 => {
            change_user(&mut leaves[at]);
            "altered"
        }
        3 => {
            leaves.remove(at);
            "dropped"
        }
        _ => {
            let other = (at + 1 + rng.below(LEAVES - 1) as usize) % leaves.len();
            leaves.swap(at, other);
            "reordered"
        }
    };
    // At least as long as the log that was seen.
    leaves.truncate((seen + rng.below(leaves.len() as u64 - seen + 1)) as usize);
    how
}

#[test]
fn t09_a_signed_fork_or_rollback_is_detected_with_a_saved_checkpoint() {
    let (log_key, trust) = (key(1), Trust::of_log(key(1).verifier()));
    let vkey = log_key.verifier().to_string();
    let leaves = log(LEAVES);
    let note = signed(&leaves, &log_key);
    let read = |leaves: &[RawLeaf], seen: u64| {
        let mut chain = Chain::watching(Some(seen));
        leaves.iter().for_each(|raw| chain.push(raw).expect("the log is well formed"));
        chain
    };
    let (mut rng, mut found) = (Rng(3), BTreeMap::new());
    for turn in 0..TRIES {
        let size = 2 + rng.below(LEAVES - 2);
        let saved_root = tree_of(&leaves[..size as usize]).root();
        let seen = remembered::Checkpoint { size, root: read(&leaves[..size as usize], size).root() };
        assert_eq!(compare(&read(&leaves, size), Some(seen)).ok(), Some(Seen::Before(seen)), "the true log");
        assert_eq!(
            independent_consistency(&leaves, &note, &vkey, &saved_root),
            Some([true; 2]),
            "the true log, by independent code"
        );

        let mut other = leaves.clone();
        let how = fork(&mut rng, &mut other, size);
        renumber(&mut other);
        let note = signed(&other, &log_key);
        assert!(trust.check(&note).is_ok(), "it has the log's own signature");
        let ours = compare(&read(&other, size), Some(seen)).ok();
        assert_eq!(ours, (how == "an old state").then_some(Seen::Later(seen)), "try {turn}: {how}");
        assert_eq!(
            independent_consistency(&other, &note, &vkey, &saved_root),
            Some([false; 2]),
            "try {turn}: {how}, by independent code"
        );
        *found.entry(how).or_insert(0) += 1;
    }
    assert_eq!((found.len(), found.values().sum::<u64>()), (5, TRIES), "{found:?}");
}
