//! What a traveller's earlier crossings mean for the verdict.

use std::collections::BTreeSet;

use super::Flag;
use crate::base::time::UnixMillis;
use crate::records::case::secondary::LANE;
use crate::records::crossing::Crossing;
use crate::records::disposition::Disposition::{Admitted, Referred, Refused};

/// Older referrals and refusals raise no flag.
const RECENT_MS: u64 = 30 * 24 * 60 * 60 * 1_000;

/// The flags for one traveller's crossings, each with its time, in any order.
///
/// A referral is open until secondary records an outcome, so passing another lane does not end it. A refusal counts until
/// the traveller is next admitted.
pub fn history_flags(crossings: &[(UnixMillis, &Crossing)], now: UnixMillis) -> BTreeSet<Flag> {
    let mut flags = BTreeSet::new();
    for (at, crossing) in crossings.iter().filter(|(at, _)| now.since(*at) <= RECENT_MS) {
        let mut later = crossings.iter().filter(|(then, _)| then >= at).map(|(_, later)| later);
        let decides = |it: &&Crossing| !it.is_referred() && (it.lane == LANE || it.encounter == crossing.encounter);
        match crossing.decided() {
            Referred if !later.any(decides) => flags.insert(Flag::OpenInspection),
            Refused if !later.any(|it| it.decided() == Admitted) => flags.insert(Flag::RecentRefusal),
            _ => false,
        };
    }
    flags
}
