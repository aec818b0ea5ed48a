//! Applies the entry rules to an admission that is not decided at a lane: an outcome of secondary, or a correction.

use model::records::admission::is_entry;
use model::records::case::i94::I94;
use model::screening::verdict::State;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::cases::stays::warning;
use crate::services::primary::advised::Advised;
use crate::services::primary::correct_fields::traveller_of;
use crate::services::primary::dispose::Dispositions;
use crate::services::primary::lane::Vehicle;
use crate::services::stays::{Entry, Note, Occasion};

impl Dispositions {
    /// Screens the crossing's traveller, fits the I-94's term to the rules, and returns what the officer is told. Call
    /// it after `check_entry`.
    pub async fn check_entry_rules(
        &self,
        admitted: &Admitted,
        entry: Entry<'_>,
        i94: Option<&mut I94>,
    ) -> Result<Vec<Note>, ApiError> {
        let crossing = entry.crossing;
        if !is_entry(crossing) || crossing.class_of_admission.is_none() {
            return Ok(Vec::new());
        }
        let occasion = Occasion { encounter: crossing.encounter, direction: crossing.direction };
        let (travellers, vehicle) = ([traveller_of(crossing)], Vehicle { plate: "", conveyance: "" });
        let mut advised = self.screened_advice(admitted, occasion, crossing.mode, &travellers, vehicle).await?;
        let Advised { state, entry: mut facts } = advised.swap_remove(0);
        let is_on = !matches!(self.case_reader.entry_rules.get(&self.groups), Ok(None));
        let has_failed = is_on && state == State::AskAgain && facts.traveller.is_none() && crossing.document.is_some();
        // A crossing does not store the expiry date printed in the passport, so use the one that this node read at the
        // lane, if any.
        let printed = self.inspector.parties.passport_expiry(crossing);
        facts.passport_expires = facts.passport_expires.into_iter().chain(printed).min();
        if let Some(passport) = facts.traveller.as_mut().and_then(|it| it.documents.first_mut()) {
            passport.expires = passport.expires.or(printed);
        }
        let mut notes = self.apply_rules(entry, &facts, i94);
        let unchecked = warning("class_of_admission", "the entry rules could not be checked");
        notes.extend(has_failed.then_some(Note { warning: unchecked, needs_reason: true }));
        Ok(notes)
    }
}
