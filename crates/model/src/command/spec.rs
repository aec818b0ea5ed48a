//! The specification of a command, and the parts of it that depend on the command's content.

use self::Disk::{Bulk, Small};
use crate::access::function::Function;
use crate::access::interface::Declaration;
use crate::access::proposal::Bundle;
use crate::access::screening_profile::needs_no_attestation;
use crate::cluster::feature::Feature;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::later::Later;
use crate::command::move_slots::{MoveSlots, Step};
use crate::command::notices::TellOwners;
use crate::command::people::founding::Found;
use crate::command::people::policy_bundle::PolicyStep;
use crate::command::people::user::{Grant, UserChange};
use crate::command::signed::Act;
use crate::crypto::sealed::Sealed;
use crate::records::life::NoticeKind;
use crate::records::record::Dataset;

/// What the cluster must know about a command besides its rule.
#[derive(Debug)]
pub struct Spec<'a> {
    /// The feature level from which it may be proposed.
    pub level: Level,
    pub retry: Retry,
    pub disk: Disk,
    /// What it stores under a root key. It is refused if that key has been replaced.
    pub under_root_key: Vec<&'a Sealed>,
    /// What the caller signs. Sign what grants access or cannot be undone. Do not sign a revocation that can be reversed,
    /// since it must not wait for a lost key.
    pub signature: Option<Act>,
}

/// How a command is idempotent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retry {
    /// On a retry, its rule returns the outcome that is stored for the request id, even if the access decision has
    /// expired. For a new request, the rule checks the access decision itself.
    Remembered,
    /// The access decision is checked first, then the rule runs again. The rule must be safe to run twice.
    Reapplied,
}

/// How much disk space a command takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disk {
    Small,
    /// Large and able to wait, so it is refused when the disk is nearly full.
    Bulk,
}

impl Level {
    /// The level from which a command may be proposed.
    pub fn of(command: &Command) -> Self {
        command.spec().level
    }

    /// The level that a node must support to apply a command.
    pub fn to_apply(command: &Command) -> Self {
        match command {
            Command::RaiseLevel(level) => *level,
            // `of_bundle` demands a higher level for accounts without a port. An earlier release may have proposed such
            // accounts at the lower level, so applying the entry must not need more.
            Command::Later(Later::Propose(it)) if matches!(it.bundle, Bundle::Accounts(_)) => Self::REPAIR,
            _ => Self::of(command),
        }
    }
}

/// Whether a command is refused when the disk is nearly full.
pub fn is_bulk(command: &Command) -> bool {
    command.spec().disk == Bulk
}

/// Only the start of a slot move is refused on a nearly full disk. A move that has begun must be able to finish,
/// because writes to its slot wait for it.
pub(super) fn of_move(moves: &MoveSlots) -> Disk {
    if moves.steps.iter().any(|(_, step)| matches!(step, Step::Begin(_))) { Bulk } else { Small }
}

pub(super) fn of_interface(declaration: &Declaration) -> Level {
    if declaration.dialects().next().is_some() {
        return Feature::Dialects.level();
    }
    if declaration.compares_faces() { Level::NATIONAL } else { Level::INTERFACES }
}

pub(super) fn of_bundle(bundle: &Bundle) -> Level {
    match bundle {
        Bundle::Partner(partner) => partner.interfaces.iter().map(of_interface).fold(Level::REPAIR, Ord::max),
        Bundle::TrustRoots(_) => Level::NATIONAL,
        // Clients sign the newest text, which replicas accept only from this level.
        Bundle::Accounts(accounts) if accounts.iter().any(needs_no_attestation) => Level::INTEGRITY,
        Bundle::Change(_) | Bundle::Replacement(_) | Bundle::Passkeys(_) => Level::INTEGRITY,
        _ => Level::REPAIR,
    }
}

pub(super) fn of_image(dataset: Dataset) -> Level {
    if dataset == Dataset::Tecs { Level::FIRST } else { Level::CASES }
}

pub(super) fn personal_data(change: &UserChange) -> Option<&Sealed> {
    if let UserChange::Personal(personal) = change { Some(&personal.sealed) } else { None }
}

pub(super) fn of_notices(tell: &TellOwners) -> Level {
    let levels = tell.met.iter().map(|met| match met.kind {
        NoticeKind::MatchConfirmed => Level::CASES,
        NoticeKind::LookBackIncomplete => Level::CALIBRATION,
        _ => Level::FIRST,
    });
    levels.max().unwrap_or(Level::FIRST)
}

pub(super) fn of_functions<'a>(functions: impl IntoIterator<Item = &'a Function>) -> Level {
    functions.into_iter().copied().map(Level::of_function).max().unwrap_or(Level::FIRST)
}

pub(super) fn of_founding(Found { founding, .. }: &Found) -> Level {
    let of_roles = founding.roles.iter().flat_map(|role| &role.functions);
    let of_founders = founding
        .founders
        .iter()
        .flat_map(|it| it.functions.keys().chain(it.assign.iter().map(|right| &right.function)));
    of_functions(of_roles.chain(of_founders))
}

pub(super) fn of_user_change(change: &UserChange) -> Level {
    use UserChange as U;
    match change {
        U::Grant(Grant::Function(function)) | U::Revoke(Grant::Function(function)) => Level::of_function(*function),
        U::OpenTransaction(assigned) | U::CloseTransaction(assigned) => Level::of_function(assigned.function),
        U::Assign(rights) => of_functions(rights.iter().map(|right| &right.function)),
        U::Grant(Grant::Role(_))
        | U::Revoke(Grant::Role(_))
        | U::Approve(())
        | U::Standing(_)
        | U::Certify(())
        | U::Reinstate(())
        | U::Close(())
        | U::Unlock(())
        | U::Enrol(_)
        | U::SigningKey(_)
        | U::Superiors(_)
        | U::Stations(_)
        | U::Affirm(())
        | U::Suspend(_)
        | U::Personal(_) => Level::FIRST,
    }
}

/// The level needed to propose access policies. Every node must know the functions that they name, because a node that
/// cannot parse the active policies denies everyone.
pub(super) fn of_policies(step: &PolicyStep) -> Level {
    match step {
        // Functions from level 8 on are ignored: the built-in policies name them, and must stay editable below that
        // level. Older nodes can still parse such policies, because Cedar treats these names as plain strings.
        PolicyStep::Propose(draft) => of_functions(
            Function::ALL.iter().filter(|it| Level::of_function(**it) < Level::CASES && draft.text.contains(it.code())),
        ),
        PolicyStep::Approve(_) | PolicyStep::ApproveText(_) => Level::FIRST,
    }
}
