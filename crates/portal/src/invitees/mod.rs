//! New users as a form, flags or a spreadsheet describe them, and the accounts that are proposed for them.

mod sheet;
#[cfg(test)]
mod sheet_test;

use std::collections::BTreeSet;

use client::{convert, v1};
use model::access::people::Ceremony;
use model::access::people::validity::{ANACI_YEARS, COURSE_YEARS, FULL_YEARS};
use model::access::principal::{BackgroundKind, Category};
use model::access::team::BuiltInRole;
use model::base::error::Invalid;
use model::base::ids::{check_code, to_hex};
use model::base::limits::AUTHORITY_CHARS_MAX;
use model::base::text::text;
use model::base::time::{Entropy, UnixMillis};
use model::records::record::Dataset;
pub use sheet::{Sheet, SheetError, links_file, read};

/// Given instead of a date when the signer who records eligibility vouches for it.
const ATTESTED: &str = "attested";
const NONE: &str = "none";

/// A new user. An empty field takes its default. Errors name a field as its column does.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Invitee {
    pub user: String,
    /// A built-in role, or else a custom role of the cluster.
    pub role: String,
    pub ports: Vec<String>,
    pub name: String,
    pub contact: String,
    pub badge: String,
    pub agency: String,
    pub control_officer: String,
    pub supervisors: Vec<String>,
    pub category: String,
    pub datasets: Vec<String>,
    pub certificates: Vec<String>,
    /// `bi` or `anaci`.
    pub investigation: String,
    /// A date or `attested`.
    pub investigated: String,
    /// A date, `attested` or `none`.
    pub course: String,
    /// A date, `attested` or `none`.
    pub ncic: String,
    /// `national` or `foreign-service`.
    pub nationality: String,
    pub justification: String,
}

/// The defaults that come from the person who proposes.
#[derive(Debug, Clone, Copy)]
pub struct Proposer<'a> {
    pub agency: &'a str,
    pub port: &'a str,
    /// Normally the proposer.
    pub control_officer: &'a str,
}

/// The cluster's existing users and roles, so that one pass reports every bad row. The nodes check again.
#[derive(Debug, Clone, Default)]
pub struct Existing {
    /// The IDs of existing users. Some may be missing.
    pub users: BTreeSet<String>,
    /// The IDs of the cluster's roles. None if they could not all be read.
    pub roles: Option<BTreeSet<String>>,
}

impl Existing {
    /// The maximum number of pages of accounts to read.
    pub const PAGES_MAX: usize = 10;

    /// The conflicts between a new user and the existing users and roles.
    pub fn problems(&self, invitee: &Invitee) -> Vec<Invalid> {
        let (Invitee { user, role, .. }, mut problems) = (invitee, Vec::new());
        if self.users.contains(user) {
            problems.push(Invalid::new("user", format!("{user} exists already; choose another name")));
        }
        let is_custom = invitee.built_in_role().is_none() && check_code("role", role).is_ok();
        if is_custom && self.roles.as_ref().is_some_and(|roles| !roles.contains(role)) {
            let built_in = Vec::from_iter(BuiltInRole::ALL.iter().map(ToString::to_string)).join(", ");
            problems.push(Invalid::new("role", format!("there is no role {role}; the built-in ones are {built_in}")));
        }
        problems
    }
}

/// The secret of a new invitation.
pub fn new_secret(entropy: &dyn Entropy) -> String {
    to_hex(&entropy.sixteen())
}

/// What a proposal holds instead of the secret.
pub fn digest_of(secret: &str) -> Vec<u8> {
    Ceremony::of(secret.as_bytes()).digest.to_vec()
}

fn or(value: &str, default: &str) -> String {
    (if value.is_empty() { default } else { value }).to_string()
}

fn one_of(field: &str, value: &str, codes: &[&str]) -> Result<(), Invalid> {
    if value.is_empty() || codes.contains(&value) {
        return Ok(());
    }
    Err(Invalid::new(field, format!("must be one of {}", codes.join(", "))))
}

fn past_date(field: &str, value: &str, words: &[&str], now: UnixMillis) -> Result<(), Invalid> {
    if value.is_empty() || words.contains(&value) {
        return Ok(());
    }
    let reason = match UnixMillis::read(field, value) {
        Ok(date) if date <= now => return Ok(()),
        Ok(_) => "is in the future".to_string(),
        Err(_) => format!("must be a date such as 2026-05-31, or {}", words.join(" or ")),
    };
    Err(Invalid::new(field, reason))
}

/// Refuses a date whose term has ended. `past_date` checks its form.
fn current(field: &str, value: &str, years: u8, remedy: &str, now: UnixMillis) -> Result<(), Invalid> {
    if UnixMillis::read(field, value).is_ok_and(|date| date.years_later(years) <= now) {
        let term = if years == 1 { "a year".to_string() } else { format!("{years} years") };
        return Err(Invalid::new(field, format!("is more than {term} old; {remedy}")));
    }
    Ok(())
}

impl Invitee {
    fn built_in_role(&self) -> Option<BuiltInRole> {
        BuiltInRole::from_code(&table::keyword(&self.role))
    }

    fn personal(&self) -> v1::Personal {
        let (name, contact, badge) = (or(&self.name, &self.user), self.contact.clone(), self.badge.clone());
        v1::Personal { name, contact, badge, ..Default::default() }
    }

    /// All problems that can be found without asking the cluster.
    pub fn problems(&self, now: UnixMillis) -> Vec<Invalid> {
        let categories = Vec::from_iter(Category::ALL.iter().map(|it| it.code()));
        let investigations = Vec::from_iter(BackgroundKind::ALL.iter().map(|it| it.code()));
        let years = if self.investigation == BackgroundKind::Anaci.code() { ANACI_YEARS } else { FULL_YEARS };
        let mut checks = vec![
            check_code("user", &self.user),
            self.check_role(),
            self.check_personal(),
            one_of("category", &self.category, &categories),
            one_of("investigation", &self.investigation, &investigations),
            past_date("investigated", &self.investigated, &[ATTESTED], now),
            past_date("course", &self.course, &[ATTESTED, NONE], now),
            current("investigated", &self.investigated, years, "the holder needs a new investigation", now),
            current("course", &self.course, COURSE_YEARS, "give a later date, or none to take the course here", now),
            past_date("ncic", &self.ncic, &[ATTESTED, NONE], now),
            one_of("nationality", &self.nationality, &["national", "foreign-service"]),
        ];
        let optional = [("agency", &self.agency), ("control_officer", &self.control_officer)];
        checks.extend(optional.into_iter().filter(|it| !it.1.is_empty()).map(|(field, code)| check_code(field, code)));
        checks.extend(self.ports.iter().map(|port| check_code("port", port)));
        checks.extend(self.supervisors.iter().map(|user| check_code("supervisor", user)));
        let datasets = Vec::from_iter(Dataset::ALL.iter().map(|it| it.code()));
        checks.extend(self.datasets.iter().map(|dataset| one_of("dataset", dataset, &datasets)));
        if !self.justification.is_empty() {
            checks.push(text("justification", &self.justification, AUTHORITY_CHARS_MAX, false));
        }
        checks.into_iter().filter_map(Result::err).collect()
    }

    fn check_role(&self) -> Result<(), Invalid> {
        match self.built_in_role() {
            Some(role) if role.needs_port() && self.ports.is_empty() => {
                Err(Invalid::new("port", format!("is missing; the role {role} works at a port")))
            }
            Some(_) => Ok(()),
            None => check_code("role", &self.role),
        }
    }

    fn check_personal(&self) -> Result<(), Invalid> {
        // The user's ID replaces a missing name, and is validated separately.
        let personal = v1::Personal { name: or(&self.name, "-"), ..self.personal() };
        match convert::people::personal_from(Some(personal)) {
            Ok(_) => Ok(()),
            Err(error) => Err(Invalid::new(error.field.trim_start_matches("personal."), error.reason)),
        }
    }

    /// The account to propose. It has at least one station. With a secret, it comes with an invitation.
    pub fn account(&self, proposer: Proposer<'_>, secret: Option<&str>) -> v1::ProposedAccount {
        let mut account = v1::ProposedAccount {
            user: self.user.clone(),
            agency: or(&self.agency, proposer.agency),
            category: self.category.clone(),
            control_officer: or(&self.control_officer, proposer.control_officer),
            supervisors: self.supervisors.clone(),
            stations: if self.ports.is_empty() { vec![proposer.port.to_string()] } else { self.ports.clone() },
            datasets: self.datasets.clone(),
            certificates: self.certificates.clone(),
            personal: Some(self.personal()),
            standing: Some(v1::ProposedStanding {
                investigation: self.investigation.clone(),
                completed: self.investigated.clone(),
                course: self.course.clone(),
                ncic: self.ncic.clone(),
                foreign_service_national: self.nationality == "foreign-service",
            }),
            justification: self.justification.clone(),
            invitation: secret.map(digest_of).unwrap_or_default(),
            ..Default::default()
        };
        if let Some(role) = self.built_in_role() {
            account.built_in_role = role.to_string();
            // A built-in role's description is the default justification. A custom role has none.
            account.justification = or(&self.justification, role.description());
        } else {
            account.roles = vec![self.role.clone()];
            account.category = or(&self.category, Category::General.code());
            if account.datasets.is_empty() {
                account.datasets.push(Dataset::Tecs.to_string());
            }
        }
        account
    }
}
