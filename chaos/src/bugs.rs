//! The injected bugs. Each is enabled in turn and seeds are run until an oracle catches it, which shows that
//! the oracles work.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use model::base::known_bugs::{self, KnownBug};

use crate::ledger::Ledger;
use crate::outcome::Outcome;
use crate::pool::{self, Job};
use crate::topics;
use crate::world::World;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The maximum number of seeds tried for a bug.
const SEEDS_MAX: u64 = 100;
/// Before those seeds, the world that last caught the bug is retried with this many different timing seeds.
const TIMINGS_MAX: u64 = 12;

/// Lines of `bug trial oracle`: where each bug was last caught. `chaos bugs --record` rewrites them.
const RECORDED: &str = include_str!("../bug-seeds.txt");

static IS_ANY_PLANTED: AtomicBool = AtomicBool::new(false);

/// Whether this process runs with a bug.
pub(crate) fn is_any_planted() -> bool {
    IS_ANY_PLANTED.load(Ordering::Relaxed)
}

/// An injected bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bug {
    Known(KnownBug),
    OfTopic { name: &'static str, topic: &'static str, aims: &'static [&'static str] },
}

impl Bug {
    fn all() -> impl Iterator<Item = Self> {
        let of_topics = topics::ALL.iter().flat_map(|topic| {
            topic.bugs.iter().map(|bug| Self::OfTopic { name: bug.name, topic: topic.name, aims: bug.aims })
        });
        // `LeaderRestored` is harmless now. It only sets `enable_leader_restore`, with which openraft 0.10.2 starts a new
        // term instead of resuming the old one.
        let known = KnownBug::ALL.iter().copied().filter(|bug| *bug != KnownBug::LeaderRestored);
        known.map(Self::Known).chain(of_topics)
    }

    fn name(self) -> &'static str {
        match self {
            Self::Known(bug) => bug.name(),
            Self::OfTopic { name, .. } => name,
        }
    }

    /// Switches the bug on for the rest of the process.
    pub fn plant(self) {
        IS_ANY_PLANTED.store(true, Ordering::Relaxed);
        match self {
            Self::Known(bug) => known_bugs::plant(bug),
            Self::OfTopic { name, .. } => known_bugs::inject(name),
        }
    }

    fn aims(self) -> &'static [&'static str] {
        match self {
            Self::Known(bug) => aims(bug),
            Self::OfTopic { aims, .. } => aims,
        }
    }

    /// The seeds in which to search for it.
    fn seeds(self) -> Vec<u64> {
        let Self::OfTopic { topic, .. } = self else { return (1..=SEEDS_MAX).collect() };
        let seeds = topics::FIRST_SEED..topics::FIRST_SEED + 200 * SEEDS_MAX;
        seeds.filter(|seed| World::of(*seed).topic.as_deref() == Some(topic)).take(SEEDS_MAX as usize).collect()
    }

    fn saved_world(self) -> Option<&'static str> {
        match self {
            Self::Known(bug) => saved_world(bug),
            Self::OfTopic { .. } => None,
        }
    }
}

impl std::fmt::Display for Bug {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// A run in which to look for a bug, written `SEED` or `kept`, with `/TIMING` unless that is 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Trial {
    /// None for the bug's saved world.
    seed: Option<u64>,
    timing: u64,
}

impl Trial {
    fn parse(text: &str) -> Option<Self> {
        let (world, timing) = text.split_once('/').unwrap_or((text, "0"));
        let seed = if world == "kept" { None } else { Some(world.parse().ok()?) };
        Some(Self { seed, timing: timing.parse().ok()? })
    }

    /// The run without the bug.
    fn job(self, bug: Bug) -> Result<Job> {
        let world = match self {
            Self { seed: Some(seed), timing: 0 } => return Ok(Job::seed(seed)),
            Self { seed: Some(seed), .. } => World::of(seed),
            Self { seed: None, .. } => serde_json::from_str(bug.saved_world().ok_or("the bug has no kept world")?)?,
        };
        let world = serde_json::to_string(&World { timing: self.timing, ..world })?;
        Ok(Job { seed: self.timing, bug: None, world: Some(world) })
    }

    fn job_with(self, bug: Bug) -> Result<Job> {
        Ok(Job { bug: Some(bug.to_string()), ..self.job(bug)? })
    }
}

impl std::fmt::Display for Trial {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.seed.map_or("kept".into(), |seed| seed.to_string()))?;
        if self.timing == 0 { Ok(()) } else { write!(f, "/{}", self.timing) }
    }
}

/// A trial that caught a bug, with the oracle.
type Catch = (Trial, String);

/// The trial that last caught a bug.
fn recorded(bug: Bug) -> Option<Trial> {
    let listed = |line: &str| Trial::parse(line.strip_prefix(bug.name())?.strip_prefix(' ')?.split(' ').next()?);
    RECORDED.lines().find_map(listed).or(bug.saved_world().map(|_| Trial { seed: None, timing: 0 }))
}

/// Replaces or adds a bug's line in a file of recorded seeds.
fn record(file: &Path, bug: Bug, (trial, oracle): &Catch) -> std::io::Result<()> {
    let (text, new_line) = (std::fs::read_to_string(file)?, format!("{bug} {trial} {oracle}"));
    let others = text.lines().filter(|line| line.split(' ').next() != Some(bug.name()));
    let mut lines: Vec<&str> = others.chain([new_line.as_str()]).collect();
    lines.sort_unstable();
    std::fs::write(file, lines.join("\n") + "\n")
}

/// The first oracle that fired, among those that must catch the bug.
fn catching_oracle(bug: Bug, outcome: &Outcome) -> Option<String> {
    outcome.broken.iter().map(|it| it.promise.clone()).find(|it| bug.aims().contains(&it.as_str()))
}

/// Runs each bug in its recorded trial, in parallel. Returns those that are still caught there.
fn caught_as_recorded(bugs: &[Bug]) -> Result<BTreeMap<Bug, Catch>> {
    let jobs = bugs.iter().filter_map(|bug| Some(recorded(*bug)?.job_with(*bug))).collect::<Result<Vec<_>>>()?;
    let mut caught = BTreeMap::new();
    pool::run(jobs.into_iter(), |job, outcome| {
        let bug = job.bug.and_then(|name| find(&name).ok());
        caught.extend(bug.and_then(|bug| Some((bug, (recorded(bug)?, catching_oracle(bug, &outcome)?)))));
        true
    })?;
    Ok(caught)
}

/// Looks for a trial that catches a bug. Other timings of the world that caught it before are the likeliest, so they
/// come first. Violations from oracles that are not expected to catch the bug go to `others`.
fn search(bug: Bug, others: &mut Vec<String>) -> Result<Option<Catch>> {
    let retimed = recorded(bug).into_iter().flat_map(|last| {
        (1..=TIMINGS_MAX).filter(move |timing| *timing != last.timing).map(move |timing| Trial { timing, ..last })
    });
    if let Some(caught) = first_catch(bug, &Vec::from_iter(retimed), others)? {
        return Ok(Some(caught));
    }
    let fresh = bug.seeds().into_iter().map(|seed| Trial { seed: Some(seed), timing: 0 });
    first_catch(bug, &Vec::from_iter(fresh), others)
}

/// The earliest trial that catches the bug. The trials must differ in either seed or timing, in ascending order.
fn first_catch(bug: Bug, trials: &[Trial], others: &mut Vec<String>) -> Result<Option<Catch>> {
    let jobs = trials.iter().map(|trial| trial.job_with(bug)).collect::<Result<Vec<_>>>()?;
    let trial_of = BTreeMap::from_iter(jobs.iter().map(|job| job.seed).zip(trials.iter().copied()));
    let mut caught = None;
    pool::run(jobs.into_iter(), |job, outcome| {
        let trial = trial_of[&job.seed];
        let Some(oracle) = catching_oracle(bug, &outcome) else {
            others.extend(outcome.broken.first().map(|broken| format!("{} at {trial}", broken.promise)));
            return true;
        };
        // Trials run in parallel, so an earlier trial may still finish and replace this catch.
        caught = Some((trial, oracle));
        false
    })?;
    Ok(caught)
}

/// The oracles that must catch a bug. An alarm of any other oracle may have a different cause.
fn aims(bug: KnownBug) -> &'static [&'static str] {
    use KnownBug as Bug;
    match bug {
        Bug::AnswerBeforeSync => {
            &["Raft", "Running", "Durable", "SameState", "Linearizable", "AppendOnlyAudit", "NoMissedLookout"]
        }
        Bug::VoteNotSynced => &["Raft", "Running", "Durable", "SameState", "AppendOnlyAudit"],
        Bug::LeaderRestored => &["Raft", "Running", "Durable", "SameState", "AppendOnlyAudit"],
        Bug::LostDiskVotes => &["Raft", "Durable", "SameState", "NoMissedLookout"],
        Bug::LeaderWithoutQuorumKeepsBeating => &["Available"],
        Bug::AppliedIndexOutsideTheBatch => &["SameState", "AppendOnlyAudit", "OutboxOnce", "ExactlyOnce"],
        Bug::AuditAfterRelease | Bug::ReceiptsMixedUp => &["NoUnauditedAnswer"],
        Bug::PayloadKeyShared | Bug::PayloadKeySharedBetweenBuckets => &["Sealed"],
        Bug::BatchAcknowledgedBeforeQuorum => &["Raft", "Running", "AppendOnlyAudit", "NoUnauditedAnswer", "SameState"],
        Bug::RequestIdsNotInSnapshot => &["SameState", "ExactlyOnce"],
        Bug::SnapshotPositionBeforeData => &["SameState", "AppendOnlyAudit", "Running"],
        Bug::LearnerCountedInQuorum => &["Raft", "Running", "Durable", "SameState", "Linearizable"],
        Bug::ReadWithoutQuorum | Bug::FollowerServesLinearizable => &["Linearizable", "NoMissedLookout"],
        Bug::QueueNotSearched | Bug::IndexerSkipsAfterRestart | Bug::FeedTrimmedTooFar | Bug::RemovedIsStillFound => {
            &["NoMissedLookout"]
        }
        Bug::TimeRunsBack => &["Time"],
        Bug::OutboxTakenTwice => &["OutboxOnce"],
        Bug::LogPurgedAboveFlushed => &["Running", "Durable", "SameState"],
        Bug::OrderVariesInApply => &["SameState", "AppendOnlyAudit"],
        Bug::SequenceStandsStill
        | Bug::SequenceResetAfterRestart
        | Bug::YearFollowsNothing
        | Bug::RootOverReorderedLeaves => &["AppendOnlyAudit"],
        Bug::StaleCopyLooksFresh
        | Bug::WaitingMessageLooksFresh
        | Bug::UnconfirmedLeaderBelieved
        | Bug::LeaderAlwaysFresh => &["Dated"],
        Bug::DamagedSnapshotTaken => &["SameState", "AppendOnlyAudit", "Running"],
        Bug::WeakeningAppliedAtOnce => &["TwoPeople"],
        Bug::VersionNotCompared => &["Linearizable"],
        Bug::PartialLooksWhole | Bug::HitsCutByScore => &["NoMissedLookout"],
        Bug::AnswerBeforeCommit => &["Durable", "Linearizable", "NoMissedLookout", "NoUnauditedAnswer", "ExactlyOnce"],
        Bug::DirectoryPlacedFirst => &["Live"],
        Bug::DeadConnectionKept | Bug::SilentNodesRetried => &["Live", "Available"],
        Bug::PolicyVersionMissing => &["NoMissedLookout", "SameAnswer"],
        Bug::OrderByReplica | Bug::ScoreByMachine => &["SameAnswer", "NoMissedLookout"],
        Bug::KeyMissing | Bug::BoundCutsTooEarly | Bug::NotTheBest => &["NoMissedLookout"],
        Bug::EndedOverrideApplies | Bug::OverrideOfAnybody => &["Overridden"],
        Bug::LanesOfTwoGroups => &["NoUnauditedAnswer", "ExactlyOnce", "OutboxOnce"],
        Bug::HiddenRecordOpened
        | Bug::CallerOfAnother
        | Bug::StaleDirectoryDecides
        | Bug::SessionOutlivesSuspension
        | Bug::ErrorTellsOfHidden
        | Bug::LevelFourInTheSharedIndex
        | Bug::FloorNotChecked
        | Bug::DecisionNeverLapses
        | Bug::WholeHitAtTheLane
        | Bug::FirstPoliciesStay
        | Bug::WindowNeverCloses
        | Bug::VerbsNotToldApart => &["NoUnauthorisedByte"],
        Bug::BearersCountedBeforeTheCut => &["TwoWorlds"],
        Bug::UsedCodeTakenAgain | Bug::RightPasswordOpensTheLock => &["SignedOn"],
        Bug::HiddenTakesAPlace => &["NoMissedLookout"],
        Bug::SecondKeyStands => &["Sealed", "NoMissedLookout", "NoUnauditedAnswer", "Live"],
        Bug::DenialsCountedPerNode => &["Suspended"],
        Bug::BudgetPerNode => &["Harvested"],
        Bug::SignatureNotChecked => &["Signed"],
        Bug::RetryCreatesAgain => &["ExactlyOnce", "Durable", "Linearizable"],
        Bug::RetryCrossesAgain | Bug::DecisionDatedAtDelivery => &["Encounters"],
        Bug::LinkEndedAtOneEnd => &["Links"],
        Bug::DeadlineByOwnClock => &["Deadlines", "NoMissedLookout"],
        Bug::NoticePutInAgain => &["Notices"],
        Bug::SpoolsNotSynced | Bug::SpoolForgottenUntaken => &["NoUnauditedAnswer", "Islands"],
        Bug::SpoolTakenTwice => &["Islands", "NoUnauditedAnswer"],
        Bug::IslandShowsWhole => &["NoUnauthorisedByte"],
        Bug::IslandLooksFresh => &["Dated"],
        Bug::JudgedSinceTheReturn => &["Islands"],
        Bug::RaisedWithoutAsking | Bug::NewCommandBeforeItsLevel => &["Running"],
        Bug::NewRowsBeforeTheirLevel => &["SameState"],
        Bug::SequencesStayBehind => &["OutboxOnce", "NoUnauditedAnswer", "ExactlyOnce"],
        Bug::BackupWithoutBarrier | Bug::LanesNotMended => &["Restored"],
        Bug::PurgeTooEarly | Bug::PurgeIgnoresHold | Bug::RestoreResurrects => &["Retained"],
        Bug::NoOtherLogStandsIn => &["Available", "Live", "Islands"],
        Bug::SkippedShard | Bug::StaleRoute => &["Complete"],
        Bug::WatchMarkIgnored => &["Dated"],
        Bug::WatchNeedsEveryGroup => &["Withdrawn"],
        Bug::ReceiptNamesTheHomeLog => &["NoUnauditedAnswer"],
        Bug::TokensStayBehind => &["Complete", "NoMissedLookout", "TwoWorlds"],
        Bug::EveryCopyAnswers => &["NoMissedLookout", "TwoWorlds"],
    }
}

/// The bug with this name.
pub fn find(name: &str) -> Result<Bug> {
    let found = Bug::all().find(|bug| bug.name() == name);
    found.ok_or_else(|| {
        let names: Vec<&str> = Bug::all().map(|bug| bug.name()).collect();
        format!("no injected bug is named `{name}`; choose from {}", names.join(", ")).into()
    })
}

/// Each trial must pass without its bug; otherwise the alarm had a different cause.
fn require_passes(caught: &BTreeMap<Bug, Catch>) -> Result<()> {
    let (mut ledger, mut jobs, mut failure) = (Ledger::open()?, BTreeMap::new(), None);
    for (bug, (trial, _)) in caught {
        let job = trial.job(*bug)?;
        if job.world.is_some() || ledger.passed(job.seed).is_none() {
            jobs.insert((job.seed, job.world), format!("{trial}, which caught {bug},"));
        }
    }
    pool::run(jobs.keys().cloned().map(|(seed, world)| Job { seed, bug: None, world }), |job, outcome| {
        if let Some(broken) = outcome.broken.first() {
            let trial = &jobs[&(job.seed, job.world)];
            failure = Some(format!("{trial} fails without any bug: {}: {}", broken.promise, broken.what));
        } else if job.world.is_none() {
            failure = failure.take().or(ledger.note(&outcome).err().map(|error| error.to_string()));
        }
        true
    })?;
    failure.map_or(Ok(()), |failure| Err(failure.into()))
}

/// A saved world for a bug that few random worlds trigger: the one in which it was found, or one written for it.
fn saved_world(bug: KnownBug) -> Option<&'static str> {
    match bug {
        KnownBug::LeaderAlwaysFresh => {
            Some(include_str!("../scenarios/a-leader-whose-disk-was-slow-called-its-copy-fresh.json"))
        }
        KnownBug::BatchAcknowledgedBeforeQuorum => {
            Some(include_str!("../worlds/each-node-in-turn-outlives-the-others.json"))
        }
        KnownBug::LostDiskVotes => Some(include_str!("../scenarios/an-emptied-voter-elected-a-stale-leader.json")),
        KnownBug::LeaderWithoutQuorumKeepsBeating => {
            Some(include_str!("../scenarios/a-leader-without-a-quorum-blocked-the-election.json"))
        }
        KnownBug::SilentNodesRetried => {
            Some(include_str!("../worlds/clients-return-to-the-node-before-three-silent-ones.json"))
        }
        KnownBug::DeadConnectionKept => {
            Some(include_str!("../scenarios/operators-asked-again-and-again-over-a-dead-connection.json"))
        }
        KnownBug::NoOtherLogStandsIn => Some(include_str!("../worlds/the-only-regions-audit-group-is-lost.json")),
        KnownBug::DirectoryPlacedFirst => {
            Some(include_str!("../scenarios/a-new-node-led-the-directory-and-reached-no-other-group.json"))
        }
        KnownBug::PurgeTooEarly | KnownBug::PurgeIgnoresHold | KnownBug::RestoreResurrects => {
            Some(include_str!("../worlds/purges-race-holds-and-moves.json"))
        }
        KnownBug::FloorNotChecked => Some(include_str!("../worlds/a-node-hears-of-revocations-late.json")),
        KnownBug::SkippedShard => Some(include_str!("../worlds/a-port-reaches-a-shard-only-through-mirrors.json")),
        KnownBug::WatchNeedsEveryGroup => {
            Some(include_str!("../worlds/lookouts-follow-manifests-through-a-split-and-a-lost-group.json"))
        }
        KnownBug::StaleRoute | KnownBug::WatchMarkIgnored | KnownBug::TokensStayBehind => {
            Some(include_str!("../worlds/a-mirror-lags-through-a-move.json"))
        }
        _ => None,
    }
}

/// Runs the named bugs, all bugs, or a rotating subset. Returns whether each was caught.
/// With `file`, writes the seed that catches each bug in the format of `bug-seeds.txt`.
pub fn catch_all(names: &[String], rotate: Option<usize>, file: Option<&Path>) -> Result<bool> {
    let mut bugs = Vec::new();
    for name in names {
        bugs.push(find(name)?);
    }
    if names.is_empty() {
        bugs = Bug::all().collect();
    }
    if let Some(count) = rotate {
        let days = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH)?.as_secs() / 86_400;
        let first = days as usize * count % bugs.len().max(1);
        bugs = bugs.iter().cycle().skip(first).take(count.min(bugs.len())).copied().collect();
    }
    let mut out = std::io::stdout().lock();
    let mut caught = caught_as_recorded(&bugs)?;
    for (bug, (trial, oracle)) in &caught {
        writeln!(out, "{bug}: caught by {oracle} at {trial}")?;
    }
    let missed = Vec::from_iter(bugs.into_iter().filter(|bug| !caught.contains_key(bug)));
    if !missed.is_empty() {
        writeln!(out, "searching for {}", Vec::from_iter(missed.iter().map(|bug| bug.name())).join(" "))?;
    }
    for bug in &missed {
        let mut others = Vec::new();
        let Some(catch) = search(*bug, &mut others)? else {
            writeln!(out, "{bug}: NOT CAUGHT in {SEEDS_MAX} seeds; other alarms: {}", others.join(", "))?;
            continue;
        };
        writeln!(out, "{bug}: caught by {} at {}, which is not its recorded seed", catch.1, catch.0)?;
        caught.insert(*bug, catch);
    }
    require_passes(&caught)?;
    if let Some(file) = file {
        for (bug, catch) in caught.iter().filter(|(bug, _)| missed.contains(bug)) {
            record(file, *bug, catch).map_err(|error| format!("{}: {error}", file.display()))?;
        }
    }
    Ok(missed.iter().all(|bug| caught.contains_key(bug)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_has_a_recorded_seed_or_a_saved_world() {
        let missing = Bug::all().filter(|bug| recorded(*bug).is_none());
        assert_eq!(
            missing.map(|bug| bug.name()).collect::<Vec<_>>(),
            [""; 0],
            "run `chaos bugs --record chaos/bug-seeds.txt`"
        );
    }

    #[test]
    fn a_trial_is_read_as_it_is_written() {
        for text in ["569", "569/3", "kept", "kept/12"] {
            assert_eq!(Trial::parse(text).map(|trial| trial.to_string()).as_deref(), Some(text));
        }
        assert_eq!(["", "569/", "x/1"].map(Trial::parse), [None; 3]);
    }
}
