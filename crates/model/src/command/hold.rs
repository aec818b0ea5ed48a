//! Places and releases holds on a record for a matter, such as a court case. A record with any hold cannot be removed.

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{MatterId, RecordId, Token};
use crate::base::limits::HOLDS_MAX;
use crate::cluster::feature::Feature;
use crate::command::Changed;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::loosen::{self, Loosen, Loosening};
use crate::command::remember::{once, replace, stamp};
use crate::command::update::{current, own};
use crate::records::change::ChangeKind;
use crate::records::life::Hold;
use crate::records::record::Dataset;
use crate::storage::view::{Effects, Read, View, Write};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeHold {
    pub dataset: Dataset,
    pub id: RecordId,
    pub matter: MatterId,
    /// `true` places the hold, and `false` releases it.
    pub placed: bool,
    pub event: EventDraft,
}

impl ChangeHold {
    /// Identifies the change in request deduplication.
    pub(super) fn request(&self) -> Token {
        Token(RecordId::of_object("hold", &format!("{} {}", self.matter, self.placed)).0)
    }
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &ChangeHold) -> Read<Effects> {
    if !command.placed && view.level()?.has(Feature::TwoPersonLoosening) {
        let request = Loosen { change: Loosening::Release(command.clone()), may_approve: false };
        return loosen::decide(view, context, envelope, &request);
    }
    let request = (command.id, Some(command.request()));
    once(view, context, envelope, request, &command.event, || change(view, context, envelope, command))
}

/// Applies the change, without checking for a second person.
pub(super) fn change(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    ChangeHold { dataset, id, matter, placed, .. }: &ChangeHold,
) -> Read<Result<(Vec<Write>, Changed), Refusal>> {
    let before = match own(envelope, current(view, *dataset, *id, None)?) {
        Ok(before) => before,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let stamp = match stamp(context, envelope) {
        Ok(stamp) => stamp,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let mut life = before.header.life.clone();
    if life.holds.iter().any(|hold| hold.matter == *matter) == *placed {
        return Ok(Ok((Vec::new(), Changed { id: *id, version: before.header.version, change: None })));
    }
    life.holds.retain(|hold| hold.matter != *matter);
    if *placed {
        if life.holds.len() >= HOLDS_MAX {
            let text = format!("matter: the record is kept for {HOLDS_MAX} matters, which is the most");
            return Ok(Err(Refusal::new(RefusalCode::Invalid, text)));
        }
        life.holds.push(Hold { matter: matter.clone(), placed: stamp.clone() });
    }
    let kind = if *placed { ChangeKind::Held } else { ChangeKind::Released };
    replace(view, context, envelope, &before, before.living(life, stamp), kind).map(Ok)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::later::Later;
    use crate::command::testing::*;
    use crate::command::{Command, Outcome};
    use crate::records::record::RecordState;

    fn hold(world: &mut World, id: RecordId, matter: &str, placed: bool) -> Outcome {
        let matter = MatterId::new(matter).expect("a code");
        let command = ChangeHold { dataset: Dataset::Tecs, id, matter, placed, event: event() };
        let envelope = world.envelope(Command::ChangeHold(command.clone()));
        let outcome = world.apply(&envelope);
        if placed {
            return outcome;
        }
        let confirm = Later::Loosen(Box::new(Loosen { change: Loosening::Release(command), may_approve: true }));
        let envelope = asked_by("supervisor", world.envelope(confirm.into()));
        world.apply(&envelope)
    }

    fn changed(outcome: &Outcome) -> Option<ChangeKind> {
        match outcome {
            Outcome::Changed(changed) => changed.change,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_held_record_stays_until_its_last_hold_is_released() {
        let mut world = World::default();
        let id = world.created("one");
        for matter in ["case-1", "case-2"] {
            assert_eq!(changed(&hold(&mut world, id, matter, true)), Some(ChangeKind::Held));
            assert_eq!(changed(&hold(&mut world, id, matter, true)), None);
        }
        for matter in ["case-1", "case-2"] {
            let ask = world.ask_removal(id);
            let Outcome::Refused(refusal) = world.apply(&ask) else { panic!("asked") };
            assert_eq!(refusal.code, RefusalCode::Held);
            assert!(refusal.text.ends_with("case-2"), "{}", refusal.text);
            assert_eq!(changed(&hold(&mut world, id, matter, false)), Some(ChangeKind::Released));
        }
        let (ask, second) = (world.ask_removal(id), asked_by("supervisor", world.remove(id, None)));
        assert!(matches!(world.apply(&ask), Outcome::Changed(_)));
        hold(&mut world, id, "case-3", true);
        assert_eq!(code(&world.apply(&second)), Some(RefusalCode::Held), "a hold blocks a pending removal too");
    }

    #[test]
    fn a_delisted_entry_stays_while_it_is_held() {
        let mut world = World::default();
        let state =
            |world: &World| world.record(Dataset::Tecs, source_id("a")).expect("reads").expect("there").header.state;
        for envelope in [world.import_begin(1), world.import_batch(1, &[("a", "1"), ("b", "1")])] {
            world.apply(&envelope);
        }
        hold(&mut world, source_id("a"), "case-1", true);
        for (import, held) in [(2, true), (3, false)] {
            let begin = world.import_begin(import);
            let batch = world.import_batch(import, &[("b", "1")]);
            let sweep = world.import_sweep(import, None);
            [begin, batch, sweep].iter().for_each(|envelope| drop(world.apply(envelope)));
            let expected = if held { RecordState::Active } else { RecordState::Removed };
            assert_eq!(state(&world), expected);
            if held {
                hold(&mut world, source_id("a"), "case-1", false);
            }
        }
    }
}
