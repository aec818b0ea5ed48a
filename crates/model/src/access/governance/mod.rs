//! What the directory keeps beside accounts, agencies and agreements: the register of controls, positions, courses and
//! authorisations, and each account's personnel file. All of it needs feature level 8.

mod control;
mod course;
mod personnel;
mod register;

pub use control::{Control, adds_records};
pub use course::{ATTEMPTS_A_DAY, Course, CourseKind, Question};
pub use personnel::{Exception, Extension, Fact, FileEntry, PersonnelFile, TestResult, UserNotice, Verification};
pub use register::{
    AGENCIES_LOADED_MAX, AgencyKind, Charter, Entry, Item, ItemKey, ListedAgency, MATTERS_MAX, Matter, Position,
    Section, Transfer,
};

/// A day in milliseconds.
pub const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
