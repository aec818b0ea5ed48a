//! The rows that each [`Write`] puts or deletes.

use super::expiry::Filed;
use super::feed::EntryChanges;
use super::tables::*;
use super::{Overlay, Reader, RowChange, Slotted, Unterminated, Value};
use crate::audit::found_by::FoundBy;
use crate::audit::sequences::Scope;
use crate::base::ids::NodeId;
use crate::cluster::feature::Feature;
use crate::cluster::level::Level;
use crate::crypto::origin::FIRST_YEAR;
use crate::records::record::StoredRecord;
use crate::storage::view::{Read, Write, unreadable};

impl Overlay<'_> {
    /// Applies the writes of the entry at a log index, in a group at a feature level.
    pub fn write(&mut self, (index, level): (u64, Level), writes: Vec<Write>) -> Read<()> {
        let mut changes = EntryChanges::default();
        writes.into_iter().try_for_each(|write| self.write_one(index, level, &mut changes, write))?;
        self.put_changes(index, level, changes)?;
        self.refresh_history(level)
    }

    /// Stores a new version of a record, and copies the previous one to `VERSIONS`. The copy is made at every feature
    /// level, because a slot can arrive from a group whose level was raised first and that stored no such copy. If the
    /// copy already exists, it has the same bytes.
    fn put_version(&mut self, record: &StoredRecord, level: Level) -> Read<()> {
        let (dataset, id, version) = (record.header.dataset, Slotted(record.header.id), record.header.version);
        let key = RECORDS.key(&(dataset, id));
        if version > 1
            && let Some(bytes) = self.get(&key).map_err(unreadable)?
        {
            let before = StoredRecord::from_row(&key, &bytes).map_err(unreadable)?.header;
            self.touched.note_gone(&before);
            Filed::all_of(&before).try_for_each(|row| self.delete(EXPIRY, &row))?;
            self.changes
                .insert(VERSIONS.key(&(dataset, id, before.version)), (before.version != version).then_some(bytes));
        }
        if level.has(Feature::ExpiryIndex) {
            self.put(EXPIRY, &Filed::of(&record.header), &())?;
        }
        self.put_newest(record, level)
    }

    fn put_newest(&mut self, record: &StoredRecord, level: Level) -> Read<()> {
        let (dataset, id) = (record.header.dataset, Slotted(record.header.id));
        let RowChange { key, value } = RECORDS.change(&(dataset, id), Some(record))?;
        if !level.has(Feature::SingleNewestVersion) {
            self.changes.insert(VERSIONS.key(&(dataset, id, record.header.version)), value.clone());
        }
        self.changes.insert(key, value);
        self.touched.note(&record.header);
        Ok(())
    }

    /// Rewrites a version in place, and leaves no copy with the old ciphertext.
    fn replace_version(&mut self, record: &StoredRecord, newest: bool, level: Level) -> Read<()> {
        let key = (record.header.dataset, Slotted(record.header.id), record.header.version);
        self.set(VERSIONS, &key, (!newest).then_some(record))?;
        if newest { self.put_newest(record, level) } else { Ok(()) }
    }

    /// `changes` collects the entry's changes to lookouts.
    fn write_one(&mut self, index: u64, level: Level, changes: &mut EntryChanges, write: Write) -> Read<()> {
        match write {
            Write::Table(RowChange { key, value }) => {
                self.changes.insert(key, value);
                Ok(())
            }
            Write::PutRecord(record) => self.put_version(&record, level),
            Write::PutResealed { record, newest } => self.replace_version(&record, newest, level),
            Write::PutToken(token, dataset, id) => self.put(TOKENS, &(token, dataset, id), &()),
            Write::DeleteToken(token, dataset, id) => self.delete(TOKENS, &(token, dataset, id)),
            Write::PutTimed(token, timed) => self.put(TIMED, &(token, timed), &()),
            Write::DeleteTimed(token, timed) => self.delete(TIMED, &(token, timed)),
            Write::PutOverride(it) => {
                self.put(OVERRIDES, &(it.header.dataset, Slotted(it.header.lookout), it.header.id), &it)
            }
            Write::DeleteOverride(dataset, lookout, id) => self.delete(OVERRIDES, &(dataset, Slotted(lookout), id)),
            Write::PutImage(it) => self.put(IMAGES, &(it.dataset, Slotted(it.id)), &it),
            Write::PutDeadline(at, dataset, id) => self.put(DEADLINES, &(at, dataset, id), &()),
            Write::DeleteDeadline(at, dataset, id) => self.delete(DEADLINES, &(at, dataset, id)),
            Write::PutMailbox(it) => self.put(MAILBOXES, &it.owner, &it),
            Write::PutLinked(id, other) => self.put(LINKED, &(Slotted(id), other), &()),
            Write::DeleteLinked(id, other) => self.delete(LINKED, &(Slotted(id), other)),
            Write::Feed(change) => {
                changes.note_version(change);
                Ok(())
            }
            Write::PutRequest(slot, id, it) => {
                self.put(REQUESTS_BY_TIME, &(slot, it.at, id), &())?;
                self.put(REQUESTS, &(slot, id), &it)
            }
            Write::DeleteRequest(slot, at, id) => {
                self.delete(REQUESTS_BY_TIME, &(slot, at, id))?;
                self.delete(REQUESTS, &(slot, id))
            }
            Write::PutSlotMap(it) => self.put(SLOT_MAP, &(), &it),
            Write::PutImport(source, it) => self.put(IMPORTS, &source, &it),
            Write::PutSourceMark(source, id, import) => self.put(SOURCE_MARKS, &(source, id), &import),
            Write::DeleteSourceMark(source, id) => self.delete(SOURCE_MARKS, &(source, id)),
            Write::Post(it) => {
                self.put(POSTED, &it.lane, &it.sequence)?;
                self.put(OUTBOX, &(it.lane.from, it.lane.to, it.sequence), &it)
            }
            Write::DeletePosted(lane, sequence) => self.delete(OUTBOX, &(lane.from, lane.to, sequence)),
            Write::PutCursor(lane, cursor) => self.put(CURSORS, &(lane.to, lane.from), &cursor),
            Write::PutLeaf(leaf, it) => self.put(LEAVES, &leaf, &it),
            Write::PutLeafRow(FoundBy::User(by), leaf) => self.put(LEAVES_BY_USER, &(by, leaf), &()),
            Write::PutLeafRow(FoundBy::Port(by), leaf) => self.put(LEAVES_BY_PORT, &(by, leaf), &()),
            Write::PutLeafRow(FoundBy::Session(by), leaf) => self.put(LEAVES_BY_SESSION, &(by, leaf), &()),
            Write::PutLeafRow(FoundBy::Changed(by), leaf) => self.put(LEAVES_BY_CHANGE, &(by, leaf), &()),
            Write::PutLeafRow(FoundBy::Token(by), leaf) => self.put(LEAVES_BY_TOKEN, &(by, leaf), &()),
            Write::PutTreeNode(..=FIRST_YEAR, node, hash) => self.put(FIRST_YEAR_TREE, &node, &hash),
            Write::PutTreeNode(year, node, hash) => self.put(TREES, &(year, node), &hash),
            Write::PutShard(it) => self.put(SHARDS, &it.year, &it),
            Write::PutFrontier(it) => self.put(FRONTIER, &(), &it),
            Write::PutSequence(Scope::Session(session), last) => self.put(SESSION_SEQUENCES, &session, &last),
            Write::PutSequence(Scope::Port(port), last) => self.put(PORT_SEQUENCES, &port, &last),
            Write::PutSessionBegun(begun, session) => self.put(SESSIONS_BEGUN, &(begun, session), &()),
            Write::ForgetSession { begun, session, with_number } => {
                if with_number {
                    self.delete(SESSION_SEQUENCES, &session)?;
                }
                self.delete(SESSIONS_BEGUN, &(begun, session))
            }
            Write::PutPublished(it) => self.put(PUBLISHED, &(), &it),
            Write::PutClosed(year, it) => self.put(CLOSED_YEARS, &year, &it),
            Write::PutCluster(it) => self.put(CLUSTER, &(), &it),
            Write::PutNode(node, it) => self.put(NODES, &node, &it),
            Write::PutPolicies(it) => {
                self.put(POLICY_VERSIONS, &it.version, &it)?;
                self.put(POLICIES, &(), &it)
            }
            Write::PutDataKey(it) => self.put(DATA_KEYS, &it.id, &it),
            Write::PutTable(it) => {
                self.put(REFERENCE_VERSIONS, &(it.name, it.version), &it)?;
                self.put(REFERENCE, &it.name, &it)
            }
            Write::PutRootRegister(it) => self.put(ROOT_REGISTER, &(), &it),
            Write::PutAuthorisation(it) => self.put(AUTHORISATIONS, &it.port, &it),
            Write::PutDrill(it) => self.put(DRILL, &(), &it),
            Write::PutChain(it) => self.put(CHAINS, &it.node, &it),
            Write::PutEpisode(it) => self.put(EPISODES, &(NodeId(it.node), it.number), &it),
            Write::PutReceipt(receipt, leaf) => self.put(LEAF_BY_HASH, &receipt, &leaf),
            Write::PutUnjudged(leaf, it) => self.put(UNJUDGED, &leaf, &it),
            Write::DeleteUnjudged(leaf) => self.delete(UNJUDGED, &leaf),
            Write::PutLevel(it) => {
                self.mark_earlier_deletions(it, index, level)?;
                self.put(LEVEL, &(), &it)
            }
            Write::PutPlacement(it) => self.put(PLACEMENT, &(), &it),
            Write::PutScale(it) => self.put(SCALE, &(), &it),
            Write::PutAuditGroups(it) => self.put(AUDIT_GROUPS, &(), &it),
            Write::PutHeld(slot, it) => {
                self.held_changes.insert(slot, it);
                self.put(HELD, &slot, &it)
            }
            Write::PutRow(row) => self.put_row(row, changes),
            Write::DeleteRow(key) => {
                self.mark_deletion(&key, index, level)?;
                self.delete_row(key, changes)
            }
            Write::PutAgency(it) => self.put(AGENCIES, &it.id, &it),
            Write::PutAgreement(it) => self.put(AGREEMENTS, &(it.agency.clone(), it.id.clone()), &it),
            Write::PutMemorandum(it) => {
                for grantee in it.terms.grantee.parties() {
                    self.put(MEMORANDA_BY_GRANTEE, &(grantee, Unterminated(it.id.clone())), &())?;
                }
                self.put(MEMORANDA, &it.id, &it)
            }
            Write::PutRole(it) => {
                self.put(ROLE_VERSIONS, &(it.id.clone(), it.version), &it)?;
                self.put(ROLES, &it.id, &it)
            }
            Write::PutProfile(it) => self.put(PROFILES, &it.user, &it),
            Write::PutScores(it) => self.set(SCORES, &it.user, (!it.entries.is_empty()).then_some(&it)),
            Write::PutFloor(party, epoch) => self.put(FLOORS, &party, &epoch),
            Write::PutCertificate(key, user) => self.put(CERTIFICATES, &key, &user),
            Write::PutCeremony(it) => self.put(CEREMONY, &(), &it),
            Write::PutSession(it) => {
                self.put(SESSIONS_BY_USER, &(it.user.clone(), it.handle), &())?;
                self.copy_session(&it, level)?;
                self.put(SESSIONS, &it.handle, &it)
            }
            Write::DeleteSession(user, handle) => {
                self.delete(SESSIONS_BY_USER, &(user, handle))?;
                self.delete_session(handle, level)
            }
            Write::PutCredential(it) => self.put(CREDENTIALS, &it.user, &it),
            Write::PutSigningKey(it) => self.put(SIGNING_KEYS, &it.user, &it),
            Write::PutSignatures(it) => self.put(SIGNATURES, &(), &it),
            Write::PutPolicyBundle(it) => {
                self.put(POLICY_BUNDLE_VERSIONS, &it.version, &it)?;
                self.delete(PROPOSED_BUNDLE, &())?;
                self.put(POLICY_BUNDLE, &(), &it)
            }
            Write::PutProposedBundle(it) => self.put(PROPOSED_BUNDLE, &(), &it),
            Write::PutDisclosureCase(it) => self.put(DISCLOSURE_CASES, &it.id, &it),
            Write::PutAccounting(it) => self.put(ACCOUNTING, &(), &it),
            Write::PutShown(it) => {
                self.copy_quota(&it, level)?;
                self.set(SHOWN, &(it.holder.clone(), it.way), (!it.is_empty()).then_some(&it))
            }
            Write::PutBudgets(it) => self.put(BUDGETS, &(), &it),
        }
    }
}
