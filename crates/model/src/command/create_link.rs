//! Links two records (F25). The link is itself a record. Its ends may belong to other groups, so they are notified
//! through the outbox.

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::RecordId;
use crate::cluster::outbox::Message;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::remember::{changed, once, post_to_slots, put, stamp};
use crate::records::change::ChangeKind;
use crate::records::link::Told;
use crate::records::record::{AccessLevel, Draft, RecordKind, StoredRecord};
use crate::storage::Slotted;
use crate::storage::handles::{LINKED, RECORDS};
use crate::storage::view::{Effects, Read, View, Write};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateLink {
    pub draft: Draft,
    /// The two linked records: a plaintext copy of what the encrypted body says. The receiving node has checked that
    /// the caller can see both.
    pub ends: [RecordId; 2],
    pub event: EventDraft,
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &CreateLink) -> Read<Effects> {
    let CreateLink { draft, ends, event } = command;
    once(view, context, envelope, (draft.id, Some(draft.content)), event, || {
        // A link is visible to anyone who sees both ends, so it must have no labels of its own.
        let is_valid = draft.kind == RecordKind::Link && draft.level == AccessLevel::One && draft.labels.is_empty();
        if !is_valid || ends[0] == ends[1] {
            let text = "a link is between two records, and of level 1 without labels";
            return Ok(Err(Refusal::new(RefusalCode::Invalid, text)));
        }
        if RECORDS.read(view, &(draft.dataset, Slotted(draft.id)))?.is_some() {
            let text = "a record of this id exists; make a new request id";
            return Ok(Err(Refusal::new(RefusalCode::RequestIdReused, text)));
        }
        let record = match stamp(context, envelope) {
            Ok(stamp) => StoredRecord::created(draft, stamp),
            Err(refusal) => return Ok(Err(refusal)),
        };
        let changed = changed(&record, ChangeKind::Created);
        let mut writes = put(None, record);
        writes.extend(ends.map(|end| LINKED.put(draft.id, end)));
        writes.extend(tell(view, draft.id, ends, true)?);
        Ok(Ok((writes, changed)))
    })
}

/// Notifies a link's ends whether it is in force. All of a link's messages use the queues of its slot, so they arrive
/// in order.
pub fn tell(view: &dyn View, link: RecordId, ends: &[RecordId], holds: bool) -> Read<Vec<Write>> {
    let message_to = |end: &RecordId| (end.slot(), Message::Link(Told { end: *end, link, holds }));
    post_to_slots(view, link.slot(), ends.iter().map(message_to).collect())
}
