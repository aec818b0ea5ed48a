//! Passenger manifests (decision 79): how a carrier's messages merge, and which boarding result follows from screening.

mod address;
mod arrangements;
mod completeness;
mod flight;
mod history;
mod identities;
mod journey;
mod message;
mod passenger;
mod traveller;
mod vetting;

pub use address::ReturnAddress;
#[doc(hidden)]
pub use arrangements::{Arranged, Arrangements, Meeting};
pub use flight::{Count, Counts, Flight, Plan};
pub use history::{History, Overlay, Sent};
pub use journey::{Journey, Transport};
pub use message::{Action, Message, Part};
pub use passenger::{Listing, Passenger};
pub use traveller::{Document, Role, Status, Traveller};
pub use vetting::{Boarding, Decision, Finding, Screening, Vetting};

/// Travellers in one message.
pub const MESSAGE_TRAVELLERS_MAX: usize = 10_000;
/// Entries of one flight, including bookings and those who no longer travel.
pub const FLIGHT_ENTRIES_MAX: u32 = 30_000;

#[cfg(test)]
#[path = "identities_test.rs"]
mod identities_tests;
#[cfg(test)]
#[path = "manifest_test.rs"]
mod tests;
