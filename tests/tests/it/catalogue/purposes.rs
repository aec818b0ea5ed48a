//! Sends samples through every entry of the catalogue, in the entry's format. What each system may send and must get is
//! stated in `purposes.json`, in terms of the samples and not of the entry's settings.
//!
//! All entries use HTTPS here, and every agreement allows everything, so only the entry limits the data.

use std::collections::{BTreeMap, BTreeSet};

use client::{Client, ErrorKind, v1};
use portcullis_tests::gateway::{Gateway, Partner, Site, WAIT_MAX, inbound_token};
use portcullis_tests::{polled, wait_for};
use serde::Deserialize;
use serde_json::Value;

use super::partner::{Entry, Sample, words_in};
use super::{Data, catalogue, nominate};

const ENOAD: &str = include_str!("../../../../crates/arrivals/tests/samples/enoad.xml");
const EAPIS: &str = include_str!("../../../../crates/arrivals/tests/samples/eapis.xml");
/// The only values that a statistics office may get.
const COUNTED: &str = "at port lane direction mode nationality class_of_admission disposition referral origin destination \
                       departure role status";

#[derive(Deserialize)]
struct Table {
    /// For each fact, the words by which it is recognised in a message of any format.
    facts: BTreeMap<String, BTreeSet<String>>,
    purposes: Vec<Purpose>,
}

#[derive(Deserialize)]
struct Purpose {
    purpose: String,
    #[serde(default)]
    role: Role,
    entries: Vec<String>,
    /// The samples that are stored, as `TYPE` or `TYPE/KIND`. All others must be refused.
    sends: Vec<String>,
    /// The facts that must arrive. No other may.
    gets: Vec<String>,
}

#[derive(Deserialize, Default, PartialEq)]
#[serde(rename_all = "lowercase")]
enum Role {
    #[default]
    Feed,
    Statistics,
    Carrier,
    Asked,
}

impl Purpose {
    fn allows(&self, Sample { data_type, kind, .. }: &Sample) -> bool {
        self.sends.contains(data_type) || self.sends.contains(&format!("{data_type}/{kind}"))
    }
}

impl Table {
    fn purpose_of(&self, name: &str) -> &Purpose {
        self.purposes.iter().find(|it| it.entries.iter().any(|entry| entry == name)).expect(name)
    }

    /// Names the words that are missing from what a system got, and those that it should not have.
    fn check(&self, name: &str, got: &str) -> Result<(), String> {
        let (purpose, words) = (self.purpose_of(name), words_in(got));
        let due: BTreeSet<&String> = purpose.gets.iter().flat_map(|fact| &self.facts[fact]).collect();
        let found: BTreeSet<&String> = self.facts.values().flatten().filter(|it| words.contains(*it)).collect();
        if found == due {
            return Ok(());
        }
        let (missing, leaked) = (Vec::from_iter(due.difference(&found)), Vec::from_iter(found.difference(&due)));
        Err(format!("{name} ({}): missing {missing:?}, leaked {leaked:?}", purpose.purpose))
    }
}

fn path_of(entry: &Entry) -> String {
    format!("/{}/{}/messages", if entry.query.is_some() { "queries" } else { "feeds" }, entry.name)
}

fn received(server: &Partner, entry: &Entry) -> String {
    let path = path_of(entry);
    let requests = server.requests().into_iter().filter(|it| it.path.starts_with(&path));
    Vec::from_iter(requests.map(|it| String::from_utf8_lossy(&it.body).into_owned())).join("\n")
}

/// Enables the entries, and returns a client of each agency's system.
fn enable(site: &Site, server: &Partner, entries: &[&Entry]) -> BTreeMap<String, Client> {
    let mut keys = BTreeMap::new();
    for entry in entries {
        let (name, agency) = (&entry.name, &entry.partner);
        let system = format!("{}-link", agency.to_lowercase());
        let key = keys.entry(agency.clone()).or_insert_with(|| {
            site.agree(agency, &system, &[&system], &["interface-exchange", "manifest-submit", "manifest-view"]);
            site.key(name, agency, &system)
        });
        site.secret(&format!("{name}.key"), key);
        site.secret(&format!("{name}.inbound-token"), &inbound_token(name));
        site.secret(&format!("{name}.nlets"), "ori = TXCBP0001\nagency = CBP\nphone = 9565550100\nwarrants = TX\n");
        site.trust(name, server);
        let query = entry.query.as_ref().map(|it| v1::InterfaceQuery {
            service: it.service.clone(),
            protocol: it.protocol.clone(),
            deadline_ms: 30_000,
        });
        site.declare(v1::Interface {
            name: name.clone(),
            partner: agency.clone(),
            agreement: system.clone(),
            system,
            inbound: entry.inbound.clone(),
            outbound: entry.outbound.clone(),
            kinds: entry.kinds.clone(),
            fields: entry.fields.clone(),
            format: entry.format.clone(),
            transport: "https".into(),
            address: format!("{}{}", server.url(), path_of(entry)),
            query,
            enabled: true,
            ..Default::default()
        });
    }
    keys.into_iter().map(|(agency, key)| (agency, site.system(&key))).collect()
}

/// Posts samples to the gateway, which must store them all.
fn post(gateway: &Gateway, entry: &Entry, samples: &[Sample], paxlst: &str) -> Result<(), String> {
    let Some(first) = samples.first() else { return Ok(()) };
    let (message, is_answered) = match entry.format.as_str() {
        "edifact" => (paxlst.replace("$MARK", &first.mark), true),
        "enoad" => (ENOAD.to_string(), true),
        "eapis" => (EAPIS.to_string(), true),
        _ => (entry.message(samples), false),
    };
    let (status, answer) = gateway.post(&entry.name, message);
    // A carrier is answered in its own format, and everyone else with a receipt.
    let is_stored = match serde_json::from_str::<Value>(&answer) {
        Ok(receipt) => !is_answered && receipt["accepted"] == samples.len() && receipt["refused"] == 0,
        Err(_) => is_answered && !answer.is_empty(),
    };
    if status == 200 && is_stored { Ok(()) } else { Err(format!("{}: answered {status} {answer}", entry.name)) }
}

/// Hands samples to a node, which must refuse them all. Most formats could not even express them.
fn offer(site: &Site, system: &Client, name: &str, samples: &[Sample]) -> Result<(), String> {
    let request = v1::ReceiveRequest { interface: name.into(), items: samples.iter().map(Sample::for_node).collect() };
    let results = site.runtime.block_on(system.receive_items(request)).expect(name).results;
    assert_eq!(results.len(), samples.len());
    let taken = samples.iter().zip(results).filter(|(_, result)| result.outcome != "refused");
    let taken = Vec::from_iter(taken.map(|(it, _)| format!("{}/{}", it.data_type, it.kind)));
    if taken.is_empty() { Ok(()) } else { Err(format!("{name}: may also send {taken:?}")) }
}

/// The data of a whole feed. Unlike the gateway's messages it has an end, so it shows what never arrives.
fn feed(site: &Site, system: &Client, name: &str) -> Value {
    let (mut cursor, mut data) = (String::new(), Vec::new());
    loop {
        let request = v1::ReadFeedRequest { interface: name.into(), cursor, page_size: 1_000 };
        let page = match site.runtime.block_on(system.read_feed(request)) {
            // It has no outbound types.
            Err(error) if error.kind == ErrorKind::Invalid => return Value::Array(data),
            page => page.expect(name),
        };
        data.extend(page.items.iter().map(|it| serde_json::from_str::<Value>(&it.data).expect(name)));
        if !page.more {
            return Value::Array(data);
        }
        cursor = page.cursor;
    }
}

/// The fields with values that are not in [`COUNTED`].
fn uncounted<'a>(field: &'a str, value: &'a Value) -> BTreeSet<&'a str> {
    match value {
        Value::Object(fields) => fields.iter().flat_map(|(name, it)| uncounted(name, it)).collect(),
        Value::Array(list) => list.iter().flat_map(|it| uncounted(field, it)).collect(),
        _ if COUNTED.split(' ').any(|it| it == field) => BTreeSet::new(),
        _ => BTreeSet::from([field]),
    }
}

/// Queries a partner. It rejects the query, since only what it is sent matters here.
fn ask(site: &Site, server: &Partner, entry: &Entry) {
    let service = entry.query.as_ref().expect(&entry.name).service.as_str();
    let ask = ["partner", "ask", "--partner", entry.name.as_str(), "--name=Quentin Asker", "--dob=1970-01-02"];
    let (command, word) = match service {
        "personnel" => (vec!["personnel", "verify", "officer"], "SUBJECTS"),
        "iii" => ([&ask[..], &["--purpose-code=C", "--reason=Inspection"]].concat(), "ASKER"),
        _ => (ask.to_vec(), "ASKER"),
    };
    wait_for(&format!("{} is queried", entry.name), WAIT_MAX, || {
        site.playground.cli().run(&command);
        words_in(&received(server, entry)).contains(word).then_some(())
    });
}

#[test]
fn every_catalogue_entry_moves_what_its_purpose_needs_and_nothing_else() {
    let table: Table = serde_json::from_str(include_str!("purposes.json")).unwrap();
    let (entries, Data { interfaces, paxlst, samples }) = (catalogue(), Data::read());
    assert_eq!(table.purposes.iter().map(|it| it.entries.len()).sum::<usize>(), entries.len());
    let source = interfaces.iter().find(|it| it.name == "sends-everything").unwrap();
    let mut numbers = 1..;
    let mut fresh = || Vec::from_iter(samples.iter().zip(&mut numbers).map(|(it, number)| Sample::new(it, number)));

    let site = Site::start(1);
    let server = site.partner(|request| (if request.path.starts_with("/queries/") { 400 } else { 200 }, String::new()));
    let systems = enable(&site, &server, &Vec::from_iter(entries.iter().chain([source])));
    let gateway = site.gateway();
    let (reports, records): (Vec<_>, Vec<_>) = fresh().into_iter().partition(|it| it.data_type == "sar");
    nominate(&site, &reports[0]);
    post(&gateway, source, &records, &paxlst).unwrap();

    let mut failures = Vec::new();
    for entry in &entries {
        let purpose = table.purpose_of(&entry.name);
        assert_eq!(entry.query.is_some(), purpose.role == Role::Asked, "{}", entry.name);
        let (allowed, others): (Vec<_>, Vec<_>) = fresh().into_iter().partition(|it| purpose.allows(it));
        failures.extend(post(&gateway, entry, &allowed, &paxlst).err());
        failures.extend(offer(&site, &systems[&entry.partner], &entry.name, &others).err());
    }
    for entry in &entries {
        let (name, data) = (&entry.name, feed(&site, &systems[&entry.partner], &entry.name));
        failures.extend(table.check(name, &data.to_string()).err());
        let identifying = uncounted("", &data);
        if table.purpose_of(name).role == Role::Statistics && !identifying.is_empty() {
            failures.push(format!("{name}: gets {identifying:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));

    // Carriers and the partners that we query get messages too, but not from a feed.
    let has_feed = |it: &&Entry| matches!(table.purpose_of(&it.name).role, Role::Feed | Role::Statistics);
    let undelivered = || {
        let checks = entries.iter().filter(has_feed).map(|it| table.check(&it.name, &received(&server, it)));
        Vec::from_iter(checks.filter_map(Result::err))
    };
    let is_delivered = polled(WAIT_MAX, || undelivered().is_empty().then_some(())).is_some();
    assert!(is_delivered, "{}", undelivered().join("\n"));
    for entry in entries.iter().filter(|it| it.query.is_some()) {
        ask(&site, &server, entry);
    }
}
