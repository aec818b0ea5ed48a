//! Adds tally tokens, the index keys by which reports count crossings, to crossings that were stored without one. Like
//! re-encryption, it makes no version and no event.

use serde::{Deserialize, Serialize};

use crate::base::ids::{RecordId, Token};
use crate::cluster::slots::SlotSet;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::remember::misplaced_among;
use crate::records::record::{Dataset, RecordState};
use crate::records::report::tally::token_of;
use crate::storage::handles::{RECORDS, TALLIED, TIMED};
use crate::storage::view::{Effects, Read, Timed, View};
use crate::storage::{Slotted, Tallied};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TallyCrossings {
    pub tokens: Vec<(RecordId, Token)>,
    /// The slots in which every crossing has a tally token after this command.
    pub completes: SlotSet,
}

/// Skips a crossing that is gone or has a token. Refused as a whole if the group cannot write one of the slots.
pub fn decide(view: &dyn View, context: Context, command: &TallyCrossings) -> Read<Effects> {
    let TallyCrossings { tokens, completes } = command;
    let slots: SlotSet = tokens.iter().map(|(id, _)| id.slot()).chain(completes.iter()).collect();
    if let Some(refusal) = misplaced_among(view, context, slots.iter())? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let Tallied(done) = TALLIED.read(view, &())?.unwrap_or_default();
    let mut writes = vec![TALLIED.put(&(), &Tallied(done.iter().chain(completes.iter()).collect()))?];
    for (id, token) in tokens {
        if let Some(mut record) = RECORDS.read(view, &(Dataset::Bci, Slotted(*id)))?
            && record.header.state == RecordState::Active
            && token_of(&record.header).is_none()
            && let Some(position) = Timed::of(&record.header)
        {
            record.header.tokens.push(*token);
            record.header.tokens.sort_unstable();
            writes.extend([TIMED.put(*token, position), RECORDS.replace_version(record, true)]);
        }
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}
