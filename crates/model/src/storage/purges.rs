//! What the directory and each records group store about running purges, from feature level 13 (decision 107).

use serde::{Deserialize, Serialize};

use super::State;
use super::expiry::Filed;
use super::tables::{PURGE_PROGRESS, PURGE_STAGES, PURGES};
use crate::base::codec::Stored;
use crate::cluster::slots::SlotSet;
use crate::records::retention::{Class, Purge, PurgeScope};

crate::coded! {
    /// A queue of purges. Purges of one track run one after another, and independently of the other track.
    pub enum Track {
        1 "ordered" => Ordered,
        /// Purges of manifests and nothing else.
        2 "manifests" => Manifests,
    }
}

impl Track {
    /// The track of the purges of a scope.
    pub fn of(scope: &PurgeScope) -> Self {
        if scope.classes.len() == 1 && scope.includes(Class::Manifest) { Self::Manifests } else { Self::Ordered }
    }
}

crate::coded! {
    /// The passes of a purge: first records, then their dependents (attachments and links). A link and the records that
    /// it joins may be in different groups, so all groups end one pass before any begins the next.
    pub enum Pass {
        1 "records" => Records,
        2 "dependents" => Dependents,
        3 "closed" => Closed,
    }
}

crate::coded! {
    /// What a purge has deleted, and so which files must be rewritten.
    pub enum Erased {
        1 "nothing" => Nothing,
        /// Only records that are stored on replicas and have no copy in a mirror or search index.
        2 "unwatched" => Unwatched,
        /// Records of which mirrors and search indexes may also have copies.
        3 "watched" => Watched,
    }
}

/// The pass that a purge is in, what it has deleted so far, and whether any record was unreadable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PurgeStage {
    pub pass: Pass,
    pub erased: Erased,
    /// Whether a record could not be decrypted.
    pub incomplete: bool,
}

impl Stored for PurgeStage {
    const TAG: u16 = 571;
    const VERSION: u8 = 1;
}

impl PurgeStage {
    /// The stage of a new purge.
    pub const FIRST: Self = Self { pass: Pass::Records, erased: Erased::Nothing, incomplete: false };

    /// This stage's pass, with the `erased` and `incomplete` values of both stages combined.
    pub fn with(self, other: Self) -> Self {
        Self { erased: self.erased.max(other.erased), incomplete: self.incomplete || other.incomplete, ..self }
    }
}

/// How far a records group has taken the newest purge of a track.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PurgeProgress {
    pub purge: u64,
    pub stage: PurgeStage,
    /// Counts the commands of this pass, so that a command based on an outdated read of this row is refused.
    pub steps: u64,
    /// The slots that this group has taken through the pass. They stay done wherever they move.
    pub done: SlotSet,
    /// The last row that the group has processed in an unfinished slot.
    pub after: Option<Filed>,
}

impl Stored for PurgeProgress {
    const TAG: u16 = 572;
    const VERSION: u8 = 1;
}

impl State<'_> {
    /// The newest purge of a track. No other of that track can be running.
    pub fn newest_purge(&self, track: Track) -> super::Result<Option<Purge>> {
        let mut newest = None;
        PURGES.scan(self).reversed().each(|_, purge| {
            newest = Some(purge).filter(|purge| Track::of(&purge.scope) == track);
            newest.is_none()
        })?;
        Ok(newest)
    }

    /// The purge of a track that has no certificate yet.
    pub fn running_purge(&self, track: Track) -> super::Result<Option<Purge>> {
        Ok(self.newest_purge(track)?.filter(|purge| purge.finished.is_none()))
    }

    /// The stage of a running purge, in the directory. A purge that began below feature level 13 or before a restore
    /// has no stored stage. It starts again, and is assumed to have deleted records of any kind.
    pub fn purge_stage(&self, purge: u64) -> super::Result<PurgeStage> {
        Ok(PURGE_STAGES.get(self, &purge)?.unwrap_or(PurgeStage { erased: Erased::Watched, ..PurgeStage::FIRST }))
    }

    /// The progress of a records group in a pass. None if it has gone on to a later pass or purge.
    pub fn purge_progress(&self, track: Track, purge: u64, pass: Pass) -> super::Result<Option<PurgeProgress>> {
        let stored = PURGE_PROGRESS.get(self, &track.number())?;
        if let Some(stored) = stored.filter(|it| (it.purge, it.stage.pass) >= (purge, pass)) {
            return Ok(((stored.purge, stored.stage.pass) == (purge, pass)).then_some(stored));
        }
        let so_far = stored.filter(|it| it.purge == purge).map_or(PurgeStage::FIRST, |it| it.stage);
        let stage = PurgeStage { pass, ..so_far };
        Ok(Some(PurgeProgress { purge, stage, steps: 0, done: SlotSet::default(), after: None }))
    }
}
