//! Cluster bootstrap, which creates the first accounts. It requires the one-time secret that the cluster was
//! initialised with, and works only while there are no accounts, so it takes effect once.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::people::CertificateKey;
use crate::access::people::agency::check_count;
use crate::access::people::principal::principal;
use crate::access::people::profile::{AccountState, Profile};
use crate::access::people::{Agency, Ceremony, Party, Role, Signatures, SigningKey};
use crate::access::principal::Category;
use crate::access::standing::standing;
use crate::audit::event::{ChangedRecord, EventDraft};
use crate::base::error::RefusalCode;
use crate::base::ids::{GroupId, RecordId, UserId};
use crate::base::limits::{ASSIGN_MAX, FOUNDERS_MAX, FUNCTIONS_MAX};
use crate::base::time::UnixMillis;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{Done, Step, change_directory, denied, rejected, request_digest};
use crate::command::signed::{Act, Statement};
use crate::command::team;
use crate::crypto::note::is_key;
use crate::records::change::ChangeKind;
use crate::records::record::Stamp;
use crate::storage::handles::{AGENCIES, CEREMONY, CERTIFICATES, PROFILES, ROLES, SIGNATURES, SIGNING_KEYS};
use crate::storage::view::{Effects, Read, View};

/// The founders: complete accounts of the operating agency, with their roles and rights to assign. Many actions need
/// two people, so name at least two national control officers, a supervisor and an account approver.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bootstrap {
    /// SHA-256 of the one-time secret.
    pub proof: [u8; 32],
    pub agency: Agency,
    pub roles: Vec<Role>,
    pub founders: Vec<Profile>,
    pub event: EventDraft,
}

/// What bootstrap creates.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Founding {
    pub agency: Agency,
    pub roles: Vec<Role>,
    pub founders: Vec<Profile>,
    /// Each founder's public signing key (T16).
    pub keys: BTreeMap<UserId, [u8; 32]>,
}

/// A bootstrap request, signed with the key derived from the one-time secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    pub key: [u8; 32],
    pub founding: Founding,
    pub event: EventDraft,
}

/// Stores the bootstrap verifier, once, together with the cluster's constants.
pub fn initialise(view: &dyn View, context: Context, envelope: &Envelope, ceremony: &Ceremony) -> Read<Effects> {
    if context.group != GroupId::Directory || envelope.caller.is_some() {
        return Ok(Effects::refused(RefusalCode::WrongGroup, "the ceremony is set by the cluster in its directory"));
    }
    let known = CEREMONY.read(view, &())?;
    if known.as_ref() == Some(ceremony) {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) });
    }
    if known.is_some() || PROFILES.any(view)? {
        return Ok(Effects::refused(RefusalCode::AlreadyInitialised, "the ceremony is set already, or over"));
    }
    Ok(Effects { writes: vec![CEREMONY.put(ceremony.clone())], outcome: Outcome::Done(()) })
}

/// The unsigned bootstrap that predates signatures.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &Bootstrap) -> Read<Effects> {
    let id = RecordId::of_object("founding", "");
    let users: Vec<&UserId> = command.founders.iter().map(|founder| &founder.user).collect();
    let digest = request_digest(&(&command.proof, &command.agency, &command.roles, users))?;
    change_directory(view, context, envelope, (id, digest), &command.event, || {
        check_bootstrap(view, |ceremony| ceremony.is_proven_by(&command.proof))?;
        found(context, id, &command.agency, &command.roles, &command.founders)
    })
}

/// The signed bootstrap. The founders' keys are the root of trust for all later keys.
pub fn signed(view: &dyn View, context: Context, envelope: &Envelope, command: &Found) -> Read<Effects> {
    let id = RecordId::of_object("founding", "");
    let Found { key, founding, event } = command;
    let act = Act::found(founding);
    // Exclude fields that a node sets, because a retry may go through another node.
    let digest = request_digest(&(key, act.lines()))?;
    change_directory(view, context, envelope, (id, digest), event, || {
        let signed = envelope.caller.as_ref().zip(envelope.signature).is_some_and(|(caller, signature)| {
            let (request, user, agency) = (envelope.request, &caller.user, &caller.agency);
            signature.holds(key, &Statement { cluster: None, request, user, agency, act: &act })
        });
        check_bootstrap(view, |ceremony| signed && ceremony.is_of_key(key))?;
        let Founding { agency, roles, founders, keys } = founding;
        let mut founders = founders.clone();
        for founder in &mut founders {
            // The certification time from the node is not signed, so use log time.
            founder.standing.certified_at = Some(context.time);
        }
        let mut done = found(context, id, agency, roles, &founders)?;
        let is_founder = |user: &UserId| founders.iter().any(|founder| founder.user == *user);
        let officers_have_keys = !keys.is_empty() && agency.national.iter().all(|user| keys.contains_key(user));
        if !officers_have_keys || !keys.iter().all(|(user, key)| is_founder(user) && is_key(key)) {
            let text = "signing_key: every national control officer among the founders needs one, since nobody else puts \
                        those of others on record";
            return Err(rejected(RefusalCode::Invalid, text));
        }
        for (user, key) in keys {
            let enrolled = Stamp { by: user.clone(), at: context.time };
            done.writes.push(SIGNING_KEYS.put(SigningKey { user: user.clone(), key: *key, enrolled }));
        }
        done.writes.extend(team::founded(view, agency, roles, &founders)?);
        done.writes.push(SIGNATURES.put(Signatures { since: context.time }));
        Ok(done)
    })
}

/// Checks that there is no account yet and that the caller has the secret.
fn check_bootstrap(view: &dyn View, has_secret: impl FnOnce(&Ceremony) -> bool) -> Step<()> {
    if PROFILES.any(view)? {
        return Err(rejected(RefusalCode::AlreadyInitialised, "there are accounts already"));
    }
    if CEREMONY.read(view, &())?.is_some_and(|ceremony| has_secret(&ceremony)) {
        return Ok(());
    }
    let text = "this is not the secret that the cluster was initialised with";
    Err(denied(RefusalCode::NotEntitled, Denial::Approval, text))
}

fn found(context: Context, id: RecordId, agency: &Agency, roles: &[Role], founders: &[Profile]) -> Step<Done> {
    let agency = Agency { operator: true, external: false, active: true, epoch: 0, version: 1, ..agency.clone() };
    agency.validate()?;
    check_count("founders", founders.len(), FOUNDERS_MAX)?;
    check_count("roles", roles.len(), FUNCTIONS_MAX)?;
    let users: BTreeSet<&UserId> = founders.iter().map(|founder| &founder.user).collect();
    if users.is_empty() || users.len() != founders.len() || !agency.national.iter().all(|user| users.contains(user)) {
        let text = "founders: at least one, none twice, and the national control officers among them";
        return Err(rejected(RefusalCode::Invalid, text));
    }
    let now = context.time;
    let roles: Vec<Role> = roles.iter().map(|role| put(role, &founders[0].user, now)).collect();
    let mut done = Done::new(AGENCIES.put(agency.clone()), id, 1);
    done.writes.extend(roles.iter().cloned().map(|role| ROLES.put_version(role)));
    let mut certificates = BTreeSet::new();
    for founder in founders {
        let founder = founder_account(founder, &agency, &roles, founders, now)?;
        let object = Party::User(founder.user.clone()).object();
        done.also.push(ChangedRecord::new(object, 1, ChangeKind::Created));
        for name in &founder.certificates {
            if !certificates.insert(name.clone()) {
                return Err(rejected(RefusalCode::Invalid, "certificates: one is of two founders"));
            }
            done.writes.push(CERTIFICATES.put(CertificateKey::of(name), founder.user.clone()));
        }
        done.writes.push(PROFILES.put(founder));
    }
    Ok(done)
}

fn put(role: &Role, by: &UserId, at: UnixMillis) -> Role {
    Role { put: Stamp { by: by.clone(), at }, version: 1, ..role.clone() }
}

/// A founder's initial account. It is active, and subject to the same rules as any other.
fn founder_account(
    founder: &Profile,
    agency: &Agency,
    roles: &[Role],
    founders: &[Profile],
    now: UnixMillis,
) -> Step<Profile> {
    let stamp = Stamp { by: founder.user.clone(), at: now };
    let founder = Profile {
        state: AccountState::Active(stamp.clone()),
        requested: stamp,
        frozen: false,
        proposed_assign: None,
        last_activity: now,
        epoch: 0,
        version: 1,
        ..founder.clone()
    };
    founder.validate()?;
    check_count("assign", founder.assign.len(), ASSIGN_MAX)?;
    let has_category =
        |user: &UserId, category| founders.iter().any(|one| one.user == *user && one.category == category);
    let is_consistent = founder.agency == agency.id
        && founder.control_officer.as_ref().is_none_or(|user| has_category(user, Category::ControlOfficer))
        && founder.supervisors.iter().all(|user| has_category(user, Category::Supervisor))
        && (founder.category == Category::ControlOfficer
            || (founder.assign.is_empty() && !agency.is_national(&founder.user)))
        && founder.roles.keys().all(|id| roles.iter().any(|role| role.id == *id));
    if !is_consistent {
        let text =
            format!("founders: {} is of another agency, or stands under or beside what is not there", founder.user);
        return Err(rejected(RefusalCode::Invalid, text));
    }
    let refuse = |denial| denied(RefusalCode::WrongState, denial, "a founder is not in standing");
    standing(&principal(&founder, agency, roles, &[], &[], now), now).map_err(refuse)?;
    Ok(founder)
}
