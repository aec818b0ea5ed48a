//! The retention ledger: the facts that a restore must not undo. Each is the new value of one row, and the one with the
//! higher rank wins, so ledgers can be merged and replayed in any order.

use serde::{Deserialize, Serialize};

use super::tables::{
    ACCOUNT_RETENTION, LEDGER, LEGAL_HOLDS, PURGE_TALLIES, PURGES, RETIRED_KEYS, SCHEDULES, TOMBSTONES,
};
use super::view::{Read, View, Write, unreadable};
use super::{Result, Slotted, State};
use crate::base::codec::Stored;
use crate::base::ids::{ClusterId, GroupId, RecordId, Token, UserId};
use crate::keys::retired::RetiredKey;
use crate::records::record::RecordHeader;
use crate::records::retention::{AccountRetention, Holds, Purge, Schedule, Tally, Tombstone};

/// A purge's number, the group that counted, and the digest of class and audience.
pub type TallyKey = (u64, GroupId, Token);

crate::numbered! {
    /// One fact of the ledger.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Fact {
        1 => Purged((RecordId, Tombstone)),
        2 => Holds((RecordId, Holds)),
        3 => Tally((TallyKey, Tally)),
        4 => Schedule(Schedule),
        5 => Purge(Purge),
        /// The approval of a key's destruction.
        6 => Key(RetiredKey),
        7 => Account((UserId, AccountRetention)),
    }
}

/// The facts of one command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerEntry(pub Vec<Fact>);

impl Stored for LedgerEntry {
    const TAG: u16 = 198;
    const VERSION: u8 = 1;
}

/// Consecutive entries of a group's ledger, as a file beside the backups holds them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerFile {
    pub cluster: ClusterId,
    pub group: GroupId,
    /// The number of entries before these.
    pub after: u64,
    pub entries: Vec<LedgerEntry>,
}

impl Stored for LedgerFile {
    const TAG: u16 = 199;
    const VERSION: u8 = 1;
}

impl Fact {
    /// The key of its row.
    pub fn key(&self) -> Vec<u8> {
        match self {
            Self::Purged((id, _)) => TOMBSTONES.key(&Slotted(*id)),
            Self::Holds((id, _)) => LEGAL_HOLDS.key(&Slotted(*id)),
            Self::Tally((key, _)) => PURGE_TALLIES.key(key),
            Self::Schedule(it) => SCHEDULES.key(&it.version),
            Self::Purge(it) => PURGES.key(&it.number),
            Self::Key(it) => RETIRED_KEYS.key(&it.id),
            Self::Account((user, _)) => ACCOUNT_RETENTION.key(user),
        }
    }

    /// Orders the facts about one row.
    pub fn rank(&self) -> (u64, u64) {
        match self {
            Self::Purged((_, it)) => (it.at.0, it.version),
            Self::Holds((_, it)) => (it.changed.0, it.revision),
            Self::Tally((_, it)) => (it.records, 0),
            Self::Schedule(it) => (it.set.last().map_or(0, |set| set.at.0), 0),
            Self::Purge(it) => (it.finished.map_or(0, |at| at.0), it.stopped.into()),
            Self::Key(it) => (it.approved.as_ref().map_or(0, |approved| approved.at.0), 0),
            Self::Account((_, it)) => it.purged.map_or((it.holds.changed.0, it.holds.revision), |at| (u64::MAX, at.0)),
        }
    }

    /// Whether a state does not have this fact yet.
    pub fn is_news(&self, view: &dyn View) -> Read<bool> {
        let known = match self {
            Self::Purged((id, _)) => TOMBSTONES.read(view, &Slotted(*id))?.map(|it| Self::Purged((*id, it))),
            Self::Holds((id, _)) => LEGAL_HOLDS.read(view, &Slotted(*id))?.map(|it| Self::Holds((*id, it))),
            Self::Tally((key, _)) => PURGE_TALLIES.read(view, key)?.map(|it| Self::Tally((*key, it))),
            Self::Schedule(it) => SCHEDULES.read(view, &it.version)?.map(Self::Schedule),
            Self::Purge(it) => PURGES.read(view, &it.number)?.map(Self::Purge),
            Self::Key(it) => RETIRED_KEYS.read(view, &it.id)?.map(Self::Key),
            Self::Account((user, _)) => ACCOUNT_RETENTION.read(view, user)?.map(|it| Self::Account((user.clone(), it))),
        };
        Ok(known.is_none_or(|known| known.rank() < self.rank()))
    }

    fn put(&self) -> Read<Write> {
        match self {
            Self::Purged((id, it)) => TOMBSTONES.put(&Slotted(*id), it),
            Self::Holds((id, it)) => LEGAL_HOLDS.put(&Slotted(*id), it),
            Self::Tally((key, it)) => PURGE_TALLIES.put(key, it),
            Self::Schedule(it) => SCHEDULES.put(&it.version, it),
            Self::Purge(it) => PURGES.put(&it.number, it),
            Self::Key(it) => RETIRED_KEYS.put(&it.id, it),
            Self::Account((user, it)) => ACCOUNT_RETENTION.put(user, it),
        }
    }
}

/// The writes that store facts and append them to the ledger. Call it at most once per command.
pub fn record(view: &dyn View, facts: Vec<Fact>) -> Read<Vec<Write>> {
    let mut writes = facts.iter().map(Fact::put).collect::<Read<Vec<_>>>()?;
    if !facts.is_empty() {
        writes.push(LEDGER.put(&(view.state().ledger_length().map_err(unreadable)? + 1), &LedgerEntry(facts))?);
    }
    Ok(writes)
}

impl State<'_> {
    /// The number of the ledger's last entry.
    pub fn ledger_length(&self) -> Result<u64> {
        Ok(LEDGER.scan(self).reversed().keys(1, |number| number)?.pop().unwrap_or(0))
    }

    /// The retention schedule in force.
    pub fn schedule(&self) -> Result<Schedule> {
        Ok(SCHEDULES.scan(self).reversed().values(1)?.pop().unwrap_or_default())
    }

    /// The newest purge. Below feature level 13, only the newest purge can still be running.
    pub fn last_purge(&self) -> Result<Option<Purge>> {
        Ok(PURGES.scan(self).reversed().values(1)?.pop())
    }

    /// The keys whose destruction was requested, in order of id.
    pub fn retired_keys(&self) -> Result<Vec<RetiredKey>> {
        RETIRED_KEYS.scan(self).values(usize::MAX)
    }

    /// Whether a record is under a legal hold.
    pub fn has_legal_hold(&self, id: RecordId) -> Result<bool> {
        Ok(LEGAL_HOLDS.get(self, &Slotted(id))?.is_some_and(|it| !it.holds.is_empty()))
    }

    /// Whether a legal hold or a lookout's own hold keeps a record.
    pub fn is_held(&self, header: &RecordHeader) -> Result<bool> {
        Ok(!header.life.holds.is_empty() || self.has_legal_hold(header.id)?)
    }

    /// Whether an attachment or link belongs to a purged record, and not to a later one with the same id.
    pub fn is_orphan(&self, dependent: &RecordHeader, of: RecordId) -> Result<bool> {
        let Some(tombstone) = TOMBSTONES.get(self, &Slotted(of))? else { return Ok(false) };
        match self.record(tombstone.dataset, of)? {
            Some(recreated) => {
                Ok(dependent.life.written.at < recreated.header.created.at && !self.is_held(&recreated.header)?)
            }
            None => Ok(true),
        }
    }
}
