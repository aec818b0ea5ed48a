//! The stages of a lookout and the table of transitions between them. Any other transition is refused.

use crate::records::change::ChangeKind;

use Stage::*;
use Step::*;

crate::coded! {
    /// A lookout's stage with respect to primary.
    pub enum Stage {
        /// Created, but not yet shown at any lane.
        1 "draft" => Draft,
        /// On primary without approval, for a day.
        2 "provisional" => Provisional,
        /// On primary: for a term if a supervisor approved it, or indefinitely if it comes from a source list.
        3 "approved" => Approved,
        /// It was not approved in time, or its term was not renewed (F50).
        4 "expired" => Expired,
        /// A user took it off primary.
        5 "off" => Off,
        6 "removed" => Removed,
    }
}

crate::coded! {
    /// A transition between stages.
    pub enum Step {
        /// A draft goes on primary.
        1 "submit" => Submit,
        2 "approve" => Approve,
        /// Renews the term.
        3 "recertify" => Recertify,
        4 "off-primary" => TakeOff,
        /// The lookout has served its purpose.
        5 "satisfy" => Satisfy,
        /// Its time on primary has ended. Only log time triggers this.
        6 "expire" => Expire,
        7 "request-removal" => RequestRemoval,
        8 "refuse-removal" => RefuseRemoval,
        /// A user changes the content.
        9 "edit" => Edit,
        /// An import of its source list sets the content.
        10 "list" => List,
        11 "remove" => Remove,
    }
}

/// All transitions, as (from, step, to). A lookout never returns to primary automatically or through its author alone:
/// neither an edit nor a submission brings it back once it has left.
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
    // The approval was for the previous content.
    (Approved, Edit, Provisional),
    (Expired, Edit, Expired),
    (Off, Edit, Off),
    // An import approves its list's entries regardless of manual edits, and restores an entry that is listed again.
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
    /// The stage after a step, or `None` if the table has no such transition.
    pub fn after(self, step: Step) -> Option<Stage> {
        STEPS.iter().find(|(from, by, _)| (*from, *by) == (self, step)).map(|(_, _, to)| *to)
    }

    /// Whether a lookout in this stage is used at primary inspection.
    pub fn is_on_primary(self) -> bool {
        matches!(self, Provisional | Approved)
    }
}

impl Step {
    /// The steps that users take directly. The others result from another command or from time.
    pub const BY_HAND: [Step; 6] = [Submit, Approve, Recertify, TakeOff, Satisfy, RefuseRemoval];

    /// Whether the step must be taken by someone other than the content's author (R22).
    pub fn is_approval(self) -> bool {
        matches!(self, Approve | Recertify)
    }

    /// The kind of change that audit events report for this step.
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
