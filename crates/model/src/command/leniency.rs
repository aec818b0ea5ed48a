//! Which commands can make a verdict more lenient, and who must agree. A command without a row does not compile, and a
//! test compares the rows with the table in `docs/security/model.md`.

use self::Way::*;
use crate::command::Command;
use crate::command::later::Later;

crate::coded! {
    /// A way to a more lenient verdict, or to the rights that lead to one.
    pub enum Way {
        1 "lookout-edit" => LookoutEdit,
        2 "removal" => Removal,
        3 "override" => Override,
        4 "hold" => Hold,
        5 "document-report" => DocumentReport,
        6 "matching-policies" => MatchingPolicies,
        7 "classes" => Classes,
        8 "held-import" => HeldImport,
        9 "source-limit" => SourceLimit,
        10 "interface" => Interface,
        11 "retention" => Retention,
        12 "trust-roots" => TrustRoots,
        13 "approver" => Approver,
        14 "access-policies" => AccessPolicies,
        15 "recovery" => Recovery,
        16 "off-primary" => OffPrimary,
        17 "unapproved" => Unapproved,
        18 "routine-override" => RoutineOverride,
        19 "small-import" => SmallImport,
        20 "interface-off" => InterfaceOff,
        21 "offline-port" => OfflinePort,
        22 "time" => Time,
        23 "daily-records" => DailyRecords,
        24 "automatic" => Automatic,
    }
}

impl Way {
    /// Otherwise it is one person's power, or nobody's.
    pub fn takes_two(self) -> bool {
        !matches!(
            self,
            OffPrimary
                | Unapproved
                | RoutineOverride
                | SmallImport
                | InterfaceOff
                | OfflinePort
                | Time
                | DailyRecords
                | Automatic
        )
    }
}

macro_rules! declare {
    ($type:ident $(+ $rest:ident)?; $($name:ident: [$($way:ident),*],)+) => {
        impl $type {
            const LENIENCY: &'static [(&'static str, &'static [Way])] = &[$((stringify!($name), &[$($way),*]),)+];

            /// Empty if it can make no verdict more lenient.
            #[doc(hidden)]
            pub fn leniency(&self) -> &'static [Way] {
                match self {
                    $(Self::$name(_) => &[$($way),*],)+
                    $(Self::$rest(command) => command.leniency(),)?
                }
            }
        }
    };
}

/// The names of the commands that declare a way.
pub fn commands_of(way: Way) -> impl Iterator<Item = &'static str> {
    let all = Command::LENIENCY.iter().chain(Later::LENIENCY);
    all.filter(move |(_, ways)| ways.contains(&way)).map(|(name, _)| *name)
}

declare! { Command + Later;
    CreateRecord: [DailyRecords],
    UpdateRecord: [LookoutEdit, Unapproved, DailyRecords],
    RemoveRecord: [Removal],
    ImportBegin: [],
    ImportBatch: [HeldImport, SmallImport],
    ImportSweep: [HeldImport, SmallImport],
    RecordOverride: [RoutineOverride],
    EndOverride: [],
    Reseal: [],
    Deliver: [],
    Acknowledge: [],
    AcknowledgeEach: [],
    Tick: [],
    AssignSlots: [],
    InitialiseCluster: [],
    PutNode: [],
    PutPolicies: [MatchingPolicies],
    MakeKey: [],
    HoldRootKeys: [],
    ReplaceRootKey: [],
    ClearRootKeys: [],
    RaiseLevel: [],
    AppendEvents: [],
    Publish: [],
    InitialiseCeremony: [],
    Bootstrap: [],
    Found: [],
    PutAgency: [],
    PutRole: [Approver],
    DraftAgreement: [],
    AdvanceAgreement: [],
    DraftMemorandum: [],
    AdvanceMemorandum: [],
    PutPolicyBundle: [AccessPolicies],
    RequestUser: [],
    ChangeUser: [Approver],
    RecordDenials: [],
    RecordShown: [],
    PutBudgets: [],
    Govern: [Approver],
    BeginSession: [],
    EndSession: [],
    SeenSessions: [],
    BeginPasswordSession: [],
    FailLogOn: [],
    SetPassword: [],
    LockSession: [],
    ProveSession: [],
    RecordDisclosure: [],
    RequestDisclosure: [],
    DecideDisclosure: [],
    UseDisclosure: [],
    SetAccounting: [],
    RequestRemoval: [Removal],
    SweepDeadlines: [Automatic],
    AdvanceLookout: [LookoutEdit, Unapproved],
    DraftLookout: [],
    ChangeHold: [Hold],
    TellOwners: [],
    ReadNotices: [],
    PutTable: [Classes],
    RecordCrossings: [DailyRecords],
    PutInterface: [Interface],
    DisableInterface: [InterfaceOff],
    ReceiveRecords: [SmallImport],
    LoadRecords: [DailyRecords],
    TallyCrossings: [],
    WriteManifest: [DailyRecords],
    CreateLink: [],
    EndLink: [],
    AttachImage: [],
    AuthoriseIsland: [OfflinePort],
    StartDrill: [OfflinePort],
    StopDrill: [],
    HandOver: [],
    JudgeAnswers: [],
    DeliverRecords: [DailyRecords],
    SettleDeliveries: [],
    PutPlacement: [],
    PlacementReached: [],
    Rebalance: [OfflinePort],
    EnableMirrors: [],
    ArchiveRows: [],
    MarkWatch: [],
    SpreadEvents: [],
    SplitGroup: [],
    SplitReady: [],
    DropLitter: [],
    RemoveGroup: [],
    CarryLedger: [],
    AddGroup: [],
    OrderMove: [],
    StopMove: [],
    MoveSettled: [],
    MoveSlots: [],
    AddAuditGroup: [],
    Calibrate: [Automatic],
    ChangeSource: [HeldImport, SourceLimit],
    TrackImport: [HeldImport],
    BeginRun: [],
    UndoImport: [HeldImport, SmallImport],
    BeginSingleSignOn: [],
    ProveSingleSignOn: [],
    IssueApiKey: [Approver],
    RevokeApiKey: [],
    PutJobPart: [],
    DeleteJob: [],
    WriteEntries: [],
    ExpireEntries: [],
    OrderRetention: [Retention],
    FinishRetention: [],
    ChangeLegalHold: [Hold],
    PurgeAccounts: [],
    ChangeAccountHold: [Hold],
    StartManifestPurge: [Automatic],
    PurgeRecords: [Retention, Automatic],
    RaiseFence: [],
    WriteRecords: [DailyRecords],
}

declare! { Later;
    ProposeEdit: [LookoutEdit],
    RequestOffPrimary: [LookoutEdit],
    DecideEdit: [LookoutEdit, Unapproved],
    EmergencyOffPrimary: [OffPrimary],
    CorrectCrossing: [DailyRecords],
    BeginRecovery: [Recovery],
    AdvanceRecovery: [Recovery],
    RaiseSenderFloor: [],
    Repair: [],
    HandOverAfterRestore: [],
    IndexExpiry: [],
    AdvancePurge: [Retention, Automatic],
    ClosePurge: [],
    EnterPass: [],
    ChangeItemHold: [Hold],
    ExpireItem: [],
    Propose: [],
    ApproveProposal: [MatchingPolicies, Classes, SourceLimit, Interface, TrustRoots, Approver],
    CloseProposal: [],
    Pointers: [],
    SubmitOverride: [Override],
    ApproveOverride: [Override],
    Loosen: [Hold, DocumentReport],
    TakeBack: [Recovery],
    LimitImport: [HeldImport, SmallImport],
    LimitedSweep: [HeldImport, SmallImport],
    CarryChanges: [],
    Passkey: [],
    ChangeTrust: [DailyRecords],
    ChangeTime: [Time],
    RewindLog: [],
    ReinstateLookouts: [],
}
