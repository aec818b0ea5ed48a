//! The text that a user signs for each privileged command, line by line. Each constructor builds the text for the
//! action that its comment names; it does not perform that action.

mod governance;
mod interface;
mod proposal;

use std::fmt::{Display, Write};

use crate::access::api_key::KeyTerms;
use crate::access::budget::Budgets;
use crate::access::function::Function;
use crate::access::people::agreement::AgreementTerms;
use crate::access::people::memorandum::{Grantee, MemorandumSubject, MemorandumTerms};
use crate::access::people::profile::{AssignRight, Background, Profile, Standing};
use crate::access::people::{Agency, Role};
use crate::audit::disclosure::{Basis, Condition};
use crate::audit::event::EventDraft;
use crate::base::ids::{AgencyId, AgreementId, MemorandumId, PortId, RecordId, RoleId, UserId, to_hex};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::later::Later;
use crate::command::people::agreement::AgreementStep;
use crate::command::people::founding::Founding;
use crate::command::people::memorandum::MemorandumStep;
use crate::command::people::policy_bundle::PolicyStep;
use crate::command::people::request::AccountDraft;
use crate::command::people::user::{Assignment, Grant, Nationality, StandingFact, Superiors, UserChange};
use crate::command::retention::order::Order;

/// The action in a signed statement, with one line per field. Different actions always have different lines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Act(String);

impl Act {
    /// What the caller of a command signs, if anything.
    pub fn of(command: &Command) -> Option<Self> {
        command.spec().signature
    }

    /// What replicas verify at a feature level. [`Self::of`] gives the text of the newest level.
    pub(crate) fn at_level(command: &Command, level: Level) -> Option<Self> {
        match command {
            Command::Later(Later::Propose(it)) => Self::propose_at(&it.bundle, level),
            _ => Self::of(command),
        }
    }

    /// The audit event that records a command's signature. None if commands of its kind are never signed.
    pub fn event_of(command: &mut Command) -> Option<&mut EventDraft> {
        command.signed_event()
    }

    pub(crate) fn policy_step(step: &PolicyStep) -> Self {
        match step {
            PolicyStep::Propose(draft) => Self::propose_policies(draft.version, &draft.text_sha256()),
            PolicyStep::ApproveText(text) => Self::approve_policies(text.approval.version, &text.text_sha256),
            // The form that predates signatures is never signed.
            PolicyStep::Approve(approval) => {
                Self::new("approve access policies").with("digest", to_hex(&approval.digest))
            }
        }
    }

    /// All lines, each with its newline.
    pub fn lines(&self) -> &str {
        &self.0
    }

    fn new(what: &str) -> Self {
        Self(String::new()).with("act", what)
    }

    /// Adds a line. No value can break out of its line.
    fn with(mut self, name: &str, value: impl Display) -> Self {
        self.0.push_str(name);
        self.0.push_str(": ");
        for c in value.to_string().chars() {
            match c {
                '\\' => self.0.push_str("\\\\"),
                c if c.is_control() => self.0.extend(c.escape_unicode()),
                c => self.0.push(c),
            }
        }
        self.0.push('\n');
        self
    }

    /// Adds one line of space-separated codes. A code must not contain spaces.
    fn all<T: Display>(self, name: &str, codes: impl IntoIterator<Item = T>) -> Self {
        let mut line = String::new();
        for code in codes {
            let blank = if line.is_empty() { "" } else { " " };
            let _ = write!(line, "{blank}{code}");
        }
        self.with(name, line)
    }

    /// Adds a line for each value, so the values may contain any text.
    fn each<T: Display>(self, name: &str, values: impl IntoIterator<Item = T>) -> Self {
        values.into_iter().fold(self, |act, value| act.with(name, value))
    }

    fn window(self, function: Function, from: UnixMillis, to: UnixMillis) -> Self {
        self.with("function", function).with("from", from).with("to", to)
    }

    /// Authorises a port to work as an island, cut off from the cluster, until the given time.
    pub fn authorise_island(port: &PortId, until: UnixMillis) -> Self {
        Self::new("authorise an island").with("port", port).with("until", until)
    }

    /// Gives a retention order; None for one that only keeps data.
    pub fn retention(order: &Order) -> Option<Self> {
        Some(match order {
            Order::SetTerm((version, rule)) => Self::new("set a retention term")
                .with("from version", version)
                .with("class", rule.class)
                .all("owner", &rule.owner)
                .with("term", rule.term),
            Order::StartPurge((version, scope)) if scope.is_handover() => {
                Self::new("purge the records of a handover").with("schedule", version).with("due on", scope.on)
            }
            Order::StartPurge((version, scope)) => Self::new("purge records")
                .with("schedule", version)
                .with("due on", scope.on)
                .all("only classes", &scope.classes),
            Order::DestroyKey(key) => Self::new("destroy a data key").with("key", key),
            Order::StopPurge(_) | Order::KeepKey(_) => return None,
        })
    }

    /// Issues an API key.
    pub fn issue_api_key(KeyTerms { digest, agency, system, purpose, expires }: &KeyTerms) -> Self {
        Self::new("issue an API key")
            .with("digest", to_hex(digest))
            .with("agency", agency)
            .with("system", system)
            .with("purpose", purpose)
            .with("expires", expires)
    }

    /// Requests an account.
    pub fn request_user(draft: &AccountDraft) -> Self {
        // No `..`, so that a new field must be handled here.
        let AccountDraft {
            user,
            agency,
            category,
            control_officer,
            supervisors,
            stations,
            datasets,
            certificates,
            // A digest of the encrypted data, which the signer cannot compute.
            content: _,
        } = draft;
        Self::new("request an account")
            .with("user", user)
            .with("agency", agency)
            .with("category", category)
            .with("control officer", control_officer)
            .all("supervisors", supervisors)
            .all("stations", stations)
            .all("datasets", datasets)
            .each("certificate", certificates)
    }

    /// Changes an account; None where that is not signed.
    pub fn change_user(user: &UserId, change: &UserChange, expected_version: u64) -> Option<Self> {
        let act = |what: &str| Self::new(what).with("user", user).with("from version", expected_version);
        Some(match change {
            UserChange::Approve(()) => act("approve an account"),
            UserChange::Standing(fact) => act("record the standing of an account").fact(fact),
            UserChange::Certify(()) => act("certify an account"),
            UserChange::Reinstate(()) => act("agree to reinstate an account"),
            // Signed because it is irreversible: the id is never reused.
            UserChange::Close(()) => act("close an account"),
            UserChange::Unlock(()) => act("open the log-on of an account"),
            UserChange::Enrol(digest) => act("issue a secret of enrolment").with("digest", to_hex(digest)),
            UserChange::SigningKey(key) => act("enrol a signing key").with("key", to_hex(key)),
            UserChange::Superiors(Superiors { control_officer, supervisors }) => act("set the superiors of an account")
                .with("control officer", control_officer)
                .all("supervisors", supervisors),
            UserChange::Stations(stations) => act("set the stations of an account").all("stations", stations),
            UserChange::Grant(Grant::Role(role)) => act("grant a role").with("role", role),
            UserChange::Grant(Grant::Function(function)) => act("grant a function").with("function", function),
            UserChange::OpenTransaction(Assignment { function, from, to }) => {
                act("grant a function for a time").window(*function, *from, *to)
            }
            UserChange::Affirm(()) => act("affirm what was granted to an account"),
            UserChange::Assign(rights) => act("set what an account may assign").rights(rights),
            // These only reduce access, and can be reversed.
            UserChange::Suspend(_) | UserChange::Revoke(_) | UserChange::CloseTransaction(_) => return None,
            // The personal data is encrypted, so there is no readable text to sign.
            UserChange::Personal(_) => return None,
        })
    }

    fn fact(self, fact: &StandingFact) -> Self {
        match fact {
            StandingFact::Background(found) => self.background(found),
            StandingFact::Course(at) => self.with("course passed", at),
            StandingFact::Ncic(at) => self.with("ncic passed", at),
            StandingFact::OprHold(hold) => self.with("opr hold", hold),
            StandingFact::Nationality(Nationality { national, foreign_service_national }) => {
                self.with("national", national).with("foreign service national", foreign_service_national)
            }
        }
    }

    fn background(self, background: &Background) -> Self {
        let Background { kind, completed, adjudicated } = background;
        self.with("investigation", kind).with("completed", completed).with("adjudicated", adjudicated)
    }

    fn rights<'a>(self, rights: impl IntoIterator<Item = &'a AssignRight>) -> Self {
        let right = |AssignRight { function, agency, dataset }: &AssignRight| format!("{function} {agency} {dataset}");
        self.each("right", rights.into_iter().map(right))
    }

    /// Makes an agency, or changes it.
    pub fn put_agency(agency: &Agency, expected_version: u64) -> Self {
        // The ignored fields are set when the command is applied, so they are not signed.
        let Agency { id, name, external, operator: _, national, accepts_level_one, active, epoch: _, version: _ } =
            agency;
        Self::new("put an agency")
            .with("agency", id)
            .with("from version", expected_version)
            .with("name", name)
            .with("external", external)
            .all("national control officers", national)
            .with("accepts level one", accepts_level_one)
            .with("active", active)
    }

    /// Makes a role, or changes it.
    pub fn put_role<'a>(
        role: &RoleId,
        functions: impl IntoIterator<Item = &'a Function>,
        expected_version: u64,
    ) -> Self {
        Self::new("put a role").with("role", role).with("from version", expected_version).all("functions", functions)
    }

    fn agreement(what: &str, (agency, agreement): (&AgencyId, &AgreementId), expected_version: u64) -> Self {
        Self::new(what).with("agency", agency).with("agreement", agreement).with("from version", expected_version)
    }

    /// Drafts an agreement.
    pub fn draft_agreement(of: (&AgencyId, &AgreementId), terms: &AgreementTerms, expected_version: u64) -> Self {
        let AgreementTerms {
            kind,
            functions,
            datasets,
            levels,
            redissemination,
            authority,
            systems,
            effective,
            expires,
        } = terms;
        Self::agreement("draft an agreement", of, expected_version)
            .with("kind", kind)
            .all("functions", functions)
            .all("datasets", datasets)
            .all("levels", levels)
            .with("redissemination", redissemination)
            .with("authority", authority)
            .each("system", systems.iter().map(|link| format!("{} {}", link.system, link.certificate)))
            .with("effective", effective)
            .with("expires", expires)
    }

    /// Takes a step of an agreement; None where that is not signed.
    pub fn advance_agreement(
        of: (&AgencyId, &AgreementId),
        step: AgreementStep,
        expected_version: u64,
    ) -> Option<Self> {
        match step {
            AgreementStep::Review | AgreementStep::Approve | AgreementStep::AnnualReview => {
                Some(Self::agreement("advance an agreement", of, expected_version).with("step", step))
            }
            AgreementStep::End => None,
        }
    }

    /// Drafts a memorandum.
    pub fn draft_memorandum(memorandum: &MemorandumId, terms: &MemorandumTerms) -> Self {
        let MemorandumTerms { owner, subject, grantee, verbs, from, to } = terms;
        let act = Self::new("draft a memorandum").with("memorandum", memorandum).with("owner", owner);
        let act = match subject {
            MemorandumSubject::Class(class) => act.with("class", &class.0),
            MemorandumSubject::LevelFour(()) => act.with("level", 4),
        };
        let act = match grantee {
            Grantee::Agency(agency) => act.with("to agency", agency),
            Grantee::Users(users) => act.all("to users", users),
        };
        act.all("verbs", verbs).with("from", from).with("to", to)
    }

    /// Takes a step of a memorandum; None where that is not signed.
    pub fn advance_memorandum(memorandum: &MemorandumId, step: MemorandumStep, expected_version: u64) -> Option<Self> {
        match step {
            MemorandumStep::Accept => {
                let act = Self::new("accept a memorandum").with("memorandum", memorandum);
                Some(act.with("from version", expected_version))
            }
            MemorandumStep::End => None,
        }
    }

    /// Proposes access policies.
    pub fn propose_policies(version: u64, text_sha256: &[u8; 32]) -> Self {
        Self::new("propose access policies").with("version", version).with("text sha256", to_hex(text_sha256))
    }

    /// Approves access policies.
    pub fn approve_policies(version: u64, text_sha256: &[u8; 32]) -> Self {
        Self::new("approve access policies").with("version", version).with("text sha256", to_hex(text_sha256))
    }

    /// Sets the daily quotas.
    pub fn put_budgets(budgets: &Budgets, expected_version: u64) -> Self {
        let Budgets { desk, lane, vetting, agency, agency_outside, sparing, roles, agencies } = budgets;
        Self::new("put budgets")
            .with("from version", expected_version)
            .with("desk", desk)
            .with("lane", lane)
            .with("vetting", vetting)
            .with("agency", agency)
            .with("agency outside", agency_outside)
            .with("sparing", sparing)
            .each("of role", roles.iter().map(|(role, records)| format!("{role} {records}")))
            .each("of agency", agencies.iter().map(|(agency, records)| format!("{agency} {records}")))
    }

    /// Decides a case of disclosure.
    pub fn decide_disclosure(case: RecordId, basis: Option<&Basis>) -> Self {
        match basis {
            None => Self::new("refuse a case of disclosure").with("case", case),
            Some(Basis { condition, reference }) => {
                let code = Condition::from_number(*condition).map_or("", Condition::code);
                Self::new("approve a case of disclosure")
                    .with("case", case)
                    .with("condition", format!("{condition} {code}"))
                    .with("reference", reference)
            }
        }
    }

    /// Sets for whom the accounting of disclosures is kept.
    pub fn set_accounting(everybody: bool, expected_version: u64) -> Self {
        Self::new("set the accounting of disclosures")
            .with("from version", expected_version)
            .with("everybody", everybody)
    }

    /// Makes the first accounts of a cluster.
    pub fn found(founding: &Founding) -> Self {
        let Founding { agency, roles, founders, keys } = founding;
        // The other fields of the agency and its roles are set on creation.
        let mut act = Self::new("found the cluster")
            .with("agency", &agency.id)
            .with("name", &agency.name)
            .all("national control officers", &agency.national)
            .with("accepts level one", agency.accepts_level_one);
        for Role { id, functions, put: _, version: _ } in roles {
            act = act.with("role", id).all("functions", functions);
        }
        founders.iter().fold(act, |act, founder| {
            let key = keys.get(&founder.user).map(|key| to_hex(key)).unwrap_or_default();
            act.founder(founder).with("signing key", key)
        })
    }

    fn founder(self, founder: &Profile) -> Self {
        let Profile {
            user,
            agency,
            category,
            standing,
            control_officer,
            supervisors,
            stations,
            datasets,
            roles,
            functions,
            transactions,
            assign,
            certificates,
            // Encrypted, or set on creation.
            personal: _,
            state: _,
            frozen: _,
            proposed_assign: _,
            requested: _,
            last_activity: _,
            epoch: _,
            version: _,
        } = founder;
        let Standing {
            background,
            opr_hold,
            course_passed,
            ncic_passed,
            certified_at: _,
            national,
            foreign_service_national,
        } = standing;
        let act = self
            .with("founder", user)
            .with("agency", agency)
            .with("category", category)
            .all("control officer", control_officer)
            .all("supervisors", supervisors)
            .all("stations", stations)
            .all("datasets", datasets)
            .all("roles", roles.keys())
            .all("functions", functions.keys())
            .rights(assign)
            .each("certificate", certificates);
        let act = transactions.iter().fold(act, |act, one| act.window(one.function, one.from, one.to));
        let act = background.iter().fold(act, Self::background);
        act.with("opr hold", opr_hold)
            .all("course passed", course_passed)
            .all("ncic passed", ncic_passed)
            .with("national", national)
            .with("foreign service national", foreign_service_national)
    }
}
