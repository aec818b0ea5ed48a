//! Decides what a command changes. [`decide`] is pure; `raft` stores what it returns.

use crate::access::people::floor::asked_of;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::GroupId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::limits::DECISION_VALID_MS;
use crate::base::time::UnixMillis;
use crate::command::envelope::Envelope;
use crate::command::interface::{declare, receive};
use crate::command::retention::{self, fence};
use crate::command::spec::Retry;
use crate::command::{
    Command, acknowledge, advance, append, attach_image, cluster, create, create_link, disclosure, end_link,
    end_override, hold, import, island, job, load, make_key, matching, move_slots, notices, people, place, publish,
    put_table, record_crossings, record_override, removal, remove, reseal, root_key, scale, source, sweep, undo_import,
    update, write_records,
};
use crate::storage::outcome::Outcome;
use crate::storage::view::{Effects, Read, View};

/// Where and when a command is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Context {
    pub group: GroupId,
    /// The entry's index in the group's log.
    pub index: u64,
    /// Log time: the latest timestamp of any entry so far.
    pub time: UnixMillis,
}

/// Decides one command against the state before it.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope) -> Read<Effects> {
    if let Some(refusal) = root_key::outdated(view, &envelope.command)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    if envelope.command.spec().retry == Retry::Reapplied
        && let Some(refusal) = outdated(view, context, envelope)?
    {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let effects = fence::guard(view, dispatch(view, context, envelope)?)?;
    let effects = super::edit_lookout::follow(view, &envelope.command, effects)?;
    let effects = super::proposal::expire(view, context.time, &envelope.command, effects)?;
    super::log_changes::append(view, context, &envelope.command, effects)
}

fn dispatch(view: &dyn View, context: Context, envelope: &Envelope) -> Read<Effects> {
    match &envelope.command {
        Command::CreateRecord(command) => create::decide(view, context, envelope, command),
        Command::UpdateRecord(command) => update::decide(view, context, envelope, command),
        Command::RemoveRecord(command) => remove::decide(view, context, envelope, command),
        Command::ImportBegin(command) => import::begin(view, context, envelope, command),
        Command::ImportBatch(command) => import::batch(view, context, envelope, command),
        Command::ImportSweep(command) => import::sweep(view, context, envelope, command),
        Command::ChangeSource(command) => source::change(view, context, envelope, command),
        Command::TrackImport(command) => source::track(view, context, envelope, command),
        Command::BeginRun(command) => undo_import::begin(view, context, envelope, command),
        Command::UndoImport(command) => undo_import::undo(view, context, envelope, command),
        Command::RecordOverride(command) => record_override::decide(view, context, envelope, command),
        Command::EndOverride(command) => end_override::decide(view, context, envelope, command),
        Command::Reseal(command) => reseal::decide(view, command),
        Command::OrderRetention(command) => retention::order::decide(view, context, envelope, command),
        Command::FinishRetention(command) => retention::order::finish(view, context, command),
        Command::ChangeLegalHold(command) => retention::hold::decide(view, context, envelope, command),
        Command::PurgeAccounts(command) => retention::account::decide(view, context, command),
        Command::ChangeAccountHold(command) => retention::hold::of_account(view, context, envelope, command),
        Command::StartManifestPurge(command) => {
            retention::order::start_manifest_purge(view, context, envelope, command)
        }
        Command::PurgeRecords(command) => retention::purge::decide(view, context, envelope, command),
        Command::RaiseFence(more) => fence::raise(view, more),
        Command::Deliver(command) => super::recovery::deliver(view, context, envelope, command),
        Command::Acknowledge(command) => acknowledge::decide(view, command),
        Command::AcknowledgeEach(command) => Ok(acknowledge::each(command)),
        Command::Tick(()) => Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) }),
        Command::AssignSlots(map) => cluster::assign_slots(view, map),
        Command::InitialiseCluster(info) => cluster::initialise(view, info),
        Command::PutNode(info) => cluster::put_node(info),
        Command::Calibrate(command) => matching::calibrate(view, command),
        Command::PutPolicies(policies) => matching::set(view, context, envelope, policies),
        Command::MakeKey(command) => make_key::decide(view, context, command),
        Command::HoldRootKeys(command) => root_key::hold(view, command),
        Command::ReplaceRootKey(command) => root_key::replace(view, context, command),
        Command::ClearRootKeys(command) => root_key::clear(view, command),
        Command::RaiseLevel(to) => cluster::raise(view, *to),
        Command::AppendEvents(command) => append::decide(view, context, command),
        Command::Publish(command) => publish::decide(view, context, command),
        Command::InitialiseCeremony(ceremony) => people::founding::initialise(view, context, envelope, ceremony),
        Command::Bootstrap(command) => people::founding::decide(view, context, envelope, command),
        Command::Found(command) => people::founding::signed(view, context, envelope, command),
        Command::PutAgency(command) => people::agency::decide(view, context, envelope, command),
        Command::PutRole(command) => people::role::decide(view, context, envelope, command),
        Command::DraftAgreement(command) => people::agreement::draft(view, context, envelope, command),
        Command::AdvanceAgreement(command) => people::agreement::advance(view, context, envelope, command),
        Command::DraftMemorandum(command) => people::memorandum::draft(view, context, envelope, command),
        Command::AdvanceMemorandum(command) => people::memorandum::advance(view, context, envelope, command),
        Command::PutPolicyBundle(command) => people::policy_bundle::decide(view, context, envelope, command),
        Command::RequestUser(command) => people::request::decide(view, context, envelope, command),
        Command::ChangeUser(command) => people::user::decide(view, context, envelope, command),
        Command::RecordDenials(command) => people::denials::decide(view, context, envelope, command),
        Command::RecordShown(command) => people::shown::decide(view, context, envelope, command),
        Command::PutBudgets(command) => people::budgets::decide(view, context, envelope, command),
        Command::Govern(command) => super::governance::decide(view, context, envelope, command),
        Command::BeginSession(command) => people::session::begin(view, context, envelope, command),
        Command::EndSession(command) => people::session::end(view, context, envelope, command),
        Command::SeenSessions(command) => people::session::seen(view, context, envelope, command),
        Command::BeginPasswordSession(command) => people::sign_on::begin(view, context, envelope, command),
        Command::FailLogOn(command) => people::sign_on::fail(view, context, envelope, command),
        Command::SetPassword(command) => people::sign_on::set_password(view, context, envelope, command),
        Command::LockSession(command) => people::sign_on::lock(view, context, envelope, command),
        Command::ProveSession(command) => people::sign_on::prove(view, context, envelope, command),
        Command::RecordDisclosure(command) => disclosure::record::decide(view, context, envelope, command),
        Command::RequestDisclosure(command) => disclosure::request_case::decide(view, context, envelope, command),
        Command::DecideDisclosure(command) => disclosure::decide_case::decide(view, context, envelope, command),
        Command::UseDisclosure(command) => disclosure::use_case::decide(view, context, envelope, command),
        Command::SetAccounting(command) => disclosure::scope::decide(view, context, envelope, command),
        Command::RequestRemoval(command) => removal::decide(view, context, envelope, command),
        Command::SweepDeadlines(command) => sweep::decide(view, context, envelope, command),
        Command::AdvanceLookout(command) => advance::decide(view, context, envelope, command),
        Command::DraftLookout(command) => create::draft(view, context, envelope, command),
        Command::ChangeHold(command) => hold::decide(view, context, envelope, command),
        Command::TellOwners(command) => notices::tell(view, command),
        Command::ReadNotices(command) => notices::read(view, command),
        Command::PutTable(command) => put_table::decide(view, context, envelope, command),
        Command::PutInterface(command) => declare::put(view, context, envelope, command),
        Command::DisableInterface(command) => declare::disable(view, context, envelope, command),
        Command::ReceiveRecords(command) => receive::decide(view, context, envelope, command),
        Command::LoadRecords(command) => load::decide(view, context, envelope, command),
        Command::RecordCrossings(command) => record_crossings::decide(view, context, envelope, command),
        Command::TallyCrossings(command) => super::tally::decide(view, context, command),
        Command::AttachImage(command) => attach_image::decide(view, context, envelope, command),
        Command::WriteManifest(command) => super::write_manifest::decide(view, context, envelope, command),
        Command::CreateLink(command) => create_link::decide(view, context, envelope, command),
        Command::EndLink(command) => end_link::decide(view, context, envelope, command),
        Command::AuthoriseIsland(command) => island::authorise::decide(view, context, envelope, command),
        Command::StartDrill(command) => island::drill::start(view, context, command),
        Command::StopDrill(id) => island::drill::stop(view, context, *id),
        Command::HandOver(command) => island::hand_over::decide(view, context, command),
        Command::JudgeAnswers(command) => island::judge::decide(view, context, command),
        Command::DeliverRecords(command) => island::delivery::deliver(view, context, command),
        Command::SettleDeliveries(command) => island::delivery::settle(view, context, command),
        Command::Rebalance(command) => place::rebalance(view, command),
        Command::PutPlacement(command) => place::put(view, command),
        Command::PlacementReached(id) => place::reached(view, *id),
        Command::EnableMirrors(()) => super::mirror::enable(view, context),
        Command::ArchiveRows(step) => super::archive::decide(view, step),
        Command::MarkWatch(mark) => super::mirror::mark(view, *mark),
        Command::SpreadEvents(logs) => super::spread_events::decide(view, context, *logs),
        Command::SplitGroup(command) => super::growth::split(view, command),
        Command::SplitReady(id) => super::growth::ready(view, *id),
        Command::DropLitter(slots) => super::growth::drop_litter(view, slots),
        Command::RemoveGroup(command) => super::growth::remove(view, command),
        Command::CarryLedger(command) => super::growth::carry_ledger(view, command),
        Command::AddGroup(command) => scale::add_group(view, context, command),
        Command::AddAuditGroup(command) => scale::add_audit_group(view, context, command),
        Command::OrderMove(command) => scale::order(view, command),
        Command::StopMove(id) => scale::stop(view, *id),
        Command::MoveSettled(id) => scale::settled(view, *id),
        Command::BeginSingleSignOn(command) => people::single_sign_on::begin(view, context, envelope, command),
        Command::ProveSingleSignOn(command) => people::single_sign_on::prove(view, context, envelope, command),
        Command::IssueApiKey(command) => people::api_key::issue(view, context, envelope, command),
        Command::RevokeApiKey(command) => people::api_key::revoke(view, context, envelope, command),
        Command::PutJobPart(command) => job::put(view, context, envelope, command),
        Command::WriteEntries(command) => super::entries::write(view, context, envelope, command),
        Command::ExpireEntries(ids) => super::entries::expire(view, context, ids),
        Command::DeleteJob(command) => job::delete(view, context, envelope, command),
        Command::WriteRecords(command) => write_records::decide(view, context, envelope, command),
        Command::MoveSlots(command) => move_slots::decide(view, context, command),
        Command::Later(command) => super::later::decide(view, context, envelope, command),
    }
}

/// Refuses a command whose access decision is too old or predates a revocation. The refusal is not remembered, so the
/// same request can be retried with a fresh decision.
pub fn outdated(view: &dyn View, context: Context, envelope: &Envelope) -> Read<Option<Refusal>> {
    let Some(decision) = &envelope.decision else { return Ok(None) };
    if context.time.since(decision.made_at) > DECISION_VALID_MS && !planted(KnownBug::DecisionNeverLapses) {
        let text = "the access decision is older than 2 seconds; it must be made again";
        return Ok(Some(Refusal::new(RefusalCode::DecisionLapsed, text)));
    }
    let Some(caller) = &envelope.caller else { return Ok(None) };
    for (party, made_on) in asked_of(caller, decision) {
        if made_on < view.floor(&party)? && !planted(KnownBug::FloorNotChecked) {
            let text = "access was taken away since the access decision; it must be made again";
            return Ok(Some(Refusal::new(RefusalCode::DecisionRevoked, text)));
        }
    }
    Ok(None)
}

impl Effects {
    /// A refusal, which writes nothing.
    pub fn refused(code: RefusalCode, text: impl Into<String>) -> Self {
        Self { writes: Vec::new(), outcome: Outcome::Refused(Refusal::new(code, text)) }
    }
}
