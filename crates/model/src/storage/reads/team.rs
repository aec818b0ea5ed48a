//! Reads of the administrators and the small-team profile.

use std::collections::BTreeSet;

use crate::access::people::Profile;
use crate::access::team::Team;
use crate::base::ids::UserId;
use crate::storage::tables::{PROFILES, TEAM};
use crate::storage::{Result, State};

impl State<'_> {
    /// Empty until the cluster has administrators.
    #[doc(hidden)]
    pub fn team(&self) -> Result<Team> {
        Ok(TEAM.get(self, &())?.unwrap_or_default())
    }

    /// Whether a user is an administrator. Their account may be suspended or have lapsed.
    #[doc(hidden)]
    pub fn is_administrator(&self, user: &UserId) -> Result<bool> {
        if !self.team()?.administrators.contains(user) {
            return Ok(false);
        }
        let Some(account) = self.profile(user)?.filter(|account| !account.is_closed()) else { return Ok(false) };
        Ok(self.agency(&account.agency)?.is_some_and(|agency| agency.operator && agency.is_national(user)))
    }

    /// Whether a user is an administrator and the small-team profile is on.
    #[doc(hidden)]
    pub fn is_small_team_administrator(&self, user: &UserId) -> Result<bool> {
        Ok(self.team()?.small_team && self.is_administrator(user)?)
    }

    /// The open accounts whose control officer is closed or purged, each with that officer. It reads every account.
    #[doc(hidden)]
    pub fn orphaned_accounts(&self) -> Result<Vec<(UserId, UserId)>> {
        let (mut open, mut supervised) = (BTreeSet::new(), Vec::new());
        PROFILES.scan(self).each(|user, account| {
            if !account.is_closed() {
                supervised.extend(account.control_officer.map(|officer| (user.clone(), officer)));
                open.insert(user);
            }
            true
        })?;
        supervised.retain(|(_, officer)| !open.contains(officer));
        Ok(supervised)
    }

    /// All administrators, in order of id.
    #[doc(hidden)]
    pub fn administrators(&self) -> Result<Vec<Profile>> {
        let mut accounts = Vec::new();
        for user in &self.team()?.administrators {
            if self.is_administrator(user)? {
                accounts.extend(self.profile(user)?);
            }
        }
        Ok(accounts)
    }
}
