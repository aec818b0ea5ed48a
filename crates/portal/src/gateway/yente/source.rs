//! What a lookout's source list says of it beside its identity: its own id, and its topics.

use client::source_ids::{CONTINUES, NOTE, reference_of};
use client::v1::{Lookout, LookoutRecord};

/// How the `reason` of an imported lookout begins: with this text if it came from a FollowTheMoney file, or with one of
/// `SANCTIONS_LISTS` if it came from an official sanctions list.
const FOLLOW_THE_MONEY: &str = "FollowTheMoney";
const SANCTIONS_LISTS: [&str; 9] = [
    "OFAC SDN",
    "OFAC non-SDN",
    "UN Security Council",
    "EU financial sanctions",
    "UK Sanctions List",
    "UK OFSI",
    "Australian Consolidated List",
    "Canadian sanctions",
    "Swiss sanctions",
];

/// The notes with a label that an import has written into the remarks.
fn notes<'a>(lookout: &'a Lookout, label: &'a str) -> impl Iterator<Item = &'a str> {
    lookout.remarks.split("; ").filter_map(move |note| note.strip_prefix(label)?.strip_prefix(": "))
}

/// The id in the list. None for a lookout that was entered individually.
pub fn id<'a>(record: &'a LookoutRecord, lookout: &'a Lookout) -> Option<&'a str> {
    let written = notes(lookout, NOTE).find(|id| reference_of(id) == record.source_ref);
    Some(written.unwrap_or(&record.source_ref)).filter(|id| !id.is_empty())
}

/// The id in the list. If a list entry was split into several lookouts, also the id of the first.
pub fn referents<'a>(record: &'a LookoutRecord, lookout: &'a Lookout) -> impl Iterator<Item = &'a str> {
    let list_id = id(record, lookout);
    let is_first = move |first: &&str| list_id.and_then(|id| id.rsplit_once('~')).is_some_and(|(it, _)| it == *first);
    list_id.into_iter().chain(notes(lookout, CONTINUES).find(is_first))
}

/// An id that names one lookout. Many lists number their entries, so a plain number gets its list as a prefix.
pub fn unique_id(record: &LookoutRecord, lookout: &Lookout) -> Option<String> {
    let id = id(record, lookout)?;
    Some(if id.bytes().all(|byte| byte.is_ascii_digit()) { format!("{}:{id}", record.source) } else { id.into() })
}

/// The lookout's FollowTheMoney topics, such as `sanction`. Empty if they are not known.
pub fn topics<'a>(record: &LookoutRecord, lookout: &'a Lookout) -> Vec<&'a str> {
    let is_from = |title: &str| !record.source.is_empty() && lookout.reason.starts_with(title);
    if SANCTIONS_LISTS.into_iter().any(is_from) {
        return vec!["sanction"];
    }
    notes(lookout, "Topics").filter(|_| is_from(FOLLOW_THE_MONEY)).flat_map(|note| note.split(", ")).collect()
}
