//! Bugs that are injected one at a time to prove that the simulation's oracles and the property tests catch them.
//!
//! Without the cargo feature `known-bugs`, which only `chaos` enables, [`planted`] is always `false` and the bugs are
//! compiled out.

/// Whether this build supports bug injection. `portcullis-node --version` reports it, and `scripts/package` refuses
/// such a build.
pub const COMPILED_IN: bool = cfg!(feature = "known-bugs");

macro_rules! bugs {
    ($($(#[$meta:meta])* $name:literal => $bug:ident),+ $(,)?) => {
        /// An injectable bug.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum KnownBug { $($(#[$meta])* $bug),+ }

        impl KnownBug {
            /// All injectable bugs.
            pub const ALL: &[Self] = &[$(Self::$bug),+];

            /// The bug's name.
            pub fn name(self) -> &'static str {
                match self { $(Self::$bug => $name),+ }
            }
        }
    };
}

bugs! {
    /// An append is acknowledged before its bytes are synced.
    "answer-before-sync" => AnswerBeforeSync,
    /// A vote is given before it is synced.
    "vote-not-synced" => VoteNotSynced,
    /// A restarted leader keeps leading its old term, even if it lost data.
    "leader-restored" => LeaderRestored,
    /// A node with an empty or outdated data directory votes under its old id, unless a reachable leader remembers it.
    "lost-disk-votes" => LostDiskVotes,
    /// A leader that has lost its quorum goes on renewing the leases of the followers that it reaches.
    "leader-without-quorum-keeps-beating" => LeaderWithoutQuorumKeepsBeating,
    /// The applied index is written after the batch that it belongs to.
    "applied-index-outside-the-batch" => AppliedIndexOutsideTheBatch,
    /// A response is sent before its audit event is durable.
    "audit-after-release" => AuditAfterRelease,
    /// Events of one entry are acknowledged with each other's receipts.
    "receipts-mixed-up" => ReceiptsMixedUp,
    /// A snapshot lacks the remembered request ids.
    "request-ids-not-in-snapshot" => RequestIdsNotInSnapshot,
    /// A snapshot's data is newer than the log position that it declares.
    "snapshot-position-before-data" => SnapshotPositionBeforeData,
    /// An unreachable voter counts as reached as long as there is a learner.
    "learner-counted-in-quorum" => LearnerCountedInQuorum,
    /// A snapshot with corrupt rows is installed.
    "damaged-snapshot-taken" => DamagedSnapshotTaken,
    /// A leader returns a read index without confirming its leadership.
    "read-without-quorum" => ReadWithoutQuorum,
    /// A follower serves linearizable reads from its local state.
    "follower-serves-linearizable" => FollowerServesLinearizable,
    /// Records that are applied but not yet indexed are not searched.
    "queue-not-searched" => QueueNotSearched,
    /// An index that is behind the start of its trimmed feed is treated as complete.
    "indexer-skips-after-restart" => IndexerSkipsAfterRestart,
    /// The feed is trimmed past the indexed position.
    "feed-trimmed-too-far" => FeedTrimmedTooFar,
    /// A removed record is still found.
    "removed-is-still-found" => RemovedIsStillFound,
    /// Log time follows the leader's clock backwards.
    "time-runs-back" => TimeRunsBack,
    /// A duplicate outbox message is applied again.
    "outbox-taken-twice" => OutboxTakenTwice,
    /// The log is purged up to a snapshot that was not made durable.
    "log-purged-above-flushed" => LogPurgedAboveFlushed,
    /// An entry's effect depends on the batch that it is applied in.
    "order-varies-in-apply" => OrderVariesInApply,
    /// A replica counts as fresh after any message from a node that claims leadership.
    "stale-copy-looks-fresh" => StaleCopyLooksFresh,
    /// A delayed message is treated as if it was sent on arrival.
    "waiting-message-looks-fresh" => WaitingMessageLooksFresh,
    /// A leader's message is trusted without confirmation by a quorum.
    "unconfirmed-leader-believed" => UnconfirmedLeaderBelieved,
    /// A leader's replica counts as fresh regardless of its applied index.
    "leader-always-fresh" => LeaderAlwaysFresh,
    /// An update does not check its expected version.
    "version-not-compared" => VersionNotCompared,
    /// An edit that weakens an approved lookout takes effect without a second person.
    "weakening-applied-at-once" => WeakeningAppliedAtOnce,
    /// A response does not report a group that failed to answer.
    "partial-looks-whole" => PartialLooksWhole,
    /// A create is acknowledged before it is committed.
    "answer-before-commit" => AnswerBeforeCommit,
    /// Every second node orders hits differently.
    "order-by-replica" => OrderByReplica,
    /// Every second key of a word is missing from the index dictionary.
    "key-missing" => KeyMissing,
    /// A record is scored only if its upper bound is well above the hit threshold.
    "bound-cuts-too-early" => BoundCutsTooEarly,
    /// The last digit of a score differs on every second node, as it might with floating point.
    "score-by-machine" => ScoreByMachine,
    /// A response omits the policy version.
    "policy-version-missing" => PolicyVersionMissing,
    /// When there are more hits than the limit, arbitrary ones are returned instead of the best.
    "not-the-best" => NotTheBest,
    /// A dead connection is kept.
    "dead-connection-kept" => DeadConnectionKept,
    /// Each retry of a create makes a new record.
    "retry-creates-again" => RetryCreatesAgain,
    /// Each retry of a disposition records its crossings again.
    "retry-crosses-again" => RetryCrossesAgain,
    /// An override that was ended goes on applying.
    "ended-override-applies" => EndedOverrideApplies,
    /// An override applies to everyone who matches its lookout.
    "override-of-anybody" => OverrideOfAnybody,
    /// The directory's outbox messages share the queues of records groups, and are dropped as duplicates if a records
    /// group posted first.
    "lanes-of-two-groups" => LanesOfTwoGroups,
    /// A record found by index or id is decrypted without checking its labels.
    "hidden-record-opened" => HiddenRecordOpened,
    /// Cached caller identities and rights are shared between users of one agency.
    "caller-of-another" => CallerOfAnother,
    /// A record hidden from the caller counts against the hit limit.
    "hidden-takes-a-place" => HiddenTakesAPlace,
    /// A stale directory replica keeps making access decisions.
    "stale-directory-decides" => StaleDirectoryDecides,
    /// A session survives the suspension and reinstatement of its account.
    "session-outlives-suspension" => SessionOutlivesSuspension,
    /// The error for a hidden record reveals why the caller may not see it.
    "error-tells-of-hidden" => ErrorTellsOfHidden,
    /// Denials are reported to the directory only when a single node has seen enough of them.
    "denials-counted-per-node" => DenialsCountedPerNode,
    /// Level 4 records are stored in the shared index.
    "level-4-in-the-shared-index" => LevelFourInTheSharedIndex,
    /// A group accepts a change that was authorised before access was revoked.
    "floor-not-checked" => FloorNotChecked,
    /// A group accepts a change whose access decision has expired.
    "decision-never-lapses" => DecisionNeverLapses,
    /// A hidden record is shown in full at the lane.
    "whole-hit-at-the-lane" => WholeHitAtTheLane,
    /// A node never reloads its access policies.
    "first-policies-stay" => FirstPoliciesStay,
    /// When two data encryption keys are created concurrently, the second replaces the first.
    "second-key-stands" => SecondKeyStands,
    /// Two events of a session or port occasionally get the same sequence number.
    "sequence-stands-still" => SequenceStandsStill,
    /// The first event of a year does not link to the end of the previous year.
    "year-follows-nothing" => YearFollowsNothing,
    /// Session and port sequence numbers are kept only in memory and reset on restart.
    "sequence-reset-after-restart" => SequenceResetAfterRestart,
    /// The Merkle tree adds an entry's leaves in a different order than they are stored in.
    "root-over-reordered-leaves" => RootOverReorderedLeaves,
    /// All event payloads of a month are encrypted under one key and not bound to their events.
    "payload-key-shared" => PayloadKeyShared,
    /// Events are encrypted under the newest audit key, regardless of its month.
    "payload-key-shared-between-buckets" => PayloadKeySharedBetweenBuckets,
    /// An unreachable voter of the audit group counts as having stored the events sent to it.
    "batch-acknowledged-before-quorum" => BatchAcknowledgedBeforeQuorum,
    /// A temporary grant of a function never expires.
    "window-never-closes" => WindowNeverCloses,
    /// Daily quotas are counted per node.
    "budget-per-node" => BudgetPerNode,
    /// Unsigned entries can grant rights.
    "signature-not-checked" => SignatureNotChecked,
    /// A message that counts the records with a number includes those hidden from the reader.
    "bearers-counted-before-the-cut" => BearersCountedBeforeTheCut,
    /// Access that an agreement or memorandum grants to one function applies to all functions.
    "verbs-not-told-apart" => VerbsNotToldApart,
    /// The last accepted one-time code is accepted again.
    "used-code-taken-again" => UsedCodeTakenAgain,
    /// The correct password is accepted even when failed attempts have locked the account.
    "right-password-opens-the-lock" => RightPasswordOpensTheLock,
    /// Ending a link removes it from only one of its two records.
    "link-ended-at-one-end" => LinkEndedAtOneEnd,
    /// A lookout stops matching at the lanes as soon as a node's local clock passes its deadline.
    "deadline-by-own-clock" => DeadlineByOwnClock,
    /// A redelivered notice is added to its inbox again.
    "notice-put-in-again" => NoticePutInAgain,
    /// An island answers before its spools are synced.
    "spools-not-synced" => SpoolsNotSynced,
    /// The audit group accepts an island's spooled events twice.
    "spool-taken-twice" => SpoolTakenTwice,
    /// An island discards uploaded events even if the audit group did not accept them.
    "spool-forgotten-untaken" => SpoolForgottenUntaken,
    /// An offline decision is recorded with the time of its delivery.
    "decision-dated-at-delivery" => DecisionDatedAtDelivery,
    /// An island shows records in full, although it cannot know whose access was revoked.
    "island-shows-whole" => IslandShowsWhole,
    /// An island reports its replica as fresh.
    "island-looks-fresh" => IslandLooksFresh,
    /// An island's answers are rechecked against changes since their upload, instead of changes since its replica was
    /// current.
    "judged-since-the-return" => JudgedSinceTheReturn,
    /// The feature level is raised although a node does not support it.
    "raised-without-asking" => RaisedWithoutAsking,
    /// A command is proposed before the feature level allows it.
    "new-command-before-its-level" => NewCommandBeforeItsLevel,
    /// A replica writes the newest format that it supports, instead of the one for its group's feature level.
    "new-rows-before-their-level" => NewRowsBeforeTheirLevel,
    /// A slot moves without the last sequence numbers of its outbox queues.
    "sequences-stay-behind" => SequencesStayBehind,
    /// A record that has moved is not found by its numbers.
    "tokens-stay-behind" => TokensStayBehind,
    /// A group answers from all of its rows, including those of slots that are being moved.
    "every-copy-answers" => EveryCopyAnswers,
    /// A backup assumes that its node has applied every acknowledged write.
    "backup-without-barrier" => BackupWithoutBarrier,
    /// A restore does not reconcile the outbox queues between groups.
    "lanes-not-mended" => LanesNotMended,
    /// A record is purged on the last day of its term.
    "purge-too-early" => PurgeTooEarly,
    /// A held record is purged.
    "purge-ignores-hold" => PurgeIgnoresHold,
    /// A restore does not replay the purges in the retention ledger.
    "restore-resurrects" => RestoreResurrects,
    /// Events wait for their region's audit group although it is lost and another is available.
    "no-other-log-stands-in" => NoOtherLogStandsIn,
    /// A receipt names the node's home audit group instead of the one that stored the event.
    "receipt-names-the-home-log" => ReceiptNamesTheHomeLog,
    /// A placement change is applied to the directory before the other groups.
    "directory-placed-first" => DirectoryPlacedFirst,
    /// Hits are truncated to the limit by score alone, before their actions and overrides are considered.
    "hits-cut-by-score" => HitsCutByScore,
    /// A client forgets which nodes were silent and tries them in list order.
    "silent-nodes-retried" => SilentNodesRetried,
    /// A read of all groups leaves out one that does not answer, and does not say so.
    "skipped-shard" => SkippedShard,
    /// A replica answers a peer's query for a slot that it no longer has.
    "stale-route" => StaleRoute,
    /// A node's copy of the watch list counts as fresh before it has caught up with the position that its group
    /// announced (the watch mark).
    "watch-mark-ignored" => WatchMarkIgnored,
    /// No expected traveller is screened again while any records group is down.
    "watch-needs-every-group" => WatchNeedsEveryGroup,
}

impl std::fmt::Display for KnownBug {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(feature = "known-bugs")]
static PLANTED: std::sync::OnceLock<KnownBug> = std::sync::OnceLock::new();

/// Injects a bug for the rest of the process.
#[cfg(feature = "known-bugs")]
pub fn plant(bug: KnownBug) {
    PLANTED.get_or_init(|| bug);
}

/// Whether a bug is injected.
#[cfg(feature = "known-bugs")]
pub fn planted(bug: KnownBug) -> bool {
    PLANTED.get() == Some(&bug)
}

/// Always `false`: this build does not support bug injection.
#[cfg(not(feature = "known-bugs"))]
#[inline(always)]
pub const fn planted(_: KnownBug) -> bool {
    false
}

#[cfg(feature = "known-bugs")]
static INJECTED: std::sync::OnceLock<&'static str> = std::sync::OnceLock::new();

/// Injects a bug by name for the rest of the process. [`KnownBug`] is part of the released API and cannot gain
/// variants, so later bugs have only names.
#[doc(hidden)]
#[cfg(feature = "known-bugs")]
pub fn inject(name: &'static str) {
    INJECTED.get_or_init(|| name);
}

/// Injects the bug that `name` returns, and returns its name. A build without bug injection never calls `name`.
#[doc(hidden)]
pub fn inject_if_able(name: fn() -> Option<String>) -> Option<&'static str> {
    let name: &'static str = cfg!(feature = "known-bugs").then(name).flatten()?.leak();
    #[cfg(feature = "known-bugs")]
    inject(name);
    Some(name)
}

/// Whether the bug with this name is injected.
#[doc(hidden)]
#[cfg(feature = "known-bugs")]
pub fn injected(name: &str) -> bool {
    INJECTED.get() == Some(&name)
}

/// Always `false`: this build does not support bug injection.
#[doc(hidden)]
#[cfg(not(feature = "known-bugs"))]
#[inline(always)]
pub const fn injected(_: &str) -> bool {
    false
}
