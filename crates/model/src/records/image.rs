//! An image attached to a record: a face, a document page or a vehicle (F19.5). Its metadata is a small record beside
//! the parent record. Its bytes are a separate row, written once and never read by lists or search (decision 51).

use imagesize::ImageType;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::RecordId;
use crate::base::limits::{IMAGE_BYTES_MAX, IMAGE_PIXELS_MAX, NAME_CHARS_MAX};
use crate::base::text::text;
use crate::crypto::sealed::Sealed;
use crate::records::record::{Dataset, RecordKind};

crate::coded! {
    /// An image format. Neither format can contain executable content.
    pub enum MediaType {
        1 "image/jpeg" => Jpeg,
        2 "image/png" => Png,
    }
}

/// The metadata of an image. Its header records who attached it and when.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Image {
    /// The record that it belongs to.
    pub record: RecordId,
    pub caption: String,
    pub media_type: MediaType,
    pub width: u32,
    pub height: u32,
    pub bytes: u32,
    pub sha256: [u8; 32],
}

impl Stored for Image {
    const TAG: u16 = 165;
    const VERSION: u8 = 1;
}

/// The bytes of an image, as they are stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredImage {
    pub dataset: Dataset,
    pub id: RecordId,
    pub sealed: Sealed,
}

impl Stored for StoredImage {
    const TAG: u16 = 166;
    const VERSION: u8 = 1;
}

/// Whether records of a kind have images.
pub fn may_have_images(kind: RecordKind) -> bool {
    kind.spec().has_images
}

impl Image {
    /// Reads the metadata from the image's own header, without trusting the caller or decoding pixels. Errors name
    /// `caption` or `content`.
    pub fn of(record: RecordId, caption: &str, content: &[u8]) -> Result<Self, Invalid> {
        text("caption", caption, NAME_CHARS_MAX, true)?;
        let wrong = |reason: String| Invalid::new("content", reason);
        if content.len() > IMAGE_BYTES_MAX {
            return Err(wrong(format!("has more than {} KiB: make the image smaller", IMAGE_BYTES_MAX / 1_024)));
        }
        let media_type = match imagesize::image_type(content) {
            Ok(ImageType::Jpeg) => MediaType::Jpeg,
            Ok(ImageType::Png) if content.starts_with(PNG_PREFIX) => MediaType::Png,
            _ => return Err(wrong("is neither JPEG nor PNG: convert it to one of them".into())),
        };
        let size =
            imagesize::blob_size(content).map_err(|_| wrong(format!("is a damaged or truncated {media_type}")))?;
        let (width, height) = (size.width as u32, size.height as u32);
        // A small file can decompress to more pixels than the viewer has memory for.
        if !(1..=IMAGE_PIXELS_MAX).contains(&(u64::from(width) * u64::from(height))) {
            return Err(wrong(format!("has {width} by {height} pixels, 1 to {IMAGE_PIXELS_MAX} are allowed")));
        }
        let (bytes, sha256) = (content.len() as u32, Sha256::digest(content).into());
        Ok(Self { record, caption: caption.trim().to_string(), media_type, width, height, bytes, sha256 })
    }
}

/// The signature and first chunk of every PNG (ISO/IEC 15948, 5.2 and 5.6). The library checks only four of these
/// bytes.
const PNG_PREFIX: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A JFIF segment and a frame of 640 by 480.
    const JPEG: &[u8] =
        b"\xff\xd8\xff\xe0\0\x10JFIF\0\x01\x01\0\0\x01\0\x01\0\0\xff\xc0\0\x0b\x08\x01\xe0\x02\x80\x01\x01\x11\0";

    fn png(width: u32, height: u32) -> Vec<u8> {
        [PNG_PREFIX, &width.to_be_bytes(), &height.to_be_bytes(), &[8, 0, 0, 0, 0]].concat()
    }

    fn read(content: &[u8]) -> Result<Image, Invalid> {
        Image::of(RecordId([1; 16]), "face", content)
    }

    #[test]
    fn type_and_size_come_from_the_image_header() {
        let type_and_size = |content: &[u8]| read(content).map(|image| (image.media_type, image.width, image.height));
        assert_eq!(type_and_size(JPEG), Ok((MediaType::Jpeg, 640, 480)));
        assert_eq!(type_and_size(&png(3, 2)), Ok((MediaType::Png, 3, 2)));
        let mut largest = png(1, 1);
        largest.resize(IMAGE_BYTES_MAX, 0);
        assert_eq!(read(&largest).map(|image| image.bytes as usize), Ok(IMAGE_BYTES_MAX));
    }

    #[test]
    fn invalid_or_oversized_images_are_refused_with_the_reason() {
        let mut long = png(1, 1);
        long.resize(IMAGE_BYTES_MAX + 1, 0);
        for (content, reason) in [
            (&b""[..], "neither JPEG nor PNG"),
            (b"<svg xmlns='http://www.w3.org/2000/svg' onload='x()'/>", "neither JPEG nor PNG"),
            (b"\x89PNG<html><body>\0\0\0\x01\0\0\0\x01", "neither JPEG nor PNG"),
            (&JPEG[..24], "damaged or truncated image/jpeg"),
            (&png(1, 1)[..20], "damaged or truncated image/png"),
            (&png(0, 7), "0 by 7 pixels"),
            (&png(u32::MAX, u32::MAX), "pixels"),
            (&long, "more than 768 KiB"),
        ] {
            let error = read(content).expect_err(reason);
            assert!(error.field == "content" && error.reason.contains(reason), "{error}");
        }
        assert_eq!(Image::of(RecordId([1; 16]), " ", JPEG).expect_err("no caption").field, "caption");
    }

    proptest! {
        #[test]
        fn any_bytes_after_the_signature_are_refused_or_within_limits(
            prefix in prop::sample::select(vec![PNG_PREFIX, &JPEG[..3], &JPEG[..22]]),
            rest in prop::collection::vec(prop_oneof![Just(0), Just(0xff), any::<u8>()], 0..64),
        ) {
            if let Ok(image) = read(&[prefix, &rest].concat()) {
                prop_assert!((1..=IMAGE_PIXELS_MAX).contains(&(u64::from(image.width) * u64::from(image.height))));
            }
        }
    }
}
