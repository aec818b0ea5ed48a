//! Which steps a user can take on an account now, and what the account waits for. This decides only what is offered;
//! the rules are in `model::command::people`.

use client::rpc::agencies;
use model::access::function::Function;
use model::base::time::UnixMillis;
use serde::Serialize;
use serde_json::{Value, json};

use super::input::{items, text};
use super::team::Team;
use crate::web::{Cx, Error};

/// How long before a requirement expires its renewal is listed.
const NOTICE_MS: u64 = 30 * 24 * 60 * 60 * 1_000;

/// The signed-in user's position towards accounts.
pub struct Authority {
    user: String,
    functions: Vec<String>,
    agency: Value,
    /// Whether the user is an administrator under the small-team profile.
    in_small_team: bool,
    now: UnixMillis,
}

/// A step that an account needs.
#[derive(Serialize)]
pub struct Waiting {
    step: &'static str,
    /// Whether the signed-in user can take it.
    mine: bool,
}

impl Authority {
    pub async fn of(cx: &Cx) -> Result<Self, Error> {
        let session = cx.session()?;
        let agency = cx.call(agencies::GET, json!({ "agency": session.agency })).await?["agency"].take();
        let in_small_team = Team::of(cx).await?.small_team.contains(&session.user);
        Ok(Self { user: session.user, functions: session.functions, agency, in_small_team, now: cx.now() })
    }

    fn is_among(&self, users: &Value) -> bool {
        items(users).iter().any(|user| *user == self.user)
    }

    pub fn steps(&self, account: &Value) -> Vec<&'static str> {
        let state = text(&account["state"]);
        if account["user"] == self.user || state == "closed" {
            return Vec::new();
        }
        let (active, frozen) = (state == "active", account["frozen"] == true);
        let operator = self.agency["operator"] == true;
        let national = self.is_among(&self.agency["national"]) && (operator || self.agency["id"] == account["agency"]);
        let controls = account["control_officer"] == self.user;
        let above = controls || national;
        let supervisors = &account["supervisors"];
        let reinstates = ((controls || self.in_small_team) && account["agreed_by"] != self.user)
            || (self.is_among(supervisors) && !items(supervisors).contains(&account["agreed_by"]));
        let file = &account["file"];
        let is_another = account["requested"]["by"] != self.user && file["justified"]["by"] != self.user;
        let approves = operator && is_another && missing_eligibility(account, self.now).is_none();
        let has_grants = !items(&account["roles"]).is_empty() || !items(&account["functions"]).is_empty();
        let may = |function: Function| self.functions.iter().any(|code| code == function.code());
        [
            ("background", Function::StandingRecord, operator),
            ("course", Function::StandingRecord, operator),
            ("nationality", Function::StandingRecord, operator),
            ("ncic", Function::StandingRecord, operator),
            ("hold", Function::StandingRecord, operator),
            ("test", Function::StandingRecord, operator),
            ("position", Function::StandingRecord, operator),
            ("exception", Function::StandingRecord, operator && account["standing"]["nationality"]["national"] != true),
            ("end-exception", Function::StandingRecord, operator && !file["exception"].is_null()),
            ("justify", Function::UserRequest, national || (operator && !may(Function::FunctionGrant))),
            ("extend", Function::FunctionGrant, operator && national && active && !frozen),
            ("confirm-extension", Function::UserApprove, operator && active && !file["extension"].is_null()),
            ("remove-datasets", Function::FunctionGrant, above && items(&account["datasets"]).len() > 1),
            ("approve", Function::UserApprove, state == "requested" && approves),
            ("certify", Function::UserCertify, above && active),
            ("grant", Function::FunctionGrant, (controls || self.in_small_team) && active && !frozen),
            ("revoke", Function::FunctionGrant, above && has_grants),
            ("affirm", Function::FunctionGrant, controls && frozen),
            ("ports", Function::FunctionGrant, controls),
            ("superiors", Function::FunctionGrant, national),
            ("reset-password", Function::FunctionGrant, above && active),
            ("enrol", Function::FunctionGrant, above && active),
            ("signing-key", Function::FunctionGrant, above && active),
            ("unlock", Function::FunctionGrant, above && active),
            ("end-sessions", Function::SessionEnd, active),
            ("suspend", Function::UserSuspend, above && active),
            ("suspend-opr", Function::UserSuspend, operator && active && may(Function::StandingRecord)),
            ("reinstate", Function::UserReinstate, state == "suspended" && reinstates),
            ("close", Function::UserClose, above),
        ]
        .into_iter()
        .filter_map(|(step, function, possible)| (possible && may(function)).then_some(step))
        .collect()
    }

    pub fn waiting(&self, account: &Value) -> Option<Waiting> {
        let soon = self.now.after(NOTICE_MS);
        let step = match text(&account["state"]) {
            "closed" => return None,
            "requested" => missing_eligibility(account, self.now).unwrap_or("approve"),
            "suspended" => "reinstate",
            _ if account["frozen"] == true => "affirm",
            _ if has_lapsed(&account["standing"]["certified_until"], soon) => "certify",
            _ if ["roles", "functions", "transactions"].iter().all(|list| items(&account[list]).is_empty()) => "grant",
            _ => missing_eligibility(account, soon)?,
        };
        Some(Waiting { step, mine: self.steps(account).contains(&step) })
    }
}

fn has_lapsed(until: &Value, at: UnixMillis) -> bool {
    !UnixMillis::read("until", text(until)).is_ok_and(|until| at < until)
}

/// The step that records the first requirement which is not met at a time.
fn missing_eligibility(account: &Value, at: UnixMillis) -> Option<&'static str> {
    let standing = &account["standing"];
    let nationality = &standing["nationality"];
    let is_excepted = nationality["foreign_service_national"] == true || !has_lapsed(&standing["exception_until"], at);
    let renewal = if text(&standing["exception_until"]).is_empty() { "nationality" } else { "exception" };
    // Only an account's own page has its file.
    let before_approval = |flag: &str| account["state"] == "requested" && account["file"][flag] == true;
    [
        ("justify", before_approval("needs_justification")),
        ("hold", standing["opr_hold"] == true),
        ("background", standing["background"]["adjudicated"] != true || has_lapsed(&standing["background_until"], at)),
        ("course", has_lapsed(&standing["course_until"], at) && !before_approval("course_offered")),
        (renewal, nationality["national"] != true && !is_excepted),
    ]
    .into_iter()
    .find_map(|(step, missing)| missing.then_some(step))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(user: &str, account: &Value) -> Vec<&'static str> {
        let functions = Function::ALL.iter().map(ToString::to_string).collect();
        let agency = json!({ "id": "CBP", "operator": true });
        Authority { user: user.into(), functions, agency, in_small_team: user == "admin", now: UnixMillis(0) }
            .steps(account)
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
