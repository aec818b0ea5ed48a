//! The directory's commands about a source: its settings, approvals, and the progress of its imports.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Invalid, Refusal, RefusalCode};
use crate::base::ids::{AgencyId, ImportId, RecordId, SourceList, UserId};
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{Done, Step, Stop, change_directory, rejected, request_digest};
use crate::command::remember::stamp;
use crate::command::{Changed, Outcome};
use crate::records::record::Stamp;
use crate::records::source::limit::LimitedSource;
use crate::records::source::review::SourceReview;
use crate::records::source::{ImportChange, LARGE_PERCENT, Plan, Run, SourceState, Validator, check_urls};
use crate::storage::handles::{SOURCE_GUARDS, SOURCE_REVIEWS, SOURCES};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

/// A user's change to a source of their agency.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeSource {
    pub source: SourceList,
    pub change: SourceChange,
    pub event: EventDraft,
}

/// Stored by position: add variants at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SourceChange {
    /// None leaves a setting as it is.
    Configure {
        urls: Option<Vec<String>>,
        max_age_hours: Option<u32>,
    },
    Limit(u8),
    /// Approves or discards the held import, as the reviewer saw it.
    Review {
        import: ImportId,
        harmed: u64,
        approve: bool,
    },
    Refreshed(Vec<Validator>),
    RefreshFailed(String),
}

/// A step of an import. Repeating it is harmless. It has no audit event of its own, because the API call that sends it
/// is audited.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackImport {
    pub source: SourceList,
    pub import: ImportId,
    pub step: ImportStep,
}

/// Stored by position: add variants at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportStep {
    Plan {
        change: ImportChange,
        fields: Vec<String>,
        default_limit: bool,
    },
    /// Its outcome has the run's number as the version.
    Begin {
        undoes: Option<u64>,
    },
    Progress {
        change: ImportChange,
        ended: bool,
    },
}

/// All that the directory stores of a source.
pub(super) struct Rows {
    pub source: LimitedSource,
    pub review: SourceReview,
    stored_review: Option<SourceReview>,
}

impl Rows {
    pub(super) fn read(view: &dyn View, state: SourceState) -> Read<Self> {
        let stored_review = SOURCE_REVIEWS.read(view, &(state.agency.clone(), state.source.clone()))?;
        let review = stored_review.clone().unwrap_or_else(|| SourceReview::first(&state));
        Ok(Self { source: view.state().limited(state).map_err(unreadable)?, review, stored_review })
    }

    pub(super) fn writes(&self) -> Read<Vec<Write>> {
        let LimitedSource { state, guard, is_guarded } = &self.source;
        let (key, mut writes) = ((state.agency.clone(), state.source.clone()), vec![stored(state)?]);
        if *is_guarded {
            writes.push(SOURCE_GUARDS.put(&key, guard)?);
            if self.stored_review.as_ref() != Some(&self.review) {
                writes.push(SOURCE_REVIEWS.put(&key, &self.review)?);
            }
        }
        Ok(writes)
    }
}

/// A source with its limit. One that is not stored has the default.
pub(in crate::command) fn limited(view: &dyn View, agency: &AgencyId, source: &SourceList) -> Read<LimitedSource> {
    let new = || SourceState::new(agency.clone(), source.clone(), UnixMillis(0));
    let state = SOURCES.read(view, &(agency.clone(), source.clone()))?.unwrap_or_else(new);
    view.state().limited(state).map_err(unreadable)
}

/// The source's change limit in percent: the one that was set, or else the default. 100 means no limit.
pub(in crate::command) fn effective_limit(view: &dyn View, agency: &AgencyId, source: &SourceList) -> Read<u8> {
    Ok(limited(view, agency, source)?.percent())
}

/// Who caused the change that is held for approval: its importer, and whoever set the source's URLs. Empty if none is
/// held.
pub(in crate::command) fn responsible_users(
    view: &dyn View,
    agency: &AgencyId,
    source: &SourceList,
) -> Read<BTreeSet<UserId>> {
    Ok(limited(view, agency, source)?.responsible_users())
}

pub(super) fn object(state: &SourceState) -> RecordId {
    RecordId::of_object("source", &format!("{} {}", state.agency, state.source))
}

pub(super) fn load(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    source: &SourceList,
) -> Read<Option<(SourceState, Stamp)>> {
    let Some((caller, stamp)) = envelope.caller.as_ref().zip(stamp(context, envelope).ok()) else { return Ok(None) };
    let new = || SourceState::new(caller.agency.clone(), source.clone(), context.time);
    Ok(Some((SOURCES.read(view, &(caller.agency.clone(), source.clone()))?.unwrap_or_else(new), stamp)))
}

pub(super) fn without_caller() -> Effects {
    Effects::refused(RefusalCode::Invalid, "a change of a source needs a caller")
}

pub fn change(view: &dyn View, context: Context, envelope: &Envelope, command: &ChangeSource) -> Read<Effects> {
    let Some((state, stamp)) = load(view, context, envelope, &command.source)? else { return Ok(without_caller()) };
    let id = object(&state);
    change_directory(view, context, envelope, (id, request_digest(&command.change)?), &command.event, || {
        changed(view, state, command.change.clone(), stamp)
    })
}

/// Sets a limit that two people have agreed on.
pub(super) fn set_limit(view: &dyn View, agency: &AgencyId, source: &SourceList, percent: u8, by: Stamp) -> Step<Done> {
    let new = || SourceState::new(agency.clone(), source.clone(), by.at);
    let state = SOURCES.read(view, &(agency.clone(), source.clone()))?.unwrap_or_else(new);
    changed(view, state, SourceChange::Limit(percent), by)
}

fn changed(view: &dyn View, state: SourceState, change: SourceChange, stamp: Stamp) -> Step<Done> {
    let mut rows = Rows::read(view, state)?;
    apply(view, &mut rows, change, stamp)?;
    rows.source.state.version += 1;
    let state = &rows.source.state;
    Ok(Done { writes: rows.writes()?, ..Done::new(stored(state)?, object(state), state.version) })
}

fn apply(view: &dyn View, rows: &mut Rows, change: SourceChange, stamp: Stamp) -> Step<()> {
    let state = &mut rows.source.state;
    match change {
        SourceChange::Configure { urls, max_age_hours } => {
            state.max_age_hours = max_age_hours.or(state.max_age_hours);
            if let Some(urls) = urls {
                set_urls(rows, urls, stamp.by)?;
            }
        }
        SourceChange::Limit(101..) => return Err(Stop::from(Invalid::new("percent", "must be 0 to 100".into()))),
        SourceChange::Limit(percent) => {
            (state.limit_percent, rows.source.guard.is_limit_chosen) = (Some(percent), true)
        }
        SourceChange::Review { import, harmed, approve } => {
            let held = rows.source.held().filter(|plan| (plan.import, plan.change.harmed) == (import, harmed));
            let Some(plan) = held.cloned() else {
                return Err(rejected(RefusalCode::WrongState, "this change is not held; see `portcullis source list`"));
            };
            if approve {
                check_approver(view, &rows.source.state, &plan, &stamp.by)?;
                rows.source.approve(&mut rows.review, plan, stamp);
            } else {
                rows.source.release(&mut rows.review);
            }
        }
        SourceChange::Refreshed(validators) => {
            (state.validators, state.refresh_error, state.fresh) = (validators, None, Some(stamp.at))
        }
        SourceChange::RefreshFailed(error) => state.refresh_error = Some(error),
    }
    Ok(())
}

fn set_urls(Rows { source, review, .. }: &mut Rows, urls: Vec<String>, by: UserId) -> Step<()> {
    if urls == source.state.urls {
        if !source.knows_causers() {
            source.guard.url_set_by = Some(by);
        }
        return Ok(());
    }
    check_urls(&urls)?;
    let state = &mut source.state;
    (state.urls, state.validators, state.refresh_error) = (urls, Vec::new(), None);
    if source.is_guarded {
        // Otherwise whoever set the old URLs could approve what came from them, and an approver could choose the file.
        source.release(review);
        (source.guard.url_set_by, review.approval) = (Some(by), None);
    }
    Ok(())
}

fn check_approver(view: &dyn View, state: &SourceState, plan: &Plan, approver: &UserId) -> Step<()> {
    if !responsible_users(view, &state.agency, &state.source)?.contains(approver) {
        return Ok(());
    }
    let text = match plan.requested.by == *approver {
        true => "another user must approve your import",
        false => "you set this source's URL, so another user must approve its changes",
    };
    Err(rejected(RefusalCode::SeparationOfDuties, text))
}

pub fn track(view: &dyn View, context: Context, envelope: &Envelope, command: &TrackImport) -> Read<Effects> {
    let Some((mut state, stamp)) = load(view, context, envelope, &command.source)? else { return Ok(without_caller()) };
    let import = command.import;
    match command.step.clone() {
        ImportStep::Plan { change, fields, default_limit } => {
            state.limit_percent = state.limit_percent.or(default_limit.then_some(LARGE_PERCENT));
            // An approval covers its import until that has ended, however often it is started.
            let is_spent = state.plan.as_ref().is_some_and(|plan| plan.begun)
                && state.last.as_ref().is_some_and(|run| run.ended.is_some());
            if is_spent || !state.is_approved(import, &change) {
                state.plan = Some(Plan { import, change, fields, requested: stamp, approved: None, begun: false });
            }
        }
        ImportStep::Begin { undoes } => {
            if let Err(refusal) = begin(&mut state, import, undoes, stamp) {
                return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
            }
        }
        ImportStep::Progress { change, ended } => progress(&mut state, import, change, ended, stamp),
    }
    let version = state.last.as_ref().map_or(0, |run| run.number);
    let outcome = Outcome::Changed(Changed { id: object(&state), version, change: None });
    Ok(Effects { writes: vec![stored(&state)?], outcome })
}

fn begin(state: &mut SourceState, import: ImportId, undoes: Option<u64>, stamp: Stamp) -> Result<(), Refusal> {
    match state.plan.as_ref().filter(|plan| plan.import == import) {
        Some(plan) if state.holds(import, &plan.change) => return Err(held(state, &plan.change)),
        None if state.limit().is_some() => return Err(needs_preview(state)),
        _ => {}
    }
    open_run(state, import, undoes, &stamp);
    begin_plan(state, import, stamp);
    Ok(())
}

pub(super) fn needs_preview(state: &SourceState) -> Refusal {
    let text = format!(
        "source `{}` has a change limit, so an import needs a preview first; run `portcullis import` again",
        state.source
    );
    Refusal::new(RefusalCode::ImportHeld, text)
}

/// Starts a run (a numbered execution of an import or undo), unless this import has one that was interrupted.
pub(super) fn open_run(state: &mut SourceState, import: ImportId, undoes: Option<u64>, stamp: &Stamp) {
    if !state.last.as_ref().is_some_and(|run| run.import == import && run.ended.is_none()) {
        // The run number is at least the log time, so that numbers also grow when a source's name passes to another
        // agency.
        let number = state.last.as_ref().map_or(0, |run| run.number + 1).max(stamp.at.0);
        state.last =
            Some(Run { number, import, undoes, begun: stamp.clone(), ended: None, change: ImportChange::default() });
        match undoes {
            // The HTTP validators stay, so that a refresh does not fetch the undone file again.
            Some(_) => state.last_undo = number,
            None => state.validators.clear(),
        }
    }
}

/// Gives the run the counts and columns of its preview, if it had one.
pub(super) fn begin_plan(state: &mut SourceState, import: ImportId, stamp: Stamp) {
    let plan = state.plan.take().filter(|plan| plan.import == import);
    state.fields = plan.as_ref().map(|plan| plan.fields.clone()).unwrap_or_default();
    progress(state, import, plan.as_ref().map(|plan| plan.change).unwrap_or_default(), false, stamp);
    state.plan = plan.map(|plan| Plan { begun: true, ..plan });
}

pub(super) fn progress(state: &mut SourceState, import: ImportId, change: ImportChange, ended: bool, stamp: Stamp) {
    if change.is_large() {
        state.large_change = Some(stamp.at);
    }
    let Some(run) = state.last.as_mut().filter(|run| run.import == import) else { return };
    // A resumed stream counts only the remaining entries, so keep the larger counts.
    let extent = |change: &ImportChange| (change.created + change.updated + change.removed, change.unchanged);
    if extent(&change) >= extent(&run.change) {
        run.change = change;
    }
    if ended {
        run.ended = Some(stamp.at);
        if run.undoes.is_none() {
            (state.fresh, state.refresh_error) = (Some(stamp.at), None);
        }
    }
}

/// The refusal of a change above the source's limit.
pub fn held(state: &SourceState, change: &ImportChange) -> Refusal {
    let (source, limit) = (&state.source, state.limit().unwrap_or_default());
    let text = format!(
        "held for approval: {change} is above the limit of {limit} % for `{source}`; after another user has run \
         `portcullis source approve {source}`, repeat this command"
    );
    Refusal::new(RefusalCode::ImportHeld, text)
}

fn stored(state: &SourceState) -> Read<Write> {
    SOURCES.put(&(state.agency.clone(), state.source.clone()), state)
}
