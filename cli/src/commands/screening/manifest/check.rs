//! `manifest check`: shows what a cluster would read from a file, without screening it.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::output::note;
use client::v1;
use edifact::{Manifest, ReadError, Transmission};
use lists::TableOptions;
use serde::Serialize;
use serde_json::{Value, json};

use super::list::{self, List};
use crate::context::Globals;
use crate::view::columns;
use crate::view::manifest::{IDENTITY, identity};

const HELP: &str = r#"Nobody is screened. A traveller who is unchecked or has missing data would not be cleared to board.
The exit code is 1 if all or part of the file cannot be read; faulty travellers and warnings do not change it.
JSON: {"type","travellers":[{"surname","given_names","birth_date","documents":[],"unchecked","problems":[],"missing":[],
...}],"warnings":[],"unreadable":[],"messages":[]}. The type is TABLE, eNOAD, eAPIS, Cancellation,
or that of the first EDIFACT message: PAXLST or PNRGOV."#;

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// PAXLST, PNRGOV, eNOAD, eAPIS, or a table in CSV or xlsx; `-` for the standard input.
    file: PathBuf,
    #[command(flatten)]
    table: TableOptions,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Report {
    #[serde(rename = "type")]
    kind: &'static str,
    travellers: Vec<Value>,
    /// Includes the travellers' problems and the unreadable parts.
    warnings: Vec<String>,
    unreadable: Vec<String>,
    messages: Vec<Value>,
    /// What a traveller's position counts.
    #[serde(skip)]
    unit: &'static str,
    #[serde(skip)]
    headings: Vec<String>,
    #[serde(skip)]
    rows: Vec<Vec<String>>,
}

pub fn run(globals: &Globals, args: &Args) -> Result<(), CliError> {
    let name = args.file.display().to_string();
    let report = Report::read(&name, &super::read_file(&args.file)?, &args.table)?;
    globals.output.show(&report, Report::to_text)?;
    report.unreadable.first().map_or(Ok(()), |cause| Err(CliError::Failed(format!("{name}: {cause}"))))
}

impl Report {
    pub(super) fn read(name: &str, bytes: &[u8], options: &TableOptions) -> Result<Self, CliError> {
        if let Some(notice) = super::read_notice(name, bytes)? {
            return Self::of_notice(notice);
        }
        match edifact::read(bytes) {
            Ok(transmission) => Self::of_messages(transmission),
            Err(error @ ReadError::NoMessage) => match list::read(bytes, options) {
                Ok(list) => Self::of_list(list),
                Err(other) => Err(CliError::Failed(format!("{name}: {error}\nRead as a table: {other}"))),
            },
            Err(error) => Err(CliError::Failed(format!("{name}: {error}"))),
        }
    }

    fn of_list(list: List) -> Result<Self, CliError> {
        note(&list.columns);
        let mut report = Self { kind: "TABLE", unit: "row", warnings: list.warnings, ..Self::default() };
        for (row, traveller) in &list.travellers {
            report.add(traveller, *row, true)?;
        }
        Ok(report)
    }

    fn of_notice(notice: arrivals::Notice) -> Result<Self, CliError> {
        let (kind, warnings) = (notice.kind.name(), notice.warnings.clone());
        let mut report = Self { kind, unit: "person", warnings, ..Self::default() };
        let mut manifest = notice.into_manifest();
        let travellers = std::mem::take(&mut manifest.travellers);
        for (traveller, position) in travellers.iter().zip(1..) {
            report.add(traveller, position, manifest.action == "list")?;
        }
        if let Some(v1::Journey { number, origin, destination, departure, .. }) = &manifest.journey {
            let action = &manifest.action;
            report.headings.push(format!("{kind} ({action}): {number} from {origin} to {destination}, {departure}"));
        }
        let mut message = crate::messages::to_json(&manifest)?;
        message["travellers"] = json!(travellers.len());
        report.messages.push(message);
        Ok(report)
    }

    fn of_messages(Transmission { manifests, unreadable }: Transmission) -> Result<Self, CliError> {
        let kind = manifests.first().map_or("", |manifest| manifest.message_type.as_str());
        let mut report = Self { kind, unit: "segment", unreadable: texts(&unreadable), ..Self::default() };
        for mut manifest in manifests {
            let travellers = std::mem::take(&mut manifest.travellers);
            let mut message = json!(manifest);
            (message["travellers"], message["warnings"]) = (json!(travellers.len()), json!(texts(&manifest.warnings)));
            report.messages.push(message);
            report.headings.push(heading(&manifest));
            report.warnings.extend(texts(&manifest.warnings));
            for traveller in travellers {
                let position = u64::from(traveller.segment);
                report.add(&as_sent(traveller), position, !manifest.action.allows_bare_references())?;
            }
        }
        let unlisted: Vec<String> =
            report.unreadable.iter().filter(|it| !report.warnings.contains(it)).cloned().collect();
        report.warnings.extend(unlisted);
        Ok(report)
    }

    fn add(&mut self, traveller: &v1::ManifestTraveller, position: u64, needs_data: bool) -> Result<(), CliError> {
        let unit = self.unit;
        let required = [
            ("surname", traveller.surname.is_empty()),
            ("birth_date", traveller.birth_date.is_empty()),
            ("document", traveller.documents.iter().all(|document| matches!(document.kind.as_str(), "V" | "visa"))),
        ];
        let missing: Vec<&str> =
            required.iter().filter(|(_, absent)| *absent && needs_data).map(|(field, _)| *field).collect();
        let unchecked = !traveller.problems.is_empty();
        let unknown_country =
            !traveller.nationality.is_empty() && model::identity::country::code_of(&traveller.nationality).is_none();
        if unknown_country {
            self.warnings
                .push(format!("{unit} {position}: nationality: is not a known country; use an ISO 3166-1 code"));
        }
        let state = match (unchecked, missing.is_empty()) {
            (true, _) => "UNCHECKED".to_string(),
            (false, false) => format!("no {}", missing.join(", no ").replace('_', " ")),
            (false, true) if unknown_country => "unknown nationality".to_string(),
            (false, true) => "complete".to_string(),
        };
        self.rows.push([&[position.to_string()][..], &identity(traveller), &[state]].concat());
        self.warnings.extend(traveller.problems.iter().cloned());
        let mut value = crate::messages::to_json(traveller)?;
        (value[unit], value["unchecked"], value["missing"]) = (json!(position), json!(unchecked), json!(missing));
        value["surname"] = json!(traveller.surname);
        self.travellers.push(value);
        Ok(())
    }

    fn to_text(&self) -> String {
        let header = [&[self.unit][..], &IDENTITY, &["data"]].concat();
        let mut lines = self.headings.clone();
        lines.push(columns(&header, self.rows.clone()));
        lines.extend(self.warnings.iter().map(|warning| format!("warning: {warning}")));
        lines.push(format!("Travellers read: {}. Nobody was screened.", self.travellers.len()));
        lines.join("\n")
    }
}

fn texts(problems: &[edifact::Problem]) -> Vec<String> {
    problems.iter().map(ToString::to_string).collect()
}

fn text(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

fn code(value: impl Serialize) -> String {
    text(json!(value).as_str())
}

fn heading(manifest: &Manifest) -> String {
    let flight = manifest.border_leg().map(|edifact::Leg { carrier, number, from, to, departure, .. }| {
        format!(": {carrier}{number} from {from} to {to}, {}", text(*departure))
    });
    format!("{} ({}, {}){}", manifest.message_type.as_str(), code(manifest.list), code(manifest.action), text(flight))
}

/// The traveller under the API's field names, with the carrier's own codes.
fn as_sent(traveller: edifact::Traveller) -> v1::ManifestTraveller {
    let document = |edifact::Document { kind, number, issuer, expiry }| v1::ManifestDocument {
        kind,
        number,
        country: issuer,
        expires: text(expiry),
    };
    let address = traveller.address.into_iter().flat_map(|it| [it.street, it.city, it.region, it.postcode, it.country]);
    v1::ManifestTraveller {
        surname: traveller.surname,
        given_names: traveller.given,
        other_names: traveller.other_names.iter().map(|name| format!("{} {}", name.given, name.surname)).collect(),
        birth_date: text(traveller.birth),
        sex: traveller.sex,
        nationality: traveller.nationality,
        documents: traveller.documents.into_iter().map(document).collect(),
        role: code(traveller.role),
        locator: traveller.locator,
        reference: traveller.reference,
        seat: traveller.seat,
        residence: traveller.residence,
        embarkation: traveller.embarkation,
        debarkation: traveller.destination,
        address: address.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", "),
        verified: traveller.verified == Some(true),
        problems: texts(&traveller.problems),
        ..Default::default()
    }
}
