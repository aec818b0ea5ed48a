//! Callers for tests.

use std::collections::BTreeSet;

use crate::access::labels::ClassId;
use crate::access::principal::{BackgroundKind, Principal};
use crate::base::ids::{AgencyId, PortId, UserId};
use crate::base::time::UnixMillis;
use crate::records::record::Dataset;

/// The time of these tests.
pub const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

pub fn agency(text: &str) -> AgencyId {
    AgencyId::new(text).expect("a code")
}

pub fn user(text: &str) -> UserId {
    UserId::new(text).expect("a code")
}

/// An eligible CBP officer without any function.
pub fn officer() -> Principal {
    let later = Some(UnixMillis(NOW.0 + 1));
    Principal {
        background: Some((BackgroundKind::Full, UnixMillis(NOW.0 + 1))),
        course_until: later,
        certified_until: later,
        stations: BTreeSet::from([PortId::new("SYS").expect("a code")]),
        datasets: BTreeSet::from([Dataset::Tecs]),
        classes: BTreeSet::from([ClassId::members(&agency("CBP"))]),
        level_one: true,
        ..Principal::of_nothing(user("smith"), agency("CBP"))
    }
}
