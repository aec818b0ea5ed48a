//! What lanes, partners and reports need of cases: reading, writing and stays.

pub mod departures;
pub mod page;
pub mod stays;
pub mod summary;
pub mod traveller;
pub mod visibility;
pub mod walk;
pub mod write;
