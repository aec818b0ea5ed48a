//! Limits, approvals and the undo of imports.

use proptest::prelude::*;

use super::import::ImportBegin;
use super::source::{ChangeSource, ImportStep, SourceChange, TrackImport};
use super::testing::*;
use super::undo_import::{BeginRun, UndoImport};
use super::{Command, Outcome};
use crate::base::error::RefusalCode;
use crate::base::ids::ImportId;
use crate::records::record::{Dataset, RecordState};
use crate::records::source::{ImportChange, RunNumber, SourceState};
use crate::storage::view::View;

const REFERENCES: [&str; 5] = ["a", "b", "c", "d", "e"];
const HELD: Option<RefusalCode> = Some(RefusalCode::ImportHeld);

fn send(world: &mut World, user: &str, command: Command) -> Outcome {
    let envelope = asked_by(user, world.envelope(command));
    world.apply(&envelope)
}

fn track(world: &mut World, import: u8, step: ImportStep) -> Option<RefusalCode> {
    code(&send(
        world,
        "officer",
        Command::TrackImport(TrackImport { source: list(), import: ImportId([import; 16]), step }),
    ))
}

fn change(world: &mut World, user: &str, change: SourceChange) -> Option<RefusalCode> {
    code(&send(world, user, Command::ChangeSource(ChangeSource { source: list(), change, event: event() })))
}

fn state(world: &World) -> SourceState {
    world.state().source(&caller().agency, &list()).expect("reads").expect("a source")
}

/// Previews and begins an import that removes `removed` of 100 entries.
fn start(world: &mut World, import: u8, removed: u64) -> Option<RefusalCode> {
    let change = ImportChange { before: 100, removed, harmed: removed, ..ImportChange::default() };
    track(world, import, ImportStep::Plan { change, fields: Vec::new(), default_limit: true });
    track(world, import, ImportStep::Begin { undoes: None })
}

fn approve(world: &mut World, user: &str, import: u8, harmed: u64) -> Option<RefusalCode> {
    change(world, user, SourceChange::Review { import: ImportId([import; 16]), harmed, approve: true })
}

#[test]
fn a_change_above_the_limit_needs_another_users_approval_of_that_very_change() {
    let world = &mut World::directory();
    assert_eq!(start(world, 1, 10), None);
    assert_eq!(track(world, 2, ImportStep::Begin { undoes: None }), HELD, "without a preview");
    assert_eq!(start(world, 2, 50), HELD);
    assert!(state(world).held().is_some() && !state(world).changed_much(world.time));
    assert_eq!(approve(world, "officer", 2, 50), Some(RefusalCode::SeparationOfDuties));
    assert_eq!(approve(world, "supervisor", 3, 50), Some(RefusalCode::WrongState));
    assert_eq!(approve(world, "supervisor", 2, 50), None);
    assert_eq!(start(world, 2, 51), HELD, "more than was approved");
    assert_eq!(approve(world, "supervisor", 2, 51), None);
    assert_eq!(start(world, 2, 51), None);
    let run = state(world).last;
    assert_eq!((start(world, 2, 30), state(world).last), (None, run), "resumed");
    assert!(state(world).held().is_none() && state(world).changed_much(world.time));
    track(world, 2, ImportStep::Progress { change: ImportChange::default(), ended: true });
    assert_eq!(start(world, 2, 30), HELD, "an approval is used once");
    change(world, "supervisor", SourceChange::Limit(100));
    assert_eq!(start(world, 4, 100), None, "the default does not replace a setting");
}

#[test]
fn a_source_with_a_url_goes_stale_until_a_refresh_succeeds() {
    let world = &mut World::directory();
    let configure = |url: &str| SourceChange::Configure { urls: Some(vec![url.into()]), max_age_hours: None };
    assert_eq!(change(world, "officer", configure("https://user:secret@example.org/")), Some(RefusalCode::Invalid));
    assert_eq!(change(world, "officer", configure("https:///list")), Some(RefusalCode::Invalid));
    assert_eq!(change(world, "officer", configure("https://example.org/list")), None);
    assert!(!state(world).is_stale(world.time));
    world.time = world.time.after(49 * 3_600_000);
    change(world, "officer", SourceChange::RefreshFailed("503".into()));
    assert!(state(world).is_stale(world.time));
    change(world, "officer", SourceChange::Refreshed(Vec::new()));
    assert!(!state(world).is_stale(world.time));
}

fn begin_run(world: &mut World, run: u8) {
    let begin = ImportBegin { source: list(), import: ImportId([run; 16]) };
    send(world, "officer", Command::BeginRun(BeginRun { begin, run: RunNumber(run.into()) }));
}

fn import(world: &mut World, run: u8, edition: &[Option<&str>]) {
    begin_run(world, run);
    let entries: Vec<_> =
        REFERENCES.into_iter().zip(edition).filter_map(|(reference, content)| Some((reference, (*content)?))).collect();
    for envelope in [world.import_batch(run, &entries), world.import_sweep(run, None)] {
        assert_eq!(code(&world.apply(&envelope)), None);
    }
}

fn undo(world: &mut World, run: u8) {
    begin_run(world, 99);
    let ids = REFERENCES.map(source_id).into();
    let undo = UndoImport { source: list(), import: ImportId([99; 16]), run: run.into(), ids, event: event() };
    assert_eq!(code(&send(world, "officer", Command::UndoImport(undo))), None);
}

fn contents(world: &World) -> [Option<Vec<u8>>; 5] {
    let records = REFERENCES.map(|reference| world.record(Dataset::Tecs, source_id(reference)).expect("reads"));
    records.map(|record| record.filter(|it| it.header.state == RecordState::Active).map(|it| it.sealed.ciphertext))
}

#[test]
fn an_undo_keeps_a_later_edit() {
    let world = &mut World::default();
    import(world, 1, &[Some("old"), Some("old")]);
    import(world, 2, &[Some("new"), Some("new")]);
    let edit = world.propose_edit(source_id("a"), Some("edited"), "edited");
    world.apply(&edit);
    undo(world, 2);
    assert_eq!(contents(world)[..2], [Some(b"edited".to_vec()), Some(b"old".to_vec())]);
}

fn edition() -> impl Strategy<Value = Vec<Option<&'static str>>> {
    prop::collection::vec(prop::sample::select(vec![None, Some("x"), Some("y")]), REFERENCES.len())
}

proptest! {
    #[test]
    fn an_undo_restores_the_source_as_it_was_before_the_run(
        earlier in prop::collection::vec(edition(), 0..4),
        attempts in prop::collection::vec(edition(), 1..3),
    ) {
        let world = &mut World::default();
        earlier.iter().zip(1..).for_each(|(edition, run)| import(world, run, edition));
        let before = contents(world);
        attempts.iter().for_each(|edition| import(world, 9, edition));
        for _ in 0..2 {
            undo(world, 9);
            prop_assert_eq!(&contents(world), &before);
        }
        // What was restored belongs to the source again.
        import(world, 100, &[]);
        prop_assert!(contents(world).iter().all(Option::is_none));
    }
}
