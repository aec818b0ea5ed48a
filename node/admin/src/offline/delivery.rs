//! The leader of each audit group turns the lane decisions that were made offline into records. Every step can be
//! repeated, and a decision leaves the backlog only in the last step, so another leader can take over at any point.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, Term, Verdict};
use model::base::error::RefusalCode;
use model::base::ids::{AgencyId, GroupId, PortId, RecordId, RequestId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::PAGE_MAX;
use model::cluster::island::{LaneDecision, decides_referral};
use model::command::envelope::Caller;
use model::command::island::delivery::{DeliverRecords, SettleDeliveries};
use model::command::write_records::WriteRecords;
use model::command::{Command, Outcome};
use model::records::case::secondary::LANE;
use model::records::case::{Case, CaseFile, CaseKey, Details};
use model::records::crossing::{Crossing, Way};
use model::records::record::{Draft, RecordKind};
use model::storage::tables::UNDELIVERED;
use node_core::records::{CROSSINGS, Heading};
use node_core::runtime::error::ApiError;
use node_core::services::offline::Pending;
use node_core::services::shards::reach::is_up;
use raft::group::Group;
use raft::outbox::of_the_cluster;

use crate::offline::IslandService;
use crate::offline::judge::REVOKED;
use crate::offline::late_decisions::Gaps;

/// The pause between passes over the backlog.
const PAUSE: Duration = Duration::from_millis(500);
/// The pause after a batch in which nothing could be delivered, so that a long backlog does not keep a CPU core busy.
const STALLED_PAUSE: Duration = Duration::from_millis(10);
/// Decisions that are delivered at a time.
const BATCH: usize = 32;
/// The deadline of a call to a group.
const DEADLINE: Duration = Duration::from_secs(3);

/// The crossings that a decision refers to secondary inspection.
fn referrals(decision: &LaneDecision) -> Vec<&Crossing> {
    let referred = decision.cases.iter().filter_map(|(_, case)| match &case.details {
        Details::Secondary(referral) => Some(&referral.crossing),
        _ => None,
    });
    referred.collect()
}

/// Whether a record that cannot be decrypted fails the search for a referral or its final decisions.
#[derive(Clone, Copy)]
enum Unreadable {
    Fails,
    Skipped,
}

impl Unreadable {
    /// The directory is current, so an unknown key counts as damage too.
    fn handle<T>(self, decrypted: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
        match self {
            Self::Fails => decrypted.map(Some).map_err(|error| ApiError::Internal(error.to_string())),
            Self::Skipped => Ok(decrypted.ok()),
        }
    }
}

/// Whether an attempt met damage for the last time. `retries` counts the attempt, so an outage does not call it.
fn gives_up(attempt: &Result<(), ApiError>, retries: impl FnOnce() -> bool) -> bool {
    matches!(attempt, Err(ApiError::Internal(_))) && !retries()
}

/// The result of the last attempt, in which damage no longer keeps the decision in the backlog.
fn tolerate_damage(leaf: u64, attempt: Result<(), ApiError>) -> Result<(), ApiError> {
    match attempt {
        Err(ApiError::Internal(reason)) => {
            tracing::warn!(leaf, reason, "a final decision is stored, but not entered in its referral");
            Ok(())
        }
        other => other,
    }
}

impl IslandService {
    /// Delivers decisions while this node leads an audit group, until it stops.
    pub(crate) async fn keep_delivering(self, node: Caller) {
        let work = async {
            let mut cursors = BTreeMap::<GroupId, u64>::new();
            let mut all_gaps = BTreeMap::<GroupId, Gaps>::new();
            loop {
                let before = std::mem::take(&mut cursors);
                for log in self.led_logs() {
                    let gaps = all_gaps.entry(log.id()).or_default();
                    match self.deliver_batch(log, &node, before.get(&log.id()).copied(), gaps).await {
                        Ok(last) => cursors.extend(last.map(|last| (log.id(), last))),
                        Err(error) => {
                            tracing::warn!(code = error.code(), %error, "offline decisions are not delivered yet");
                        }
                    }
                }
                if cursors.is_empty() {
                    self.groups.pause(PAUSE).await;
                }
            }
        };
        self.stopping.run_until_cancelled(work).await;
    }

    /// Returns the last leaf that it looked at; None at the end of the backlog.
    async fn deliver_batch(
        &self,
        audit: &Group,
        node: &Caller,
        after: Option<u64>,
        gaps: &mut Gaps,
    ) -> Result<Option<u64>, ApiError> {
        let batch = audit.read(|state| UNDELIVERED.scan(state.0).after(after).keys(BATCH, |leaf| leaf))?;
        if batch.is_empty() && after.is_none() {
            *gaps = Gaps::default();
        }
        let Some(&last) = batch.last() else { return Ok(None) };
        self.groups.get(GroupId::Directory)?.linearize(DEADLINE).await?;
        let created = join_all(batch.iter().map(|leaf| self.create_decided(audit, node, *leaf))).await;
        let (is_sharded, mut concluded, mut leaves) = (self.groups.layout()?.is_some(), Vec::new(), Vec::new());
        // In order, so that a referral exists before the decision that concludes it.
        for (leaf, created) in batch.into_iter().zip(created) {
            let delivered = match created {
                Ok(None) => continue,
                Ok(Some((pending, None))) if self.waits_for_a_group(&pending)? => continue,
                Ok(Some((pending, None))) => Box::pin(self.settle_final_decisions(audit, leaf, node, &pending, gaps))
                    .await
                    .map(|()| (pending, None)),
                Ok(Some(refused)) => Ok(refused),
                Err(error) => Err(error),
            };
            match delivered {
                Ok((pending, None)) => concluded.push((leaf, pending)),
                Ok((_, refusal)) => leaves.push((leaf, refusal)),
                // The decision stays in the backlog, and does not block the others.
                Err(ApiError::Internal(reason)) => {
                    self.metrics.unreadable.note_decision();
                    tracing::error!(log = %audit.id(), leaf, reason, "an offline decision cannot be read");
                }
                Err(error) if is_sharded => tracing::warn!(leaf, %error, "a decision is not delivered yet"),
                Err(error) => return Err(error),
            }
        }
        for (leaf, pending) in concluded {
            if let Err(error) = Box::pin(self.settle_referral(audit, leaf, node, &pending, gaps)).await {
                tracing::warn!(leaf, %error, "a referral is not checked for a final decision yet");
            } else if let Err(error) = Box::pin(self.recheck_later_answers(audit, node, &pending, gaps)).await {
                tracing::warn!(leaf, %error, "a decision is not checked against later answers yet");
            } else {
                leaves.push((leaf, None));
            }
        }
        if leaves.is_empty() {
            tokio::time::sleep(STALLED_PAUSE).await;
        } else {
            let settle = of_the_cluster(Command::SettleDeliveries(SettleDeliveries { leaves }));
            if let Outcome::Refused(refusal) = audit.propose(&settle, DEADLINE).await? {
                return Err(refusal.into());
            }
        }
        Ok(Some(last))
    }

    /// Whether a referral or a final decision must wait because a records group is down. That group may hold its
    /// counterpart: the referral's final decision, or the final decision's referral.
    fn waits_for_a_group(&self, Pending { decision, .. }: &Pending) -> Result<bool, ApiError> {
        let has_counterpart =
            !referrals(decision).is_empty() || decision.crossings.iter().any(|(_, it)| it.lane == LANE);
        Ok(has_counterpart
            && self.groups.layout()?.is_some()
            && self.shards.routing()?.shares().any(|it| !is_up(it.group())))
    }

    /// Creates a decision's records. Returns an event as well if its request id belongs to another decision, and None
    /// if there is nothing to do until a group returns.
    async fn create_decided(
        &self,
        log: &Group,
        node: &Caller,
        leaf: u64,
    ) -> Result<Option<(Pending, Option<EventDraft>)>, ApiError> {
        // The directory is current, so an unknown decryption key will stay unknown. Report that as an internal error,
        // which does not hold up the rest of the backlog.
        let pending = self.pending.pending_at(log, leaf).map_err(|error| ApiError::Internal(error.to_string()))?;
        let first = RecordId::of_request(RequestId(pending.header.id));
        let is_down = self.groups.layout()?.is_some() && !is_up(self.shards.routing()?.holder(first.slot())?.group());
        if is_down || (self.waits_for_a_group(&pending)? && self.store.get(CROSSINGS, first).await?.is_some()) {
            return Ok(None);
        }
        let records = self
            .dispositions
            .decision_records(&pending.decision, &AgencyId::new(&pending.header.agency)?, pending.decided.at, DEADLINE)
            .await?;
        match self.deliver_records(node, &pending, first, records).await {
            Err(ApiError::Refused(refusal)) if refusal.code == RefusalCode::RequestIdReused => {
                tracing::warn!(
                    event = "alarm",
                    leaf,
                    "an offline decision reused a request id: enter it again, once, from its audit event"
                );
                let mut event = self.delivery_event(node, &pending)?;
                (event.header.verdict, event.header.code) =
                    (Verdict::Refused.number(), Some(refusal.code.code().into()));
                Ok(Some((pending, Some(event))))
            }
            other => other.map(|()| Some((pending, None))),
        }
    }

    /// Applies earlier final decisions to a referral whose records exist. An outage is awaited without limit. After too
    /// many attempts at a damaged record, it applies those that it can read and raises an alarm.
    async fn settle_referral(
        &self,
        log: &Group,
        leaf: u64,
        node: &Caller,
        pending: &Pending,
        gaps: &mut Gaps,
    ) -> Result<(), ApiError> {
        let result = Box::pin(self.apply_earlier_final_decisions(node, pending, Unreadable::Fails)).await;
        if !gives_up(&result, || gaps.retries(log.id(), leaf, "a referral cannot be checked for a final decision")) {
            return result;
        }
        tolerate_damage(leaf, Box::pin(self.apply_earlier_final_decisions(node, pending, Unreadable::Skipped)).await)
    }

    /// Applies to a referral any final decisions that were delivered before it. Delivering either one writes its own
    /// record before it looks for the other, so at least one of the two deliveries sees both.
    async fn apply_earlier_final_decisions(
        &self,
        node: &Caller,
        pending: &Pending,
        unreadable: Unreadable,
    ) -> Result<(), ApiError> {
        let referred = referrals(&pending.decision);
        let Some(encounter) = referred.first().map(|it| it.encounter) else { return Ok(()) };
        self.store.catch_up(None, DEADLINE).await?;
        let records = &self.records;
        let of_crossings = records.keys().ring().crossing(&Way::Encounter(encounter));
        let tokens = [of_crossings, records.case_token(&CaseKey::encounter(encounter))];
        let rows = self.store.timeline(&tokens, None, PAGE_MAX).await?;
        let wanted = Vec::from_iter(rows.iter().rev().map(|row| (row.dataset, row.id, None)));
        let (found, mut finals, mut cases) = (self.store.get_many(&wanted).await?, Vec::new(), Vec::new());
        for record in found.into_iter().flatten().filter(|it| it.header.owner.as_str() == pending.header.agency) {
            if record.header.kind == RecordKind::I94 {
                cases.extend(
                    unreadable.handle(records.decrypt_as::<Case>(&record))?.map(|case| (record.header.id, case)),
                );
            } else if record.header.kind == RecordKind::Crossing {
                let Some(crossing) = unreadable.handle(records.decrypt_as::<Crossing>(&record))? else { continue };
                if referred.iter().any(|referral| decides_referral(&crossing, referral)) {
                    finals.push((record.header.created, vec![(record.header.id, crossing)]));
                }
            }
        }
        for (decided, crossings) in finals {
            let header = EventHeader { user: decided.by.to_string(), ..pending.header.clone() };
            let decision = LaneDecision { crossings, cases: cases.clone(), content: pending.decision.content }.into();
            self.conclude_decided(node, &Pending { header, decided, epoch: None, decision }, unreadable).await?;
        }
        Ok(())
    }

    /// Concludes the referrals that a decision ends. An outage is awaited without limit. After too many attempts at a
    /// damaged case, it concludes those that it can read and raises an alarm.
    async fn settle_final_decisions(
        &self,
        log: &Group,
        leaf: u64,
        node: &Caller,
        pending: &Pending,
        gaps: &mut Gaps,
    ) -> Result<(), ApiError> {
        let result = Box::pin(self.conclude_decided(node, pending, Unreadable::Fails)).await;
        if !gives_up(&result, || gaps.retries(log.id(), leaf, "a final decision cannot be entered in its referral")) {
            return result;
        }
        tolerate_damage(leaf, Box::pin(self.conclude_decided(node, pending, Unreadable::Skipped)).await)
    }

    /// Enters each final decision in the inspection that it ends.
    async fn conclude_decided(&self, node: &Caller, pending: &Pending, unreadable: Unreadable) -> Result<(), ApiError> {
        for decided @ (id, crossing) in &pending.decision.crossings {
            if crossing.lane != LANE {
                continue;
            }
            self.store.catch_up(None, DEADLINE).await?;
            let (token, mut inspections) =
                (self.records.case_token(&CaseKey::encounter(crossing.encounter)), Vec::new());
            for row in self.store.timeline(&[token], None, PAGE_MAX).await? {
                let Some(record) = self.store.get(row.dataset, row.id).await? else { continue };
                let Some(file) = unreadable.handle(self.records.decrypt_as::<CaseFile>(&record))? else { continue };
                if let Details::Secondary(referral) = &file.case.details
                    && record.header.owner.as_str() == pending.header.agency
                    && row.at <= pending.decided.at
                    && decides_referral(crossing, &referral.crossing)
                {
                    inspections.push(((referral.outcome.is_some(), row.at, row.id), record.header, file));
                }
            }
            let is_entered =
                inspections.iter().flat_map(|(.., file)| &file.case.log).any(|entry| entry.record == Some(*id));
            let oldest = inspections.into_iter().min_by_key(|(order, ..)| *order);
            let Some((_, header, mut file)) = oldest.filter(|_| !is_entered) else { continue };
            let (inspection, version) = (header.id, header.version);
            self.records.keys().ready_for(header.dataset, DEADLINE).await?;
            file.case = pending.decision.conclude(file.case, decided, &pending.decided);
            let draft = self.records.encrypt_file(Heading::after(header), &file)?;
            self.deliver_records(node, pending, inspection, vec![(draft, Some(version))]).await?;
        }
        Ok(())
    }

    /// Proposes to the group that holds a record's slot. If the slot is moving, the next pass tries again.
    async fn deliver_records(
        &self,
        node: &Caller,
        pending: &Pending,
        first: RecordId,
        records: Vec<(Draft, Option<u64>)>,
    ) -> Result<(), ApiError> {
        let write =
            WriteRecords { records, content: pending.decision.content, event: self.delivery_event(node, pending)? };
        let mut delivery =
            DeliverRecords { request: RequestId(pending.header.id), decided: pending.decided.clone(), write };
        if planted(KnownBug::DecisionDatedAtDelivery) {
            delivery.decided.at = self.gate.now();
        }
        let group = self.shards.routing()?.holder(first.slot())?.id();
        match self.groups.get(group)?.propose(&of_the_cluster(Command::DeliverRecords(delivery)), DEADLINE).await? {
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Ok(()),
        }
    }

    /// The delivery event has the id of the officer's own event, and records its outcome.
    fn delivery_event(&self, node: &Caller, pending: &Pending) -> Result<EventDraft, ApiError> {
        let Pending { header: officer_header, decided, epoch, .. } = pending;
        let at_port = Caller { port: PortId::new(&officer_header.port)?, ..node.clone() };
        let mut header =
            EventHeader::new(EventKind::DisposeDelivery, RequestId(officer_header.id), &at_port, self.gate.now());
        header.code = self.lost_access_since(officer_header, *epoch)?.then(|| REVOKED.into());
        let terms = [("of_user", officer_header.user.clone()), ("decided_at", decided.at.rfc3339())];
        let terms = terms.map(|(field, value)| Term { field: field.into(), value }).to_vec();
        Ok(self.pipeline.draft(header, &EventPayload { terms, ..Default::default() })?)
    }
}

#[cfg(test)]
mod tests {
    use node_core::services::shards::reach::out_of_reach;

    use super::*;

    #[test]
    fn damage_is_retried_a_limited_number_of_times_and_an_outage_without_limit() {
        let (damage, outage) = (Err(ApiError::Internal("damaged".into())), Err(out_of_reach(GroupId::Directory)));
        let mut gaps = Gaps::default();
        let mut is_last =
            |attempt: &Result<(), ApiError>| gives_up(attempt, || gaps.retries(GroupId::Audit(0), 7, "damaged"));
        assert!(!(0..10_000).any(|_| is_last(&outage)));
        assert!(!is_last(&damage), "an outage uses no attempt");
        assert!((0..10_000).any(|_| is_last(&damage)));
        assert!(!is_last(&outage) && !is_last(&Ok(())));
        assert!(tolerate_damage(7, damage).is_ok() && tolerate_damage(7, outage).is_err());
    }

    #[test]
    fn an_unreadable_record_counts_as_damage_and_is_then_skipped_alone() {
        let unknown_key = || Err::<u8, _>(out_of_reach(GroupId::Directory));
        assert!(matches!(Unreadable::Fails.handle(unknown_key()), Err(ApiError::Internal(_))));
        assert!(matches!(Unreadable::Skipped.handle(unknown_key()), Ok(None)));
        for unreadable in [Unreadable::Fails, Unreadable::Skipped] {
            assert!(matches!(unreadable.handle(Ok(7)), Ok(Some(7))));
        }
    }
}
