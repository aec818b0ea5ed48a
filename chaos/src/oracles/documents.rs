//! Documents: the passport status in a lane's answer is one that the passport had at some time between the last change
//! that must have reached the node and the answer. The lane refers the traveller exactly if that status is a report,
//! such as stolen. A report that an island or a deferred check missed is found later, unless it was lifted, and no
//! other report is found later. A mirror has no row of a valid document.
//!
//! A change must have reached a connected node if it was acknowledged longer ago than the maximum staleness. It has
//! reached any node whose last two answers include it in their positions. One answer is not enough: an issuer record is
//! fetched while the search takes its positions.

use std::collections::BTreeMap;

use client::v1;
use model::base::ids::RecordId;
use model::records::record::{RecordKind, RecordState};
use model::records::travel_document::{DocumentStatus, TravelDocument};

use super::complete::known_before_ms;
use super::evidence::Event;
use super::islands::late_documents;
use super::{Case, Findings};
use crate::history::{Answer, Call, Operation};
use crate::monitor::{Positions, SeenVersion};
use crate::workload::documents::is_watched;

const VALID: &str = "valid";
const UNKNOWN: &str = "unknown";
const UNCHECKED: &str = "unchecked";

/// A version of a passport.
struct Version<'a> {
    seen: &'a SeenVersion,
    document: TravelDocument,
    applied_ms: u64,
    /// When the issuer was first told that it is stored.
    acknowledged_ms: u64,
}

/// By number, all versions in order.
type Passports<'a> = BTreeMap<String, Vec<Version<'a>>>;

fn is_report(state: &str) -> bool {
    ![VALID, UNKNOWN, UNCHECKED].contains(&state)
}

/// A passport's status after `count` versions.
fn state_after(versions: &[Version<'_>], count: usize) -> &'static str {
    let newest = versions[..count].last().filter(|it| it.seen.record.header.state == RecordState::Active);
    newest.map_or(UNKNOWN, |it| it.document.status.code())
}

/// The number of versions up to the last one that meets a condition.
fn count_until(versions: &[Version<'_>], holds: impl Fn(&Version<'_>) -> bool) -> usize {
    versions.iter().rposition(holds).map_or(0, |at| at + 1)
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut passports = stored(case);
    let mut found = acknowledge(case, &mut passports);
    let mut earlier = BTreeMap::<(u64, Option<u64>), Positions>::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let (Call::Inspect { message }, Some(Answer::Inspected(answer))) = (&operation.call, operation.answer()) else {
            continue;
        };
        let is_ours = message.travellers.iter().any(|it| is_watched(&it.document));
        let Some(event) = case.evidence.of_primary(operation).filter(|_| is_ours) else { continue };
        // Each node has one lane, so the previous inspection that this node answered for the same lane ended before this
        // one began.
        let current = if case.follows_from_positions(event) { event.positions() } else { Positions::new() };
        let before = earlier.insert((event.leaf.header.node, event.relayed_by()), current.clone()).unwrap_or_default();
        let lane = Lane { case, operation, event, positions: [before, current] };
        for (traveller_index, (presented, reported)) in (0u16..).zip(message.travellers.iter().zip(&answer.travellers))
        {
            let versions = passports.get(&presented.document).map(Vec::as_slice).unwrap_or_default();
            let wrong =
                lane.wrong_status(versions, reported).or_else(|| lane.wrong_later(versions, reported, traveller_index));
            let (node, document) = (event.leaf.header.node, &presented.document);
            let finding = |what| (operation.begun_ms, format!("inspection {number} at node {node}: {document} {what}"));
            found.extend(wrong.map(finding));
        }
    }
    found.extend(left_on_mirrors(case, &passports));
    found
}

fn stored<'a>(case: &Case<'a>) -> Passports<'a> {
    let mut passports = Passports::new();
    for seen in case.seen.other_records.values().filter(|seen| seen.record.header.kind == RecordKind::TravelDocument) {
        let Some(document) = case.opened::<TravelDocument>(&seen.record).filter(|it| is_watched(&it.number)) else {
            continue;
        };
        let header = &seen.record.header;
        if header.state == RecordState::Removed {
            case.run.trace.mark("a document was removed by a feed");
        }
        if header.version > 1 && case.seen.home(seen).0 != seen.group {
            case.run.trace.mark("a changed document moved");
        }
        let applied_ms = case.seen.applied_first(seen.group, seen.index).unwrap_or(u64::MAX);
        let versions = passports.entry(document.number.clone()).or_default();
        versions.push(Version { seen, document, applied_ms, acknowledged_ms: u64::MAX });
    }
    passports
}

/// Notes when each version was acknowledged, and reports acknowledged changes that stored no version.
fn acknowledge(case: &Case<'_>, passports: &mut Passports<'_>) -> Findings {
    let mut found = Findings::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let Some((_, ended_ms, Ok(answer))) = &operation.ended else { continue };
        let awaits_approval = matches!(answer, Answer::Changed(it) if it.change == "submitted");
        let documents: &[v1::TravelDocument] = match &operation.call {
            Call::DocumentChange { document } => std::slice::from_ref(&**document),
            Call::DocumentFeed { documents } => documents,
            _ => continue,
        };
        for sent in documents {
            let is_sent = |it: &TravelDocument| {
                it.status.code() == sent.status && it.reported_by.as_ref() == Some(&sent.reported_by)
            };
            match passports.get_mut(&sent.number).into_iter().flatten().find(|it| is_sent(&it.document)) {
                Some(_) if awaits_approval => {
                    found.push((*ended_ms, format!("change {number} was stored before its approval")))
                }
                None if awaits_approval => case.run.trace.mark("a lifted report waits"),
                Some(version) => version.acknowledged_ms = version.acknowledged_ms.min(*ended_ms),
                None => {
                    found.push((*ended_ms, format!("change {number} did not store {} as {}", sent.number, sent.status)))
                }
            }
        }
    }
    found
}

/// An inspection that was answered.
struct Lane<'a> {
    case: &'a Case<'a>,
    operation: &'a Operation,
    event: &'a Event,
    /// The positions of the node's previous answer, and of this one.
    positions: [Positions; 2],
}

impl Lane<'_> {
    fn ended_ms(&self) -> u64 {
        self.operation.ended.as_ref().map_or(u64::MAX, |(_, at_ms, _)| *at_ms)
    }

    /// Whether a version must have reached the node before the inspection.
    fn has_reached(&self, version: &Version<'_>) -> bool {
        let before_ms = known_before_ms(self.case, self.operation, self.event.leaf.header.node);
        (!self.event.is_decided_offline() && version.acknowledged_ms < before_ms)
            || self.positions.iter().all(|positions| self.case.seen.has(positions, version.seen))
    }

    fn wrong_status(&self, versions: &[Version<'_>], reported: &v1::TravellerAnswer) -> Option<String> {
        let Some(status) = &reported.document else {
            let passes = reported.verdict.as_ref().is_none_or(|verdict| verdict.advice == "go");
            return passes.then(|| "passed without a status".into());
        };
        let state = status.state.as_str();
        let oldest = count_until(versions, |it| self.has_reached(it));
        let newest = count_until(versions, |it| it.applied_ms <= self.ended_ms());
        let possible = Vec::from_iter((oldest..=newest).map(|count| state_after(versions, count)));
        // NoFalseClear judges when an issuer record may be left unchecked.
        let fits = |it: &&str| *it == state || (state == UNCHECKED && !is_report(it));
        if !possible.iter().any(fits) {
            return Some(format!("is shown as {state}, but was {possible:?} in its versions {oldest} to {newest}"));
        }
        if reported.refer != is_report(state) && (is_report(state) || reported.hits.is_empty()) {
            return Some(format!("is shown as {state}, with refer={}: {}", reported.refer, reported.reason));
        }
        let mark = |what: &str| self.case.run.trace.mark(what);
        if !possible.last().is_some_and(fits) {
            mark("a lane read an outdated status");
        }
        if reported.refer {
            let is_fed = versions.iter().any(|it| it.seen.record.header.source.is_some());
            mark(if is_fed { "a feed's report was referred" } else { "a report by hand was referred" });
        } else if (0..oldest).any(|count| is_report(state_after(versions, count))) {
            mark("a lifted report referred nobody");
        }
        None
    }

    /// Reports a late finding that is false or missing. The deferred check reads the status once the answer's event is
    /// in the log, so only the statuses from then on count.
    fn wrong_later(
        &self,
        versions: &[Version<'_>],
        reported: &v1::TravellerAnswer,
        traveller_index: u16,
    ) -> Option<String> {
        let (case, event) = (self.case, self.event);
        let since = |at_ms: u64| count_until(versions, |it| it.applied_ms < at_ms);
        let finding = case.evidence.events().filter(|it| it.group == event.group).find_map(|it| {
            let late = it.payload.late.as_ref().filter(|late| late.answer == event.leaf.index)?;
            late_documents(late)
                .find(|(traveller, _)| *traveller == traveller_index)
                .map(|(_, state)| (state, it.applied_ms))
        });
        if let Some((state, found_ms)) = finding {
            case.run.trace.mark("a missed report was found later");
            let mut counts = since(event.applied_ms)..=since(found_ms.saturating_add(1));
            let is_true = is_report(state) && counts.any(|count| state_after(versions, count) == state.as_str());
            return (!is_true).then(|| format!("was found later as {state}, which it was not"));
        }
        let state = reported.document.as_ref()?.state.as_str();
        let is_due = !is_report(state) && (event.is_decided_offline() || state == UNCHECKED);
        let mut from_then = since(event.applied_ms)..=versions.len();
        let is_missed = case.run.closed && is_due && from_then.all(|count| is_report(state_after(versions, count)));
        is_missed.then(|| format!("passed as {state}, was reported before the later check, and was never found"))
    }
}

/// Finds mirror rows of documents that are valid. Any key that contains the record's id counts, so a table that mirrors
/// gain later is covered too.
fn left_on_mirrors(case: &Case<'_>, passports: &Passports<'_>) -> Findings {
    let (run, mut found) = (case.run, Findings::new());
    let keeps_all = run.world.sharded.as_ref().and_then(|it| it.port.filter(|_| it.port_has_documents));
    for mirror in run.mirrors.iter().filter(|it| run.closed && it.group.is_records() && Some(it.node) != keeps_all) {
        for (number, versions) in passports {
            let Some(newest) = versions.last().filter(|it| it.document.status == DocumentStatus::Valid) else {
                continue;
            };
            let RecordId(id) = newest.seen.record.header.id;
            if let Some(key) = mirror.holds.keys.iter().find(|key| key.windows(id.len()).any(|bytes| bytes == id)) {
                let (group, node, tag) = (mirror.group, mirror.node, key[0]);
                let what = format!("{group} on node {node}: the valid {number} has a row in table {tag:#04x}");
                found.push((run.trace.now_ms(), what));
            } else if run.world.is_port(mirror.node)
                && versions.iter().any(|it| it.document.status != DocumentStatus::Valid)
            {
                run.trace.mark("a lifted report left nothing on a port");
            }
        }
    }
    found
}
