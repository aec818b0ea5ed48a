//! Restores onto a sharded layout: assigns the groups of a trial restore to the new members, and builds one node's
//! share (decision 106).

use std::collections::BTreeMap;

use model::base::ids::{Epoch, GroupId, NodeId};
use model::cluster::backup::sharded::{Assignment, Before, PlanText, repairs_line};
use model::cluster::backup::{Digest, Plan};
use model::cluster::placement::Site;
use model::keys::root_key::ROOT_KEY_FIRST;
use model::keys::seal::{AES_256_GCM, Keyring, Scope, Sealed};
use model::storage::tables::LAYOUT;
use raft::restore::Restoring;

use super::restore::{MISMATCH, NO_LAYOUT, approval, check_note, epoch_of, highest_level, picks_of, refuse_old_ids};
use super::{NodeRestore, Result, ledger, refused};
use crate::runtime::identity::Identity;

/// The size limit of the repairs, the changes by which the trial restore made the groups consistent. With more, the
/// plan file would be too large for `portcullis backup approve`.
const REPAIRS_BYTES_MAX: usize = 90 << 20;

/// The placement of the cluster that a trial has restored. None under full replication.
pub fn placement_before(restoring: &Restoring) -> Result<Option<Before>> {
    let (layout, applied, logs) = restoring
        .read(GroupId::Directory, |state| Ok((LAYOUT.get(state.0, &())?, state.placement()?, state.audit_groups()?)))?;
    Ok(layout.map(|layout| Before {
        groups: restoring.groups().collect(),
        homes: logs.regions().map(|(group, region)| (group, region.to_string())).collect(),
        placement: applied.map(|applied| applied.placement.wish).unwrap_or_default(),
        layout,
    }))
}

/// The file of a plan that assigns the groups of its trial to the members.
pub fn plan_file(
    restoring: &Restoring,
    mut plan: Plan,
    before: &Before,
    sites: &BTreeMap<NodeId, Site>,
    ring: &Keyring,
) -> Result<String> {
    // Encrypt the repairs: they hold audit events, and a plan must not name a person or a record.
    let sealed = ring.for_ledger().seal_alike(Scope::Backup, &restoring.repairs()?).map_err(refused)?;
    let repairs = [&sealed.nonce[..], &sealed.ciphertext].concat();
    if repairs.len() > REPAIRS_BYTES_MAX {
        return Err(refused(
            "too many messages are waiting between the groups for a sharded plan: use --full-replication",
        ));
    }
    let layout = Assignment::new(before, &plan.wish.members, sites, Digest::of(&repairs)).map_err(refused)?;
    for sentence in &mut plan.may_be_lost {
        *sentence = sentence.replace(NO_LAYOUT, "Each node gets the groups that the layout assigns to it.");
    }
    if !before.layout.documents.is_empty() {
        plan.may_be_lost.push("No node mirrors all documents until `cluster rebalance --documents-at`.".into());
    }
    if let Some(region) = before.placement.audit_region.as_ref().filter(|_| layout.placement.audit_region.is_none()) {
        plan.may_be_lost.push(format!("audit-0 is no longer kept in {region}: too few members have that --site."));
    }
    let text = serde_json::to_string_pretty(&PlanText::new(plan, Some(layout))).map_err(refused)?;
    Ok(format!("{text}\n{}", repairs_line(&repairs).trim_end()))
}

fn decrypt_repairs(layout: &Assignment, line: &str, ring: &Keyring) -> Result<Vec<u8>> {
    let changed = || refused("the last line of the plan file is missing or was changed: use an exact copy");
    let bytes = layout.repairs_in(line).ok_or_else(changed)?;
    let (nonce, ciphertext) = bytes.split_first_chunk().ok_or_else(changed)?;
    let sealed = Sealed { algorithm: AES_256_GCM, key: ROOT_KEY_FIRST, nonce: *nonce, ciphertext: ciphertext.to_vec() };
    ring.for_ledger().open(Scope::Backup, &sealed).map_err(|_| refused("the plan was made with another --key-file"))
}

/// Builds a node's groups in an empty engine, and reads no other group's backup. Returns the new epoch.
pub async fn restore_node(restore: NodeRestore<'_>, plan: &Plan, layout: &Assignment, repairs: &str) -> Result<Epoch> {
    let NodeRestore { engine, node, found, ledgers, ring, note, begins } = restore;
    check_note(note, plan, node)?;
    layout.check(&plan.wish.members).map_err(refused)?;
    let (repairs, own_groups) = (decrypt_repairs(layout, repairs, ring)?, layout.groups_of(node));
    let mut share = plan.clone();
    share.sources.retain(|group, _| own_groups.contains(group));
    let (picks, mut restoring) = (picks_of(found, &share)?, Restoring::new(engine.clone())?);
    for &group in &own_groups {
        match picks.get(&group).zip(plan.sources.get(&group)) {
            None if group == GroupId::Directory => return Err(refused(MISMATCH)),
            None => restoring.take_empty(group)?,
            Some((found, source)) => {
                begins(group, found);
                let open = |object| found.archive.get(&found.name, object).map_err(|error| error.to_string());
                let index = restoring.take(group, (&found.chain, &open), plan.wish.until(group)).await?;
                let origin = found.chain.last().map(|(_, last)| (last.cluster, last.epoch));
                if index != source.index || origin != Some((plan.cluster, plan.epoch)) {
                    return Err(refused(MISMATCH));
                }
            }
        }
        if group == GroupId::Directory {
            // Check the approval before the large groups are read, and before the repairs are trusted.
            approval(&restoring, ring, plan, note)?;
            refuse_old_ids(&restoring.read(group, |state| state.nodes())?, &plan.wish)?;
        }
    }
    let facts = Vec::from_iter(ledger::merge(ledgers, plan.cluster)?.into_values());
    if !restoring.replay_repairs(&repairs, &facts).await? {
        return Err(refused(MISMATCH));
    }
    let (events, format) = (approval(&restoring, ring, plan, note)?, highest_level(&restoring)?);
    let (stored, applied) = layout.stored(&plan.wish);
    restoring.begin_sharded(&stored, &applied, plan.wish.planned, events).await?;
    let groups = Vec::from_iter(layout.voters.keys().copied());
    // As on any node that only mirrors them, the other groups have empty stores.
    for group in groups.iter().filter(|group| !own_groups.contains(group)) {
        engine.state(*group)?;
    }
    let epoch = epoch_of(note);
    // Write this last, so that no node can start on an interrupted restore.
    let identity = Identity { format, cluster: plan.cluster, epoch, node, key_check: ring.check(), groups };
    identity.write(&*engine).map_err(refused)?;
    Ok(epoch)
}
