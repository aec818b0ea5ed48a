//! Reads the reply to one query. States answer in their own words, so only a few forms count as understood.

use xml::Node;

use crate::error::{Error, invalid};
use crate::query::Query;
use crate::rap_sheet::{self, outline};
use crate::sender::{ALL_STATES, is_ori};
use crate::text::{content, descendants, has_phrase, tag, values, words};

/// The longest first, as one starts with another.
const NO_RECORD: [&str; 5] = ["NO RECORD ON FILE", "NO RECORDS FOUND", "NO RECORD FOUND", "NO RECORD", "NOT ON FILE"];
const ALERTS: [&str; 4] = ["STOLEN", "WANTED", "WARRANT", "WARRANTS"];
const TROUBLE: [&str; 5] = ["UNAVAILABLE", "NOT AVAILABLE", "ERROR", "REJECT", "REJECTED"];
/// The most records or criminal histories that are taken from one reply.
const RECORDS_MAX: usize = 10;
/// The elements whose text only describes a vehicle, a licence or their holder.
const DESCRIPTIVE: &str = "IdentificationID IdentificationCategoryText Date Year YearMonth ItemMakeName ItemModelName \
    ItemModelYearDate VehicleMakeCode VehicleModelCode VehicleStyleCode VehicleColorPrimaryCode PersonFullName \
    PersonGivenName PersonMiddleName PersonSurName PersonSexCode PersonEyeColorCode PersonHairColorCode \
    AddressFullText StreetFullText LocationCityName LocationStateName LocationPostalCode OrganizationName";
/// The words from which the names of all other elements of such a record are made. Any other word, as in
/// `SuspensionStatus` or `MissingPerson`, may change what a status or a name means.
const NEUTRAL: &str = "NLETS Response Data Vehicle Conveyance Item Registration Plate Driver License Identification \
    Person Owner Organization Augmentation Name Birth Issue Effective Expiration Date Structured Address Location \
    Street Status Description Text Code";
/// The words that may stand between `NO` or `NOT` and the alert that it denies, as in `NO WANTS OR WARRANTS`.
const FILLERS: &str = "WANT WANTS OR AND AS ACTIVE OUTSTANDING OPEN KNOWN CURRENT CURRENTLY LONGER REPORTED LISTED \
    ARREST FELONY LOCAL STATE NCIC";
const FILLERS_MAX: usize = 4;
/// The attributes that only give structure.
const STRUCTURAL: [&str; 5] = ["id", "ref", "key", "version", "schemaLocation"];

/// What a record is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Category {
    WantedPerson,
    StolenVehicle,
    CriminalHistory,
    /// A registration that is in order.
    Registration,
    /// A driver's licence that is in order.
    Licence,
    /// A reply that a person must read. The answer then has a gap.
    Unread,
}

impl Category {
    pub fn code(self) -> &'static str {
        match self {
            Self::WantedPerson => "wanted-person",
            Self::StolenVehicle => "stolen-vehicle",
            Self::CriminalHistory => "criminal-history",
            Self::Registration => "vehicle-registration",
            Self::Licence => "driver-licence",
            Self::Unread => "reply-not-understood",
        }
    }

    /// Whether it is only shown, and is no reason to refer.
    pub fn is_advisory(self) -> bool {
        matches!(self, Self::Registration | Self::Licence | Self::Unread)
    }
}

/// A record in a reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The position of its subject.
    pub subject: usize,
    pub category: Category,
    /// `NIC` or `NIC:OCA` if the reply gives NCIC's number and the case number. Otherwise it is made from the text.
    pub reference: String,
    /// The ORI of the agency that holds it, or else of the one that replied.
    pub holder: String,
    /// The whole reply, in lines.
    pub text: String,
    pub dangerous: bool,
}

#[derive(Default)]
pub(crate) struct Reading {
    /// Empty only for a no-record answer.
    pub records: Vec<Record>,
    /// Why the reply does not count as checked.
    pub doubt: Option<Error>,
    /// The criminal histories to ask for in full.
    pub state_ids: Vec<String>,
}

pub(crate) fn is_nic(text: &str) -> bool {
    matches!(text.as_bytes(), [b'A'..=b'Z', digits @ ..] if digits.len() == 9 && digits.iter().all(u8::is_ascii_digit))
}

pub(crate) fn nics(data: &Node) -> Vec<String> {
    Vec::from_iter(values(data, "NIC", |name| name.ends_with("NCICIdentification")).into_iter().filter(|it| is_nic(it)))
}

/// Whether the reply is one no-record phrase, with nothing else but fields of this query.
fn is_no_record(data: &Node, echoes: &[Vec<String>]) -> bool {
    let [text] = &data.children[..] else { return false };
    if text.name != "ResponseText" || !text.children.is_empty() || data.line().is_some() {
        return false;
    }
    let (all, known, mut phrases) = (words(&text.text), NO_RECORD.map(words), 0);
    let mut rest = &all[..];
    while !rest.is_empty() {
        let phrase = known.iter().find(|it| rest.starts_with(it));
        let Some(part) = phrase.or_else(|| echoes.iter().find(|it| rest.starts_with(it))) else { return false };
        (rest, phrases) = (&rest[part.len()..], phrases + usize::from(phrase.is_some()));
    }
    phrases == 1
}

/// The words by which the reply reports a theft or a warrant.
fn alerts(data: &Node, all: &[String]) -> Vec<&'static str> {
    // `NO` also stands for "number", as in `PLATE NO 123 STOLEN`.
    let is_denied = |at: usize| {
        let before =
            all[at.saturating_sub(FILLERS_MAX + 1)..at].iter().rfind(|it| !FILLERS.split(' ').any(|word| word == *it));
        before.is_some_and(|it| it == "NO" || it == "NOT")
    };
    let is_named = |node: &Node, alert: &str| {
        let is_set = !matches!(content(node).to_uppercase().as_str(), "" | "FALSE" | "0" | "N" | "NO");
        is_set && node.name.to_uppercase().contains(alert)
    };
    let is_reported = |alert: &&str| {
        all.iter().enumerate().any(|(at, word)| word == alert && !is_denied(at))
            || descendants(data).into_iter().any(|it| is_named(it, alert))
    };
    ALERTS.into_iter().filter(is_reported).collect()
}

fn is_neutral(mut name: &str) -> bool {
    while let Some(rest) = NEUTRAL.split(' ').find_map(|word| name.strip_prefix(word)) {
        name = rest;
    }
    name.is_empty()
}

/// Whether the reply is a record of this very number, with a valid status, and with nothing else but a description.
fn is_in_order(data: &Node, query: &Query, valid: &[String]) -> bool {
    let (all, mut has_status) = (descendants(data), false);
    let is_known = all.iter().all(|node| match node.line() {
        Some(status) if node.name.contains("Status") => {
            has_status = true;
            is_neutral(&node.name) && valid.contains(&status.to_uppercase())
        }
        Some(_) => DESCRIPTIVE.split(' ').any(|it| it == node.name),
        None => !node.children.is_empty() && is_neutral(&node.name),
    });
    let is_asked = |node: &Node| {
        let code = match node.name.as_str() {
            "ConveyanceRegistrationPlateIdentification" => "LIC",
            "VehicleIdentification" => "VIN",
            "DriverLicenseIdentification" => "OLN",
            _ => return false,
        };
        let number = words(&node.value("IdentificationID").unwrap_or_default()).concat();
        query.echoes.contains(&vec![code.into(), number])
    };
    is_known && has_status && all.into_iter().any(is_asked)
}

/// A line for each attribute that could carry a status. Prefixes are not kept, so a namespace is known by its value.
fn unknown_attributes(root: &Node) -> String {
    let is_known = |name: &str, value: &str| {
        let is_uri = ["http://", "https://", "urn:"].iter().any(|it| value.starts_with(it));
        STRUCTURAL.contains(&name) || name == "xmlns" || (is_uri && !name.to_lowercase().contains("status"))
    };
    let all = descendants(root).into_iter().flat_map(|node| &node.attributes);
    let unknown = all.filter(|(name, value)| !is_known(name, value));
    Vec::from_iter(unknown.map(|(name, value)| format!("{name}: {value}\n"))).concat()
}

pub(crate) fn read(query: &Query, root: &Node, valid: &[String]) -> Result<Reading, Error> {
    let (from, data) = query.header.reply(root)?;
    let mut reading = read_data(query, &from, data, &unknown_attributes(root), valid)?;
    if query.header.to == ALL_STATES && !from.starts_with(ALL_STATES) {
        reading.doubt.get_or_insert_with(|| invalid("the reply", "is from one state, but all were asked"));
    }
    Ok(reading)
}

fn read_data(query: &Query, from: &str, data: &Node, attributes: &str, valid: &[String]) -> Result<Reading, Error> {
    if attributes.is_empty() && is_no_record(data, &query.echoes) {
        return Ok(Reading::default());
    }
    let record = |category, text: String| Record {
        subject: query.subject,
        category,
        reference: format!("{}-{}", query.key(), tag(&format!("{from} {text}"))),
        holder: from.into(),
        dangerous: has_phrase(&words(&text), "ARMED AND DANGEROUS"),
        text,
    };
    let all = words(&content(data));
    let has_trouble = TROUBLE.iter().chain(&NO_RECORD).any(|it| has_phrase(&all, it));
    let doubt = |cause| Some(invalid("the reply", cause));
    let unread = || Reading {
        records: vec![record(Category::Unread, format!("{attributes}{}", outline(data)))],
        doubt: doubt("is not understood: read it"),
        state_ids: Vec::new(),
    };
    let sheets = rap_sheet::find(data);
    if matches!(query.key(), "IQ" | "FQ") {
        let mut ids = values(data, "SID", |name| name == "PersonStateFingerprintIdentification");
        ids.retain(|it| matches!(it.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z', _, ..]) && it.len() <= 12);
        if sheets.is_empty() && (ids.is_empty() || has_trouble) {
            return Ok(unread());
        }
        let is_whole = sheets.iter().any(|it| it.all("RapSheetCycle").next().is_some()) || query.key() == "FQ";
        let too_many = (ids.len() > RECORDS_MAX).then(|| invalid("the reply", "names more than ten histories"));
        ids.truncate(if is_whole { 0 } else { RECORDS_MAX });
        let records = vec![record(Category::CriminalHistory, outline(data))];
        return Ok(Reading { records, doubt: too_many, state_ids: ids });
    }
    if !sheets.is_empty() {
        // It is not shown, as it was not asked for with a purpose.
        return Err(invalid("RapSheet", "is no reply to this kind of query"));
    }
    let (numbers, alerts) = (nics(data), alerts(data, &all));
    let count = |code: &str| all.iter().filter(|it| *it == code).count();
    // Beside an error or a no-record phrase, an alert may only name the file that was searched.
    let Some(&alert) = alerts.first().filter(|_| !has_trouble || !numbers.is_empty() || count("MKE") > 0) else {
        let category = match query.key() {
            "RQ" => Category::Registration,
            "DQ" => Category::Licence,
            _ => return Ok(unread()),
        };
        let is_plain = attributes.is_empty() && !has_trouble && !ALERTS.iter().any(|it| has_phrase(&all, it));
        if !is_plain || !is_in_order(data, query, valid) {
            return Ok(unread());
        }
        return Ok(Reading { records: vec![record(category, outline(data))], ..Reading::default() });
    };
    let is_vehicle = alert == "STOLEN" && matches!(query.key(), "RQ" | "IVQ");
    let mut hit = record(if is_vehicle { Category::StolenVehicle } else { Category::WantedPerson }, outline(data));
    // A denial lifts the whole hit, so a reply with several records gets no number by which to confirm it.
    let is_single = count("MKE") <= 1 && count("NIC") <= 1 && (alert != "STOLEN" || alerts.len() == 1);
    let mut holders = values(data, "ORI", |name| name == "OrganizationORIIdentification");
    holders.retain(|it| is_ori(it) && *it != query.header.from);
    if let ([nic], true, 0..=1) = (&numbers[..], is_single, holders.len()) {
        hit.reference = match &values(data, "OCA", |name| name == "ActivityIdentification")[..] {
            [case] if case.len() <= 20 => format!("{nic}:{case}"),
            _ => nic.clone(),
        };
        hit.holder = holders.pop().unwrap_or(hit.holder);
    }
    let is_mixed = has_trouble || query.header.to == ALL_STATES;
    let doubt = doubt("has a hit, and may say more: read it").filter(|_| is_mixed);
    Ok(Reading { records: vec![hit], doubt, state_ids: Vec::new() })
}
