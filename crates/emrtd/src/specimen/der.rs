//! Writes the DER that specimens need.

use crate::ber::{
    BIT_STRING, BOOLEAN, GENERALIZED_TIME, INTEGER, OCTET_STRING, OID, SEQUENCE, SET, UTC_TIME, unsigned,
};
use crate::{oid, time};

pub(crate) fn tagged(tag: u32, body: &[u8]) -> Vec<u8> {
    let mut bytes = unsigned(&tag.to_be_bytes()).to_vec();
    match body.len() {
        short @ ..0x80 => bytes.push(short as u8),
        long => {
            let digits = long.to_be_bytes();
            bytes.push(0x80 | unsigned(&digits).len() as u8);
            bytes.extend(unsigned(&digits));
        }
    }
    bytes.extend(body);
    bytes
}

pub(crate) fn sequence(parts: &[Vec<u8>]) -> Vec<u8> {
    tagged(SEQUENCE, &parts.concat())
}

pub(crate) fn id(oid: &[u8]) -> Vec<u8> {
    tagged(OID, oid)
}

pub(crate) fn octets(bytes: &[u8]) -> Vec<u8> {
    tagged(OCTET_STRING, bytes)
}

pub(crate) fn bits(bytes: &[u8]) -> Vec<u8> {
    tagged(BIT_STRING, &[&[0], bytes].concat())
}

pub(crate) fn big(number: &[u8]) -> Vec<u8> {
    let digits = unsigned(number);
    let sign: &[u8] = if digits.first().is_none_or(|first| *first >= 0x80) { &[0] } else { &[] };
    tagged(INTEGER, &[sign, digits].concat())
}

pub(crate) fn number(value: u64) -> Vec<u8> {
    big(&value.to_be_bytes())
}

pub(crate) fn date(at: i64) -> Vec<u8> {
    let at = time::civil(at);
    let rest = format!("{:02}{:02}{:02}{:02}{:02}Z", at.month(), at.day(), at.hour(), at.minute(), at.second());
    match at.year() {
        year @ 1950..2050 => tagged(UTC_TIME, format!("{:02}{rest}", year % 100).as_bytes()),
        year => tagged(GENERALIZED_TIME, format!("{year:04}{rest}").as_bytes()),
    }
}

pub(crate) fn name(country: &str, common_name: &str) -> Vec<u8> {
    let part = |oid, tag, text: &str| tagged(SET, &sequence(&[id(oid), tagged(tag, text.as_bytes())]));
    sequence(&[
        part(oid::COUNTRY, 0x13, country),
        part(oid::ORGANISATION, 0x0c, "Specimen"),
        part(oid::COMMON_NAME, 0x0c, common_name),
    ])
}

pub(crate) fn extension(oid: &[u8], critical: bool, value: &[u8]) -> Vec<u8> {
    sequence(&[id(oid), if critical { tagged(BOOLEAN, &[0xff]) } else { Vec::new() }, octets(value)])
}
