//! What a control officer does for the log-on of an account: opens what failures or disuse shut, issues the secret by which its holder
//! sets his factors, and puts the key on record by which he signs.

use crate::access::people::credential::{ENROLMENT_MS, Enrolment};
use crate::access::people::profile::Profile;
use crate::access::people::{Agency, Credential, Signatures, SigningKey};
use crate::base::error::{Invalid, RefusalCode};
use crate::cluster::level::Level;
use crate::command::people::ground::{Actor, Step, unfit};
use crate::command::people::passkey::drop_all;
use crate::command::people::user::UserChange;
use crate::crypto::note::is_key;
use crate::storage::view::{Read, View, Write};

/// By the account's control officer, or a national one. The account counts as used from now on.
pub fn unlock(view: &dyn View, actor: &Actor, before: &Profile) -> Step<Profile> {
    actor.is_above(view, before)?;
    if !before.is_active() {
        return Err(unfit(RefusalCode::WrongState, "a suspension is lifted by `user reinstate`, by two"));
    }
    Ok(Profile { last_activity: actor.now, ..before.clone() })
}

/// By the same. A control officer's own account takes two (`team::consent`), and its holder can be one of them: from
/// feature level 15, or as an administrator of a small team.
fn may_reset(view: &dyn View, actor: &Actor, account: &Profile) -> Step<()> {
    let takes_two = view.level()? >= Level::INTEGRITY || view.state().is_small_team_administrator(&account.user)?;
    if actor.profile.user == account.user && takes_two {
        return Ok(());
    }
    actor.is_above(view, account)
}

pub fn enrol(view: &dyn View, actor: &Actor, before: &Profile) -> Step<Profile> {
    may_reset(view, actor, before)?;
    Ok(before.clone())
}

/// Never by its holder alone: a thief of a key would else renew it.
pub fn signing_key(view: &dyn View, actor: &Actor, before: &Profile, key: &[u8; 32]) -> Step<Profile> {
    may_reset(view, actor, before)?;
    if !is_key(key) {
        return Err(Invalid::new("signing_key", "is no Ed25519 key".into()).into());
    }
    Ok(before.clone())
}

/// What such a change writes beside the account.
pub fn after(view: &dyn View, before: &Profile, change: &UserChange, actor: &Actor) -> Read<Vec<Write>> {
    let user = &before.user;
    let held = || Ok(view.credential(user)?.unwrap_or_else(|| Credential::none(user.clone())));
    let put = |credential| vec![Write::PutCredential(Box::new(credential))];
    Ok(match change {
        UserChange::Unlock(()) => {
            let mut credential = held()?;
            credential.open();
            put(credential)
        }
        UserChange::Enrol(digest) => {
            let enrolment = Some(Enrolment { digest: *digest, until: actor.now.after(ENROLMENT_MS) });
            put(Credential { enrolment, ..held()? })
        }
        UserChange::SigningKey(key) => {
            let mut writes =
                vec![Write::PutSigningKey(SigningKey { user: user.clone(), key: *key, enrolled: actor.stamp() })];
            if view.signatures()?.is_none() && all_can_sign(view, view.agency(&before.agency)?, before)? {
                writes.push(Write::PutSignatures(Signatures { since: actor.now }));
            }
            writes
        }
        // Its id is never given again, and nothing that would open it stays.
        UserChange::Close(()) => put(Credential::none(user.clone())).into_iter().chain(drop_all(view, user)?).collect(),
        _ => Vec::new(),
    })
}

/// Whether each national control officer of the operator has a key, now that this account gets one: then nobody is shut out for good by
/// having none.
fn all_can_sign(view: &dyn View, agency: Option<Agency>, gets_one: &Profile) -> Read<bool> {
    let Some(operator) = agency.filter(|agency| agency.operator && !agency.national.is_empty()) else {
        return Ok(false);
    };
    for user in &operator.national {
        if *user != gets_one.user && view.signing_key(user)?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}
