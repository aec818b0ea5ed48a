//! `source official` and `source enable`: show the official lists, and switch them on.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::records::source::official::{OFFICIAL_LISTS, OfficialList};
use serde::Serialize;
use serde_json::json;

use super::refresh;
use crate::context::Globals;
use crate::view::columns;

const ENABLE_HELP: &str = "\
Gives each source its publisher's URL, unless it has a URL, and downloads it. From then on `serve` refreshes it.
`source set NAME --no-url` switches it off, and keeps its entries.

Example:
  portcullis source enable ofac-sdn un-sc eu-fsf";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// List the official sanctions lists, and show which are switched on.
    Official,
    /// Switch on official lists, and download them now.
    #[command(after_help = ENABLE_HELP)]
    Enable {
        /// Their names, as `source official` shows them.
        #[arg(required = true, value_name = "SOURCE", value_parser = official_list)]
        lists: Vec<OfficialList>,
    },
}

#[derive(Serialize)]
struct Offered {
    #[serde(flatten)]
    list: OfficialList,
    enabled: bool,
}

impl Offered {
    fn cells(&self) -> Vec<String> {
        [self.list.source, if self.enabled { "on" } else { "off" }, self.list.title].map(String::from).to_vec()
    }
}

fn official_list(name: &str) -> Result<OfficialList, String> {
    OfficialList::named(name)
        .ok_or_else(|| format!("expected one of {}", OFFICIAL_LISTS.map(|list| list.source).join(", ")))
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let client = globals.client_for(Function::ListImport)?;
    let sources = client.sources().await?;
    let is_enabled = |list: &OfficialList| sources.iter().any(|it| it.source == list.source && !it.urls.is_empty());
    match command {
        Command::Official => {
            let offered = OFFICIAL_LISTS.map(|list| Offered { enabled: is_enabled(&list), list });
            let text = columns(&["SOURCE", "STATE", "LIST"], offered.iter().map(Offered::cells));
            globals.output.show(&json!({ "lists": offered }), |_| text)
        }
        Command::Enable { lists } => {
            for list in &lists {
                if !is_enabled(list) {
                    let (source, urls) = (list.source.to_string(), vec![list.url.to_string()]);
                    client.configure_source(v1::ConfigureSourceRequest { source, urls, ..Default::default() }).await?;
                }
            }
            let names = lists.iter().map(|list| list.source.to_string()).collect();
            refresh::run(globals, refresh::Args::of(names)).await
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_list_is_refused_with_the_known_ones() {
        assert_eq!(official_list("un-sc").map(|list| list.source), Ok("un-sc"));
        assert!(official_list("ofac").is_err_and(|text| text.contains("ofac-sdn, ofac-non-sdn")));
    }

    #[test]
    fn every_official_address_can_be_refreshed() {
        for list in OFFICIAL_LISTS {
            assert!(refresh::check_urls(&[list.url.to_string()]).is_ok(), "{}", list.source);
        }
    }
}
