//! The bank of known bugs: each is planted, and seeds are run until an oracle catches it. It proves that the net catches.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use model::base::known_bugs::{self, KnownBug};

use crate::ledger::Ledger;
use crate::outcome::Outcome;
use crate::pool::{self, Job};
use crate::topics;
use crate::world::World;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Seeds that a bug may take to be caught.
const SEEDS_MAX: u64 = 100;

/// Lines of `bug seed oracle`: where each bug was last caught. `chaos bugs --record` rewrites them.
const RECORDED: &str = include_str!("../bug-seeds.txt");

/// A bug of the bank.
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
        KnownBug::ALL.iter().copied().map(Self::Known).chain(of_topics)
    }

    fn name(self) -> &'static str {
        match self {
            Self::Known(bug) => bug.name(),
            Self::OfTopic { name, .. } => name,
        }
    }

    /// Switches the bug on for the rest of the process.
    pub fn plant(self) {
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

    fn kept_world(self) -> Option<&'static str> {
        match self {
            Self::Known(bug) => kept_world(bug),
            Self::OfTopic { .. } => None,
        }
    }
}

impl std::fmt::Display for Bug {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// The seed that last caught a bug.
fn recorded_seed(bug: Bug) -> Option<u64> {
    RECORDED.lines().find_map(|line| line.strip_prefix(bug.name())?.strip_prefix(' ')?.split(' ').next()?.parse().ok())
}

/// Replaces or adds a bug's line in a file of recorded seeds.
fn record(file: &Path, bug: Bug, seed: u64, oracle: &str) -> std::io::Result<()> {
    let (text, own) = (std::fs::read_to_string(file)?, format!("{bug} {seed} {oracle}"));
    let others = text.lines().filter(|line| line.split(' ').next() != Some(bug.name()));
    let mut lines: Vec<&str> = others.chain([own.as_str()]).collect();
    lines.sort_unstable();
    std::fs::write(file, lines.join("\n") + "\n")
}

/// The first oracle that fired among those that a bug is made for.
fn catcher(bug: Bug, outcome: &Outcome) -> Option<String> {
    outcome.broken.iter().map(|it| it.promise.clone()).find(|it| bug.aims().contains(&it.as_str()))
}

/// Runs each bug at its recorded seed, in parallel. Returns seed and oracle of those that are still caught there.
fn caught_as_recorded(bugs: &[Bug]) -> Result<BTreeMap<Bug, (u64, String)>> {
    let job = |bug: &Bug| Some(Job { seed: recorded_seed(*bug)?, bug: Some(bug.to_string()), world: None });
    let mut caught = BTreeMap::new();
    pool::run(bugs.iter().filter_map(job), |job, outcome| {
        let bug = job.bug.and_then(|name| find(&name).ok());
        caught.extend(bug.and_then(|bug| Some((bug, (job.seed, catcher(bug, &outcome)?)))));
        true
    })?;
    Ok(caught)
}

/// The first seed that catches a bug, with the oracle. Alarms of other oracles go to `others`.
fn search(bug: Bug, others: &mut Vec<String>) -> Result<Option<(u64, String)>> {
    let mut caught = None;
    let jobs = bug.seeds().into_iter().map(|seed| Job { seed, bug: Some(bug.to_string()), world: None });
    pool::run(jobs, |job, outcome| {
        let Some(oracle) = catcher(bug, &outcome) else {
            others.extend(outcome.broken.first().map(|broken| format!("{} at seed {}", broken.promise, job.seed)));
            return true;
        };
        // A smaller seed may finish later and replace it.
        caught = Some((job.seed, oracle));
        false
    })?;
    Ok(caught)
}

/// The oracles that a bug is made for: caught by another one, it may be something else that was caught.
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
        Bug::BatchAcknowledgedBeforeQuorum => &["Raft", "AppendOnlyAudit", "NoUnauditedAnswer", "SameState"],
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
        Bug::TokensStayBehind | Bug::EveryCopyAnswers => &["NoMissedLookout", "TwoWorlds"],
    }
}

/// The bug of a name.
pub fn find(name: &str) -> Result<Bug> {
    let found = Bug::all().find(|bug| bug.name() == name);
    found.ok_or_else(|| {
        let names: Vec<&str> = Bug::all().map(|bug| bug.name()).collect();
        format!("there is no known bug `{name}`; there are {}", names.join(", ")).into()
    })
}

fn passes(ledger: &mut Ledger, seed: u64) -> Result<bool> {
    if ledger.passed(seed).is_some() {
        return Ok(true);
    }
    let mut passed = false;
    pool::run(std::iter::once(Job::seed(seed)), |_, outcome| {
        passed = outcome.passed() && ledger.note(&outcome).is_ok();
        true
    })?;
    Ok(passed)
}

/// The world in which a bug was once found, or one made for it, where few drawn ones come to it.
fn kept_world(bug: KnownBug) -> Option<&'static str> {
    match bug {
        KnownBug::LeaderAlwaysFresh => {
            Some(include_str!("../scenarios/a-leader-whose-disk-was-slow-called-its-copy-fresh.json"))
        }
        KnownBug::BatchAcknowledgedBeforeQuorum => {
            Some(include_str!("../worlds/each-node-in-turn-is-alone-with-its-clients.json"))
        }
        KnownBug::LostDiskVotes => Some(include_str!("../scenarios/an-emptied-voter-elected-a-stale-leader.json")),
        KnownBug::LeaderWithoutQuorumKeepsBeating => {
            Some(include_str!("../scenarios/a-leader-without-a-quorum-blocked-the-election.json"))
        }
        KnownBug::SilentNodesRetried => Some(include_str!("../scenarios/a-client-retried-silent-nodes.json")),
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
        KnownBug::SkippedShard => Some(include_str!("../worlds/a-port-reaches-a-shard-only-through-mirrors.json")),
        KnownBug::WatchNeedsEveryGroup => {
            Some(include_str!("../worlds/lookouts-follow-manifests-through-a-split-and-a-lost-group.json"))
        }
        KnownBug::StaleRoute | KnownBug::WatchMarkIgnored => {
            Some(include_str!("../worlds/a-mirror-lags-through-a-move.json"))
        }
        _ => None,
    }
}

/// The oracle that catches a bug in a world which passes without it.
fn caught_in(world: &str, bug: Bug) -> Result<Option<String>> {
    let jobs = [Some(bug.name().to_string()), None].map(|bug| Job { seed: 0, bug, world: Some(world.to_string()) });
    let (mut caught, mut passes) = (None, false);
    pool::run(jobs.into_iter(), |job, outcome| {
        match job.bug {
            Some(_) => caught = catcher(bug, &outcome),
            None => passes = outcome.passed(),
        }
        true
    })?;
    Ok(caught.filter(|_| passes))
}

/// Runs the bugs of these names, or all of them, or as many as are to be rotated; true if each was caught.
pub fn bank(names: &[String], rotate: Option<usize>) -> Result<bool> {
    bank_recording(names, rotate, None)
}

/// As [`bank`], and writes the seed that catches each bug to a file like `bug-seeds.txt`.
pub fn bank_recording(names: &[String], rotate: Option<usize>, file: Option<&Path>) -> Result<bool> {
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
    let mut all = true;
    let mut ledger = Ledger::open()?;
    let mut recorded = caught_as_recorded(&bugs)?;
    for bug in bugs {
        if let Some(promise) = bug.kept_world().map(|world| caught_in(world, bug)).transpose()?.flatten() {
            writeln!(out, "{bug}: caught by {promise} in the world that is kept for it")?;
            continue;
        }
        let mut others = Vec::new();
        let caught = match recorded.remove(&bug) {
            None => search(bug, &mut others)?,
            caught => caught,
        };
        match caught {
            Some((seed, oracle)) => {
                // Without the bug the seed must pass, or something else was caught.
                if !passes(&mut ledger, seed)? {
                    return Err(format!("seed {seed} fails without any bug").into());
                }
                let stale = if recorded_seed(bug) == Some(seed) { "" } else { ", which is not its recorded seed" };
                writeln!(out, "{bug}: caught by {oracle} at seed {seed}{stale}")?;
                if let Some(file) = file {
                    record(file, bug, seed, &oracle).map_err(|error| format!("{}: {error}", file.display()))?;
                }
            }
            None => {
                all = false;
                writeln!(out, "{bug}: NOT CAUGHT in {SEEDS_MAX} seeds; other alarms: {}", others.join(", "))?;
            }
        }
        out.flush()?;
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_has_a_recorded_seed_or_a_saved_world() {
        let missing = Bug::all().filter(|bug| recorded_seed(*bug).is_none() && bug.kept_world().is_none());
        assert_eq!(
            missing.map(|bug| bug.name()).collect::<Vec<_>>(),
            [""; 0],
            "run `chaos bugs --record chaos/bug-seeds.txt`"
        );
    }
}
