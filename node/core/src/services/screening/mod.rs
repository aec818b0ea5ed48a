//! Single queries: searches, adds documents and partners, and releases one verdict.

pub mod batch;
pub mod calibration;
pub mod entities;
pub mod explain;
mod hit_records;
mod known_sources;
pub mod matching;
pub mod particulars;

use std::sync::Arc;

use model::access::function::Function;
use model::audit::beside::{Beside, Inspected};
use model::audit::event::{EventKind, EventPayload};
use model::base::known_bugs::{KnownBug, planted};
use model::screening::primary::{of_document, of_hits};
use model::screening::screen::{Hit, Score};
use prost::Message;
use proto::v1 as message;
use raft::groups::Groups;
use tokio::time::Instant;
use tonic::{Request, Response, Status, Streaming};

use crate::audit::{Answer, Released, Unreleased};
use crate::cluster::scale::Replicas;
use crate::gate::{Admission, Admitted, Gate, Need};
use crate::records::notices::Notices;
use crate::records::store::RecordStore;
use crate::records::{Records, notices};
use crate::rpcs;
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::runtime::searches::Searches;
use crate::screening::query::Rules;
use crate::services::documents::DocumentLookup;
use crate::services::monitoring::Metrics;
use crate::services::partners::consult::Consultations;
use crate::services::partners::follow::FollowedQuery;
use crate::services::primary::checks::documents::{DocumentCheck, QueryDocuments};
use crate::services::reading::RecordReader;
use crate::services::requests::shown::Fetched;
use crate::services::requests::terms::AuditTerms;
use crate::services::requests::{Call, Requests};
use crate::services::screening::batch::Answers;
use crate::services::search::bands::{more, only_possible};
use crate::services::search::input::QueryInput;
use crate::services::search::messages::results;
use crate::services::search::screen_answer::{Screened, for_partners};
use crate::services::search::window::Padding;
use crate::services::search::{GroupResults, Searcher};
use crate::services::shards::Shards;
use crate::services::verdict::PartyFindings;
use crate::services::writing::RecordWriter;
use crate::services::writing::operations::Operations;

/// Serves single queries, batches and whole entities.
#[derive(Clone)]
pub struct ScreeningService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) searches: Searches,
    pub(crate) notices: Notices,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) operations: Arc<Operations>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) consultations: Arc<Consultations>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) document_check: Arc<DocumentCheck>,
    pub(crate) known_sources: Arc<known_sources::KnownSources>,
}

rpcs! { screening_server::Screening for ScreeningService, |service, admitted, call, it| {
    explain as EXPLAIN: Call::new("explain", EventKind::Explain, Function::SubjectQuery),
        audit (it.terms())
        => service.explain(admitted, it).await;
    screen as SCREEN: Call { name: "screen", kind: EventKind::Query, need: Need::Question },
        audit (it.terms())
        => service.screen(SCREEN.kind, admitted, it).await;
}
    type BatchStream = Answers;

    async fn batch(
        &self,
        request: Request<Streaming<message::BatchRequest>>,
    ) -> Result<Response<Self::BatchStream>, Status> {
        self.screen_batch(request, batch::without_particulars).await
    }
}

impl ScreeningService {
    async fn screen(
        &self,
        kind: EventKind,
        admitted: &Admitted,
        request: message::ScreenRequest,
    ) -> Result<Released<message::ScreenResponse>, ApiError> {
        self.screen_person(kind, admitted, message::ScreenPersonRequest { question: Some(request), particulars: None })
            .await
    }

    async fn screen_person(
        &self,
        kind: EventKind,
        admitted: &Admitted,
        message::ScreenPersonRequest { question, particulars }: message::ScreenPersonRequest,
    ) -> Result<Released<message::ScreenResponse>, ApiError> {
        let (request, begun) = (question.unwrap_or_default(), Instant::now());
        let input = QueryInput::read(&request, admitted.at, &self.tables)?
            .with_particulars(&particulars.unwrap_or_default(), &self.tables)?;
        let rules = self.searcher.rules(admitted.caller.purpose.clone())?;
        let queries = Arc::new(input.for_screen(admitted.at, &rules, &admitted.visibility, &self.tables));
        // Documents are read again for a query to partners.
        let is_local = kind == SCREEN.kind && self.consultations.partner_coverage(admitted).is_none();
        let padding = if is_local { Padding::Window } else { Padding::Ticks };
        let answered = self.searcher.search_for_screen(admitted, &queries, &input, padding, begun.elapsed()).await?;
        self.answer_screen((kind, admitted), (&input, &rules), answered, Some(for_partners(request)), plain_response)
            .await
    }

    /// Adds documents and partners to what the groups found, audits the answer and releases it. If `for_partners` is
    /// None, partners count as unchecked. `wrap` builds the response, and adds any further records that it shows to the
    /// audit event.
    async fn answer_screen<T: Answer>(
        &self,
        (kind, admitted): (EventKind, &Admitted),
        (input, rules): (&QueryInput, &Rules),
        answered: GroupResults,
        for_partners: Option<message::AskPartnersRequest>,
        wrap: impl FnOnce(message::ScreenResponse, &mut EventPayload, &mut Fetched) -> Result<T, ApiError>,
    ) -> Result<Released<T>, ApiError> {
        let GroupResults { mut hits, shortened, more_possible, positions, partial, age, denied, window } = answered;
        let reported = match self.documents.reported_or_read(admitted, &input.presented.documents) {
            Err(ApiError::Group(_)) if partial => Ok((None, Vec::new())),
            reported => reported,
        };
        let is_reported = matches!(reported, Ok((Some(_), _)));
        let documents = match reported {
            Ok((Some(standing), _)) => Ok(self.document_check.for_reported(admitted, input, standing)),
            Ok((None, read)) => Box::pin(self.document_check.for_query(admitted, input, &read)).await,
            Err(error) => Err(error),
        };
        // Nothing may return before this, because the event of a failure states its duration too. Nothing after it may
        // touch a hidden record, unless the padding is `Padding::Ticks`.
        if let Some(window) = window {
            window.close(self.work, admitted).await;
        }
        self.searcher.require_current_lists(admitted)?;
        let QueryDocuments { mut standing, is_status_unknown, flag, entry, papers, mut fetched } = documents?;
        let policy_version = rules.policies.version;
        let mut as_of = self.searcher.as_of(admitted, &positions, age);
        let by_policy = input.threshold.and_then(|_| hits.pop()).map(|hits| of_hits(1, &hits));
        let mut hits = hits.pop().unwrap_or_default();
        let [shortened, more_possible] =
            [shortened, more_possible].map(|it| it.filter(|it| it.contains(&0)).map(|_| vec![0]));
        // A client that does not read `unchecked` would take an answer without hits as clear.
        if let Some(error) =
            input.presented.errors.first().filter(|_| !is_reported && hits.iter().all(Hit::is_possible))
        {
            return Err(error.clone().into());
        }
        if planted(KnownBug::ScoreByMachine) && admitted.caller.node.0 % 2 == 1 {
            hits.iter_mut().for_each(|hit| hit.score = Score::from_parts(hit.score.parts() + 1));
        }
        if planted(KnownBug::OrderByReplica) && admitted.caller.node.0 % 2 == 1 && !hits.is_empty() {
            hits.rotate_left(1);
        }
        let hits = self.requests.charge_hits(admitted, hits)?;
        let at_the_lane =
            kind == SCREEN.kind && SCREEN.need.function(&admitted.caller.purpose) == Some(Function::PrimaryQuery);
        let requested = notices::requested(admitted, &hits, at_the_lane);
        standing.take_if(|it| of_document(1, &it.state, it.holder_differs).is_empty());
        let mut flags = match &for_partners {
            Some(request) => Box::pin(self.consultations.partner_flags(admitted, request, &[], kind, None)).await,
            None => self.consultations.partners_not_asked(admitted),
        };
        flags.raised.extend(flag.map(|flag| (1, flag)));
        flags.entries.extend(entry);
        let screened = Screened {
            presented: &input.presented,
            by_policy,
            standing,
            is_status_unknown,
            flags,
            instructions: self.searcher.instructions(hits.iter().filter(|_| at_the_lane)),
            partial: partial && !planted(KnownBug::PartialLooksWhole),
            policy_version: if planted(KnownBug::PolicyVersionMissing) { 0 } else { policy_version },
        };
        if let Some(for_partners) = for_partners.filter(|_| kind == SCREEN.kind && as_of.partners.is_some()) {
            let local = PartyFindings { party: screened.findings(&hits), travellers: Vec::new() };
            let query = FollowedQuery { request: for_partners, chip_zones: Vec::new(), is_inspection: false };
            self.consultations.offer_follow(admitted, &mut as_of, query, &local, &screened.flags);
        }
        let (results, policies, reported) = (results(&hits), Some(policy_version), &screened.standing);
        let mut payload = EventPayload {
            results,
            as_of: positions,
            policies,
            denied,
            shortened,
            more_possible,
            possible: only_possible(hits.iter()),
            list_size: rules.list_size.map(|size| size.0),
            beside: Beside::of(
                reported.iter().filter_map(|standing| standing.id.parse().ok()).chain(papers).collect(),
                Vec::new(),
            ),
            inspected: reported.as_ref().map(|standing| {
                vec![Inspected { hits: hits.len(), standing: Some(standing.encode_to_vec()), crossings: Vec::new() }]
            }),
            partial: partial.then_some(true),
            ..admitted.payload()
        };
        let overridden = hits.iter().filter(|hit| hit.overridden.is_some()).count();
        payload.terms.extend(screened.terms());
        let body = screened.answer(hits, more(&payload, 0));
        let body = wrap(body, &mut payload, &mut fetched)?;
        let unreleased = Unreleased::new(body, Some(as_of), admitted.event(kind), payload);
        let released = self.requests.release_with(admitted, unreleased, &fetched).await?;
        self.metrics.overridden(overridden);
        self.notices.send(&admitted.caller.user, requested);
        Ok(released)
    }
}

/// For a call whose response is the screening alone.
fn plain_response(
    screen: message::ScreenResponse,
    _: &mut EventPayload,
    _: &mut Fetched,
) -> Result<message::ScreenResponse, ApiError> {
    Ok(screen)
}
