//! Travel documents: manual entry and changes, reads by id and number, issuers' bulk feeds, and status checks. Enhanced
//! licences and tribal cards are restricted to CBP at primary (R19). They are a separate record kind whose labels grant
//! no access, so they read as missing.

use model::access::admit::Visible;
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::{NAME_CHARS_MAX, PAGE_BYTES_MAX, PAGE_MAX};
use model::base::time::UnixMillis;
use model::identity::mrz::{self, Mrz};
use model::identity::written;
use model::records::lookout::text;
use model::records::record::{RecordKind, StoredRecord};
use model::records::travel_document::{
    ShownDocument, StandingState, TravelDocument, TravelDocumentKind, key_of, state_of,
};
use proto::convert::documents::travel_document_from;
use proto::convert::{date_from, warnings_to};
use proto::v1 as message;
use tonic::{Request, Response, Status, Streaming};

use super::imports::{Progress, Step};
use super::reading::result_of;
use super::screening::check_message;
use super::writing::{codes, sighted_as};
use super::{Api, Call, request_id};
use crate::audit::{Released, Unreleased};
use crate::gate::cut::Cut;
use crate::gate::{Admitted, Need};
use crate::records::DATASET;
use crate::records::store::Found;
use crate::runtime::error::ApiError;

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

/// The record, if it is a document that the caller may see.
fn sighted(cut: &Cut, record: Option<StoredRecord>) -> Result<Visible<StoredRecord>, ApiError> {
    sighted_as(cut, RecordKind::TravelDocument, record)
}

/// Reads a manually entered document. Kinds restricted to primary are rejected: the caller could not read them (R19).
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

/// The presented document, from the typed fields or else from the machine-readable zone.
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
    async fn create_document(
        &self,
        admitted: &Admitted,
        request: message::CreateDocumentRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, document) = (request_id(&request.request_id)?, by_hand(request.document, admitted.at)?);
        self.handlers(CREATE, admitted).create(id, ("", Vec::new()), &document).await
    }

    async fn update_document(
        &self,
        admitted: &Admitted,
        request: message::UpdateDocumentRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, document) = (request_id(&request.request_id)?, by_hand(request.document, admitted.at)?);
        self.handlers(UPDATE, admitted).change(id, (&request.id, request.expected_version), |_, _| Ok(document)).await
    }

    async fn get_document(
        &self,
        admitted: &Admitted,
        request: message::GetDocumentRequest,
    ) -> Result<Released<message::TravelDocumentRecord>, ApiError> {
        self.handlers(GET, admitted).get::<TravelDocument>(&request.id, request.version).await
    }

    async fn document_history(
        &self,
        admitted: &Admitted,
        request: message::DocumentHistoryRequest,
    ) -> Result<Released<message::DocumentHistoryResponse>, ApiError> {
        let message::DocumentHistoryRequest { id, page_size, before_version } = request;
        let request = message::HistoryRequest { id, page_size, before_version };
        let answer = |versions, next_before_version| message::DocumentHistoryResponse {
            versions,
            next_before_version,
            audit: None,
        };
        self.handlers(HISTORY, admitted).history::<TravelDocument, _>(&request, answer).await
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
        self.0.store.catch_up(None, admitted.left()?).await?;
        let Found { groups, missing } = self.0.store.find(DATASET, token).await?;
        missing.map_or(Ok(()), Err)?;
        for (_, ids) in groups {
            for record in self.documents_among(ids?).await? {
                let Ok(record) = sighted(&admitted.cut, Some(record)) else { continue };
                let message = self.message::<TravelDocument>(&record)?;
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
        let document = self.document_standing(admitted, &shown).await?;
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

serve! {
    documents_server::Documents {
        create: CREATE => create_document,
        get: GET => get_document,
        update: UPDATE => update_document,
        history: HISTORY => document_history,
        find: FIND => find_documents,
        check: CHECK => check_document,
    }

    type FeedStream = Progress;

    async fn feed(
        &self,
        request: Request<Streaming<message::FeedRequest>>,
    ) -> Result<Response<Self::FeedStream>, Status> {
        self.bring_in(FEED, request, |message| message.step.map(Step::from)).await
    }
}
