//! The outcomes of a lookout's hits, and the action proposed to its owner. An obsolete lookout stops the same people
//! repeatedly. A proposal changes nothing: removal still needs two people.

use crate::records::disposition::Disposition::{
    self, Admitted, CheckpointHeld, CheckpointReleased, Departed, Detained, HandedOver, Paroled, Refused, Withdrawn,
};

/// Removal is proposed after this many consecutive referrals in which everyone was released.
pub const FRUITLESS_MAX: usize = 3;
/// Dispositions that let a traveller proceed.
const RELEASED: &[Disposition] = &[Admitted, Departed, Paroled, CheckpointReleased];
/// Dispositions that stop a traveller.
const STOPPED: &[Disposition] = &[Refused, Withdrawn, Detained, HandedOver, CheckpointHeld];

/// The outcome of an encounter that a lookout referred.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Came {
    /// No officer has recorded a decision.
    Unanswered,
    /// A traveller is still referred.
    Open,
    /// All travellers were released.
    Fruitless,
    /// A traveller did not cross.
    Stopped,
}

impl Came {
    /// Derives the outcome from the party's size and its dispositions, including those from secondary.
    pub fn of(travellers: usize, dispositions: &[String]) -> Self {
        let count =
            |among: &[Disposition]| dispositions.iter().filter(|it| among.contains(&Disposition::of(it))).count();
        match (count(STOPPED), count(RELEASED)) {
            _ if dispositions.is_empty() => Self::Unanswered,
            (1.., _) => Self::Stopped,
            (0, released) if released >= travellers.max(1) => Self::Fruitless,
            _ => Self::Open,
        }
    }
}

crate::coded! {
    /// What is proposed to the owner.
    pub enum Proposal {
        1 "keep" => Keep,
        /// Hits were not answered: ask the port.
        2 "follow-up" => FollowUp,
        /// A traveller was stopped: check whether that satisfies the lookout.
        3 "check-if-satisfied" => CheckIfSatisfied,
        4 "remove" => Remove,
    }
}

/// The proposal for a lookout, given its referrals newest first.
pub fn propose(referrals: &[Came]) -> Proposal {
    let fruitless = referrals.iter().take_while(|came| **came == Came::Fruitless).count();
    if fruitless >= FRUITLESS_MAX {
        Proposal::Remove
    } else if referrals.contains(&Came::Unanswered) {
        Proposal::FollowUp
    } else if referrals.contains(&Came::Stopped) {
        Proposal::CheckIfSatisfied
    } else {
        Proposal::Keep
    }
}

#[cfg(test)]
mod tests {
    use super::Came::*;
    use super::*;

    #[test]
    fn a_referral_is_fruitless_only_if_all_travellers_were_released() {
        let of = |codes: &[&str]| Came::of(2, &codes.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert_eq!(of(&[]), Unanswered);
        assert_eq!(of(&["referred", "admitted"]), Open);
        assert_eq!(of(&["referred", "admitted", "admitted"]), Fruitless);
        assert_eq!(of(&["referred", "refused", "admitted"]), Stopped);
        assert_eq!(of(&["referred", "handed-over", "admitted"]), Stopped);
        assert_eq!(of(&["referred", "paroled", "admitted"]), Fruitless);
    }

    #[test]
    fn only_the_newest_referrals_count_towards_removal() {
        assert_eq!(propose(&[]), Proposal::Keep);
        assert_eq!(propose(&[Fruitless, Fruitless]), Proposal::Keep);
        assert_eq!(propose(&[Fruitless, Fruitless, Fruitless, Stopped]), Proposal::Remove);
        assert_eq!(propose(&[Stopped, Fruitless, Fruitless, Fruitless]), Proposal::CheckIfSatisfied);
        assert_eq!(propose(&[Unanswered, Fruitless, Fruitless, Fruitless]), Proposal::FollowUp);
    }
}
