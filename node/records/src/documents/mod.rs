//! Travel documents: manual entry and changes, reads by id and number, issuers' bulk feeds, and status checks. Enhanced
//! licences and tribal cards are restricted to CBP at primary (R19). They are a separate record kind whose labels grant
//! no access, so they read as missing.

mod papers;

use std::sync::Arc;

use model::access::admit::Visible;
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::{NAME_CHARS_MAX, PAGE_BYTES_MAX, PAGE_MAX};
use model::base::time::UnixMillis;
use model::identity::mrz::Mrz;
use model::identity::number::normalise_number;
use model::identity::{alien_number, licence, mrz, ssn, written};
use model::records::lookout::text;
use model::records::record::{RecordKind, StoredRecord};
use model::records::travel_document::paper::{Annex, Paper};
use model::records::travel_document::{
    ShownDocument, StandingState, TravelDocument, TravelDocumentKind, key_of, state_of,
};
use node_core::audit::{Released, Unreleased};
use node_core::gate::cut::Visibility;
use node_core::gate::{Admitted, Need};
use node_core::records::store::{Found, RecordStore};
use node_core::records::{DATASET, Records};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::documents::DocumentLookup;
use node_core::services::reading::{RecordReader, require_visible_as};
use node_core::services::requests::terms::documents::{named, numbered, status};
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests, request_id};
use node_core::services::search::messages::check_message;
use node_core::services::writing::codes;
use node_core::services::writing::handlers::RecordHandlers;
use proto::convert::documents::travel_document_from;
use proto::convert::{date_from, warnings_to};
use proto::v1 as message;
use tonic::{Request, Response, Status, Streaming};

use crate::imports::{ImportService, Progress, Step};
use node_core::services::reading::result_of;

const FEED: Call = Call::new("document_feed", EventKind::DocumentFeed, Function::DocumentFeed);

/// The record, if it is a document that the caller may see.
fn visible_document(visibility: &Visibility, record: Option<StoredRecord>) -> Result<Visible<StoredRecord>, ApiError> {
    require_visible_as(visibility, RecordKind::TravelDocument, record)
}

/// Reads a manually entered document. Kinds restricted to primary are rejected: the caller could not read them (R19).
fn manual_document(document: Option<message::TravelDocument>, at: UnixMillis) -> Result<TravelDocument, ApiError> {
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
    let mut read = zone.as_ref().map(ShownDocument::of).unwrap_or_default();
    let given = written::document(&request.number).map_err(|error| Invalid::new("number", error.reason))?;
    // Use the scanned licence's kind only for the scanned number. A different typed number may belong to any kind of
    // document.
    let is_scanned = given.number.is_empty() || normalise_number(given.number) == normalise_number(&read.number);
    if let Some(licence) = licence::read(&request.mrz, at).filter(|_| is_scanned) {
        read.kind = Some(licence.kind.to_string());
    }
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

/// Serves travel documents and their feeds.
#[derive(Clone)]
pub struct DocumentService {
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) record_handlers: Arc<RecordHandlers>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) imports: Arc<ImportService>,
}

rpcs! { documents_server::Documents for DocumentService, |service, admitted, call, it| {
    create as CREATE: Call::new("document_create", EventKind::DocumentWrite, Function::RecordCreate),
        audit [
            "name" = named(&it.document),
            "document" = numbered(&it.document),
            "status" = status(&it.document),
        ]
        => service.create_document(admitted, it).await;
    get as GET: Call::new("document_get", EventKind::DocumentView, Function::RecordView),
        audit ["id" = it.id.clone(), "version" = number(it.version)]
        => service.get_document(admitted, it).await;
    update as UPDATE: Call::new("document_update", EventKind::DocumentWrite, Function::RecordUpdate),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "name" = named(&it.document),
            "document" = numbered(&it.document),
            "status" = status(&it.document),
        ]
        => service.update_document(admitted, it).await;
    history as HISTORY: Call::new("document_history", EventKind::DocumentView, Function::RecordHistory),
        audit ["id" = it.id.clone(), "before_version" = number(it.before_version)]
        => service.document_history(admitted, it).await;
    find as FIND: Call::new("document_find", EventKind::DocumentView, Function::RecordView),
        audit ["document" = ssn::guarded(it.number.trim()), "country" = it.country.clone()]
        => service.find_documents(admitted, it).await;
    check as CHECK: Call { name: "document_check", kind: EventKind::DocumentView, need: Need::Question },
        audit [
            "mrz" = licence::condensed(&it.mrz),
            "document" = ssn::guarded(it.number.trim()),
            "document_country" = it.country.clone(),
            "document_kind" = it.kind.clone(),
            "name" = it.name.trim().to_string(),
            "birth_date" = it.birth_date.trim().to_string(),
            "expires" = it.expires.trim().to_string(),
        ]
        => service.check_document(admitted, it).await;
}
    type FeedStream = Progress;

    async fn feed(
        &self,
        request: Request<Streaming<message::FeedRequest>>,
    ) -> Result<Response<Self::FeedStream>, Status> {
        self.imports.import_stream(FEED, request, |message| message.step.map(Step::from)).await
    }
}

impl DocumentService {
    async fn create_document(
        &self,
        admitted: &Admitted,
        request: message::CreateDocumentRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, document) = (request_id(&request.request_id)?, manual_document(request.document, admitted.at)?);
        self.record_handlers.handlers(CREATE, admitted).create(id, "", Vec::new(), &document).await
    }

    async fn update_document(
        &self,
        admitted: &Admitted,
        request: message::UpdateDocumentRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, document) = (request_id(&request.request_id)?, manual_document(request.document, admitted.at)?);
        self.record_handlers
            .handlers(UPDATE, admitted)
            .change_document(id, &request.id, request.expected_version, |stored| {
                let passport = stored.annex.passport.filter(|_| document.kind == TravelDocumentKind::Visa);
                Paper { document, annex: Annex { passport, application: None } }
            })
            .await
    }

    async fn get_document(
        &self,
        admitted: &Admitted,
        request: message::GetDocumentRequest,
    ) -> Result<Released<message::TravelDocumentRecord>, ApiError> {
        self.record_handlers.handlers(GET, admitted).get::<TravelDocument>(&request.id, request.version).await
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
        self.record_handlers.handlers(HISTORY, admitted).history::<TravelDocument, _>(&request, answer).await
    }

    async fn find_documents(
        &self,
        admitted: &Admitted,
        request: message::FindDocumentsRequest,
    ) -> Result<Released<message::FindDocumentsResponse>, ApiError> {
        let number = written::number_in(&request.number);
        let token = self.records.keys().ring().token(&key_of(number)?);
        let issuer = match request.country.trim() {
            "" => None,
            text => Some(state_of("country", text)?),
        };
        let (mut found, mut bytes) = (Vec::new(), 0);
        self.store.catch_up(None, admitted.left()?).await?;
        let shown =
            ShownDocument { number: number.to_string(), country: issuer.map(str::to_string), ..Default::default() };
        let mut spellings = vec![(token, None)];
        for other in shown.other_spellings() {
            spellings.push((self.records.keys().ring().token(&key_of(&other.number)?), Some(other.number)));
        }
        for (token, respelt) in spellings {
            let Found { groups, missing } = self.store.find(DATASET, token).await?;
            missing.map_or(Ok(()), Err)?;
            for (_, ids) in groups {
                for record in self.documents.documents_among(ids?).await? {
                    let Ok(record) = visible_document(&admitted.visibility, Some(record)) else { continue };
                    let message = self.reader.message::<TravelDocument>(&record)?;
                    let document = message.document.as_ref();
                    let is_card = |number: &str| {
                        document.is_some_and(|it| {
                            it.country == alien_number::ISSUER && alien_number::may_be_card(&it.kind, number)
                        })
                    };
                    if issuer.is_none_or(|issuer| document.is_some_and(|it| it.country == issuer))
                        && respelt.as_deref().is_none_or(is_card)
                    {
                        bytes += record.get().sealed.ciphertext.len();
                        found.push((result_of(&record), message));
                    }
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
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(FIND.kind), payload)).await
    }

    async fn check_document(
        &self,
        admitted: &Admitted,
        request: message::CheckDocumentRequest,
    ) -> Result<Released<message::CheckDocumentResponse>, ApiError> {
        let (shown, zone) = shown_of(&request, admitted.at)?;
        let mut document = self.documents.document_standing(admitted, &shown).await?;
        // A barcode without separators may have several readings of its number. A report on any of them counts.
        let is_reported = |state: &str| StandingState::from_code(state).is_some_and(StandingState::is_reported);
        for number in licence::read(&request.mrz, admitted.at).map(|it| it.other_numbers).unwrap_or_default() {
            let other = self.documents.document_standing(admitted, &ShownDocument { number, ..shown.clone() }).await?;
            if !is_reported(&document.state) && is_reported(&other.state) {
                document = other;
            }
        }
        for respelt in shown.other_spellings() {
            if is_reported(&document.state) {
                break;
            }
            let other = self.documents.document_standing(admitted, &respelt).await?;
            if is_reported(&other.state) {
                document = other;
            }
        }
        let disclosed: Vec<RecordId> = document.id.parse::<RecordId>().into_iter().collect();
        let warnings = zone.as_ref().map(Mrz::warnings).unwrap_or_default();
        let checks = zone.map(|zone| zone.checks).unwrap_or_default();
        let body = message::CheckDocumentResponse {
            document: Some(document),
            document_checks: checks.into_iter().map(check_message).collect(),
            warnings: warnings_to(warnings),
            audit: None,
        };
        let payload = EventPayload { beside: Beside::of(disclosed, Vec::new()), ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(CHECK.kind), payload)).await
    }
}
