//! `audit prove`: writes one event and its inclusion proof as files that verify without a cluster or an export.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::files::write_atomically;
use cli_base::system::SystemClock;
use client::v1;
use model::access::function::Function;
use model::audit::checkpoint::Checkpoint;
use model::audit::leaf::receipt_of;
use model::audit::merkle::{Hash, check_inclusion, inclusion_proof, leaf_hash};
use model::audit::note::Note;
use model::audit::proof::Proof;
use model::audit::trust::{Trust, TrustError};
use model::base::time::Clock;
use serde::Serialize;
use verify::chain::{RawLeaf, check_leaf};
use verify::{directory, hash};

use super::trust::chosen_policy;
use crate::context::Globals;

/// The longest wait for cosignatures.
const COSIGNATURE_TIMEOUT: Duration = Duration::from_secs(20);
/// The polling interval is long because each attempt is audited.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Flags of `audit prove`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// The audit group; needed for an index where the cluster has several.
    #[arg(long, conflicts_with = "dir")]
    group: Option<model::base::ids::GroupId>,
    /// The receipt that came with an answer.
    #[arg(long, value_name = "RECEIPT", required_unless_present = "index", conflicts_with = "index")]
    receipt: Option<String>,
    /// The event's index in the log.
    #[arg(long, value_name = "N")]
    index: Option<u64>,
    /// Read from this export instead of a cluster.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Output directory; created if missing.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

const HELP: &str = "\
Writes event.cbor (the Merkle tree leaf), event.tlog-proof (its inclusion proof and signed checkpoint, C2SP
tlog-proof) and payload.sealed (the encrypted payload whose digest is in the event). Verification needs only these
files and the public keys of the log and its witnesses:

  portcullis audit verify --proof event.tlog-proof --event event.cbor --policy audit.policy

JSON: {\"index\",\"size\",\"event\",\"proof\",\"payload\"}.";

#[derive(Serialize)]
struct Proven {
    index: u64,
    size: u64,
    event: PathBuf,
    proof: PathBuf,
    payload: PathBuf,
}

/// Writes the files.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let trust = chosen_policy(globals, None)?;
    let (raw, proof) = match &args.dir {
        Some(dir) => offline(dir, &args)?,
        None => online(globals, &args, trust.as_ref()).await?,
    };
    check_leaf(&raw, SystemClock.now()).map_err(|error| CliError::Verification(error.to_string()))?;
    let is_requested_event = match (&args.receipt, args.index) {
        (Some(receipt), _) => {
            hash(receipt).is_some_and(|it| [receipt_of(&raw.leaf), leaf_hash(&raw.leaf)].contains(&it))
        }
        (None, index) => index == Some(raw.index),
    };
    // A position in the tree counts the events of one year; an index counts those of all years.
    if !is_requested_event || proof.index > raw.index {
        return Err(CliError::Verification("the log returned a different event from the one requested".into()));
    }
    // Verify the proof as its recipient will. Without a trust policy, only inclusion can be checked.
    let size = match trust {
        Some(trust) => {
            let trusted = proof.verify(&raw.leaf, &trust);
            trusted.map_err(|error| CliError::Verification(error.to_string()))?.checkpoint.size
        }
        None => {
            let wrong = |error: &dyn std::fmt::Display| CliError::Verification(error.to_string());
            let stated = Checkpoint::parse(&proof.checkpoint.text).map_err(|error| wrong(&error))?;
            check_inclusion(leaf_hash(&raw.leaf), proof.index, stated.size, &proof.path, stated.root)
                .map_err(|error| wrong(&error))?;
            stated.size
        }
    };
    std::fs::create_dir_all(&args.out).map_err(|error| CliError::path(&args.out, error))?;
    let proven = Proven {
        index: raw.index,
        size,
        event: args.out.join("event.cbor"),
        proof: args.out.join("event.tlog-proof"),
        payload: args.out.join("payload.sealed"),
    };
    write_atomically(&proven.event, &raw.leaf)?;
    write_atomically(&proven.payload, &raw.payload)?;
    write_atomically(&proven.proof, proof.to_string().as_bytes())?;
    globals.output.show(&proven, |proven| {
        format!(
            "event {} in a year of {} leaves: {}, {} and {}",
            proven.index,
            proven.size,
            proven.event.display(),
            proven.proof.display(),
            proven.payload.display()
        )
    })
}

/// A new event is signed before it is cosigned, so this waits for the cosignatures that the policy needs.
async fn online(globals: &Globals, args: &Args, trust: Option<&Trust>) -> Result<(RawLeaf, Proof), CliError> {
    let client = globals.client_for(Function::AuditRead)?;
    let message = v1::ProveRequest {
        group: super::group_of_event(&client, args.group, args.index).await?,
        receipt: args.receipt.clone().unwrap_or_default(),
        index: args.index,
    };
    let started = Instant::now();
    loop {
        let (raw, proof) = read_proof(client.prove_event(message.clone()).await?)?;
        let trusted = trust.map(|trust| trust.check(&proof.checkpoint));
        if !matches!(trusted, Some(Err(TrustError::Witnesses { .. }))) || started.elapsed() >= COSIGNATURE_TIMEOUT {
            return Ok((raw, proof));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn read_proof(answer: v1::ProveResponse) -> Result<(RawLeaf, Proof), CliError> {
    let wrong = |reason: &str| CliError::Verification(format!("the node's proof: {reason}"));
    let path = answer.path.into_iter().map(Hash::try_from).collect::<Result<Vec<_>, _>>();
    let path = path.map_err(|_| wrong("contains an invalid SHA-256 hash"))?;
    let checkpoint = Note::parse(answer.checkpoint.as_bytes()).map_err(|error| wrong(&error.to_string()))?;
    let raw = RawLeaf { index: answer.index, leaf: answer.leaf, payload: answer.payload };
    Ok((raw, Proof { index: answer.place, path, checkpoint }))
}

fn offline(dir: &Path, args: &Args) -> Result<(RawLeaf, Proof), CliError> {
    let verified = directory::verify(dir, |_| None)?;
    let size = verified.manifest.size;
    let hashes = directory::leaf_hashes(dir, size)?;
    let leaf_position = match (&args.receipt, args.index) {
        (Some(receipt), _) => {
            let receipt = hash(receipt).ok_or_else(|| CliError::flag("--receipt", "expected 64 hexadecimal digits"))?;
            directory::receipts(dir, &verified.manifest)?
                .iter()
                .position(|it| *it == receipt)
                .map(|leaf_position| leaf_position as u64)
        }
        (None, index) => index.and_then(|index| index.checked_sub(verified.manifest.first)),
    };
    let missing = || CliError::Failed(format!("no such event in the export of {size} leaves"));
    let leaf_position = leaf_position.ok_or_else(missing)?;
    let raw = directory::leaf(dir, &verified.manifest, leaf_position)?.ok_or_else(missing)?;
    let mut nodes = std::collections::BTreeMap::new();
    let mut frontier = model::audit::merkle::Frontier::default();
    for leaf in hashes {
        nodes.extend(frontier.append(leaf));
    }
    let path = inclusion_proof(&|node| nodes.get(&node).copied(), leaf_position, size)
        .map_err(|error| CliError::Verification(error.to_string()))?;
    Ok((raw, Proof { index: leaf_position, path, checkpoint: verified.checkpoint }))
}
