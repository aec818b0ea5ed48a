//! `audit verify`: verifies a year of the log. Online, the replicas are compared with each other and with the saved
//! checkpoint; offline, an export is checked against its manifest.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, v1};
use model::access::function::Function;
use model::audit::groups::FIRST;
use model::audit::leaf::{Leaf, receipt_of};
use model::audit::note::Note;
use model::audit::proof::Proof;
use model::audit::shard::{YearEnd, named};
use model::audit::trust::{Believed, Trust};
use model::base::ids::GroupId;
use model::base::limits::AUDIT_GROUPS_MAX;
use model::base::time::UnixMillis;
use serde::Serialize;
use verify::chain::{Chain, Summary};
use verify::receipts::ReceiptCheck;
use verify::remembered::{Checkpoint, SavedCheckpoints, Seen, beside, compare};
use verify::{directory, evidence, hex, policy, stopped};

use super::replicas::{Replica, Replicas, checkpoint};
use super::trust::chosen_policy;
use super::{YearLog, groups, only};
use crate::context::Globals;

/// Flags of `audit verify`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// Verify only this audit group [default: all].
    #[arg(long, conflicts_with = "dir")]
    pub group: Option<GroupId>,
    /// Year to verify; each year is a separate log [default: newest].
    #[arg(long, conflicts_with_all = ["dir", "proof"])]
    pub year: Option<u16>,
    /// Verify this export, or these events of `audit search --out`, offline, without a cluster.
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Verify the log in a stopped node's directory, or in a copy of it.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["dir", "proof"])]
    pub node_dir: Option<PathBuf>,
    /// Check the proof of one event, without cluster or export.
    #[arg(long, value_name = "FILE", requires = "event", conflicts_with_all = ["dir", "group"])]
    pub proof: Option<PathBuf>,
    /// The event that the proof covers.
    #[arg(long, value_name = "FILE", requires = "proof")]
    pub event: Option<PathBuf>,
    /// Verify response receipts instead: those in FILE, or by default those stored beside the context file.
    #[arg(long, value_name = "FILE", conflicts_with = "proof")]
    pub receipts: Option<Option<PathBuf>>,
    /// Trust policy: the log's key and the required witnesses (C2SP tlog-policy) [default: from the context].
    #[arg(long, value_name = "FILE")]
    pub policy: Option<PathBuf>,
    /// File of saved checkpoints [default: FILE.checkpoints beside the context file].
    #[arg(long, value_name = "FILE")]
    pub state: Option<PathBuf>,
    /// A signed checkpoint that the log must extend. A shorter log fails verification.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["state", "proof", "receipts"])]
    pub since_checkpoint: Option<PathBuf>,
}

/// The longest wait for a first signed and cosigned checkpoint.
const SIGNATURE_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

const HELP: &str = "\
Reads every stored leaf from every replica and endpoint, recomputes its hash, its payload's digest and the tree, and
compares the roots of the replicas. An endpoint that does not answer is reported, but is not a failure if another verifies.
The checkpoint is saved, and the next run proves that the log extends it, so was neither altered nor truncated
in between. Keep the file of checkpoints where the cluster's operators cannot write.

Each audit group has its own log and is reported separately (one line each in JSON). Each year is also a separate log,
whose first event records how the previous year ended. The previous year's saved checkpoint is proven against that end,
so verification continues across years; --year rereads another year.

With a policy, the newest checkpoint must be signed by the log, cosigned by the required witnesses and consistent with
the log that was read, which proves that nobody was shown a different log. Without one, signatures are not checked, and
the output says so.

A response whose append was retried appears twice and is counted (\"repeated\"); two different responses to one request
are a failure. So is a missing payload, unless its 25-year retention has ended; those are counted (\"payloads_destroyed\").

--receipts checks only that each response has its event: online with proofs under each year's newest checkpoint, with
--dir or --node-dir among that year's leaves. Receipts of all identities are stored in FILE.receipts beside the context
file; give it to a user who may read the log. If an event is missing, the exit code is 1.

JSON: {\"ok\",\"group\",\"size\",\"root\",\"follows\":{\"year\",\"size\",\"root\"}|null,\"signed\":{\"size\",\"witnesses\"}|null,
\"consistent_with\":{\"size\",\"root\"}|null,\"older_than_remembered\",\"payloads_destroyed\",\"repeated\",\"replicas\":[{\"endpoint\",\"ok\",\"error\"}]}; exit
code 6 when it does not verify. With --receipts: {\"ok\",\"receipts\",\"standing\",\"too_new\",\"elsewhere\",\"unreadable\",\"missing\":[{\"time\",\"call\",
\"receipt\",\"origin\"}],\"logs\":[{\"log\",\"size\",\"signed\"}]}.

Examples:
  portcullis audit verify
  portcullis audit export --out log && portcullis audit verify --dir log --policy audit.policy
  portcullis audit verify --node-dir /copies/node-2 --policy audit.policy
  portcullis audit verify --node-dir /copies/node-2 --since-checkpoint last-visit/checkpoint
  portcullis audit verify --receipts
  portcullis audit verify --receipts officer.receipts --dir log --policy audit.policy
  portcullis audit verify --proof event.tlog-proof --event event.cbor --policy audit.policy";

#[derive(Debug, Serialize)]
pub(super) struct Verified {
    ok: bool,
    /// The audit group and year, as in the log's origin.
    group: String,
    size: u64,
    root: String,
    /// The final checkpoint of the previous year.
    follows: Option<PreviousYear>,
    /// The checkpoint that the policy trusts, if there is a policy.
    signed: Option<Signed>,
    consistent_with: Option<EarlierCheckpoint>,
    /// The export is smaller than the saved checkpoint, so the two cannot be compared.
    older_than_remembered: bool,
    /// Payloads destroyed at the end of their retention period.
    payloads_destroyed: u64,
    /// Answers recorded twice because an append was retried.
    repeated: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replicas: Vec<Replica>,
    #[serde(skip)]
    saved_state: SavedState,
}

/// Where the log is read from.
enum Source<'a> {
    Export(&'a Path),
    StoppedNode(&'a Path),
    Cluster(Box<Client>),
}

/// The saved checkpoint after verification.
#[derive(Debug)]
enum SavedState {
    /// This checkpoint is now saved.
    JustSaved,
    /// A later checkpoint of this size stays saved.
    Later(u64),
    None,
}

/// A signed checkpoint of the log that was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Signed {
    pub size: u64,
    /// The policy's witnesses that cosigned.
    witnesses: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct PreviousYear {
    year: u16,
    size: u64,
    root: String,
}

#[derive(Debug, Serialize)]
struct EarlierCheckpoint {
    size: u64,
    root: String,
}

#[derive(Serialize)]
struct FailureReport<'a> {
    ok: bool,
    error: &'a str,
    #[serde(skip_serializing_if = "<[Replica]>::is_empty")]
    replicas: &'a [Replica],
}

pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let trust = chosen_policy(globals, args.policy.as_deref())?;
    if let (Some(proof), Some(event)) = (&args.proof, &args.event) {
        return one_event(globals, proof, event, trust.as_ref());
    }
    if let Some(checkpoint_file) = &args.since_checkpoint {
        std::fs::metadata(checkpoint_file).map_err(|error| CliError::path(checkpoint_file, error))?;
        if args.dir.as_deref().is_some_and(evidence::is_one) {
            return Err(CliError::flag(
                "--since-checkpoint",
                "needs a whole log, but the directory holds single events",
            ));
        }
    }
    let state = args.since_checkpoint.clone().or(args.state.clone()).or_else(|| globals.context.as_deref().map(beside));
    if let Some(file) = &args.receipts {
        return super::receipts::run(globals, &args, file.as_deref(), state.as_deref(), trust.as_ref()).await;
    }
    if let Some(dir) = args.dir.as_deref().filter(|dir| evidence::is_one(dir)) {
        return super::evidence::verify(globals, dir, trust.as_ref());
    }
    let (state, trust) = (state.as_deref(), trust.as_ref());
    let source = match (args.dir.as_deref(), args.node_dir.as_deref()) {
        (Some(dir), _) => Source::Export(dir),
        (None, Some(dir)) => Source::StoppedNode(dir),
        (None, None) => Source::Cluster(Box::new(globals.client_for(Function::AuditRead)?)),
    };
    let all = match groups_to_verify(&source, &args, state).await {
        Err(CliError::Verification(error)) => return not_verified(globals, error, &[]),
        all => all?,
    };
    if args.since_checkpoint.is_some() {
        only(&all)?;
    }
    let sees_members = match &source {
        // Also try the call: the context file may list a function that the account has since lost.
        Source::Cluster(client) => {
            globals.has_function(client, Function::ClusterStatus).await?
                && !client.status().await.is_err_and(|error| error.counts_against_account())
        }
        Source::Export(_) | Source::StoppedNode(_) => true,
    };
    if !sees_members {
        note(
            "note: reading only the context's endpoints; finding the other replicas needs the function cluster-status",
        );
    }
    let mut failed = Vec::new();
    for group in all.iter().map(GroupId::to_string) {
        let mut replicas = Vec::new();
        let verified = match &source {
            Source::Export(dir) => offline(dir, state, trust, None),
            Source::StoppedNode(dir) => {
                stopped_node(dir, LogChoice { group: &group, year: args.year }, state, trust, None)
            }
            Source::Cluster(client) => {
                online(client, sees_members, LogChoice { group: &group, year: args.year }, state, trust, &mut replicas)
                    .await
            }
        };
        let outcome = match verified
            .and_then(|read| if args.since_checkpoint.is_some() { read.require_consistency() } else { Ok(read) })
        {
            Ok(verified) => globals.output.show(&Verified { replicas, ..verified }, Verified::to_text),
            Err(CliError::Verification(error)) if all.len() > 1 => {
                not_verified(globals, format!("{group}: {error}"), &replicas)
            }
            Err(CliError::Verification(error)) => not_verified(globals, error, &replicas),
            Err(other) => Err(other),
        };
        failed.extend(outcome.err());
    }
    // An unreachable log must not hide the result of another. The exit code is that of the worst result.
    failed.sort_by_key(|error| matches!(error, CliError::Verification(_)));
    let worst = failed.pop();
    failed.iter().for_each(|error| note(error.line()));
    worst.map_or(Ok(()), Err)
}

/// The audit groups to verify. An export always holds exactly one.
async fn groups_to_verify(source: &Source<'_>, args: &Args, state: Option<&Path>) -> Result<Vec<GroupId>, CliError> {
    if let Some(group) = args.group {
        return Ok(vec![group]);
    }
    let client: &Client = match source {
        Source::Cluster(client) => client,
        Source::Export(_) => return Ok(vec![FIRST]),
        Source::StoppedNode(dir) => {
            let is_there = |group: &GroupId| *group == FIRST || dir.join("groups").join(group.to_string()).is_dir();
            return Ok((0..AUDIT_GROUPS_MAX).map(GroupId::Audit).filter(is_there).collect());
        }
    };
    let remembered = state.map(SavedCheckpoints::read).transpose()?;
    let all = groups(client, None).await?;
    for (cluster, group) in
        remembered.iter().flat_map(SavedCheckpoints::groups).filter(|(_, group)| !all.contains(group))
    {
        if cluster == super::cluster_id(client, "").await? {
            return Err(CliError::Verification(format!("{group} was seen before, but the cluster no longer lists it")));
        }
    }
    let mut groups_with_year = Vec::new();
    for group in all {
        let has = async |year| {
            Ok::<_, CliError>(YearLog::all(client, &group.to_string()).await?.iter().any(|log| log.year == year))
        };
        match args.year.filter(|_| group != FIRST) {
            Some(year) if !has(year).await? => note(format!("{group} has no events of {year}")),
            _ => groups_with_year.push(group),
        }
    }
    Ok(groups_with_year)
}

/// Prints the failure as JSON if that was requested, and returns it as an error.
pub(super) fn not_verified(globals: &Globals, error: String, replicas: &[Replica]) -> Result<(), CliError> {
    if globals.output.form() == cli_base::output::Form::Json {
        globals.output.line(&cli_base::output::json(&FailureReport { ok: false, error: &error, replicas })?)?;
    }
    Err(CliError::Verification(error))
}

#[derive(Serialize)]
struct OneEvent {
    ok: bool,
    index: u64,
    signed: Signed,
    /// The unencrypted fields of the event.
    event: Event,
}

#[derive(Serialize)]
struct Event {
    recorded_at: String,
    kind: String,
    verdict: String,
    user: String,
    agency: String,
    port: String,
}

/// Checks one event by its proof.
fn one_event(globals: &Globals, proof: &Path, event: &Path, trust: Option<&Trust>) -> Result<(), CliError> {
    let trust = trust.ok_or_else(|| {
        CliError::flag("--policy", "is missing: a proof can only be verified against a policy of trusted signers")
    })?;
    let read = |path: &Path| cli_base::files::read(path).map_err(|error| CliError::path(path, error));
    let (proof, leaf) = (read(proof)?, read(event)?);
    let checked = Proof::parse(&proof).and_then(|proof| proof.verify(&leaf, trust));
    let shown = checked.map_err(|error| error.to_string()).and_then(|trusted| {
        // The proof has a position in its year's tree; the event has an index in the whole log.
        let Leaf { index, recorded_ms, header, .. } = Leaf::read(&leaf).map_err(|error| error.to_string())?;
        Ok(OneEvent {
            ok: true,
            index,
            signed: Signed::of(&trusted),
            event: Event {
                recorded_at: UnixMillis(recorded_ms).rfc3339(),
                kind: header.kind().map_or(header.kind.to_string(), |kind| kind.to_string()),
                verdict: header.verdict().map_or(header.verdict.to_string(), |verdict| verdict.to_string()),
                user: header.user,
                agency: header.agency,
                port: header.port,
            },
        })
    });
    match shown {
        Ok(shown) => globals.output.show(&shown, |shown| {
            let OneEvent { index, event, signed, .. } = shown;
            format!(
                "Event {index} is in the log, {}: recorded {}, {} {} of {} ({}) at {}.",
                signed.to_text(),
                event.recorded_at,
                event.kind,
                event.verdict,
                event.user,
                event.agency,
                event.port
            )
        }),
        Err(error) => not_verified(globals, error, &[]),
    }
}

impl Signed {
    pub fn of(trusted: &Believed) -> Self {
        let witnesses = trusted.cosigned.iter().map(|(name, _)| name.clone()).collect();
        Self { size: trusted.checkpoint.size, witnesses }
    }

    pub fn to_text(&self) -> String {
        let witnesses = match &self.witnesses[..] {
            [] => "no witness".to_string(),
            names => names.join(" and "),
        };
        format!("signed at {} leaves and cosigned by {witnesses}", self.size)
    }
}

async fn online(
    client: &Client,
    sees_members: bool,
    LogChoice { group, year }: LogChoice<'_>,
    state: Option<&Path>,
    trust: Option<&Trust>,
    found: &mut Vec<Replica>,
) -> Result<Verified, CliError> {
    let mut remembered = state.map(SavedCheckpoints::read).transpose()?;
    let log = YearLog::find(client, group, year).await?;
    let name = log.name();
    let replicas = Replicas::reach_with(client, log.clone(), sees_members).await?;
    let earlier = remembered.as_ref().and_then(|remembered| remembered.get(replicas.cluster(), &name));
    let cluster = replicas.cluster().to_string();
    let (each, now) = replicas.verify(earlier).await;
    *found = each;
    let (now, summary) = now?;
    // Fetched after the leaves, so that the signed size is within them or at most a second ahead.
    let signed = match trust {
        Some(trust) => Some(published(client, &log, trust, now).await?),
        None => None,
    };
    let mut saved_state = SavedState::None;
    if let Some(remembered) = &mut remembered {
        if let Some(end) = &summary.follows {
            verify_previous_year(client, &cluster, &log, end, remembered).await?;
        }
        remembered.put(&cluster, &name, now)?;
        saved_state = SavedState::JustSaved;
    }
    Ok(Verified { signed, ..verified(name, now, summary, earlier, saved_state) })
}

/// Proves that the saved checkpoint of the previous year is a prefix of that year's end, and saves the end.
async fn verify_previous_year(
    client: &Client,
    cluster: &str,
    log: &YearLog,
    end: &YearEnd,
    remembered: &mut SavedCheckpoints,
) -> Result<(), CliError> {
    let now = Checkpoint { size: end.size, root: end.root };
    let seen = remembered.within(cluster, &log.name(), end)?;
    if seen.is_some_and(|seen| seen != now) {
        let before = YearLog::find(client, &log.group, Some(end.year)).await?;
        if checkpoint(client, &before, end.size, seen).await? != now {
            let text = format!("{} does not end as recorded in {}", before.name(), log.name());
            return Err(CliError::Verification(text));
        }
    }
    remembered.put(cluster, &named(&log.group, end.year), now)
}

/// The newest checkpoint that the policy trusts, proven to belong to the log that was read.
pub(super) async fn published(
    client: &Client,
    log: &YearLog,
    trust: &Trust,
    now: Checkpoint,
) -> Result<Signed, CliError> {
    let started = Instant::now();
    let trusted = loop {
        let message = v1::PublishedRequest { group: log.group.clone(), year: log.year.into() };
        let published = client.published(message).await?;
        let newest = [published.witnessed, published.latest].into_iter().find(|note| !note.is_empty());
        let newest =
            newest.ok_or_else(|| CliError::Verification(format!("{} has signed no checkpoint yet", log.name())));
        let checked = newest.and_then(|newest| {
            let note = Note::parse(newest.as_bytes()).map_err(|error| CliError::Verification(error.to_string()))?;
            policy::check(trust, &note)
        });
        match checked {
            Ok(trusted) => break trusted,
            // A restarted cluster signs nothing until it has heard from its witnesses.
            Err(_) if started.elapsed() < SIGNATURE_TIMEOUT => tokio::time::sleep(POLL_INTERVAL).await,
            Err(error) => return Err(error),
        }
    };
    let stated = Checkpoint { size: trusted.checkpoint.size, root: trusted.checkpoint.root };
    let (smaller, larger) = if stated.size <= now.size { (stated, now) } else { (now, stated) };
    let proven = checkpoint(client, log, larger.size, Some(smaller)).await?;
    if proven.root != larger.root {
        return Err(CliError::Verification(
            "the signed checkpoint belongs to a different log than the one that was read".into(),
        ));
    }
    Ok(Signed::of(&trusted))
}

/// Compares the log with its saved checkpoint. Returns that checkpoint if the log extends it, and what stays saved.
fn compare_with_saved(chain: &Chain, seen: Option<Checkpoint>) -> Result<(Option<Checkpoint>, SavedState), CliError> {
    Ok(match compare(chain, seen)? {
        Seen::Never => (None, SavedState::None),
        Seen::Before(seen) => (Some(seen), SavedState::None),
        Seen::Later(seen) => (None, SavedState::Later(seen.size)),
    })
}

/// Verifies an export, optionally looking for receipts among its leaves.
pub(super) fn offline(
    dir: &Path,
    state: Option<&Path>,
    trust: Option<&Trust>,
    receipt_check: Option<&mut ReceiptCheck>,
) -> Result<Verified, CliError> {
    let remembered = state.map(SavedCheckpoints::read).transpose()?;
    let seen = |manifest: &verify::manifest::Manifest| {
        remembered.as_ref().and_then(|remembered| remembered.get(&manifest.cluster_id, &manifest.group))
    };
    let directory::Verified { manifest, chain, checkpoint } =
        directory::verify(dir, |manifest| seen(manifest).map(|seen| seen.size))?;
    let signed = trust.map(|trust| policy::check(trust, &checkpoint)).transpose()?;
    let signed = signed.as_ref().map(Signed::of);
    let (earlier, saved_state) = compare_with_saved(&chain, seen(&manifest))?;
    let (now, summary) = read_offline(&chain, &manifest.cluster_id, &manifest.group, remembered.as_ref())?;
    if let Some(receipt_check) = receipt_check {
        receipt_check.of_log(&manifest.cluster_id, &manifest.group);
        let receipts = directory::receipts(dir, &manifest)?;
        (0..).zip(&receipts).for_each(|(position, leaf)| receipt_check.meet(leaf, position, chain.size()));
        receipt_check.settle(chain.span(), chain.first() > 0);
    }
    Ok(Verified { signed, ..verified(manifest.group, now, summary, earlier, saved_state) })
}

/// The log to verify: a group's newest, unless a year is given.
pub(super) struct LogChoice<'a> {
    pub group: &'a str,
    pub year: Option<u16>,
}

/// The result of an offline read. The saved checkpoint of the previous year must agree with that year's end.
fn read_offline(
    chain: &Chain,
    cluster: &str,
    group: &str,
    remembered: Option<&SavedCheckpoints>,
) -> Result<(Checkpoint, Summary), CliError> {
    let summary = chain.summary();
    if let Some((remembered, end)) = remembered.zip(summary.follows.as_ref()) {
        remembered.within(cluster, group, end)?;
    }
    Ok((Checkpoint { size: chain.size(), root: chain.root() }, summary))
}

/// Verifies the log of a stopped node, optionally looking for receipts among its leaves.
pub(super) fn stopped_node(
    dir: &Path,
    log: LogChoice<'_>,
    state: Option<&Path>,
    trust: Option<&Trust>,
    receipt_check: Option<&mut ReceiptCheck>,
) -> Result<Verified, CliError> {
    let remembered = state.map(SavedCheckpoints::read).transpose()?;
    let (mut seen, mut receipt_leaves) = (None, Vec::new());
    let watch = |cluster: &str, group: &str| {
        seen = remembered.as_ref().and_then(|remembered| remembered.get(cluster, group));
        seen.map(|seen| seen.size)
    };
    let read = stopped::verify(dir, (log.group, log.year), watch, |raw| {
        if let Some(receipt_check) = &receipt_check {
            let leaf = receipt_of(&raw.leaf);
            receipt_leaves.extend(receipt_check.seeks(&leaf).then_some((raw.index, leaf)));
        }
    })?;
    let chain = read.chain;
    let mut signed = None;
    for note in &read.checkpoints {
        let stated = model::audit::checkpoint::Checkpoint::parse(&note.text);
        let stated = stated.map_err(|error| CliError::Verification(error.to_string()))?;
        if chain.root_at(stated.size) != Some(stated.root) {
            let text = format!("the checkpoint of {} leaves beside the log belongs to a different log", stated.size);
            return Err(CliError::Verification(text));
        }
        // Check only the first checkpoint, the cosigned one, against the policy: a newer one may still have lacked its
        // cosignatures when the node stopped.
        if let Some(trust) = trust.filter(|_| signed.is_none()) {
            signed = Some(Signed::of(&policy::check(trust, note)?));
        }
    }
    if trust.is_some() && signed.is_none() {
        return Err(CliError::Verification("the directory holds no signed checkpoint".into()));
    }
    let (earlier, saved_state) = compare_with_saved(&chain, seen)?;
    let (now, summary) = read_offline(&chain, &read.cluster, &read.group, remembered.as_ref())?;
    if let Some(receipt_check) = receipt_check {
        receipt_check.of_log(&read.cluster, &read.group);
        let covered = signed.as_ref().map_or(chain.size(), |signed| signed.size);
        receipt_leaves.iter().for_each(|(index, leaf)| receipt_check.meet(leaf, index - chain.first(), covered));
        receipt_check.settle(chain.span(), chain.first() > 0);
    }
    Ok(Verified { signed, ..verified(read.group, now, summary, earlier, saved_state) })
}

fn verified(
    group: String,
    now: Checkpoint,
    summary: Summary,
    earlier: Option<Checkpoint>,
    saved_state: SavedState,
) -> Verified {
    Verified {
        follows: summary.follows.map(|YearEnd { year, size, root }| PreviousYear { year, size, root: hex(&root) }),
        ok: true,
        group,
        size: now.size,
        root: hex(&now.root),
        signed: None,
        consistent_with: earlier.map(|Checkpoint { size, root }| EarlierCheckpoint { size, root: hex(&root) }),
        older_than_remembered: matches!(saved_state, SavedState::Later(_)),
        payloads_destroyed: summary.destroyed,
        repeated: summary.repeated,
        replicas: Vec::new(),
        saved_state,
    }
}

impl Verified {
    /// For `--since-checkpoint`: fails unless the log was shown to extend the given checkpoint.
    fn require_consistency(self) -> Result<Self, CliError> {
        let Self { group, size, .. } = &self;
        match (&self.consistent_with, &self.saved_state) {
            (Some(_), _) => Ok(self),
            (None, SavedState::Later(saved_size)) => Err(CliError::Verification(format!(
                "{group} has {size} leaves, and the checkpoint {saved_size}: the log was truncated or is an older state"
            ))),
            (None, _) => {
                Err(CliError::Verification(format!("the checkpoint belongs to another cluster or year than {group}")))
            }
        }
    }

    /// The log that was read.
    pub(super) fn log(self) -> super::evidence::VerifiedLog {
        super::evidence::VerifiedLog { log: self.group, size: self.size, signed: self.signed }
    }

    fn to_text(&self) -> String {
        let mut text = format!("{} verifies: {} leaves, root {}\n", self.group, self.size, self.root);
        if let Some(PreviousYear { year, size, .. }) = &self.follows {
            text.push_str(&format!("It follows {year}, which ended with {size} leaves.\n"));
        }
        text.push_str(&match (&self.consistent_with, &self.saved_state) {
            (Some(earlier), _) => format!("It extends the checkpoint of {} leaves seen before, unaltered.", earlier.size),
            (None, SavedState::JustSaved) => {
                "No earlier checkpoint was saved; this one is saved for the next run.".to_string()
            }
            (None, SavedState::Later(size)) => format!(
                "It is older than the checkpoint of {size} leaves seen before and was not compared with it: consistency is not proven."
            ),
            (None, SavedState::None) => "No earlier checkpoint is remembered to compare it with.".to_string(),
        });
        text.push('\n');
        text.push_str(&match &self.signed {
            Some(signed) => format!("It is {}, as the policy requires.", signed.to_text()),
            None => "Signatures were not checked: no --policy was given.".to_string(),
        });
        if self.payloads_destroyed > 0 {
            let count = self.payloads_destroyed;
            text.push_str(&format!(
                "\nPayloads destroyed after their retention period: {count}. The proofs remain valid."
            ));
        }
        if self.repeated > 0 {
            let count = self.repeated;
            text.push_str(&format!("\nResponses logged twice after a retry: {count}."));
        }
        for replica in &self.replicas {
            text.push('\n');
            text.push_str(&replica.to_text());
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::audit::note::{SignatureKind, SignerKey};
    use verify::hash;
    use verify::testing::log;

    fn note(chain: &Chain, log: &SignerKey) -> String {
        let origin = log.verifier().name().to_string();
        model::audit::checkpoint::Checkpoint { origin, size: chain.size(), root: chain.root() }.signed(log).to_string()
    }

    #[test]
    fn t09_a_log_that_was_rewritten_whole_verifies_by_itself_and_not_by_a_policy() {
        let dir = tempfile::tempdir().expect("directory");
        let key = |seed| SignerKey::new("log.example", SignatureKind::Log, &[seed; 32]).expect("named");
        let trust = Trust::of_log(key(1).verifier());
        for (seed, trusted) in [(1, true), (2, false)] {
            let out = dir.path().join(format!("out-{seed}"));
            let (mut writer, mut chain) = (directory::Writer::create(&out).expect("creates"), Chain::default());
            for leaf in log(4 + seed) {
                chain.push(&leaf).expect("holds");
                writer.push(&leaf).expect("writes");
            }
            writer.finish(("c".into(), "audit-0".into()), &chain, &note(&chain, &key(seed as u8))).expect("finishes");
            assert!(
                offline(&out, None, None, None)
                    .expect("verifies by itself")
                    .to_text()
                    .contains("Signatures were not checked")
            );
            match offline(&out, None, Some(&trust), None) {
                Ok(verified) => assert_eq!((trusted, verified.signed.map(|signed| signed.size)), (true, Some(5))),
                Err(error) => assert!(!trusted && matches!(error, CliError::Verification(_)), "{error}"),
            }
        }
    }

    #[test]
    fn a_self_consistent_export_that_contradicts_the_saved_checkpoint_is_detected() {
        let dir = tempfile::tempdir().expect("directory");
        let (out, state) = (dir.path().join("out"), dir.path().join("state"));
        let key = SignerKey::new("log.example", SignatureKind::Log, &[1; 32]).expect("named");
        let (mut writer, mut chain) = (directory::Writer::create(&out).expect("creates"), Chain::watching(Some(2)));
        for leaf in log(4) {
            chain.push(&leaf).expect("holds");
            writer.push(&leaf).expect("writes");
        }
        writer.finish(("c".into(), "audit-0".into()), &chain, &note(&chain, &key)).expect("finishes");
        let mut remembered = SavedCheckpoints::read(&state).expect("reads");
        let root = chain.root_at(2).expect("reached");
        remembered.put("c", "audit-0", Checkpoint { size: 2, root }).expect("writes");
        let verified = offline(&out, Some(&state), None, None).expect("verifies");
        assert_eq!((verified.size, verified.consistent_with.map(|earlier| earlier.size)), (4, Some(2)));
        assert!(!verified.older_than_remembered);
        remembered.put("c", "audit-0", Checkpoint { size: 2, root: [0; 32] }).expect("writes");
        assert!(matches!(offline(&out, Some(&state), None, None), Err(CliError::Verification(_))));
        assert_eq!(hash(&hex(&root)), Some(root));
        // The export is older than the saved checkpoint, so they cannot be compared.
        remembered.put("c", "audit-0", Checkpoint { size: 9, root: [0; 32] }).expect("writes");
        let older = offline(&out, Some(&state), None, None).expect("verifies by itself");
        assert!(older.to_text().contains("older than the checkpoint of 9 leaves"), "{}", older.to_text());
        let json = cli_base::output::json(&older).expect("encodes");
        assert!(
            json.contains(
                r#""consistent_with":null,"older_than_remembered":true,"payloads_destroyed":0,"repeated":0}"#
            ),
            "{json}"
        );
    }
}
