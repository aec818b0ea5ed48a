//! Who has changed an account's password, passkeys or signing key, so that its holder can be told. From feature level 15.
//!
//! Nothing marks these notices as read, because whoever used the reset could do that too.

use serde::{Deserialize, Serialize};

use crate::access::governance::DAY_MS;
use crate::base::codec::Stored;
use crate::base::ids::UserId;
use crate::base::time::UnixMillis;
use crate::records::record::Stamp;

/// How long the holder is told of a reset.
pub const SHOWN_MS: u64 = 30 * DAY_MS;
/// The maximum number of resets kept per account.
pub const RESETS_MAX: usize = 32;

crate::coded! {
    /// What was done to an account's credentials.
    pub enum ResetKind {
        /// An enrolment secret came with the new account.
        1 "invited" => Invited,
        /// An enrolment secret was issued later.
        2 "password-reset" => PasswordReset,
        /// An enrolment secret of either kind was used to set the password.
        3 "password-set" => PasswordSet,
        4 "signing-key-replaced" => KeyReplaced,
        /// The account came with a signing key that its proposer made.
        5 "signing-key-made" => KeyMade,
        /// A session of the account added a passkey.
        6 "passkey-added" => PasskeyAdded,
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reset {
    pub kind: ResetKind,
    /// Who made the change or, for `PasswordSet`, who issued the secret that was used. None if that secret was issued
    /// before feature level 15.
    pub by: Option<UserId>,
    pub at: UnixMillis,
}

/// The resets of one account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resets {
    /// Who issued the latest enrolment secret.
    pub last_enrolment: Option<Stamp>,
    /// Oldest first.
    pub kept: Vec<Reset>,
}

impl Stored for Resets {
    const TAG: u16 = 700;
    const VERSION: u8 = 1;
}

impl Resets {
    /// Records a change to the account's credentials.
    pub fn add(&mut self, kind: ResetKind, stamp: Stamp) {
        if matches!(kind, ResetKind::Invited | ResetKind::PasswordReset) {
            self.last_enrolment = Some(stamp.clone());
        }
        self.push(Reset { kind, by: Some(stamp.by), at: stamp.at });
    }

    /// Adds the use of the latest enrolment secret.
    pub fn add_use(&mut self, at: UnixMillis) {
        let by = self.last_enrolment.as_ref().map(|issued| issued.by.clone());
        self.push(Reset { kind: ResetKind::PasswordSet, by, at });
    }

    fn push(&mut self, reset: Reset) {
        self.kept.push(reset);
        if self.kept.len() > RESETS_MAX {
            // One session can add any number of passkeys, which must not push out the other notices.
            let earlier = self.kept.iter().take(RESETS_MAX).position(|it| it.kind == ResetKind::PasskeyAdded);
            self.kept.remove(earlier.unwrap_or(0));
        }
    }

    /// The notices for the holder, newest first. A user who signed in with the account's first password must have set
    /// it, and gets no notice of that.
    pub fn notices(&self, now: UnixMillis, by_password: bool) -> Vec<&Reset> {
        let is_of_key =
            |it: &Reset| matches!(it.kind, ResetKind::KeyReplaced | ResetKind::KeyMade | ResetKind::PasskeyAdded);
        let of_password = self.kept.iter().filter(|it| !is_of_key(it)).map(|it| it.kind);
        let set_own_first_password = by_password && of_password.eq([ResetKind::Invited, ResetKind::PasswordSet]);
        self.kept
            .iter()
            .rev()
            .filter(|it| now.since(it.at) < SHOWN_MS && (!set_own_first_password || is_of_key(it)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::ResetKind::*;
    use super::*;

    fn by(user: &str, at: u64) -> Stamp {
        Stamp { by: UserId::new(user).expect("a code"), at: UnixMillis(at) }
    }

    fn kinds(resets: &Resets, now: u64, by_password: bool) -> Vec<ResetKind> {
        resets.notices(UnixMillis(now), by_password).iter().map(|it| it.kind).collect()
    }

    #[test]
    fn a_new_user_is_notified_only_if_somebody_else_may_have_used_the_invitation() {
        let mut resets = Resets::default();
        resets.add(Invited, by("ann", 1));
        resets.add_use(UnixMillis(2));
        assert!(kinds(&resets, 3, true).is_empty());
        assert_eq!(kinds(&resets, 3, false), [PasswordSet, Invited]);

        // The proposer used the first link, and gave the holder a second.
        resets.add(PasswordReset, by("ann", 3));
        resets.add_use(UnixMillis(4));
        assert_eq!(kinds(&resets, 5, true), [PasswordSet, PasswordReset, PasswordSet, Invited]);
        assert_eq!(kinds(&resets, 3 + SHOWN_MS, true), [PasswordSet]);
    }

    #[test]
    fn added_passkeys_are_notified_and_push_out_no_other_notice() {
        let mut resets = Resets::default();
        resets.add(Invited, by("ann", 1));
        resets.add_use(UnixMillis(2));
        resets.add(PasskeyAdded, by("lee", 3));
        assert_eq!(kinds(&resets, 4, true), [PasskeyAdded]);
        for at in 4..100 {
            resets.add(PasskeyAdded, by("lee", at));
        }
        assert!(kinds(&resets, 100, false).ends_with(&[PasskeyAdded, PasswordSet, Invited]));
    }

    #[test]
    fn many_resets_are_bounded_and_do_not_hide_who_issued_the_last_secret() {
        let mut resets = Resets::default();
        resets.add(PasswordReset, by("ann", 1));
        for at in 2..100 {
            resets.add(KeyReplaced, by("bob", at));
        }
        assert_eq!((resets.kept.len(), resets.last_enrolment), (RESETS_MAX, Some(by("ann", 1))));
    }
}
