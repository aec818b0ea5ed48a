//! One step of the scan: passes the next events to the rules, in the order of their times.
//!
//! Everything that can fail is read before the rules' state for a user is updated, so no event is counted twice or
//! lost.

use std::mem::{swap, take};
use std::ops::Range;
use std::time::Duration;

use model::access::people::Profile;
use model::audit::found_by::FoundBy;
use model::audit::groups::told;
use model::audit::leaf::Leaf;
use model::audit::misuse::{Rules, Watch};
use model::base::ids::{GroupId, UserId, to_hex};
use model::base::time::UnixMillis;
use model::records::case::Day;
use proto::v1 as message;
use tokio::time::Instant;

use super::look_back::LookBack;
use super::users::{DAILY_MAX, Watched};
use super::{Position, Scan};
use crate::audit::Receipt;
use crate::records::near::{Circle, Circles};
use crate::runtime::error::ApiError;
use crate::services::audit_log::AuditService;
use crate::services::audit_log::evidence::{Evidence, Gatherer, unless_damaged};
use crate::services::audit_log::findings::finding_message;
use crate::services::shards::log_reads::Order;
use crate::services::shards::logs::{Logs, MergedLeaf};

/// Limits on one step.
const EVENTS_MAX: usize = 10_000;
const TIME_MAX: Duration = Duration::from_millis(250);
const FOUND_MAX: usize = 128;
/// The rule name of the single finding that replaces those over a user's daily limit for one rule.
const FURTHER: &str = "further";
/// The rule of the finding for an event that the rules could not see in full.
const UNREADABLE: &str = "unreadable";

/// The finding for an event that could not be checked in full. `leaf` is None if even the event's leaf cannot be
/// decoded.
fn unreadable(merged: &MergedLeaf, leaf: Option<&Leaf>, recorded: UnixMillis) -> message::Finding {
    let header = leaf.map(|leaf| &leaf.header);
    message::Finding {
        rule: UNREADABLE.into(),
        user: header.map(|it| it.user.clone()).unwrap_or_default(),
        group: told(merged.group),
        index: merged.index,
        receipt: Receipt(merged.stored.hash()).to_string(),
        recorded_at: recorded.rfc3339(),
        kind: header.and_then(|it| it.kind()).map(|kind| kind.to_string()).unwrap_or_default(),
        port: header.map(|it| it.port.clone()).unwrap_or_default(),
        why: "was not fully checked: the event, its record or an account's personal data is damaged".into(),
    }
}

struct Step<'a> {
    service: &'a AuditService,
    logs: &'a Logs,
    rules: &'a Rules,
    gatherer: Gatherer<'a>,
    circles: Circles<'a>,
    /// The user whose circle (the people whom that user's events are compared with) is cached in `circle`, and whether
    /// it includes colleagues. The cache helps because all rows of a batch need the same circle.
    last: Option<(UserId, bool)>,
    circle: Circle,
    look_back: LookBack,
    events: usize,
    begun: Instant,
}

impl Scan {
    /// Scans as many of the `unread` events as fit one step. Returns whether all were scanned.
    pub(super) async fn advance(
        &mut self,
        service: &AuditService,
        logs: &Logs,
        unread: Vec<Range<u64>>,
    ) -> Result<bool, ApiError> {
        let (rules, directory) = (Rules::default(), service.groups.get(GroupId::Directory)?);
        let tables: &search::Tables = &service.tables;
        let mut step = Step {
            service,
            logs,
            rules: &rules,
            gatherer: Gatherer::new(service),
            circles: Circles::new(directory, &service.records, tables, &service.colleagues, &rules, service.gate.now()),
            last: None,
            circle: Circle::default(),
            look_back: LookBack::default(),
            events: 0,
            begun: Instant::now(),
        };
        self.users.follow(logs.groups.iter().map(|log| log.id()).collect());
        swap(&mut self.prepared, &mut step.circles.prepared);
        let outcome = self.read(&mut step, unread).await;
        swap(&mut self.prepared, &mut step.circles.prepared);
        self.users.trim(&rules);
        outcome
    }

    async fn read(&mut self, step: &mut Step<'_>, unread: Vec<Range<u64>>) -> Result<bool, ApiError> {
        let logs = step.logs;
        let mut reading = logs.read(&[], unread, Order::OldestFirst);
        loop {
            let positions = reading.places();
            let Some(merged) = reading.next().await? else { return Ok(true) };
            if step.is_over() || self.found.len() >= FOUND_MAX || !self.examine(step, &merged, &positions).await? {
                return Ok(false);
            }
            step.events += 1;
            let position = Position { next: merged.index + 1, at: step.service.gate.now() };
            self.cursor.logs.insert(merged.group.to_string(), position);
            self.has_moved = true;
        }
    }

    /// Applies the rules to one event. Returns false if the step ended before the user's earlier events were read.
    /// `positions` has the position in each log just before this event.
    async fn examine(&mut self, step: &mut Step<'_>, merged: &MergedLeaf, positions: &[u64]) -> Result<bool, ApiError> {
        let (service, rules) = (step.service, step.rules);
        let decrypted = unless_damaged(step.gatherer.open(merged.index, &merged.stored))?;
        let mut is_fully_checked = decrypted.is_some();
        let Some(mut evidence) = decrypted.or_else(|| Evidence::without_payload(&merged.stored)) else {
            let now = service.gate.now();
            self.found.extend(step.to_queue(now, vec![unreadable(merged, None, now)], &mut Watched::default()));
            return Ok(true);
        };
        let Ok(user) = UserId::new(&evidence.leaf.header.user) else { return Ok(true) };
        let profile = service.groups.get(GroupId::Directory)?.read(|state| state.profile(&user))?;
        // Nodes and partners' systems have no account.
        let Some(profile) = profile.filter(|_| !evidence.is_of_system()) else { return Ok(true) };
        let (recorded, mut context) = (UnixMillis(evidence.leaf.recorded_ms), Vec::new());
        if !self.users.all.contains_key(&user) {
            let (logs, since) = (step.logs, rules.looks_back_to(recorded));
            context = step.look_back.ranges(since, positions, logs.within(Some(since), None)).await?;
        }
        let watched = self.users.all.entry(user).or_default();
        watched.context.extend(context);
        watched.seen = recorded;
        if !step.read_earlier_events(&profile.user, watched).await? {
            return Ok(false);
        }
        step.gatherer.add_others(&mut evidence, rules).await?;
        is_fully_checked &= unless_damaged(step.gatherer.add_subject(&mut evidence).await)?.is_some();
        if unless_damaged(step.prepare_circle(&profile, &evidence))?.is_none() {
            // A colleague's damaged account must not switch off the rules about the user and their relations.
            let reduced_circle = unless_damaged(step.circles.without_colleagues(&profile))?;
            (step.circle, step.last, is_fully_checked) = (reduced_circle.unwrap_or_default(), None, false);
        }
        let mut watch = Watch::resume(rules, &step.circle.near, take(&mut watched.memory));
        let findings = evidence.findings(&mut watch, &step.circle, rules, &service.tables);
        watched.memory = watch.into_memory();
        let mut findings = Vec::from_iter(findings.into_iter().map(|it| finding_message(merged.group, it)));
        findings.extend((!is_fully_checked).then(|| unreadable(merged, Some(&evidence.leaf), recorded)));
        self.found.extend(step.to_queue(recorded, findings, watched));
        Ok(true)
    }
}

impl Step<'_> {
    /// Whether the step has reached a limit. Never true before the first event, so that every step makes progress.
    fn is_over(&self) -> bool {
        self.events >= EVENTS_MAX || (self.events > 0 && self.begun.elapsed() >= TIME_MAX)
    }

    /// Passes a user's earlier events to the rules. Returns whether none is left.
    async fn read_earlier_events(&mut self, user: &UserId, watched: &mut Watched) -> Result<bool, ApiError> {
        if watched.context.is_empty() {
            return Ok(true);
        }
        let (logs, rules, ways) = (self.logs, self.rules, [FoundBy::User(user.to_string())]);
        let mut reading = logs.read(&ways, watched.context.clone(), Order::OldestFirst);
        while let Some(MergedLeaf { log, index, stored, .. }) = reading.next().await? {
            if self.is_over() {
                return Ok(false);
            }
            let decrypted = unless_damaged(self.gatherer.open(index, &stored))?;
            if let Some(mut evidence) = decrypted.filter(|it| !it.is_of_system()) {
                self.gatherer.add_others(&mut evidence, rules).await?;
                let mut watch = Watch::resume(rules, &[], take(&mut watched.memory));
                watch.pass(&evidence.event());
                watched.memory = watch.into_memory();
            }
            watched.context[log].start = index + 1;
            self.events += 1;
        }
        watched.context.clear();
        Ok(true)
    }

    /// Sets `circle` to the people whom an event is compared with.
    fn prepare_circle(&mut self, profile: &Profile, evidence: &Evidence) -> Result<(), ApiError> {
        let with_colleagues = evidence.concerns_colleagues(self.rules);
        let wanted = Some((profile.user.clone(), with_colleagues));
        // An event without a name or number is compared with nobody, so the cached circle need not be replaced.
        if evidence.has_name_or_number() && wanted != self.last {
            self.circle =
                if with_colleagues { self.circles.of(profile)? } else { self.circles.without_colleagues(profile)? };
            self.last = wanted;
        }
        Ok(())
    }

    /// The findings of one event with their keys, within its user's daily limits.
    fn to_queue(
        &self,
        recorded: UnixMillis,
        findings: Vec<message::Finding>,
        watched: &mut Watched,
    ) -> Vec<(String, message::Finding)> {
        let (ring, mut queued, mut rules) = (self.service.records.keys().ring(), Vec::new(), Vec::new());
        for mut finding in findings {
            let rule = finding.rule.clone();
            let count = watched.count_finding(Day::of(recorded), &rule);
            if count > DAILY_MAX + 1 {
                continue;
            }
            // An event with several travellers can meet one rule several times.
            rules.push(rule.clone());
            let name = format!("finding {} {rule} {}", finding.receipt, rules.iter().filter(|it| **it == rule).count());
            if count > DAILY_MAX {
                // The summary does not name the rule, which may be hidden from its reader.
                finding.rule = FURTHER.into();
                finding.why = format!(
                    "has over {DAILY_MAX} findings of one rule on this day; search by this user for the others"
                );
            }
            // Keys are not encrypted. They sort by minute, and name neither the event nor its user.
            let token = ring.position(name.as_bytes());
            queued.push((format!("{:08x}{}", recorded.0 / 60_000, to_hex(&token.0[..8])), finding));
        }
        queued
    }
}
