//! Lookouts as FollowTheMoney entities, and `GET /entities/{id}`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use axum::extract::Path;
use axum::http::StatusCode;
use client::Client;
use client::v1::{Document, GetEntityRequest, Lookout, LookoutRecord, Name};
use model::identity::{country, wallet};
use model::records::addresses;
use model::records::lookout::DocumentState;
use serde_json::{Value, json};

use super::catalog::{DEFAULT, dataset_of};
use super::source;
use super::system::System;
use crate::gateway::problem::{Answer, Problem, json};

const REPORTED: &str = "reported-document-";

/// Two-letter country codes by alpha-3 code. In reverse order, so that `gb` replaces its variant `uk`.
static ALPHA_2: LazyLock<BTreeMap<&str, String>> = LazyLock::new(|| {
    let pairs = ('a'..='z').flat_map(|first| ('a'..='z').map(move |second| format!("{first}{second}")));
    pairs.rev().filter_map(|pair| Some((country::code_of(&pair)?, pair))).collect()
});

pub async fn serve(system: System, Path(id): Path<String>) -> Answer {
    if let Some(state) = id.strip_prefix(REPORTED).and_then(DocumentState::from_code) {
        return Ok(json(&reported_document(state.code())));
    }
    match by_any_id(&system.client, &id).await {
        Ok(record) => Ok(json(&of(&record, content(&record)?, system.wants_source_ids))),
        Err(problem) if problem.status == StatusCode::NOT_FOUND => {
            Err(Problem::new(StatusCode::NOT_FOUND, "no-record-available", "there is no such entity that you may see"))
        }
        Err(problem) => Err(problem),
    }
}

/// Reads a lookout by its Portcullis id, or by the id that its source list gives it.
pub async fn by_any_id(client: &Client, id: &str) -> Result<LookoutRecord, Problem> {
    Ok(client.get_entity(GetEntityRequest { id: id.into() }).await?)
}

pub fn content(record: &LookoutRecord) -> Result<&Lookout, Problem> {
    record.lookout.as_ref().ok_or_else(|| Problem::internal("a lookout has no content"))
}

/// A placeholder entity for a document that its issuer has reported, for example as stolen. Such a report is not a
/// lookout, but an empty list of results would read as clear.
pub fn reported_document(state: &str) -> Value {
    let caption = format!("Document reported {state} by its issuer");
    json!({
        "id": format!("{REPORTED}{state}"), "caption": caption, "schema": "Identification",
        "properties": { "summary": [caption] }, "datasets": [DEFAULT], "referents": [], "target": true,
    })
}

fn is_wallet(document: &Document) -> bool {
    document.kind == "other" && wallet::is_address(&document.number)
}

/// Whether a lookout stands for wallets whose holder is not known.
fn is_wallet_alone(lookout: &Lookout) -> bool {
    lookout.names.is_empty() && !lookout.documents.is_empty() && lookout.documents.iter().all(is_wallet)
}

pub fn schema_of(lookout: &Lookout) -> &'static str {
    match lookout.subject.as_str() {
        "person" => "Person",
        "business" if is_wallet_alone(lookout) => "CryptoWallet",
        "business" => "Organization",
        "vessel" => "Vessel",
        "aircraft" => "Airplane",
        "vehicle" => "Vehicle",
        _ => "Asset",
    }
}

pub fn of(record: &LookoutRecord, lookout: &Lookout, with_source_id: bool) -> Value {
    let mut properties = Properties { schema: schema_of(lookout), values: BTreeMap::new() };
    properties.add("notes", &format!("Action: {}", lookout.action));
    properties.add("notes", &addresses::other_remarks(&lookout.remarks));
    addresses::in_remarks(&lookout.remarks).for_each(|address| properties.add("address", address));
    properties.add("summary", &lookout.reason);
    lookout.programs.iter().for_each(|program| properties.add("program", program));
    source::topics(record, lookout).into_iter().for_each(|topic| properties.add("topics", topic));
    lookout.names.iter().for_each(|name| properties.name(name));
    properties.details(lookout);
    properties.numbers(lookout);
    let Properties { schema, values } = properties;
    let captions = ["name", "alias", "registrationNumber", "imoNumber", "passportNumber", "idNumber", "publicKey"];
    let caption = captions.iter().find_map(|name| values.get(name)?.first()).map_or(schema, String::as_str);
    // yente writes UTC to the second, without a zone.
    let [created, updated] = [&record.created_at, &record.updated_at].map(|at| at.get(.."YYYY-MM-DDThh:mm:ss".len()));
    let (id, referents) = match source::unique_id(record, lookout).filter(|_| with_source_id) {
        Some(id) => (id, Vec::from_iter(source::referents(record, lookout).chain([record.id.as_str()]))),
        None => (record.id.clone(), Vec::from_iter(source::referents(record, lookout))),
    };
    let mut entity = json!({
        "id": id, "caption": caption, "schema": schema, "properties": null,
        "datasets": [dataset_of(&record.source)], "referents": referents, "target": true,
        "first_seen": created, "last_seen": updated, "last_change": updated,
        "portcullis": {
            "id": record.id, "action": lookout.action, "source_ref": record.source_ref, "version": record.version, "owner": record.owner,
            "level": record.level, "stage": record.life.as_ref().map_or("approved", |life| &life.stage),
        },
    });
    // `json!` would copy the values.
    entity["properties"] = Value::from_iter(values);
    entity
}

/// An entity's properties. A value for which its schema has no property is added to `notes`.
struct Properties {
    schema: &'static str,
    values: BTreeMap<&'static str, Vec<String>>,
}

impl Properties {
    fn add(&mut self, property: &'static str, value: &str) {
        if !value.is_empty() && !self.values.get(property).is_some_and(|values| values.iter().any(|it| it == value)) {
            self.values.entry(property).or_default().push(value.into());
        }
    }

    fn add_if(&mut self, fits: bool, property: &'static str, value: &str) {
        if fits { self.add(property, value) } else { self.add("notes", &format!("{property}: {value}")) }
    }

    fn name(&mut self, name: &Name) {
        let property = match name.kind.as_str() {
            "alias" => "alias",
            "weak-alias" => "weakAlias",
            "former" => "previousName",
            _ => "name",
        };
        let joined = format!("{} {}", name.given, name.family);
        self.add(property, if name.full.is_empty() { joined.trim() } else { &name.full });
        self.add(property, &name.original);
        if self.schema == "Person" {
            self.add("firstName", &name.given);
            self.add("lastName", &name.family);
        }
    }

    fn details(&mut self, lookout: &Lookout) {
        let is_person = self.schema == "Person";
        if ["female", "male"].contains(&lookout.sex.as_str()) {
            self.add_if(is_person, "gender", &lookout.sex);
        }
        for date in &lookout.birth_dates {
            // FollowTheMoney has no ranges or approximate dates.
            self.add_if(is_person && !date.contains([' ', '/']), "birthDate", date);
        }
        lookout.birth_places.iter().for_each(|place| self.add_if(is_person, "birthPlace", place));
        for country in &lookout.countries {
            let property = match (self.schema, country.role.as_str()) {
                ("Person", "nationality") => "nationality",
                ("Person", "citizenship") => "citizenship",
                ("Person", "birth") => "birthCountry",
                ("Vessel", "flag") => "flag",
                _ => "country",
            };
            let code = ALPHA_2.get(country.code.as_str());
            self.add_if(code.is_some(), property, code.unwrap_or(&country.code));
        }
    }

    fn numbers(&mut self, lookout: &Lookout) {
        let is_party = ["Person", "Organization"].contains(&self.schema);
        let is_vehicle = ["Vehicle", "Vessel", "Airplane"].contains(&self.schema);
        for document in &lookout.documents {
            let property = match (self.schema, document.kind.as_str()) {
                _ if is_wallet(document) => "publicKey",
                ("Person", "passport") => "passportNumber",
                ("Person", "social-security") => "socialSecurityNumber",
                (_, "tax-id") => "taxNumber",
                (_, "company-registration") => "registrationNumber",
                (_, "duns") => "dunsCode",
                (_, "lei") => "leiCode",
                _ => "idNumber",
            };
            let fits = if is_wallet(document) { self.schema == "CryptoWallet" } else { is_party };
            self.add_if(fits, property, &document.number);
            if !document.state.is_empty() {
                self.add("notes", &format!("Document {} is reported {}", document.number, document.state));
            }
        }
        for plate in &lookout.plates {
            self.add_if(is_vehicle, if is_vehicle { "registrationNumber" } else { "plate" }, &plate.number);
        }
        for registration in &lookout.registrations {
            let (fits, property) = match (self.schema, registration.kind.as_str()) {
                ("Vessel" | "Organization", "imo") => (true, "imoNumber"),
                ("Vessel", "mmsi") => (true, "mmsi"),
                ("Vessel", "call-sign") => (true, "callSign"),
                ("Airplane", "serial-number") => (true, "serialNumber"),
                _ => (is_vehicle, "registrationNumber"),
            };
            self.add_if(fits, property, &registration.number);
        }
    }
}
