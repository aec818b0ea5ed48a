//! Changes that take two people, because otherwise one person could impersonate a second person or avoid needing one:
//! new credentials for an approver, and further changes under the small-team profile. Both people send the same
//! request. The first request is stored as consent but refused, so that no client shows a secret that does not work
//! yet. The second takes effect.

use serde::Serialize;

use crate::access::function::Function;
use crate::access::governance::DAY_MS;
use crate::access::interface::{DataType, INTERFACES_MAX};
use crate::access::team::Consent;
use crate::access::two_person::approves;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::cluster::feature::Feature;
use crate::command::Command;
use crate::command::envelope::Envelope;
use crate::command::people::api_key::IssueApiKey;
use crate::command::people::common::{Done, Step, Stop, request_digest};
use crate::command::people::memorandum::{MemorandumStep, is_party};
use crate::command::people::user::{ChangeUser, Grant, UserChange};
use crate::command::proposal::is_guarded;
use crate::command::source::{ChangeSource, SourceChange, limited};
use crate::records::record::Stamp;
use crate::storage::handles::{AGENCIES, AGREEMENTS, CONSENTS, INTERFACES, MEMORANDA, PROFILES, ROLES, SOURCES};
use crate::storage::view::{View, Write};

const VALID_MS: u64 = DAY_MS;

/// A change that takes two people.
struct Sensitive {
    /// What the change applies to. At most one pending consent is stored per subject.
    subject: RecordId,
    content: Token,
}

fn sensitive(kind: &str, name: impl ToString, request: &impl Serialize) -> Step<Option<Sensitive>> {
    Ok(Some(Sensitive { subject: RecordId::of_object(kind, &name.to_string()), content: request_digest(request)? }))
}

/// Applies the two-person rule to a change that has passed its other checks. If the second person is missing, the
/// change is refused, and the returned write stores the caller's consent.
pub fn check(view: &dyn View, now: UnixMillis, envelope: &Envelope, done: Done) -> (Step<Done>, Option<Write>) {
    let refuse = |text: &str| Err(Stop::Refused(Refusal::new(RefusalCode::SecondPerson, text), None));
    match agreement(view, now, envelope) {
        Ok(Agreement::NotNeeded) => (Ok(done), None),
        Ok(Agreement::Complete(delete_consent)) => (Ok(done), Some(delete_consent)),
        Ok(Agreement::Begun(store_consent)) if !view.state().team().is_ok_and(|team| team.small_team) => {
            let text = "whoever does this can act as a second person, so it takes two. Your consent is recorded; it takes \
                        effect when another person who may do it makes the same request within a day";
            (refuse(text), Some(store_consent))
        }
        Ok(Agreement::Begun(store_consent)) => {
            let text = "the small-team profile needs two people for this. Your consent is recorded; it takes effect \
                        when another administrator makes the same request within a day";
            (refuse(text), Some(store_consent))
        }
        Ok(Agreement::OutOfTurn) => {
            let text = "another administrator must make this request first; then repeat it, so that only you learn \
                        the secret";
            (refuse(text), None)
        }
        Err(stop) => (Err(stop), None),
    }
}

enum Agreement {
    NotNeeded,
    Begun(Write),
    Complete(Write),
    /// The holder may not consent first, because the second person would then receive their credentials.
    OutOfTurn,
}

fn agreement(view: &dyn View, now: UnixMillis, envelope: &Envelope) -> Step<Agreement> {
    let Some(caller) = &envelope.caller else { return Ok(Agreement::NotNeeded) };
    let sensitive = match gives_identity(view, now, &caller.user, &envelope.command)? {
        None => takes_two(view, envelope)?,
        some => some,
    };
    let Some(Sensitive { subject, content }) = sensitive else { return Ok(Agreement::NotNeeded) };
    if let Some(Consent { content: agreed, given }) = CONSENTS.read(view, &subject)?
        && agreed == content
        && given.by != caller.user
        && now.since(given.at) < VALID_MS
        && PROFILES.read(view, &given.by)?.is_some_and(|first| first.is_active())
    {
        return Ok(Agreement::Complete(CONSENTS.delete(&subject)));
    }
    if let Command::ChangeUser(ChangeUser { user, change: UserChange::Enrol(_), .. }) = &envelope.command
        && *user == caller.user
    {
        return Ok(Agreement::OutOfTurn);
    }
    let given = Stamp { by: caller.user.clone(), at: now };
    Ok(Agreement::Begun(CONSENTS.put(&subject, &Consent { content, given })?))
}

/// The change, if it sets a password, signing key or API key with which the caller could act as a second person. This
/// applies with or without the small-team profile.
fn gives_identity(view: &dyn View, now: UnixMillis, caller: &UserId, command: &Command) -> Step<Option<Sensitive>> {
    match command {
        Command::ChangeUser(ChangeUser { user, change, .. }) => match change {
            UserChange::Enrol(_) if is_guarded(view, now, caller, user)? => sensitive("enrol", user, &()),
            UserChange::SigningKey(key) if is_guarded(view, now, caller, user)? => sensitive("signing-key", user, key),
            _ => Ok(None),
        },
        Command::IssueApiKey(IssueApiKey { terms, .. }) if view.level()?.has(Feature::TwoPersonAccess) => {
            let agreements = AGREEMENTS.of_agency(view, &terms.agency)?;
            let mut links = agreements.iter().filter(|it| it.terms.systems.iter().any(|it| it.system == terms.system));
            let can_approve = links.any(|it| it.terms.functions.iter().copied().any(approves));
            match can_approve || sends_watched_records(view, terms.system.as_str())? {
                true => sensitive("api-key", format!("{} {}", terms.agency, terms.system), &terms.purpose),
                false => Ok(None),
            }
        }
        _ => Ok(None),
    }
}

/// Whether a system can withdraw lookouts or reports of documents through an interface, now or once it is enabled.
fn sends_watched_records(view: &dyn View, system: &str) -> Step<bool> {
    let interfaces = INTERFACES.scan(view.state()).values(INTERFACES_MAX)?;
    let mut declarations = interfaces.iter().map(|it| &it.declaration);
    Ok(declarations.any(|it| {
        it.system.as_ref().is_some_and(|it| it.as_str() == system)
            && (it.inbound.contains(&DataType::Lookout) || it.inbound.contains(&DataType::TravelDocument))
    }))
}

fn takes_two(view: &dyn View, envelope: &Envelope) -> Step<Option<Sensitive>> {
    let team = view.state().team()?;
    let Some(caller) = envelope.caller.as_ref().filter(|_| team.small_team) else { return Ok(None) };
    let is_administrator = |user: &UserId| team.administrators.contains(user);
    // Whoever sets a password or a key can act as the account's holder.
    if let Command::ChangeUser(ChangeUser { user, change, .. }) = &envelope.command
        && (is_administrator(&caller.user) || is_administrator(user))
    {
        match change {
            UserChange::Enrol(_) => return sensitive("enrol", user, &()),
            UserChange::SigningKey(key) => return sensitive("signing-key", user, key),
            _ => {}
        }
    }
    if !is_administrator(&caller.user) {
        return Ok(None);
    }
    match &envelope.command {
        // Whoever holds an API key can act as the system that it was issued to.
        Command::IssueApiKey(it) => {
            sensitive("api-key", format!("{} {}", it.terms.agency, it.terms.system), &it.terms.purpose)
        }
        // Granting an NCIC function needs a second person, because the granting administrator could also have recorded
        // the recipient's NCIC certification.
        Command::ChangeUser(it) if grants_ncic(view, &it.change)? => sensitive("ncic", &it.user, &it.change),
        Command::PutRole(it) => {
            let Some(role) = ROLES.read(view, &it.role)? else { return Ok(None) };
            let adds_ncic = it.functions.difference(&role.functions).copied().any(Function::needs_ncic);
            // Changing one's own role also takes two: holders may not widen their own role, so they could not undo a
            // change that narrowed it.
            let is_callers_role =
                PROFILES.read(view, &caller.user)?.is_some_and(|account| account.roles.contains_key(&it.role));
            match adds_ncic || is_callers_role {
                true => sensitive("role", &it.role, &(&it.functions, it.expected_version)),
                false => Ok(None),
            }
        }
        // Two changes of an agency need a second person: changing the operator's national control officers, who can
        // appoint administrators, and moving an agency into the department, where it needs no agreement.
        Command::PutAgency(it) => match AGENCIES.read(view, &it.agency.id)? {
            Some(old)
                if (old.operator && old.national != it.agency.national) || (old.external && !it.agency.external) =>
            {
                sensitive("agency", &old.id, &(&it.agency, it.expected_version))
            }
            _ => Ok(None),
        },
        // A memorandum is normally accepted by a custodian from a third agency. Two administrators can act instead, and
        // an administrator who drafted it counts as one of the two.
        Command::AdvanceMemorandum(it) if it.step == MemorandumStep::Accept => {
            match MEMORANDA.read(view, &it.memorandum)? {
                Some(old) if !is_administrator(&old.drafted.by) && is_party(view, &old, &caller.agency)? => {
                    sensitive("memorandum", &old.id, &old.version)
                }
                _ => Ok(None),
            }
        }
        // A higher limit lets one's own import through without approval.
        Command::ChangeSource(ChangeSource { source, change: SourceChange::Limit(percent), .. }) => {
            let limit = SOURCES.read(view, &(caller.agency.clone(), source.clone()))?.and_then(|it| it.limit());
            match limit.is_some_and(|limit| *percent > limit) {
                true => sensitive("source-limit", source, percent),
                false => Ok(None),
            }
        }
        // An automatic refresh imports under its own user name, which hides who caused the change. If it is not known
        // who set the source's URL, the approving administrator may have set it.
        Command::ChangeSource(ChangeSource { source, change, .. })
            if matches!(change, SourceChange::Review { approve: true, .. }) =>
        {
            let it = limited(view, &caller.agency, source)?;
            match !it.knows_causers() && it.state.plan.is_some_and(|plan| !is_administrator(&plan.requested.by)) {
                true => sensitive("held-import", source, change),
                false => Ok(None),
            }
        }
        _ => Ok(None),
    }
}

fn grants_ncic(view: &dyn View, change: &UserChange) -> Step<bool> {
    Ok(match change {
        UserChange::Grant(Grant::Function(function)) => function.needs_ncic(),
        UserChange::OpenTransaction(assignment) => assignment.function.needs_ncic(),
        UserChange::Grant(Grant::Role(id)) => {
            ROLES.read(view, id)?.is_some_and(|role| role.functions.into_iter().any(Function::needs_ncic))
        }
        _ => false,
    })
}
