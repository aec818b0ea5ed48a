//! Travel documents: entered and changed by hand, read by id and by number, reported in bulk by their issuers; and how
//! one stands that somebody shows. Enhanced licences and tribal cards are for CBP at primary alone (R19). They are
//! records of a kind of their own, whose labels open them to nobody, and so read as missing here as everywhere.

use access::{Act, Object};
use model::access::admit::{Hidden, Seen, Visible};
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload};
use model::command::Command;
use model::command::create::CreateRecord;
use model::command::update::UpdateRecord;
use model::error::Invalid;
use model::ids::{AgencyId, RecordId, Token};
use model::limits::{NAME_CHARS_MAX, PAGE_BYTES_MAX, PAGE_MAX};
use model::lookout::{SubjectKind, text};
use model::mrz::{self, Mrz};
use model::record::{AccessLevel, Draft, RecordHeader, RecordKind, RecordState, Source, StoredRecord};
use model::time::UnixMillis;
use model::travel_document::{
    ShownDocument, StandingState, TravelDocument, TravelDocumentKind, feed_of, key_of, meant, standing, state_of,
};
use model::written;
use proto::convert::documents::{travel_document_from, travel_document_to};
use proto::convert::{date_from, warnings_to};
use proto::v1 as message;
use raft::error::GroupError;
use raft::machine::State;
use raft::routing::Share;
use tonic::{Request, Response, Status, Streaming};

use super::imports::{Progress, Step};
use super::lookouts::{change_answer, codes, sighted_as};
use super::reading::result_of;
use super::screening::check_message;
use super::v1::documents_server::Documents;
use super::{Api, Call, request_id};
use crate::audit::{Released, Unreleased};
use crate::cut::Cut;
use crate::error::ApiError;
use crate::gate::{Admitted, Need};
use crate::records::{DATASET, Heading};

const CREATE: Call =
    Call { name: "document_create", kind: EventKind::DocumentWrite, need: Need::Function(Function::RecordCreate) };
const UPDATE: Call =
    Call { name: "document_update", kind: EventKind::DocumentWrite, need: Need::Function(Function::RecordUpdate) };
const GET: Call =
    Call { name: "document_get", kind: EventKind::DocumentView, need: Need::Function(Function::RecordView) };
const HISTORY: Call =
    Call { name: "document_history", kind: EventKind::DocumentView, need: Need::Function(Function::RecordHistory) };
const FIND: Call =
    Call { name: "document_find", kind: EventKind::DocumentView, need: Need::Function(Function::RecordView) };
const CHECK: Call = Call { name: "document_check", kind: EventKind::DocumentView, need: Need::Question };
const FEED: Call =
    Call { name: "document_feed", kind: EventKind::DocumentFeed, need: Need::Function(Function::DocumentFeed) };

/// A document that a group holds, as much of it as the caller may be told at the lane.
struct Held {
    /// Where he may read the record.
    id: Option<RecordId>,
    document: TravelDocument,
}

/// A document of a record, if there is one and the caller sees it.
fn sighted(cut: &Cut, record: Option<StoredRecord>) -> Result<Visible<StoredRecord>, ApiError> {
    sighted_as(cut, RecordKind::TravelDocument, record)
}

/// A document that somebody enters or changes. What is for the lane alone he could not read again (R19).
fn by_hand(document: Option<message::TravelDocument>, at: UnixMillis) -> Result<TravelDocument, ApiError> {
    let document = document.ok_or_else(|| Invalid::new("document", "is missing".into()))?;
    let document = travel_document_from(document, at).map_err(|error| error.within("document"))?;
    if document.kind.is_enhanced() {
        let reason =
            "can be added only by its issuer's feed, because it is restricted to primary inspection (R19)".into();
        return Err(Invalid::new("document.kind", reason).into());
    }
    Ok(document)
}

/// The documents in force with a number, as a group has them. Lookouts and subject records have the same tokens.
fn of_number(state: State<'_>, token: Token) -> raft::storage::Result<Vec<StoredRecord>> {
    let is_one = |record: &StoredRecord| {
        let kinds = [RecordKind::TravelDocument, RecordKind::EnhancedDocument];
        record.header.state == RecordState::Active && kinds.contains(&record.header.kind)
    };
    let mut found = Vec::new();
    for (_, id) in state.with_token(token, usize::MAX)?.into_iter().filter(|(dataset, _)| *dataset == DATASET) {
        found.extend(state.record(DATASET, id)?.filter(is_one));
    }
    Ok(found)
}

/// What is shown: as it was typed, and else as its zone says.
fn shown_of(request: &message::CheckDocumentRequest, at: UnixMillis) -> Result<(ShownDocument, Option<Mrz>), ApiError> {
    let typed = |text: &str| Some(text.trim().to_string()).filter(|text| !text.is_empty());
    let (country, kind, holder) = (typed(&request.country), typed(&request.kind), typed(&request.name));
    if let Some(country) = &country {
        state_of("country", country)?;
    }
    if kind.as_deref().is_some_and(|kind| TravelDocumentKind::from_code(kind).is_none()) {
        return Err(codes("kind", TravelDocumentKind::ALL.iter().map(|kind| kind.code())).into());
    }
    if let Some(name) = &holder {
        text("name", name, NAME_CHARS_MAX, true)?;
    }
    let zone = typed(&request.mrz).map(|text| mrz::read(&text, at)).transpose()?;
    let read = zone.as_ref().map(ShownDocument::of).unwrap_or_default();
    let given = written::document(&request.number).map_err(|error| Invalid::new("number", error.reason))?;
    let issuer = given.country.map(|text| state_of("number", text).map(str::to_string)).transpose()?;
    let shown = ShownDocument {
        number: typed(given.number).unwrap_or(read.number),
        country: country.or(issuer).or(read.country),
        kind: kind.or(read.kind),
        holder: holder.or(read.holder),
        birth_date: date_from("birth_date", &request.birth_date)?.or(read.birth_date),
        expires: date_from("expires", &request.expires)?.or(read.expires),
    };
    if zone.is_none() {
        key_of(&shown.number)?;
    }
    Ok((shown, zone))
}

/// Whether a document must not be used.
pub(super) fn is_reported(standing: &message::DocumentStanding) -> bool {
    StandingState::from_code(&standing.state).is_some_and(StandingState::is_reported)
}

impl Api {
    /// A document as a command carries it.
    pub(super) fn document_draft(
        &self,
        id: RecordId,
        document: &TravelDocument,
        owner: AgencyId,
        source: Option<Source>,
    ) -> Result<Draft, ApiError> {
        let heading = Heading {
            id,
            kind: document.record_kind(),
            subject: SubjectKind::Person,
            dataset: DATASET,
            owner,
            level: AccessLevel::One,
            labels: Vec::new(),
            source,
            // One that has expired stays: who is shown it must hear so, and not that nobody knows it.
            expires: None,
        };
        let draft = self.0.records.draft_of(heading, document, &document.number_keys())?;
        // What is for the lane alone is asked for by its number alone (R19).
        Ok(if document.kind.is_enhanced() { draft } else { self.0.records.with_clues(draft, &document.likeness()) })
    }

    /// What is known of a document that is shown, by this node's replicas. Of one that is hidden from the caller he
    /// hears at the lane how it stands, as he hears there of every lookout what to do; of one for the lane alone nobody
    /// else hears anything (R19).
    ///
    /// A group that does not answer is an error, unless another one has told that the document must not be used: nobody
    /// can know whether it would have.
    pub(super) fn document_standing(
        &self,
        admitted: &Admitted,
        shown: &ShownDocument,
    ) -> Result<message::DocumentStanding, ApiError> {
        let opens = |header: &RecordHeader| self.0.gate.would_open(admitted, Object::of(header));
        self.standing_among(shown, admitted.at, |share, token| {
            self.copy_age(admitted, share.group())?;
            self.documents_held(&admitted.cut, opens, share, token)
        })
    }

    /// The standing of the first of these documents that is reported lost, stolen or revoked, as far as the caller may know.
    /// The search that goes with it has checked that the replicas are fresh.
    pub(super) fn first_reported(
        &self,
        admitted: &Admitted,
        documents: &[ShownDocument],
    ) -> Result<Option<message::DocumentStanding>, ApiError> {
        let opens = |header: &RecordHeader| self.0.gate.would_open(admitted, Object::of(header));
        for shown in documents {
            let standing = self.standing_among(shown, admitted.at, |share, token| {
                self.documents_held(&admitted.cut, opens, share, token)
            })?;
            if is_reported(&standing) {
                return Ok(Some(standing));
            }
        }
        Ok(None)
    }

    /// [`Self::document_standing`] for an answer that was given at a time, by what is known now.
    pub(super) fn document_standing_now(
        &self,
        (cut, with_enhanced): (&Cut, bool),
        shown: &ShownDocument,
        at: UnixMillis,
    ) -> Result<message::DocumentStanding, ApiError> {
        self.standing_among(shown, at, |share, token| self.documents_held(cut, |_| with_enhanced, share, token))
    }

    fn standing_among(
        &self,
        shown: &ShownDocument,
        at: UnixMillis,
        held_in: impl Fn(&Share, Token) -> Result<Vec<Held>, ApiError>,
    ) -> Result<message::DocumentStanding, ApiError> {
        let (mut held, mut silent) = (Vec::new(), None);
        // What cannot be read is the number of no document.
        if let Ok(key) = key_of(&shown.number) {
            let token = self.0.records.keys().ring().token(&key);
            let routing = self.routing()?;
            silent = routing.whole().err().map(ApiError::from);
            for share in routing.shares() {
                match held_in(share, token) {
                    Ok(found) => held.extend(found),
                    Err(error @ ApiError::Group(GroupError::Unavailable { .. } | GroupError::NoReplica { .. })) => {
                        silent = Some(error);
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        let documents: Vec<&TravelDocument> = held.iter().map(|held| &held.document).collect();
        let found = meant(&documents, shown).map(|at| &held[at]);
        let stands = standing(found.map(|held| &held.document), shown, at);
        if let Some(error) = silent.filter(|_| !stands.state.is_reported()) {
            return Err(error);
        }
        let document = found.map(|held| &held.document);
        Ok(message::DocumentStanding {
            state: stands.state.to_string(),
            id: found.and_then(|held| held.id).map(|id| id.to_string()).unwrap_or_default(),
            kind: document.map(|document| document.kind.to_string()).unwrap_or_default(),
            expires: document.and_then(|document| document.expires).map(|date| date.to_string()).unwrap_or_default(),
            holder_differs: stands.holder_differs,
        })
    }

    /// The documents with a number that the caller may be told of, as this node's replica of a group has them.
    fn documents_held(
        &self,
        cut: &Cut,
        opens: impl Fn(&RecordHeader) -> bool,
        share: &Share,
        token: Token,
    ) -> Result<Vec<Held>, ApiError> {
        let mut held = Vec::new();
        for record in share.read(|state| of_number(state, token))? {
            let RecordHeader { id, kind, .. } = record.header;
            let enhanced = kind == RecordKind::EnhancedDocument;
            if enhanced && !opens(&record.header) {
                continue;
            }
            match cut.show(Hidden::new(record), true) {
                Seen::Full(record) => {
                    let document = self.0.records.open_as(record.get())?;
                    held.push(Held { id: Some(id).filter(|_| !enhanced), document });
                }
                Seen::Primary(record) => {
                    let document = record.minimal(|record| self.0.records.open_as(record))?;
                    held.push(Held { id: None, document });
                }
                Seen::Nothing => {}
            }
        }
        Ok(held)
    }

    /// Whether a number is that of a document for the lane alone, by what its issuer tells and whatever an officer took
    /// it for (R19).
    pub(super) fn is_for_the_lane_alone(&self, number: &str) -> Result<bool, ApiError> {
        let Ok(key) = key_of(number) else { return Ok(false) };
        let token = self.0.records.keys().ring().token(&key);
        let routing = self.routing()?;
        for share in routing.shares() {
            let there = share.read(|state| of_number(state, token))?;
            if there.iter().any(|record| record.header.kind == RecordKind::EnhancedDocument) {
                return Ok(true);
            }
        }
        // It may stand in a slot that this node lacks just now.
        Ok(routing.whole().is_err())
    }

    /// A record as the API gives it to whoever sees it.
    fn document_message(&self, record: &Visible<StoredRecord>) -> Result<message::TravelDocumentRecord, ApiError> {
        let document = self.0.records.open_as::<TravelDocument>(record.get())?;
        let header = &record.get().header;
        let source = header.source.as_ref();
        let feed = |source: &Source| feed_of(&source.list).unwrap_or(source.list.as_str()).to_string();
        Ok(message::TravelDocumentRecord {
            id: header.id.to_string(),
            version: header.version,
            state: header.state.to_string(),
            owner: header.owner.to_string(),
            source: source.map(feed).unwrap_or_default(),
            source_ref: source.map(|source| source.reference.clone()).unwrap_or_default(),
            created_at: header.created.at.rfc3339(),
            created_by: header.created.by.to_string(),
            updated_at: header.updated.at.rfc3339(),
            updated_by: header.updated.by.to_string(),
            document: Some(travel_document_to(&document)),
            audit: None,
        })
    }

    async fn create_document(
        &self,
        admitted: &Admitted,
        request: message::CreateDocumentRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let document = by_hand(request.document, admitted.at)?;
        let record = RecordId::of_request(id);
        self.may_enter(admitted, AccessLevel::One)?;
        self.may_make(admitted, DATASET, AccessLevel::One, &[])?;
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.document_draft(record, &document, admitted.caller.agency.clone(), None)?;
        let event = self.change_event(admitted, CREATE.kind, id)?;
        let command = Command::CreateRecord(CreateRecord { draft, event });
        change_answer(self.propose_about(record, admitted, id, command).await?, Vec::new())
    }

    async fn update_document(
        &self,
        admitted: &Admitted,
        request: message::UpdateDocumentRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, record) = (request_id(&request.request_id)?, request.id.parse::<RecordId>()?);
        let expected_version = request.expected_version;
        if expected_version == 0 {
            return Err(
                Invalid::new("expected_version", "is missing: give the version that you are changing".into()).into()
            );
        }
        let document = by_hand(request.document, admitted.at)?;
        let newest = self.fresh(admitted, record, |state| state.record(DATASET, record)).await?;
        let seen = sighted(&admitted.cut, newest)?.into_inner();
        self.0.gate.may(admitted, Act::Update, Object::of(&seen.header))?;
        let RecordHeader { owner, source, .. } = seen.header;
        self.0.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let draft = self.document_draft(record, &document, owner, source)?;
        let event = self.change_event(admitted, UPDATE.kind, id)?;
        let command = Command::UpdateRecord(UpdateRecord { draft, expected_version, event });
        change_answer(self.propose_about(record, admitted, id, command).await?, Vec::new())
    }

    async fn get_document(
        &self,
        admitted: &Admitted,
        request: message::GetDocumentRequest,
    ) -> Result<Released<message::TravelDocumentRecord>, ApiError> {
        let record = self.read_record(admitted, RecordKind::TravelDocument, &request.id, request.version).await?;
        let body = self.document_message(&record)?;
        self.release_showing(admitted, GET, &[record], body).await
    }

    async fn document_history(
        &self,
        admitted: &Admitted,
        request: message::DocumentHistoryRequest,
    ) -> Result<Released<message::DocumentHistoryResponse>, ApiError> {
        let message::DocumentHistoryRequest { id, page_size, before_version } = request;
        let request = message::HistoryRequest { id, page_size, before_version };
        let (versions, next_before_version) =
            self.read_versions(admitted, RecordKind::TravelDocument, &request).await?;
        let messages: Result<Vec<_>, _> = versions.iter().map(|record| self.document_message(record)).collect();
        let body = message::DocumentHistoryResponse { versions: messages?, next_before_version, audit: None };
        self.release_showing(admitted, HISTORY, &versions, body).await
    }

    async fn find_documents(
        &self,
        admitted: &Admitted,
        request: message::FindDocumentsRequest,
    ) -> Result<Released<message::FindDocumentsResponse>, ApiError> {
        let token = self.0.records.keys().ring().token(&key_of(written::number_in(&request.number))?);
        let of = match request.country.trim() {
            "" => None,
            text => Some(state_of("country", text)?),
        };
        let (mut found, mut bytes) = (Vec::new(), 0);
        for share in self.current(admitted).await?.shares() {
            for record in share.read(|state| of_number(state, token))? {
                let Ok(record) = sighted(&admitted.cut, Some(record)) else { continue };
                let message = self.document_message(&record)?;
                if of.is_none_or(|of| message.document.as_ref().is_some_and(|document| document.country == of)) {
                    bytes += record.get().sealed.ciphertext.len();
                    found.push((result_of(&record), message));
                }
            }
        }
        if found.len() > PAGE_MAX || bytes > PAGE_BYTES_MAX {
            let reason = "too many documents have this number: specify the issuing country";
            return Err(Invalid::new("country", reason.into()).into());
        }
        let (results, documents) = found.into_iter().unzip();
        let payload = EventPayload { results, ..admitted.payload() };
        let body = message::FindDocumentsResponse { documents, audit: None };
        self.release(admitted, Unreleased::new(body, None, admitted.event(FIND.kind), payload)).await
    }

    async fn check_document(
        &self,
        admitted: &Admitted,
        request: message::CheckDocumentRequest,
    ) -> Result<Released<message::CheckDocumentResponse>, ApiError> {
        let (shown, zone) = shown_of(&request, admitted.at)?;
        let document = self.document_standing(admitted, &shown)?;
        let told: Vec<RecordId> = document.id.parse::<RecordId>().into_iter().collect();
        let warnings = zone.as_ref().map(Mrz::warnings).unwrap_or_default();
        let checks = zone.map(|zone| zone.checks).unwrap_or_default();
        let body = message::CheckDocumentResponse {
            document: Some(document),
            document_checks: checks.into_iter().map(check_message).collect(),
            warnings: warnings_to(warnings),
            audit: None,
        };
        let payload = EventPayload { beside: Beside::of(told, Vec::new()), ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(CHECK.kind), payload)).await
    }
}

#[tonic::async_trait]
impl Documents for Api {
    async fn create(
        &self,
        request: Request<message::CreateDocumentRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(CREATE, request, async |admitted, request| self.create_document(admitted, request).await).await
    }

    async fn get(
        &self,
        request: Request<message::GetDocumentRequest>,
    ) -> Result<Response<Released<message::TravelDocumentRecord>>, Status> {
        self.serve(GET, request, async |admitted, request| self.get_document(admitted, request).await).await
    }

    async fn update(
        &self,
        request: Request<message::UpdateDocumentRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        self.serve(UPDATE, request, async |admitted, request| self.update_document(admitted, request).await).await
    }

    async fn history(
        &self,
        request: Request<message::DocumentHistoryRequest>,
    ) -> Result<Response<Released<message::DocumentHistoryResponse>>, Status> {
        self.serve(HISTORY, request, async |admitted, request| self.document_history(admitted, request).await).await
    }

    async fn find(
        &self,
        request: Request<message::FindDocumentsRequest>,
    ) -> Result<Response<Released<message::FindDocumentsResponse>>, Status> {
        self.serve(FIND, request, async |admitted, request| self.find_documents(admitted, request).await).await
    }

    async fn check(
        &self,
        request: Request<message::CheckDocumentRequest>,
    ) -> Result<Response<Released<message::CheckDocumentResponse>>, Status> {
        self.serve(CHECK, request, async |admitted, request| self.check_document(admitted, request).await).await
    }

    type FeedStream = Progress;

    async fn feed(
        &self,
        request: Request<Streaming<message::FeedRequest>>,
    ) -> Result<Response<Self::FeedStream>, Status> {
        self.bring_in(FEED, request, |message| message.step.map(Step::from)).await
    }
}
