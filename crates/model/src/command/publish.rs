//! Publishes a checkpoint of the audit log. The entry carries the replicas' roots at one size, and each replica
//! compares its own. A replica that differs from the majority stops. If no root has a majority, nothing more is
//! appended, because no log is authoritative (AppendOnlyAudit).

use serde::{Deserialize, Serialize};

use crate::audit::checkpoint::Checkpoint;
use crate::audit::published::{Noted, Published, Verdict, judge};
use crate::audit::shard::Shards;
use crate::base::error::RefusalCode;
use crate::base::ids::{GroupId, NodeId};
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::crypto::merkle::{Hash, root_at};
use crate::crypto::note::Note;
use crate::storage::handles::{ARCHIVE, CLOSED_YEARS, PUBLISHED, SHARDS, TREES};
use crate::storage::view::{Effects, Read, View, ViewError};

/// What the group's leader found and signed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publish {
    /// The size of the whole log. The root is that of the year in which the log reached this size.
    pub size: u64,
    /// The voters' roots at that size. Voters that did not answer are omitted.
    pub roots: Vec<(NodeId, Hash)>,
    pub voters: u16,
    /// The signed checkpoint for that size, with its cosignatures. `None` if the roots do not allow signing.
    pub note: Option<String>,
}

pub fn decide(view: &dyn View, context: Context, command: &Publish) -> Read<Effects> {
    if !matches!(context.group, GroupId::Audit(_)) {
        return Ok(Effects::refused(RefusalCode::WrongGroup, format!("{} keeps no audit log", context.group)));
    }
    let (mut published, shards) = (PUBLISHED.read(view, &())?, SHARDS.all(view)?);
    let before = published.clone();
    let size = command.size;
    // Ignore a size in an archived year: that year has its final checkpoint, and most of its Merkle tree is no longer
    // stored in this group.
    if ARCHIVE.read(view, &())?.is_some_and(|archive| archive.has_root_at(size)) {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) });
    }
    match judge(&command.roots, usize::from(command.voters)) {
        Verdict::Root(root) => {
            let local = local_root(view, &shards, size)?;
            if local != Some(root) {
                let text = format!(
                    "this replica of {} has another audit log than the majority at {size} leaves",
                    context.group
                );
                return Err(ViewError(text));
            }
            if let Some(note) = &command.note {
                publish(&mut published, &shards, size, root, note);
            }
        }
        Verdict::Split => published.split_at = published.split_at.or(Some(size)),
        // Cosignatures can be added to an existing checkpoint.
        Verdict::Unknown => {
            if let Some((note, root)) = command.note.as_ref().zip(local_root(view, &shards, size)?) {
                cosign(&mut published, &shards, size, root, note);
            }
        }
    }
    let mut writes = Vec::new();
    if published != before {
        let year = |published: &Published| published.latest.as_ref().map(|latest| shards.at(latest.size).year);
        if let Some(closed) = year(&before).filter(|_| year(&before) != year(&published)) {
            writes.push(CLOSED_YEARS.put(closed, before));
        }
        writes.push(PUBLISHED.put(published));
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

/// The root that this replica has at a size; None where its log is shorter.
fn local_root(view: &dyn View, shards: &Shards, size: u64) -> Read<Option<Hash>> {
    if size > shards.size() {
        return Ok(None);
    }
    let shard = shards.at(size);
    let failed = std::cell::RefCell::new(None);
    let read = |node| {
        TREES.read(view, &(shard.year, node)).unwrap_or_else(|error| {
            failed.replace(Some(error));
            None
        })
    };
    let root = root_at(&read, size - shard.first);
    match failed.take() {
        Some(error) => Err(error),
        None => root.map(Some).map_err(|error| ViewError(error.to_string())),
    }
}

/// The note, if it is the checkpoint of this size and root.
fn read_note(shards: &Shards, size: u64, root: Hash, note: &str) -> Option<Note> {
    let note = Note::parse(note.as_bytes()).ok()?;
    let checkpoint = Checkpoint::parse(&note.text).ok()?;
    (shards.at(size).first + checkpoint.size == size && checkpoint.root == root).then_some(note)
}

fn publish(published: &mut Published, shards: &Shards, size: u64, root: Hash, note: &str) {
    let latest = published.latest.as_ref().map_or(0, |latest| latest.size);
    let year = shards.at(size).year;
    // Publish each year to its end, so that every year gets a final checkpoint.
    let grows = size > latest || published.latest.is_none();
    if grows && shards.published_next(latest).year == year && read_note(shards, size, root, note).is_some() {
        if shards.at(latest).year != year {
            published.witnessed = None;
        }
        published.latest = Some(Noted { size, root, note: note.to_string() });
    }
    cosign(published, shards, size, root, note);
}

/// Stores cosignatures for the year being published. An older checkpoint never replaces a newer one.
fn cosign(published: &mut Published, shards: &Shards, size: u64, root: Hash, note: &str) {
    let Some(read) = read_note(shards, size, root, note) else { return };
    // The first signature is the log's.
    let cosigned = read.signatures.len() > 1;
    let grows = published.witnessed.as_ref().is_none_or(|witnessed| witnessed.size <= size);
    let published_year = |latest: &Noted| latest.size >= size && shards.at(latest.size) == shards.at(size);
    if cosigned && grows && published.latest.as_ref().is_some_and(published_year) {
        let noted = Noted { size, root, note: note.to_string() };
        if published.latest.as_ref().is_some_and(|latest| latest.size == size) {
            published.latest = Some(noted.clone());
        }
        published.witnessed = Some(noted);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Command;
    use crate::command::append::AppendEvents;
    use crate::command::testing::*;
    use crate::crypto::note::{SignatureKind, SignerKey};

    fn world(leaves: usize) -> World {
        let mut world = World::audit();
        for _ in 0..leaves {
            let appended = world.apply(&system(Command::AppendEvents(AppendEvents { events: vec![event()] })));
            assert!(matches!(appended, Outcome::Appended(_)));
        }
        world
    }

    fn note(size: u64, root: Hash, witness: bool) -> String {
        let log = SignerKey::new("log.example", SignatureKind::Log, &[1; 32]).expect("named");
        let note = Checkpoint { origin: "log.example".into(), size, root }.signed(&log);
        let text = note.text.clone();
        let witness =
            witness.then(|| SignerKey::new("w", SignatureKind::Cosignature, &[2; 32]).expect("named").sign(&text, 1));
        witness.into_iter().fold(note, |note, signature| note.with(signature)).to_string()
    }

    fn publish(size: u64, roots: &[Hash], note: Option<String>) -> Command {
        let roots = (1..).map(NodeId).zip(roots.iter().copied()).collect();
        Command::Publish(Publish { size, roots, voters: 3, note })
    }

    fn root_of(world: &World, size: u64) -> Hash {
        local_root(world, &world.shards().expect("reads"), size).expect("reads").expect("has it")
    }

    fn sizes(world: &World) -> (Option<u64>, Option<u64>, Option<u64>) {
        let Published { latest, witnessed, split_at } = world.published().expect("reads");
        (latest.map(|noted| noted.size), witnessed.map(|noted| noted.size), split_at)
    }

    #[test]
    fn a_checkpoint_that_a_majority_has_is_published_and_sizes_only_grow() {
        let mut world = world(3);
        let root = root_of;
        for (size, at) in [(2, 2), (1, 2), (3, 3)] {
            let root = root(&world, size);
            world.apply(&system(publish(size, &[root, root], Some(note(size, root, false)))));
            assert_eq!(sizes(&world), (Some(at), None, None));
        }
        // Cosignatures for the existing checkpoint arrive later, without roots.
        let two = root(&world, 2);
        world.apply(&system(publish(2, &[], Some(note(2, two, true)))));
        assert_eq!(sizes(&world), (Some(3), Some(2), None));
        let one = root(&world, 1);
        world.apply(&system(publish(1, &[], Some(note(1, one, true)))));
        world.apply(&system(publish(3, &[], Some(note(3, [7; 32], true)))));
        assert_eq!(sizes(&world), (Some(3), Some(2), None));
    }

    #[test]
    fn a_replica_with_a_minority_root_or_a_shorter_log_stops() {
        let mut world = world(3);
        let other = [9; 32];
        let stops = world.try_apply(&system(publish(3, &[other, other], Some(note(3, other, false)))));
        assert!(stops.is_err_and(|error| error.0.contains("another audit log")));
        assert!(world.try_apply(&system(publish(4, &[other, other], None))).is_err());
        // The one replica of three that differs stops itself, and the others continue.
        let true_root = root_of(&world, 3);
        world.apply(&system(publish(3, &[true_root, true_root, other], Some(note(3, true_root, false)))));
        assert_eq!(sizes(&world), (Some(3), None, None));
    }

    #[test]
    fn without_a_majority_on_one_root_nothing_is_appended_any_more() {
        let mut world = world(3);
        let true_root = root_of(&world, 3);
        world.apply(&system(publish(3, &[true_root, [8; 32]], None)));
        assert_eq!(sizes(&world), (None, None, None), "one voter has not answered, so there is no verdict yet");
        world.apply(&system(publish(3, &[true_root, [8; 32], [9; 32]], None)));
        assert_eq!(sizes(&world), (None, None, Some(3)));
        let refused = world.apply(&system(Command::AppendEvents(AppendEvents { events: vec![event()] })));
        assert!(matches!(refused, Outcome::Refused(refusal) if refusal.code == RefusalCode::AuditSplit));
    }

    /// A year's last cosigned checkpoint is kept permanently, and a year is published to its end before the next.
    #[test]
    fn a_year_is_closed_by_its_final_checkpoint_before_the_next_one_is_published() {
        let mut world = world(3);
        let closed = world.shards().expect("reads").newest().year;
        world.time = world.time.after(366 * 24 * 60 * 60 * 1_000);
        for _ in 0..2 {
            world.apply(&system(Command::AppendEvents(AppendEvents { events: vec![event()] })));
        }
        let root = root_of;
        let mut sign = |size: u64, of_year: u64, cosigned: bool| {
            let root = root(&world, size);
            world.apply(&system(publish(size, &[root, root], Some(note(of_year, root, cosigned)))));
            let latest = world.published().expect("reads").latest.map(|noted| noted.size);
            (latest, world.closed(closed).and_then(|closed| closed.witnessed).map(|noted| noted.size))
        };
        assert_eq!(sign(2, 2, true), (Some(2), None));
        assert_eq!(sign(4, 1, true), (Some(2), None), "the year before is not published to its end");
        assert_eq!(sign(3, 2, false), (Some(2), None), "a checkpoint counts the events of its year");
        assert_eq!(sign(3, 3, true), (Some(3), None));
        assert_eq!(sign(5, 2, false), (Some(5), Some(3)));
        assert_eq!(sizes(&world), (Some(5), None, None), "cosignatures do not carry over to the next year");
        // Late cosignatures for one year are not mistaken for the next year's.
        let three = root_of(&world, 3);
        world.apply(&system(publish(3, &[], Some(note(3, three, true)))));
        assert_eq!(sizes(&world), (Some(5), None, None));
    }

    #[test]
    fn other_groups_publish_nothing() {
        let mut world = World::default();
        let refused = world.apply(&system(publish(0, &[], None)));
        assert!(matches!(refused, Outcome::Refused(refusal) if refusal.code == RefusalCode::WrongGroup));
    }
}
