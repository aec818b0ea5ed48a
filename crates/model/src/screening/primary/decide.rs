//! One answer out of all grounds. It does not depend on their order, a further ground never lets anybody go on who was
//! to be referred, and what was not fully checked is never clear.

use std::collections::{BTreeMap, BTreeSet};

use super::ground::{Ground, Referral};

crate::coded! {
    /// What the officer does. Whatever else is found leads up this list, or nowhere.
    pub enum Advice {
        1 "refer" => Refer,
        /// Nothing was found, and not all was looked at.
        2 "ask-again" => AskAgain,
        3 "go" => Go,
    }
}

/// What the lane says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub advice: Advice,
    /// In one line.
    pub reason: String,
    /// By the gravest ground, where somebody is referred.
    pub referral: Option<Referral>,
    /// Codes of what the officer must know for his own safety.
    pub safety: BTreeSet<&'static str>,
}

const NOBODY: &str = "Nobody is looking for them";
const NOT_CHECKED: &str = "Not fully checked, which is no clear answer: ask again";

/// The answer for all grounds, or for those of one traveller. `is_whole` says whether everything was looked at that was
/// to be.
pub fn decide(grounds: &BTreeSet<Ground>, is_whole: bool) -> Outcome {
    let rules = grounds.iter().map(|ground| (ground, ground.cause.rule()));
    let safety = rules.clone().filter_map(|(_, rule)| rule.safety).collect();
    // Each cause once, the gravest first.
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
