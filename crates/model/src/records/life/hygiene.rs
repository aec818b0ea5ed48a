//! What came of a lookout's hits, and what its owner should do about it: lookouts that stay for nothing stop the same
//! people again and again. A proposal changes nothing; removal takes two persons as ever.

/// Referrals in a row after which everybody was let go, from which removal is proposed.
pub const FRUITLESS_MAX: usize = 3;
/// Dispositions by which somebody goes on.
const LET_GO: &[&str] = &["admitted", "departed", "paroled"];
/// Those by which he does not.
const STOPPED: &[&str] = &["refused", "withdrawn", "detained", "handed-over"];

/// What came of an encounter that a lookout had referred.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Came {
    /// No officer has said what he decided.
    Unanswered,
    /// Somebody is referred still.
    Open,
    /// All were let go.
    Fruitless,
    /// Somebody did not cross.
    Stopped,
}

impl Came {
    /// By the dispositions of so many travellers, those after secondary among them.
    pub fn of(travellers: usize, dispositions: &[String]) -> Self {
        let count = |codes: &[&str]| dispositions.iter().filter(|code| codes.contains(&code.as_str())).count();
        match (count(STOPPED), count(LET_GO)) {
            _ if dispositions.is_empty() => Self::Unanswered,
            (1.., _) => Self::Stopped,
            (0, let_go) if let_go >= travellers.max(1) => Self::Fruitless,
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
        /// Somebody was stopped: say whether that satisfies it.
        3 "check-if-satisfied" => CheckIfSatisfied,
        4 "remove" => Remove,
    }
}

/// The proposal for a lookout by its referrals, the newest first.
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
    fn a_referral_is_fruitless_when_all_went_on_and_not_when_a_companion_did() {
        let of = |codes: &[&str]| Came::of(2, &codes.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert_eq!(of(&[]), Unanswered);
        assert_eq!(of(&["referred", "admitted"]), Open);
        assert_eq!(of(&["referred", "admitted", "admitted"]), Fruitless);
        assert_eq!(of(&["referred", "refused", "admitted"]), Stopped);
        assert_eq!(of(&["referred", "handed-over", "admitted"]), Stopped);
        assert_eq!(of(&["referred", "paroled", "admitted"]), Fruitless);
    }

    #[test]
    fn removal_is_proposed_by_the_newest_referrals_alone() {
        assert_eq!(propose(&[]), Proposal::Keep);
        assert_eq!(propose(&[Fruitless, Fruitless]), Proposal::Keep);
        assert_eq!(propose(&[Fruitless, Fruitless, Fruitless, Stopped]), Proposal::Remove);
        assert_eq!(propose(&[Stopped, Fruitless, Fruitless, Fruitless]), Proposal::CheckIfSatisfied);
        assert_eq!(propose(&[Unanswered, Fruitless, Fruitless, Fruitless]), Proposal::FollowUp);
    }
}
