//! Retention orders in the directory: terms, purges and the destruction of keys.

use serde::{Deserialize, Serialize};

use super::{fence, majority_time};
use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::standing;
use crate::audit::event::{EventDraft, Verdict};
use crate::base::error::{Invalid, RefusalCode};
use crate::base::ids::{RecordId, UserId};
use crate::base::text::bounded;
use crate::base::time::UnixMillis;
use crate::cluster::feature::Feature;
use crate::cluster::outbox::Message;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    self, Done, Step, Stop, change_directory, check_version, denied, rejected, request_digest,
};
use crate::command::remember::{AUDIT, post_here, stamp, told};
use crate::command::{Changed, Outcome};
use crate::keys::retired::RetiredKey;
use crate::records::case::Day;
use crate::records::change::ChangeKind;
use crate::records::record::Stamp;
use crate::records::retention::{Class, Fence, ProposedTerm, Purge, PurgeScope, Rule};
use crate::storage::handles::{
    AGENCIES, DATA_KEYS, PROFILES, PROPOSED_TERM, PURGE_STAGES, PURGE_TALLIES, PURGES, RETIRED_KEYS,
};
use crate::storage::ledger::{self, Fact};
use crate::storage::purges::{Pass, PurgeStage, Track};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

const TERMS_MAX: usize = 512;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderRetention {
    pub order: Order,
    pub event: EventDraft,
}

crate::numbered! {
    /// What a records officer orders.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Order {
        /// Sets a retention period. Carries the version of the schedule that it changes.
        1 => SetTerm((u64, Rule)),
        /// Carries the version of the schedule that was previewed.
        2 => StartPurge((u64, PurgeScope)),
        3 => StopPurge(u64),
        4 => DestroyKey(u32),
        /// Withdraws a request to destroy this data key.
        5 => KeepKey(u32),
    }
}

/// The cluster's own daily order to purge manifests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartManifestPurge {
    pub on: Day,
    /// The name under which the node acts.
    pub by: UserId,
    pub event: EventDraft,
}

/// The cluster's report that it has carried out an order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinishRetention {
    pub finished: Finished,
    pub event: EventDraft,
}

crate::numbered! {
    /// What was carried out. Before that, every records group was given a fence, which makes it refuse writes that
    /// would undo the order.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub enum Finished {
        /// The purge's number, and whether any record could not be decrypted.
        1 => Purge((u64, bool)),
        /// No record uses this key any more.
        2 => Key(u32),
    }
}

/// An order's writes, and what its response reports: a schedule version, purge number or key id, and the change.
type Ordered = Step<(Vec<Write>, u64, ChangeKind)>;

fn object() -> RecordId {
    RecordId::of_object("retention", "orders")
}

/// Decides an order.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &OrderRetention) -> Read<Effects> {
    let OrderRetention { order, event } = command;
    change_directory(view, context, envelope, (object(), request_digest(order)?), event, || {
        let by = officer(view, context, envelope)?;
        let (subject, (writes, version, change)) = match order {
            Order::SetTerm((expected, rule)) => ("schedule", set_term(view, *expected, rule, by)?),
            Order::StartPurge((schedule, scope)) => ("purge", start_purge(view, envelope, *schedule, scope, by)?),
            Order::StopPurge(number) => ("purge", stop_purge(view, *number)?),
            Order::DestroyKey(id) => ("key", destroy_key(view, *id, majority_time(envelope), by)?),
            Order::KeepKey(id) => ("key", keep_key(view, *id)?),
        };
        let changed = Changed { id: RecordId::of_object("retention", subject), version, change: Some(change) };
        Ok(Done { writes, changed, also: Vec::new(), floors: Vec::new() })
    })
}

/// The caller, who must manage retention for the operating agency if the cluster has accounts.
fn officer(view: &dyn View, context: Context, envelope: &Envelope) -> Step<Stamp> {
    let stamp = stamp(context, envelope).map_err(|refusal| Stop::Refused(refusal, None))?;
    if PROFILES.any(view)? {
        let (agency, principal) =
            common::agency_and_principal(view, &common::existing_account(view, &stamp.by)?, stamp.at)?;
        standing::standing(&principal, stamp.at)
            .and_then(|()| standing::function(&principal, Function::RetentionManage, stamp.at))
            .and(if agency.operator { Ok(()) } else { Err(Denial::Approval) })
            .map_err(|it| {
                denied(RefusalCode::NotEntitled, it, "this needs retention-manage at the operating agency")
            })?;
    }
    Ok(stamp)
}

/// Refuses while doubt about the cluster's time suspends expiry and purges.
fn refuse_held(view: &dyn View, now: UnixMillis) -> Step<()> {
    match crate::command::time::hold(view, now)? {
        Some(hold) => Err(rejected(RefusalCode::WrongState, format!("{hold}; see `portcullis time status`"))),
        None => Ok(()),
    }
}

fn require_second_person(first: &Stamp, by: &Stamp) -> Step<()> {
    if first.by == by.by {
        Err(rejected(RefusalCode::SecondPerson, "another person must confirm this"))
    } else {
        Ok(())
    }
}

/// The newest purge of a track: the daily purges of manifests, or the ordered ones. Below feature level 13 all purges
/// share one track.
fn newest_purge(view: &dyn View, track: Track) -> Read<Option<Purge>> {
    let newest = if view.level()?.has(Feature::PurgesByGroup) {
        view.state().newest_purge(track)
    } else {
        view.state().last_purge()
    };
    newest.map_err(unreadable)
}

fn refuse_running(view: &dyn View, track: Track) -> Step<()> {
    match newest_purge(view, track)? {
        Some(Purge { number, finished: None, .. }) => {
            Err(rejected(RefusalCode::WrongState, format!("purge {number} is running: wait for it, or stop it")))
        }
        _ => Ok(()),
    }
}

fn set_term(view: &dyn View, expected: u64, rule: &Rule, by: Stamp) -> Ordered {
    let mut schedule = view.state().schedule().map_err(unreadable)?;
    check_version(schedule.version, expected)?;
    Track::ALL.iter().try_for_each(|track| refuse_running(view, *track))?;
    rule.validate()?;
    if let Some(owner) = rule.agency()
        && PROFILES.any(view)?
        && AGENCIES.read(view, owner)?.is_none()
    {
        return Err(Invalid::new("owner", format!("there is no agency {owner}")).into());
    }
    schedule.set.clear();
    let (current, proposal) = (schedule.term(rule.class, rule.owner.as_ref()), PROPOSED_TERM.read(view, &())?);
    if proposal.as_ref().is_some_and(|it| *rule == Rule { term: current, ..it.rule.clone() }) {
        return Ok((vec![PROPOSED_TERM.delete(&())], expected, ChangeKind::Updated));
    }
    if rule.term < current {
        let Some(first) = proposal.filter(|first| first.rule == *rule) else {
            let proposal = PROPOSED_TERM.put(&(), &ProposedTerm { rule: rule.clone(), proposed: by })?;
            return Ok((vec![proposal], expected, ChangeKind::Submitted));
        };
        require_second_person(&first.proposed, &by)?;
        schedule.set.push(first.proposed);
    }
    schedule.set.push(by);
    schedule.version += 1;
    schedule.terms.insert((rule.class, rule.owner.clone()), rule.term);
    bounded("terms", schedule.terms.len(), TERMS_MAX)?;
    let mut writes = ledger::record(view, vec![Fact::Schedule(schedule)])?;
    writes.push(PROPOSED_TERM.delete(&()));
    Ok((writes, expected + 1, ChangeKind::Updated))
}

fn start_purge(view: &dyn View, envelope: &Envelope, schedule: u64, scope: &PurgeScope, ordered: Stamp) -> Ordered {
    let (current, today) = (view.state().schedule().map_err(unreadable)?.version, Day::of(majority_time(envelope)));
    if schedule != current {
        return Err(Invalid::new("schedule_version", format!("the current version is {current}; preview again")).into());
    }
    if scope.on > today {
        return Err(Invalid::new("on", format!("is in the future: for a majority of nodes it is {today}")).into());
    }
    refuse_held(view, envelope.time)?;
    refuse_running(view, Track::of(scope))?;
    let number = view.state().last_purge().map_err(unreadable)?.map_or(0, |last| last.number) + 1;
    let (scope, request) = (scope.clone(), envelope.request);
    let purge = Purge { number, scope, schedule, request, ordered, stopped: false, finished: None, incomplete: false };
    let mut writes = ledger::record(view, vec![Fact::Purge(purge)])?;
    if view.level()?.has(Feature::PurgesByGroup) {
        writes.push(PURGE_STAGES.put(&number, &PurgeStage::FIRST)?);
    }
    Ok((writes, number, ChangeKind::Created))
}

/// Starts the daily purge of manifests, unless the last purge covered them for that day, even if it was stopped. From
/// feature level 13 it does not wait for an ordered purge to reach them.
pub fn start_manifest_purge(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    command: &StartManifestPurge,
) -> Read<Effects> {
    let StartManifestPurge { on, by, event } = command;
    for &track in Track::ALL {
        let ignores_running = track == Track::Ordered && view.level()?.has(Feature::PurgesByGroup);
        let last =
            newest_purge(view, track)?.filter(|last| !ignores_running || last.stopped || last.finished.is_some());
        if last.is_some_and(|last| last.scope.on >= *on && last.scope.includes(Class::Manifest)) {
            return Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) });
        }
    }
    let schedule = view.state().schedule().map_err(unreadable)?.version;
    let scope = PurgeScope { on: *on, classes: [Class::Manifest].into() };
    let mut writes = match start_purge(view, envelope, schedule, &scope, Stamp { by: by.clone(), at: context.time }) {
        Ok((writes, ..)) => writes,
        Err(Stop::Refused(refusal, _)) => {
            return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
        }
        Err(Stop::View(error)) => return Err(error),
    };
    let event = Message::Audit(told(event, Verdict::Changed, None, Vec::new()));
    writes.extend(post_here(view, context, object().slot(), vec![(AUDIT, event)])?);
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

fn stop_purge(view: &dyn View, number: u64) -> Ordered {
    let purge = PURGES.read(view, &number)?.filter(|purge| purge.finished.is_none());
    let purge = purge.ok_or_else(|| rejected(RefusalCode::WrongState, format!("purge {number} is not running")))?;
    Ok((ledger::record(view, vec![Fact::Purge(Purge { stopped: true, ..purge })])?, number, ChangeKind::Updated))
}

/// The pending request to destroy a key, if any. Fails if the destruction is already approved.
fn request_for(view: &dyn View, id: u32) -> Step<Option<RetiredKey>> {
    match RETIRED_KEYS.read(view, &id)? {
        Some(RetiredKey { approved: Some(_), .. }) => {
            Err(rejected(RefusalCode::WrongState, format!("the destruction of key {id} is already approved")))
        }
        request => Ok(request),
    }
}

fn destroy_key(view: &dyn View, id: u32, now: UnixMillis, by: Stamp) -> Ordered {
    refuse_held(view, now)?;
    let request = request_for(view, id)?;
    let key = DATA_KEYS.read(view, &id)?.ok_or_else(|| Invalid::new("key", format!("there is no data key {id}")))?;
    let (bucket, made) = (key.bucket, key.made);
    if !bucket.has_expired(now, &view.state().schedule().map_err(unreadable)?) {
        return Err(
            Invalid::new("key", format!("has not expired under the current schedule: it protects {bucket}")).into()
        );
    }
    let Some(request) = request else {
        let request = RetiredKey { id, bucket, made, requested: by, approved: None, destroyed: None };
        return Ok((vec![RETIRED_KEYS.put(&id, &request)?], id.into(), ChangeKind::Submitted));
    };
    require_second_person(&request.requested, &by)?;
    let approved = Fact::Key(RetiredKey { approved: Some(by), ..request });
    Ok((ledger::record(view, vec![approved])?, id.into(), ChangeKind::Approved))
}

fn keep_key(view: &dyn View, id: u32) -> Ordered {
    request_for(view, id)?.ok_or_else(|| Invalid::new("key", "its destruction was not requested".into()))?;
    Ok((vec![RETIRED_KEYS.delete(&id)], id.into(), ChangeKind::Updated))
}

/// Issues a purge's certificate, or deletes a key. Repeating it changes nothing.
pub fn finish(view: &dyn View, context: Context, command: &FinishRetention) -> Read<Effects> {
    let (mut writes, now) = (Vec::new(), Some(context.time));
    let mut event = told(&command.event, Verdict::Changed, None, Vec::new());
    match command.finished {
        Finished::Purge((number, incomplete)) => {
            if let Some(purge) = PURGES.read(view, &number)?.filter(|purge| purge.finished.is_none()) {
                let by_groups = view.level()?.has(Feature::PurgesByGroup);
                if by_groups && view.state().purge_stage(number).map_err(unreadable)?.pass != Pass::Closed {
                    let text = format!("the groups have taken over purge {number}, and have not finished it");
                    return Ok(Effects::refused(RefusalCode::WrongState, text));
                }
                let purge = Purge { finished: now, incomplete, ..purge };
                event.header.code = Some(purge.state().into());
                writes = ledger::record(view, vec![Fact::Purge(purge)])?;
                writes.extend(by_groups.then(|| PURGE_STAGES.delete(&number)));
                if PURGE_TALLIES.under(view.state(), &(number,)).count(1).map_err(unreadable)? > 0 {
                    // Accounts were deleted, so the directory compacts its files too.
                    writes.extend(fence::raise(view, &Fence { purge: number, ..Fence::default() })?.writes);
                }
            }
        }
        Finished::Key(id) => {
            if let Some(key) = RETIRED_KEYS.read(view, &id)?.filter(RetiredKey::is_pending) {
                // A raised fence also makes each replica compact its files.
                writes = fence::raise(view, &Fence { purge: 0, keys: [id].into() })?.writes;
                writes.extend([DATA_KEYS.delete(&id), RETIRED_KEYS.put(&id, &RetiredKey { destroyed: now, ..key })?]);
                event.header.code = Some("destroyed".into());
            }
        }
    }
    if !writes.is_empty() {
        writes.extend(post_here(view, context, object().slot(), vec![(AUDIT, Message::Audit(event))])?);
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}
