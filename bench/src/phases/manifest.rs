//! `manifest`: PAXLST messages and eNOAD notices are stored, screened against the list and answered, one at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use arrivals::Acknowledgement;
use client::{Client, v1};
use generator::{Config, Population, Traveller};
use model::records::lookout::Action;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::clients::client_at;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::{figure, measuring, note, table};

/// For each load: its name, the number of messages, travellers per message, messages per flight, and the pause between
/// messages in milliseconds.
const LOADS: [(&str, usize, usize, usize, u64); 3] =
    [("whole flight", 10, 400, 1, 2_000), ("interactive", 400, 1, 400, 20), (VESSEL, 3, 6_000, 1, 15_000)];
/// The load that is sent in eNOAD. Its time includes reading the notice and writing the acknowledgement.
const VESSEL: &str = "notice of arrival";
/// One person in this many on a vessel belongs to the crew. It must not divide `LISTED_EVERY`, or all listed people are crew.
const CREW_EVERY: usize = 3;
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
    /// The number of listed travellers whose lookout should give one of these results.
    should_stop: usize,
    /// How many of those got another result, or none. A variation of a name can be missed, so these are not errors.
    not_stopped: usize,
    latency_ms: Latency,
    /// Summed over all nodes, including their idle work and the second screening in the pauses.
    node_cpu_ms_per_traveller: f64,
    /// Travellers without a result, or whose screening was not complete; and one more if `should_stop` counts
    /// somebody and none of them was stopped.
    pub errors: u64,
}

/// A traveller as a carrier states them.
struct Person<'a> {
    traveller: &'a Traveller,
    /// `YYYY-MM-DD`.
    born: String,
    should_stop: bool,
}

/// The travellers from whom the messages are filled.
pub struct People<'a> {
    listed: Vec<Person<'a>>,
    others: Vec<Person<'a>>,
}

impl<'a> People<'a> {
    /// Looks up the travellers' lookouts in the list that `config` and `population` generate.
    pub fn new(config: &Config, population: &Population, travellers: &'a [Traveller]) -> Self {
        let wanted = BTreeSet::from_iter(travellers.iter().filter_map(|it| it.truth.expected.as_deref()));
        let lookouts: BTreeMap<_, _> = (0..config.people)
            .map(|index| population.subject(config.seed, index))
            .filter(|it| wanted.contains(it.reference.as_str()))
            .map(|it| (it.reference, it.lookout))
            .collect();
        let stated = travellers.iter().map(|traveller| {
            let lookout = traveller.truth.expected.as_ref().and_then(|reference| lookouts.get(reference));
            let on_list = lookout.and_then(|it| it.birth_dates.first()).map(|date| date.from.to_string());
            let born = whole_date(traveller.dob.as_deref(), on_list.as_deref());
            Person { traveller, born, should_stop: lookout.is_some_and(|it| it.action != Action::InformationOnly) }
        });
        let (listed, others) = stated.partition(|it| it.traveller.truth.expected.is_some());
        Self { listed, others }
    }

    /// The person with this number in the run. None if there are no travellers of that kind.
    fn get(&self, number: usize) -> Option<&Person<'a>> {
        if number.is_multiple_of(LISTED_EVERY) {
            self.listed.get((number / LISTED_EVERY).checked_rem(self.listed.len())?)
        } else {
            self.others.get(number.checked_rem(self.others.len())?)
        }
    }
}

/// Completes a birth date within the stated year or month. The lookout's month and day are used if it has them, because
/// any others would contradict it. A traveller has no date only if their lookout has none.
fn whole_date(stated: Option<&str>, on_list: Option<&str>) -> String {
    let stated = stated.unwrap_or("1980-01-01");
    let date = on_list.filter(|it| it.starts_with(stated)).unwrap_or(stated);
    match date.len() {
        4 => format!("{date}-07-15"),
        7 => format!("{date}-15"),
        _ => date.to_string(),
    }
}

fn is_stopped(result: &v1::BoardingResult) -> bool {
    ["review", "do-not-board"].contains(&result.result.as_str())
}

/// How many of the people with these numbers were not stopped. A PAXLST has the number as the reference, and a notice
/// as the locator.
fn missed(numbers: &[usize], answer: &v1::SubmitManifestResponse) -> usize {
    let results = answer.receipts.iter().flat_map(|receipt| &receipt.results).filter(|it| is_stopped(it));
    let stopped: BTreeSet<usize> =
        results.filter_map(|it| it.reference.parse::<usize>().or_else(|_| it.locator.parse()).ok()).collect();
    numbers.iter().filter(|number| !stopped.contains(*number)).count()
}

fn stops_nobody(should_stop: usize, not_stopped: usize) -> bool {
    should_stop > 0 && not_stopped == should_stop
}

fn segments(number: usize, Person { traveller, born, .. }: &Person<'_>) -> String {
    let plain = |text: &str| text.replace(['\'', '+', ':', '?'], " ");
    let born = born.replace('-', "");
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

fn person(number: usize, Person { traveller, born, .. }: &Person<'_>) -> String {
    let plain = |text: &str| text.replace(['<', '&'], " ");
    let name = plain(&traveller.name);
    let (first, last) = name.trim().rsplit_once(' ').unwrap_or(("FNU", name.as_str()));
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

/// Measures every load, or only that of the vessel, on a cluster that has the list.
pub async fn measure(
    cluster: &Cluster,
    people: &People<'_>,
    is_vessel_only: bool,
) -> Result<Vec<Submissions>, BenchError> {
    let client = client_at(cluster, cluster.endpoints(), "supervisor", "vetting")?;
    client.boarding_updates(v1::BoardingUpdatesRequest::default()).await?;
    let (mut measured, mut flight, mut numbers) = (Vec::new(), 0, 0_usize..);
    for (name, messages, travellers_each, per_flight, pause) in LOADS {
        if is_vessel_only && name != VESSEL {
            // The vessels carry the same people as in a run of all loads.
            numbers.start += messages * travellers_each;
            continue;
        }
        let _window = measuring(&format!("manifest {name}"));
        let (mut took, mut stopped, mut errors) = (latencies()?, 0, 0);
        let (mut should_stop, mut not_stopped) = (0, 0);
        let before = cluster.cpu_seconds()?;
        for message in 0..messages {
            flight += usize::from(message % per_flight == 0);
            let drawn = numbers.by_ref().take(travellers_each);
            let aboard = Vec::from_iter(drawn.filter_map(|number| people.get(number).map(|it| (number, it))));
            let to_stop = Vec::from_iter(aboard.iter().filter(|(_, it)| it.should_stop).map(|(number, _)| *number));
            let next = aboard.into_iter();
            let bytes = if name == VESSEL {
                enoad(flight, next.map(|(number, it)| person(number, it)).collect())
            } else {
                paxlst(flight, &String::from_iter(next.map(|(number, it)| segments(number, it))))
            };
            let begun = Instant::now();
            let answer = submit(&client, bytes, name == VESSEL).await?;
            took.saturating_record(begun.elapsed().as_micros() as u64);
            let results = answer.receipts.iter().flat_map(|receipt| &receipt.results);
            stopped += results.clone().filter(|it| is_stopped(it)).count();
            should_stop += to_stop.len();
            not_stopped += missed(&to_stop, &answer);
            let screened =
                results.filter(|it| !it.problems.iter().any(|problem| problem.starts_with("screening"))).count();
            errors += travellers_each.abs_diff(screened) as u64;
            sleep(Duration::from_millis(pause)).await;
        }
        let node_cpu_ms_per_traveller = (cluster.cpu_seconds()? - before) * 1e3 / (messages * travellers_each) as f64;
        if stops_nobody(should_stop, not_stopped) {
            note(format!("{name}: none of the {should_stop} travellers who should be stopped was stopped"));
            errors += 1;
        }
        measured.push(Submissions {
            name,
            messages,
            travellers_each,
            stopped,
            should_stop,
            not_stopped,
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
            it.should_stop.to_string(),
            it.not_stopped.to_string(),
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
        "should stop",
        "not stopped",
        "p50 ms",
        "p99 ms",
        "max ms",
        "node CPU ms a traveller",
        "errors",
    ];
    table("Manifests, from the message to its answer", head, &measured.iter().map(row).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partial_birth_date_is_completed_and_agrees_with_the_lookout() {
        for (stated, on_list, whole) in [
            ("1970", Some("1970-03-12"), "1970-03-12"),
            ("1970", Some("1970-03"), "1970-03-15"),
            ("1970", Some("1970"), "1970-07-15"),
            ("1970-02", None, "1970-02-15"),
            ("1970-03-12", Some("1970"), "1970-03-12"),
        ] {
            assert_eq!(whole_date(Some(stated), on_list), whole);
        }
    }

    #[test]
    fn listed_people_are_crew_and_passengers_and_most_should_be_stopped() {
        let (config, population) = (Config { seed: 1, people: 2_000 }, Population::default());
        let travellers = population.travellers(&config);
        let people = People::new(&config, &population, &travellers);
        let is_crew = |number| person(number, people.get(number).expect("a person")).starts_with("<CREW>");
        assert!(is_crew(0) && !is_crew(LISTED_EVERY));
        let should_stop = people.listed.iter().filter(|it| it.should_stop).count();
        assert!((people.listed.len() / 2..people.listed.len()).contains(&should_stop));
        assert!(!people.others.iter().any(|it| it.should_stop));
    }

    #[test]
    fn misses_are_counted_and_only_stopping_nobody_fails() {
        let result = |reference: &str, locator: &str, result: &str| v1::BoardingResult {
            reference: reference.into(),
            locator: locator.into(),
            result: result.into(),
            ..Default::default()
        };
        let results = vec![
            result("0", "", "review"),
            result("", "20", "do-not-board"),
            result("40", "", "board"),
            result("41", "", "review"),
        ];
        let receipts = vec![v1::ManifestReceipt { results, ..Default::default() }];
        let answer = v1::SubmitManifestResponse { receipts, ..Default::default() };
        assert_eq!(missed(&[0, 20, 40, 60], &answer), 2);
        assert!(stops_nobody(4, 4) && !stops_nobody(4, 3) && !stops_nobody(0, 0));
    }
}
