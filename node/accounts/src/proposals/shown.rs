//! Converts a proposal to its API message, with the explanations that the command line and the portal show. Approvers
//! sign only the `text` field, not the explanations.

use std::collections::BTreeSet;
use std::fmt::Display;

use model::access::interface::{QueryService, Setting};
use model::access::proposal::{Bundle, Partner, Replacement, fingerprint};
use model::access::trust_roots::Root;
use model::base::time::UnixMillis;
use model::command::proposal::{Need, Status};
use model::command::signed::Act;
use model::records::record::Stamp;
use model::storage::proposals::{Proposal, Signer};
use proto::v1 as message;

use super::accounts::NewAccounts;

pub(super) fn joined<T: Display>(items: impl IntoIterator<Item = T>, separator: &str) -> String {
    items.into_iter().map(|it| it.to_string()).collect::<Vec<_>>().join(separator)
}

fn stamp_to(stamp: &Stamp) -> message::StampRecord {
    message::StampRecord { by: stamp.by.to_string(), at: stamp.at.rfc3339_seconds() }
}

/// The users or the agency that a bundle is about.
pub(super) fn subjects(bundle: &Bundle) -> Vec<String> {
    match bundle {
        Bundle::Partner(partner) => vec![partner.agency.id.to_string()],
        _ => bundle.users().into_iter().map(ToString::to_string).collect(),
    }
}

/// `takes_two` says that two different people must still approve, even if `status` lists only one need.
pub(super) fn proposal_to(
    proposal: &Proposal,
    new: &NewAccounts<'_>,
    status: Status,
    takes_two: bool,
    now: UnixMillis,
) -> message::Proposal {
    let Status { needs, problem, lapsed, may_approve, completes, may_reject, may_withdraw } = status;
    let (bundle, closed) = (&proposal.bundle, proposal.closed.as_ref());
    let others = match bundle {
        Bundle::Change(_) | Bundle::Invitation(_) => "another person",
        _ => "another person of the operating agency",
    };
    let signer = |it: &Signer| message::ProposalSigner {
        user: it.user.to_string(),
        at: it.at.rfc3339_seconds(),
        lapsed: lapsed.contains(&it.user),
    };
    let state = match closed {
        Some(closed) => closed.ending.code(),
        None if proposal.is_open(now) => "open",
        None => "expired",
    };
    message::Proposal {
        id: proposal.id.to_string(),
        kind: bundle.kind().into(),
        state: state.into(),
        proposed: Some(stamp_to(&proposal.proposed)),
        expires: proposal.expires.rfc3339_seconds(),
        subjects: subjects(bundle),
        summary: summary(bundle, new),
        changes: changes(bundle, new),
        text: Act::proposal_text(proposal, new.level),
        signers: proposal.signers.iter().map(signer).collect(),
        needs: needs_to(&needs, others, takes_two),
        problem: problem.unwrap_or_default(),
        may_approve,
        completes,
        may_reject,
        may_withdraw,
        closed: closed.map(|it| stamp_to(&it.stamp)),
        reason: closed.and_then(|it| it.reason.clone()).unwrap_or_default(),
        fingerprint: match bundle {
            Bundle::SigningKey((_, key)) => fingerprint(key),
            Bundle::Replacement(it) => fingerprint(&it.key),
            _ => String::new(),
        },
        holders: Vec::new(),
    }
}

/// The missing approvals as messages. `others` describes the possible approvers of a need that lists no users.
fn needs_to(needs: &[Need], others: &str, takes_two: bool) -> Vec<message::ProposalNeed> {
    let mut shown = Vec::from_iter(needs.iter().map(|need| need_to(need, others)));
    if let Some(last) = shown.last_mut().filter(|_| takes_two) {
        let who = match last.users.as_slice() {
            users if needs.len() > 1 => format!("a second person: {}", users.join(" or ")),
            [first, second] => format!("{first} and {second}"),
            users => format!("two of {}", users.join(", ")),
        };
        last.text = format!("{}, by {who}", last.function);
    }
    shown
}

fn need_to(Need { function, users }: &Need, others: &str) -> message::ProposalNeed {
    let who = if users.is_empty() { others.into() } else { joined(users, " or ") };
    message::ProposalNeed {
        function: function.to_string(),
        users: users.iter().map(ToString::to_string).collect(),
        text: format!("{function}, by {who}"),
    }
}

fn summary(bundle: &Bundle, new: &NewAccounts<'_>) -> String {
    match bundle {
        Bundle::Accounts(_) => new.summary(),
        Bundle::Replacement(it) => {
            format!(
                "Replace the administrator {} with {} (credentials made by {})",
                it.leaving, it.successor.user, new.proposer
            )
        }
        Bundle::Partner(it) => format!("Add the agreement {} with {}", it.agreement, it.agency.id),
        Bundle::SigningKey((user, _)) => format!("Register a signing key for {user}"),
        Bundle::Invitation((user, _)) => format!("Issue a new invitation for {user}"),
        Bundle::Passkeys(true) => "Require passkeys of approvers".into(),
        Bundle::Passkeys(false) => "Stop requiring passkeys of approvers".into(),
        Bundle::Delegation([first, second]) => format!("Make {first} and {second} administrators"),
        Bundle::Change(change) => super::effects::summary(change),
        Bundle::Profile(on) => format!("Switch the small-team profile {}", if *on { "on" } else { "off" }),
        Bundle::TrustRoots(roots) => match roots.as_slice() {
            [root] => format!("Trust a certificate of {} for chips and seals", root.state),
            _ => format!("Trust {} certificates for chips and seals", roots.len()),
        },
    }
}

fn changes(bundle: &Bundle, new: &NewAccounts<'_>) -> Vec<String> {
    let consequence = match bundle {
        Bundle::Accounts(_) => return new.changes(),
        Bundle::Replacement(it) => return of_replacement(it, new),
        Bundle::Partner(partner) => return of_partner(partner),
        Bundle::TrustRoots(roots) => return of_roots(roots),
        Bundle::Change(_) => return vec![format!("{}.", summary(bundle, new))],
        Bundle::SigningKey((user, key)) => {
            format!("Ask {user}, in person or by telephone, whether its fingerprint is {}.", fingerprint(key))
        }
        Bundle::Invitation(_) => "Whoever has its link can set the account's password within three days.".into(),
        Bundle::Delegation(_) => "Each may then assign every function. Missing built-in roles are created.".into(),
        Bundle::Passkeys(true) => "After signing in by password, an approver can then do only lane and secondary work \
                                   until they use or add a passkey. Certificates and single sign-on are not affected."
            .into(),
        Bundle::Passkeys(false) => "A password and code, which can be phished, are then enough to approve.".into(),
        Bundle::Profile(true) => "Two administrators are then enough for every two-person rule.".into(),
        Bundle::Profile(false) => "Administrators then lose the duties of registrars and supervisors.".into(),
    };
    vec![format!("{}. {consequence}", summary(bundle, new))]
}

fn of_replacement(Replacement { leaving, key, successor }: &Replacement, new: &NewAccounts<'_>) -> Vec<String> {
    let (proposer, user) = (new.proposer, &successor.user);
    let risk = if proposer == leaving { "stay an administrator" } else { "act as two administrators" };
    let mut sentences = vec![
        format!(
            "WARNING: {proposer} has made the signing key, certificate and invitation of {user}, and with a copy could \
             {risk}. Approve only when {user} alone has them, and has read you the fingerprint {}.",
            fingerprint(key)
        ),
        format!(
            "Make {user} the control officer of the accounts of {leaving}, which keep their grants. Close {leaving} for \
             good, and withdraw that account's open proposals."
        ),
    ];
    sentences.extend(new.changes());
    sentences
}

fn of_roots(roots: &[Root]) -> Vec<String> {
    let states: BTreeSet<&String> = roots.iter().map(|root| &root.state).collect();
    let mut sentences = vec![
        format!(
            "Every port then accepts the chips and seals that are signed under these certificates of {}.",
            joined(states, ", ")
        ),
        "Compare the fingerprints in the signed text with a source that does not come from the proposer.".to_string(),
    ];
    let reinstated = roots.iter().filter(|root| root.reinstates).count();
    if reinstated > 0 {
        sentences.push(format!("WARNING: this ends the distrust of {reinstated} of them."));
    }
    sentences
}

fn of_partner(partner: &Partner) -> Vec<String> {
    let Partner { agency, agreement, terms, .. } = partner;
    let (id, functions, datasets) = (&agency.id, joined(&terms.functions, ", "), joined(&terms.datasets, ", "));
    let mut sentences = vec![
        format!("Create the {} agency {id} ({}), if it is new.", agency.kind, agency.name),
        format!(
            "Put the agreement {agreement} in force until {}: {functions}, over {datasets}, at level {}.",
            terms.expires.rfc3339_seconds(),
            joined(&terms.levels, ", ")
        ),
    ];
    if partner.accepts_level_one {
        sentences.push(format!("Record that {id} accepts that all users see its level 1 records."));
    }
    for it in &partner.interfaces {
        let verb = if it.enabled { "Enable" } else { "Declare, disabled," };
        let address = if it.address.is_empty() { String::new() } else { format!(" at {}", it.address) };
        sentences.push(format!("{verb} the {} interface {}{address}.", it.code(Setting::Transport), it.name));
        if it.compares_faces() {
            sentences.push(format!("Officers can then send travellers' photographs to {} for comparison.", it.name));
        } else if it.enabled
            && it.query.is_some_and(|it| !matches!(it.service, QueryService::Iii | QueryService::Personnel))
        {
            sentences.push(format!(
                "WARNING: no traveller at any port then gets GO unless {0} answers and the officer holds ncic-query, \
                 which no built-in role has. Check both first. `portcullis partner interface disable {0}` stops it.",
                it.name
            ));
        }
    }
    if let Some(key) = &partner.api_key {
        sentences.push(format!("Issue an API key for {} until {}.", key.system, key.expires.rfc3339_seconds()));
    }
    sentences
}
