//! Stores proposals within their limits, and deletes them when they expire.

use std::collections::BTreeSet;

use crate::access::proposal::{Bundle, OPEN_PER_PERSON_MAX, STORED_MAX};
use crate::audit::event::ChangedRecord;
use crate::base::error::RefusalCode;
use crate::base::ids::{RecordId, UserId};
use crate::base::time::UnixMillis;
use crate::command::Command;
use crate::command::later::Later;
use crate::command::people::common::{Done, Step, rejected};
use crate::command::people::user::SealedPersonal;
use crate::crypto::merkle::Hash;
use crate::crypto::sealed::Sealed;
use crate::records::change::ChangeKind;
use crate::records::record::Stamp;
use crate::storage::handles::{PROPOSAL_INDEX, PROPOSALS, PROPOSED_USERS};
use crate::storage::proposals::{Closed, Ending, Proposal, ProposedUser};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

/// The maximum number of expired proposals that one entry deletes.
const EXPIRED_MAX: usize = 16;

fn index_key(proposal: &Proposal) -> (UnixMillis, RecordId, UserId) {
    (proposal.expires, proposal.id, proposal.proposed.by.clone())
}

/// The users whose ids a proposal reserves with a row in `PROPOSED_USERS`.
fn reserved(proposal: &Proposal) -> Vec<&UserId> {
    match &proposal.bundle {
        Bundle::Replacement(it) => vec![&it.successor.user],
        Bundle::Accounts(_) | Bundle::Invitation(_) => proposal.bundle.users(),
        _ => Vec::new(),
    }
}

/// The `PROPOSED_USERS` rows that reserve a new proposal's user ids, and hold their invitations and personal data.
pub(super) fn users(proposal: &Proposal, personal: &[SealedPersonal]) -> Read<Vec<Write>> {
    let row = |user: &UserId, invitation: Option<Hash>, personal: Option<Sealed>| {
        let (proposal, expires) = (proposal.id, proposal.expires);
        PROPOSED_USERS.put(user, &ProposedUser { user: user.clone(), proposal, expires, invitation, personal })
    };
    if let Bundle::Invitation((user, digest)) = &proposal.bundle {
        return Ok(vec![row(user, Some(*digest), None)?]);
    }
    let accounts = proposal.bundle.accounts().iter().zip(personal);
    accounts.map(|(account, personal)| row(&account.user, account.invitation, Some(personal.sealed.clone()))).collect()
}

pub(super) fn put(proposal: &Proposal) -> Read<Vec<Write>> {
    let closed = u64::from(proposal.closed.is_some());
    Ok(vec![PROPOSALS.put(&proposal.id, proposal)?, PROPOSAL_INDEX.put(&index_key(proposal), &closed)?])
}

/// Stores a closed proposal, without its personal data.
pub(super) fn put_closed(view: &dyn View, proposal: &Proposal) -> Read<Vec<Write>> {
    let mut writes = release_users(view, proposal)?;
    writes.extend(put(proposal)?);
    Ok(writes)
}

/// Withdraws the open proposals of an administrator who leaves, so that they reserve no user ids. The proposal
/// that replaces the administrator stays.
pub(super) fn withdraw_all(view: &dyn View, leaving: &UserId, stamp: &Stamp, done: &mut Done) -> Step<()> {
    for row in view.state().proposals()?.into_iter().filter(|it| it.proposer == *leaving && it.is_open(stamp.at)) {
        let Some(mut proposal) = PROPOSALS.read(view, &row.id)? else { continue };
        if matches!(&proposal.bundle, Bundle::Replacement(it) if it.leaving == *leaving) {
            continue;
        }
        let reason = Some("its proposer has left".to_string());
        proposal.closed = Some(Closed { ending: Ending::Withdrawn, stamp: stamp.clone(), reason });
        proposal.version += 1;
        done.writes.extend(put_closed(view, &proposal)?);
        done.also.push(ChangedRecord::new(proposal.id, proposal.version, ChangeKind::Removed));
    }
    Ok(())
}

/// Deletes the rows with which a proposal reserves user ids, except those that a later proposal has taken over.
fn release_users(view: &dyn View, proposal: &Proposal) -> Read<Vec<Write>> {
    let mut writes = Vec::new();
    for user in reserved(proposal) {
        if PROPOSED_USERS.read(view, user)?.is_some_and(|row| row.proposal == proposal.id) {
            writes.push(PROPOSED_USERS.delete(user));
        }
    }
    Ok(writes)
}

fn delete(view: &dyn View, id: RecordId) -> Read<Vec<Write>> {
    let Some(proposal) = PROPOSALS.read(view, &id)? else { return Ok(Vec::new()) };
    let mut writes = release_users(view, &proposal)?;
    writes.extend([PROPOSALS.delete(&id), PROPOSAL_INDEX.delete(&index_key(&proposal))]);
    Ok(writes)
}

/// Checks that a new proposal may be stored, and returns the writes that must come before it.
pub(super) fn prepare_insert(view: &dyn View, new: &Proposal) -> Step<Vec<Write>> {
    let (proposer, now) = (&new.proposed.by, new.proposed.at);
    for user in reserved(new) {
        if let Some(row) = PROPOSED_USERS.read(view, user)?.filter(|row| now < row.expires) {
            let text =
                format!("the open proposal {} is about this user; close it first (account {user})", row.proposal);
            return Err(rejected(RefusalCode::WrongState, text));
        }
    }
    let all = view.state().proposals()?;
    let open_by_proposer: Vec<RecordId> =
        all.iter().filter(|it| it.proposer == *proposer && it.is_open(now)).map(|it| it.id).collect();
    if open_by_proposer.len() >= OPEN_PER_PERSON_MAX {
        let text = format!("you have {OPEN_PER_PERSON_MAX} open proposals; have some approved, or withdraw them");
        return Err(rejected(RefusalCode::WrongState, text));
    }
    let mut writes = Vec::new();
    if all.len() >= STORED_MAX {
        let Some(oldest) = all.iter().find(|it| !it.is_open(now)) else {
            let text = format!("the cluster has {STORED_MAX} open proposals; approve or reject some first");
            return Err(rejected(RefusalCode::WrongState, text));
        };
        writes.extend(delete(view, oldest.id)?);
    }
    // Any user may propose a signing key, so limit each to one open proposal of this kind: withdraw their earlier ones.
    if matches!(new.bundle, Bundle::SigningKey(_)) {
        for id in &open_by_proposer {
            if let Some(mut earlier) = PROPOSALS.read(view, id)?.filter(|it| matches!(it.bundle, Bundle::SigningKey(_)))
            {
                earlier.closed = Some(Closed { ending: Ending::Withdrawn, stamp: new.proposed.clone(), reason: None });
                earlier.version += 1;
                writes.extend(put(&earlier)?);
            }
        }
    }
    Ok(writes)
}

/// Deletes expired proposals as a side effect of commands that begin or refresh sessions or make a proposal, so that no
/// background worker is needed. No proposals exist below feature level 13, so replaying older log entries produces no
/// extra write.
pub(in crate::command) fn expire(
    view: &dyn View,
    now: UnixMillis,
    command: &Command,
    effects: Effects,
) -> Read<Effects> {
    let sweeps = matches!(
        command,
        Command::BeginSession(_)
            | Command::BeginPasswordSession(_)
            | Command::BeginSingleSignOn(_)
            | Command::SeenSessions(_)
            | Command::Later(Later::Propose(_))
    );
    if !sweeps || crate::command::time::hold(view, now)?.is_some() {
        return Ok(effects);
    }
    let oldest = PROPOSAL_INDEX.scan(view.state()).keys(EXPIRED_MAX, |(expires, id, _)| (expires, id));
    let mut writes = Vec::new();
    for (_, id) in oldest.map_err(unreadable)?.into_iter().filter(|(expires, _)| *expires <= now) {
        writes.extend(delete(view, id)?);
    }
    // The command's own writes come last, since it may take over the row of a user.
    writes.extend(effects.writes);
    Ok(Effects { writes, outcome: effects.outcome })
}

/// Deletes every proposal about one of these purged accounts.
pub(in crate::command) fn forget(view: &dyn View, purged: &BTreeSet<UserId>) -> Read<Vec<Write>> {
    let mut writes = Vec::new();
    for row in view.state().proposals().map_err(unreadable)? {
        let proposal = PROPOSALS.read(view, &row.id)?;
        if proposal.is_some_and(|it| it.bundle.users().into_iter().any(|user| purged.contains(user))) {
            writes.extend(delete(view, row.id)?);
        }
    }
    Ok(writes)
}
