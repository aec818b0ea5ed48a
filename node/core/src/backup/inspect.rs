//! `portcullis-node inspect`: shows the data directory of a stopped node, or a copy of it. It needs no key, since
//! payloads stay encrypted.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Parser;
use model::base::codec;
use model::base::ids::{GroupId, to_hex};
use raft::machine::{State, intact};
use raft::storage::StorageError;
use raft::storage::rocks::{StoppedState, check_logs, lock_file};
use rustix::process::{FlockType, Pid, fcntl_getlk};
use serde_json::json;

use crate::runtime::identity::{Identity, IdentityError};

/// Leaves that are read at a time.
const PAGE: usize = 512;

/// Show what a node's directory holds, without a cluster.
///
/// Prints one year of an audit group's log as JSON lines: first {"cluster","node","group","year","first","size",
/// "latest","witnessed","split_at"}, then {"index","leaf","payload"} for each event, with bytes in hexadecimal.
/// `portcullis audit verify --node-dir DIR` reads this.
#[derive(Debug, Parser)]
#[command(name = "portcullis-node inspect")]
struct Arguments {
    /// Data directory of a stopped node, or a copy
    #[arg(long)]
    data_dir: PathBuf,
    /// The audit group
    #[arg(long, default_value = "audit-0")]
    group: GroupId,
    /// The year [default: the newest]
    #[arg(long)]
    year: Option<u16>,
    /// Check every row of every store instead, and print {"node","cluster","in_use_by","damage":{STORE:WHY}}; used by
    /// `portcullis doctor --data-dir DIR`
    #[arg(long, conflicts_with_all = ["group", "year"])]
    check: bool,
}

#[derive(Debug, thiserror::Error)]
enum InspectError {
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("{0} keeps no audit log; use audit-0")]
    NoLog(GroupId),
    #[error("this node only mirrors {0}; use the directory of a node that has a replica")]
    Mirrored(GroupId),
    #[error("{0} is archived; export or verify it through a running node")]
    Archived(u16),
    #[error("the log has no events of {0}")]
    NoYear(u16),
    #[error("event {0} is missing: an event after it is there")]
    Missing(u64),
    #[error("event {index} does not encode: {reason}")]
    Payload { index: u64, reason: String },
    #[error("standard output: {0}")]
    Output(#[from] std::io::Error),
}

impl InspectError {
    /// 1: the output cannot be written. 2: the requested log or year is not in this directory. 3: data is damaged or
    /// missing. 4: it is not a node's directory.
    fn exit_code(&self) -> u8 {
        match self {
            Self::Storage(_) | Self::Missing(_) | Self::Payload { .. } => 3,
            Self::Identity(_) => 4,
            Self::NoLog(_) | Self::Mirrored(_) | Self::NoYear(_) | Self::Archived(_) => 2,
            Self::Output(_) => 1,
        }
    }
}

/// Runs the command and returns its exit code, if the arguments name it.
pub fn asked(arguments: &[String]) -> Option<u8> {
    if arguments.get(1).map(String::as_str) != Some("inspect") {
        return None;
    }
    let parsed = match Arguments::try_parse_from(&arguments[1..]) {
        Ok(parsed) => parsed,
        Err(error) => {
            // The stream may be closed.
            let _ = error.print();
            return Some(u8::try_from(error.exit_code()).unwrap_or(2));
        }
    };
    Some(match if parsed.check { check(&parsed.data_dir) } else { run(&parsed) } {
        Ok(()) => 0,
        // The reader has closed the pipe.
        Err(InspectError::Output(error)) if error.kind() == std::io::ErrorKind::BrokenPipe => 0,
        Err(error) => {
            let _ = writeln!(std::io::stderr(), "error: {}: {error}", parsed.data_dir.display());
            error.exit_code()
        }
    })
}

fn check(dir: &Path) -> Result<(), InspectError> {
    let Identity { node, cluster, groups, .. } = Identity::of_directory(dir)?;
    let lock =
        File::open(lock_file(dir)).ok().and_then(|file| fcntl_getlk(file, &FlockType::WriteLock.into()).ok().flatten());
    // A process in another container has no pid here.
    let in_use_by = lock.map(|lock| Pid::as_raw(lock.pid));
    let (mut left, mut damage) = (BTreeSet::from_iter(groups), BTreeMap::new());
    if in_use_by.is_none() {
        damage.extend(check_logs(dir).err().map(|error| ("the log".to_string(), error.to_string())));
        while let Some(group) = left.pop_first() {
            let replica = (group.to_string(), StoppedState::open(dir, group));
            let mirror =
                StoppedState::open_mirror(dir, group).transpose().map(|it| (format!("the mirror of {group}"), it));
            for (name, store) in [replica].into_iter().chain(mirror) {
                let listed = |state: State<'_>| Ok::<_, StorageError>((state.added()?, state.removed_groups()?));
                match store.and_then(|store| intact(State(&store)).and(listed(State(&store)))) {
                    Ok((added, removed)) => {
                        left.extend(added.into_keys());
                        left.retain(|group| !removed.contains(group));
                    }
                    Err(error) => drop(damage.insert(name, error.to_string())),
                }
            }
        }
    }
    Ok(writeln!(
        std::io::stdout(),
        "{}",
        json!({ "node": node, "cluster": cluster, "in_use_by": in_use_by, "damage": damage })
    )?)
}

fn run(arguments: &Arguments) -> Result<(), InspectError> {
    let group = arguments.group;
    if !matches!(group, GroupId::Audit(_)) {
        return Err(InspectError::NoLog(group));
    }
    let identity = Identity::of_directory(&arguments.data_dir)?;
    let store = StoppedState::open(&arguments.data_dir, group)?;
    let state = State(&store);
    // A replica that has moved away is empty or outdated, and would be mistaken for a shorter log.
    if let Some(mirror) = StoppedState::open_mirror(&arguments.data_dir, group)?
        && State(&mirror).position()?.index() > state.position()?.index()
    {
        return Err(InspectError::Mirrored(group));
    }
    let shards = state.shards()?;
    let shard = match arguments.year {
        Some(year) => shards.of_year(year).ok_or(InspectError::NoYear(year))?,
        None => shards.newest(),
    };
    if shard.first < state.archive()?.end() {
        return Err(InspectError::Archived(shard.year));
    }
    let (end, published) = (shards.end(shard), state.published_of(shard.year)?);
    let note = |noted: Option<model::audit::published::Noted>| noted.map(|noted| noted.note);
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    let head = json!({
        "cluster": identity.cluster.to_string(),
        "node": identity.node.0,
        "group": group.to_string(),
        "year": shard.year,
        "first": shard.first,
        "size": end - shard.first,
        "latest": note(published.latest),
        "witnessed": note(published.witnessed),
        "split_at": published.split_at,
    });
    writeln!(out, "{head}")?;
    let mut next = shard.first;
    loop {
        let page = state.leaves(next, PAGE)?;
        for (index, leaf) in page.rows.into_iter().take_while(|(index, _)| *index < end) {
            if index != next {
                return Err(InspectError::Missing(next));
            }
            next += 1;
            let payload = leaf.payload.as_ref().map(codec::encode).transpose();
            let payload = payload.map_err(|error| InspectError::Payload { index, reason: error.to_string() })?;
            let payload = to_hex(&payload.unwrap_or_default());
            writeln!(out, "{}", json!({ "index": index, "leaf": to_hex(&leaf.bytes), "payload": payload }))?;
        }
        if !page.cut || next == end {
            break;
        }
    }
    out.flush()?;
    Ok(())
}
