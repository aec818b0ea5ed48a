//! Whether this process's clients learn the cluster's nodes, and the nodes that a command examines.

use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, Config, Discovery, Members};

const VARIABLE: &str = "PORTCULLIS_DISCOVERY";

fn is_on(setting: Option<&OsStr>, config: &Config) -> Result<bool, CliError> {
    match setting.map(OsStr::to_string_lossy).as_deref() {
        None | Some("") => Ok(Discovery::default_for(config) != Discovery::Off),
        Some("on") => Ok(true),
        Some("off") => Ok(false),
        Some(other) => Err(CliError::Usage(format!("{VARIABLE}: expected `on` or `off`, not `{other}`"))),
    }
}

fn configured(client: &Client, on: Discovery) -> Result<Client, CliError> {
    let is_on = is_on(std::env::var_os(VARIABLE).as_deref(), client.config())?;
    Ok(client.with_discovery(if is_on { on } else { Discovery::Off }))
}

/// A command's client. It keeps what it learns beside the context file, for the next command.
pub(crate) fn for_command(client: &Client, context: &Path) -> Result<Client, CliError> {
    let mut file = context.as_os_str().to_owned();
    file.push(".members");
    configured(client, Discovery::SavedIn(file.into()))
}

/// The client of a portal or gateway, which stays current while it is idle.
pub(crate) fn for_server(client: &Client) -> Result<Client, CliError> {
    let client = configured(client, Discovery::On)?;
    tokio::spawn(client.keep_learning());
    Ok(client)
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

#[cfg(test)]
mod tests {
    use super::*;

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
