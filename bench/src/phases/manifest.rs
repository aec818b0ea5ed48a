//! `manifest`: PAXLST messages and eNOAD notices are stored, screened against the list and answered, one at a time.

use std::time::Duration;

use arrivals::Acknowledgement;
use client::{Client, v1};
use generator::Traveller;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::clients::client_at;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::{figure, measuring, table};

/// For each load: its name, the number of messages, travellers per message, messages per flight, and the pause between
/// messages in milliseconds.
const LOADS: [(&str, usize, usize, usize, u64); 3] =
    [("whole flight", 10, 400, 1, 2_000), ("interactive", 400, 1, 400, 20), (VESSEL, 3, 6_000, 1, 15_000)];
/// The load that is sent in eNOAD. Its time includes reading the notice and writing the acknowledgement.
const VESSEL: &str = "notice of arrival";
/// One person in this many on a vessel belongs to the crew.
const CREW_EVERY: usize = 4;
/// One traveller in this many is on the list.
const LISTED_EVERY: usize = 20;

/// The results of one load, whose messages all have the same number of travellers.
#[derive(Debug, Serialize)]
pub struct Submissions {
    name: &'static str,
    messages: usize,
    travellers_each: usize,
    /// The number of travellers whose result was `review` or `do-not-board`.
    stopped: usize,
    latency_ms: Latency,
    /// Summed over all nodes, including their idle work and the second screening in the pauses.
    node_cpu_ms_per_traveller: f64,
    /// Travellers without a result, or whose screening was not complete.
    pub errors: u64,
}

fn segments(number: usize, traveller: &Traveller) -> String {
    let plain = |text: &str| text.replace(['\'', '+', ':', '?'], " ");
    let born = traveller.dob.as_deref().filter(|date| date.len() == 10).unwrap_or("1980-01-01").replace('-', "");
    let document = traveller.document.as_deref().map_or_else(|| format!("B{number:08}"), plain);
    let nationality = traveller.nationality.as_ref().map(|it| format!("NAT+2+{it}'")).unwrap_or_default();
    format!("NAD+FL+++{}'DTM+329:{born}:102'{nationality}RFF+ABO:{number}'DOC+P+{document}'", plain(&traveller.name))
}

fn paxlst(flight: usize, travellers: &str) -> Vec<u8> {
    let count = travellers.matches('\'').count() + 7;
    let head = format!(
        "UNH+1+PAXLST:D:05B:UN:IATA'BGM+745'TDT+20+ZZ{flight}+++ZZ'LOC+125+LHR'DTM+189:2003010900:201'LOC+87+JFK'"
    );
    format!("UNB+UNOW:4+ZZ+CBP+200301:0600+1++APIS'{head}{travellers}UNT+{count}+1'UNZ+1+1'").into_bytes()
}

fn person(number: usize, traveller: &Traveller) -> String {
    let plain = |text: &str| text.replace(['<', '&'], " ");
    let name = plain(&traveller.name);
    let (first, last) = name.trim().rsplit_once(' ').unwrap_or(("FNU", name.as_str()));
    let born = traveller.dob.as_deref().filter(|date| date.len() == 10).unwrap_or("1980-01-01");
    let document = traveller.document.as_deref().map_or_else(|| format!("B{number:08}"), plain);
    let country = traveller.nationality.as_deref().map_or_else(|| "US".into(), plain);
    let tag = if number.is_multiple_of(CREW_EVERY) { "CREW" } else { "NONCREW" };
    // The locator keeps a traveller who is drawn twice from sharing an entry.
    format!(
        "<{tag}><LAST_NAME>{last}</LAST_NAME><FIRST_NAME>{first}</FIRST_NAME><BIRTH_DT>{born}</BIRTH_DT>\
         <NATIONALITY_CODE>{country}</NATIONALITY_CODE><ID_TYPE>Passport Number</ID_TYPE><ID_NUM>{document}</ID_NUM>\
         <PASSENGER_RECORD_LOCATOR>{number}</PASSENGER_RECORD_LOCATOR><EMBARK_COUNTRY>BAHAMAS</EMBARK_COUNTRY>\
         <EMBARK_PORT_NAME>Nassau</EMBARK_PORT_NAME><EMBARK_DATE>2020-03-01</EMBARK_DATE></{tag}>\n"
    )
}

fn enoad(vessel: usize, persons: Vec<String>) -> Vec<u8> {
    let (crew, others): (Vec<String>, Vec<String>) = persons.into_iter().partition(|it| it.starts_with("<CREW>"));
    let (crew, others) = (crew.concat(), others.concat());
    let notice = format!(
        "<NOTICE><NOTICE_DETAILS><NOTICE_TRANSACTION_TYPE>Initial</NOTICE_TRANSACTION_TYPE>\
         <NOTICE_TYPE>Arrival</NOTICE_TYPE></NOTICE_DETAILS><VESSEL><NAME>Vessel {vessel}</NAME></VESSEL>\
         <ARRIVE_DEPART><ARRIVE><ARRIVE_DT>2020-03-02</ARRIVE_DT><ARRIVE_TIME>07:00:00</ARRIVE_TIME></ARRIVE>\
         <LAST_PORT><DEPARTURE_DT>2020-03-01</DEPARTURE_DT></LAST_PORT></ARRIVE_DEPART>\
         <CREW_LIST>{crew}</CREW_LIST><NONCREW_LIST>{others}</NONCREW_LIST></NOTICE>"
    );
    notice.into_bytes()
}

/// Does with a message what the gateway does.
async fn submit(client: &Client, message: Vec<u8>, is_notice: bool) -> Result<v1::SubmitManifestResponse, BenchError> {
    if !is_notice {
        return Ok(client
            .submit_manifest(v1::SubmitManifestRequest { edifact: message, ..Default::default() })
            .await?);
    }
    let unreadable = |error: arrivals::Error| BenchError::Read { place: VESSEL.into(), reason: error.to_string() };
    let manifest = Some(arrivals::read(&message).map_err(unreadable)?.into_manifest());
    let answer = client.submit_manifest(v1::SubmitManifestRequest { manifest, ..Default::default() }).await?;
    std::hint::black_box(Acknowledgement::accepting(String::new(), &answer).to_xml());
    Ok(answer)
}

/// Measures every load on a cluster that has the list.
pub async fn measure(cluster: &Cluster, travellers: &[Traveller]) -> Result<Vec<Submissions>, BenchError> {
    let client = client_at(cluster, cluster.endpoints(), "supervisor", "vetting")?;
    client.boarding_updates(v1::BoardingUpdatesRequest::default()).await?;
    let (listed, others): (Vec<&Traveller>, Vec<&Traveller>) =
        travellers.iter().partition(|it| it.truth.expected.is_some());
    let mut people = listed
        .iter()
        .cycle()
        .zip(others.iter().cycle())
        .enumerate()
        .map(|(number, (listed, other))| (number, if number % LISTED_EVERY == 0 { listed } else { other }));
    let (mut measured, mut flight) = (Vec::new(), 0);
    for (name, messages, travellers_each, per_flight, pause) in LOADS {
        let _window = measuring(&format!("manifest {name}"));
        let (mut took, mut stopped, mut errors) = (latencies()?, 0, 0);
        let before = cluster.cpu_seconds()?;
        for message in 0..messages {
            flight += usize::from(message % per_flight == 0);
            let next = people.by_ref().take(travellers_each);
            let bytes = if name == VESSEL {
                enoad(flight, next.map(|(number, it)| person(number, it)).collect())
            } else {
                paxlst(flight, &String::from_iter(next.map(|(number, it)| segments(number, it))))
            };
            let begun = Instant::now();
            let answer = submit(&client, bytes, name == VESSEL).await?;
            took.saturating_record(begun.elapsed().as_micros() as u64);
            let results = answer.receipts.iter().flat_map(|receipt| &receipt.results);
            stopped += results.clone().filter(|it| ["review", "do-not-board"].contains(&it.result.as_str())).count();
            let screened =
                results.filter(|it| !it.problems.iter().any(|problem| problem.starts_with("screening"))).count();
            errors += travellers_each.abs_diff(screened) as u64;
            sleep(Duration::from_millis(pause)).await;
        }
        let node_cpu_ms_per_traveller = (cluster.cpu_seconds()? - before) * 1e3 / (messages * travellers_each) as f64;
        measured.push(Submissions {
            name,
            messages,
            travellers_each,
            stopped,
            latency_ms: Latency::of(&took),
            node_cpu_ms_per_traveller,
            errors,
        });
    }
    Ok(measured)
}

/// Formats the results as a table.
pub fn to_text(measured: &[Submissions]) -> String {
    let row = |it: &Submissions| {
        let [p50, p99, max] = [it.latency_ms.p50, it.latency_ms.p99, it.latency_ms.max].map(figure);
        let [messages, each, stopped] = [it.messages, it.travellers_each, it.stopped].map(|count| count.to_string());
        [
            it.name.to_string(),
            messages,
            each,
            stopped,
            p50,
            p99,
            max,
            figure(it.node_cpu_ms_per_traveller),
            it.errors.to_string(),
        ]
    };
    let head = [
        "",
        "messages",
        "travellers each",
        "stopped",
        "p50 ms",
        "p99 ms",
        "max ms",
        "node CPU ms a traveller",
        "errors",
    ];
    table("Manifests, from the message to its answer", head, &measured.iter().map(row).collect::<Vec<_>>())
}
