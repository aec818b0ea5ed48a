//! Compares an inbound item with what is stored, and prepares its write.

use model::access::interface::ItemKind;
use model::audit::event::ChangeKind;
use model::base::error::Invalid;
use model::command::interface::receive::Incoming;
use model::records::case::{Case, CaseFile, CaseState};
use model::records::life::weakening;
use model::records::record::{Draft, RecordState, StoredRecord};
use model::records::retention::Basis;
use model::records::source::Harm;
use node_core::keys::expiry::bucket_of_crossing;
use node_core::records::Heading;
use node_core::records::store::Trace;
use node_core::runtime::error::Result;
use node_core::services::partners::link::Link;

use crate::interfaces::InterfaceService;
use crate::interfaces::item::{Body, Item};

model::coded! {
    /// The outcome of an item that changed no record.
    pub enum Unwritten {
        1 "unchanged" => Unchanged,
        2 "superseded" => Superseded,
        3 "refused" => Refused,
    }
}

/// The action to take for an item.
pub(crate) enum Plan {
    /// Nothing is written; this is the outcome.
    Skip(Unwritten),
    Write(Box<Planned>),
}

pub(crate) struct Planned {
    pub incoming: Incoming,
    pub change: Option<ChangeKind>,
    /// Whether a lookout or document protects less afterwards.
    pub harms: bool,
}

impl InterfaceService {
    pub(super) async fn plan_item(
        &self,
        link: &Link,
        item: &Item,
        stored: Option<StoredRecord>,
        trace: Trace,
    ) -> Result<Plan> {
        let (id, dataset, new) = (item.id, item.kind.dataset(), item.received);
        let last = trace.received;
        match last {
            Some(last) if last.version > new.version => return Ok(Plan::Skip(Unwritten::Superseded)),
            Some(last) if last == new => return Ok(Plan::Skip(Unwritten::Unchanged)),
            Some(last) if last.version == new.version => {
                let reason =
                    format!("{} was received with other content; a change needs a higher version", new.version);
                return Err(Invalid::new("version", reason).into());
            }
            _ => {}
        }
        let is_repeat = last.is_some_and(|last| last.content == new.content);
        let is_purged = stored.is_none() && trace.was_purged;
        match &item.body {
            // Only new information brings a purged record back, such as the theft of an old passport.
            Some(Body::Crossing(..) | Body::Case(..)) if is_purged => return Ok(Plan::Skip(Unwritten::Superseded)),
            // After a restore, the cluster may know that the record was purged but not which version the sender last
            // delivered, so it cannot tell whether this item is new.
            Some(_) if is_purged && last.is_none() => {
                return Err(Invalid::new("reference", "names a purged record; use a new reference".into()).into());
            }
            _ => {}
        }
        let active = stored.as_ref().filter(|it| it.header.state == RecordState::Active);
        let is_as_sent = active.is_some_and(|it| it.header.is_as_listed(it.header.content));
        self.records.keys().ready_for(dataset, link.admitted.left()?).await?;
        let (draft, harms) = match (&item.body, active) {
            (Some(_), _) if is_repeat && (is_as_sent || is_purged) => (None, false),
            (Some(body), _) => {
                let (draft, harms) = self.inbound_draft(link, item, body, active).await?;
                (Some(Draft { level: link.declaration.level, source: Some(item.source.clone()), ..draft }), harms)
            }
            (None, Some(active)) => self.inbound_deletion(item, active)?,
            (None, None) => (None, false),
        };
        let at = match &item.body {
            Some(Body::Crossing(_, at) | Body::Case(_, Some(at))) => Some(*at),
            _ => None,
        };
        let replaces = stored.as_ref().map_or(0, |it| it.header.version);
        let incoming = Incoming { dataset, id, received: new, replaces, draft, at };
        let change = incoming.change(stored.as_ref());
        Ok(Plan::Write(Box::new(Planned { incoming, change, harms })))
    }

    async fn inbound_draft(
        &self,
        link: &Link,
        item: &Item,
        body: &Body,
        active: Option<&StoredRecord>,
    ) -> Result<(Draft, bool)> {
        let (records, id, owner, mut harms) = (&self.records, item.id, link.declaration.partner.clone(), false);
        let draft = match body {
            Body::Lookout(lookout) => {
                if let Some(active) = active {
                    harms = !weakening::split(&records.decrypt_lookout(active)?, lookout).weakened.is_empty();
                }
                records.draft(id, lookout, owner, link.declaration.level, Vec::new(), None)?
            }
            Body::Document { document, has_status } => {
                let mut document = (**document).clone();
                if let Some(active) = active {
                    let before = records.decrypt_as(active)?;
                    if !has_status {
                        document.keep_report_of(&before).map_err(|error| error.within("data"))?;
                    }
                    harms = Harm::to_document(&before, Some(&document)) != Harm::default();
                }
                records.encrypt(Heading::new(id, &document, owner), &document)?
            }
            Body::Subject(subject) => records.encrypt(Heading::new(id, &**subject, owner), &**subject)?,
            Body::Crossing(crossing, at) => {
                Box::pin(records.keys().provide(bucket_of_crossing(Basis::of_crossing(crossing, *at)))).await?;
                records.crossing_draft_at(*at, id, crossing, owner)?
            }
            Body::Case(case, _) => {
                let file = CaseFile::new((**case).clone(), Default::default());
                Box::pin(self.case_writer.file_draft(&link.admitted, Heading::new(id, &**case, owner), &file)).await?
            }
        };
        Ok((draft, harms))
    }

    /// A deleted case also becomes void, since that is the state that its readers see.
    fn inbound_deletion(&self, item: &Item, active: &StoredRecord) -> Result<(Option<Draft>, bool)> {
        if !active.header.life.holds.is_empty() {
            return Err(Invalid::new("operation", "the record is on hold and cannot be deleted yet".into()).into());
        }
        let removed = matches!(item.kind, ItemKind::Lookout | ItemKind::TravelDocument);
        let mut draft = None;
        if active.header.kind.is_case() {
            let void = Case { state: CaseState::Void, ..self.records.decrypt_as::<Case>(active)? };
            draft = Some(self.records.encrypt(Heading::after(active.header.clone()), &void)?);
        }
        Ok((draft, removed))
    }
}
