//! The documented fields of subject records and crossings that are loaded in bulk, in csv and ndjson. Codes and dates
//! are checked by the cluster, which has the tables.

use client::{convert, v1};
use model::base::error::Warning;
use model::base::ids::check_code;
use model::records::lookout::Lookout;

use super::fields::{COLUMNS, Fields, Listed, one};
use super::{Column, Content, Entry, Fault, schemas};

/// Every column of crossings. `ref`, `at`, `port`, `lane`, `disposition` and one of `mrz`, `name` and `document` must
/// hold something.
pub const OF_CROSSINGS: [Column; 19] = [
    one("ref", "the other system's reference: 1 to 64 printable ASCII characters without blanks"),
    one("at", "when it took place: RFC 3339, or a day"),
    one("port", "the code of the port"),
    one("lane", "the code of the lane"),
    one("direction", "inbound (default) or outbound"),
    one("mode", "land (default), air or sea"),
    one("mrz", "the machine readable zone; supplies fields missing from other columns"),
    one("name", "the traveller's name, given name first"),
    one("birth_date", "the traveller's date of birth"),
    one("nationality", "an ISO 3166-1 code or the name of a country"),
    one("document", "the number of the document presented"),
    one("document_kind", "passport, visa, residence-permit, enhanced-licence, tribal-card, trusted-traveller or other"),
    one("document_country", "who issued it"),
    one("plate", "STATE:NUMBER, or the number alone"),
    one("conveyance", "flight number or vessel"),
    one("disposition", "a code of the table dispositions"),
    one("class_of_admission", "a code of the table classes-of-admission"),
    one("referral", "a code of the table referrals"),
    one("comment", "what the officer noted"),
];

fn entry<C>(reference: &str, content: C) -> Result<Entry<C>, Fault> {
    check_code("ref", reference).map_err(|error| Fault::new("ref", error.reason))?;
    Ok(Entry { reference: reference.to_string(), content })
}

/// The columns of a lookout list, without those that make a record a lookout.
impl Listed for v1::Subject {
    const COLUMNS: &'static [Column] = &COLUMNS;
    const FIELDS: &'static [table::Field] = schemas::SUBJECTS;
    const IDENTITY: &'static [&'static str] = Lookout::IDENTITY;

    fn merge(row: &table::Row, fields: &mut Fields) -> Result<(), Fault> {
        <Lookout as Listed>::merge(row, fields)
    }

    fn entry(reference: &str, fields: &Fields) -> Result<Entry<Self>, Fault> {
        if let Some(column) = ["action", "reason"].into_iter().find(|column| fields.first(column).is_some()) {
            let reason = "applies only to lookouts, not subject records; use `portcullis import`";
            return Err(Fault::new(column, reason).of(reference));
        }
        let read = fields.lookout().map_err(|fault| fault.of(reference))?;
        let v1::Lookout {
            subject, names, sex, birth_dates, countries, documents, plates, registrations, remarks, ..
        } = convert::lookout_to(&read);
        let person = Some(v1::PersonDetails { sex, birth_dates, ..Default::default() });
        let person = person.filter(|person| *person != v1::PersonDetails::default());
        entry(
            reference,
            Self { subject, names, countries, documents, plates, registrations, person, remarks, ..Self::default() },
        )
    }
}

impl Content for v1::Subject {
    type Sent = v1::LoadEntry;

    fn looks_wrong(&self) -> Vec<Warning> {
        Vec::new()
    }

    fn sent(row: u64, entry: Entry<Self>) -> v1::LoadEntry {
        v1::LoadEntry { row, source_ref: entry.reference, subject: Some(entry.content), crossing: None }
    }
}

impl Listed for v1::PastCrossing {
    const COLUMNS: &'static [Column] = &OF_CROSSINGS;
    const FIELDS: &'static [table::Field] = schemas::CROSSINGS;
    const IDENTITY: &'static [&'static str] = &["at", "port", "lane", "mrz", "name", "birth_date", "document"];

    fn merge(row: &table::Row, _fields: &mut Fields) -> Result<(), Fault> {
        match row.values("name").len() {
            0 | 1 => Ok(()),
            _ => Err(Fault::new(
                "name",
                "differs from its parts in other columns; leave either out with --ignore-column",
            )),
        }
    }

    fn entry(reference: &str, fields: &Fields) -> Result<Entry<Self>, Fault> {
        let text = |column: &str| fields.first(column).unwrap_or_default().to_string();
        let traveller = v1::Traveller {
            mrz: text("mrz"),
            name: text("name"),
            birth_date: text("birth_date"),
            nationality: text("nationality"),
            document: text("document"),
            document_kind: text("document_kind"),
            document_country: text("document_country"),
            ..Default::default()
        };
        let decided = Some(v1::Disposition {
            traveller: Some(traveller),
            disposition: text("disposition"),
            class_of_admission: text("class_of_admission"),
            referral: text("referral"),
            comment: text("comment"),
            ..Default::default()
        });
        let [at, port, lane, direction, mode, plate, conveyance] =
            ["at", "port", "lane", "direction", "mode", "plate", "conveyance"].map(text);
        entry(reference, Self { at, port, lane, direction, mode, plate, conveyance, decided })
    }
}

impl Content for v1::PastCrossing {
    type Sent = v1::LoadEntry;

    fn looks_wrong(&self) -> Vec<Warning> {
        Vec::new()
    }

    fn sent(row: u64, entry: Entry<Self>) -> v1::LoadEntry {
        v1::LoadEntry { row, source_ref: entry.reference, subject: None, crossing: Some(entry.content) }
    }
}
