//! Inspect: checks everything presented at a lane in one call, and advises whether to refer. Like a single query it
//! costs one round to the groups and one audit event, which is also its row in the primary query history (F19.4, F28).

use std::sync::Arc;

use futures_util::future::{join_all, join3};
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload, Term};
use model::base::date::BirthDate;
use model::base::ids::Purpose;
use model::cluster::island::DEFERRED;
use model::records::travel_document::ShownDocument;
use model::screening::primary::of_document;
use model::screening::screen::Hit;
use proto::v1 as message;
use search::entity::Alternatives;
use search::presented::Presented;

use super::answer::{Answer, ISSUER_CHECK, ISSUER_UNCHECKED, LookedUp, MISSING, WITH_ENHANCED, answer_of};
use super::history::Round;
use super::lane::{Lane, Party, check_count, check_device};
use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need, PRIMARY};
use crate::records::notices;
use crate::runtime::error::ApiError;
use crate::services::bands::only_possible;
use crate::services::documents::is_reported;
use crate::services::input::{Asks, Freshness};
use crate::services::reach::LANE_WAIT;
use crate::services::screening::{Answered, results};
use crate::services::shown::Fetched;
use crate::services::{Api, Call};

/// An inspection always counts as primary, whatever purpose the caller states.
pub(super) const INSPECT: Call =
    Call { name: "inspect", kind: EventKind::Inspect, need: Need::Function(Function::PrimaryQuery) };

impl Api {
    pub(super) async fn inspect(
        &self,
        admitted: &Admitted,
        request: message::InspectRequest,
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        let lane = Lane::read(&request.lane, &request.direction, &request.mode)?;
        check_device(&request.device)?;
        check_count(request.travellers.len())?;
        let party = Party::read(&request, admitted.at, &self.0.tables)?;
        self.remember_party(admitted.request, &request);
        let rules = self.rules(Purpose::new(PRIMARY)?)?;
        let questions = party.all().map(|asks| asks.question(admitted.at, &rules, &admitted.cut, &self.0.tables));
        let questions = questions.map(|question| question.with_possible().on_primary().telling_denied()).collect();
        let (questions, reach) = (Arc::new(questions), self.reach(admitted, LANE_WAIT)?);
        let (journey, mut manifests) = ((lane.mode, request.conveyance.as_str()), Vec::new());
        for asks in &party.travellers {
            manifests.push(self.manifest_at_the_lane(admitted, &reach, &asks.presented, journey));
        }
        let mut parked = None;
        let search = async {
            let answered = self.ask(admitted, &questions, Freshness::Local).await;
            parked = reach.is_sharded().then(|| admitted.park());
            answered
        };
        let history = Box::pin(self.party_history(admitted, reach.clone(), &party));
        let (answered, (round, histories), manifests) = join3(Box::pin(search), history, join_all(manifests)).await;
        drop(parked);
        let Answered { hits, shortened, more_possible, positions, partial, age, denied } = answered?;
        let mut as_of = self.as_of(admitted, &positions, age);
        let hits = self.charged_together(admitted, hits)?;
        let wished = hits.iter().flat_map(|hits| notices::wished(admitted, hits, true)).collect();
        let results = hits.iter().flat_map(|hits| results(hits)).collect();
        let overridden = hits.iter().flatten().filter(|hit| hit.overridden.is_some()).count();
        let possible = only_possible(hits.iter().flatten());
        let (mut looked_up, mut fetched) = (Vec::new(), Fetched::new());
        for ((asks, hits), crossings) in party.all().zip(hits).zip(histories.crossings) {
            // A failure is reported as unchecked, and keeps the hits.
            let standing = self.standing_at_the_lane(admitted, &round, &asks.presented).unwrap_or_else(|error| {
                tracing::debug!(code = error.code(), "cannot read a document's status");
                None
            });
            fetched.extend(crossings.iter().flatten().map(|seen| (seen.header.id, Some(seen.stored.clone()))));
            looked_up.push(LookedUp { hits, standing, crossings, manifest: None });
        }
        for (found, (manifest, entry)) in looked_up.iter_mut().zip(manifests) {
            found.manifest = manifest;
            fetched.extend(entry.map(|record| (record.header.id, Some(record))));
        }
        let mut flags = self.party_flags(admitted, &round.reach, (&party, &looked_up)).await;
        let message::InspectRequest { travellers, plate, .. } = request;
        let for_partners = message::AskPartnersRequest { travellers, plate, ..Default::default() };
        flags.extend(Box::pin(self.partner_flags(admitted, &for_partners, INSPECT.kind)).await);
        let instructions = self.instructions(looked_up.iter().flat_map(|found| &found.hits));
        for (_, documents) in round.documents.into_values() {
            fetched.extend(documents.into_values().flatten().map(|record| (record.header.id, Some(record))));
        }
        let beside = Beside::of(looked_up.iter().flat_map(LookedUp::told).collect(), Vec::new());
        let inspected = Some(LookedUp::all_kept(&looked_up));
        let mut payload = EventPayload {
            results,
            as_of: positions,
            policies: Some(rules.policies.version),
            list_size: rules.list_size.map(|size| size.0),
            possible,
            more_possible,
            denied,
            beside,
            inspected,
            shortened,
            partial: partial.then_some(true),
            ..admitted.payload()
        };
        let mut header = admitted.event(INSPECT.kind);
        payload.terms.extend(histories.missing.into_iter().map(|value| Term { field: MISSING.into(), value }));
        if looked_up.iter().filter_map(|found| found.standing.as_ref()).any(|it| it.state == ISSUER_UNCHECKED) {
            let scope = if self.sees_enhanced_documents(admitted) { WITH_ENHANCED } else { "without-enhanced" };
            payload.terms.push(Term { field: ISSUER_CHECK.into(), value: scope.into() });
            header.code = Some(DEFERRED.into());
        }
        let Answer { body, terms, local, .. } =
            answer_of(admitted.request, (&party, looked_up), (&flags, &instructions), partial, &payload);
        payload.terms.extend(terms);
        self.offer_follow(admitted, &mut as_of, for_partners, (&local, &flags));
        let (verdict, verdicts) = flags.verdicts(&local);
        self.0.settings.advice.remember(admitted.request, &verdict, &verdicts);
        let unreleased = Unreleased::new(body, Some(as_of), header, payload);
        let released = self.release_with(admitted, unreleased, &fetched).await?;
        self.0.metrics.overridden(overridden);
        self.0.notices.tell(&admitted.caller.user, wished);
        Ok(released)
    }

    /// Each query's hits as the officer may see them. One answer shows them, so they are charged together.
    fn charged_together(&self, admitted: &Admitted, hits: Vec<Vec<Hit>>) -> Result<Vec<Vec<Hit>>, ApiError> {
        let counts: Vec<usize> = hits.iter().map(Vec::len).collect();
        let mut charged = self.charged_at_the_lane(admitted, hits.into_iter().flatten().collect())?.into_iter();
        Ok(counts.into_iter().map(|count| charged.by_ref().take(count).collect()).collect())
    }

    /// How the document of one query stands, as a lane would be told, and its records. None as for a lane,
    /// and also if the issuer's record is out of reach, because only a lane checks that later. Of several, the worst counts.
    pub(in crate::services) async fn standing_for_query(
        &self,
        admitted: &Admitted,
        asks: &Asks,
    ) -> Result<(Option<message::DocumentStanding>, Fetched), ApiError> {
        let round = self.fetch_round(self.reach(admitted, LANE_WAIT)?, asks.by_document(), Vec::new()).await;
        let each = asks.by_document().into_iter().map(|presented| {
            let standing = self.standing_at_the_lane(admitted, &round, presented).ok().flatten();
            let mut standing = standing.filter(|it| it.state != ISSUER_UNCHECKED)?;
            if standing.holder_differs && !is_reported(&standing) {
                standing.holder_differs = !self.may_hold(admitted, &round, presented, &asks.alternatives);
            }
            Some(standing)
        });
        let mildness = |standing: &Option<message::DocumentStanding>| match standing {
            Some(it) if !of_document(1, &it.state, it.holder_differs).is_empty() => 0,
            None => 1,
            Some(_) => 2,
        };
        let standing = each.min_by_key(mildness).flatten();
        let records = round.documents.into_values().flat_map(|(_, documents)| documents.into_values().flatten());
        Ok((standing, records.map(|record| (record.header.id, Some(record))).collect()))
    }

    /// Whether one of an entity's names and one of its dates fit the holder of a document. False for any other query.
    fn may_hold(&self, admitted: &Admitted, round: &Round, presented: &Presented, entity: &Alternatives) -> bool {
        let Some(shown) = presented.documents.first() else { return false };
        let Ok(known) = self.known_documents(&shown.number, Some(admitted), &round.documents) else { return false };
        let fits = |holder: Option<&String>, birth_date| {
            let shown = ShownDocument { holder: holder.cloned(), birth_date, ..shown.clone() };
            self.standing_for(admitted, &shown, &known).is_ok_and(|standing| !standing.holder_differs)
        };
        let Alternatives { names, birth_dates, .. } = entity;
        let exact = |date: &BirthDate| (!date.circa && date.to.is_none()).then_some(date.from);
        (names.len() > 1 || birth_dates.len() > 1)
            && (names.is_empty() || names.iter().any(|name| fits(Some(name), None)))
            && (birth_dates.is_empty() || birth_dates.iter().any(|date| fits(None, exact(date))))
    }

    /// None if no document was presented, or if a reader error may conceal one that is reported.
    pub(super) fn standing_at_the_lane(
        &self,
        admitted: &Admitted,
        round: &Round,
        presented: &Presented,
    ) -> Result<Option<message::DocumentStanding>, ApiError> {
        let Some((shown, others)) = presented.documents.split_first() else { return Ok(None) };
        let known = self.known_documents(&shown.number, Some(admitted), &round.documents)?;
        let known = if round.reach.may_defer { known } else { known.strict() };
        let mut standing = self.standing_for(admitted, shown, &known)?;
        if is_reported(&standing) {
            return Ok(Some(standing));
        }
        if let Some(reported) = self.first_reported(admitted, others)? {
            return Ok(Some(reported));
        }
        // A finding stands even if another group is missing.
        if known.unchecked.is_some() && of_document(0, &standing.state, standing.holder_differs).is_empty() {
            standing = message::DocumentStanding { state: ISSUER_UNCHECKED.into(), ..Default::default() };
        }
        Ok(self.first_reported(admitted, &presented.doubtful_documents)?.is_none().then_some(standing))
    }
}
