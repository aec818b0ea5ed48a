//! The commands: everything that can change a group's state, one file each; this list is the whole write surface.

pub mod acknowledge;
pub mod advance;
pub mod append;
pub mod attach_image;
pub mod cluster;
pub mod create;
pub mod create_link;
pub mod deliver;
pub mod disclosure;
pub mod end_link;
pub mod end_override;
pub mod hold;
pub mod import;
pub mod island;
pub mod load;
pub mod make_key;
pub mod move_slots;
pub mod notices;
pub mod people;
pub mod place;
pub mod publish;
pub mod put_table;
pub mod record_crossings;
pub mod record_override;
pub mod remember;
pub mod removal;
pub mod remove;
pub mod reseal;
pub mod root_key;
pub mod scale;
pub mod source;
pub mod spec;
pub mod matching;
pub mod sweep;
pub mod undo_import;
pub mod update;

#[cfg(test)]
mod links_test;
#[cfg(test)]
mod source_test;
#[cfg(test)]
pub(crate) mod testing;

use serde::{Deserialize, Serialize};

use crate::audit::event::ChangeKind;
use crate::audit::merkle::Hash;
use crate::codec::Stored;
use crate::error::Refusal;
use crate::ids::{RecordId, RequestId, Token};
use crate::level::Level;
use crate::outbox::Lane;
use crate::people::Ceremony;
use crate::policy::Policies;
use crate::slots::SlotMap;
use crate::time::UnixMillis;

crate::numbered! {
    /// A command, as it stands in the log.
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
        /// As `CreateRecord`, of a lookout that is kept from primary until it is submitted.
        103 => DraftLookout(create::CreateRecord),
        104 => ChangeHold(hold::ChangeHold),
        105 => TellOwners(notices::TellOwners),
        106 => ReadNotices(notices::ReadNotices),
        110 => PutTable(put_table::PutTable),
        115 => RecordCrossings(record_crossings::RecordCrossings),
        116 => LoadRecords(load::LoadRecords),
        120 => CreateLink(create_link::CreateLink),
        121 => EndLink(end_link::EndLink),
        125 => AttachImage(attach_image::AttachImage),
        130 => AuthoriseIsland(island::authorise::AuthoriseIsland),
        131 => StartDrill(island::drill::StartDrill),
        132 => StopDrill(RequestId),
        133 => HandOver(island::hand_over::HandOver),
        134 => JudgeAnswers(island::judge::JudgeAnswers),
        140 => PutPlacement(place::PutPlacement),
        141 => PlacementReached(RequestId),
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
    }
}

crate::numbered! {
    /// What came of a command.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Outcome {
        1 => Changed(Changed),
        2 => Refused(Refusal),
        3 => Imported(Imported),
        4 => Delivered(Vec<(Lane, u64)>),
        5 => Appended(Appended),
        6 => Done(()),
        /// Of each answer that was told.
        7 => Counted(Vec<Counted>),
        8 => HandedOver(island::hand_over::HandedOver),
    }
}

impl Stored for Outcome {
    const TAG: u16 = 11;
    const VERSION: u8 = 1;
}

/// A record, or an override under its own id, has this version now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changed {
    pub id: RecordId,
    pub version: u64,
    /// None: the record was so already.
    pub change: Option<ChangeKind>,
}

/// What a part of an import did.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    pub created: u32,
    pub updated: u32,
    pub unchanged: u32,
    pub removed: u32,
    /// Of a sweep: where the next one goes on; None when all was swept.
    pub next: Option<RecordId>,
}

/// Where events stand in the audit log now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Appended {
    /// Leaf hashes, in the order of the events; a hash is the receipt.
    pub leaves: Vec<Hash>,
    /// Index of the first of them.
    pub first: u64,
    /// Leaves in the log, of all years.
    pub size: u64,
    /// Of the newest year.
    pub root: Hash,
}

/// What somebody was shown within a day, with what was told now (T02).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {
    /// Distinct records that he was shown.
    pub own: u32,
    /// That his agency was; 0 where it is not counted.
    pub agency: u32,
    /// Whether a budget was spent by it, of which an event tells.
    pub is_news: bool,
}

/// What is remembered of a request for 24 hours, so that a retry is answered and not applied again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remembered {
    /// Log time of the request, or the time that its id carries where that is later: it is forgotten only when a retry
    /// would be too old.
    pub at: UnixMillis,
    /// The number of its command and the record it was about: a reuse for something else is refused.
    pub command: u16,
    pub record: RecordId,
    /// The keyed digest of the content that it wrote, where it wrote one.
    pub content: Option<Token>,
    pub outcome: Outcome,
}

impl Stored for Remembered {
    const TAG: u16 = 12;
    const VERSION: u8 = 1;
}
