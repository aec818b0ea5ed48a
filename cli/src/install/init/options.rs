//! What an installation is created with.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;

use cli_base::error::CliError;
use model::access::people::validity::{COURSE_YEARS, FULL_YEARS};
use model::access::screening_profile;
use model::base::ids::check_code;
use model::base::limits::SUPERIORS_MAX;
use model::base::time::UnixMillis;
use model::cluster::level::Level;

use crate::founding::{Founder, Role};
use crate::install::config::{Kind, Value};
use crate::install::folder::is_folder_name;
use crate::install::ports::Ports;

/// The name of the account that refreshes lists (the section `[refresh]`), and of that account's role.
pub(crate) const REFRESH_USER: &str = model::access::team::REFRESH_USER;
/// The account of the Kubernetes controller. Like the refresh's, it gets no sign-in link.
pub(crate) const CONTROLLER_USER: &str = model::access::team::CONTROLLER_USER;

/// The tolerance for dates in the future, since the local date may be a day ahead of UTC.
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Debug, Clone)]
pub(crate) struct Administrator {
    pub(crate) user: String,
    pub(crate) name: String,
    /// When the full background investigation was completed, as YYYY-MM-DD.
    pub(crate) investigation_completed: String,
    pub(crate) course_passed: String,
}

#[derive(Debug, Clone)]
pub(crate) struct Options {
    pub(crate) dir: PathBuf,
    /// Commands that are run in the installation's folder act as the first of these administrators by default.
    pub(crate) administrators: Vec<Administrator>,
    /// Further first accounts. Each gets a folder, certificate and signing key as an administrator does.
    pub(crate) founders: Vec<Founder>,
    /// Roles besides the built-in ones.
    pub(crate) roles: Vec<Role>,
    pub(crate) agency: String,
    pub(crate) agency_name: String,
    /// The administrators' ports of entry.
    pub(crate) stations: Vec<String>,
    /// The names and addresses of this machine. Clients and other nodes use the first.
    pub(crate) hosts: Vec<String>,
    /// The TCP ports to use. If None, the first free block of ports is chosen.
    pub(crate) ports: Option<Ports>,
    pub(crate) level: Level,
    pub(crate) records_groups: u16,
    pub(crate) small_team: bool,
    pub(crate) controls: bool,
    /// The place that holds a folder of backups for each node.
    pub(crate) backup: Option<String>,
    pub(crate) archive: Option<String>,
    pub(crate) archive_copy: Option<String>,
    pub(crate) key_service: Option<PathBuf>,
    /// A folder of certificates from an outside CA. If set, the installation runs no certificate authority of its own.
    pub(crate) certificates: Option<PathBuf>,
    pub(crate) without: Vec<Kind>,
    /// Settings that are added to the configuration file, or that replace its defaults: section, key and value.
    pub(crate) settings: Vec<(Kind, String, Value)>,
}

impl Options {
    pub(super) fn check(&self, now: UnixMillis) -> Result<(), CliError> {
        if !(2..=SUPERIORS_MAX).contains(&self.administrators.len()) {
            let text = format!("name 2 to {SUPERIORS_MAX} people, since nobody can approve their own request");
            return Err(CliError::flag("--admin", text));
        }
        let mut seen = BTreeSet::from([REFRESH_USER]);
        let administrators = self.administrators.iter().map(|it| ("--admin", it.user.as_str()));
        for (flag, user) in administrators.chain(self.founders.iter().map(|it| ("--founders", it.user.as_str()))) {
            check_code(flag, user)?;
            if !is_folder_name(user) {
                return Err(CliError::flag(flag, format!("`{user}` cannot be the name of a folder")));
            }
            if !seen.insert(user) {
                return Err(CliError::flag(flag, format!("the name `{user}` is taken by another account")));
            }
        }
        for it in &self.administrators {
            check_day("--investigation-completed", &it.user, &it.investigation_completed, FULL_YEARS, now)?;
            check_day("--course-passed", &it.user, &it.course_passed, COURSE_YEARS, now)?;
        }
        check_code("--agency", &self.agency)?;
        check_code("--port", self.station())?;
        self.stations.iter().try_for_each(|station| check_code("--port", station))?;
        check_host(self.host())?;
        self.hosts.iter().try_for_each(|host| check_host(host))?;
        if self.without.contains(&Kind::Node) {
            return Err(CliError::flag("--without", "a new cluster needs its node"));
        }
        Ok(())
    }

    /// Whether the installation has the screening profile.
    pub(crate) fn is_screening(&self) -> bool {
        screening_profile::applies_at(self.station())
    }

    pub(super) fn host(&self) -> &str {
        self.hosts.first().map_or("", String::as_str)
    }

    pub(super) fn station(&self) -> &str {
        self.stations.first().map_or("", String::as_str)
    }
}

fn check_day(flag: &str, user: &str, text: &str, years: u8, now: UnixMillis) -> Result<(), CliError> {
    let fault = match UnixMillis::of_day(text) {
        None => "is not a date; expected YYYY-MM-DD".to_string(),
        Some(day) if day > now.after(DAY_MS) => "is in the future".to_string(),
        Some(day) if day.years_later(years) <= now => format!("is too long ago; it counts for {years} year(s)"),
        Some(_) => return Ok(()),
    };
    Err(CliError::flag(flag, format!("`{text}` for {user} {fault}")))
}

fn check_host(host: &str) -> Result<(), CliError> {
    let is_valid = match host.parse::<IpAddr>() {
        Ok(ip) => !ip.is_unspecified(),
        Err(_) => !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '.'),
    };
    if is_valid {
        return Ok(());
    }
    Err(CliError::flag("--host", format!("`{host}` is not a name or address, without a port, that others can reach")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_must_be_real_past_and_still_valid() {
        let now = UnixMillis::of_day("2027-06-15").expect("a day");
        let fault = |day| check_day("--course-passed", "ann", day, 1, now).err().map(|error| error.to_string());
        assert_eq!([fault("2027-06-15"), fault("2026-06-16")], [None, None]);
        for (day, cause) in [("2027-02-30", "not a date"), ("2027-06-18", "future"), ("2026-06-15", "too long ago")] {
            assert!(fault(day).is_some_and(|fault| fault.contains(cause)), "{day}");
        }
    }

    #[test]
    fn a_host_has_no_port_and_is_not_a_wildcard() {
        assert!(["node-1.example", "10.0.0.1", "::1"].iter().all(|host| check_host(host).is_ok()));
        assert!(["", "node-1:7000", "0.0.0.0", "https://a"].iter().all(|host| check_host(host).is_err()));
    }
}
