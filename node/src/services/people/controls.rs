//! The controls that a node checks before it writes or releases a record.

use std::collections::BTreeSet;

use model::access::governance::{Control, UserNotice, adds_records};
use model::access::labels::{Labels, Visibility};
use model::access::people::Profile;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, GroupId};
use model::base::limits::PAGE_MAX;
use model::records::record::RecordHeader;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::Api;

/// Accounts that a refusal names.
const NAMED_MAX: usize = 10;

impl Api {
    /// `user-consent`. A system's agency consents for it.
    pub(in crate::services) fn require_consent(&self, admitted: &Admitted) -> Result<(), ApiError> {
        let Some(session) = admitted.session() else { return Ok(()) };
        let allowed = self.0.groups.get(GroupId::Directory)?.read(|state| {
            Ok(!state.0.enforces(Control::UserConsent)?
                || state.0.personnel(&session.user)?.acknowledged.contains_key(&UserNotice::LevelOne))
        })?;
        let reason = "1 is visible to all users: agree to that first, under Training in the portal or with \
                      `portcullis training acknowledge level-one`";
        if allowed { Ok(()) } else { Err(Invalid::new("level", reason.into()).into()) }
    }

    /// `grand-jury`.
    pub(in crate::services) fn require_matter(&self, labels: &Labels) -> Result<(), ApiError> {
        let Visibility::Users(users) = &labels.visibility else { return Ok(()) };
        if self.0.groups.get(GroupId::Directory)?.read(|state| state.0.allows_level_four(&labels.owner, users))? {
            return Ok(());
        }
        let reason =
            "4 is reserved for grand jury material: your custodian must list you and every named user in one matter";
        Err(Invalid::new("level", reason.into()).into())
    }

    /// `onward-transfer`: why the caller may not pass a record on, if they may not. `approved` has agreed in a case.
    pub(in crate::services) fn transfer_fault(
        &self,
        admitted: &Admitted,
        record: &RecordHeader,
        recipient: &str,
        approved: Option<&AgencyId>,
    ) -> Result<Option<Invalid>, ApiError> {
        let missing: BTreeSet<AgencyId> = self.0.groups.get(GroupId::Directory)?.read(|state| {
            state.0.missing_authorities((&admitted.caller.agency, recipient), (record.id, &record.owner), admitted.at)
        })?;
        let missing: Vec<&str> = missing.iter().filter(|it| Some(*it) != approved).map(AgencyId::as_str).collect();
        let reason = || format!("passing it on needs the written authority of {}", missing.join(" and "));
        Ok((!missing.is_empty()).then(|| Invalid::new("record", reason())))
    }

    /// Switching on `create-by-role` must not stop a lane whose officers hold their functions directly.
    pub(super) async fn refuse_direct_grants(&self, admitted: &Admitted) -> Result<(), ApiError> {
        if self.directory(admitted, |state| state.0.enforces(Control::CreateByRole)).await? {
            return Ok(());
        }
        let is_affected = |account: &&Profile| {
            let assigned = account.transactions.iter().filter(|it| admitted.at < it.to).map(|it| it.function);
            account.functions.keys().copied().chain(assigned).any(adds_records)
        };
        let (mut after, mut users) = (None, Vec::new());
        loop {
            admitted.left()?;
            let page = self.0.groups.get(GroupId::Directory)?.read(|state| state.profiles(after.as_ref(), PAGE_MAX))?;
            users.extend(page.rows.iter().filter(is_affected).map(|account| account.user.to_string()));
            if !page.cut {
                break;
            }
            after = page.rows.last().map(|account| account.user.clone());
            tokio::task::yield_now().await;
        }
        if users.is_empty() {
            return Ok(());
        }
        let (count, first) = (users.len(), users[..users.len().min(NAMED_MAX)].join(", "));
        let reason = format!(
            "create-by-role would take functions from accounts ({count}, starting with {first}): grant them roles and \
             revoke their direct grants first"
        );
        Err(Invalid::new("on", reason).into())
    }
}
