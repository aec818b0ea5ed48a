//! The traditional encoding: tagged records with four separators, and binary records that start with their length.

use std::collections::BTreeMap;

use crate::Error;

/// The size limit of a transaction.
pub const BYTES_MAX: usize = 32 << 20;
/// The standard's limit on the records of a transaction.
const RECORDS_MAX: usize = 1_000;
/// The limit on the text of a record that is read.
const TEXT_BYTES_MAX: usize = 256 << 10;

/// End a record, a field, a subfield and an item.
const FS: u8 = 0x1c;
const GS: u8 = 0x1d;
const RS: char = '\x1e';
const US: char = '\x1f';

const LENGTH: u32 = 1;
const CONTENTS: u32 = 3;
const IMAGE: u32 = 999;

/// A record of type 1, 2 or 10, without its length.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Record<'a> {
    pub kind: u8,
    /// By field number, the subfields and their items.
    pub fields: BTreeMap<u32, Vec<Vec<String>>>,
    /// Field 10.999.
    pub image: &'a [u8],
}

/// The records of one message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Transaction<'a> {
    /// The type-1 record, without its list of contents.
    pub header: Record<'a>,
    /// The records of types 2 and 10.
    pub records: Vec<Record<'a>>,
    /// By type, how many other records were skipped.
    pub skipped: BTreeMap<u8, usize>,
}

impl<'a> Record<'a> {
    pub fn new(kind: u8) -> Self {
        Self { kind, ..Self::default() }
    }

    /// The first item of each subfield, unless it is blank.
    pub fn values(&self, field: u32) -> impl Iterator<Item = &str> {
        let items = self.fields.get(&field).into_iter().flatten().filter_map(|items| items.first());
        items.map(|item| item.trim()).filter(|item| !item.is_empty())
    }

    /// The first of [`Self::values`].
    pub fn value(&self, field: u32) -> Option<&str> {
        self.values(field).next()
    }

    /// Adds a subfield of one item, unless that is empty.
    pub fn add(&mut self, field: u32, value: &str) {
        if !value.is_empty() {
            self.fields.entry(field).or_default().push(vec![value.into()]);
        }
    }

    /// `bytes` is a whole record without its final separator.
    fn read(kind: u8, mut bytes: &'a [u8]) -> Result<Self, Error> {
        let (mut record, mut text_bytes, mut last) = (Self::new(kind), 0, LENGTH);
        while !bytes.is_empty() {
            let (field, rest) = tag(kind, bytes).ok_or_else(|| Error::at(kind, last, "no tag follows this field"))?;
            if (kind, field) == (10, IMAGE) {
                record.image = rest;
                break;
            }
            let end = rest.iter().position(|byte| *byte == GS).unwrap_or(rest.len());
            text_bytes += bytes.len() - rest.len() + end;
            if text_bytes > TEXT_BYTES_MAX {
                return Err(Error::at(kind, field, "the record has more than 256 KiB of text"));
            }
            if field != LENGTH {
                let text = text(&rest[..end]).ok_or_else(|| Error::at(kind, field, "is not UTF-8 or Latin-1"))?;
                let subfields = text.split(RS).map(|it| it.split(US).map(String::from).collect());
                // Some senders repeat a field instead of using subfields.
                record.fields.entry(field).or_default().extend(subfields);
            }
            (bytes, last) = (rest.get(end + 1..).unwrap_or_default(), field);
        }
        Ok(record)
    }

    fn write(&self, message: &mut Vec<u8>) {
        let (kind, mut body) = (self.kind, Vec::new());
        for (field, subfields) in &self.fields {
            let items = |items: &Vec<String>| {
                Vec::from_iter(items.iter().map(|it| it.replace(char::is_control, " "))).join(&US.to_string())
            };
            body.push(GS);
            body.extend(format!("{kind}.{field:03}:").bytes());
            body.extend(Vec::from_iter(subfields.iter().map(items)).join(&RS.to_string()).bytes());
        }
        if !self.image.is_empty() {
            body.push(GS);
            body.extend(format!("{kind}.{IMAGE}:").bytes());
            body.extend(self.image);
        }
        // The length counts its own digits.
        let tag = format!("{kind}.{LENGTH:03}:");
        let (others, mut digits) = (tag.len() + body.len() + 1, 1);
        while (others + digits).to_string().len() > digits {
            digits += 1;
        }
        message.extend(format!("{tag}{}", others + digits).bytes().chain(body).chain([FS]));
    }
}

/// None if the text is in UTF-16 or switches its character set, which would garble a name.
fn text(bytes: &[u8]) -> Option<String> {
    let latin_1 = |_| bytes.iter().copied().map(char::from).collect();
    let is_other = bytes.iter().any(|byte| [0, 2, 3].contains(byte));
    (!is_other).then(|| str::from_utf8(bytes).map_or_else(latin_1, String::from))
}

/// The number before a separator, and what follows that separator.
fn number<'a>(bytes: &'a [u8], separators: &[u8]) -> Option<(u32, &'a [u8])> {
    let end = bytes.iter().take(10).position(|byte| !byte.is_ascii_digit())?;
    let number = str::from_utf8(&bytes[..end]).ok()?.parse().ok()?;
    separators.contains(&bytes[end]).then(|| (number, &bytes[end + 1..]))
}

/// The field number of a tag such as `2.018:`, and what follows it.
fn tag(kind: u8, bytes: &[u8]) -> Option<(u32, &[u8])> {
    let (_, rest) = number(bytes, b".").filter(|(found, _)| *found == u32::from(kind))?;
    number(rest, b":")
}

/// Takes the next record off the message. A tagged record loses its final separator.
fn take<'a>(rest: &mut &'a [u8], kind: u8, position: usize) -> Result<&'a [u8], Error> {
    let wrong = |cause| Error::new(format!("record {position} (type {kind})"), cause);
    let is_binary = (3..=8).contains(&kind);
    let length = match is_binary {
        true => rest.first_chunk().map(|length| u32::from_be_bytes(*length)).filter(|length| *length > 4),
        false => tag(kind, rest).filter(|it| it.0 == LENGTH).and_then(|it| number(it.1, &[GS, FS])).map(|it| it.0),
    };
    let length = length.ok_or_else(|| wrong("does not start with its length"))?;
    let (record, after) = rest.split_at_checked(length as usize).ok_or_else(|| wrong("is cut short"))?;
    *rest = after;
    if is_binary { Ok(record) } else { record.strip_suffix(&[FS]).ok_or_else(|| wrong("does not end at its length")) }
}

impl<'a> Transaction<'a> {
    /// Reads a whole message. Images are borrowed, not copied.
    pub fn read(message: &'a [u8]) -> Result<Self, Error> {
        if message.len() > BYTES_MAX {
            return Err(Error::new("transaction", "is larger than 32 MiB"));
        }
        let mut rest = message.strip_prefix("\u{feff}".as_bytes()).unwrap_or(message);
        let mut header = Record::read(1, take(&mut rest, 1, 1)?)?;
        let contents = header.fields.remove(&CONTENTS).ok_or_else(|| Error::at(1, CONTENTS, "is missing"))?;
        let count = contents.first().and_then(|first| first.get(1)?.trim().parse::<usize>().ok());
        if count != Some(contents.len() - 1) || contents.len() > RECORDS_MAX {
            return Err(Error::at(1, CONTENTS, "must count the records that it lists, at most 999"));
        }
        let mut transaction = Self { header, ..Self::default() };
        for (at, listed) in contents.iter().enumerate().skip(1) {
            let kind = listed.first().and_then(|kind| kind.trim().parse().ok()).filter(|kind| (2..=99).contains(kind));
            let kind = kind.ok_or_else(|| Error::at(1, CONTENTS, "lists a record type outside 2 to 99"))?;
            let bytes = take(&mut rest, kind, at + 1)?;
            match kind {
                2 | 10 => transaction.records.push(Record::read(kind, bytes)?),
                _ => *transaction.skipped.entry(kind).or_default() += 1,
            }
        }
        if !rest.trim_ascii().is_empty() {
            return Err(Error::at(1, CONTENTS, "more data follows the last record that it lists"));
        }
        Ok(transaction)
    }

    /// Writes the message in UTF-8. Control characters in values become spaces.
    pub fn write(&self) -> Vec<u8> {
        let (mut header, mut message) = (self.header.clone(), Vec::new());
        let listed = |it: &Record<'_>| vec![it.kind.to_string(), it.value(2).unwrap_or("00").into()];
        let first = vec!["1".into(), self.records.len().to_string()];
        header.fields.insert(CONTENTS, [first].into_iter().chain(self.records.iter().map(listed)).collect());
        [&header].into_iter().chain(&self.records).for_each(|record| record.write(&mut message));
        message
    }
}
