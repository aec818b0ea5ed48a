//! The two administrators of a new playground create its sample users, and then end the small-team profile.
//!
//! Roles are granted separately, after the proposal that creates the accounts. Roles within a proposal must be granted
//! by the account's control officer, and the sample control officers may assign only some functions.

use std::collections::BTreeMap;

use cli_base::error::CliError;
use cli_base::system::SystemClock;
use client::v1::change_user_request::Change;
use client::v1::propose_request::Bundle;
use client::{Client, ClientError, v1};
use futures_util::future::{try_join, try_join_all};
use model::base::error::RefusalCode;
use model::base::ids::{ClusterId, UserId};
use model::base::time::Clock;
use model::crypto::certificate::CertificateName;

use super::layout::Dir;
use super::people::{
    AGENCY, CONTROL_OFFICERS, DATASETS, NCIC_ROLE, Person, STATION, SUPERVISOR, assignable, everyone, yesterday,
};
use crate::install::init::{change_by_both, enact, set_profile};
use crate::signing_key;

/// An account, and the two administrators in the order in which they change it.
struct Account<'a> {
    person: &'static Person,
    version: u64,
    administrators: [&'a Client; 2],
}

pub(super) async fn create(dir: &Dir, cluster: ClusterId, [first, second]: [&Client; 2]) -> Result<(), CliError> {
    enact(first, second, Bundle::Accounts(proposed(cluster, &first.config().user)?)).await?;
    let (versions, mut accounts) = (versions(first).await?, Vec::new());
    // The administrators take turns, which keeps each within the usual rate limit.
    for (person, administrators) in everyone().zip([[first, second], [second, first]].into_iter().cycle()) {
        accounts.push(Account {
            person,
            version: versions.get(person.user).copied().unwrap_or_default(),
            administrators,
        });
    }
    try_join(try_join_all(accounts.iter_mut().map(Account::grant)), name_national_officers(first, second)).await?;
    // End the small-team profile first: under it, both administrators would have to approve every signing key.
    set_profile(first, second, false).await?;
    try_join_all(accounts.iter_mut().map(|account| account.register_key(dir))).await.map(drop)
}

fn proposed(cluster: ClusterId, proposer: &str) -> Result<v1::ProposedAccounts, CliError> {
    // An account's superiors must come before it. The first has none yet, so it starts under the proposer.
    let order = [CONTROL_OFFICERS[1], CONTROL_OFFICERS[0], SUPERVISOR];
    let mut people = Vec::from_iter(everyone());
    people.sort_by_key(|person| order.iter().position(|user| *user == person.user).unwrap_or(order.len()));
    let (day, mut accounts) = (yesterday(SystemClock.now()), Vec::new());
    for person in people {
        accounts.push(v1::ProposedAccount {
            user: person.user.to_string(),
            agency: AGENCY.to_string(),
            category: person.category.to_string(),
            control_officer: if person.user == order[0] { proposer } else { person.control_officer() }.to_string(),
            supervisors: person.supervisors(),
            stations: vec![STATION.to_string()],
            datasets: DATASETS.map(String::from).into(),
            certificates: vec![CertificateName::user(cluster, UserId::new(person.user)?).to_string()],
            personal: Some(v1::Personal { name: person.name(), ..Default::default() }),
            standing: Some(v1::ProposedStanding {
                completed: day.clone(),
                course: day.clone(),
                ncic: if person.queries_ncic() { day.clone() } else { String::new() },
                ..Default::default()
            }),
            ..Default::default()
        });
    }
    Ok(v1::ProposedAccounts { accounts })
}

async fn versions(client: &Client) -> Result<BTreeMap<String, u64>, CliError> {
    let (mut versions, mut page_token) = (BTreeMap::new(), String::new());
    loop {
        let page = client.list_users(v1::ListUsersRequest { page_token, ..Default::default() }).await?;
        versions.extend(page.users.into_iter().map(|account| (account.user, account.version)));
        if page.next_page_token.is_empty() {
            return Ok(versions);
        }
        page_token = page.next_page_token;
    }
}

async fn name_national_officers(first: &Client, second: &Client) -> Result<(), CliError> {
    let found = first.get_agency(v1::GetAgencyRequest { agency: AGENCY.to_string() }).await?;
    let mut agency = found.agency.unwrap_or_default();
    agency.national.extend(CONTROL_OFFICERS.map(String::from));
    let request =
        v1::PutAgencyRequest { request_id: String::new(), expected_version: agency.version, agency: Some(agency) };
    consent(first.put_agency(request.clone()).await)?;
    second.put_agency(request).await?;
    Ok(())
}

/// Checks the outcome of the first of two identical requests. Under the small-team profile the cluster refuses it with
/// `second-person`, but records it as consent, so that the second administrator's request succeeds.
fn consent<T>(outcome: Result<T, ClientError>) -> Result<(), CliError> {
    match outcome {
        Err(error) if error.code == RefusalCode::SecondPerson.code() => Ok(()),
        Err(error) => Err(error.into()),
        Ok(_) => Err(CliError::Failed("one administrator made a change that takes two".into())),
    }
}

impl Account<'_> {
    async fn grant(&mut self) -> Result<(), CliError> {
        let (person, [one, other]) = (self.person, self.administrators);
        let role = |id: String| Change::Grant(v1::Grant { what: Some(v1::grant::What::Role(id)) });
        // Change the control officer before any grant, because a new control officer must affirm the account's existing
        // grants.
        if person.user == CONTROL_OFFICERS[1] {
            let control_officer = person.control_officer().to_string();
            self.change(
                self.administrators,
                Change::Superiors(v1::Superiors { control_officer, supervisors: Vec::new() }),
            )
            .await?;
        }
        for id in person.role_ids() {
            self.change(self.administrators, role(id)).await?;
        }
        if person.queries_ncic() {
            self.change(self.administrators, role(NCIC_ROLE.into())).await?;
        }
        if CONTROL_OFFICERS.contains(&person.user) {
            let mut rights = Vec::new();
            for function in assignable() {
                rights.extend(DATASETS.map(|dataset| v1::AssignRight {
                    function: function.to_string(),
                    agency: AGENCY.to_string(),
                    dataset: dataset.to_string(),
                }));
            }
            for administrators in [[one, other], [other, one]] {
                self.change(administrators, Change::Assign(v1::AssignRights { rights: rights.clone() })).await?;
            }
        }
        Ok(())
    }

    async fn register_key(&mut self, dir: &Dir) -> Result<(), CliError> {
        let key = signing_key::read(&dir.signing_key(self.person.user))?.verifier().bytes().to_vec();
        Ok(self.change(self.administrators, Change::SigningKey(key)).await?)
    }

    async fn change(&mut self, administrators: [&Client; 2], change: Change) -> Result<(), ClientError> {
        let (user, expected_version) = (self.person.user.to_string(), self.version);
        let request = v1::ChangeUserRequest { request_id: String::new(), user, expected_version, change: Some(change) };
        self.version = change_by_both(administrators, request).await?.version;
        Ok(())
    }
}
