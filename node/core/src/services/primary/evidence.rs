//! What a traveller's chip, seals, visa and stays add to an answer, and how its audit event keeps that. None of it can be
//! computed again: the scans are not stored, and the trust store and the stays change.

use model::audit::beside::Inspected;
use model::base::ids::RecordId;
use prost::Message;
use proto::v1 as message;

use crate::services::audit_events::answer::HIDDEN_VISA;
use crate::services::stays::shown_ids;

/// Evidence is stored in an event's `Inspected` rows, reusing their field `hits`. A row holds evidence if `hits` is at
/// least this, and `hits - FIRST_ROW` (without the bit `HIDDEN_VISA`) is the party member's position.
const FIRST_ROW: usize = 1 << 20;

#[derive(Default)]
pub struct Evidence {
    pub chip: Option<message::ChipCheck>,
    pub seals: Vec<message::SealCheck>,
    pub visa: Option<message::VisaStanding>,
    /// Whether `visa` is based on a record that the officer may not read. `visa` then does not name that record.
    pub is_visa_hidden: bool,
    pub stay: Option<message::StayStanding>,
}

impl Evidence {
    /// The ids of the visa and the I-94s that are shown.
    pub(super) fn shown_ids(&self) -> Vec<RecordId> {
        shown_ids(self.visa.as_ref(), self.stay.as_ref())
    }

    /// Encodes the evidence as a row of an audit event. None if there is no evidence.
    pub(super) fn to_audit_row(&self, member: usize) -> Option<Inspected> {
        let Self { chip, seals, visa, is_visa_hidden, stay } = self;
        if chip.is_none() && seals.is_empty() && visa.is_none() && stay.is_none() {
            return None;
        }
        let (chip, seals, visa, stay) = (chip.clone(), seals.clone(), visa.clone(), stay.clone());
        let answer = message::TravellerAnswer { chip, seals, visa, stay, ..Default::default() };
        let hits = FIRST_ROW + member + if *is_visa_hidden { HIDDEN_VISA } else { 0 };
        Some(Inspected { hits, standing: Some(answer.encode_to_vec()), crossings: Vec::new() })
    }

    /// Splits an event's rows into those without evidence and those with it, which come last.
    pub(super) fn split(rows: &[Inspected]) -> (&[Inspected], &[Inspected]) {
        rows.split_at(rows.iter().position(|row| row.hits >= FIRST_ROW).unwrap_or(rows.len()))
    }

    /// Reads what [`Self::to_audit_row`] writes.
    pub(super) fn of_row(row: &Inspected) -> Option<(usize, Self)> {
        let message::TravellerAnswer { chip, seals, visa, stay, .. } =
            message::TravellerAnswer::decode(row.standing.as_deref()?).ok()?;
        let (member, is_visa_hidden) = ((row.hits & !HIDDEN_VISA).checked_sub(FIRST_ROW)?, row.hits & HIDDEN_VISA != 0);
        Some((member, Self { chip, seals, visa, is_visa_hidden, stay }))
    }
}
