//! Records an override of a lookout. Its id is derived from the request id, so a retry finds the same override.

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::RecordId;
use crate::base::limits::OVERRIDES_MAX;
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::later::Later;
use crate::command::remember::{once, stamp};
use crate::command::update::current;
use crate::command::{Changed, Command, notices};
use crate::records::change::ChangeKind;
use crate::records::life::notice::Review;
use crate::screening::overrides::{OverrideDraft, OverrideHeader, StoredOverride, check_expiry};
use crate::storage::Slotted;
use crate::storage::handles::OVERRIDES;
use crate::storage::view::{Effects, Read, View, Write, unreadable};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordOverride {
    pub draft: OverrideDraft,
    /// The version of the lookout that the person was compared with. The identifiers are encrypted, so the node
    /// compares them before proposing, and the command is refused if the version has changed since.
    pub seen_version: u64,
    pub event: EventDraft,
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &RecordOverride) -> Read<Effects> {
    let draft = &command.draft;
    once(view, context, envelope, (draft.lookout, Some(draft.content)), &command.event, || {
        let lookout = match current(view, draft.dataset, draft.lookout, Some(command.seen_version))? {
            Ok(lookout) => lookout,
            Err(refusal) => return Ok(Err(refusal)),
        };
        if let Err(invalid) = check_expiry(draft.expires, context.time) {
            return Ok(Err(Refusal::new(RefusalCode::Invalid, invalid.to_string())));
        }
        let existing = OVERRIDES.of_lookout(view, draft.dataset, draft.lookout)?;
        if existing.iter().any(|other| other.header.id == draft.id) {
            let text = "an override of this id exists; make a new request id";
            return Ok(Err(Refusal::new(RefusalCode::RequestIdReused, text)));
        }
        let mut writes = match evict_if_full(&existing, context.time) {
            Ok(writes) => writes,
            Err(refusal) => return Ok(Err(refusal)),
        };
        if !writes.is_empty() && view.state().has_legal_hold(draft.lookout).map_err(unreadable)? {
            let text = format!("the lookout has {OVERRIDES_MAX} overrides, and a legal hold keeps the ended ones");
            return Ok(Err(Refusal::new(RefusalCode::OverrideLimit, text)));
        }
        let (review, change) = match envelope.command {
            Command::Later(Later::SubmitOverride(_)) => (Review::OverrideSubmitted, ChangeKind::Submitted),
            _ => (Review::OverrideRecorded, ChangeKind::Created),
        };
        writes.extend(notices::of_review(view, context, envelope, &lookout.header, review)?);
        Ok(recorded(context, envelope, command).map(|override_| {
            let version = override_.header.version();
            writes.push(OVERRIDES.put(override_));
            (writes, Changed { id: RecordId(draft.id.0), version, change: Some(change) })
        }))
    })
}

/// Makes room for one more override by deleting the one that has been out of force longest. Its events stay in the
/// audit log.
fn evict_if_full(existing: &[StoredOverride], now: UnixMillis) -> Result<Vec<Write>, Refusal> {
    if existing.len() < OVERRIDES_MAX {
        return Ok(Vec::new());
    }
    let inactive = existing.iter().map(|other| &other.header).filter(|header| !header.in_force(now));
    let inactive_since = |header: &OverrideHeader| header.ended.as_ref().map_or(header.expires, |ended| ended.at);
    match inactive.min_by_key(|header| (inactive_since(header), header.id)) {
        Some(oldest) => Ok(vec![OVERRIDES.delete(&(oldest.dataset, Slotted(oldest.lookout), oldest.id))]),
        None => {
            let text = format!("the lookout has {OVERRIDES_MAX} overrides in force, which is the most; end one first");
            Err(Refusal::new(RefusalCode::OverrideLimit, text))
        }
    }
}

fn recorded(context: Context, envelope: &Envelope, command: &RecordOverride) -> Result<StoredOverride, Refusal> {
    let recorded = stamp(context, envelope)?;
    let agency = envelope.caller.as_ref().map(|caller| caller.agency.clone());
    let agency = agency.ok_or_else(|| Refusal::new(RefusalCode::Invalid, "an override needs a caller"))?;
    // No `..`, so that a new field must be handled here.
    let OverrideDraft { id, dataset, lookout, expires, content: _, sealed } = command.draft.clone();
    let made_for = command.seen_version;
    let header = OverrideHeader { id, dataset, lookout, made_for, recorded, agency, expires, ended: None };
    Ok(StoredOverride { header, sealed })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::event::Verdict;
    use crate::base::ids::OverrideId;
    use crate::base::limits::OVERRIDE_VALID_MAX_MS;
    use crate::command::Outcome;
    use crate::command::testing::*;
    use crate::records::record::Dataset;

    fn existing(world: &World, lookout: RecordId) -> Vec<StoredOverride> {
        world.overrides(Dataset::Tecs, lookout).expect("reads")
    }

    #[test]
    fn an_override_is_stored_with_its_author_and_a_retry_changes_nothing() {
        let mut world = World::default();
        let lookout = world.created("one");
        let record = world.record_override(lookout, 1, 1_000);
        let first = world.apply(&record);
        let events = world.outbox();
        let Outcome::Changed(changed) = &first else { panic!("{first:?}") };
        assert_eq!((changed.version, changed.change), (1, Some(ChangeKind::Created)));
        let [one] = existing(&world, lookout).try_into().expect("one");
        assert_eq!(RecordId(one.header.id.0), changed.id);
        assert_eq!(
            (one.header.made_for, one.header.recorded.by.as_str(), one.header.agency.as_str()),
            (1, "officer", "CBP")
        );
        assert_eq!(events.last().map(|event| event.header.changes[0].id), Some(one.header.id.0));
        assert_eq!(world.apply(&record), first);
        assert_eq!((existing(&world, lookout), world.outbox().len()), (vec![one], events.len()));
        assert_eq!(world.history(lookout), [1], "the lookout itself is as it was");
    }

    #[test]
    fn a_request_id_reused_with_other_content_is_refused() {
        let mut world = World::default();
        let lookout = world.created("one");
        let mut record = world.record_override(lookout, 1, 1_000);
        world.apply(&record);
        let Command::RecordOverride(command) = &mut record.command else { unreachable!() };
        command.draft.content = crate::base::ids::Token([9; 16]);
        assert_eq!(code(&world.apply(&record)), Some(RefusalCode::RequestIdReused));
    }

    #[test]
    fn the_lookout_must_be_in_force_at_the_version_that_was_seen() {
        let mut world = World::default();
        let lookout = world.created("one");
        let update = world.update(lookout, 1, "two");
        let missing = world.record_override(RecordId([9; 16]), 1, 1_000);
        let stale = world.record_override(lookout, 1, 1_000);
        world.apply(&update);
        assert_eq!(code(&world.apply(&missing)), Some(RefusalCode::NoRecordAvailable));
        assert_eq!(code(&world.apply(&stale)), Some(RefusalCode::StaleVersion));
        let refused = world.outbox().pop().expect("event");
        assert_eq!(refused.header.verdict(), Some(Verdict::Refused));
        world.removed_by_two(lookout);
        let removed = world.record_override(lookout, 4, 1_000);
        assert_eq!(code(&world.apply(&removed)), Some(RefusalCode::NoRecordAvailable));
        assert!(existing(&world, lookout).is_empty());
    }

    #[test]
    fn an_expired_or_overlong_override_is_refused() {
        let mut world = World::default();
        let lookout = world.created("one");
        for valid_ms in [0, OVERRIDE_VALID_MAX_MS + 2] {
            let record = world.record_override(lookout, 1, valid_ms);
            let Outcome::Refused(refusal) = world.apply(&record) else { panic!("accepted") };
            assert_eq!(refusal.code, RefusalCode::Invalid);
            assert!(refusal.text.starts_with("expires: "), "{}", refusal.text);
        }
    }

    #[test]
    fn a_full_lookout_evicts_only_overrides_that_are_out_of_force() {
        let mut world = World::default();
        let lookout = world.created("one");
        let mut ids: Vec<OverrideId> = Vec::new();
        for number in 0..OVERRIDES_MAX {
            let record = world.record_override(lookout, 1, if number == 3 { 1_000 } else { 1_000_000 });
            assert!(matches!(world.apply(&record), Outcome::Changed(_)));
            ids.push(OverrideId::of_request(record.request));
        }
        let over = world.record_override(lookout, 1, 1_000_000);
        assert_eq!(code(&world.apply(&over)), Some(RefusalCode::OverrideLimit));
        let end = world.end_override(lookout, ids[5]);
        world.apply(&end);
        world.time.0 += 1_000;
        for gone in [5, 3] {
            let record = world.record_override(lookout, 1, 1_000_000);
            assert!(matches!(world.apply(&record), Outcome::Changed(_)));
            let left: Vec<OverrideId> = existing(&world, lookout).iter().map(|one| one.header.id).collect();
            assert_eq!(left.len(), OVERRIDES_MAX);
            assert!(!left.contains(&ids[gone]), "the longest expired override was evicted");
        }
        let over = world.record_override(lookout, 1, 1_000_000);
        assert_eq!(code(&world.apply(&over)), Some(RefusalCode::OverrideLimit));
    }
}
