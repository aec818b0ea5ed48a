//! Screens whole entities, and reads lookouts by the ids of their sources.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::record::{RecordKind, RecordState};
use model::storage::tables::IMPORTS;
use proto::entities::{is_long, reference_of};
use proto::v1 as message;
use tokio::time::Instant;

use crate::audit::Answer;
use crate::gate::{Admitted, Need, PRIMARY};
use crate::rpcs;
use crate::runtime::error::ApiError;
use crate::services::reading::require_visible;
use crate::services::requests::Call;
use crate::services::requests::shown::Fetched;
use crate::services::requests::terms::AuditTerms;
use crate::services::screening::{ScreeningService, plain_response};
use crate::services::search::input::QueryInput;
use crate::services::search::window::Padding;
use crate::services::writing::handlers::Reply;

rpcs! { entities_server::Entities for ScreeningService, |service, admitted, call, it| {
    screen as SCREEN: Call { name: "screen_entity", kind: EventKind::Query, need: Need::Question },
        audit (it.terms())
        => service.screen_entity(admitted, it, Default::default(), Padding::Window, plain_response).await;
    screen_with_records: Call { name: "screen_with_records", ..SCREEN },
        audit (it.terms())
        => service.screen_with_records(admitted, it, Default::default()).await;
    get as GET: Call::new("entity_get", EventKind::RecordView, Function::RecordView),
        audit ["id" = it.id.clone()]
        => service.get_entity(admitted, it).await;
} }

impl ScreeningService {
    /// `wrap` is as for [`Self::answer_screen`].
    pub(super) async fn screen_entity<T: Answer>(
        &self,
        admitted: &Admitted,
        request: message::ScreenEntityRequest,
        particulars: message::Particulars,
        padding: Padding,
        wrap: impl FnOnce(message::ScreenResponse, &mut EventPayload, &mut Fetched) -> Result<T, ApiError>,
    ) -> Reply<T> {
        if admitted.caller.purpose.as_str() == PRIMARY {
            return Err(
                Invalid::new("purpose", "an entity cannot be screened at primary; use another purpose".into()).into()
            );
        }
        let rules = self.searcher.rules(admitted.caller.purpose.clone())?;
        let (is_long, begun) = (is_long(&request), Instant::now());
        let (at, own_rules, visibility, tables) =
            (admitted.at, rules.clone(), admitted.visibility.clone(), self.tables.clone());
        let prepare = move || {
            let input = QueryInput::read_entity(&request, at, &tables)?.with_particulars(&particulars, &tables)?;
            Ok::<_, Invalid>((Arc::new(input.for_screen(at, &own_rules, &visibility, &tables)), input))
        };
        let (permit, (queries, input)) = if is_long {
            let parked = admitted.park();
            let permit = self.searches.enter_long(admitted.left()? / 2).await?;
            drop(parked);
            // The duration of a long query does not indicate the node's load.
            admitted.end_load_sample();
            let prepared = self.work.run(prepare).await;
            (Some(permit), prepared.ok_or_else(|| ApiError::Internal("reading an entity panicked".into()))??)
        } else {
            (None, prepare()?)
        };
        let answered = self.searcher.search_for_screen(admitted, &queries, &input, padding, begun.elapsed()).await?;
        drop(permit);
        self.answer_screen((SCREEN.kind, admitted), (&input, &rules), answered, None, wrap).await
    }

    /// The records that an id may stand for, whether they exist or not.
    async fn possible_records(&self, admitted: &Admitted, id: &str) -> Result<BTreeSet<RecordId>, ApiError> {
        let mut ids = BTreeSet::from_iter(id.parse::<RecordId>());
        for share in self.shards.current(admitted).await?.shares() {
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
            match require_visible(&admitted.visibility, self.store.watched(id, None)?) {
                Ok(record) => {
                    names.insert(self.records.decrypt_lookout(record.get())?.display_name().to_string());
                    found = found.or((record.get().header.state != RecordState::Removed).then_some(id));
                }
                Err(ApiError::NoRecord) => {}
                // The caller cannot tell a hidden record from a missing one, but the audit log can.
                Err(hidden @ ApiError::Hidden(_)) => miss = hidden,
                Err(error) => return Err(error),
            }
        }
        let id = found.ok_or(miss)?;
        // Removed entries also make an id ambiguous. Otherwise the id of a delisted party could later resolve to
        // another list's entry.
        if names.len() > 1 {
            return Err(Invalid::new("id", "is used by several lists; give it as LIST:REFERENCE".into()).into());
        }
        let record = self.reader.read_record(admitted, RecordKind::Lookout, &id.to_string(), 0).await?;
        let body = self.records.message(&record)?;
        self.reader.release_showing(admitted, GET, &[record], body).await
    }
}
