//! The released global flags and commands. These public types are frozen, so `command_line` adds newer ones.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use cli_base::output::Form;

use crate::commands::accounts::{self, api_key, factors, sign_on, signing_key};
use crate::commands::audit::{self, disclosure, witness};
use crate::commands::cases;
use crate::commands::cluster::{self, backup, founding, island, pki, placement, root_key, slots, upgrade, watch};
use crate::commands::partners::{gateway, interface, partner};
use crate::commands::records::{
    crossing, document, handover, image, import, link, lookout, notice, report, retention, source, subject, table,
};
use crate::commands::screening::{
    batch, explain, find, lane, manifest, matcher, overrides, primary, query, screen, subscription, vet,
};
use crate::commands::tools::{completion, generate, playground, portal, replay};

const ABOUT: &str = "Screen travellers, documents, vehicles, vessels and aircraft against watchlists.";

const EXAMPLES: &str = r#"Examples:
  Start a cluster of three nodes here, and use it from another terminal:
    portcullis playground --nodes 3 --data-dir /tmp/demo --ready-file /tmp/demo-ready.json
    export PORTCULLIS_CONTEXT=/tmp/demo/context.json
  Import a list and screen a traveller:
    portcullis import --format ofac-sdn lists/ofac
    portcullis screen --name "Ivan Petrov" --dob 1970 --nationality RUS
  Verify the audit log:
    portcullis audit verify

Results go to stdout and diagnostics to stderr. With --output json, each result is one line of JSON."#;

/// The text of `--version`. `PORTCULLIS_BUILD` is set in the checkout's `.cargo/config.toml`, which `cargo install`
/// does not read; such a build is reported as "from source".
static VERSION: std::sync::LazyLock<String> = std::sync::LazyLock::new(|| {
    format!("{} (build: {})", env!("CARGO_PKG_VERSION"), option_env!("PORTCULLIS_BUILD").unwrap_or("from source"))
});

/// The command line.
#[derive(Debug, Parser)]
#[command(
    name = "portcullis",
    version = VERSION.as_str(),
    about = ABOUT,
    after_help = format!("{EXAMPLES}\n\n{}", cli_base::error::EXIT_CODES),
    after_long_help = format!("{EXAMPLES}\n\n{}\n\n{}", crate::context::CONTEXT_HELP, cli_base::error::EXIT_CODES),
    arg_required_else_help = true
)]
pub struct Cli {
    /// Context file with the cluster's endpoints and your identity.
    #[arg(long, global = true, env = "PORTCULLIS_CONTEXT", value_name = "FILE")]
    pub context: Option<PathBuf>,
    /// Identity from the context to act as [default: the one assigned to the command's function].
    #[arg(long = "as", global = true, value_name = "USER")]
    pub identity: Option<String>,
    /// Output format.
    #[arg(long, global = true, value_enum, default_value_t)]
    pub output: Form,
    #[command(subcommand)]
    pub command: Command,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Start a local practice cluster.
    Playground(playground::Args),
    /// Import a watchlist, creating, updating and removing lookouts to match it.
    Import(import::Args),
    /// List, refresh and limit sources; approve and undo their imports.
    Source(source::Args),
    /// Manage retention terms, legal holds, purges and expired keys.
    #[command(subcommand)]
    Retention(retention::Command),
    /// Screen a file of travellers against lists, without a cluster.
    Vet(Box<vet::Args>),
    /// Screen a traveller, document, vehicle, vessel or aircraft against lookouts.
    Screen(screen::Args),
    /// Run a primary inspection and record its outcome.
    #[command(subcommand)]
    Primary(primary::Command),
    /// Connect and test partners; query systems such as NCIC.
    #[command(subcommand)]
    Partner(partner::Command),
    /// Run an interactive inspection lane in this terminal.
    Lane(lane::Args),
    #[command(flatten)]
    Case(cases::Command),
    /// Search lookouts, subject records, documents, crossings, cases and queries.
    #[command(alias = "search")]
    Find(Box<find::Args>),
    /// Check, submit and review passenger manifests.
    #[command(subcommand)]
    Manifest(Box<manifest::Command>),
    /// List border crossings, or load them from another system.
    #[command(subcommand)]
    Crossing(crossing::Command),
    /// Read the history of primary queries.
    #[command(subcommand)]
    Query(query::Command),
    /// Show or save a management report by port and period.
    Report(report::Args),
    /// Save all records of a dataset for the agency that owns them.
    Handover(handover::Args),
    /// Explain why a lookout does or does not match a query.
    #[command(after_help = explain::HELP)]
    Explain(explain::Args),
    /// Screen a file of travellers; resumes if interrupted.
    Batch(batch::Args),
    /// Create, read and change lookouts.
    #[command(subcommand)]
    Lookout(lookout::Command),
    /// Read notices about lookouts that you or your staff created.
    #[command(subcommand)]
    Notice(notice::Command),
    /// Keep screening a file of travellers, and read its new hits.
    #[command(subcommand)]
    Subscription(subscription::Command),
    /// Record a false match so that a lookout does not stop the traveller again.
    #[command(subcommand)]
    Override(overrides::Command),
    /// Manage records of people, businesses, vehicles, vessels and aircraft.
    #[command(subcommand)]
    Subject(subject::Command),
    /// Manage images attached to lookouts, subject records and travel documents.
    #[command(subcommand)]
    Image(image::Command),
    /// Link related records and browse their links.
    #[command(subcommand)]
    Link(link::Command),
    /// Manage user accounts.
    #[command(subcommand)]
    User(Box<accounts::user::Command>),
    /// Manage agencies.
    #[command(subcommand)]
    Agency(accounts::agency::Command),
    /// Manage roles and the functions they grant.
    #[command(subcommand)]
    Role(accounts::role::Command),
    /// Draft, review, approve and end agreements with agencies.
    #[command(subcommand)]
    Agreement(Box<accounts::agreement::Command>),
    /// Manage memoranda that share an agency's records with others.
    #[command(subcommand)]
    Memorandum(Box<accounts::memorandum::Command>),
    /// Read, check, propose and approve access policies.
    #[command(subcommand)]
    Policy(accounts::policy::Command),
    /// Manage controls, positions, courses, agency kinds and authorisations.
    #[command(subcommand)]
    Register(Box<accounts::register::Command>),
    /// Read and add to personnel files: need to know, position, tests and datasets.
    #[command(subcommand)]
    Personnel(Box<accounts::personnel::Command>),
    /// Take courses and tests, and read the notices to users.
    #[command(subcommand)]
    Training(accounts::training::Command),
    /// Certify an account for another year; short for `user certify`.
    Certify(accounts::user_change::OfUser),
    /// Suspend an account immediately; short for `user suspend`.
    Suspend(accounts::user_change::Suspend),
    /// Grant a role or a function to an account; short for `user grant`.
    Grant(accounts::user_change::Grant),
    /// Read, verify and export the audit log.
    #[command(subcommand)]
    Audit(audit::Command),
    /// Record, approve and report disclosures of personal records.
    #[command(subcommand)]
    Disclosure(Box<disclosure::Command>),
    /// Manage travel documents, import issuer feeds and check document status.
    #[command(subcommand)]
    Document(document::Command),
    /// Monitor nodes, groups and requests live.
    Top(watch::Top),
    /// Diagnose a cluster or data directory and suggest fixes.
    Doctor(watch::Doctor),
    /// List elections, moves, islands, drills, upgrades, backups and alarms.
    Events(watch::Events),
    /// Manage cluster membership, leadership and encryption keys.
    #[command(subcommand)]
    Cluster(cluster::Command),
    /// Place voters, control automatic repair and admit nodes that have no token.
    #[command(subcommand)]
    Placement(placement::Command),
    /// Add records groups and rebalance data online.
    #[command(subcommand)]
    Slots(slots::Command),
    /// Check backup status, take a backup or sign a restore plan.
    #[command(subcommand)]
    Backup(backup::Command),
    /// Track a rolling upgrade and raise the feature level.
    #[command(subcommand)]
    Upgrade(upgrade::Command),
    /// Authorise a port to operate offline, and review missed hits.
    #[command(subcommand)]
    Island(island::Command),
    /// Test offline operation by disconnecting a port or region.
    #[command(subcommand)]
    Drill(island::DrillCommand),
    /// Set match thresholds and preview their effect.
    #[command(subcommand)]
    Matcher(matcher::Command),
    /// Manage code tables, such as ports, admission classes and dispositions.
    #[command(subcommand)]
    Table(table::Command),
    /// Begin a session: read and acknowledge the banner.
    #[command(after_help = sign_on::LOGIN_HELP)]
    Login(sign_on::LoginArgs),
    /// Set your password for logging on without a personal certificate.
    #[command(after_help = factors::PASSWORD_HELP)]
    Password(factors::PasswordArgs),
    /// End the session.
    Logout(sign_on::LogoutArgs),
    /// Show your identity, permissions and unmet requirements.
    Whoami,
    /// List, lock, unlock and end sessions.
    #[command(subcommand)]
    Session(sign_on::SessionCommand),
    /// Bootstrap the first accounts of a new cluster.
    #[command(subcommand, after_help = founding::HELP)]
    Founding(founding::Command),
    /// Create your key for signing privileged changes, or show its public key.
    #[command(after_help = signing_key::HELP)]
    SigningKey(signing_key::Args),
    /// Issue and revoke the certificates of nodes, users and systems.
    #[command(subcommand, after_help = pki::HELP)]
    Pki(pki::Command),
    /// Create or replace a root key, or protect it with a key service.
    #[command(subcommand, after_help = root_key::HELP)]
    RootKey(root_key::Command),
    /// Run a witness that cosigns append-only audit logs.
    #[command(after_help = witness::HELP)]
    Witness(witness::Args),
    /// Generate synthetic lists, travellers and ground truth from a seed.
    #[command(subcommand)]
    Generate(generate::Command),
    /// Replay generated border traffic and compare results with the ground truth.
    Replay(replay::Args),
    /// Print a shell completion script.
    Completion(completion::Args),
    /// Serve the web portal and the yente-compatible API.
    Portal(Box<portal::Args>),
    /// Run partner interfaces over HTTPS, drop folders, SFTP and AMQP.
    Gateway(Box<gateway::Args>),
    /// Issue, list and revoke the API keys of partner systems.
    #[command(subcommand)]
    ApiKey(api_key::Command),
    /// Declare and watch partner interfaces, and resolve their dead letters.
    #[command(subcommand)]
    Interface(interface::Command),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command_line::{self, parse_invocation};
    use clap::CommandFactory;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
        command_line::command().debug_assert();
    }

    #[test]
    fn the_contract_parses() {
        for line in [
            "playground --nodes 3 --data-dir D --ready-file F",
            "playground --nodes 3 --data-dir D --ready-file F --records-groups 2 --restart",
            "playground",
            "--context C playground restart-node 2",
            "playground add-node 4",
            "import --format ofac-sdn P --output json",
            "import --format un-xml P",
            "screen --name N --dob 1970 --nationality C --document X --plate P --freshness linearizable --limit 10 --threshold 0.5",
            "primary inspect --lane 4 --mrz P< --mrz V< --name N --dob 1970 --plate MX:ABC1234 --device reader",
            "primary inspect --lane 4 --direction outbound --mode air --document X --document-kind visa --conveyance UA1",
            "primary dispose 00 --lane 4 --name N --disposition admitted --class B2",
            "primary dispose 00 --lane 4 --name N --name M --disposition referred --referral customs --request-id 00112233445566778899aabbccddeeff",
            "crossing list --document N --from 2026-01-01 --page-size 5",
            "crossing list --name N --dob 1970-01-02",
            "crossing correct 00 --disposition admitted --class B2 --expected-version 2 --reason R",
            "crossing void 00 --reason R",
            "crossing flagged --without-reason",
            "query list --lane 4",
            "query list --plate P --officer U --port 2404 --to 2026-01-01",
            "explain Jon Smyth --record 00 --dob 1970 --nationality C --document X --threshold 0.5 --limit 3",
            "explain --query N --record 00",
            "batch --in A --out B --concurrency 8 --threshold 0.9 --limit 10",
            "lookout create --name N --reason R --action refer --dob 1970-01-02 --alias A --alias B",
            "lookout create --name N --reason R --action refer --document passport:X1:RUS --plate AB12:TX --registration imo:1234567",
            "lookout create --name N --reason R --action refer --level 3 --label C:CBP/gangs --label C:agency:CBP",
            "lookout get 00",
            "lookout update 00 --expected-version 1 --reason R",
            "lookout create --name N --reason R --action refer --draft --notify-on-query --notify-on-encounter=false",
            "lookout show 00 --version 2",
            "lookout remove 00",
            "lookout remove 00 --expected-version 2 --reason R --request-id 00112233445566778899aabbccddeeff",
            "lookout refuse-removal 00 --reason R",
            "lookout submit 00",
            "lookout approve 00 --expected-version 1",
            "lookout pending",
            "lookout pending 00",
            "lookout approve-edit 00 --expected-version 3",
            "lookout reject-edit 00 --expected-version 3 --reason R",
            "lookout withdraw-edit 00 --expected-version 3",
            "lookout recertify 00",
            "lookout off-primary 00",
            "lookout satisfy 00",
            "lookout hold 00 --matter M",
            "lookout hold 00 --matter M --release",
            "lookout list --source ofac-sdn --all",
            "lookout list --state provisional --due-within 7d",
            "lookout list --proposed-removal",
            "lookout history 00",
            "notice list --read --limit 5",
            "notice read records-0/1 records-0/2",
            "override record 00 --name N --document X --document Y --reason R --expires 2027-01-31",
            "override record 00 --name N --dob 1970-01-02 --nationality C --reason R --expires 2027-01-31T12:00:00Z --expected-version 2",
            "override end 00 11",
            "override list 00",
            "link add 00 11 --kind owner --evidence E --since 2025-06 --request-id 00112233445566778899aabbccddeeff",
            "link end 00",
            "link show 00 --depth 4 --limit 500",
            "subject create --name N --dob 1970 --sex male --height 510 --weight 165 --eyes BRO --hair BLK --mark M --caution medical --licence D1:CA:2030 --document passport:X1:RUS",
            "subject create --subject vehicle --plate AB12:TX --registration vin:V --year 2020 --make FORD --model M --style 4D --colour BLU",
            "subject create --from F --level 3 --label C:CBP/gangs",
            "subject show 00 --version 2",
            "subject update 00 --expected-version 1 --violation C:2026-01-02:P:T --narrative T --from -",
            "subject remove 00 --expected-version 2",
            "subject list --number N --page-size 5",
            "subject list --removed --all",
            "subject history 00 --before-version 3",
            "subject note 00 --version 1 --field F --on-record R --seen S",
            "subject notes 00",
            "subject notes --all",
            "subject settle 00",
            "user request u --agency A --category general --control-officer s --supervisor b --supervisor c --station 2404 --dataset tecs --certificate u --name N --contact C --badge B --family F --given G --middle M --home-address H --work-address W --telephone 1 --telephone 2 --occupation O --clearance secret --ssn 123-45-6789 --federal-id I",
            "user approve u",
            "user personal u --name N --dob 1970-01-02 --number X --relation spouse:N:1970 --expected-version 2",
            "user standing u --background bi --completed 2026-05-01 --adjudicated",
            "user standing u --course 2026-05-01 --expected-version 3",
            "user standing u --ncic 2026-05-01",
            "user standing u --opr-hold false",
            "user standing u --nationality foreign-service",
            "user certify u --request-id 00112233445566778899aabbccddeeff --expected-version 2",
            "user suspend u --cause opr",
            "user reinstate u",
            "user close u",
            "user superiors u --control-officer s --supervisor b",
            "user stations u --station 2404 --station 2405",
            "user stations u --none",
            "user grant u --role lane",
            "user revoke u --function export",
            "user open-transaction u --function export --from 2026-01-01 --to 2026-02-01",
            "user close-transaction u --function export --from 2026-01-01 --to 2026-02-01",
            "user affirm u",
            "user assign u --right primary-query:CBP:tecs --right export:CBP:tecs",
            "user show u",
            "user list --agency A --page-size 5 --all",
            "certify u",
            "suspend u --cause sco",
            "grant u --function export",
            "agency put A --name N --external true --national u --accepts-level-one true --active true",
            "agency show A",
            "agency list --all",
            "role put lane --function primary-query --function record-view",
            "role show lane --version 1",
            "role list",
            "agreement draft A moa --kind moa --function record-view --dataset tecs --level 1 --authority X --effective 2026-01-01 --expires 2027-01-01",
            "agreement review A moa",
            "agreement approve A moa --expected-version 2",
            "agreement annual-review A moa",
            "agreement end A moa",
            "agreement show A moa",
            "agreement list A",
            "memorandum draft m --owner A --class A/c --to-agency B --verb record-view --from 2026-01-01 --to 2027-01-01",
            "memorandum draft m --owner A --level-four --to-user u --to-user v --verb record-view --from 2026-01-01 --to 2027-01-01",
            "memorandum accept m",
            "memorandum end m",
            "memorandum show m",
            "memorandum list",
            "policy show --version 2",
            "policy show --proposed",
            "policy check F",
            "policy propose F",
            "policy approve --file F",
            "policy approve --sha256 00 --version 3",
            "policy budgets",
            "policy budgets --set F --expected-version 2",
            "audit tail --limit 5 --follow",
            "audit search --user U --port P --record 00 --name N --number X --kind query --kind list --verdict refused --since 2026-01-01 --until 2026-02-01 --limit 5 --from 3",
            "audit search --session 00",
            "audit activity U --since 2026-01-01",
            "audit findings --since 2026-01-01 --until 2026-02-01 --user U --rule self --rule hours --rules F",
            "audit findings --resume F",
            "audit findings --show-rules",
            "audit findings --queue",
            "audit findings --reviewed",
            "audit findings --review 00 --note N",
            "audit verify",
            "audit verify --dir D",
            "audit verify --dir D --policy P",
            "audit verify --node-dir D --policy P",
            "audit verify --proof P --event E --policy T",
            "audit verify --receipts",
            "audit verify --receipts F --dir D --policy P",
            "audit verify --receipts --node-dir D",
            "audit checkpoint",
            "audit prove --receipt 00 --out D",
            "audit prove --index 5 --dir E --out D",
            "audit export --out D",
            "witness --dir D --listen 127.0.0.1:1 --name N --log K --log L",
            "witness --dir D --name N --show-key",
            "disclosure list --record 00 --agency A --component C --since 2026-01-01 --until 2026-02-01 --csv",
            "disclosure report --since 2026-01-01",
            "disclosure account 00 11 --csv",
            "disclosure record 00 --to N --agency A --address X --inquiry oral --purpose P --nature N --condition routine-use --reference G --at 2026-01-01",
            "disclosure request 00 --to N --agency A --address X --inquiry written --need N --use U --authority X",
            "disclosure approve 00 --condition court-order",
            "disclosure refuse 00",
            "disclosure use 00 --request-id 00112233445566778899aabbccddeeff",
            "disclosure case 00",
            "disclosure cases --all",
            "disclosure scope --everybody true",
            "document add --kind visa --number N --country C --name A --name B --nationality C --dob 1970-01-02 --sex male --issued 2026-01 --expires 2036 --visa-class B1/B2 --visa-entries one",
            "document add --number N --country C --status stolen --since 2026-01-02 --by holder --request-id 00112233445566778899aabbccddeeff",
            "document show 00 --version 1",
            "document find N --country C",
            "document status 00 stolen --since 2026-01-02 --by holder --expected-version 3",
            "document history 00 --page-size 5",
            "document check --mrz M",
            "document check --number N --country C --kind passport --name N --dob 1970 --expires 2030",
            "document import --source S F.csv",
            "document import --source S --partial F.ndjson",
            "document import --source S --remove-missing F.ndjson",
            "cluster status",
            "cluster members",
            "cluster add-node 4 127.0.0.1:20009",
            "cluster remove-node 4",
            "cluster transfer-leader records-0 --to 2",
            "cluster snapshot",
            "cluster keys",
            "cluster rotate-keys --set tecs",
            "cluster rotate-root 2",
            "matcher policies --version 2",
            "matcher set P",
            "matcher compare --policy in-force --policy P --queries Q --purpose primary",
            "table list",
            "table show ports 25 --find san --version 2",
            "table import ports F --expected-version 1 --request-id 00112233445566778899aabbccddeeff",
            "generate lists --people 100 --seed 7 --out D",
            "generate border --people 100 --days 2 --seed 7 --out D",
            "replay D",
            "replay D --speed 60.5 --concurrency 8 --no-load --dispose",
            "pki init D --cluster 00112233445566778899aabbccddeeff",
            "pki issue D node --id 1 --host h --host 127.0.0.1 --days 3",
            "pki issue D user officer",
            "pki issue D service A S",
            "pki rotate D node --id 1",
            "pki revoke D user/officer",
            "pki list D",
            "root-key create --out K",
            "root-key create --out K --key-service S",
            "root-key keep K --out L --key-service S",
            "root-key replace K --out L",
            "root-key forget K --out L --key-service S",
            "login",
            "login --acknowledge 00",
            "logout --all",
            "whoami",
            "session list --user U",
            "session end U",
            "founding secret --secret S --digest D",
            "signing-key F --cluster 00112233445566778899aabbccddeeff",
            "user signing-key u --key K",
            "founding hold --secret S --founders F",
            "completion bash",
        ] {
            let words = std::iter::once("portcullis").chain(line.split(' '));
            if let Err(error) = parse_invocation(words.map(Into::into)) {
                panic!("{line}: {error}");
            }
        }
        for line in [
            "screen --freshness never",
            "primary inspect --name N",
            "primary inspect --lane 4 --direction sideways",
            "primary dispose 00 --lane 4 --name N",
            "crossing list --name N",
            "explain Jon Smyth",
            "explain Jon --name Jon --record 00",
            "cluster transfer-leader records-0",
            "lookout update 00",
            "lookout hold 00",
            "lookout list --state young",
            "lookout list --due-within 7",
            "notice read",
            "override record 00 --name N --document X --reason R",
            "override end 00",
            "subject update 00 --name N",
            "subject list --number N --removed",
            "subject note 00 --field F --seen S",
            "link add 00 11 --kind owner",
            "link show 00 --depth 5",
            "user standing u",
            "user standing u --course 2026-05-01 --ncic 2026-05-01",
            "user standing u --background bi",
            "user suspend u",
            "user grant u",
            "user grant u --role lane --function export",
            "user stations u",
            "user certify u --request-id 00112233445566778899aabbccddeeff",
            "role put lane",
            "memorandum draft m --owner A --class A/c --level-four --to-user u --verb record-view --from 2026-01-01 --to 2027-01-01",
            "policy approve",
            "disclosure account",
            "disclosure approve 00",
            "document add --number N",
            "document status 00",
            "document import F.csv",
            "document import --source S --partial --remove-missing F.csv",
            "audit prove --out D",
            "audit prove --index 5 --receipt 00 --out D",
            "audit verify --proof P",
            "audit verify --receipts F --proof P --event E",
            "audit findings --resume F --since 2026-01-01",
            "audit findings --queue --user U",
            "audit findings --review 00",
            "witness --dir D --name N",
            "import --format x P",
        ] {
            let words = std::iter::once("portcullis").chain(line.split(' '));
            assert_eq!(parse_invocation(words.map(Into::into)).map(|_| ()).expect_err(line).exit_code(), 2);
        }
    }
}
