//! Reads of passkeys, and of the requirement to use one.

use crate::access::passkey::Passkeys;
use crate::access::session::Session;
use crate::base::ids::UserId;
use crate::storage::tables::{PASSKEY_POLICY, PASSKEYS};
use crate::storage::{Result, State};

impl State<'_> {
    /// An account's passkeys. A port's mirror lacks the latest counters and challenges.
    #[doc(hidden)]
    pub fn passkeys(&self, user: &UserId) -> Result<Passkeys> {
        Ok(PASSKEYS.get(self, user)?.unwrap_or_else(|| Passkeys::none(user.clone())))
    }

    /// Whether approvers must use passkeys.
    #[doc(hidden)]
    pub fn requires_passkeys(&self) -> Result<bool> {
        Ok(PASSKEY_POLICY.get(self, &())?.is_some_and(|it| it.required))
    }

    /// Whether a session that the requirement covers has still to be confirmed with a passkey.
    #[doc(hidden)]
    pub fn lacks_passkey(&self, session: &Session) -> Result<bool> {
        Ok(self.requires_passkeys()? && !self.passkeys(&session.user)?.confirms(session))
    }
}
