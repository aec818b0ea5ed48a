//! Screening: asks every records group, merges, audits, answers.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::access::function::Function;
use model::audit::beside::{Beside, Inspected};
use model::audit::denied::Denied;
use model::audit::event::{EventKind, EventPayload, Position, ResultRef};
use model::base::known_bugs::{KnownBug, planted};
use model::identity::mrz::DocumentCheck;
use model::screening::overrides::{Mark, MarkTold};
use model::screening::primary::{of_document, of_hits, shorten_both};
use model::screening::screen::{Evidence, Hit, Score, WordMet};
use prost::Message;
use proto::entities::SHORT_ENTITY_NAMES;
use proto::v1 as message;
use raft::error::GroupError;
use raft::group::Group;
use raft::routing::{Routing, Share};
use tokio::time::Instant;
use tonic::{Request, Response, Status, Streaming};
use tracing::{Instrument, debug_span};

use super::bands::{more, only_possible};
use super::explain::EXPLAIN;
use super::input::{Asks, Freshness};
use super::screen_answer::{Screened, for_partners};
use super::shown::Fetched;
use super::verdict::PartyFindings;
use super::{Api, Call, DENIED_TICK, tick_after};
use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::records::notices;
use crate::runtime::error::ApiError;
use crate::screening::question::{Question, Rules};
use crate::screening::replica::{GroupHits, Replica, ask_together};

/// A replica that has heard nothing of its group for longer gives no local answer: it may have been removed. An island
/// has its own limit.
pub const LOCAL_AGE_MAX: Duration = Duration::from_secs(5);
/// A local answer waits no longer for a group: the officer reads that it is not whole. An entity with many names gets more.
const LOCAL_ANSWER_MAX: Duration = Duration::from_secs(2);

const SCREEN: Call = Call { name: "screen", kind: EventKind::Query, need: Need::Question };

/// What all groups together answer.
pub(super) struct Answered {
    /// For each query, in answer order: hits, then possible matches.
    pub hits: Vec<Vec<Hit>>,
    /// The queries, counted from 0, that had more hits than their limit; None if there are none.
    pub shortened: Option<Vec<u16>>,
    /// The same for possible matches.
    pub more_possible: Option<Vec<u16>>,
    pub positions: Vec<Position>,
    /// Whether a group did not answer.
    pub partial: bool,
    /// The staleness of the oldest replica.
    pub age: Duration,
    /// The matches that were withheld, if they are to be audited.
    pub denied: Option<Denied>,
}

impl Api {
    pub(super) async fn screen(
        &self,
        kind: EventKind,
        admitted: &Admitted,
        request: message::ScreenRequest,
    ) -> Result<Released<message::ScreenResponse>, ApiError> {
        let asks = Asks::read(&request, admitted.at, &self.0.tables)?;
        let rules = self.rules(admitted.caller.purpose.clone())?;
        let questions = Arc::new(asks.for_screen(admitted.at, &rules, &admitted.cut, &self.0.tables));
        let answered = self.ask(admitted, &questions, asks.freshness).await?;
        self.answer_screen((kind, admitted), (&asks, &rules), answered, Some(for_partners(request))).await
    }

    /// Adds documents and partners to what the groups found, audits the answer and releases it. Without a request for
    /// partners, they count as unchecked.
    pub(super) async fn answer_screen(
        &self,
        (kind, admitted): (EventKind, &Admitted),
        (asks, rules): (&Asks, &Rules),
        answered: Answered,
        for_partners: Option<message::AskPartnersRequest>,
    ) -> Result<Released<message::ScreenResponse>, ApiError> {
        let policy_version = rules.policies.version;
        let mut as_of = self.as_of(admitted, &answered.positions, answered.age);
        let Answered { mut hits, shortened, more_possible, positions, partial, denied, .. } = answered;
        let reported = match self.first_reported(admitted, &asks.presented.documents) {
            Err(ApiError::Group(_)) if partial => None,
            reported => reported?,
        };
        let by_policy = asks.threshold.and_then(|_| hits.pop()).map(|hits| of_hits(1, &hits));
        let mut hits = hits.pop().unwrap_or_default();
        let [shortened, more_possible] =
            [shortened, more_possible].map(|it| it.filter(|it| it.contains(&0)).map(|_| vec![0]));
        // A client that does not read `unchecked` would take an answer without hits as clear.
        if let Some(error) =
            asks.presented.errors.first().filter(|_| reported.is_none() && hits.iter().all(Hit::is_possible))
        {
            return Err(error.clone().into());
        }
        if planted(KnownBug::ScoreByMachine) && admitted.caller.node.0 % 2 == 1 {
            hits.iter_mut().for_each(|hit| hit.score = Score::from_parts(hit.score.parts() + 1));
        }
        if planted(KnownBug::OrderByReplica) && admitted.caller.node.0 % 2 == 1 && !hits.is_empty() {
            hits.rotate_left(1);
        }
        let hits = self.charged_at_the_lane(admitted, hits)?;
        let at_the_lane =
            kind == SCREEN.kind && SCREEN.need.function(&admitted.caller.purpose) == Some(Function::PrimaryQuery);
        let wished = notices::wished(admitted, &hits, at_the_lane);
        let (mut standing, mut fetched, mut is_standing_unknown) = (reported, Fetched::new(), false);
        if standing.is_none() && !asks.presented.documents.is_empty() {
            (standing, fetched) = Box::pin(self.standing_for_query(admitted, asks)).await?;
            is_standing_unknown = standing.is_none();
            standing.take_if(|it| of_document(1, &it.state, it.holder_differs).is_empty());
        }
        let flags = match &for_partners {
            Some(request) => Box::pin(self.partner_flags(admitted, request, kind)).await,
            None => self.partners_not_asked(admitted),
        };
        let screened = Screened {
            presented: &asks.presented,
            by_policy,
            standing,
            is_standing_unknown,
            flags,
            instructions: self.instructions(hits.iter().filter(|_| at_the_lane)),
            partial: partial && !planted(KnownBug::PartialLooksWhole),
            policy_version: if planted(KnownBug::PolicyVersionMissing) { 0 } else { policy_version },
        };
        if let Some(for_partners) = for_partners.filter(|_| kind == SCREEN.kind && as_of.partners.is_some()) {
            let local = PartyFindings { party: screened.findings(&hits), travellers: Vec::new() };
            self.offer_follow(admitted, &mut as_of, for_partners, (&local, &screened.flags));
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
            beside: Beside::of(reported.iter().filter_map(|standing| standing.id.parse().ok()).collect(), Vec::new()),
            inspected: reported.as_ref().map(|standing| {
                vec![Inspected { hits: hits.len(), standing: Some(standing.encode_to_vec()), crossings: Vec::new() }]
            }),
            partial: partial.then_some(true),
            ..admitted.payload()
        };
        let overridden = hits.iter().filter(|hit| hit.overridden.is_some()).count();
        payload.terms.extend(screened.terms());
        let body = screened.answer(hits, more(&payload, 0));
        let unreleased = Unreleased::new(body, Some(as_of), admitted.event(kind), payload);
        let released = self.release_with(admitted, unreleased, &fetched).await?;
        self.0.metrics.overridden(overridden);
        self.0.notices.tell(&admitted.caller.user, wished);
        Ok(released)
    }

    /// Runs queries on every records group, on one snapshot per group.
    pub(super) async fn ask(
        &self,
        admitted: &Admitted,
        asked: &Arc<Vec<Question>>,
        freshness: Freshness,
    ) -> Result<Answered, ApiError> {
        // Reserve time for the audit event, so that a slow group cannot use it up.
        let left = admitted.left()?;
        let names = asked.iter().map(Question::names_of_entity).max().unwrap_or_default();
        let longest = LOCAL_ANSWER_MAX * names.div_ceil(SHORT_ENTITY_NAMES).max(1) as u32;
        let time = if freshness == Freshness::Local { (left / 2).min(longest) } else { left * 3 / 4 };
        let until = Instant::now() + time;
        let (routing, answers) = loop {
            let routing = match freshness {
                Freshness::Local => self.routing()?,
                Freshness::Linearizable => {
                    let _parked = admitted.park();
                    let barrier = self.0.groups.linearize(until.saturating_duration_since(Instant::now()));
                    barrier.instrument(debug_span!("barrier")).await?
                }
            };
            let answers = self
                .ask_groups((admitted, &routing), asked, freshness, until)
                .instrument(debug_span!("search"))
                .await?;
            // An answer follows from its positions alone, so it takes each slot from the group that they give it to.
            if !answers.iter().flatten().any(|(found, _)| found.has_gained) {
                break (routing, answers);
            }
            admitted.left()?;
            tokio::task::yield_now().await;
        };
        let answered = answers.iter().flatten().filter_map(|(found, _)| found.answered).max();
        if let Some(answered) = answered {
            tokio::time::sleep_until(tick_after(answered, Instant::now(), DENIED_TICK)).await;
        }
        let mut hits = vec![Vec::new(); asked.len()];
        let (mut positions, mut partial, mut age) = (Vec::new(), routing.whole().is_err(), Duration::ZERO);
        let mut left_out = Vec::new();
        for answer in answers {
            match answer {
                Ok((GroupHits { positions: searched, hits: found, denied, .. }, stale)) => {
                    age = age.max(stale);
                    left_out.extend(denied);
                    hits.iter_mut().zip(found).for_each(|(hits, found)| hits.extend(found));
                    positions.extend(searched);
                }
                // A linearizable answer is complete or fails. A local one reports what it lacks.
                Err(error) if freshness == Freshness::Linearizable => return Err(error),
                Err(ApiError::Group(GroupError::Unavailable { .. } | GroupError::NoReplica { .. })) => partial = true,
                Err(error) => return Err(error),
            }
        }
        positions.sort_unstable();
        let positions =
            positions.into_iter().map(|(group, applied)| Position { group: group.to_string(), applied }).collect();
        let (mut shortened, mut more_possible) = (None::<Vec<u16>>, None::<Vec<u16>>);
        for (at, (hits, query)) in (0..).zip(hits.iter_mut().zip(asked.iter())) {
            let more = shorten_both(hits, query.limit);
            for (_, queries) in [(more.0, &mut shortened), (more.1, &mut more_possible)].into_iter().filter(|it| it.0) {
                queries.get_or_insert_default().push(at);
            }
        }
        let denied = asked.iter().any(|question| question.tells_denied).then(|| Denied::of(left_out));
        Ok(Answered { hits, shortened, more_possible, positions, partial, age, denied })
    }

    /// The `as_of` of an answer with these positions and this staleness.
    pub(super) fn as_of(&self, admitted: &Admitted, positions: &[Position], age: Duration) -> message::AsOf {
        let time = admitted.at.before(age.as_millis() as u64).rfc3339_seconds();
        // Its mode is known when it is released.
        message::AsOf {
            token: self.position_token(positions),
            time,
            mode: String::new(),
            age_seconds: age.as_secs(),
            partners: self.partner_coverage(admitted),
        }
    }

    /// How old this node's copy of a group's watch set is, where a request may be answered from it.
    pub(super) fn copy_age(&self, admitted: &Admitted, group: &Group) -> Result<Duration, GroupError> {
        let age = match self.0.island.as_ref().filter(|_| admitted.on_island) {
            Some(island) => island.age_of(group),
            None => group.watch_staleness().filter(|age| *age <= LOCAL_AGE_MAX),
        };
        let reason = || "this replica is stale: it has had no recent updates from its group".into();
        age.ok_or_else(|| GroupError::Unavailable { group: group.id(), reason: reason() })
    }

    /// Searches all groups in one pass. One that lags or fails is then searched alone, so that it cannot cost the others' hits.
    async fn ask_groups(
        &self,
        (admitted, routing): (&Admitted, &Routing),
        asked: &Arc<Vec<Question>>,
        freshness: Freshness,
        until: Instant,
    ) -> Result<Vec<Result<(GroupHits, Duration), ApiError>>, ApiError> {
        let (mut answers, mut groups, mut age) = (Vec::new(), Vec::new(), Duration::ZERO);
        for share in routing.shares() {
            let own =
                if freshness == Freshness::Local { self.copy_age(admitted, share.group()) } else { Ok(Duration::ZERO) };
            match own.and_then(|own| Ok((own, self.0.replicas.get(share.id())?))) {
                Ok((own, replica)) => {
                    age = age.max(own);
                    groups.push((replica, share.clone()));
                }
                Err(error) => answers.push(Err(error.into())),
            }
        }
        let (all, questions) = (groups.clone(), asked.clone());
        let together = self.run_search(admitted, until, move || Ok(ask_together(&all, &questions, until))).await?;
        groups.retain(|(_, share)| together.positions.iter().all(|(group, _)| *group != share.id()));
        let alone =
            join_all(groups.into_iter().map(|group| self.ask_group(admitted, group, asked.clone(), until))).await;
        answers.extend(alone.into_iter().chain([Ok(together)]).map(|found| Ok((found?, age))));
        Ok(answers)
    }

    async fn ask_group(
        &self,
        admitted: &Admitted,
        (replica, share): (Replica, Share),
        asked: Arc<Vec<Question>>,
        until: Instant,
    ) -> Result<GroupHits, ApiError> {
        let left = || until.saturating_duration_since(Instant::now());
        if left().is_zero() {
            return Err(replica.too_slow());
        }
        // A replica that has just started may still replay what its index covers already.
        share.group().applied(replica.reaches(), left()).await?;
        if asked.iter().any(Question::has_name) {
            replica.catch_up(0, left() / 2).await;
        }
        self.run_search(admitted, until, move || replica.ask(&share, &asked, until)).await
    }

    async fn run_search(
        &self,
        admitted: &Admitted,
        until: Instant,
        search: impl FnOnce() -> Result<GroupHits, ApiError> + Send + 'static,
    ) -> Result<GroupHits, ApiError> {
        let left = until.saturating_duration_since(Instant::now());
        let permit = self.0.searches.enter_as(admitted.permit_priority(), left).await?;
        let found = self.0.work.run(move || {
            let _permit = permit;
            search()
        });
        found.await.unwrap_or_else(|| Err(ApiError::Internal("a search panicked".into())))
    }

    /// An opaque token for an answer's log positions. The positions themselves are in its event.
    fn position_token(&self, positions: &[Position]) -> String {
        let mut bytes = Vec::new();
        for position in positions {
            bytes.extend_from_slice(position.group.as_bytes());
            bytes.push(0);
            bytes.extend_from_slice(&position.applied.to_be_bytes());
        }
        self.0.records.keys().ring().position(&bytes).to_string()
    }
}

pub(super) fn check_message(DocumentCheck { field, value, result, note }: DocumentCheck) -> message::DocumentCheck {
    message::DocumentCheck { field: field.to_string(), value, result: result.to_string(), note }
}

/// What an event keeps of hits.
pub(super) fn results(hits: &[Hit]) -> Vec<ResultRef> {
    let result = |hit: &Hit| ResultRef {
        id: hit.id.0,
        version: hit.version,
        score: hit.score.parts(),
        overridden: hit.overridden.is_some(),
        minimal: hit.minimal,
    };
    hits.iter().map(result).collect()
}

pub(super) fn hit_message(hit: Hit) -> message::Hit {
    message::Hit {
        id: hit.id.to_string(),
        source: hit.source.unwrap_or_default(),
        source_ref: hit.source_ref.unwrap_or_default(),
        name: hit.name,
        score: hit.score.fraction(),
        action: hit.action.to_string(),
        reason: hit.reason,
        version: hit.version,
        document_state: hit.document_state.map(|state| state.to_string()).unwrap_or_default(),
        explanation: hit.evidence.into_iter().map(evidence_message).collect(),
        sentence: hit.sentence,
        overridden: hit.overridden.map(overridden_message),
        overdue: hit.overdue,
        off_primary: hit.off_primary,
    }
}

pub(super) fn overridden_message(mark: Mark) -> message::Overridden {
    let (id, expires) = (mark.id.to_string(), mark.expires.rfc3339_seconds());
    match mark.told {
        None => message::Overridden { id, expires, ..Default::default() },
        Some(MarkTold { reason, recorded_by, agency }) => {
            let (recorded_by, agency) = (recorded_by.to_string(), agency.to_string());
            message::Overridden { id, reason, recorded_by, expires, agency }
        }
    }
}

pub(super) fn evidence_message(evidence: Evidence) -> message::Evidence {
    message::Evidence {
        field: evidence.field,
        asked: evidence.asked,
        found: evidence.found,
        agreement: evidence.agreement.fraction(),
        weight: f64::from(evidence.weight) / 1_000_000.0,
        note: evidence.note,
        words: evidence.words.into_iter().map(word_message).collect(),
    }
}

fn word_message(word: WordMet) -> message::WordMet {
    let WordMet { asked, found, how, edits, bits, swapped } = word;
    message::WordMet { asked, found, how: how.to_string(), edits, bits, swapped }
}

serve! {
    screening_server::Screening {
        explain: EXPLAIN => explain,
    }

    async fn screen(
        &self,
        request: Request<message::ScreenRequest>,
    ) -> Result<Response<Released<message::ScreenResponse>>, Status> {
        self.serve(SCREEN, request, async |admitted, request| Api::screen(self, SCREEN.kind, admitted, request).await)
            .await
    }

    type BatchStream = super::batch::Answers;

    async fn batch(
        &self,
        request: Request<Streaming<message::BatchRequest>>,
    ) -> Result<Response<Self::BatchStream>, Status> {
        self.screen_batch(request).await
    }
}
