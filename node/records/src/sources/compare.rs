//! Compares an import with what its source holds. Previews and imports share this, so that they count alike.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use model::base::codec;
use model::base::error::Invalid;
use model::base::ids::{GroupId, ImportId, RecordId, SourceList, Token, check_code};
use model::base::limits::IMPORT_BATCH_MAX;
use model::cluster::feature::Feature;
use model::command::import::list_of_another;
use model::records::life::Came;
use model::records::life::weakening::{Split, split};
use model::records::lookout::Lookout;
use model::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use model::records::source::review::Weakenings;
use model::records::source::{Harm, ImportChange};
use model::records::travel_document::paper::Paper;
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::records::marks::{self, MarksFirst, MarksOf, MarksPage};
use node_core::runtime::error::ApiError;
use proto::convert::documents::travel_document_from;
use proto::convert::lookout_from;
use proto::convert::papers::paper_from;
use proto::v1 as message;

use crate::imports::{ActiveImport, Content, Entry, ImportKind};
use crate::sources::runs::SourceRuns;

/// The most removed or weakened entries that a preview lists as examples.
const EXAMPLES_MAX: usize = 20;
/// A source's entries are counted up to this number. Undercounting is safe: it only makes a change look like a larger
/// share of the source.
pub(super) const COUNT_MAX: u64 = 2_000_000;

/// The counts so far.
#[derive(Default)]
pub struct Tally {
    pub change: ImportChange,
    pub weakenings: Weakenings,
    pub reports_kept: u64,
    pub examples: Vec<(RecordId, message::PreviewExample)>,
}

impl Tally {
    /// Counts a weakening, which need not be of a kind that [`Harm`] names.
    fn add(&mut self, header: &RecordHeader, harm: Harm, fingerprint: u64) {
        self.change.add(harm);
        self.change.harmed += u64::from(harm == Harm::default());
        self.weakenings.add(fingerprint);
        let change = harm.worst().unwrap_or("weakened");
        // Enhanced documents may be read only at primary inspection, so they are never listed as examples.
        if let Some(source) = &header.source
            && header.kind != RecordKind::EnhancedDocument
            && self.examples.len() < EXAMPLES_MAX
        {
            self.examples.push((
                header.id,
                message::PreviewExample { source_ref: source.reference.clone(), change: change.into() },
            ));
        }
    }
}

/// A valid entry of a list.
pub struct Listed {
    pub id: RecordId,
    pub reference: String,
    pub body: Body,
}

/// An entry that is stored as it is listed.
pub struct Unchanged {
    pub listed: Listed,
    pub content: Token,
    /// Whether a linearizable read found it with this content, and already marked as named by this import.
    pub is_marked: bool,
}

/// What a new body, or a removal, does to a stored entry.
pub enum Effect {
    Harmless,
    /// The change weakens the entry. If it also adds something, this holds the stored lookout with only those
    /// additions.
    Weakens(Option<Box<Lookout>>),
}

/// An entry that weakens its stored record. It is written as listed only if the source's limit allows that.
pub struct Weakened {
    pub row: u64,
    pub listed: Listed,
    /// What is written if the limit does not allow it: the stored lookout with only the entry's additions.
    pub at_once: Option<Box<Lookout>>,
}

/// A batch, sorted by what an import must do.
#[derive(Default)]
pub struct Compared {
    pub changed: Vec<Listed>,
    pub weakened: Vec<Weakened>,
    pub unchanged: Vec<Unchanged>,
    pub kept: Vec<RecordId>,
    pub rejected: Vec<message::ImportRejection>,
    /// The stored records that the batch names.
    pub known: Vec<RecordId>,
}

/// The content of an imported record.
pub enum Body {
    Lookout(Box<Lookout>),
    Document(Box<Paper>),
}

/// The error for storing a paper (such as a visa) while some node runs an earlier release, which could not read it.
pub(crate) fn papers_unavailable() -> Invalid {
    Invalid::new("paper", "cannot be stored until every node has been upgraded".into())
}

/// Refuses a record of another agency.
pub(super) fn check_owner(
    admitted: &Admitted,
    source: &SourceList,
    record: Option<&StoredRecord>,
) -> Result<(), ApiError> {
    match record {
        Some(record) if record.header.owner != admitted.caller.agency => Err(list_of_another(source).into()),
        _ => Ok(()),
    }
}

impl SourceRuns {
    /// Refuses a source that holds another agency's records.
    pub(super) async fn check_source_owner(&self, admitted: &Admitted, source: &SourceList) -> Result<(), ApiError> {
        let (mut routing, query) = (self.shards.routing()?, MarksFirst { sources: vec![source.clone()] });
        // At a low feature level, import marks are read from the local replica. A replica that is still empty would
        // show no owner, so catch up first if a group's level is behind the directory's.
        let level = self.groups.get(GroupId::Directory)?.machine().level();
        let is_behind = routing.shares().any(|share| share.group().machine().level() < level);
        if is_behind {
            routing = Box::pin(self.shards.current(admitted)).await?;
        }
        routing.whole()?;
        let reads = Vec::from_iter(routing.shares().map(|share| marks::ask(share, &query)));
        let first = Vec::from_iter(try_join_all(reads).await?.into_iter().flatten().flatten());
        self.newest_records(&first).await?.iter().try_for_each(|it| check_owner(admitted, source, it.as_ref()))
    }

    async fn newest_records(&self, ids: &[RecordId]) -> Result<Vec<Option<StoredRecord>>, ApiError> {
        let wanted = Vec::from_iter(ids.iter().map(|id| (DATASET, *id, None)));
        self.store.get_many(&wanted).await
    }

    /// The stored entries of an import. Every node has the lookouts.
    async fn imported_records(
        &self,
        running: &ActiveImport,
        ids: &[RecordId],
    ) -> Result<Vec<Option<StoredRecord>>, ApiError> {
        match running.import_kind {
            ImportKind::Lookouts => ids.iter().map(|id| self.store.watched(*id, None)).collect(),
            _ => self.newest_records(ids).await,
        }
    }

    pub(super) fn body(&self, record: &StoredRecord) -> Result<Body, ApiError> {
        Ok(match record.header.kind {
            RecordKind::Lookout => Body::Lookout(Box::new(self.records.decrypt_lookout(record)?)),
            _ => Body::Document(Box::new(self.records.decrypt_as(record)?)),
        })
    }

    /// Counts what happens to a record: it gets a new body, or without one is removed.
    pub(super) fn count_change(
        &self,
        tally: &mut Tally,
        stored: Option<&StoredRecord>,
        after: Option<&Body>,
    ) -> Result<Effect, ApiError> {
        let Some(stored) = stored.filter(|stored| stored.header.state == RecordState::Active) else {
            tally.change.created += u64::from(after.is_some());
            return Ok(Effect::Harmless);
        };
        tally.change.updated += u64::from(after.is_some());
        let (harm, at_once) = match (self.body(stored)?, after) {
            (Body::Lookout(before), Some(Body::Lookout(after))) => {
                let Split { at_once, weakened, .. } = split(&before, after);
                if weakened.is_empty() {
                    return Ok(Effect::Harmless);
                }
                (Harm::to_lookout(&before, Some(after)), (at_once != *before).then(|| Box::new(at_once)))
            }
            (Body::Lookout(before), _) => (Harm::to_lookout(&before, None), None),
            (Body::Document(before), Some(Body::Document(after))) => match before.harm(Some(after)) {
                harm if harm == Harm::default() => return Ok(Effect::Harmless),
                harm => (harm, None),
            },
            (Body::Document(before), _) => (before.harm(None), None),
        };
        tally.add(&stored.header, harm, self.fingerprint(stored.header.id, after)?);
        Ok(Effect::Weakens(at_once))
    }

    /// The fingerprint of a weakening in an approval. It is keyed, so that an attacker cannot search for a collision.
    fn fingerprint(&self, id: RecordId, after: Option<&Body>) -> Result<u64, ApiError> {
        let content = after.map(|body| self.body_digest(body)).transpose()?.map_or([0; 16], |digest| digest.0);
        let digest = self.records.keys().ring().content(&[id.0, content].concat());
        Ok(u128::from_be_bytes(digest.0) as u64)
    }

    /// Checks and counts the entries of a batch.
    pub(crate) async fn compare_batch(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        (entries, kept): (Vec<Entry>, Vec<String>),
        tally: &mut Tally,
    ) -> Result<Compared, ApiError> {
        let count = entries.len() + kept.len();
        if count > IMPORT_BATCH_MAX {
            let text = format!("has {count} entries, at most {IMPORT_BATCH_MAX} are allowed");
            return Err(Invalid::new("entries", text).into());
        }
        kept.iter().try_for_each(|reference| check_code("kept", reference))?;
        // Catch up first in two cases where the state machine cannot detect a stale read: an entry that is skipped
        // because it already has the import's mark, and a document without a status, which must keep a recent report.
        if running.is_repeat || entries.iter().any(|entry| entry.content.lacks_status()) {
            self.shards.current(admitted).await?;
        }
        let id_of = |reference: &String| RecordId::of_source(running.source.as_str(), reference);
        let ids: Vec<RecordId> = entries.iter().map(|entry| id_of(&entry.reference)).collect();
        let mut compared = Compared { kept: kept.iter().map(id_of).collect(), ..Compared::default() };
        let slots: Vec<_> = ids.iter().chain(&compared.kept).map(|id| id.slot()).collect();
        self.shards.writable(admitted, &slots).await?;
        let kept = self.imported_records(running, &compared.kept).await?;
        compared.known.extend(kept.into_iter().flatten().map(|record| record.header.id));

        let (service, admitted, running, mut counts) =
            (self.clone(), admitted.clone(), running.clone(), std::mem::take(tally));
        let compare = async move {
            let mut seen = BTreeSet::new();
            let stored = service.imported_records(&running, &ids).await?;
            for ((id, entry), stored) in ids.into_iter().zip(entries).zip(stored) {
                let row = entry.row;
                let row_result = match seen.contains(&id) {
                    true => {
                        Err(Invalid::new("source_ref", "stands twice in the list; the first one counts".into()).into())
                    }
                    false => {
                        service.compare_entry(&admitted, &running, (id, entry), stored, &mut compared, &mut counts)
                    }
                };
                match row_result {
                    Ok(()) => {
                        seen.insert(id);
                    }
                    Err(ApiError::Invalid(Invalid { field, reason })) => {
                        compared.rejected.push(message::ImportRejection { row, field, reason })
                    }
                    Err(error) => return Err(error),
                }
            }
            if running.is_repeat {
                service.find_marked(&running, &mut compared.unchanged).await?;
            }
            Ok((compared, counts))
        };
        let panicked = || ApiError::Internal("comparing a batch panicked".into());
        let (compared, counts) = self.work.drive(Box::pin(compare)).await.ok_or_else(panicked)??;
        *tally = counts;
        Ok(compared)
    }

    fn compare_entry(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        (id, Entry { row, reference, content }): (RecordId, Entry),
        stored: Option<StoredRecord>,
        compared: &mut Compared,
        tally: &mut Tally,
    ) -> Result<(), ApiError> {
        check_owner(admitted, &running.source, stored.as_ref())?;
        check_code("source_ref", &reference)?;
        let listed = Listed { id, reference, body: self.listed_body(admitted, content, stored.as_ref(), tally)? };
        match &stored {
            Some(StoredRecord { header, .. }) if header.is_as_listed(self.body_digest(&listed.body)?) => {
                tally.change.unchanged += 1;
                compared.unchanged.push(Unchanged { listed, content: header.content, is_marked: false });
            }
            Some(record) if self.undoes_revocation_by_hand(record, &listed.body)? => {
                let reason =
                    "a user has revoked or denied this paper, so the row is not applied; lifting that takes two people";
                compared.rejected.push(message::ImportRejection { row, field: "status".into(), reason: reason.into() });
                compared.kept.push(id);
            }
            _ => match self.count_change(tally, stored.as_ref(), Some(&listed.body))? {
                Effect::Harmless => compared.changed.push(listed),
                Effect::Weakens(at_once) => compared.weakened.push(Weakened { row, listed, at_once }),
            },
        }
        compared.known.extend(stored.map(|_| id));
        Ok(())
    }

    /// Whether a row would make a visa or travel authorisation valid again that a user has revoked. The file may simply
    /// be older than the revocation.
    fn undoes_revocation_by_hand(&self, stored: &StoredRecord, listed: &Body) -> Result<bool, ApiError> {
        let is_by_hand = stored.header.life.came == Came::Online && stored.header.state == RecordState::Active;
        let (true, Body::Document(after)) = (is_by_hand, listed) else { return Ok(false) };
        Ok(matches!(self.body(stored)?, Body::Document(before) if before.bars() && before.harm(Some(after)).lifted))
    }

    /// Notes which of the entries this import has named already.
    async fn find_marked(&self, running: &ActiveImport, unchanged: &mut [Unchanged]) -> Result<(), ApiError> {
        let (routing, mut queries) = (self.shards.routing()?, Vec::new());
        for share in routing.shares() {
            let mut ids = Vec::from_iter(unchanged.iter().map(|it| it.listed.id));
            ids.retain(|id| share.slots().contains(id.slot()));
            if !ids.is_empty() {
                queries.push((share, MarksOf { source: running.source.clone(), ids }));
            }
        }
        let reads = Vec::from_iter(queries.iter().map(|(share, query)| marks::ask(share, query)));
        let answers = try_join_all(reads).await?;
        let found = queries.iter().flat_map(|(_, query)| &query.ids).zip(answers.into_iter().flatten());
        let marked = BTreeSet::from_iter(found.filter(|(_, mark)| *mark == Some(running.import)).map(|(id, _)| *id));
        for entry in unchanged {
            entry.is_marked = marked.contains(&entry.listed.id);
        }
        Ok(())
    }

    /// Validates an entry. A document without a status keeps the stored report.
    fn listed_body(
        &self,
        admitted: &Admitted,
        content: Content,
        stored: Option<&StoredRecord>,
        tally: &mut Tally,
    ) -> Result<Body, ApiError> {
        let (missing, lacks_status) = (|field| Invalid::new(field, "is missing".into()), content.lacks_status());
        let mut paper: Paper = match content {
            Content::Lookout(lookout) => {
                return Ok(Body::Lookout(Box::new(lookout_from(lookout.ok_or_else(|| missing("lookout"))?)?)));
            }
            Content::Document(document) => {
                travel_document_from(document.ok_or_else(|| missing("document"))?, admitted.at)?.into()
            }
            Content::Paper(paper) => {
                if !self.groups.get(GroupId::Directory)?.machine().level().has(Feature::PapersByHolder) {
                    return Err(papers_unavailable().into());
                }
                paper_from(paper.ok_or_else(|| missing("paper"))?, admitted.at)?
            }
        };
        if let Some(stored) = stored {
            paper.check_replaces(&stored.header)?;
            if lacks_status && stored.header.state == RecordState::Active {
                tally.reports_kept += u64::from(paper.document.keep_report_of(&self.records.decrypt_as(stored)?)?);
            }
        }
        Ok(Body::Document(Box::new(paper)))
    }

    /// The digest that a draft of this body would have.
    fn body_digest(&self, body: &Body) -> Result<Token, ApiError> {
        let plain = match body {
            Body::Lookout(lookout) => codec::encode(&**lookout),
            Body::Document(document) => codec::encode(&**document),
        };
        Ok(self.records.keys().ring().content(&plain.map_err(|error| ApiError::Internal(error.to_string()))?))
    }

    /// Counts the records that a sweep would remove, and returns the size of the source.
    pub(crate) async fn count_removals(
        &self,
        admitted: &Admitted,
        source: &SourceList,
        is_named: impl Fn(RecordId, ImportId) -> bool + Sync,
        tally: &mut Tally,
    ) -> Result<u64, ApiError> {
        let mut unnamed = Vec::new();
        let size =
            self.visit_marks(source, &mut |id, mark| unnamed.extend((!is_named(id, mark)).then_some(id))).await?;
        for ids in unnamed.chunks(IMPORT_BATCH_MAX) {
            for stored in self.newest_records(ids).await? {
                let swept =
                    stored.filter(|it| it.header.owner == admitted.caller.agency && it.header.life.holds.is_empty());
                self.count_change(tally, swept.as_ref(), None)?;
                tokio::task::coop::consume_budget().await;
            }
        }
        Ok(size)
    }

    /// The entries of a source, counted up to `limit`.
    pub(super) async fn source_size(&self, source: &SourceList, limit: u64) -> Result<u64, ApiError> {
        marks::count(&*self.shards.routing()?, source, limit).await
    }

    /// Visits the entries of a source, each with the import that named it last, and returns their number.
    pub(crate) async fn visit_marks(
        &self,
        source: &SourceList,
        visit: &mut (dyn FnMut(RecordId, ImportId) + Send),
    ) -> Result<u64, ApiError> {
        let (routing, mut count) = (self.shards.routing()?, 0);
        routing.whole()?;
        for share in routing.shares() {
            let mut after = None;
            loop {
                let page = marks::ask(share, &MarksPage { source: source.clone(), after }).await?;
                count += page.rows.len() as u64;
                page.rows.iter().for_each(|(id, mark)| visit(*id, *mark));
                after = page.rows.last().map(|(id, _)| *id);
                if !page.cut {
                    break;
                }
                tokio::task::yield_now().await;
            }
        }
        Ok(count)
    }
}
