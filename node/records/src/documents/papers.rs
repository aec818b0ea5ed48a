//! Creates, changes, reads and imports "papers": travel authorisations, waivers and visas, each tied to a passport.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::limits::PAGE_MAX;
use model::identity::{ssn, written};
use model::records::travel_document::paper::Paper;
use model::records::travel_document::{key_of, state_of};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::records::store::Found;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::terms::documents::{named, numbered, status};
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, request_id};
use proto::convert::papers::paper_from;
use proto::v1 as message;
use tonic::{Request, Response, Status, Streaming};

use super::{DocumentService, visible_document};
use crate::imports::{Progress, Step};
use crate::sources::compare::papers_unavailable;

const FEED: Call = Call::new("paper_feed", EventKind::DocumentFeed, Function::DocumentFeed);

/// An audit term of a paper's document.
fn term(paper: &Option<message::Paper>, extract: fn(&Option<message::TravelDocument>) -> String) -> String {
    paper.as_ref().map(|paper| extract(&paper.document)).unwrap_or_default()
}

rpcs! { papers_server::Papers for DocumentService, |service, admitted, call, it| {
    create as CREATE: Call::new("paper_create", EventKind::DocumentWrite, Function::RecordCreate),
        audit [
            "name" = term(&it.paper, named),
            "document" = term(&it.paper, numbered),
            "status" = term(&it.paper, status),
        ]
        => service.create_paper(admitted, it).await;
    get as GET: Call::new("paper_get", EventKind::DocumentView, Function::RecordView),
        audit ["id" = it.id.clone(), "version" = number(it.version)]
        => service.get_paper(admitted, it).await;
    update as UPDATE: Call::new("paper_update", EventKind::DocumentWrite, Function::RecordUpdate),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "name" = term(&it.paper, named),
            "document" = term(&it.paper, numbered),
            "status" = term(&it.paper, status),
        ]
        => service.update_paper(admitted, it).await;
    find as FIND: Call::new("paper_find", EventKind::DocumentView, Function::RecordView),
        audit ["document" = ssn::guarded(it.number.trim()), "country" = it.country.clone()]
        => service.find_papers(admitted, it).await;
}
    type FeedStream = Progress;

    async fn feed(
        &self,
        request: Request<Streaming<message::PaperFeedRequest>>,
    ) -> Result<Response<Self::FeedStream>, Status> {
        self.imports.import_stream(FEED, request, |message| message.step.map(Step::from)).await
    }
}

impl DocumentService {
    fn read_paper(&self, admitted: &Admitted, paper: Option<message::Paper>) -> Result<Paper, ApiError> {
        if !self.documents.finds_papers() {
            return Err(papers_unavailable().into());
        }
        let paper = paper.ok_or_else(|| Invalid::new("paper", "is missing".into()))?;
        Ok(paper_from(paper, admitted.at).map_err(|error| error.within("paper"))?)
    }

    async fn create_paper(
        &self,
        admitted: &Admitted,
        request: message::CreatePaperRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, paper) = (request_id(&request.request_id)?, self.read_paper(admitted, request.paper)?);
        let (level, labels) = paper.audience(&admitted.caller.agency);
        self.record_handlers.handlers(CREATE, admitted).create(id, level.code(), labels, &paper).await
    }

    async fn update_paper(
        &self,
        admitted: &Admitted,
        request: message::UpdatePaperRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id, paper) = (request_id(&request.request_id)?, self.read_paper(admitted, request.paper)?);
        let handlers = self.record_handlers.handlers(UPDATE, admitted);
        handlers.change_document(id, &request.id, request.expected_version, |_| paper).await
    }

    async fn get_paper(
        &self,
        admitted: &Admitted,
        request: message::GetDocumentRequest,
    ) -> Result<Released<message::PaperRecord>, ApiError> {
        self.record_handlers.handlers(GET, admitted).get::<Paper>(&request.id, request.version).await
    }

    async fn find_papers(
        &self,
        admitted: &Admitted,
        request: message::FindDocumentsRequest,
    ) -> Result<Released<message::FindPapersResponse>, ApiError> {
        let token = self.records.passport_token(&key_of(written::number_in(&request.number))?.text);
        let issuer = match request.country.trim() {
            "" => None,
            text => Some(state_of("country", text)?),
        };
        self.store.catch_up(None, admitted.left()?).await?;
        let Found { groups, missing } = self.store.find(DATASET, token).await?;
        missing.map_or(Ok(()), Err)?;
        let (mut records, mut papers) = (Vec::new(), Vec::new());
        for (_, ids) in groups {
            for record in self.documents.documents_among(ids?).await? {
                let Ok(record) = visible_document(&admitted.visibility, Some(record)) else { continue };
                let paper = self.reader.message::<Paper>(&record)?;
                if issuer.is_none_or(|issuer| paper.passport_country == issuer) {
                    records.push(record);
                    papers.push(paper);
                }
            }
        }
        if papers.len() > PAGE_MAX {
            let reason = "too many papers have this passport number: specify the issuing country";
            return Err(Invalid::new("country", reason.into()).into());
        }
        self.reader.release_showing(admitted, FIND, &records, message::FindPapersResponse { papers, audit: None }).await
    }
}
