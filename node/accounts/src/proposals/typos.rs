//! Warnings about likely typing errors in a proposal. They matter because names cannot be changed later, and any code
//! is accepted as a port.

use std::collections::{BTreeMap, BTreeSet};

use model::access::people::Profile;
use model::access::proposal::{Account, Bundle};
use model::access::reference::TableName;
use model::base::ids::{AgencyId, UserId};
use model::base::limits::PAGE_MAX;
use model::base::time::UnixMillis;
use model::storage::tables::PROPOSALS;
use raft::machine::{Page, State};
use raft::storage::Result;

/// The reader of a proposal. The warnings reveal nothing about another agency, unless the reader's agency operates the
/// cluster.
pub(super) struct Checker<'a> {
    pub state: State<'a>,
    pub person: &'a Profile,
    /// Whether the reader has `user-view`, without which no account or agency is named.
    pub sees_names: bool,
    pub now: UnixMillis,
}

fn same_but_for_case(kind: &str, new: &str, other: &str) -> String {
    format!("WARNING: the {kind} name {new} differs only in case from {other}, and cannot be changed later.")
}

impl Checker<'_> {
    pub(super) fn warnings(&self, bundle: &Bundle) -> Result<Vec<String>> {
        let operates = self.state.agency(&self.person.agency)?.is_some_and(|it| it.operator);
        match bundle {
            Bundle::Accounts(_) | Bundle::Replacement(_) => {
                self.of_accounts(bundle.accounts(), |it| operates || *it == self.person.agency)
            }
            Bundle::Partner(partner) if operates && self.sees_names => self.of_agency(partner.agency.id.as_str()),
            _ => Ok(Vec::new()),
        }
    }

    fn of_agency(&self, new: &str) -> Result<Vec<String>> {
        let agencies = self.state.agencies(None, PAGE_MAX)?.rows;
        let alike = agencies.iter().map(|it| it.id.as_str()).filter(|id| *id != new && id.eq_ignore_ascii_case(new));
        Ok(alike.map(|other| same_but_for_case("agency", new, other)).collect())
    }

    fn of_accounts(&self, accounts: &[Account], sees: impl Fn(&AgencyId) -> bool) -> Result<Vec<String>> {
        let ports = BTreeSet::from_iter(accounts.iter().flat_map(|it| &it.stations).map(|port| port.as_str()));
        let new = BTreeMap::from_iter(accounts.iter().map(|it| (it.user.as_str().to_lowercase(), it.user.as_str())));
        let (mut unused, mut warnings) = (ports.clone(), BTreeSet::new());
        let mut compare = |other: &UserId| {
            let other = other.as_str();
            if let Some(user) = new.get(&other.to_lowercase()).filter(|user| self.sees_names && **user != other) {
                warnings.insert(same_but_for_case("user", user, other));
            }
        };
        let mut after = None;
        loop {
            let Page { rows, cut: has_more } = self.state.profiles(after.as_ref(), PAGE_MAX)?;
            for profile in rows.iter().filter(|it| sees(&it.agency)) {
                compare(&profile.user);
                for port in &profile.stations {
                    unused.remove(port.as_str());
                }
            }
            after = rows.last().filter(|_| has_more).map(|it| it.user.clone());
            if after.is_none() {
                break;
            }
        }
        // Compare with the accounts of all open proposals, which include this one.
        for row in self.state.proposals()?.into_iter().filter(|it| it.is_open(self.now)) {
            let Some(open) = PROPOSALS.get(self.state.0, &row.id)? else { continue };
            open.bundle.accounts().iter().filter(|it| sees(&it.agency)).for_each(|it| compare(&it.user));
        }
        for node in self.state.nodes()? {
            unused.remove(node.port.as_str());
        }
        let table = self.state.table(TableName::Ports)?;
        for port in ports {
            if table.as_ref().is_some_and(|table| table.entries.iter().all(|it| it.code != port)) {
                warnings.insert(format!("WARNING: {port} is not in the table of ports; check the code."));
            } else if unused.contains(port) {
                warnings.insert(format!("WARNING: no account or node uses the port {port} yet; check the code."));
            }
        }
        Ok(Vec::from_iter(warnings))
    }
}
