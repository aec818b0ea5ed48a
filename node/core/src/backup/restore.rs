//! Makes a restore plan from backups, and a new node's stores from a plan that two people have signed. A plan records
//! the result of a trial restore, and applying it must give the same result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::access::function::Function;
use model::access::people::Profile;
use model::access::principal::Principal;
use model::access::standing::standing;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, Verdict};
use model::audit::groups::FIRST;
use model::audit::note::Note;
use model::base::ids::{Epoch, GroupId, NodeId, RequestId, Token};
use model::base::limits::PAGE_MAX;
use model::cluster::backup::{Digest, FORMAT, Manifest, Moment, Plan, Source, Wish, choose, may_approve};
use model::cluster::feature::Feature;
use model::cluster::info::NodeInfo;
use model::cluster::level::Level;
use model::command::envelope::Caller;
use model::crypto::certificate::{Bearer, CertificateName};
use model::keys::data_key::DATA_KEY_FIRST;
use model::keys::seal::{Keyring, Scope};
use model::storage::tables::LAYOUT;
use raft::machine::State;
use raft::restore::{Losses, Restoring};
use raft::storage::Engine;

use super::shards::exempt;
use super::{Archive, Found, Result, ledger, refused};
use crate::runtime::identity::Identity;

/// The message for when [`can_be_approved`] is false.
pub const NO_SIGNERS: &str = "nobody could approve a restore: it requires two eligible users with \
     registered signing keys (`portcullis account signing-key`), \
     one with cluster-administration and another with that or audit-read";

/// A sentence in the plan when a sharded cluster's backup is restored with every group on every node. Plans of released
/// versions contain it and are compared verbatim, so it must not change.
pub(super) const NO_LAYOUT: &str =
    "The layout is not restored: every node holds every group until `portcullis cluster rebalance`.";
pub(super) const MISMATCH: &str =
    "the backups do not match the plan: use the same --from, or create a new plan with this version";

/// The backup that each group is restored from.
pub type Picks = BTreeMap<GroupId, Found>;

fn lasts<'a>(found: impl IntoIterator<Item = &'a Found>) -> impl Iterator<Item = &'a Manifest> {
    found.into_iter().filter_map(|found| found.chain.last()).map(|(_, last)| last)
}

fn refuse_mixed<'a>(found: impl IntoIterator<Item = &'a Found>) -> Result<()> {
    match lasts(found).map(|last| (last.cluster, last.epoch)).collect::<BTreeSet<_>>().len() {
        0 | 1 => Ok(()),
        _ => Err(refused(
            "these backups are from different clusters, or from before and after a restore: use backups from \
                 only one",
        )),
    }
}

pub(super) fn refuse_uncovered(groups: &[GroupId]) -> Result<()> {
    if groups.is_empty() {
        return Ok(());
    }
    let groups = Vec::from_iter(groups.iter().map(GroupId::to_string)).join(", ");
    Err(refused(format!("there is no backup of {groups}: add a --from with the backups of a node that held each")))
}

/// Whether a group was removed from the cluster: a backup with a later directory no longer lists it.
fn is_removed(found: &[Found], group: GroupId) -> bool {
    let directory = |last: &Manifest| last.groups.get(&GroupId::Directory).map(|part| part.end);
    let lists = |last: &Manifest| last.groups.contains_key(&group) || last.behind.contains(&group);
    let listed_until = lasts(found).filter(|last| lists(last)).filter_map(directory).max();
    // A running node backs up the directory whenever it backs up another group, even if into another backup. A salvaged
    // backup may lack the directory, and then does not show when the group was listed.
    let is_known = listed_until.is_some() || !lasts(found).any(|last| last.salvaged && lists(last));
    is_known && lasts(found).any(|last| !last.salvaged && directory(last) > listed_until)
}

/// Chooses among backups, which must all be from the same cluster, epoch and history.
pub fn pick(found: &[Found], wish: &Wish) -> Result<Picks> {
    let picks = pick_latest(found, wish)?;
    picks.iter().try_for_each(|(group, picked)| refuse_fork(found, *group, picked))?;
    Ok(picks)
}

/// The backup with the latest entry of each group.
pub(super) fn pick_latest(found: &[Found], wish: &Wish) -> Result<Picks> {
    refuse_mixed(found)?;
    let chosen = |group: &GroupId| {
        let chain = choose(found.iter().map(|found| &found.chain), *group, wish.until(*group))?;
        Some((*group, found.iter().find(|found| std::ptr::eq(&found.chain, chain))?.clone()))
    };
    Ok(lasts(found)
        .flat_map(|last| last.groups.keys())
        .collect::<BTreeSet<_>>()
        .into_iter()
        .filter(|group| !is_removed(found, **group))
        .filter_map(chosen)
        .collect())
}

/// Refuses backups whose logs have diverged, since the one with the later Raft term would be picked although it lacks
/// committed entries. In a single history, a later leader's entries come after all entries committed before. The logs
/// cannot tell which node was rolled back.
fn refuse_fork(found: &[Found], group: GroupId, picked: &Found) -> Result<()> {
    let node_of = |found: &Found| found.chain.last().map(|(_, last)| last.node);
    let Some(node) = node_of(picked) else { return Ok(()) };
    let applied = |found: &Found| found.chain.state(group).and_then(|state| state.at);
    // A salvage may end with entries that were never committed.
    let committed = |found: &Found| match found.chain.last()? {
        (_, last) if last.salvaged => applied(found),
        _ => found.chain.parts(group).last().map(|part| part.end),
    };
    let states = found.iter().filter(|it| node_of(it) == Some(node)).filter_map(applied);
    let backups =
        found.iter().filter(|it| node_of(it) == Some(node) && it.chain.last().is_some_and(|it| !it.1.salvaged));
    let ends = backups.chain([picked]).flat_map(|it| it.chain.parts(group)).map(|part| part.end);
    let picked_entries = Vec::from_iter(ends.chain(states));
    for (other, entry) in found.iter().filter_map(|it| node_of(it).zip(committed(it))) {
        if picked_entries.iter().any(|it| *it > entry && it.index <= entry.index) {
            return Err(refused(format!(
                "the backups of nodes {node} and {other} have different histories of {group} at entry {}: one of the nodes \
                 was rolled back and went on. Find out which, and leave out each --from that it has written since",
                entry.index
            )));
        }
    }
    Ok(())
}

/// The backups that a plan names, each cut off at the manifest that the plan names, so that later additions are
/// ignored.
pub(super) fn picks_of(found: &[Found], plan: &Plan) -> Result<Picks> {
    let named = |(group, source): (&GroupId, &Source)| {
        let upto = |found: &Found| {
            let (at, mut found) =
                (found.chain.0.iter().position(|(digest, _)| *digest == source.manifest)?, found.clone());
            found.chain.0.truncate(at + 1);
            Some((*group, found))
        };
        let missing =
            || refused(format!("no --from has the backup of node {} that the plan names for {group}", source.node));
        found.iter().find_map(upto).ok_or_else(missing)
    };
    plan.sources.iter().map(named).collect()
}

/// Restores the groups into an empty engine, stopping before the new epoch, and returns the result. `begins` is called
/// for each group.
pub async fn rehearse(
    engine: Arc<dyn Engine>,
    picks: &Picks,
    wish: Wish,
    begins: &dyn Fn(GroupId, &Found),
) -> Result<(Restoring, Plan)> {
    let ledgers: Vec<&Archive> = picks.values().map(|found| &found.archive).collect();
    rehearse_with(engine, picks, &ledgers, wish, begins).await
}

/// Like `rehearse`, with the retention ledgers in these locations.
pub(super) async fn rehearse_with(
    engine: Arc<dyn Engine>,
    picks: &Picks,
    ledgers: &[&Archive],
    wish: Wish,
    begins: &dyn Fn(GroupId, &Found),
) -> Result<(Restoring, Plan)> {
    refuse_mixed(picks.values())?;
    let lacking = |group: GroupId| match wish.until(group) {
        Some(until) => refused(format!("no backup of {group} is as old as {until}")),
        None => refused(format!("there is no backup of {group}")),
    };
    let (_, last) = picks
        .get(&GroupId::Directory)
        .and_then(|found| found.chain.last())
        .ok_or_else(|| lacking(GroupId::Directory))?;
    // A group that is rolled back to before it was added starts empty.
    let is_uncovered = |group: &GroupId| !picks.contains_key(group) && wish.until(*group).is_none();
    if !last.salvaged {
        refuse_uncovered(&Vec::from_iter(last.missing().filter(is_uncovered)))?;
    }
    let (mut restoring, mut sources) = (Restoring::new(engine)?, BTreeMap::new());
    // Restore the audit log first, because it receives the most messages.
    for (group, found) in picks.iter().rev() {
        let Some((manifest, last)) = found.chain.last() else { continue };
        begins(*group, found);
        let open = |object| found.archive.get(&found.name, object).map_err(|error| error.to_string());
        let index = restoring.take(*group, (&found.chain, &open), wish.until(*group)).await?;
        let is_open_ended = last.salvaged || last.behind.contains(group);
        let covered_until =
            if is_open_ended { restoring.read(*group, |state| state.position())?.time } else { last.time };
        let complete_until = Moment(wish.until(*group).map_or(covered_until, |until| until.min(covered_until)));
        sources.insert(
            *group,
            Source { node: last.node, manifest: *manifest, salvaged: last.salvaged, complete_until, index },
        );
    }
    let (cluster, added, nodes) =
        restoring.read(GroupId::Directory, |state| Ok((state.cluster()?, state.added()?, state.nodes()?)))?;
    let is_sharded = restoring.read(GroupId::Directory, |state| LAYOUT.get(state.0, &()))?.is_some();
    if is_sharded {
        let exempt = restoring.read(GroupId::Directory, exempt)?;
        refuse_uncovered(&Vec::from_iter(added.keys().copied().filter(|it| is_uncovered(it) && !exempt.contains(it))))?;
    }
    let mut groups = crate::runtime::topology::groups_of(cluster.map_or(0, |cluster| cluster.records_groups));
    let removed = restoring.drop_removed()?;
    groups.retain(|group| !removed.contains(group));
    for group in
        groups.iter().chain(added.keys()).copied().filter(|it| !picks.contains_key(it)).collect::<BTreeSet<_>>()
    {
        match added.contains_key(&group) {
            true => restoring.take_empty(group)?,
            false => return Err(lacking(group)),
        }
    }
    if let Some(group) = wish.turned_back.keys().find(|group| !group.is_records() || !groups.contains(group)) {
        return Err(refused(format!(
            "{group} is not a records group of this cluster; only records groups can be rolled back"
        )));
    }
    refuse_old_ids(&nodes, &wish)?;
    let losses = restoring.mend()?;
    let replayed =
        restoring.replay_ledger(&Vec::from_iter(ledger::merge(ledgers, last.cluster)?.into_values())).await?;
    refuse_lost_keys(&restoring, &sources)?;
    let (audit, mut may_be_lost) =
        (restoring.read(FIRST, raft::backup::tree)?, describe_losses(&wish, &sources, losses));
    if let Some(common) = sources.values().map(|source| source.complete_until.0).min().filter(|_| is_sharded) {
        may_be_lost.push(format!("All groups are complete until {common}. {NO_LAYOUT}"));
    }
    // The digest binds the signatures, and so every node, to the same ledger.
    may_be_lost.extend(
        replayed.map(|digest| {
            format!("Later purges and legal holds are applied again from the retention ledger ({digest}).")
        }),
    );
    Ok((
        restoring,
        Plan { restore: FORMAT, cluster: last.cluster, epoch: last.epoch, wish, sources, audit, may_be_lost },
    ))
}

pub(super) fn refuse_old_ids(nodes: &[NodeInfo], wish: &Wish) -> Result<()> {
    let Some(old) = nodes.iter().find(|old| wish.members.contains_key(&old.node)) else { return Ok(()) };
    let above = nodes.iter().map(|old| old.node.0).max().unwrap_or(0);
    Err(refused(format!("node {} belonged to the old cluster: use node IDs above {above}", old.node)))
}

/// A directory restored to another time than a group may lack a key that the group's records need.
fn refuse_lost_keys(restoring: &Restoring, sources: &BTreeMap<GroupId, Source>) -> Result<()> {
    let Some(directory) = sources.get(&GroupId::Directory) else { return Ok(()) };
    let known: BTreeSet<u32> =
        restoring.read(GroupId::Directory, |state| state.data_keys())?.iter().map(|key| key.id).collect();
    let retired = restoring.read(GroupId::Directory, |state| state.retired_keys())?;
    let destroyed: BTreeMap<_, _> = retired.iter().filter_map(|key| Some((key.id, key.destroyed?))).collect();
    let is_apart = |source: &Source| {
        source.salvaged
            || source.manifest != directory.manifest
            || (!destroyed.is_empty() && source.complete_until != directory.complete_until)
    };
    let records = BTreeSet::from_iter(restoring.groups().filter(|group| group.is_records()));
    for (group, _) in sources.iter().filter(|(group, source)| records.contains(*group) && is_apart(source)) {
        let mut next = Some(Vec::new());
        while let Some(from) = next {
            let bodies;
            (bodies, next) = restoring.read(*group, |state| state.bodies(&from, PAGE_MAX))?;
            if let Some((key, at)) = bodies.iter().find_map(|body| destroyed.get_key_value(&body.sealed.key)) {
                return Err(refused(format!(
                    "{group} would need key {key}, which was destroyed at {at}: restore it to a later time"
                )));
            }
            if bodies.iter().any(|body| body.sealed.key >= DATA_KEY_FIRST && !known.contains(&body.sealed.key)) {
                let until = directory.complete_until.0;
                return Err(refused(format!(
                    "{group} has records under a key that the directory of {until} lacks: use a later backup, or roll the records back to that time"
                )));
            }
        }
    }
    Ok(())
}

/// Whether the directory has two users with signing keys who may approve a restore, or no accounts at all. Keys cannot
/// be registered after the loss.
pub fn can_be_approved(directory: State<'_>) -> raft::storage::Result<bool> {
    Ok(may_approve(&signers(&directory)?, directory.position()?.time) || directory.profiles(None, 1)?.rows.is_empty())
}

/// The users who have a signing key and a function that approves restores, and whose accounts are unusable now.
pub fn barred_signers(directory: State<'_>) -> raft::storage::Result<BTreeSet<String>> {
    let now = directory.position()?.time;
    let approves =
        |it: &Principal| it.holds(Function::ClusterAdministration, now) || it.holds(Function::AuditRead, now);
    let barred = signers(&directory)?.into_iter().filter(|it| approves(it) && standing(it, now).is_err());
    Ok(barred.map(|it| it.user.to_string()).collect())
}

/// The users who have a signing key.
fn signers(directory: &State<'_>) -> raft::storage::Result<Vec<Principal>> {
    let (now, mut signers) = (directory.position()?.time, Vec::new());
    for key in directory.signing_keys()? {
        let facts = directory.profile(&key.user)?.map(|profile| directory.facts_of(&profile, now)).transpose()?;
        signers.extend(facts.flatten().map(|facts| facts.principal));
    }
    Ok(signers)
}

/// The possible losses, in words for the signers.
fn describe_losses(
    wish: &Wish,
    sources: &BTreeMap<GroupId, Source>,
    Losses { events, undone, links }: Losses,
) -> Vec<String> {
    let of_group = |(group, Source { node, salvaged, complete_until: Moment(time), .. }): (&GroupId, &Source)| {
        let what = match group {
            GroupId::Directory => "changes of accounts and rights; whoever was suspended or revoked since is no longer",
            GroupId::Records(_) => "lookouts, records and crossings",
            GroupId::Audit(_) => "events, also of answers that were given; their receipts prove nothing any more",
        };
        let doubt = match (wish.until(*group), salvaged) {
            (Some(_), _) => ". It is turned back on purpose".to_string(),
            (None, true) => {
                format!(". That is the last that node {node} had heard; it may have some that were never acknowledged")
            }
            (None, false) => String::new(),
        };
        format!("{group}, after {time}: {what}{doubt}.")
    };
    let counted = [
        (events, "events of changes that are restored were lost on their way to the audit log."),
        (undone, "events in the audit log tell of changes that are not restored."),
        (links, "links may be known at one end alone."),
    ];
    let counted = counted.into_iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}"));
    let always = "All sessions end. What islands have not handed over stays in their spools.".to_string();
    sources.iter().map(of_group).chain(counted).chain([always]).collect()
}

/// What one node needs to restore itself.
#[doc(hidden)]
pub struct NodeRestore<'a> {
    /// Must be empty.
    pub engine: Arc<dyn Engine>,
    pub node: NodeId,
    pub found: &'a [Found],
    /// The locations of the retention ledgers.
    pub ledgers: &'a [&'a Archive],
    pub ring: &'a Keyring,
    /// The signed plan.
    pub note: &'a Note,
    /// Called before each group's backup is read.
    pub begins: &'a dyn Fn(GroupId, &Found),
}

/// Builds a new node from the plan in a signed note. Returns the plan and the new epoch.
#[doc(hidden)]
pub async fn restore_node(restore: NodeRestore<'_>) -> Result<(Plan, Epoch)> {
    let NodeRestore { engine, node, found, ledgers, ring, note, begins } = restore;
    let plan: Plan =
        serde_json::from_str(&note.text).map_err(|error| refused(format!("invalid restore plan: {error}")))?;
    check_note(note, &plan, node)?;
    let (restoring, repeated_plan) =
        rehearse_with(engine.clone(), &picks_of(found, &plan)?, ledgers, plan.wish.clone(), begins).await?;
    if repeated_plan != plan {
        return Err(refused(MISMATCH));
    }
    let (events, format) = (approval(&restoring, ring, &plan, note)?, highest_level(&restoring)?);
    let (groups, epoch) = (restoring.groups().collect(), epoch_of(note));
    restoring.begin(&plan.wish.members, (plan.wish.planned, events)).await?;
    // Write this last, so that no node can start on an interrupted restore.
    Identity { format, cluster: plan.cluster, epoch, node, key_check: ring.check(), groups }
        .write(&*engine)
        .map_err(refused)?;
    Ok((plan, epoch))
}

/// The epoch that a signed plan begins.
pub(super) fn epoch_of(note: &Note) -> Epoch {
    Epoch(Digest::of(note.to_string().as_bytes()).sixteen())
}

/// The checks that need no backup.
pub(super) fn check_note(note: &Note, plan: &Plan, node: NodeId) -> Result<()> {
    // The epoch is the note's digest, and one approval must give only one epoch.
    if !note.signatures.is_sorted_by(|one, next| one.name < next.name) {
        return Err(refused("the plan's signatures must be unique and sorted by name"));
    }
    if !plan.wish.members.contains_key(&node) {
        return Err(refused(format!("node {node} is not among the members of the plan")));
    }
    Ok(())
}

pub(super) fn highest_level(restoring: &Restoring) -> Result<Level> {
    let mut highest = Level::default();
    for group in restoring.groups() {
        highest = restoring.read(group, |state| state.level())?.max(highest);
    }
    Ok(highest)
}

/// Checks the root keys and the signatures against the restored directory, and returns the new epoch's first events.
pub(super) fn approval(restoring: &Restoring, ring: &Keyring, plan: &Plan, note: &Note) -> Result<Vec<EventDraft>> {
    let (register, mut ring) = (restoring.read(GroupId::Directory, |state| state.root_register())?, ring.clone());
    register.fault(&ring.root_marks()).map_or(Ok(()), |fault| Err(refused(fault)))?;
    ring.put_in_force(register.in_force);
    let first = plan.wish.members.keys().next().copied().ok_or_else(|| refused("the plan has no members"))?;
    let mut callers =
        vec![crate::runtime::topology::of_the_node(first, crate::runtime::topology::NO_PORT).map_err(refused)?];
    let signers = approved_by(restoring, plan, note)?;
    if !signers.is_empty() {
        callers =
            signers.into_iter().map(|it| Caller { user: it.user, agency: it.agency, ..callers[0].clone() }).collect();
    }
    // Nodes of an earlier release may restore the same plan, and must store the same events.
    let has_level = restoring.read(GroupId::Directory, |state| state.level())?.has(Feature::TakeBack);
    let tokens = Vec::from_iter(has_level.then(|| plans_token(&ring)));
    callers
        .iter()
        .map(|caller| Ok(EventDraft { tokens: tokens.clone(), ..event(&ring, plan, note, caller)? }))
        .collect()
}

/// The index token of the audit events that record restore plans.
pub fn plans_token(ring: &Keyring) -> Token {
    ring.position(b"plans of restores")
}

/// The signers, verified against the restored directory's keys and privileges. Empty if it has no accounts.
fn approved_by(restoring: &Restoring, plan: &Plan, note: &Note) -> Result<Vec<Profile>> {
    let (now, accounts) =
        restoring.read(GroupId::Directory, |state| Ok((state.position()?.time, state.profiles(None, 1)?.rows)))?;
    let (mut signers, mut principals) = (Vec::new(), Vec::new());
    for signature in &note.signatures {
        let unknown =
            || refused(format!("the signature of {} does not match their registered key or this plan", signature.name));
        let Ok(Bearer::User(user)) =
            signature.name.replace("%2B", "+").parse::<CertificateName>().map(|name| name.bearer)
        else {
            return Err(unknown());
        };
        let (key, profile) =
            restoring.read(GroupId::Directory, |state| Ok((state.signing_key(&user)?, state.profile(&user)?)))?;
        let has_signed = key.and_then(|key| key.verifier(plan.cluster)).is_some_and(|key| key.verify(note).is_ok());
        let profile = profile.filter(|_| has_signed).ok_or_else(unknown)?;
        principals.extend(
            restoring.read(GroupId::Directory, |state| state.facts_of(&profile, now))?.map(|facts| facts.principal),
        );
        signers.push(profile);
    }
    if !accounts.is_empty() && !may_approve(&principals, now) {
        return Err(refused(
            "two eligible users must sign the plan (`portcullis backup approve`): one with \
             cluster-administration, and another with that or audit-read",
        ));
    }
    Ok(signers)
}

/// The audit event of a restore. It must be identical on every node, so it uses no randomness.
fn event(ring: &Keyring, plan: &Plan, note: &Note, caller: &Caller) -> Result<EventDraft> {
    let id = RequestId::new(plan.wish.planned, Digest::of(format!("{note}{}", caller.user).as_bytes()).sixteen());
    let header = EventHeader {
        verdict: Verdict::Changed.number(),
        ..EventHeader::new(EventKind::Restore, id, caller, plan.wish.planned)
    };
    let payload = EventPayload { text: Some(note.to_string()), ..EventPayload::default() };
    Ok(EventDraft {
        header,
        payload: ring.seal_alike(Scope::Event(id.0), &payload.to_cbor()).map_err(refused)?,
        tokens: Vec::new(),
    })
}
