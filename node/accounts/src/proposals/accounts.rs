//! Describes the accounts of a proposal with every privilege that they get, so that no approver has to search the
//! signed text.

use std::collections::{BTreeMap, BTreeSet};

use model::access::function::Function;
use model::access::principal::Category;
use model::access::proposal::{Account, When};
use model::access::screening_profile;
use model::access::team::BuiltInRole;
use model::access::two_person::approves;
use model::base::ids::{RoleId, UserId};
use model::cluster::level::Level;
use model::command::signed::Act;
use model::command::team::functions_of_job;
use model::storage::proposals::Proposal;
use node_core::runtime::error::ApiError;
use raft::machine::State;

use super::shown::joined;

/// A proposal's new accounts, with the present functions of their roles.
pub(super) struct NewAccounts<'a> {
    accounts: &'a [Account],
    pub proposer: &'a UserId,
    /// The cluster's feature level, on which the signed text depends.
    pub level: Level,
    built_in: BTreeMap<BuiltInRole, BTreeSet<Function>>,
    custom_roles: BTreeMap<&'a RoleId, BTreeSet<Function>>,
}

fn role_names(account: &Account) -> Vec<String> {
    let built_in = account.built_in_role.iter().map(ToString::to_string);
    built_in.chain(account.roles.iter().map(ToString::to_string)).collect()
}

/// ` as officer and clerk`, or nothing.
fn as_roles(names: impl IntoIterator<Item = String>) -> String {
    let names = joined(names, " and ");
    if names.is_empty() { names } else { format!(" as {names}") }
}

fn has_unusual_category(account: &Account) -> bool {
    account.category != account.built_in_role.map_or(Category::General, BuiltInRole::category)
}

fn has_unusual_datasets(account: &Account) -> bool {
    account.built_in_role.is_none_or(|job| job.datasets() != account.datasets)
}

impl<'a> NewAccounts<'a> {
    pub(super) fn read(state: State<'_>, proposal: &'a Proposal) -> Result<Self, ApiError> {
        let failed = |error: String| ApiError::Internal(format!("the roles of a proposal: {error}"));
        let accounts = proposal.bundle.accounts();
        let (mut built_in, mut custom_roles) = (BTreeMap::new(), BTreeMap::new());
        for job in BTreeSet::from_iter(accounts.iter().filter_map(|it| it.built_in_role)) {
            let functions = functions_of_job(state.0, job, &proposal.proposed);
            built_in.insert(job, functions.map_err(|error| failed(error.to_string()))?);
        }
        for id in BTreeSet::from_iter(accounts.iter().flat_map(|it| &it.roles)) {
            custom_roles.insert(id, state.0.role(id)?.map(|role| role.functions).unwrap_or_default());
        }
        Ok(Self { accounts, proposer: &proposal.proposed.by, level: state.level()?, built_in, custom_roles })
    }

    fn functions(&self, account: &Account) -> BTreeSet<Function> {
        let built_in = account.built_in_role.and_then(|job| self.built_in.get(&job));
        let custom_roles = account.roles.iter().filter_map(|id| self.custom_roles.get(id));
        built_in.into_iter().chain(custom_roles).flatten().copied().collect()
    }

    /// The functions with which an account could approve or complete another user's change.
    fn as_second_person(&self, account: &Account) -> BTreeSet<Function> {
        self.functions(account).into_iter().filter(|it| approves(*it)).collect()
    }

    /// A one-line summary of the new accounts. It also names every privilege that the names of their roles do not
    /// imply.
    pub(super) fn summary(&self) -> String {
        let all = self.accounts;
        let (head, some) = match all {
            [account] => (format!("Create the account {}{}", account.user, as_roles(role_names(account))), ""),
            _ => {
                let names = BTreeSet::from_iter(all.iter().flat_map(role_names));
                (format!("Create {} accounts{}", all.len(), as_roles(names)), "one or more ")
            }
        };
        let categories =
            BTreeSet::from_iter(all.iter().filter(|it| has_unusual_category(it)).map(|it| it.category.code()));
        let datasets =
            BTreeSet::from_iter(all.iter().filter(|it| has_unusual_datasets(it)).flat_map(|it| &it.datasets));
        let mut notes = Vec::new();
        if !categories.is_empty() {
            notes.push(format!("{some}with the category {}", joined(categories, ", ")));
        }
        if all.iter().any(|it| !self.as_second_person(it).is_empty()) {
            notes.push(format!("{some}can act as a second person"));
        }
        if !datasets.is_empty() {
            notes.push(format!("{some}with the datasets {}", joined(datasets, ", ")));
        }
        if all.iter().any(|it| !it.certificates.is_empty()) {
            notes.push(format!("{some}with a certificate"));
        }
        if all.iter().any(|it| it.invitation.is_some()) {
            notes.push(format!("invitation known to {}", self.proposer));
        }
        if notes.is_empty() { head } else { format!("{head} ({})", notes.join("; ")) }
    }

    /// Warnings come first, since a long list is truncated; then each account, with whatever its role's name does not
    /// imply.
    pub(super) fn changes(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for account in self.accounts.iter().filter(|it| has_unusual_category(it)) {
            let Some(job) = account.built_in_role else { continue };
            sentences.push(format!(
                "WARNING: {} gets the category {}, although the role {job} has {}. The category decides what the account \
                 can be granted later.",
                account.user,
                account.category,
                job.category()
            ));
        }
        sentences.extend(self.accounts.iter().map(|account| self.of_account(account)));
        for (job, functions) in &self.built_in {
            let added = joined(functions.difference(&job.functions()), ", ");
            if !added.is_empty() {
                sentences.push(format!("In this cluster the role {job} also has: {added}."));
            }
        }
        sentences.extend(
            self.custom_roles.iter().map(|(id, functions)| format!("The role {id} has: {}.", joined(functions, ", "))),
        );
        let is_attested = |Account { eligibility: it, .. }: &Account| {
            [Some(it.completed), it.course, it.ncic].contains(&Some(When::Attested(())))
        };
        if self.accounts.iter().any(|account| is_attested(account) && !Act::omits_standing(account, self.level)) {
            let text = "The signer who records standing attests investigation, course and nationality as of that day.";
            sentences.push(text.into());
        }
        sentences
    }

    fn of_account(&self, account: &Account) -> String {
        let Account { user, agency, category, control_officer, stations, datasets, certificates, .. } = account;
        let has_no_port = stations.is_empty() || screening_profile::applies_to(stations);
        let at = if has_no_port { String::new() } else { format!(" at {}", joined(stations, ", ")) };
        let mut sentences = vec![format!(
            "Create the account {user} of {agency}{}{at}, under {control_officer}, with the category {category} and the \
             datasets {}.",
            as_roles(role_names(account)),
            joined(datasets, ", ")
        )];
        let as_second = self.as_second_person(account);
        if account.built_in_role == Some(BuiltInRole::Administrator) {
            sentences.push("It may assign every function, and can act as a second person in every rule.".into());
        } else if !as_second.is_empty() {
            sentences.push(format!("It can act as a second person, with {}.", joined(&as_second, ", ")));
        }
        let others = &self.functions(account) - &as_second;
        if account.built_in_role != Some(BuiltInRole::Administrator) && !others.is_empty() {
            sentences.push(format!("It can use {}.", joined(others, ", ")));
        }
        if !certificates.is_empty() {
            let names = joined(certificates.iter().map(|name| format!("`{name}`")), " or ");
            sentences.push(format!("Whoever has the certificate {names} can log on as {user}."));
        }
        if account.invitation.is_some() {
            sentences.push(format!("Its invitation link is known to {}, who could use it.", self.proposer));
        }
        sentences.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use model::access::proposal::Bundle;
    use proto::convert::proposals::bundle_from;
    use proto::v1;

    use super::*;

    fn officer(user: &str) -> v1::ProposedAccount {
        v1::ProposedAccount {
            user: user.into(),
            agency: "CBP".into(),
            control_officer: "ann".into(),
            built_in_role: "officer".into(),
            ..Default::default()
        }
    }

    /// The summary and the changes, in a cluster whose role `clerk` may remove lookouts.
    fn described(accounts: Vec<v1::ProposedAccount>) -> (String, String) {
        let bundle = Some(v1::propose_request::Bundle::Accounts(v1::ProposedAccounts { accounts }));
        let bundle: Bundle = bundle_from(&v1::ProposeRequest { request_id: String::new(), bundle }).expect("valid");
        let (ann, clerk) = (UserId::new("ann").expect("a code"), RoleId::new("clerk").expect("a code"));
        let built_in = BuiltInRole::ALL.iter().map(|job| (*job, job.functions())).collect();
        let custom_roles = BTreeMap::from([(&clerk, BTreeSet::from([Function::LookoutRemove]))]);
        let new =
            NewAccounts { accounts: bundle.accounts(), proposer: &ann, level: Level::NEWEST, built_in, custom_roles };
        (new.summary(), new.changes().join("\n"))
    }

    #[test]
    fn the_summary_shows_every_privilege_that_the_role_does_not_imply() {
        assert_eq!(described(vec![officer("lee")]).0, "Create the account lee as officer");
        let powerful = v1::ProposedAccount {
            category: "supervisor".into(),
            roles: vec!["clerk".into()],
            datasets: vec!["seacats".into()],
            certificates: vec!["CN=ann".into()],
            invitation: vec![1; 32],
            ..officer("lee")
        };
        let (summary, changes) = described(vec![powerful.clone()]);
        let expected = "Create the account lee as officer and clerk (with the category supervisor; can act as a second \
                        person; with the datasets seacats; with a certificate; invitation known to ann)";
        assert_eq!(summary, expected);
        for part in [
            "WARNING: lee gets the category supervisor",
            "second person, with lookout-remove",
            "primary-query",
            "`CN=ann`",
        ] {
            assert!(changes.contains(part), "{changes}");
        }

        let (summary, _) = described(vec![officer("kim"), powerful]);
        for part in ["2 accounts as clerk and officer", "category supervisor", "second person", "known to ann"] {
            assert!(summary.contains(part), "{summary}");
        }
    }
}
