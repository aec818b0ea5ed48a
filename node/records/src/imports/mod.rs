//! An import begins in every records group, writes batches split by slot, and then sweeps: it removes the source's
//! records that it did not list. Lookout lists and travel document feeds share these steps and differ only in how
//! entries are converted.

pub(crate) mod batch;
pub(crate) mod loads;
pub(crate) mod sweep;
pub(crate) mod unchanged;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use model::access::function::Function;
use model::access::interface::interface_of;
use model::audit::event::{EventKind, Term, Verdict};
use model::base::error::Invalid;
use model::base::ids::{ImportId, SourceList};
use model::base::limits::DEADLINE_MAX_MS;
use model::command::Imported;
use model::records::record::{AccessLevel, Draft};
use model::records::travel_document::{feed_of, source_of};
use model::storage::tables::INTERFACES;
use node_core::audit::{Pipeline, Released, Unreleased};
use node_core::cluster::scale::Replicas;
use node_core::gate::{Admission, Admitted, Gate};
use node_core::records::Records;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::runtime::error::ApiError;
use node_core::services::primary::dispose::Dispositions;
use node_core::services::requests::terms::{number, stated};
use node_core::services::requests::{Call, Requests, until_idle};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use proto::metadata::RESUME;
use proto::v1 as message;
use proto::v1::{feed_request, import_request, paper_feed_request};
use raft::groups::Groups;
use tonic::{Request, Response, Status, Streaming};

use crate::sources::runs::{RunTally, SourceRuns};

const IMPORT: Call = Call::new("import", EventKind::Import, Function::ListImport);
/// The access level of imported list entries.
pub(crate) const LEVEL: AccessLevel = AccessLevel::One;
/// Maximum concurrent batches per stream.
pub(crate) const PIPELINE: usize = 4;
/// Maximum encrypted bytes of drafts per command.
const DRAFT_BYTES_MAX: usize = 384 * 1024;

/// The answers to the steps of a stream.
pub(crate) type Progress = Pin<Box<dyn Stream<Item = Result<Released<message::ImportProgress>, Status>> + Send>>;

/// A step of any kind of import stream.
pub(crate) enum Step {
    Begin(Begin),
    Batch {
        entries: Vec<Entry>,
        kept: Vec<String>,
    },
    /// A batch of subject records or crossings to add (`ImportKind::Records`).
    Load(Vec<message::LoadEntry>),
    Finish,
}

/// The opening message of a stream.
pub(crate) struct Begin {
    pub source: String,
    pub import_id: String,
    pub import_kind: ImportKind,
}

/// What a stream imports.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ImportKind {
    Lookouts,
    /// Documents: a whole feed, or only its changes.
    Documents {
        partial: bool,
    },
    /// Subject records and crossings, which are only added (`loads.rs`).
    Records,
}

/// An entry of a batch.
pub(crate) struct Entry {
    pub row: u64,
    pub reference: String,
    pub content: Content,
}

/// What an entry holds.
pub(crate) enum Content {
    Lookout(Option<message::Lookout>),
    Document(Option<message::TravelDocument>),
    Paper(Option<message::Paper>),
}

/// The import that a stream is running.
#[derive(Clone)]
pub(crate) struct ActiveImport {
    pub call: Call,
    pub source: SourceList,
    pub import: ImportId,
    pub import_kind: ImportKind,
    pub tally: RunTally,
    /// Whether the last import had the same id, in which case it is worth looking for entries that are already marked
    /// as written by this import.
    pub is_repeat: bool,
    /// Whether the stream continues a broken one; see [`RESUME`].
    pub resumes: bool,
}

impl Content {
    /// Whether it is a document whose status is not stated.
    pub fn lacks_status(&self) -> bool {
        match self {
            Self::Document(Some(document)) | Self::Paper(Some(message::Paper { document: Some(document), .. })) => {
                document.status.trim().is_empty()
            }
            _ => false,
        }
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
                Self::Begin(Begin { source, import_id, import_kind: ImportKind::Lookouts })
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
                Self::Begin(Begin { source, import_id, import_kind: ImportKind::Documents { partial } })
            }
            feed_request::Step::Batch(message::FeedBatch { entries, kept }) => {
                Self::Batch { entries: entries.into_iter().map(Entry::from).collect(), kept }
            }
            feed_request::Step::Finish(_) => Self::Finish,
        }
    }
}

impl From<paper_feed_request::Step> for Step {
    fn from(step: paper_feed_request::Step) -> Self {
        match step {
            paper_feed_request::Step::Begin(begin) => feed_request::Step::Begin(begin).into(),
            paper_feed_request::Step::Batch(message::PaperBatch { entries, kept }) => {
                let entry = |it: message::PaperEntry| Entry {
                    row: it.row,
                    reference: it.source_ref,
                    content: Content::Paper(it.paper),
                };
                Self::Batch { entries: entries.into_iter().map(entry).collect(), kept }
            }
            paper_feed_request::Step::Finish(_) => Self::Finish,
        }
    }
}

impl Begin {
    /// The import that this message starts for a call.
    pub fn running(&self, call: Call) -> Result<ActiveImport, Invalid> {
        let import = self.import_id.parse::<ImportId>()?;
        let source = match self.import_kind {
            ImportKind::Lookouts | ImportKind::Records => SourceList::new(&self.source)?,
            ImportKind::Documents { .. } => source_of(&self.source)?,
        };
        if self.import_kind == ImportKind::Lookouts && feed_of(&source).is_some() {
            let reason = "is the name of a feed of travel documents; give the list another one".into();
            return Err(Invalid::new("source", reason));
        }
        Ok(ActiveImport {
            call,
            source,
            import,
            import_kind: self.import_kind,
            tally: RunTally::default(),
            is_repeat: false,
            resumes: false,
        })
    }
}

/// Serves imports and loads.
#[derive(Clone)]
pub struct ImportService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) pipeline: Pipeline,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) dispositions: Arc<Dispositions>,
    pub(crate) runs: Arc<SourceRuns>,
}

rpcs! { imports_server::Imports for ImportService, |service, admitted, call, it| {
}
    type ImportStream = Progress;

    async fn import(
        &self,
        request: Request<Streaming<message::ImportRequest>>,
    ) -> Result<Response<Self::ImportStream>, Status> {
        self.import_stream(IMPORT, request, |message| message.step.map(Step::from)).await
    }
}

impl ImportService {
    /// Runs and audits one step, even if it changes nothing: the number of unchanged entries reveals what is stored.
    async fn step(
        &self,
        call: Call,
        admitted: &Admitted,
        running: &Option<ActiveImport>,
        step: Option<Step>,
    ) -> Result<Released<message::ImportProgress>, ApiError> {
        let begun = || -> Result<&ActiveImport, ApiError> {
            let missing = || Invalid::new("step", "the first message of an import must be begin".into());
            Ok(running.as_ref().ok_or_else(missing)?)
        };
        let progress = match step {
            None => return Err(Invalid::new("step", "is missing".into()).into()),
            Some(Step::Begin(begin)) => {
                let running =
                    ActiveImport { resumes: running.as_ref().is_some_and(|it| it.resumes), ..begin.running(call)? };
                self.begin(admitted, &running).await
            }
            Some(Step::Batch { entries, kept }) => self.import_batch(admitted, begun()?, (entries, kept)).await,
            Some(Step::Load(entries)) => self.load(admitted, &begun()?.source, entries).await,
            Some(Step::Finish) => self.finish(admitted, begun()?).await,
        }?;
        self.release_step(call, admitted, progress).await
    }

    async fn release_step(
        &self,
        call: Call,
        admitted: &Admitted,
        progress: message::ImportProgress,
    ) -> Result<Released<message::ImportProgress>, ApiError> {
        let mut header = admitted.event(call.kind);
        let changed = progress.created + progress.updated + progress.removed > 0;
        header.verdict = if changed { Verdict::Changed } else { Verdict::Unchanged }.number();
        let mut payload = admitted.payload();
        payload.terms.extend(counts(&progress));
        self.requests.release(admitted, Unreleased::new(progress, None, header, payload)).await
    }

    async fn begin(&self, admitted: &Admitted, running: &ActiveImport) -> Result<message::ImportProgress, ApiError> {
        if let Some(name) = interface_of(&running.source)
            && self.shards.directory(admitted, |state| INTERFACES.get(state.0, &name.to_string())).await?.is_some()
        {
            return Err(Invalid::new("source", format!("is reserved for the interface {name}")).into());
        }
        self.writer.may_enter(admitted, LEVEL)?;
        if running.import_kind != ImportKind::Records {
            self.runs.begin_run(admitted, running, None).await?;
        }
        Ok(message::ImportProgress::default())
    }

    /// Whether the source's last import had the same id. This is only a hint, so a stale replica will do.
    fn repeats_last_import(&self, running: &ActiveImport) -> bool {
        let mut last = self.groups.records().map(|group| group.read(|state| state.import(&running.source)));
        last.any(|state| matches!(state, Ok(Some(state)) if state.import == running.import))
    }

    async fn finish(&self, admitted: &Admitted, running: &ActiveImport) -> Result<message::ImportProgress, ApiError> {
        let progress = match running.import_kind {
            ImportKind::Records => return Ok(message::ImportProgress::default()),
            ImportKind::Documents { partial: true } => message::ImportProgress::default(),
            ImportKind::Documents { partial: false } | ImportKind::Lookouts => {
                self.remove_unnamed(admitted, running).await?
            }
        };
        let change = running.tally.lock().await.change;
        self.runs.end_run(admitted, running, change).await?;
        Ok(progress)
    }

    pub(crate) fn import_event(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
    ) -> Result<model::audit::event::EventDraft, ApiError> {
        let header = admitted.event(running.call.kind);
        let mut payload = admitted.payload();
        payload.text = Some(format!("import {}", running.import));
        Ok(self.pipeline.draft(header, &payload)?)
    }

    /// Each step of a stream is a request with its own id, time and deadline.
    pub(crate) fn for_step(&self, admitted: &Admitted, terms: Vec<Term>, running: Option<&ActiveImport>) -> Admitted {
        let mut admitted = admitted.renewed(Duration::from_millis(DEADLINE_MAX_MS));
        (admitted.at, admitted.request) = (self.gate.now(), self.gate.request_id());
        (admitted.terms, admitted.source) = (terms, running.map(|running| running.source.clone()));
        admitted
    }

    /// Answers a stream's steps in order, running several batches concurrently.
    pub(crate) async fn import_stream<M: Send + 'static>(
        &self,
        call: Call,
        request: Request<Streaming<M>>,
        step_of: fn(M) -> Option<Step>,
    ) -> Result<Response<Progress>, Status> {
        let (admitted, open) = self.requests.admit_stream(call, &request).await?;
        let resumes = request.metadata().contains_key(RESUME);
        let (service, mut steps) = (self.clone(), until_idle(request.into_inner()));
        let stream = async_stream::stream! {
            let _open = open;
            let mut running: Option<ActiveImport> = None;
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
                        // Begin and finish run alone, after all earlier steps have completed.
                        let alone = !matches!(step, Some(Step::Batch { .. } | Step::Load(_)));
                        if alone {
                            while let Some(done) = under_way.next().await {
                                let failed = Result::is_err(&done);
                                yield done;
                                if failed { return }
                            }
                        }
                        if let Some(Step::Begin(begin)) = &step {
                            // The step itself reports and audits any error.
                            let begun = begin.running(call).ok();
                            running = begun.map(|it| ActiveImport { is_repeat: service.repeats_last_import(&it), resumes, ..it });
                        }
                        under_way.push_back(one_step(call, service.clone(), admitted.clone(), running.clone(), step));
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

/// How many leading drafts fit one command; at least one, unless there are none.
fn fitting<'a>(drafts: impl Iterator<Item = &'a Draft>) -> usize {
    let mut bytes = 0;
    let fit = drafts.enumerate().take_while(|(at, draft)| {
        bytes += draft.sealed.ciphertext.len() + size_of_val(&draft.tokens[..]) + 256;
        *at == 0 || bytes <= DRAFT_BYTES_MAX
    });
    fit.count()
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
    let non_zero = counts.into_iter().filter(|(_, count)| *count > 0);
    non_zero.map(|(field, count)| Term { field: field.to_string(), value: count.to_string() }).collect()
}

fn add(progress: &mut message::ImportProgress, imported: &Imported) {
    progress.created += u64::from(imported.created);
    progress.updated += u64::from(imported.updated);
    progress.unchanged += u64::from(imported.unchanged);
    progress.removed += u64::from(imported.removed);
}

async fn one_step(
    call: Call,
    service: ImportService,
    admitted: Admitted,
    running: Option<ActiveImport>,
    step: Option<Step>,
) -> Result<Released<message::ImportProgress>, Status> {
    let permit = service.admission.turn(&admitted).await;
    let mut admitted = service.for_step(&admitted, step_terms(&step), running.as_ref());
    admitted.hold(&permit);
    let run = async |admitted: &Admitted, step| service.step(call, admitted, &running, step).await;
    let result = service.requests.run(call, admitted, step, run).await;
    result.map_err(Status::from)
}

/// What the audit log keeps of a step, if the message held one.
fn step_terms(step: &Option<Step>) -> Vec<Term> {
    match step {
        None => Vec::new(),
        Some(Step::Begin(begin)) => {
            let partial = begin.import_kind == ImportKind::Documents { partial: true };
            stated([
                ("step", "begin".to_string()),
                ("source", begin.source.clone()),
                ("import", begin.import_id.clone()),
                ("partial", if partial { "yes".to_string() } else { String::new() }),
            ])
        }
        Some(Step::Batch { entries, kept }) => stated([
            ("step", "batch".to_string()),
            ("entries", number(entries.len() as u64)),
            ("kept", number(kept.len() as u64)),
        ]),
        Some(Step::Load(entries)) => stated([("step", "batch".to_string()), ("entries", number(entries.len() as u64))]),
        Some(Step::Finish) => stated([("step", "finish".to_string())]),
    }
}
