//! Which steps a user can take on an account now, and what the account waits for. This decides only what is offered;
//! the rules are in `model::command::people`.

use client::rpc::agencies;
use client::v1::{self, PersonnelRecord, UserRecord};
use model::access::function::Function;
use model::base::time::UnixMillis;
use serde::Serialize;

use super::team::Team;
use crate::web::{Cx, Error};

/// How long before a requirement expires its renewal is listed.
const NOTICE_MS: u64 = 30 * 24 * 60 * 60 * 1_000;

/// An account's state, parsed from the API's text. Unlike the model's `AccountState`, it carries no data.
#[derive(Clone, Copy, PartialEq)]
enum State {
    Requested,
    Active,
    Suspended,
    Closed,
    /// A state of a later release.
    Unknown,
}

impl State {
    fn of(account: &UserRecord) -> Self {
        match account.state.as_str() {
            "requested" => Self::Requested,
            "active" => Self::Active,
            "suspended" => Self::Suspended,
            "closed" => Self::Closed,
            _ => Self::Unknown,
        }
    }
}

/// What the signed-in user may do to accounts.
pub struct Authority {
    user: String,
    functions: Vec<String>,
    agency: v1::Agency,
    /// Whether the user is an administrator under the small-team profile.
    in_small_team: bool,
    now: UnixMillis,
}

/// A step that an account needs.
#[derive(Serialize)]
pub struct Waiting {
    step: &'static str,
    /// Whether the signed-in user can take it.
    pub mine: bool,
}

impl Authority {
    pub async fn of(cx: &Cx) -> Result<Self, Error> {
        let session = cx.session()?;
        let response = cx.send(agencies::GET, v1::GetAgencyRequest { agency: session.agency }).await?;
        let agency = response.agency.unwrap_or_default();
        let in_small_team = Team::of(cx).await?.small_team.contains(&session.user);
        Ok(Self { user: session.user, functions: session.functions, agency, in_small_team, now: cx.now() })
    }

    /// The steps to offer for an account. `file` is its personnel file, which the list of accounts does not load.
    pub fn steps(&self, account: &UserRecord, file: Option<&PersonnelRecord>) -> Vec<&'static str> {
        let state = State::of(account);
        if account.user == self.user || state == State::Closed {
            return Vec::new();
        }
        let (active, frozen, operator) = (state == State::Active, account.frozen, self.agency.operator);
        let national = self.agency.national.contains(&self.user) && (operator || self.agency.id == account.agency);
        let controls = account.control_officer == self.user;
        let is_superior = controls || national;
        let reinstates = ((controls || self.in_small_team) && account.agreed_by != self.user)
            || (account.supervisors.contains(&self.user) && !account.supervisors.contains(&account.agreed_by));
        let justified = file.and_then(|file| file.justified.as_ref());
        let is_another = account.requested.iter().chain(justified).all(|stamp| stamp.by != self.user);
        let approves = operator && is_another && missing_eligibility(account, file, self.now).is_none();
        let has_grants = !account.roles.is_empty() || !account.functions.is_empty();
        let is_national = account.standing.as_ref().and_then(|it| it.nationality).is_some_and(|it| it.national);
        let has_extension = file.is_some_and(|file| file.extension.is_some());
        let may = |function: Function| self.functions.iter().any(|code| code == function.code());
        [
            ("background", Function::StandingRecord, operator),
            ("course", Function::StandingRecord, operator),
            ("nationality", Function::StandingRecord, operator),
            ("ncic", Function::StandingRecord, operator),
            ("hold", Function::StandingRecord, operator),
            ("test", Function::StandingRecord, operator),
            ("position", Function::StandingRecord, operator),
            ("exception", Function::StandingRecord, operator && !is_national),
            ("end-exception", Function::StandingRecord, operator && file.is_some_and(|it| it.exception.is_some())),
            ("justify", Function::UserRequest, national || (operator && !may(Function::FunctionGrant))),
            ("extend", Function::FunctionGrant, operator && national && active && !frozen),
            ("confirm-extension", Function::UserApprove, operator && active && has_extension),
            ("remove-datasets", Function::FunctionGrant, is_superior && account.datasets.len() > 1),
            ("approve", Function::UserApprove, state == State::Requested && approves),
            ("certify", Function::UserCertify, is_superior && active),
            ("grant", Function::FunctionGrant, (controls || self.in_small_team) && active && !frozen),
            ("revoke", Function::FunctionGrant, is_superior && has_grants),
            ("affirm", Function::FunctionGrant, controls && frozen),
            ("ports", Function::FunctionGrant, controls),
            ("superiors", Function::FunctionGrant, national),
            ("reset-password", Function::FunctionGrant, is_superior && active),
            ("enrol", Function::FunctionGrant, is_superior && active),
            ("signing-key", Function::FunctionGrant, is_superior && active),
            ("unlock", Function::FunctionGrant, is_superior && active),
            ("end-sessions", Function::SessionEnd, active),
            ("suspend", Function::UserSuspend, is_superior && active),
            ("suspend-opr", Function::UserSuspend, operator && active && may(Function::StandingRecord)),
            ("reinstate", Function::UserReinstate, state == State::Suspended && reinstates),
            ("close", Function::UserClose, is_superior),
        ]
        .into_iter()
        .filter_map(|(step, function, possible)| (possible && may(function)).then_some(step))
        .collect()
    }

    pub fn waiting(&self, account: &UserRecord, file: Option<&PersonnelRecord>) -> Option<Waiting> {
        let soon = self.now.after(NOTICE_MS);
        let step = match State::of(account) {
            State::Closed => return None,
            State::Requested => missing_eligibility(account, file, self.now).unwrap_or("approve"),
            State::Suspended => "reinstate",
            _ if account.frozen => "affirm",
            _ if account.standing.as_ref().is_none_or(|it| has_lapsed(&it.certified_until, soon)) => "certify",
            _ if account.roles.is_empty() && account.functions.is_empty() && account.transactions.is_empty() => "grant",
            _ => missing_eligibility(account, file, soon)?,
        };
        Some(Waiting { step, mine: self.steps(account, file).contains(&step) })
    }
}

fn has_lapsed(until: &str, at: UnixMillis) -> bool {
    !UnixMillis::read("until", until).is_ok_and(|until| at < until)
}

/// The step that would satisfy the first eligibility requirement that the account does not meet at the time `at`.
fn missing_eligibility(account: &UserRecord, file: Option<&PersonnelRecord>, at: UnixMillis) -> Option<&'static str> {
    let standing = account.standing.clone().unwrap_or_default();
    let nationality = standing.nationality.unwrap_or_default();
    let is_excepted = nationality.foreign_service_national || !has_lapsed(&standing.exception_until, at);
    let renewal = if standing.exception_until.is_empty() { "nationality" } else { "exception" };
    let is_adjudicated = standing.background.is_some_and(|it| it.adjudicated);
    let unapproved = file.filter(|_| State::of(account) == State::Requested);
    [
        ("justify", unapproved.is_some_and(|file| file.needs_justification)),
        ("hold", standing.opr_hold),
        ("background", !is_adjudicated || has_lapsed(&standing.background_until, at)),
        ("course", has_lapsed(&standing.course_until, at) && !unapproved.is_some_and(|file| file.course_offered)),
        (renewal, !nationality.national && !is_excepted),
    ]
    .into_iter()
    .find_map(|(step, missing)| missing.then_some(step))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn steps(user: &str, account: &Value) -> Vec<&'static str> {
        let functions = Function::ALL.iter().map(ToString::to_string).collect();
        let agency = v1::Agency { id: "CBP".into(), operator: true, ..Default::default() };
        let account: UserRecord = serde_json::from_value(account.clone()).expect("an account");
        Authority { user: user.into(), functions, agency, in_small_team: user == "admin", now: UnixMillis(0) }
            .steps(&account, None)
    }

    #[test]
    fn after_one_supervisor_only_the_control_officer_can_reinstate() {
        let account = json!({
            "user": "ann", "state": "suspended", "control_officer": "cy", "supervisors": ["sam", "sue"], "agreed_by": "sam",
        });
        let offered = ["cy", "sam", "sue", "other"].map(|user| steps(user, &account).contains(&"reinstate"));
        assert_eq!(offered, [true, false, false, false]);
        assert!(steps("ann", &account).is_empty());
    }

    #[test]
    fn an_administrator_of_a_small_team_can_be_one_of_the_two_who_reinstate() {
        let account =
            |first| json!({ "user": "ann", "state": "suspended", "control_officer": "cy", "agreed_by": first });
        let offered = ["", "cy", "admin"].map(|first| steps("admin", &account(first)).contains(&"reinstate"));
        assert_eq!(offered, [true, true, false]);
    }
}
