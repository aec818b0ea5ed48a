//! Runs the built-in misuse rules over all new events, and puts their findings in the auditors' queue (decision 144).
//!
//! The leader of the queue's records group does this. Findings are stored together with the position in each log, under
//! keys derived from their events, so a new leader misses no finding and may safely read an event again.

mod look_back;
mod step;
mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::cluster::overview::State;
use prost::Message;
use proto::v1 as message;
use raft::network::Condition;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use self::users::Users;
use crate::records::entries::{Batch, Entries, Expect, is_full};
use crate::records::near::Prepared;
use crate::runtime::error::ApiError;
use crate::services::audit_log::AuditService;
use crate::services::audit_log::queue::{expiry, open, reviewed, scan_state};
use crate::services::shards::log_reads::LogPeriod;
use crate::services::shards::logs::Logs;

/// The pause once every event is scanned.
pub const EVERY: Duration = Duration::from_secs(60);
/// While it is behind, the scan rests this many times as long as it has worked.
const REST_FACTOR: u32 = 3;
const DEADLINE: Duration = Duration::from_secs(5);
const STEP_MAX: Duration = Duration::from_secs(60);
/// How far back a cluster's first scan begins.
const FIRST_MS: u64 = 24 * 60 * 60 * 1_000;
/// `status` warns of a scan that is this far behind.
const STALLED_MS: u64 = 30 * 60 * 1_000;
const STALLED: &str = "misuse-scan-stalled";
const CURSOR: &str = "cursor";
/// The size and lifetime of the cache of colleagues' details, prepared for matching. It is large enough for a national
/// staff, and is renewed often enough to pick up changes to their personal data.
const PREPARED_MAX: usize = 100_000;
const PREPARED_FOR: Duration = Duration::from_secs(10 * 60);

/// The scan's progress.
#[derive(Serialize, Deserialize)]
pub(super) struct Cursor {
    /// The time from which the scan reads a log that has no position yet.
    since: UnixMillis,
    /// The last time at which the scan had read every log to its end.
    pub complete_until: UnixMillis,
    logs: BTreeMap<String, Position>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Position {
    next: u64,
    /// When the scan reached this position. If a restore truncates the log below `next`, the scan resumes at the first
    /// event recorded since this time.
    at: UnixMillis,
}

pub(super) async fn stored_cursor(entries: &Entries) -> Result<Option<Cursor>, ApiError> {
    entries.get(scan_state(), CURSOR).await?.map(|entry| entry.json()).transpose()
}

/// The state of the scan while this node leads it.
struct Scan {
    cursor: Cursor,
    /// Whether the cursor has moved since it was stored.
    has_moved: bool,
    /// The findings that are not stored yet, by key.
    found: BTreeMap<String, message::Finding>,
    /// The logs whose stored position has been checked against the log itself, which a restore may have truncated.
    checked: BTreeSet<GroupId>,
    users: Users,
    prepared: Prepared,
    prepared_at: Instant,
}

impl AuditService {
    /// Runs until it is dropped. Without authentication there are no accounts to watch.
    pub async fn keep_scanning(self: Arc<Self>, every: Duration) {
        if self.gate.authority().is_none() {
            return;
        }
        let (mut scan, mut late_since, mut rest) = (None::<Scan>, None::<Instant>, every);
        loop {
            sleep(std::mem::replace(&mut rest, every)).await;
            if !self.leads_scan() {
                (scan, late_since) = (None, None);
                self.groups.router().set_condition(STALLED, None);
                continue;
            }
            let begun = Instant::now();
            let outcome = timeout(STEP_MAX, self.scan_once(&mut scan)).await.unwrap_or(Err(ApiError::Deadline));
            match &outcome {
                Ok(true) => {}
                Ok(false) => rest = every.min(begun.elapsed() * REST_FACTOR),
                Err(error) => tracing::info!(code = error.code(), "the scan for misuse will be tried again"),
            }
            let is_late = scan.as_ref().is_none_or(|it| self.gate.now().since(it.cursor.complete_until) >= STALLED_MS);
            late_since = is_late.then_some(late_since.unwrap_or(begun));
            // A single late step, such as after a restart or a clock jump, is not reported as a stall.
            let is_stalled = late_since.is_some_and(|since| since.elapsed() >= every * 2);
            self.groups.router().set_condition(STALLED, is_stalled.then(|| stall(outcome.err())));
        }
    }

    /// Whether this node runs the scan. It needs the feature level, because a node of an earlier release would not
    /// continue it.
    fn leads_scan(&self) -> bool {
        let has_level =
            self.groups.get(GroupId::Directory).is_ok_and(|it| it.machine().level().has(Feature::AuditScan));
        has_level && self.entries.leads(open())
    }

    /// Runs one step of the scan, away from the threads that serve lanes. Returns whether it has reached the end of the
    /// logs.
    async fn scan_once(self: &Arc<Self>, held: &mut Option<Scan>) -> Result<bool, ApiError> {
        let mut scan = match held.take() {
            Some(scan) => scan,
            None => Scan::load(self).await?,
        };
        let service = self.clone();
        let step = async move {
            let outcome = scan.step(&service).await;
            (scan, outcome)
        };
        let done = self.work.drive(Box::pin(step)).await;
        let (scan, outcome) = done.ok_or_else(|| ApiError::Internal("the scan for misuse panicked".into()))?;
        *held = Some(scan);
        outcome
    }
}

fn stall(error: Option<ApiError>) -> Condition {
    let (cause, next_step) = match error {
        Some(error) if is_full(&error) => {
            ("its queue is full".to_string(), "Have the auditors review it: `portcullis audit findings --queue`")
        }
        Some(error) => (format!("it fails with {}", error.code()), "Fix any other problem, then read this node's log"),
        None => ("it is catching up, or an audit log does not answer".to_string(), "Fix any other problem, then wait"),
    };
    let text = format!("The scan for misuse is over 30 minutes behind: {cause}");
    Condition { severity: State::Warning, text, next_step: next_step.into() }
}

impl Scan {
    async fn load(service: &AuditService) -> Result<Self, ApiError> {
        service.entries.catch_up(scan_state(), DEADLINE).await?;
        let since = service.gate.now().before(FIRST_MS);
        let first = Cursor { since, complete_until: since, logs: BTreeMap::new() };
        Ok(Self {
            cursor: stored_cursor(&service.entries).await?.unwrap_or(first),
            has_moved: false,
            found: BTreeMap::new(),
            checked: BTreeSet::new(),
            users: Users::default(),
            prepared: Prepared::new(PREPARED_MAX),
            prepared_at: Instant::now(),
        })
    }

    /// Scans the next events. Returns whether it has reached the end of the logs that answer. After an error, the next
    /// call resumes at the same position.
    async fn step(&mut self, service: &AuditService) -> Result<bool, ApiError> {
        self.store(&service.entries, service.gate.now()).await?;
        let (now, logs) = (service.gate.now(), service.shards.reachable_logs().await?);
        let unread = self.unread(&logs).await?;
        let mut is_at_end = unread.iter().all(Range::is_empty);
        if !is_at_end {
            // Catch up, so that the accounts and records that these events name can be read.
            service.groups.get(GroupId::Directory)?.linearize(DEADLINE).await?;
            service.store.catch_up(None, DEADLINE).await?;
            if self.prepared_at.elapsed() >= PREPARED_FOR {
                (self.prepared, self.prepared_at) = (Prepared::new(PREPARED_MAX), Instant::now());
            }
            is_at_end = self.advance(service, &logs, unread).await?;
        }
        if is_at_end && logs.behind.is_empty() {
            self.cursor.complete_until = now;
        }
        self.store(&service.entries, service.gate.now()).await?;
        Ok(is_at_end)
    }

    /// The events of each log that have not been scanned.
    async fn unread(&mut self, logs: &Logs) -> Result<Vec<Range<u64>>, ApiError> {
        let mut ranges = Vec::new();
        for log in &logs.groups {
            let (id, name) = (log.id(), log.id().to_string());
            let mut size = 0;
            if !logs.lost.contains(&id) {
                let stored = self.cursor.logs.get(&name).copied();
                let since = (!self.checked.contains(&id)).then_some(stored.map_or(self.cursor.since, |it| it.at));
                let (length, newer) = log.query(&LogPeriod { since, until: None, with_late: false }).await?;
                if let Some(at) = since {
                    let next = stored.map_or(newer.start, |it| it.next.min(newer.start));
                    self.cursor.logs.insert(name.clone(), Position { next, at });
                    self.checked.insert(id);
                }
                size = length;
            }
            let next = self.cursor.logs.get(&name).map_or(0, |it| it.next);
            ranges.push(next..size.max(next));
        }
        Ok(ranges)
    }

    /// Stores the cursor with the findings that are not queued yet. A late write by a former leader may move the cursor
    /// back, but the cursor never passes a finding that is not stored.
    async fn store(&mut self, entries: &Entries, now: UnixMillis) -> Result<(), ApiError> {
        if !self.has_moved {
            return Ok(());
        }
        entries.catch_up(open(), DEADLINE).await?;
        let mut batch = Batch::default();
        for (key, finding) in &self.found {
            if entries.get(open(), key).await?.is_none() && entries.get(reviewed(), key).await?.is_none() {
                let queued =
                    message::QueuedFinding { id: key.clone(), finding: Some(finding.clone()), ..Default::default() };
                batch.put(open(), key, Expect::Absent, queued.encode_to_vec(), expiry(finding, now));
                batch.check(reviewed(), key, Expect::Absent);
            }
        }
        batch.put_json(scan_state(), CURSOR, Expect::Any, &self.cursor, None)?;
        entries.write(batch, None, DEADLINE).await?;
        (self.found, self.has_moved) = (BTreeMap::new(), false);
        Ok(())
    }
}
