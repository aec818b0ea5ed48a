//! `partner interface declare`: builds a declaration from the catalogue, a file or the one in force.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use client::{Client, INTERFACE_CATALOGUE, v1};
use serde_json::Value;

use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::messages::from_json;
use crate::view::record::Change;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The interface: up to 40 of a-z, 0-9 and -.
    name: String,
    /// Start from this catalogue entry.
    #[arg(long, value_name = "ENTRY", conflicts_with = "file")]
    from: Option<String>,
    /// Start from this JSON file, or from standard input with -.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    settings: Settings,
    /// The version that you read, or 0 for a new interface [default: the current one].
    #[arg(long, value_name = "V")]
    expected_version: Option<u64>,
    #[command(flatten)]
    once: Once,
}

#[derive(Debug, clap::Args)]
struct Settings {
    /// What the interface is for.
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// The partner agency.
    #[arg(long, value_name = "AGENCY")]
    partner: Option<String>,
    /// The partner's interconnection agreement.
    #[arg(long, value_name = "ID")]
    agreement: Option<String>,
    /// A system of that agreement.
    #[arg(long, value_name = "NAME")]
    system: Option<String>,
    /// Data types to receive, such as lookout,screening.
    #[arg(long, value_name = "TYPES")]
    inbound: Option<String>,
    /// Data types to send.
    #[arg(long, value_name = "TYPES")]
    outbound: Option<String>,
    /// Carry only these kinds of record, such as crossing.
    #[arg(long, value_name = "KINDS")]
    kinds: Option<String>,
    /// Send only these fields, such as names.full,birth_dates.
    #[arg(long, value_name = "PATHS")]
    fields: Option<String>,
    /// One of json, csv, edifact, niem, enoad, eapis and nist-itl.
    #[arg(long, value_name = "FORMAT")]
    format: Option<String>,
    /// One of https, folder, sftp, amqp (0-9-1) and amqp-1.0.
    #[arg(long, value_name = "TRANSPORT")]
    transport: Option<String>,
    /// The URL of the partner, broker or SFTP folder, or a folder below the gateway's root.
    #[arg(long, value_name = "ADDRESS")]
    address: Option<String>,
    /// The AMQP queue to read.
    #[arg(long, value_name = "NAME")]
    queue: Option<String>,
    /// The AMQP exchange to publish to.
    #[arg(long, value_name = "NAME")]
    exchange: Option<String>,
    /// The AMQP routing key to publish with.
    #[arg(long, value_name = "KEY")]
    routing_key: Option<String>,
    /// The access level of inbound records: 1 or 3.
    #[arg(long, value_name = "LEVEL")]
    level: Option<String>,
    /// Report it as stale if nothing arrives, or a change is unsent, for this long; 0: never.
    #[arg(long, value_name = "N")]
    max_age_seconds: Option<u32>,
    /// Lookouts and documents that the partner may remove or weaken in a day; 0: no limit.
    #[arg(long, value_name = "N")]
    change_limit: Option<u32>,
    /// Make it a federated partner: ncic, iii, nlets, clets, cpic, personnel or other. With face it only compares faces.
    #[arg(long, alias = "query", value_name = "SERVICE")]
    query_service: Option<String>,
    /// How it is queried: adapter, nlets-xml, or portcullis for another cluster's portal.
    #[arg(long, value_name = "PROTOCOL")]
    query_protocol: Option<String>,
    /// How long a query may take: 100 to 30,000; 0: the default of 3,000.
    #[arg(long, value_name = "N")]
    query_deadline_ms: Option<u32>,
    /// Propose to enable it. An enabled interface stays enabled until `partner interface disable`.
    #[arg(long)]
    enable: bool,
}

impl Settings {
    /// Applies the `--query-*` flags. An empty `--query-service` clears the stored query settings. A protocol or
    /// deadline given without a service is kept, so that validation refuses it instead of ignoring it.
    fn query(&self, base: Option<v1::InterfaceQuery>) -> Option<v1::InterfaceQuery> {
        let base = base.filter(|_| self.query_service.as_deref() != Some("")).unwrap_or_default();
        let query = v1::InterfaceQuery {
            service: self.query_service.clone().unwrap_or(base.service),
            protocol: self.query_protocol.clone().unwrap_or(base.protocol),
            deadline_ms: self.query_deadline_ms.unwrap_or(base.deadline_ms),
        };
        (query != v1::InterfaceQuery::default()).then_some(query)
    }

    fn apply(self, base: v1::Interface) -> v1::Interface {
        v1::Interface {
            query: self.query(base.query),
            description: self.description.unwrap_or(base.description),
            partner: self.partner.unwrap_or(base.partner),
            agreement: self.agreement.unwrap_or(base.agreement),
            system: self.system.unwrap_or(base.system),
            inbound: self.inbound.map_or(base.inbound, list),
            outbound: self.outbound.map_or(base.outbound, list),
            kinds: self.kinds.map_or(base.kinds, list),
            fields: self.fields.map_or(base.fields, list),
            format: self.format.unwrap_or(base.format),
            transport: self.transport.unwrap_or(base.transport),
            address: self.address.unwrap_or(base.address),
            queue: self.queue.unwrap_or(base.queue),
            exchange: self.exchange.unwrap_or(base.exchange),
            routing_key: self.routing_key.unwrap_or(base.routing_key),
            level: self.level.unwrap_or(base.level),
            max_age_seconds: self.max_age_seconds.unwrap_or(base.max_age_seconds),
            change_limit: self.change_limit.unwrap_or(base.change_limit),
            enabled: self.enable || base.enabled,
            ..base
        }
    }
}

fn list(text: String) -> Vec<String> {
    text.split([',', ' ']).filter(|it| !it.is_empty()).map(String::from).collect()
}

pub fn catalogue() -> Result<Vec<v1::Interface>, CliError> {
    let entries: Vec<Value> = serde_json::from_str(INTERFACE_CATALOGUE)
        .map_err(|error| CliError::Failed(format!("the catalogue is damaged: {error}")))?;
    entries.into_iter().map(from_json).collect()
}

pub fn entry(name: &str) -> Result<v1::Interface, CliError> {
    let missing =
        || CliError::Usage(format!("`{name}` is not in the catalogue; see `portcullis partner interface catalogue`"));
    catalogue()?.into_iter().find(|it| it.name == name).ok_or_else(missing)
}

fn read(path: &Path) -> Result<v1::Interface, CliError> {
    let declaration = from_json(cli_base::files::read_json(path)?);
    declaration.map_err(|error| CliError::Usage(format!("{}: {error}", path.display())))
}

pub async fn run(globals: &Globals, client: &Client, args: Args) -> Result<(), CliError> {
    let Args { name, from, file, settings, expected_version, once } = args;
    let mut declared = client.list_interfaces(v1::ListInterfacesRequest {}).await?.interfaces.into_iter();
    let current = declared.find(|it| it.interface.as_ref().is_some_and(|it| it.name == name)).unwrap_or_default();
    let is_enabled = current.interface.as_ref().is_some_and(|it| it.enabled);
    let base = match (file, from, current.interface) {
        (Some(path), ..) => read(&path)?,
        (_, Some(from), _) => entry(&from)?,
        (_, _, Some(in_force)) => in_force,
        _ => catalogue()?.into_iter().find(|it| it.name == name).unwrap_or_default(),
    };
    let declaration = settings.apply(v1::Interface { name, enabled: base.enabled || is_enabled, ..base });
    put(globals, client, declaration, expected_version.unwrap_or(current.version), &once).await
}

pub async fn put(
    globals: &Globals,
    client: &Client,
    declaration: v1::Interface,
    expected_version: u64,
    once: &Once,
) -> Result<(), CliError> {
    let (name, enabled, request_id) = (declaration.name.clone(), declaration.enabled, once.id(client));
    let request =
        v1::PutInterfaceRequest { request_id: request_id.clone(), interface: Some(declaration), expected_version };
    let answer = client.put_interface(request).await?;
    let version = answer.version;
    globals.output.show(&Change::new(answer, request_id), |change| match change.change.as_str() {
        "submitted" => format!(
            "proposed; another person must run `portcullis partner interface approve {name} --expected-version {version}`"
        ),
        _ => format!("{name} is {} (version {version})", if enabled { "enabled" } else { "declared and disabled" }),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use client::convert::interfaces::declaration_from;
    use model::access::interface::QueryService;

    use super::*;

    #[test]
    fn every_catalogue_entry_is_valid_and_disabled() {
        let (mut names, mut services) = (BTreeSet::new(), BTreeSet::new());
        for entry in catalogue().expect("parses") {
            let it = declaration_from(entry.clone()).expect(&entry.name);
            assert!(!it.enabled && it.agreement.is_none() && it.address.is_empty(), "{}", it.name);
            assert!(names.insert(it.name), "{} appears twice", entry.name);
            services.extend(it.query.map(|query| query.service.code()));
        }
        assert_eq!((names.len(), services.len()), (68, QueryService::ALL.len() - 1));
    }
}
