//! Creates, ends and traverses links between records (F25). A link is shown only if the caller sees both ends. Hidden
//! links are dropped as they are read, before anything is counted.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use access::{Act, Object};
use model::access::admit::{Hidden, Visible};
use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId};
use model::base::limits::{LINK_DEPTH_MAX, LINKS_SHOWN_MAX, PAGE_DEFAULT};
use model::command::Command;
use model::command::create_link::CreateLink;
use model::command::end_link::EndLink;
use model::records::link::{Link, Step, Walker, may_be_linked};
use model::records::lookout::SubjectKind;
use model::records::record::{AccessLevel, RecordKind, RecordState, StoredRecord};
use node_core::audit::{Released, Unreleased};
use node_core::gate::{Admitted, Gate};
use node_core::records::store::RecordStore;
use node_core::records::{DATASET, Heading, Records};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::{RecordReader, also_showing, audit_reference, require_visible_as};
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests, request_id};
use node_core::services::shards::Shards;
use node_core::services::writing::{RecordWriter, change_answer};
use proto::convert::links::{link_from, link_to};
use proto::v1 as message;

/// The records and links that a traversal has decrypted.
#[derive(Default)]
struct Decrypted {
    records: BTreeMap<RecordId, Visible<StoredRecord>>,
    links: BTreeMap<RecordId, (Visible<StoredRecord>, Link)>,
}

/// A record that may be linked, if there is one and the caller sees it.
fn linkable(admitted: &Admitted, record: Option<StoredRecord>) -> Result<Visible<StoredRecord>, ApiError> {
    let record = record.filter(|record| may_be_linked(record.header.kind)).ok_or(ApiError::NoRecord)?;
    admitted.visibility.admit(Hidden::new(record)).map_err(ApiError::Hidden)
}

/// A requested value, checked against its limit.
fn bounded<T: Copy + Default + PartialOrd + std::fmt::Display>(
    field: &str,
    requested: T,
    default: T,
    max: T,
) -> Result<T, Invalid> {
    match requested {
        none if none == T::default() => Ok(default),
        requested if requested <= max => Ok(requested),
        requested => Err(Invalid::new(field, format!("is {requested}, at most {max} are allowed"))),
    }
}

/// Serves the links between records.
#[derive(Clone)]
pub struct LinkService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
}

rpcs! { links_server::Links for LinkService, |service, admitted, call, it| {
    // Both ends are audited under `record`, so that auditors find the event by either.
    create as CREATE: Call::new("link_create", EventKind::LinkCreate, Function::RecordCreate),
        audit ["record" = it.from.clone(), "record" = it.to.clone(), "kind" = it.kind.clone()]
        => service.create_link(admitted, it).await;
    end as END: Call::new("link_end", EventKind::LinkEnd, Function::RecordRemove),
        audit ["id" = it.id.clone()]
        => service.end_link(admitted, it).await;
    show as SHOW: Call::new("link_show", EventKind::LinkShow, Function::RecordView),
        audit ["id" = it.id.clone(), "depth" = number(it.depth), "limit" = number(it.limit)]
        => service.show_links(admitted, it).await;
} }

impl LinkService {
    async fn create_link(
        &self,
        admitted: &Admitted,
        request: message::CreateLinkRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let link = link_from(&request, admitted.at)?;
        let from = linkable(admitted, self.shards.fresh(admitted, link.from).await?.any(link.from, 0).await?)?;
        linkable(admitted, self.shards.fresh(admitted, link.to).await?.any(link.to, 0).await?)?;
        self.write_link(admitted, id, from.get().header.subject, &link).await
    }

    /// Stores a link between two records that the caller sees.
    pub(crate) async fn write_link(
        &self,
        admitted: &Admitted,
        id: RequestId,
        subject: SubjectKind,
        link: &Link,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (owner, level) = (admitted.caller.agency.clone(), AccessLevel::One);
        self.writer.may_make(admitted, DATASET, level, &[])?;
        self.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let record = RecordId::of_request(id);
        let heading = Heading {
            id: record,
            kind: RecordKind::Link,
            subject,
            dataset: DATASET,
            owner,
            level,
            labels: Vec::new(),
            source: None,
            expires: None,
        };
        let draft = self.records.draft_of(heading, link, &[])?;
        let event = self.writer.change_event(admitted, CREATE.kind, id)?;
        let command = Command::CreateLink(CreateLink { draft, ends: link.ends(), event });
        change_answer(self.writer.propose_about(record, admitted, id, command).await?, Vec::new())
    }

    async fn end_link(
        &self,
        admitted: &Admitted,
        request: message::EndLinkRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (request_id, id) = (request_id(&request.request_id)?, request.id.parse::<RecordId>()?);
        let record = self.shards.fresh(admitted, id).await?.get(DATASET, id).await?;
        let record = require_visible_as(&admitted.visibility, RecordKind::Link, record)?;
        for end in self.records.decrypt_as::<Link>(record.get())?.ends() {
            linkable(admitted, self.shards.fresh(admitted, end).await?.any(end, 0).await?)?;
        }
        self.gate.may(admitted, Act::Remove, Object::of(&record.get().header))?;
        let event = self.writer.change_event(admitted, END.kind, request_id)?;
        let command = Command::EndLink(EndLink { dataset: DATASET, id, event });
        change_answer(self.writer.propose_about(id, admitted, request_id, command).await?, Vec::new())
    }

    async fn show_links(
        &self,
        admitted: &Admitted,
        request: message::ShowLinksRequest,
    ) -> Result<Released<message::LinksResponse>, ApiError> {
        let id = request.id.parse::<RecordId>()?;
        let depth = bounded("depth", request.depth, 1, LINK_DEPTH_MAX)?;
        let limit = bounded("limit", request.limit as usize, PAGE_DEFAULT, LINKS_SHOWN_MAX)?;
        // Catch up with all records groups, because a link may lead into any of them.
        self.shards.current(admitted).await?;
        let start = linkable(admitted, self.store.any(id, 0).await?)?;
        self.reader.readable(admitted, &start)?;
        let mut decrypted = Decrypted { records: BTreeMap::from([(id, start)]), ..Decrypted::default() };
        let mut walker = Walker::new(id, depth, limit);
        while let Some((record, after)) = walker.wanted() {
            walker.take(self.next_link(admitted, record, after, &mut decrypted).await?);
        }
        let graph = walker.graph;
        let Decrypted { records, links } = &decrypted;
        let (mut nodes, mut results) = (Vec::new(), Vec::new());
        for (id, distance) in &graph.records {
            let Some(record) = records.get(id).map(Visible::get) else { continue };
            let header = &record.header;
            results.push(audit_reference(*id, header.version));
            nodes.push(message::LinkedRecord {
                id: id.to_string(),
                kind: header.kind.to_string(),
                version: header.version,
                state: header.state.to_string(),
                name: self.records.display_name(record)?,
                distance: *distance,
            });
        }
        let edges = graph.links.iter().filter_map(|link| links.get(link));
        let edges = edges.map(|(record, link)| link_to(&record.get().header, link)).collect();
        let body = message::LinksResponse { nodes, edges, more: graph.more, audit: None };
        let payload = EventPayload { results, ..also_showing(admitted, &graph.links).payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(SHOW.kind), payload)).await
    }

    /// A record's next active link, if the caller sees both it and the record at its other end.
    async fn next_link(
        &self,
        admitted: &Admitted,
        record: RecordId,
        mut after: Option<RecordId>,
        decrypted: &mut Decrypted,
    ) -> Result<Option<Step>, ApiError> {
        while let Some(link) = self.store.next_link(record, after).await? {
            admitted.left()?;
            after = Some(link);
            if let Some(to) = self.decrypt_link(admitted, record, link, decrypted).await? {
                return Ok(Some(Step { link, to }));
            }
        }
        Ok(None)
    }

    /// Decrypts a link and returns the record at its other end. None if either is hidden.
    async fn decrypt_link(
        &self,
        admitted: &Admitted,
        record: RecordId,
        link: RecordId,
        decrypted: &mut Decrypted,
    ) -> Result<Option<RecordId>, ApiError> {
        if let Some((_, known)) = decrypted.links.get(&link) {
            return Ok(known.other(record));
        }
        let in_force = |stored: &StoredRecord| stored.header.state == RecordState::Active;
        let stored = self.store.any(link, 0).await?.filter(in_force);
        let Ok(stored) = require_visible_as(&admitted.visibility, RecordKind::Link, stored) else { return Ok(None) };
        let content = self.records.decrypt_as::<Link>(stored.get())?;
        // Do not follow a separation (a link that says that two records are about different people): it would connect
        // one person with the other's associates.
        let Some(to) = content.other(record).filter(|_| content.separation().is_none()) else { return Ok(None) };
        if let Entry::Vacant(vacant) = decrypted.records.entry(to) {
            let Ok(other) = linkable(admitted, self.store.any(to, 0).await?) else { return Ok(None) };
            vacant.insert(other);
        }
        decrypted.links.insert(link, (stored, content));
        Ok(Some(to))
    }
}
