//! The directory's commands about a source: its settings, approvals, and the progress of its imports.

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Invalid, Refusal, RefusalCode};
use crate::base::ids::{ImportId, RecordId, SourceList};
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::ground::{Done, Step, Stop, content, directory, unfit};
use crate::command::remember::stamp;
use crate::command::{Changed, Outcome};
use crate::records::record::Stamp;
use crate::records::source::{ImportChange, LARGE_PERCENT, Plan, Run, SourceState, Validator, check_urls};
use crate::storage::tables::SOURCES;
use crate::storage::view::{Effects, Read, View, Write};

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

/// A step of an import. It can be repeated, and the call that it belongs to has the audit event.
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

fn object(state: &SourceState) -> RecordId {
    RecordId::of_object("source", &format!("{} {}", state.agency, state.source))
}

fn load(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    source: &SourceList,
) -> Read<Option<(SourceState, Stamp)>> {
    let Some((caller, stamp)) = envelope.caller.as_ref().zip(stamp(context, envelope).ok()) else { return Ok(None) };
    let new = || SourceState::new(caller.agency.clone(), source.clone(), context.time);
    Ok(Some((SOURCES.read(view, &(caller.agency.clone(), source.clone()))?.unwrap_or_else(new), stamp)))
}

fn without_caller() -> Effects {
    Effects::refused(RefusalCode::Invalid, "a change of a source needs a caller")
}

pub fn change(view: &dyn View, context: Context, envelope: &Envelope, command: &ChangeSource) -> Read<Effects> {
    let Some((mut state, stamp)) = load(view, context, envelope, &command.source)? else { return Ok(without_caller()) };
    let id = object(&state);
    directory(view, context, envelope, (id, content(&command.change)?), &command.event, || {
        apply(&mut state, command.change.clone(), stamp)?;
        state.version += 1;
        let version = state.version;
        Ok(Done::new(stored(&state)?, id, version))
    })
}

fn apply(state: &mut SourceState, change: SourceChange, stamp: Stamp) -> Step<()> {
    match change {
        SourceChange::Configure { urls, max_age_hours } => {
            if let Some(urls) = urls.filter(|urls| *urls != state.urls) {
                check_urls(&urls)?;
                (state.urls, state.validators, state.refresh_error) = (urls, Vec::new(), None);
            }
            state.max_age_hours = max_age_hours.or(state.max_age_hours);
        }
        SourceChange::Limit(101..) => return Err(Stop::from(Invalid::new("percent", "must be 0 to 100".into()))),
        SourceChange::Limit(percent) => state.limit_percent = Some(percent),
        SourceChange::Review { import, harmed, approve } => {
            let Some(plan) = state.held().filter(|plan| (plan.import, plan.change.harmed) == (import, harmed)) else {
                return Err(unfit(RefusalCode::WrongState, "this change is not held; see `portcullis source list`"));
            };
            if approve && plan.requested.by == stamp.by {
                return Err(unfit(RefusalCode::SeparationOfDuties, "another user must approve your import"));
            }
            state.plan = approve.then(|| Plan { approved: Some(stamp), ..plan.clone() });
        }
        SourceChange::Refreshed(validators) => {
            (state.validators, state.refresh_error, state.fresh) = (validators, None, Some(stamp.at))
        }
        SourceChange::RefreshFailed(error) => state.refresh_error = Some(error),
    }
    Ok(())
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
    let plan = state.plan.clone().filter(|plan| plan.import == import);
    match &plan {
        Some(plan) if state.holds(import, &plan.change) => return Err(held(state, &plan.change)),
        None if state.limit().is_some() => {
            let text = format!(
                "source `{}` has a change limit, so an import needs a preview first; run `portcullis import` again",
                state.source
            );
            return Err(Refusal::new(RefusalCode::ImportHeld, text));
        }
        _ => {}
    }
    if !state.last.as_ref().is_some_and(|run| run.import == import && run.ended.is_none()) {
        // From the log's time, so that numbers also grow when a source's name passes to another agency.
        let number = state.last.as_ref().map_or(0, |run| run.number + 1).max(stamp.at.0);
        state.last =
            Some(Run { number, import, undoes, begun: stamp.clone(), ended: None, change: ImportChange::default() });
        match undoes {
            // The validators stay, so that a refresh does not fetch the undone file again.
            Some(_) => state.last_undo = number,
            None => state.validators.clear(),
        }
    }
    state.fields = plan.as_ref().map(|plan| plan.fields.clone()).unwrap_or_default();
    progress(state, import, plan.as_ref().map(|plan| plan.change).unwrap_or_default(), false, stamp);
    state.plan = plan.map(|plan| Plan { begun: true, ..plan });
    Ok(())
}

fn progress(state: &mut SourceState, import: ImportId, change: ImportChange, ended: bool, stamp: Stamp) {
    if change.is_large() {
        state.large_change = Some(stamp.at);
    }
    let Some(run) = state.last.as_mut().filter(|run| run.import == import) else { return };
    // A stream that was resumed has counted only the rest.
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
