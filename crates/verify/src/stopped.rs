//! Verifies the log in the data directory of a stopped node, or in a copy. The node binary reads the files, and its
//! output is trusted only as far as it verifies.

use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};

use cli_base::error::CliError;
use cli_base::system::{SystemClock, node_program};
use model::audit::checkpoint::Checkpoint;
use model::audit::note::Note;
use model::audit::shard::named;
use model::base::ids::from_hex;
use model::base::limits::MESSAGE_BYTES_MAX;
use model::base::time::Clock;
use serde::Deserialize;

use super::chain::{Chain, RawLeaf};

/// A verified log.
#[derive(Debug)]
pub struct Stopped {
    pub cluster: String,
    /// The audit group and year, as in the log's origin.
    pub group: String,
    pub chain: Chain,
    /// The newest checkpoints of that year that the directory holds, the cosigned one first.
    pub checkpoints: Vec<Note>,
}

#[derive(Deserialize)]
struct Head {
    cluster: String,
    group: String,
    year: u16,
    first: u64,
    size: u64,
    latest: Option<String>,
    witnessed: Option<String>,
}

#[derive(Deserialize)]
struct Line {
    index: u64,
    leaf: String,
    payload: String,
}

/// Verifies one year (the newest by default), and passes each event to `each`.
pub fn verify(
    dir: &Path,
    (group, year): (&str, Option<u16>),
    watch: impl FnOnce(&str, &str) -> Option<u64>,
    each: impl FnMut(&RawLeaf),
) -> Result<Stopped, CliError> {
    let program = node_program()?;
    let mut command = Command::new(&program);
    command.args(["inspect", "--group", group, "--data-dir"]).arg(dir);
    command.args(year.map(|year| format!("--year={year}")));
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| CliError::path(&program, error))?;
    let (Some(out), Some(mut err)) = (child.stdout.take(), child.stderr.take()) else {
        return Err(CliError::Failed("cannot read the output of portcullis-node".to_string()));
    };
    let read = read_log(BufReader::new(out), watch, each);
    let mut stderr = String::new();
    // The output is short: the node exits at its first error.
    let _ = err.by_ref().take(64 * 1024).read_to_string(&mut stderr);
    let status = child.wait().map_err(|error| CliError::path(&program, error))?;
    match (status.code(), read) {
        (Some(0), read) => read,
        (Some(DAMAGED), _) => Err(CliError::Verification(stderr.trim().to_string())),
        (_, _) => Err(CliError::Failed(stderr.trim().to_string())),
    }
}

/// The node's exit code for damaged data.
const DAMAGED: i32 = 3;

fn read_log(
    mut out: impl BufRead,
    watch: impl FnOnce(&str, &str) -> Option<u64>,
    mut each: impl FnMut(&RawLeaf),
) -> Result<Stopped, CliError> {
    let wrong = |reason: String| CliError::Verification(reason);
    let mut line = Vec::new();
    let mut next = |line: &mut Vec<u8>| {
        line.clear();
        let length = out.by_ref().take(4 * MESSAGE_BYTES_MAX as u64).read_until(b'\n', line);
        length.map_err(|error| CliError::io("portcullis-node", error))
    };
    next(&mut line)?;
    let head: Head = serde_json::from_slice(&line).map_err(|error| wrong(format!("the directory's log: {error}")))?;
    let group = named(&head.group, head.year);
    let notes = [head.witnessed, head.latest].into_iter().flatten().map(|text| Note::parse(text.as_bytes()));
    let checkpoints = notes.collect::<Result<Vec<_>, _>>().map_err(|error| wrong(error.to_string()))?;
    let signed = checkpoints.iter().filter_map(|note| Checkpoint::parse(&note.text).ok()).map(|stated| stated.size);
    let mut chain = Chain::watching(watch(&head.cluster, &group).into_iter().chain(signed)).read_at(SystemClock.now());
    while next(&mut line)? > 0 {
        let Line { index, leaf, payload } =
            serde_json::from_slice(&line).map_err(|error| wrong(format!("event {}: {error}", chain.size())))?;
        let (Some(leaf), Some(payload)) = (from_hex(&leaf), from_hex(&payload)) else {
            return Err(wrong(format!("event {index} is not in hexadecimal")));
        };
        let raw = RawLeaf { index, leaf, payload };
        chain.push(&raw).map_err(|error| wrong(format!("event {index} failed verification: {error}")))?;
        each(&raw);
    }
    if chain.size() != head.size {
        return Err(wrong(format!("found {} events, expected {}", chain.size(), head.size)));
    }
    if !chain.is_of(head.year, head.first) {
        return Err(wrong(format!(
            "the events do not belong to {}, which begins with event {}",
            head.year, head.first
        )));
    }
    Ok(Stopped { cluster: head.cluster, group, chain, checkpoints })
}
