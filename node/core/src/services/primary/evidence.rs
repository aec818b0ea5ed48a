//! What a traveller's chip, seals, visa and stays add to an answer, and how its audit event keeps that. None of it can be
//! computed again: the scans are not stored, and the trust store and the stays change.

use std::collections::BTreeSet;

use model::audit::beside::Inspected;
use model::base::ids::RecordId;
use model::records::record::StoredRecord;
use model::screening::verdict::Flag;
use prost::Message;
use proto::v1 as message;

use crate::services::primary::answer::LookedUp;
use crate::services::stays::{TravellerStay, shown_ids};

/// A row of an event whose `hits` is at least this holds evidence, of the member at the difference.
const FIRST_ROW: usize = 1 << 20;

#[derive(Default)]
pub struct Evidence {
    pub chip: Option<message::ChipCheck>,
    pub seals: Vec<message::SealCheck>,
    pub visa: Option<message::VisaStanding>,
    pub stay: Option<message::StayStanding>,
    /// An event keeps these among its terms.
    pub flags: BTreeSet<Flag>,
}

impl Evidence {
    /// Adds the visa and the stays, and returns their records.
    pub(super) fn add_stay(&mut self, found: TravellerStay) -> Vec<StoredRecord> {
        (self.visa, self.stay) = (found.visa, found.stay);
        self.flags.extend(found.flags);
        found.records
    }

    /// The ids of the visa and the I-94s that are shown.
    pub(super) fn shown_ids(&self) -> Vec<RecordId> {
        shown_ids(self.visa.as_ref(), self.stay.as_ref())
    }

    /// Whether it gives the state of a visa's record without naming the record.
    pub(super) fn has_unnamed_record(&self) -> bool {
        self.visa.as_ref().is_some_and(|it| it.id.is_empty() && !["unknown", "unchecked"].contains(&it.state.as_str()))
    }

    /// Its row in an event, unless there is nothing to keep.
    pub(super) fn kept(&self, member: usize) -> Option<Inspected> {
        let Self { chip, seals, visa, stay, flags: _ } = self;
        if chip.is_none() && seals.is_empty() && visa.is_none() && stay.is_none() {
            return None;
        }
        let (chip, seals, visa, stay) = (chip.clone(), seals.clone(), visa.clone(), stay.clone());
        let answer = message::TravellerAnswer { chip, seals, visa, stay, ..Default::default() };
        Some(Inspected { hits: FIRST_ROW + member, standing: Some(answer.encode_to_vec()), crossings: Vec::new() })
    }

    /// An event's other rows, and those with evidence, which come last.
    pub(super) fn split(rows: &[Inspected]) -> (&[Inspected], &[Inspected]) {
        rows.split_at(rows.iter().position(|row| row.hits >= FIRST_ROW).unwrap_or(rows.len()))
    }

    /// Reads what [`Self::kept`] writes.
    pub(super) fn of_row(row: &Inspected) -> Option<(usize, Self)> {
        let message::TravellerAnswer { chip, seals, visa, stay, .. } =
            message::TravellerAnswer::decode(row.standing.as_deref()?).ok()?;
        Some((row.hits.checked_sub(FIRST_ROW)?, Self { chip, seals, visa, stay, flags: BTreeSet::new() }))
    }
}

/// The flags of a party's evidence, each with its traveller's position.
pub(super) fn evidence_flags(members: &[LookedUp]) -> impl Iterator<Item = (u16, Flag)> {
    (1_u16..).zip(members).flat_map(|(place, found)| found.evidence.flags.iter().map(move |flag| (place, *flag)))
}
