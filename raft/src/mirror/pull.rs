//! A mirror's pull: the request, the choice of source, and the source's response.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::cluster::feature::Feature;
use model::cluster::layout::Layout;
use model::storage::station::Station;
use model::storage::watch::{self, Changes};
use openraft::storage::RaftLogReader;
use serde::{Deserialize, Serialize};

use super::beat::{Rows, to_changes, to_rows};
use super::disk::{DiskJournal, Serving};
use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::remote::{Peer, decode, encode};
use crate::storage;
use crate::types::{Position, StoredLogId};

/// The name of the call.
pub(crate) const PULL: &str = "pull";
/// From feature level 12: a pull together with the mirror's whole log id, answered by a [`Checked`].
pub(crate) const CHECKED_PULL: &str = "checked-pull";
/// From feature level 14: the same with a station, whose sessions and quotas are the only ones that are sent. A new
/// copy has no log id yet.
pub(crate) const STATION_PULL: &str = "station-pull";
/// How long a source waits for the leader's confirmation.
pub(super) const CONFIRM_DEADLINE: Duration = Duration::from_millis(1_500);
/// Nodes besides the holders that one pull tries.
const OTHERS_MAX: usize = 2;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Pull {
    /// The mirror's log index. None starts a new copy.
    pub after: Option<u64>,
    /// Where a new copy continues.
    pub page_from: Option<Vec<u8>>,
    pub wants_all_documents: bool,
    /// Only a port's pull may cause a mirror to pull in turn, so pulls never form a cycle.
    pub is_port: bool,
    /// Whether a read is waiting. Other pulls of ports wait for the source's next timer tick, so that they share one
    /// request to the leader.
    pub is_urgent: bool,
    /// The only station whose rows are sent, or None for all. It is encoded separately, so that older nodes can still
    /// decode this struct.
    #[serde(skip)]
    pub station: Option<Station>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Update {
    pub position: Position,
    pub rows: Rows,
    pub has_more: bool,
    /// The log index at which the page among the rows was read, and the start of the next page.
    pub page: Option<(u64, Option<Vec<u8>>)>,
    /// An index that covers all that was committed when the pull arrived.
    pub confirmed: Option<u64>,
    pub leader: Option<NodeId>,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Checked {
    Update(Box<Update>),
    /// The source no longer has the changes, or cannot tell whether they continue the mirror.
    Gap,
    /// The mirror's last entry is not in the log that the leader has confirmed.
    Diverged,
}

impl From<Option<Update>> for Checked {
    fn from(update: Option<Update>) -> Self {
        update.map_or(Self::Gap, |update| Self::Update(Box::new(update)))
    }
}

impl Update {
    pub fn take_changes(&mut self) -> Changes {
        to_changes(std::mem::take(&mut self.rows))
    }
}

impl Group {
    /// Answers an encoded pull.
    pub(crate) async fn answer_pull(&self, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        encode(self.id(), &self.feed(decode(self.id(), request)?).await?)
    }

    /// Answers an encoded pull that names the mirror's last entry.
    pub(crate) async fn answer_checked_pull(&self, groups: &Groups, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        let (pull, last) = decode(self.id(), request)?;
        encode(self.id(), &self.feed_checked(groups, pull, last).await?)
    }

    /// Answers an encoded pull that also names a station.
    pub(crate) async fn answer_station_pull(&self, groups: &Groups, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        let (pull, last, station): (Pull, Option<StoredLogId>, Station) = decode(self.id(), request)?;
        let pull = Pull { station: Some(station), ..pull };
        let checked = match last {
            Some(last) => self.feed_checked(groups, pull, last).await?,
            None => Checked::from(self.feed(pull).await?),
        };
        encode(self.id(), &checked)
    }

    async fn feed_checked(&self, groups: &Groups, pull: Pull, last: StoredLogId) -> Result<Checked, GroupError> {
        let (confirmed, copy) = (self.confirm(&pull).await?, self.machine().copy_number());
        let (is_page, disk) = (pull.page_from.is_some(), groups.disk_journal(self));
        let update = self.update(pull, confirmed, disk.clone()).await?;
        // Compare the logs only after the update was read, so that the check covers every entry in it.
        let mut agrees = self.machine().with_journal(|journal| journal.agrees_with(last));
        if agrees.is_none() {
            agrees = self.read_disk(disk.as_deref(), |disk, copy| Ok(disk.has_entry(copy, last)?.then_some(true)));
        }
        if agrees.is_none() && !self.is_mirror() {
            let entries = groups.log_of(self.id()).try_get_log_entries(last.index..=last.index).await;
            // This read may fail if the log is purged meanwhile. At worst, the mirror is then copied again.
            agrees = entries.ok().and_then(|entries| Some(StoredLogId::from(entries.first()?.log_id) == last));
        }
        if self.machine().copy_number() != copy {
            return Err(self.unavailable("this node's copy was replaced"));
        }
        Ok(match agrees {
            Some(true) => Checked::from(update),
            Some(false) if confirmed.is_some() => Checked::Diverged,
            // Without the leader's confirmation, this node may be the one that is wrong.
            Some(false) if !is_page => return Err(self.unavailable("this node and the mirror have different logs")),
            Some(false) | None => Checked::Gap,
        })
    }

    /// The reply to a pull. None if the journal no longer has all changes after the mirror's position.
    pub(super) async fn feed(&self, pull: Pull) -> Result<Option<Update>, GroupError> {
        let confirmed = self.confirm(&pull).await?;
        self.update(pull, confirmed, None).await
    }

    /// Reads the in-memory journal of the copy that now serves reads: this node's mirror, or else its replica.
    pub(crate) fn with_serving<T>(&self, read: impl FnOnce(Serving<'_>) -> T) -> T {
        match self.machine().serving_mirror() {
            Some(mirror) => {
                read(Serving { journal: &mirror.journal, is_mirror: true, has_all_documents: mirror.has_all_documents })
            }
            None => {
                read(Serving { journal: self.machine().replica_journal(), is_mirror: false, has_all_documents: true })
            }
        }
    }

    /// Reads the journal on disk. If that fails, the journal is emptied and None is returned, which the mirror sees as
    /// a gap.
    fn read_disk<T>(
        &self,
        disk: Option<&DiskJournal>,
        read: impl FnOnce(&DiskJournal, Serving<'_>) -> storage::Result<Option<T>>,
    ) -> Option<T> {
        let disk = disk?;
        self.with_serving(|copy| read(disk, copy)).unwrap_or_else(|error| {
            let is_emptied = disk.clear().is_ok();
            tracing::warn!(group = %self.id(), %error, is_emptied, "the journal is unreadable");
            None
        })
    }

    /// The index up to which the leader confirms this copy, if the pull calls for that and the leader answers.
    async fn confirm(&self, pull: &Pull) -> Result<Option<u64>, GroupError> {
        if self.machine().with_journal(|journal| journal.head()).is_none() {
            return Err(self.unavailable("it does not feed mirrors yet"));
        }
        let is_heard = self.silence().is_some_and(|silence| silence < CONFIRM_DEADLINE);
        let mut confirmed = None;
        if is_heard && pull.page_from.is_none() && (pull.is_port || !self.is_mirror()) {
            if pull.is_port && !pull.is_urgent {
                tokio::time::sleep_until(self.shared().next_beat(self.shared().heartbeat / 5)).await;
            }
            confirmed = self.linearize(CONFIRM_DEADLINE).await.ok();
        }
        Ok(confirmed)
    }

    async fn update(
        &self,
        pull: Pull,
        confirmed: Option<u64>,
        disk: Option<Arc<DiskJournal>>,
    ) -> Result<Option<Update>, GroupError> {
        let is_in_memory = self.machine().with_journal(|journal| journal.reaches(pull.after.unwrap_or(u64::MAX)));
        let (is_heavy, group) = (pull.page_from.is_some() || (disk.is_some() && !is_in_memory), self.clone());
        self.work(is_heavy, move || group.read_update(&pull, confirmed, disk.as_deref())).await
    }

    fn read_update(
        &self,
        pull: &Pull,
        confirmed: Option<u64>,
        disk: Option<&DiskJournal>,
    ) -> Result<Option<Update>, GroupError> {
        let machine = self.machine();
        let (copy, has_documents) = (machine.copy_number(), self.has_all_documents());
        // A former port's mirror lacks the rows of other stations, until its replica takes over.
        let lacks_stations = self.id() == GroupId::Directory && self.is_mirror();
        let after = pull.after.unwrap_or(u64::MAX);
        let since = machine.with_journal(|journal| journal.since(after)).or_else(|| {
            let (changes, position) = self.read_disk(disk, |disk, copy| disk.since(copy, after))?;
            Some((changes, Arc::new(position), true))
        });
        let Some((mut changes, position, has_more)) = since else { return Ok(None) };
        let mut page = None;
        // A page is read after the changes, so it is at least as new. Later changes bring the whole mirror to one log
        // index.
        if let Some(from) = pull.page_from.as_ref().filter(|_| !has_more && Some(position.index()) >= pull.after) {
            let (index, (rows, next)) = self.read_watch(|state| {
                Ok((state.position()?.index(), watch::page_for(self.id(), pull.station.as_ref(), state.0, from)?))
            })?;
            changes.extend(rows);
            page = Some((index, next));
        }
        let lacks_stations = lacks_stations && machine.level().has(Feature::StationMirrors);
        if machine.copy_number() != copy || (pull.wants_all_documents && !has_documents) || lacks_stations {
            return Err(self.unavailable("this node lacks some of the rows"));
        }
        if !pull.wants_all_documents {
            self.keep_reported(&mut changes)?;
        }
        if let Some(station) = &pull.station {
            changes.retain(|key, _| station.mirrors(key));
        }
        let (position, rows) = (Arc::unwrap_or_clone(position), to_rows(changes));
        Ok(Some(Update { position, rows, has_more, page, confirmed, leader: self.leader() }))
    }

    /// Replaces changes to valid documents by deletions, for a mirror that holds only reported ones, such as stolen
    /// passports.
    pub(super) fn keep_reported(&self, changes: &mut Changes) -> Result<(), GroupError> {
        let (host, awaits_key) = (self.host()?, Cell::new(false));
        watch::keep_reported(changes, |record| {
            let is_reported = host.is_reported(record);
            awaits_key.set(awaits_key.get() || (is_reported && host.awaits_key(record)));
            is_reported
        })?;
        // A document that cannot be read counts as reported, and would stay in the mirror permanently.
        if awaits_key.get() { Err(self.unavailable("this node lacks the key of a document")) } else { Ok(()) }
    }

    /// The nodes to pull from, best first. A port prefers the nearest node, even if that only relays. The last ones
    /// vary with `turn`, so that a group is found again after all its replicas have moved or failed.
    pub(super) fn sources(&self, directory: &Group, layout: &Layout, turn: u64) -> Vec<Peer> {
        let (status, me) = (self.status(), self.router().me());
        let mut all = directory.status().addresses;
        all.retain(|node, _| *node != me && !layout.ports.contains_key(node));
        let holds = |node: &NodeId| match status.voters.is_empty() || self.is_superseded() {
            true => layout.holds(*node, self.id()) == Some(true),
            false => status.voters.contains(node),
        };
        let mut all = Vec::from_iter(all);
        all.sort_by_cached_key(|peer| {
            (self.distance(peer), Some(peer.0) == status.leader, !holds(&peer.0), self.spread(peer.0))
        });
        let nearest = if layout.ports.contains_key(&me) { OTHERS_MAX.min(all.len()) } else { 0 };
        let (holders, mut others): (Vec<_>, Vec<_>) = all.drain(nearest..).partition(|(node, _)| holds(node));
        let by = turn.checked_rem(others.len() as u64).unwrap_or(0);
        others.rotate_left(by as usize);
        all.extend(holders.into_iter().chain(others.into_iter().take(OTHERS_MAX)));
        all
    }
}
