//! Combines grounds into one outcome. Their order does not matter, an additional ground never cancels a referral, and
//! an incomplete check is never a GO.

use std::collections::{BTreeMap, BTreeSet};

use super::ground::{Ground, Referral};

crate::coded! {
    /// What the officer should do, most severe first. Further findings can only move the advice up this list.
    pub enum Advice {
        1 "refer" => Refer,
        /// Nothing was found, but the check was incomplete.
        2 "ask-again" => AskAgain,
        3 "go" => Go,
    }
}

/// The result shown at the lane.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub advice: Advice,
    /// One line, in the stored wording: see [`crate::base::wording`].
    pub reason: String,
    /// For a referral: the destination of the most severe ground.
    pub referral: Option<Referral>,
    /// The codes of officer safety warnings.
    pub safety: BTreeSet<&'static str>,
}

const NOBODY: &str = "Nobody is looking for them";
const NOT_CHECKED: &str = "Not fully checked, which is no clear answer: ask again";

/// The outcome for a party's or one traveller's grounds. `is_whole` says whether every required check completed.
pub fn decide(grounds: &BTreeSet<Ground>, is_whole: bool) -> Outcome {
    let rules = grounds.iter().map(|ground| (ground, ground.cause.rule()));
    let safety = rules.clone().filter_map(|(_, rule)| rule.safety).collect();
    // Each cause once, most severe first.
    let referring: BTreeMap<_, _> =
        rules.clone().filter_map(|(ground, rule)| Some((ground.cause, (rule.line, rule.referral?)))).collect();
    let Some((line, referral)) = referring.values().next().copied() else {
        let (advice, reason) = match is_whole {
            true => (Advice::Go, rules.map(|(_, rule)| rule.line).next().unwrap_or(NOBODY)),
            false => (Advice::AskAgain, NOT_CHECKED),
        };
        return Outcome { advice, reason: reason.to_string(), referral: None, safety };
    };
    let more = match referring.len() {
        1 => String::new(),
        causes => format!(" (and {} more)", causes - 1),
    };
    let unchecked = if is_whole { "" } else { "; not fully checked" };
    let reason = format!("{line}{more}{unchecked}");
    Outcome { advice: Advice::Refer, reason, referral: Some(referral), safety }
}

#[cfg(test)]
#[path = "decide_test.rs"]
mod tests;
