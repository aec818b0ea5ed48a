//! Proposals (decision 108): one person proposes a bundle, others sign the same text, and the entry with the last
//! signature that is needed applies all of it.
//!
//! `plan.rs` lists a bundle's steps, each of which runs the checks and changes of an ordinary command. `run.rs` finds a
//! signer for each step, `rows.rs` stores and deletes proposals, and `status.rs` says who sees one and what it still
//! needs. `waiting.rs` makes a proposal of an ordinary command that takes two people.

mod plan;
#[cfg(test)]
mod proposal_test;
mod rows;
mod run;
mod status;
mod waiting;
#[cfg(test)]
mod waiting_test;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub(super) use rows::{expire, forget};
pub use run::Need;
pub use status::{Status, status};
pub(super) use waiting::{Gated, gate, is_guarded};

use self::run::{Run, Signed};
use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::Profile;
use crate::access::proposal::{BYTES_MAX, Bundle, SIGNERS_MAX, VALID_MS};
use crate::audit::event::{EventDraft, Verdict};
use crate::base::error::{Invalid, RefusalCode};
use crate::base::ids::{RecordId, RequestId, Token};
use crate::base::limits::AUTHORITY_CHARS_MAX;
use crate::base::text::{bounded, text};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::cluster::outbox::Message;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    Done, Step, Stop, account_of, denied, directory_cluster, rejected, request_digest, settle,
};
use crate::command::people::user::SealedPersonal;
use crate::command::remember::{AUDIT, once_here, told};
use crate::command::signed::Act;
use crate::command::{Changed, Outcome};
use crate::records::change::ChangeKind;
use crate::records::record::Stamp;
use crate::storage::Overlay;
use crate::storage::handles::{PROPOSALS, SIGNING_KEYS};
use crate::storage::proposals::{Closed, Ending, Proposal, Signer};
use crate::storage::view::{Effects, Read, View, Write};

/// What a missing, expired or hidden proposal is refused with.
pub const UNKNOWN: &str = "there is no such proposal: it has expired, or it does not concern you";

/// What the node adds to a signature.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signing {
    /// The functions that the access policies allow the caller.
    pub functions: BTreeSet<Function>,
    /// The template for the events of the caller's steps. It lacks the signed text, which may be long.
    pub step_event: EventDraft,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Propose {
    pub bundle: Bundle,
    /// One for each account of the bundle.
    pub personal: Vec<SealedPersonal>,
    pub signing: Signing,
    pub event: EventDraft,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApproveProposal {
    pub id: RecordId,
    /// As the caller read and signed it.
    pub text: String,
    pub signing: Signing,
    pub event: EventDraft,
}

/// Rejects or withdraws a proposal. It is not signed, since it grants nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CloseProposal {
    pub id: RecordId,
    /// True if the proposer withdraws the proposal, and false if another person rejects it.
    pub withdraws: bool,
    pub reason: Option<String>,
    /// As in [`Signing`].
    pub functions: BTreeSet<Function>,
    pub event: EventDraft,
}

/// The id of the proposal that a request makes.
pub fn id_of(request: RequestId) -> RecordId {
    RecordId::of_object("proposal", &request.to_string())
}

/// A change of a proposal, with the audit events of the steps that it applies.
type Decision = (Done, Vec<EventDraft>);

pub fn propose(view: &dyn View, context: Context, envelope: &Envelope, command: &Propose) -> Read<Effects> {
    let Propose { bundle, personal, signing, event } = command;
    let (id, now) = (id_of(envelope.request), context.time);
    let digest = request_digest(&(bundle, personal.iter().map(|it| it.content).collect::<Vec<_>>()))?;
    decide_once(view, context, envelope, (id, digest), event, || {
        let proposer = account_of(view, envelope)?;
        bundle.validate()?;
        let mut signer = signer(view, &proposer, signing, now)?;
        if let Bundle::SigningKey((holder, _)) = bundle {
            if *holder != proposer.user || !proposer.is_active() {
                return Err(rejected(
                    RefusalCode::NotEntitled,
                    "only an active account's holder proposes its signing key",
                ));
            }
            // The holder has signed nothing, and so takes no step.
            signer.functions.clear();
        }
        let proposal = Proposal {
            id,
            proposed: Stamp { by: proposer.user.clone(), at: now },
            expires: now.after(VALID_MS),
            bundle: bundle.clone(),
            signers: vec![signer],
            closed: None,
            version: 1,
        };
        check_size(&proposal, personal, view.level()?)?;
        let users = rows::users(&proposal, personal)?;
        let mut staged = Overlay::new(view.state());
        staged.write((context.index, view.level()?), users.clone())?;
        let run = run::run(&staged, context, &proposal, &[Signed::of(&proposal.signers[0])])?;
        if let Some(need) = run.needs.iter().find(|need| need.users == [proposer.user.clone()]) {
            let text = format!("the access policies do not allow you {}", need.function);
            return Err(denied(RefusalCode::NotEntitled, Denial::Function, &text));
        }
        let mut writes = rows::prepare_insert(view, &proposal)?;
        if run.needs.is_empty() {
            return take_effect(view, proposal, &proposer, now, run, writes);
        }
        writes.extend(users);
        writes.extend(rows::put(&proposal)?);
        Ok((changed(&proposal, ChangeKind::Submitted, writes), Vec::new()))
    })
}

pub fn approve(view: &dyn View, context: Context, envelope: &Envelope, command: &ApproveProposal) -> Read<Effects> {
    let ApproveProposal { id, text, signing, event } = command;
    let now = context.time;
    decide_once(view, context, envelope, (*id, request_digest(text)?), event, || {
        let approver = account_of(view, envelope)?;
        let mut proposal = open(view, *id, &approver, &signing.functions, now)?;
        if *text != Act::proposal_text(&proposal, view.level()?) {
            return Err(Invalid::new("text", "is not this proposal's text; read the proposal again".into()).into());
        }
        let signer = signer(view, &approver, signing, now)?;
        let Some(run) = run::with_signature(view, context, &proposal, Signed::of(&signer))? else {
            let text = "your signature takes no step that this proposal still needs: another person must approve it";
            return Err(denied(RefusalCode::SeparationOfDuties, Denial::Approval, text));
        };
        match proposal.signers.iter().position(|it| it.user == signer.user) {
            Some(at) => proposal.signers[at] = signer,
            None => proposal.signers.push(signer),
        }
        bounded("signers", proposal.signers.len(), SIGNERS_MAX)?;
        proposal.version += 1;
        if run.needs.is_empty() {
            return take_effect(view, proposal, &approver, now, run, Vec::new());
        }
        Ok((changed(&proposal, ChangeKind::Updated, rows::put(&proposal)?), Vec::new()))
    })
}

pub fn close(view: &dyn View, context: Context, envelope: &Envelope, command: &CloseProposal) -> Read<Effects> {
    let CloseProposal { id, withdraws, reason, functions, event } = command;
    let now = context.time;
    decide_once(view, context, envelope, (*id, request_digest(&(withdraws, reason))?), event, || {
        let caller = account_of(view, envelope)?;
        let mut proposal = open(view, *id, &caller, functions, now)?;
        reason.iter().try_for_each(|it| text("reason", it, AUTHORITY_CHARS_MAX, true))?;
        let refusal = match (*withdraws, proposal.proposed.by == caller.user) {
            (true, true) => None,
            (true, false) => Some("only its proposer withdraws a proposal; reject it instead"),
            (false, true) => Some("this is your own proposal; withdraw it instead"),
            (false, false) if plan::has_step_for(view, &proposal, &caller, functions, now)? => None,
            (false, false) => Some("you can no longer take a step of this proposal"),
        };
        if let Some(text) = refusal {
            return Err(rejected(RefusalCode::NotEntitled, text));
        }
        let ending = if *withdraws { Ending::Withdrawn } else { Ending::Rejected };
        proposal.closed = Some(Closed { ending, stamp: Stamp { by: caller.user, at: now }, reason: reason.clone() });
        proposal.version += 1;
        Ok((changed(&proposal, ChangeKind::Removed, rows::put_closed(view, &proposal)?), Vec::new()))
    })
}

/// Decides a change once per request, as `common::change_directory` does. It also posts the audit events of the
/// proposal's steps, which are attributed to their signers.
fn decide_once(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    (id, digest): (RecordId, Token),
    event: &EventDraft,
    change: impl FnOnce() -> Step<Decision>,
) -> Read<Effects> {
    let cluster = match directory_cluster(view, context)? {
        Ok(cluster) => cluster,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    once_here(view, context, envelope, (id, Some(digest)), event, || {
        let (done, steps) = match change() {
            Ok((done, steps)) => (Ok(done), steps),
            Err(stop) => (Err(stop), Vec::new()),
        };
        let mut decided = settle(&cluster, event, done)?;
        decided.posts.extend(steps.into_iter().map(|event| (AUDIT, Message::Audit(event))));
        Ok(decided)
    })
}

fn check_size(proposal: &Proposal, personal: &[SealedPersonal], level: Level) -> Result<(), Invalid> {
    if personal.len() != proposal.bundle.accounts().len() {
        return Err(Invalid::new("personal", "must be given once for each account".into()));
    }
    let bytes =
        Act::proposal_text(proposal, level).len().max(personal.iter().map(|it| it.sealed.ciphertext.len()).sum());
    if bytes > BYTES_MAX {
        let reason = format!("has {bytes} bytes of text or personal data, at most {BYTES_MAX} are allowed; split it");
        return Err(Invalid::new("bundle", reason));
    }
    Ok(())
}

/// The caller's signature, which `once_here` has verified.
fn signer(view: &dyn View, account: &Profile, signing: &Signing, at: UnixMillis) -> Read<Signer> {
    let mut event = signing.step_event.clone();
    (event.header.user, event.header.agency) = (account.user.to_string(), account.agency.to_string());
    Ok(Signer {
        user: account.user.clone(),
        at,
        epoch: account.epoch,
        key: SIGNING_KEYS.read(view, &account.user)?.map(|it| it.key),
        functions: signing.functions.clone(),
        event,
    })
}

/// An open proposal that the caller may see.
fn open(
    view: &dyn View,
    id: RecordId,
    caller: &Profile,
    functions: &BTreeSet<Function>,
    now: UnixMillis,
) -> Step<Proposal> {
    let unknown = || -> Stop { rejected(RefusalCode::UnknownObject, UNKNOWN) };
    let proposal = PROPOSALS.read(view, &id)?.ok_or_else(unknown)?;
    if !status::concerns(view, &proposal, caller, functions, now)? {
        return Err(unknown());
    }
    if let Some(Closed { ending, stamp, .. }) = &proposal.closed {
        return Err(rejected(RefusalCode::WrongState, format!("the proposal was {ending} by {}", stamp.by)));
    }
    if !proposal.is_open(now) {
        return Err(rejected(RefusalCode::WrongState, "the proposal has expired; propose it again"));
    }
    Ok(proposal)
}

fn changed(proposal: &Proposal, kind: ChangeKind, writes: Vec<Write>) -> Done {
    let changed = Changed { id: proposal.id, version: proposal.version, change: Some(kind) };
    Done { writes, changed, also: Vec::new(), floors: Vec::new() }
}

/// Closes a fully signed proposal as approved. The writes of its steps are appended to `writes`, and each step gets an
/// audit event in its signer's name.
fn take_effect(
    view: &dyn View,
    mut proposal: Proposal,
    last: &Profile,
    now: UnixMillis,
    run: Run,
    mut writes: Vec<Write>,
) -> Step<Decision> {
    let mut events = Vec::new();
    for taken in &run.taken {
        for signer in proposal.signers.iter().filter(|signer| signer.user == taken.user) {
            let mut event = told(&signer.event, Verdict::Changed, None, Vec::new());
            (event.header.kind, event.header.at_ms) = (taken.kind.number(), now.0);
            if let Some(circumstances) = &mut event.header.circumstances {
                // The session may have ended days ago. The event's id leads to the signature, which names the session.
                circumstances.session = None;
                circumstances.function = Some(taken.function.to_string());
            }
            events.extend(event.split(&taken.changes));
        }
    }
    let stamp = Stamp { by: last.user.clone(), at: now };
    proposal.closed = Some(Closed { ending: Ending::Approved, stamp, reason: None });
    writes.extend(run.writes);
    writes.extend(rows::put_closed(view, &proposal)?);
    Ok((Done { floors: run.floors, ..changed(&proposal, ChangeKind::Approved, writes) }, events))
}
