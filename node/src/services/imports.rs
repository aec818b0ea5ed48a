//! Imports: begin in every records group, batches split by slot, a sweep at the end. Lists of lookouts and feeds of
//! travel documents come in alike, and differ in what is made of an entry.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::{Stream, StreamExt};
use model::access::function::Function;
use model::access::interface::interface_of;
use model::audit::event::{EventKind, Term, Verdict};
use model::command::import::{ImportBatch, ImportSweep, Seen};
use model::command::source::ImportStep;
use model::command::{Command, Imported, Outcome};
use model::error::{Invalid, RefusalCode};
use model::ids::{GroupId, ImportId, RecordId, SourceList};
use model::limits::DEADLINE_MAX_MS;
use model::record::{AccessLevel, Dataset, Draft};
use model::slots::SlotSet;
use model::storage::tables::INTERFACES;
use model::travel_document::{feed_of, source_of};
use proto::v1 as message;
use proto::v1::{feed_request, import_request};
use tokio::time::Instant;
use tonic::{Request, Response, Status, Streaming};

use super::asked::Asked;
use super::sources::{Compared, RunTally, Tally};
use super::v1::imports_server::Imports;
use super::{Api, Call, until_idle};
use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::records::DATASET;
use crate::runtime::error::ApiError;

const IMPORT: Call = Call { name: "import", kind: EventKind::Import, need: Need::Function(Function::ListImport) };
/// The level of what a list names.
pub(super) const LEVEL: AccessLevel = AccessLevel::One;
/// Batches of a stream that are under way at a time.
const PIPELINE: usize = 4;
/// Attempts at a batch whose entries change under it.
const ATTEMPTS: usize = 3;
/// Sealed bytes of the drafts of one command.
const DRAFT_BYTES_MAX: usize = 384 * 1024;

/// A batch waits while a search index is so many log entries behind: what is not indexed makes every question slower.
const INDEX_BEHIND_MAX: u64 = 256;
/// How long it waits at most; an index that does not get on must not stop the lists.
const INDEX_WAIT_MAX: Duration = Duration::from_secs(5);
const INDEX_LOOK: Duration = Duration::from_millis(20);

/// The answers to the steps of a stream.
pub(super) type Progress = Pin<Box<dyn Stream<Item = Result<Released<message::ImportProgress>, Status>> + Send>>;

/// A step of a stream, whatever it brings in.
pub(super) enum Step {
    Begin(Begin),
    Batch {
        entries: Vec<Entry>,
        kept: Vec<String>,
    },
    /// A batch of a load.
    Load(Vec<message::LoadEntry>),
    Finish,
}

/// What a stream is about, as it says itself.
pub(super) struct Begin {
    pub source: String,
    pub import_id: String,
    pub brings: Brings,
}

/// What a stream brings in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Brings {
    Lookouts,
    /// Documents: all of a feed, or what changed of it alone.
    Documents {
        partial: bool,
    },
    /// Subject records and crossings, which are only added (`loads.rs`).
    Records,
}

/// An entry of a batch.
pub(super) struct Entry {
    pub row: u64,
    pub reference: String,
    pub content: Content,
}

/// What an entry holds.
pub(super) enum Content {
    Lookout(Option<message::Lookout>),
    Document(Option<message::TravelDocument>),
}

/// The import that a stream is about.
#[derive(Clone)]
pub(super) struct Running {
    pub call: Call,
    pub source: SourceList,
    pub import: ImportId,
    pub brings: Brings,
    pub tally: RunTally,
}

impl Content {
    /// Whether it is a document whose status is not stated.
    pub fn lacks_status(&self) -> bool {
        matches!(self, Self::Document(Some(document)) if document.status.trim().is_empty())
    }
}

impl From<message::ImportEntry> for Entry {
    fn from(entry: message::ImportEntry) -> Self {
        Self { row: entry.row, reference: entry.source_ref, content: Content::Lookout(entry.lookout) }
    }
}

impl From<message::DocumentEntry> for Entry {
    fn from(entry: message::DocumentEntry) -> Self {
        Self { row: entry.row, reference: entry.source_ref, content: Content::Document(entry.document) }
    }
}

impl From<import_request::Step> for Step {
    fn from(step: import_request::Step) -> Self {
        match step {
            import_request::Step::Begin(message::ImportBegin { source, import_id }) => {
                Self::Begin(Begin { source, import_id, brings: Brings::Lookouts })
            }
            import_request::Step::Batch(message::ImportBatch { entries, kept }) => {
                Self::Batch { entries: entries.into_iter().map(Entry::from).collect(), kept }
            }
            import_request::Step::Finish(_) => Self::Finish,
        }
    }
}

impl From<feed_request::Step> for Step {
    fn from(step: feed_request::Step) -> Self {
        match step {
            feed_request::Step::Begin(message::FeedBegin { source, import_id, partial }) => {
                Self::Begin(Begin { source, import_id, brings: Brings::Documents { partial } })
            }
            feed_request::Step::Batch(message::FeedBatch { entries, kept }) => {
                Self::Batch { entries: entries.into_iter().map(Entry::from).collect(), kept }
            }
            feed_request::Step::Finish(_) => Self::Finish,
        }
    }
}

impl Begin {
    /// The import that it begins, of this call.
    pub fn running(&self, call: Call) -> Result<Running, Invalid> {
        let import = self.import_id.parse::<ImportId>()?;
        let source = match self.brings {
            Brings::Lookouts | Brings::Records => SourceList::new(&self.source)?,
            Brings::Documents { .. } => source_of(&self.source)?,
        };
        if self.brings == Brings::Lookouts && feed_of(&source).is_some() {
            let reason = "is the name of a feed of travel documents; give the list another one".into();
            return Err(Invalid::new("source", reason));
        }
        Ok(Running { call, source, import, brings: self.brings, tally: RunTally::default() })
    }
}

impl Api {
    /// One step, and its event: also of a step that changed nothing, since what is unchanged tells what is there.
    async fn step(
        &self,
        call: Call,
        admitted: &Admitted,
        running: &Option<Running>,
        step: Option<Step>,
    ) -> Result<Released<message::ImportProgress>, ApiError> {
        let begun = || -> Result<&Running, ApiError> {
            let missing = || Invalid::new("step", "the first message of an import must be begin".into());
            Ok(running.as_ref().ok_or_else(missing)?)
        };
        let progress = match step {
            None => return Err(Invalid::new("step", "is missing".into()).into()),
            Some(Step::Begin(begin)) => {
                let running = begin.running(call)?;
                if let Some(name) = interface_of(&running.source)
                    && self.directory(admitted, |state| INTERFACES.get(state.0, &name.to_string())).await?.is_some()
                {
                    return Err(Invalid::new("source", format!("is reserved for the interface {name}")).into());
                }
                self.begin(admitted, &running).await
            }
            Some(Step::Batch { entries, kept }) => self.batch(admitted, begun()?, (entries, kept)).await,
            Some(Step::Load(entries)) => self.load(admitted, &begun()?.source, entries).await,
            Some(Step::Finish) => self.finish(admitted, begun()?).await,
        }?;
        let mut header = admitted.event(call.kind);
        let changed = progress.created + progress.updated + progress.removed > 0;
        header.verdict = if changed { Verdict::Changed } else { Verdict::Unchanged }.number();
        let mut payload = admitted.payload();
        payload.terms.extend(counts(&progress));
        self.release(admitted, Unreleased::new(progress, None, header, payload)).await
    }

    async fn begin(&self, admitted: &Admitted, running: &Running) -> Result<message::ImportProgress, ApiError> {
        self.may_enter(admitted, LEVEL)?;
        if running.brings != Brings::Records {
            self.begin_run(admitted, running, None).await?;
        }
        Ok(message::ImportProgress::default())
    }

    async fn batch(
        &self,
        admitted: &Admitted,
        running: &Running,
        batch: (Vec<Entry>, Vec<String>),
    ) -> Result<message::ImportProgress, ApiError> {
        self.let_the_index_catch_up().await;
        let mut tally = Tally::default();
        let Compared { drafts, kept, rejected, .. } =
            self.compare_batch(admitted, &running.source, batch, &mut tally).await?;
        self.count_batch(admitted, running, &tally.change).await?;
        let mut progress = message::ImportProgress { rejected, ..message::ImportProgress::default() };
        let slots: Vec<_> = drafts.iter().map(|draft| &draft.id).chain(&kept).map(|id| id.slot()).collect();
        let (routing, mut shares) = (self.writable(admitted, &slots).await?, BTreeMap::<GroupId, Share>::new());
        for draft in drafts {
            shares.entry(routing.holder(draft.id.slot())?.id()).or_default().drafts.push(draft);
        }
        for id in kept {
            shares.entry(routing.holder(id.slot())?.id()).or_default().kept.push((DATASET, id));
        }
        let sent = shares.into_iter().map(|(group, share)| self.batch_of(admitted, running, group, share));
        for imported in join_all(sent).await {
            add(&mut progress, &imported?);
        }
        Ok(progress)
    }

    pub(super) async fn let_the_index_catch_up(&self) {
        let begun = Instant::now();
        let behind = || self.0.replicas.all().iter().any(|replica| replica.behind() > INDEX_BEHIND_MAX);
        while behind() && begun.elapsed() < INDEX_WAIT_MAX {
            tokio::time::sleep(INDEX_LOOK).await;
        }
    }

    /// One group's share of a batch: what is unchanged goes as a mark, the rest in commands of bounded size.
    async fn batch_of(
        &self,
        admitted: &Admitted,
        running: &Running,
        group: GroupId,
        Share { drafts, mut kept }: Share,
    ) -> Result<Imported, ApiError> {
        let mut total = Imported::default();
        let mut rest = drafts.as_slice();
        while !rest.is_empty() || !kept.is_empty() {
            let (share, others) = rest.split_at(fitting(rest.iter()));
            rest = others;
            let imported = self.share_of(admitted, running, group, share, std::mem::take(&mut kept)).await?;
            total.created += imported.created;
            total.updated += imported.updated;
            total.unchanged += imported.unchanged;
        }
        Ok(total)
    }

    async fn share_of(
        &self,
        admitted: &Admitted,
        running: &Running,
        group: GroupId,
        share: &[Draft],
        kept: Vec<(Dataset, RecordId)>,
    ) -> Result<Imported, ApiError> {
        for attempt in 0..ATTEMPTS {
            let (mut fresh, mut seen) = (Vec::new(), Vec::new());
            for draft in share {
                // A record that cannot be read now, because its slot is moving, is sent whole.
                let known = self.0.store.get(DATASET, draft.id).await.unwrap_or_default();
                let same = known.is_some_and(|record| record.header.is_as_listed(draft.content));
                // After a clash everything goes whole: the log decides what is unchanged.
                if same && attempt == 0 {
                    seen.push(Seen { dataset: DATASET, id: draft.id, content: draft.content });
                } else {
                    fresh.push(draft.clone());
                }
            }
            let command = ImportBatch {
                source: running.source.clone(),
                import: running.import,
                drafts: fresh,
                seen,
                kept: kept.clone(),
                event: self.import_event(admitted, running)?,
            };
            let request = self.0.gate.request_id();
            match self.propose(group, admitted, request, Command::ImportBatch(command)).await? {
                Outcome::Imported(imported) => return Ok(imported),
                Outcome::Refused(refusal) if refusal.code == RefusalCode::StaleVersion => {}
                other => return Err(unexpected(other)),
            }
        }
        Err(ApiError::Internal("the entries of a batch keep changing under it".into()))
    }

    async fn finish(&self, admitted: &Admitted, running: &Running) -> Result<message::ImportProgress, ApiError> {
        let progress = match running.brings {
            Brings::Records => return Ok(message::ImportProgress::default()),
            Brings::Documents { partial: true } => message::ImportProgress::default(),
            Brings::Documents { partial: false } | Brings::Lookouts => self.remove_unnamed(admitted, running).await?,
        };
        let change = *running.tally.lock().await;
        self.track(admitted, running, ImportStep::Progress { change, ended: true }).await?;
        Ok(progress)
    }

    async fn remove_unnamed(
        &self,
        admitted: &Admitted,
        running: &Running,
    ) -> Result<message::ImportProgress, ApiError> {
        let mut progress = message::ImportProgress::default();
        if self.named(admitted, running).await? == 0 {
            let text = "the list names none: nothing is removed; an empty list is taken for a broken one";
            return Err(Invalid::new("entries", text.into()).into());
        }
        self.count_sweep(admitted, running).await?;
        // A sweep passes over what is on its way to another group: a slot is swept once it has stood still through one.
        let (mut left, renewed) = (SlotSet::all(), || admitted.renewed(Duration::from_millis(DEADLINE_MAX_MS)));
        while let Some(first) = left.iter().next() {
            let before = self.writable(&renewed(), &[first]).await?;
            for group in left.iter().filter_map(|slot| before.taker(slot)).collect::<BTreeSet<_>>() {
                self.sweep(admitted, running, group, &mut progress).await?;
            }
            let after = self.current(&renewed()).await?;
            let stood = |slot, group| before.holdings().of(group, slot) == after.holdings().of(group, slot);
            left = left.iter().filter(|slot| !before.taker(*slot).is_some_and(|group| stood(*slot, group))).collect();
        }
        Ok(progress)
    }

    /// Removes what the import did not name of the records of one group.
    async fn sweep(
        &self,
        admitted: &Admitted,
        running: &Running,
        group: GroupId,
        progress: &mut message::ImportProgress,
    ) -> Result<(), ApiError> {
        let mut after = None;
        loop {
            let admitted = admitted.renewed(Duration::from_millis(DEADLINE_MAX_MS));
            let command = ImportSweep {
                source: running.source.clone(),
                import: running.import,
                dataset: DATASET,
                after,
                event: self.import_event(&admitted, running)?,
            };
            let request = self.0.gate.request_id();
            match self.propose(group, &admitted, request, Command::ImportSweep(command)).await? {
                Outcome::Imported(imported) => {
                    add(progress, &imported);
                    after = imported.next;
                }
                other => return Err(unexpected(other)),
            }
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// How many entries the import has named in all groups.
    async fn named(&self, admitted: &Admitted, running: &Running) -> Result<u64, ApiError> {
        let mut named = 0;
        for share in self.current(admitted).await?.shares() {
            let state = share.read(|state| state.import(&running.source))?;
            named += state.filter(|state| state.import == running.import).map_or(0, |state| state.named);
        }
        Ok(named)
    }

    pub(super) fn import_event(
        &self,
        admitted: &Admitted,
        running: &Running,
    ) -> Result<model::audit::event::EventDraft, ApiError> {
        let header = admitted.event(running.call.kind);
        let mut payload = admitted.payload();
        payload.text = Some(format!("import {}", running.import));
        Ok(self.0.pipeline.draft(header, &payload)?)
    }
}

/// How many of the first drafts go into one command: one at least, if there is one.
pub(super) fn fitting<'a>(drafts: impl Iterator<Item = &'a Draft>) -> usize {
    let mut bytes = 0;
    let fit = drafts.enumerate().take_while(|(at, draft)| {
        bytes += draft.sealed.ciphertext.len() + size_of_val(&draft.tokens[..]) + 256;
        *at == 0 || bytes <= DRAFT_BYTES_MAX
    });
    fit.count()
}

/// One group's part of a batch.
#[derive(Default)]
struct Share {
    drafts: Vec<Draft>,
    kept: Vec<(Dataset, RecordId)>,
}

/// What a step did, for its event.
fn counts(progress: &message::ImportProgress) -> Vec<Term> {
    let counts = [
        ("created", progress.created),
        ("updated", progress.updated),
        ("unchanged", progress.unchanged),
        ("removed", progress.removed),
        ("rejected", progress.rejected.len() as u64),
    ];
    let some = counts.into_iter().filter(|(_, count)| *count > 0);
    some.map(|(field, count)| Term { field: field.to_string(), value: count.to_string() }).collect()
}

pub(super) fn add(progress: &mut message::ImportProgress, imported: &Imported) {
    progress.created += u64::from(imported.created);
    progress.updated += u64::from(imported.updated);
    progress.unchanged += u64::from(imported.unchanged);
    progress.removed += u64::from(imported.removed);
}

pub(super) fn unexpected(outcome: Outcome) -> ApiError {
    match outcome {
        Outcome::Refused(refusal) => refusal.into(),
        other => ApiError::Internal(format!("an import was answered with {}", other.name())),
    }
}

impl Api {
    /// Each step of a stream is a request with its own id, time and deadline.
    pub(super) fn for_step(&self, admitted: &Admitted, terms: Vec<Term>, running: Option<&Running>) -> Admitted {
        let mut admitted = admitted.renewed(Duration::from_millis(DEADLINE_MAX_MS));
        (admitted.at, admitted.request) = (self.0.gate.now(), self.0.gate.request_id());
        (admitted.terms, admitted.source) = (terms, running.map(|running| running.source.clone()));
        admitted
    }

    /// Answers the steps of a stream in order, some batches of it under way at a time.
    pub(super) async fn bring_in<M: Send + 'static>(
        &self,
        call: Call,
        request: Request<Streaming<M>>,
        step_of: fn(M) -> Option<Step>,
    ) -> Result<Response<Progress>, Status> {
        let (admitted, open) = self.admit_stream(call, &request).await?;
        let (api, mut steps) = (self.clone(), until_idle(request.into_inner()));
        let stream = async_stream::stream! {
            let _open = open;
            let mut running: Option<Running> = None;
            let mut under_way = futures_util::stream::FuturesOrdered::new();
            let mut ended = false;
            loop {
                tokio::select! {
                    step = steps.next(), if !ended && under_way.len() < PIPELINE => {
                        let step = match step {
                            None => { ended = true; continue }
                            Some(Err(status)) => { yield Err(status); return }
                            Some(Ok(message)) => step_of(message),
                        };
                        // Begin and finish stand alone: what was sent before must be through.
                        let alone = !matches!(step, Some(Step::Batch { .. } | Step::Load(_)));
                        if alone {
                            while let Some(done) = under_way.next().await {
                                let failed = Result::is_err(&done);
                                yield done;
                                if failed { return }
                            }
                        }
                        if let Some(Step::Begin(begin)) = &step {
                            // What is wrong with it is said, and recorded, by the step itself.
                            running = begin.running(call).ok();
                        }
                        under_way.push_back(one_step(call, api.clone(), admitted.clone(), running.clone(), step));
                        // No batch may overtake a begin that is refused.
                        if alone {
                            let Some(done) = under_way.next().await else { continue };
                            let failed = Result::is_err(&done);
                            yield done;
                            if failed { return }
                        }
                    }
                    Some(done) = under_way.next(), if !under_way.is_empty() => {
                        let failed = Result::is_err(&done);
                        yield done;
                        if failed { return }
                    }
                    else => return,
                }
            }
        };
        Ok(Response::new(Box::pin(stream)))
    }
}

#[tonic::async_trait]
impl Imports for Api {
    type ImportStream = Progress;

    async fn import(
        &self,
        request: Request<Streaming<message::ImportRequest>>,
    ) -> Result<Response<Self::ImportStream>, Status> {
        self.bring_in(IMPORT, request, |message| message.step.map(Step::from)).await
    }
}

async fn one_step(
    call: Call,
    api: Api,
    admitted: Admitted,
    running: Option<Running>,
    step: Option<Step>,
) -> Result<Released<message::ImportProgress>, Status> {
    let _place = api.0.admission.turn(&admitted).await;
    let admitted = api.for_step(&admitted, step.terms(), running.as_ref());
    let run = async |admitted: &Admitted, step| api.step(call, admitted, &running, step).await;
    let result = api.run(call, admitted, step, run).await;
    result.map_err(Status::from)
}
