//! Inspect: everything that a lane has is asked in one call, and answered by one line that says refer or not. It costs
//! what a question costs: one round to the groups, and one audit event, which is the row of the history of primary
//! queries (F19.4, F28).

use std::sync::Arc;

use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload};
use model::ids::Purpose;
use model::screen::Hit;
use proto::v1 as message;
use search::presented::Presented;

use super::answer::{LookedUp, answer_of};
use super::lane::{Lane, Party, check_count, check_device};
use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need, PRIMARY};
use crate::records::notices;
use crate::runtime::error::ApiError;
use crate::services::bands::only_possible;
use crate::services::documents::is_reported;
use crate::services::input::Freshness;
use crate::services::screening::{Answered, results};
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
        let lane = Lane::read(&request.lane, &request.direction, &request.mode)?;
        check_device(&request.device)?;
        check_count(request.travellers.len())?;
        let party = Party::read(&request, admitted.at, &self.0.tables)?;
        let rules = self.rules(Purpose::new(PRIMARY)?)?;
        let questions = party.all().map(|asks| asks.question(admitted.at, &rules, &admitted.cut, &self.0.tables));
        let questions = questions.map(|question| question.with_possible().on_primary().telling_denied()).collect();
        let Answered { hits, shortened, more_possible, positions, partial, age, denied } =
            self.ask(admitted, &Arc::new(questions), Freshness::Local).await?;
        let as_of = self.as_of(admitted, &positions, age);
        let hits = self.charged_together(admitted, hits)?;
        let wished = hits.iter().flat_map(|hits| notices::wished(admitted, hits, true)).collect();
        let results = hits.iter().flat_map(|hits| results(hits)).collect();
        let overridden = hits.iter().flatten().filter(|hit| hit.overridden.is_some()).count();
        let possible = only_possible(hits.iter().flatten());
        let mut looked_up = self.look_up(admitted, &party, hits).await;
        for (asks, found) in party.travellers.iter().zip(&mut looked_up) {
            found.manifest =
                self.manifest_at_the_lane(admitted, &asks.presented, (lane.mode, &request.conveyance)).await;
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
        let (body, terms) = answer_of(admitted.request, (&party, looked_up), partial, &payload);
        payload.terms.extend(terms);
        let unreleased = Unreleased::new(body, Some(as_of), admitted.event(INSPECT.kind), payload);
        let released = self.release(admitted, unreleased).await?;
        self.0.metrics.overridden(overridden);
        self.0.notices.tell(&admitted.caller.user, wished);
        Ok(released)
    }

    /// The hits of each question as the officer may see them. One answer shows them, so they are charged together.
    fn charged_together(&self, admitted: &Admitted, hits: Vec<Vec<Hit>>) -> Result<Vec<Vec<Hit>>, ApiError> {
        let counts: Vec<usize> = hits.iter().map(Vec::len).collect();
        let mut charged = self.charged_at_the_lane(admitted, hits.into_iter().flatten().collect())?.into_iter();
        Ok(counts.into_iter().map(|count| charged.by_ref().take(count).collect()).collect())
    }

    /// Adds document status and history to the hits. A failure of either is reported as unchecked, and keeps the hits.
    async fn look_up(&self, admitted: &Admitted, party: &Party, hits: Vec<Vec<Hit>>) -> Vec<LookedUp> {
        let failed = |error: &ApiError| tracing::debug!(code = error.code(), "a lookup of an inspection failed");
        let (histories, mut all) = (self.party_history(admitted, party).await, Vec::new());
        for ((asks, hits), crossings) in party.all().zip(hits).zip(histories) {
            let standing =
                self.standing_at_the_lane(admitted, &asks.presented).await.inspect_err(failed).ok().flatten();
            all.push(LookedUp { hits, standing, crossings, manifest: None });
        }
        all
    }

    /// None if no document was presented, or if a reader error may conceal one that is reported.
    pub(super) async fn standing_at_the_lane(
        &self,
        admitted: &Admitted,
        presented: &Presented,
    ) -> Result<Option<message::DocumentStanding>, ApiError> {
        let Some((shown, others)) = presented.documents.split_first() else { return Ok(None) };
        let standing = self.document_standing(admitted, shown).await?;
        if is_reported(&standing) {
            return Ok(Some(standing));
        }
        if let Some(reported) = self.first_reported(admitted, others).await? {
            return Ok(Some(reported));
        }
        Ok(self.first_reported(admitted, &presented.doubtful_documents).await?.is_none().then_some(standing))
    }
}
