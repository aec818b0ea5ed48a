//! `time`: shows cluster time, and confirms the machines' clocks.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;

use crate::context::Globals;
use crate::messages;
use crate::view::columns;

const HELP: &str = r#"Cluster time ignores steps of the machines' clocks. After every node was down for over 30 minutes, nothing expires
or is purged until an administrator confirms the time.
JSON: {"node","cluster_time","machine_time","expiry","reason"}"#;

const CONFIRM_HELP: &str =
    "If cluster time was ahead, it is set back, and lookouts that expired too early return to primary. If time has
jumped forward, expiry resumes after 24 hours, or as soon as a second administrator confirms.

Example:
  portcullis cluster time confirm 2027-01-31T14:05Z";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Show or confirm the cluster's time.
    #[command(subcommand, after_help = HELP)]
    Time(Action),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Action {
    /// Show cluster time, a machine's clock, and whether expiry is held.
    Status,
    /// Confirm that the machines' clocks are right, and set cluster time to them.
    #[command(after_help = CONFIRM_HELP)]
    Confirm {
        /// The true date and time, to within five minutes. Read it from a clock that the nodes do not use.
        time: String,
        /// Raise a cluster below feature level 15 to that level first. This cannot be undone.
        #[arg(long)]
        raise_level: bool,
        /// Allow cluster time to go back by over 30 minutes.
        #[arg(long)]
        set_back: bool,
    },
}

pub(crate) async fn run(globals: &Globals, Command::Time(action): Command) -> Result<(), CliError> {
    let time = match action {
        Action::Status => globals.client_for(Function::ClusterStatus)?.time_status().await?,
        Action::Confirm { time, raise_level, set_back } => {
            let request = v1::ConfirmTimeRequest { time, raise_level, set_back };
            globals.client_for(Function::ClusterAdministration)?.confirm_time(request).await?
        }
    };
    globals.output.show(&messages::to_json(&time)?, |_| to_text(&time))
}

fn to_text(time: &v1::TimeResponse) -> String {
    let expiry = if time.reason.is_empty() { time.expiry.clone() } else { format!("held: {}", time.reason) };
    let rows = [
        ("Cluster time".to_string(), time.cluster_time.clone()),
        (format!("Clock of node {}", time.node), time.machine_time.clone()),
        ("Expiry and purges".to_string(), expiry),
    ];
    columns(&[], rows.into_iter().map(|(label, value)| vec![label, value]))
}
