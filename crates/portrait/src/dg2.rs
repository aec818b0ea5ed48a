//! Data group 2 (ICAO Doc 9303, part 10): biometric templates around ISO 19794-5 or ISO 39794-5 records.

use crate::bytes::Bytes;
use crate::{Error, at_most};

/// The maximum size of a data group.
pub const DG2_BYTES_MAX: usize = 256 * 1_024;
/// The maximum number of images in a data group.
pub const FACES_MAX: usize = 9;

const DG2: u64 = 0x75;
const TEMPLATE_GROUP: u64 = 0x7F61;
const TEMPLATE: u64 = 0x7F60;
const PRIMITIVE_BLOCK: u64 = 0x5F2E;
const CONSTRUCTED_BLOCK: u64 = 0x7F2E;

/// The face images of a data group, in its order and as they are encoded. There is at least one.
pub fn faces(dg2: &[u8]) -> Result<Vec<&[u8]>, Error> {
    if dg2.len() > DG2_BYTES_MAX {
        return Err(Error::TooLarge(DG2_BYTES_MAX));
    }
    // Readers may pad the file, so what follows the data group is ignored.
    let (DG2, content) = element(&mut Bytes(dg2))? else {
        return Err(Error::Damaged("it does not begin with the tag of data group 2"));
    };
    let mut images = Vec::new();
    for template in tagged(descend(content, &[TEMPLATE_GROUP])?, TEMPLATE)? {
        for record in tagged(template, PRIMITIVE_BLOCK)? {
            images.extend(iso_19794(record)?);
        }
        for block in tagged(template, CONSTRUCTED_BLOCK)? {
            images.extend(iso_39794(block)?);
        }
    }
    at_most("faces", images.len() as u64, FACES_MAX as u64)?;
    if images.is_empty() { Err(Error::Damaged("it holds no face")) } else { Ok(images) }
}

/// The 2005 edition, which is the one that passports use.
fn iso_19794(record: &[u8]) -> Result<Vec<&[u8]>, Error> {
    let mut record = Bytes(record);
    if record.take(8)? != b"FAC\x00010\x00" {
        return Err(Error::Unsupported("a record other than ISO 19794-5:2005"));
    }
    let (_record_length, count) = (record.number(4)?, record.number(2)?);
    at_most("faces", count, FACES_MAX as u64)?;
    let mut images = Vec::new();
    for _ in 0..count {
        let length = record.number(4)?;
        let mut face = Bytes(record.rest_of(length, 4)?);
        let feature_points = face.number(2)?;
        // The description of the face, its feature points, and the description of the image. The image's own header
        // is trusted for its format and size instead.
        face.take(14 + 8 * feature_points + 12)?;
        images.push(face.0);
    }
    Ok(images)
}

fn iso_39794(block: &[u8]) -> Result<Vec<&[u8]>, Error> {
    // The standardised data, its FaceImageDataBlock, and that one's representationBlocks.
    let representations = tagged(descend(block, &[0xA1, 0x65, 0xA1])?, 0x30)?;
    // imageRepresentation, base, imageRepresentation2DBlock, representationData2D.
    representations.into_iter().map(|it| descend(it, &[0xA1, 0xA0, 0xA0, 0x80])).collect()
}

/// The content at the end of a path of tags.
fn descend<'a>(content: &'a [u8], path: &[u64]) -> Result<&'a [u8], Error> {
    path.iter().try_fold(content, |content, tag| {
        tagged(content, *tag)?.first().copied().ok_or(Error::Damaged("a required element is missing"))
    })
}

/// The contents of the elements that have a tag.
fn tagged(content: &[u8], wanted: u64) -> Result<Vec<&[u8]>, Error> {
    let (mut content, mut found) = (Bytes(content), Vec::new());
    while !content.is_empty() {
        let (tag, value) = element(&mut content)?;
        found.extend((tag == wanted).then_some(value));
    }
    Ok(found)
}

/// One BER element of definite length: its tag and content.
fn element<'a>(bytes: &mut Bytes<'a>) -> Result<(u64, &'a [u8]), Error> {
    let mut tag = bytes.number(1)?;
    let mut continues = tag & 0x1F == 0x1F;
    while continues {
        if tag > 0xFF_FFFF {
            return Err(Error::Damaged("a tag is too long"));
        }
        tag = tag << 8 | bytes.number(1)?;
        continues = tag & 0x80 != 0;
    }
    let length = match bytes.number(1)? {
        short @ ..=0x7F => short,
        long @ 0x81..=0x84 => bytes.number(long - 0x80)?,
        _ => return Err(Error::Damaged("a length is indefinite or too long")),
    };
    Ok((tag, bytes.take(length)?))
}
