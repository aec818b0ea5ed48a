//! Turns an item into a transaction.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use imagesize::ImageType;
use serde_json::Value;

use crate::field::*;
use crate::{Error, Heading, Item, PHOTOGRAPH, Record, Transaction};

/// The type of transaction. EBTS has none for sharing a record without fingerprints.
const PURPOSE: &str = "SUBJ";

impl Item {
    /// Writes a message. The same item and heading always give the same bytes.
    pub fn write(&self, heading: Heading<'_>) -> Result<Vec<u8>, Error> {
        let time: String = heading.at.chars().filter(char::is_ascii_digit).take(14).collect();
        if time.len() != 14 {
            return Err(Error::new("at", "must be a time in RFC 3339"));
        }
        let (day, mut header, mut text) = (&time[..8], Record::new(1), Record::new(2));
        let Heading { sender, recipient, control_number, .. } = heading;
        for (field, value) in [(2, "0500"), (4, PURPOSE), (5, day), (7, recipient), (8, sender), (9, control_number)] {
            header.add(field, value);
        }
        // The resolutions of fingerprints, of which there are none.
        header.add(11, "00.00");
        header.add(12, "00.00");
        header.add(14, &format!("{time}Z"));
        header.fields.insert(15, vec![vec!["3".into(), "UTF-8".into()]]);
        text.add(2, "00");
        text.add(REFERENCE, &self.reference);
        text.add(VERSION, &self.version.to_string());
        text.add(OPERATION, if self.data.is_some() { "upsert" } else { "delete" });
        text.add(TYPE, &self.data_type);
        let mut image = Vec::new();
        if let Some(mut data) = self.data.clone() {
            // An empty photograph stays in the data, where it says that there is none.
            if let Some(encoded) = data.get(PHOTOGRAPH).and_then(Value::as_str).filter(|it| !it.is_empty()) {
                image = STANDARD.decode(encoded).map_err(|_| Error::new(PHOTOGRAPH, "is not Base64"))?;
                data.remove(PHOTOGRAPH);
            }
            let data = Value::Object(data);
            describe(&mut text, &data);
            text.add(DATA, &data.to_string());
        }
        let mut records = vec![text];
        if !image.is_empty() {
            records.push(face(&image, sender, day)?);
        }
        Ok(Transaction { header, records, ..Transaction::default() }.write())
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Adds what EBTS has fields for.
fn describe(record: &mut Record<'_>, data: &Value) {
    let mut names = Vec::from_iter(list(&data["names"]));
    names.sort_by_key(|name| name["kind"] != "primary");
    for (at, name) in names.into_iter().enumerate() {
        let written = match (text(&name["family"]), text(&name["given"])) {
            ("", _) | (_, "") => text(&name["full"]).into(),
            (family, given) => format!("{family},{given}"),
        };
        record.add(if at == 0 { NAME } else { ALIASES }, &written);
    }
    let person = data.get("person").unwrap_or(data);
    for date in list(&person["birth_dates"]) {
        // Approximate dates and ranges have no form here.
        if text(date).bytes().all(|it| it.is_ascii_digit() || it == b'-') {
            record.add(BIRTH_DATES, &format!("{:0<8}", text(date).replace('-', "")));
        }
    }
    match text(&person["sex"]) {
        "female" => record.add(SEX, "F"),
        "male" => record.add(SEX, "M"),
        _ => {}
    }
    for document in list(&data["documents"]).iter().filter(|it| !text(&it["number"]).is_empty()) {
        let (kind, number) = (text(&document["kind"]), text(&document["number"]));
        if let Some((field, _)) = NUMBERS.iter().find(|it| it.1 == kind && it.0 != SOCIAL_SECURITY) {
            record.add(*field, number);
        } else if let Some((prefix, _)) = PREFIXES.iter().find(|it| it.1 == kind) {
            record.add(OTHER_NUMBERS, &format!("{prefix}-{number}"));
        }
    }
    record.add(NOTE, text(&data["reason"]));
}

fn face<'a>(image: &'a [u8], sender: &str, day: &str) -> Result<Record<'a>, Error> {
    let (compression, size) = match (imagesize::image_type(image), imagesize::blob_size(image)) {
        (Ok(ImageType::Jpeg), Ok(size)) => ("JPEGB", size),
        (Ok(ImageType::Png), Ok(size)) => ("PNG", size),
        _ => return Err(Error::new(PHOTOGRAPH, "is neither JPEG nor PNG")),
    };
    let mut record = Record { image, ..Record::new(10) };
    // Fields 10.002 to 10.013. The pixels are square, and their scale, colour space and quality are unknown.
    let (width, height) = (size.width.to_string(), size.height.to_string());
    let values = ["01", "FACE", sender, day, &width, &height, "0", "1", "1", compression, "UNK", "0"];
    (2..).zip(values).for_each(|(field, value)| record.add(field, value));
    Ok(record)
}
