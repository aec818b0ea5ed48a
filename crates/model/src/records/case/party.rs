//! What an inspection says about the rest of its party: why they were referred, and who is dangerous.

use super::secondary::Secondary;

/// The reason of a referral for which screening found none.
pub const DISCRETION: &str = "Referred at the officer's discretion";
/// The prefix of a safety warning that is about another traveller, so that a child's record never calls the child
/// armed.
const COMPANION: &str = "companion-";
/// The prefix of the part of a reason that is about another traveller.
const TRAVELLING_WITH: &str = "Travelling with";
/// The prefix of a reason that only earlier releases stored: local screening had found nothing, but a partner system
/// might have had a hit.
const FORMER_DISCRETION: &str = "No local reason";

/// What screening found about one traveller, or about the vehicle.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Concern {
    /// The name or plate, as it was presented.
    pub name: String,
    /// Why screening calls for a referral or a warning. Empty if it calls for neither.
    pub reason: String,
    pub safety: Vec<String>,
}

impl Concern {
    /// A traveller or vehicle about which nothing is known yet.
    pub fn about(name: String) -> Self {
        Self { name, ..Self::default() }
    }
}

/// The code of a safety warning without the prefix that marks it as being about a companion.
pub fn plain_warning(code: &str) -> &str {
    code.strip_prefix(COMPANION).unwrap_or(code)
}

/// Whether a reason or a safety warning is about another traveller.
pub fn is_about_companion(text: &str) -> bool {
    text.starts_with(COMPANION) || text.contains(TRAVELLING_WITH)
}

/// Adds a companion's warning to a traveller's list, unless the list warns of the same already.
pub fn warn_of_companion(safety: &mut Vec<String>, code: &str) {
    if safety.iter().all(|known| plain_warning(known) != plain_warning(code)) {
        safety.push(format!("{COMPANION}{}", plain_warning(code)));
    }
}

impl Secondary {
    /// Adds what was found about a party, in which this inspection's traveller is at `index`. Warnings are only ever
    /// added. A specific reason is replaced only if there is a new hit or warning.
    pub fn add_concerns(&mut self, (index, party): (usize, &[Concern]), vehicle: &Concern, has_new_hit: bool) {
        let (warnings, mut reasons) = (self.safety.len(), Vec::new());
        for code in party.get(index).into_iter().chain([vehicle]).flat_map(|it| &it.safety) {
            if !self.safety.contains(code) {
                self.safety.push(code.clone());
            }
        }
        let mut others = Vec::from_iter(party.iter().enumerate().filter(|(at, _)| *at != index).map(|(_, it)| it));
        others.iter().flat_map(|it| &it.safety).for_each(|code| warn_of_companion(&mut self.safety, code));
        others.retain(|it| !it.reason.is_empty());
        others.sort_by_key(|it| it.safety.is_empty());
        reasons.extend(party.get(index).map(|it| it.reason.clone()).filter(|reason| !reason.is_empty()));
        if !vehicle.reason.is_empty() {
            reasons.push(format!("{}: {}", format!("Vehicle {}", vehicle.name).trim_end(), vehicle.reason));
        }
        if let [first, rest @ ..] = &others[..] {
            let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
            reasons.push(format!("{TRAVELLING_WITH} {}{more}: {}", first.name, first.reason));
        }
        let is_vague = ["", DISCRETION].contains(&self.reason.as_str()) || self.reason.starts_with(FORMER_DISCRETION);
        if is_vague || (!reasons.is_empty() && (has_new_hit || self.safety.len() > warnings)) {
            self.reason = if reasons.is_empty() { DISCRETION.into() } else { reasons.join("; ") };
        }
    }
}
