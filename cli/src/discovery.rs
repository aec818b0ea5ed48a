//! Node discovery: whether this process's clients learn the cluster's nodes, and helpers for calling every node.

use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, ClientError, Config, Discovery, Members, Turns};
use futures_util::future::join_all;
use model::base::ids::NodeId;
use model::cluster::overview::Place;

use crate::install::site;

const VARIABLE: &str = "PORTCULLIS_DISCOVERY";
/// Set by `serve`: the file in which a server keeps the nodes that it has learned.
pub(crate) const MEMBERS_FILE: &str = "PORTCULLIS_MEMBERS_FILE";
/// Set by `serve`: `source refresh` refreshes nothing, and keeps its context's list of nodes current until it is stopped.
pub(crate) const ONLY_LEARNS: &str = "PORTCULLIS_ONLY_LEARNS";
/// Set by `serve`: the id of the node that it runs, or empty.
pub(crate) const BESIDE_NODE: &str = "PORTCULLIS_BESIDE_NODE";
const HOST_NAME_FILE: &str = "/proc/sys/kernel/hostname";
/// Set by `serve`: the seconds between the runs of `source refresh`.
pub(crate) const REFRESH_SECONDS: &str = "PORTCULLIS_REFRESH_SECONDS";

fn is_on(setting: Option<&OsStr>, config: &Config) -> Result<bool, CliError> {
    match setting.map(OsStr::to_string_lossy).as_deref() {
        None | Some("") => Ok(Discovery::default_for(config) != Discovery::Off),
        Some("on") => Ok(true),
        Some("off") => Ok(false),
        Some(other) => Err(CliError::Usage(format!("{VARIABLE}: expected `on` or `off`, not `{other}`"))),
    }
}

/// Applies the discovery setting to a client; `on` is the mode to use if discovery is enabled. An installation made by
/// `init` starts with one endpoint and grows, so its clients use discovery by default.
fn configured(client: &Client, on: Discovery, is_installed: bool) -> Result<Client, CliError> {
    let setting = std::env::var_os(VARIABLE).filter(|it| !it.is_empty());
    let is_on = (is_installed && setting.is_none()) || is_on(setting.as_deref(), client.config())?;
    Ok(client.with_discovery(if is_on { on } else { Discovery::Off }))
}

/// A command's client. It keeps what it learns beside the context file, for the next command.
pub(crate) fn for_command(client: &Client, context: &Path) -> Result<Client, CliError> {
    let mut file = context.as_os_str().to_owned();
    file.push(".members");
    let is_installed = site::is_installed(context);
    if is_installed {
        site::warn_of_expiry(context);
        site::share_members(Path::new(&file), &client.config().endpoints);
    }
    configured(client, Discovery::SavedIn(file.into()), is_installed)
}

/// The client of a portal or gateway. A background task keeps its list of nodes current even while it is idle.
pub(crate) fn for_server(client: &Client) -> Result<Client, CliError> {
    let client = match std::env::var_os(MEMBERS_FILE) {
        Some(file) => {
            site::share_members(Path::new(&file), &client.config().endpoints);
            configured(client, Discovery::SavedIn(file.into()), true)?
        }
        None => configured(client, Discovery::On, false)?,
    };
    tokio::spawn(client.keep_learning());
    Ok(client)
}

/// Lets `status` count this portal, authority or refresh, for as long as the process runs.
pub(crate) fn announce(client: &Client) {
    let node = std::env::var(BESIDE_NODE).ok().and_then(|id| id.parse().ok()).map(|id| Place::Node(NodeId(id)));
    let host = || Place::host(std::fs::read_to_string(HOST_NAME_FILE).ok()?.trim()).ok();
    // All parts without a usable host name count as one place.
    tokio::spawn(client.keep_announcing(node.or_else(host).unwrap_or_else(|| Place::Host("unknown".into()))));
}

/// A client of each current member. Endpoints that are left out are named on stderr.
pub(crate) async fn members(client: &Client, wanted: Members<'_>, deadline: Duration) -> Result<Vec<Client>, CliError> {
    let members = client.per_member(wanted, deadline).await?;
    for endpoint in &client.config().endpoints {
        if !members.iter().any(|member| member.config().endpoints.contains(endpoint)) {
            note(format!("note: skipping the context's endpoint {endpoint}: no member answers there"));
        }
    }
    Ok(members)
}

/// Makes one call to each node. A user who lacks the function is refused once, not by every node.
pub(crate) async fn ask_all<T, F>(calls: impl IntoIterator<Item = F>) -> Vec<Result<T, ClientError>>
where
    F: Future<Output = Result<T, ClientError>>,
{
    let turns = Turns::default();
    let mut pending_calls = Vec::new();
    for call in calls {
        pending_calls.push(turns.take(call));
    }
    join_all(pending_calls).await
}

/// Fails if no node answered.
pub(crate) fn check<'a, T: 'a>(answers: impl IntoIterator<Item = &'a Result<T, ClientError>>) -> Result<(), CliError> {
    let answers = Vec::from_iter(answers);
    refusal(answers.iter().copied())?;
    match answers.iter().any(|answer| answer.is_ok()) {
        true => Ok(()),
        false => Err(ClientError::of_all(answers.iter().filter_map(|answer| answer.as_ref().err().cloned())).into()),
    }
}

/// Fails if no node answered successfully and one refused in a way that counts towards suspending the account, so that
/// a polling loop ends. If any node answered, a refusing node is taken to be out of date and is ignored.
pub(crate) fn refusal<'a, T: 'a>(
    answers: impl IntoIterator<Item = &'a Result<T, ClientError>>,
) -> Result<(), CliError> {
    let errors: Option<Vec<&ClientError>> = answers.into_iter().map(|answer| answer.as_ref().err()).collect();
    match errors.into_iter().flatten().find(|error| error.counts_against_account()) {
        Some(error) => Err(error.clone().into()),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn polling_ends_at_a_refusal_unless_another_node_answers() {
        let error = |code: &str| {
            let invalid = model::base::error::Invalid::new("field", "no".into());
            Err::<(), _>(ClientError { code: code.into(), ..ClientError::from(invalid) })
        };
        assert!(refusal(&[error("unavailable"), error("FUNC")]).is_err());
        assert!(refusal(&[Ok(()), error("FUNC")]).is_ok());
        let silent = [error("unavailable"), error("unavailable")];
        assert!(refusal(&silent).is_ok());
        assert!(check(&silent).is_err_and(|error| error.to_string().contains("no node answered")));
    }

    #[test]
    fn discovery_is_on_for_several_endpoints_unless_the_variable_says_otherwise() {
        let setting = |value: Option<&str>, endpoints: usize| {
            is_on(value.map(OsStr::new), &Config::new(vec!["n:1".into(); endpoints], "u", "a", "p", "x")).ok()
        };
        assert_eq!([setting(None, 1), setting(None, 2), setting(Some(""), 2)], [Some(false), Some(true), Some(true)]);
        assert_eq!([setting(Some("on"), 1), setting(Some("off"), 2)], [Some(true), Some(false)]);
        assert_eq!(setting(Some("yes"), 2), None);
    }
}
