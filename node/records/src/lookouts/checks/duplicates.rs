//! Finds the lookouts that resemble one that is not saved yet.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use model::access::function::Function;
use model::audit::event::EventPayload;
use model::base::limits::HITS_MAX;
use model::records::lookout::{CountryRole, Lookout, Plate};
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::screening::query::Rules;
use node_core::services::reading::require_visible;
use node_core::services::search::GroupResults;
use node_core::services::search::input::{Freshness, QueryInput};
use node_core::services::search::messages::results;
use node_core::services::writing::handlers::Reply;
use node_core::services::writing::present;
use proto::convert::lookout_from;
use proto::v1 as message;

use super::answer::Gaps;
use super::{DUPLICATES, VALUES_MAX, check_audited};
use crate::lookouts::LookoutService;

const DUPLICATES_MAX: usize = 10;
/// A user is waiting to save a lookout, so after this time a slow group is searched in its local state.
const CATCH_UP: Duration = Duration::from_secs(2);
const PARTIAL: &str = "some lookouts: part of the cluster did not answer";
const FURTHER_VALUES: &str = "names, dates and numbers after the eighth of each kind";

/// A lookout as a query, and whether values were left out.
fn entity_of(lookout: &Lookout) -> (message::ScreenEntityRequest, bool) {
    let plate = |plate: &Plate| match &plate.jurisdiction {
        Some(jurisdiction_code) => format!("{}:{jurisdiction_code}", plate.number),
        None => plate.number.clone(),
    };
    let nationalities =
        lookout.countries.iter().filter(|it| matches!(it.role, CountryRole::Nationality | CountryRole::Citizenship));
    let mut fields: [Vec<String>; 6] = [
        lookout.names.iter().map(|it| it.full.clone()).collect(),
        lookout.birth_dates.iter().map(ToString::to_string).collect(),
        nationalities.map(|it| it.code.clone()).collect(),
        lookout.documents.iter().map(|it| it.number.clone()).collect(),
        lookout.plates.iter().map(plate).collect(),
        lookout.registrations.iter().map(|it| it.number.clone()).collect(),
    ];
    let is_truncated = fields.iter().any(|values| values.len() > VALUES_MAX);
    fields.iter_mut().for_each(|values| values.truncate(VALUES_MAX));
    let [names, birth_dates, nationalities, documents, plates, registrations] = fields;
    let entity = message::ScreenEntityRequest {
        names,
        birth_dates,
        nationalities,
        documents,
        plates,
        registrations,
        limit: HITS_MAX as u32,
        ..Default::default()
    };
    (entity, is_truncated)
}

impl LookoutService {
    pub(super) async fn find_duplicates(
        &self,
        admitted: &Admitted,
        request: message::LookoutDuplicatesRequest,
    ) -> Reply<message::LookoutDuplicatesResponse> {
        let (viewer, inquiries) = (self.also_with(admitted, Function::RecordView)?, &self.inquiries);
        check_audited(request.lookout.as_ref())?;
        let lookout = lookout_from(present("lookout", request.lookout)?).map_err(|error| error.within("lookout"))?;
        let (entity, is_truncated) = entity_of(&lookout);
        let input = QueryInput::read_entity(&entity, admitted.at, &inquiries.tables)?;
        // Without a list size, the threshold alone decides, as in a subject query. Mere resemblance may count here,
        // because a match sends no traveller to secondary inspection.
        let rules = Rules { list_size: None, ..inquiries.searcher.rules(admitted.caller.purpose.clone())? };
        let query = input.screening_query(admitted.at, &rules, &admitted.visibility, &inquiries.tables);
        let queries = Arc::new(vec![query.auditing_denied()]);
        let briefly = admitted.with_deadline(CATCH_UP.min(admitted.left()? / 2));
        let is_behind = self.shards.current(&briefly).await.is_err();
        let GroupResults { hits, shortened, partial, denied, .. } =
            Box::pin(inquiries.searcher.search(admitted, &queries, Freshness::Local)).await?;

        let mut gaps = Gaps::default();
        gaps.add_if(is_behind || partial, PARTIAL);
        gaps.add_if(is_truncated, FURTHER_VALUES);
        let mut body =
            message::LookoutDuplicatesResponse { more: shortened.is_some(), unchecked: gaps.0, ..Default::default() };
        let (mut hits, mut shown) = (hits.concat(), Vec::new());
        hits.sort_by_key(|hit| (Reverse(model::screening::primary::rank_score(hit.score, &hit.evidence)), hit.id));
        for hit in hits {
            let Ok(record) = require_visible(&viewer.visibility, self.store.watched(hit.id, None)?) else { continue };
            if self.reader.readable(&viewer, &record).is_err() {
                continue;
            }
            if shown.len() == DUPLICATES_MAX {
                body.more = true;
                break;
            }
            let record = Some(self.records.message(&record)?);
            let (score, sentence) = (hit.score.fraction(), hit.sentence.clone());
            body.duplicates.push(message::LookoutDuplicate { record, score, sentence });
            shown.push(hit);
        }
        let payload = EventPayload { results: results(&shown), denied, ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(DUPLICATES.kind), payload)).await
    }
}
