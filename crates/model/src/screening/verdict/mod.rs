//! The one rule that turns what is known about a traveller, a vehicle or a party into a [`Verdict`]. Lanes, `screen`,
//! batches, standing vetting, manifests and cases all use it.
//!
//! Adding a finding never makes a verdict more lenient, and the order of findings does not matter.

mod flag;
mod history;
#[cfg(test)]
mod verdict_test;

use std::collections::BTreeSet;

pub use self::flag::Flag;
pub use self::history::history_flags;
use crate::identity::ssn;
use crate::records::lookout::Lookout;
use crate::screening::primary::{Advice, Cause, Ground, Referral, decide};

/// Instructions in one verdict. Further ones are replaced by a line that says so.
const INSTRUCTIONS_MAX: usize = 16;
const INSTRUCTION_CHARS_MAX: usize = 500;
const MORE_INSTRUCTIONS: &str = "More lookouts have instructions; open their records";
const NOT_SEARCHED: &str = "not all records were searched";

crate::coded! {
    /// What an officer is shown, the most severe first. It refines [`Advice`].
    #[non_exhaustive]
    pub enum State {
        1 "refer" => Refer,
        /// Nothing was found, and something was not checked.
        2 "ask-again" => AskAgain,
        /// Nothing was found so far, and a partner has yet to answer.
        3 "wait" => Wait,
        /// Nothing calls for a referral, but the officer must check a detail before letting the traveller pass.
        4 "compare" => Compare,
        5 "go" => Go,
    }
}

impl State {
    /// The advice for a client that knows no states.
    pub fn advice(self) -> Advice {
        match self {
            Self::Refer => Advice::Refer,
            Self::AskAgain | Self::Wait => Advice::AskAgain,
            Self::Compare | Self::Go => Advice::Go,
        }
    }
}

/// Everything that is known about one subject or a whole party.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Findings {
    /// From lookouts and documents.
    pub causes: BTreeSet<Cause>,
    /// From partners, the manifest, chips, seals, visas, stays and earlier crossings.
    pub flags: BTreeSet<Flag>,
    pub instructions: Vec<String>,
    /// The local checks that are incomplete. The verdict can be GO only if this is empty.
    pub unchecked: Vec<String>,
}

/// What to do, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verdict {
    pub state: State,
    /// The main reason, in one line.
    pub reason: String,
    /// Set if the state is [`State::Refer`].
    pub referral: Option<Referral>,
    /// The codes of all causes and flags.
    pub reasons: Vec<&'static str>,
    /// The codes of officer safety warnings.
    pub safety: BTreeSet<&'static str>,
    pub instructions: Vec<String>,
    pub unchecked: Vec<String>,
}

impl Findings {
    /// The result of a search. Unless it was complete and left nothing `unchecked`, the verdict is never GO.
    pub fn new(causes: impl IntoIterator<Item = Cause>, mut unchecked: Vec<String>, is_complete: bool) -> Self {
        if !is_complete && unchecked.is_empty() {
            unchecked.push(NOT_SEARCHED.into());
        }
        Self { causes: causes.into_iter().collect(), flags: BTreeSet::new(), instructions: Vec::new(), unchecked }
    }

    /// These findings and those of another subject or query.
    pub fn merged(mut self, other: &Self) -> Self {
        self.causes.extend(&other.causes);
        self.flags.extend(&other.flags);
        for (lines, others) in [(&mut self.instructions, &other.instructions), (&mut self.unchecked, &other.unchecked)]
        {
            for line in others {
                if !lines.contains(line) {
                    lines.push(line.clone());
                }
            }
        }
        self
    }

    /// Applies the rule.
    pub fn verdict(&self) -> Verdict {
        let grounds = self.causes.iter().map(|cause| Ground { cause: *cause, whom: 0, record: None }).collect();
        let local = decide(&grounds, self.unchecked.is_empty());
        let local_state = match local.advice {
            Advice::Refer => State::Refer,
            Advice::AskAgain => State::AskAgain,
            Advice::Go if local.safety.is_empty() => State::Go,
            Advice::Go => State::Compare,
        };
        // Among equally severe findings the local one gives the reason, unless only a partner warns of danger.
        let outranks = |flag: &Flag| match flag.state() {
            State::Refer if flag.is_dangerous() => !self.causes.contains(&Cause::ArmedAndDangerous),
            State::Go => local_state == State::Go && self.causes.is_empty(),
            state => state < local_state,
        };
        let flag = self.flags.iter().copied().filter(outranks).min_by_key(|flag| flag.state());
        let (state, reason, referral) = match flag {
            Some(flag) => (flag.state(), flag.line().into(), local.referral.or(flag.referral())),
            None => (local_state, local.reason, local.referral),
        };
        let mut safety = local.safety;
        if self.flags.iter().any(|flag| flag.is_dangerous()) {
            safety.extend(Cause::ArmedAndDangerous.rule().safety);
        }
        let mut instructions = self.instructions.clone();
        if instructions.len() > INSTRUCTIONS_MAX {
            instructions.truncate(INSTRUCTIONS_MAX - 1);
            instructions.push(MORE_INSTRUCTIONS.into());
        }
        let reasons = self.causes.iter().map(|cause| cause.code()).chain(self.flags.iter().map(|flag| flag.code()));
        let unchecked = self.unchecked.clone();
        Verdict { state, reason, referral, reasons: reasons.collect(), safety, instructions, unchecked }
    }
}

/// What a lookout tells officers besides its action and reason, each as one line of limited length.
pub fn instructions_of(lookout: &Lookout) -> Vec<String> {
    let words = lookout.remarks.iter().flat_map(|remarks| remarks.split_whitespace());
    let line = ssn::guarded_text(&Vec::from_iter(words).join(" "));
    match line.char_indices().nth(INSTRUCTION_CHARS_MAX) {
        _ if line.is_empty() => Vec::new(),
        Some((end, _)) => vec![format!("{}… (continued in the record)", &line[..end])],
        None => vec![line],
    }
}
