//! Runs a proposal's steps on a scratch copy of the state, each in the name of a signer who is entitled to it now.
//!
//! A step that no signer can take is *rehearsed* as somebody who could. That checks the steps after it, so mistakes
//! show when a bundle is proposed. A run with a rehearsed step lists the missing approvals as [`Need`]s, and its writes
//! are discarded.

use std::collections::BTreeSet;

use super::plan::{Action, By, Task, tasks};
use crate::access::function::Function;
use crate::access::people::Floor;
use crate::access::proposal::Bundle;
use crate::audit::event::{ChangedRecord, EventKind};
use crate::base::error::RefusalCode;
use crate::base::ids::UserId;
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::people::common::{
    Actor, Done, Step, Stop, agency_and_principal, entitled, existing_account, rejected,
};
use crate::storage::Overlay;
use crate::storage::handles::{PROFILES, SIGNATURES, SIGNING_KEYS};
use crate::storage::proposals::{Proposal, Signer};
use crate::storage::view::{Read, View, Write};

/// A signature that counts, or one that a person could give.
#[derive(Clone, Copy)]
pub(super) struct Signed<'a> {
    pub user: &'a UserId,
    pub at: UnixMillis,
    pub functions: &'a BTreeSet<Function>,
}

impl<'a> Signed<'a> {
    pub fn of(signer: &'a Signer) -> Self {
        Self { user: &signer.user, at: signer.at, functions: &signer.functions }
    }
}

/// A missing approval: a step requires this function, and no signer so far can take that step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Need {
    pub function: Function,
    /// Who could take the step. Empty: other members of the operating agency, or of the agency concerned.
    pub users: Vec<UserId>,
}

/// The steps of one kind that one signer took.
pub(super) struct Taken {
    pub user: UserId,
    pub function: Function,
    pub kind: EventKind,
    pub changes: Vec<ChangedRecord>,
}

/// The result of running a proposal with some signatures. It may take effect only if it has no needs.
#[derive(Default)]
pub(super) struct Run {
    pub writes: Vec<Write>,
    pub floors: Vec<Floor>,
    pub taken: Vec<Taken>,
    pub needs: Vec<Need>,
    /// The number of steps that no signer took.
    open: usize,
    acted: BTreeSet<UserId>,
}

/// A signer with one function that they may use now.
struct Entitled {
    actor: Actor,
    function: Function,
    signed: UnixMillis,
}

/// The step's value, or `None` if the step was refused. Read errors are passed on.
pub(super) fn allowed<T>(step: Step<T>) -> Read<Option<T>> {
    match step {
        Ok(value) => Ok(Some(value)),
        Err(Stop::Refused(..)) => Ok(None),
        Err(Stop::View(error)) => Err(error),
    }
}

/// Whether a signature still counts: its signer is still active, has lost no access since signing, and has the same
/// signing key.
pub(super) fn counts(view: &dyn View, signer: &Signer) -> Read<bool> {
    if !PROFILES.read(view, &signer.user)?.is_some_and(|it| it.is_active() && it.epoch == signer.epoch) {
        return Ok(false);
    }
    let key = SIGNING_KEYS.read(view, &signer.user)?.map(|it| it.key);
    // An unsigned approval lapses once signatures are demanded. The exception is a user who proposes their own signing
    // key: they take no step, so their `functions` are empty.
    Ok(key == signer.key && (key.is_some() || signer.functions.is_empty() || SIGNATURES.read(view, &())?.is_none()))
}

/// The signatures that count, newest first.
pub(super) fn counting<'a>(view: &dyn View, proposal: &'a Proposal) -> Read<Vec<Signed<'a>>> {
    let mut signed = Vec::new();
    for signer in proposal.signers.iter().rev() {
        if counts(view, signer)? {
            signed.push(Signed::of(signer));
        }
    }
    Ok(signed)
}

/// Runs the proposal with `new` added to its signatures. Returns `None` if that signature completes none of the steps
/// that were still open.
pub(super) fn with_signature(
    view: &dyn View,
    context: Context,
    proposal: &Proposal,
    new: Signed<'_>,
) -> Step<Option<Run>> {
    let earlier = counting(view, proposal)?;
    let mut all = vec![new];
    all.extend(earlier.iter().copied().filter(|it| it.user != new.user));
    let after = run(view, context, proposal, &all)?;
    let helps = after.acted.contains(new.user)
        && (after.needs.is_empty()
            || allowed(run(view, context, proposal, &earlier))?.is_none_or(|before| after.open < before.open));
    Ok(helps.then_some(after))
}

/// Gives each step to the first signer whom its rule accepts. An error says why nobody could take a step.
pub(super) fn run(view: &dyn View, context: Context, proposal: &Proposal, signed: &[Signed<'_>]) -> Step<Run> {
    if matches!(proposal.bundle, Bundle::SigningKey(_)) && signed.iter().all(|it| *it.user != proposal.proposed.by) {
        return Err(rejected(
            RefusalCode::WrongState,
            "the holder's account has changed; they must propose the key again",
        ));
    }
    let tasks = tasks(view, proposal)?;
    // Entitlement is judged before the first step, so a bundle cannot entitle its own signers.
    let mut signers = Vec::new();
    for one in signed {
        let account = existing_account(view, one.user)?;
        for function in one.functions.iter().copied() {
            let actor = allowed(entitled(view, account.clone(), function, context.time))?;
            signers.extend(actor.map(|actor| Entitled { actor, function, signed: one.at }));
        }
    }
    let first = attempt(view, context, proposal, &tasks, &signers)?;
    if first.needs.is_empty() || !matches!(proposal.bundle, Bundle::Partner(_)) {
        return Ok(first);
    }
    // The agreement's review may have been given to the only signer who could also approve it, and one person cannot do
    // both. Trying the signers in reverse order gives the review to someone else.
    signers.reverse();
    let second = attempt(view, context, proposal, &tasks, &signers)?;
    Ok(if second.open < first.open { second } else { first })
}

fn attempt(
    view: &dyn View,
    context: Context,
    proposal: &Proposal,
    tasks: &[Task<'_>],
    signers: &[Entitled],
) -> Step<Run> {
    let (proposer, entry) = (&proposal.proposed.by, (context.index, view.level()?));
    let (mut state, mut run) = (Overlay::new(view.state()), Run::default());
    let mut dummy_approver = dummy_approver(view, proposer, context.time)?;
    // The signer who took the step before. None if it was rehearsed.
    let mut previous: Option<&UserId> = None;
    for (number, task) in tasks.iter().enumerate() {
        let action = &task.action;
        // This step cannot be rehearsed: its rule reads the previous signer's account, and a stand-in has none. No
        // later step depends on it.
        if previous.is_none() && matches!(action, Action::ConfirmInterface(_)) {
            run.need(task, None);
            continue;
        }
        let barred = previous.filter(|_| matches!(action, Action::Second));
        let fits = |it: &&Entitled| {
            it.function == action.function() && task.by.admits(&it.actor) && barred != Some(&it.actor.profile.user)
        };
        let mut taken = None;
        for signer in signers.iter().filter(fits) {
            if let Some(done) = allowed(action.perform(&state, context, proposer, &signer.actor, signer.signed))? {
                taken = Some((&signer.actor.profile.user, done));
                break;
            }
        }
        previous = taken.as_ref().map(|(user, _)| *user);
        let done = match taken {
            Some((user, done)) => {
                run.credit(user, action, &done);
                if action.is_joint() {
                    run.credit(proposer, action, &done);
                }
                done
            }
            None => {
                run.need(task, barred);
                dummy_approver.profile.user = UserId::new(&format!("(approver-{number})"))?;
                let perform = |actor: &Actor| action.perform(&state, context, proposer, actor, context.time);
                let rehearsed = match &task.by {
                    By::Operator | By::Colleague { .. } => perform(&dummy_approver),
                    By::OneOf(users) => rehearse(view, users, action.function(), context.time, perform),
                };
                rehearsed.map_err(|stop| match task.account {
                    Some(user) => with_note(stop, &format!("(account {user})")),
                    None => stop,
                })?
            }
        };
        state.write(entry, done.writes.clone())?;
        run.writes.extend(done.writes);
        run.floors.extend(done.floors);
    }
    Ok(run)
}

/// A stand-in for rehearsals: a member of the operating agency without an account. The caller sets its user id.
fn dummy_approver(view: &dyn View, proposer: &UserId, now: UnixMillis) -> Step<Actor> {
    let profile = existing_account(view, proposer)?;
    let (mut agency, principal) = agency_and_principal(view, &profile, now)?;
    agency.operator = true;
    Ok(Actor { profile, agency, principal, now })
}

/// Rehearses a step as the first of these people who could take it, or returns the first one's refusal.
fn rehearse(
    view: &dyn View,
    users: &[UserId],
    function: Function,
    now: UnixMillis,
    perform: impl Fn(&Actor) -> Step<Done>,
) -> Step<Done> {
    let mut refusal = None;
    for user in users {
        let actor = existing_account(view, user).and_then(|account| entitled(view, account, function, now));
        match actor.and_then(|actor| perform(&actor)) {
            Err(stop @ Stop::Refused(..)) => {
                refusal = refusal.or_else(|| Some(with_note(stop, &format!("[{function}, by {user}]"))));
            }
            other => return other,
        }
    }
    let nobody = "this needs a second administrator or national control officer, and there is none";
    Err(refusal.unwrap_or_else(|| rejected(RefusalCode::SecondPerson, nobody)))
}

fn with_note(mut stop: Stop, note: &str) -> Stop {
    if let Stop::Refused(refusal, _) = &mut stop {
        refusal.text = format!("{} {note}", refusal.text);
    }
    stop
}

impl Run {
    fn need(&mut self, task: &Task<'_>, barred: Option<&UserId>) {
        let users = match &task.by {
            By::Operator | By::Colleague { .. } => Vec::new(),
            By::OneOf(users) => users.iter().filter(|user| Some(*user) != barred).cloned().collect(),
        };
        let need = Need { function: task.action.function(), users };
        if !self.needs.contains(&need) {
            self.needs.push(need);
        }
        self.open += 1;
    }

    fn credit(&mut self, user: &UserId, action: &Action<'_>, done: &Done) {
        self.acted.insert(user.clone());
        let main_change =
            done.changed.change.map(|kind| ChangedRecord::new(done.changed.id, done.changed.version, kind));
        let changes: Vec<ChangedRecord> = main_change.into_iter().chain(done.also.iter().cloned()).collect();
        let (function, kind) = (action.function(), action.event_kind());
        match self.taken.iter().position(|it| it.user == *user && it.function == function && it.kind == kind) {
            Some(at) => self.taken[at].changes.extend(changes),
            None if changes.is_empty() => {}
            None => self.taken.push(Taken { user: user.clone(), function, kind, changes }),
        }
    }
}
