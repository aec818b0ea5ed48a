//! Turns a transaction into an item.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};

use crate::field::*;
use crate::{Error, Item, PHOTOGRAPH, Record, Transaction};

/// The largest photograph that fits an item in Base64.
const PHOTOGRAPH_BYTES_MAX: usize = 512 << 10;
/// The EBTS transactions that delete images. They name a person, but are not that person's record.
const NOT_RECORDS: [&str; 10] = ["BDEL", "BDELR", "CDEL", "CDELR", "CPD", "PDR", "ULD", "ULDR", "UUBD", "UULD"];
const READ_FIELDS: [u32; 13] = [
    2,
    FBI_NUMBER,
    STATE_ID,
    SOCIAL_SECURITY,
    OTHER_NUMBERS,
    NAME,
    ALIASES,
    BIRTH_PLACE,
    CITIZENSHIP,
    BIRTH_DATES,
    SEX,
    REASON,
    NOTE,
];
/// How many skipped fields the remarks name.
const NAMED_MAX: usize = 50;

type Data = Map<String, Value>;

impl Item {
    /// Reads a message for an interface that takes these types. Whatever is not imported is named in the record's remarks.
    pub fn read(message: &[u8], inbound: &[String]) -> Result<Self, Error> {
        let transaction = Transaction::read(message)?;
        let purpose = transaction.header.value(4).unwrap_or_default().to_ascii_uppercase();
        if NOT_RECORDS.contains(&purpose.as_str()) || purpose.starts_with("ERR") {
            return Err(Error::at(1, 4, "is an error report or deletes images; to delete a record, use field 2.703"));
        }
        let mut texts = transaction.records.iter().filter(|it| it.kind == 2);
        let (Some(text), None) = (texts.next(), texts.next()) else {
            return Err(Error::at(1, 3, "must list exactly one type-2 record"));
        };
        let data_type = match (text.value(TYPE), inbound) {
            (Some(named), _) => named.to_ascii_lowercase(),
            (None, [only]) => only.clone(),
            (None, _) => {
                return Err(Error::at(2, TYPE, "is needed, because the interface does not take just one type"));
            }
        };
        if !["lookout", "screening"].contains(&data_type.as_str()) {
            return Err(Error::at(2, TYPE, "must be lookout or screening"));
        }
        let data = match text.value(OPERATION).unwrap_or("upsert").to_ascii_lowercase().as_str() {
            "upsert" => Some(data(&transaction, text, data_type == "lookout")?),
            "delete" => None,
            _ => return Err(Error::at(2, OPERATION, "must be upsert or delete")),
        };
        let (reference, version) = identity(&transaction.header, text, data.is_none())?;
        Ok(Self { data_type, reference, version, data })
    }
}

/// The reference and version. Only a sender that gives both replaces or deletes a record: a later booking under the same
/// FBI number may lack an earlier one's aliases, and the dates of transactions can be equal or wrong.
fn identity(header: &Record<'_>, text: &Record<'_>, is_deletion: bool) -> Result<(String, u64), Error> {
    let version = text.value(VERSION).map(str::parse::<u64>).transpose();
    let version = version.map_err(|_| Error::at(2, VERSION, "must be a whole number"))?;
    match text.value(REFERENCE) {
        Some(reference) => {
            Ok((reference.into(), version.ok_or_else(|| Error::at(2, VERSION, "is needed with 2.701"))?))
        }
        None if is_deletion => Err(Error::at(2, REFERENCE, "is needed to delete a record")),
        None => {
            let control = header.value(9).ok_or_else(|| Error::at(1, 9, "is missing"))?;
            let reference = format!("{}:{control}", header.value(8).unwrap_or_default());
            Ok((reference.replace(' ', "_"), 1))
        }
    }
}

/// Whether a number stands for "unknown", such as `000000000`, `999-99-9999` or `NONE`.
fn is_placeholder(number: &str) -> bool {
    let is_nines = number.chars().filter(|it| it.is_alphanumeric()).all(|it| it == '9');
    is_nines || !number.contains(|it: char| it.is_numeric() && it != '0')
}

/// The same for a field whose real numbers may consist of letters and zeros alone, as a passport's can.
fn is_other_placeholder(number: &str) -> bool {
    let plain = number.replace(|it: char| !it.is_alphanumeric(), "").to_uppercase();
    let is_phrase = number.trim().contains(' ') && !number.contains(char::is_numeric);
    is_phrase
        || ["NONE", "NA", "NIL", "NULL", "TBD", "UNAVAILABLE", "UNK", "UNKNOWN"].contains(&plain.as_str())
        || ['0', '9', 'X'].into_iter().any(|filler| plain.chars().all(|it| it == filler))
}

fn data(transaction: &Transaction<'_>, text: &Record<'_>, is_lookout: bool) -> Result<Data, Error> {
    let mut data = match text.value(DATA) {
        Some(json) => serde_json::from_str(json).map_err(|_| Error::at(2, DATA, "is not a JSON object"))?,
        None => person(text, is_lookout)?,
    };
    let face = face(transaction);
    data.extend(face.map(|it| (PHOTOGRAPH.to_string(), STANDARD.encode(it.image).into())));
    let images = transaction.records.iter().filter(|it| it.kind == 10).count() - usize::from(face.is_some());
    let records = transaction.skipped.iter().chain([(&10, &images)]).filter(|(_, count)| **count > 0);
    let mut skipped = Vec::from_iter(records.map(|(kind, count)| format!("type-{kind} records ({count})")));
    let is_read = |field: &u32| READ_FIELDS.contains(field) || (REFERENCE..=DATA).contains(field);
    let mut fields = text.fields.keys().filter(|it| !is_read(it)).map(|field| format!("2.{field:03}"));
    skipped.extend(fields.by_ref().take(NAMED_MAX));
    skipped.extend(fields.next().map(|_| "more fields".into()));
    if !skipped.is_empty() {
        let before = data.get("remarks").and_then(Value::as_str).unwrap_or_default();
        let remarks = format!("{before} Not imported from the transaction: {}.", skipped.join(", "));
        data.insert("remarks".into(), remarks.trim_start().into());
    }
    Ok(data)
}

/// The first face that the cluster can store, preferring one from the front.
fn face<'a>(transaction: &'a Transaction<'a>) -> Option<&'a Record<'a>> {
    let is = |record: &Record<'_>, field, codes: &[&str]| {
        record.value(field).is_some_and(|value| codes.iter().any(|code| value.eq_ignore_ascii_case(code)))
    };
    let faces = transaction.records.iter().filter(|it| {
        it.kind == 10
            && is(it, 3, &["FACE"])
            && is(it, 11, &["JPEGB", "JP2", "JP2L", "PNG"])
            && (1..=PHOTOGRAPH_BYTES_MAX).contains(&it.image.len())
    });
    faces.min_by_key(|it| it.value(20).is_some() && !is(it, 20, &["F"]))
}

fn person(text: &Record<'_>, is_lookout: bool) -> Result<Data, Error> {
    text.value(NAME).ok_or_else(|| Error::at(2, NAME, "is missing"))?;
    if is_lookout && text.value(SEARCH_RESULT).is_some_and(|it| it.eq_ignore_ascii_case("N")) {
        return Err(Error::at(2, SEARCH_RESULT, "says that a search found no record, so this is no lookout"));
    }
    // Only the first item of a subfield is read, and a lost name or number would let its holder pass.
    for field in [NAME, ALIASES, BIRTH_DATES, OTHER_NUMBERS, FBI_NUMBER, STATE_ID, SOCIAL_SECURITY] {
        let mut further = text.fields.get(&field).into_iter().flatten().flat_map(|items| items.iter().skip(1));
        if further.any(|item| !item.trim().is_empty()) {
            return Err(Error::at(2, field, "has several items in a subfield; separate values with RS, not US"));
        }
    }
    let kinds = ["primary"].into_iter().chain(std::iter::repeat("alias"));
    let names = Vec::from_iter(text.values(NAME).chain(text.values(ALIASES)).zip(kinds).map(name));
    let dates = text.values(BIRTH_DATES).filter(|it| it.bytes().any(|digit| digit != b'0'));
    let birth_dates = dates.map(birth_date).collect::<Result<Vec<_>, _>>()?;
    // The other codes say only what a name or an occupation suggests.
    let sex = match text.value(SEX).unwrap_or_default().to_ascii_uppercase().as_str() {
        "F" => "female",
        "M" => "male",
        "" | "G" | "N" | "U" | "X" | "Y" | "Z" => "",
        _ => return Err(Error::at(2, SEX, "is not a code of EBTS")),
    };
    let mut documents = Vec::new();
    for (field, kind) in NUMBERS {
        let numbers = text.values(field).filter(|it| !is_placeholder(it));
        documents.extend(numbers.map(|number| json!({"kind": kind, "number": number})));
    }
    let mut placeholders = Vec::new();
    for whole in text.values(OTHER_NUMBERS) {
        let (prefix, number) = whole.split_once('-').unwrap_or(("", whole));
        if is_other_placeholder(number) {
            placeholders.push(whole.replace(char::is_control, " "));
            continue;
        }
        let known = PREFIXES.iter().find(|(code, _)| prefix.eq_ignore_ascii_case(code));
        documents.push(json!({"kind": known.map_or("other", |it| it.1), "number": number.trim()}));
    }
    // NCIC's two letters for a country are not those of ISO 3166, so they are shown but not matched.
    let mut remarks = Vec::new();
    for (field, label) in [(BIRTH_PLACE, "Place of birth (NCIC code)"), (CITIZENSHIP, "Citizenship (NCIC code)")] {
        remarks.extend(text.values(field).map(|code| format!("{label}: {code}.")));
    }
    if !placeholders.is_empty() {
        remarks.push(format!("Placeholders in 2.{OTHER_NUMBERS:03}, not matched: {}.", placeholders.join(", ")));
    }
    let mut notes = text.values(NOTE).chain(text.values(REASON)).map(|it| it.replace(char::is_control, " "));
    let mut data = Data::new();
    let mut set = |key: &str, value: Value| drop(data.insert(key.into(), value));
    if is_lookout {
        set("action", "refer".into());
        set("reason", notes.next().unwrap_or_else(|| "Listed by the sender, which gave no reason".into()).into());
        set("sex", sex.into());
        set("birth_dates", birth_dates.into());
    } else {
        set("person", json!({"sex": sex, "birth_dates": birth_dates}));
    }
    set("subject", "person".into());
    set("names", names.into());
    set("documents", documents.into());
    set("remarks", Vec::from_iter(notes.chain(remarks)).join(" ").into());
    Ok(data)
}

/// EBTS writes the family name, a comma and the given names.
fn name((text, kind): (&str, &str)) -> Value {
    let words = |text: &str| Vec::from_iter(text.split([',', ' ']).filter(|it| !it.is_empty())).join(" ");
    match text.split_once(',').map(|(family, given)| (words(family), words(given))) {
        Some((family, given)) if !family.is_empty() && !given.is_empty() => {
            json!({"kind": kind, "full": format!("{given} {family}"), "family": family, "given": given})
        }
        _ => json!({"kind": kind, "full": words(text)}),
    }
}

/// Zeros stand for an unknown month or day.
fn birth_date(text: &str) -> Result<String, Error> {
    if text.len() != 8 || !text.bytes().all(|it| it.is_ascii_digit()) {
        return Err(Error::at(2, BIRTH_DATES, "must be YYYYMMDD"));
    }
    Ok(match (&text[..4], &text[4..6], &text[6..]) {
        (year, "00", _) => year.into(),
        (year, month, "00") => format!("{year}-{month}"),
        (year, month, day) => format!("{year}-{month}-{day}"),
    })
}
