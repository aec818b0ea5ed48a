//! The storage encoding: type tag, format version, checksum and payload. bincode is unmaintained (RUSTSEC-2025-0141),
//! so only this module uses it and it can be replaced here.
//!
//! Frame: `tag u16 | version u8 | crc32c u32 (little endian, of all but itself) | bincode payload`. A stored type's layout
//! never changes: a new layout is a new version, decoded beside the old one.

use serde::{Serialize, de::DeserializeOwned};

use crate::base::limits::MESSAGE_BYTES_MAX;

/// The prefix of the error for an unknown enum variant number (`numbered.rs`).
pub(crate) const UNKNOWN_NUMBER: &str = "an unknown number";

const HEAD_BYTES: usize = 7;
/// Most stored values fit, so their buffer never grows.
const FIRST_CAPACITY: usize = 512;

/// A type with a stored form.
pub trait Stored: Serialize + DeserializeOwned {
    /// Identifies the type in every stored value. Never reused for another type.
    const TAG: u16;
    /// The layout's version.
    const VERSION: u8;

    /// Decodes a payload written in another layout version. Returns `None` if the version is unknown.
    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        let _ = (version, payload);
        None
    }

    /// Extra data of a type whose public fields are frozen. A value with extra data is stored as
    /// [`Self::extended_version`], with these bytes after its payload, and is decoded by `of_version`.
    fn extension(&self) -> Option<Result<Vec<u8>, CodecError>> {
        None
    }

    /// The version that a value with an extension is stored as.
    fn extended_version(&self) -> u8 {
        Self::VERSION + 1
    }
}

/// A decoding failure. It always means corruption or a newer format, never an absent value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    #[error("stored value of {0} bytes is shorter than its frame")]
    Short(usize),
    #[error("stored value has type tag {found}, expected {expected}")]
    Tag { found: u16, expected: u16 },
    #[error("stored value has format version {found}, this software reads up to {known}; use a newer version")]
    Version { found: u8, known: u8 },
    #[error("checksum of a stored value is {found:08x}, expected {expected:08x}: the bytes were altered")]
    Checksum { found: u32, expected: u32 },
    #[error("stored value holds {0}; use a newer version")]
    UnknownNumber(String),
    #[error("stored value does not decode: {0}")]
    Payload(String),
    #[error("value does not encode: {0}")]
    Encode(String),
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_little_endian().with_variable_int_encoding().with_limit::<{ MESSAGE_BYTES_MAX }>()
}

/// Encodes a value with its frame.
pub fn encode<T: Stored>(value: &T) -> Result<Vec<u8>, CodecError> {
    let mut out = Vec::with_capacity(FIRST_CAPACITY.min(HEAD_BYTES + 2 * size_of::<T>()));
    out.extend_from_slice(&[0; HEAD_BYTES]);
    out[0..2].copy_from_slice(&T::TAG.to_le_bytes());
    out[2] = T::VERSION;
    let written = bincode::serde::encode_into_std_write(value, &mut out, config());
    written.map_err(|error| CodecError::Encode(error.to_string()))?;
    if let Some(extension) = value.extension() {
        out[2] = value.extended_version();
        out.extend(extension?);
    }
    let sum = checksum(&out);
    out[3..HEAD_BYTES].copy_from_slice(&sum.to_le_bytes());
    Ok(out)
}

/// Encodes a value without a frame, as input for a digest.
pub fn bytes_of<T: Serialize>(value: &T) -> Result<Vec<u8>, CodecError> {
    bincode::serde::encode_to_vec(value, config()).map_err(|error| CodecError::Encode(error.to_string()))
}

/// Decodes a framed value. Any corruption is an error.
pub fn decode<T: Stored>(bytes: &[u8]) -> Result<T, CodecError> {
    check(bytes)?;
    let tag = u16::from_le_bytes([bytes[0], bytes[1]]);
    if tag != T::TAG {
        return Err(CodecError::Tag { found: tag, expected: T::TAG });
    }
    let (version, rest) = (bytes[2], &bytes[HEAD_BYTES..]);
    if version == T::VERSION {
        return payload(rest);
    }
    T::of_version(version, rest).unwrap_or(Err(CodecError::Version { found: version, known: T::VERSION }))
}

/// Decodes a whole payload. Used by `Stored::of_version`, where each earlier layout has its own type.
pub fn payload<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let (value, used) = bincode::serde::decode_from_slice(bytes, config()).map_err(unreadable)?;
    if used != bytes.len() {
        return Err(CodecError::Payload(format!("{} bytes left over", bytes.len() - used)));
    }
    Ok(value)
}

/// The checksum was valid, so an unknown variant number comes from a newer software version.
fn unreadable(error: bincode::error::DecodeError) -> CodecError {
    let text = match error {
        bincode::error::DecodeError::OtherString(text) => text,
        other => return CodecError::Payload(other.to_string()),
    };
    if text.starts_with(UNKNOWN_NUMBER) { CodecError::UnknownNumber(text) } else { CodecError::Payload(text) }
}

/// Verifies the checksum of a stored value of any type.
pub fn check(bytes: &[u8]) -> Result<(), CodecError> {
    if bytes.len() < HEAD_BYTES {
        return Err(CodecError::Short(bytes.len()));
    }
    let expected = u32::from_le_bytes([bytes[3], bytes[4], bytes[5], bytes[6]]);
    let found = checksum(bytes);
    if found == expected { Ok(()) } else { Err(CodecError::Checksum { found, expected }) }
}

/// Decodes the fixtures of a type: lines that end with a stored value in hexadecimal (`formats/README.md`). All must
/// decode, at least one must have the current layout, and those that do must re-encode to the same bytes.
pub fn fixtures<T: Stored>(lines: &str) -> Result<Vec<T>, String> {
    let frames = lines.lines().filter_map(|line| crate::base::ids::from_hex(line.rsplit(' ').next()?));
    let (mut values, mut is_current, name) = (Vec::new(), false, std::any::type_name::<T>());
    for frame in frames.filter(|frame| frame.starts_with(&T::TAG.to_le_bytes())) {
        let value = decode::<T>(&frame).map_err(|error| format!("a fixture of {name} does not read: {error}"))?;
        if frame.get(2) == Some(&T::VERSION) {
            is_current = true;
            if encode(&value).as_ref() != Ok(&frame) {
                return Err(format!("{name} is written otherwise than its fixture of the same version"));
            }
        }
        values.push(value);
    }
    if is_current { Ok(values) } else { Err(format!("version {} of {name} has no fixture", T::VERSION)) }
}

fn checksum(frame: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&frame[..3]), &frame[HEAD_BYTES..])
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Sample(u64, String);
    impl Stored for Sample {
        const TAG: u16 = 65_000;
        const VERSION: u8 = 1;
    }

    proptest! {
        #[test]
        fn round_trips_and_detects_any_altered_byte(number: u64, text: String, at: usize, flip in 1u8..) {
            let value = Sample(number, text);
            let mut bytes = encode(&value).expect("encodes");
            prop_assert_eq!(&decode::<Sample>(&bytes).expect("decodes"), &value);
            let at = at % bytes.len();
            bytes[at] ^= flip;
            prop_assert!(decode::<Sample>(&bytes).is_err());
        }
    }

    #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Later(u64, String, bool);
    impl Stored for Later {
        const TAG: u16 = 65_000;
        const VERSION: u8 = 2;

        fn of_version(version: u8, bytes: &[u8]) -> Option<Result<Self, CodecError>> {
            (version == 1).then(|| payload(bytes).map(|Sample(number, text)| Self(number, text, true)))
        }
    }

    #[test]
    fn decodes_older_layouts_and_reports_newer_ones() {
        let bytes = encode(&Sample(7, "x".into())).expect("encodes");
        assert_eq!(decode::<Later>(&bytes), Ok(Later(7, "x".into(), true)));
        let later = encode(&Later(7, "x".into(), false)).expect("encodes");
        assert_eq!(decode::<Sample>(&later), Err(CodecError::Version { found: 2, known: 1 }));
    }

    #[test]
    fn a_truncated_value_is_an_error() {
        let bytes = encode(&Sample(7, "x".into())).expect("encodes");
        for length in 0..bytes.len() {
            assert!(decode::<Sample>(&bytes[..length]).is_err());
        }
    }
}
