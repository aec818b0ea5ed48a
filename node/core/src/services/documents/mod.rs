//! The status of a document that a traveller presents.

mod papers;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use access::{Act, Object};
use futures_util::future::join_all;
use model::access::admit::{Hidden, Seen};
use model::base::ids::{GroupId, RecordId, Token};
use model::base::time::UnixMillis;
use model::cluster::slots::SlotSet;
use model::records::record::{RecordHeader, RecordKind, StoredRecord};
use model::records::travel_document::{
    DocumentStatus, ShownDocument, StandingState, TravelDocument, TravelDocumentKind, key_of, meant, standing,
};
use model::screening::stays::VisaState;
use proto::v1 as message;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::machine::State;
use raft::routing::Routing;

pub use self::papers::{FoundPaper, Papers, holders_of};
use crate::cluster::scale::Replicas;
use crate::gate::cut::Visibility;
use crate::gate::{Admitted, Gate};
use crate::records::lane_queries::{ByNumber, PartyRows, documents_in, is_active_document};
use crate::records::store::RecordStore;
use crate::records::{DATASET, Records};
use crate::runtime::error::ApiError;
use crate::screening::replica::Doubt;
use crate::services::shards::Shards;
use crate::services::shards::reach::{Fresh, is_up, out_of_reach};

/// How far the earliest time zone is ahead of UTC. A visa is not yet valid only if its first day has not begun at any
/// port.
const EARLIEST_ZONE_MS: u64 = 14 * 60 * 60 * 1_000;

/// An issuer's record of a document, limited to what the caller may be told at the lane.
pub(super) struct Held {
    /// Set if the caller may read the record.
    pub id: Option<RecordId>,
    pub document: TravelDocument,
}

/// Whether the caller may be told of an enhanced document.
type MaySee<'a> = dyn Fn(&RecordHeader) -> bool + Sync + 'a;

/// The documents that other nodes returned.
#[derive(Default)]
pub struct IssuerRecords {
    /// The groups that returned the documents, each with the slots that were read.
    pub(super) groups: Vec<(GroupId, SlotSet)>,
    /// The documents by number, with an entry for each number that was asked for.
    pub(super) by_number: ByNumber,
    /// The documents of each list of papers that was asked for, keyed by that list's tokens.
    pub(super) by_list: BTreeMap<Vec<Token>, Vec<StoredRecord>>,
    /// Whether a document that was stored in the last few seconds may be missing. If that document is reported lost,
    /// stolen or revoked, this node's watch set has it anyway.
    pub(super) may_lag: bool,
}

impl IssuerRecords {
    pub fn new() -> Self {
        Self::default()
    }

    pub(super) fn into_records(self) -> impl Iterator<Item = StoredRecord> {
        self.by_number.into_values().flatten()
    }
}

/// The documents with one number that this node's replicas and mirrors hold. None of them is reported lost, stolen or
/// revoked.
pub(crate) struct LocalDocuments {
    pub(super) number: String,
    token: Token,
    routing: Arc<Routing>,
    records: Vec<StoredRecord>,
}

/// Results of a request's earlier steps, which a lookup reuses.
#[derive(Clone, Copy, Default)]
pub(super) struct Earlier<'a> {
    pub fresh: Option<&'a Fresh>,
    pub read: &'a [LocalDocuments],
}

/// What a lookup reads.
struct Sought<'a> {
    /// A token that all of the documents have.
    token: Token,
    /// The documents that other nodes returned. None if they were not asked for these.
    remote: Option<&'a Vec<StoredRecord>>,
    /// Reads the documents from this node's copy of a group.
    from_copy: &'a dyn Fn(State<'_>) -> model::storage::Result<Vec<StoredRecord>>,
}

/// The documents with one number.
#[derive(Default)]
pub struct Documents {
    pub records: Vec<StoredRecord>,
    /// The error of a group that did not answer, so that even a reported document may be missing.
    silent: Option<ApiError>,
    /// A group that was not read in full, so that only its reported documents are known.
    pub unchecked: Option<GroupId>,
}

impl Documents {
    /// Counts an unchecked group as one that did not answer.
    pub fn strict(self) -> Self {
        Self { silent: self.silent.or(self.unchecked.map(out_of_reach)), unchecked: None, records: self.records }
    }

    /// Whether any is an enhanced document. Fails if that cannot be determined.
    pub fn has_enhanced(self) -> Result<bool, ApiError> {
        let found = self.records.iter().any(|record| record.header.kind == RecordKind::EnhancedDocument);
        self.strict().silent.filter(|_| !found).map_or(Ok(found), Err)
    }
}

/// Looks up the status of travel documents.
#[derive(Clone)]
pub struct DocumentLookup {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
}

impl DocumentLookup {
    /// The active documents among these records. The ids may include lookouts and subject records, which are indexed
    /// under the same tokens.
    pub async fn documents_among(&self, ids: Vec<RecordId>) -> Result<Vec<StoredRecord>, ApiError> {
        let mut found = Vec::new();
        for id in ids {
            found.extend(self.store.get(DATASET, id).await?);
        }
        found.retain(is_active_document);
        Ok(found)
    }

    /// The status of a presented document. At a lane the caller gets the status even of a hidden document, like the
    /// action of a hidden lookout. Documents restricted to primary are not revealed elsewhere (R19).
    ///
    /// A group that does not answer is an error, unless another group has already reported the document as unusable.
    pub async fn document_standing(
        &self,
        admitted: &Admitted,
        shown: &ShownDocument,
    ) -> Result<message::DocumentStanding, ApiError> {
        self.standing_for(admitted, shown, &self.fetch_documents(&shown.number, Some(admitted)).await?)
    }

    /// The status of a document, among documents that have already been read.
    pub(super) fn standing_for(
        &self,
        admitted: &Admitted,
        shown: &ShownDocument,
        known: &Documents,
    ) -> Result<message::DocumentStanding, ApiError> {
        let may_see = |header: &RecordHeader| self.gate.would_read(admitted, header);
        let standing = self.standing_among(shown, admitted.at, &admitted.visibility, &may_see, known)?;
        let is_left_out = |it: &StoredRecord| it.header.kind == RecordKind::EnhancedDocument && !may_see(&it.header);
        if is_reported(&standing) || !admitted.visibility.at_the_lane() || !known.records.iter().any(is_left_out) {
            return Ok(standing);
        }
        // A lost, stolen or revoked card refers its holder even if the officer was not granted its list.
        let may_warn = |it: &RecordHeader| self.gate.would_allow_if_granted(admitted, Act::Read, Object::of(it));
        let unlimited = self.standing_among(shown, admitted.at, &admitted.visibility, &may_warn, known)?;
        Ok(if is_reported(&unlimited) { unlimited } else { standing })
    }

    /// The status of the first of these documents that is reported lost, stolen or revoked, as far as the caller may
    /// know. It reads only the watch set, whose freshness the accompanying search has checked.
    pub fn first_reported(
        &self,
        admitted: &Admitted,
        documents: &[ShownDocument],
    ) -> Result<Option<message::DocumentStanding>, ApiError> {
        Ok(self.reported_or_read(admitted, documents)?.0)
    }

    /// Like [`Self::first_reported`]. If no document is reported, it also returns the records that it read, for reuse.
    pub(super) fn reported_or_read(
        &self,
        admitted: &Admitted,
        documents: &[ShownDocument],
    ) -> Result<(Option<message::DocumentStanding>, Vec<LocalDocuments>), ApiError> {
        let mut read = Vec::new();
        for shown in documents {
            let Some(token) = self.document_number_token(&shown.number) else { continue };
            let routing = self.shards.routing()?;
            let mut known = self.with_number(token, &routing, None, &IssuerRecords::new(), Earlier::default())?;
            read.push(LocalDocuments { number: shown.number.clone(), token, routing, records: known.records.clone() });
            // Ignore valid documents, which a mirror lacks, so that a replica and a mirror give the same answer (the
            // invariant SameAnswer).
            if self.groups.layout()?.is_some() {
                let is_valid = |document: TravelDocument| document.status == DocumentStatus::Valid;
                known.records.retain(|record| !self.records.decrypt_as::<TravelDocument>(record).is_ok_and(is_valid));
            }
            if known.records.is_empty() && known.silent.is_none() {
                continue;
            }
            let standing = self.standing_for(admitted, shown, &known)?;
            if is_reported(&standing) {
                return Ok((Some(standing), Vec::new()));
            }
        }
        Ok((None, read))
    }

    /// Like [`Self::document_standing`], for an answer that was given at time `at`, but using today's records.
    pub async fn document_standing_now(
        &self,
        visibility: &Visibility,
        with_enhanced: bool,
        shown: &ShownDocument,
        at: UnixMillis,
    ) -> Result<message::DocumentStanding, ApiError> {
        let known = self.fetch_documents(&shown.number, None).await?;
        self.standing_among(shown, at, visibility, &|_| with_enhanced, &known)
    }

    /// Like [`Self::document_standing_now`], for one of the numbers that [`Self::issuer_records`] has fetched.
    pub fn document_standing_among(
        &self,
        visibility: &Visibility,
        with_enhanced: bool,
        shown: &ShownDocument,
        at: UnixMillis,
        fetched: &IssuerRecords,
    ) -> Result<message::DocumentStanding, ApiError> {
        let known = self.known_documents(&shown.number, None, fetched)?.strict();
        self.standing_among(shown, at, visibility, &|_| with_enhanced, &known)
    }

    /// For the self-test: the status that a lane gets from this node's replicas, and the records that were found.
    pub(super) fn local_standing(
        &self,
        visibility: &Visibility,
        shown: &ShownDocument,
        at: UnixMillis,
    ) -> Result<(message::DocumentStanding, Vec<StoredRecord>), ApiError> {
        let known = Documents { silent: None, ..self.known_documents(&shown.number, None, &IssuerRecords::new())? };
        Ok((self.standing_among(shown, at, visibility, &|_| true, &known)?, known.records))
    }

    /// None if the text cannot be a document number.
    pub(super) fn document_number_token(&self, number: &str) -> Option<Token> {
        key_of(number).ok().map(|key| self.records.keys().ring().token(&key))
    }

    /// Fetches the documents with these numbers, in parallel, from the groups whose documents this node does not hold
    /// in full.
    pub async fn issuer_records(&self, numbers: &[&str]) -> Result<IssuerRecords, ApiError> {
        let (routing, mut fetched) = (self.shards.routing()?, IssuerRecords::new());
        let remote = Vec::from_iter(routing.shares().filter(|it| !it.group().has_all_documents() && is_up(it.group())));
        if remote.is_empty() {
            return Ok(fetched);
        }
        let numbers = numbers.iter().filter_map(|number| self.document_number_token(number)).collect();
        let query = PartyRows { histories: Vec::new(), numbers };
        let calls = Vec::from_iter(remote.iter().map(|share| share.query(&query)));
        let answers = join_all(calls).await;
        for (share, answer) in remote.iter().zip(answers) {
            let Ok((_, documents)) = answer else { continue };
            fetched.groups.push((share.id(), share.slots()));
            for (number, records) in documents {
                fetched.by_number.entry(number).or_default().extend(records);
            }
        }
        Ok(fetched)
    }

    /// The documents with a number. A group that does not answer is an error.
    async fn fetch_documents(&self, number: &str, fresh_for: Option<&Admitted>) -> Result<Documents, ApiError> {
        let fetched = self.issuer_records(&[number]).await?;
        Ok(self.known_documents(number, fresh_for, &fetched)?.strict())
    }

    /// The documents with a number that are on this node or were fetched. With `fresh_for`, a watch set that is too
    /// stale for that request counts as not answering.
    pub(super) fn known_documents(
        &self,
        number: &str,
        fresh_for: Option<&Admitted>,
        fetched: &IssuerRecords,
    ) -> Result<Documents, ApiError> {
        self.known_documents_after(number, fresh_for, fetched, Earlier::default())
    }

    /// Like `known_documents`, reusing the results of a request's earlier steps.
    pub(super) fn known_documents_after(
        &self,
        number: &str,
        fresh_for: Option<&Admitted>,
        fetched: &IssuerRecords,
        earlier: Earlier<'_>,
    ) -> Result<Documents, ApiError> {
        let token = earlier.read.iter().find(|it| it.number == number).map(|it| it.token);
        let Some(token) = token.or_else(|| self.document_number_token(number)) else { return Ok(Documents::default()) };
        self.with_number(token, &self.shards.routing()?, fresh_for, fetched, earlier)
    }

    /// The documents indexed under a number's `token`.
    fn with_number(
        &self,
        token: Token,
        routing: &Arc<Routing>,
        fresh_for: Option<&Admitted>,
        fetched: &IssuerRecords,
        earlier: Earlier<'_>,
    ) -> Result<Documents, ApiError> {
        let from_copy = |state: State<'_>| documents_in(state, token);
        let sought = Sought { token, remote: fetched.by_number.get(&token), from_copy: &from_copy };
        self.documents_with(sought, routing, fresh_for, fetched, earlier)
    }

    /// The documents that are sought, from this node's copies and from what was fetched.
    fn documents_with(
        &self,
        Sought { token, remote, from_copy }: Sought<'_>,
        routing: &Arc<Routing>,
        fresh_for: Option<&Admitted>,
        fetched: &IssuerRecords,
        earlier: Earlier<'_>,
    ) -> Result<Documents, ApiError> {
        let read = earlier.read.iter().find(|it| it.token == token && Arc::ptr_eq(&it.routing, routing));
        // Ignore doubts about the search index, because documents are not read through it.
        let doubted = self.replicas.doubted(routing).filter(|(doubt, _)| *doubt > Doubt::IndexDiffers);
        let whole = routing.whole().and_then(|()| doubted.map_or(Ok(()), |(_, replica)| replica.require_trusted()));
        let mut known = Documents { silent: whole.err().map(Into::into), ..Documents::default() };
        for share in routing.shares() {
            let (group, slots) = (share.group(), share.slots());
            let remote = remote.filter(|_| fetched.groups.iter().any(|(id, of)| *id == share.id() && *of == slots));
            let had_all = remote.is_none() && group.has_all_documents();
            let is_fresh = earlier.fresh.is_some_and(|fresh| fresh.age_of(routing, share).is_some());
            let age = fresh_for.filter(|_| !is_fresh).map(|admitted| self.shards.copy_age(admitted, group)).transpose();
            let local = || match read.filter(|_| share.is_unchanged()) {
                _ if remote.is_some() && !fetched.may_lag => Ok(Vec::new()),
                Some(read) => {
                    Ok(read.records.iter().filter(|it| slots.contains(it.header.id.slot())).cloned().collect())
                }
                None if share.lacks_token(token) => Ok(Vec::new()),
                None => share.read_watch(from_copy),
            };
            match age.and_then(|_| local()) {
                Ok(mut records) => {
                    records
                        .extend(remote.into_iter().flatten().filter(|it| slots.contains(it.header.id.slot())).cloned());
                    records.sort_by_key(|it| (it.header.id, Reverse(it.header.version)));
                    records.dedup_by_key(|it| it.header.id);
                    known.records.extend(records);
                }
                Err(error @ (GroupError::Unavailable { .. } | GroupError::NoReplica { .. })) => {
                    known.silent = Some(error.into());
                }
                Err(error) => return Err(error.into()),
            }
            // The copy may have been replaced during the read.
            let is_local = had_all && group.has_all_documents();
            if remote.is_none() && !is_local {
                known.unchecked = Some(share.id());
            }
        }
        if model::base::known_bugs::injected("status-change-unread") {
            known.records.retain(|record| record.header.version == 1);
        }
        Ok(known)
    }

    fn standing_among(
        &self,
        shown: &ShownDocument,
        at: UnixMillis,
        visibility: &Visibility,
        may_see: &MaySee<'_>,
        known: &Documents,
    ) -> Result<message::DocumentStanding, ApiError> {
        let (mut held, mut silent) = (Vec::new(), known.silent.clone());
        for record in &known.records {
            match self.document_held(visibility, may_see, record.clone()) {
                Ok(found) => held.extend(found),
                Err(error @ ApiError::Group(GroupError::Unavailable { .. })) => silent = Some(error),
                Err(error) => return Err(error),
            }
        }
        let documents: Vec<&TravelDocument> = held.iter().map(|held| &held.document).collect();
        let found = meant(&documents, shown).map(|at| &held[at]);
        let status = standing(found.map(|held| &held.document), shown, at);
        if let Some(error) = silent.filter(|_| !status.state.is_reported()) {
            return Err(error);
        }
        let document = found.map(|held| &held.document);
        let is_early = status.state == StandingState::Valid
            && document.is_some_and(|it| it.is_not_yet_valid(at.after(EARLIEST_ZONE_MS)));
        Ok(message::DocumentStanding {
            state: if is_early { VisaState::NotYetValid.to_string() } else { status.state.to_string() },
            id: found.and_then(|held| held.id).map(|id| id.to_string()).unwrap_or_default(),
            kind: document.map(|document| document.kind.to_string()).unwrap_or_default(),
            expires: document.and_then(|document| document.expires).map(|date| date.to_string()).unwrap_or_default(),
            holder_differs: status.holder_differs,
        })
    }

    /// The issuer's record of a visa among documents that have been read. It is an error if a group that did not answer
    /// could change the result.
    pub(super) fn visa_among(
        &self,
        admitted: &Admitted,
        shown: &ShownDocument,
        known: &Documents,
    ) -> Result<Option<Held>, ApiError> {
        let mut held = Vec::new();
        for record in &known.records {
            held.extend(self.document_held(&admitted.visibility, &|_| false, record.clone())?);
        }
        held.retain(|it| it.document.kind == TravelDocumentKind::Visa);
        let index = meant(&Vec::from_iter(held.iter().map(|it| &it.document)), shown);
        let found = index.map(|index| held.swap_remove(index));
        let gap = match &found {
            Some(it) if it.document.status != DocumentStatus::Valid => None,
            Some(_) => known.silent.clone(),
            None => known.silent.clone().or(known.unchecked.map(out_of_reach)),
        };
        gap.map_or(Ok(found), Err)
    }

    /// Whether a record that [`Self::visa_among`] opens cannot be decrypted.
    pub(super) fn has_unreadable(&self, admitted: &Admitted, known: &Documents) -> bool {
        known.records.iter().any(|it| self.document_held(&admitted.visibility, &|_| false, it.clone()).is_err())
    }

    /// Whether a damaged or undecryptable record may be one of a traveller's papers, or has the number of a shown
    /// document. A group that is only out of reach does not count.
    #[doc(hidden)]
    pub fn has_unreadable_among(
        &self,
        visibility: &Visibility,
        shown: &[ShownDocument],
        papers: &Papers,
        fetched: &IssuerRecords,
    ) -> bool {
        // The error cannot tell: an unknown key is reported as an unavailable directory.
        let cannot_open = |record: StoredRecord| self.document_held(visibility, &|_| true, record).is_err();
        let is_unreadable = |shown: &ShownDocument| match self.known_documents(&shown.number, None, fetched) {
            Ok(Documents { records, silent, .. }) => {
                silent.is_some_and(|error| error.is_storage_failure()) || records.into_iter().any(cannot_open)
            }
            Err(error) => error.is_storage_failure(),
        };
        papers.has_unreadable || shown.iter().any(is_unreadable)
    }

    /// A document, if the caller may be told of it.
    fn document_held(
        &self,
        visibility: &Visibility,
        may_see: &MaySee<'_>,
        record: StoredRecord,
    ) -> Result<Option<Held>, ApiError> {
        let RecordHeader { id, kind, .. } = record.header;
        let enhanced = kind == RecordKind::EnhancedDocument;
        if enhanced && !may_see(&record.header) {
            return Ok(None);
        }
        Ok(match visibility.show(Hidden::new(record), true) {
            Seen::Full(record) => {
                Some(Held { id: Some(id).filter(|_| !enhanced), document: self.records.decrypt_as(record.get())? })
            }
            Seen::Primary(record) => {
                Some(Held { id: None, document: record.minimal(|record| self.records.decrypt_as(record))? })
            }
            Seen::Nothing => None,
        })
    }

    /// Whether the issuer's record restricts a number to primary inspection, whatever kind the officer entered (R19).
    pub async fn is_primary_only(&self, number: &str) -> Result<bool, ApiError> {
        // The document may be in a slot that this node currently lacks.
        if self.shards.routing()?.whole().is_err() {
            return Ok(key_of(number).is_ok());
        }
        self.fetch_documents(number, None).await?.has_enhanced()
    }
}

/// Whether a document is reported lost, stolen or revoked, and so must not be used.
pub(super) fn is_reported(standing: &message::DocumentStanding) -> bool {
    StandingState::from_code(&standing.state).is_some_and(StandingState::is_reported)
}
