//! Signed: a privilege granted only by a compromised member has no effect (T16). The forgery names a control officer
//! who could grant it, but lacks that officer's signature.

use super::{Case, Findings};
use crate::people;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    if !case.run.world.gated {
        return Vec::new();
    }
    let mut found = Vec::new();
    for (user, _) in people::accounts(&case.run.world) {
        let forged = case.privileges.between(0, u64::MAX).iter().find(|moment| {
            moment.account(&user).is_some_and(|account| account.profile.functions.contains_key(&people::FORGED))
        });
        found.extend(forged.map(|moment| {
            let what = format!("{user} was given {}, which nobody entitled has signed", people::FORGED);
            (moment.at_ms, what)
        }));
    }
    found
}
