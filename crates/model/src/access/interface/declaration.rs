//! The declaration of an interface, and its validation.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{DataType, Dialect, Direction, ItemKind, Setting};
use crate::access::function::Function;
use crate::access::people::Agreement;
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, AgreementId, SourceList, UserId};
use crate::base::text::{bounded, text};
use crate::records::record::AccessLevel;

const NAME_BYTES_MAX: usize = 40;
const TEXT_CHARS_MAX: usize = 255;
const FIELDS_MAX: usize = 64;
const FIELD_BYTES_MAX: usize = 64;
/// The API's name for the query service of a partner that compares faces. Such a partner is stored with the service
/// `other` and this name as the only entry of `fields`, a combination that earlier releases refuse (decision 136).
#[doc(hidden)]
pub const FACE: &str = "face";

crate::coded! {
    /// How items are written in a message.
    pub enum Format {
        1 "json" => Json,
        2 "csv" => Csv,
        3 "edifact" => Edifact,
        4 "niem" => Niem,
    }
}

crate::coded! {
    /// How messages travel.
    pub enum Transport {
        1 "https" => Https,
        2 "folder" => Folder,
        3 "amqp" => Amqp,
    }
}

crate::coded! {
    /// The service that a federated partner provides.
    pub enum QueryService {
        1 "ncic" => Ncic,
        2 "iii" => Iii,
        3 "nlets" => Nlets,
        4 "clets" => Clets,
        5 "cpic" => Cpic,
        6 "personnel" => Personnel,
        7 "other" => Other,
    }
}

crate::coded! {
    /// How a federated partner is queried.
    pub enum QueryProtocol {
        1 "adapter" => Adapter,
        2 "portcullis" => Portcullis,
    }
}

/// The settings of a federated partner.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    pub service: QueryService,
    pub protocol: QueryProtocol,
    pub deadline_ms: u32,
}

/// The settings of a partner interface. The message `Interface` of the API describes its fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Declaration {
    pub name: String,
    pub description: String,
    pub partner: AgencyId,
    pub agreement: Option<AgreementId>,
    pub system: Option<UserId>,
    pub inbound: BTreeSet<DataType>,
    pub outbound: BTreeSet<DataType>,
    pub kinds: BTreeSet<ItemKind>,
    pub fields: BTreeSet<String>,
    pub format: Format,
    pub transport: Transport,
    pub address: String,
    pub queue: String,
    pub exchange: String,
    pub routing_key: String,
    pub max_age_seconds: u32,
    pub query: Option<Query>,
    pub enabled: bool,
    pub level: AccessLevel,
    pub change_limit: u32,
}

fn require(holds: bool, field: &str, reason: &str) -> Result<(), Invalid> {
    if holds { Ok(()) } else { Err(Invalid::new(field, reason.into())) }
}

/// Whether a text consists of lower-case letters, digits and one other character, which is not the first.
fn is_word(text: &str, other: char) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    text.starts_with(is_plain) && text.chars().all(|c| is_plain(c) || c == other)
}

/// Whether a path is relative, and has no hidden part and no part that leads upwards.
fn is_safe_path(path: &str) -> bool {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    path.split('/').all(|it| !it.is_empty() && !it.starts_with('.') && it.chars().all(is_safe))
}

/// The host in lower case, the port and the path of a valid SFTP address. `~/` is the account's home.
fn sftp_parts(address: &str) -> Option<(String, u16, &str)> {
    let (server, path) = address.strip_prefix("sftp://")?.split_once('/')?;
    let (host, port) = server.rsplit_once(':').filter(|_| !server.ends_with(']')).unwrap_or((server, "22"));
    let is_host = match host.strip_prefix('[').and_then(|it| it.strip_suffix(']')) {
        Some(literal) => literal.contains(':') && literal.chars().all(|c| c.is_ascii_hexdigit() || ":.".contains(c)),
        None => is_safe_path(host),
    };
    let port = port.parse::<u16>().ok().filter(|number| *number != 0 && !port.starts_with('+'))?;
    let is_part = |it: &str| is_safe_path(it.trim_start_matches('.'));
    (is_host && path.strip_prefix("~/").unwrap_or(path).split('/').all(is_part))
        .then(|| (host.to_ascii_lowercase(), port, path))
}

/// Checks the name of an interface, which is also used in file names and URLs.
pub fn check_name(field: &str, name: &str) -> Result<(), Invalid> {
    let is_name = name.len() <= NAME_BYTES_MAX && is_word(name, '-');
    require(is_name, field, "must be 1 to 40 of a-z, 0-9 and -, and begin with a letter or digit")
}

impl Declaration {
    /// The data types of one direction.
    pub fn types(&self, direction: Direction) -> &BTreeSet<DataType> {
        match direction {
            Direction::Inbound => &self.inbound,
            Direction::Outbound => &self.outbound,
        }
    }

    /// Whether the partner compares faces. It then gets no federated query, and no verdict waits for it.
    pub fn compares_faces(&self) -> bool {
        self.query.is_some_and(|query| query.service == QueryService::Other)
            && self.outbound.is_empty()
            && self.paths().iter().map(String::as_str).eq([FACE])
    }

    /// The item kinds of a data type that this interface carries.
    pub fn kinds_of(&self, data_type: DataType) -> impl Iterator<Item = ItemKind> {
        data_type.kinds().iter().copied().filter(|kind| self.kinds.is_empty() || self.kinds.contains(kind))
    }

    /// The type under which a record of this kind and source is sent, if it is sent.
    pub fn outbound_type(&self, kind: ItemKind, source: Option<&SourceList>) -> Option<DataType> {
        self.outbound
            .iter()
            .copied()
            .find(|it| it.includes(kind, source) && self.kinds_of(*it).any(|carried| carried == kind))
    }

    /// Checks that an agreement names this interface's system, the function `interface-exchange`, and a dataset for
    /// each of the interface's data types.
    pub fn check_agreement(&self, agreement: &Agreement) -> Result<(), Invalid> {
        let terms = &agreement.terms;
        let is_named = terms.systems.iter().any(|it| Some(&it.system) == self.system.as_ref());
        require(is_named, "system", "is not a system of the agreement")?;
        let has_function = terms.functions.contains(&Function::InterfaceExchange);
        require(has_function, "agreement", "does not name the function interface-exchange")?;
        let is_agreed = |it: DataType| self.kinds_of(it).any(|kind| terms.datasets.contains(&kind.dataset()));
        match self.inbound.union(&self.outbound).find(|it| !is_agreed(**it)) {
            Some(it) => Err(Invalid::new("agreement", format!("names no dataset of the data type {it}"))),
            None => Ok(()),
        }
    }

    /// Whether another interface has the same address and queue. SFTP addresses are compared by their parts.
    pub(crate) fn has_same_place(&self, other: &Self) -> bool {
        let is_same_server_folder = sftp_parts(&self.address).is_some_and(|it| Some(it) == sftp_parts(&other.address));
        (self.address == other.address || is_same_server_folder) && self.queue == other.queue
    }

    /// Checks every field.
    pub fn validate(&self) -> Result<(), Invalid> {
        check_name("name", &self.name)?;
        self.check_markers()?;
        let amqp = [("queue", &self.queue), ("exchange", &self.exchange), ("routing_key", &self.routing_key)];
        let texts = [("description", &self.description), ("address", &self.address)].into_iter().chain(amqp);
        for (field, value) in texts.filter(|(_, value)| !value.is_empty()) {
            text(field, value, TEXT_CHARS_MAX, true)?;
        }
        for (field, value) in amqp {
            require(value.is_empty() || self.transport == Transport::Amqp, field, "is only for the transport amqp")?;
            require(value.is_ascii(), field, "must be ASCII")?;
        }
        let has_exchanges = self.dialect(Setting::Transport) != Some(Dialect::Amqp1);
        require(has_exchanges || self.exchange.is_empty(), "exchange", "is not for amqp-1.0; give only routing_key")?;
        require(matches!(self.level, AccessLevel::One | AccessLevel::Three), "level", "must be 1 or 3")?;
        if let Some(query) = self.query {
            require((100..=30_000).contains(&query.deadline_ms), "query.deadline_ms", "must be 100 to 30,000")?;
            require(self.transport == Transport::Https, "transport", "must be https for federated queries")?;
            let is_for_police = self.dialect(Setting::Protocol).is_some();
            let has_protocol = (query.protocol == QueryProtocol::Adapter && !is_for_police) || !self.compares_faces();
            require(has_protocol, "query.protocol", "must be adapter for the service face")?;
            let has_requests = !is_for_police || query.service != QueryService::Personnel;
            require(has_requests, "query.protocol", "has no requests for the service personnel")?;
        }
        self.check_data()?;
        if !self.address.is_empty() {
            self.check_address()?;
        }
        if self.enabled { self.check_complete() } else { Ok(()) }
    }

    fn check_data(&self) -> Result<(), Invalid> {
        let types = || self.inbound.union(&self.outbound).copied();
        let has_use = types().next().is_some() || self.query.is_some();
        require(has_use, "inbound", "is empty; name an inbound or outbound data type, or a query service")?;
        require(!self.inbound.contains(&DataType::Sar), "inbound", "cannot have sar, which is only sent")?;
        let (dialect, format) = (self.dialect(Setting::Format), self.code(Setting::Format));
        for data_type in types() {
            let fits = match self.format {
                _ if dialect == Some(Dialect::NistItl) => matches!(data_type, DataType::Lookout | DataType::Screening),
                Format::Json | Format::Csv => true,
                Format::Edifact => data_type == DataType::Apis,
                Format::Niem => matches!(data_type, DataType::Encounter | DataType::Sar),
            };
            require(fits, "format", &format!("{format} cannot carry {data_type}"))?;
            require(self.kinds_of(data_type).next().is_some(), "kinds", &format!("has no kind of {data_type}"))?;
        }
        // Only a partner that sends manifests is a carrier. Any other would be sent the travellers of all carriers.
        let lacks_manifests = matches!(dialect, Some(Dialect::Enoad | Dialect::Eapis)) && self.inbound.is_empty();
        require(!lacks_manifests, "inbound", &format!("must be apis for the format {format}"))?;
        let mut received = self.inbound.iter().flat_map(|it| self.kinds_of(*it));
        let needs_level_one = received.any(|kind| matches!(kind, ItemKind::Crossing | ItemKind::Manifest));
        require(!needs_level_one || self.level == AccessLevel::One, "level", "must be 1 for crossings and manifests")?;
        let paths = self.paths();
        bounded("fields", paths.len(), FIELDS_MAX)?;
        let is_path = |it: &String| it.len() <= FIELD_BYTES_MAX && it.split('.').all(|part| is_word(part, '_'));
        require(paths.iter().all(is_path), "fields", "must be dotted paths, such as names.full")?;
        let has_purpose = paths.is_empty() || !self.outbound.is_empty() || self.compares_faces();
        require(has_purpose, "fields", "applies only to outbound data")
    }

    fn check_address(&self) -> Result<(), Invalid> {
        let schemes = match self.transport {
            Transport::Https => ["https://", "http://"],
            Transport::Amqp => ["amqps://", "amqp://"],
            Transport::Folder if self.dialect(Setting::Transport) == Some(Dialect::Sftp) => {
                let reason = "must be sftp://HOST[:PORT]/PATH without user name or password, and with a path of letters, \
                              digits, - and _";
                return require(sftp_parts(&self.address).is_some(), "address", reason);
            }
            Transport::Folder => {
                let reason = "must be a relative path of letters, digits, - and _ below the gateway's root";
                return require(is_safe_path(&self.address), "address", reason);
            }
        };
        let rest = schemes.iter().find_map(|scheme| self.address.strip_prefix(*scheme)).unwrap_or_default();
        let has_host = !rest.is_empty() && !rest.starts_with(['/', ':']);
        require(has_host, "address", &format!("must begin with {} and a host", schemes[0]))?;
        let is_plain = rest.chars().all(|c| c.is_ascii_graphic() && !"@?#\\".contains(c));
        require(is_plain, "address", "must be ASCII without spaces, user name, password, query or fragment")
    }

    fn check_complete(&self) -> Result<(), Invalid> {
        const NEEDED: &str = "is needed to enable the interface";
        require(self.agreement.is_some(), "agreement", NEEDED)?;
        require(self.system.is_some(), "system", NEEDED)?;
        let only_listens = self.transport == Transport::Https && self.outbound.is_empty() && self.query.is_none();
        require(only_listens || !self.address.is_empty(), "address", NEEDED)?;
        if self.transport == Transport::Amqp {
            require(self.inbound.is_empty() || !self.queue.is_empty(), "queue", NEEDED)?;
            let has_route = !self.exchange.is_empty() || !self.routing_key.is_empty();
            require(self.outbound.is_empty() || has_route, "routing_key", NEEDED)?;
        }
        Ok(())
    }
}
