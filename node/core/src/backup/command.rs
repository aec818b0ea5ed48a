//! The offline commands `portcullis-node backup` and `portcullis-node restore`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Parser;
use model::audit::groups::FIRST;
use model::audit::note::Note;
use model::base::ids::{Epoch, GroupId, NodeId};
use model::base::limits::CLOCK_AHEAD_MAX_MS;
use model::base::time::{Clock, UnixMillis};
use model::cluster::backup::sharded::{Assignment, PlanText, split_file};
use model::cluster::backup::{FORMAT, Manifest, Plan, Wish};
use model::cluster::placement::Site;
use model::keys::seal::Keyring;
use raft::backup::Replica;
use raft::incarnation::OUTDATED_FILE;
use raft::restore::{RestoreError, Restoring};
use raft::storage::Engine;
use raft::storage::rocks::{Limits, RocksEngine};
use serde_json::json;

use super::audit_archive::{self, ArchiveFlags};
use super::restore::{
    NO_SIGNERS, NodeRestore, can_be_approved, epoch_of, refuse_uncovered, rehearse_with, restore_node,
};
use super::take::Writer;
use super::{Archive, BackupError, Directory, Found, Result, pick, places, refused, sharded};
use crate::runtime::env::{SystemClock, Work};
use crate::runtime::identity::{self, Identity};
use crate::runtime::topology::members_of;
use crate::runtime::vault::as_url;

/// Memory for the stores that are read or created.
const MEMORY_MIB: u32 = 256;

/// Plans expire, so that approval of one loss cannot be reused for a later one.
const PLAN_VALID_MS: u64 = 3 * 24 * 3_600_000;

/// Marks a data directory while it is being restored, and holds the new epoch.
const RESTORING_FILE: &str = "RESTORING";

const EXIT_CODES: &str = "Exit codes: 0 done, 1 failed, 2 wrong usage or refused, 3 a backup or a store is damaged.";

const RESTORE: &str = "A restore creates a new cluster with new nodes. Stop the old cluster first; it is not modified.

  portcullis-node restore plan --from /backup/1 --key-file cluster.key --scratch /srv/trial \\
      --members 11=10.0.0.1:7000,12=10.0.0.2:7000,13=10.0.0.3:7000 --reason 'the site is lost' > plan.txt
  portcullis backup approve plan.txt --accept-the-loss      # by two persons, one after the other
  portcullis-node --restore plan.txt --restore-from /backup/1 --node-id 11 --data-dir /srv/node ...   # on each machine

The last command restores the node and starts it. `restore apply` does only the first.";

#[derive(Debug, Parser)]
#[command(name = "portcullis-node", after_help = EXIT_CODES)]
enum Command {
    /// List or verify backups, or back up a stopped node.
    #[command(subcommand, after_help = EXIT_CODES)]
    Backup(Backup),
    /// Restore backups into a new cluster.
    #[command(subcommand, after_help = RESTORE)]
    Restore(Restore),
}

#[derive(Debug, clap::Subcommand)]
enum Backup {
    /// Show which backup covers each group. Reads only manifests, and exits with 2 if a group has no backup.
    ///
    /// Prints JSON: {"backups":[{"place","backup","node","complete","groups","missing"}],
    /// "groups":[{"group","place","backup","index","complete_until"}],"uncovered"}.
    #[command(after_help = EXIT_CODES)]
    List {
        #[command(flatten)]
        from: Sources,
    },
    /// Verify every byte of every backup against the cluster's signatures.
    ///
    /// Prints one JSON line per backup:
    /// {"place","backup","node","salvaged","from","complete_until","complete","missing","bytes","ok","error"}.
    /// With --archive, the last line is {"archive":{"logs","segments","bad","lost"},"ok"}.
    #[command(after_help = EXIT_CODES)]
    Verify {
        #[command(flatten)]
        from: Sources,
        #[command(flatten)]
        audit: ArchiveFlags,
        /// With --archive: an empty directory with enough space for the audit logs; emptied afterwards
        #[arg(long, value_name = "DIR", requires = "archive")]
        scratch: Option<PathBuf>,
    },
    /// Back up a stopped node's data. After a permanent loss of quorum, salvage the surviving nodes and restore from
    /// those backups.
    #[command(after_help = EXIT_CODES)]
    Salvage {
        /// Data directory of the stopped node
        #[arg(long, value_name = "DIR")]
        data_dir: PathBuf,
        /// An empty directory or s3://BUCKET/PREFIX for the backup
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
        /// Skip a damaged group, to be restored from another backup
        #[arg(long, value_name = "GROUP")]
        without: Vec<GroupId>,
        #[command(flatten)]
        key: Key,
    },
}

#[derive(Debug, clap::Subcommand)]
enum Restore {
    /// Test backups with a trial restore and print a plan, including possible data loss, for two people to sign.
    #[command(after_help = RESTORE)]
    Plan {
        #[command(flatten)]
        from: Sources,
        /// Empty directory with enough space for all data; emptied afterwards
        #[arg(long, value_name = "DIR")]
        scratch: PathBuf,
        /// Nodes of the new cluster, as 11=HOST:PORT,12=HOST:PORT; use IDs that the old cluster never used
        #[arg(long, value_parser = members_of)]
        members: BTreeMap<NodeId, String>,
        /// Reason for the restore, recorded in the audit log
        #[arg(long)]
        reason: String,
        /// Roll records back to this time, such as 2027-01-31T12:00:00Z; accounts and the audit log are never rolled
        /// back
        #[arg(long, value_name = "TIME", value_parser = time)]
        until: Option<UnixMillis>,
        /// Roll back only this records group (repeatable)
        #[arg(long, requires = "until")]
        group: Vec<GroupId>,
        /// Ignore everything written after this time, to avoid a damaged backup object
        #[arg(long, value_name = "TIME", value_parser = time)]
        ignore_after: Option<UnixMillis>,
        /// A member's region and zone, as 11=REGION or 11=REGION/ZONE, by which the groups of a sharded backup are
        /// spread (repeatable)
        #[arg(long, value_name = "ID=REGION[/ZONE]", value_parser = site_of)]
        site: Vec<(NodeId, Site)>,
        /// Give every member every group, even if the backup is of a sharded cluster
        #[arg(long, conflicts_with = "site")]
        full_replication: bool,
        #[command(flatten)]
        audit: ArchiveFlags,
    },
    /// Create one node's data directory from a plan. Use the same plan file on every node.
    ///
    /// Prints JSON: {"cluster","epoch","node","log_key"}; give the log key to witnesses and auditors.
    #[command(after_help = RESTORE)]
    Apply {
        /// Plan file, signed by two people
        plan: PathBuf,
        #[command(flatten)]
        from: Sources,
        /// This node's ID in the plan
        #[arg(long)]
        node_id: u64,
        /// An empty directory
        #[arg(long, value_name = "DIR")]
        data_dir: PathBuf,
    },
}

#[derive(Debug, clap::Args)]
struct Key {
    /// File with the cluster's root key
    #[arg(long, value_name = "FILE")]
    key_file: PathBuf,
    /// Socket of the KMS plugin, if a key service protects the root key
    #[arg(long, value_name = "SOCKET")]
    key_service: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
struct Sources {
    /// A node's --backup-dir, a copy, or the parent of several, as a directory or s3://BUCKET/PREFIX (repeatable);
    /// each group is restored from its most complete backup
    #[arg(long, value_name = "DIR", required = true)]
    from: Vec<PathBuf>,
    #[command(flatten)]
    key: Key,
}

fn time(text: &str) -> std::result::Result<UnixMillis, String> {
    UnixMillis::read("time", text).map_err(|error| error.reason)
}

fn site_of(text: &str) -> std::result::Result<(NodeId, Site), String> {
    let parts = text.split_once('=').and_then(|(node, place)| Some((node.parse().ok()?, place)));
    let (node, place) = parts.filter(|(_, place)| !place.is_empty()).ok_or("expected ID=REGION or ID=REGION/ZONE")?;
    let (region, zone) = place.split_once('/').unwrap_or((place, ""));
    Ok((NodeId(node), Site { region: region.into(), zone: zone.into(), port: None }))
}

/// Prints a message for the operator, ignoring a closed stream.
fn tell_operator(text: impl std::fmt::Display) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

fn print(text: impl std::fmt::Display) -> Result<()> {
    io_at(Path::new("standard output"), writeln!(std::io::stdout(), "{text}"))
}

fn io_at<T>(path: &Path, result: std::io::Result<T>) -> Result<T> {
    result.map_err(|source| BackupError::Io { place: path.display().to_string(), source })
}

/// Runs the command and returns its exit code, if the arguments name one.
pub fn asked(arguments: &[String]) -> Option<u8> {
    arguments.get(1).filter(|word| ["backup", "restore"].contains(&word.as_str()))?;
    let command = match Command::try_parse_from(arguments) {
        Ok(command) => command,
        Err(error) => {
            let _ = error.print();
            return Some(u8::try_from(error.exit_code()).unwrap_or(2));
        }
    };
    Some(exit_code_of(run(command)))
}

/// For `portcullis-node --restore`: applies a plan, unless the data directory is already of that plan. Returns the exit
/// code, which is 0 if the node can start.
#[doc(hidden)]
pub fn before_start(
    plan: &Path,
    from: &[PathBuf],
    key_file: &Path,
    key_service: Option<&Path>,
    node_id: u64,
    data_dir: &Path,
) -> u8 {
    let key = Key { key_file: key_file.into(), key_service: key_service.map(Path::to_path_buf) };
    exit_code_of(async {
        if !data_dir.join(identity::FILE).exists() {
            return apply(plan, Sources { from: from.to_vec(), key }, node_id, data_dir.into()).await;
        }
        if Identity::of_directory(data_dir).map_err(refused)?.epoch == epoch_of(&read_note(plan)?.0) {
            return Ok(());
        }
        Err(refused(format!("{} holds a node that this plan did not restore; nothing was changed", data_dir.display())))
    })
}

fn exit_code_of(work: impl Future<Output = Result<()>>) -> u8 {
    let runtime = io_at(Path::new("runtime"), tokio::runtime::Builder::new_current_thread().enable_all().build());
    let Err(error) = runtime.and_then(|runtime| runtime.block_on(work)) else { return 0 };
    tell_operator(format!("error: {error}"));
    match error {
        BackupError::Io { .. } | BackupError::Group(_) => 1,
        BackupError::Refused(_) | BackupError::Restore(RestoreError::Slots(_)) => 2,
        BackupError::Damaged { .. } | BackupError::Storage(_) | BackupError::Restore(_) => 3,
    }
}

async fn run(command: Command) -> Result<()> {
    match command {
        Command::Backup(Backup::List { from }) => {
            let (list, uncovered) = places::coverage(&gather(&from.archives().await?, None)?)?;
            print(list)?;
            refuse_uncovered(&uncovered)
        }
        Command::Backup(Backup::Verify { from, audit, scratch }) => {
            let archives = from.archives().await?;
            let Some(objects) = audit.open(&archives)? else { return verify(&archives) };
            let work_dir = EmptyDir::create(scratch.ok_or_else(|| refused("--archive needs --scratch"))?)?;
            let (verified, found) = (verify(&archives), gather(&archives, None)?);
            let report = audit_archive::check_backups(&objects, work_dir.engine()?, &found).await;
            work_dir.clear()?;
            verified.and(report.and_then(|report| print(report.to_json()).and(report.expect_whole())))
        }
        Command::Backup(Backup::Salvage { data_dir, to, without, key }) => {
            salvage(&data_dir, to, &without, key.ring().await?).await
        }
        Command::Restore(Restore::Plan {
            from,
            scratch,
            members,
            reason,
            until,
            group,
            ignore_after,
            site,
            full_replication,
            audit,
        }) => {
            let sites = BTreeMap::from_iter(site);
            if let Some(node) = sites.keys().find(|node| !members.contains_key(*node)) {
                return Err(refused(format!("--site names node {node}, which is not among the --members")));
            }
            let archives = from.archives().await?;
            let (objects, found) = (audit.open(&archives)?, gather(&archives, ignore_after)?);
            tell_operator("note: purged records stay purged only if a --from has the cluster's newest `ledger` folder");
            let mut wish = Wish { reason, planned: SystemClock.now(), members, turned_back: BTreeMap::new() };
            if let Some(until) = until {
                let all: BTreeSet<GroupId> = pick(&found, &wish)?.into_keys().filter(|it| it.is_records()).collect();
                wish = wish.turning_back(&if group.is_empty() { all } else { group.into_iter().collect() }, until);
            }
            let (picks, work_dir) = (pick(&found, &wish)?, EmptyDir::create(scratch)?);
            let rehearsed =
                rehearse_with(work_dir.engine()?, &picks, &Vec::from_iter(&archives), wish, &print_progress).await;
            let checked = objects.as_ref().zip(rehearsed.as_ref().ok());
            let report = checked.map(|(objects, (restoring, _))| audit_archive::check(objects, restoring));
            let sites = (!full_replication).then_some(&sites);
            let text = rehearsed.and_then(|(restoring, plan)| plan_file(&restoring, plan, sites, &archives));
            work_dir.clear()?;
            print(text?)?;
            report.map_or(Ok(()), |report| report?.expect_readable())
        }
        Command::Restore(Restore::Apply { plan, from, node_id, data_dir }) => {
            apply(&plan, from, node_id, data_dir).await
        }
    }
}

/// The text of a plan after its trial. With `sites`, a sharded backup is restored onto a layout if there are enough
/// members.
fn plan_file(
    restoring: &Restoring,
    plan: Plan,
    sites: Option<&BTreeMap<NodeId, Site>>,
    archives: &[Archive],
) -> Result<String> {
    if !restoring.read(GroupId::Directory, can_be_approved)? {
        return Err(refused(format!("the backup is intact, but {NO_SIGNERS}")));
    }
    if let (Some(before), Some(sites), [archive, ..]) = (sharded::placement_before(restoring)?, sites, archives) {
        if plan.wish.members.len() >= before.placement.voters as usize {
            return sharded::plan_file(restoring, plan, &before, sites, &archive.ring);
        }
        tell_operator(format!(
            "note: the layout needs {} members, so every member gets every group",
            before.placement.voters
        ));
    }
    serde_json::to_string_pretty(&plan).map_err(refused)
}

async fn apply(path: &Path, from: Sources, node_id: u64, data_dir: PathBuf) -> Result<()> {
    let (note, repairs) = read_note(path)?;
    let ((plan, layout), ring) = (plan_in(&note, path)?, from.key.ring().await?);
    let archives = from.archives().await?;
    let ledgers = Vec::from_iter(&archives);
    let (found, (target_dir, _lock)) = (gather(&archives, None)?, EmptyDir::for_restore(data_dir, epoch_of(&note))?);
    let (engine, node) = (target_dir.engine()?, NodeId(node_id));
    let restore = NodeRestore {
        engine,
        node,
        found: &found,
        ledgers: &ledgers,
        ring: &ring,
        note: &note,
        begins: &print_progress,
    };
    let done = match &layout {
        Some(layout) => sharded::restore_node(restore, &plan, layout, &repairs).await,
        None => restore_node(restore).await.map(|(_, epoch)| epoch),
    };
    let epoch = done.or_else(|error| target_dir.clear().and(Err(error)))?;
    target_dir.remove(RESTORING_FILE)?;
    let key = |group| ring.log_key(&epoch.origin(plan.cluster, group)).map(|key| key.verifier().to_string());
    let added = Identity::of_directory(&target_dir.0).map_err(refused)?.groups.into_iter().filter(|it| *it > FIRST);
    let added = added.map(key).collect::<std::result::Result<Vec<_>, _>>().map_err(refused)?;
    let first = key(FIRST).map_err(refused)?;
    print(
        json!({ "cluster": plan.cluster, "epoch": epoch, "node": node_id, "log_key": first, "added_log_keys": added }),
    )
}

fn print_progress(group: GroupId, found: &Found) {
    let bytes: u64 = found.chain.state(group).iter().flat_map(|state| &state.files).map(|file| file.length).sum();
    let (place, logs) = (found.archive.vault.place(), found.chain.parts(group).flat_map(|part| &part.log).count());
    tell_operator(format!(
        "{group}: {} MiB of state and {logs} pieces of log from {place}/{}",
        bytes.div_ceil(1 << 20),
        found.name
    ));
}

impl Key {
    async fn ring(&self) -> Result<Keyring> {
        let roots = channel::root_key::read(&self.key_file, self.key_service.as_deref()).await.map_err(refused)?;
        Ok(Keyring::of(roots))
    }
}

impl Sources {
    async fn archives(&self) -> Result<Vec<Archive>> {
        let ring = Arc::new(self.key.ring().await?);
        let mut stores = Vec::new();
        for place in &self.from {
            let vault = places::open(place)?;
            let folders = io_at(place, places::node_folders(&*vault))?;
            stores.extend(folders.is_empty().then_some(vault));
            for folder in folders {
                stores.push(places::open(&place.join(folder))?);
            }
        }
        Ok(stores.into_iter().map(|vault| Archive { vault, ring: ring.clone() }).collect())
    }
}

/// A directory that was empty, so everything in it is safe to delete.
struct EmptyDir(PathBuf);

impl EmptyDir {
    fn create(path: PathBuf) -> Result<Self> {
        io_at(&path, std::fs::create_dir_all(&path))?;
        let empty_dir = Self(path);
        match empty_dir.entries()?.is_empty() {
            true => Ok(empty_dir),
            false => Err(refused(format!("{} is not empty; nothing was changed", empty_dir.0.display()))),
        }
    }

    /// A data directory that is empty, or that an interrupted restore of the same plan has left. Returns its locked
    /// marker as well.
    fn for_restore(path: PathBuf, epoch: Epoch) -> Result<(Self, File)> {
        let (marker, epoch) = (path.join(RESTORING_FILE), epoch.to_string());
        let is_marked = std::fs::read_to_string(&marker).is_ok_and(|marked| marked == epoch);
        let empty_dir = if is_marked && !path.join(identity::FILE).exists() { Self(path) } else { Self::create(path)? };
        let mut file = io_at(&marker, File::options().create(true).write(true).truncate(false).open(&marker))?;
        file.try_lock().map_err(|error| refused(format!("{} is being restored: {error}", empty_dir.0.display())))?;
        io_at(&marker, file.write_all(epoch.as_bytes()).and_then(|()| file.sync_all()))?;
        empty_dir
            .entries()?
            .iter()
            .filter(|name| *name != RESTORING_FILE)
            .try_for_each(|name| empty_dir.remove(name))?;
        Ok((empty_dir, file))
    }

    fn remove(&self, name: &str) -> Result<()> {
        io_at(&self.0, super::Vault::remove(&Directory(self.0.clone()), name))
    }

    fn entries(&self) -> Result<Vec<String>> {
        let names = io_at(&self.0, super::Vault::list(&Directory(self.0.clone()), ""))?;
        // The root directory of a file system contains `lost+found`.
        Ok(names.into_iter().filter(|name| name != "lost+found").collect())
    }

    fn engine(&self) -> Result<Arc<dyn Engine>> {
        Ok(Arc::new(RocksEngine::new(&self.0, Limits::of(MEMORY_MIB))?))
    }

    fn clear(&self) -> Result<()> {
        self.entries()?.iter().try_for_each(|name| self.remove(name))
    }
}

/// The note in a plan file, and the line after it with a sharded plan's encrypted repairs.
fn read_note(path: &Path) -> Result<(Note, String)> {
    let text = io_at(path, std::fs::read_to_string(path))?;
    let (note, repairs) = split_file(&text);
    Ok((Note::signed_or_not(note.to_string()).map_err(refused)?, repairs.to_string()))
}

/// The plan in a note, unless it has expired.
fn plan_in(note: &Note, path: &Path) -> Result<(Plan, Option<Assignment>)> {
    let (plan, layout) = serde_json::from_str::<PlanText>(&note.text)
        .map_err(|error| refused(format!("{} is not a restore plan: {error}", path.display())))?
        .into_parts();
    // The audit log's time continues from the plan's, and can never go back.
    if plan.wish.planned > SystemClock.now().after(CLOCK_AHEAD_MAX_MS) {
        return Err(refused(format!(
            "the plan is dated {}, which is in the future; check this machine's clock",
            plan.wish.planned
        )));
    }
    if SystemClock.now().since(plan.wish.planned) > PLAN_VALID_MS {
        return Err(refused(format!(
            "the plan is dated {} and expired after three days: create a new one",
            plan.wish.planned
        )));
    }
    Ok((plan, layout))
}

/// The intact part of every backup, ignoring what was written after a time.
fn gather(archives: &[Archive], ignore_after: Option<UnixMillis>) -> Result<Vec<Found>> {
    let mut all = Vec::new();
    for archive in archives {
        for name in archive.backups()? {
            let (found, fault) = archive.find(&name)?;
            // A store outage must not be mistaken for the end of a backup.
            let fault = match fault {
                Some(error @ BackupError::Io { .. }) if as_url(Path::new(&archive.vault.place())).is_some() => {
                    return Err(error);
                }
                fault => fault,
            };
            fault
                .iter()
                .for_each(|fault| tell_operator(format!("warning: {fault}; ignoring it and everything after it")));
            all.extend(found);
        }
    }
    for Found { chain, .. } in &mut all {
        let is_late = |(_, manifest): &(_, Manifest)| ignore_after.is_some_and(|after| manifest.time > after);
        chain.0.truncate(chain.0.iter().position(is_late).unwrap_or(usize::MAX));
    }
    all.retain(|found| found.chain.last().is_some());
    Ok(all)
}

fn verify(archives: &[Archive]) -> Result<()> {
    let mut first_fault = None;
    for archive in archives {
        let (place, names) = (archive.vault.place(), archive.backups()?);
        if names.is_empty() {
            return Err(refused(format!("{place} holds no backup")));
        }
        for name in names {
            let (found, fault) = archive.find(&name)?;
            let bytes = fault.map_or_else(|| found.as_ref().map_or(Ok(0), Found::verify), Err);
            let manifests = found.as_ref().map_or(&[][..], |found| &found.chain.0);
            let (first, last) = (manifests.first().map(|(_, it)| it), manifests.last().map(|(_, it)| it));
            print(json!({
                "place": place,
                "backup": name,
                "node": first.map(|first| first.node),
                "salvaged": first.map(|first| first.salvaged),
                "from": first.map(|first| first.time.rfc3339()),
                "complete_until": last.map(|last| last.time.rfc3339()),
                "complete": last.map(|last| last.behind.is_empty()),
                "missing": last.map(|last| Vec::from_iter(last.missing())),
                "bytes": bytes.as_ref().ok(),
                "ok": bytes.is_ok(),
                "error": bytes.as_ref().err().map(ToString::to_string),
            }))?;
            first_fault = first_fault.or(bytes.err());
        }
        first_fault = first_fault.or(archive.read_ledger(&mut |_| Ok(())).err());
    }
    first_fault.map_or(Ok(()), Err)
}

async fn salvage(data_dir: &Path, to: PathBuf, without: &[GroupId], mut ring: Keyring) -> Result<()> {
    let identity = Identity::of_directory(data_dir).map_err(refused)?;
    let engine: Arc<dyn Engine> = Arc::new(RocksEngine::new(data_dir, Limits::of(MEMORY_MIB))?.accepting_loss());
    identity.expect_key(&*engine, ring.check()).map_err(refused)?;
    // The key file may lack the older keys.
    ring.put_in_force(ring.root_marks().last().map_or(0, |newest| newest.id));
    // This fails if a running node holds the lock.
    let log = engine.log()?;
    if let Some(reason) = engine.read_file(OUTDATED_FILE)? {
        tell_operator(format!(
            "warning: this directory is marked as outdated ({}). If all of it is an older copy, it lacks lookouts: \
             restore from it only if no backup and no other node is newer",
            String::from_utf8_lossy(&reason).escape_debug()
        ));
    }
    let archive = Archive { vault: places::open(&to)?, ring: Arc::new(ring) };
    if as_url(&to).is_none() {
        EmptyDir::create(to)?;
    } else if !archive.list("")?.is_empty() {
        return Err(refused(format!("{} is not empty; nothing was changed", to.display())));
    }
    let mut behind = Vec::new();
    let writer = Writer { name: archive.next()?, archive, work: Work::Threads, on_progress: &|_| {} };
    let (mut left, mut groups) = (BTreeSet::from_iter(identity.groups.iter().copied()), BTreeMap::new());
    while let Some(group) = left.pop_first() {
        if without.contains(&group) {
            behind.push(group);
            continue;
        }
        let replica = Replica::stopped(&engine, log.clone(), group)?;
        if group == GroupId::Directory {
            left.extend(replica.read(|state| state.added())?.into_keys());
            left = &left - &replica.read(super::shards::exempt)?;
        }
        // Mirrors are not opened here, and a replica that has moved away is empty.
        let Some(part) = writer.all_of(&replica).await? else {
            tell_operator(format!("{group}: this node has no replica"));
            behind.push(group);
            continue;
        };
        tell_operator(format!("{group}: up to entry {} of term {}", part.end.index, part.end.term));
        writer.archive.extend_ledger(identity.cluster, &replica)?;
        groups.insert(group, part);
    }
    if groups.is_empty() {
        return Err(refused(format!("{} holds no replica; mirrors cannot be backed up", data_dir.display())));
    }
    let Identity { cluster, epoch, node, .. } = identity;
    let (time, root_key) = (SystemClock.now(), writer.archive.ring.in_force());
    let manifest = Manifest {
        format: FORMAT,
        cluster,
        epoch,
        node,
        previous: None,
        time,
        salvaged: true,
        root_key,
        groups,
        behind,
    };
    writer.archive.seal(&writer.name, 0, &manifest)?;
    verify(&[writer.archive])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_an_interrupted_restore_of_the_same_plan_has_left_is_cleared() {
        let dir = tempfile::tempdir().expect("a directory");
        let begin = |epoch: u8| EmptyDir::for_restore(dir.path().into(), Epoch([epoch; 16]));
        let (running, partial) = (begin(1).expect("is empty"), dir.path().join("groups"));
        std::fs::create_dir(&partial).expect("creates");
        assert!(begin(1).is_err() && partial.exists(), "the first restore still runs");
        drop(running);
        assert!(begin(2).is_err() && partial.exists(), "the directory belongs to another plan");
        assert!(begin(1).is_ok() && !partial.exists());
        std::fs::write(dir.path().join(identity::FILE), "").expect("writes");
        assert!(begin(1).is_err(), "the restore was complete");
    }
}
