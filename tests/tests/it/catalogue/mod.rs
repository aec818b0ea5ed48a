//! The built-in catalogue of partner interfaces, and the formats that its entries use.

mod formats;
mod partner;
mod purposes;
mod table;

use client::INTERFACE_CATALOGUE;
use portcullis_tests::Ran;
use portcullis_tests::gateway::Site;
use serde::Deserialize;
use serde_json::Value;

use self::partner::{Entry, Sample};

#[derive(Deserialize)]
struct Data {
    /// Partners of each format, so that every type has a sender and a recipient.
    interfaces: Vec<Entry>,
    paxlst: String,
    samples: Vec<Value>,
}

impl Data {
    fn read() -> Self {
        serde_json::from_str(include_str!("samples.json")).unwrap()
    }
}

fn catalogue() -> Vec<Entry> {
    serde_json::from_str(INTERFACE_CATALOGUE).unwrap()
}

fn run(site: &Site, command: &str) -> Ran {
    site.playground.cli().run(&command.split(' ').collect::<Vec<_>>())
}

/// No interface receives suspicious activity reports (SARs), so an officer creates one from an incident report.
fn nominate(site: &Site, sample: &Sample) {
    let create = format!("moir create --category security --occurred 2024-03-01 --narrative {}", sample.mark);
    let created = run(site, &create).ok().json();
    let id = created["id"].as_str().unwrap();
    run(site, &format!("moir submit {id}")).ok();
    run(site, &format!("moir nominate {id} --behaviour photo --nexus Repeated")).ok();
}
