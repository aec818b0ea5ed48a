//! Records an officer's decision on the travellers at a lane. Each gets a crossing, all in one log entry, so a retry
//! finds either all of them or none.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, Token};
use crate::base::limits::TRAVELLERS_MAX;
use crate::cluster::outbox::Message;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::remember::{AUDIT, Decided, changed, misplaced, once_here, put, stamp, told};
use crate::records::change::ChangeKind;
use crate::records::record::{AccessLevel, Draft, RecordKind, StoredRecord};
use crate::storage::Slotted;
use crate::storage::handles::RECORDS;
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordCrossings {
    /// In party order. The ids come from [`RecordId::of_request_at`].
    pub drafts: Vec<Draft>,
    pub event: EventDraft,
}

/// Crossings are level 1 and belong to the officer's agency. A request id that is reused with other travellers is
/// refused, and none of them is recorded.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &RecordCrossings) -> Read<Effects> {
    let RecordCrossings { drafts, event } = command;
    let first = RecordId::of_request(envelope.request);
    if let Some(refusal) = misplaced(view, context, first.slot())? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    once_here(view, context, envelope, (first, Some(content(drafts))), event, || {
        let refused =
            |refusal: Refusal| Decided::refused(told(event, Verdict::Refused, Some(refusal.code), Vec::new()), refusal);
        if let Some(refusal) = refusal(view, envelope, drafts)? {
            return Ok(refused(refusal));
        }
        let stamp = match stamp(context, envelope) {
            Ok(stamp) => stamp,
            Err(refusal) => return Ok(refused(refusal)),
        };
        let records: Vec<_> = drafts.iter().map(|draft| StoredRecord::created(draft, stamp.clone())).collect();
        let changes = records.iter().map(|record| {
            let header = &record.header;
            ChangedRecord::new(header.id, header.version, ChangeKind::Created)
        });
        let event = told(event, Verdict::Changed, None, changes.collect());
        let outcome = Outcome::Changed(changed(&records[0], ChangeKind::Created));
        let writes = records.into_iter().flat_map(|record| put(None, record)).collect();
        Ok(Decided { writes, outcome, posts: vec![(AUDIT, Message::Audit(event))] })
    })
}

/// A digest that identifies the travellers of one call.
pub(super) fn content(drafts: &[Draft]) -> Token {
    let digest = drafts.iter().fold(Sha256::new(), |digest, draft| digest.chain_update(draft.content.0)).finalize();
    let mut content = [0; 16];
    content.copy_from_slice(&digest[..16]);
    Token(content)
}

fn refusal(view: &dyn View, envelope: &Envelope, drafts: &[Draft]) -> Read<Option<Refusal>> {
    if drafts.is_empty() || drafts.len() > TRAVELLERS_MAX {
        let text = format!("{} crossings, 1 to {TRAVELLERS_MAX} are allowed", drafts.len());
        return Ok(Some(Refusal::new(RefusalCode::Invalid, text)));
    }
    let agency = envelope.caller.as_ref().map(|caller| &caller.agency);
    for (index, draft) in (0..).zip(drafts) {
        let is_crossing = draft.kind == RecordKind::Crossing
            && draft.id == RecordId::of_request_at(envelope.request, index)
            && (draft.level, draft.labels.is_empty()) == (AccessLevel::One, true);
        if !is_crossing {
            return Ok(Some(Refusal::new(
                RefusalCode::Invalid,
                format!("record {index} is no crossing of this request"),
            )));
        }
        if agency != Some(&draft.owner) {
            return Ok(Some(Refusal::new(RefusalCode::Owner, "a crossing is the agency's whose officer decided")));
        }
        if RECORDS.read(view, &(draft.dataset, Slotted(draft.id)))?.is_some() {
            let text = "a crossing of this id exists; make a new request id";
            return Ok(Some(Refusal::new(RefusalCode::RequestIdReused, text)));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::AgencyId;
    use crate::command::Command;
    use crate::command::testing::*;

    fn crossings(world: &mut World, contents: &[&str]) -> Envelope {
        let mut envelope = world.envelope(Command::Tick(()));
        envelope.command = command(&envelope, contents);
        envelope
    }

    fn command(envelope: &Envelope, contents: &[&str]) -> Command {
        let draft = |(index, content): (u16, &&str)| {
            let id = RecordId::of_request_at(envelope.request, index);
            Draft { kind: RecordKind::Crossing, ..draft(id, content) }
        };
        let drafts = (0..).zip(contents).map(draft).collect();
        Command::RecordCrossings(RecordCrossings { drafts, event: event() })
    }

    fn token(content: &str) -> Token {
        draft(RecordId([0; 16]), content).tokens[0]
    }

    #[test]
    fn a_family_is_recorded_once_however_often_it_is_sent() {
        let mut world = World::default();
        let envelope = crossings(&mut world, &["ann", "ben", "ann"]);
        let first = world.apply(&envelope);
        let ids: Vec<_> = (0..3).map(|index| RecordId::of_request_at(envelope.request, index)).collect();
        assert!(matches!(&first, Outcome::Changed(changed) if changed.id == ids[0] && changed.version == 1));
        let mut both = vec![ids[0], ids[2]];
        both.sort_unstable();
        assert_eq!((world.timed(token("ann")), world.timed(token("ben"))), (both, vec![ids[1]]));
        let [event]: [EventDraft; 1] = world.outbox().try_into().expect("one event for all");
        assert_eq!(event.header.changes.iter().map(|changed| RecordId(changed.id)).collect::<Vec<_>>(), ids);
        assert_eq!(world.apply(&envelope), first);
        assert_eq!((world.outbox().len(), world.history(ids[1])), (1, vec![1]), "no second crossing, no second event");
    }

    #[test]
    fn a_request_id_with_other_travellers_records_none_of_them() {
        let mut world = World::default();
        let mut envelope = crossings(&mut world, &["ann", "ben"]);
        world.apply(&envelope);
        for contents in [&["ann", "ben", "eve"][..], &["ann"], &["ben", "ann"]] {
            envelope.command = command(&envelope, contents);
            assert_eq!(code(&world.apply(&envelope)), Some(RefusalCode::RequestIdReused), "{contents:?}");
        }
        assert!(world.timed(token("eve")).is_empty());
    }

    #[test]
    fn only_crossings_of_the_callers_agency_are_recorded() {
        let change = |change: fn(&mut Draft)| {
            let mut world = World::default();
            let mut envelope = crossings(&mut world, &["ann", "ben"]);
            let Command::RecordCrossings(command) = &mut envelope.command else { unreachable!() };
            change(&mut command.drafts[1]);
            let refused = code(&world.apply(&envelope));
            assert_eq!(
                world.history(RecordId::of_request(envelope.request)),
                [0_u64; 0],
                "no part of the party is recorded"
            );
            refused
        };
        assert_eq!(change(|draft| draft.kind = RecordKind::Lookout), Some(RefusalCode::Invalid));
        assert_eq!(change(|draft| draft.id = RecordId([1; 16])), Some(RefusalCode::Invalid));
        assert_eq!(change(|draft| draft.level = AccessLevel::Four), Some(RefusalCode::Invalid));
        assert_eq!(change(|draft| draft.owner = AgencyId::new("IRS").expect("code")), Some(RefusalCode::Owner));
        let mut world = World::default();
        let none = crossings(&mut world, &[]);
        assert_eq!(code(&world.apply(&none)), Some(RefusalCode::Invalid));
    }

    #[test]
    fn a_removed_crossing_is_no_longer_found() {
        let mut world = World::default();
        let envelope = crossings(&mut world, &["ann"]);
        world.apply(&envelope);
        let remove = world.remove(RecordId::of_request(envelope.request), None);
        assert!(matches!(world.apply(&remove), Outcome::Changed(_)));
        assert!(world.timed(token("ann")).is_empty());
    }
}
