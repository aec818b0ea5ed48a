//! Time-based one-time codes (RFC 6238): six digits every 30 seconds, derived from a secret shared with the user's
//! authenticator.
//!
//! This module is stateless. To prevent replay, the caller must compare a code's step with the last accepted step in
//! the log.

use std::fmt;

use serde::{Deserialize, Serialize};
use totp_rs::{Algorithm, Builder, Secret, Totp};

use crate::base::codec::Stored;
use crate::base::time::UnixMillis;

/// The length of a time step.
pub const STEP_MS: u64 = 30_000;
/// Codes of this many steps before and after the current one are accepted, to allow for clock drift and slow typing.
pub const WINDOW_STEPS: u64 = 1;
/// The further tolerance, in steps, between log time and the clock that accepted a code.
pub const APPLIED_WINDOW_STEPS: u64 = 2;
const DIGITS: u8 = 6;
/// The size of a secret. RFC 4226 requires at least 128 bits and recommends this size.
pub const SECRET_BYTES: usize = 20;

crate::coded! {
    /// The hash function for codes. Most authenticators support only the first, which has no known weakness in an HMAC.
    pub enum CodeDigest {
        1 "sha1" => Sha1,
        2 "sha256" => Sha256,
    }
}

/// The shared secret. It is stored encrypted and never printed.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeSecret {
    digest: CodeDigest,
    key: Vec<u8>,
}

impl Stored for CodeSecret {
    const TAG: u16 = 39;
    const VERSION: u8 = 1;
}

impl fmt::Debug for CodeSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CodeSecret(..)")
    }
}

/// The step of a time.
pub fn step_of(time: UnixMillis) -> u64 {
    time.0 / STEP_MS
}

/// Whether a code's time step is within the accepted tolerance of `time`, the timestamp of a log entry.
pub fn is_near(step: u64, time: UnixMillis) -> bool {
    step_of(time).abs_diff(step) <= WINDOW_STEPS + APPLIED_WINDOW_STEPS
}

impl CodeSecret {
    /// A secret of random bytes.
    pub fn new(digest: CodeDigest, key: [u8; SECRET_BYTES]) -> Self {
        Self { digest, key: key.to_vec() }
    }

    /// Parses a base 32 secret, as given to an authenticator.
    pub fn of_base32(digest: CodeDigest, text: &str) -> Option<Self> {
        let key = Secret::try_from_base32(text.replace([' ', '='], "").to_ascii_uppercase()).ok()?.to_vec();
        (key.len() == SECRET_BYTES).then_some(Self { digest, key })
    }

    /// The code of a step.
    pub fn code(&self, step: u64) -> String {
        self.generator(DIGITS).generate(step).to_string()
    }

    /// The step near `now` that has this code. If several do, the newest.
    pub fn step_of_code(&self, code: &str, now: UnixMillis) -> Option<u64> {
        let middle = step_of(now);
        let steps = middle.saturating_sub(WINDOW_STEPS)..=middle + WINDOW_STEPS;
        // Check every step without an early exit, so that timing reveals nothing.
        let generator = self.generator(DIGITS);
        steps.filter_map(|step| generator.check(code, step)).max()
    }

    /// The provisioning URI that an authenticator scans as a QR code.
    pub fn address(&self, issuer: &str, user: &str) -> String {
        let plain = |text: &str| -> String {
            text.chars().map(|c| if c.is_ascii_alphanumeric() || "-._".contains(c) { c } else { '_' }).collect()
        };
        let (issuer, user) = (plain(issuer), plain(user));
        let algorithm = match self.digest {
            CodeDigest::Sha1 => "SHA1",
            CodeDigest::Sha256 => "SHA256",
        };
        let secret = self.base32();
        let period = STEP_MS / 1_000;
        format!(
            "otpauth://totp/{issuer}:{user}?secret={secret}&issuer={issuer}&algorithm={algorithm}&digits={DIGITS}&period={period}"
        )
    }

    /// The secret as people type it into an authenticator.
    pub fn base32(&self) -> String {
        Secret::from(self.key.as_slice()).to_base32()
    }

    /// A code generator with a step duration of 1, so that it takes step numbers instead of seconds.
    fn generator(&self, digits: u8) -> Totp {
        let algorithm = match self.digest {
            CodeDigest::Sha1 => Algorithm::SHA1,
            CodeDigest::Sha256 => Algorithm::SHA256,
        };
        let builder = Builder::new().with_algorithm(algorithm).with_secret(self.key.as_slice());
        builder.with_digits(digits).with_step_duration(1).with_skew(0).build_noncompliant()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn secret(digest: CodeDigest, key: &[u8]) -> CodeSecret {
        CodeSecret { digest, key: key.to_vec() }
    }

    /// RFC 6238, appendix B. Its codes have eight digits, and ours are the last six.
    #[test]
    fn codes_are_those_of_the_rfc() {
        let (sha1, sha256) = (
            secret(CodeDigest::Sha1, b"12345678901234567890"),
            secret(CodeDigest::Sha256, b"12345678901234567890123456789012"),
        );
        for (seconds, of_sha1, of_sha256) in [
            (59, "94287082", "46119246"),
            (1_111_111_109, "07081804", "68084774"),
            (1_111_111_111, "14050471", "67062674"),
            (1_234_567_890, "89005924", "91819424"),
            (2_000_000_000, "69279037", "90698825"),
            (20_000_000_000, "65353130", "77737706"),
        ] {
            let step = step_of(UnixMillis(seconds * 1_000));
            for (secret, full) in [(&sha1, of_sha1), (&sha256, of_sha256)] {
                assert_eq!(secret.generator(8).generate(step).to_string(), full, "{seconds}");
                assert_eq!(secret.code(step), full[2..], "{seconds}");
            }
        }
    }

    #[test]
    fn a_code_is_accepted_only_within_one_step() {
        let secret = secret(CodeDigest::Sha1, b"12345678901234567890");
        let step = 50_000_000;
        for (offset, is_accepted) in [(-2, false), (-1, true), (0, true), (1, true), (2, false)] {
            let now = UnixMillis(((step as i64 + offset) as u64) * STEP_MS + 7);
            assert_eq!(secret.step_of_code(&secret.code(step), now), is_accepted.then_some(step), "{offset}");
        }
        for wrong in ["", "12345", "1234567", "abcdef", "\u{661}\u{662}\u{663}"] {
            assert_eq!(secret.step_of_code(wrong, UnixMillis(step * STEP_MS)), None, "{wrong}");
        }
        assert!(!format!("{secret:?}").contains('1'), "a secret is not printed");
    }

    #[test]
    fn the_provisioning_uri_has_all_parameters() {
        let secret = secret(CodeDigest::Sha1, b"12345678901234567890");
        assert_eq!(
            secret.address("Port cullis", "officer/7"),
            "otpauth://totp/Port_cullis:officer_7?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&issuer=Port_cullis&algorithm=SHA1&digits=6&period=30"
        );
    }

    proptest! {
        #[test]
        fn a_secret_round_trips_through_base_32(key: [u8; SECRET_BYTES], junk in any::<String>()) {
            let secret = CodeSecret::new(CodeDigest::Sha1, key);
            prop_assert_eq!(CodeSecret::of_base32(CodeDigest::Sha1, &secret.base32().to_lowercase()), Some(secret));
            let _ = CodeSecret::of_base32(CodeDigest::Sha1, &junk);
        }
    }
}
