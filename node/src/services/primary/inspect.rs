//! Inspect: everything that a lane has is asked in one call, and answered by one line that says refer or not. It costs
//! what a question costs: one round to the groups, and one audit event, which is the row of the history of primary
//! queries (F19.4, F28).

use std::sync::Arc;

use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload};
use model::crossing::Wanted;
use model::error::Invalid;
use model::ids::Purpose;
use model::limits::CROSSINGS_AT_THE_LANE_MAX;
use model::screen::Hit;
use proto::v1 as message;

use super::answer::{LookedUp, answer_of};
use super::crossings::given;
use super::lane::{Lane, Traveller, check_count, check_device, check_typed, field_of, vehicle, within};
use crate::audit::{Released, Unreleased};
use crate::error::ApiError;
use crate::gate::{Admitted, Need, PRIMARY};
use crate::notices;
use crate::question::Question;
use crate::services::screening::{Answered, Asks, Freshness, results};
use crate::services::{Api, Call};

/// Whoever asks so stands at a lane, for whichever purpose he says that he asks.
pub(super) const INSPECT: Call =
    Call { name: "inspect", kind: EventKind::Inspect, need: Need::Function(Function::PrimaryQuery) };

impl Api {
    pub(super) async fn inspect(
        &self,
        admitted: &Admitted,
        request: message::InspectRequest,
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        Lane::read(&request.lane, &request.direction, &request.mode)?;
        check_device(&request.device)?;
        check_typed("conveyance", &request.conveyance)?;
        check_count(request.travellers.len())?;
        let mut travellers = Vec::new();
        for (place, traveller) in request.travellers.iter().enumerate() {
            let read = Traveller::read(traveller, admitted.at, &self.0.tables);
            travellers.push(read.map_err(|error| within(error, &field_of(place)))?);
        }
        let vehicle = vehicle(&request, admitted.at, &self.0.tables)?;
        if travellers.is_empty() && vehicle.is_none() {
            return Err(Invalid::new("travellers", "is empty, and there is no plate: who stands there?".into()).into());
        }
        let asked = travellers.iter().map(|traveller| &traveller.asks).chain(&vehicle);
        let questions = self.questions(admitted, asked)?;
        let policy_version = questions.first().map(Question::policy_version).unwrap_or_default();
        let Answered { hits, shortened, positions, partial, age, denied } =
            self.ask(admitted, &Arc::new(questions), Freshness::Local).await?;
        let as_of = self.as_of(admitted, &positions, age);
        let hits = self.charged_together(admitted, hits)?;
        let wished = hits.iter().flat_map(|hits| notices::wished(admitted, hits, true)).collect();
        let results = hits.iter().flat_map(|hits| results(hits)).collect();
        let overridden = hits.iter().flatten().filter(|hit| hit.overridden.is_some()).count();
        let each = hits.into_iter().enumerate();
        let looked_up = each.map(|(place, hits)| self.look_up(admitted, travellers.get(place), &request.plate, hits));
        let looked_up = looked_up.collect::<Result<Vec<_>, _>>()?;
        let beside = Beside::of(looked_up.iter().flat_map(LookedUp::told).collect(), Vec::new());
        let inspected = Some(looked_up.iter().map(LookedUp::kept).collect());
        let (body, findings) =
            answer_of(admitted.request, (travellers, looked_up), (partial, shortened.as_deref()), policy_version);
        let mut payload = EventPayload {
            results,
            as_of: positions,
            policies: Some(policy_version),
            denied,
            beside,
            inspected,
            shortened,
            partial: partial.then_some(true),
            ..admitted.payload()
        };
        payload.terms.extend(findings.terms(partial));
        let unreleased = Unreleased::new(body, Some(as_of), admitted.event(INSPECT.kind), payload);
        let released = self.release(admitted, unreleased).await?;
        self.0.metrics.overridden(overridden);
        self.0.notices.tell(&admitted.caller.user, wished);
        Ok(released)
    }

    /// Questions at the lane, all by the same matching policies.
    fn questions<'a>(
        &self,
        admitted: &Admitted,
        asked: impl Iterator<Item = &'a Asks>,
    ) -> Result<Vec<Question>, ApiError> {
        let (policies, purpose) = (self.policies()?, Purpose::new(PRIMARY)?);
        let question = |asks: &Asks| {
            let by = (policies.clone(), purpose.clone());
            let question =
                Question::new((asks.query.clone(), admitted.at), None, by, admitted.cut.clone(), &self.0.tables);
            question.on_primary().telling_denied()
        };
        Ok(asked.map(question).collect())
    }

    /// The hits of each question as the officer may see them. One answer shows them, so they are charged together.
    fn charged_together(&self, admitted: &Admitted, hits: Vec<Vec<Hit>>) -> Result<Vec<Vec<Hit>>, ApiError> {
        let counts: Vec<usize> = hits.iter().map(Vec::len).collect();
        let mut charged = self.charged_at_the_lane(admitted, hits.into_iter().flatten().collect())?.into_iter();
        Ok(counts.into_iter().map(|count| charged.by_ref().take(count).collect()).collect())
    }

    /// What is known beside its hits of a traveller, or else of the vehicle.
    fn look_up(
        &self,
        admitted: &Admitted,
        traveller: Option<&Traveller>,
        plate: &str,
        hits: Vec<Hit>,
    ) -> Result<LookedUp, ApiError> {
        let document = traveller.and_then(|traveller| traveller.document.as_ref());
        let standing = match document.map(|shown| self.document_standing(admitted, shown)).transpose() {
            // Whom else it is about is known all the same.
            Err(ApiError::Group(_)) => None,
            standing => standing?,
        };
        // Who shows a document is known by it, and else by his name with his date of birth.
        let wanted = match (document, traveller.map(|traveller| &traveller.asks.query)) {
            (Some(document), _) => Wanted { document: Some(document.number.clone()), ..Wanted::default() },
            (None, Some(query)) => Wanted { person: query.name.clone().zip(query.birth_date), ..Wanted::default() },
            (None, None) => Wanted { plate: given(plate).map(str::to_string), ..Wanted::default() },
        };
        Ok(LookedUp { hits, standing, crossings: self.newest_crossings(admitted, &wanted, CROSSINGS_AT_THE_LANE_MAX)? })
    }
}
