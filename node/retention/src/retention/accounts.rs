//! Accounts in previews and lists of holds, where they follow the records under the id `account:USER`.

use std::collections::BTreeMap;

use model::access::people::{Party, Profile};
use model::audit::event::ResultRef;
use model::base::error::Invalid;
use model::base::ids::{MatterId, UserId};
use model::base::limits::PAGE_MAX;
use model::command::retention::account::expired;
use model::records::case::Day;
use model::records::retention::Class;
use model::storage::tables::{ACCOUNT_RETENTION, PROFILES};
use node_core::gate::Admitted;
use node_core::records::survey::Status;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::page_size;
use proto::v1 as message;

use crate::retention::holds::hold_message;
use crate::retention::visibility::Viewer;
use crate::retention::{Result, RetentionService};

const PREFIX: &str = "account:";

fn id_of(user: &UserId) -> String {
    format!("{PREFIX}{user}")
}

fn audit_reference_of(account: &Profile) -> ResultRef {
    audit_reference(Party::User(account.user.clone()).object(), account.version)
}

impl RetentionService {
    /// The account that an id names; None if it is not of that form. A hidden account reads as a missing one.
    pub(super) async fn named_account(&self, admitted: &Admitted, id: &str) -> Result<Option<UserId>> {
        let Some(user) = id.trim().strip_prefix(PREFIX) else { return Ok(None) };
        let user = UserId::new(user).map_err(|error| Invalid::new("record", error.reason))?;
        let account = self.shards.directory(admitted, |state| state.profile(&user)).await?;
        account.filter(|it| Viewer::of(self, admitted).sees_accounts_of(&it.agency)).ok_or(ApiError::NoRecord)?;
        Ok(Some(user))
    }

    /// The account at which a page token continues, if it is past the records.
    pub(super) fn account_cursor(&self, token: &str) -> Option<UserId> {
        UserId::new(String::from_utf8(self.records.decrypt_page_token(token)?).ok()?.strip_prefix(PREFIX)?).ok()
    }

    fn account_token(&self, next: Option<UserId>) -> Result<String> {
        next.map_or(Ok(String::new()), |user| self.records.encrypt_page_token(id_of(&user).as_bytes()))
    }

    /// Fills the rest of a preview's page.
    pub(super) async fn add_expired_accounts(
        &self,
        admitted: &Admitted,
        request: &message::PreviewPurgeRequest,
        on: Day,
        body: &mut message::PreviewPurgeResponse,
        results: &mut Vec<ResultRef>,
    ) -> Result<()> {
        let (schedule, viewer) = (self.current_schedule(admitted).await?, Viewer::of(self, admitted));
        // Keep the schedule version under which the records were counted. If the schedule has changed since, a purge
        // order that quotes this older version is refused.
        if body.schedule_version == 0 {
            (body.on, body.schedule_version) = (on.to_string(), schedule.version);
        }
        let (size, from) = (page_size(request.page_size)?, self.account_cursor(&request.page_token));
        let (class, mut counts) = (Class::Account.code(), BTreeMap::<Status, u64>::new());
        let next = self.shards.directory(admitted, |state| {
            let accounts = from.iter().fold(PROFILES.scan(state.0), |scan, from| scan.from(from));
            for (scanned, account) in accounts.values(PAGE_MAX + 1)?.into_iter().enumerate() {
                let found =
                    expired(state.0, &account, &schedule, on)?.filter(|_| viewer.sees_accounts_of(&account.agency));
                if scanned == PAGE_MAX || (found.is_some() && results.len() == size) {
                    return Ok(Some(account.user));
                }
                let Some(found) = found else { continue };
                let status = if found.is_held { Status::Held } else { Status::Due };
                *counts.entry(status).or_default() += 1;
                if !request.counts_only {
                    results.push(audit_reference_of(&account));
                    body.records.push(message::ExpiredRecord {
                        id: id_of(&account.user),
                        kind: class.into(),
                        class: class.into(),
                        owner: account.agency.to_string(),
                        counted_from: found.basis.from.to_string(),
                        due: found.due.to_string(),
                        status: status.code().into(),
                    });
                }
            }
            Ok(None)
        });
        body.next_page_token = self.account_token(next.await?)?;
        for (status, records) in counts {
            body.counts.push(message::RetentionCount { class: class.into(), status: status.code().into(), records });
        }
        Ok(())
    }

    /// Fills the rest of a page of holds, for one account or all, and one matter or all.
    pub(super) async fn add_account_holds(
        &self,
        admitted: &Admitted,
        request: &message::ListLegalHoldsRequest,
        only: Option<UserId>,
        wanted: Option<MatterId>,
        body: &mut message::ListLegalHoldsResponse,
        results: &mut Vec<ResultRef>,
    ) -> Result<()> {
        let (size, viewer, own_agency) =
            (page_size(request.page_size)?, Viewer::of(self, admitted), &admitted.caller.agency);
        let from = only.clone().or_else(|| self.account_cursor(&request.page_token));
        let next = self.shards.directory(admitted, |state| {
            let rows = from.iter().fold(ACCOUNT_RETENTION.scan(state.0), |scan, from| scan.from(from));
            let mut rows = rows.rows(PAGE_MAX + 1, |user, row| (user, row.holds.holds))?;
            rows.retain(|(user, _)| only.as_ref().is_none_or(|only| only == user));
            for (scanned, (user, mut holds)) in rows.into_iter().enumerate() {
                holds.retain(|(agency, matter), _| {
                    wanted.as_ref().is_none_or(|it| it == matter && agency == own_agency)
                });
                let account =
                    state.profile(&user)?.filter(|it| !holds.is_empty() && viewer.sees_accounts_of(&it.agency));
                if scanned == PAGE_MAX || (account.is_some() && results.len() == size) {
                    return Ok(Some(user));
                }
                if let Some(account) = account {
                    results.push(audit_reference_of(&account));
                    let kind = Class::Account.code();
                    body.holds.extend(
                        holds.iter().map(|(key, hold)| hold_message((id_of(&user), kind), key, hold, own_agency)),
                    );
                }
            }
            Ok(None)
        });
        body.next_page_token = self.account_token(next.await?)?;
        Ok(())
    }
}
