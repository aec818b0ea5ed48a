//! Completed handovers, and which of their records a purge may delete (decision 164).

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::{AgencyId, Epoch, GroupId, RecordId, RequestId};
use model::base::limits::PAGE_MAX;
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::link::Link;
use model::records::record::{Dataset, RecordHeader, RecordKind, Stamp};
use model::records::retention::{Basis, Class, PurgeScope, Schedule, Term};
use model::storage::tables::TIME;
use raft::groups::Groups;
use serde::{Deserialize, Serialize};

use super::entries::Collection;
use super::rights::Rights;
use super::store::Result;
use super::survey::{IsVisible, Status, Survey};
use super::survey_reads::Surveyed;

/// How long after its last page a handover can be followed by a deletion.
pub const KEPT_MS: u64 = 90 * 86_400_000;
/// A version that is stamped this shortly before a handover began may have been committed after the handover read its
/// record, because the groups' clocks differ.
const MARGIN_MS: u64 = 60_000;
/// A manifest arrives before its journey, and lanes need it until then.
const MANIFEST_DAYS: u16 = 30;

/// A handover whose last page was released.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    pub epoch: Epoch,
    /// [`Self::count_time_settings`] when it began.
    pub time_settings: u64,
    pub dataset: Dataset,
    pub owner: AgencyId,
    pub rights: Rights,
    pub as_of: UnixMillis,
    /// The first person's request to delete its records.
    pub requested: Option<Stamp>,
}

/// What the purge of a handover does with a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    Due(Basis),
    /// The retention rules keep it.
    Kept(Status),
    /// The handover does not have its newest version.
    NotHandedOver,
    /// It has an attachment or link that the handover does not have.
    HasMore,
    /// An attachment or link, which is purged after its record.
    Dependent,
}

impl Fate {
    /// Its name in the API.
    pub fn code(self) -> &'static str {
        match self {
            Self::Due(_) => Status::Due.code(),
            Self::Kept(status) => status.code(),
            Self::NotHandedOver => "changed",
            Self::HasMore => "has-more",
            Self::Dependent => "attached",
        }
    }
}

impl Handover {
    /// Holds each handover under its digest, and a copy under [`Self::order_key`] for each purge of it.
    pub fn collection() -> Collection {
        Collection::new(RecordId::of_object("retention", "handovers"), "handovers")
    }

    /// The key of the handover that the purge with this request id deletes.
    pub fn order_key(order: RequestId) -> String {
        format!("order/{order}")
    }

    /// How often the cluster's time has been set.
    pub fn count_time_settings(groups: &Groups) -> Result<u64> {
        let record = groups.get(GroupId::Directory)?.read(|state| TIME.get(state.0, &()))?;
        Ok(record.map_or(0, |record| record.settings))
    }

    /// Whether a record's time still shows if it was handed over. After a restore, or once the time has been set back,
    /// a later version can have an earlier time.
    pub fn is_current(&self, groups: &Groups) -> Result<bool> {
        Ok(self.epoch == groups.router().epoch() && self.time_settings == Self::count_time_settings(groups)?)
    }

    /// Whether it began after `now`, so that the time was set back while it ran.
    pub fn began_after(&self, now: UnixMillis) -> bool {
        self.as_of > now.after(MARGIN_MS)
    }

    /// The count of time settings to store for a handover that begins at the log time `as_of`. None if the logs are
    /// ahead: they go back only after a setting is counted, and later edits would then look older than the handover.
    /// The time is set back to the wall clock, and this node's time `now` may not have followed yet.
    pub fn settings_at_start(count: u64, as_of: UnixMillis, now: UnixMillis, wall: UnixMillis) -> Option<u64> {
        (count == 0 || as_of <= now.min(wall).after(MARGIN_MS)).then_some(count)
    }

    /// The terms of handed-over records. Replicas check each deletion against them, as they do in any purge.
    pub fn schedule() -> Schedule {
        let term = |class| Term { years: 0, days: if class == Class::Manifest { MANIFEST_DAYS } else { 0 } };
        let terms = Class::ALL.iter().map(|class| ((*class, None), term(*class))).collect();
        Schedule { terms, ..Schedule::default() }
    }

    /// The classes that the dataset has, so that the purge reads no others.
    pub fn scope(&self, on: Day) -> PurgeScope {
        let classes: &[Class] = match self.dataset {
            Dataset::Tecs => &[Class::Lookout, Class::Subject, Class::Case, Class::TravelDocument],
            Dataset::Apis => &[Class::Manifest],
            Dataset::Niis => &[Class::I94],
            Dataset::Bci => &[Class::CrossingResident, Class::CrossingOther],
            Dataset::Seacats => &[Class::Seizure, Class::SeizureLapsed],
        };
        PurgeScope { on, classes: classes.iter().copied().collect() }
    }

    /// Whether this version was the newest throughout the handover, and its recipient was allowed to see it.
    fn saw(&self, header: &RecordHeader) -> bool {
        header.updated.at.after(MARGIN_MS) <= self.as_of && self.rights.cover(header)
    }

    /// Whether the handover has this version. For a link, that also depends on its ends.
    pub(crate) fn has(&self, header: &RecordHeader) -> bool {
        (header.dataset, &header.owner) == (self.dataset, &self.owner)
            && left_out_kind(header.kind).is_none()
            && self.saw(header)
    }
}

/// Why no handover has records of a kind, if none has.
pub fn left_out_kind(kind: RecordKind) -> Option<&'static str> {
    match kind {
        RecordKind::EnhancedDocument => Some("enhanced-document"),
        RecordKind::Redress => Some("redress"),
        RecordKind::Flight => Some("flight-summary"),
        _ => None,
    }
}

impl Survey {
    /// The fate of each row, in order. The survey must have [`Handover::schedule`]. Only records that `sees` accepts
    /// can keep another.
    pub async fn fates(&self, handover: &Handover, rows: &[Surveyed], sees: IsVisible<'_>) -> Result<Vec<Fate>> {
        let (assessed, mut fates, mut due) = (self.assess(rows, sees).await?, Vec::new(), Vec::new());
        for (row, assessment) in rows.iter().zip(assessed) {
            fates.push(match assessment {
                _ if !handover.has(&row.record.header) => Fate::NotHandedOver,
                None => Fate::Dependent,
                Some(it) if it.status == Status::Due => {
                    due.push(row.record.header.id);
                    Fate::Due(it.basis)
                }
                Some(it) => Fate::Kept(it.status),
            });
        }
        let with_more = self.with_more(handover, due, sees).await?;
        for (row, fate) in rows.iter().zip(&mut fates) {
            if with_more.contains(&row.record.header.id) {
                *fate = Fate::HasMore;
            }
        }
        Ok(fates)
    }

    /// Those records whose purge would take an attachment or link with it that was not handed over.
    async fn with_more(
        &self,
        handover: &Handover,
        ids: Vec<RecordId>,
        sees: IsVisible<'_>,
    ) -> Result<BTreeSet<RecordId>> {
        let (mut with_more, mut pairs) = (BTreeSet::new(), self.attachments(ids.clone()).await?);
        for (id, links) in self.linked(ids).await? {
            if links.len() >= PAGE_MAX {
                with_more.insert(id);
            } else {
                pairs.extend(links.into_iter().map(|link| (id, link)));
            }
        }
        let dependents = Vec::from_iter(pairs.iter().map(|(_, dependent)| *dependent));
        let dependents = self.find(dependents).await?;
        let mut ends_of = BTreeMap::<RecordId, Option<Vec<RecordId>>>::new();
        for (id, link) in dependents.iter().filter(|(_, it)| it.record.header.kind == RecordKind::Link) {
            ends_of.insert(*id, self.records.decrypt_as::<Link>(&link.record).ok().map(|it| it.ends().to_vec()));
        }
        let ends = Vec::from_iter(ends_of.values().flatten().flatten().copied());
        let ends = self.find(ends).await?;
        for (id, dependent) in pairs {
            let Some(found) = dependents.get(&dependent) else { continue };
            // An end that is missing was purged, and takes the link with it anyway.
            let found_ends = ends_of.get(&dependent).into_iter().flatten().flatten().filter_map(|end| ends.get(end));
            let headers = Vec::from_iter(found_ends.map(|end| &end.record.header));
            let is_seen = sees(&found.record.header) && headers.iter().all(|end| sees(end));
            let is_handed_over = handover.has(&found.record.header)
                && ends_of.get(&dependent).is_none_or(Option::is_some)
                && headers.iter().all(|end| handover.saw(end));
            if is_seen && !is_handed_over {
                with_more.insert(id);
            }
        }
        Ok(with_more)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_deletion_follows_a_handover_that_begins_before_the_logs_have_gone_back() {
        let right = UnixMillis(1_800_000_000_000);
        let ahead = right.after(10 * MARGIN_MS);
        assert_eq!(Handover::settings_at_start(1, ahead, right, right), None);
        assert_eq!(Handover::settings_at_start(1, ahead, ahead, right), None, "the node has not gone back either");
        assert_eq!(Handover::settings_at_start(1, right.after(1_000), right, right), Some(1));
        assert_eq!(Handover::settings_at_start(0, ahead, ahead, right), Some(0), "a later setting changes the count");
    }
}
