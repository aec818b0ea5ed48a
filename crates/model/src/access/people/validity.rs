//! The validity periods of investigations, courses, certifications and reviews.

use crate::access::people::profile::{Background, Standing};
use crate::access::principal::BackgroundKind;
use crate::base::time::UnixMillis;

/// The validity of an ANACI (R02).
pub const ANACI_YEARS: u8 = 10;
/// The validity of a full background investigation (R02).
pub const FULL_YEARS: u8 = 5;
/// The validity of the Security and Privacy Awareness course (R04).
pub const COURSE_YEARS: u8 = 1;
/// The validity of the NCIC certification (R10).
pub const NCIC_YEARS: u8 = 2;
/// The validity of an account's certification: 365 days (R07).
pub const CERTIFICATION_MS: u64 = 365 * 24 * 60 * 60 * 1000;
/// How long an agreement stays in force without a review (R06).
pub const AGREEMENT_REVIEW_YEARS: u8 = 1;
/// How long a memorandum stays in force without a custodian's renewal: 365 days (R17).
pub const MEMORANDUM_REVIEW_MS: u64 = 365 * 24 * 60 * 60 * 1000;

impl Background {
    /// When it expires (R02).
    pub fn until(&self) -> UnixMillis {
        let years = match self.kind {
            BackgroundKind::Anaci => ANACI_YEARS,
            BackgroundKind::Full => FULL_YEARS,
        };
        self.completed.years_later(years)
    }
}

impl Standing {
    /// The investigation that counts: adjudicated, and not held by OPR (R01).
    pub fn background(&self) -> Option<(BackgroundKind, UnixMillis)> {
        let found = self.background.as_ref().filter(|found| found.adjudicated && !self.opr_hold)?;
        Some((found.kind, found.until()))
    }

    /// When the course expires (R04).
    pub fn course_until(&self) -> Option<UnixMillis> {
        self.course_passed.map(|passed| passed.years_later(COURSE_YEARS))
    }

    /// When the NCIC certification expires (R10).
    pub fn ncic_until(&self) -> Option<UnixMillis> {
        self.ncic_passed.map(|passed| passed.years_later(NCIC_YEARS))
    }

    /// When the account's certification expires (R07).
    pub fn certified_until(&self) -> Option<UnixMillis> {
        self.certified_at.map(|at| UnixMillis(at.0.saturating_add(CERTIFICATION_MS)))
    }

    /// Whether `after` expires sooner or is weaker, and so reduces access.
    pub fn is_narrowed_by(&self, after: &Self) -> bool {
        after.background() < self.background()
            || after.course_until() < self.course_until()
            || after.ncic_until() < self.ncic_until()
            || after.certified_until() < self.certified_until()
            || (self.national && !after.national)
            || (self.foreign_service_national && !after.foreign_service_national)
    }
}
