//! Reading a group's state, typed. All reads of one [`State`] are of one moment when it stands on a view.

use std::cell::RefCell;
use std::collections::BTreeSet;

use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::audit::merkle::{self, Frontier, Hash, Node, ProofError, ReadNode};
use model::audit::published::Published;
use model::audit::shard::{Shard, Shards};
use model::audit::tiles::Tile;
use model::codec::{self, Stored};
use model::command::Remembered;
use model::command::cluster::{ClusterInfo, NodeInfo};
use model::command::import::ImportState;
use model::command::reseal::Body;
use model::command::sweep::Due;
use model::data_key::DataKey;
use model::disclosure::DisclosureCase;
use model::feed::Change;
use model::ids::{RecordId, RequestId, SlotId, SourceList, Token, UserId};
use model::image::StoredImage;
use model::level::Level;
use model::life::Mailbox;
use model::limits::{OVERRIDES_MAX, PAGE_BYTES_MAX};
use model::overrides::StoredOverride;
use model::people::credential::Factors;
use model::people::{Credential, Profile};
use model::placement::Applied;
use model::policy::Policies;
use model::record::{Dataset, StoredRecord};
use model::reference::{Table, TableName};
use model::root_register::RootRegister;
use model::seal::Sealed;
use model::slots::SlotMap;
use model::time::UnixMillis;
use model::view::Timed;

use crate::storage::{Reader, Result, StorageError, after_prefix, keys};
use crate::types::Position;

/// The state of a group at one moment.
#[derive(Clone, Copy)]
pub struct State<'a>(pub &'a dyn Reader);

/// Rows of a list, as many as were asked for and as fit a page by their bytes.
#[derive(Debug, Clone)]
pub struct Page<T> {
    pub rows: Vec<T>,
    /// Whether it was cut, so that more may follow.
    pub cut: bool,
}

/// A sealed body, and of what it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BodyRow {
    pub body: Body,
    pub sealed: Sealed,
}

/// The sealed bodies of a row.
type Bodies = fn(&[u8], &[u8]) -> Result<Vec<BodyRow>>;

/// Where sealed bodies lie, in order of key.
const SEALED: [(&[u8], Bodies); 7] = [
    (keys::VERSIONS, |key, value| {
        let StoredRecord { header, sealed } = decode(key, value)?;
        Ok(vec![BodyRow { body: Body::Version((header.dataset, header.id, header.version)), sealed }])
    }),
    (keys::OVERRIDES, |key, value| {
        let StoredOverride { header, sealed } = decode(key, value)?;
        Ok(vec![BodyRow { body: Body::Override((header.dataset, header.lookout, header.id)), sealed }])
    }),
    (keys::IMAGES, |key, value| {
        let StoredImage { dataset, id, sealed } = decode(key, value)?;
        Ok(vec![BodyRow { body: Body::Image((dataset, id)), sealed }])
    }),
    (keys::DATA_KEYS, |key, value| {
        let DataKey { id, bucket, wrapped, .. } = decode(key, value)?;
        Ok(vec![BodyRow { body: Body::DataKey((id, bucket)), sealed: wrapped }])
    }),
    (keys::PROFILES, |key, value| {
        let Profile { user, personal, .. } = decode(key, value)?;
        Ok(vec![BodyRow { body: Body::Account(user), sealed: personal }])
    }),
    (keys::CREDENTIALS, |key, value| {
        let Credential { user, factors, .. } = decode(key, value)?;
        let of = |factors: Factors| {
            let password = BodyRow { body: Body::Password(user.clone()), sealed: factors.password };
            [password, BodyRow { body: Body::Codes(user), sealed: factors.codes }]
        };
        Ok(factors.map(of).into_iter().flatten().collect())
    }),
    (keys::DISCLOSURE_CASES, |key, value| {
        let DisclosureCase { id, text, .. } = decode(key, value)?;
        Ok(vec![BodyRow { body: Body::DisclosureCase(id), sealed: text }])
    }),
];

/// One change of the feed, with the log index that made it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fed {
    pub index: u64,
    pub change: Change,
}

impl State<'_> {
    pub(super) fn value<T: Stored>(&self, key: &[u8]) -> Result<Option<T>> {
        self.0.get(key)?.map(|bytes| decode(key, &bytes)).transpose()
    }

    /// A value of fixed length, which has no frame of its own; another length is damage.
    fn fixed<const N: usize>(&self, key: &[u8]) -> Result<Option<[u8; N]>> {
        let fit = |bytes: Vec<u8>| {
            let found = bytes.len();
            bytes.try_into().map_err(|_| damaged(key, format!("{found} bytes, expected {N}")))
        };
        self.0.get(key)?.map(fit).transpose()
    }

    pub(super) fn number(&self, key: &[u8]) -> Result<Option<u64>> {
        Ok(self.fixed(key)?.map(u64::from_be_bytes))
    }

    /// How far the state is.
    pub fn position(&self) -> Result<Position> {
        Ok(self.value(keys::APPLIED)?.unwrap_or_else(Position::start))
    }

    /// The newest version of a record.
    pub fn record(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredRecord>> {
        self.value(&keys::record(dataset, id))
    }

    /// A version of a record.
    pub fn version(&self, dataset: Dataset, id: RecordId, version: u64) -> Result<Option<StoredRecord>> {
        self.value(&keys::version(dataset, id, version))
    }

    /// Versions of a record, newest first, below `before` (0: from the newest).
    pub fn history(&self, dataset: Dataset, id: RecordId, before: u64, limit: usize) -> Result<Page<StoredRecord>> {
        let to = if before == 0 { u64::MAX } else { before };
        let (from, to) = (keys::version(dataset, id, 0), keys::version(dataset, id, to));
        self.page((&from, &to), true, limit, decode)
    }

    pub(super) fn page<T>(
        &self,
        (from, to): (&[u8], &[u8]),
        back: bool,
        limit: usize,
        row: impl Fn(&[u8], &[u8]) -> Result<T>,
    ) -> Result<Page<T>> {
        let (mut rows, mut bytes, mut cut) = (Vec::new(), 0, false);
        let mut visit = |key: &[u8], value: &[u8]| {
            bytes += key.len() + value.len();
            // The first row goes in any case, or there would be no way past it.
            cut = rows.len() >= limit || (bytes > PAGE_BYTES_MAX && !rows.is_empty());
            if !cut {
                rows.push(row(key, value));
            }
            !cut
        };
        if back {
            self.0.scan_back(from, to, &mut visit)?
        } else {
            self.0.scan(from, to, &mut visit)?
        }
        Ok(Page { rows: rows.into_iter().collect::<Result<_>>()?, cut })
    }

    /// The overrides of a record, in order of id: all of them, since their number is bounded where they are recorded.
    pub fn overrides(&self, dataset: Dataset, id: RecordId) -> Result<Vec<StoredOverride>> {
        self.rows_under(&keys::overrides(dataset, id), OVERRIDES_MAX)
    }

    /// The bytes of an image.
    pub fn image(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredImage>> {
        self.value(&keys::image(dataset, id))
    }

    /// Deadlines that have passed at a time, the oldest first.
    pub fn due(&self, now: UnixMillis, limit: usize) -> Result<Vec<Due>> {
        let to = keys::deadline(now.after(1), Dataset::Tecs, RecordId([0; 16]));
        let mut rows = Vec::new();
        self.0.scan(keys::DEADLINES, &to, &mut |key, _| {
            rows.push(keys::due(key).ok_or_else(|| damaged(key, "is no key of a deadline".into())));
            rows.len() < limit
        })?;
        rows.into_iter().collect()
    }

    /// The notices for somebody.
    pub fn mailbox(&self, owner: &UserId) -> Result<Mailbox> {
        Ok(self.value(&keys::mailbox(owner))?.unwrap_or_else(|| Mailbox::empty(owner.clone())))
    }

    /// The first link of a record after another one, by id.
    pub fn next_link(&self, record: RecordId, after: Option<RecordId>) -> Result<Option<RecordId>> {
        let prefix = keys::linked_with(record);
        let from = match after {
            Some(after) => [keys::linked(record, after), vec![0]].concat(),
            None => prefix.clone(),
        };
        let mut found = None;
        self.0.scan(&from, &after_prefix(&prefix), &mut |key, _| {
            found = Some(keys::linked_other(key).ok_or_else(|| damaged(key, "is no key of a link".into())));
            false
        })?;
        found.transpose()
    }

    /// What is remembered of a request.
    pub fn request(&self, slot: SlotId, request: RequestId) -> Result<Option<Remembered>> {
        self.value(&keys::request(slot, request))
    }

    /// The latest import of a source, as this group knows it.
    pub fn import(&self, source: &SourceList) -> Result<Option<ImportState>> {
        self.value(&keys::import(source))
    }

    /// The same of so many sources, each with its name.
    pub fn imports(&self, limit: usize) -> Result<Vec<(String, ImportState)>> {
        let name = |key: &[u8]| String::from_utf8_lossy(&key[keys::IMPORTS.len()..]).trim_end_matches('\0').to_string();
        let row = |key: &[u8], value: &[u8]| Ok((name(key), decode(key, value)?));
        Ok(self.page((keys::IMPORTS, &after_prefix(keys::IMPORTS)), false, limit, row)?.rows)
    }

    /// Records that carry a token.
    pub fn with_token(&self, token: Token, limit: usize) -> Result<Vec<(Dataset, RecordId)>> {
        let prefix = keys::tokens(token);
        let mut found = Vec::new();
        self.0.scan(&prefix, &after_prefix(&prefix), &mut |key, _| {
            found.push(keys::token_record(key).ok_or_else(|| damaged(key, "is no key of a token".into())));
            found.len() < limit
        })?;
        found.into_iter().collect()
    }

    /// Records that are found by a token, newest first, after a place in that order.
    pub fn timed(&self, token: Token, after: Option<Timed>, limit: usize) -> Result<Vec<Timed>> {
        let prefix = keys::timed_with(token);
        let from = match after {
            Some(after) => [keys::timed(token, after), vec![0]].concat(),
            None => prefix.clone(),
        };
        let mut found = Vec::new();
        self.0.scan(&from, &after_prefix(&prefix), &mut |key, _| {
            found.push(keys::timed_place(key).ok_or_else(|| damaged(key, "is no key of a record by its time".into())));
            found.len() < limit
        })?;
        found.into_iter().collect()
    }

    /// Newest versions of records after an id in key order (slot, then id), as many as `limit`.
    pub fn records(&self, dataset: Dataset, after: Option<RecordId>, limit: usize) -> Result<Page<StoredRecord>> {
        let prefix = [keys::RECORDS, &dataset.number().to_be_bytes()].concat();
        let from = match after {
            Some(after) => [keys::record(dataset, after), vec![0]].concat(),
            None => prefix.clone(),
        };
        self.page((&from, &after_prefix(&prefix)), false, limit, decode)
    }

    /// Ids of active records of a source after an id, in order of id.
    pub fn source_records(&self, source: &SourceList, after: Option<RecordId>, limit: usize) -> Result<Vec<RecordId>> {
        let prefix = keys::source_marks(source);
        let from = match after {
            Some(after) => [keys::source_mark(source, after), vec![0]].concat(),
            None => prefix.clone(),
        };
        let mut found = Vec::new();
        self.0.scan(&from, &after_prefix(&prefix), &mut |key, _| {
            found.push(keys::marked_record(key).ok_or_else(|| damaged(key, "is no key of a mark".into())));
            found.len() < limit
        })?;
        found.into_iter().collect()
    }

    /// Sealed bodies that do not stay under their key, of as many rows as `limit`, from a key on; and the key to go
    /// on from. None: there is no further row.
    pub fn bodies(&self, from: &[u8], limit: usize) -> Result<(Vec<BodyRow>, Option<Vec<u8>>)> {
        for (table, bodies) in SEALED {
            let (begin, end) = (from.max(table), after_prefix(table));
            if begin >= end.as_slice() {
                continue;
            }
            let page = self.page((begin, &end), false, limit, |key, value| Ok((key.to_vec(), bodies(key, value)?)))?;
            let rows = page.rows;
            if let Some((last, _)) = rows.last() {
                let next = [last.as_slice(), &[0]].concat();
                return Ok((rows.into_iter().flat_map(|(_, bodies)| bodies).collect(), Some(next)));
            }
        }
        Ok((Vec::new(), None))
    }

    /// Changes for search above a log index, oldest first; never half an entry's unless `limit` alone cuts it.
    pub fn feed(&self, above: u64, limit: usize) -> Result<Vec<Fed>> {
        let mut rows = Vec::new();
        self.0.scan(&keys::feed(above.saturating_add(1), 0), &after_prefix(keys::FEED), &mut |key, value| {
            let change = decode(key, value);
            let index = keys::feed_index(key).ok_or_else(|| damaged(key, "is no key of the feed".into()));
            rows.push(change.and_then(|change| Ok(Fed { index: index?, change })));
            rows.len() < limit
        })?;
        rows.into_iter().collect()
    }

    /// The log index up to which this replica's feed was trimmed.
    pub fn feed_trimmed(&self) -> Result<u64> {
        Ok(self.number(keys::FEED_TRIMMED)?.unwrap_or(0))
    }

    /// The years of the audit log, and how many events they have.
    pub fn shards(&self) -> Result<Shards> {
        let mut years = Vec::new();
        self.0.scan(keys::SHARDS, &after_prefix(keys::SHARDS), &mut |key, value| {
            years.push(decode(key, value));
            true
        })?;
        let newest: Frontier = self.value(keys::FRONTIER)?.unwrap_or_default();
        Ok(Shards::new(years.into_iter().collect::<Result<_>>()?, newest.size()))
    }

    /// Leaves of the audit log from an index, with their indexes.
    pub fn leaves(&self, from: u64, limit: usize) -> Result<Page<(u64, StoredLeaf)>> {
        self.page((&keys::leaf(from), &keys::leaf(u64::MAX)), false, limit, leaf_of_row)
    }

    /// The indexes of leaves from one on that are found by any of these ways, in order, and whether more may follow.
    pub fn leaves_found(&self, ways: &[FoundBy], from: u64, limit: usize) -> Result<Page<u64>> {
        let (mut found, mut up_to) = (BTreeSet::new(), None);
        for way in ways {
            let (begin, end) = (keys::leaf_row(way, from), after_prefix(&keys::leaf_rows(way)));
            let (mut rows, mut last) = (0, None);
            self.0.scan(&begin, &end, &mut |key, _| {
                if rows < limit {
                    last = keys::row_leaf(key);
                    found.extend(last);
                }
                rows += 1;
                rows <= limit
            })?;
            if rows > limit {
                // Beyond this row the others may have some that this way has not been asked for yet.
                up_to = up_to.into_iter().chain(last).min();
            }
        }
        let known = |index: &u64| up_to.is_none_or(|up_to| *index <= up_to);
        let mut rows: Vec<u64> = found.into_iter().take_while(known).collect();
        let cut = up_to.is_some() || rows.len() > limit;
        rows.truncate(limit);
        Ok(Page { rows, cut })
    }

    /// The indexes of the newest leaves before one that are found by any of these ways, newest first.
    pub fn newest_found(&self, ways: &[FoundBy], before: u64, limit: usize) -> Result<Vec<u64>> {
        let mut found = BTreeSet::new();
        for way in ways {
            let mut rows = 0;
            self.0.scan_back(&keys::leaf_rows(way), &keys::leaf_row(way, before), &mut |key, _| {
                found.extend(keys::row_leaf(key));
                rows += 1;
                rows < limit
            })?;
        }
        Ok(found.into_iter().rev().take(limit).collect())
    }

    /// The first leaf that was recorded at a time or later; the log's size if there is none yet.
    pub fn first_leaf_at(&self, time: UnixMillis) -> Result<u64> {
        let (mut below, mut at_least) = (0, self.shards()?.size());
        // Log time never runs back.
        while below < at_least {
            let middle = below + (at_least - below) / 2;
            let row = self.leaves(middle, 1)?.rows.pop().filter(|(index, _)| *index == middle);
            let (_, leaf) = row.ok_or_else(|| damaged(&keys::leaf(middle), "is missing".into()))?;
            let leaf = leaf.open(middle).map_err(|error| damaged(&keys::leaf(middle), error.to_string()))?;
            if leaf.recorded_ms < time.0 { below = middle + 1 } else { at_least = middle }
        }
        Ok(below)
    }

    /// The newest leaves of the audit log, oldest of them first.
    pub fn newest_leaves(&self, limit: usize) -> Result<Vec<(u64, StoredLeaf)>> {
        let mut page = self.page((&keys::leaf(0), &keys::leaf(u64::MAX)), true, limit, leaf_of_row)?;
        page.rows.reverse();
        Ok(page.rows)
    }

    /// Where a leaf with this hash stands.
    pub fn leaf_of(&self, hash: &Hash) -> Result<Option<u64>> {
        self.number(&keys::leaf_by_hash(hash))
    }

    /// The hash of a complete subtree of a year's tree.
    pub fn tree_node(&self, year: u16, node: Node) -> Result<Option<Hash>> {
        self.fixed(&keys::tree_node(year, node))
    }

    /// What is published of the audit log, in the year that is published.
    pub fn published(&self) -> Result<Published> {
        Ok(self.value(keys::PUBLISHED)?.unwrap_or_default())
    }

    /// What is published of a year: of one that is closed its final checkpoint.
    pub fn published_of(&self, year: u16) -> Result<Published> {
        if let Some(closed) = self.value(&keys::closed(year))? {
            return Ok(closed);
        }
        let (published, shards) = (self.published()?, self.shards()?);
        let is_of = published.latest.as_ref().is_some_and(|latest| shards.at(latest.size).year == year);
        Ok(if is_of { published } else { Published { split_at: published.split_at, ..Published::default() } })
    }

    /// The root of the audit log when it had so many events, which is that of the year in which it reached them; None where it has fewer.
    pub fn root_at(&self, size: u64) -> Result<Option<Hash>> {
        let shards = self.shards()?;
        if size > shards.size() {
            return Ok(None);
        }
        let shard = shards.at(size);
        self.of_tree(shard, |read| merkle::root_at(read, size - shard.first)).map(Some)
    }

    /// The hashes of a tile of a year; None where the year has not so many.
    pub fn tile(&self, year: u16, tile: &Tile) -> Result<Option<Vec<Hash>>> {
        let shards = self.shards()?;
        let within = |shard: &Shard| tile.is_within(shards.end(*shard) - shard.first);
        let Some(shard) = shards.of_year(year).filter(within) else { return Ok(None) };
        self.of_tree(shard, |read| tile.hashes(read)).map(Some)
    }

    /// The proof that a leaf of a year stands among its first `size`.
    pub fn inclusion(&self, shard: Shard, index: u64, size: u64) -> Result<Vec<Hash>> {
        self.of_tree(shard, |read| merkle::inclusion_proof(read, index, size))
    }

    /// The proof that a year of `size` leaves grew out of that of `old`.
    pub fn consistency(&self, shard: Shard, old: u64, size: u64) -> Result<Vec<Hash>> {
        self.of_tree(shard, |read| merkle::consistency_proof(read, old, size))
    }

    /// What is computed from the tree of a year. Damage that is met on the way is not "no such node".
    fn of_tree<T>(
        &self,
        shard: Shard,
        compute: impl FnOnce(&ReadNode<'_>) -> std::result::Result<T, ProofError>,
    ) -> Result<T> {
        let damage = RefCell::new(None);
        let read = |node| {
            self.tree_node(shard.year, node).unwrap_or_else(|error| {
                damage.replace(Some(error));
                None
            })
        };
        let computed = compute(&read);
        match damage.take() {
            Some(error) => Err(error),
            None => computed.map_err(|error| damaged(keys::FRONTIER, error.to_string())),
        }
    }

    /// The map that the cluster was founded with.
    pub fn slot_map(&self) -> Result<Option<SlotMap>> {
        self.value(keys::SLOT_MAP)
    }

    /// The cluster's constants.
    pub fn cluster(&self) -> Result<Option<ClusterInfo>> {
        self.value(keys::CLUSTER)
    }

    /// The matching policies in force.
    pub fn policies(&self) -> Result<Option<Policies>> {
        self.value(keys::POLICIES)
    }

    /// The list size that the policies in force are calibrated for.
    pub fn list_size(&self) -> Result<model::calibration::ListSize> {
        Ok(self.value(keys::LIST_SIZE)?.unwrap_or_default())
    }

    /// The matching policies of a version.
    pub fn policies_of(&self, version: u64) -> Result<Option<Policies>> {
        self.value(&keys::policies_of(version))
    }

    /// The newest version of a reference table; none: nobody has put it.
    pub fn table(&self, name: TableName) -> Result<Option<Table>> {
        self.value(&keys::table(name))
    }

    /// A version of a reference table.
    pub fn table_version(&self, name: TableName, version: u64) -> Result<Option<Table>> {
        self.value(&keys::table_version(name, version))
    }

    /// The first rows whose keys begin so, in their order.
    pub(super) fn rows_under<T: Stored>(&self, prefix: &[u8], limit: usize) -> Result<Vec<T>> {
        let mut rows = Vec::new();
        self.0.scan(prefix, &after_prefix(prefix), &mut |key, value| {
            rows.push(decode(key, value));
            rows.len() < limit
        })?;
        rows.into_iter().collect()
    }

    /// The keys of data, in order of id.
    pub fn data_keys(&self) -> Result<Vec<DataKey>> {
        self.rows_under(keys::DATA_KEYS, usize::MAX)
    }

    /// What is known of root keys.
    pub fn root_register(&self) -> Result<RootRegister> {
        Ok(self.value(keys::ROOT_REGISTER)?.unwrap_or_default())
    }

    /// The group's feature level.
    pub fn level(&self) -> Result<Level> {
        Ok(self.value(keys::LEVEL)?.unwrap_or_default())
    }

    /// The placement that was applied last.
    pub fn placement(&self) -> Result<Option<Applied>> {
        self.value(keys::PLACEMENT)
    }

    /// The nodes that the directory knows.
    pub fn nodes(&self) -> Result<Vec<NodeInfo>> {
        self.rows_under(keys::NODES, usize::MAX)
    }
}

fn leaf_of_row(key: &[u8], value: &[u8]) -> Result<(u64, StoredLeaf)> {
    let index = keys::leaf_index(key).ok_or_else(|| damaged(key, "is no key of a leaf".into()))?;
    Ok((index, decode(key, value)?))
}

pub(super) fn decode<T: Stored>(key: &[u8], bytes: &[u8]) -> Result<T> {
    codec::decode(bytes).map_err(|error| StorageError::of_codec(format!("key {key:02x?}"), error))
}

/// Reads every row of a state; an error if one is not as it was written.
pub fn intact(state: State<'_>) -> Result<()> {
    let mut result = Ok(());
    state.0.scan(&[0x10], &[0xff], &mut |key, value| {
        result = intact_row(key, value);
        result.is_ok()
    })?;
    result
}

/// An error if a row has a checksum, and that is wrong.
pub(super) fn intact_row(key: &[u8], value: &[u8]) -> Result<()> {
    if keys::is_framed(key) { codec::check(value).map_err(|error| damaged(key, error.to_string())) } else { Ok(()) }
}

pub(super) fn damaged(key: &[u8], reason: String) -> StorageError {
    StorageError::Damaged { place: format!("key {key:02x?}"), reason }
}
