//! A control officer's changes to an account's credentials: lifting a lockout or inactivity block, issuing an enrolment
//! secret, and registering a signing key.

use crate::access::people::credential::{ENROLMENT_MS, Enrolment};
use crate::access::people::profile::Profile;
use crate::access::people::{Agency, Credential, Signatures, SigningKey};
use crate::base::error::{Invalid, RefusalCode};
use crate::cluster::feature::Feature;
use crate::command::people::common::{Actor, Step, rejected};
use crate::command::people::passkey::drop_all;
use crate::command::people::user::UserChange;
use crate::crypto::note::is_key;
use crate::storage::handles::{AGENCIES, CREDENTIALS, SIGNATURES, SIGNING_KEYS};
use crate::storage::view::{Read, View, Write};

/// Unlocks an account and restarts its inactivity period. Allowed for its control officer or a national control
/// officer.
pub fn unlock(view: &dyn View, actor: &Actor, before: &Profile) -> Step<Profile> {
    actor.require_authority_over(view, before)?;
    if !before.is_active() {
        return Err(rejected(RefusalCode::WrongState, "a suspension is lifted by `user reinstate`, by two"));
    }
    Ok(Profile { last_activity: actor.now, ..before.clone() })
}

/// Checks that the actor may reset an account's credentials, as its control officer or a national control officer.
/// Resetting a control officer's own account needs two people (`team::consent`). Its holder can be one of the two from
/// feature level 15, or as an administrator of a small team.
fn may_reset(view: &dyn View, actor: &Actor, account: &Profile) -> Step<()> {
    let takes_two = view.level()?.has(Feature::OwnResets) || view.state().is_small_team_administrator(&account.user)?;
    if actor.profile.user == account.user && takes_two {
        return Ok(());
    }
    actor.require_authority_over(view, account)
}

pub fn enrol(view: &dyn View, actor: &Actor, before: &Profile) -> Step<Profile> {
    may_reset(view, actor, before)?;
    Ok(before.clone())
}

/// Checks the registration of a new signing key. The account's holder can never register one alone: otherwise a thief
/// could renew a stolen key.
pub fn signing_key(view: &dyn View, actor: &Actor, before: &Profile, key: &[u8; 32]) -> Step<Profile> {
    may_reset(view, actor, before)?;
    if !is_key(key) {
        return Err(Invalid::new("signing_key", "is no Ed25519 key".into()).into());
    }
    Ok(before.clone())
}

/// The writes to credentials and signing keys that accompany a change of an account.
pub fn after(view: &dyn View, before: &Profile, change: &UserChange, actor: &Actor) -> Read<Vec<Write>> {
    let user = &before.user;
    let current_credential = || Ok(CREDENTIALS.read(view, user)?.unwrap_or_else(|| Credential::none(user.clone())));
    let put = |credential| vec![CREDENTIALS.put(credential)];
    Ok(match change {
        UserChange::Unlock(()) => {
            let mut credential = current_credential()?;
            credential.open();
            put(credential)
        }
        UserChange::Enrol(digest) => {
            let enrolment = Some(Enrolment { digest: *digest, until: actor.now.after(ENROLMENT_MS) });
            put(Credential { enrolment, ..current_credential()? })
        }
        UserChange::SigningKey(key) => {
            let mut writes =
                vec![SIGNING_KEYS.put(SigningKey { user: user.clone(), key: *key, enrolled: actor.stamp() })];
            if SIGNATURES.read(view, &())?.is_none()
                && all_can_sign(view, AGENCIES.read(view, &before.agency)?, before)?
            {
                writes.push(SIGNATURES.put(Signatures { since: actor.now }));
            }
            writes
        }
        // The account's id is never reused, and none of its credentials remain.
        UserChange::Close(()) => put(Credential::none(user.clone())).into_iter().chain(drop_all(view, user)?).collect(),
        _ => Vec::new(),
    })
}

/// Whether every national control officer of the operator has a key once this account gets one. Requiring signatures
/// then locks nobody out permanently.
fn all_can_sign(view: &dyn View, agency: Option<Agency>, recipient: &Profile) -> Read<bool> {
    let Some(operator) = agency.filter(|agency| agency.operator && !agency.national.is_empty()) else {
        return Ok(false);
    };
    for user in &operator.national {
        if *user != recipient.user && SIGNING_KEYS.read(view, user)?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}
