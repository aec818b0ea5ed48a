//! Attaches an image to a record. Its id derives from the record and the image bytes, so they are stored once
//! regardless of repeats and captions. An image is removed like any other record.

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::RecordId;
use crate::command::Changed;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::remember::{changed, once, put, stamp};
use crate::command::update::{current, own};
use crate::crypto::sealed::Sealed;
use crate::records::change::ChangeKind;
use crate::records::image::{StoredImage, may_have_images};
use crate::records::record::{Draft, RecordHeader, RecordKind, RecordState, StoredRecord};
use crate::storage::Slotted;
use crate::storage::handles::{IMAGES, RECORDS};
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttachImage {
    pub record: RecordId,
    /// The image's metadata.
    pub draft: Draft,
    /// Its bytes.
    pub content: Sealed,
    pub event: EventDraft,
}

/// Only the owner of a record in force may attach images to it (R20).
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &AttachImage) -> Read<Effects> {
    let AttachImage { record, draft, content, event } = command;
    let (dataset, id) = (draft.dataset, draft.id);
    once(view, context, envelope, (id, Some(draft.content)), event, || {
        let (record, before) =
            (own(envelope, current(view, dataset, *record, None)?), RECORDS.read(view, &(dataset, Slotted(id)))?);
        Ok(record.and_then(|record| {
            let is_other_kind = before.as_ref().is_some_and(|before| before.header.kind != RecordKind::Image);
            if is_other_kind || !fits_record(draft, &record.header) {
                return Err(Refusal::new(RefusalCode::Invalid, "this is no image of that record"));
            }
            let stamp = stamp(context, envelope)?;
            let Some(before) = before else {
                let first = StoredRecord::created(draft, stamp);
                let (changed, mut writes) = (changed(&first, ChangeKind::Created), put(None, first));
                writes.push(IMAGES.put(StoredImage { dataset, id, sealed: content.clone() }));
                return Ok((writes, changed));
            };
            if before.header.state == RecordState::Active && before.header.content == draft.content {
                return Ok((Vec::new(), Changed { id, version: before.header.version, change: None }));
            }
            let after = before.updated(draft, stamp);
            let changed = changed(&after, ChangeKind::Updated);
            Ok((put(Some(&before), after), changed))
        }))
    })
}

/// Whether an image is stored with its record and has the same visibility.
fn fits_record(image: &Draft, record: &RecordHeader) -> bool {
    image.kind == RecordKind::Image
        && may_have_images(record.kind)
        && image.id.slot() == record.id.slot()
        && (&image.owner, image.level, &image.labels) == (&record.owner, record.level, &record.labels_beside())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::{AgencyId, Token};
    use crate::cluster::level::Level;
    use crate::command::reseal::{Body, Reseal, Resealed};
    use crate::command::testing::*;
    use crate::command::{Command, Outcome};
    use crate::records::record::{AccessLevel, Dataset};

    fn id_of(record: RecordId) -> RecordId {
        RecordId::of_image(record, Token([4; 16]))
    }

    /// `sealing` distinguishes attempts, as nonces do.
    fn attach(world: &mut World, record: RecordId, caption: &str, sealing: &str) -> Envelope {
        let draft = Draft { kind: RecordKind::Image, ..draft(id_of(record), caption) };
        world.envelope(Command::AttachImage(AttachImage { record, draft, content: sealed(sealing), event: event() }))
    }

    fn stored(world: &World, record: RecordId) -> Option<Sealed> {
        world.image(Dataset::Tecs, id_of(record)).expect("reads").map(|image| image.sealed)
    }

    #[test]
    fn f19_5_the_bytes_are_stored_once_under_whichever_caption_and_after_a_removal() {
        let mut world = World::default();
        let record = world.created("one");
        let attached = |world: &mut World, caption, sealing| {
            let envelope = attach(world, record, caption, sealing);
            let Outcome::Changed(changed) = world.apply(&envelope) else { panic!("refused") };
            assert_eq!(stored(world, record), Some(sealed("first")));
            (changed.version, changed.change)
        };
        assert_eq!(attached(&mut world, "face", "first"), (1, Some(ChangeKind::Created)));
        assert_eq!(attached(&mut world, "face", "second"), (1, None));
        assert_eq!(attached(&mut world, "his face", "third"), (2, Some(ChangeKind::Updated)));
        let remove = world.remove(id_of(record), None);
        assert_eq!(code(&world.apply(&remove)), None);
        assert_eq!(attached(&mut world, "his face", "fourth"), (4, Some(ChangeKind::Updated)));
        let version =
            |id| world.record(Dataset::Tecs, id).expect("reads").map(|it| (it.header.version, it.header.state));
        assert_eq!([version(id_of(record)), version(record)], [4, 1].map(|it| Some((it, RecordState::Active))));
    }

    #[test]
    fn r20_only_the_owner_attaches_an_image_and_it_shares_the_records_visibility() {
        let mut world = World::default();
        let record = world.created("one");
        let mut others = std::iter::repeat_with(|| world.created("two"));
        let other = others.find(|other| other.slot() != record.slot()).expect("one of another slot");
        let mut refused = |change: &dyn Fn(&mut AttachImage, &mut AgencyId)| {
            let mut envelope = attach(&mut world, record, "face", "first");
            let (Command::AttachImage(command), Some(caller)) = (&mut envelope.command, &mut envelope.caller) else {
                unreachable!()
            };
            change(command, &mut caller.agency);
            code(&world.apply(&envelope))
        };
        let irs = AgencyId::new("IRS").expect("a code");
        assert_eq!(refused(&|_, agency| *agency = irs.clone()), Some(RefusalCode::Owner));
        assert_eq!(refused(&|it, _| it.record = RecordId([9; 16])), Some(RefusalCode::NoRecordAvailable));
        assert_eq!(refused(&|it, _| it.draft.level = AccessLevel::Three), Some(RefusalCode::Invalid));
        assert_eq!(refused(&|it, _| it.draft.kind = RecordKind::Lookout), Some(RefusalCode::Invalid));
        assert_eq!(refused(&|it, _| it.draft.id = record), Some(RefusalCode::Invalid));
        assert_eq!(refused(&|it, _| it.record = other), Some(RefusalCode::Invalid));
        world.removed_by_two(record);
        let late = attach(&mut world, record, "face", "first");
        assert_eq!((code(&world.apply(&late)), stored(&world, record)), (Some(RefusalCode::NoRecordAvailable), None));
    }

    #[test]
    fn only_an_image_outside_the_first_dataset_needs_the_level_of_cases() {
        let mut command = attach(&mut World::default(), RecordId([1; 16]), "face", "first").command;
        assert_eq!(Level::of(&command), Level::FIRST);
        let Command::AttachImage(attach) = &mut command else { unreachable!() };
        attach.draft.dataset = Dataset::Bci;
        assert_eq!(Level::of(&command), Level::CASES);
    }

    #[test]
    fn image_bytes_are_re_encrypted_like_any_body() {
        let mut world = World::default();
        let record = world.created("one");
        let envelope = attach(&mut world, record, "face", "first");
        world.apply(&envelope);
        let (body, reencrypted) = (Body::Image((Dataset::Tecs, id_of(record))), Sealed { key: 16, ..sealed("anew") });
        let bodies = vec![Resealed { body, from: (1, [0; 12]), sealed: reencrypted.clone() }];
        world.apply(&system(Command::Reseal(Reseal { bodies })));
        assert_eq!(stored(&world, record), Some(reencrypted));
    }
}
