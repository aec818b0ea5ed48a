//! Manifests, boarding results and the quarantine as text.

use batch::answer::Hit;
use cli_base::text::{optional, wrapped};
use client::v1;
use serde::Serialize;

use super::cases::{joined, labelled, page, when};
use super::columns;

/// The headings of [`identity`].
pub const IDENTITY: [&str; 4] = ["name", "born", "nationality", "documents"];
const LEFT_OUT: &str = "documents and findings may be left out";

pub fn identity(traveller: &v1::ManifestTraveller) -> [String; 4] {
    let numbers: Vec<&str> = traveller.documents.iter().map(|document| document.number.as_str()).collect();
    let name = joined(&[&traveller.surname, &traveller.given_names]);
    [name, traveller.birth_date.clone(), traveller.nationality.clone(), joined(&numbers)]
}

fn journey(journey: Option<&v1::Journey>) -> String {
    let v1::Journey { number, origin, destination, departure, .. } = journey.cloned().unwrap_or_default();
    let text = format!("{number} {} {} {departure}", labelled("from", &origin), labelled("to", &destination));
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Formats a boarding result. Every result except `board` is in capitals, so that it stands out.
fn result(code: &str) -> String {
    if code == "board" { code.into() } else { code.replace('-', " ").to_uppercase() }
}

fn findings(passenger: &v1::PassengerRecord) -> String {
    passenger.findings.iter().map(|finding| finding.reason.as_str()).collect::<Vec<_>>().join("; ")
}

fn result_row(it: &v1::BoardingResult) -> Vec<String> {
    let (name, reference) = (joined(&[&it.surname, &it.given_names]), joined(&[&it.locator, &it.reference]));
    vec![result(&it.result), name, reference, it.problems.join("; ")]
}

pub fn submitted(answer: &v1::SubmitManifestResponse) -> String {
    submitted_as("", answer)
}

/// Like [`submitted`], for a message whose action is known.
pub fn submitted_as(action: &str, answer: &v1::SubmitManifestResponse) -> String {
    // After a warning, the cancellation may have matched nothing.
    let change = match (action, answer.warnings.is_empty()) {
        ("cancel-journey", true) => "cancelled the journey",
        ("cancel", true) => "cancelled travellers of",
        ("cancel-journey" | "cancel", false) => "stored the cancellation for",
        _ => "stored as",
    };
    let mut text = String::new();
    for receipt in &answer.receipts {
        let outcome = if receipt.changed { change } else { "no change to" };
        text += &format!("{}: {outcome} {}\n", journey(receipt.journey.as_ref()), receipt.flight);
        text += &page(
            &["result", "name", "reference", "problems"],
            receipt.results.iter().map(result_row).collect(),
            "",
            "",
        );
    }
    text.extend(answer.warnings.iter().map(|warning| wrapped(0, &format!("warning: {warning}"))));
    if text.is_empty() && answer.quarantined.is_empty() {
        text.push_str("Received; nothing to store or answer.\n");
    }
    text
}

/// A warning that records groups are unavailable, if any are.
fn missing(groups: &[String], effect: &str) -> String {
    if groups.is_empty() {
        return String::new();
    }
    wrapped(0, &format!("warning: {} could not be read; {effect}", groups.join(", ")))
}

pub fn updates(answer: &v1::BoardingUpdatesResponse) -> String {
    let rows = answer.updates.iter().map(|update| {
        [journey(update.journey.as_ref())].into_iter().chain(update.result.iter().flat_map(result_row)).collect()
    });
    page(&["journey", "result", "name", "reference", "problems"], rows.collect(), "", "No updates.\n")
        + &missing(&answer.missing_groups, "the updates of some flights are delayed")
        + when(answer.more, "There are more. Acknowledge these, then ask again.")
}

fn flight_table(flights: &[v1::FlightRecord], next_page_token: &str) -> String {
    let rows = flights.iter().map(|flight| {
        let v1::FlightCounts { travellers, do_not_board, review, unchecked, booked, .. } =
            flight.counts.unwrap_or_default();
        let state = joined(&[&flight.state, when(flight.parts_missing, "PARTS MISSING")]);
        let counts = [travellers, do_not_board, review, unchecked, booked].map(|count| count.to_string());
        [&[journey(flight.journey.as_ref()), state][..], &counts, std::slice::from_ref(&flight.id)].concat()
    });
    let header = ["journey", "state", "travellers", "do not board", "review", "unchecked", "booked", "id"];
    page(&header, rows.collect(), next_page_token, "No flights.")
}

pub fn flights(answer: &v1::ListFlightsResponse) -> String {
    flight_table(&answer.flights, &answer.next_page_token)
}

pub fn flight(answer: &v1::GetFlightResponse) -> String {
    let rows = answer.passengers.iter().map(|passenger| {
        let traveller = passenger.traveller.clone().unwrap_or_default();
        let status = joined(&[&traveller.status, when(traveller.role != "passenger", &traveller.role)]);
        [&[result(&passenger.result)][..], &identity(&traveller), &[status, passenger.id.clone()]].concat()
    });
    let header = [&["result"][..], &IDENTITY, &["status", "id"]].concat();
    flight_table(answer.flight.as_slice(), "")
        + "\n"
        + &page(&header, rows.collect(), &answer.next_page_token, "No travellers.")
        + &missing(&answer.missing_groups, LEFT_OUT)
}

pub fn hits(answer: &v1::FlightHitsResponse) -> String {
    let rows = answer.passengers.iter().map(|it| {
        let mut names = Vec::new();
        for [name, ..] in it.traveller.iter().chain(&it.other_identities).map(identity) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        vec![
            result(&it.result),
            names.join("; also "),
            journey(it.journey.as_ref()),
            it.id.clone(),
            it.version.to_string(),
            findings(it),
        ]
    });
    let header = ["result", "name", "journey", "id", "version", "findings"];
    page(&header, rows.collect(), &answer.next_page_token, "No hits await a decision.")
}

pub fn passenger(answer: &v1::GetPassengerResponse) -> String {
    let record = answer.passenger.clone().unwrap_or_default();
    let traveller = record.traveller.clone().unwrap_or_default();
    let mut facts = vec![
        (
            "result",
            joined(&[&result(&record.result), when(record.update_pending, "not yet acknowledged by the carrier")]),
        ),
        ("findings", findings(&record)),
    ];
    facts.extend(IDENTITY.into_iter().zip(identity(&traveller)));
    facts.extend(
        record.other_identities.iter().map(|it| ("also sent as", joined(&identity(it).each_ref().map(String::as_str)))),
    );
    facts.extend([
        ("other names", traveller.other_names.join("; ")),
        ("journey", journey(record.journey.as_ref())),
        ("status", joined(&[&traveller.status, &traveller.role, &labelled("seat", &traveller.seat)])),
        ("reference", joined(&[&traveller.locator, &traveller.reference])),
        ("address", traveller.address),
    ]);
    facts.extend((record.version > 0).then(|| ("version", record.version.to_string())));
    facts.extend(traveller.problems.into_iter().map(|problem| ("problem", problem)));
    facts.extend(
        record.decision.map(|it| ("decision", format!("{} by {} at {}: {}", it.result, it.by, it.at, it.reason))),
    );
    facts.extend(answer.history.iter().map(|change| ("history", format!("{} {}", change.at, change.result))));
    let stated = facts.into_iter().filter(|(_, value)| !value.is_empty());
    let mut text = columns(&[], stated.map(|(label, value)| vec![label.to_string(), value])) + "\n";
    let hits: Vec<Hit> = answer.hits.iter().cloned().map(Hit::from).collect();
    super::primary::write_hits("", &hits, false, &mut text);
    text + &missing(&answer.missing_groups, LEFT_OUT)
}

pub fn quality(answer: &v1::CarrierQualityResponse) -> String {
    let rows = answer.carriers.iter().map(|it| {
        let counts = it.counts.unwrap_or_default();
        let flight_counts =
            [it.flights, it.closed, it.parts_missing, it.quarantined, counts.travellers, counts.complete];
        let gaps = [counts.without_birth_date, counts.without_document, counts.without_nationality];
        [it.sender.clone(), it.carrier.clone()]
            .into_iter()
            .chain(flight_counts.iter().chain(&gaps).map(u32::to_string))
            .collect()
    });
    let header = [
        "sender",
        "carrier",
        "flights",
        "closed",
        "parts missing",
        "quarantined",
        "travellers",
        "complete",
        "no birth date",
        "no document",
        "no nationality",
    ];
    page(&header, rows.collect(), "", "No manifests in this period.\n")
        + when(answer.more, "Only the newest flights were counted; choose a shorter period.")
}

fn quarantine_table(messages: &[v1::QuarantinedMessage], next_page_token: &str) -> String {
    let rows = messages.iter().cloned().map(|it| vec![it.id, it.received_at, it.sender, it.size.to_string(), it.error]);
    page(&["id", "received", "sender", "bytes", "cause"], rows.collect(), next_page_token, "The quarantine is empty.")
}

pub fn quarantine(answer: &v1::ListQuarantineResponse) -> String {
    quarantine_table(&answer.messages, &answer.next_page_token)
}

pub fn quarantined(answer: &v1::GetQuarantinedResponse) -> String {
    let content = String::from_utf8_lossy(&answer.edifact).replace("\r\n", "\n");
    quarantine_table(answer.message.as_slice(), "") + "\n" + &content
}

/// A manifest entry on one line, for a timeline or a crossing.
pub fn entry(passenger: &v1::PassengerRecord) -> String {
    let traveller = passenger.traveller.clone().unwrap_or_default();
    joined(&[&journey(passenger.journey.as_ref()), &traveller.status, &labelled("seat", &traveller.seat)])
}

/// The manifest entry of a crossing. Its JSON is the API's.
#[derive(Debug)]
pub struct CarrierData(pub v1::PassengerRecord);

impl Serialize for CarrierData {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let value = crate::messages::to_json(&self.0).map_err(<S::Error as serde::ser::Error>::custom)?;
        value.serialize(serializer)
    }
}

/// Whether a traveller at a lane is on a carrier's manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Match {
    state: String,
    passenger: Option<String>,
    flight: Option<String>,
    number: Option<String>,
    status: Option<String>,
    result: Option<String>,
}

impl From<v1::ManifestMatch> for Match {
    fn from(it: v1::ManifestMatch) -> Self {
        let [passenger, flight, number, status, result] =
            [it.passenger, it.flight, it.number, it.status, it.result].map(optional);
        Self { state: it.state, passenger, flight, number, status, result }
    }
}

impl Match {
    pub fn to_line(&self) -> String {
        let [number, status, code] =
            [&self.number, &self.status, &self.result].map(|it| it.as_deref().unwrap_or_default());
        let state = match self.state.as_str() {
            "listed" => format!("On the manifest of {number}"),
            "other-journey" => format!("ON ANOTHER MANIFEST: {number}"),
            "not-listed" => joined(&["NOT ON A MANIFEST", &labelled(&format!("{status} for"), number)]),
            _ => "Manifests could not be checked".to_string(),
        };
        joined(&[&state, &labelled("boarding result:", &result(code))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cancellation_says_that_it_cancelled_unless_it_may_have_matched_nothing() {
        let text = |changed, warnings| {
            let receipts = vec![v1::ManifestReceipt { changed, ..Default::default() }];
            submitted_as("cancel-journey", &v1::SubmitManifestResponse { receipts, warnings, ..Default::default() })
        };
        assert!(text(true, Vec::new()).contains("cancelled the journey"));
        assert!(text(true, vec!["journey: matches none".into()]).contains("stored the cancellation"));
        assert!(text(false, Vec::new()).contains("no change"));
    }
}
