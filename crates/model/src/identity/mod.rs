//! What identifies a traveller, document or vehicle, and how it is read.

#[doc(hidden)]
pub mod alien_number;
pub mod birth_date;
pub mod check_digit;
pub mod country;
pub mod fields;
pub mod identifiers;
pub mod licence;
pub mod mrz;
pub mod number;
pub mod number_readings;
pub(crate) mod plate_state;
pub mod reader;
pub mod ssn;
#[doc(hidden)]
pub mod wallet;
pub mod written;
