//! A proposal's visibility and status for one person. Both come from the rules that decide an approval.

use std::collections::BTreeSet;

use super::plan::has_step_for;
use super::run::{Need, Signed, allowed, counting, run, with_signature};
use crate::access::function::Function;
use crate::access::people::Profile;
use crate::base::ids::{GroupId, UserId};
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::people::common::Stop;
use crate::storage::proposals::Proposal;
use crate::storage::view::{Read, View};

/// A proposal as one person sees it. All fields are empty or false if the proposal is not open.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Status {
    pub needs: Vec<Need>,
    /// Why it cannot take effect now, whoever signs.
    pub problem: Option<String>,
    /// The signers whose signatures no longer count.
    pub lapsed: Vec<UserId>,
    pub may_approve: bool,
    /// Whether the person's approval would be the last.
    pub completes: bool,
    pub may_reject: bool,
    pub may_withdraw: bool,
}

/// Whether a person signed or closed a proposal, or could take one of its steps while it is open.
pub(super) fn concerns(
    view: &dyn View,
    proposal: &Proposal,
    person: &Profile,
    functions: &BTreeSet<Function>,
    now: UnixMillis,
) -> Read<bool> {
    let took_part = proposal.proposed.by == person.user
        || proposal.signers.iter().any(|it| it.user == person.user)
        || proposal.closed.as_ref().is_some_and(|it| it.stamp.by == person.user);
    Ok(person.is_active()
        && (took_part || (proposal.is_open(now) && has_step_for(view, proposal, person, functions, now)?)))
}

/// None if the proposal does not concern the person. `functions` are those that the access policies allow them.
pub fn status(
    view: &dyn View,
    proposal: &Proposal,
    person: &Profile,
    functions: &BTreeSet<Function>,
    now: UnixMillis,
) -> Read<Option<Status>> {
    if !concerns(view, proposal, person, functions, now)? {
        return Ok(None);
    }
    if !proposal.is_open(now) {
        return Ok(Some(Status::default()));
    }
    // A node's clock may be behind the log's, and a rule refuses facts that are attested in the future.
    let time = proposal.signers.iter().map(|it| it.at).fold(now.max(proposal.proposed.at), UnixMillis::max);
    let context = Context { group: GroupId::Directory, index: 0, time };
    let signed = counting(view, proposal)?;
    let (needs, problem) = match run(view, context, proposal, &signed) {
        Ok(run) => (run.needs, None),
        Err(Stop::Refused(refusal, _)) => (Vec::new(), Some(refusal.text)),
        Err(Stop::View(error)) => return Err(error),
    };
    let trial_signature = Signed { user: &person.user, at: time, functions };
    // If the person has already signed with the same functions, signing again cannot advance the proposal, so the trial
    // run with their signature is skipped.
    let is_repeat =
        !needs.is_empty() && signed.iter().any(|it| it.user == trial_signature.user && it.functions == functions);
    let approved =
        if is_repeat { None } else { allowed(with_signature(view, context, proposal, trial_signature))?.flatten() };
    let is_proposer = proposal.proposed.by == person.user;
    let users = proposal.signers.iter().map(|it| &it.user);
    Ok(Some(Status {
        needs,
        problem,
        lapsed: users.filter(|user| signed.iter().all(|it| it.user != *user)).cloned().collect(),
        may_approve: approved.is_some(),
        completes: approved.is_some_and(|run| run.needs.is_empty()),
        may_reject: !is_proposer && has_step_for(view, proposal, person, functions, now)?,
        may_withdraw: is_proposer,
    }))
}
