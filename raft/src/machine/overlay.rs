//! The state as a batch of entries sees it: what is stored, with what earlier entries of the same batch wrote on top.

use std::collections::BTreeMap;

use model::access::policy_bundle::{PolicyBundle, ProposedBundle};
use model::audit::circumstances::SessionName;
use model::audit::merkle::{Frontier, Hash, Node};
use model::audit::published::Published;
use model::audit::sequences::{Last, Scope};
use model::audit::shard::Shards;
use model::budget::{BudgetsInForce, Holder, Shown, Way};
use model::codec::{self, Stored};
use model::command::Remembered;
use model::command::cluster::ClusterInfo;
use model::command::import::ImportState;
use model::data_key::DataKey;
use model::disclosure::{Accounting, DisclosureCase};
use model::ids::{
    AgencyId, AgreementId, ImportId, MemorandumId, NodeId, PortId, RecordId, RequestId, RoleId, SlotId, SourceList,
    UserId,
};
use model::image::StoredImage;
use model::island::{Authorisation, Chain, Drill, Episode, Unjudged};
use model::level::Level;
use model::life::Mailbox;
use model::limits::{AGREEMENTS_MAX, DATA_KEYS_MAX, OVERRIDES_MAX, SESSIONS_READ_MAX, YEARS_MAX};
use model::outbox::Lane;
use model::overrides::StoredOverride;
use model::people::{
    Agency, Agreement, Ceremony, CertificateKey, Credential, Memorandum, Party, PeopleView, Profile, Role, Scores,
    Signatures, SigningKey,
};
use model::placement::Applied;
use model::policy::Policies;
use model::record::{Dataset, StoredRecord};
use model::reference::{Table, TableName};
use model::root_register::RootRegister;
use model::scale::Moved;
use model::session::Session;
use model::slots::SlotMap;
use model::source::{JournalEntry, RunNumber, SourceState};
use model::time::UnixMillis;
use model::view::{Read, View, ViewError, Write};

use crate::storage::{Batch, Op, Reader, after_prefix, keys};

/// Uncommitted changes over a store.
pub struct Overlay<'a> {
    store: &'a dyn Reader,
    changes: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    powers: bool,
    held_anew: Moved,
}

impl<'a> Overlay<'a> {
    /// No changes yet.
    pub fn new(store: &'a dyn Reader) -> Self {
        Self { store, changes: BTreeMap::new(), powers: false, held_anew: Moved::new() }
    }

    /// Whether agencies, agreements, memoranda, roles, access policies, keys of data, the register of root keys or how the
    /// cluster is grown are among the changes.
    pub fn changes_powers(&self) -> bool {
        self.powers
    }

    /// Those of them that change what the group keeps about a slot.
    pub fn held_anew(&self) -> &Moved {
        &self.held_anew
    }

    /// The changes as one batch.
    pub fn into_batch(self) -> Batch {
        let op = |(key, value)| match value {
            Some(value) => Op::Put(key, value),
            None => Op::Delete(key),
        };
        self.changes.into_iter().map(op).collect()
    }

    /// Puts a stored value.
    pub fn put<T: Stored>(&mut self, key: Vec<u8>, value: &T) -> Read<()> {
        let bytes = codec::encode(value).map_err(|error| ViewError(error.to_string()))?;
        self.changes.insert(key, Some(bytes));
        Ok(())
    }

    pub(super) fn put_raw(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.changes.insert(key, Some(value));
    }

    pub(super) fn delete(&mut self, key: Vec<u8>) {
        self.changes.insert(key, None);
    }

    /// Takes over the writes of the entry at a log index; `feed` numbers its changes for search.
    pub fn write(&mut self, (index, level): (u64, Level), writes: Vec<Write>) -> Read<()> {
        let mut fed = 0;
        for write in writes {
            match write {
                Write::PutRecord(record) => {
                    let header = &record.header;
                    self.put(keys::version(header.dataset, header.id, header.version), &record)?;
                    self.put(keys::record(header.dataset, header.id), &record)?;
                }
                Write::PutResealed { record, newest } => {
                    let header = &record.header;
                    self.put(keys::version(header.dataset, header.id, header.version), &record)?;
                    if newest {
                        self.put(keys::record(header.dataset, header.id), &record)?;
                    }
                }
                Write::PutToken(token, dataset, id) => self.put_raw(keys::token(token, dataset, id), Vec::new()),
                Write::DeleteToken(token, dataset, id) => self.delete(keys::token(token, dataset, id)),
                Write::PutTimed(token, timed) => self.put_raw(keys::timed(token, timed), Vec::new()),
                Write::DeleteTimed(token, timed) => self.delete(keys::timed(token, timed)),
                Write::PutOverride(put) => {
                    let header = &put.header;
                    self.put(keys::override_of(header.dataset, header.lookout, header.id), &put)?;
                }
                Write::DeleteOverride(dataset, lookout, id) => self.delete(keys::override_of(dataset, lookout, id)),
                Write::PutImage(image) => self.put(keys::image(image.dataset, image.id), &image)?,
                Write::PutDeadline(at, dataset, id) => self.put_raw(keys::deadline(at, dataset, id), Vec::new()),
                Write::DeleteDeadline(at, dataset, id) => self.delete(keys::deadline(at, dataset, id)),
                Write::PutMailbox(mailbox) => self.put(keys::mailbox(&mailbox.owner), &mailbox)?,
                Write::PutLinked(id, other) => self.put_raw(keys::linked(id, other), Vec::new()),
                Write::DeleteLinked(id, other) => self.delete(keys::linked(id, other)),
                Write::Feed(change) => {
                    self.put(keys::feed(index, fed), &change)?;
                    if level >= Level::ISLANDS {
                        self.put_raw(keys::lookout_change(index, change.id), change.version.to_be_bytes().to_vec());
                    }
                    fed += 1;
                }
                Write::PutRequest(slot, id, remembered) => {
                    self.put_raw(keys::request_by_time(slot, remembered.at, id), Vec::new());
                    self.put(keys::request(slot, id), &remembered)?;
                }
                Write::DeleteRequest(slot, at, id) => {
                    self.delete(keys::request_by_time(slot, at, id));
                    self.delete(keys::request(slot, id));
                }
                Write::PutSlotMap(map) => self.put(keys::SLOT_MAP.to_vec(), &map)?,
                Write::PutImport(source, state) => self.put(keys::import(&source), &state)?,
                Write::PutSourceMark(source, id, import) => {
                    self.put_raw(keys::source_mark(&source, id), import.0.to_vec());
                }
                Write::DeleteSourceMark(source, id) => self.delete(keys::source_mark(&source, id)),
                Write::PutSource(state) => self.put(keys::source(&state.agency, &state.source), &*state)?,
                Write::PutImportRun(source, run) => self.put(keys::import_run(&source), &run)?,
                Write::PutJournalEntry(source, id, entry) => self.put(keys::journal_entry(&source, id), &entry)?,
                Write::DeleteJournalEntry(source, id) => self.delete(keys::journal_entry(&source, id)),
                Write::Post(posted) => {
                    self.put_raw(keys::posted(posted.lane), posted.sequence.to_be_bytes().to_vec());
                    self.put(keys::outbox(posted.lane, posted.sequence), &posted)?;
                }
                Write::DeletePosted(lane, sequence) => self.delete(keys::outbox(lane, sequence)),
                Write::PutCursor(lane, cursor) => self.put_raw(keys::cursor(lane), cursor.to_be_bytes().to_vec()),
                Write::PutLeaf(index, leaf) => {
                    self.put_raw(keys::leaf_by_hash(&leaf.hash()), index.to_be_bytes().to_vec());
                    self.put(keys::leaf(index), &leaf)?;
                }
                Write::PutLeafRow(way, index) => self.put_raw(keys::leaf_row(&way, index), Vec::new()),
                Write::PutTreeNode(year, node, hash) => self.put_raw(keys::tree_node(year, node), hash.to_vec()),
                Write::PutShard(shard) => self.put(keys::shard(shard.year), &shard)?,
                Write::PutFrontier(frontier) => self.put(keys::FRONTIER.to_vec(), &frontier)?,
                Write::PutSequence(scope, last) => {
                    let value = [last.number.to_be_bytes(), last.begun.0.to_be_bytes()].concat();
                    self.put_raw(keys::sequence(&scope), value);
                }
                Write::PutSessionBegun(begun, session) => {
                    self.put_raw(keys::session_begun(begun, &session), Vec::new());
                }
                Write::ForgetSession { begun, session, with_number } => {
                    self.delete(keys::session_begun(begun, &session));
                    if with_number {
                        self.delete(keys::sequence(&Scope::Session(session)));
                    }
                }
                Write::PutPublished(published) => self.put(keys::PUBLISHED.to_vec(), &published)?,
                Write::PutClosed(year, published) => self.put(keys::closed(year), &published)?,
                Write::PutCluster(info) => self.put(keys::CLUSTER.to_vec(), &info)?,
                Write::PutNode(node, info) => self.put(keys::node(node), &info)?,
                Write::PutPolicies(policies) => {
                    self.put(keys::policies_of(policies.version), &policies)?;
                    self.put(keys::POLICIES.to_vec(), &policies)?;
                }
                Write::PutDataKey(key) => {
                    self.powers = true;
                    self.put(keys::data_key(key.id), &key)?;
                }
                Write::PutTable(table) => {
                    self.put(keys::table_version(table.name, table.version), &table)?;
                    self.put(keys::table(table.name), &table)?;
                }
                Write::PutRootRegister(register) => {
                    self.powers = true;
                    self.put(keys::ROOT_REGISTER.to_vec(), &register)?;
                }
                Write::PutAuthorisation(it) => self.put(keys::authorisation(&it.port), &it)?,
                Write::PutDrill(drill) => self.put(keys::DRILL.to_vec(), &drill)?,
                Write::PutChain(chain) => self.put(keys::chain(chain.node), &chain)?,
                Write::PutEpisode(it) => self.put(keys::episode(NodeId(it.node), it.number), &it)?,
                Write::PutReceipt(receipt, index) => {
                    self.put_raw(keys::leaf_by_hash(&receipt), index.to_be_bytes().to_vec());
                }
                Write::PutUnjudged(index, unjudged) => self.put(keys::unjudged(index), &unjudged)?,
                Write::DeleteUnjudged(index) => self.delete(keys::unjudged(index)),
                Write::PutListSize(size) => self.put(keys::LIST_SIZE.to_vec(), &size)?,
                Write::PutLevel(level) => self.put(keys::LEVEL.to_vec(), &level)?,
                Write::PutPlacement(applied) => self.put(keys::PLACEMENT.to_vec(), &applied)?,
                Write::PutScale(scale) => {
                    self.powers = true;
                    self.put(keys::SCALE.to_vec(), &scale)?;
                }
                Write::PutAuditGroups(groups) => {
                    self.powers = true;
                    self.put(keys::AUDIT_GROUPS.to_vec(), &groups)?;
                }
                Write::PutHeld(slot, held) => {
                    self.held_anew.insert(slot, held);
                    self.put(keys::held(slot), &held)?;
                }
                Write::PutRow(row) => self.put_row(row, (index, &mut fed))?,
                Write::DeleteRow(key) => self.delete_row(key, (index, &mut fed))?,
                people @ (Write::PutAgency(_)
                | Write::PutAgreement(_)
                | Write::PutMemorandum(_)
                | Write::PutRole(_)
                | Write::PutProfile(_)
                | Write::PutScores(_)
                | Write::PutFloor(..)
                | Write::PutCertificate(..)
                | Write::PutCeremony(_)
                | Write::PutSession(_)
                | Write::DeleteSession(..)
                | Write::PutCredential(_)
                | Write::PutSigningKey(_)
                | Write::PutSignatures(_)
                | Write::PutPolicyBundle(_)
                | Write::PutProposedBundle(_)
                | Write::PutDisclosureCase(_)
                | Write::PutAccounting(_)
                | Write::PutShown(_)
                | Write::PutBudgets(_)) => self.write_people(people)?,
            }
        }
        Ok(())
    }

    fn write_people(&mut self, write: Write) -> Read<()> {
        self.powers |= matches!(
            write,
            Write::PutAgency(_)
                | Write::PutAgreement(_)
                | Write::PutMemorandum(_)
                | Write::PutRole(_)
                | Write::PutPolicyBundle(_)
        );
        match write {
            Write::PutAgency(agency) => self.put(keys::agency(&agency.id), &agency),
            Write::PutAgreement(agreement) => self.put(keys::agreement(&agreement.agency, &agreement.id), &agreement),
            Write::PutMemorandum(memorandum) => {
                for grantee in memorandum.terms.grantee.parties() {
                    self.put_raw(keys::memorandum_for(&grantee, &memorandum.id), Vec::new());
                }
                self.put(keys::memorandum(&memorandum.id), &memorandum)
            }
            Write::PutRole(role) => {
                self.put(keys::role_version(&role.id, role.version), &role)?;
                self.put(keys::role(&role.id), &role)
            }
            Write::PutProfile(profile) => self.put(keys::profile(&profile.user), &*profile),
            Write::PutScores(scores) if scores.entries.is_empty() => {
                self.delete(keys::scores(&scores.user));
                Ok(())
            }
            Write::PutScores(scores) => self.put(keys::scores(&scores.user), &scores),
            Write::PutFloor(party, epoch) => {
                self.put_raw(keys::floor(&party), epoch.to_be_bytes().to_vec());
                Ok(())
            }
            Write::PutCertificate(key, user) => {
                self.put_raw(keys::certificate(key), user.as_str().as_bytes().to_vec());
                Ok(())
            }
            Write::PutCeremony(ceremony) => self.put(keys::CEREMONY.to_vec(), &ceremony),
            Write::PutSession(session) => {
                self.put_raw(keys::session_of(&session.user, &session.handle), Vec::new());
                self.put(keys::session(&session.handle), &session)
            }
            Write::DeleteSession(user, handle) => {
                self.delete(keys::session_of(&user, &handle));
                self.delete(keys::session(&handle));
                Ok(())
            }
            Write::PutCredential(credential) => self.put(keys::credential(&credential.user), &*credential),
            Write::PutSigningKey(key) => self.put(keys::signing_key(&key.user), &key),
            Write::PutSignatures(signatures) => self.put(keys::SIGNATURES.to_vec(), &signatures),
            Write::PutPolicyBundle(bundle) => {
                self.put(keys::policy_bundle_of(bundle.version), &*bundle)?;
                self.delete(keys::PROPOSED_BUNDLE.to_vec());
                self.put(keys::POLICY_BUNDLE.to_vec(), &*bundle)
            }
            Write::PutProposedBundle(proposed) => self.put(keys::PROPOSED_BUNDLE.to_vec(), &*proposed),
            Write::PutDisclosureCase(case) => self.put(keys::disclosure_case(case.id), &case),
            Write::PutAccounting(accounting) => self.put(keys::ACCOUNTING.to_vec(), &accounting),
            Write::PutShown(shown) if shown.is_empty() => {
                self.delete(keys::shown(&shown.holder, shown.way));
                Ok(())
            }
            Write::PutShown(shown) => self.put(keys::shown(&shown.holder, shown.way), &shown),
            Write::PutBudgets(budgets) => self.put(keys::BUDGETS.to_vec(), &*budgets),
            other => Err(ViewError(format!("{other:?} is not about people"))),
        }
    }

    pub(super) fn raw(&self, key: &[u8]) -> Read<Option<Vec<u8>>> {
        match self.changes.get(key) {
            Some(change) => Ok(change.clone()),
            None => self.store.get(key).map_err(|error| ViewError(error.to_string())),
        }
    }

    pub(super) fn value<T: Stored>(&self, key: &[u8]) -> Read<Option<T>> {
        let decode =
            |bytes: Vec<u8>| codec::decode(&bytes).map_err(|error| ViewError(format!("key {key:02x?}: {error}")));
        self.raw(key)?.map(decode).transpose()
    }

    /// The values below a prefix, as many as there may be.
    fn all<T: Stored>(&self, prefix: &[u8], limit: usize) -> Read<Vec<T>> {
        let decode = |(key, value): &(Vec<u8>, Vec<u8>)| {
            codec::decode(value).map_err(|error| ViewError(format!("key {key:02x?}: {error}")))
        };
        self.rows(prefix, &after_prefix(prefix), limit)?.iter().map(decode).collect()
    }

    fn number(&self, key: &[u8]) -> Read<u64> {
        let decode = |bytes: Vec<u8>| {
            let bytes = <[u8; 8]>::try_from(bytes).map_err(|_| ViewError(format!("key {key:02x?}: not a number")))?;
            Ok(u64::from_be_bytes(bytes))
        };
        self.raw(key)?.map_or(Ok(0), decode)
    }

    /// The first rows of a range, stored and changed ones in one order.
    pub(super) fn rows(&self, from: &[u8], to: &[u8], limit: usize) -> Read<Vec<(Vec<u8>, Vec<u8>)>> {
        if from >= to {
            return Ok(Vec::new());
        }
        let changed = self.changes.range(from.to_vec()..to.to_vec());
        let deleted = changed.clone().filter(|(_, value)| value.is_none()).count();
        let mut rows = BTreeMap::new();
        let scanned = self.store.scan(from, to, &mut |key, value| {
            rows.insert(key.to_vec(), value.to_vec());
            rows.len() < limit + deleted
        });
        scanned.map_err(|error| ViewError(error.to_string()))?;
        for (key, value) in changed {
            match value {
                Some(value) => drop(rows.insert(key.clone(), value.clone())),
                None => drop(rows.remove(key)),
            }
        }
        Ok(rows.into_iter().take(limit).collect())
    }
}

impl PeopleView for Overlay<'_> {
    fn agency(&self, agency: &AgencyId) -> Read<Option<Agency>> {
        self.value(&keys::agency(agency))
    }

    fn agreement(&self, agency: &AgencyId, id: &AgreementId) -> Read<Option<Agreement>> {
        self.value(&keys::agreement(agency, id))
    }

    fn agreements(&self, agency: &AgencyId) -> Read<Vec<Agreement>> {
        self.all(&keys::agreements(agency), AGREEMENTS_MAX)
    }

    fn memorandum(&self, id: &MemorandumId) -> Read<Option<Memorandum>> {
        self.value(&keys::memorandum(id))
    }

    fn memoranda_count(&self, grantee: &Party, limit: usize) -> Read<usize> {
        let prefix = keys::memoranda_for(grantee);
        Ok(self.rows(&prefix, &after_prefix(&prefix), limit)?.len())
    }

    fn role(&self, id: &RoleId) -> Read<Option<Role>> {
        self.value(&keys::role(id))
    }

    fn profile(&self, user: &UserId) -> Read<Option<Profile>> {
        self.value(&keys::profile(user))
    }

    fn any_profile(&self) -> Read<bool> {
        Ok(!self.rows(keys::PROFILES, &after_prefix(keys::PROFILES), 1)?.is_empty())
    }

    fn scores(&self, user: &UserId) -> Read<Scores> {
        Ok(self.value(&keys::scores(user))?.unwrap_or_else(|| Scores::none(user.clone())))
    }

    fn floor(&self, party: &Party) -> Read<u64> {
        self.number(&keys::floor(party))
    }

    fn certificate(&self, key: CertificateKey) -> Read<Option<UserId>> {
        let key = keys::certificate(key);
        let user = |bytes: Vec<u8>| {
            let user = std::str::from_utf8(&bytes).ok().and_then(|text| UserId::new(text).ok());
            user.ok_or_else(|| ViewError(format!("key {key:02x?}: not a user")))
        };
        self.raw(&key)?.map(user).transpose()
    }

    fn session(&self, handle: &Hash) -> Read<Option<Session>> {
        self.value(&keys::session(handle))
    }

    fn sessions_of(&self, user: &UserId) -> Read<Vec<Session>> {
        let prefix = keys::sessions_of(user);
        let rows = self.rows(&prefix, &after_prefix(&prefix), SESSIONS_READ_MAX)?;
        let handles = rows.iter().filter_map(|(key, _)| keys::session_handle(key));
        let sessions: Read<Vec<Option<Session>>> = handles.map(|handle| self.session(&handle)).collect();
        Ok(sessions?.into_iter().flatten().collect())
    }

    fn credential(&self, user: &UserId) -> Read<Option<Credential>> {
        self.value(&keys::credential(user))
    }

    fn signing_key(&self, user: &UserId) -> Read<Option<SigningKey>> {
        self.value(&keys::signing_key(user))
    }

    fn signatures(&self) -> Read<Option<Signatures>> {
        self.value(keys::SIGNATURES)
    }

    fn ceremony(&self) -> Read<Option<Ceremony>> {
        self.value(keys::CEREMONY)
    }

    fn policy_bundle(&self) -> Read<Option<PolicyBundle>> {
        self.value(keys::POLICY_BUNDLE)
    }

    fn proposed_bundle(&self) -> Read<Option<ProposedBundle>> {
        self.value(keys::PROPOSED_BUNDLE)
    }

    fn disclosure_case(&self, id: RecordId) -> Read<Option<DisclosureCase>> {
        self.value(&keys::disclosure_case(id))
    }

    fn accounting(&self) -> Read<Option<Accounting>> {
        self.value(keys::ACCOUNTING)
    }

    fn shown(&self, holder: &Holder, way: Way) -> Read<Shown> {
        Ok(self.value(&keys::shown(holder, way))?.unwrap_or_else(|| Shown::none(holder.clone(), way)))
    }

    fn shown_after(&self, holder: &Holder, way: Way) -> Read<Option<Shown>> {
        let after = [keys::shown(holder, way), vec![0]].concat();
        let next = self.rows(&after, &after_prefix(keys::SHOWN), 1)?.pop();
        next.map(|(key, _)| self.value(&key)).transpose().map(Option::flatten)
    }

    fn budgets(&self) -> Read<Option<BudgetsInForce>> {
        self.value(keys::BUDGETS)
    }
}

impl View for Overlay<'_> {
    fn record(&self, dataset: Dataset, id: RecordId) -> Read<Option<StoredRecord>> {
        self.value(&keys::record(dataset, id))
    }

    fn version(&self, dataset: Dataset, id: RecordId, version: u64) -> Read<Option<StoredRecord>> {
        self.value(&keys::version(dataset, id, version))
    }

    fn overrides(&self, dataset: Dataset, id: RecordId) -> Read<Vec<StoredOverride>> {
        self.all(&keys::overrides(dataset, id), OVERRIDES_MAX)
    }

    fn image(&self, dataset: Dataset, id: RecordId) -> Read<Option<StoredImage>> {
        self.value(&keys::image(dataset, id))
    }

    fn deadline(&self, at: UnixMillis, dataset: Dataset, id: RecordId) -> Read<bool> {
        Ok(self.raw(&keys::deadline(at, dataset, id))?.is_some())
    }

    fn mailbox(&self, owner: &UserId) -> Read<Mailbox> {
        Ok(self.value(&keys::mailbox(owner))?.unwrap_or_else(|| Mailbox::empty(owner.clone())))
    }

    fn linked(&self, id: RecordId, limit: usize) -> Read<Vec<RecordId>> {
        let prefix = keys::linked_with(id);
        let rows = self.rows(&prefix, &after_prefix(&prefix), limit)?;
        Ok(rows.iter().filter_map(|(key, _)| keys::linked_other(key)).collect())
    }

    fn request(&self, slot: SlotId, request: RequestId) -> Read<Option<Remembered>> {
        self.value(&keys::request(slot, request))
    }

    fn requests_before(&self, slot: SlotId, before: UnixMillis, limit: usize) -> Read<Vec<(UnixMillis, RequestId)>> {
        let from = keys::requests_by_time(slot);
        let to = keys::request_by_time(slot, before, RequestId([0; 16]));
        let rows = self.rows(&from, &to, limit)?;
        Ok(rows.iter().filter_map(|(key, _)| keys::timed_request(key)).collect())
    }

    fn slot_map(&self) -> Read<Option<SlotMap>> {
        self.value(keys::SLOT_MAP)
    }

    fn import(&self, source: &SourceList) -> Read<Option<ImportState>> {
        self.value(&keys::import(source))
    }

    fn source_marks(
        &self,
        source: &SourceList,
        after: Option<RecordId>,
        limit: usize,
    ) -> Read<Vec<(RecordId, ImportId)>> {
        let all = keys::source_marks(source);
        let from = match after {
            Some(after) => [keys::source_mark(source, after), vec![0]].concat(),
            None => all.clone(),
        };
        let rows = self.rows(&from, &after_prefix(&all), limit)?;
        let mark = |(key, value): &(Vec<u8>, Vec<u8>)| {
            let import = <[u8; 16]>::try_from(value.as_slice()).ok().map(ImportId);
            keys::marked_record(key).zip(import).ok_or_else(|| ViewError(format!("key {key:02x?}: not a source mark")))
        };
        rows.iter().map(mark).collect()
    }

    fn posted(&self, lane: Lane) -> Read<u64> {
        self.number(&keys::posted(lane))
    }

    fn cursor(&self, lane: Lane) -> Read<u64> {
        self.number(&keys::cursor(lane))
    }

    fn outbox(&self, lane: Lane, up_to: u64, limit: usize) -> Read<Vec<u64>> {
        let rows = self.rows(&keys::outbox_lane(lane), &keys::outbox(lane, up_to.saturating_add(1)), limit)?;
        Ok(rows.iter().filter_map(|(key, _)| keys::outbox_sequence(key)).collect())
    }

    fn frontier(&self) -> Read<Frontier> {
        Ok(self.value(keys::FRONTIER)?.unwrap_or_default())
    }

    fn shards(&self) -> Read<Shards> {
        Ok(Shards::new(self.all(keys::SHARDS, YEARS_MAX)?, self.frontier()?.size()))
    }

    fn tree_node(&self, year: u16, node: Node) -> Read<Option<Hash>> {
        let key = keys::tree_node(year, node);
        let hash = |bytes: Vec<u8>| Hash::try_from(bytes).map_err(|_| ViewError(format!("key {key:02x?}: not a hash")));
        self.raw(&key)?.map(hash).transpose()
    }

    fn sequence(&self, scope: &Scope) -> Read<Option<Last>> {
        let key = keys::sequence(scope);
        let last = |bytes: Vec<u8>| {
            let (number, rest) = bytes.split_first_chunk::<8>()?;
            let begun = UnixMillis(u64::from_be_bytes(rest.try_into().ok()?));
            Some(Last { number: u64::from_be_bytes(*number), begun })
        };
        let damaged = || ViewError(format!("key {key:02x?}: not a number of events"));
        self.raw(&key)?.map(|bytes| last(bytes).ok_or_else(damaged)).transpose()
    }

    fn sessions_begun(&self, before: UnixMillis, limit: usize) -> Read<Vec<(UnixMillis, SessionName)>> {
        let rows = self.rows(keys::SESSIONS_BEGUN, &keys::session_begun(before, &[0; 16]), limit)?;
        Ok(rows.iter().filter_map(|(key, _)| keys::begun_session(key)).collect())
    }

    fn published(&self) -> Read<Published> {
        Ok(self.value(keys::PUBLISHED)?.unwrap_or_default())
    }

    fn cluster(&self) -> Read<Option<ClusterInfo>> {
        self.value(keys::CLUSTER)
    }

    fn policies(&self) -> Read<Option<Policies>> {
        self.value(keys::POLICIES)
    }

    fn data_keys(&self) -> Read<Vec<DataKey>> {
        self.all(keys::DATA_KEYS, DATA_KEYS_MAX)
    }

    fn data_key(&self, id: u32) -> Read<Option<DataKey>> {
        self.value(&keys::data_key(id))
    }

    fn root_register(&self) -> Read<RootRegister> {
        Ok(self.value(keys::ROOT_REGISTER)?.unwrap_or_default())
    }

    fn table(&self, name: TableName) -> Read<Option<Table>> {
        self.value(&keys::table(name))
    }

    fn authorisation(&self, port: &PortId) -> Read<Option<Authorisation>> {
        self.value(&keys::authorisation(port))
    }

    fn drill(&self) -> Read<Option<Drill>> {
        self.value(keys::DRILL)
    }

    fn chain(&self, node: NodeId) -> Read<Option<Chain>> {
        self.value(&keys::chain(node))
    }

    fn episode(&self, node: NodeId, number: u64) -> Read<Option<Episode>> {
        self.value(&keys::episode(node, number))
    }

    fn has_receipt(&self, receipt: &Hash) -> Read<bool> {
        Ok(self.raw(&keys::leaf_by_hash(receipt))?.is_some())
    }

    fn unjudged(&self, index: u64) -> Read<Option<Unjudged>> {
        self.value(&keys::unjudged(index))
    }

    fn source(&self, agency: &AgencyId, source: &SourceList) -> Read<Option<SourceState>> {
        self.value(&keys::source(agency, source))
    }

    fn import_run(&self, source: &SourceList) -> Read<Option<RunNumber>> {
        self.value(&keys::import_run(source))
    }

    fn journal_entry(&self, source: &SourceList, id: RecordId) -> Read<Option<JournalEntry>> {
        self.value(&keys::journal_entry(source, id))
    }

    fn level(&self) -> Read<Level> {
        Ok(self.value(keys::LEVEL)?.unwrap_or_default())
    }

    fn placement(&self) -> Read<Option<Applied>> {
        self.value(keys::PLACEMENT)
    }
}
