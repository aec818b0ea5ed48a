//! The ids that publishers give the entries of their lists, as importers store them and the portal shows them.

pub use proto::entities::reference_of;

/// Labels the id in a lookout's remarks, if its reference is only the id's digest.
pub const NOTE: &str = "Source ID";
/// Labels, in the remarks of a further lookout for a large entry, the reference of the first.
pub const CONTINUES: &str = "Continues";
/// Ends an API key whose results have their source's id as `id`. The key's digest covers it, so it cannot be changed.
pub const KEY_SUFFIX: &str = "_src";

/// The ids of the further lookouts that an entry may need, in order.
pub fn further_ids(reference: &str) -> impl Iterator<Item = String> {
    (2..=32).map(move |part| format!("{reference}~{part}"))
}
