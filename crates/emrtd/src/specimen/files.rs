//! The data groups and the security object of a specimen's chip.

use super::der::{id, number, octets, sequence, tagged};
use crate::crypto::hash::sha256;
use crate::{lds, oid, zone};

pub(crate) fn dg1(zone: &str) -> Vec<u8> {
    tagged(lds::DG1, &tagged(lds::ZONE, zone::compact(zone).collect::<String>().as_bytes()))
}

/// One face in an ISO/IEC 19794-5 record that leaves its size and features unspecified.
pub(crate) fn dg2(image: &[u8]) -> Vec<u8> {
    const FULL_FRONTAL: u8 = 1;
    let jpeg_2000 = u8::from(!image.starts_with(&[0xff, 0xd8]));
    let length = |header: usize| ((header + image.len()) as u32).to_be_bytes();
    let general = [&b"FAC\0"[..], b"010\0", &length(46), &[0, 1]].concat();
    let record = [&general[..], &length(32), &[0; 16], &[FULL_FRONTAL, jpeg_2000], &[0; 10], image].concat();
    let header = [tagged(0x80, &[1, 1]), tagged(0x81, &[2]), tagged(0x87, &[1, 1]), tagged(0x88, &[0, 8])].concat();
    let template = tagged(0x7f60, &[tagged(0xa1, &header), tagged(0x5f2e, &record)].concat());
    tagged(0x75, &tagged(0x7f61, &[number(1), template].concat()))
}

pub(crate) fn security_object(dg1: &[u8], dg2: &[u8]) -> Vec<u8> {
    let entry = |group, bytes| sequence(&[number(group), octets(&sha256(bytes))]);
    sequence(&[number(0), sequence(&[id(oid::SHA256)]), sequence(&[entry(1, dg1), entry(2, dg2)])])
}
