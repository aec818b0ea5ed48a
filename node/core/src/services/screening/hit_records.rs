//! Screens an entity and adds the full records of the best hits to the answer, so that the caller needs no second call
//! to read them.

use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::EventPayload;
use model::base::error::Invalid;
use model::base::ids::{RecordId, SourceList};
use model::base::limits::{PAGE_BYTES_MAX, PAGE_MAX};
use model::base::text::bounded;
use model::records::record::{RecordState, StoredRecord};
use prost::Message;
use proto::entities::{may_be, rank, shares_number};
use proto::v1 as message;

use crate::gate::Admitted;
use crate::records::marks::{self, MarksFirst};
use crate::runtime::error::ApiError;
use crate::services::reading::require_visible;
use crate::services::requests::shown::Fetched;
use crate::services::screening::ScreeningService;
use crate::services::search::window::Padding;
use crate::services::writing::handlers::Reply;

/// The most kinds of subject in a request.
const SUBJECTS_MAX: usize = 16;

/// Which records a caller wants.
struct Wanted {
    count: u32,
    subjects: Vec<String>,
    sources: Vec<String>,
}

impl ScreeningService {
    pub(super) async fn screen_with_records(
        &self,
        admitted: &Admitted,
        request: message::ScreenWithRecordsRequest,
        particulars: message::Particulars,
    ) -> Reply<message::ScreenWithRecordsResponse> {
        let message::ScreenWithRecordsRequest { entity, records: count, subjects, sources } = request;
        let viewer = self.gate.with_function(admitted, Function::RecordView);
        let viewer = viewer.ok_or_else(|| admitted.also_needs(Function::RecordView))?;
        bounded("subjects", subjects.len(), SUBJECTS_MAX)?;
        bounded("sources", sources.len(), PAGE_MAX)?;
        let mut padding = Padding::Window;
        for source in sources.iter().filter(|source| !source.is_empty()) {
            if Box::pin(self.require_source(admitted, source)).await? == Padding::Ticks {
                padding = Padding::Ticks;
            }
        }
        let wanted = Wanted { count, subjects, sources };
        let attach = |screen: message::ScreenResponse, payload: &mut EventPayload, fetched: &mut Fetched| {
            let (mut shown, mut records) = (payload.beside.take().unwrap_or_default(), Vec::new());
            for (stored, record) in self.best_records(&viewer, &screen, &wanted)? {
                shown.records.push(stored.header.id);
                fetched.insert(stored.header.id, Some(stored));
                records.push(record);
            }
            payload.beside = Beside::of(shown.records, shown.queries);
            Ok(message::ScreenWithRecordsResponse { screen: Some(screen), records, as_of: None, audit: None })
        };
        self.screen_entity(admitted, entity.unwrap_or_default(), particulars, padding, attach).await
    }

    /// The wanted records in order of id. One that has changed since the search, or that the caller may not read, is
    /// left out.
    fn best_records(
        &self,
        viewer: &Admitted,
        screen: &message::ScreenResponse,
        Wanted { count, subjects, sources }: &Wanted,
    ) -> Result<Vec<(StoredRecord, message::LookoutRecord)>, ApiError> {
        let hits = screen.hits.iter().map(|hit| (hit.overridden.is_none(), hit));
        let mut ranked = Vec::from_iter(hits.chain(screen.possible.iter().map(|hit| (false, hit))));
        ranked.retain(|(_, hit)| sources.is_empty() || sources.contains(&hit.source));
        ranked.sort_by(|one, other| rank(*one, *other));
        let (mut found, mut counted, mut bytes) = (Vec::new(), 0, 0);
        for (_, hit) in ranked {
            if counted >= *count || bytes > PAGE_BYTES_MAX {
                break;
            }
            let newest = match self.store.watched(hit.id.parse::<RecordId>()?, None) {
                // Its slot has moved since the search.
                Err(ApiError::Group(_)) => continue,
                newest => newest?.filter(|record| record.header.version == hit.version),
            };
            let Ok(stored) = require_visible(&viewer.visibility, newest) else { continue };
            if !self.gate.would_read(viewer, &stored.get().header) {
                continue;
            }
            let record = self.records.message(&stored)?;
            let fits = record.lookout.as_ref().is_some_and(|lookout| may_be(lookout, subjects));
            counted += u32::from(subjects.is_empty() || fits || shares_number(hit));
            bytes += record.encoded_len();
            found.push((stored.into_inner(), record));
        }
        found.sort_by_cached_key(|(stored, _)| stored.header.id);
        Ok(found)
    }

    /// Refuses the name of a source list that is not in the caller's catalog. Otherwise a mistyped name would look like
    /// a list without hits. The request keeps its ticks if this may have read a hidden entry.
    async fn require_source(&self, admitted: &Admitted, name: &str) -> Result<Padding, ApiError> {
        if let Ok(source) = SourceList::new(name) {
            if self.sees_known_entry(admitted, &source) {
                return Ok(Padding::Window);
            }
            if self.sees_source(admitted, &source).await? {
                return Ok(Padding::Ticks);
            }
            // It may have just been imported.
            self.shards.current(admitted).await?;
            if self.sees_known_entry(admitted, &source) || self.sees_source(admitted, &source).await? {
                return Ok(Padding::Ticks);
            }
        }
        Err(Invalid::new("sources", "has a name that is not one of the lists that you may see".into()).into())
    }

    /// Whether the caller sees the entry that this node remembers of a list.
    fn sees_known_entry(&self, admitted: &Admitted, source: &SourceList) -> bool {
        let Some(Ok(record)) = self.known_sources.entry_of(source).map(|entry| self.store.watched(entry, None)) else {
            return false;
        };
        require_visible(&admitted.visibility, record.filter(|it| is_entry_of(it, source))).is_ok()
    }

    /// Whether the caller may see a list. As in the catalog, that is so if they see its first entry in any group. A
    /// hidden list causes the same queries as a missing one, so the two cannot be told apart.
    async fn sees_source(&self, admitted: &Admitted, source: &SourceList) -> Result<bool, ApiError> {
        let (routing, query) = (self.shards.routing()?, MarksFirst { sources: vec![source.clone()] });
        for share in routing.shares() {
            if let Some(first) = marks::ask(share, &query).await?.pop().flatten()
                && require_visible(&admitted.visibility, self.store.watched(first, None)?).is_ok()
            {
                self.known_sources.remember(source, first);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn is_entry_of(StoredRecord { header, .. }: &StoredRecord, source: &SourceList) -> bool {
    header.state == RecordState::Active && header.source.as_ref().is_some_and(|it| it.list == *source)
}
