//! Tells the directory how an import begins, goes on and ends, and enforces the source's limit.

use std::sync::Arc;
use std::time::Duration;

use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{GroupId, SourceList};
use model::cluster::level::Level;
use model::command::import::ImportBegin;
use model::command::source::{ImportStep, TrackImport, held};
use model::command::undo_import::BeginRun;
use model::command::{Command, Outcome};
use model::records::source::{ImportChange, RunNumber, SourceState};
use node_core::gate::{Admitted, Gate};
use node_core::records::Records;
use node_core::records::store::RecordStore;
use node_core::runtime::env::Work;
use node_core::runtime::error::ApiError;
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use node_core::services::writing::propose::unexpected;
use raft::groups::Groups;
use tokio::sync::Mutex;

use crate::imports::ActiveImport;
use crate::sources::compare::{COUNT_MAX, Tally};

/// How long an import waits for a group that was added and has no slot yet.
const UNUSED_WAIT: Duration = Duration::from_secs(1);
const LEVEL_POLL: Duration = Duration::from_millis(50);

/// What the batches of one stream have changed.
pub type RunTally = Arc<Mutex<ImportChange>>;

/// Tracks the imports of each source, and compares them with what is stored.
#[derive(Clone)]
pub struct SourceRuns {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) writer: Arc<RecordWriter>,
}

impl SourceRuns {
    /// The caller's agency's source, as of everything acknowledged.
    pub(super) async fn source_state(&self, admitted: &Admitted, source: &SourceList) -> Result<SourceState, ApiError> {
        let agency = &admitted.caller.agency;
        let state = self.shards.directory(admitted, |state| state.source(agency, source)).await?;
        Ok(state.unwrap_or_else(|| SourceState::new(agency.clone(), source.clone(), admitted.at)))
    }

    fn has_sources_level(&self, group: GroupId) -> Result<bool, ApiError> {
        Ok(self.groups.get(group)?.read(|state| state.level())? >= Level::SOURCES)
    }

    /// Records a step and returns the latest run. None: the cluster's feature level is too low.
    pub(crate) async fn track(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        step: ImportStep,
    ) -> Result<Option<RunNumber>, ApiError> {
        if !self.has_sources_level(GroupId::Directory)?
            && self.shards.directory(admitted, |state| state.level()).await? < Level::SOURCES
        {
            return Ok(None);
        }
        let command =
            Command::TrackImport(TrackImport { source: running.source.clone(), import: running.import, step });
        match self.writer.propose(GroupId::Directory, admitted, self.gate.request_id(), command).await? {
            Outcome::Changed(changed) => Ok(Some(RunNumber(changed.version))),
            other => Err(unexpected(other)),
        }
    }

    /// Begins an import or undo in the directory, which may hold it, and then in every records group.
    pub(crate) async fn begin_run(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        undoes: Option<u64>,
    ) -> Result<(), ApiError> {
        self.check_source_owner(admitted, &running.source).await?;
        let begun = if running.resumes { self.still_running(admitted, running).await? } else { Vec::new() };
        let run = self.track(admitted, running, ImportStep::Begin { undoes }).await?;
        let routing = self.shards.routing()?;
        for group in self.groups.ids().filter(|group| group.is_records() && !begun.contains(group)).collect::<Vec<_>>()
        {
            match routing.share(group) {
                Some(_) => self.begin_in(group, admitted, running, run).await?,
                // It may get slots before the import ends; if it does not answer now, it refuses the import then.
                None => drop(self.begin_in(group, &admitted.renewed(UNUSED_WAIT), running, run).await),
            }
        }
        Ok(())
    }

    /// The groups in which a resumed import has begun. It must not supersede a later import: its sweep would then
    /// remove the entries that it sent earlier and the other one marked again.
    async fn still_running(&self, admitted: &Admitted, running: &ActiveImport) -> Result<Vec<GroupId>, ApiError> {
        let mut begun = Vec::new();
        for share in self.shards.current(admitted).await?.shares() {
            let Some(last) = share.group().read(|state| state.import(&running.source))? else { continue };
            if last.import != running.import {
                let text = format!("another import of `{}` began while this one was interrupted", running.source);
                return Err(Refusal::new(RefusalCode::ImportSuperseded, text).into());
            }
            begun.push(share.id());
        }
        Ok(begun)
    }

    async fn begin_in(
        &self,
        group: GroupId,
        admitted: &Admitted,
        running: &ActiveImport,
        run: Option<RunNumber>,
    ) -> Result<(), ApiError> {
        // A group's level follows the directory's.
        while run.is_some() && !self.has_sources_level(group)? {
            tokio::time::sleep(LEVEL_POLL.min(admitted.left()?)).await;
        }
        let begin = ImportBegin { source: running.source.clone(), import: running.import };
        let command = match run {
            Some(run) => Command::BeginRun(BeginRun { begin, run }),
            None => Command::ImportBegin(begin),
        };
        match self.writer.propose(group, admitted, self.gate.request_id(), command).await? {
            Outcome::Done(()) => Ok(()),
            other => Err(unexpected(other)),
        }
    }

    /// Counts a batch before it is written, so that a large change raises its alert even if the import never ends.
    pub(crate) async fn count_batch(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        total: &mut ImportChange,
        batch: &ImportChange,
    ) -> Result<(), ApiError> {
        let was_large = total.is_large();
        if batch.harmed > 0 && total.harmed == 0 {
            total.before = self.source_size(&running.source, COUNT_MAX).await?.saturating_sub(total.created);
        }
        total.merge(batch);
        if total.is_large() && !was_large {
            self.report_large(admitted, running, *total).await?;
        }
        Ok(())
    }

    /// Counts what the sweep will remove. The source may have changed since the preview, so the limit is checked again.
    pub(crate) async fn count_sweep(&self, admitted: &Admitted, running: &ActiveImport) -> Result<(), ApiError> {
        let mut total = running.tally.lock().await;
        let mut tally = Tally { change: *total, ..Tally::default() };
        let size = self.count_removals(admitted, &running.source, |_, mark| mark == running.import, &mut tally).await?;
        let change = ImportChange { before: size.saturating_sub(total.created), ..tally.change };
        if change.removed > 0 {
            let state = self.source_state(admitted, &running.source).await?;
            if state.holds(running.import, &change) {
                self.track(
                    admitted,
                    running,
                    ImportStep::Plan { change, fields: state.fields.clone(), default_limit: false },
                )
                .await?;
                return Err(held(&state, &change).into());
            }
        }
        if change.is_large() && !total.is_large() {
            self.report_large(admitted, running, change).await?;
        }
        *total = change;
        Ok(())
    }

    async fn report_large(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        change: ImportChange,
    ) -> Result<(), ApiError> {
        tracing::warn!(source = %running.source, "large change of a source: {change}");
        self.track(admitted, running, ImportStep::Progress { change, ended: false }).await.map(drop)
    }
}
