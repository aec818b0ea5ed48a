//! The commands: everything that can change a group's state, one file each. This list and that in `later.rs` are
//! the whole write surface.

pub mod acknowledge;
pub mod advance;
pub mod append;
#[doc(hidden)]
pub mod approve_override;
pub mod archive;
pub mod attach_image;
#[doc(hidden)]
pub mod carry_changes;
pub mod cluster;
pub mod correct_crossing;
pub mod create;
pub mod create_link;
pub mod decide;
pub mod deliver;
pub mod disclosure;
pub mod edit_lookout;
pub mod end_link;
pub mod end_override;
pub mod entries;
pub mod envelope;
mod envelope_v1;
pub mod governance;
pub mod growth;
pub mod hold;
pub mod import;
pub mod interface;
pub mod island;
pub mod job;
#[doc(hidden)]
pub mod later;
#[doc(hidden)]
pub mod leniency;
pub mod load;
mod log_changes;
#[doc(hidden)]
pub mod loosen;
pub mod make_key;
pub mod matching;
pub mod mirror;
pub mod move_slots;
pub mod notices;
pub mod people;
pub mod place;
#[doc(hidden)]
pub mod pointers;
#[doc(hidden)]
pub mod proposal;
pub mod publish;
pub mod put_table;
pub mod record_crossings;
pub mod record_override;
#[doc(hidden)]
pub mod recovery;
pub mod remember;
pub mod removal;
pub mod remove;
#[doc(hidden)]
pub mod repair;
pub mod reseal;
pub mod retention;
pub mod root_key;
pub mod scale;
pub mod signed;
pub mod source;
#[doc(hidden)]
pub mod source_limit;
pub mod spec;
pub mod spread_events;
pub mod sweep;
pub mod tally;
#[doc(hidden)]
pub mod team;
#[doc(hidden)]
pub mod time;
#[doc(hidden)]
pub mod trust;
pub mod undo_import;
pub mod update;
pub mod write_manifest;
pub mod write_records;

#[cfg(test)]
mod entries_test;
#[cfg(test)]
mod links_test;
#[cfg(test)]
mod loosen_test;
#[cfg(test)]
mod portal_test;
#[cfg(test)]
mod source_test;
#[cfg(test)]
mod storage_test;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod trust_test;

use crate::access::people::Ceremony;
use crate::base::ids::RequestId;
use crate::cluster::level::Level;
use crate::cluster::slots::SlotMap;
use crate::screening::policy::Policies;
pub use crate::storage::outcome::{Appended, Changed, Counted, Imported, Outcome, Remembered};

crate::numbered! {
    /// A command, as stored in the log.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Command {
        1 => CreateRecord(create::CreateRecord),
        2 => UpdateRecord(update::UpdateRecord),
        3 => RemoveRecord(remove::RemoveRecord),
        4 => ImportBegin(import::ImportBegin),
        5 => ImportBatch(import::ImportBatch),
        6 => ImportSweep(import::ImportSweep),
        7 => RecordOverride(record_override::RecordOverride),
        8 => EndOverride(end_override::EndOverride),
        9 => Reseal(reseal::Reseal),
        10 => Deliver(deliver::Deliver),
        11 => Acknowledge(acknowledge::Acknowledge),
        246 => AcknowledgeEach(acknowledge::AcknowledgeEach),
        12 => Tick(()),
        20 => AssignSlots(SlotMap),
        21 => InitialiseCluster(cluster::ClusterInfo),
        22 => PutNode(cluster::NodeInfo),
        23 => PutPolicies(Policies),
        24 => MakeKey(make_key::MakeKey),
        25 => HoldRootKeys(root_key::HoldRootKeys),
        26 => ReplaceRootKey(root_key::ReplaceRootKey),
        27 => ClearRootKeys(root_key::ClearRootKeys),
        28 => RaiseLevel(Level),
        30 => AppendEvents(append::AppendEvents),
        31 => Publish(publish::Publish),
        40 => InitialiseCeremony(Ceremony),
        41 => Bootstrap(people::founding::Bootstrap),
        49 => Found(people::founding::Found),
        42 => PutAgency(people::agency::PutAgency),
        43 => PutRole(people::role::PutRole),
        44 => DraftAgreement(people::agreement::DraftAgreement),
        45 => AdvanceAgreement(people::agreement::AdvanceAgreement),
        46 => DraftMemorandum(people::memorandum::DraftMemorandum),
        47 => AdvanceMemorandum(people::memorandum::AdvanceMemorandum),
        48 => PutPolicyBundle(people::policy_bundle::PutPolicyBundle),
        50 => RequestUser(people::request::RequestUser),
        51 => ChangeUser(people::user::ChangeUser),
        52 => RecordDenials(people::denials::RecordDenials),
        53 => RecordShown(people::shown::RecordShown),
        54 => PutBudgets(people::budgets::PutBudgets),
        200 => Govern(governance::Govern),
        60 => BeginSession(people::session::BeginSession),
        61 => EndSession(people::session::EndSession),
        62 => SeenSessions(people::session::SeenSessions),
        63 => BeginPasswordSession(people::sign_on::BeginPasswordSession),
        64 => FailLogOn(people::sign_on::FailLogOn),
        65 => SetPassword(people::sign_on::SetPassword),
        66 => LockSession(people::sign_on::LockSession),
        67 => ProveSession(people::sign_on::ProveSession),
        90 => RecordDisclosure(disclosure::record::RecordDisclosure),
        91 => RequestDisclosure(disclosure::request_case::RequestDisclosure),
        92 => DecideDisclosure(disclosure::decide_case::DecideDisclosure),
        93 => UseDisclosure(disclosure::use_case::UseDisclosure),
        94 => SetAccounting(disclosure::scope::SetAccounting),
        100 => RequestRemoval(removal::RequestRemoval),
        101 => SweepDeadlines(sweep::SweepDeadlines),
        102 => AdvanceLookout(advance::AdvanceLookout),
        /// As `CreateRecord`, for a draft lookout that stays off primary until it is submitted.
        103 => DraftLookout(create::CreateRecord),
        104 => ChangeHold(hold::ChangeHold),
        105 => TellOwners(notices::TellOwners),
        106 => ReadNotices(notices::ReadNotices),
        110 => PutTable(put_table::PutTable),
        115 => RecordCrossings(record_crossings::RecordCrossings),
        116 => LoadRecords(load::LoadRecords),
        215 => TallyCrossings(tally::TallyCrossings),
        223 => WriteManifest(write_manifest::WriteManifest),
        120 => CreateLink(create_link::CreateLink),
        121 => EndLink(end_link::EndLink),
        125 => AttachImage(attach_image::AttachImage),
        130 => AuthoriseIsland(island::authorise::AuthoriseIsland),
        131 => StartDrill(island::drill::StartDrill),
        132 => StopDrill(RequestId),
        133 => HandOver(island::hand_over::HandOver),
        134 => JudgeAnswers(island::judge::JudgeAnswers),
        210 => DeliverRecords(island::delivery::DeliverRecords),
        211 => SettleDeliveries(island::delivery::SettleDeliveries),
        140 => PutPlacement(place::PutPlacement),
        250 => Rebalance(place::Rebalance),
        141 => PlacementReached(RequestId),
        265 => ArchiveRows(archive::ArchiveRows),
        247 => EnableMirrors(()),
        248 => MarkWatch((crate::base::ids::GroupId, u64)),
        260 => SpreadEvents(u16),
        275 => SplitGroup(growth::SplitGroup),
        276 => SplitReady(RequestId),
        277 => DropLitter(crate::cluster::slots::SlotSet),
        278 => RemoveGroup(growth::RemoveGroup),
        279 => CarryLedger(growth::CarryLedger),
        150 => AddGroup(scale::AddGroup),
        151 => OrderMove(scale::OrderMove),
        152 => StopMove(RequestId),
        153 => MoveSettled(RequestId),
        154 => MoveSlots(move_slots::MoveSlots),
        155 => AddAuditGroup(scale::AddAuditGroup),
        156 => Calibrate(matching::Calibrate),
        160 => ChangeSource(source::ChangeSource),
        161 => TrackImport(source::TrackImport),
        162 => BeginRun(undo_import::BeginRun),
        163 => UndoImport(undo_import::UndoImport),
        170 => BeginSingleSignOn(people::single_sign_on::BeginSingleSignOn),
        171 => ProveSingleSignOn(people::single_sign_on::ProveSingleSignOn),
        172 => IssueApiKey(people::api_key::IssueApiKey),
        173 => RevokeApiKey(people::api_key::RevokeApiKey),
        174 => PutJobPart(job::PutJobPart),
        175 => DeleteJob(job::DeleteJob),
        228 => WriteEntries(entries::WriteEntries),
        229 => ExpireEntries(Vec<crate::records::entry::EntryId>),
        232 => PutInterface(interface::declare::PutInterface),
        233 => DisableInterface(interface::declare::DisableInterface),
        234 => ReceiveRecords(interface::receive::ReceiveRecords),
        176 => WriteRecords(write_records::WriteRecords),
        180 => OrderRetention(retention::order::OrderRetention),
        181 => FinishRetention(retention::order::FinishRetention),
        182 => ChangeLegalHold(retention::hold::ChangeLegalHold),
        220 => PurgeAccounts(retention::account::PurgeAccounts),
        221 => ChangeAccountHold(retention::hold::ChangeAccountHold),
        222 => StartManifestPurge(retention::order::StartManifestPurge),
        183 => PurgeRecords(retention::purge::PurgeRecords),
        184 => RaiseFence(crate::records::retention::Fence);
        /// Every command that was added after the last release.
        #[doc(hidden)]
        _ => Later(later::Later)
    }
}
