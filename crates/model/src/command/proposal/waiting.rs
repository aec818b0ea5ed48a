//! Turns an ordinary command into a proposal if it could make screening more lenient, or gives an account a part in a
//! two-person rule (decision 141).
//!
//! The command has already passed its own checks. A second person completes it by approving the proposal, or by sending
//! the same command.

use std::collections::BTreeSet;

use super::plan::By;
use super::{id_of, rows};
use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::proposal::{Bundle, VALID_MS};
use crate::access::reference::{TableName, built_in};
use crate::access::two_person::{Part, part};
use crate::access::waiting::{Change, Power};
use crate::base::caller::Caller;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, RoleId, UserId};
use crate::base::time::UnixMillis;
use crate::cluster::feature::Feature;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::later::Later;
use crate::command::people::common::{Done, Step, Stop, denied, entitled, existing_account, rejected};
use crate::command::people::role;
use crate::command::people::user::{self, Assignment, ChangeUser, Grant, UserChange};
use crate::command::source::{self, ChangeSource, SourceChange};
use crate::command::{Command, Outcome, entry_rules, matching, put_table};
use crate::records::record::Stamp;
use crate::storage::handles::{AGENCIES, POLICIES, PROFILES, PROPOSALS, REFERENCE, ROLES};
use crate::storage::proposals::{Closed, Ending, Proposal};
use crate::storage::view::{View, Write};

/// The result of the two-person check of a command: it either waits as a proposal, or completes an earlier one.
pub(in crate::command) struct Gated {
    /// None if the caller is the second person.
    pub refusal: Option<Refusal>,
    /// The writes that open or close the proposal.
    pub writes: Vec<Write>,
}

/// None if one person is enough for this command.
pub(in crate::command) fn gate(view: &dyn View, now: UnixMillis, envelope: &Envelope) -> Step<Option<Gated>> {
    let Some(caller) = envelope.caller.as_ref() else { return Ok(None) };
    if !view.level()?.has(Feature::TwoPersonAccess) {
        return Ok(None);
    }
    // Only a node without authentication lets in a caller of an unknown agency, and it has nobody who could approve.
    let Some(agency) = AGENCIES.read(view, &caller.agency)? else { return Ok(None) };
    let affects_all_ports = matches!(
        envelope.command,
        Command::PutPolicies(_) | Command::PutTable(_) | Command::Later(Later::ChangeEntryRules(_))
    );
    if affects_all_ports && !agency.operator {
        let text = "every port uses this, so only the operating agency changes it";
        return Err(denied(RefusalCode::NotEntitled, Denial::Approval, text));
    }
    let Some(change) = change_of(view, now, caller, &envelope.command)? else { return Ok(None) };
    if PROFILES.read(view, &caller.user)?.is_none_or(|it| it.agency != caller.agency) {
        return Err(rejected(
            RefusalCode::NotEntitled,
            "this change takes two people, and a system is not one of them",
        ));
    }
    if responsible_users(view, &change)?.contains(&caller.user) {
        let text = "you caused the change that this limit holds, so others must raise it";
        return Err(rejected(RefusalCode::SeparationOfDuties, text));
    }
    let (bundle, stamp) = (Bundle::Change(Box::new(change)), Stamp { by: caller.user.clone(), at: now });
    let mut callers_proposal = None;
    for mut same in open_change_proposals(view, now)?.into_iter().filter(|it| it.bundle == bundle) {
        if same.proposed.by == caller.user {
            callers_proposal = Some(same.id);
        } else if PROFILES.read(view, &same.proposed.by)?.is_some_and(|first| first.is_active()) {
            same.closed = Some(Closed { ending: Ending::Approved, stamp, reason: None });
            same.version += 1;
            return Ok(Some(Gated { refusal: None, writes: rows::put(&same)? }));
        }
    }
    if let Some(id) = callers_proposal {
        return Ok(Some(waits(id, Vec::new())));
    }
    let id = id_of(envelope.request);
    if PROPOSALS.read(view, &id)?.is_some() {
        return Err(rejected(RefusalCode::WrongState, format!("the proposal {id} of this request is closed")));
    }
    let expires = now.after(VALID_MS);
    let proposal = Proposal { id, proposed: stamp, expires, bundle, signers: Vec::new(), closed: None, version: 1 };
    let mut writes = rows::prepare_insert(view, &proposal)?;
    writes.extend(rows::put(&proposal)?);
    Ok(Some(waits(id, writes)))
}

fn waits(id: RecordId, writes: Vec<Write>) -> Gated {
    let text = format!(
        "nothing has changed yet: this waits for a second person, who runs `portcullis approve {id}` within seven days"
    );
    Gated { refusal: Some(Refusal::new(RefusalCode::SecondPerson, text)), writes }
}

fn open_change_proposals(view: &dyn View, now: UnixMillis) -> Step<Vec<Proposal>> {
    let mut proposals = Vec::new();
    for row in view.state().proposals()?.into_iter().filter(|row| row.is_open(now)) {
        proposals.extend(PROPOSALS.read(view, &row.id)?.filter(|it| matches!(it.bundle, Bundle::Change(_))));
    }
    Ok(proposals)
}

/// The change that a command asks for, if it must wait.
fn change_of(view: &dyn View, now: UnixMillis, caller: &Caller, command: &Command) -> Step<Option<Change>> {
    Ok(match command {
        Command::PutPolicies(next) => {
            let loosens = !POLICIES.read(view, &())?.unwrap_or_default().loosenings(next).is_empty();
            loosens.then(|| Change::Policies(next.clone()))
        }
        Command::PutTable(it) if it.table == TableName::ClassesOfAdmission => {
            let before = REFERENCE.read(view, &it.table)?.unwrap_or_else(|| built_in(it.table));
            let loosens = !before.loosened_classes(&it.entries).is_empty();
            loosens.then(|| Change::Classes((it.entries.clone(), it.expected_version)))
        }
        Command::Later(Later::ChangeEntryRules(it)) => {
            it.change.takes_two().then(|| Change::EntryRules((it.change.clone(), it.expected_version)))
        }
        Command::ChangeSource(ChangeSource { source, change: SourceChange::Limit(percent), .. }) => {
            let loosens = *percent > source::effective_limit(view, &caller.agency, source)?;
            loosens.then(|| Change::SourceLimit((caller.agency.clone(), source.clone(), *percent)))
        }
        Command::ChangeUser(ChangeUser { user, change, .. }) => {
            let (power, functions) = match change {
                UserChange::Grant(Grant::Role(id)) => (Power::Role(id.clone()), functions_of(view, id)?),
                UserChange::Grant(Grant::Function(it)) => (Power::Function(*it), vec![*it]),
                UserChange::OpenTransaction(it) => {
                    (Power::Assignment((it.function, it.from, it.to)), vec![it.function])
                }
                _ => return Ok(None),
            };
            completes_two_person_rule(view, now, &caller.user, functions)?.then(|| Change::Grant((user.clone(), power)))
        }
        // A new role has no holders.
        Command::PutRole(it) if it.expected_version > 0 => {
            let before = functions_of(view, &it.role)?;
            let added = it.functions.iter().copied().filter(|function| !before.contains(function)).collect();
            let role = || Change::Role((it.role.clone(), it.functions.clone(), it.expected_version));
            completes_two_person_rule(view, now, &caller.user, added)?.then(role)
        }
        _ => None,
    })
}

fn functions_of(view: &dyn View, role: &RoleId) -> Step<Vec<Function>> {
    Ok(ROLES.read(view, role)?.into_iter().flat_map(|role| role.functions).collect())
}

/// Whether `who` could complete a two-person rule alone by controlling an account with these functions. Normally the
/// account needs an approver's function. If `who` can approve lookouts, a requester's function is enough.
fn completes_two_person_rule(view: &dyn View, now: UnixMillis, who: &UserId, functions: Vec<Function>) -> Step<bool> {
    let approves =
        view.state().is_small_team_administrator(who)? || granted(view, now, who)?.contains(&Function::LookoutApprove);
    let least = if approves { Part::First } else { Part::Second };
    Ok(functions.into_iter().any(|function| part(function) >= least))
}

/// An account's functions, including those that are frozen or not yet in force.
fn granted(view: &dyn View, now: UnixMillis, account: &UserId) -> Step<Vec<Function>> {
    let Some(profile) = PROFILES.read(view, account)? else { return Ok(Vec::new()) };
    let mut functions = Vec::from_iter(profile.functions.keys().copied());
    functions.extend(profile.transactions.iter().filter(|it| now < it.to).map(|it| it.function));
    for role in profile.roles.keys() {
        functions.extend(functions_of(view, role)?);
    }
    Ok(functions)
}

/// Whether `who` needs a second person to set an account's password or signing key: if controlling the account would
/// let `who` complete a two-person rule alone, or while a proposed grant to the account awaits approval.
pub(in crate::command) fn is_guarded(view: &dyn View, now: UnixMillis, who: &UserId, account: &UserId) -> Step<bool> {
    if !view.level()?.has(Feature::TwoPersonAccess) {
        return Ok(false);
    }
    let is_awaited = open_change_proposals(view, now)?.iter().any(|it| it.bundle.users().contains(&account));
    Ok(is_awaited || completes_two_person_rule(view, now, who, granted(view, now, account)?)?)
}

/// Who may approve a change.
pub(super) fn approvers(view: &dyn View, proposer: &UserId, change: &Change) -> Step<By> {
    let (agency, or_operator) = match change {
        Change::Grant((user, _)) => (existing_account(view, user)?.agency, true),
        _ => (existing_account(view, proposer)?.agency, false),
    };
    let mut except = responsible_users(view, change)?;
    except.insert(proposer.clone());
    Ok(By::Colleague { agency, or_operator, except: except.into_iter().collect() })
}

/// The users who caused the held import that raising a source's change limit would let through.
fn responsible_users(view: &dyn View, change: &Change) -> Step<BTreeSet<UserId>> {
    match change {
        Change::SourceLimit((agency, source, _)) => Ok(source::responsible_users(view, agency, source)?),
        _ => Ok(BTreeSet::new()),
    }
}

/// Makes an approved change by the rule of its command, in the name of its proposer.
pub(super) fn apply(view: &dyn View, context: Context, proposer: &UserId, change: &Change) -> Step<Done> {
    let account = existing_account(view, proposer)?;
    if !account.is_active() {
        return Err(rejected(RefusalCode::WrongState, format!("its proposer {proposer} is no longer active")));
    }
    let stamp = Stamp { by: proposer.clone(), at: context.time };
    let actor = || entitled(view, account.clone(), change.function(), context.time);
    match change {
        Change::Policies(policies) => {
            let effects = matching::put(view, policies)?;
            if let Outcome::Refused(refusal) = effects.outcome {
                return Err(Stop::Refused(refusal, None));
            }
            let id = RecordId::of_object("matching-policies", "");
            Ok(Done {
                writes: effects.writes,
                ..Done::new(POLICIES.put_version(policies.clone()), id, policies.version)
            })
        }
        Change::Classes((entries, version)) => {
            put_table::put(view, stamp, TableName::ClassesOfAdmission, entries, *version)
        }
        Change::EntryRules((change, version)) => entry_rules::apply(view, stamp, change, *version),
        Change::SourceLimit((agency, source, percent)) => source::set_limit(view, agency, source, *percent, stamp),
        Change::Grant((holder, power)) => {
            let change = match power.clone() {
                Power::Role(id) => UserChange::Grant(Grant::Role(id)),
                Power::Function(function) => UserChange::Grant(Grant::Function(function)),
                Power::Assignment((function, from, to)) => {
                    UserChange::OpenTransaction(Assignment { function, from, to })
                }
            };
            user::apply(view, &actor()?, &existing_account(view, holder)?, &change)
        }
        Change::Role((id, functions, version)) => role::put(view, context, &actor()?, id, *version, functions),
    }
}
