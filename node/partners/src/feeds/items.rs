//! Decides which item of a partner's feed, if any, a change or an existing record becomes.

use model::access::function::Function;
use model::access::interface::{DataType, ItemKind};
use model::audit::event::ResultRef;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{AgencyId, RecordId};
use model::base::time::UnixMillis;
use model::records::case::{Case, CaseState, StepKind};
use model::records::change_log::LoggedChange;
use model::records::labels::Labels;
use model::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use node_core::records::changes::Changes;
use node_core::runtime::error::ApiError;
use node_core::services::partners::link::Link;
use proto::items::{Operation, PHOTOGRAPH, has_photograph};
use proto::v1;

use crate::feeds::FeedService;
use crate::feeds::cursor::item_version;
use crate::feeds::fields::keep;
use crate::feeds::page::Page;
use crate::feeds::scope::Scope;
use crate::interfaces::photograph;

/// A record's state as a partner sees it. Versions that differ only in fields that are not sent have the same revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Revision {
    pub class: (DataType, ItemKind),
    pub at: UnixMillis,
    number: u64,
}

impl Revision {
    fn of(class: (DataType, ItemKind), header: &RecordHeader) -> Self {
        Self { class, at: header.updated.at, number: header.version }
    }

    /// The revision of a case that is first sent when it reaches `step`, and is sent again whenever its people are
    /// corrected.
    fn after_step(self, case: &Case, step: StepKind) -> Self {
        let entries = case.log.iter().skip_while(|entry| entry.step != step);
        let times = entries.filter(|entry| [step, StepKind::Correct].contains(&entry.step)).map(|entry| entry.stamp.at);
        // A case that was received from a partner has no such step.
        times.clone().max().map_or(self, |at| Self { at, number: times.count() as u64, ..self })
    }
}

/// The items of one page.
pub struct Items<'a> {
    service: &'a FeedService,
    link: &'a Link,
    pub scope: Scope,
    /// The feed's earlier scopes. Records that were shared under them may have to be withdrawn.
    pub former: Vec<Scope>,
    /// The lower bound on the time in item versions, so that resent items supersede earlier ones. Zero if nothing was
    /// resent.
    pub floor: UnixMillis,
    pub page: Page,
    pub items: Vec<v1::InterfaceItem>,
}

impl<'a> Items<'a> {
    pub fn new(service: &'a FeedService, link: &'a Link, size: u32) -> Result<Self, ApiError> {
        let scope = Scope::new(&link.declaration, service.rights_under(&link.admitted, &link.agreement)?);
        // Otherwise a carrier that is declared with the wrong format would receive its competitors' travellers.
        if scope.concerns(RecordKind::Manifest) && !link.agreement.terms.functions.contains(&Function::ManifestView) {
            let text = "outbound apis sends all carriers' travellers, so the agreement must name manifest-view";
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        let page = service.begin_page(&link.admitted, &link.agreement, size)?;
        Ok(Self { service, link, scope, former: Vec::new(), floor: UnixMillis(0), page, items: Vec::new() })
    }

    /// The revision of a version, if a scope shares it.
    pub async fn revision(&self, scope: &Scope, record: Option<&StoredRecord>) -> Result<Option<Revision>, ApiError> {
        let Some(record) = record.filter(|it| it.header.state == RecordState::Active) else { return Ok(None) };
        let header = &record.header;
        let Some(base) = scope.class_of(header).map(|class| Revision::of(class, header)) else { return Ok(None) };
        Ok(match base.class.1 {
            ItemKind::Lookout => header.life.presence(base.at).on_primary.then_some(base),
            ItemKind::Subject | ItemKind::TravelDocument | ItemKind::Crossing => Some(base),
            kind @ (ItemKind::Secondary | ItemKind::Moir | ItemKind::Cmir | ItemKind::I94) => {
                let case: Case = self.service.records.decrypt_as(record)?;
                match (kind, case.state) {
                    (ItemKind::Secondary, CaseState::Closed) => Some(base.after_step(&case, StepKind::SignOff)),
                    (ItemKind::Moir, CaseState::Nominated | CaseState::Sent) => {
                        Some(base.after_step(&case, StepKind::Nominate))
                    }
                    (ItemKind::Secondary | ItemKind::Moir, _) | (_, CaseState::Void) => None,
                    _ => Some(base),
                }
            }
            ItemKind::Manifest => {
                match Box::pin(self.service.manifest_service.manifest_for_partner(self.link, record)).await? {
                    Some((_, version)) if version != header.version => Some(
                        self.version(header, version).await?.map_or(base, |it| Revision::of(base.class, &it.header)),
                    ),
                    manifest => manifest.map(|_| base),
                }
            }
        })
    }

    async fn version(&self, of: &RecordHeader, version: u64) -> Result<Option<StoredRecord>, ApiError> {
        if version == 0 { Ok(None) } else { self.service.store.version(of.dataset, of.id, version).await }
    }

    /// A change is sent if the partner can see a difference, and no later change has replaced it. So data that was
    /// corrected or removed in the meantime is never sent.
    pub async fn add_change(&mut self, change: &LoggedChange, log: &mut Changes) -> Result<(), ApiError> {
        let LoggedChange { id, kind, version, at, .. } = *change;
        if kind == RecordKind::Image && self.sends_photographs() {
            return Box::pin(self.add_image_change(change, log)).await;
        }
        if !self.scopes().any(|scope| scope.concerns(kind)) {
            return Ok(());
        }
        let newest = log.newest(change).await?;
        let now = self.revision(&self.scope, newest.as_ref()).await?;
        if let Some(purged) = &change.purged {
            let class = self.scopes().find_map(|scope| scope.class_of_purged(purged));
            if let (Some(class), None) = (class, now) {
                self.delete(id, &purged.audience.owner, Revision { class, at, number: version });
            }
            return Ok(());
        }
        let Some(newest) = newest else { return Ok(()) };
        let header = &newest.header;
        if version != header.version {
            let changed = self.version(header, version).await?;
            if changed.is_none() || self.revision(&self.scope, changed.as_ref()).await? != now {
                return Ok(());
            }
        }
        let previous = self.version(header, version - 1).await?;
        match (self.revision(&self.scope, previous.as_ref()).await?, now) {
            (before, Some(now)) if before != Some(now) => self.upsert(&newest, now).await?,
            (Some(before), None) => {
                self.delete(id, &header.owner, Revision { at: at.max(before.at), number: version, ..before });
            }
            _ => {}
        }
        Ok(())
    }

    fn sends_photographs(&self) -> bool {
        self.link.declaration.fields.contains(PHOTOGRAPH)
    }

    /// Images are not part of a list, so the rights must cover the record without the grant of one (decision 161).
    fn opens_images(&self, header: &RecordHeader) -> bool {
        self.scope.rights.open(header.level, &Labels::of(header), None)
    }

    /// Sends a record again after one of its images has changed, because the record's own version stays the same.
    async fn add_image_change(&mut self, change: &LoggedChange, log: &mut Changes) -> Result<(), ApiError> {
        let Some(image) = log.newest(change).await? else { return Ok(()) };
        let Some(parent) = self.service.records.parents(&image)?.pop() else { return Ok(()) };
        let Some(record) = self.service.store.get(image.header.dataset, parent).await? else { return Ok(()) };
        if !self.opens_images(&record.header) {
            return Ok(());
        }
        match self.revision(&self.scope, Some(&record)).await? {
            // A later revision of the record is sent for its own change, with the photograph.
            Some(revision) if has_photograph(revision.class.1) && revision.at <= change.at => {
                self.upsert(&record, Revision { at: change.at.after(1), ..revision }).await
            }
            _ => Ok(()),
        }
    }

    /// Sends an existing record if the scope shares it. In a resend, a record that is not shared now is withdrawn if
    /// any of its versions was shared before.
    pub async fn add_existing(&mut self, record: &StoredRecord) -> Result<(), ApiError> {
        if let Some(revision) = self.revision(&self.scope, Some(record)).await? {
            return self.upsert(record, revision).await;
        }
        let header = &record.header;
        if self.floor == UnixMillis(0) || !self.scopes().any(|scope| scope.concerns(header.kind)) {
            return Ok(());
        }
        if let Some(shared) = self.last_shared(header).await? {
            // Do not use the header's time or version: they would reveal changes made since it was hidden.
            self.delete(header.id, &header.owner, Revision { number: shared.number + 1, ..shared });
        }
        Ok(())
    }

    async fn last_shared(&self, header: &RecordHeader) -> Result<Option<Revision>, ApiError> {
        for version in (1..=header.version).rev() {
            let Some(record) = self.version(header, version).await? else { break };
            for scope in self.scopes() {
                if scope.until.is_none_or(|until| record.header.updated.at <= until)
                    && let Some(revision) = self.revision(scope, Some(&record)).await?
                {
                    return Ok(Some(revision));
                }
            }
        }
        Ok(None)
    }

    fn scopes(&self) -> impl Iterator<Item = &Scope> {
        std::iter::once(&self.scope).chain(&self.former)
    }

    async fn upsert(&mut self, record: &StoredRecord, revision: Revision) -> Result<(), ApiError> {
        let mut data = Box::pin(self.service.item_data(self.link, record, revision)).await?;
        keep(&mut data, &self.link.declaration.paths());
        if self.sends_photographs() && has_photograph(revision.class.1) && self.opens_images(&record.header) {
            let found = Box::pin(self.service.images.photograph_of(&record.header, photograph::BYTES_MAX)).await?;
            data[PHOTOGRAPH] = photograph::encode(&found.unwrap_or_default());
        }
        let data = data.to_string();
        self.page.show(&self.service.records, record, data.len())?;
        self.push(Operation::Upsert, record.header.id, &record.header.owner, revision, data);
        Ok(())
    }

    /// A resend and an earlier change can withdraw the same record under the same item id, so both get the resend's time.
    fn delete(&mut self, id: RecordId, owner: &AgencyId, revision: Revision) {
        let revision = Revision { at: revision.at.max(self.floor), ..revision };
        self.page.withdraw(id, revision.number);
        self.push(Operation::Delete, id, owner, revision, String::new());
    }

    fn push(&mut self, operation: Operation, id: RecordId, owner: &AgencyId, revision: Revision, data: String) {
        let version = item_version(self.floor, revision.at, revision.number);
        self.items.push(v1::InterfaceItem {
            id: format!("{id}-{version}"),
            r#type: revision.class.0.to_string(),
            kind: revision.class.1.to_string(),
            operation: operation.code().into(),
            reference: id.to_string(),
            version,
            at: revision.at.rfc3339_seconds(),
            owner: owner.to_string(),
            data,
        });
    }
}

impl FeedService {
    /// The items of a dead letter as the feed would send them now. Those that no longer apply are left out: the feed
    /// sends what replaced them.
    pub(crate) async fn resend_items(
        &self,
        link: &Link,
        failed: &[v1::InterfaceItem],
    ) -> Result<(Vec<v1::InterfaceItem>, Vec<ResultRef>), ApiError> {
        self.store.catch_up(None, link.admitted.left()?).await?;
        let mut items = Items::new(self, link, 0)?;
        for item in failed {
            let Ok(id) = item.reference.parse() else { continue };
            let record = self.store.any(id, 0).await?;
            match items.revision(&items.scope, record.as_ref()).await?.zip(record) {
                Some((revision, record)) if Operation::of(item) == Operation::Upsert => {
                    items.floor = UnixMillis(item.version.saturating_sub(revision.number));
                    items.upsert(&record, revision).await?;
                }
                None if Operation::of(item) == Operation::Delete => {
                    items.items.push(v1::InterfaceItem { data: String::new(), ..item.clone() })
                }
                _ => {}
            }
        }
        Ok((items.items, items.page.results))
    }
}
