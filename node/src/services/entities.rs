//! Screens whole entities, and reads lookouts by the ids of their sources.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::record::{RecordKind, RecordState};
use model::storage::tables::IMPORTS;
use proto::entities::{is_long, reference_of};
use proto::v1 as message;

use super::handlers::Reply;
use super::input::Asks;
use super::lookouts::sighted;
use super::{Api, Call};
use crate::gate::{Admitted, Need, PRIMARY};
use crate::runtime::error::ApiError;

const SCREEN: Call = Call { name: "screen_entity", kind: EventKind::Query, need: Need::Question };
const GET: Call = Call { name: "entity_get", kind: EventKind::RecordView, need: Need::Function(Function::RecordView) };

impl Api {
    async fn screen_entity(
        &self,
        admitted: &Admitted,
        request: message::ScreenEntityRequest,
    ) -> Reply<message::ScreenResponse> {
        if admitted.caller.purpose.as_str() == PRIMARY {
            return Err(
                Invalid::new("purpose", "an entity cannot be screened at primary; use another purpose".into()).into()
            );
        }
        let rules = self.rules(admitted.caller.purpose.clone())?;
        let is_long = is_long(&request);
        let (at, own_rules, cut, tables) = (admitted.at, rules.clone(), admitted.cut.clone(), self.0.tables.clone());
        let prepare = move || {
            let asks = Asks::read_entity(&request, at, &tables)?;
            Ok::<_, Invalid>((Arc::new(asks.for_screen(at, &own_rules, &cut, &tables)), asks))
        };
        let (permit, (questions, asks)) = if is_long {
            let parked = admitted.park();
            let permit = self.0.searches.enter_long(admitted.left()? / 2).await?;
            drop(parked);
            // Its time says nothing about the node's load.
            admitted.end_load_sample();
            let prepared = self.0.work.run(prepare).await;
            (Some(permit), prepared.ok_or_else(|| ApiError::Internal("reading an entity panicked".into()))??)
        } else {
            (None, prepare()?)
        };
        let answered = self.ask(admitted, &questions, asks.freshness).await?;
        drop(permit);
        self.answer_screen((SCREEN.kind, admitted), (&asks, &rules), answered, None).await
    }

    /// The records that an id may stand for, whether they exist or not.
    async fn possible_records(&self, admitted: &Admitted, id: &str) -> Result<BTreeSet<RecordId>, ApiError> {
        let mut ids = BTreeSet::from_iter(id.parse::<RecordId>());
        for share in self.current(admitted).await?.shares() {
            let sources = share.read(|state| IMPORTS.scan(state.0).rows(LIST_LOOKED_AT_MAX + 1, |source, _| source))?;
            model::records::lookout::bounded("sources", sources.len(), LIST_LOOKED_AT_MAX)?;
            for source in sources.iter().map(|source| source.as_str()) {
                let qualified = id.strip_prefix(source).and_then(|rest| rest.strip_prefix(':'));
                ids.extend(qualified.into_iter().chain([id]).map(|id| RecordId::of_source(source, &reference_of(id))));
            }
        }
        Ok(ids)
    }

    async fn get_entity(
        &self,
        admitted: &Admitted,
        request: message::GetEntityRequest,
    ) -> Reply<message::LookoutRecord> {
        model::records::lookout::text("id", &request.id, model::base::limits::NAME_CHARS_MAX, true)?;
        let (mut found, mut names, mut miss) = (None, BTreeSet::new(), ApiError::NoRecord);
        for id in self.possible_records(admitted, &request.id).await? {
            match sighted(&admitted.cut, self.0.store.watched(id, None)?) {
                Ok(record) => {
                    names.insert(self.0.records.open(record.get())?.display_name().to_string());
                    found = found.or((record.get().header.state != RecordState::Removed).then_some(id));
                }
                Err(ApiError::NoRecord) => {}
                // The caller cannot tell it from a missing one, but the audit log can.
                Err(hidden @ ApiError::Hidden(_)) => miss = hidden,
                Err(error) => return Err(error),
            }
        }
        let id = found.ok_or(miss)?;
        // Removed entries count, or the id of a delisted party would come to mean another list's.
        if names.len() > 1 {
            return Err(Invalid::new("id", "is used by several lists; give it as LIST:REFERENCE".into()).into());
        }
        let record = self.read_record(admitted, RecordKind::Lookout, &id.to_string(), 0).await?;
        let body = self.0.records.message(&record)?;
        self.release_showing(admitted, GET, &[record], body).await
    }
}

serve! {
    entities_server::Entities {
        screen: SCREEN => screen_entity,
        get: GET => get_entity,
    }
}
