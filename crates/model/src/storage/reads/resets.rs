//! Reads of who has reset an account.

use crate::access::reset::Resets;
use crate::base::ids::UserId;
use crate::records::record::Stamp;
use crate::storage::tables::RESETS;
use crate::storage::{Result, State};

impl State<'_> {
    /// The changes of an account's password and signing key, from feature level 15.
    #[doc(hidden)]
    pub fn resets(&self, user: &UserId) -> Result<Resets> {
        Ok(RESETS.get(self, user)?.unwrap_or_default())
    }

    /// Who last issued an enrolment secret for an account, including its first invitation. From feature level 15.
    #[doc(hidden)]
    pub fn last_reset(&self, user: &UserId) -> Result<Option<Stamp>> {
        Ok(self.resets(user)?.last_enrolment)
    }
}
