//! The commands `init` and `serve`.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use cli_base::error::CliError;
use cli_base::files::{directory_of, read_json};
use cli_base::output::note;
use cli_base::system::SystemClock;
use model::access::screening_profile::{self, NO_PORT};
use model::base::limits::RECORDS_GROUPS_MAX;
use model::base::time::Clock;
use model::cluster::level::Level;
use serde::Deserialize;

use super::config::{FILE, Kind, Value};
use super::init::{self, Administrator, Founded, Options, Person, REFRESH_USER};
use super::ports::Ports;
use super::{consent, parse, sections, serve};
use crate::context::Globals;
use crate::founding::{Founder, Role};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Create a cluster in this folder: keys, configuration and two administrators.
    #[command(after_help = INIT_HELP)]
    Init(Box<InitArgs>),
    /// Run the node, portal and other sections of portcullis.toml.
    #[command(after_help = SERVE_HELP)]
    Serve(ServeArgs),
}

const INIT_HELP: &str = r#"It overwrites nothing, and a run that failed can be repeated. Afterwards, commands in the folder act as the first
administrator, or as another with --as NAME.

JSON: {"config","cluster_id","node","portal","portal_sha256","root_key","backups","authority","screening","small_team",
"controls","administrators":[{"user","context","signing_key","link"}],"founders":[...]}.

Examples:
  portcullis init --admin ann --admin bob
  portcullis init --profile screening --agency ACME --admin ann --admin bob
  portcullis init --admin "ann=Ann Lee" --admin "bob=Bob Ray" --host node-1.example.gov --backup /var/backups/portcullis \
    --investigation-completed ann=2025-03-01 --investigation-completed bob=2024-11-12 --course-passed 2026-05-04 \
    --controls on --set node.zone=east-a"#;

const SERVE_HELP: &str = r#"Each section is a process of its own, and is restarted if it fails. Their output goes to stderr, labelled. SIGTERM or
Ctrl-C stops them. Exit code 2 means that the file or the node needs an operator.

JSON, once it is ready: {"ready","node","portal","sections":{NAME:PID},"failed":[NAME],"refresh_minutes"}.

Examples:
  portcullis serve
  portcullis serve --config /var/lib/portcullis/portcullis.toml --only node"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Switch {
    On,
    Off,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Profile {
    /// Inspect travellers at ports of entry.
    Border,
    /// Only screen names against lists, without ports, lanes or attestations.
    Screening,
}

#[derive(Debug, clap::Args)]
pub(crate) struct InitArgs {
    /// What the installation is for.
    #[arg(long, value_enum, default_value = "border")]
    profile: Profile,
    /// An administrator's account name, and optionally full name; give at least two.
    #[arg(long = "admin", value_name = "USER[=NAME]", required = true)]
    admins: Vec<String>,
    /// When the administrators' full background investigations were completed (repeatable) [default: today].
    #[arg(long, value_name = "[USER=]DATE")]
    investigation_completed: Vec<String>,
    /// When they passed the yearly security and privacy course (repeatable) [default: today].
    #[arg(long, value_name = "[USER=]DATE")]
    course_passed: Vec<String>,
    /// Whether to switch on all privacy controls; see `portcullis access register controls` [default: ask; off for screening].
    #[arg(long, value_enum)]
    controls: Option<Switch>,
    /// Keep the standard separation of duties, under which two administrators cannot add an account by themselves.
    #[arg(long)]
    no_small_team: bool,
    /// The agency or firm that operates the cluster; OFFICE by default for screening.
    #[arg(long, value_name = "ID[=NAME]", default_value = "CBP", default_value_if("profile", "screening", "OFFICE"))]
    agency: String,
    /// A port of entry at which the administrators work (repeatable).
    #[arg(long = "port", value_name = "CODE", default_value = "2404")]
    #[arg(default_value_if("profile", "screening", NO_PORT))]
    stations: Vec<String>,
    /// The name or address at which others reach this machine; further ones are added to its certificates.
    #[arg(long = "host", value_name = "HOST", default_value = "127.0.0.1")]
    hosts: Vec<String>,
    /// The first of five TCP ports: API, metrics, authority, portal, gateway [default: 7000, or the next free ten].
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65_531))]
    first_port: Option<u16>,
    /// A directory or s3://BUCKET/PREFIX in which each node keeps its backups [default: node/backup in its folder].
    #[arg(long, value_name = "PLACE")]
    backup: Option<String>,
    /// A directory that all nodes share, or s3://BUCKET/PREFIX, for closed audit years.
    #[arg(long, value_name = "PLACE")]
    archive: Option<String>,
    /// A second, independent place for them.
    #[arg(long, value_name = "PLACE", requires = "archive")]
    archive_copy: Option<String>,
    /// Encrypt the root key with this key service; see `portcullis key root-key`.
    #[arg(long, value_name = "SOCKET")]
    key_service: Option<PathBuf>,
    /// Use certificates from your own CA, named as `portcullis key pki issue` names its files, and create no authority.
    #[arg(long, value_name = "DIR")]
    certificates: Option<PathBuf>,
    /// Leave out these sections, separated by commas.
    #[arg(long, value_name = "SECTION", value_enum, value_delimiter = ',')]
    without: Vec<Kind>,
    /// Set a key of portcullis.toml, such as node.zone=east-a (repeatable).
    #[arg(long = "set", value_name = "SECTION.KEY=VALUE", value_parser = setting)]
    settings: Vec<(Kind, String, Value)>,
    /// Further first accounts: JSON with "roles" and "founders", as for `portcullis access founding hold`.
    #[arg(long, value_name = "FILE")]
    founders: Option<PathBuf>,
    /// The number of Raft groups that store records.
    #[arg(long, value_name = "N", default_value_t = 2)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=i64::from(RECORDS_GROUPS_MAX)))]
    records_groups: u16,
    /// Start at an older feature level, without what came later.
    #[arg(long, value_name = "LEVEL", default_value_t = Level::NEWEST.0)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=i64::from(Level::NEWEST.0)))]
    feature_level: u16,
    /// The folder to fill; it is created if it is missing.
    #[arg(long, value_name = "DIR", default_value = ".")]
    dir: PathBuf,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ServeArgs {
    /// The configuration file.
    #[arg(long, value_name = "FILE", default_value = FILE)]
    config: PathBuf,
    /// Run only these sections, separated by commas.
    #[arg(long, value_name = "SECTION", value_enum, value_delimiter = ',')]
    only: Vec<Kind>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ExtraFounders {
    roles: Vec<Role>,
    founders: Vec<Founder>,
}

fn setting(text: &str) -> Result<(Kind, String, Value), String> {
    let parts = text.split_once('=').and_then(|(name, value)| Some((name.split_once('.')?, value)));
    let ((section, key), value) = parts.ok_or("expected SECTION.KEY=VALUE")?;
    let kind = Kind::named(section).ok_or_else(|| format!("there is no section `{section}`"))?;
    if key.is_empty() || !key.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_') {
        return Err(format!("`{key}` is not a key"));
    }
    Ok((kind, key.to_string(), parse::value(value)))
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let args = match command {
        Command::Serve(args) => return serve::run(&args.config, &args.only, globals.output).await,
        Command::Init(args) => *args,
    };
    let prompts = args.controls.is_none() && args.profile == Profile::Border;
    let mut options = args.options()?;
    init::check(&options)?;
    if !options.is_screening() {
        note(attestation(&options));
    }
    if prompts {
        options.controls = ask_for_controls()?;
    }
    let founded = Box::pin(init::init(&options)).await?;
    globals.output.show(&founded, to_text)
}

/// The options that these flags of `init` give.
pub(crate) fn options_from(flags: &[String]) -> Result<Options, CliError> {
    #[derive(clap::Parser)]
    #[command(no_binary_name = true)]
    struct Flags {
        #[command(flatten)]
        args: InitArgs,
    }
    let parsed = <Flags as clap::Parser>::try_parse_from(flags);
    parsed.map_err(|error| CliError::Usage(format!("init: {}", parse::complaint(&error.to_string()))))?.args.options()
}

/// `ID=NAME`, or an id that is its own name.
fn named(text: &str) -> (String, String) {
    let (id, name) = text.split_once('=').unwrap_or((text, text));
    (id.to_string(), name.to_string())
}

/// Picks a user's date from values of the form `USER=DATE`, or else a plain `DATE`, which is the default.
fn date_of(flag: &str, given: &[String], users: &[String], user: &str) -> Result<String, CliError> {
    let split = Vec::from_iter(given.iter().map(|text| text.split_once('=').unwrap_or(("", text.as_str()))));
    for (at, (who, _)) in split.iter().enumerate() {
        if !who.is_empty() && !users.iter().any(|user| user == who) {
            return Err(CliError::flag(flag, format!("`{who}` is not an --admin")));
        }
        if split[..at].iter().any(|(earlier, _)| earlier == who) {
            return Err(CliError::flag(flag, "has two dates for one person; write USER=DATE for each"));
        }
    }
    let of = |wanted: &str| split.iter().find(|(who, _)| *who == wanted).map(|(_, date)| date.to_string());
    Ok(of(user).or_else(|| of("")).or_else(|| SystemClock.now().day().map(|day| day.to_string())).unwrap_or_default())
}

impl InitArgs {
    /// Refuses flags that contradict the profile.
    fn check_profile(&self) -> Result<(), CliError> {
        if self.profile == Profile::Border {
            return match self.stations.iter().any(|station| screening_profile::applies_at(station)) {
                true => Err(CliError::flag("--port", format!("`{NO_PORT}` is reserved for `--profile screening`"))),
                false => Ok(()),
            };
        }
        let border_only_flags = [
            ("--port", self.stations != [NO_PORT]),
            ("--investigation-completed", !self.investigation_completed.is_empty()),
            ("--course-passed", !self.course_passed.is_empty()),
        ];
        match border_only_flags.into_iter().find(|(_, is_given)| *is_given) {
            Some((flag, _)) => Err(CliError::flag(flag, "does not apply to `--profile screening`")),
            None => Ok(()),
        }
    }

    fn options(self) -> Result<Options, CliError> {
        self.check_profile()?;
        let (users, names): (Vec<String>, Vec<String>) = self.admins.iter().map(|text| named(text)).unzip();
        let mut administrators = Vec::new();
        for (user, name) in users.iter().zip(names) {
            administrators.push(Administrator {
                user: user.clone(),
                name,
                investigation_completed: date_of(
                    "--investigation-completed",
                    &self.investigation_completed,
                    &users,
                    user,
                )?,
                course_passed: date_of("--course-passed", &self.course_passed, &users, user)?,
            });
        }
        let extra: Option<ExtraFounders> = self.founders.as_deref().map(read_json).transpose()?;
        let ExtraFounders { roles, founders } = extra.unwrap_or_default();
        let (agency, agency_name) = named(&self.agency);
        Ok(Options {
            dir: self.dir,
            administrators,
            founders,
            roles,
            agency,
            agency_name,
            stations: self.stations,
            hosts: self.hosts,
            ports: self.first_port.map(Ports::starting_at),
            level: Level(self.feature_level),
            records_groups: self.records_groups,
            small_team: !self.no_small_team,
            controls: self.controls == Some(Switch::On),
            backup: self.backup,
            archive: self.archive,
            archive_copy: self.archive_copy,
            key_service: self.key_service,
            certificates: self.certificates,
            without: self.without,
            settings: self.settings,
        })
    }
}

fn attestation(options: &Options) -> String {
    let mut text = "You attest that each administrator is a national with a favourably adjudicated full background \
                    investigation,\nwho has passed the yearly security and privacy course:\n"
        .to_string();
    for Administrator { user, investigation_completed, course_passed, .. } in &options.administrators {
        let _ = writeln!(
            text,
            "  {user}: investigation completed {investigation_completed}, course passed {course_passed}"
        );
    }
    text.push_str("Give the real dates with --investigation-completed and --course-passed.\n");
    if !options.without.contains(&Kind::Refresh) {
        let _ = writeln!(
            text,
            "The account {REFRESH_USER} imports lists unattended, visible to all users. It gets today's dates."
        );
    }
    text
}

fn ask_for_controls() -> Result<bool, CliError> {
    if !consent::has_terminal() {
        return Err(CliError::flag(
            "--controls",
            "there is no terminal to ask on; give `--controls on` or `--controls off`",
        ));
    }
    note(
        "The privacy controls require a justification for each account, a charter for each agreement and written\n\
         authority to pass on another agency's records, among others. The privacy impact assessment needs all of them.\n\
         `portcullis access register controls` lists them, and changes them later.",
    );
    match consent::answer("Switch on the controls? Type `yes` or `no`:")?.as_str() {
        "y" | "yes" => Ok(true),
        "n" | "no" => Ok(false),
        _ => Err(CliError::Failed("the answer was neither `yes` nor `no`, so nothing was created".into())),
    }
}

fn to_text(founded: &Founded) -> String {
    let dir = directory_of(&founded.config);
    let short = |path: &Path| path.strip_prefix(dir).unwrap_or(path).display().to_string();
    let on = |is_on: bool| if is_on { "on" } else { "off" };
    let mut lines = vec![
        format!("Created cluster {} in {}, with node 1 at {}.", founded.cluster_id, dir.display(), founded.node),
        format!("The small-team profile is {}. The controls are {}.\n", on(founded.small_team), on(founded.controls)),
        "Hand each person their own folder, and keep no copy: whoever has two can act as both.".to_string(),
    ];
    for Person { user, context, signing_key, link } in founded.administrators.iter().chain(&founded.founders) {
        lines.push(format!("  {user}: folder {}, signing key {}", short(directory_of(context)), short(signing_key)));
        lines.extend(link.iter().map(|link| format!("    sign in within three days: {link}")));
    }
    if let Some(digest) = &founded.portal_sha256 {
        lines.push(format!("The portal's certificate is self-signed, so browsers warn. Its SHA-256 is {digest}."));
    }
    lines.push(format!(
        "\nCopy {} to a safe place. Data and backups are unreadable without it.",
        short(&founded.root_key)
    ));
    if founded.backups.as_deref() == Some(dir.join(sections::OWN_BACKUP).as_path()) {
        lines.push(format!(
            "Backups go to {}, beside the data. Set `backup-dir` to another device.",
            sections::OWN_BACKUP
        ));
    }
    lines.push("\nNext, in that folder:\n  portcullis serve".to_string());
    if founded.screening {
        lines.push("  portcullis source official\n  portcullis source enable NAME".to_string());
    } else if founded.authority {
        lines.push("  portcullis node add".to_string());
    }
    lines.push("  portcullis import LIST".to_string());
    if founded.small_team
        && let Some(second) = founded.administrators.get(1)
    {
        let role = if founded.screening { "screener" } else { "officer --port CODE" };
        lines.push(format!("  portcullis user add NAME --role {role}"));
        lines.push(format!("  portcullis --as {} approve", second.user));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use clap::{Args, FromArgMatches};

    use super::*;

    fn options_of(flags: &str) -> Result<Options, CliError> {
        let line = format!("init --admin ann --admin bob {flags}");
        let matches = InitArgs::augment_args(clap::Command::new("init")).try_get_matches_from(line.split_whitespace());
        InitArgs::from_arg_matches(&matches.expect("parses")).expect("parses").options()
    }

    #[test]
    fn the_screening_profile_takes_no_port_and_no_attestation() {
        let screening = options_of("--profile screening").expect("valid");
        assert!(screening.is_screening() && screening.small_team);
        assert_eq!(screening.agency, "OFFICE");
        assert!(!options_of("").expect("valid").is_screening());
        for wrong in
            ["--profile screening --port 2404", "--profile screening --course-passed 2026-05-04", "--port no-port"]
        {
            assert!(options_of(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_date_is_for_one_administrator_or_for_the_rest() {
        let users = ["ann", "bob"].map(String::from);
        let date = |given: &[&str], user: &str| {
            date_of("--flag", &Vec::from_iter(given.iter().map(|it| it.to_string())), &users, user).ok()
        };
        let given = ["2026-01-01", "bob=2026-02-02"];
        assert_eq!(
            [date(&given, "ann"), date(&given, "bob")],
            ["2026-01-01", "2026-02-02"].map(|it| Some(String::from(it)))
        );
        assert_eq!(date(&["eve=2026-01-01"], "ann"), None);
        assert_eq!(date(&["2026-01-01", "2026-02-02"], "ann"), None);
    }
}
