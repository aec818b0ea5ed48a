//! Replaces local rows of a closed audit year with the manifest entry of their verified segment.

use serde::{Deserialize, Serialize};

use crate::audit::archive::Segment;
use crate::command::Outcome;
use crate::storage::archive::{RowKey, deletions, due};
use crate::storage::handles::{ARCHIVE, SEGMENTS};
use crate::storage::view::{Effects, Read, View, unreadable};

/// One step of archiving a year. It has no effect unless it starts at the log's cursor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveRows {
    pub year: u16,
    pub from: Vec<u8>,
    /// Where the next step starts. `None` if the year is finished.
    pub next: Option<Vec<u8>>,
    /// `None` if the step found no row of the year.
    pub segment: Option<Segment>,
}

pub fn decide(view: &dyn View, step: &ArchiveRows) -> Read<Effects> {
    let mut writes = Vec::new();
    if let Some((year, from)) = due(view.state()).map_err(unreadable)?
        && (year.number, &from) == (step.year, &step.from)
    {
        let mut archive = ARCHIVE.read(view, &())?.unwrap_or_default();
        if let Some(segment) = &step.segment {
            writes.push(SEGMENTS.put(&(year.number, RowKey(segment.last.clone())), segment)?);
            writes.extend(deletions(view.state(), &year, segment).map_err(unreadable)?);
            archive.bytes += segment.bytes;
        }
        if archive.cursor.is_none() {
            archive.years.push(year);
        }
        archive.cursor.clone_from(&step.next);
        writes.push(ARCHIVE.put(&(), &archive)?);
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use super::*;
    use crate::audit::archive::SegmentRows;
    use crate::audit::found_by::FoundBy;
    use crate::audit::published::{Noted, Published};
    use crate::base::time::UnixMillis;
    use crate::command::Command;
    use crate::command::append::AppendEvents;
    use crate::command::publish::Publish;
    use crate::command::testing::{World, event, system};
    use crate::storage::archive::{Archived, Export, verify};
    use crate::storage::tables::{CLOSED_YEARS, LEAVES, LEAVES_BY_USER, UNDELIVERED};
    use crate::storage::{Result, State, StorageError, keys};

    fn june(year: u16) -> UnixMillis {
        UnixMillis::read("at", &format!("{year}-06-01")).expect("a time")
    }

    /// Two closed years and an open one, of eleven events each.
    fn world() -> Result<World> {
        let mut world = World::audit();
        for year in 2026..=2028 {
            world.time = june(year);
            world.apply(&system(Command::AppendEvents(AppendEvents { events: vec![event(); 11] })));
        }
        for (year, size) in [(2026, 11), (2027, 22)] {
            let latest = world.state().root_at(size)?.map(|root| Noted { size, root, note: String::new() });
            world.set(CLOSED_YEARS, year, Published { latest, ..Published::default() });
        }
        (0..33).for_each(|leaf| world.set(LEAVES_BY_USER, (format!("user-{}", leaf % 2), leaf), ()));
        Ok(world)
    }

    fn read_everything(state: &State<'_>) -> Result<Vec<String>> {
        let (lookups, mut seen) = ([FoundBy::User("user-1".into())], Vec::new());
        for (index, leaf) in state.leaves(0, 99)?.rows {
            let shard = state.shards()?.at(index + 1);
            let found = (state.leaves_found(&lookups, index, 7)?, state.newest_found(&lookups, index, 7)?);
            let proof = (state.inclusion(shard, index - shard.first, 11)?, state.root_at(index)?);
            let indexes = (state.leaf_of(&leaf.hash())?, state.first_leaf_at(june(shard.year))?);
            seen.push(format!("{found:?} {proof:?} {indexes:?}"));
        }
        seen.push(format!("{:?}", state.newest_leaves(30)?));
        Ok(seen)
    }

    #[test]
    fn reads_agree_after_every_step_and_recent_ones_need_no_segment() -> Result<()> {
        let (mut world, mut objects) = (world()?, BTreeMap::<(u16, Vec<u8>), Arc<SegmentRows>>::new());
        let before = read_everything(world.state())?;
        while let Some((year, from)) = due(world.state())? {
            let Export { rows, next } = Export::read(world.state(), &year, &from, 5)?;
            let ends = rows.0.keys().next().cloned().zip(rows.0.keys().next_back().cloned());
            let segment =
                ends.map(|(first, last)| Segment { year: year.number, first, last, digest: [0; 32], bytes: 1 });
            objects.extend(segment.as_ref().map(|it| ((it.year, it.first.clone()), Arc::new(rows.clone()))));
            let fetch =
                |it: &Segment| -> Result<Arc<SegmentRows>> { Ok(objects[&(it.year, it.first.clone())].clone()) };
            verify(&Archived { local: world.state(), fetch: Some(&fetch) }, &year, &rows)?;
            let step = system(Command::ArchiveRows(ArchiveRows { year: year.number, from, next, segment }));
            assert_eq!([world.apply(&step), world.apply(&step)], [Outcome::Done(()), Outcome::Done(())]);
            assert_eq!(read_everything(&Archived { local: world.state(), fetch: Some(&fetch) })?, before);
        }
        // A late checkpoint from the middle of an archived year must not stop the replica.
        world.apply(&system(Command::Publish(Publish { size: 5, roots: vec![], voters: 0, note: Some("x".into()) })));
        let (archive, lookups) = (world.state().archive()?, [FoundBy::User("user-1".into())]);
        assert_eq!((archive.finished(), archive.bytes), (22, objects.len() as u64));
        assert_eq!((world.all(LEAVES).len(), world.found(&lookups[0]).len()), (11, 5));
        let recent: &State<'_> = &Archived { local: world.state(), fetch: None };
        assert_eq!(
            (recent.first_leaf_at(june(2028))?, recent.newest_found_in(&lookups, &(22..33), 99)?.len()),
            (22, 5)
        );
        assert!(recent.root_at(11)?.is_some() && recent.root_at(22)?.is_some());
        assert!(matches!(recent.leaves(21, 1), Err(StorageError::Archive(_))));
        assert!(matches!(world.state().root_at(5), Err(StorageError::Archive(_))));
        Ok(())
    }

    #[test]
    fn a_wrong_hash_or_an_undelivered_decision_keeps_a_year_local() -> Result<()> {
        let mut world = world()?;
        let (year, _) = due(world.state())?.expect("a closed year");
        let node = keys::tree_node(2026, crate::crypto::merkle::Node { level: 0, index: 3 });
        assert!(verify(world.state(), &year, &SegmentRows([(node, vec![7; 32])].into())).is_err());
        world.set(UNDELIVERED, 10, ());
        assert_eq!(due(world.state())?, None);
        Ok(())
    }
}
