//! Where a lookout stands towards primary, and the one table of the steps from there to elsewhere: what it lacks is
//! refused.

use crate::records::change::ChangeKind;

use Stage::*;
use Step::*;

crate::coded! {
    /// Where a lookout stands towards primary.
    pub enum Stage {
        /// Written, and shown at no lane yet.
        1 "draft" => Draft,
        /// On primary without approval, for a day.
        2 "provisional" => Provisional,
        /// On primary by the word of a supervisor, for a term; or of its source list, without one.
        3 "approved" => Approved,
        /// Its time on primary ended without approval, or its term without another (F50).
        4 "expired" => Expired,
        /// Somebody took it off primary.
        5 "off" => Off,
        6 "removed" => Removed,
    }
}

crate::coded! {
    /// What brings a lookout from one stage to another.
    pub enum Step {
        /// A draft goes on primary.
        1 "submit" => Submit,
        2 "approve" => Approve,
        /// Another term.
        3 "recertify" => Recertify,
        4 "off-primary" => TakeOff,
        /// What was wanted of its subject was had.
        5 "satisfy" => Satisfy,
        /// Its time on primary is over; by log time alone.
        6 "expire" => Expire,
        7 "request-removal" => RequestRemoval,
        8 "refuse-removal" => RefuseRemoval,
        /// Somebody gives it another content.
        9 "edit" => Edit,
        /// Its source list names it, with this content.
        10 "list" => List,
        11 "remove" => Remove,
    }
}

/// Every step that there is: from where, by what, to where. Nothing comes back on primary by itself or by who wrote it:
/// neither an edit nor a submission leads there from a stage that it was taken to.
pub const STEPS: &[(Stage, Step, Stage)] = &[
    (Draft, Submit, Provisional),
    (Provisional, Approve, Approved),
    (Expired, Approve, Approved),
    (Off, Approve, Approved),
    (Approved, Recertify, Approved),
    (Expired, Recertify, Approved),
    (Provisional, TakeOff, Off),
    (Approved, TakeOff, Off),
    (Provisional, Satisfy, Provisional),
    (Approved, Satisfy, Approved),
    (Expired, Satisfy, Expired),
    (Off, Satisfy, Off),
    (Provisional, Expire, Expired),
    (Approved, Expire, Expired),
    (Draft, Edit, Draft),
    (Provisional, Edit, Provisional),
    // What was approved was another content.
    (Approved, Edit, Provisional),
    (Expired, Edit, Expired),
    (Off, Edit, Off),
    // Entries of source lists are approved by their list, whatever somebody wrote into them, and one that it names
    // again is back.
    (Provisional, List, Approved),
    (Approved, List, Approved),
    (Expired, List, Approved),
    (Off, List, Off),
    (Removed, List, Approved),
    (Draft, RequestRemoval, Draft),
    (Provisional, RequestRemoval, Provisional),
    (Approved, RequestRemoval, Approved),
    (Expired, RequestRemoval, Expired),
    (Off, RequestRemoval, Off),
    (Draft, RefuseRemoval, Draft),
    (Provisional, RefuseRemoval, Provisional),
    (Approved, RefuseRemoval, Approved),
    (Expired, RefuseRemoval, Expired),
    (Off, RefuseRemoval, Off),
    (Draft, Remove, Removed),
    (Provisional, Remove, Removed),
    (Approved, Remove, Removed),
    (Expired, Remove, Removed),
    (Off, Remove, Removed),
];

impl Stage {
    /// The stage after a step; none where the table has no such step.
    pub fn after(self, step: Step) -> Option<Stage> {
        STEPS.iter().find(|(from, by, _)| (*from, *by) == (self, step)).map(|(_, _, to)| *to)
    }

    /// Whether every lane shows it.
    pub fn is_on_primary(self) -> bool {
        matches!(self, Provisional | Approved)
    }
}

impl Step {
    /// The steps that somebody takes by themselves; the others follow from another command or from time.
    pub const BY_HAND: [Step; 6] = [Submit, Approve, Recertify, TakeOff, Satisfy, RefuseRemoval];

    /// Whether it takes another person than who wrote the content (R22).
    pub fn is_approval(self) -> bool {
        matches!(self, Approve | Recertify)
    }

    /// What it did to the record, as events tell it.
    pub fn change(self) -> ChangeKind {
        match self {
            Submit => ChangeKind::Submitted,
            Approve => ChangeKind::Approved,
            Recertify => ChangeKind::Recertified,
            TakeOff => ChangeKind::OffPrimary,
            Satisfy => ChangeKind::Satisfied,
            Expire => ChangeKind::Expired,
            RequestRemoval => ChangeKind::RemovalRequested,
            RefuseRemoval => ChangeKind::RemovalRefused,
            Edit | List => ChangeKind::Updated,
            Remove => ChangeKind::Removed,
        }
    }
}
