//! Requests the removal of a record. If that needs two people, the first request is stored with the record and a second
//! person's request removes it, so that no one can delete it unobserved.

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::RecordId;
use crate::command::Changed;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::remember::{once, replace, stamp};
use crate::command::remove::{gone, held, may_remove};
use crate::command::update::{current, own};
use crate::records::life::Step;
use crate::records::record::Dataset;
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestRemoval {
    pub dataset: Dataset,
    pub id: RecordId,
    /// The version that the writer saw. `None` accepts any version.
    pub expected_version: Option<u64>,
    pub event: EventDraft,
}

/// The outcome depends only on log order: the second request completes the removal, even if its sender expected to be
/// first.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &RequestRemoval) -> Read<Effects> {
    once(view, context, envelope, (command.id, None), &command.event, || {
        let before = match own(envelope, current(view, command.dataset, command.id, command.expected_version)?) {
            Ok(before) => before,
            Err(refusal) => return Ok(Err(refusal)),
        };
        if may_remove(view, envelope, &before)? {
            return gone(view, context, envelope, &before);
        }
        if before.header.life.removal.is_some() {
            return Ok(Ok((Vec::new(), Changed { id: command.id, version: before.header.version, change: None })));
        }
        let stamp = match held(&before).map_or_else(|| stamp(context, envelope), Err) {
            Ok(stamp) => stamp,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let Some(after) = before.advanced(Step::RequestRemoval, stamp) else {
            return Ok(Err(Refusal::new(RefusalCode::WrongState, "the record is not in force")));
        };
        replace(view, context, envelope, &before, after, Step::RequestRemoval.change()).map(Ok)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::testing::*;
    use crate::command::{Command, Outcome};
    use crate::records::change::ChangeKind;
    use crate::records::record::{AccessLevel, RecordKind, RecordState};

    fn change(outcome: &Outcome) -> Option<ChangeKind> {
        match outcome {
            Outcome::Changed(changed) => changed.change,
            other => panic!("{other:?}"),
        }
    }

    fn state(world: &World, id: RecordId) -> RecordState {
        world.record(Dataset::Tecs, id).expect("reads").expect("there").header.state
    }

    #[test]
    fn one_person_requests_and_another_removes_by_either_command() {
        for by_removal in [true, false] {
            let mut world = World::default();
            let id = world.created("one");
            let alone = world.remove(id, None);
            assert_eq!(code(&world.apply(&alone)), Some(RefusalCode::SecondPerson));
            let request = world.ask_removal(id);
            assert_eq!(change(&world.apply(&request)), Some(ChangeKind::RemovalRequested));
            let (again, alone) = (world.ask_removal(id), world.remove(id, None));
            assert_eq!(change(&world.apply(&again)), None, "a repeated request changes nothing");
            assert_eq!(code(&world.apply(&alone)), Some(RefusalCode::SecondPerson), "the requester cannot confirm");
            assert_eq!(state(&world, id), RecordState::Active);

            let second = if by_removal { world.ask_removal(id) } else { world.remove(id, Some(2)) };
            let second = asked_by("supervisor", second);
            let first = world.apply(&second);
            assert_eq!(change(&first), Some(ChangeKind::Removed));
            assert_eq!((state(&world, id), world.history(id)), (RecordState::Removed, vec![1, 2, 3]));
            assert_eq!(world.apply(&second), first, "a retry is answered from memory");
        }
    }

    #[test]
    fn an_edit_or_a_refusal_withdraws_the_removal_request() {
        let mut world = World::default();
        let id = world.created("one");
        let (request, update) = (world.ask_removal(id), world.update(id, 2, "two"));
        world.apply(&request);
        world.apply(&update);
        let second = asked_by("supervisor", world.ask_removal(id));
        assert_eq!(
            change(&world.apply(&second)),
            Some(ChangeKind::RemovalRequested),
            "the edit withdrew the earlier request, so this counts as the first"
        );
        let refuse = world.advance(id, Step::RefuseRemoval);
        assert_eq!(change(&world.apply(&refuse)), Some(ChangeKind::RemovalRefused));
        let alone = asked_by("supervisor", world.remove(id, None));
        assert_eq!(code(&world.apply(&alone)), Some(RefusalCode::SecondPerson));
    }

    #[test]
    fn one_is_enough_where_nobody_else_sees_it_and_for_other_kinds_but_not_for_a_listed_lookout() {
        let remove_alone = |kind: RecordKind, level: AccessLevel, labels: &[&str]| {
            let mut world = World::default();
            let mut create = world.create(level.number(), "one");
            let Command::CreateRecord(command) = &mut create.command else { unreachable!() };
            (command.draft.kind, command.draft.labels) = (kind, labels.iter().map(ToString::to_string).collect());
            let id = command.draft.id;
            assert!(matches!(world.apply(&create), Outcome::Changed(_)));
            let remove = world.remove(id, None);
            code(&world.apply(&remove))
        };
        let needs_two = Some(RefusalCode::SecondPerson);
        assert_eq!(remove_alone(RecordKind::Subject, AccessLevel::One, &[]), needs_two);
        assert_eq!(remove_alone(RecordKind::Lookout, AccessLevel::Four, &["U:supervisor"]), needs_two);
        assert_eq!(remove_alone(RecordKind::Lookout, AccessLevel::Four, &["U:officer"]), None);
        assert_eq!(remove_alone(RecordKind::Link, AccessLevel::One, &[]), None);

        let mut world = World::default();
        for envelope in [world.import_begin(1), world.import_batch(1, &[("a", "1")])] {
            world.apply(&envelope);
        }
        let (alone, request) = (world.remove(source_id("a"), None), world.ask_removal(source_id("a")));
        assert_eq!(code(&world.apply(&alone)), needs_two);
        assert_eq!(change(&world.apply(&request)), Some(ChangeKind::RemovalRequested));
        let remove = asked_by("supervisor", world.remove(source_id("a"), None));
        assert_eq!(change(&world.apply(&remove)), Some(ChangeKind::Removed));
    }
}
