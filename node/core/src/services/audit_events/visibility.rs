//! Redacts event payloads for a reader who may not see the records in them (R30: auditors are bound by their grants
//! like everyone else). Leaves, hashes and exports are not redacted, because their payloads are encrypted.
//!
//! If an event's original caller was shown a record that the reader may see, that record is never left out, even if a
//! hidden record led to it (decision 144).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::access::admit::{Hidden, Visible};
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::denied::Denied;
use model::audit::event::{EventHeader, EventKind, EventPayload, GROUND, TRAVELLER, Term, Verdict};
use model::audit::leaf::StoredLeaf;
use model::audit::mentions;
use model::audit::misuse::described::record_of;
use model::audit::redact::{declares_enhanced, without_enhanced_documents};
use model::audit::subject::{Subject, subjects};
use model::base::error::RefusalCode;
use model::base::ids::{RecordId, RequestId};
use model::base::time::UnixMillis;
use model::records::link::Link;
use model::records::record::{RecordKind, StoredRecord};
use model::records::travel_document::TravelDocumentKind;
use model::screening::entry::Support;
use model::screening::primary::Ground;

use crate::gate::cut::Visibility;
use crate::gate::{Admitted, Gate};
use crate::records::DATASET;
use crate::records::store::RecordStore;
use crate::runtime::error::ApiError;
use crate::services::audit_events::answer::has_hidden_visa;
use crate::services::crossings::CrossingReader;
use crate::services::crossings::sight::{has_dataset, sight_of};
use crate::services::documents::DocumentLookup;
use crate::services::offline::late_hits::Basis;
use crate::services::reading::{RecordReader, audit_reference};
use crate::services::verdict::{flag_of, notice_of, tells_of_records};

/// Whether a query's term is a flag raised by a paper (a visa or travel authorisation). A query's other flags come from
/// partners and the entry rules.
fn is_of_paper(term: &Term) -> bool {
    flag_of(term).is_some_and(|(_, flag)| !flag.is_from_partner() && !flag.is_from_entry_rules())
}

/// If a term holds a result of the entry rules (a flag or a line of advice), the position of the traveller concerned.
fn traveller_of_entry(term: &Term) -> Option<u16> {
    let of_flag = flag_of(term).filter(|(_, flag)| flag.is_from_entry_rules()).map(|(traveller, _)| traveller);
    of_flag.or_else(|| notice_of(term).map(|it| it.traveller))
}

/// Terms of a change that reveal neither a record's content nor who may see it.
const HARMLESS_TERMS: [&str; 4] = ["id", "lookout", "expected_version", "expires"];
/// The term for the kind of document that the officer entered.
const DOCUMENT_KIND: &str = "document_kind";
/// Terms that name an event's record. For an override, its lookout comes first.
const NAMING_TERMS: [&str; 3] = ["lookout", "id", "record"];
/// The term that marks a request with the unsaved content of a lookout. Its value is the lookout's access level.
pub const UNSAVED_LEVEL: &str = "lookout_level";
/// The term that marks a look-back that the node ran by itself. Callers choose the values of terms, but never their names.
#[doc(hidden)]
pub const AUTOMATIC: &str = "automatic";
/// The terms of a finding's review. They would tell its subject of the finding, so only the reviewer is shown them.
const REVIEW_TERMS: [&str; 2] = ["finding", "note"];

/// Caches which records a reader may see, so that each is read once.
pub struct Redaction<'a> {
    service: &'a AuditRedactor,
    reader: &'a Admitted,
    visibility: &'a Visibility,
    /// Whether the reader may see documents that are restricted to primary inspection (R19).
    sees_enhanced: bool,
    /// False for a record that is hidden or missing.
    seen: BTreeMap<RecordId, bool>,
    /// The records and lane checks whose content the reader was shown.
    shown: BTreeSet<RecordId>,
    shown_checks: BTreeSet<RequestId>,
}

/// Hides from a reader of the audit log what the reader may not see.
#[derive(Clone)]
pub struct AuditRedactor {
    pub(crate) gate: Arc<Gate>,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) crossings: Arc<CrossingReader>,
}

impl AuditRedactor {
    /// Begins to redact events for a reader.
    pub fn redaction<'a>(&'a self, reader: &'a Admitted) -> Redaction<'a> {
        Redaction::new(self, reader)
    }
}

/// The record that a request named.
fn named_record(header: &EventHeader, payload: &EventPayload) -> Option<RecordId> {
    let term = NAMING_TERMS.iter().find_map(|name| payload.terms.iter().find(|term| term.field == *name))?;
    // A case can also be opened by its number, and is then the first result.
    let by_number = payload.results.first().filter(|_| header.kind() == Some(EventKind::CaseView));
    term.value.parse().ok().or(by_number.map(|result| RecordId(result.id)))
}

/// Whether an event's results are accounts, privileges or disclosure cases instead of records.
fn shows_no_records(kind: Option<EventKind>) -> bool {
    matches!(kind, Some(EventKind::UserView | EventKind::PowersView | EventKind::DisclosureView))
}

/// Whether an event is of an automatic look-back, whose user was told only times and ports.
pub(crate) fn is_automatic(header: &EventHeader, payload: &EventPayload) -> bool {
    header.kind() == Some(EventKind::LookBack) && payload.terms.iter().any(|term| term.field == AUTOMATIC)
}

/// Reduces the records that an answer showed to a plain list. The starting record, the order and the scores would
/// connect the list to something hidden.
fn withhold_reason(payload: &mut EventPayload) {
    let Beside { mut records, queries } = payload.beside.take().unwrap_or_default();
    records.extend(payload.results.drain(..).map(|result| RecordId(result.id)));
    (payload.beside, payload.possible) = (Beside::of(records, queries), None);
    if payload.beside.is_some() {
        payload.terms.retain(|term| !NAMING_TERMS.contains(&term.field.as_str()));
    }
}

impl<'a> Redaction<'a> {
    fn new(service: &'a AuditRedactor, reader: &'a Admitted) -> Self {
        let sees_enhanced = service.crossings.sees_enhanced_documents(reader);
        Self {
            service,
            reader,
            visibility: &reader.visibility,
            sees_enhanced,
            seen: BTreeMap::new(),
            shown: BTreeSet::new(),
            shown_checks: BTreeSet::new(),
        }
    }

    /// Removes what a payload reveals of hidden records: the names and reasons that a change wrote, why access was
    /// refused, and which records were found or shown.
    pub async fn redact(&mut self, header: &EventHeader, payload: &mut EventPayload) -> Result<(), ApiError> {
        mentions::merge(payload);
        if self.visibility.is_ungated() {
            return Ok(());
        }
        payload.terms.retain(|term| term.field != model::audit::review::REVIEW);
        // Hide even the fact that something was denied.
        if let Some(denied) = payload.denied.take() {
            let mut visible = Vec::new();
            for record in denied.records() {
                if self.sees(record.id()).await? {
                    visible.push(record.clone());
                }
            }
            payload.denied = Some(Denied::of(visible));
        }
        let (kind, at) = (header.kind(), UnixMillis(header.at_ms));
        let named = named_record(header, payload);
        let sees_named = if let Some(id) = named { Some(self.sees(id).await?) } else { None };
        let hides_unsaved = self.hides_unsaved(payload).await?;
        if hides_unsaved {
            payload.terms.retain(|term| HARMLESS_TERMS.contains(&term.field.as_str()));
            // Empty the list of matches that were hidden from the caller: it would only reveal whom the unsaved lookout
            // is about.
            payload.denied = payload.denied.is_some().then(|| Denied::of(Vec::new()));
        }
        match kind {
            Some(kind) if kind.writes() => {
                let about = named.or(header.changes.first().map(|changed| RecordId(changed.id)));
                // A refused change never became a visible record.
                let shown = if let Some(id) = about { self.sees(id).await? } else { false };
                let has_revealing_terms =
                    payload.terms.iter().any(|term| !HARMLESS_TERMS.contains(&term.field.as_str()));
                if !shown {
                    payload.terms.retain(|term| HARMLESS_TERMS.contains(&term.field.as_str()));
                } else if has_revealing_terms {
                    self.shown.extend(about);
                    // Other records that the event changed, such as the other crossings of a party, or a note.
                    for changed in &header.changes {
                        if self.sees(RecordId(changed.id)).await? {
                            self.shown.insert(RecordId(changed.id));
                        }
                    }
                }
                if kind == EventKind::Dispose {
                    self.redact_documents(payload, at).await?;
                }
            }
            Some(EventKind::Inspect) => {
                self.shown_checks.insert(RequestId(header.id));
                self.redact_inspection(payload, at).await?;
            }
            Some(EventKind::Query | EventKind::BatchRow) => {
                payload.terms = self.visible_terms(&payload.terms).await?;
                if self.hides_paper(payload).await? {
                    payload.terms.retain(|term| !is_of_paper(term));
                }
                if self.hides_entry_lines(payload).await? {
                    payload.terms.retain(|term| traveller_of_entry(term).is_none());
                }
            }
            Some(EventKind::DocumentView | EventKind::FederatedQuery) => self.redact_documents(payload, at).await?,
            Some(EventKind::LinkCreate) if !self.sees_ends(payload).await? => payload.terms.clear(),
            // A query that was compared with a hidden record reveals that record's subject.
            Some(EventKind::Explain | EventKind::QueryHistory) if sees_named == Some(false) => {
                payload.terms.retain(|term| !NAMING_TERMS.contains(&term.field.as_str()));
            }
            // The target of a misuse search is hidden from readers who may not read findings, and from the target.
            Some(EventKind::FindingsRead) if !self.service.gate.may_use(self.reader, Function::FindingsRead) => {
                payload.terms.clear();
            }
            Some(EventKind::AuditRead) if header.user == self.reader.caller.user.as_str() => {}
            Some(EventKind::FindingsRead | EventKind::AuditRead) => {
                let reader = self.reader.caller.user.as_str();
                payload.terms.retain(|term| term.field != "of_user" || term.value != reader);
                payload.terms.retain(|term| header.user == reader || !REVIEW_TERMS.contains(&term.field.as_str()));
            }
            _ => {}
        }
        // For a hidden or missing record, the reader sees only what the original caller was told.
        let missed = header.code.as_deref() == Some(RefusalCode::NoRecordAvailable.code());
        match sees_named {
            Some(true) => {}
            _ if missed => payload.text = Some(ApiError::NoRecord.to_string()),
            Some(false) => payload.text = None,
            None => {}
        }
        // An automatic look-back's matches would reveal the subject of the hidden lookout.
        if is_automatic(header, payload) && sees_named != Some(true) {
            (payload.results, payload.beside) = (Vec::new(), None);
        }
        self.redact_related(payload).await?;
        self.redact_results(kind, sees_named, payload).await?;
        let shows_records = header.verdict() == Some(Verdict::Answered) && !shows_no_records(kind);
        if shows_records && (hides_unsaved || sees_named == Some(false)) {
            withhold_reason(payload);
        }
        Ok(())
    }

    /// Whether the record that an event opened or wrote is hidden from the reader.
    pub(crate) async fn hides_subject(
        &mut self,
        header: &EventHeader,
        payload: &EventPayload,
    ) -> Result<bool, ApiError> {
        let changed = header.changes.first().map(|changed| RecordId(changed.id));
        let written =
            named_record(header, payload).or(changed).filter(|_| header.kind().is_some_and(EventKind::writes));
        match record_of(header, payload).or(written) {
            Some(id) => Ok(!self.sees(id).await?),
            None => Ok(false),
        }
    }

    /// Whether a payload has unsaved content for a lookout that is hidden from the reader, or may be once it is saved.
    pub(crate) async fn hides_unsaved(&mut self, payload: &EventPayload) -> Result<bool, ApiError> {
        let Some(level) = payload.terms.iter().find(|term| term.field == UNSAVED_LEVEL) else { return Ok(false) };
        let stored = payload.terms.iter().find(|term| term.field == "lookout");
        let stored: Option<RecordId> = stored.and_then(|term| term.value.parse().ok());
        match stored {
            Some(id) => Ok(!self.sees(id).await?),
            None => Ok(!self.visibility.is_ungated() && level.value != "1"),
        }
    }

    /// Like `hides_unsaved`, for a stored event. If true, a search by its names and numbers must not find it.
    pub async fn hides_unsaved_in(&mut self, index: u64, stored: &StoredLeaf) -> Result<bool, ApiError> {
        let (_, Some(payload)) = self.service.reader.decrypt_event(index, stored)? else { return Ok(false) };
        self.hides_unsaved(&payload).await
    }

    /// Filters an answer's related records.
    async fn redact_related(&mut self, payload: &mut EventPayload) -> Result<(), ApiError> {
        payload.inspected = None;
        let Some(beside) = payload.beside.take() else { return Ok(()) };
        let mut records = Vec::new();
        for id in beside.records {
            if self.sees(id).await? {
                records.push(id);
            }
        }
        payload.beside = Beside::of(records, beside.queries);
        Ok(())
    }

    /// Filters the records that an event found or showed. Results of a new event kind are treated as records.
    async fn redact_results(
        &mut self,
        kind: Option<EventKind>,
        sees_named: Option<bool>,
        payload: &mut EventPayload,
    ) -> Result<(), ApiError> {
        match kind {
            _ if shows_no_records(kind) => {}
            // Overrides of the requested lookout.
            Some(EventKind::OverrideList) if sees_named == Some(true) => {}
            Some(EventKind::OverrideList) => payload.results.clear(),
            _ => {
                let mut shown = Vec::new();
                for result in std::mem::take(&mut payload.results) {
                    if self.sees(RecordId(result.id)).await? {
                        shown.push(result);
                    }
                }
                payload.possible.iter_mut().for_each(|ids| ids.retain(|id| shown.iter().any(|it| it.id == id.0)));
                payload.results = shown;
            }
        }
        Ok(())
    }

    /// Whether the reader may know of a late finding with this basis.
    pub fn opens(&self, basis: Basis) -> bool {
        Basis::open_to(&self.reader.visibility).contains(&basis)
    }

    /// Whether the reader sees all records that the request named. Otherwise their connection must stay hidden.
    async fn sees_ends(&mut self, payload: &EventPayload) -> Result<bool, ApiError> {
        let ends = payload.terms.iter().filter(|term| NAMING_TERMS.contains(&term.field.as_str()));
        let ends: Vec<RecordId> = ends.filter_map(|term| term.value.parse().ok()).collect();
        for end in ends {
            if !self.sees(end).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a search by a record may return an event that is indexed under that record. It may if the event's caller
    /// was shown the record. It may not if the record was only linked to a hidden record, was a withheld match in a
    /// check of a hidden lookout's unsaved content, or was matched by the automatic look-back of a hidden lookout.
    pub async fn finds_by(
        &mut self,
        record: RecordId,
        header: &EventHeader,
        index: u64,
        stored: &StoredLeaf,
    ) -> Result<bool, ApiError> {
        let service = self.service;
        let decrypt = || service.reader.decrypt_event(index, stored).map(|(_, payload)| payload.unwrap_or_default());
        match header.kind() {
            Some(EventKind::LinkCreate) => self.sees_ends(&decrypt()?).await,
            Some(EventKind::SubjectQuery) => {
                let payload = decrypt()?;
                let was_shown = payload.records().any(|(id, _)| id == record);
                Ok(was_shown || !self.hides_unsaved(&payload).await?)
            }
            Some(EventKind::LookBack) => {
                let payload = decrypt()?;
                Ok(!is_automatic(header, &payload) || self.sees_ends(&payload).await?)
            }
            _ => Ok(true),
        }
    }

    /// The terms, except the grounds for advice that name a lookout hidden from the reader.
    async fn visible_terms(&mut self, all: &[Term]) -> Result<Vec<Term>, ApiError> {
        let mut terms = Vec::new();
        for term in all {
            let ground = if term.field == GROUND { term.value.parse::<Ground>().ok() } else { None };
            let hidden = match ground.and_then(|ground| ground.record) {
                Some(record) => !self.sees(record).await?,
                None => false,
            };
            if !hidden {
                terms.push(term.clone());
            }
        }
        Ok(terms)
    }

    /// Whether a query's answer reported a revoked visa or travel authorisation that the reader may not see. If that
    /// paper was hidden from the original caller, the event does not name it, so only a reader who may see all
    /// documents is shown the flag.
    pub(crate) async fn hides_paper(&mut self, payload: &EventPayload) -> Result<bool, ApiError> {
        if !payload.terms.iter().any(is_of_paper) {
            return Ok(false);
        }
        let ids = Vec::from_iter(payload.beside.iter().flat_map(|beside| &beside.records).copied());
        let has_named_it = ids.len() > usize::from(payload.inspected.is_some());
        for id in ids {
            if !self.sees(id).await? {
                return Ok(true);
            }
        }
        Ok(!has_named_it && !self.sees_documents())
    }

    /// Whether a line of advice from the entry rules reveals a record that the reader may not see.
    pub(crate) async fn hides_entry_lines(&mut self, payload: &EventPayload) -> Result<bool, ApiError> {
        let notices = Vec::from_iter(payload.terms.iter().filter_map(notice_of).filter(tells_of_records));
        if notices.is_empty() || self.visibility.is_ungated() {
            return Ok(false);
        }
        for id in payload.beside.iter().flat_map(|beside| &beside.records) {
            if !self.sees(*id).await? {
                return Ok(true);
            }
        }
        Ok(notices.iter().any(|it| it.support == Support::UnnamedRecord) && !self.sees_documents())
    }

    fn sees_documents(&self) -> bool {
        has_dataset(self.reader, DATASET) && sight_of(self.reader, true).is_none()
    }

    /// Removes an inspection's results from hidden records, and documents that are restricted to primary (R19).
    async fn redact_inspection(&mut self, payload: &mut EventPayload, at: UnixMillis) -> Result<(), ApiError> {
        let mut terms = self.visible_terms(&payload.terms).await?;
        // These flags come from the crossings, visas, I-94s and manifest entries that the answer showed.
        let is_local =
            |term: &Term| flag_of(term).is_some_and(|(_, flag)| !flag.is_from_partner() && !flag.is_from_scan());
        // A visa that was hidden from the officer is not named in the event, so its labels cannot be checked. Keep the
        // flags only for a reader who may see all documents.
        if !self.sees_documents() && payload.inspected.as_deref().is_some_and(has_hidden_visa) {
            terms.retain(|term| !is_local(term));
        }
        if terms.iter().any(is_local) {
            for id in payload.beside.iter().flat_map(|beside| &beside.records) {
                if !self.sees(*id).await? {
                    terms.retain(|term| !is_local(term));
                }
            }
        }
        if self.hides_entry_lines(payload).await? {
            terms.retain(|term| traveller_of_entry(term).is_none());
        }
        payload.terms = terms;
        self.redact_documents(payload, at).await
    }

    /// Removes documents that are restricted to primary inspection, and their results (R19).
    async fn redact_documents(&self, payload: &mut EventPayload, at: UnixMillis) -> Result<(), ApiError> {
        if self.sees_enhanced {
            return Ok(());
        }
        let (mut terms, mut enhanced_travellers) = (Vec::new(), BTreeSet::new());
        for traveller_terms in payload.terms.chunk_by(|_, next| next.field != TRAVELLER) {
            terms.extend_from_slice(traveller_terms);
            if self.names_enhanced_document(traveller_terms, at).await? {
                // Treat the document as enhanced, whatever kind the officer entered.
                let value = TravelDocumentKind::EnhancedLicence.to_string();
                terms.push(Term { field: DOCUMENT_KIND.to_string(), value });
                let traveller = traveller_terms.first().filter(|term| term.field == TRAVELLER);
                enhanced_travellers.extend(traveller.and_then(|term| term.value.parse::<u16>().ok()));
            }
        }
        without_enhanced_documents(&mut terms);
        let is_of_enhanced = |ground: Ground| ground.record.is_none() && enhanced_travellers.contains(&ground.whom);
        terms.retain(|term| term.field != GROUND || !term.value.parse::<Ground>().is_ok_and(is_of_enhanced));
        terms.retain(|term| {
            !flag_of(term)
                .is_some_and(|(traveller, flag)| flag.is_from_scan() && enhanced_travellers.contains(&traveller))
        });
        terms
            .retain(|term| !traveller_of_entry(term).is_some_and(|traveller| enhanced_travellers.contains(&traveller)));
        payload.terms = terms;
        Ok(())
    }

    /// Whether terms name an enhanced document, by the entered kind, by a barcode or by the issuer's record of the number.
    async fn names_enhanced_document(&self, terms: &[Term], at: UnixMillis) -> Result<bool, ApiError> {
        if terms.iter().any(declares_enhanced) {
            return Ok(true);
        }
        for subject in subjects(&EventPayload { terms: terms.to_vec(), ..EventPayload::default() }, at) {
            if let Subject::Number(number) = subject
                && self.service.documents.is_primary_only(&number).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether an event still contains these names and numbers after hidden documents are removed.
    pub async fn still_names(&self, index: u64, stored: &StoredLeaf, wanted: &[Subject]) -> Result<bool, ApiError> {
        if self.sees_enhanced {
            return Ok(true);
        }
        let (leaf, Some(mut payload)) = self.service.reader.decrypt_event(index, stored)? else { return Ok(false) };
        let at = UnixMillis(leaf.header.at_ms);
        self.redact_documents(&mut payload, at).await?;
        let named = subjects(&payload, at);
        Ok(wanted.iter().all(|subject| named.contains(subject)))
    }

    /// The payload of the reader's own event. Reading content in an event counts as viewing it, so that a search by its
    /// record finds this read.
    pub fn payload(&self) -> EventPayload {
        let mut payload = self.reader.payload();
        payload.results = self.shown.iter().map(|id| audit_reference(*id, 0)).collect();
        payload.terms.extend(self.shown_checks.iter().copied().map(mentions::query));
        payload
    }

    /// Whether the reader may see a record. A link is seen only with both of its ends.
    pub async fn sees(&mut self, id: RecordId) -> Result<bool, ApiError> {
        if self.visibility.is_ungated() {
            return Ok(true);
        }
        if let Some(sees) = self.seen.get(&id) {
            return Ok(*sees);
        }
        let record = self.visible(id).await?;
        let mut sees = record.is_some();
        if let Some(link) = record.filter(|it| it.get().header.kind == RecordKind::Link) {
            let ends = self.service.reader.records.decrypt_as::<Link>(link.get())?.ends();
            for end in ends {
                sees = sees && self.visible(end).await?.is_some();
            }
        }
        self.seen.insert(id, sees);
        Ok(sees)
    }

    /// A record, if its labels admit the reader.
    pub(crate) async fn visible(&self, id: RecordId) -> Result<Option<Visible<StoredRecord>>, ApiError> {
        let record = self.service.store.any(id, 0).await?;
        Ok(record.and_then(|record| self.visibility.admit(Hidden::new(record)).ok()))
    }
}
