//! The templates of `partner add`: the agreement terms and the interface for each kind of partner.

use std::collections::BTreeSet;

use cli_base::error::CliError;
use client::{STANDARD_AGENCIES, convert, v1};
use model::access::function::Function;
use model::access::governance::{AgencyKind, DAY_MS, ListedAgency};
use model::access::interface::{Declaration, FACE, QueryService, check_name};
use model::base::ids::check_code;
use model::base::time::UnixMillis;
use model::records::record::Dataset;
use serde::Serialize;

const AGREEMENT: &str = "Agreement";
const INTERFACE: &str = "Interface";
const CARRIER_FORMATS: [&str; 3] = ["edifact", "enoad", "eapis"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(super) enum Template {
    /// Sends passenger manifests in EDIFACT, eNOAD or eAPIS, and gets boarding results.
    Carrier,
    /// Screens names through the portal's REST and yente-compatible APIs.
    Screening,
    /// Sends and receives lookouts or other records.
    Feed,
    /// Is queried during every inspection, unless its service is iii, personnel or face.
    Federated,
}

impl Template {
    fn code(self) -> &'static str {
        match self {
            Self::Carrier => "carrier",
            Self::Screening => "screening",
            Self::Feed => "feed",
            Self::Federated => "federated",
        }
    }

    /// A screening partner cannot list the lookouts: it sees only what its queries find.
    fn functions(self) -> &'static [Function] {
        match self {
            Self::Carrier => &[Function::InterfaceExchange, Function::ManifestSubmit],
            Self::Screening => &[Function::SubjectQuery, Function::RecordView, Function::BatchVetting],
            Self::Feed | Self::Federated => &[Function::InterfaceExchange],
        }
    }

    fn kind(self) -> AgencyKind {
        match self {
            Self::Carrier | Self::Screening => AgencyKind::Private,
            Self::Feed | Self::Federated => AgencyKind::Federal,
        }
    }
}

// A plain comment: clap would show a doc comment as the description of the command.
// What is proposed.
#[derive(Debug, clap::Args)]
pub(super) struct Plan {
    /// The code of the partner's agency, which is created if it is new.
    #[arg(value_name = "NAME")]
    pub(super) agency: String,
    /// The kind of connection.
    #[arg(long, value_enum)]
    pub(super) template: Template,
    /// The full name of a new agency [default: its code].
    #[arg(long, value_name = "TEXT")]
    name: Option<String>,
    /// The kind of a new agency [default: private for carrier and screening, otherwise federal].
    #[arg(long, value_parser = ["component", "federal", "state", "foreign", "private"])]
    kind: Option<String>,
    /// The name of the agreement, its system and the interface [default: NAME-TEMPLATE in lower case].
    #[arg(long, value_name = "ID")]
    id: Option<String>,
    /// The legal authority [default: none is stated].
    #[arg(long, value_name = "TEXT", help_heading = AGREEMENT)]
    authority: Option<String>,
    /// Why the partner gets access, for the charter [default: the template's purpose].
    #[arg(long, value_name = "TEXT", help_heading = AGREEMENT)]
    reason: Option<String>,
    /// The offices that concurred, for the charter [default: the proposal's signers].
    #[arg(long, value_name = "TEXT", help_heading = AGREEMENT)]
    concurrences: Option<String>,
    /// When the agreement ends: YYYY-MM-DD or a time; the key lasts two years at most [default: in one year].
    #[arg(long, value_name = "T", help_heading = AGREEMENT)]
    expires: Option<String>,
    /// The URL of the partner, or of its SFTP folder or broker [default: a drop folder; required for federated].
    #[arg(long, value_name = "URL", help_heading = INTERFACE)]
    address: Option<String>,
    /// Give https without --address to a feed that only posts to the gateway [default: by --address].
    #[arg(long, value_parser = ["folder", "https", "sftp", "amqp", "amqp-1.0"], help_heading = INTERFACE)]
    transport: Option<String>,
    /// AMQP: the queue to read.
    #[arg(long, value_name = "NAME", help_heading = INTERFACE)]
    queue: Option<String>,
    /// AMQP: the queue to send to.
    #[arg(long, value_name = "KEY", help_heading = INTERFACE)]
    routing_key: Option<String>,
    /// Feed: the data types to receive, such as lookout,travel-document [default: lookouts in both directions].
    #[arg(long, value_name = "TYPES", value_delimiter = ',', help_heading = INTERFACE)]
    inbound: Vec<String>,
    /// Feed: the data types to send.
    #[arg(long, value_name = "TYPES", value_delimiter = ',', help_heading = INTERFACE)]
    outbound: Vec<String>,
    /// Carrier: edifact, enoad or eapis [default: edifact]. Feed: any other [default: json].
    #[arg(long, value_parser = ["json", "csv", "niem", "nist-itl", "edifact", "enoad", "eapis"], help_heading = INTERFACE)]
    format: Option<String>,
    /// Federated: portcullis if the address is another cluster's portal [default: adapter].
    #[arg(long, value_parser = ["adapter", "portcullis", "nlets-xml"], help_heading = INTERFACE)]
    protocol: Option<String>,
    /// Federated: ncic, iii, nlets, clets, cpic, personnel, other, or face to compare photographs [default: other].
    #[arg(long, value_name = "SERVICE", help_heading = INTERFACE)]
    service: Option<String>,
}

fn or(flag: Option<&String>, default: &str) -> String {
    flag.map_or(default, String::as_str).to_string()
}

impl Plan {
    /// The name of the agreement, the system and the interface.
    pub(super) fn id(&self) -> Result<String, CliError> {
        check_code("NAME", &self.agency)?;
        let plain = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
        let default = format!("{}-{}", self.agency.chars().map(plain).collect::<String>(), self.template.code());
        let id = or(self.id.as_ref(), &default);
        check_name("--id", &id)?;
        Ok(id)
    }

    fn compares_faces(&self) -> bool {
        self.service.as_deref() == Some(FACE)
    }

    /// Whether every verdict needs the partner's answer.
    pub(super) fn lanes_wait(&self) -> bool {
        let service = self.service.as_deref().and_then(QueryService::from_code);
        self.template == Template::Federated
            && !self.compares_faces()
            && !matches!(service, Some(QueryService::Iii | QueryService::Personnel))
    }

    /// The purpose of the connection, which approvers read in the charter and in the interface's description.
    fn purpose(&self) -> &'static str {
        match self.template {
            Template::Carrier => "Screening of the carrier's passengers and crew before departure",
            Template::Screening => "Screening of the partner's subjects against lookouts",
            Template::Feed => "Exchange of records, with their corrections and deletions",
            Template::Federated if self.lanes_wait() => {
                "Live queries of the partner. No traveller gets GO until it answers, and only officers with \
                 ncic-query can ask it"
            }
            Template::Federated if self.compares_faces() => "One-to-one comparison of travellers' photographs",
            Template::Federated => "Live queries of the partner about a case or an employee",
        }
    }

    /// A flag that the template would ignore is an error.
    fn check_flags(&self) -> Result<(), CliError> {
        use Template::{Carrier, Federated, Feed};
        let flags: [(&str, bool, &[Template]); 9] = [
            ("--address", self.address.is_some(), &[Carrier, Feed, Federated]),
            ("--transport", self.transport.is_some(), &[Carrier, Feed]),
            ("--queue", self.queue.is_some(), &[Carrier, Feed]),
            ("--routing-key", self.routing_key.is_some(), &[Carrier, Feed]),
            ("--inbound", !self.inbound.is_empty(), &[Feed]),
            ("--outbound", !self.outbound.is_empty(), &[Feed]),
            ("--format", self.format.is_some(), &[Carrier, Feed]),
            ("--protocol", self.protocol.is_some(), &[Federated]),
            ("--service", self.service.is_some(), &[Federated]),
        ];
        // A feed in a carrier's format, or the reverse, would get an agreement with the wrong functions.
        let fits = |format: &str| CARRIER_FORMATS.contains(&format) == (self.template == Carrier);
        if let Some(format) = self.format.as_deref().filter(|it| !fits(it)) {
            let reason = format!("{format} is not for the template {}", self.template.code());
            return Err(CliError::flag("--format", reason));
        }
        match flags.iter().find(|(_, is_given, templates)| *is_given && !templates.contains(&self.template)) {
            Some((flag, ..)) => Err(CliError::flag(flag, format!("is not for the template {}", self.template.code()))),
            None => Ok(()),
        }
    }

    fn transport(&self) -> Result<&str, CliError> {
        match (self.transport.as_deref(), self.address.as_deref()) {
            (Some(transport), _) => Ok(transport),
            _ if self.template == Template::Federated => Ok("https"),
            (None, None) => Ok("folder"),
            (None, Some(url)) if url.starts_with("sftp:") => Ok("sftp"),
            (None, Some(url)) if url.starts_with("amqp") => {
                Err(CliError::flag("--transport", "must say whether the broker speaks amqp (0-9-1) or amqp-1.0"))
            }
            (None, Some(_)) => Ok("https"),
        }
    }

    /// The enabled interface, if the template has one.
    pub(super) fn declaration(&self) -> Result<Option<Declaration>, CliError> {
        self.check_flags()?;
        let id = self.id()?;
        let transport = self.transport()?.to_string();
        if let Some(url) = self.address.as_ref().filter(|_| transport == "https") {
            channel::download::uses_tls(url).map_err(|error| CliError::flag("--address", error))?;
        }
        let mut interface = v1::Interface {
            description: self.purpose().into(),
            partner: self.agency.clone(),
            address: or(self.address.as_ref(), if transport == "folder" { id.as_str() } else { "" }),
            transport,
            queue: self.queue.clone().unwrap_or_default(),
            routing_key: self.routing_key.clone().unwrap_or_default(),
            agreement: id.clone(),
            system: id.clone(),
            name: id,
            enabled: true,
            ..Default::default()
        };
        let both_ways = |data_type: &str| (vec![data_type.to_string()], vec![data_type.to_string()]);
        match self.template {
            Template::Screening => return Ok(None),
            Template::Carrier => {
                (interface.inbound, interface.outbound) = both_ways("apis");
                interface.format = or(self.format.as_ref(), "edifact");
            }
            Template::Feed => {
                (interface.inbound, interface.outbound) = match self.inbound.is_empty() && self.outbound.is_empty() {
                    true => both_ways("lookout"),
                    false => (self.inbound.clone(), self.outbound.clone()),
                };
                interface.format = or(self.format.as_ref(), "json");
            }
            Template::Federated => {
                let (service, protocol) = (or(self.service.as_ref(), "other"), or(self.protocol.as_ref(), "adapter"));
                interface.query = Some(v1::InterfaceQuery { service, protocol, deadline_ms: 0 });
            }
        }
        let flag = |field: &str| format!("--{}", field.trim_start_matches("query.").replace('_', "-"));
        let declared = convert::interfaces::declaration_from(interface);
        declared.map(Some).map_err(|error| CliError::flag(&flag(&error.field), error.reason))
    }

    fn listed_agency(&self) -> v1::ListedAgency {
        let standard: Vec<ListedAgency> = serde_json::from_str(STANDARD_AGENCIES).unwrap_or_default();
        let known = standard.iter().find(|it| it.id.as_str() == self.agency);
        v1::ListedAgency {
            id: self.agency.clone(),
            name: or(self.name.as_ref(), known.map_or(self.agency.as_str(), |it| it.name.as_str())),
            kind: or(self.kind.as_ref(), known.map_or(self.template.kind(), |it| it.kind).code()),
        }
    }

    /// Builds the proposal for the partner: its agency, agreement, interface and API key. `certificate` is the
    /// certificate name of the partner's system, and `sha256` is the digest of its API key.
    pub(super) fn bundle(
        &self,
        declaration: Option<&Declaration>,
        certificate: String,
        sha256: String,
        now: UnixMillis,
    ) -> Result<v1::ProposedPartner, CliError> {
        let (id, purpose) = (self.id()?, self.purpose());
        let expires = self.expires.as_deref().map(|text| UnixMillis::read("--expires", text)).transpose()?;
        let expires = expires.unwrap_or(now.years_later(1));
        if expires <= now {
            return Err(CliError::flag("--expires", "is in the past"));
        }
        let datasets = Vec::from_iter(datasets(declaration).into_iter().map(|it| it.to_string()));
        let mut functions = BTreeSet::from_iter(self.template.functions().iter().copied());
        functions.extend(declaration.filter(|_| self.template == Template::Feed).and_then(for_manifests));
        let functions = Vec::from_iter(functions.iter().map(ToString::to_string));
        let charter = v1::ProposedCharter {
            reason: or(self.reason.as_ref(), purpose),
            scope: format!("{} over level 1 records of {}", functions.join(", "), datasets.join(", ")),
            purpose: purpose.into(),
            concurrences: or(self.concurrences.as_ref(), "The signers of its proposal"),
        };
        let terms = v1::AgreementTerms {
            kind: "isa".into(),
            functions,
            datasets,
            levels: vec!["1".into()],
            redissemination: false,
            authority: or(self.authority.as_ref(), "None is stated"),
            systems: vec![v1::SystemPrincipal { system: id.clone(), certificate }],
            // Backdated by a day: the API key needs an agreement in force, even if this machine's clock is ahead.
            effective: now.before(DAY_MS).rfc3339_seconds(),
            expires: expires.rfc3339_seconds(),
        };
        let key_expires = expires.min(now.years_later(2).before(DAY_MS)).rfc3339_seconds();
        let key = v1::ProposedApiKey { sha256, system: id.clone(), purpose: "vetting".into(), expires: key_expires };
        Ok(v1::ProposedPartner {
            agency: Some(self.listed_agency()),
            accepts_level_one: declaration.is_some_and(|it| !it.inbound.is_empty()),
            agreement: id,
            terms: Some(terms),
            charter: Some(charter),
            interfaces: declaration.into_iter().map(convert::interfaces::declaration_to).collect(),
            api_key: Some(key),
        })
    }
}

/// The datasets of the records that the interface carries, or else the dataset of lookouts.
fn datasets(declaration: Option<&Declaration>) -> BTreeSet<Dataset> {
    let types = declaration.into_iter().flat_map(|it| it.inbound.union(&it.outbound));
    let carried = BTreeSet::from_iter(types.flat_map(|it| it.kinds()).map(|kind| kind.dataset()));
    if carried.is_empty() { [Dataset::Tecs].into() } else { carried }
}

/// The extra function that a feed needs if it sends manifest data, which covers the travellers of all carriers.
fn for_manifests(declaration: &Declaration) -> Option<Function> {
    let is_sent = declaration.outbound.iter().flat_map(|it| it.kinds()).any(|kind| kind.dataset() == Dataset::Apis);
    is_sent.then_some(Function::ManifestView)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        plan: Plan,
    }

    fn bundle(line: &str) -> Result<v1::ProposedPartner, CliError> {
        let plan = Line::parse_from(format!("add {line}").split(' ')).plan;
        let now = UnixMillis::of_day("2027-01-02").expect("a day");
        plan.bundle(plan.declaration()?.as_ref(), "certificate".into(), "00".into(), now)
    }

    #[test]
    fn each_template_agrees_only_what_its_interface_needs() {
        for (line, functions, datasets, transport) in [
            ("AIR --template carrier", "manifest-submit interface-exchange", "apis", "folder"),
            ("BANK --template screening", "subject-query batch-vetting record-view", "tecs", ""),
            ("PD --template feed", "interface-exchange", "tecs", "folder"),
            ("PD --template feed --inbound primary --transport https", "interface-exchange", "bci", "https"),
            ("PD --template feed --outbound apis", "manifest-view interface-exchange", "apis", "folder"),
            ("PD --template federated --address https://pd.invalid", "interface-exchange", "tecs", "https"),
            (
                "SEA --template carrier --format enoad --address sftp://sea.invalid/drop",
                "manifest-submit interface-exchange",
                "apis",
                "sftp",
            ),
            (
                "PD --template feed --format nist-itl --transport amqp-1.0 --address amqps://pd.invalid --queue in \
                 --routing-key out",
                "interface-exchange",
                "tecs",
                "amqp-1.0",
            ),
            (
                "PD --template federated --address https://pd.invalid --service nlets --protocol nlets-xml",
                "interface-exchange",
                "tecs",
                "https",
            ),
        ] {
            let bundle = bundle(line).expect(line);
            let terms = bundle.terms.expect("terms");
            let declared = bundle.interfaces.first().map_or("", |it| it.transport.as_str());
            assert_eq!((&*terms.functions.join(" "), &*terms.datasets.join(" ")), (functions, datasets), "{line}");
            assert_eq!((declared, &*terms.levels.join(" ")), (transport, "1"), "{line}");
            convert::people::agreement_terms_from(Some(terms)).expect(line);
        }
    }

    #[test]
    fn a_flag_that_does_not_fit_is_named() {
        for (line, expected) in [
            ("BANK --template screening --address https://bank.invalid", "--address: is not for the template"),
            ("PD --template federated", "--address: is needed"),
            ("PD --template federated --address http://pd.invalid", "--address: the URL must be https"),
            ("PD --template feed --inbound lookouts", "--inbound"),
            ("PD --template feed --inbound apis --format enoad", "--format: enoad is not for the template feed"),
            ("AIR --template carrier --format json", "--format: json is not for the template carrier"),
            ("PD --template feed --address amqps://pd.invalid", "--transport: must say"),
            ("PD --template feed --transport amqp-1.0 --address amqps://pd.invalid --queue in", "--routing-key: is"),
            ("PD --template feed --id PD", "--id: must be"),
            ("PD --template feed --expires 2020-01-01", "--expires: is in the past"),
        ] {
            let error = bundle(line).expect_err(line).to_string();
            assert!(error.starts_with(expected), "{line}: {error}");
        }
    }

    #[test]
    fn only_a_partner_that_lanes_ask_is_said_to_hold_them_up() {
        for (service, waits) in [("ncic", true), ("other", true), ("face", false), ("iii", false), ("personnel", false)]
        {
            let line = format!("PD --template federated --address https://pd.invalid --service {service}");
            assert_eq!(Line::parse_from(format!("add {line}").split(' ')).plan.lanes_wait(), waits, "{service}");
            let bundle = bundle(&line).expect(service);
            let texts = [bundle.charter.expect("a charter").purpose, bundle.interfaces[0].description.clone()];
            assert_eq!(texts.map(|text| text.contains("No traveller gets GO")), [waits; 2], "{service}");
        }
    }
}
