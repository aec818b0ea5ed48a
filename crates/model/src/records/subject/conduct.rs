//! A subject's reported conduct: violations, and officers' narratives of their encounters (F7).

use serde::{Deserialize, Serialize};

use super::today::Today;
use crate::base::date::PartialDate;
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, UserId};
use crate::base::limits::{NAME_CHARS_MAX, NARRATIVE_CHARS_MAX};
use crate::base::text::text;

/// A violation of any law, found by an agency.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The statute or code: `19 USC 1497`.
    pub code: String,
    pub date: PartialDate,
    pub place: Option<String>,
    pub text: String,
    pub agency: AgencyId,
}

/// An officer's own account. It cannot be edited.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Narrative {
    /// The date of the events described.
    pub date: PartialDate,
    pub author: UserId,
    pub text: String,
}

impl Violation {
    pub(super) fn validate(&self, today: Today) -> Result<(), Invalid> {
        // No `..`, so that a new field must be handled here.
        let Self { code, date, place, text: words, agency: _ } = self;
        text("code", code, NAME_CHARS_MAX, true)?;
        today.has_seen("date", *date)?;
        if let Some(place) = place {
            text("place", place, NAME_CHARS_MAX, true)?;
        }
        text("text", words, NARRATIVE_CHARS_MAX, false)
    }

    pub(super) fn chars(&self) -> usize {
        let place = self.place.as_ref().map_or(0, |place| place.chars().count());
        self.code.chars().count() + place + self.text.chars().count()
    }
}

impl Narrative {
    pub(super) fn validate(&self, today: Today) -> Result<(), Invalid> {
        // No `..`, so that a new field must be handled here.
        let Self { date, author: _, text: words } = self;
        today.has_seen("date", *date)?;
        text("text", words, NARRATIVE_CHARS_MAX, false)
    }
}

/// Checks that existing narratives are unchanged and that new ones are attributed to the writer.
pub fn check_narratives(now: &[Narrative], before: &[Narrative], writer: &UserId) -> Result<(), Invalid> {
    for (at, narrative) in before.iter().enumerate() {
        if now.get(at) != Some(narrative) {
            let reason = "is missing or altered: narratives can only be appended";
            return Err(Invalid::new(format!("narratives[{at}]"), reason.into()));
        }
    }
    let foreign = now.iter().enumerate().skip(before.len()).find(|(_, narrative)| narrative.author != *writer);
    match foreign {
        Some((at, _)) => {
            Err(Invalid::new(format!("narratives[{at}].author"), format!("must be the current user, {writer}")))
        }
        None => Ok(()),
    }
}
