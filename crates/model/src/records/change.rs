//! What a new version does to a record.

crate::coded! {
    /// What a change did to a record.
    pub enum ChangeKind {
        1 "created" => Created,
        2 "updated" => Updated,
        3 "removed" => Removed,
        /// The remaining kinds do not change the content: lookout lifecycle steps (`life/stage.rs`) and holds.
        4 "submitted" => Submitted,
        5 "approved" => Approved,
        6 "recertified" => Recertified,
        7 "off-primary" => OffPrimary,
        8 "satisfied" => Satisfied,
        9 "expired" => Expired,
        /// A second person must complete the removal.
        10 "removal-requested" => RemovalRequested,
        11 "removal-refused" => RemovalRefused,
        12 "held" => Held,
        13 "released" => Released,
        /// Deleted with all its versions. From feature level 8.
        14 "purged" => Purged,
    }
}
